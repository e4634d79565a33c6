"""
External pillar that fetches a minion's merged pillar from Colonnade.

The work is done by the package ``colonnade_salt.lib``, starting at ``pillar_of`` in ``lib/pillar.py``. Salt reruns this
file for every minion, but Python imports the package only once, so connections stay open between requests.

This file also works when it is installed on its own, because it ends with a copy of ``lib/``. The copy is never used
if that directory is installed.

Salt skips an external pillar that fails to load and then runs states without its data. Anything that can fail must
therefore wait until ``ext_pillar`` is called.
"""

import importlib.util
import logging
import os
import pathlib
import sys

try:
    # Without this import, Salt copies all of its options into the module, which doubles the load time.
    from salt.loader.dunder import __opts__
except ImportError:
    pass


def ext_pillar(minion_id, pillar, *args, **kwargs):
    """Return the minion's pillar, or raise an error whose message is a code such as ``COLONNADE_TIMEOUT``."""
    try:
        load_library()
        from colonnade_salt.lib.pillar import pillar_of
    except Exception as error:
        logging.getLogger(__name__).error("Colonnade: the module is damaged; reinstall it: %r", error)
        raise RuntimeError("COLONNADE_MISCONFIGURED") from None
    return pillar_of(__opts__.value() if hasattr(__opts__, "value") else __opts__, minion_id, args, kwargs)


def load_library() -> None:
    """
    Make ``colonnade_salt.lib`` importable, since Salt doesn't add module directories to Python's path.

    The engines and runners call this too, including those of earlier releases.
    """
    if "colonnade_salt" in sys.modules:
        return
    root = pathlib.Path(__file__).absolute().parents[1]
    spec = importlib.util.spec_from_loader("colonnade_salt", None, is_package=True)
    if (root / "lib" / "redis_client.py").exists():
        spec.submodule_search_locations.append(str(root))
    else:
        sys.meta_path.append(_CopyImporter())
    sys.modules.setdefault(spec.name, importlib.util.module_from_spec(spec))
    _warn_if_uncompiled()


def _warn_if_uncompiled() -> None:
    """Python can't cache bytecode in a read-only directory, and then recompiles this file for every minion."""
    bytecode = getattr(__spec__, "cached", None)
    if bytecode and not sys.dont_write_bytecode and not os.path.exists(bytecode):
        advice = f"run as root: {sys.executable} -m compileall {os.path.dirname(__file__)}"
        logging.getLogger(__name__).warning("Colonnade: pillars are slower until the module is compiled; %s", advice)


class _CopyImporter:
    """Imports a module of the library by calling the function below that holds its copy."""

    def find_spec(self, name, path, target=None):
        if name not in _COPIES:
            return None
        return importlib.util.spec_from_loader(name, self, is_package=name == "colonnade_salt.lib")

    def create_module(self, spec):
        return None

    def exec_module(self, module):
        vars(module).update(_COPIES[module.__name__](module.__name__))


# The rest of this file is generated. To change it, edit lib/ and run `npm run generate`.


# === lib/api.py =======================================================================================================
def _lib_api(__name__):
    """pillar-api over HTTP, with the standard library."""

    import http.client
    import json
    import ssl
    import urllib.error
    import urllib.parse
    import urllib.request

    MAX_ANSWER_BYTES = 64 * 1024 * 1024

    class ApiError(Exception):
        """A call failed. The text holds no token. ``problem`` is pillar-api's error document, or empty."""

        def __init__(self, text, status=None, problem=None):
            super().__init__(text)
            self.status = status
            self.problem = problem or {}
            self.code = self.problem.get("code")

    class _NoRedirect(urllib.request.HTTPRedirectHandler):
        """A redirect would carry the token to wherever it points."""

        def redirect_request(self, *args, **kwargs):
            return None

    def call_api(options, token, method, route, body=None, *, query=None, headers=None, timeout_s=10):
        """
        Call pillar-api at the option ``api_url`` and return its JSON answer, or None for an empty answer.

        ``body`` is sent as JSON, unless it is bytes. Raises :class:`ApiError`.
        """
        opener = _opener(options)
        request = urllib.request.Request(
            options["api_url"].rstrip("/") + route + (f"?{urllib.parse.urlencode(query)}" if query else ""),
            data=body if body is None or isinstance(body, bytes) else json.dumps(body).encode(),
            method=method,
            headers={
                "Authorization": f"Bearer {token}",
                "Accept": "application/json",
                **({} if body is None else {"Content-Type": "application/json"}),
                **(headers or {}),
            },
        )
        try:
            with opener.open(request, timeout=timeout_s) as response:
                return json.loads(response.read(MAX_ANSWER_BYTES) or "null")
        except urllib.error.HTTPError as error:
            problem = _problem_of(error)
            code = f" ({problem['code']})" if problem else ""
            raise ApiError(f"pillar-api answered {error.code}{code} to {route}", error.code, problem) from None
        except (OSError, ValueError, http.client.HTTPException) as error:
            cause = type(getattr(error, "reason", error)).__name__
            raise ApiError(f"pillar-api gave no JSON answer ({cause}): check the options api_url and api_ca") from None

    def _opener(options):
        if not isinstance(options.get("api_url"), str):
            raise ApiError("COLONNADE_MISCONFIGURED: option api_url is missing")
        base = urllib.parse.urlsplit(options["api_url"])
        local = base.hostname in ("127.0.0.1", "::1", "localhost")
        if base.scheme != "https" and not (base.scheme == "http" and (local or options.get("api_insecure_http") is True)):
            raise ApiError("COLONNADE_MISCONFIGURED: option api_url must be https, to keep the token secret")
        handlers = [urllib.request.ProxyHandler({}), _NoRedirect()]
        if base.scheme == "https":
            try:
                context = ssl.create_default_context(cafile=options.get("api_ca"))
            except OSError:
                raise ApiError("COLONNADE_MISCONFIGURED: the file of option api_ca holds no readable certificate") from None
            handlers.append(urllib.request.HTTPSHandler(context=context))
        return urllib.request.build_opener(*handlers)

    def _problem_of(error):
        try:
            problem = json.loads(error.read(MAX_ANSWER_BYTES))
            return problem if isinstance(problem["code"], str) else {}
        except (OSError, ValueError, KeyError, TypeError, http.client.HTTPException):
            return {}

    return locals()


# === lib/breaker.py ===================================================================================================
def _lib_breaker(__name__):
    """The circuit breaker that all of a master's workers share."""

    import fcntl
    import hashlib
    import json
    import os
    import time

    # The counts of this process, where the file cannot be used.
    _in_memory = {}
    os.register_at_fork(after_in_child=_in_memory.clear)

    class Breaker:
        """
        After some failures in a row the bridge is asked again only once per cool-down, until it answers.

        Salt's workers are processes, so the count is in a small file of the master's cachedir: what one worker learnt
        spares the others their two seconds. Where the file cannot be used, each process counts for itself.
        """

        def __init__(self, opts, conf):
            where = conf.get("sentinel", {}).get("hosts") or conf.get("unix_socket") or [conf["host"], conf["port"]]
            self._name = hashlib.sha256(repr((conf["master"], where)).encode()).hexdigest()[:16]
            self._dir = os.path.join(opts["cachedir"], "colonnade") if opts.get("cachedir") else None
            self._limit = conf["breaker"]["failures"]
            self._cooldown = conf["breaker"]["cooldown_ms"] / 1000
            self._was_clean = False

        def allows(self):
            """Whether the bridge may be asked now. In a cool-down's end the first caller may, as a probe."""
            self._was_clean = self._is_empty()
            return self._was_clean or self._change(self._admit)

        def record(self, answered):
            """Tells whether the bridge answered at all; what it answered does not matter."""
            # Nearly always there is no count to reset, and the file need not be opened again.
            if not (answered and self._was_clean):
                self._was_clean = False
                self._change(self._succeed if answered else self._fail)

        # Times are of CLOCK_MONOTONIC, one for all processes of a host; one from before a reboot lies in the future.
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
            """The file is empty while nothing fails, so most requests need not open it."""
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
                    # A runner started by root must not shut out workers that run as the cachedir's owner.
                    owner = os.stat(os.path.dirname(self._dir))
                    os.chown(self._dir, owner.st_uid, owner.st_gid)
                    os.fchown(fd, owner.st_uid, owner.st_gid)
                return fd

    def _lock(file):
        """Lock the file, but never wait long for a worker that was stopped while holding the lock."""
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

    return locals()


