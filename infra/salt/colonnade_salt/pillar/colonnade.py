"""
External pillar that fetches a minion's merged pillar from Colonnade.

The work is done by the package ``colonnade_salt.lib``, starting at ``pillar_of`` in ``lib/pillar.py``. Salt reruns this
file for every minion, but Python imports the package only once, so connections stay open between requests.

This file also works when it is installed on its own, because it ends with a verbatim copy of ``lib/``. The copy is
never used if that directory is installed. It is kept in strings, because loading it as code would cost every minion two
milliseconds.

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
        logging.getLogger(__name__).error("Colonnade: the module is damaged; install it again: %r", error)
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
    """Imports a module of the library from its source below."""

    def find_spec(self, name, path, target=None):
        if name not in _COPIES:
            return None
        return importlib.util.spec_from_loader(name, self, is_package=name == "colonnade_salt.lib")

    def create_module(self, spec):
        return None

    def exec_module(self, module):
        exec(compile(_COPIES[module.__name__], f"<{module.__name__}>", "exec"), vars(module))


# The rest of this file is generated. To change it, edit lib/ and run `npm run generate`.
_COPIES = {"colonnade_salt.lib": ""}


# === lib/api.py =======================================================================================================
_COPIES["colonnade_salt.lib.api"] = r'''
"""An HTTP client for pillar-api that needs only the standard library."""

import http.client
import json
import ssl
import urllib.error
import urllib.parse
import urllib.request

from colonnade_salt.lib.files import unreadable

MAX_ANSWER_BYTES = 64 * 1024 * 1024
MAX_DETAIL_CHARACTERS = 4096


class ApiError(Exception):
    """A failed call. The message never contains a token. ``problem`` is pillar-api's error document, if any."""

    def __init__(self, text, status=None, problem=None):
        super().__init__(text)
        self.status = status
        self.problem = problem or {}
        self.code = self.problem.get("code")

    def with_detail(self) -> str:
        """Return the message and pillar-api's own explanation, which never quotes a value, on one line."""
        detail = self.problem.get("detail")
        if not isinstance(detail, str):
            return str(self)
        return f"{self}: " + "".join(one if one.isprintable() else " " for one in detail[:MAX_DETAIL_CHARACTERS])


class _NoRedirect(urllib.request.HTTPRedirectHandler):
    """Refuses redirects, which would send the token to another address."""

    def redirect_request(self, *args, **kwargs):
        return None


def call_api(options, token, method, route, body=None, *, query=None, headers=None, timeout_s=10):
    """
    Call pillar-api at ``api_url`` and return the parsed JSON response, or None if the response is empty.

    ``body`` is encoded as JSON unless it is already bytes. Raises :class:`ApiError`.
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
        reason = getattr(error, "reason", error)
        cause = getattr(reason, "verify_message", None) or type(reason).__name__
        raise ApiError(f"pillar-api did not respond with JSON ({cause}): check api_url and api_ca") from None


def _opener(options):
    if not isinstance(options.get("api_url"), str):
        raise ApiError("COLONNADE_MISCONFIGURED: option api_url is missing")
    base = urllib.parse.urlsplit(options["api_url"])
    local = base.hostname in ("127.0.0.1", "::1", "localhost")
    if base.scheme != "https" and not (base.scheme == "http" and (local or options.get("api_insecure_http") is True)):
        raise ApiError("COLONNADE_MISCONFIGURED: option api_url must be https to keep the token secret")
    if base.scheme == "https":
        try:
            context = ssl.create_default_context(cafile=options.get("api_ca"))
        except ssl.SSLError:
            raise ApiError(f"COLONNADE_MISCONFIGURED: api_ca has no PEM certificate: {options['api_ca']}") from None
        except OSError as error:
            raise ApiError(f"COLONNADE_MISCONFIGURED: {unreadable('api_ca', options['api_ca'], error)}") from None
    else:
        # Without a context, Python 3.12 and later load the system's certificates, which takes longer than the call.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    handlers = urllib.request.ProxyHandler({}), _NoRedirect(), urllib.request.HTTPSHandler(context=context)
    return urllib.request.build_opener(*handlers)


def _problem_of(error):
    try:
        problem = json.loads(error.read(MAX_ANSWER_BYTES))
        return problem if isinstance(problem["code"], str) else {}
    except (OSError, ValueError, KeyError, TypeError, http.client.HTTPException):
        return {}
'''


# === lib/arguments.py =================================================================================================
_COPIES["colonnade_salt.lib.arguments"] = r'''
"""Checks a runner's arguments. If Salt finds a wrong one itself, it prints the usage and exits with 0."""

import difflib
import inspect
import pathlib
import sys
from collections.abc import Callable


def checking_arguments(refuse: Callable[[str], dict]) -> Callable:
    """Decorate a runner, so that it returns ``refuse(problem)`` if its arguments don't fit."""

    def decorate(runner: Callable) -> Callable:
        signature = inspect.signature(runner)

        def checked(*args: object, **kwargs: object) -> object:
            # Salt adds details of the job, such as `__pub_user`.
            kwargs = {name: value for name, value in kwargs.items() if not name.startswith("__")}
            if problem := _find_problem(signature, args, kwargs):
                return refuse(problem)
            try:
                return runner(*args, **kwargs)
            except TypeError as error:
                # Salt would mistake this for a wrong argument too.
                raise RuntimeError(f"{runner.__name__} failed unexpectedly") from error

        # With functools.wraps, Salt would find the original signature.
        checked.__module__, checked.__name__, checked.__doc__ = runner.__module__, runner.__name__, runner.__doc__
        parameters = list(signature.parameters.values())
        # Only salt-run has an exit code. salt-api drops fields such as `tgt`, unless a runner takes any keyword.
        if pathlib.Path(sys.argv[0]).name == "salt-run":
            parameters.append(inspect.Parameter("others", inspect.Parameter.VAR_KEYWORD))
        checked.__signature__ = signature.replace(parameters=parameters)
        return checked

    return decorate


def _find_problem(signature: inspect.Signature, args: tuple, kwargs: dict) -> str | None:
    known = f"The arguments are {', '.join(signature.parameters)}."
    for name in (name for name in kwargs if name not in signature.parameters):
        close = difflib.get_close_matches(name, signature.parameters, 1)
        return f"unknown argument {name}" + (f": did you mean {close[0]}?" if close else f". {known}")
    try:
        signature.bind(*args, **kwargs)
    except TypeError as error:
        return f"{error}. {known}"
    return None
'''


# === lib/breaker.py ===================================================================================================
_COPIES["colonnade_salt.lib.breaker"] = r'''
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
'''


# === lib/bridge.py ====================================================================================================
_COPIES["colonnade_salt.lib.bridge"] = r'''
"""Sends a pillar request over the Redis bridge and validates the reply."""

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
# The longest explanation that a merger sends with an error.
MAX_MESSAGE_CHARACTERS = 512
# The shortest time to live that the bridge accepts. With less time left, no request is sent.
MIN_TTL_MS = 100
RETRY_PAUSE_S = 0.15

# The error codes that a merger can send. Any other code makes the reply invalid.
MERGER_CODES = frozenset(
    [
        *("bad_request", "unauthorized", "forbidden", "unknown_master", "unknown_minion", "overloaded"),
        *("expired", "too_large", "unavailable", "kms_unavailable", "kms_refused", "internal", "unknown_secret"),
    ]
)
# A merger sends this only if the request has a digest or grains. It never reaches a minion.
STALE_INVENTORY = "stale_inventory"
# These errors say nothing about the minion, and a retry with a new id may reach another merger.
_AGAIN = frozenset(["no_merger", "redis_unavailable", "unavailable", "kms_unavailable"])
_PLAIN_REFUSAL = re.compile(rb'\{"error":\{"code":"\w{1,32}","message":"([ -~]{1,512}?)"\}')


def seal_of(conf):
    """Return the seal for this master's requests, or None if ``bridge_key`` isn't set. Raises ``misconfigured``."""
    if "bridge_key" not in conf:
        return None
    try:
        from colonnade_salt.lib.seal import seal_for
    except ImportError:
        raise misconfigured("option bridge_key needs cryptography: run salt-pip install cryptography") from None
    return seal_for(conf["master"], conf["bridge_key"])


def ask(redis, conf, minion_id, pillarenv, deadline):
    """Return the validated reply, retrying once with a new id if there is time left."""
    try:
        return _exchange(redis, conf, minion_id, pillarenv, deadline)
    except ColonnadeError as error:
        pause = min(RETRY_PAUSE_S, (deadline - time.monotonic()) / 4)
        if error.code not in _AGAIN or pause <= 0 or conf.get("is_probe"):
            raise
        log.info("Colonnade: retrying for minion %r after %s: %s", minion_id, error, error.detail)
    time.sleep(pause)
    return _exchange(redis, conf, minion_id, pillarenv, deadline)


def _exchange(redis, conf, minion_id, pillarenv, deadline):
    ttl_ms = int((deadline - time.monotonic()) * 1000)
    if ttl_ms < MIN_TTL_MS:
        raise ColonnadeError("timeout", "budget_ms ran out before the request was sent")
    seal = seal_of(conf)
    request = _encode_request(seal, conf, minion_id, pillarenv, ttl_ms)
    return _check_pillar(*send_request(redis, conf, seal, request, deadline))


def send_request(redis, conf, seal, request: bytes, deadline: float) -> tuple[dict, str]:
    """Send an encoded request, and return its reply and its id. Raises an error if the merger refused."""
    master = conf["master"]
    try:
        with connected(redis, conf, deadline) as call:
            # Don't declare the alive key in the call, or Redis would require write access to it.
            stream = f"colonnade:bridge:req:{master}"
            entry = call("FCALL", "colonnade_bridge_request", 1, stream, conf["max_queue"], request).decode("ascii")
            # A timeout of 0 would block forever.
            wait_s = max(0.01, deadline - time.monotonic())
            popped = call("BLPOP", f"colonnade:bridge:rep:{master}:{entry}", f"{wait_s:.3f}")
    except Exception as error:
        raise translate(redis, error) from None
    if popped is None:
        raise ColonnadeError("timeout", f"no merger answered request {entry}")
    return _check_reply(popped[1] if seal is None else _open_reply(seal, request, popped[1], entry), entry), entry


def _open_reply(seal, request, reply, entry):
    text = seal.open_reply(request, reply)
    if text is not None:
        return text
    # A merger that can't decrypt a request has to refuse it in plain text. Anyone with access to Redis could forge such
    # a refusal, so it is only logged.
    refusal = _PLAIN_REFUSAL.match(reply)
    hint = f"; it claims {refusal[1].decode()!r}" if refusal else ""
    raise ColonnadeError("not_sealed", f"the reply to request {entry} is not sealed for that request{hint}")


def _trace_of_salt() -> dict:
    """Return the ``traceparent`` of Salt's current span, if tracing is on (Salt 3008 and later)."""
    tracing = sys.modules.get("salt.utils.tracing")
    carrier = {}
    if tracing is not None:
        tracing.inject(carrier)
    return {"traceparent": carrier["traceparent"]} if "traceparent" in carrier else {}


def _encode_request(seal, conf, minion_id, pillarenv, ttl_ms):
    if not is_text(minion_id) or not is_text(pillarenv):
        raise ColonnadeError("bad_request", "the minion id and pillarenv must be non-empty strings")
    request = {
        "event": conf.get("event", "master_get_pillar_data"),
        "master": conf["master"],
        "minion_id": minion_id,
        "pillarenv": pillarenv,
        "token": conf["token"],
        "ttl_ms": ttl_ms,
        "v": 1,
        **_trace_of_salt(),
    }
    if conf.get("register") is False:
        # Send this field only when necessary, because older mergers reject it.
        request["register"] = False
    if "inventory_digest" in conf:
        request["inventory"] = conf["inventory_digest"]
    request.update({field: conf[field] for field in ("grains", "secret", "probe_secrets") if field in conf})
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
    """Return the reply if it is valid and belongs to this request. Raise an error if the merger refused."""
    try:
        reply = json.loads(data.decode("utf-8"), parse_constant=_refuse_constant)
    except (ValueError, RecursionError):
        raise ColonnadeError("bad_reply", f"the reply to request {entry} is not JSON") from None
    if not isinstance(reply, dict) or reply.get("id") != entry or reply.get("v") != 1:
        raise ColonnadeError("bad_reply", f"the reply to request {entry} has the wrong id or version")
    if reply.get("ok") is False and "marked" in reply:
        # The accompanying error is meant for older modules that don't support markers.
        reply = _unmarked(reply["marked"], entry)
    if reply.get("ok") is False:
        raise _refusal(reply.get("error"), entry)
    return reply


def _check_pillar(reply, entry):
    pillar, clock = reply.get("pillar"), reply.get("clock")
    if reply.get("ok") is not True or not isinstance(pillar, dict) or type(clock) is not int or clock < 0:
        raise ColonnadeError("bad_reply", f"the reply to request {entry} lacks ok, pillar or clock")
    if "_errors" in pillar:
        raise ColonnadeError("bad_reply", "a pillar must not be named _errors")
    return reply


def _unmarked(marked, entry):
    """Decode ``marked`` into an ordinary reply. Only the pillars listed in its ``names`` are outlines."""
    try:
        pillar, names = marked["pillar"], marked["names"]
        if not isinstance(names, list):
            raise TypeError
        values = {name: from_outline(pillar[name]) for name in names}
        return {**marked, "ok": True, "pillar": {**pillar, **values}}
    except (KeyError, TypeError, ValueError, RecursionError):
        why = f"the reply to request {entry} has a marker that this module cannot read: update the module"
        raise ColonnadeError("bad_reply", why) from None


def _refusal(error, entry):
    error = error if isinstance(error, dict) else {}
    code, message = error.get("code"), error.get("message")
    if code not in MERGER_CODES and code != STALE_INVENTORY:
        return ColonnadeError("bad_reply", f"request {entry} was refused with an unknown code")
    return ColonnadeError(code, f"request {entry}: {str(message)[:MAX_MESSAGE_CHARACTERS]!r}")


def _refuse_constant(name):
    raise ValueError(f"{name} is not JSON")
'''


# === lib/compilation.py ===============================================================================================
_COPIES["colonnade_salt.lib.compilation"] = r'''
"""
Finds the pillar that Salt is compiling, on the call stack.

Salt offers no other way. An execution module's ``__opts__`` can have the master's ID, a minion chooses its own ``id``
grain, and a template can redefine ``opts``. git_pillar also has a compiler of its own, with another ``__context__``.
"""

import dataclasses
import inspect
import sys
from typing import Any

from colonnade_salt.lib.errors import ColonnadeError


@dataclasses.dataclass(repr=False)
class Compilation:
    """What the lookups for one pillar share with each other, and with the external pillar."""

    minion: str
    opts: dict[str, Any]
    secrets: dict[str, object] = dataclasses.field(default_factory=dict)
    # The options of the last successful request, which reflect what became of the minion's inventory.
    conf: dict[str, Any] | None = None
    failure: ColonnadeError | None = None


def find_compilation() -> Compilation | None:
    compiler_class: Any = getattr(sys.modules.get("salt.pillar"), "Pillar", ())
    frame, outermost = inspect.currentframe(), None
    while frame := frame and frame.f_back:
        compiler = frame.f_locals.get("self") if frame.f_globals.get("__name__") == "salt.pillar" else None
        if compiler is None or not isinstance(compiler, compiler_class):
            continue
        # A template can call a runner that compiles another minion's pillar.
        if outermost and outermost["self"].minion_id != compiler.minion_id:
            break
        outermost = frame.f_locals
    if outermost is None:
        return None
    # A compiler can be used again, but an extra key in a frame's locals lasts only as long as that call (PEP 667).
    fresh = Compilation(outermost["self"].minion_id, outermost["self"].opts)
    compilation: Compilation = outermost.setdefault("__colonnade__", fresh)
    return compilation
