"""The circuit breaker shared by all of a master's workers."""

import fcntl
import hashlib
import json
import os
import time

# Failure counts for this process, used only when the shared file is unavailable.
_in_memory = {}
os.register_at_fork(after_in_child=_in_memory.clear)


class Breaker:
    """
    After several consecutive failures, allows only one request per cooldown until the bridge responds again.

    Salt's workers are separate processes, so the count is kept in a small file in the master's cachedir. That way, they
    don't each have to wait for their own timeouts. If the file is unavailable, each process keeps its own count.
    """

    def __init__(self, opts, conf):
        where = conf.get("sentinel", {}).get("hosts") or conf.get("unix_socket") or [conf["host"], conf["port"]]
        self._name = hashlib.sha256(repr((conf["master"], where)).encode()).hexdigest()[:16]
        self._dir = os.path.join(opts["cachedir"], "colonnade") if opts.get("cachedir") else None
        self._limit = conf["breaker"]["failures"]
        self._cooldown = conf["breaker"]["cooldown_ms"] / 1000
        self._was_clean = False

    def allows(self):
        """Return whether a request may be sent now. After a cooldown, the first caller goes through as a probe."""
        self._was_clean = self._is_empty()
        return self._was_clean or self._change(self._admit)

    def record(self, answered):
        """Record whether the bridge responded at all. An error response counts as a response."""
        # There is rarely a count to reset, so avoid reopening the file.
        if not (answered and self._was_clean):
            self._was_clean = False
            self._change(self._succeed if answered else self._fail)

    # All processes on a host share CLOCK_MONOTONIC. A time saved before a reboot may appear to be in the future.
    def _admit(self, seen):
        now = time.monotonic()
        self._was_clean = seen["failures"] == 0
        if seen["failures"] < self._limit:
            return True
        if 0 <= now - seen["at"] < self._cooldown:
            return False
        seen["at"] = now
        return True

    def _succeed(self, seen):
        seen["failures"] = 0

    def _fail(self, seen):
        seen.update(failures=seen["failures"] + 1, at=time.monotonic())

    def _is_empty(self):
        """The file stays empty as long as nothing fails, so most requests don't need to open it."""
        try:
            return self._dir is not None and not _in_memory and os.lstat(self._path()).st_size == 0
        except OSError:
            return False

    def _path(self):
        return os.path.join(self._dir, f"breaker-{self._name}.json")

    def _change(self, step):
        try:
            return self._change_file(step)
        except OSError:
            return step(_in_memory.setdefault(self._name, {"failures": 0, "at": 0.0}))

    def _change_file(self, step):
        if self._dir is None:
            raise OSError("no cachedir")
        with os.fdopen(self._open(), "r+b", buffering=0) as file:
            _lock(file)
            before = _parse_breaker(file.read(256))
            after = dict(before)
            result = step(after)
            if after != before:
                file.seek(0)
                file.write(json.dumps(after).encode() if after["failures"] else b"")
                file.truncate()
            return result

    def _open(self):
        path = self._path()
        flags = os.O_RDWR | os.O_NOFOLLOW | os.O_CLOEXEC
        try:
            return os.open(path, flags)
        except FileNotFoundError:
            os.makedirs(self._dir, mode=0o700, exist_ok=True)
            fd = os.open(path, flags | os.O_CREAT, 0o600)
            if os.geteuid() == 0:
                # A runner started as root must not lock out workers that run as the cachedir's owner.
                owner = os.stat(os.path.dirname(self._dir))
                os.chown(self._dir, owner.st_uid, owner.st_gid)
                os.fchown(fd, owner.st_uid, owner.st_gid)
            return fd


def _lock(file):
    """Lock the file, giving up quickly in case a worker was suspended while it held the lock."""
    for _ in range(20):
        try:
            return fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            time.sleep(0.001)
    raise OSError("the breaker's file is locked")


def _parse_breaker(text):
    try:
        seen = json.loads(text)
        return {"failures": int(seen["failures"]), "at": float(seen["at"])}
    except (ValueError, TypeError, KeyError):
        return {"failures": 0, "at": 0.0}
