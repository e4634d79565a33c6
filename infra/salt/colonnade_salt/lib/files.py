"""Reads the files that options name, and says why one can't be used. The official packages don't run Salt as root."""

import codecs
import os
import pwd
import re
import stat

from colonnade_salt.lib.errors import misconfigured

_LIKE_A_SECRET = re.compile(r"[\w+=-]{24}")


def decode_text(data: bytes) -> str:
    """Decode a user's file as UTF-8, or as UTF-16 if its byte order mark says so. Raises ``UnicodeDecodeError``."""
    text = data.decode("utf-16" if data[:2] in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE) else "utf-8-sig")
    if "\0" in text:
        # UTF-16 without a byte order mark can be valid UTF-8.
        raise UnicodeDecodeError("utf-8", b"", 0, 0, "null character")
    return text


def read_private_file(path: str | os.PathLike, what: str) -> str:
    """Return the first line of a file that only its owner may read. Raises ``misconfigured``, naming it as ``what``."""
    try:
        with open(path, "rb", buffering=0) as file:
            mode = os.fstat(file.fileno()).st_mode
            text = re.split("[\r\n]", decode_text(file.read(16_384)))[0].strip()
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
    if isinstance(error, UnicodeDecodeError):
        return f"{path} is not UTF-8 text: save it as UTF-8"
    advice = ", who needs access to it and to its folders" if isinstance(error, PermissionError) else ""
    return f"{path}: {error.strerror} (Salt runs as the user {_user()}{advice})"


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