'''


# === lib/config_files.py ==============================================================================================
_COPIES["colonnade_salt.lib.config_files"] = r'''
"""Reads the master's configuration file by file, to tell which file a setting comes from."""

import dataclasses
import glob
import os
import pathlib
from collections.abc import Iterator, Mapping
from typing import Any

from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.files import unreadable

# The settings that Colonnade shares with the master's other extensions.
SHARED_LISTS = ("module_dirs", "ext_pillar", "engines")

Settings = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class ShadowedSetting:
    """Entries that Salt ignores, because another file sets the same list."""

    setting: str
    names: list[str]
    file: str
    winner: str

    def describe(self) -> str:
        return (
            f"Salt ignores {', '.join(self.names)} under {self.setting} in {self.file}, because {self.winner} "
            f"replaces that list. Keep {self.setting} in one of these files, with all the entries that you need, "
            "and then restart salt-master."
        )


class ConfigFiles:
    """
    The files in the order in which Salt applies them, and the settings that result, without Salt's defaults.

    ``drafts`` replaces the text of some files, where None means a deleted file. Raises ``misconfigured``.
    """

    def __init__(self, main_file: str, drafts: Mapping[str, str | None] | None = None) -> None:
        self._drafts = drafts or {}
        main = self._read(main_file) if os.path.lexists(main_file) or self._drafts.get(main_file) else {}
        self.files: dict[str, Settings] = {main_file: main}
        self.settings: Settings = {
            **main,
            **self._include(main.get("default_include", "master.d/*.conf"), main_file),
            **self._include(main.get("include"), main_file),
        }

    def list_files_with(self, setting: str) -> list[str]:
        return [file for file, settings in self.files.items() if setting in settings]

    def list_shadowed(self) -> Iterator[ShadowedSetting]:
        for setting in SHARED_LISTS:
            effective = list_names(self.settings.get(setting))
            files = self.list_files_with(setting)
            for file in files:
                if lost := [name for name in list_names(self.files[file][setting]) if name not in effective]:
                    yield ShadowedSetting(setting, lost, file, files[-1])

    def _include(self, patterns: str | list[str] | None, parent: str) -> Settings:
        """Salt joins the lists of files that are included together, but they replace those of the including file."""
        import salt.utils.dictupdate

        merged: Settings = {}
        for pattern in [patterns] if isinstance(patterns, str) else patterns or []:
            for file in self._match(os.path.join(os.path.dirname(parent), os.path.expanduser(pattern))):
                self.files.pop(file, None)
                self.files[file] = self._read(file)
                # Read it again, because merging changes nested mappings in place.
                settings = {**self._read(file), **self._include(self.files[file].get("include"), file)}
                salt.utils.dictupdate.update(merged, settings, True, True)
        return merged

    def _match(self, pattern: str) -> list[str]:
        drafted = (file for file in self._drafts if pathlib.PurePath(file).match(pattern))
        files = {*map(os.path.normpath, glob.glob(pattern)), *drafted}
        return sorted(file for file in files if self._drafts.get(file, "") is not None)

    def _read(self, file: str) -> Settings:
        import salt.utils.yaml

        try:
            text = self._drafts[file] if file in self._drafts else pathlib.Path(file).read_text("utf-8")
            settings = salt.utils.yaml.safe_load(text) or {}
        except (OSError, UnicodeDecodeError) as error:
            raise misconfigured(unreadable("the master's configuration", file, error)) from None
        except salt.utils.yaml.YAMLError as error:
            # The parser's message quotes the line, which may contain a password.
            mark = getattr(error, "problem_mark", None)
            raise misconfigured(f"{file}{f':{mark.line + 1}' if mark else ''} is not valid YAML") from None
        if not isinstance(settings, dict):
            raise misconfigured(f"{file} is not a mapping of settings")
        return settings


def list_names(entries: object) -> list[str]:
    """Return the modules or folders in one of the shared lists, without their options."""
    if isinstance(entries, Mapping):
        return [str(name) for name in entries]
    if isinstance(entries, list):
        return [name for entry in entries for name in list_names(entry)]
    return [] if entries is None else [str(entries)]
'''


# === lib/connection.py ================================================================================================
_COPIES["colonnade_salt.lib.connection"] = r'''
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
'''


# === lib/errors.py ====================================================================================================
_COPIES["colonnade_salt.lib.errors"] = r'''
"""The error type shared by all modules."""


class ColonnadeError(Exception):
    """An error that is safe to show to a minion. The message is only ``COLONNADE_<CODE>``; ``detail`` is logged."""

    def __init__(self, code, detail="", cause=None):
        super().__init__("COLONNADE_" + code.upper())
        self.code = code
        self.detail = detail
        # The code in the minion's mark, which can be more specific than the one that the minion sees.
        self.cause = cause or code


def misconfigured(what):
    """Return the error for an invalid option or a missing dependency, as described by ``what``."""
    return ColonnadeError("misconfigured", what)
'''


# === lib/explain.py ===================================================================================================
_COPIES["colonnade_salt.lib.explain"] = r'''
"""
Shows where each key in a minion's effective pillar came from.

This asks pillar-api which scope won each of Colonnade's keys. It then compiles the pillar once, exactly as the master
would, and records what the SLS files, Colonnade and any other external pillars contributed.
"""

import salt.loader
import salt.pillar
import salt.utils.minions

from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.masking import MASK, mask_fields
from colonnade_salt.lib.options import MARKER, read_secret, required_options
from colonnade_salt.lib.pillar import environments


def explain_pillar(opts, minion, pillarenv, saltenv, key):
    """Implement ``colonnade.explain``. Raises ``ApiError`` or ``misconfigured``."""
    options = required_options(opts, "master", "api_url", "api_token_file")
    envs = environments(pillarenv or opts.get("pillarenv"), options.get("pillarenv", "auto"))
    # Ask first, because the files would fail to render for a mistyped id, and Salt would log a traceback for each.
    answer = _ask_api(options, minion, envs)
    parts = _compile(opts, minion, pillarenv, saltenv)
    marker = parts["effective"].get(MARKER)
    keys = _explain_keys(parts, {entry["name"]: entry for entry in answer["keys"]})
    if key is not None:
        # Salt parses arguments as YAML, so a name may arrive as a number.
        keys = {name: found for name, found in keys.items() if str(name) == str(key)}
    result = {
        "minion": minion,
        "master": options["master"],
        "pillarenv": answer.get("pillarenv"),
        "clock": answer.get("clock"),
        "keys": keys,
    }
    # A single-file installation may not include output/colonnade.py.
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
            raise ApiError(f"Colonnade has no minion {minion!r} for this master: check the id") from None
        raise
    if not isinstance(answer, dict) or not isinstance(answer.get("keys"), list):
        raise ApiError("pillar-api's answer is not an explanation: check the option api_url")
    return answer


# --- Compilation -------------------------------------------------------------------------------------------------


class _RecordingPillar(salt.pillar.Pillar):
    """Salt's pillar compiler, extended to keep a copy of what each source contributed."""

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
    """Compile the effective pillar and its parts, bypassing the cache, which may be older than the explanation."""
    found, grains, _ = salt.utils.minions.get_minion_data(minion, opts)
    # If the minion data cache is off, the id is the only grain that is known here.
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
    # If pillar-api didn't explain one of Colonnade's keys, it could be a secret that was just created.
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
    """For a key with several sources, compare values to work out which source supplied each nested path."""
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
'''


# === lib/files.py =====================================================================================================
_COPIES["colonnade_salt.lib.files"] = r'''
"""Reads the files that options name, and says why one can't be used. The official packages don't run Salt as root."""

import os
import pwd
import re
import stat

from colonnade_salt.lib.errors import misconfigured

_LIKE_A_SECRET = re.compile(r"[\w+=-]{24}")


def read_private_file(path: str | os.PathLike, what: str) -> str:
    """Return the first line of a file that only its owner may read. Raises ``misconfigured``, naming it as ``what``."""
    try:
        with open(path, "rb", buffering=0) as file:
            mode = os.fstat(file.fileno()).st_mode
            text = b"".join(file.read(16_384).splitlines()[:1]).decode().strip()
    except (OSError, UnicodeDecodeError) as error:
        raise misconfigured(unreadable(what, path, error)) from None
    if stat.S_IMODE(mode) & 0o077:
        raise misconfigured(f"{what} is accessible to other users: run chmod 0600 {path}")
    if not text:
        raise misconfigured(f"{what} is empty: {path}")
    return text


def require_readable(path: str, what: str) -> None:
    """Raise ``misconfigured`` for a file that a library would fail to open, because its error would name no path."""
    try:
        open(path, "rb", buffering=0).close()
    except OSError as error:
        raise misconfigured(unreadable(what, path, error)) from None


def is_missing(path: str) -> bool:
    """Unlike ``os.path.exists``, this doesn't mistake a file in a forbidden folder for a missing one."""
    try:
        os.stat(path)
    except OSError as error:
        return isinstance(error, FileNotFoundError)
    return False


def unreadable(what: str, path: str | os.PathLike, error: OSError | UnicodeDecodeError) -> str:
    """Return the message for a file that cannot be read."""
    return f"{what} cannot be read: {describe_fault(path, error)}"


def describe_fault(path: str | os.PathLike, error: OSError | UnicodeDecodeError) -> str:
    """Name the path, the cause and the user."""
    if not os.path.isabs(path) and _LIKE_A_SECRET.search(str(path)) and not os.path.lexists(path):
        return "there is no such file, and its name looks like a secret: give the path of a file that contains it"
    cause = error.strerror if isinstance(error, OSError) else "Not a text file"
    advice = ", who needs access to it and to its folders" if isinstance(error, PermissionError) else ""
    return f"{path}: {cause} (Salt runs as the user {_user()}{advice})"


def describe_unexpected(error: Exception) -> str:
    """Describe an error without its message, which could contain a secret."""
    if isinstance(error, OSError) and isinstance(error.filename, str):
        return describe_fault(error.filename, error)
    return f"unexpected {type(error).__name__}"


def _user() -> str:
    try:
        return pwd.getpwuid(os.geteuid()).pw_name
    except KeyError:
        return str(os.geteuid())
'''


# === lib/fleet.py =====================================================================================================
_COPIES["colonnade_salt.lib.fleet"] = r'''
"""Runner helpers that collect grains from minions, send inventories and report progress."""

import fnmatch
import json
import os
import pathlib
import sys
import time

import salt.client
import salt.exceptions
import salt.utils.minions

from colonnade_salt.lib.api import ApiError
from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.files import unreadable
from colonnade_salt.lib.inventory import FAULTS_OF_ONE_MINION, facts_of, send_inventory
from colonnade_salt.lib.options import required_options


def accepted_minions(opts, glob="*"):
    """Return the sorted ids of the minions whose keys the master has accepted."""
    return sorted(salt.utils.minions.CkMinions(opts).check_minions(str(glob), "glob")["minions"])


def ask_minions(opts, minions, function, *args):
    """Run a function on the minions and return the results by id, omitting any that fail or don't respond."""
    if not minions:
        return {}
    say(f"running {' '.join([function, *args])} on {quantity(len(minions), 'minion')}")
    try:
        with salt.client.get_local_client(c_path=opts["conf_file"]) as client:
            answers = client.cmd(list(minions), function, args, tgt_type="list", full_return=True)
    except salt.exceptions.SaltClientError:
        say("salt-master is not responding: check that it is running")
        return {}
    answers = {minion: one for minion, one in answers.items() if isinstance(one, dict)}
    return {minion: one["ret"] for minion, one in answers.items() if "ret" in one and not one.get("retcode")}


def read_hosts(file, is_wanted):
    """Read each host's grains from saved ``salt-ssh`` output. Raises ``misconfigured``."""
    advice = "write it with salt-ssh '*' grains.items --static --out=json"
    path = os.path.expanduser(str(file))
    try:
        hosts = dict(json.loads(pathlib.Path(path).read_bytes()))
    except OSError as error:
        raise misconfigured(unreadable("the hosts= file", path, error)) from None
    except (TypeError, ValueError):
        raise misconfigured(f"hosts= must name a file with a JSON mapping of ids to grains: {advice}") from None
    hosts = {host: grains for host, grains in hosts.items() if is_wanted(host)}
    for host, grains in hosts.items():
        if not isinstance(grains, dict) or {"retcode", "stderr"} <= grains.keys():
            raise misconfigured(f"the hosts= file has no grains for {host}: {advice}, or leave that host out")
    return hosts


def send_inventories(opts, glob, hosts=None, cached=False):
    """Implement ``colonnade.inventory``. Raises ``misconfigured``, or ``ApiError`` if no one minion is the cause."""
    options = required_options(opts, "master", "api_url", "inventory_token_file")
    if not isinstance(cached, bool):
        raise misconfigured("cached must be True or False")
    if hosts is None:
        minions = accepted_minions(opts, glob)
        grains = _cached_grains(opts, minions) if cached else ask_minions(opts, minions, "grains.items")
    else:
        minions = grains = read_hosts(hosts, lambda host: fnmatch.fnmatchcase(host, str(glob)))
    why = "no cached grains" if cached else "no response: to send its cached grains, add cached=True"
    failed = {minion: why for minion in minions if minion not in grains}
    for minion in counted("tried", sorted(grains), len(grains)):
        try:
            send_inventory(options, minion, facts_of(grains[minion], options))
        except ApiError as error:
            if error.status not in FAULTS_OF_ONE_MINION:
                raise ApiError(f"the inventory of {minion} was not stored: {error.with_detail()}") from None
            failed[minion] = error.problem.get("detail", str(error))
    return {"sent": len(minions) - len(failed), **({"failed": failed, "retcode": 1} if failed else {})}


def _cached_grains(opts: dict, minions: list[str]) -> dict[str, dict]:
    found = {minion: salt.utils.minions.get_minion_data(minion, opts)[1] for minion in minions}
    return {minion: grains for minion, grains in found.items() if grains}


def say(text):
    """Show progress on standard error."""
    print(f"colonnade: {text}", file=sys.stderr, flush=True)


def quantity(count, noun):
    """Format a count, as in ``1 minion`` or ``2 minions``."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def counted(what, items, total, noun="minion"):
    """Yield the items, and show the count every few seconds and at the end."""
    shown = time.monotonic()
    for done, item in enumerate(items, 1):
        yield item
        if done == total or time.monotonic() - shown > 3:
            say(f"{what} {done} of {quantity(total, noun)}")
            shown = time.monotonic()
'''


# === lib/grain_check.py ===============================================================================================
_COPIES["colonnade_salt.lib.grain_check"] = r'''
"""
Keeps a host from silently getting the pillar for other grains, or for none.

