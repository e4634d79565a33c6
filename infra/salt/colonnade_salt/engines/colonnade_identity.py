"""
Engine that maintains this master's identity, a token that is valid for 15 minutes.

The engine enrolls once, using a one-time token from an admin. It saves the identity in a private file (0600), where the
external pillar reads it, and renews it well before it expires. The file also holds the host's long-lived key, which
gets a new token after an outage of any length.

The token's lifetime comes from its own claims (``exp`` minus ``iat``), and its age is measured by this host's time
since boot. No two clocks are compared, so changing a clock doesn't affect renewal. Tokens are never logged; for
pillar-api's errors, only the status and code are.
"""

import base64
import collections
import contextlib
import fcntl
import json
import logging
import os
import pathlib
import runpy
import secrets
import shlex
import stat
import tempfile
import time

runpy.run_path(str(pathlib.Path(__file__).parents[1] / "pillar" / "colonnade.py"))["load_library"]()

from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.files import decode_text, describe_fault, describe_unexpected, is_missing, unreadable
from colonnade_salt.lib.migrations import migrate_identity
from colonnade_salt.lib.options import given_options

log = logging.getLogger(__name__)

# The interval between checks, and after a failure. A token lasts 900 seconds, which leaves time for many retries.
TURN_S = 30
# Renew the token when less than this fraction of its lifetime is left.
RENEW_BELOW = 0.6
# Disk space to reserve before requesting a token. This is more than any token needs.
RESERVED_BYTES = 16_384
OPTIONS = ("identity_file", "enrol_token_file", "api_url", "api_ca", "api_insecure_http")
_HOW_TO_ENROL = "save a one-time token from 'colonnade master enrol' in enrol_token_file"


class IdentityError(Exception):
    """The identity could not be obtained. The message never contains a token. ``code`` is pillar-api's, if any."""

    def __init__(self, text: str, code: str | None = None) -> None:
        super().__init__(text)
        self.code = code


# `wall` is seconds since the epoch, and can be changed. `boot` is seconds since the boot that `boot_id` identifies.
Moment = collections.namedtuple("Moment", "wall boot boot_id")


def read_clock():
    """Return the current time. CLOCK_BOOTTIME keeps counting while the host is suspended."""
    try:
        with open("/proc/sys/kernel/random/boot_id", encoding="ascii") as file:
            boot_id = file.read().strip()
    except OSError:
        boot_id = None
    return Moment(time.time(), time.clock_gettime(time.CLOCK_BOOTTIME), boot_id)


def start():
    """Run forever, as Salt expects of an engine, using the external pillar's options."""
    while True:
        try:
            keep(read_options(__opts__))
        except IdentityError as error:
            log.error("Colonnade: the engine cannot enrol or renew the identity: %s", error)
        except Exception as error:  # The message could quote the request, including its token.
            log.error("Colonnade: the engine cannot enrol or renew the identity: %s", describe_unexpected(error))
        time.sleep(TURN_S)


def read_options(opts):
    """Return the engine's options. The ext_pillar entry overrides the top-level ``colonnade`` setting."""
    options = given_options(opts)
    for name in ("identity_file", "api_url"):
        if not isinstance(options.get(name), str) or not options[name]:
            raise IdentityError(f"option {name} is missing")
    return {name: options[name] for name in OPTIONS if name in options}


def keep(options, clock=read_clock):
    """Enroll if there is no valid identity, or renew it if it is due. Returns the action taken."""
    path = options["identity_file"]
    with _locked(path) as mine:
        if not mine:
            return "another"
        identity = read_identity(path)
        now = clock()
        left = 0 if identity is None else seconds_left(identity, now)
        if left <= 0:
            return _recover(options, identity, now) if identity and identity["key"] else _enrol(options, identity, now)
        # If more than a full lifetime is left, the clock was set back, so renew the token.
        if identity["life"] * RENEW_BELOW < left <= identity["life"]:
            return "fresh"
        try:
            _replace(options, "/identity/renew", identity["token"], identity, now)
        except IdentityError as error:
            # A token can expire unnoticed, because the clocks of a paused virtual machine stop.
            if error.code != "unauthorized" or not identity["key"]:
                raise
            return _recover(options, identity, now)
        return "renewed"


def _replace(options: dict, route: str, credential: str, identity: dict, now: Moment) -> None:
    with _prepared(options["identity_file"]) as file:
        file.commit(_ask(options, route, credential), now, identity["key"])


def _recover(options: dict, lapsed: dict, now: Moment) -> str:
    """Get a token with the host's key. If that fails, a new one-time token can replace the key."""
    try:
        _replace(options, "/identity/token", lapsed["key"], lapsed, now)
    except IdentityError as error:
        if _has_enrol_token(options):
            return _enrol(options, lapsed, now)
        if error.code == "unauthorized":
            raise IdentityError(f"this host's key is no longer valid: {error}: {_HOW_TO_ENROL}") from None
        raise
    return "recovered"


def seconds_left(identity, now):
    """Return the token's remaining lifetime, using the time since boot, or the wall clock after a reboot."""
    if now.boot_id is not None and identity.get("boot_id") == now.boot_id:
        return identity["life"] - (now.boot - identity["received_boot"])
    return identity["expires_at"] - now.wall


def _has_enrol_token(options: dict) -> bool:
    return bool(options.get("enrol_token_file")) and not is_missing(options["enrol_token_file"])


