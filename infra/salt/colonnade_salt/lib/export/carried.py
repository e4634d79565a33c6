"""
Keeps the collections that release 0.3 made for a file that only renders for a real id.

That release tried other grains under a real id. The export no longer does, so it cannot prove these collections again.
It keeps their rules, and refreshes the keys that they already have from today's members.
"""

from typing import TYPE_CHECKING

from .estate import Estate
from .layers import Layer
from .naming import Names
from .rules import grains_in
from .values import is_mapping

if TYPE_CHECKING:
    from .plan import Plan


def carry_over(plan: "Plan", layer: Layer, estate: Estate, names: Names, top_needs_real_id: bool) -> bool:
    """Add the file's earlier collections to the plan if nothing can prove them again. Returns whether it did."""
    earlier = names.of_file(plan.master, layer.label)
    variants = {one for one in earlier if "," in names.titles.get(one, "")}
    has_rules = any(map(names.rules.get, earlier))
    # A replaced collection has neither a rule nor members.
    earlier = [one for one in earlier if (names.rules[one] if has_rules else one in names.members)]
    has_lost_variants = layer.proof.get("needs_real_id") and variants.intersection(earlier)
    has_lost_rule = top_needs_real_id and has_rules and not layer.is_own and _lacks_rule(layer, earlier, names)
    if not (has_lost_variants or has_lost_rule):
        return False
    if has_rules:
        members = {one: estate.selected(names.rules[one]) for one in earlier}
    else:
        everybody = set(layer.members)
        members = {one: everybody & names.members[one] if one in variants else everybody for one in earlier}
    if not all(some <= layer.members.keys() for some in members.values()):
        return False
    for one, some in members.items():
        collection = plan.add(one, names.titles[one], some, names.rules[one])
        plan.of_file.setdefault(layer.file, []).append(collection)
        for name, stored in names.pillars.get(one, {}).items():
            pairs = [(minion, layer.members[minion].get(name)) for minion in sorted(some)]
            if pairs and all(text is not None for _, text in pairs):
                value, _ = plan.generalise(name, pairs)
                collection.pillars[name] = value if stored.is_whole_secret else _shaped(value, stored.outline)
            elif not pairs:
                collection.untouched.add(name)
    return True


def _lacks_rule(layer: Layer, earlier: list[str], names: Names) -> bool:
    """Whether the file has no rule or lost a grain of its earlier one, as when all current minions get the file."""
    return not layer.rule or not grains_in(names.rules[earlier[0]]) <= grains_in(layer.rule) | _varied(layer)


def _varied(layer: Layer) -> set[str]:
    return {path[0] for (path, _), _ in layer.proof.get("choices", ())}


def _shaped(value: object, outline: object) -> object:
    """Keep only the outline's keys. A placeholder stays a placeholder, because its value belongs to a variant."""
    if is_mapping(value) and is_mapping(outline):
        return {key: _shaped(item, outline[key]) for key, item in value.items() if key in outline}
    return outline if outline is None or outline == [] else value