Pillars follow the stored inventory. If we can't make sure that it has a request's grains, they go along with the
request, and the merger refuses it if they would give other values.
"""

import json
import logging
import time
from collections.abc import Callable
from typing import Any

from colonnade_salt.lib.bridge import STALE_INVENTORY
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.inventory import Inventory, facts_of, sent_grains

log = logging.getLogger(__name__)

Fields = dict[str, Any]

# Leaves room in a request for the token and the seal.
MAX_GRAINS_BYTES = 10_000
# Mergers up to 0.6.0 refuse grains, and audit each refusal.
UNSUPPORTED_PAUSE_S = 600
_unsupported_until: dict[str, float] = {}
# The failed inventory says more than these errors do. A master that was never registered gets no reply at all.
_EXPLAINED_BY_INVENTORY = frozenset([STALE_INVENTORY, "unavailable", "unknown_minion", "unknown_master", "timeout"])


class GrainCheck:
    """
    Asks for one pillar. The keyword arguments of ``request`` override options.

    Afterward, ``unsent_cause`` says why the inventory is still out of date, if the pillar was served anyway.
    """

    def __init__(self, request: Callable[..., Fields], conf: Fields, minion: str, grains: Fields) -> None:
        self._request, self._conf, self._minion, self._grains = request, conf, minion, grains
        self.unsent_cause: str | None = None

    def ask_with_inventory(self, inventory: Inventory, deadline: float) -> Fields:
        """Send the inventory if it has changed, and once more if Colonnade has another or none."""
        try:
            inventory.send_if_changed(deadline)
        except ColonnadeError as error:
            if error.cause == "inventory_refused":
                raise
            return self._ask_despite(error, has_changed=True)
        if reply := self._ask_with_digest(inventory.digest):
            return reply
        failure = inventory.try_send(deadline)
        if failure is None and (reply := self._ask_with_digest(inventory.digest)):
            return reply
        detail = failure.detail if failure else "another sender keeps replacing the inventory"
        cause = failure.cause if failure and failure.cause != "inventory_unavailable" else STALE_INVENTORY
        return self._ask_despite(ColonnadeError("unavailable", detail, cause), has_changed=False)

    def ask_or_send(self, inventory: Inventory | None, deadline: float) -> Fields:
        """If the grains give another pillar, send them and register the host. Without an inventory, fail instead."""
        try:
            return self._request_comparison(is_sender=False) or self._request()
        except ColonnadeError as error:
            if error.code != STALE_INVENTORY:
                raise
            if inventory is None:
                raise ColonnadeError("unavailable", error.detail) from None
        if failure := inventory.try_send(deadline):
            raise failure
        return self._request(register=True)

    def ask_or_warn(self) -> Fields:
        """Get the pillar for the stored inventory, and log a warning if the grains would give another."""
        try:
            return self._request_comparison(is_sender=False) or self._request()
        except ColonnadeError as error:
            if error.code != STALE_INVENTORY:
                raise
        log.warning(
            "Colonnade: the pillar of %r follows its stored inventory, but these grains would give other values. To "
            "update the inventory, %s. To try other grains, use colonnade render",
            self._minion,
            "run salt-run colonnade.inventory" if "inventory_token_file" in self._conf else "set inventory_token_file",
        )
        return self._request()

    def _ask_with_digest(self, digest: str) -> Fields | None:
        if digest:
            try:
                return self._request(inventory_digest=digest)
            except ColonnadeError as error:
                if error.code == STALE_INVENTORY:
                    return None
                # Mergers up to 0.5 reject the digest as an unknown field.
                if error.code != "bad_request":
                    raise
        return self._request()

    def _ask_despite(self, failure: ColonnadeError, has_changed: bool) -> Fields:
        """A new minion stays unregistered, because its hooks and rules need the inventory."""
        try:
            reply = self._request_comparison(is_sender=True, register=False)
        except ColonnadeError as error:
            raise failure if error.code in _EXPLAINED_BY_INVENTORY else error from None
        if reply is None and has_changed:
            raise failure
        log.warning("Colonnade: minion %r gets the pillar for its stored inventory: %s", self._minion, failure.detail)
        self.unsent_cause = failure.cause
        return reply or self._request()

    def _request_comparison(self, is_sender: bool, **options: object) -> Fields | None:
        """Return None if the grains cannot be compared."""
        master = self._conf["master"]
        if time.monotonic() < _unsupported_until.get(master, 0):
            return None
        grains = self._encode_grains(is_sender)
        if len(json.dumps(grains)) > MAX_GRAINS_BYTES:
            log.warning("Colonnade: the grains of %r are too large to compare with its inventory", self._minion)
            return None
        try:
            return self._request(grains=grains, **options)
        except ColonnadeError as error:
            if error.code != "bad_request" or 'unknown field "grains"' not in error.detail:
                raise
        _unsupported_until[master] = time.monotonic() + UNSUPPORTED_PAUSE_S
        log.warning("Colonnade: until you upgrade the mergers, they can't check that a pillar matches its grains")
        return None

    def _encode_grains(self, is_sender: bool) -> str:
        facts, names = facts_of(self._grains, self._conf), sent_grains(self._conf)
        if "saltversion" not in self._grains:
            # Without cached grains, a runner has only those on its command line, and a made-up host name.
            names = [name for name in names if name in self._grains]
            facts = {field: value for field, value in facts.items() if value and field not in ("hostname", "os")}
        return json.dumps({"facts": facts, "names": names, "is_sender": is_sender}, separators=(",", ":"))
'''


# === lib/inventory.py =================================================================================================
_COPIES["colonnade_salt.lib.inventory"] = r'''
"""Builds a minion's inventory from its grains, for use by membership rules."""

import contextlib
import hashlib
import ipaddress
import json
import logging
import os
import pathlib
import re
import time

from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.connection import in_time
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.options import read_secret

log = logging.getLogger(__name__)

# Other grains may contain secrets, so they are sent only if inventory_grains lists them.
STANDARD_GRAINS = ("os", "os_family", "osrelease", "osmajorrelease", "oscodename", "osfinger", "osarch")
STANDARD_GRAINS += ("kernel", "virtual", "domain", "roles")
MAX_ITEMS = 64
# Resend unchanged inventories this often, for hooks, and for servers that don't compare digests.
RESEND_AFTER_S = 86_400
# pillar-api answers 409 if a protection holds the inventory.
FAULTS_OF_ONE_MINION = (400, 409, 413, 422)
_NOTES_FOLDER = "colonnade-inventories"
# The note of a salt-ssh host whose inventory Colonnade did not replace.
_KEPT = "kept"
_KEPT_WARNING = (
    "Colonnade: the salt-ssh host %r keeps its pillar, but its inventory is missing or out of date, so rules don't see "
    "its grains. To send them, which may change the pillar, save the output of salt-ssh %r grains.items --static "
    "--out=json, and run salt-run colonnade.inventory hosts=FILE"
)
_LINE = re.compile(r"[^\x00-\x1f\x7f-\x9f\u2028\u2029]{1,256}\Z")


def sent_grains(options):
    """Return the names of the grains that are sent in ``properties.grains``."""
    return (*STANDARD_GRAINS, *options.get("inventory_grains", ()))


def facts_of(grains, options):
    """Return the inventory's fields, omitting any value that a field can't hold."""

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
    """Normalize a grain, which may be a list, a single value or None, to a list."""
    return list(value) if isinstance(value, (list, tuple)) else [] if value is None else [value]


def _is_reachable(text):
    try:
        address = ipaddress.ip_address(str(text))
    except ValueError:
        return False
    return not (address.is_loopback or address.is_link_local or "%" in text)


def send_inventory(options, minion, facts, only_new=False):
    """Send one inventory and return pillar-api's digest of it, if any. Raises ``ApiError`` or ``misconfigured``."""
    body = {"master": options["master"], "minion_id": minion, **facts}
    query = {"only_new": "true"} if only_new else None
    # Unlike a query parameter, a header is ignored by servers that don't know it.
    token, headers = read_secret(options, "inventory_token"), {"Prefer": "keep-properties"}
    stored = call_api(options, token, "POST", "/inventories", body, query=query, headers=headers)
    return stored.get("digest") if isinstance(stored, dict) else None


def send_for_ssh_host(opts: dict, options: dict, host: str, deadline: float) -> "Inventory | None":
    """
    Send a new host's inventory. A host that Colonnade already knows with another inventory, or none, keeps its pillar.

    Returns None if Colonnade lacks the host's grains. It must not be registered then, or it would be kept without them.
    """
    # salt-ssh often runs as root, and must not create a folder that the master's own user needs.
    inventory = Inventory(opts, options, host, "colonnade-ssh-inventories")
    noted = inventory.note.read()
    if noted not in (None, _KEPT):
        return inventory
    try:
        inventory.send(deadline, only_new=True)
    except (ApiError, ColonnadeError) as error:
        if error.code == "already_exists":
            inventory.note.write(_KEPT)
            log.warning(_KEPT_WARNING, host, host)
        elif isinstance(error, ApiError) and error.status == 422 and "only_new" in error.with_detail():
            log.warning("Colonnade: rules don't see the grains of %r until you upgrade pillar-api", host)
        elif noted == _KEPT:
            log.warning("Colonnade: minion %r: %s", host, _why_not_stored(error))
        else:
            raise ColonnadeError("unavailable", _why_not_stored(error)) from None
        return None
    return inventory


class Inventory:
    """The facts of one request. ``digest`` is pillar-api's digest of them, which is empty up to release 0.5."""

    def __init__(self, opts: dict, options: dict, minion: str, folder: str = _NOTES_FOLDER) -> None:
        self.note = _Note(opts["cachedir"], folder, options["master"], minion)
        self.digest = ""
        self._options, self._minion = options, minion
        self._facts = facts_of(opts.get("grains") or {}, options)

    def send_if_changed(self, deadline: float) -> None:
        noted = self.note.read() or ""
        sent, _, digest = noted.partition(" ")
        if sent == _digest(self._facts):
            self.digest = digest
            if not self.note.is_recent() and (failure := self.try_send(deadline)):
                log.warning("Colonnade: minion %r: %s", self._minion, failure.detail)
                # Wait another day, so that an outage doesn't slow down every request.
                self.note.write(noted)
            return
        if noted:
            # Forget the old digest now, because Colonnade may store the inventory even if its response is lost.
            self.note.write("")
        if failure := self.try_send(deadline):
            raise failure

    def try_send(self, deadline: float) -> ColonnadeError | None:
        """Send the facts, and return the error if they were not stored."""
        try:
            self.send(deadline)
        except (ApiError, ColonnadeError) as error:
            return ColonnadeError("unavailable", _why_not_stored(error), _cause_of(error))
        return None

    def send(self, deadline: float, **how: bool) -> None:
        # Leave half of the budget for the pillar.
        halfway = (time.monotonic() + deadline) / 2
        self.digest = in_time(lambda: send_inventory(self._options, self._minion, self._facts, **how), halfway) or ""
        self.note.write(f"{_digest(self._facts)} {self.digest}".rstrip())


def _cause_of(error: ApiError | ColonnadeError) -> str:
    if isinstance(error, ColonnadeError):
        return "inventory_token" if error.code == "misconfigured" else "inventory_unavailable"
    if error.status in (401, 403):
        return "inventory_token"
    # The request of an unregistered master must still reach Redis, because that is where health notices it.
    is_minions_fault = error.status in FAULTS_OF_ONE_MINION and error.code != "unknown_master"
    return "inventory_refused" if is_minions_fault else "inventory_unavailable"


def _why_not_stored(error):
    return f"the inventory was not stored: {error.with_detail() if isinstance(error, ApiError) else error.detail}"


class _Note:
    """A file in Salt's cache about what was last sent for a minion, such as both digests. It is safe to lose."""

    def __init__(self, cachedir: str, folder: str, master: str, minion: str) -> None:
        self._file = pathlib.Path(cachedir, folder, _digest([master, minion]))

    def read(self) -> str | None:
        with contextlib.suppress(OSError, ValueError):
            return self._file.read_text()
        return None

    def is_recent(self) -> bool:
        with contextlib.suppress(OSError):
            return time.time() - self._file.stat().st_mtime < RESEND_AFTER_S
        return False

    def write(self, text: str) -> None:
        with contextlib.suppress(OSError):
            self._file.parent.mkdir(mode=0o700, exist_ok=True)
            self._file.write_text(text)


def has_sent_inventories(opts: dict) -> bool:
    return bool(opts.get("cachedir")) and os.path.isdir(os.path.join(opts["cachedir"], _NOTES_FOLDER))


def _digest(value):
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()
'''


# === lib/keys.py ======================================================================================================
_COPIES["colonnade_salt.lib.keys"] = r'''
"""Lists the master's accepted keys. Salt's own listing won't do, because it turns an error into an empty list."""

import hashlib
import logging
import pathlib
import secrets
from typing import Any

from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.files import describe_unexpected

log = logging.getLogger(__name__)


class AcceptedKeys:
    """The keys that are accepted right now. Raises ``misconfigured`` if there are none, or they can't be listed."""

    def __init__(self, opts: dict[str, Any]) -> None:
        driver = opts.get("keys.cache_driver") or "localfs_key"
        try:
            self._keys = _list_folder(opts) if driver == "localfs_key" else _list_store(opts, driver)
        except Exception as error:
            raise misconfigured(f"the accepted keys cannot be read: {describe_unexpected(error)}") from None
        if not self._keys:
            # A volume that isn't mounted looks the same, and must not make the whole fleet seem gone.
            raise misconfigured("there are no accepted keys")
        self.ids = sorted(self._keys)

    def describe(self, minion: str) -> dict[str, str]:
        """Return a key's entry for a report. One that is unreadable or still empty gets no fingerprint."""
        key = self._keys[minion]
        try:
            text = key.encode() if isinstance(key, str) else key.read_bytes()
        except OSError as error:
            log.debug("Colonnade: cannot read the key of %r: %s", minion, describe_unexpected(error))
            text = b""
        # Salt's releases differ in their line endings.
        text = b"".join(text.split())
        return {"id": minion, "fingerprint": hashlib.sha256(text).hexdigest()[:16]} if text else {"id": minion}


def ensure_key_folder_id(opts: dict[str, Any]) -> str:
    """Return an ID that only hosts with this very folder of accepted keys share. Raises ``OSError``."""
    folder = _get_folder(opts)
    folder_inode = folder.stat().st_ino
    # Inside the folder, Salt 3008 would take the file for a minion's key.
    file = folder.with_name(".colonnade-id")
    if not file.exists() or file.stat().st_size == 0:
        file.write_text(secrets.token_hex(16))
    # The inodes tell the folder from a copy, whose keys may come to differ.
    return hashlib.sha256(b"%d %d %b" % (folder_inode, file.stat().st_ino, file.read_bytes())).hexdigest()[:8]


def _get_folder(opts: dict[str, Any]) -> pathlib.Path:
    return pathlib.Path(opts["cluster_pki_dir" if opts.get("cluster_id") else "pki_dir"], "minions")


def _list_folder(opts: dict[str, Any]) -> dict[str, str | pathlib.Path]:
    # Salt keeps its key cache and temporary files here too.
    return {file.name: file for file in _get_folder(opts).iterdir() if not file.name.startswith(".")}


def _list_store(opts: dict[str, Any], driver: str) -> dict[str, str | pathlib.Path]:
    """Read one of the alternative key stores of Salt 3008 and later."""
    import salt.cache

    cache = salt.cache.Cache(opts, driver=driver)
    keys = ((minion, cache.fetch("keys", minion)) for minion in cache.list("keys"))
    return {minion: key.get("pub") or "" for minion, key in keys if key and key.get("state") == "accepted"}
'''


# === lib/lookup.py ====================================================================================================
_COPIES["colonnade_salt.lib.lookup"] = r'''
"""
The implementation of ``salt['colonnade.secret'](NAME)``.

Like the external pillar, it fails closed, with a fixed code for the minion and the details in the master's log.
"""

import contextlib
import copy
import logging
import time
from collections.abc import Callable, Iterator
from typing import Any

from colonnade_salt.lib.bridge import STALE_INVENTORY, ask, seal_of
from colonnade_salt.lib.compilation import Compilation, find_compilation
from colonnade_salt.lib.config_files import list_names
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.lookup_names import LOOKUP_FUNCTION, LOOKUP_PILLAR_PREFIX
from colonnade_salt.lib.lookup_notes import LookupNote
from colonnade_salt.lib.options import MARKER, given_options, is_text, read_options
from colonnade_salt.lib.pillar import fetch_reply, get_trusted_opts, is_kept_by_minion, leave_mark
from colonnade_salt.lib.redis_client import import_redis

log = logging.getLogger(__name__)

Fields = dict[str, Any]
# Takes a minion's ID and a secret's name.
FindSecret = Callable[[str, str], object]