def _enrol(options, expired, now):
    if not _has_enrol_token(options):
        what = "has expired" if expired else "is missing"
        raise IdentityError(f"the identity {what}: {_HOW_TO_ENROL}")
    token_file = options["enrol_token_file"]
    token = _read_private(token_file, "enrol_token_file")
    # Prepare the file first, so that the one-time token isn't spent on an identity that can't be saved.
    secret_file = f"{options['identity_file']}.enrolling"
    with _prepared(options["identity_file"]) as file:
        file.commit(_ask(options, "/identity/enrol", token, {"secret": _kept_secret(secret_file)}), now)
    try:
        os.unlink(secret_file)
        # Remove the spent token so that it isn't mistaken for a valid one.
        os.unlink(token_file)
    except OSError as error:
        why = describe_fault(token_file, error)
        raise IdentityError(f"enrolled, but the used token cannot be deleted: {why}: delete it by hand") from None
    return "enrolled"


def _kept_secret(path):
    """Return a random secret that is saved before it is sent, so enrollment can be retried if the response is lost."""
    if not os.path.exists(path):
        with _prepared(path) as file:
            file.write(secrets.token_hex(32))
    return _read_private(path, "the .enrolling file next to identity_file")


# --- Files -------------------------------------------------------------------------------------------------------


def read_identity(path):
    """Return the saved identity, or None if there is none. Rejects a file that other users can access."""
    if is_missing(path):
        return None
    try:
        found = migrate_identity(json.loads(_read_private(path, "identity_file")))
        times = {name: float(found[name]) for name in ("issued_at", "expires_at", "life", "received_boot")}
        return {"token": str(found["token"]), "key": found["key"], "boot_id": found["boot_id"], **times}
    except (ValueError, KeyError, TypeError):
        raise IdentityError("identity_file does not contain an identity: delete it and enrol again") from None


def _read_private(path, option):
    try:
        fd = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_CLOEXEC)
        with os.fdopen(fd, "rb") as file:
            mode = os.fstat(fd).st_mode
            text = decode_text(file.read(16_384)).strip()
    except (OSError, UnicodeDecodeError) as error:
        raise IdentityError(unreadable(option, path, error)) from None
    if stat.S_IMODE(mode) & 0o077:
        raise IdentityError(f"{option} is accessible to other users: run chmod 0600 {path}")
    return text


class _prepared:
    """
    A private temporary file with space for an identity, created before the identity is requested.

    It is renamed into place once it is complete, so readers never see a partial file.
    """

    def __init__(self, path):
        self._path = path
        self._folder = os.path.dirname(os.path.abspath(path))

    def __enter__(self):
        self._temp = None
        try:
            self._fd, self._temp = tempfile.mkstemp(dir=self._folder, prefix=".identity-")
            self._own()
            os.write(self._fd, b" " * RESERVED_BYTES)
            os.fsync(self._fd)
            mode = stat.S_IMODE(os.fstat(self._fd).st_mode)
        except OSError as error:
            self.__exit__()
            raise _unwritable(self._folder, error) from None
        if mode == 0o600:
            return self
        self.__exit__()
        raise IdentityError("the file system that holds identity_file ignores mode 0600: choose another folder")

    def commit(self, answer, now, key=None):
        """Save the identity. ``now`` must be from before the request, so that the age is never underestimated."""
        content = {**_read_answer(answer), "issued_at": now.wall, "received_boot": now.boot, "boot_id": now.boot_id}
        content["expires_at"] = now.wall + content["life"]
        content["key"] = key or answer.get("key")
        self.write(json.dumps(content))

    def write(self, text):
        """Write the ASCII text and rename the file into place."""
        os.pwrite(self._fd, text.encode("ascii"), 0)
        os.ftruncate(self._fd, len(text))
        os.fsync(self._fd)
        os.replace(self._temp, self._path)
        self._temp = None

    def _own(self):
        if os.geteuid() != 0:
            return
        # Salt's workers may run as the folder's owner.
        owner = os.stat(self._folder)
        os.fchown(self._fd, owner.st_uid, owner.st_gid)

    def __exit__(self, *_):
        if self._temp is not None:
            with contextlib.suppress(OSError):
                os.unlink(self._temp)
        with contextlib.suppress(AttributeError, OSError):
            os.close(self._fd)


def _unwritable(path, error):
    return IdentityError(f"identity_file cannot be written: {describe_fault(path, error)}")


def _read_answer(answer):
    """Return the token and the lifetime that it claims. The services that receive it verify those claims."""
    try:
        token = str(answer["token"])
        payload = token.split(".")[1]
        claims = json.loads(base64.urlsafe_b64decode(payload + "=" * (-len(payload) % 4)))
        life = float(claims["exp"]) - float(claims["iat"])
    except (KeyError, IndexError, TypeError, ValueError):
        raise IdentityError("pillar-api's answer is not an identity: check the option api_url") from None
    if not 0 < life <= 86_400 or len(token) > 8192 or not token.isascii():
        raise IdentityError("pillar-api's answer is not an identity: check the option api_url")
    return {"token": token, "life": life}


class _locked:
    """A nonblocking lock that lets one engine at a time manage a file. Entering returns whether it was acquired."""

    def __init__(self, path):
        self._path = f"{path}.lock"

    def __enter__(self):
        try:
            self._fd = os.open(self._path, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW | os.O_CLOEXEC, 0o600)
        except FileNotFoundError as error:
            command = f"install -d -m 0700 -o {os.geteuid()} {shlex.quote(os.path.dirname(self._path))}"
            raise IdentityError(f"{_unwritable(self._path, error)}: create its folder as root: {command}") from None
        except OSError as error:
            raise _unwritable(self._path, error) from None
        try:
            fcntl.flock(self._fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return True
        except BlockingIOError:
            return False

    def __exit__(self, *_):
        os.close(self._fd)


def _ask(options, route, token, body=None):
    try:
        return call_api(options, token, "POST", route, body)
    except ApiError as error:
        raise IdentityError(str(error), error.code) from None