# === lib/bridge.py ====================================================================================================
def _lib_bridge(__name__):
    """One request for a pillar over Redis, and its reply."""

    import json
    import logging
    import re
    import sys
    import time

    from colonnade_salt.lib.connection import connected
    from colonnade_salt.lib.errors import ColonnadeError, misconfigured
    from colonnade_salt.lib.options import is_text
    from colonnade_salt.lib.outline import from_outline
    from colonnade_salt.lib.redis_client import translate

    log = logging.getLogger(__name__)

    MAX_REQUEST_BYTES = 16 * 1024
    # The bridge accepts no shorter time to live, so with less than this left nothing is asked any more.
    MIN_TTL_MS = 100
    RETRY_PAUSE_S = 0.15

    # What a merger may answer. Anything else is a reply we do not understand.
    MERGER_CODES = frozenset(
        [
            *("bad_request", "unauthorized", "forbidden", "unknown_master", "unknown_minion", "overloaded"),
            *("expired", "too_large", "unavailable", "kms_unavailable", "kms_refused", "internal"),
        ]
    )
    # Worth one more try with a new id: nothing was decided about this minion, and another try may meet another merger.
    _AGAIN = frozenset(["no_merger", "redis_unavailable", "unavailable", "kms_unavailable"])
    _PLAIN_REFUSAL = re.compile(rb'\{"error":\{"code":"\w{1,32}","message":"([ -~]{1,512}?)"\}')

    def seal_of(conf):
        """What seals this master's requests, or None without the option ``bridge_key``. Raises ``misconfigured``."""
        if "bridge_key" not in conf:
            return None
        try:
            from colonnade_salt.lib.seal import seal_for
        except ImportError:
            raise misconfigured("option bridge_key needs the package cryptography: salt-pip install cryptography") from None
        return seal_for(conf["master"], conf["bridge_key"])

    def ask(redis, conf, minion_id, pillarenv, deadline):
        """The checked reply. One retry, with a new id, while the budget lasts."""
        try:
            return _exchange(redis, conf, minion_id, pillarenv, deadline)
        except ColonnadeError as error:
            pause = min(RETRY_PAUSE_S, (deadline - time.monotonic()) / 4)
            if error.code not in _AGAIN or pause <= 0:
                raise
            log.info("Colonnade: asking again for minion %r after %s: %s", minion_id, error, error.detail)
        time.sleep(pause)
        return _exchange(redis, conf, minion_id, pillarenv, deadline)

    def _exchange(redis, conf, minion_id, pillarenv, deadline):
        ttl_ms = int((deadline - time.monotonic()) * 1000)
        if ttl_ms < MIN_TTL_MS:
            raise ColonnadeError("timeout", "too little of budget_ms was left to ask")
        seal = seal_of(conf)
        request = _encode_request(seal, conf, minion_id, pillarenv, ttl_ms)
        master = conf["master"]
        try:
            with connected(redis, conf, deadline) as call:
                # The alive key is no key of the call: Redis would ask for the right to write it.
                stream = f"colonnade:bridge:req:{master}"
                entry = call("FCALL", "colonnade_bridge_request", 1, stream, conf["max_queue"], request).decode("ascii")
                # A timeout of 0 would wait for ever.
                wait_s = max(0.01, deadline - time.monotonic())
                popped = call("BLPOP", f"colonnade:bridge:rep:{master}:{entry}", f"{wait_s:.3f}")
        except Exception as error:
            raise translate(redis, error) from None
        if popped is None:
            raise ColonnadeError("timeout", f"no merger answered request {entry}")
        return _check_reply(popped[1] if seal is None else _open_reply(seal, request, popped[1], entry), entry)

    def _open_reply(seal, request, reply, entry):
        text = seal.open_reply(request, reply)
        if text is not None:
            return text
        # A merger that cannot open a request can only refuse it in plain text. Redis can write the same, so it is only logged.
        refusal = _PLAIN_REFUSAL.match(reply)
        hint = f"; it claims {refusal[1].decode()!r}" if refusal else ""
        raise ColonnadeError("not_sealed", f"the reply to request {entry} is not sealed for it{hint}")

    def _trace_of_salt() -> dict:
        """The `traceparent` of Salt's current span. Empty unless Salt traces, which it can since 3008."""
        tracing = sys.modules.get("salt.utils.tracing")
        carrier = {}
        if tracing is not None:
            tracing.inject(carrier)
        return {"traceparent": carrier["traceparent"]} if "traceparent" in carrier else {}

    def _encode_request(seal, conf, minion_id, pillarenv, ttl_ms):
        if not is_text(minion_id) or not is_text(pillarenv):
            raise ColonnadeError("bad_request", "minion id and pillarenv must be text")
        request = {
            "event": "master_get_pillar_data",
            "master": conf["master"],
            "minion_id": minion_id,
            "pillarenv": pillarenv,
            "token": conf["token"],
            "ttl_ms": ttl_ms,
            "v": 1,
            **_trace_of_salt(),
        }
        if conf.get("register") is False:
            # Left out otherwise: mergers from before this field refuse it.
            request["register"] = False
        if seal is not None:
            request["sent_at_ms"] = int(time.time() * 1000)
        try:
            data = json.dumps(request, sort_keys=True, separators=(",", ":"), ensure_ascii=False).encode()
        except UnicodeEncodeError:
            raise ColonnadeError("bad_request", "minion id or pillarenv is not valid Unicode") from None
        if seal is not None:
            data = seal.seal_request(data)
        if len(data) > MAX_REQUEST_BYTES:
            raise ColonnadeError("bad_request", f"the request is longer than {MAX_REQUEST_BYTES} bytes")
        return data

    def _check_reply(data, entry):
        """The reply, if it is one of ours to this very request; a merger's refusal is raised as an error."""
        try:
            reply = json.loads(data.decode("utf-8"), parse_constant=_refuse_constant)
        except (ValueError, RecursionError):
            raise ColonnadeError("bad_reply", f"the reply to request {entry} is not JSON") from None
        if not isinstance(reply, dict) or reply.get("id") != entry or reply.get("v") != 1:
            raise ColonnadeError("bad_reply", f"the reply to request {entry} is not a reply to it")
        if reply.get("ok") is False and "marked" in reply:
            # Its error is for modules that know no markers.
            reply = _unmarked(reply["marked"], entry)
        if reply.get("ok") is False:
            raise _refusal(reply.get("error"), entry)
        pillar, clock = reply.get("pillar"), reply.get("clock")
        if reply.get("ok") is not True or not isinstance(pillar, dict) or type(clock) is not int or clock < 0:
            raise ColonnadeError("bad_reply", f"the reply to request {entry} lacks ok, pillar or clock")
        if "_errors" in pillar:
            raise ColonnadeError("bad_reply", "a pillar must not be named _errors")
        return reply

    def _unmarked(marked, entry):
        """The good reply that ``marked`` stands for. Only the values of its ``names`` are outlines."""
        try:
            pillar, names = marked["pillar"], marked["names"]
            if not isinstance(names, list):
                raise TypeError
            values = {name: from_outline(pillar[name]) for name in names}
            return {"ok": True, "clock": marked["clock"], "pillar": {**pillar, **values}}
        except (KeyError, TypeError, ValueError, RecursionError):
            why = f"the reply to request {entry} has a marker that this module cannot read: update the module"
            raise ColonnadeError("bad_reply", why) from None

    def _refusal(error, entry):
        error = error if isinstance(error, dict) else {}
        code, message = error.get("code"), error.get("message")
        if code not in MERGER_CODES:
            return ColonnadeError("bad_reply", f"request {entry} was refused with an unknown code")
        return ColonnadeError(code, f"request {entry}: {str(message)[:300]!r}")

    def _refuse_constant(name):
        raise ValueError(f"{name} is not JSON")

    return locals()


# === lib/connection.py ================================================================================================
def _lib_connection(__name__):
    """
    Connections to Redis that stay open, and on which every command has a deadline.

    The package ``redis`` connects. Its timeouts count for each read, so an answer that drips in could hold one of Salt's
    workers for ever. The bridge's two commands therefore use its socket directly.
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

    # Salt's workers are forks, and a child must not use its parent's socket.
    _idle = {}
    os.register_at_fork(after_in_child=_idle.clear)

    @contextlib.contextmanager
    def connected(redis, conf, deadline):
        """
        Yields a function that sends a command and returns the answer. ``deadline`` is of ``time.monotonic``.

        Raises ``timeout``, ``redis_unavailable``, ``bad_reply``, or an error of the package. Any error closes the
        connection, so that the next call asks Sentinel again and never reads a late answer.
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
            """Redis sends nothing unasked, so whatever can be read now is the end."""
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
            """One value of RESP 2."""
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
                raise ColonnadeError("bad_reply", "the reply is over the limit")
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
        """A command in RESP. The package's own packer takes several times as long."""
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
        """The result of ``work``, or a timeout. It needs a thread, since nothing else limits the look-up of a name."""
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

    return locals()


