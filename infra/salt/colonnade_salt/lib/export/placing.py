"""
Decides which ways of placing a stopped host can give it Salt's values.

A frozen file's collections apply after all proved files, and hold only what their members share. The export corrects
that for today's minions, but a host that joins later has no such corrections.
"""

import dataclasses
import json
from collections.abc import Iterator
from typing import Any

from ..outline import write_key, write_path
from . import rules
from .collection import Collection
from .estate import Estate
from .facts import filled
from .layers import Layer
from .markers import SAME_INFIX
from .plan import Plan
from .values import differing, is_mapping, merge_all, text_of

Path = tuple[str, ...]


@dataclasses.dataclass
class Conflict:
    """A frozen file's collection overrides a proved file that Salt applies later."""

    frozen: Collection
    later: Layer
    # Written paths, each starting with the pillar's name.
    paths: list[str]
    # A minion that matches any of these rules gets the right values anyway.
    unaffected: list[dict[str, Any]]
    # The collections that replace the frozen values for the minions that they list.
    corrections: tuple[Collection, ...]


def find_poor_models(layers: list[Layer], plan: Plan, estate: Estate) -> set[str]:
    """Return the minions that ``--like`` should not copy. It lifts the stops of all their files at once."""
    unfit = (one for one in layers if not one.is_own and not _can_copy(one, layers, plan, estate))
    return {minion for one in unfit for minion in one.members}


def _can_copy(layer: Layer, layers: list[Layer], plan: Plan, estate: Estate) -> bool:
    if not layer.doubt:
        return not (layer.followed and layer.followed.grains) or layer.followed.is_shared
    has_own = any(plan.own[minion].keys() & values.keys() for minion, values in layer.members.items())
    # A host that differs from the model in a later file would need other corrections.
    is_overridden = _overlaps(layer, [one for one in layers if one.rule], plan)
    return not has_own and not is_overridden and _is_uniform(layer, plan, estate)


def can_use_rule(layer: Layer, layers: list[Layer], plan: Plan, estate: Estate) -> bool:
    """Whether a single collection holds the whole file, and its place in the order makes no difference."""
    return bool(layer.target) and _is_uniform(layer, plan, estate) and not _overlaps(layer, layers, plan)


def _is_uniform(layer: Layer, plan: Plan, estate: Estate) -> bool:
    """Whether one collection holds the file for all members. Without a proof, a lone member's values may be its own."""
    collections = plan.of_file[layer.file]
    if len(collections) > 1 or not (layer.is_unconditional or (layer.divisions is None and len(layer.members) > 1)):
        return False
    pillars = collections[0].pillars if collections else {}
    for minion, values in layer.members.items():
        given = {name: filled(value, minion, estate.grains[minion]) for name, value in pillars.items()}
        if list(differing(given, {name: json.loads(text) for name, text in values.items()})):
            return False
    return True


def _overlaps(layer: Layer, others: list[Layer], plan: Plan) -> bool:
    """Frozen files with rules apply in alphabetical order, so even an earlier one counts."""
    rivals = (one for one in others if one is not layer and not one.is_own and (one.doubt or one.file in layer.later))
    return any(
        _list_contested(ours, theirs, plan.strategy)
        for rival in rivals
        for theirs in plan.of_file[rival.file]
        for ours in plan.of_file[layer.file]
    )


def find_conflicts(layer: Layer, layers: list[Layer], plan: Plan, estate: Estate) -> Iterator[Conflict]:
    """Yield the conflicts of a frozen file."""
    later = [one for one in layers if one is not layer and _follows(one, layer, estate)]
    ruled = [(one, rival) for rival in later if rival.rule for one in plan.of_file[rival.file] if one.rule]
    listing = [one for rival in later if not rival.rule for one in plan.of_file[rival.file]]
    listing += [one for one in plan.collections.values() if one.id.startswith(plan.master + SAME_INFIX)]
    members = [rules.one_of("minion_id", sorted(layer.members))] if layer.members else []
    for position, frozen in enumerate(plan.of_file[layer.file], 1):
        above = [*plan.of_file[layer.file][position:], *listing]
        for at, (collection, rival) in enumerate(ruled):
            if frozen.rule and frozen.id < collection.id:
                continue
            groups: dict[tuple[tuple[Collection, ...], ...], list[str]] = {}
            for path in _list_contested(frozen, collection, plan.strategy):
                # The last collection that sets a path decides, and it has its own turn in this loop.
                deciding = tuple(one for one, _ in ruled[at + 1 :] if _has_path(one, path))
                corrections = tuple(one for one in above if _has_path(one, path))
                groups.setdefault((deciding, corrections), []).append(write_path((write_key(path[0]), *path[1:])))
            for (deciding, corrections), paths in groups.items():
                others = [rules.negated(_get_target(collection, plan)), *(_get_target(one, plan) for one in deciding)]
                yield Conflict(frozen, rival, paths, [*others, *members], corrections)


def _follows(later: Layer, layer: Layer, estate: Estate) -> bool:
    """A file that is listed twice counts as later, unless one of today's minions gets it first."""
    orders = (estate.order[minion] for minion in layer.members.keys() & later.members.keys())
    return later.file in layer.later and all(order.index(layer.file) < order.index(later.file) for order in orders)


def _get_target(collection: Collection, plan: Plan) -> dict[str, Any]:
    target: dict[str, Any] = collection.rule
    if parts := [part for part in target.get("all", ()) if part != plan.of_master]:
        target = rules.joined("all", parts)
    return target


def _list_contested(first: Collection, second: Collection, strategy: str) -> list[Path]:
    """Return the paths whose values depend on which of the two collections applies last."""

    def walk(below: Any, above: Any, path: Path) -> Iterator[Path]:
        if not path or (strategy != "whole" and is_mapping(below) and is_mapping(above)):
            for key in (key for key in below if key in above):
                yield from walk(below[key], above[key], (*path, key))
        elif text_of(merge_all([below, above], strategy)) != text_of(merge_all([above, below], strategy)):
            yield path

    return list(walk(first.pillars, second.pillars, ()))


def _has_path(collection: Collection, path: Path) -> bool:
    value: Any = collection.pillars
    for key in path:
        if not isinstance(value, dict) or key not in value:
            return False
        value = value[key]
    return True
