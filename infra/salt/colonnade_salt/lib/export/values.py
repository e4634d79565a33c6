"""Pillar values: how Colonnade merges them, what several have in common, and which look like secrets."""

import fnmatch
import json
import re

ENCRYPTED = re.compile(r"-----BEGIN PGP MESSAGE-----|NACL\[")
_SECRET_KEY = re.compile(r"pass(w|phrase)|secret|token|private|credential|apikey|(^|[_.-])(key|pass|pwd?|psk)$", re.I)
_SECRET_TEXT = re.compile(r"PRIVATE KEY( BLOCK)?-----|://[^/\s:]*:[^/\s@]+@|^\$(\d[a-z]?|y|apr1|argon2\w*)\$")


def text_of(value):
    """JSON with the keys in their order. Raises TypeError or ValueError for what JSON cannot hold."""
    return json.dumps(value, allow_nan=False, separators=(",", ":"))


def matches_any(name, globs):
    """Whether one of the globs matches the name."""
    return any(fnmatch.fnmatchcase(str(name), glob) for glob in globs)


def merge(below, above, strategy):
    """As Colonnade merges with ``whole``, ``deep`` and ``deep_unique``."""
    if strategy != "whole" and isinstance(below, dict) and isinstance(above, dict):
        return {**below, **{key: merge(below.get(key), value, strategy) for key, value in above.items()}}
    if strategy == "deep_unique" and isinstance(below, list) and isinstance(above, list):
        unique = {}
        for item in below + above:
            unique.setdefault(json.dumps(item, sort_keys=True), item)
        return list(unique.values())
    return above


def difference(given, wanted):
    """The part of ``wanted`` that ``given`` lacks or has otherwise."""
    if not (isinstance(given, dict) and isinstance(wanted, dict)):
        return wanted
    changed = [key for key in wanted if key not in given or text_of(given[key]) != text_of(wanted[key])]
    return {key: difference(given.get(key), wanted[key]) for key in changed}


def common(values, path=()):
    """
    What all values share, and the paths at which they differ.

    A key that all have with different values is null, so that it keeps its position.
    """
    if not all(isinstance(value, dict) for value in values):
        return (values[0], []) if len(set(map(repr, values))) == 1 else (None, [path])
    shared, gaps = {}, []
    for key in values[0]:
        if all(key in value for value in values):
            shared[key], inner = common([value[key] for value in values], (*path, key))
            gaps += inner
    return shared, gaps + ([(*path, "*")] if any(len(value) > len(shared) for value in values) else [])


def find_secrets(value, path):
    """Yield the paths that look like secrets, by a key or by the text."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield from find_secrets(item, (*path, key))
    elif isinstance(value, list):
        for item in value:
            yield from find_secrets(item, path)
    elif str(value).lower() not in ("", "none", "true", "false", "yes", "no"):
        named = next((at for at, key in enumerate(path, 1) if _SECRET_KEY.search(key)), None)
        if named or _SECRET_TEXT.search(str(value)):
            yield path[:named]