# === lib/errors.py ====================================================================================================
def _lib_errors(__name__):
    """The error of all modules."""

    class ColonnadeError(Exception):
        """A failure as the minion may see it: the text is ``COLONNADE_<CODE>`` alone; ``detail`` is for the log."""

        def __init__(self, code, detail=""):
            super().__init__("COLONNADE_" + code.upper())
            self.code = code
            self.detail = detail

    def misconfigured(what):
        """The error for a wrong option or a missing part; ``what`` names it."""
        return ColonnadeError("misconfigured", what)

    return locals()


# === lib/explain.py ===================================================================================================
def _lib_explain(__name__):
    """
    Shows where each key of a minion's effective pillar came from, as Salt compiles it.

    It compiles the pillar once, exactly as the master does for the minion, and keeps what each part contributed: the
    SLS files, Colonnade, any other external pillar. From pillar-api it asks which scope won each of Colonnade's keys.
    """

    import salt.loader
    import salt.pillar
    import salt.utils.minions

    from colonnade_salt.lib.api import ApiError, call_api
    from colonnade_salt.lib.masking import MASK, mask_fields
    from colonnade_salt.lib.options import MARKER, read_secret, required_options
    from colonnade_salt.lib.pillar import environments

    def explain_pillar(opts, minion, pillarenv, saltenv, key):
        """The result of ``colonnade.explain``. Raises ``ApiError`` and ``misconfigured``."""
        options = required_options(opts, "master", "api_url", "api_token_file")
        parts = _compile(opts, minion, pillarenv, saltenv)
        envs = environments(pillarenv or opts.get("pillarenv"), options.get("pillarenv", "auto"))
        answer = _ask_api(options, minion, envs)
        marker = parts["effective"].get(MARKER)
        keys = _explain_keys(parts, {entry["name"]: entry for entry in answer["keys"]})
        if key is not None:
            # Salt reads an argument as YAML, so that a name may come as a number.
            keys = {name: found for name, found in keys.items() if str(name) == str(key)}
        result = {
            "minion": minion,
            "master": options["master"],
            "pillarenv": answer.get("pillarenv"),
            "clock": answer.get("clock"),
            "keys": keys,
        }
        # An installation of single files may lack output/colonnade.py.
        if "colonnade" in salt.loader.outputters(opts):
            result["outputter"] = "colonnade"
        if parts["errors"]:
            result["errors"] = parts["errors"]
            result["retcode"] = 1
        elif isinstance(marker, dict) and marker.get("clock") != answer.get("clock"):
            result["note"] = "pillars changed while this command ran; run it again"
        return result

    def _ask_api(options, minion, envs):
        query = {"master": options["master"], "minion_id": minion, "pillarenv": envs}
        try:
            answer = call_api(options, read_secret(options, "api_token"), "GET", "/explain", query=query)
        except ApiError as error:
            if error.code == "unknown_minion":
                raise ApiError(f"Colonnade has no minion {minion!r} of this master: check the id") from None
            raise
        if not isinstance(answer, dict) or not isinstance(answer.get("keys"), list):
            raise ApiError("pillar-api's answer is not an explanation: check the option api_url")
        return answer

    # --- The compile -------------------------------------------------------------------------------------------------

    class _RecordingPillar(salt.pillar.Pillar):
        """Salt's own compiler, keeping a copy of what each part contributed."""

        def __init__(self, *args, **kwargs):
            self.sls = {}
            self.external = {}
            super().__init__(*args, **kwargs)

        def render_pillar(self, *args, **kwargs):
            pillar, errors = super().render_pillar(*args, **kwargs)
            self.sls = _copy(pillar)
            return pillar, errors

        def _external_pillar_data(self, pillar, val, key):
            data = super()._external_pillar_data(pillar, val, key)
            if isinstance(data, dict):
                self.external.setdefault(key, {}).update(_copy(data))
            return data

    def _copy(value):
        if isinstance(value, dict):
            return {key: _copy(item) for key, item in value.items()}
        return [_copy(item) for item in value] if isinstance(value, list) else value

    def _compile(opts, minion, pillarenv, saltenv):
        """The effective pillar and its parts. Never the cached one: the cache may be older than the explanation."""
        found, grains, _ = salt.utils.minions.get_minion_data(minion, opts)
        # Without the master's data cache a minion's grains are unknown here; its id always is.
        grains = {**(grains or {"fqdn": minion}), "id": minion}
        compiler = _RecordingPillar(opts, grains, found or minion, saltenv, pillarenv=pillarenv)
        effective = compiler.compile_pillar()
        return {
            "effective": effective,
            "sls": compiler.sls,
            "colonnade": compiler.external.get("colonnade", {}),
            "others": {name: data for name, data in compiler.external.items() if name != "colonnade"},
            "errors": [str(error) for error in effective.get("_errors", [])],
        }

    # --- The explanation ----------------------------------------------------------------------------------------------

    def _explain_keys(parts, scopes):
        names = [name for name in parts["effective"] if name not in ("_errors", MARKER)]
        return {name: _explain_key(name, parts, scopes.get(name)) for name in sorted(names, key=str)}

    def _explain_key(name, parts, scope):
        value = parts["effective"][name]
        sources = [source for source in ("sls", "colonnade") if name in parts[source]]
        sources += [f"ext_pillar {other}" for other in sorted(parts["others"]) if name in parts["others"][other]]
        # A key of Colonnade that pillar-api did not explain may be a secret made a moment ago.
        secret = "colonnade" in sources and (scope is None or scope.get("is_secret") is not False)
        entry = {"value": MASK if secret else value, "from": sources or ["unknown"]}
        if secret and scope is not None and "fields" in scope:
            entry["value"] = mask_fields(value, parts["colonnade"][name], scope["fields"])
        if len(sources) > 1:
            entry["merged"] = _explain_merge(name, value, parts, sources)
        if scope is not None and "colonnade" in sources:
            entry["winner"] = scope.get("winner")
            entry["overrode"] = scope.get("overrode", [])
            entry.update({field: scope[field] for field in ("merge", "paths") if field in scope})
        return entry

    def _explain_merge(name, value, parts, sources):
        """Where more than one source gave a key: which of its inner paths came from which, by comparing values."""
        by_source = {source: _leaves(_part(parts, source)[name], str(name)) for source in sources}
        merged = {source: [] for source in sources}
        for path, leaf in _leaves(value, str(name)).items():
            for source in reversed(sources):
                if path in by_source[source] and by_source[source][path] == leaf:
                    merged[source].append(path)
                    break
            else:
                merged.setdefault("mixed", []).append(path)
        return {source: paths for source, paths in merged.items() if paths}

    def _part(parts, source):
        return parts[source] if source in ("sls", "colonnade") else parts["others"][source.removeprefix("ext_pillar ")]

    def _leaves(value, path):
        if isinstance(value, dict) and value:
            return {inner: leaf for key, item in value.items() for inner, leaf in _leaves(item, f"{path}:{key}").items()}
        return {path: value}

    return locals()


