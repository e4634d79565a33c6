"""Finds the values that contain another secret, such as a URL with a password, so that they follow its rotation."""

import collections
import itertools
import operator
import re
from collections.abc import Iterator

from ..export.known_secrets import is_ordinary
from ..export.secret_guess import looks_random, looks_secret, names_secret
from .occurrence import Copy, Occurrence, encode_for_url

# Shorter strings turn up by chance.
_SHORTEST = 8
_BEFORE_URL_PASSWORD = re.compile(r"://[^/\s:]*:\Z")
_URL_PASSWORD = re.compile(r"://[^/\s:]*:([^/\s@]+)@")
_BEFORE_QUERY_VALUE = re.compile(r"://[^\s?]*\?(\S*&)?[\w.-]+=\Z")
_AFTER_PASSWORD_KEY = re.compile(r"""(pass(word|wd)?|pwd|secret|token)["']? ?[=: ] ?["']?\Z""", re.I)
_PLACEHOLDER = "${secret}"


class CopyIndex:
    def __init__(self) -> None:
        # The occurrences of each text, by the text's first characters.
        self._by_start: dict[str, dict[str, list[Occurrence]]] = {}

    def add(self, secret: Occurrence) -> None:
        if secret.is_stored and isinstance(secret.value, str) and len(secret.value) >= _SHORTEST:
            for form in {secret.value, encode_for_url(secret.value)}:
                self._by_start.setdefault(form[:_SHORTEST], {}).setdefault(form, []).append(secret)

    def find(self, text: str) -> Iterator[tuple[int, int, list[Occurrence]]]:
        """Yield the span of each copy in a longer text, with the secrets that have this value."""
        position = 0
        while position <= len(text) - _SHORTEST:
            end = position + 1
            if forms := self._by_start.get(text[position : position + _SHORTEST]):
                matches = (form for form in forms if form != text and _is_copy_at(text, position, form))
                if form := max(matches, key=len, default=""):
                    end = position + len(form)
                    yield position, end, forms[form]
            position = end


def link_copies(secrets: list[Occurrence]) -> dict[Occurrence, str]:
    """Set the ``parts`` of each value that can be built from others. Return those that must stay, with the reason."""
    texts = [secret for secret in secrets if isinstance(secret.value, str)]
    by_env: dict[str, CopyIndex] = collections.defaultdict(CopyIndex)
    for secret in secrets:
        secret.parts = ()
    by_parent: dict[object, Occurrence] = {}
    # A value can only contain shorter ones, and only those that are stored have a lookup.
    for secret in sorted(texts, key=lambda secret: len(secret.value)):
        secret.parts = _split(secret, by_env[secret.file.env])
        parent = secret.file, secret.scalar.keys[:-1]
        if secret.is_stored and (url := _URL_PASSWORD.search(secret.value)):
            # Beside the URL, even a short password is no coincidence.
            if source := by_parent.get((parent, url[1])):
                secret.parts = (secret.value[: url.start(1)], Copy(source, True), secret.value[url.end(1) :])
        if len(secret.value) < _SHORTEST and names_secret(secret.scalar.keys[-1]):
            by_parent.setdefault((parent, encode_for_url(secret.value)), secret)
        for env in secret.file.envs:
            by_env[env].add(secret)
    reasons = dict(_find_uneven_lines(texts))
    for secret in texts:
        if secret.parts and (problem := _find_problem(secret)):
            reasons[secret] = f"the value contains the secret at {secret.sources[0].location}, {problem}"
    return reasons


def describe_stranded(location: str) -> str:
    return f"a rotation wouldn't reach the copy that stays at {location}: fix that first"


def needs_url_encoding(before: str, after: str) -> bool:
    return _is_url_password(before, after) or bool(_BEFORE_QUERY_VALUE.search(before))


def _is_url_password(before: str, after: str) -> bool:
    return after.startswith("@") and bool(_BEFORE_URL_PASSWORD.search(before))


def is_password_at(text: str, start: int, end: int) -> bool:
    before, after = text[:start], text[end:]
    return _is_url_password(before, after) or bool(_AFTER_PASSWORD_KEY.search(before) and not after[:1].isalnum())


def _split(secret: Occurrence, index: CopyIndex) -> tuple[str | Copy, ...]:
    text, position = secret.value, 0
    parts: list[str | Copy] = []
    for start, end, sources in index.find(text):
        source = max(sources, key=lambda source: _rate_closeness(secret, source))
        is_encoded = needs_url_encoding(text[:start], text[end:]) or text[start:end] != source.value
        parts += [text[position:start], Copy(source, is_encoded)]
        position = end
    return tuple(part for part in (*parts, text[position:]) if part) if parts else ()


def _is_copy_at(text: str, position: int, form: str) -> bool:
    """A password that merely extends another, as ``Winter2024b`` does, is a secret of its own."""
    if not text.startswith(form, position):
        return False
    before, after = text[:position], text[position + len(form) :]
    # The password `postgres` is also a URL's scheme, user and database.
    if is_ordinary(form[0].lower() + form[1:]):
        return is_password_at(text, position, position + len(form))
    if re.fullmatch(r"[\w!.+-]*", (before + after).rstrip("\n")) and not before.startswith("-"):
        return False
    return not (after[:1].isalnum() or (before[-1:].isalnum() and not re.search(r"(^|\s)-\w\Z", before)))


def _rate_closeness(secret: Occurrence, source: Occurrence) -> tuple[bool, int, int]:
    shared_keys = sum(itertools.takewhile(bool, map(operator.eq, secret.scalar.keys, source.scalar.keys)))
    is_same_file = source.file is secret.file
    return is_same_file, shared_keys, -abs(source.scalar.start - secret.scalar.start) * is_same_file


def _find_problem(secret: Occurrence) -> str:
    built = (part if isinstance(part, str) else part.text for part in secret.parts)
    if "".join(built) != secret.value:
        return "but not as a URL must encode it: percent-encode it there, and run this again"
    rest = "".join(part if isinstance(part, str) else _PLACEHOLDER for part in secret.parts)
    if looks_secret([""], rest) or (secret.was_encrypted and looks_random("", rest)):
        return "and maybe another one: give that a key of its own, and run this again"
    return ""


def _find_uneven_lines(secrets: list[Occurrence]) -> Iterator[tuple[Occurrence, str]]:
    """A line that is the same on several branches must stay so, or they no longer merge."""
    by_line: dict[object, list[Occurrence]] = {}
    for secret in secrets:
        by_line.setdefault((secret.file.name, secret.scalar.keys, secret.value), []).append(secret)
    for twins in by_line.values():
        by_env: dict[str, set[object]] = {}
        for twin in twins:
            recipe = tuple(part if isinstance(part, str) else (part.source.name,) for part in twin.parts)
            by_env.setdefault(twin.file.env, set()).add(recipe)
        if len(set(map(frozenset, by_env.values()))) > 1:
            reason = "the value contains another secret only in some environments: update it, and run this again"
            yield from ((twin, reason) for twin in twins)
