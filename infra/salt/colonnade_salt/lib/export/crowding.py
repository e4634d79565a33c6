"""Keeps a new minion within Colonnade's limit of collections, beyond which the server fails its pillar."""

import functools
import itertools
import re
from collections.abc import Callable

from .estate import Estate
from .layers import Layer
from .plan import Plan
from .rules import grain_at, holds, is_understood

LIMIT = 64
# Every minion also joins `00-merge` and `00-shared`.
ROOM = LIMIT - 2


def doubt_crowding(layers: list[Layer], plan: Plan, estate: Estate, follows_top: bool = False) -> None:
    """
    Distrust the files with the fewest members, until no minion can match too many collections.

    A minion matches at most one rule of each group, so the number of groups is an upper bound.
    """

    @functools.cache
    def is_scalar(field: str) -> bool:
        types = {type(grain_at(grains, field.split(".")[2:])) for grains in estate.grains.values()} - {type(None)}
        return field == "minion_id" or (bool(types) and types <= {str, int, bool})

    of_layers = {layer: plan.of_file.get(layer.file, ()) for layer in layers if layer.rule}
    # A file that follows grains also puts its members into the collection of its stop, and so does a top file.
    room = ROOM - 2 * follows_top
    if sum(len(some) + bool(layer.followed) for layer, some in of_layers.items()) <= room:
        return
    groups, placed = [], set()
    for layer in sorted(of_layers, key=lambda one: -len(one.members)):
        grown = list(map(list, groups))
        stops = [layer.target] if layer.followed and not any(layer.target in group for group in groups) else []
        for rule in (*stops, *(one.rule for one in of_layers[layer] if one.rule and one not in placed)):
            rule = rule if is_understood(rule) else {}
            free = (group for group in reversed(grown) if all(excludes(rule, one, is_scalar) for one in group))
            if group := next(free, None):
                group.append(rule)
            else:
                grown.append([rule])
        if len(grown) > room:
            layer.distrust(f"may put a minion into more than {LIMIT} collections")
        else:
            groups = grown
            placed.update(of_layers[layer])


def excludes(first: dict, second: dict, is_scalar: Callable[[str], bool]) -> bool:
    """Whether it is certain that no minion matches both rules. ``is_scalar`` tells that a field is never a list."""
    pairs = ((first, second), (second, first))
    for (kind, quantifier), (one, other) in itertools.product((("any", all), ("all", any)), pairs):
        if kind in one:
            return quantifier(excludes(part, other, is_scalar) for part in one[kind])
    return any(one == {"not": other} or _contradicts(one, other, is_scalar) for one, other in pairs)


def _contradicts(one: dict, other: dict, is_scalar: Callable[[str], bool]) -> bool:
    field = one.get("field")
    if field in (None, "master") or field != other.get("field"):
        return False
    if one["op"] == "absent":
        return other["op"] not in ("absent", "like")
    if one["op"] in ("in", "eq") and (other["op"] == "ne" or is_scalar(field)):
        values = one["values"] if one["op"] == "in" else [one["value"]]
        return not any(holds(other, value, _grains_with(field, value)) for value in values)
    if (one["op"], other["op"]) == ("ge", "lt"):
        return is_scalar(field) and one["value"] >= other["value"]
    if "pattern" in one and "pattern" in other and is_scalar(field):
        ours, theirs = (re.split(r"[*?\[\]]", rule["pattern"].lower()) for rule in (one, other))
        ends = ((ours[0], theirs[0]), (ours[-1][::-1], theirs[-1][::-1]))
        return any(not (end.startswith(others) or others.startswith(end)) for end, others in ends)
    return False


def _grains_with(field: str, value: object) -> object:
    return functools.reduce(lambda inner, key: {key: inner}, reversed(field.split(".")[2:]), value)
