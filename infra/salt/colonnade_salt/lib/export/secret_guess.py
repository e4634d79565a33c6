"""
Guesses from its keys and its text whether a value is a secret.

``packages/contracts/src/pillars/secret-guess.ts`` makes the same guess for pillar-api. Both are tested against
``infra/salt/test/secret-guesses.json``.
"""

import functools
import re
from collections.abc import Iterator, Sequence

from ..outline import from_outline, is_marker

# These four match keys in snake case.
_HOLDS_SECRETS = re.compile(
    r"(passw(or)?d|passphrase|secret|token|credential|psk|(api|priv|private|secret|access|auth|shared)_?key)s?$"
    r"|(^|_|root|bind|admin)pwd?$|(requirepass|masterauth)$"
)
_HINTS_AT_SECRET = re.compile(
    r"passw|passphrase|secret(?!ar)|token(?!iz)|credential|(api|private)_?key|(^|_|db)(key|pass|pepper|private)$"
    r"|(auth|nonce|hash|cookie|session|key)_salt$"
)
_DESCRIBES_SECRET = re.compile(
    r"_(file|path|dir|name|url|uri|endpoint|length|ttl|lifetime|expiry|timeout|days|policy|type|method|algorithm"
    r"|header|authentication|encryption)$"
)
_NEVER_SECRET = re.compile(
    r"(^|_)((proxy|fastcgi|uwsgi|scgi|grpc)_pass|server_tokens"
    r"|(routing|public|pub|sort|partition|shard|foreign|cache|lookup)_key)$"
)
_SWITCH = re.compile(r"|none|true|false|yes|no|on|off", re.I)
_SMALL_NUMBER = re.compile(r"-?[0-9]{1,3}")
_PUBLIC_TEXT = re.compile(
    r"(/(etc|home|opt|root|run|srv|usr|var)|salt:/)/[\w./-]+|(ssh|ecdsa)-[\w-]+ AAAA[\w+/=]+( .*)?\n?"
    r"|https?://[\w./-]+\.(asc|gpg|pub)|[0-9]+(\.[0-9]+){3}(/[0-9]+)?"
    r"|-----BEGIN (CERTIFICATE|(PGP )?PUBLIC KEY( BLOCK)?)-----[\s\S]*",
    re.A,
)
# The place of a secret in Vault or another store. Without a scheme, it needs a usual mount and two more segments,
# or four segments with a folder such as `users`. A very long word may be the secret itself.
_POINTER = re.compile(
    r"(?!.*[A-Za-z0-9]{16})((kv|kv-?v?[12]|secrets?)(/[a-z0-9_.-]+){2,}([#:?]\w+)?"
    r"|(?P<bare>(?=(.*/)?(users|accounts|roles|creds|credentials|passwords|secrets)/)[a-z][\w.-]*(/[a-z][\w.-]*){3,})"
    r"|((ref\+)?vault:(?=.*/)|(sdb|op)://|arn:aws:(secretsmanager|ssm):)[\w./:#?-]+)",
    re.A,
)
# The argument `key` of a mine function such as grains.get.
_GRAIN_NAME = re.compile(r"([a-z]{1,15}|ipv?[46]|ec2)([_:][a-z]{0,15}[0-9]{0,3})*")
# Under `key`, these say which field to look at.
_FIELD_NAME = re.compile(r"name|id|uid|user(name)?|email|host(name)?|label|title|type")
_JOB_SETTING = re.compile(
    r"function|name|seconds|minutes|hours|days|when|cron|once(_fmt)?|after|until|range|splay|offset|maxrunning|returner"
)
_SECRET_TEXT = re.compile(r"PRIVATE KEY( BLOCK)?-----|AGE-SECRET-KEY-1|^\$([0-9][a-z]?|y|apr1|argon2\w*)\$", re.A)
# The tokens of GitHub, GitLab, Slack and Stripe.
_PREFIXED_TOKEN = re.compile(
    r"\b(gh[pousr]_[A-Za-z0-9]{20}|github_pat_[0-9]\w{20}|glpat-[\w-]{20}"
    r"|xox[abprs]-[0-9]+-[\w-]{10}|[rs]k_live_[A-Za-z0-9]{20})",
    re.A,
)
_EMBEDDED = re.compile(
    r"://(?:\{[^{}/\s]*\}|[^/\s:{])*:([^/\s@]+)@|://([0-9a-f]{16,})@"
    r"""|(?:password|passwd|pwd|secret|token|api_?key) ?= ?["']?([^\s"'$%{<=/;&][^\s"';&]*)"""
    r"""|(?:^|\n)(?:requirepass|masterauth) +["']?([^\s"'$%{<][^\s"']*)"""
    r"""|authorization["']?: ?["']?(?:bearer|basic|token) (?=[\w.~+/-]{0,20}[0-9=]|[\w.~+/-]{20})([\w.~+/=-]{8,})""",
    re.I,
)
# Text that another program replaces with the secret. Forms with a default are left out, because they contain one.
_PLACEHOLDER = re.compile(
    r"[$%#]\{[\w.]+(?::-|:?\?[^{}]*|:[A-Z_]+)?\}|\$\([\w.]+\)|%\(\w+\)s|%s|\{\d?\}"
    r"""|\$?\{\{[^{}'"]+\}\}|<%=[^%'"]+%>|\*{3,}""",
    re.A,
)
_NAME = (
    r"(?:[A-Z_]+\d?|[A-Z][A-Z\d]*_[A-Z\d_]+"
    r"|(?:[A-Za-z_. -]*[_. -]|db|api)?(?:[Pp]ass|PASS|pw|[Ss]ecret|[Tt]oken|[Kk]ey)[A-Za-z_. -]*)"
)
# A real password may have these forms too, so they count only inside other text, and with a likely variable name.
_VARIABLE = re.compile(rf"\$(?:env:)?{_NAME}|\{{{_NAME}\}}|<{_NAME}>|\[{_NAME}\]|__{_NAME}__|@{_NAME}@|%{_NAME}%", re.A)
_LONGEST_VARIABLE = 100
_URL_WITH_TOKEN = re.compile(r"https?://\S+/(?=[A-Za-z]*[0-9])[A-Za-z0-9]{12}")
_RANDOM = re.compile(r"(?=.*[0-9])((?=.*[A-Za-z])[A-Za-z0-9+/=]{16,}|(?=.*[a-z])(?=.*[A-Z])[^\s:]{12,})\s*")
_DIGEST_KEY = re.compile(
    r"(^|_)(checksum|commit|digest|fingerprint|rev|revision|source_hash|uuid)s?$|^(md5|sha\d+)(sum)?$"
)
_CLOUD_ID = re.compile(r"[a-z]+-[0-9a-f]{17}")
_LONG_WORD = re.compile(r"[^\s_.,:;/@=&?-]{12,}")
_CHANGE_OF_CLASS = re.compile(r"[a-z](?=[A-Z0-9])|[A-Z](?=[0-9])|[0-9](?=[A-Za-z])")


