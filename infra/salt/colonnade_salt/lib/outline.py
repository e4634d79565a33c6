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
