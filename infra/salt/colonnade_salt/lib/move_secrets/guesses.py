"""Guesses which plain values are secrets. A person reviews each guess, so this errs toward asking."""

import re

from ..export.secret_guess import is_doubtful_path, looks_secret
from .scalars import Scalar

# The export encrypts its guesses without asking, so it doesn't know these.
_OFTEN_SECRET = re.compile(
    r"(^|_)(cookie|(ro|rw|snmp)?_?communit(y|ies)(_?string)?|licen[cs]e_?(key|code)|pin|seed|otp|totp|hmac"
    r"|keytab|(?<!ssh_)auth|authorization|bearer|(auth|priv)_?pass|encrypt|passcode|pwhash)$"
)
_NOT_A_VALUE = re.compile(r"none|true|false|yes|no|on|off|[0-9]{1,3}|(/|\w+://)[\w./:-]*|\$\{\w+\}", re.I)
_CREDENTIALS = re.compile(r"\b(Bearer|Basic) +(?=[A-Za-z]*[0-9_=.-]|\w{16})[\w.~+/=-]{8,}|^Bearer +\S+$")
_ITEM_NAME = re.compile(r"""(?:^|[\s{,])["']?(?:name|key)["']?: +["']?([\w.-]+)""")


def may_be_secret(blanked: str, scalar: Scalar, text: str) -> bool:
    """``blanked`` is the scalar's file without its Jinja, and ``text`` is its value."""
    for keys in {scalar.keys, _resolve_pair(blanked, scalar)}:
        if looks_secret(keys, text) or is_doubtful_path(keys, text):
            return True
        if _OFTEN_SECRET.search(re.sub(r"(?<=[a-z])(?=[A-Z])|[.-]", "_", keys[-1]).lower()):
            if not _NOT_A_VALUE.fullmatch(text):
                return True
    return bool(_CREDENTIALS.search(text))


def _resolve_pair(blanked: str, scalar: Scalar) -> tuple[str, ...]:
    """Treat ``{name: DB_PASSWORD, value: …}`` like ``DB_PASSWORD: …``."""
    if scalar.keys[-1] != "value" or scalar.is_jinja_string:
        return scalar.keys
    before, after = blanked[max(0, scalar.start - 300) : scalar.start], blanked[scalar.end : scalar.end + 300]
    # The item starts at a dash or a brace, and ends at the next one.
    item = re.split(r"(?m)^ *- |\{", before)[-1], re.split(r"(?m)^ *- |\}", after)[0]
    names = _ITEM_NAME.findall(item[0])[-1:] or _ITEM_NAME.findall(item[1])[:1]
    return (*scalar.keys[:-1], *names) if names else scalar.keys
