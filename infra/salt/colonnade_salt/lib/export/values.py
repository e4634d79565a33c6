"""Pillar values as outlines: how Colonnade merges them, and how they differ."""

import fnmatch
import functools
import json
import re
from collections.abc import Iterator

from ..outline import is_marker, read_key

REMOVE = {"!remove": None}
ENCRYPTED = re.compile(r"-----BEGIN PGP MESSAGE-----|NACL\[")


def text_of(value):
    """Serialize to JSON, preserving key order. Raises TypeError or ValueError for unsupported values."""
    return json.dumps(value, allow_nan=False, separators=(",", ":"))


def matches_any(name, globs):
    """Whether one of the globs matches the name."""
    return any(fnmatch.fnmatchcase(str(name), glob) for glob in globs)


def is_mapping(value):
    """Whether the value is a mapping. Markers count as scalars."""
    return isinstance(value, dict) and not is_marker(value)


def is_plain(value):
    """Whether the value is plain JSON, with no markers and only string keys."""
    if isinstance(value, list):
        return all(map(is_plain, value))
    if not is_mapping(value):
        return not is_marker(value)
    return all(isinstance(read_key(key), str) and is_plain(item) for key, item in value.items())


def leaves(value, path):
    """Yield the path and the value of each non-null scalar."""
    if is_mapping(value) or isinstance(value, list):
        for step, item in enumerate(value) if isinstance(value, list) else value.items():
            yield from leaves(item, (*path, step))
    elif value is not None:
        yield path, value


def all_keys(value: object) -> Iterator[str]:
    """Yield the keys of all mappings in the value."""
    if is_mapping(value):
        yield from value
    for item in value.values() if is_mapping(value) else value if isinstance(value, list) else ():
        yield from all_keys(item)


def replaced(value, by_path, path):
    """Return a copy of the value with the scalars at some paths replaced."""
    if is_mapping(value):
        return {key: replaced(item, by_path, (*path, key)) for key, item in value.items()}
    if isinstance(value, list):
        return [replaced(item, by_path, (*path, at)) for at, item in enumerate(value)]
    return by_path.get(path, value)


def without(value: dict, paths: set[tuple], path: tuple = ()) -> dict:
    """Return a copy of a mapping that lacks the keys at these paths."""
    kept = ((key, item) for key, item in value.items() if (*path, key) not in paths)
    return {key: without(item, paths, (*path, key)) if is_mapping(item) else item for key, item in kept}


def keys_of(path):
    """The path without its list positions."""
    return tuple(step for step in path if isinstance(step, str))


def field_id(path, scalar):
    """A string that identifies a scalar after any merge, because only its list positions can change."""
    return text_of([keys_of(path), scalar])


def merge(below, above, strategy):
    """Merge as Colonnade does with ``whole``, ``deep`` and ``deep_unique``."""
    if strategy != "whole" and is_mapping(below) and is_mapping(above):
        merged = {**below, **{key: merge(below.get(key), value, strategy) for key, value in above.items()}}
        return {key: value for key, value in merged.items() if value != REMOVE}
    if strategy == "deep_unique" and isinstance(below, list) and isinstance(above, list):
        unique = {}
        for item in below + above:
            unique.setdefault(json.dumps(item, sort_keys=True), item)
        return list(unique.values())
    return above


def merge_all(values, strategy):
    """The merge of the values in their order, or None if there are none."""
    return functools.reduce(lambda below, above: merge(below, above, strategy), values, None)


def difference(given, wanted, strategy="deep"):
    """Return the part of ``wanted`` that is missing or different in ``given``, ignoring key order."""
    if strategy == "deep_unique" and isinstance(given, list) and isinstance(wanted, list):
        return wanted[len(given) :] if text_of(wanted[: len(given)]) == text_of(given) else wanted
    if strategy == "whole" or not (is_mapping(given) and is_mapping(wanted)):
        return wanted
    changed = [key for key in wanted if key not in given or text_of(given[key]) != text_of(wanted[key])]
    parts = {key: difference(given.get(key), wanted[key], strategy) for key in changed}
    return {key: part for key, part in parts.items() if part != {} or not is_mapping(given.get(key))}


def with_removals(rest: object, given: object, wanted: object) -> object:
    """Add ``!remove`` to a ``difference`` for each key that only ``given`` has."""
    if not (is_mapping(given) and is_mapping(wanted)):
        return rest
    inner = (key for key in given if is_mapping(given[key]) and is_mapping(wanted.get(key)))
    parts = {key: with_removals(rest.get(key, {}), given[key], wanted[key]) for key in inner}
    removals = {key: REMOVE for key in given if key not in wanted}
    return {**rest, **{key: part for key, part in parts.items() if part}, **removals}


def differing(one: object, other: object, path: tuple = ()) -> Iterator[tuple]:
    """Yield the paths at which two values differ, ignoring key order."""
    if is_mapping(one) and is_mapping(other):
        for key in {**one, **other}:
            inner = (*path, key)
            yield from differing(one[key], other[key], inner) if key in one and key in other else [inner]
    elif text_of(one) != text_of(other):
        yield path


def differing_texts(one: str | None, other: str | None) -> list[tuple]:
    """Like ``differing``, for JSON texts. None is a missing value."""
    return [] if one == other else [()] if None in (one, other) else list(differing(json.loads(one), json.loads(other)))


def keys_to_order(given, wanted):
    """Find the fewest placeholder keys that, if merged first, put ``given`` in the order of ``wanted``."""
    if not (is_mapping(given) and is_mapping(wanted)) or given.keys() != wanted.keys():
        return None
    inner, keys = {key: keys_to_order(given[key], wanted[key]) for key in wanted}, list(wanted)
    for count in range(len(keys) + 1):
        first, rest = set(keys[:count]), keys[count:]
        if [key for key in given if key not in first] == rest and not any(inner[key] for key in rest):
            return {key: inner[key] for key in keys[:count]} or None
    return None


def as_removals(placeholders: dict) -> dict:
    """A ``!remove`` holds a key's position just as null does, but disappears if no later collection sets the key."""
    return {key: REMOVE if inner is None else as_removals(inner) for key, inner in placeholders.items()}


def words_in(text: str) -> set[str]:
    return set(re.findall(r"\w+", text))


def host_of(minion):
    """The fact ``colonnade:host``."""
    return minion.partition(".")[0]


def label_of(file: tuple[str, str]) -> str:
    """How reports and ids name an environment's SLS."""
    env, sls = file
    return sls if env == "base" else f"{env}.{sls}"


def slug(text, kept="", longest=28):
    """Convert text to a form that can be used in a collection's id."""
    return re.sub(rf"[^a-z0-9_{kept}]+", "-", text.lower()).strip("-")[:longest]