# === lib/fleet.py =====================================================================================================
def _lib_fleet(__name__):
    """What the runners need of all minions: their grains, their inventories, and a display of progress."""

    import fnmatch
    import json
    import pathlib
    import sys
    import time

    import salt.client
    import salt.exceptions
    import salt.utils.minions

    from colonnade_salt.lib.api import ApiError
    from colonnade_salt.lib.errors import misconfigured
    from colonnade_salt.lib.inventory import facts_of, send_inventory
    from colonnade_salt.lib.options import required_options

    def accepted_minions(opts, glob="*"):
        """The ids of the minions whose keys the master has accepted, sorted."""
        return sorted(salt.utils.minions.CkMinions(opts).check_minions(str(glob), "glob")["minions"])

    def ask_minions(opts, minions, function, *args):
        """The answers by minion. A minion that fails or does not answer is left out."""
        if not minions:
            return {}
        say(f"running {' '.join([function, *args])} on {quantity(len(minions), 'minion')}")
        try:
            with salt.client.get_local_client(c_path=opts["conf_file"]) as client:
                answers = client.cmd(list(minions), function, args, tgt_type="list", full_return=True)
        except salt.exceptions.SaltClientError:
            say("salt-master does not answer: check that it runs")
            return {}
        answers = {minion: one for minion, one in answers.items() if isinstance(one, dict)}
        return {minion: one["ret"] for minion, one in answers.items() if "ret" in one and not one.get("retcode")}

    def read_hosts(file, is_wanted):
        """The grains by host, from a file that ``salt-ssh`` printed. Raises ``misconfigured``."""
        advice = "write it with salt-ssh '*' grains.items --static --out=json"
        try:
            hosts = dict(json.loads(pathlib.Path(str(file)).expanduser().read_bytes()))
        except (OSError, TypeError, ValueError):
            raise misconfigured(f"hosts= must name a file with a JSON mapping of ids to grains: {advice}") from None
        hosts = {host: grains for host, grains in hosts.items() if is_wanted(host)}
        for host, grains in hosts.items():
            if not isinstance(grains, dict) or {"retcode", "stderr"} <= grains.keys():
                raise misconfigured(f"the file of hosts= has no grains for {host}: {advice}, or leave that host out")
        return hosts

    def send_inventories(opts, glob, hosts=None):
        """The result of ``colonnade.inventory``. Raises ``misconfigured``, and ``ApiError`` if no minion is at fault."""
        options = required_options(opts, "master", "api_url", "inventory_token_file")
        if hosts is None:
            minions = accepted_minions(opts, glob)
            grains = ask_minions(opts, minions, "grains.items")
        else:
            minions = grains = read_hosts(hosts, lambda host: fnmatch.fnmatchcase(host, str(glob)))
        failed = {minion: "it does not answer" for minion in minions if minion not in grains}
        for minion in counted("sent", grains, len(grains)):
            try:
                send_inventory(options, minion, facts_of(grains[minion], options))
            except ApiError as error:
                if error.status not in (400, 413, 422):
                    raise
                failed[minion] = error.problem.get("detail", str(error))
        return {"sent": len(minions) - len(failed), **({"failed": failed, "retcode": 1} if failed else {})}

    def say(text):
        """Show progress on standard error."""
        print(f"colonnade: {text}", file=sys.stderr, flush=True)

    def quantity(count, noun):
        """``1 minion``, ``2 minions``."""
        return f"{count} {noun}{'' if count == 1 else 's'}"

    def counted(what, items, total, noun="minion"):
        """Yield the items, and show the count every few seconds and at the end."""
        shown = time.monotonic()
        for done, item in enumerate(items, 1):
            yield item
            if done == total or time.monotonic() - shown > 3:
                say(f"{what} {done} of {quantity(total, noun)}")
                shown = time.monotonic()

    return locals()


# === lib/inventory.py =================================================================================================
def _lib_inventory(__name__):
    """A minion's inventory from its grains, for the rules of collections."""

    import contextlib
    import hashlib
    import ipaddress
    import json
    import logging
    import pathlib
    import re
    import time

    from colonnade_salt.lib.api import ApiError, call_api
    from colonnade_salt.lib.connection import in_time
    from colonnade_salt.lib.errors import ColonnadeError
    from colonnade_salt.lib.options import read_secret

    log = logging.getLogger(__name__)

    # Other grains may hold secrets, so they are sent only if the option inventory_grains names them.
    STANDARD_GRAINS = ("os", "os_family", "osrelease", "osmajorrelease", "oscodename", "osfinger", "osarch")
    STANDARD_GRAINS += ("kernel", "virtual", "domain", "roles")
    MAX_ITEMS = 64
    # An inventory that somebody deleted in Colonnade comes back after this time.
    RESEND_AFTER_S = 86_400
    _LINE = re.compile(r"[^\x00-\x1f\x7f-\x9f\u2028\u2029]{1,256}\Z")

    def sent_grains(options):
        """The names of the grains below ``properties.grains``."""
        return (*STANDARD_GRAINS, *options.get("inventory_grains", ()))

    def facts_of(grains, options):
        """The fields of an inventory. What does not fit a field is left out of it."""

        def lines(**fields):
            texts = {field: str(grains.get(grain) or "") for field, grain in fields.items()}
            return {field: text for field, text in texts.items() if _LINE.match(text)}

        roles = [str(role) for role in as_list(grains.get("roles"))]
        ips = [ip for ip in as_list(grains.get("ipv4")) + as_list(grains.get("ipv6")) if _is_reachable(ip)]
        chosen = {name: grains[name] for name in sent_grains(options) if name in grains}
        return {
            **lines(hostname="fqdn"),
            "os": lines(name="os", version="osrelease", service_pack="osservicepack", string="osfinger"),
            "ips": ips[:MAX_ITEMS],
            "agent_type": "salt",
            "roles": [role for role in roles if _LINE.match(role) and "," not in role][:MAX_ITEMS],
            "properties": {"grains": json.loads(json.dumps(chosen, default=str))},
        }

    def as_list(value):
        """The items of a grain, which may be a list, one value or None."""
        return list(value) if isinstance(value, (list, tuple)) else [] if value is None else [value]

    def _is_reachable(text):
        try:
            address = ipaddress.ip_address(str(text))
        except ValueError:
            return False
        return not (address.is_loopback or address.is_link_local or "%" in text)

    def send_inventory(options, minion, facts):
        """Raises ``ApiError`` and ``misconfigured``."""
        body = {"master": options["master"], "minion_id": minion, **facts}
        call_api(options, read_secret(options, "inventory_token"), "POST", "/inventories", body)

    def send_if_changed(opts, options, minion, deadline):
        """
        Send the inventory of a minion that asks for its pillar, unless Colonnade has it already.

        Raises ``unavailable`` if a changed inventory cannot be sent: the minion would get the wrong collections.
        """
        grains = opts.get("grains") or {}
        # A runner makes grains up, or takes them from a cache.
        if opts.get("__cli") == "salt-run" or "saltversion" not in grains:
            return
        facts = facts_of(grains, options)
        note = pathlib.Path(opts["cachedir"], "colonnade-inventories", _digest([options["master"], minion]))
        is_known = False
        with contextlib.suppress(OSError, ValueError):
            is_known = note.read_text() == _digest(facts)
            if is_known and time.time() - note.stat().st_mtime < RESEND_AFTER_S:
                return
            if not is_known:
                # Colonnade may store it even if the answer is lost.
                note.unlink()
        try:
            # Half of the budget is left for the pillar.
            in_time(lambda: send_inventory(options, minion, facts), (time.monotonic() + deadline) / 2)
        except (ApiError, ColonnadeError) as error:
            why = f"the inventory was not sent: {getattr(error, 'detail', error)}"
            if not is_known:
                raise ColonnadeError("unavailable", why) from None
            log.warning("Colonnade: minion %r: %s", minion, why)
        with contextlib.suppress(OSError):
            note.parent.mkdir(mode=0o700, exist_ok=True)
            note.write_text(_digest(facts))

    def _digest(value):
        return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()

    return locals()


# === lib/masking.py ===================================================================================================
def _lib_masking(__name__):
    """Masks the secret fields in a value that Salt compiled, by what pillar-api says of each field."""

    import re

    from colonnade_salt.lib.outline import from_outline, write_key, write_step

    MASK = "*******"

    def mask_fields(value, ours, fields):
        """
        ``value`` without its secrets. ``ours``: Colonnade's part of it. ``fields``: those of pillar-api's explanation.

        A part of ``ours`` shows only if pillar-api shows the same. The two can differ: a generation may still deliver a
        secret where the present outline has a plain field.
        """
        told = {tuple(re.findall(r"(?:[^:\\]|\\.)+", field["path"], re.S)): field["value"] for field in fields}
        known = {path[:length] for path in told for length in range(len(path) + 1)}

        def as_told(part, path):
            if path in told:
                return told[path]
            steps = part if isinstance(part, dict) else range(len(part)) if isinstance(part, list) else ()
            paths = {step: (*path, write_step(_step_of(part, step))) for step in steps}
            if not paths or not known.issuperset(paths.values()):
                return MASK
            members = {_step_of(part, step): as_told(part[step], inner) for step, inner in paths.items()}
            return members if isinstance(part, dict) else list(members.values())

        try:
            return _mask(value, ours, from_outline(as_told(ours, ())))
        except ValueError:
            return MASK

    def _step_of(container, step):
        return write_key(step) if isinstance(container, dict) else step

    def _mask(value, ours, told):
        if all(isinstance(one, dict) for one in (value, ours, told)) and ours.keys() <= told.keys():
            return {key: _mask(item, ours[key], told[key]) if key in ours else item for key, item in value.items()}
        if isinstance(ours, list) and isinstance(told, list) and value == ours and len(ours) == len(told):
            return [_mask(item, item, shown) for item, shown in zip(ours, told, strict=True)]
        return value if ours == told else MASK

    return locals()


