"""Turns the cases of one name into the values that collections can hold."""

import dataclasses
import json
import re
from collections.abc import Iterator

from .dimensions import Dimension
from .facts import grains_used
from .values import difference, is_mapping, merge, text_of

# With more combinations than this, dividing a mapping key by key is worth a different order of its keys.
_MOST_COMBINATIONS = 4


@dataclasses.dataclass
class Share:
    """A value for the members that meet the conditions. Each condition is a pair of a label and a rule."""

    conditions: list
    value: object


@dataclasses.dataclass
class Division:
    """Shares of which a minion gets at most one, or exactly one if the division is total."""

    shares: list[Share]
    is_total: bool


def find_divisions(texts: dict[tuple, str | None], dimensions: list[Dimension], strategy: str) -> list[Division]:
    """Return one division for the whole value, or one for each key. ``texts`` has the JSON, or None, by choices."""
    whole = _division(texts, dimensions, ())
    if strategy == "whole" or sum(len(one.conditions) > 1 for one in whole.shares) <= _MOST_COMBINATIONS:
        return [whole]
    by_key = list(_by_key(texts, dimensions, ()))
    conditions = {repr(share.conditions) for one in by_key for share in one.shares}
    return by_key if len(conditions) < len(whole.shares) else [whole]


def _by_key(texts: dict[tuple, str | None], dimensions: list[Dimension], path: tuple) -> Iterator[Division]:
    values = {text: json.loads(text) for text in texts.values() if text is not None}
    if len(set(texts.values())) == 1 or not all(map(is_mapping, values.values())):
        yield _division(texts, dimensions, path)
        return
    if "{}" in values:
        yield _division({choices: text and "{}" for choices, text in texts.items()}, dimensions, path)
    for key in dict.fromkeys(key for value in sorted(values.values(), key=len, reverse=True) for key in value):
        parts = {text: text_of(value[key]) for text, value in values.items() if key in value}
        yield from _by_key({choices: parts.get(text) for choices, text in texts.items()}, dimensions, (*path, key))


def _division(texts: dict[tuple, str | None], dimensions: list[Dimension], path: tuple) -> Division:
    for at in reversed(range(len(dimensions))):
        rest = {}
        if all(rest.setdefault((*one[:at], *one[at + 1 :]), text) == text for one, text in texts.items()):
            texts, dimensions = rest, [*dimensions[:at], *dimensions[at + 1 :]]
    leaves = _divide(texts, dimensions)
    shares = [Share(conditions, _nested(path, json.loads(text))) for conditions, text in leaves if text is not None]
    return Division(shares, len(shares) == len(leaves))


def _nested(path: tuple, value: object) -> object:
    return {path[0]: _nested(path[1:], value)} if path else value


def _divide(texts, dimensions):
    """Return pairs of conditions and a value, splitting on a dimension only where it makes a difference."""
    if len(set(texts.values())) == 1:
        return [([], next(iter(texts.values())))]
    dimension, *others = dimensions
    groups = {}
    for choice in (one for one in dimension.choices if any(choices[0] == one for choices in texts)):
        leaves = _divide({rest[1:]: text for rest, text in texts.items() if rest[0] == choice}, others)
        groups.setdefault(repr(leaves), (leaves, []))[1].append(choice)
    if len(groups) == 1:
        return leaves
    return [
        ([dimension.condition(chosen), *conditions], text)
        for leaves, chosen in groups.values()
        for conditions, text in leaves
    ]


def with_default(shares: list[Share], strategy: str) -> list[Share] | None:
    """
    Make one share unconditional, like an ``else`` branch that the others override. Every member must get a share.

    Returns None if every share would leave a trace in some other's value.
    """
    for default in sorted(shares, key=lambda one: -_generality(one)) if shares[1:] else ():
        others = [one for one in shares if one is not default]
        rests = [Share(one.conditions, difference(default.value, one.value, strategy)) for one in others]
        merged = [text_of(merge(default.value, rest.value, strategy)) for rest in rests]
        is_exact = merged == [text_of(one.value) for one in others]
        if is_exact and all(_covers(one.value, default.value, strategy) for one in others):
            needed = (rest for rest, text in zip(rests, merged, strict=True) if text != text_of(default.value))
            return [Share([], default.value), *needed]
    return None


def _generality(share: Share) -> int:
    """Count the negations, which describe the minions that match no explicit branch."""
    return len(re.findall(r'"(not|ne|absent)"', text_of([rule for _, rule in share.conditions])))


def _covers(value: object, default: object, strategy: str) -> bool:
    """Whether merging the default first changes nothing, regardless of what earlier files set."""
    if not grains_used(default) <= grains_used(value):
        return False
    if strategy == "whole":
        return True
    if is_mapping(value) and is_mapping(default):
        is_start = list(value)[: len(default)] == list(default)
        return is_start and all(_covers(value[key], item, strategy) for key, item in default.items())
    if strategy == "deep_unique" and (isinstance(value, list) or isinstance(default, list)):
        return (default == [] and isinstance(value, list)) or text_of(value) == text_of(default)
    return not (is_mapping(value) or is_mapping(default))


def with_base(shares, strategy):
    """Move what all shares have in common into an unconditional one. Every member must get one of the shares."""
    values = [share.value for share in shares]
    if len(shares) < 2 or strategy == "whole" or not all(map(is_mapping, values)):
        return shares
    base = _beginning(values, strategy)
    rests = [Share(share.conditions, difference(base, share.value)) for share in shares]
    is_exact = [text_of(merge(base, rest.value, strategy)) for rest in rests] == list(map(text_of, values))
    return [Share([], base), *(rest for rest in rests if rest.value)] if base and is_exact else shares


def _beginning(mappings, strategy):
    """Return the leading keys that all the mappings share. A merge appends new keys, so later ones can't be shared."""
    base, filled = {}, 0
    for keys in zip(*mappings, strict=False):
        items = [mapping[key] for mapping, key in zip(mappings, keys, strict=True)]
        if len(set(keys)) > 1 or len({(is_mapping(item), isinstance(item, list)) for item in items}) > 1:
            break
        is_equal = len(set(map(text_of, items))) == 1
        if is_equal or is_mapping(items[0]):
            base[keys[0]] = items[0] if is_equal else _beginning(items, strategy)
        else:
            base[keys[0]] = [] if strategy == "deep_unique" and isinstance(items[0], list) else None
        filled = len(base) if is_equal or base[keys[0]] else filled
    return dict(list(base.items())[:filled])