# Even if it fails, such a request leaves the minion's state in Colonnade alone.
_STATELESS = {"event": "master_compare_pillar_data"}
_substitutes: list[FindSecret] = []


def look_up_secret(name: str) -> object:
    """Return a secret for the pillar that Salt is compiling. After one failure, that pillar gets no more secrets."""
    compilation = find_compilation()
    if compilation is None:
        raise RuntimeError(f"{LOOKUP_FUNCTION} works only in pillar files. Elsewhere, use pillar.get")
    if _substitutes:
        return _substitutes[-1](compilation.minion, name)
    if compilation.failure is None:
        try:
            # A template may change a mapping or a list that it gets.
            return copy.deepcopy(_look_up(compilation, name))
        except ColonnadeError as error:
            failure = ColonnadeError(error.code, _explain(error), error.cause)
        except Exception as error:  # The message could contain anything, so it must not reach a minion.
            failure = ColonnadeError("internal", f"{describe_unexpected(error)} in the module")
        shown = name if is_text(name) else ""
        log.error("Colonnade: no secret %r for minion %r: %s: %s", shown, compilation.minion, failure, failure.detail)
        leave_mark(compilation.opts, compilation.minion, failure.cause)
        compilation.failure = failure
    raise ColonnadeError(compilation.failure.code)


def fetch_secret(opts: Fields, minion: str, name: str) -> object:
    """Look a secret up for a runner. This is audited, but registers nobody and leaves no mark."""
    conf = {**read_options(opts, (), given_options(opts)), **_STATELESS, "register": False}
    return _request_secret(conf, minion, name)


@contextlib.contextmanager
def substitute_lookups(find: FindSecret) -> Iterator[None]:
    """Have ``find`` answer every lookup in this process, instead of Colonnade."""
    _substitutes.append(find)
    try:
        yield
    finally:
        _substitutes.pop()


def _look_up(compilation: Compilation, name: str) -> object:
    if not is_text(name):
        raise ColonnadeError("bad_request", f"the name that is passed to {LOOKUP_FUNCTION} must be a non-empty string")
    if name not in compilation.secrets:
        compilation.secrets[name] = _fetch(compilation, name)
        if is_kept_by_minion(compilation.opts, compilation.minion):
            LookupNote(compilation.opts["cachedir"], compilation.minion).add(name)
    return compilation.secrets[name]


def _fetch(compilation: Compilation, name: str) -> object:
    """Usually only the first lookup deals with the inventory, so a pillar-api that hangs doesn't delay each one."""
    if compilation.conf is not None:
        try:
            return _request_secret(compilation.conf, compilation.minion, name)
        except ColonnadeError as error:
            if error.code != STALE_INVENTORY:
                raise
    opts = get_trusted_opts(compilation.opts)
    # Without the external pillar, no later request would clear a failure.
    has_state = opts.get("__cli") != "salt-run" and MARKER in list_names(opts.get("ext_pillar"))
    fields = {"secret": name, **({} if has_state else _STATELESS)}
    reply, compilation.conf = fetch_reply(compilation.opts, compilation.minion, (), given_options(opts), fields)
    return _get_value(reply, name)


def _request_secret(conf: Fields, minion: str, name: str) -> object:
    # Load both libraries before the budget starts.
    redis = import_redis()
    seal_of(conf)
    deadline = time.monotonic() + conf["budget_ms"] / 1000
    return _get_value(ask(redis, {**conf, "secret": name}, minion, conf["pillarenv"], deadline), name)


def _get_value(reply: Fields, name: str) -> object:
    try:
        return reply["pillar"][f"{LOOKUP_PILLAR_PREFIX}{name}"]
    except KeyError:
        raise ColonnadeError("bad_reply", "the reply lacks the secret") from None


def _explain(error: ColonnadeError) -> str:
    if error.code == "bad_request" and "unknown field" in error.detail:
        return "a merger of an earlier release cannot look secrets up. Upgrade all services"
    return str(error.detail)
'''


# === lib/lookup_names.py ==============================================================================================
_COPIES["colonnade_salt.lib.lookup_names"] = r'''
"""The names of the secrets that a pillar tree looks up. They match packages/contracts/src/pillars/lookup-names.ts."""

LOOKUP_FUNCTION = "colonnade.secret"
LOOKUP_PILLAR_PREFIX = "colonnade_secret/"
'''


# === lib/lookup_notes.py ==============================================================================================
_COPIES["colonnade_salt.lib.lookup_notes"] = r'''
"""Remembers the names of the secrets that each minion has looked up, so that the engine can test them first."""

import contextlib
import hashlib
import json
import logging
import pathlib

log = logging.getLogger(__name__)


class LookupNote:
    """A file in Salt's cache with one name on each line. If it is lost, the minion's next request writes it again."""

    def __init__(self, cachedir: str, minion: str) -> None:
        digest = hashlib.sha256(json.dumps(minion).encode()).hexdigest()
        self._file = pathlib.Path(cachedir, "colonnade-lookups", digest)

    def read(self) -> list[str]:
        with contextlib.suppress(OSError):
            return self._file.read_text(encoding="utf-8", errors="replace").splitlines()
        return []

    def add(self, name: str) -> None:
        if name in self.read():
            return
        try:
            self._file.parent.mkdir(mode=0o700, exist_ok=True)
            with self._file.open("a", encoding="utf-8") as file:
                file.write(f"{name}\n")
        except OSError as error:
            log.warning("Colonnade: the secret %r will not be tested before a refresh: %s", name, error)

    def remove(self) -> None:
        self._file.unlink(missing_ok=True)
'''


# === lib/marks.py =====================================================================================================
_COPIES["colonnade_salt.lib.marks"] = r'''
"""
Remembers which minions did not get their pillar, so that the engine can retry and report them.

Each minion has at most one mark, a small file in Salt's cache. A later success doesn't remove it, because only a
refresh replaces the pillar that the minion keeps in memory.
"""

import contextlib
import hashlib
import json
import logging
import os
import pathlib
import threading
import time
from typing import NamedTuple

log = logging.getLogger(__name__)

# The kind and the cause of a mark for a refresh that the engine still owes. It is not a failure, and isn't reported.
HELD = "held"


class Mark(NamedTuple):
    """A minion's latest failure. ``at_ms`` is this host's time since the epoch, and ``cause`` is a fixed code."""

    minion: str
    at_ms: int
    cause: str


class Marks:
    """The marks of one Salt master, which its workers write and its engine removes. Methods raise ``OSError``."""

    def __init__(self, cachedir: str, kind: str = "marks") -> None:
        self._folder = pathlib.Path(cachedir, f"colonnade-{kind}")

    def write(self, minion: str, cause: str) -> None:
        self._folder.mkdir(mode=0o700, exist_ok=True)
        scratch = self._scratch()
        scratch.write_text(json.dumps(Mark(minion, int(time.time() * 1000), cause)._asdict()), encoding="ascii")
        scratch.replace(self._file(minion))

    def read(self, minion: str) -> Mark | None:
        return _read(self._file(minion))

    def read_all(self) -> list[Mark]:
        """Return every mark, sorted by minion."""
        try:
            files = [file for file in self._folder.iterdir() if file.suffix == ".json"]
        except FileNotFoundError:
            return []
        return sorted(mark for mark in map(_read, files) if mark is not None)

    def remove(self, mark: Mark) -> None:
        """Remove the mark, unless a newer failure has replaced it."""
        file, taken = self._file(mark.minion), self._scratch()
        with contextlib.suppress(FileNotFoundError):
            # Move the file before reading it, because a worker may replace it at any moment.
            file.replace(taken)
            if _read(taken) == mark:
                taken.unlink()
            else:
                taken.replace(file)

    def _file(self, minion: str) -> pathlib.Path:
        return self._folder / f"{hashlib.sha256(json.dumps(minion).encode()).hexdigest()}.json"

    def _scratch(self) -> pathlib.Path:
        return self._folder / f"{os.getpid()}-{threading.get_ident()}.tmp"


def _read(file: pathlib.Path) -> Mark | None:
    try:
        found = json.loads(file.read_bytes())
        return Mark(str(found["minion"]), int(found["at_ms"]), str(found["cause"]))
    except FileNotFoundError:
        return None
    except (ValueError, KeyError, TypeError):
        log.warning("Colonnade: removed the damaged mark %s; run saltutil.refresh_pillar", file)
        file.unlink(missing_ok=True)
        return None
'''


# === lib/masking.py ===================================================================================================
_COPIES["colonnade_salt.lib.masking"] = r'''
"""Masks the secret fields in a value that Salt compiled, using pillar-api's description of each field."""

import re

from colonnade_salt.lib.outline import from_outline, write_key, write_step

MASK = "*******"


def mask_fields(value, ours, fields):
    """
    Return ``value`` with its secrets masked.

    ``ours`` is the part of the value that came from Colonnade, and ``fields`` comes from pillar-api's explanation. A
    part of ``ours`` is shown only if pillar-api shows the same value. The two can differ, because a generation may
    still deliver a secret where the current outline has a plain field.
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
'''


# === lib/options.py ===================================================================================================
_COPIES["colonnade_salt.lib.options"] = r'''
"""Reads and validates the options in the master's configuration and the files that they refer to."""

import json
import logging
import os
import re
import time

from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.files import read_private_file, require_readable, unreadable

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
    # Only the identity engine reads this.
    "enrol_token_file": is_text,
    "bridge_key": lambda value: isinstance(value, str) and _BRIDGE_KEY.match(value),
    "pillarenv": is_text,
    "report_name": is_text,
    "budget_ms": _integer(200, 10_000),
    "max_queue": _integer(1, 1_000_000),
    "allow_pillar_cache": _flag,
    "allow_minion_data_cache": _flag,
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
    """Return the unvalidated options. The ext_pillar entry overrides the top-level ``colonnade`` setting."""
    options = dict(opts.get("colonnade") or {})
    for entry in opts.get("ext_pillar") or []:
        if isinstance(entry, dict) and isinstance(entry.get("colonnade"), dict):
            options.update(entry["colonnade"])
    return options


def required_options(opts, *names):
    """Like ``given_options``, but raises ``misconfigured`` if an option is invalid or one of ``names`` is missing."""
    options = given_options(opts)
    _check(options, _OPTIONS)
    for name in names:
        if not is_text(options.get(name)):
            raise misconfigured(f"option {name} is missing")
    return options


def master_token(options):
    """Return the master's identity if it is valid, or else its token. Raises ``misconfigured`` if it has neither."""
    token = _identity(options) or read_secret(options, "token")
    if not token or not _TOKEN.match(token):
        what = "token_file (or token)" if "identity_file" not in options else "identity_file or token_file"
        raise misconfigured(f"option {what} must provide the master's token")
    return token


def parse_address(text):
    """Split ``host:port`` into a pair, or return None if it is invalid. An IPv6 address goes in brackets."""
    host, _, port = text.rpartition(":") if isinstance(text, str) else ("", "", "")
    if not host or not port.isdigit() or not 0 < int(port) < 65536:
        return None
    return host.strip("[]"), int(port)


def _check(options, known, prefix=""):
    for name, value in options.items():
        if name not in known:
            raise misconfigured(f"unknown option {prefix}{name}")
        if not known[name](value):
            raise misconfigured(f"option {prefix}{name} has an invalid value")


def read_options(opts, args, kwargs):
    """Validate this entry's options, merged over the ``colonnade`` setting, and read secrets from their files."""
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
    """Reject master settings that would write secrets to disk or expose them to every minion."""
    if opts.get("pillar_cache") and not given.get("allow_pillar_cache"):
        raise misconfigured(
            "pillar_cache: True writes decrypted pillars to disk; set allow_pillar_cache to accept the risk"
        )
    if MARKER in (opts.get("on_demand_ext_pillar") or ()):
        raise misconfigured("on_demand_ext_pillar must not include colonnade, or minions could set its options")
    if opts.get("pillar_opts") and ("password" in given or "token" in given):
        raise misconfigured("pillar_opts: True shows minions the master's options; use password_file and token_file")


def _tls_options(tls):
    if not tls:
        return None
    tls = {} if tls is True else tls
    _check(tls, _TLS_OPTIONS, "tls.")
    for name in ("ca", "cert", "key"):
        if name in tls:
            require_readable(tls[name], f"the file in option tls.{name}")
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
    """Return the token that the ``colonnade_identity`` engine maintains, or None if it is unavailable or expired."""
    path = options.get("identity_file")
    if path is None:
        return None
    try:
        os.stat(path)
    except FileNotFoundError:
        log.warning("Colonnade: there is no identity yet, because identity_file does not exist: %s", path)
        return None
    except OSError as error:
        why = unreadable("identity_file", path, error)
        if "token" not in options and "token_file" not in options:
            raise misconfigured(why) from None
        log.warning("Colonnade: using the master's token, because %s", why)
        return None
    try:
        found = json.loads(read_secret(options, "identity"))
        if _identity_lives(found):
            return found["token"]
    except (ValueError, KeyError, TypeError, AttributeError):
        raise misconfigured("identity_file was not written by the colonnade_identity engine") from None
    log.warning("Colonnade: the identity in identity_file has expired")
    return None


def _identity_lives(found):
    """Check the token's age against the time since boot, or against the wall clock if the host has rebooted."""
    try:
        with open("/proc/sys/kernel/random/boot_id", encoding="ascii") as file:
            boot_id = file.read().strip()
    except OSError:
        boot_id = None
    if boot_id is not None and found.get("boot_id") == boot_id:
        return time.clock_gettime(time.CLOCK_BOOTTIME) - found["received_boot"] < found["life"]
    return found["expires_at"] > time.time()


def read_secret(options, name, prefix=""):
    """Return the option's value, or the first line of the file in ``<name>_file``, which must be private."""
    file_name = f"{name}_file"
    if file_name not in options:
        return options.get(name)
    if name in options:
        raise misconfigured(f"options {prefix}{name} and {prefix}{file_name} cannot both be set")
    return read_private_file(options[file_name], f"{prefix}{file_name}")
'''


# === lib/outline.py ===================================================================================================
_COPIES["colonnade_salt.lib.outline"] = r'''
"""
Converts between Python values and outlines.

An outline is JSON with markers for the types that JSON lacks. A marker is a mapping whose only key is its tag. The
numeric key 80 is written ``!int 80``, and an ordinary key that starts with ``!`` is escaped by doubling it. A path
consists of such keys and list indexes.
"""

import base64
import math
import re

INTEGERS = range(-(2**63), 2**64)
_LARGE = range(2**63, 2**64)
_NUMBER_KEY = "!int "
_DIGITS = re.compile(r"0|-?[1-9][0-9]{0,19}")


class NoOutline(Exception):
    """Colonnade can't store the value at ``path``. ``why`` gives the cause and the fix, but never the value."""

    def __init__(self, path, why):
        super().__init__(f"{write_path(path)} {why}")
        self.path, self.why = path, why


def from_outline(outline):
    """Decode an outline. Raises ValueError for any marker other than ``!binary`` and ``!int``."""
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
    """Encode the value at ``path`` as an outline. Raises :class:`NoOutline`."""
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
        raise NoOutline(path, f"has the type {type(value).__name__}, which Colonnade can't store: use a string")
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
    """Decode an outline key to a string or a number. Raises ValueError for a tag."""
    if not key.startswith("!"):
        return key
    if key.startswith("!!"):
        return key[1:]
    if key.startswith(_NUMBER_KEY) and _is_integer(digits := key.removeprefix(_NUMBER_KEY)):
        return int(digits)
    raise ValueError("an unknown marker")


