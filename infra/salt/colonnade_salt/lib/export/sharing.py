"""What the members of one target share of one name, divided by grains where their files read grains."""

import dataclasses
import json

from ..inventory import STANDARD_GRAINS, as_list
from .rules import GRAINS, grain_at, negated, one_of
from .values import common

MAX_GRAIN_VALUES = 32
MAX_DIVISIONS = 3
# To share nothing is worse than any number of gaps in a shared value.
_NOTHING_SHARED = 1000


@dataclasses.dataclass
class Share:
    """A value for some minions. ``gaps``: the paths at which each has its own; the empty path is the whole value."""

    members: list
    # Pairs of a label and a rule.
    conditions: list
    value: object
    gaps: list


def find_shares(texts, read, grains):
    """``texts``: each member's value, or None. ``read``: the grains that the files read. ``grains``: by minion."""
    parsed = {text: json.loads(text) for text in set(texts.values()) - {None}}

    def share(members, conditions):
        distinct = list(dict.fromkeys(texts[minion] for minion in members))
        if None in distinct or (len(members) == 1 and _may_be_personal(members[0], distinct[0], read)):
            return Share(members, conditions, None, [()])
        return Share(members, conditions, *common([parsed[text] for text in distinct]))

    def divide(shares, condition_of):
        for one in shares:
            parts = {}
            for minion in one.members:
                condition = condition_of(grains[minion])
                parts.setdefault(repr(condition), ([], [*one.conditions, condition]))[0].append(minion)
            yield from (share(*part) for part in parts.values() if any(texts[minion] for minion in part[0]))

    shares = [share(list(texts), [])]
    if not shares[0].gaps:
        return shares
    divisions = [one for name in sorted(read) for one in _divisions([name], [grains[minion] for minion in texts])]
    for _ in range(MAX_DIVISIONS):
        best = min([shares, *(list(divide(shares, division)) for division in divisions)], key=_cost)
        if best is shares:
            break
        shares = best
    return shares


def _may_be_personal(minion, text, read):
    """One minion alone does not show which part of a value is its own. The next member must not get that part."""
    return not read <= set(STANDARD_GRAINS) or minion.split(".")[0] in text


def _cost(shares):
    gaps = sum(len(one.members) * (_NOTHING_SHARED if () in one.gaps else len(one.gaps)) for one in shares)
    return gaps, len(shares)


def _divisions(path, all_grains):
    """Yield ways to divide minions by a grain. Each is a function from a minion's grains to a label and a rule."""
    values = [grain_at(grains, path) for grains in all_grains]
    items = [item for value in values for item in as_list(value)]
    field, label = GRAINS + ".".join(path), "-".join(path)
    if not all(isinstance(item, (str, int, float)) for item in items):
        keys = {key for value in values if isinstance(value, dict) for key in value if isinstance(key, str)}
        for key in sorted(keys)[:MAX_GRAIN_VALUES]:
            yield from _divisions([*path, key], all_grains)
        return
    if len(set(items)) > MAX_GRAIN_VALUES or "." in label:
        return

    def by_value(grains):
        value = grain_at(grains, path)
        if value is None:
            return f"no-{label}", {"field": field, "op": "absent"}
        return f"{label}-{value}", one_of(field, [value])

    def by_item(item):
        rule = one_of(field, [item])
        has, lacks = (f"{label}-{item}", rule), (f"{label}-not-{item}", negated(rule))
        return lambda grains: has if item in as_list(grain_at(grains, path)) else lacks

    if any(isinstance(value, list) for value in values):
        yield from map(by_item, dict.fromkeys(items))
    else:
        yield by_value