# === lib/options.py ===================================================================================================
def _lib_options(__name__):
    """The options in the master's configuration, and the files that they name."""

    import json
    import logging
    import os
    import re
    import stat
    import time

    from colonnade_salt.lib.errors import misconfigured

    log = logging.getLogger(__name__)

    MARKER = "colonnade"
    _MASTER = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}\Z")
    _BRIDGE_KEY = re.compile(r"[A-Za-z0-9+/]{43}=\Z")
    _TOKEN = re.compile(r"[A-Za-z0-9._~+/=-]{1,8192}\Z")

    def is_text(value):
        return isinstance(value, str) and value != ""

    def _integer(low, high):
        return lambda value: type(value) is int and low <= value <= high

    def _flag(value):
        return isinstance(value, bool)

    _TLS_OPTIONS = {"ca": is_text, "cert": is_text, "key": is_text, "server_name": is_text}
    _BREAKER_OPTIONS = {"failures": _integer(1, 1000), "cooldown_ms": _integer(100, 600_000)}
    _SENTINEL_OPTIONS = {
        "hosts": lambda value: isinstance(value, list) and value and all(parse_address(host) for host in value),
        "service": is_text,
        "username": is_text,
        "password": is_text,
        "password_file": is_text,
        "tls": _flag,
    }
    _OPTIONS = {
        "master": lambda value: isinstance(value, str) and _MASTER.match(value),
        "host": is_text,
        "port": _integer(1, 65535),
        "unix_socket": is_text,
        "username": is_text,
        "password": is_text,
        "password_file": is_text,
        "token": is_text,
        "token_file": is_text,
        "identity_file": is_text,
        # Read by the engine alone.
        "enrol_token_file": is_text,
        "bridge_key": lambda value: isinstance(value, str) and _BRIDGE_KEY.match(value),
        "pillarenv": is_text,
        "budget_ms": _integer(200, 10_000),
        "max_queue": _integer(1, 1_000_000),
        "allow_pillar_cache": _flag,
        "tls": lambda value: _flag(value) or isinstance(value, dict),
        "sentinel": lambda value: isinstance(value, dict),
        "breaker": lambda value: isinstance(value, dict),
        # For pillar-api.
        "api_url": is_text,
        "api_token_file": is_text,
        "inventory_token_file": is_text,
        "inventory_grains": lambda value: isinstance(value, list) and all(map(is_text, value)),
        "api_ca": is_text,
        "api_insecure_http": _flag,
    }
    _DEFAULTS = {"host": "127.0.0.1", "port": 6379, "pillarenv": "auto", "budget_ms": 2000, "max_queue": 1000}

    def given_options(opts):
        """The options as the master's configuration has them, unchecked: the ext_pillar entry over ``colonnade``."""
        options = dict(opts.get("colonnade") or {})
        for entry in opts.get("ext_pillar") or []:
            if isinstance(entry, dict) and isinstance(entry.get("colonnade"), dict):
                options.update(entry["colonnade"])
        return options

    def required_options(opts, *names):
        """The same. Raises ``misconfigured`` if an option is wrong, or one of the named options is missing."""
        options = given_options(opts)
        _check(options, _OPTIONS)
        for name in names:
            if not is_text(options.get(name)):
                raise misconfigured(f"option {name} is missing")
        return options

    def master_token(options):
        """The master's identity while it is valid, otherwise its token. Raises ``misconfigured`` without either."""
        token = _identity(options) or read_secret(options, "token")
        if not token or not _TOKEN.match(token):
            what = "token_file (or token)" if "identity_file" not in options else "identity_file, or token_file beside it,"
            raise misconfigured(f"option {what} must give the master's token")
        return token

    def parse_address(text):
        """``host:port`` (an IPv6 address in brackets) as a pair, or None."""
        host, _, port = text.rpartition(":") if isinstance(text, str) else ("", "", "")
        if not host or not port.isdigit() or not 0 < int(port) < 65536:
            return None
        return host.strip("[]"), int(port)

    def _check(options, known, prefix=""):
        for name, value in options.items():
            if name not in known:
                raise misconfigured(f"unknown option {prefix}{name}")
            if not known[name](value):
                raise misconfigured(f"option {prefix}{name} has a value that is not allowed")

    def read_options(opts, args, kwargs):
        """The validated options of this entry over the master's ``colonnade`` option, secrets read from their files."""
        if any(arg is not None for arg in args):
            raise misconfigured("ext_pillar's colonnade entry must be a mapping of options")
        shared = opts.get("colonnade") or {}
        if not isinstance(shared, dict):
            raise misconfigured("the master's option colonnade must be a mapping")
        given = {**shared, **kwargs}
        _check(given, _OPTIONS)
        _refuse_exposure(opts, given)
        conf = {**_DEFAULTS, **given}
        if "master" not in conf:
            raise misconfigured("option master (the logical master's id) is missing")
        conf["password"] = read_secret(given, "password")
        conf["token"] = master_token(given)
        conf["tls"] = _tls_options(given.get("tls"))
        conf["breaker"] = {"failures": 5, "cooldown_ms": 3000, **given.get("breaker", {})}
        _check(conf["breaker"], _BREAKER_OPTIONS, "breaker.")
        if "sentinel" in given:
            conf["sentinel"] = _sentinel_options(given["sentinel"])
        return conf

    def _refuse_exposure(opts, given):
        """Settings of the master under which secrets would lie on a disk, or go to every minion."""
        if opts.get("pillar_cache") and not given.get("allow_pillar_cache"):
            raise misconfigured(
                "pillar_cache: True writes decrypted pillars to the disk; set allow_pillar_cache to accept that"
            )
        if MARKER in (opts.get("on_demand_ext_pillar") or ()):
            raise misconfigured("on_demand_ext_pillar must not name colonnade: minions would choose its options")
        if opts.get("pillar_opts") and ("password" in given or "token" in given):
            raise misconfigured("pillar_opts: True shows minions the master's options; use password_file and token_file")

    def _tls_options(tls):
        if not tls:
            return None
        tls = {} if tls is True else tls
        _check(tls, _TLS_OPTIONS, "tls.")
        for name in ("ca", "cert", "key"):
            if name in tls and not os.access(tls[name], os.R_OK):
                raise misconfigured(f"the file of option tls.{name} cannot be read")
        if "key" in tls and "cert" not in tls:
            raise misconfigured("option tls.key needs tls.cert")
        return tls

    def _sentinel_options(sentinel):
        _check(sentinel, _SENTINEL_OPTIONS, "sentinel.")
        for name in ("hosts", "service"):
            if name not in sentinel:
                raise misconfigured(f"option sentinel.{name} is missing")
        return {**sentinel, "password": read_secret(sentinel, "password", "sentinel.")}

    def _identity(options):
        """The token the engine ``colonnade_identity`` keeps, or None when there is none that is good now."""
        path = options.get("identity_file")
        if path is None:
            return None
        if not os.path.exists(path):
            log.warning("Colonnade: there is no identity in the file of option identity_file")
            return None
        try:
            found = json.loads(read_secret(options, "identity"))
            if _identity_lives(found):
                return found["token"]
        except (ValueError, KeyError, TypeError, AttributeError):
            raise misconfigured("the file of option identity_file is not one of the engine's") from None
        log.warning("Colonnade: the identity in the file of option identity_file has expired")
        return None

    def _identity_lives(found):
        """By the clock since boot, as the engine has received it; by the wall clock where the host was started anew since."""
        try:
            with open("/proc/sys/kernel/random/boot_id", encoding="ascii") as file:
                boot_id = file.read().strip()
        except OSError:
            boot_id = None
        if boot_id is not None and found.get("boot_id") == boot_id:
            return time.clock_gettime(time.CLOCK_BOOTTIME) - found["received_boot"] < found["life"]
        return found["expires_at"] > time.time()

    def read_secret(options, name, prefix=""):
        """The option itself, or the first line of its ``_file``, which nobody else on the machine may read."""
        file_name = f"{name}_file"
        if file_name not in options:
            return options.get(name)
        if name in options:
            raise misconfigured(f"options {prefix}{name} and {prefix}{file_name} exclude each other")
        try:
            with open(options[file_name], "rb", buffering=0) as file:
                mode = os.fstat(file.fileno()).st_mode
                text = b"".join(file.read(16_384).splitlines()[:1]).decode().strip()
        except (OSError, UnicodeDecodeError):
            raise misconfigured(f"the file of option {prefix}{file_name} cannot be read") from None
        if stat.S_IMODE(mode) & 0o077:
            raise misconfigured(f"the file of option {prefix}{file_name} is open to others; chmod it to 0600")
        if not text:
            raise misconfigured(f"the file of option {prefix}{file_name} is empty")
        return text

    return locals()


