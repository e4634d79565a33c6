"""
Keeps the collections of an earlier export where the export would not make the same ones today.

They keep their rules and references, and the keys that they already have are refreshed from today's members.
"""

import contextlib
import json
from collections.abc import Callable, Iterator

from ..outline import write_key
from .collection import Collection
from .estate import Estate
from .facts import filled, is_reference, without_placeholders
from .layers import Layer
from .naming import Names
from .rules import is_understood
from .stored import Stored
from .values import REMOVE, is_mapping, leaves, merge_all, text_of


def is_same_shape(layer: Layer, planned: list[Collection], earlier: list[str], names: Names) -> bool:
    """Whether the planned collections are the earlier ones, with all the pillars and references that those have."""
    if layer.divisions is None or sorted(one.id for one in planned) != earlier:
        return False
    return all(
        name in one.pillars and _references(stored.outline).items() <= _references(one.pillars[name]).items()
        for one in planned
        for name, stored in names.pillars.get(one.id, {}).items()
        if name in layer.texts
    )


def carry_over(
    layer: Layer, earlier: list[str], estate: Estate, names: Names, strategy: str, generalise: Callable
) -> list[Collection] | None:
    """Return the earlier collections with today's values, or None if one has a member that no longer gets the file."""
    found = [kept(one, estate, names) for one in earlier]
    for one in found:
        if one.rule:
            one.listed &= layer.members.keys()
            one.members = selected(one.id, estate, names) | one.listed
        else:
            one.members = frozenset(layer.members.keys() & one.members if "," in one.name else layer.members)
    if not all(one.members <= layer.members.keys() for one in found):
        return None

    def refreshed(stored: Stored, name: str, path: tuple, outline: object, samples: list[tuple]) -> object:
        """A sample is a member, its value at the path, and what later collections or its own pillar set there."""
        has_secret = any(one[: len(path)] == path for one in stored.secret)
        if is_mapping(outline) and strategy != "whole" and all(is_mapping(value) for _, value, _ in samples):
            inner = {key: _below(key, samples) for key in outline}
            # Only a pillar without secrets may have a key that some members remove.
            keys = [key for key, some in inner.items() if len(some) >= (len(samples) if stored.secret else 1)]
            return {key: refreshed(stored, name, (*path, key), outline[key], inner[key]) for key in keys}
        pairs = [(minion, text_of(value)) for minion, value, overrides in samples if has_secret or not overrides]
        # A placeholder stays a placeholder, because a variant may fill it in.
        is_current = not has_secret and any(_gives(outline, *pair, estate) for pair in pairs)
        if outline in (None, []) or not pairs or is_current:
            return outline
        return generalise(name, pairs)[0]

    def overrides(later: list[Collection], minion: str, name: str) -> list:
        scopes = [*(names.pillars.get(one.id, {}) for one in later if minion in one.members), names.own.get(minion, {})]
        return [pillars[name].outline for pillars in scopes if name in pillars]

    for at, one in ((at, one) for at, one in enumerate(found) if one.members):
        given, one.untouched = [name for name in layer.texts if name in one.untouched], set()
        for name in given:
            stored, pairs = names.pillars[one.id][name], [(m, layer.members[m].get(name)) for m in sorted(one.members)]
            if any(text is None for _, text in pairs):
                continue
            samples = [(minion, json.loads(text), overrides(found[at + 1 :], minion, name)) for minion, text in pairs]
            if stored.is_whole_secret:
                one.pillars[name] = generalise(name, pairs)[0]
            else:
                one.pillars[name] = refreshed(stored, name, (write_key(name),), stored.outline, samples)
    for name in layer.texts:
        _drop_placeholders([one for one in found if name in one.pillars], layer, name, strategy)
    return found


def _drop_placeholders(collections: list[Collection], layer: Layer, name: str, strategy: str) -> None:
    """Remove each null that only a member's own value replaces, because a new host would keep it."""
    gaps = {one: set() for one in collections}
    for minion, values in layer.members.items():
        if joined := [one for one in collections if minion in one.members]:
            given = merge_all([one.pillars[name] for one in joined], strategy)
            paths = list(_unfilled(given, json.loads(values[name]), ()))
            for one in joined:
                gaps[one].update(paths)
    for one, paths in gaps.items():
        one.pillars[name] = without_placeholders(one.pillars[name], paths)
        if () in paths and one.pillars[name] is None:
            del one.pillars[name]


def _unfilled(given: object, wanted: object, path: tuple) -> Iterator[tuple]:
    if given is None and wanted is not None:
        yield path
    elif is_mapping(given) and is_mapping(wanted):
        for key in given.keys() & wanted.keys():
            yield from _unfilled(given[key], wanted[key], (*path, key))


def kept(collection: str, estate: Estate, names: Names) -> Collection:
    """An earlier collection exactly as it is."""
    listed = frozenset(names.members.get(collection, ()))
    rule, pillars = names.rules[collection], set(names.pillars.get(collection, ()))
    members = listed | selected(collection, estate, names)
    return Collection(collection, names.titles[collection], members, rule, untouched=pillars, listed=listed)


def selected(collection: str, estate: Estate, names: Names) -> frozenset[str]:
    """The minions that the rule of an earlier collection selects."""
    rule = names.rules.get(collection)
    return frozenset(estate.selected(rule) if rule and is_understood(rule) else names.selected.get(collection, ()))


def _below(key: str, samples: list[tuple]) -> list[tuple]:
    """The samples of the members that have the key, or that remove it."""
    found = []
    for minion, value, overrides in samples:
        inner = [one[key] for one in overrides if is_mapping(one) and key in one]
        found += [(minion, value.get(key), inner)] * (key in value or REMOVE in inner)
    return found


def _gives(outline: object, minion: str, text: str, estate: Estate) -> bool:
    # Somebody may have added a reference to another pillar.
    with contextlib.suppress(KeyError):
        return text_of(filled(outline, minion, estate.grains[minion])) == text
    return False


def _references(outline: object) -> dict[tuple, str]:
    return {path: text_of(scalar) for path, scalar in leaves(outline, ()) if is_reference(scalar)}