def looks_secret(keys: Sequence[str], text: str) -> bool:
    """``keys`` lead to the scalar, starting with the pillar's name. ``text`` is the scalar as a string."""
    if _SECRET_TEXT.search(text) or _PREFIXED_TOKEN.search(text) or any(embedded_secrets(text)):
        return True
    if _holds_no_secret(text):
        return False
    words = list(map(_snake_case, keys))
    last = words[-1]
    if _is_public(last, text) or _POINTER.fullmatch(text):
        return False
    if last == "key" and _FIELD_NAME.fullmatch(text):
        return False
    if last.endswith("authorization") and any(embedded_secrets(f"authorization: {text}")):
        return True
    if any("webhook" in word for word in words) and _URL_WITH_TOKEN.match(text):
        return True
    names = (word for at, word in enumerate(words) if not _only_names_job(words, at))
    if any(_HOLDS_SECRETS.search(word) and not _NEVER_SECRET.search(word) for word in names):
        return True
    if last == "key" and "mine_functions" in words and _GRAIN_NAME.fullmatch(text):
        return False
    if _HINTS_AT_SECRET.search(last) and (not _DESCRIBES_SECRET.search(last) or "\n" in text):
        return not _SMALL_NUMBER.fullmatch(text)
    # A weak hint, such as the mapping `private-a` or the key `token_name`, counts only for random-looking text.
    has_hint = last.endswith("salt") or any(_HINTS_AT_SECRET.search(word) or "private" in word for word in words)
    return has_hint and bool(_RANDOM.fullmatch(text))


def is_doubtful_path(keys: Sequence[str], text: str) -> bool:
    """Whether ``looks_secret`` passes the text only for a shape such as ``a/users/b/c``, which a password can have."""
    match = _POINTER.fullmatch(text)
    return bool(match and match["bare"]) and looks_secret(keys, text.replace("/", " "))


def looks_random(key: str, text: str) -> bool:
    """Whether the text may be a generated secret, whatever its key suggests. Only a person can tell."""
    last = _snake_case(key)
    if _is_public(last, text) or _DIGEST_KEY.search(last) or _CLOUD_ID.fullmatch(text):
        return False
    # Random text changes between lowercase, capitals and digits at almost every second character. Names rarely do.
    return any(len(_CHANGE_OF_CLASS.findall(word)) >= max(4, len(word) / 4) for word in _LONG_WORD.findall(text))


def names_secret(key: str) -> bool:
    """Whether the key leaves no doubt, as ``db_password`` does."""
    return bool(_HOLDS_SECRETS.search(_snake_case(key)))


def embedded_secrets(text: str) -> Iterator[str]:
    """Yield the passwords in URLs and connection strings."""
    found = (match[match.lastindex] for match in _EMBEDDED.finditer(text))
    return (one for one in found if not _holds_no_secret(one) and not _is_variable(one))


def readable(scalar: object) -> str:
    """A scalar of an outline as a string."""
    if is_marker(scalar) and "!binary" in scalar:
        return from_outline(scalar).decode(errors="replace")
    return str(next(iter(scalar.values())) if is_marker(scalar) else scalar)


def _is_public(key: str, text: str) -> bool:
    return bool(_PUBLIC_TEXT.fullmatch(text) or _NEVER_SECRET.search(key))


def _only_names_job(words: list[str], at: int) -> bool:
    """A scheduled job such as ``renew_credentials`` may have a secret among its arguments, but not in its settings."""
    is_job = 0 < at < len(words) - 1 and words[at - 1] == "schedule"
    return is_job and (bool(_JOB_SETTING.fullmatch(words[at + 1])) or words[at + 1 :] == ["kwargs", "mods"])


def _holds_no_secret(text: str) -> bool:
    return bool(_SWITCH.fullmatch(text) or _PLACEHOLDER.fullmatch(text))


def _is_variable(text: str) -> bool:
    return len(text) <= _LONGEST_VARIABLE and bool(_VARIABLE.fullmatch(text))


@functools.lru_cache(4096)
def _snake_case(key: str) -> str:
    return re.sub(r"[^a-z0-9]+", "_", re.sub(r"([a-z0-9])([A-Z])", r"\1_\2", key).lower())
