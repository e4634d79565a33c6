"""From the proof of one name to the values that collections can hold."""

import dataclasses
import json

from .dimensions import OTHER, Dimension
from .values import difference, is_mapping, merge, text_of


@dataclasses.dataclass
class Share:
    """A value for the members that meet the conditions. Each condition is a pair of a label and a rule."""

    conditions: list
    value: object


def find_shares(proof, name, members, generalise):
    """
    The shares of a name, the paths that they cannot give, and whether each member gets a share.

    ``members``: triples of an id, grains and a value. ``generalise``: from pairs of an id and a value to what they
    have in common and the paths at which they differ. A value is JSON text, or None if the minion lacks the name.
    """
    found = proof["names"].get(name) or {"dimensions": [], "cells": [([], [(None, None)])]}
    dimensions = [Dimension.of(one) for one in found["dimensions"]]
    all_choices = choices_of(proof)
    cells = {tuple(choices): list(pairs) for choices, pairs in found["cells"]}
    for minion, grains, text in members:
        chosen = ((one.choice_of(grains), all_choices[one]) for one in dimensions)
        cells.setdefault(tuple(one if one in some else OTHER for one, some in chosen), []).append((minion, text))
    gaps, texts = set(), {}
    for choices, pairs in cells.items():
        present = [(minion, text) for minion, text in pairs if text is not None]
        value, paths = generalise(present) if len(present) == len(pairs) else (None, [()] if present else [])
        gaps.update(paths)
        texts[choices] = text_of(value) if present and () not in paths else None
    leaves = _divide(texts, dimensions, all_choices)
    shares = [Share(conditions, json.loads(text)) for conditions, text in leaves if text is not None]
    return shares, gaps, len(shares) == len(leaves)


def choices_of(proof):
    """The choices that were tried, by dimension."""
    return {Dimension.of(dimension): choices for dimension, choices in proof["choices"]}


def _divide(texts, dimensions, all_choices):
    """Pairs of conditions and a value. A dimension divides only where it makes a difference."""
    if len(set(texts.values())) == 1:
        return [([], next(iter(texts.values())))]
    dimension, *others = dimensions
    groups = {}
    for choice in dict.fromkeys(choices[0] for choices in texts):
        leaves = _divide({rest[1:]: text for rest, text in texts.items() if rest[0] == choice}, others, all_choices)
        groups.setdefault(repr(leaves), (leaves, []))[1].append(choice)
    if len(groups) == 1:
        return leaves
    return [
        ([dimension.condition(chosen, all_choices[dimension]), *conditions], text)
        for leaves, chosen in groups.values()
        for conditions, text in leaves
    ]


def with_base(shares, strategy):
    """For shares of which each member gets one: what all have moves into a share without conditions."""
    values = [share.value for share in shares]
    if len(shares) < 2 or strategy == "whole" or not all(map(is_mapping, values)):
        return shares
    base = _beginning(values, strategy)
    rests = [Share(share.conditions, difference(base, share.value)) for share in shares]
    is_exact = [text_of(merge(base, rest.value, strategy)) for rest in rests] == list(map(text_of, values))
    return [Share([], base), *(rest for rest in rests if rest.value)] if base and is_exact else shares


def _beginning(mappings, strategy):
    """A merge adds new keys at the end, so only the keys before the first one that some lack can be shared."""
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
