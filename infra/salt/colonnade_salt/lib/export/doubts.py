"""
Finds the files that are proved one by one, but that Salt may combine differently from Colonnade.

A file without a rule is empty for a new minion.
"""

import functools
import itertools
import json
from collections.abc import Iterable, Iterator

from ..outline import write_key
from .estate import Estate
from .facts import is_reference
from .layers import Layer
from .rules import grains_in
from .values import differing, is_mapping, leaves, merge_all, text_of, words_in

_MAPPING = "{}"


def doubt_merges(layers: list[Layer], estate: Estate, strategy: str) -> None:
    """Distrust each file whose effect depends on other files in a way that collections cannot reproduce."""
    by_file, ends = (
        {layer.file: layer for layer in layers},
        functools.cache(lambda layer: _ends(_cells(layer), strategy)),
    )
    has_trees = any(minion["trees"][1:] for minion in estate.minions.values())

    def conflicts(one: Layer, other: Layer) -> set[tuple]:
        return {path for path in ends(one).keys() & ends(other).keys() if len(ends(one)[path] | ends(other)[path]) > 1}

    def extends_alias(one: Layer, other: Layer) -> bool:
        return strategy != "whole" and any(tuple(path) in ends(one) for path in other.proof["aliased"])

    def merging(layer: Layer, path: tuple) -> set[str | None]:
        return {_merges_as(text, strategy) for text in ends(layer).get(path, ())}

    def find_survivors(first: Layer, second: Layer) -> Iterator[Layer]:
        """Salt merges each tree by itself first, so a scalar that its own tree replaces wipes out no earlier tree."""
        for path in ends(first).keys() & ends(second).keys():
            for kind in (kind for kind in merging(second, path) - {None} if merging(first, path) - {kind}):
                earlier = (one for one in _ruled(layers) if first.file in one.later and one.file[0] != first.file[0])
                yield from (one for one in earlier if kind in merging(one, path))

    def find_reasons(first: Layer, second: Layer) -> Iterator[str]:
        if first.file in second.later and conflicts(first, second):
            yield f"may be merged before or after {first.label}"
        for one, other in ((first, second), (second, first)):
            if other.file in one.later and set(other.proof["fragile"]) & set(one.proof["paths"]):
                yield f"shares an include with {one.label}"
        for one in find_survivors(first, second) if has_trees else ():
            yield f"may merge with {one.label} despite {first.label}"
        # Salt would change every alias of the mapping.
        if extends_alias(second, first):
            yield f"extends a YAML anchor of {first.label}"
        if first.file in second.later and extends_alias(first, second):
            yield f"has a YAML anchor that {first.label} may extend"
        for path in ends(first).keys() & ends(second).keys() if strategy == "deep_unique" else ():
            if _may_repeat(ends(first)[path], ends(second)[path]):
                yield f"may repeat list items of {first.label}"

    def find_own_reasons(layer: Layer) -> Iterator[str]:
        for shared in (by_file[layer.file[0], sls] for sls in layer.proof["included"]):
            replaced = _always_replaced(layer, strategy)
            between = (one for one in _ruled(layers) if one.file in shared.later and layer.file in one.later)
            if (
                shared.is_templated
                or not shared.rule
                or any(one not in (layer, shared) and conflicts(one, shared) - replaced for one in between)
            ):
                yield f"includes {shared.label} a second time"
        lists = (text for texts in ends(layer).values() for text in texts if text.startswith("["))
        if strategy == "deep_unique" and layer.proof["paths"][1:] and any(map(_has_reference, lists)):
            yield "may repeat list items of an include"

    doubt_includes(layers)
    for first, second in itertools.combinations(_ruled(layers), 2):
        for reason in find_reasons(first, second) if first.rule and second.rule else ():
            second.distrust(reason)
    for layer in _ruled(layers):
        for reason in find_own_reasons(layer):
            layer.distrust(reason)
    _doubt_by_example(by_file, estate, strategy)
    doubt_includes(layers)


def find_entangled(layers: list[Layer], strategy: str) -> list[Layer]:
    """
    Find the files of single hosts that need a collection, or else their values would be wrong after a grain changes.

    A minion's own pillars hold only what its collections lack today, and they override every collection.
    """
    ruled = _ruled(layers)
    varying = {one: _ends(_cells(one), strategy) for one in ruled if one.grains - {"id"} or grains_in(one.rule)}

    def is_entangled(layer: Layer) -> bool:
        [(minion, values)] = layer.members.items()
        own = _ends([values], strategy)
        today = _ends((one.members.get(minion, {}) for one in ruled), strategy)
        return any(
            other.file in layer.later or own[path] & today.get(path, set()) or _merges_as(*own[path], strategy)
            for other, ends in varying.items()
            for path in own.keys() & ends.keys()
            if own[path] | ends[path] != {_MAPPING} or strategy == "whole"
        )

    return [one for one in layers if one.is_own and one.rule and "doubt" not in one.proof and is_entangled(one)]