def write_key(key, path=()):
    """Encode a key of the mapping at ``path`` as an outline key. Raises :class:`NoOutline`."""
    if isinstance(key, str):
        return f"!{key}" if key.startswith("!") else key
    if type(key) is int and key in INTEGERS:
        return f"{_NUMBER_KEY}{key}"
    kinds = {bool: "a boolean, such as yes or on", float: "a fraction", int: "an integer outside -2^63 to 2^64-1"}
    kind = "null" if key is None else kinds.get(type(key), f"of the type {type(key).__name__}")
    raise NoOutline(path, f"has a key that is {kind}: quote the key")


def write_path(path):
    """Format a path in the syntax that commands and references use."""
    return ":".join(map(write_step, path))


def write_step(step):
    """Format one key or list index of a path."""
    key = step if isinstance(step, int) else read_key(step)
    if isinstance(key, int):
        return str(key)
    if key == "" or _is_integer(key):
        return f"'{key}'"
    return f"\\{key}" if re.fullmatch(r"'-?[0-9]*'", key) else re.sub(r"[:\\}]", r"\\\g<0>", key)


def _is_integer(digits):
    return bool(_DIGITS.fullmatch(digits)) and int(digits) in INTEGERS
'''


# === lib/pillar.py ====================================================================================================
_COPIES["colonnade_salt.lib.pillar"] = r'''
"""
The implementation of the external pillar.

It fails closed. Every failure becomes a :class:`ColonnadeError` whose message is a fixed code, because Salt passes that
message on to the minion. The details go to the master's log, without secrets.
"""

import logging
import os
import re
import threading
import time

from colonnade_salt.lib.breaker import Breaker
from colonnade_salt.lib.bridge import MERGER_CODES, STALE_INVENTORY, ask, seal_of
from colonnade_salt.lib.compilation import find_compilation
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.grain_check import GrainCheck
from colonnade_salt.lib.inventory import Inventory, has_sent_inventories, send_for_ssh_host
from colonnade_salt.lib.marks import Marks
from colonnade_salt.lib.options import MARKER, read_options
from colonnade_salt.lib.redis_client import import_redis

log = logging.getLogger(__name__)

# These errors mean that the bridge is down, so trying it for the next minion would only tie up another worker.
_TRIPS = frozenset(["no_merger", "not_sealed", "redis_unavailable", "timeout"])
# Opening a key store builds one of Salt's loaders, which takes far longer than a lookup.
_key_stores = threading.local()
os.register_at_fork(after_in_child=lambda: vars(_key_stores).clear())


def pillar_of(opts, minion_id, args, kwargs):
    """
    Return the minion's merged pillar with the marker added, or raise :class:`ColonnadeError`. It is never empty.

    The options in ``kwargs`` override the master's ``colonnade`` setting. The README describes them.
    """
    failure = None
    try:
        return _fetch(opts, minion_id, args, kwargs)
    except ColonnadeError as error:
        failure = error
    except Exception as error:  # The message could contain anything, so it must not reach a minion.
        failure = ColonnadeError("internal", f"{describe_unexpected(error)} in the module")
    log.error("Colonnade: no pillar for minion %r: %s: %s", minion_id, failure, failure.detail)
    leave_mark(opts, minion_id, failure.cause)
    raise ColonnadeError(failure.code) from None


def _fetch(opts, minion_id, args, kwargs):
    compilation = find_compilation()
    if compilation and compilation.failure:
        # A successful merge would make Colonnade show the minion as current.
        raise ColonnadeError(compilation.failure.code, "a secret could not be looked up", compilation.failure.cause)
    reply, conf = fetch_reply(opts, minion_id, args, kwargs)
    result = dict(reply["pillar"])
    if MARKER in result:
        log.warning("Colonnade: the pillar named %r is hidden by the bridge's marker", MARKER)
    # An older merger doesn't send the collections, and an empty list would claim that there are none.
    listed = {"collections": reply["collections"]} if "collections" in reply else {}
    result[MARKER] = {"bridge": "ok", "clock": reply["clock"], **listed, "master": conf["master"]}
    return result


def get_trusted_opts(opts: dict) -> dict:
    """salt-ssh mixes in the options that the host reports, which must not configure this module."""
    if not _is_ssh(opts):
        return opts
    return {**opts["__master_opts__"], "grains": opts.get("grains"), "pillarenv": opts.get("pillarenv")}


def fetch_reply(
    given_opts: dict, minion_id: str, args: tuple, kwargs: dict, lookup: dict | None = None
) -> tuple[dict, dict]:
    """
    Send the minion's inventory if necessary, and ask for its pillar, or for a secret with the options in ``lookup``.

    Returns the reply, and the options of the request that got it.
    """
    opts, is_ssh = get_trusted_opts(given_opts), _is_ssh(given_opts)
    conf = {**read_options(opts, args, kwargs), **(lookup or {})}
    # Import both libraries before starting the clock. On a busy host, the first import would use up much of the budget.
    redis = import_redis()
    seal_of(conf)
    deadline = time.monotonic() + conf["budget_ms"] / 1000
    breaker = Breaker(opts, conf)
    if not breaker.allows():
        raise ColonnadeError("circuit_open", "the bridge failed repeatedly; waiting before trying it again")
    conf["register"] = may_register(opts, minion_id)
    pillarenv = conf["pillarenv"] if lookup else environments(opts.get("pillarenv"), conf["pillarenv"])
    accepted_options = {}

    def request(**options: object) -> dict:
        try:
            reply = ask(redis, {**conf, **options}, minion_id, pillarenv, deadline)
        except ColonnadeError as error:
            if error.code in _TRIPS or error.code in MERGER_CODES or error.code == STALE_INVENTORY:
                breaker.record(error.code not in _TRIPS)
            raise
        breaker.record(True)
        accepted_options.update(options)
        return reply

    check = GrainCheck(request, conf, minion_id, opts.get("grains") or {})
    reply = (_ask_for_ssh_host if is_ssh else _ask_for_minion)(check, opts, conf, minion_id, deadline) or request()
    if check.unsent_cause:
        leave_mark(given_opts, minion_id, check.unsent_cause)
    return reply, {**conf, **accepted_options}


def _ask_for_ssh_host(check: GrainCheck, opts: dict, conf: dict, host: str, deadline: float) -> dict | None:
    """Return None if the host keeps its pillar, whatever its grains are."""
    if "inventory_token_file" not in conf:
        return check.ask_or_warn()
    inventory = send_for_ssh_host(opts, conf, host, deadline)
    conf["register"] = inventory is not None
    return check.ask_with_inventory(inventory, deadline) if inventory else None


def _ask_for_minion(check: GrainCheck, opts: dict, conf: dict, minion_id: str, deadline: float) -> dict | None:
    """Return None if the request's grains are not checked. An orchestration has the master's, and no key."""
    if not conf["register"] and opts.get("__role") != "minion" and "saltversion" in (opts.get("grains") or {}):
        return None
    if not _is_from_minion(opts):
        return check.ask_or_warn() if opts.get("__cli") == "salt-run" else None
    inventory = Inventory(opts, conf, minion_id) if "inventory_token_file" in conf else None
    if not conf["register"]:
        return check.ask_or_send(inventory, deadline)
    if inventory:
        return check.ask_with_inventory(inventory, deadline)
    # Sending no inventories is a choice, but a master that used to send them may have lost the option by accident.
    return check.ask_or_warn() if has_sent_inventories(opts) else None


def leave_mark(opts: dict, minion_id: str, cause: str) -> None:
    """Leave a mark for the engine, if an accepted minion asked for the kind of pillar that it keeps in memory."""
    try:
        if is_kept_by_minion(opts, minion_id):
            Marks(opts["cachedir"]).write(minion_id, cause)
    except Exception as error:  # The minion must still get the request's own error.
        log.error("Colonnade: minion %r will not be retried: %s", minion_id, describe_unexpected(error))


def is_kept_by_minion(opts: dict, minion_id: str) -> bool:
    is_for_task = any(env.startswith("task:") for env in str(opts.get("pillarenv")).split(","))
    return _is_from_minion(opts) and not is_for_task and not _is_ssh(opts) and may_register(opts, minion_id)


def _is_ssh(opts: dict) -> bool:
    return "_ssh_version" in opts and "__master_opts__" in opts


def _is_from_minion(opts: dict) -> bool:
    """A runner's grains are synthetic or come from a cache."""
    return opts.get("__cli") != "salt-run" and "saltversion" in (opts.get("grains") or {})


def may_register(opts, minion_id):
    """
    Return whether Colonnade may register this id as a new minion: its key is accepted, or there is no way to tell.

    ``pillar.show_pillar`` accepts any id, and ``state.orchestrate`` and masterless calls use ids of their own. Those
    requests are answered without creating a minion.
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
        # A configuration used only by salt-ssh has a PKI directory, but no directory of accepted keys.
        return os.path.lexists(accepted) or not os.access(folder, os.X_OK)
    return isinstance(minion_id, str) and os.path.isfile(os.path.join(accepted, minion_id))


def _is_accepted_in(driver, opts, minion_id):
    """Look the minion up in one of the alternative key stores of Salt 3008 and later."""
    try:
        import salt.cache

        stores = vars(_key_stores)
        if driver in stores and _is_accepted(stores[driver].fetch("keys", minion_id)):
            return True
        # An open store can lag behind, and would then miss a key that was just accepted.
        stores[driver] = salt.cache.Cache(opts, driver=driver)
        return _is_accepted(stores[driver].fetch("keys", minion_id))
    except Exception as error:
        vars(_key_stores).clear()
        log.warning("Colonnade: Salt's key store %s is unavailable: %s", driver, type(error).__name__)
        return True


def _is_accepted(key: dict | None) -> bool:
    return bool(key) and key.get("state") == "accepted"


def environments(of_salt, configured):
    """
    Combine the ``pillarenv`` option with the environment that Salt requested.

    Salt also sends the environment of a minion's states as its pillarenv. That must never remove pillars, so a plain
    name is added to what the minion would get anyway. Colonnade's own environments (``task:…``, ``collection:…`` or a
    list) are requested unchanged.
    """
    if not of_salt or of_salt == "base":
        return configured
    if not isinstance(of_salt, str) or of_salt in (configured, "auto") or re.search("[:;,]", of_salt):
        return of_salt
    return f"{configured},{of_salt}"
'''


# === lib/pillar_cache.py ==============================================================================================
_COPIES["colonnade_salt.lib.pillar_cache"] = r'''
"""Clears entries of Salt's ``pillar_cache``, which keeps errors too."""

from typing import Any


def clear_cached_pillars(opts: dict[str, Any], minions: list[str]) -> None:
    """Clear these minions' pillars in every environment, if the cache is on."""
    if not minions or not opts.get("pillar_cache"):
        return
    import salt.cache
    import salt.pillar

    # Before Salt 3008, each minion has one file for all of its environments.
    if "pillar.cache_driver" not in opts:
        for minion in minions:
            salt.pillar.PillarCache(opts, {}, minion, "base").clear_pillar()
        return
    cache = salt.cache.factory(opts, driver=opts["pillar.cache_driver"])
    prefixes = tuple(f"{minion}:" for minion in minions)
    for key in cache.list("pillar"):
        if f"{key}:".startswith(prefixes):
            cache.flush("pillar", key)
'''


# === lib/probe.py =====================================================================================================
_COPIES["colonnade_salt.lib.probe"] = r'''
"""
Predicts whether a refresh will give a minion its pillar. The engine sends no refresh without asking here first.

A refresh that fails replaces the pillar in a minion's memory with an error, which removes its schedule and ends its
blackout.
"""

import concurrent.futures
import logging
import re
import time
from collections.abc import Callable
from typing import Any

from colonnade_salt.lib.breaker import Breaker
from colonnade_salt.lib.bridge import ask, seal_of
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.lookup_notes import LookupNote
from colonnade_salt.lib.options import MARKER, given_options, read_options
from colonnade_salt.lib.pillar import environments
from colonnade_salt.lib.redis_client import import_redis

log = logging.getLogger(__name__)

# A probe can take its whole budget to fail, and must not keep the others waiting.
THREADS = 8
# These codes are about one minion's data. Any other one means an outage.
DATA_CODES = frozenset(
    ["bad_reply", "bad_request", "forbidden", "internal", "kms_refused", "too_large", "unknown_minion"]
) | {"unknown_secret"}
# Even the longest names leave room in a request for the token and the seal.
SECRETS_PER_PROBE = 25

# Runs a Salt function on minions, and returns the results of those that responded.
RunJob = Callable[[list[str], str], dict[str, object]]


def probe_bridge(opts: dict[str, Any], minions: list[str]) -> dict[str, str]:
    """Return the error code of each minion that Colonnade cannot serve right now. This involves no Salt job."""
    failures = _find_failures(opts, minions)
    if failures:
        # Failures can be slow, so the successes may be from before an outage.
        failures |= _find_failures(opts, [minion for minion in minions if minion not in failures])
    return {minion: error.code for minion, error in failures.items()}


def probe_minions(run_job: RunJob, minions: list[str]) -> tuple[set[str], set[str]]:
    """
    Have minions compile their pillar with their own grains and environment, which changes nothing on them.

    Returns those that succeeded, and those that are in blackout, where they refuse everything but a refresh.
    """
    results = run_job(minions, "pillar.ls") if minions else {}
    return (
        {minion for minion, names in results.items() if _is_whole(names)},
        {minion for minion, text in results.items() if isinstance(text, str) and "in blackout mode" in text},
    )


def _is_whole(names: object) -> bool:
    return isinstance(names, list) and MARKER in names and "_errors" not in names


def _find_failures(opts: dict[str, Any], minions: list[str]) -> dict[str, ColonnadeError]:
    # A probe is not repeated, because the pause before each second attempt would delay the other minions.
    conf = {**read_options(opts, (), given_options(opts)), "register": False, "is_probe": True}
    merge = {**conf, "pillarenv": environments(opts.get("pillarenv"), conf["pillarenv"])}
    cachedir = opts["cachedir"]

    def probe(minion: str) -> ColonnadeError | None:
        return _try_merge(merge, minion) or _try_lookups(conf, minion, LookupNote(cachedir, minion).read())

    # Load the library before any budget starts.
    seal_of(conf)
    with concurrent.futures.ThreadPoolExecutor(min(THREADS, conf["max_queue"])) as pool:
        errors = {minion: pool.submit(probe, minion) for minion in minions}
    failures = {minion: error for minion, future in errors.items() if (error := future.result())}
    if len(failures) < len(minions):
        # An open breaker would fail the refreshes, although the outage is over.
        Breaker(opts, conf).record(True)
    if failures:
        minion, error = next(iter(failures.items()))
        message = "Colonnade: holding the refresh of %d minion(s), such as %r: %s: %s"
        log.warning(message, len(failures), minion, error, error.detail)
    return failures


def _try_lookups(conf: dict[str, Any], minion: str, names: list[str]) -> ColonnadeError | None:
    for begin in range(0, len(names), SECRETS_PER_PROBE):
        if error := _try_merge({**conf, "probe_secrets": names[begin : begin + SECRETS_PER_PROBE]}, minion):
            return error
    return None


def _try_merge(conf: dict[str, Any], minion: str, event: str = "master_compare_pillar_data") -> ColonnadeError | None:
    redis = import_redis()
    try:
        ask(redis, {**conf, "event": event}, minion, conf["pillarenv"], time.monotonic() + conf["budget_ms"] / 1000)
    except ColonnadeError as error:
        # Mergers up to 0.5.0 know only the ordinary event, which counts as a request from the minion.
        if event != "master_get_pillar_data" and re.match(r"request [\d-]+: .event: ", error.detail):
            return _try_merge(conf, minion, "master_get_pillar_data")
        return error
    return None
'''


# === lib/redis_client.py ==============================================================================================
_COPIES["colonnade_salt.lib.redis_client"] = r'''
"""Configures the ``redis`` package from the options: address, TLS, Sentinel and credentials."""

import functools
import os
import socket
import sys

from colonnade_salt.lib.errors import ColonnadeError, misconfigured
from colonnade_salt.lib.options import parse_address