# === lib/outline.py ===================================================================================================
def _lib_outline(__name__):
    """
    Python's values as outlines, and back.

    An outline is JSON with markers for what JSON lacks. A marker is a mapping whose only key is its tag. The number key 80
    is ``!int 80``, and an ordinary key that begins with ``!`` doubles it. A path has such keys, and list positions.
    """

    import base64
    import math
    import re

    INTEGERS = range(-(2**63), 2**64)
    _LARGE = range(2**63, 2**64)
    _NUMBER_KEY = "!int "
    _DIGITS = re.compile(r"0|-?[1-9][0-9]{0,19}")

    class NoOutline(Exception):
        """Colonnade cannot hold the part of a value at ``path``. ``why`` gives the cause and the cure, and no value."""

        def __init__(self, path, why):
            super().__init__(f"{write_path(path)} {why}")
            self.path, self.why = path, why

    def from_outline(outline):
        """The value of an outline whose only markers are ``!binary`` and ``!int``. Raises ValueError for any other."""
        if isinstance(outline, list):
            return [from_outline(item) for item in outline]
        if not isinstance(outline, dict):
            return outline
        if len(outline) == 1:
            if isinstance(text := outline.get("!binary"), str):
                return base64.b64decode(text, validate=True)
            if isinstance(text := outline.get("!int"), str) and _is_integer(text):
                return int(text)
        return {read_key(key): from_outline(item) for key, item in outline.items()}

    def to_outline(value, path=()):
        """The outline of a value that stands at ``path``. Raises :class:`NoOutline`."""
        if isinstance(value, dict):
            keys = [write_key(key, path) for key in value]
            return {key: to_outline(item, (*path, key)) for key, item in zip(keys, value.values(), strict=True)}
        if isinstance(value, (list, tuple)):
            return [to_outline(item, (*path, at)) for at, item in enumerate(value)]
        if isinstance(value, bytes):
            return {"!binary": base64.b64encode(value).decode()}
        if isinstance(value, float) and not math.isfinite(value):
            raise NoOutline(path, "is infinite or not a number: quote it")
        if value is None or isinstance(value, (str, bool, float)):
            return value
        if not isinstance(value, int):
            raise NoOutline(path, f"has the type {type(value).__name__}, which Colonnade lacks: make it text")
        if int(value) not in INTEGERS:
            raise NoOutline(path, "is an integer outside -2^63 to 2^64-1: quote it")
        return {"!int": str(value)} if int(value) in _LARGE else value

    def is_marker(outline):
        """Whether this part of an outline is a marker."""
        if not isinstance(outline, dict) or len(outline) != 1:
            return False
        [key] = outline
        return key.startswith("!") and not key.startswith(("!!", _NUMBER_KEY))

    def read_key(key):
        """The text or number that a key of an outline stands for. Raises ValueError for a tag."""
        if not key.startswith("!"):
            return key
        if key.startswith("!!"):
            return key[1:]
        if key.startswith(_NUMBER_KEY) and _is_integer(digits := key.removeprefix(_NUMBER_KEY)):
            return int(digits)
        raise ValueError("an unknown marker")

    def write_key(key, path=()):
        """The key of an outline for a key of the mapping at ``path``. Raises :class:`NoOutline`."""
        if isinstance(key, str):
            return f"!{key}" if key.startswith("!") else key
        if type(key) is int and key in INTEGERS:
            return f"{_NUMBER_KEY}{key}"
        kinds = {bool: "a boolean, such as yes or on", float: "a fraction", int: "an integer outside -2^63 to 2^64-1"}
        kind = "null" if key is None else kinds.get(type(key), f"of the type {type(key).__name__}")
        raise NoOutline(path, f"has a key that is {kind}: quote the key")

    def write_path(path):
        """A path as commands and references take it."""
        return ":".join(map(write_step, path))

    def write_step(step):
        """One key or list position of a path."""
        key = step if isinstance(step, int) else read_key(step)
        if isinstance(key, int):
            return str(key)
        if key == "" or _is_integer(key):
            return f"'{key}'"
        return f"\\{key}" if re.fullmatch(r"'-?[0-9]*'", key) else re.sub(r"[:\\}]", r"\\\g<0>", key)

    def _is_integer(digits):
        return bool(_DIGITS.fullmatch(digits)) and int(digits) in INTEGERS

    return locals()


# === lib/pillar.py ====================================================================================================
def _lib_pillar(__name__):
    """
    The work of the external pillar.

    It fails closed. Whatever goes wrong ends as a :class:`ColonnadeError` whose text is a fixed code, because
    Salt delivers that text to minions; the details go to the master's log, without secrets.
    """

    import logging
    import os
    import re
    import time

    from colonnade_salt.lib.breaker import Breaker
    from colonnade_salt.lib.bridge import MERGER_CODES, ask, seal_of
    from colonnade_salt.lib.errors import ColonnadeError
    from colonnade_salt.lib.inventory import send_if_changed
    from colonnade_salt.lib.options import MARKER, read_options
    from colonnade_salt.lib.redis_client import import_redis

    log = logging.getLogger(__name__)

    # The bridge itself does not answer, so asking again for the next minion only holds another of Salt's workers.
    _TRIPS = frozenset(["no_merger", "not_sealed", "redis_unavailable", "timeout"])

    def pillar_of(opts, minion_id, args, kwargs):
        """
        Return the minion's merged pillar and the marker, or raise :class:`ColonnadeError`; never an empty answer.

        Options: see the README; from this entry's mapping, over those of the master's ``colonnade`` option.
        """
        failure = None
        try:
            return _fetch(opts, minion_id, args, kwargs)
        except ColonnadeError as error:
            failure = error
        except Exception as error:  # Whatever it is, its text must not reach a minion.
            failure = ColonnadeError("internal", f"unexpected {type(error).__name__} in the module")
        log.error("Colonnade: no pillar for minion %r: %s: %s", minion_id, failure, failure.detail)
        raise ColonnadeError(failure.code) from None

    def _fetch(opts, minion_id, args, kwargs):
        conf = read_options(opts, args, kwargs)
        # Before the clock starts: a worker imports both libraries once, which on a busy host takes much of the budget.
        redis = import_redis()
        seal_of(conf)
        deadline = time.monotonic() + conf["budget_ms"] / 1000
        breaker = Breaker(opts, conf)
        if not breaker.allows():
            raise ColonnadeError("circuit_open", "the bridge failed repeatedly; waiting before it is asked again")
        conf["register"] = _may_register(opts, minion_id)
        if conf["register"] and "inventory_token_file" in conf:
            send_if_changed(opts, conf, minion_id, deadline)
        try:
            reply = ask(redis, conf, minion_id, environments(opts.get("pillarenv"), conf["pillarenv"]), deadline)
        except ColonnadeError as error:
            if error.code in _TRIPS or error.code in MERGER_CODES:
                breaker.record(error.code not in _TRIPS)
            raise
        breaker.record(True)
        result = dict(reply["pillar"])
        if MARKER in result:
            log.warning("Colonnade: the pillar named %r is hidden by the bridge's marker", MARKER)
        result[MARKER] = {"bridge": "ok", "clock": reply["clock"], "master": conf["master"]}
        return result

    def _may_register(opts, minion_id):
        """
        Whether Colonnade may take this id in as a new minion: its key is accepted here, or nobody can tell.

        ``pillar.show_pillar`` takes any id. ``state.orchestrate`` and a call without a master have ids of their own. These
        get their answer, and leave no minion behind.
        """
        if opts.get("__role") == "minion":
            return False
        driver = opts.get("keys.cache_driver") or "localfs_key"
        if driver != "localfs_key":
            return _is_accepted_in(driver, opts, minion_id)
        folder = opts.get("cluster_pki_dir") if opts.get("cluster_id") else opts.get("pki_dir")
        accepted = os.path.join(folder, "minions") if folder else None
        if accepted is None:
            return True
        if not os.access(accepted, os.X_OK):
            # A configuration that only salt-ssh uses has the first folder, but no accepted keys.
            return os.path.lexists(accepted) or not os.access(folder, os.X_OK)
        return isinstance(minion_id, str) and os.path.isfile(os.path.join(accepted, minion_id))

    def _is_accepted_in(driver, opts, minion_id):
        """The same from another key store, which Salt has from 3008 on."""
        try:
            import salt.cache

            key = salt.cache.Cache(opts, driver=driver).fetch("keys", minion_id)
            return bool(key) and key.get("state") == "accepted"
        except Exception as error:
            log.warning("Colonnade: Salt's key store %s does not answer: %s", driver, type(error).__name__)
            return True

    def environments(of_salt, configured):
        """
        What to ask for: the option ``pillarenv``, and Salt's own environment beside it.

        Salt sends the environment of a minion's states as its pillarenv too. It must never take pillars away, so a plain name is added to
        what the minion gets anyway. Colonnade's own environments (``task:…``, ``collection:…``, or a list) are asked for as they stand.
        """
        if not of_salt or of_salt == "base":
            return configured
        if not isinstance(of_salt, str) or of_salt in (configured, "auto") or re.search("[:;,]", of_salt):
            return of_salt
        return f"{configured},{of_salt}"

    return locals()


