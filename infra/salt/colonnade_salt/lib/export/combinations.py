"""Groups today's minions by the exact values of some grains, and writes a rule for each combination."""

import dataclasses
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from . import rules
from .cases import MAX_CASES
from .dimensions import OTHER
from .estate import Estate
from .values import text_of

# Each host has its own value for these, so no new host would ever match.
IDENTIFYING = {
    *("id", "host", "localhost", "nodename", "fqdn", "fqdns", "fqdn_ip4", "fqdn_ip6", "ipv4", "ipv6", "ip_interfaces"),
    *("ip4_interfaces", "ip6_interfaces", "hwaddr_interfaces", "machine_id", "serialnumber", "server_id", "uuid"),
}
_LONGEST_VALUE = 255


@dataclasses.dataclass
class Combination:
    label: str
    conditions: list[dict[str, Any]]
    members: list[str]


@dataclasses.dataclass
class Combinations:
    """Can take the place of a ``Dimension``. Its choices are the positions in ``found``."""

    grains: list[str]
    found: list[Combination]

    @property
    def choices(self) -> tuple[Any, ...]:
        return (*range(len(self.found)), OTHER)

    @property
    def is_shared(self) -> bool:
        """If no two minions share their values, a new host is unlikely to."""
        return any(len(one.members) > 1 for one in self.found)

    def condition(self, chosen: Collection[Any]) -> tuple[str, dict[str, Any]]:
        some = [self.found[at] for at in chosen if at != OTHER]
        return "", rules.joined("any", [rules.joined("all", one.conditions) for one in some])


def find_combinations(
    reads: Iterable[list[str]] | None, results: dict[str, Any], estate: Estate, target: dict[str, Any]
) -> Combinations | None:
    """Return None unless exact rules on these paths explain the ``results`` of today's minions."""
    paths = sorted(map(tuple, reads or ()))
    if reads is None or not results or any(path[0] in IDENTIFYING for path in paths):
        return None
    found: dict[str, Combination] = {}
    for minion in sorted(results):
        places = dict(_place(estate.grains[minion], path) for path in paths)
        if (key := repr(places)) not in found:
            try:
                conditions = [one for place in places.items() for one in _conditions(*place)]
            except rules.NoRule:
                return None
            found[key] = Combination("-".join(_label(*place) for place in places.items()), conditions, [])
        found[key].members.append(minion)
    firsts = [one.members[0] for one in found.values()]

    def is_exact(one: Combination) -> bool:
        first, rule = one.members[0], rules.for_master("", target, *one.conditions)
        is_uniform = len({text_of(results[minion]) for minion in one.members}) == 1
        own = rules.for_master("", *one.conditions)
        return is_uniform and rules.fits(rule) and estate.selected(own, firsts) == {first}

    if len(found) > MAX_CASES or not all(map(is_exact, found.values())):
        return None
    return Combinations(sorted({path[0] for path in paths}), [found[key] for key in sorted(found)])


def _place(grains: object, path: tuple[Any, ...]) -> tuple[tuple[Any, ...], object]:
    """Follow the path as far as there are mappings. A missing value is an ellipsis."""
    for at, key in enumerate(path):
        if not isinstance(grains, dict):
            return path[:at], grains
        grains = grains.get(key, ...)
    return path, grains


def _conditions(path: tuple[Any, ...], value: object) -> Iterator[dict[str, Any]]:
    field = rules.GRAINS + ".".join(path)
    if value is ...:
        # An empty list counts as absent too, but it has a length.
        yield from ({"field": one, "op": "absent"} for one in (field, f"{field}.{rules.LENGTH}"))
        yield from [{"field": field.rpartition(".")[0], "op": "exists"}] * (len(path) > 1)
    elif isinstance(value, list):
        yield from _conditions((*path, rules.LENGTH), len(value))
        for at, item in enumerate(value):
            yield from _conditions((*path, f"_{at}"), item)
    elif type(value) in (str, int, bool) and len(text_of(value)) <= _LONGEST_VALUE:
        yield {"field": field, "op": "eq", "value": value}
    else:
        raise rules.NoRule


def _label(path: tuple[Any, ...], value: object) -> str:
    words = ["no", *path] if value is ... else [*path, *(value if isinstance(value, list) else [value])]
    return "-".join(map(str, words))