MAX_SERVERS = 8
PASSWORD_REFUSED = "Redis refused the username and password: check these options"
_CONNECTION_OPTIONS = ("host", "port", "unix_socket", "username", "password", "tls", "sentinel", "master", "budget_ms")
# Have the kernel drop an idle connection eight seconds after its host goes silent. Otherwise, each Salt worker would
# find out only by failing a request, possibly much later, and together they would keep the breaker open.
_KEEPALIVE = {"TCP_KEEPIDLE": 2, "TCP_KEEPINTVL": 2, "TCP_KEEPCNT": 3}

_pools = {}
os.register_at_fork(after_in_child=_pools.clear)


def import_redis():
    """Import the ``redis`` package. Raises ``misconfigured`` if it isn't installed."""
    if "redis" not in sys.modules:
        _add_vendor_folder()
    try:
        import redis
        import redis.backoff
        import redis.retry
        import redis.sentinel
    except ImportError:
        raise misconfigured("the Python package redis is not installed for Salt: run salt-pip install redis") from None
    return redis


def _add_vendor_folder() -> None:
    """The installer's copy of the package comes last, so that it never hides one that Salt has."""
    for root in sys.modules["colonnade_salt"].__path__:
        folder = os.path.join(root, "vendor")
        if folder not in sys.path and os.path.isdir(folder):
            sys.path.append(folder)


def server_key(conf):
    """Return a key that is the same for options that can share a connection. It contains the password."""
    return repr([conf.get(name) for name in _CONNECTION_OPTIONS])


def pool_for(redis, conf):
    """Return this process's connection pool for these options. A changed password or host gets a new pool."""
    key = server_key(conf)
    if key not in _pools:
        if len(_pools) >= MAX_SERVERS:
            _pools.clear()
        _pools[key] = _make_pool(redis, conf)
    return _pools[key]