# === lib/redis_client.py ==============================================================================================
def _lib_redis_client(__name__):
    """The package ``redis``, set up from the options: address, TLS, Sentinel and user."""

    import os
    import socket

    from colonnade_salt.lib.errors import ColonnadeError, misconfigured
    from colonnade_salt.lib.options import parse_address

    MAX_SERVERS = 8
    _CONNECTION_OPTIONS = ("host", "port", "unix_socket", "username", "password", "tls", "sentinel", "master", "budget_ms")
    # The kernel drops an idle connection eight seconds after its host went silent. Otherwise every one of Salt's workers
    # would find out by failing a request, however much later, and together they would keep the breaker open.
    _KEEPALIVE = {"TCP_KEEPIDLE": 2, "TCP_KEEPINTVL": 2, "TCP_KEEPCNT": 3}

    _pools = {}
    os.register_at_fork(after_in_child=_pools.clear)

    def import_redis():
        """The package. Raises ``misconfigured`` if it is not installed."""
        try:
            import redis
            import redis.backoff
            import redis.retry
            import redis.sentinel
        except ImportError:
            raise misconfigured("the Python package redis is not installed for Salt: run salt-pip install redis") from None
        return redis

    def server_key(conf):
        """Equal for options that can share a connection. It holds the password."""
        return repr([conf.get(name) for name in _CONNECTION_OPTIONS])

    def pool_for(redis, conf):
        """This process's connection pool for these options. A changed password or host gets a new pool."""
        key = server_key(conf)
        if key not in _pools:
            if len(_pools) >= MAX_SERVERS:
                _pools.clear()
            _pools[key] = _make_pool(redis, conf)
        return _pools[key]

    def _make_pool(redis, conf):
        budget = conf["budget_ms"] / 1000
        common = {
            # Retrying is decided by us: the library would repeat a request that may have been taken.
            "retry": redis.retry.Retry(redis.backoff.NoBackoff(), 0),
            "socket_connect_timeout": budget,
            # Only frees an abandoned connection: the caller's deadline is kept in connection.py.
            "socket_timeout": budget + 1,
        }
        if int(redis.__version__.split(".")[0]) >= 5:
            common["protocol"] = 2
        if "sentinel" in conf or "unix_socket" not in conf:
            common["socket_keepalive"] = True
            common["socket_keepalive_options"] = {
                getattr(socket, name): value for name, value in _KEEPALIVE.items() if hasattr(socket, name)
            }
        tls = _tls_arguments(conf["tls"])
        server = {
            **common,
            **tls,
            "username": conf.get("username"),
            "password": conf["password"],
            "client_name": f"colonnade-{conf['master']}",
        }
        if "sentinel" in conf:
            return _make_sentinel_pool(redis, conf, common, server)
        if "unix_socket" in conf:
            # Connecting to one never waits, and old versions of the library know no limit for it.
            del server["socket_connect_timeout"]
            return redis.ConnectionPool(
                connection_class=redis.UnixDomainSocketConnection, path=conf["unix_socket"], **server
            )
        plain, secure = redis.Connection, redis.SSLConnection
        return redis.ConnectionPool(
            connection_class=_named_tls(redis, secure, conf["tls"]) if tls else plain,
            host=conf["host"],
            port=conf["port"],
            **server,
        )

    def _make_sentinel_pool(redis, conf, common, server):
        options = conf["sentinel"]
        ask = {**common, "username": options.get("username"), "password": options["password"]}
        # One dead sentinel must leave time for the others.
        ask["socket_connect_timeout"] = ask["socket_timeout"] = conf["budget_ms"] / 4000
        if conf["tls"] is not None and options.get("tls", True):
            ask.update(ssl=True, **_tls_arguments(conf["tls"]))
        sentinel = redis.sentinel.Sentinel([parse_address(host) for host in options["hosts"]], sentinel_kwargs=ask)
        managed = redis.sentinel.SentinelManagedConnection
        secure = redis.sentinel.SentinelManagedSSLConnection
        return redis.sentinel.SentinelConnectionPool(
            options["service"],
            sentinel,
            connection_class=_named_tls(redis, secure, conf["tls"]) if conf["tls"] is not None else managed,
            **server,
        )

    def _tls_arguments(tls):
        if tls is None:
            return {}
        return {
            "ssl_cert_reqs": "required",
            # Not the default in every version of the library.
            "ssl_check_hostname": True,
            "ssl_ca_certs": tls.get("ca"),
            "ssl_certfile": tls.get("cert"),
            "ssl_keyfile": tls.get("key"),
        }

    def _named_tls(redis, secure, tls):
        """The library checks a certificate against the address it dialled; this lets ``tls.server_name`` stand in."""
        name = tls.get("server_name")
        if name is None:
            return secure

        class Dialled(redis.Connection):
            def _connect(self):
                sock = super()._connect()
                self.host = name
                return sock

        class NamedTlsConnection(secure, Dialled):
            def _connect(self):
                address = self.host
                try:
                    return super()._connect()
                finally:
                    self.host = address

        return NamedTlsConnection

    def translate(redis, error):
        """A failure of the client library as ours. Its texts may quote a command's arguments, so few are repeated."""
        if isinstance(error, ColonnadeError):
            return error
        kinds = redis.exceptions
        text = str(error)
        first = text.removeprefix("ERR ").split(" ", 1)[0]
        if isinstance(error, kinds.AuthenticationError) or first in ("WRONGPASS", "NOAUTH"):
            return misconfigured("Redis refused the username and password: check these options")
        if isinstance(error, kinds.TimeoutError):
            return ColonnadeError("redis_unavailable", "Redis does not answer in time")
        if isinstance(error, (kinds.ConnectionError, kinds.ReadOnlyError)):
            return ColonnadeError("redis_unavailable", text[:300])
        if not isinstance(error, kinds.ResponseError):
            return error
        if first in ("NO_MERGER", "OVERLOADED"):
            return ColonnadeError(first.lower(), text[:300])
        if "Function not found" in text:
            return ColonnadeError(
                "no_merger", "the bridge's functions are not loaded: start a pillar-merger that uses this Redis"
            )
        if "unknown command" in text:
            return misconfigured("this Redis has no functions: it must be 7.0 or later")
        if isinstance(error, kinds.NoPermissionError) or "NOPERM" in text or "permissions" in text:
            return misconfigured(
                f"Redis's ACL denies the user this master's bridge; check the options username and master: {text[:200]}"
            )
        return ColonnadeError("redis_unavailable", f"Redis answered with the error {first[:40]}: read its log")

    return locals()


