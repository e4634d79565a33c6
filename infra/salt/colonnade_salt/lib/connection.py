"""
Persistent Redis connections on which every command has a deadline.

The ``redis`` package opens the connection, but its timeouts apply to each read separately, so a slow trickle of bytes
could block a Salt worker forever. The bridge's two commands therefore use the socket directly.
"""

import contextlib
import os
import queue
import select
import threading
import time

from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.redis_client import MAX_SERVERS, pool_for, server_key

MAX_REPLY_BYTES = 8 * 1024 * 1024

# Salt forks its workers, and a child must not use its parent's socket.
_idle = {}
os.register_at_fork(after_in_child=_idle.clear)


@contextlib.contextmanager
def connected(redis, conf, deadline):
    """
    Yield a function that sends a command and returns the response. ``deadline`` is a ``time.monotonic`` value.

    Raises ``timeout``, ``redis_unavailable``, ``bad_reply`` or an error from the ``redis`` package. Any error closes
    the connection, so that the next call consults Sentinel again and never reads a late response.
    """
    key = server_key(conf)
    connection = _idle.pop(key, None)
    if connection is None or connection.was_dropped():
        connection = in_time(lambda: _Connection(redis, conf), deadline)
    try:
        yield lambda *command: connection.call(command, deadline)
    except BaseException:
        connection.close()
        raise
    if len(_idle) >= MAX_SERVERS:
        _idle.clear()
    _idle[key] = connection


class _Connection:
    def __init__(self, redis, conf):
        pool = pool_for(redis, conf)
        self._refusal = redis.exceptions.ResponseError
        self._owner = pool.connection_class(**pool.connection_kwargs)
        self._owner.connect()
        self._socket = self._owner._sock
        self._received = bytearray()

    def close(self):
        self._owner.disconnect()

    def was_dropped(self):
        """Redis never sends unsolicited data, so a readable idle socket means that the connection has closed."""
        poll = select.poll()
        poll.register(self._socket, select.POLLIN)
        return bool(poll.poll(0))

    def call(self, command, deadline):
        try:
            self._socket.settimeout(_seconds_left(deadline))
            self._socket.sendall(_pack(command))
            return self._answer(deadline)
        except TimeoutError:
            raise _timeout() from None
        except (OSError, ValueError) as error:
            raise ColonnadeError("redis_unavailable", f"the connection broke: {type(error).__name__}") from None

    def _answer(self, deadline):
        """Read one RESP2 value."""
        while (end := self._received.find(b"\r\n")) < 0:
            self._receive(deadline)
        line = self._take(end, deadline)
        kind, rest = line[:1], line[1:]
        if kind == b"-":
            raise self._refusal(rest.decode(errors="replace"))
        if kind not in (b"$", b"*"):
            return rest
        size = int(rest)
        if size < 0:
            return None
        if size > MAX_REPLY_BYTES:
            raise ColonnadeError("bad_reply", "the reply exceeds the size limit")
        return self._take(size, deadline) if kind == b"$" else [self._answer(deadline) for _ in range(size)]

    def _take(self, size, deadline):
        while len(self._received) < size + 2:
            self._receive(deadline)
        data = bytes(self._received[:size])
        del self._received[: size + 2]
        return data

    def _receive(self, deadline):
        self._socket.settimeout(_seconds_left(deadline))
        data = self._socket.recv(65_536)
        if not data:
            raise ConnectionResetError
        self._received += data


def _pack(command):
    """Encode a command as RESP. The encoder in the ``redis`` package is several times slower."""
    words = [word if isinstance(word, bytes) else str(word).encode() for word in command]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in words)


def _timeout():
    return ColonnadeError("timeout", "no answer within budget_ms")


def _seconds_left(deadline):
    left = deadline - time.monotonic()
    if left <= 0:
        raise _timeout()
    return left


def in_time(work, deadline):
    """Return the result of ``work``, or time out. This uses a thread because nothing else can limit a DNS lookup."""
    results = queue.SimpleQueue()

    def run():
        try:
            results.put((work(), None))
        except BaseException as error:
            results.put((None, error))

    threading.Thread(target=run, name="colonnade-bridge", daemon=True).start()
    try:
        result, error = results.get(timeout=max(0.0, deadline - time.monotonic()))
    except queue.Empty:
        raise _timeout() from None
    if error is not None:
        raise error
    return result
