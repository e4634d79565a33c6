"""Pillar values as outlines: how Colonnade merges them, what several have in common, and which look like secrets."""

import fnmatch
import json
import re

from ..outline import from_outline, is_marker, read_key

ENCRYPTED = re.compile(r"-----BEGIN PGP MESSAGE-----|NACL\[")
_SECRET_KEY = re.compile(r"pass(w|phrase)|secret|token|private|credential|apikey|(^|[_.-])(key|pass|pwd?|psk)$", re.I)
_SETTING_KEY = re.compile(r"(proxy|fastcgi|uwsgi|scgi|grpc)_pass|server_tokens", re.I)
_PUBLIC_TEXT = re.compile(r"/(etc|home|opt|root|run|srv|usr|var)/[\w./-]+|(ssh|ecdsa)-[\w-]+ AAAA[\w+/=]+( .*)?\n?")
_SECRET_TEXT = re.compile(r"PRIVATE KEY( BLOCK)?-----|://[^/\s:]*:[^/\s@]+@|^\$(\d[a-z]?|y|apr1|argon2\w*)\$")


def text_of(value):
    """JSON with the keys in their order. Raises TypeError or ValueError for what JSON cannot hold."""
    return json.dumps(value, allow_nan=False, separators=(",", ":"))


def matches_any(name, globs):
    """Whether one of the globs matches the name."""
    return any(fnmatch.fnmatchcase(str(name), glob) for glob in globs)


def is_mapping(value):
    """A marker counts as a scalar."""
    return isinstance(value, dict) and not is_marker(value)


def is_plain(value):
    """Whether JSON can hold it without markers and number keys."""
    if isinstance(value, list):
        return all(map(is_plain, value))
    if not is_mapping(value):
        return not is_marker(value)
    return all(isinstance(read_key(key), str) and is_plain(item) for key, item in value.items())


def leaves(value, path):
    """Yield the path and the value of each scalar but null."""
    if is_mapping(value) or isinstance(value, list):
        for step, item in enumerate(value) if isinstance(value, list) else value.items():
            yield from leaves(item, (*path, step))
    elif value is not None:
        yield path, value


def replaced(value, by_path, path):
    """The value with other scalars at some paths."""
    if is_mapping(value):
        return {key: replaced(item, by_path, (*path, key)) for key, item in value.items()}
    if isinstance(value, list):
        return [replaced(item, by_path, (*path, at)) for at, item in enumerate(value)]
    return by_path.get(path, value)


def keys_of(path):
    """The path without its list positions."""
    return tuple(step for step in path if isinstance(step, str))


def field_id(path, scalar):
    """A text by which a scalar is found again after any merge, since only its list positions can change."""
    return text_of([keys_of(path), scalar])


def merge(below, above, strategy):
    """As Colonnade merges with ``whole``, ``deep`` and ``deep_unique``."""
    if strategy != "whole" and is_mapping(below) and is_mapping(above):
        return {**below, **{key: merge(below.get(key), value, strategy) for key, value in above.items()}}
    if strategy == "deep_unique" and isinstance(below, list) and isinstance(above, list):
        unique = {}
        for item in below + above:
            unique.setdefault(json.dumps(item, sort_keys=True), item)
        return list(unique.values())
    return above


def difference(given, wanted):
    """The part of ``wanted`` that ``given`` lacks or has otherwise."""
    if not (is_mapping(given) and is_mapping(wanted)):
        return wanted
    changed = [key for key in wanted if key not in given or text_of(given[key]) != text_of(wanted[key])]
    return {key: difference(given.get(key), wanted[key]) for key in changed}


def common(values, path=()):
    """
    What all values share, and the paths at which they differ.

    A key that all have with different values is null, so that it keeps its position.
    """
    if not all(map(is_mapping, values)):
        return (values[0], []) if len(set(map(repr, values))) == 1 else (None, [path])
    shared, gaps = {}, []
    for key in values[0]:
        if all(key in value for value in values):
            shared[key], inner = common([value[key] for value in values], (*path, key))
            gaps += inner
    return shared, gaps + ([(*path, "*")] if any(len(value) > len(shared) for value in values) else [])


def find_secrets(value, path):
    """Yield the path of each scalar that looks like a secret, with the keys that lead to the telling key or text."""
    for inner, scalar in leaves(value, path):
        if str(scalar).lower() in ("", "none", "true", "false", "yes", "no"):
            continue
        keys = keys_of(inner)
        text = _readable(scalar)
        named = next((at for at, key in enumerate(keys, 1) if _tells_of_secret(key)), None)
        if (named and not _PUBLIC_TEXT.fullmatch(text)) or _SECRET_TEXT.search(text):
            yield inner, keys[:named]


def _tells_of_secret(key):
    return _SECRET_KEY.search(key) and not _SETTING_KEY.fullmatch(key)


def _readable(scalar):
    value = from_outline(scalar)
    return value.decode(errors="replace") if isinstance(value, bytes) else str(value)