# === lib/seal.py ======================================================================================================
def _lib_seal(__name__):
    """
    The sealed form of the bridge's messages. ``packages/contracts/src/bridge-seal.ts`` is the mergers' side.

        header  = 0x02, key id (8), enc (32), nonce (12)
        request = header, ciphertext, tag (16)
        reply   = 0x02, nonce (12), ciphertext, tag (16)

    Only a master with the option ``bridge_key`` imports this, because Salt can be installed without ``cryptography``.
    """

    import base64
    import functools
    import hashlib
    import hmac
    import os
    import time

    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM
    from cryptography.hazmat.primitives.hashes import SHA256
    from cryptography.hazmat.primitives.kdf.hkdf import HKDFExpand
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

    from colonnade_salt.lib.errors import misconfigured

    SEALED = b"\x02"
    KEY_BYTES, KEY_ID_BYTES, ENC_BYTES, NONCE_BYTES, TAG_BYTES = 32, 8, 32, 12, 16
    HEADER_BYTES = 1 + KEY_ID_BYTES + ENC_BYTES + NONCE_BYTES
    CONTEXT_LIFE_S = 3600

    # The ids of RFC 9180 for DHKEM(X25519, HKDF-SHA256), HKDF-SHA256 and export-only.
    _KEM = b"KEM\x00\x20"
    _SUITE = b"HPKE\x00\x20\x00\x01\xff\xff"
    _BASE_MODE = b"\x00"

    def seal_for(master, bridge_key):
        """This process's seal for the present hour. Raises ``misconfigured`` if the key is unusable."""
        return _seal_of_period(master, bridge_key, time.monotonic() // CONTEXT_LIFE_S)

    @functools.lru_cache(maxsize=16)
    def _seal_of_period(master, bridge_key, _period):
        try:
            return Seal(master, base64.b64decode(bridge_key))
        except ValueError:
            raise misconfigured('option bridge_key is no public key; "colonnade bridge-key FILE" prints it') from None

    class Seal:
        """Two keys that are shared with the mergers. Nonces are random, so forks and threads may share a seal."""

        def __init__(self, master, public_key):
            info = b"colonnade bridge v2\x00" + master.encode()
            enc, export = set_up_sender(public_key, info, X25519PrivateKey.generate())
            self._start = SEALED + hashlib.sha256(public_key).digest()[:KEY_ID_BYTES] + enc
            self._request, self._reply = AESGCM(export(b"request")), AESGCM(export(b"reply"))

        def seal_request(self, text):
            nonce = os.urandom(NONCE_BYTES)
            header = self._start + nonce
            return header + self._request.encrypt(nonce, text, header)

        def open_reply(self, request, reply):
            """The reply's text. None unless a merger has sealed it for this very request, and it is unchanged."""
            start = 1 + NONCE_BYTES
            if reply[:1] != SEALED or len(reply) < start + TAG_BYTES:
                return None
            try:
                return self._reply.decrypt(reply[1:start], reply[start:], request[:HEADER_BYTES])
            except InvalidTag:
                return None

    def set_up_sender(public_key, info, ephemeral):
        """
        ``SetupBaseS`` of RFC 9180: ``enc``, and the function that exports a key for a label.

        The versions of ``cryptography`` that Salt ships have the primitives, but no HPKE that exports keys.
        """
        enc = ephemeral.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
        agreed = ephemeral.exchange(X25519PublicKey.from_public_bytes(public_key))
        shared = _expand(_KEM, _extract(_KEM, b"", b"eae_prk", agreed), b"shared_secret", enc + public_key)
        context = _BASE_MODE + _extract(_SUITE, b"", b"psk_id_hash", b"") + _extract(_SUITE, b"", b"info_hash", info)
        exporter = _expand(_SUITE, _extract(_SUITE, shared, b"secret", b""), b"exp", context)
        return enc, functools.partial(_expand, _SUITE, exporter, b"sec")

    def _extract(suite, salt, label, material):
        return hmac.digest(salt, b"HPKE-v1" + suite + label + material, "sha256")

    def _expand(suite, key, label, info):
        labelled = KEY_BYTES.to_bytes(2, "big") + b"HPKE-v1" + suite + label + info
        return HKDFExpand(SHA256(), KEY_BYTES, labelled).derive(key)

    return locals()


# === lib/task_tokens.py ===============================================================================================
def _lib_task_tokens(__name__):
    """Which minion must hold the tokens of which tasks, and which minions are still to be told. Times are seconds."""

    import collections
    import hashlib
    import json
    import logging
    import os

    from colonnade_salt.lib.api import ApiError

    log = logging.getLogger(__name__)

    RETRY_S = 60
    NOTHING = "none"

    Token = collections.namedtuple("Token", "text fetched_at")

    class TaskTokens:
        """The tokens of the living tasks, in memory. ``api(method, route, body, query)`` calls pillar-api."""

        def __init__(self, api, renew_s):
            self._api = api
            self._renew_s = renew_s
            self._tokens = {}

        def by_minion(self, now):
            """``{minion: {task: token}}``. Raises ApiError if the tasks cannot be listed."""
            tasks = list(self._list())
            self._tokens = {task["id"]: self._renew(task["id"], now) for task in tasks}
            wanted = {}
            for task in tasks:
                token = self._tokens[task["id"]]
                for minion in task["minions"]:
                    # With None, the minion keeps the file that it has.
                    wanted.setdefault(minion, {})[task["id"]] = token and token.text
            return wanted

        def _list(self):
            query = {"limit": 500}
            while True:
                page = self._api("GET", "/identity/tasks", None, query)
                yield from page["items"]
                if not page["next_cursor"]:
                    return
                query["cursor"] = page["next_cursor"]

        def _renew(self, task, now):
            token = self._tokens.get(task)
            if token and now - token.fetched_at < self._renew_s:
                return token
            try:
                return Token(self._api("POST", "/identity/renew", {"task": task}, None)["token"], now)
            except ApiError as error:
                log.error("Colonnade: task %s gets no new token: %s", task, error.problem.get("detail") or error)
                return token

    def version_of(tokens):
        """Names a minion's set of tokens, without revealing them."""
        return hashlib.sha256(json.dumps(tokens, sort_keys=True).encode()).hexdigest() if tokens else NOTHING

    class Holders:
        """The minions that may hold tokens. Their ids are kept in a file, so tokens are removed after a restart too."""

        def __init__(self, file):
            self._file = file
            try:
                self._saved = set(json.loads(file.read_text()))
            except (OSError, ValueError):
                self._saved = set()
            # The version that each has confirmed, or None.
            self._held = dict.fromkeys(self._saved)
            self._sent = {}

        def take_due(self, wanted, now):
            """The minions to tell now. A minion that does not confirm is due again after a minute. Raises OSError."""
            due = {}
            for minion in sorted({*wanted, *self._held}):
                version = version_of(wanted.get(minion))
                sent, sent_at = self._sent.get(minion, (None, 0))
                if self._held.get(minion) != version and (sent != version or now - sent_at >= RETRY_S):
                    due[minion] = (version, now)
            self._held.update(dict.fromkeys(due))
            self._save()
            self._sent.update(due)
            return list(due)

        def confirm(self, minion, version):
            """The minion says what it holds."""
            self._held[minion] = version
            if version == NOTHING:
                del self._held[minion]

        def doubt(self, minion):
            """The minion has started, so it may have lost its files or missed a job."""
            self._sent.pop(minion, None)
            if minion in self._held:
                self._held[minion] = None

        def _save(self):
            if self._saved == set(self._held):
                return
            self._file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            draft = self._file.with_suffix(".new")
            draft.write_text(json.dumps(sorted(self._held)))
            os.replace(draft, self._file)
            self._saved = set(self._held)

    return locals()


_COPIES = {
    "colonnade_salt.lib": lambda name: {},
    "colonnade_salt.lib.api": _lib_api,
    "colonnade_salt.lib.breaker": _lib_breaker,
    "colonnade_salt.lib.bridge": _lib_bridge,
    "colonnade_salt.lib.connection": _lib_connection,
    "colonnade_salt.lib.errors": _lib_errors,
    "colonnade_salt.lib.explain": _lib_explain,
    "colonnade_salt.lib.fleet": _lib_fleet,
    "colonnade_salt.lib.inventory": _lib_inventory,
    "colonnade_salt.lib.masking": _lib_masking,
    "colonnade_salt.lib.options": _lib_options,
    "colonnade_salt.lib.outline": _lib_outline,
    "colonnade_salt.lib.pillar": _lib_pillar,
    "colonnade_salt.lib.redis_client": _lib_redis_client,
    "colonnade_salt.lib.seal": _lib_seal,
    "colonnade_salt.lib.task_tokens": _lib_task_tokens,
}
