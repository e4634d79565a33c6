"""Finds the values that contain another secret, such as a URL with a password, so that they follow its rotation."""

import itertools
import operator
import re
from collections.abc import Iterator

from ..export.known_secrets import is_ordinary
from ..export.secret_guess import looks_random, looks_secret
from .occurrence import Copy, Occurrence, encode_for_url

# Shorter strings turn up by chance.
_SHORTEST = 8
_BEFORE_URL_PASSWORD = re.compile(r"://[^/\s:]*:\Z")
_AFTER_PASSWORD_KEY = re.compile(r"""(pass(word|wd)?|pwd|secret|token)["']? ?[=: ] ?["']?\Z""", re.I)
_PLACEHOLDER = "${secret}"
# The occurrences of each text, by environment and the text's first characters.
_Index = dict[tuple[str, str], dict[str, list[Occurrence]]]


def link_copies(secrets: list[Occurrence]) -> dict[Occurrence, str]:
    """Set the ``parts`` of each value that can be built from others. Return those that must stay, with the reason."""
    texts = [secret for secret in secrets if isinstance(secret.value, str)]
    index: _Index = {}
    for secret in secrets:
        secret.parts = ()
    # A value can only contain shorter ones, and only those that are stored have a lookup.
    for secret in sorted(texts, key=lambda secret: len(secret.value)):
        secret.parts = _split(secret, index)
        if secret.is_stored and len(secret.value) >= _SHORTEST:
            for form in {secret.value, encode_for_url(secret.value)}:
                index.setdefault((secret.file.env, form[:_SHORTEST]), {}).setdefault(form, []).append(secret)
    reasons = dict(_find_uneven_lines(texts))
    for secret in texts:
        if secret.parts and (problem := _find_problem(secret)):
            reasons[secret] = f"the value contains the secret at {secret.sources[0].location}, {problem}"
    return add_relatives(reasons, secrets)


def add_relatives(reasons: dict[Occurrence, str], secrets: list[Occurrence]) -> dict[Occurrence, str]:
    """A secret stays everywhere if it stays anywhere, because that copy wouldn't follow a rotation."""
    holders = {one.name: secret for secret in reasons for one in secret.list_lookups()}
    relatives = {}
    for secret in secrets:
        if holder := next((holders[one.name] for one in secret.list_lookups() if one.name in holders), None):
            relatives[secret] = f"a rotation wouldn't reach the copy that stays at {holder.location}: fix that first"
    return {**relatives, **reasons}


def is_url_password(before: str, after: str) -> bool:
    return after.startswith("@") and bool(_BEFORE_URL_PASSWORD.search(before))


def _split(secret: Occurrence, index: _Index) -> tuple[str | Copy, ...]:
    text, start, position = secret.value, 0, 0
    parts: list[str | Copy] = []
    while position <= len(text) - _SHORTEST:
        forms = index.get((secret.file.env, text[position : position + _SHORTEST]), {})
        matches = (form for form in forms if form != text and _is_copy_at(text, position, form))
        if not (form := max(matches, key=len, default="")):
            position += 1
            continue
        source = max(forms[form], key=lambda source: _rate_closeness(secret, source))
        is_password = is_url_password(text[:position], text[position + len(form) :])
        parts += [text[start:position], Copy(source, is_password or form != source.value)]
        start = position = position + len(form)
    return tuple(part for part in (*parts, text[start:]) if part) if parts else ()


def _is_copy_at(text: str, position: int, form: str) -> bool:
    """A password that merely extends another, as ``Winter2024b`` does, is a secret of its own."""
    if not text.startswith(form, position):
        return False
    before, after = text[:position], text[position + len(form) :]
    # The password `postgres` is also a URL's scheme, user and database.
    if is_ordinary(form[0].lower() + form[1:]):
        return is_url_password(before, after) or bool(_AFTER_PASSWORD_KEY.search(before) and not after[:1].isalnum())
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