def _make_pool(redis, conf):
    budget = conf["budget_ms"] / 1000
    common = {
        # Disable the library's retries, which could repeat a request that Redis has already accepted.
        "retry": redis.retry.Retry(redis.backoff.NoBackoff(), 0),
        "socket_connect_timeout": budget,
        # This only frees abandoned connections. connection.py enforces the caller's deadline.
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
        # Connecting to a Unix socket doesn't block, and older versions of the library reject this option.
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
    # An unreachable sentinel must leave time to try the others.
    ask["socket_connect_timeout"] = ask["socket_timeout"] = conf["budget_ms"] / 4000
    if conf["tls"] is not None and options.get("tls", True):
        ask.update(ssl=True, **_tls_arguments(conf["tls"]))
    sentinel = _make_sentinels(redis, [parse_address(host) for host in options["hosts"]], ask)
    managed = redis.sentinel.SentinelManagedConnection
    secure = redis.sentinel.SentinelManagedSSLConnection
    return redis.sentinel.SentinelConnectionPool(
        options["service"],
        sentinel,
        connection_class=_named_tls(redis, secure, conf["tls"]) if conf["tls"] is not None else managed,
        **server,
    )


def _make_sentinels(redis, addresses, arguments):
    """
    Return a client that believes the Sentinel leading a failover only if no other names a primary, because that one
    lists the old primary until every replica follows the new one.
    """
    causes: list[str] = []

    def note_failure(ask):
        try:
            return ask()
        except (redis.ConnectionError, redis.TimeoutError) as error:
            causes.append(str(error).rstrip(".")[:200])
            raise

    class Sentinels(redis.sentinel.Sentinel):
        last_resort = None

        def check_master_state(self, state, service_name):
            is_up = super().check_master_state(state, service_name)
            if is_up and "failover_in_progress" in state["flags"]:
                self.last_resort = state["ip"], state["port"]
                return False
            return is_up

        def discover_master(self, service_name):
            self.last_resort = None
            causes.clear()
            try:
                return super().discover_master(service_name)
            except redis.sentinel.MasterNotFoundError:
                if address := self.last_resort:
                    return address
                raise _no_primary(service_name, addresses, causes) from None

    client = Sentinels(addresses, sentinel_kwargs=arguments)
    for one in client.sentinels:
        one.sentinel_masters = functools.partial(note_failure, one.sentinel_masters)
    return client


def _no_primary(service: str, addresses: list[tuple[str, int]], causes: list[str]) -> ColonnadeError:
    """The library's own message is a dump of its connection pools, and recent versions leave out the causes."""
    asked = ", ".join(f"{host}:{port}" for host, port in addresses)
    why = "; ".join(dict.fromkeys(causes)) or "unless a failover is under way, check Redis and option sentinel.service"
    detail = f"no Sentinel names a working primary for {service} (asked {asked}): {why}"
    return ColonnadeError("redis_unavailable", detail)


def _tls_arguments(tls):
    if tls is None:
        return {}
    return {
        "ssl_cert_reqs": "required",
        # Some versions of the library don't check the hostname by default.
        "ssl_check_hostname": True,
        "ssl_ca_certs": tls.get("ca"),
        "ssl_certfile": tls.get("cert"),
        "ssl_keyfile": tls.get("key"),
    }


def _named_tls(redis, secure, tls):
    """Make the library verify the certificate against ``tls.server_name`` instead of the address it connects to."""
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
    """
    Convert a client library error to a ``ColonnadeError``. Most messages are dropped, as they may quote arguments.
    """
    if isinstance(error, ColonnadeError):
        return error
    kinds = redis.exceptions
    text = str(error)
    first = text.removeprefix("ERR ").split(" ", 1)[0]
    if isinstance(error, kinds.AuthenticationError) or first in ("WRONGPASS", "NOAUTH"):
        return misconfigured(PASSWORD_REFUSED)
    if isinstance(error, kinds.TimeoutError):
        return ColonnadeError("redis_unavailable", "Redis did not respond in time")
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
        return misconfigured("this Redis does not support functions: it must be 7.0 or later")
    if isinstance(error, kinds.NoPermissionError) or "NOPERM" in text or "permissions" in text:
        return misconfigured(
            f"the Redis ACL denies access to this master's bridge; check the username and master options: {text[:200]}"
        )
    return ColonnadeError("redis_unavailable", f"Redis returned the error {first[:40]}: check its log")
'''


# === lib/report.py ====================================================================================================
_COPIES["colonnade_salt.lib.report"] = r'''
"""Tells Colonnade what only this host of the master knows: its faults, failed requests, accepted keys and setup."""

import collections
import contextlib
import json
import logging
import os
import re
import socket
import time
from collections.abc import Iterable
from typing import Any

from colonnade_salt.lib.bridge import MAX_REQUEST_BYTES, seal_of, send_request
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.inventory import STANDARD_GRAINS
from colonnade_salt.lib.keys import AcceptedKeys, ensure_key_folder_id
from colonnade_salt.lib.marks import Mark, Marks
from colonnade_salt.lib.options import given_options, is_text, master_token, read_options, read_secret
from colonnade_salt.lib.redis_client import import_redis
from colonnade_salt.lib.setup_checks import MODULE_VERSION, Finding, check_inventory_token, check_setup

log = logging.getLogger(__name__)

Fields = dict[str, Any]

# A page holds about 200 keys.
KEY_PAGES = 10
WAIT_S = 10
SETUP_EVERY_S = 600
TOKEN_CHECK_EVERY_S = 86_400
# Mergers up to 0.5.0 refuse reports, and audit each refusal.
REFUSED_PAUSE_S = 3600
# A minion that is up is retried at least once an hour, so an older mark says nothing about today's faults.
RECENT_MS = 3_900_000
# Leaves room for the seal, the time, and a page's upper bound.
_SPARE_BYTES = 800
_MAX_ID_BYTES = 255
_LEVELS = ("problem", "warning", "advice")
_API_UNAVAILABLE = "inventory_unavailable"
_UNSENDABLE = re.compile(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff]")
_CONNECTION_OPTIONS = (
    *("master", "host", "port", "unix_socket", "username", "password", "password_file"),
    *("tls", "sentinel", "bridge_key", "max_queue"),
)


class Reporter:
    """Sends one host's reports. Lists that are too long for one report continue in the next."""

    def __init__(self, opts: Fields) -> None:
        self._opts = opts
        self._failures_after = ""
        self._keys_after = ""
        self._behind_after: str | None = None
        self._accepted_at = self._refused_at = self._setup_due_at = self._token_due_at = float("-inf")
        self._valid_token: str | None = None

    def send(self) -> list[str]:
        """Send a report, and return the minions whose refresh was lost. Raises ``ColonnadeError``."""
        now = time.monotonic()
        # During a rolling upgrade, only some mergers refuse.
        if now - self._refused_at < REFUSED_PAUSE_S < now - self._accepted_at:
            return []
        try:
            behind = self._report(_Channel(self._opts))
        except ColonnadeError as error:
            if error.code != "bad_request":
                raise
            self._refused_at = now
            log.warning("Colonnade: a merger refused this master's report, and may need an upgrade: %s", error.detail)
            return []
        self._accepted_at = now
        return behind

    def _report(self, channel: "_Channel") -> list[str]:
        summary: Fields = {"behind_after": self._behind_after} if self._behind_after else {}
        keys = None
        try:
            read_options(self._opts, (), given_options(self._opts))
        except ColonnadeError as error:
            summary["config_fault"] = _as_line(error.detail)
        try:
            keys = AcceptedKeys(self._opts)
        except ColonnadeError as error:
            summary["keys_fault"] = _as_line(error.detail)
        reply = self._send_summary(channel, summary)
        self._behind_after = reply.get("behind_after")
        if keys is not None:
            self._send_keys(channel, keys)
        if "setup" in reply.get("accepts", ()) and time.monotonic() >= self._setup_due_at:
            self._send_setup(channel, has_valid_options="config_fault" not in summary)
        return [minion for minion in reply.get("behind", ()) if isinstance(minion, str)]

    def _send_setup(self, channel: "_Channel", *, has_valid_options: bool) -> None:
        """A failure pauses nothing, because during an upgrade an older merger may get this message."""
        self._setup_due_at = time.monotonic() + SETUP_EVERY_S
        options = given_options(self._opts) if has_valid_options else {}
        setup = _build_setup(options, [*check_setup(self._opts), *self._check_token(options)])
        while setup["findings"] and channel.room_beside(setup) < 0:
            setup["findings"].pop()
        try:
            channel.ask({"setup": setup})
        except ColonnadeError as error:
            log.warning("Colonnade: cannot report this host's setup, and will try again: %s", error.detail)
            return
        if any(finding["level"] == "problem" or finding["code"] == _API_UNAVAILABLE for finding in setup["findings"]):
            # Check again with the next report, so that the alert ends soon after the fix.
            self._setup_due_at = float("-inf")

    def _check_token(self, options: Fields) -> list[Finding]:
        """Check a valid inventory token only once a day, because pillar-api audits each check as a denial."""
        token = None
        with contextlib.suppress(ColonnadeError):
            token = read_secret(options, "inventory_token")
        if token and token == self._valid_token and time.monotonic() < self._token_due_at:
            return []
        findings = check_inventory_token(options)
        self._valid_token = None if findings else token
        self._token_due_at = time.monotonic() + TOKEN_CHECK_EVERY_S
        # An outage or a rate limit doesn't mean that this host's setup is broken.
        return [
            Finding(finding.code, "warning", finding.message) if finding.code == _API_UNAVAILABLE else finding
            for finding in findings
        ]

    def _send_summary(self, channel: "_Channel", summary: Fields) -> Fields:
        marks, now_ms = self._read_marks(), int(time.time() * 1000)
        # A mark from the future has no known age, and would override every later success.
        marks = [mark for mark in marks if mark.at_ms <= now_ms]
        # A mark stays until its minion is retried, but says nothing about a token that was written later.
        token_ms = self._read_token_time_ms()
        current = (mark for mark in marks if not (mark.cause == "inventory_token" and mark.at_ms < token_ms <= now_ms))
        causes = collections.Counter(mark.cause for mark in current if now_ms - mark.at_ms < RECENT_MS)
        summary["causes"] = [{"cause": cause, "count": count} for cause, count in causes.most_common(32)]
        rest = [mark for mark in marks if mark.minion > self._failures_after] or marks
        entries = ({"id": mark.minion, "cause": mark.cause, "age_ms": now_ms - mark.at_ms} for mark in rest)
        failures, last = _fill(entries, channel.room_beside(summary))
        reply = channel.ask({"summary": {**summary, "failures": failures}})
        self._failures_after = last
        return reply

    def _read_token_time_ms(self) -> int:
        with contextlib.suppress(KeyError, OSError, TypeError, ValueError):
            return int(os.path.getmtime(given_options(self._opts)["inventory_token_file"]) * 1000)
        return 0

    def _read_marks(self) -> list[Mark]:
        try:
            return [mark for mark in Marks(self._opts["cachedir"]).read_all() if _is_sendable(mark.minion)]
        except OSError as error:
            log.error("Colonnade: cannot report the failed requests: %s", describe_unexpected(error))
            return []

    def _send_keys(self, channel: "_Channel", keys: AcceptedKeys) -> None:
        for _ in range(KEY_PAGES):
            page: Fields = {"after": self._keys_after} if self._keys_after else {}
            rest = (minion for minion in keys.ids if minion > self._keys_after and _is_sendable(minion))
            page["accepted"], last = _fill(map(keys.describe, rest), channel.room_beside(page))
            reply = channel.ask({"keys": {**page, "up_to": last} if last else page})
            self._keys_after = reply.get("keys_up_to", last)
            if not self._keys_after:
                return


class _Channel:
    """Needs only the options for reaching Redis, so that a fault in any other one can be reported."""

    def __init__(self, opts: Fields) -> None:
        given = given_options(opts)
        needed = {name: given[name] for name in _CONNECTION_OPTIONS if name in given}
        self._conf = read_options({}, (), {**needed, "token": "unused", "budget_ms": WAIT_S * 1000})
        self._redis, self._seal = import_redis(), seal_of(self._conf)
        self._head: Fields = {"v": 1, "event": "master_status", "master": given["master"], "host": _host_name(opts)}
        try:
            self._head["token"] = master_token(given)
        except ColonnadeError as error:
            log.error("Colonnade: reporting without a token: %s", error.detail)
            self._head["lacks"] = "identity" if "identity_file" in given else "token"

    def room_beside(self, fields: Fields) -> int:
        return int(MAX_REQUEST_BYTES - _SPARE_BYTES - len(_encode({**self._head, **fields})))

    def ask(self, content: Fields) -> Fields:
        data = _encode({**self._head, **content, "sent_at_ms": int(time.time() * 1000)})
        if self._seal is not None:
            data = self._seal.seal_request(data)
        reply: Fields = send_request(self._redis, self._conf, self._seal, data, time.monotonic() + WAIT_S)[0]
        return reply


def _build_setup(options: Fields, findings: list[Finding]) -> Fields:
    findings = sorted(findings, key=lambda finding: _LEVELS.index(finding.level))
    entries = [{**vars(finding), "message": _as_line(finding.message)} for finding in findings]
    setup: Fields = {"module_version": MODULE_VERSION, "findings": entries}
    if "inventory_token_file" in options:
        grains = set(options.get("inventory_grains", ())).difference(STANDARD_GRAINS)
        setup["inventory_grains"] = sorted(map(_as_line, grains))
    return setup


def _host_name(opts: Fields) -> str:
    """Hosts can share a configuration, and masters can share a host, so neither name is unique by itself."""
    host, own = socket.gethostname(), str(opts.get("id") or "").removesuffix("_master")
    name = (own or host) if own.split(".")[0] in ("", host.split(".")[0]) else f"{own}@{host}"
    if is_text(chosen_name := given_options(opts).get("report_name")):
        try:
            # Under one name, a key that only some of the hosts have would count as gone.
            name = f"{chosen_name}@{ensure_key_folder_id(opts)}"
        except OSError as error:
            log.warning("Colonnade: ignoring the option report_name: %s", describe_unexpected(error))
    return re.sub(r"[^A-Za-z0-9_.@-]", "_", name)[-128:]


def _fill(entries: Iterable[Fields], room: int) -> tuple[list[Fields], str]:
    """Return the entries that fit in ``room`` bytes, and the last one's ID, which is empty if none was left over."""
    page: list[Fields] = []
    for entry in entries:
        room -= len(_encode(entry)) + 1
        if room < 0 and page:
            return page, page[-1]["id"]
        page.append(entry)
    return page, ""


def _encode(fields: Fields) -> bytes:
    return json.dumps(fields, separators=(",", ":"), ensure_ascii=False).encode()


def _is_sendable(minion: str) -> bool:
    """Colonnade cannot have a minion with any other ID."""
    return not _UNSENDABLE.search(minion) and 0 < len(minion.encode()) <= _MAX_ID_BYTES


def _as_line(text: str) -> str:
    return _UNSENDABLE.sub(" ", text)[:500]
'''


# === lib/request_checks.py ============================================================================================
_COPIES["colonnade_salt.lib.request_checks"] = r'''
"""
Tests each step of a real minion's request. ``pillar.show_pillar`` doesn't, because runners send no inventory.

Nothing is registered or stored, and neither marks nor the breaker are touched. The merge is audited like any other.
"""

import contextlib
import dataclasses
import functools
import importlib.util
import itertools
import time

from colonnade_salt.lib.bridge import ask, seal_of
from colonnade_salt.lib.config_files import list_names
from colonnade_salt.lib.errors import ColonnadeError, misconfigured
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.inventory import Inventory
from colonnade_salt.lib.keys import AcceptedKeys
from colonnade_salt.lib.options import MARKER, given_options, read_options
from colonnade_salt.lib.pillar import environments
from colonnade_salt.lib.redis_client import PASSWORD_REFUSED, import_redis
from colonnade_salt.lib.setup_checks import (
    MODULE_VERSION,
    Finding,
    Opts,
    check_inventory_token,
    check_setup,
    read_cached_grains,
)

# A new process must connect first, which a master's workers rarely have to.
_BUDGET_MS = 10_000
_STAND_IN_MINION = "colonnade-check"
# The bridge and the token work, but this minion gets no pillar. Its first inventory may change that.
_DEPENDS_ON_INVENTORY = ("bad_request", "forbidden", "unknown_minion")
_OF_ONE_MINION = (*_DEPENDS_ON_INVENTORY, "kms_refused", "too_large")
_REMEDIES = {
    "redis_unavailable": "Check Redis's address, the option tls.ca and the firewall.",
    "unauthorized": "The master's token has expired or was revoked. Write a new installer, and run it here.",
    "not_sealed": "Check the option bridge_key.",
}


@dataclasses.dataclass
class CheckResult:
    passed: list[str]
    findings: list[Finding]


def check_master(opts: Opts, minion: object) -> Opts:
    """Implement ``colonnade.check``."""
    result = check_request(opts, None if minion is None else str(minion))
    findings = [*result.findings, *check_setup(opts)]
    if "Redis" in result.passed:
        findings += _check_lookups(opts)
    if MARKER not in list_names(opts.get("ext_pillar")):
        findings.append(Finding("not_joined", "advice", "Minions get no pillars from Colonnade: ext_pillar omits it."))
    elif MARKER not in list_names(opts.get("engines")):
        findings.append(Finding("no_engine", "advice", "Minions are not refreshed: engines omits colonnade."))
    return {
        "version": MODULE_VERSION,
        "passed": result.passed,
        "findings": [dataclasses.asdict(finding) for finding in findings],
        "retcode": int(any(finding.level == "problem" for finding in findings)),
    }


def check_request(opts: Opts, minion: str | None = None) -> CheckResult:
    """Without ``minion``, this picks one. Raises ``misconfigured`` if its key isn't accepted."""
    import salt.loader

    result = CheckResult([], [])
    minion = _choose_minion(opts, minion)
    if MARKER not in salt.loader.pillars(opts, {}):
        message = "Salt can't load the external pillar, so it would skip it. Check module_dirs and the master's log."
        result.findings.append(Finding("module_not_loaded", "problem", message))
    try:
        conf = read_options(opts, (), given_options(opts))
        refusals = check_inventory_token(conf)
        result.findings += refusals
        if "inventory_token_file" in conf and not refusals:
            result.passed.append("pillar-api")
        _check_pillar(opts, conf, minion, result)
    except ColonnadeError as error:
        code = "master_token" if error.code == "unauthorized" else "request_failed"
        message = f"No minion gets a pillar: {error}: {error.detail.rstrip('.')}. {_REMEDIES.get(error.code, '')}"
        result.findings.append(
            Finding("redis_password" if error.detail == PASSWORD_REFUSED else code, "problem", message.strip())
        )
    return result


def _check_lookups(opts: Opts) -> list[Finding]:
    # Single files lack the code that reads a tree.
    if importlib.util.find_spec("colonnade_salt.lib.move_secrets") is None:
        return []
    try:
        from colonnade_salt.lib.move_secrets.unknown_names import check_names

        conf = read_options(opts, (), given_options(opts))
        return list(check_names(opts, functools.partial(_try_lookups, conf)))
    except Exception as error:
        reason = error.detail if isinstance(error, ColonnadeError) else describe_unexpected(error)
        return [Finding("undetermined", "advice", f"Could not check the pillar tree's lookups: {reason}.")]


def _try_lookups(conf: Opts, minion: str, names: list[str]) -> ColonnadeError | None:
    try:
        _send_probe({**conf, "probe_secrets": names}, minion, conf["pillarenv"])
    except ColonnadeError as error:
        if error.code not in (*_DEPENDS_ON_INVENTORY, "unknown_secret"):
            raise
        return error
    return None


def _send_probe(conf: Opts, minion: str, pillarenv: str) -> None:
    request = {**conf, "budget_ms": _BUDGET_MS, "register": False, "event": "master_compare_pillar_data"}
    ask(import_redis(), request, minion, pillarenv, time.monotonic() + _BUDGET_MS / 1000)


def _choose_minion(opts: Opts, requested: str | None) -> str:
    accepted: list[str] = []
    with contextlib.suppress(ColonnadeError):
        accepted = AcceptedKeys(opts).ids
    if requested is None:
        seen = (minion for minion in accepted if read_cached_grains(opts, minion))
        return next(itertools.chain(seen, accepted), _STAND_IN_MINION)
    if requested not in accepted:
        raise misconfigured(f"{requested!r} is not an accepted minion: salt-key lists them")
    return requested


def _check_pillar(opts: Opts, conf: Opts, minion: str, result: CheckResult) -> None:
    bridge = ["Redis", "sealed bridge" if seal_of(conf) else "plain bridge"]
    is_new = minion == _STAND_IN_MINION or _awaits_first_inventory(opts, conf, minion)
    try:
        _send_probe(conf, minion, environments(opts.get("pillarenv"), conf["pillarenv"]))
    except ColonnadeError as error:
        if error.code not in _OF_ONE_MINION:
            raise
        result.passed += bridge
        reason = f"{error}: {error.detail}"
        if is_new and error.code in _DEPENDS_ON_INVENTORY:
            message = f"{minion} gets no pillar yet, which may change once its grains are sent: {reason}"
            result.findings.append(Finding("minion_untested", "warning", message))
        else:
            result.findings.append(Finding("minion_refused", "problem", f"{minion} gets no pillar: {reason}"))
    else:
        result.passed += [*bridge, "a new minion's pillar" if minion == _STAND_IN_MINION else f"{minion}'s pillar"]


def _awaits_first_inventory(opts: Opts, conf: Opts, minion: str) -> bool:
    if "inventory_token_file" not in conf:
        return False
    minion_opts = {"cachedir": opts["cachedir"], "grains": read_cached_grains(opts, minion)}
    return Inventory(minion_opts, conf, minion, "colonnade-inventories").note.read() is None
'''


# === lib/retries.py ===================================================================================================
_COPIES["colonnade_salt.lib.retries"] = r'''
"""Gets a pillar to the minions whose request failed, or whose refresh was held or lost."""

import dataclasses
import logging
import random
import time
from collections.abc import Iterable
from typing import Any

from colonnade_salt.lib.bridge import STALE_INVENTORY
from colonnade_salt.lib.lookup_notes import LookupNote
from colonnade_salt.lib.marks import HELD, Mark, Marks
from colonnade_salt.lib.pillar import may_register
from colonnade_salt.lib.pillar_cache import clear_cached_pillars
from colonnade_salt.lib.probe import DATA_CODES, RunJob, probe_bridge, probe_minions

log = logging.getLogger(__name__)

FIRST_PAUSE_S, LAST_PAUSE_S = 10, 3600
SAMPLE_EVERY_S = 60
# Read the marks again after this many batches, so that new failures don't wait for minions that are offline.
BATCHES_PER_TURN = 5
_BEHIND = "behind"
# When one minion recovers from these, that says nothing about the others.
_OF_ONE_MINION = frozenset(["bad_request", "forbidden", "inventory_refused", "too_large", "unknown_minion"])
_DEPENDING_ON_GRAINS = _OF_ONE_MINION | DATA_CODES | {"inventory_token", "inventory_unavailable", STALE_INVENTORY}


@dataclasses.dataclass
class _Attempt:
    mark: Mark
    at: float
    pause_s: float


class Retries:
    """Only the marks are stored, so every minion is tried again at once after a restart."""

    def __init__(self, opts: dict[str, Any], run_job: RunJob, batch: int, splay_s: float) -> None:
        self._opts, self._run_job, self._batch, self._splay_s = opts, run_job, batch, splay_s
        self._marks = Marks(opts["cachedir"])
        self._hold_marks = Marks(opts["cachedir"], HELD)
        self._holds: dict[str, Mark] = {}
        self._behind: set[str] = set()
        self._attempts: dict[tuple[str, str], _Attempt] = {}
        self._sampled_at = time.monotonic()

    def add_behind(self, minions: Iterable[str]) -> None:
        """Queue minions that missed a refresh. Another thread may call this."""
        self._behind.update(minions)

    def turn(self) -> None:
        """Retry the minions that are due."""
        now = time.monotonic()
        self._attempts = {key: last for key, last in self._attempts.items() if now - last.at < 2 * LAST_PAUSE_S}
        marks = self._read_marks()
        due = sorted(filter(self._is_due, marks), key=self._pause_of)[: BATCHES_PER_TURN * self._batch]
        samples = self._take_samples(marks)
        chosen = samples + due + self._take_behind({mark.minion for mark in marks})
        for begin in range(0, len(chosen), self._batch):
            if begin > 0:
                time.sleep(random.uniform(0, self._splay_s))
            ended = {mark.cause for mark in self._retry(chosen[begin : begin + self._batch]) if mark in samples}
            self._end_pauses(ended)

    def _read_marks(self) -> list[Mark]:
        """Return each minion's failure, or else its held refresh."""
        holds = self._read_accepted(self._hold_marks)
        # A new change may be the fix, so it doesn't wait for the minion's pause.
        changed = {minion for minion, hold in holds.items() if hold != self._holds.get(minion)}
        self._attempts = {key: last for key, last in self._attempts.items() if last.mark.minion not in changed}
        self._holds = holds
        return list((holds | self._read_accepted(self._marks)).values())

    def _read_accepted(self, marks: Marks) -> dict[str, Mark]:
        kept = {}
        for mark in marks.read_all():
            if may_register(self._opts, mark.minion):
                kept[mark.minion] = mark
            else:
                marks.remove(mark)
        return kept

    def _take_samples(self, marks: list[Mark]) -> list[Mark]:
        """Choose one waiting minion for each cause, so that the end of a long outage is noticed within a minute."""
        if time.monotonic() - self._sampled_at < SAMPLE_EVERY_S:
            return []
        self._sampled_at = time.monotonic()
        waiting = [mark for mark in marks if mark.cause not in _OF_ONE_MINION and not self._is_due(mark)]
        # A minion whose mark hasn't changed since it was probed is offline. A hold is probed without it.
        online = [mark for mark in waiting if mark.cause == HELD or mark != self._attempts[_key(mark)].mark]
        online.sort(key=lambda mark: self._attempts[_key(mark)].at, reverse=True)
        return list({mark.cause: mark for mark in online}.values())

    def _take_behind(self, marked: set[str]) -> list[Mark]:
        taken: list[Mark] = []
        while self._behind and len(taken) < self._batch:
            mark = Mark(self._behind.pop(), 0, _BEHIND)
            if mark.minion not in marked and self._is_due(mark) and may_register(self._opts, mark.minion):
                taken.append(mark)
        return taken

    def _retry(self, marks: list[Mark]) -> list[Mark]:
        """Return the marks of the minions that were refreshed."""
        ready = self._probe(marks)
        for mark in marks:
            pause_s = min(max(2 * self._pause_of(mark), FIRST_PAUSE_S), LAST_PAUSE_S)
            self._attempts[_key(mark)] = _Attempt(mark, time.monotonic(), pause_s)
        if not ready:
            return []
        results = self._run_job([mark.minion for mark in ready], "saltutil.refresh_pillar")
        # Like any other refresh, a held one is not repeated for a minion that is offline.
        refreshed = [mark for mark in ready if mark.cause == HELD or results.get(mark.minion) is True]
        for mark in refreshed:
            if mark.minion in self._holds:
                self._hold_marks.remove(self._holds[mark.minion])
            # Keep backing off from a minion that stays behind despite a refresh.
            if mark.cause not in (_BEHIND, HELD):
                self._marks.remove(mark)
                self._attempts[_key(mark)].pause_s = FIRST_PAUSE_S
        log.info("Colonnade: refreshed %d minion(s) that had missed a pillar", len(refreshed))
        return refreshed

    def _probe(self, marks: list[Mark]) -> list[Mark]:
        """Return the marks of the minions that can be refreshed."""
        codes = probe_bridge(self._opts, [mark.minion for mark in marks if mark.cause in (HELD, _BEHIND)])
        # A minion's own environment may avoid a problem in its data. If not, its failed request shows in `health`.
        marks = [mark for mark in marks if mark.minion not in codes or codes[mark.minion] in DATA_CODES]
        served = {mark.minion for mark in marks if mark.cause == HELD and mark.minion not in codes}
        doubted = [mark for mark in marks if mark.minion not in served]
        clear_cached_pillars(self._opts, [mark.minion for mark in marks])
        if not doubted:
            return marks
        compiled, in_blackout = probe_minions(self._run_job, self._reload_grains(doubted))
        # An inventory that can't be sent leaves a new mark but no error. Then only a change is worth a refresh.
        compiled -= {mark.minion for mark in doubted if mark.minion not in self._holds and not self._is_latest(mark)}
        # The grains of a minion in blackout can't be tested, so only a change is worth the risk of ending it.
        in_blackout -= {mark.minion for mark in doubted if mark.cause in _DEPENDING_ON_GRAINS}.difference(self._holds)
        candidates = {*served, *compiled, *in_blackout}
        # An outage may have begun while Salt waited for the minions.
        codes = probe_bridge(self._opts, sorted(candidates))
        candidates -= {minion for minion, code in codes.items() if minion not in compiled or code not in DATA_CODES}
        for minion in candidates.intersection(codes):
            # Its tree may no longer use a secret that the probe tested. The refresh notes the names again.
            LookupNote(self._opts["cachedir"], minion).remove()
        return [mark for mark in marks if mark.minion in candidates]

    def _reload_grains(self, marks: list[Mark]) -> list[str]:
        """A refresh reloads the grains, so a probe with the old ones proves nothing. Return the minions to probe."""
        reloading = [mark.minion for mark in marks if mark.cause in _DEPENDING_ON_GRAINS]
        results = self._run_job(reloading, "saltutil.refresh_modules") if reloading else {}
        return [mark.minion for mark in marks if mark.cause not in _DEPENDING_ON_GRAINS or mark.minion in results]

    def _end_pauses(self, causes: set[str]) -> None:
        if causes:
            self._attempts = {key: last for key, last in self._attempts.items() if last.mark.cause not in causes}

    def _is_latest(self, mark: Mark) -> bool:
        return self._marks.read(mark.minion) in (mark, None)

    def _is_due(self, mark: Mark) -> bool:
        last = self._attempts.get(_key(mark))
        return last is None or time.monotonic() - last.at >= last.pause_s

    def _pause_of(self, mark: Mark) -> float:
        last = self._attempts.get(_key(mark))
        return last.pause_s if last else 0


def _key(mark: Mark) -> tuple[str, str]:
    return mark.minion, mark.cause
'''


# === lib/seal.py ======================================================================================================
_COPIES["colonnade_salt.lib.seal"] = r'''
"""
Encrypts requests and decrypts replies on the bridge. The mergers' side is ``packages/contracts/src/bridge/seal.ts``.

    header  = 0x02, key id (8), enc (32), nonce (12)
    request = header, ciphertext, tag (16)
    reply   = 0x02, nonce (12), ciphertext, tag (16)

This module is imported only if ``bridge_key`` is set, because Salt can be installed without ``cryptography``.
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

# The RFC 9180 identifiers for DHKEM(X25519, HKDF-SHA256), HKDF-SHA256 and export-only mode.
_KEM = b"KEM\x00\x20"
_SUITE = b"HPKE\x00\x20\x00\x01\xff\xff"
_BASE_MODE = b"\x00"


def seal_for(master, bridge_key):
    """Return this process's seal for the current hour. Raises ``misconfigured`` if the key is invalid."""
    return _seal_of_period(master, bridge_key, time.monotonic() // CONTEXT_LIFE_S)


@functools.lru_cache(maxsize=16)
def _seal_of_period(master, bridge_key, _period):
    try:
        return Seal(master, base64.b64decode(bridge_key))
    except ValueError:
        raise misconfigured('option bridge_key is not a public key; "colonnade bridge-key FILE" prints it') from None


class Seal:
    """The request and reply keys shared with the mergers. Nonces are random, so forks and threads can share a seal."""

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
        """Decrypt a reply. Returns None unless a merger sealed it for this exact request and it is unaltered."""
        start = 1 + NONCE_BYTES
        if reply[:1] != SEALED or len(reply) < start + TAG_BYTES:
            return None
        try:
            return self._reply.decrypt(reply[1:start], reply[start:], request[:HEADER_BYTES])
        except InvalidTag:
            return None


def set_up_sender(public_key, info, ephemeral):
    """
    Implement ``SetupBaseS`` from RFC 9180. Returns ``enc`` and a function that exports the key for a label.

    The versions of ``cryptography`` that ship with Salt have the primitives, but no HPKE that can export keys.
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
'''


# === lib/setup_checks.py ==============================================================================================
_COPIES["colonnade_salt.lib.setup_checks"] = r'''
"""Looks for mistakes in how this host is set up. The checks write nothing, and never quote an option's value."""

import contextlib
import dataclasses
import importlib.util
import json
import os
import pathlib
import re
import sys
from collections.abc import Iterator
from typing import Any, Literal

from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.config_files import ConfigFiles, list_names
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.keys import AcceptedKeys
from colonnade_salt.lib.options import MARKER, given_options, read_secret

MODULE_VERSION = "0.8.0"
# The installer's record of what it did, relative to Salt's configuration folder.
RECEIPT_FILE = "colonnade/installed.json"

Opts = dict[str, Any]
# Only problems and warnings belong in `health`. Advice concerns a choice, or something that couldn't be determined.
Level = Literal["problem", "warning", "advice"]


@dataclasses.dataclass(frozen=True)
class Finding:
    """``code`` never changes between releases. ``message`` says what is wrong, where, and what to do."""

    code: str
    level: Level
    message: str


def check_setup(opts: Opts) -> list[Finding]:
    """Run the checks that need no connection to Colonnade. One that fails becomes the advice ``undetermined``."""
    checks = {
        "the configuration files": _check_config_files,
        "the module's files": _check_module_files,
        "the guard": _check_guard,
        "Salt's caches": _check_caches,
        "inventory_grains": _check_inventory_grains,
    }
    findings: list[Finding] = []
    for subject, check in checks.items():
        try:
            findings.extend(check(opts))
        except Exception as error:
            reason = error.detail if isinstance(error, ColonnadeError) else describe_unexpected(error)
            findings.append(_build_undetermined(subject, reason))
    return findings


def check_inventory_token(options: Opts) -> list[Finding]:
    """Ask pillar-api whether it accepts the token. Sending an inventory instead would run hooks."""
    if "inventory_token_file" not in options:
        return []
    consequence = "New and changed minions get no pillar"
    try:
        call_api(options, read_secret(options, "inventory_token"), "GET", "/whoami")
    except ColonnadeError as error:
        return [Finding("inventory_token", "problem", f"{consequence}: {error.detail}")]
    except ApiError as error:
        if error.problem.get("reason") == "only_inventories":
            return []
        if error.status not in (401, 403):
            return [Finding("inventory_unavailable", "problem", f"{consequence}: {error}")]
        cause = "pillar-api refuses the token in inventory_token_file"
        remedy = f'Run a new installer, or use "colonnade token create NAME --inventories-of {options.get("master")}".'
        return [Finding("inventory_token", "problem", f"{consequence}: {cause}. {remedy}")]
    return []


def find_guarded_top_file(opts: Opts) -> pathlib.Path | None:
    """Find a top file that lists the guard. For gitfs, this sees the copy that was last served."""
    name = str(opts.get("state_top") or "top.sls").removeprefix("salt://")
    roots = [root for folders in opts["file_roots"].values() for root in folders]
    for root in [*roots, *pathlib.Path(opts["cachedir"]).glob("gitfs/refs/*")]:
        file = pathlib.Path(root, name)
        if file.is_file() and re.search(rb"(?m)^[^#\n]*\bcolonnade\.guard\b", file.read_bytes()):
            return file
    return None


def has_only_local_top_files(opts: Opts) -> bool:
    return not opts.get("master_tops") and set(opts["fileserver_backend"]) <= {"roots", "minionfs", "minion"}


def list_module_copies(opts: Opts) -> list[pathlib.Path]:
    """List the copies of the external pillar in the order in which Salt prefers them."""
    folders = [pathlib.Path(root, kind) for root in opts.get("module_dirs") or [] for kind in ("_pillar", "pillar")]
    folders = [*reversed(folders), *map(pathlib.Path, opts.get("pillar_dirs") or [])]
    folders.append(pathlib.Path(opts["extension_modules"], "pillar"))
    packages = [root for root in sys.path if any(pathlib.Path(root).glob("colonnade_salt-*.dist-info"))]
    folders += [pathlib.Path(root, "colonnade_salt", "pillar") for root in packages]
    return list(dict.fromkeys(file for folder in folders if os.path.isfile(file := folder / "colonnade.py")))


def find_change_since_start(opts: Opts, config: ConfigFiles) -> pathlib.Path | None:
    """Find a module, configuration file or folder that is newer than the running master."""
    if not os.path.exists(opts["pidfile"]):
        return None
    started_at, main = os.path.getmtime(opts["pidfile"]), pathlib.Path(opts["conf_file"])
    files = [pathlib.Path(file) for file in config.files]
    # Only its folder shows that a file was deleted. The main file's folder also changes for unrelated reasons.
    folders = {main.with_name("master.d"), *(file.parent for file in files)} - {main.parent}
    paths = [*list_module_copies(opts)[:1], *files, *sorted(folders)]
    return next((path for path in paths if path.exists() and path.stat().st_mtime > started_at), None)


def read_cached_grains(opts: Opts, minion: str) -> Opts | None:
    import salt.utils.minions

    return salt.utils.minions.get_minion_data(minion, opts)[1] or None


def _check_config_files(opts: Opts) -> Iterator[Finding]:
    config = ConfigFiles(opts["conf_file"])
    for shadowed in config.list_shadowed():
        names = [*shadowed.names, *list_names(config.settings[shadowed.setting])]
        level: Level = "problem" if shadowed.setting == "ext_pillar" else "warning"
        involves_us = any(MARKER in os.path.basename(name.rstrip("/")) for name in names)
        yield Finding("shadowed_setting", level if involves_us else "advice", shadowed.describe())
    for setting in _list_reverted_settings(opts, config):
        remedy = "Run the installer again, with --no-config if Salt manages these files."
        message = f"The master's configuration no longer lists Colonnade under {setting}. {remedy}"
        yield Finding("reverted_setting", "warning", message)
    yield from _check_restart(opts, config)


def _list_reverted_settings(opts: Opts, config: ConfigFiles) -> Iterator[str]:
    """List the settings that have lost an entry that the running master has, or that the installer added."""
    folders = [name for name in list_names(opts.get("module_dirs")) if os.path.isfile(f"{name}/pillar/colonnade.py")]
    expected = {
        "module_dirs": folders,
        "ext_pillar": [MARKER] if _was_joined(opts) or MARKER in list_names(opts.get("ext_pillar")) else [],
        "engines": [MARKER] if MARKER in list_names(opts.get("engines")) else [],
    }
    for setting, names in expected.items():
        if names and set(names).isdisjoint(list_names([file.get(setting) for file in config.files.values()])):
            yield setting


def _was_joined(opts: Opts) -> bool:
    with contextlib.suppress(FileNotFoundError):
        receipt = json.loads(pathlib.Path(opts["conf_file"]).parent.joinpath(RECEIPT_FILE).read_bytes())
        return bool(receipt["joined"])
    return False


def _check_restart(opts: Opts, config: ConfigFiles) -> Iterator[Finding]:
    if MARKER not in list_names(config.settings.get("ext_pillar")) or not os.path.exists(opts["pidfile"]):
        return
    started_at = os.path.getmtime(opts["pidfile"])
    stored = given_options(config.settings)
    # Salt has already replaced the sdb:// references in its own copy.
    if "sdb://" not in repr(stored) and stored != given_options(opts):
        yield Finding("restart_pending", "warning", "Colonnade's options have changed. Restart salt-master.")
    elif any(os.path.getmtime(file) > started_at for file in list_module_copies(opts)[:1]):
        yield Finding("restart_pending", "warning", "Colonnade's module has changed. Restart salt-master.")
    elif opts.get("__cli") == "salt-run":
        # A runner reads the files itself, so it can't know which options the daemon has.
        if path := find_change_since_start(opts, config):
            yield Finding("restart_pending", "warning", f"{path} has changed. Restart salt-master.")
    elif missing := set(list_names(config.settings["ext_pillar"])).difference(list_names(opts.get("ext_pillar"))):
        message = f"The running master lacks {', '.join(sorted(missing))} under ext_pillar. Restart salt-master."
        yield Finding("restart_pending", "warning", message)


def _check_module_files(opts: Opts) -> Iterator[Finding]:
    copies = list_module_copies(opts)
    if copies[1:]:
        message = f"Salt loads {copies[0]}, so remove the other copies: {', '.join(map(str, copies[1:]))}"
        differ = len({file.read_bytes() for file in copies}) > 1
        yield Finding("duplicate_module", "warning" if differ else "advice", message)
    if copies and _is_recompiled_each_time(copies[0]):
        command = f"{sys.executable} -m compileall -q {copies[0].parents[1]}"
        yield Finding("stale_bytecode", "advice", f"Pillars are slower until you run this as root: {command}")


def _is_recompiled_each_time(source: pathlib.Path) -> bool:
    bytecode = pathlib.Path(importlib.util.cache_from_source(str(source)))
    if os.access(bytecode.parent if bytecode.parent.exists() else source.parent, os.W_OK):
        return False
    # Bytes 8 to 11 hold the time at which the compiled source was modified.
    return not bytecode.exists() or int.from_bytes(bytecode.read_bytes()[8:12], "little") != int(source.stat().st_mtime)


def _check_guard(opts: Opts) -> Iterator[Finding]:
    # During a trial, the guard would stop every run.
    if MARKER not in list_names(opts.get("ext_pillar")) or find_guarded_top_file(opts):
        return
    remedy = "Copy the module's file_roots/colonnade folder into your states, and list colonnade.guard in top.sls."
    if has_only_local_top_files(opts):
        yield Finding("no_guard", "advice", f"If Salt can't load the module, states run without its data. {remedy}")
    else:
        yield _build_undetermined("the guard", "the top file may not be on this host. It should list colonnade.guard")


def _check_caches(opts: Opts) -> Iterator[Finding]:
    for setting in ("minion_data_cache", "pillar_cache"):
        if opts.get(setting) and not given_options(opts).get(f"allow_{setting}"):
            remedy = f"Turn it off, or accept that with Colonnade's option allow_{setting}: True."
            yield Finding(setting, "advice", f"Salt's {setting} keeps decrypted pillars on disk. {remedy}")


def _check_inventory_grains(opts: Opts) -> Iterator[Finding]:
    missing = set(given_options(opts).get("inventory_grains") or ())
    if not missing:
        return
    has_grains = False
    for minion in AcceptedKeys(opts).ids:
        if grains := read_cached_grains(opts, minion):
            has_grains = True
            missing.difference_update(grains)
        if not missing:
            return
    if has_grains:
        message = f"No minion has these inventory_grains: {', '.join(sorted(missing))}. Check their spelling."
        yield Finding("unknown_grain", "warning", message)
    else:
        yield _build_undetermined("inventory_grains", "Salt has no cached grains")


def _build_undetermined(subject: str, reason: str) -> Finding:
    return Finding("undetermined", "advice", f"Could not check {subject}: {reason}.")
'''


# === lib/task_tokens.py ===============================================================================================
_COPIES["colonnade_salt.lib.task_tokens"] = r'''
"""Tracks which task tokens each minion should hold and which minions still need an update. Times are in seconds."""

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
    """An in-memory cache of the tokens of active tasks. ``api(method, route, body, query)`` calls pillar-api."""

    def __init__(self, api, renew_s):
        self._api = api
        self._renew_s = renew_s
        self._tokens = {}

    def by_minion(self, now):
        """Return ``{minion: {task: token}}``. Raises ApiError if the tasks can't be listed."""
        tasks = list(self._list())
        self._tokens = {task["id"]: self._renew(task["id"], now) for task in tasks}
        wanted = {}
        for task in tasks:
            token = self._tokens[task["id"]]
            for minion in task["minions"]:
                # None tells the minion to keep its existing file.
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
            log.error("Colonnade: cannot renew the token of task %s: %s", task, error.problem.get("detail") or error)
            return token


def version_of(tokens):
    """Return an identifier for a minion's set of tokens that doesn't reveal them."""
    return hashlib.sha256(json.dumps(tokens, sort_keys=True).encode()).hexdigest() if tokens else NOTHING


class Holders:
    """The minions that may hold tokens. Their ids are saved to a file, so tokens are removed even after a restart."""

    def __init__(self, file):
        self._file = file
        try:
            self._saved = set(json.loads(file.read_text()))
        except (OSError, ValueError):
            self._saved = set()
        # The version that each minion has confirmed, or None.
        self._held = dict.fromkeys(self._saved)
        self._sent = {}

    def take_due(self, wanted, now):
        """Return the minions to update now. One that doesn't confirm is due again after a minute. Raises OSError."""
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
        """Record the version that the minion reports it holds."""
        self._held[minion] = version
        if version == NOTHING:
            del self._held[minion]

    def doubt(self, minion):
        """Mark a minion that has just started for an update, since it may have lost its files or missed a job."""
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
'''