def doubt_includes(layers: list[Layer]) -> None:
    """Distrust each file that includes or imports an unproved one."""
    while True:
        unproved = {one.proof["path"]: one for one in layers if one.doubt}
        found = [(one, unproved[path]) for one in _ruled(layers) for path in one.proof["paths"] if path in unproved]
        for layer, included in found:
            layer.distrust(f"includes the unproved {included.label}")
        if not found:
            return


def doubt_secrets(layer: Layer, names: set[str], layers: list[Layer], top_proof: dict) -> None:
    """Distrust a file whose pillars with these names might give a secret to a minion that Salt wouldn't give it to."""
    if names and (layer.proof["is_lenient"] or top_proof["is_lenient"]):
        layer.distrust("has secrets, and fails if a grain is missing")
    for other in (one for one in layers if one.doubt and one.file in layer.later and one is not layer):
        if any(name in other.texts or words_in(name) <= set(other.proof["words"]) for name in names):
            layer.distrust(f"has secrets that the unproved {other.label} may override")


def _ruled(layers: Iterable[Layer]) -> list[Layer]:
    """No new minion gets the file of an existing host."""
    return [layer for layer in layers if layer.rule and not layer.is_own]


def _doubt_by_example(by_file: dict[tuple, Layer], estate: Estate, strategy: str) -> None:
    """As a last check, merging the files of each of today's minions must give what Salt gave it."""

    @functools.cache
    def is_same(texts: tuple[str, ...], wanted: str) -> bool:
        merged = merge_all(map(json.loads, texts), strategy)
        return texts == (wanted,) or not any(True for _ in differing(merged, json.loads(wanted)))

    ruled = set(_ruled(by_file.values()))
    for minion, pillar in estate.pillars.items():
        layers = [by_file[file] for file in estate.order[minion]]
        if any(one.proof["included"] for one in layers if one not in ruled):
            continue
        for name, wanted in pillar.items():
            giving = [one for one in layers if name in one.members[minion]]
            texts = tuple(one.members[minion][name] for one in giving)
            if ruled.issuperset(giving) and not is_same(texts, wanted):
                for layer in giving:
                    layer.distrust(f"Salt merges it differently for {minion}")


def _cells(layer: Layer) -> list[dict]:
    return [values for _, values in layer.proof["cells"] if values is not None]


def _always_replaced(layer: Layer, strategy: str) -> set[tuple]:
    """The paths at which nothing of an earlier value survives this file, in any case."""
    ends = (_ends([values], strategy) for values in _cells(layer))
    paths = [{path for path, (text,) in one.items() if not _merges_as(text, strategy)} for one in ends]
    return set.intersection(*paths) if paths else set()


def _ends(results: Iterable[dict], strategy: str) -> dict[tuple, set[str]]:
    """The values in these results of files, by path. Mappings that merge all count as the same value."""
    found = {}

    def add(path: tuple, value: object) -> None:
        merges = strategy != "whole" and is_mapping(value)
        found.setdefault(path, set()).add(_MAPPING if merges else text_of(value))
        for key, item in value.items() if merges else ():
            add((*path, key), item)

    for values in results:
        for name, text in values.items():
            add((write_key(name),), json.loads(text))
    return found


def _merges_as(text: str, strategy: str) -> str | None:
    """The kind of an end that merges with others of its kind, or None if it replaces them."""
    if strategy == "deep_unique" and text.startswith("["):
        return "[]"
    return _MAPPING if strategy != "whole" and text == _MAPPING else None


def _may_repeat(first: set[str], second: set[str]) -> bool:
    """Whether Salt and Colonnade may keep different items when they join one list of each side."""
    sides = [[text for text in texts if text.startswith("[")] for texts in (first, second)]
    for pair in itertools.product(*sides):
        below, above = map(json.loads, pair)
        joined = below + [item for item in above if item not in below]
        if any(map(_has_reference, pair)) or text_of(merge_all([below, above], "deep_unique")) != text_of(joined):
            return True
    return False


def _has_reference(text: str) -> bool:
    return any(is_reference(scalar) for _, scalar in leaves(json.loads(text), ()))
