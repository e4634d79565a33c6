"""
Turns what Salt rendered into collections and pillars.

Each SLS of the top file becomes a collection, with one more for each variant that its proof shows. Colonnade applies
those with a rule in the order of their ids, which is the order of the top file, and then those that name the minion.
"""

import dataclasses
import itertools
import json
import re

from ..outline import is_marker, write_key
from . import rules
from .carried import carry_over, is_same_shape, kept, selected
from .collection import LIFT, Collection, stop_name
from .combinations import Combination
from .estate import Estate
from .facts import filled, generalise, without_placeholders
from .layers import Layer
from .markers import FILE_INFIX, MERGE_OPTIONS, NOT_PROVED, OF_ONE_HOST, ORDER_INFIX, SAME_INFIX
from .naming import MAX_ID, MAX_TITLE, Names
from .numbering import find_numbers, number
from .sharing import Share, with_base, with_default
from .values import (
    difference,
    host_of,
    is_mapping,
    keys_to_order,
    leaves,
    merge,
    merge_all,
    slug,
    text_of,
    with_removals,
    without,
)

# An estate whose merge options are in a collection with another title counts as outdated, so this must not change.
MERGE_TITLE = "Merge strategies"
# Colonnade allows 64 collections for a minion. The rest is reserved for later additions.
MAX_COLLECTIONS = 48


@dataclasses.dataclass
class Limits:
    """What a plan may not use. Most of it concerns secrets, which only an earlier attempt at the plan can show."""

    # The paths below which no reference to the minion's name may appear.
    unreferred: set[tuple] = dataclasses.field(default_factory=set)
    # The names for which a collection may hold only the keys that all its members get.
    without_exceptions: set[str] = dataclasses.field(default_factory=set)
    # Pairs of a file and a path that a collection with a single member may not hold.
    personal: set[tuple] = dataclasses.field(default_factory=set)


class Plan:
    """
    Holds the planned ``collections`` by id, and each minion's ``own`` pillars. Values are outlines.

    - ``strategies``: how Colonnade merges each name that it doesn't replace whole.
    - ``excepted``: the names for which some minion overrides or removes a value from its collections.
    - ``unmerged``: the names that merge, but that some minion replaces whole to get exactly its value.
    - ``carried``: the files that keep the collections of an earlier export.
    - ``kept_rules``: the other collections that keep the rule of an earlier export.
    - ``by_key``: the names that are split into variants key by key.
    """

    def __init__(self, estate, master, strategy, limits=None, names=None):
        self.collections, self.own = {}, {minion: {} for minion in estate.pillars}
        self.master, self.strategy, self.of_master = master, strategy, rules.for_master(master)
        self._estate, self._limits, self._names = estate, limits or Limits(), names or Names()
        self.strategies, self.of_file, self.unmerged = {}, {}, set()
        self.excepted, self.carried, self.kept_rules, self.by_key = set(), set(), set(), set()
        self._joined = {minion: [] for minion in estate.pillars}
        # Minion -> name -> the placeholders that put its keys in order.
        self._orders = {minion: {} for minion in estate.pillars}

    def add_layers(self, layers, is_top_proved=True):
        """Make the collections of the files, and complete each minion's pillar. A file keeps its earlier id."""
        prefix, slugs = self.master + FILE_INFIX, {layer: slug(layer.label, ".", 48) for layer in layers}
        earlier_ids = [one for one, rule in self._names.rules.items() if rule]
        earlier = find_numbers(set(slugs.values()), [one.removeprefix(prefix) for one in earlier_ids])
        ruled = {one: text for one, text in slugs.items() if not one.is_own and (one.rule or text in earlier)}
        numbers = dict(zip(ruled, number(list(ruled.values()), earlier), strict=True))
        for layer in layers:
            layer_id = prefix + (f"{numbers[layer]}-" if layer.rule and layer in ruled else "") + slugs[layer]
            self.of_file[layer.file] = [self._add(one) for one in self._collections_of(layer, layer_id)]
            for one in self.of_file[layer.file] if self._names.has_stops and layer.is_of_one_host else ():
                one.name += OF_ONE_HOST
        # Nobody knows which other files an unproved top file lists for a new minion.
        for one in () if is_top_proved else earlier_ids:
            is_idle = self._names.must_keep(one) and not kept(one, self._estate, self._names).members
            if is_idle and one.startswith(prefix) and one not in self.collections:
                self.kept_rules.add(self._add(kept(one, self._estate, self._names)).id)
        self._fold_if_crowded()
        self.sort_memberships()
        self.complete(may_order=True)
        self._share_copies(layers)
        self._add_orders()

    def add(self, wanted_id, name, members, rule=None):
        """Add a collection at the end of its members' memberships."""
        return self._add(Collection(wanted_id[:MAX_ID], _title(name), frozenset(members), rule))

    def _add(self, one):
        ids = itertools.chain([one.id], (f"{one.id}-{count}" for count in itertools.count(2)))
        one = dataclasses.replace(one, id=next(new_id for new_id in ids if new_id not in self.collections))
        self.collections[one.id] = one
        for minion in one.members:
            self._joined[minion].append(one)
        return one

    def find_missing(self, host: str, joined: list[Collection], pillar: dict[str, str]) -> dict:
        """Return the pillars that a host without an inventory needs on top of these collections."""
        estate = Estate(grains={host: None}, pillars={host: pillar})
        plan = Plan(estate, self.master, self.strategy, Limits(without_exceptions=set(pillar)))
        plan.strategies, plan._joined[host] = self.strategies, joined
        plan.complete()
        return plan.own[host]

    def sort_memberships(self):
        """Put each minion's collections in the order in which Colonnade applies them."""
        for minion, joined in self._joined.items():
            of_files = (one for file in self._estate.order[minion] for one in self.of_file.get(file, ()))
            named = [one for one in of_files if one.lists(minion)]
            joined[:] = sorted((one for one in joined if not one.lists(minion)), key=lambda one: one.id) + named

    def joined(self, minion: str) -> list[Collection]:
        return self._joined[minion]

    def named(self, minion):
        """Return the ids of the collections that list the minion by name, in order."""
        return [one.id for one in self._joined[minion] if one.lists(minion)]

    def generalise(self, name, pairs):
        """Given pairs of an id and a value of this pillar, return what they share and where they differ."""

        def may_refer(path):
            whole = (write_key(name), *path)
            return not any(whole[: len(one)] == one[: len(whole)] for one in self._limits.unreferred)

        return generalise(pairs, self.strategy == "deep_unique", may_refer)

    def _collections_of(self, layer, layer_id):
        if layer.followed:
            return [self._of_combination(layer, layer_id, one) for one in layer.followed.found]
        names, earlier = self._names, self._names.of_file(self.master, layer.label)
        planned = [] if layer.is_own else self._variants_of(layer, layer_id)
        if names.is_outdated and not earlier and not layer.rule:
            return [one for one in planned if one.pillars and not is_shared_by_name(layer, names, self.master)]
        has_lost_rule = layer.doubt and any(map(names.rules.get, earlier))
        if has_lost_rule or (names.is_outdated and earlier and not is_same_shape(layer, planned, earlier, names)):
            if carried := carry_over(layer, earlier, self._estate, names, self.strategy, self.generalise):
                self.carried.add(layer.file)
                for one in (one for one in carried if not one.rule):
                    one.name = one.name.removesuffix(NOT_PROVED) + NOT_PROVED
                return carried
        for one in planned if names.is_outdated else ():
            stored = names.rules.get(one.id)
            is_changed = one.rule and stored and rules.rule_to_store(one.rule, stored) != stored
            if is_changed and selected(one.id, self._estate, names) == one.members:
                one.rule = stored
                self.kept_rules.add(one.id)
        return planned

    def _of_combination(self, layer: Layer, layer_id: str, one: Combination) -> Collection:
        """The collection holds all of the file's values, so that a host can also join it by name."""
        labels, rule = [one.label] * bool(one.label), rules.for_master(self.master, layer.rule, *one.conditions)
        pillars = {name: json.loads(text) for name, text in layer.members[one.members[0]].items()}
        place = self._names.of_variant(layer_id, labels), _title(", ".join([layer.label, *labels]))
        stops = {stop_name(layer.label): LIFT} if labels else {}
        return Collection(*place, frozenset(one.members), rule, pillars, stops=stops)

    def _variants_of(self, layer, layer_id):
        """An unproved file has a collection even if its members share nothing, so that new minions are noticed."""
        variants, found = {"[]": ([], {})} if layer.doubt and layer.texts else {}, []
        for name in layer.texts:
            for share in self._common(layer, name) if layer.divisions is None else self._shares(layer, name):
                _, pillars = variants.setdefault(repr(share.conditions), (share.conditions, {}))
                pillars[name] = merge(pillars.get(name), share.value, "deep")
        for conditions, pillars in sorted(variants.values(), key=lambda one: [label for label, _ in one[0]]):
            labels = [label for label, _ in conditions]
            rule = rules.for_master(self.master, *filter(None, [layer.rule]), *(rule for _, rule in conditions))
            members = frozenset(self._estate.selected(rule, layer.members))
            if len(members) == 1:
                pillars = without(pillars, {path for file, path in self._limits.personal if file == layer.file})
            # A rule cannot test membership, so if the file lists its members by name, its variants must too.
            if layer.rule or members or (self._names.has_stops and layer.is_unconditional):
                title = _title(", ".join([layer.label, *labels])) + NOT_PROVED * (not layer.rule)
                new_id = self._names.of_variant(layer_id, labels)
                found.append(Collection(new_id, title, members, layer.rule and rule, pillars))
        has_values = any(one.pillars for one in found)
        return [one for one in found if one.pillars or not has_values]

    def _shares(self, layer, name):
        self.by_key.update([name] * (len(layer.divisions[name]) > 1))
        for division in layer.divisions[name]:
            may_override = division.is_total and layer.rule and name not in self._limits.without_exceptions
            if shares := may_override and with_default(division.shares, self.strategy):
                self.excepted.add(name)
            yield from shares or (with_base(division.shares, self.strategy) if division.is_total else division.shares)

    def _common(self, layer, name):
        """Yield what the members have in common. With only one, anything that contains its id stays its own."""
        pairs = [(minion, values.get(name)) for minion, values in layer.members.items()]
        if not pairs or any(text is None for _, text in pairs):
            return
        if len(pairs) == 1:
            [(minion, text)] = pairs
            other = re.sub(r'"(?:\\.|[^"\\])*"', lambda found: _without_id(found[0], minion), text)
            value, gaps = generalise([*pairs, (minion, other)], self.strategy == "deep_unique", lambda _: False)
        else:
            value, gaps = self.generalise(name, pairs)
        if () not in gaps:
            # A host that joins by name has no values of its own to replace the placeholders.
            yield Share([], without_placeholders(value, set(gaps)))

    def _fold_if_crowded(self):
        """Near the limit of collections for a minion, files with the same rule share one, if no value changes."""
        earlier = []
        for one in sorted((one for one in self.collections.values() if one.rule), key=lambda one: one.id):
            names = one.pillars.keys()
            into = next((other for other in earlier[::-1] if other.rule == one.rule or names & other.pillars), None)
            if into is None or into.rule != one.rule or self._has_room(one.members) or not _may_fold(into, one):
                earlier.append(one)
                continue
            for name, value in one.pillars.items():
                into.pillars[name] = merge(into.pillars.get(name), value, self.strategy)
            into.stops.update(one.stops)
            del self.collections[one.id]
            for minion in one.members:
                self._joined[minion].remove(one)
            for found in self.of_file.values():
                found[:] = [into if other is one else other for other in found]

    def complete(self, may_order=False):
        """Give each minion what its collections lack."""
        for one in self.collections.values():
            for name, value in one.pillars.items():
                self._merge_deep(name, value)
            for name in sorted(one.untouched):
                outline = self._names.pillars[one.id][name].outline
                self._merge_deep(name, {} if outline is None else outline)
        for minion, pillar in self._estate.pillars.items():
            for name, text in pillar.items():
                self._complete(minion, name, text, may_order)

    def _merge_deep(self, name, value):
        kinds = {"whole": (), "deep": dict, "deep_unique": (dict, list)}[self.strategy]
        if isinstance(value, kinds) and not is_marker(value):
            self.strategies[name] = self.strategy

    def _complete(self, minion, name, text, may_order):
        strategy, own = self.strategies.get(name, "whole"), self.own[minion]
        values = self._values_of(minion, name)
        given = filled(merge_all(values, strategy), minion, self._estate.grains[minion])
        if values and text_of(given) == text:
            return
        wanted = json.loads(text)
        rest = difference(given, wanted, strategy)
        if strategy != "whole" and name not in self._limits.without_exceptions:
            plain, rest = rest, with_removals(rest, given, wanted)
            self.excepted.update([name] * (rest != plain))
        added = [] if rest == {} and is_mapping(given) and strategy != "whole" else [rest]
        keys = self._find_order(minion, name, values + added, strategy, may_order)
        if keys is not None:
            own.update({name: rest} if added else {})
            self._orders[minion][name] = keys
            return
        own[name] = wanted
        if strategy != "whole":
            own.setdefault(MERGE_OPTIONS, {})[write_key(name)] = "whole"
            self.unmerged.add(name)

    def _values_of(self, minion: str, name: str) -> list:
        return [one.pillars[name] for one in self._joined[minion] if name in one.pillars]

    def _find_order(self, minion: str, name: str, values: list, strategy: str, may_order: bool = True) -> dict | None:
        """The placeholders, if any, after which the values merge into exactly the minion's. None if they never do."""
        text, grains = self._estate.pillars[minion][name], self._estate.grains[minion]
        result = filled(merge_all(values, strategy), minion, grains)
        # A merge cannot move a key, but an earlier collection can hold its place.
        keys = keys_to_order(result, json.loads(text)) if may_order and self._has_room([minion]) else None
        if keys:
            result = filled(merge_all([keys, *values], strategy), minion, grains)
        return (keys or {}) if text_of(result) == text else None

    def _has_room(self, minions):
        return all(len(self._joined[minion]) < MAX_COLLECTIONS for minion in minions)

    def _add_orders(self):
        """Only a collection with a rule can come before those of the files. No new host inherits its placeholders."""
        orders, groups = {}, {}
        for minion, found in self._orders.items():
            for name, keys in (pair for pair in found.items() if pair[1]):
                orders.setdefault((name, text_of(keys), self._varying(minion, name)), []).append(minion)
        for (name, keys, varying), minions in orders.items():
            for at in range(0, len(minions), rules.MOST_LISTED):
                groups.setdefault((tuple(minions[at : at + rules.MOST_LISTED]), varying), {})[name] = json.loads(keys)
        for (minions, varying), pillars in groups.items():
            rule = rules.for_master(self.master, rules.one_of("minion_id", list(minions)))
            # A placeholder must leave together with the value that replaces it.
            narrow = rules.rule_to_store(rules.for_master(self.master, rule, *(one.rule for one in varying)), None)
            rule = narrow if varying and rules.fits(narrow) else rule
            new_id = self._names.of_group(f"{self.master}{ORDER_INFIX}{slug(min(pillars))}", minions, rule)
            self.add(new_id, f"Order of keys in {', '.join(pillars)}", minions, rule).pillars = pillars

    def _varying(self, minion: str, name: str) -> tuple[Collection, ...]:
        """The collections that give the minion this name only while its grains match."""
        ruled = (one for one in self._joined[minion] if self._names.has_stops and not one.lists(minion))
        return tuple(one for one in ruled if name in one.pillars and rules.grains_in(one.rule))

    def _share_copies(self, layers):
        """
        Move what several minions' own pillars have in common into a collection: first equal values, then parts.

        The values of a host's own file stay together, unless an earlier export has already shared them.
        """
        made, of_hosts = {}, [layer for layer in layers if layer.is_own]
        together = {(minion, name) for one in of_hosts for minion, values in one.members.items() for name in values}
        for name in {name for _, name in together}:
            holding = self._names.holding(name, self.master + SAME_INFIX)
            together -= {(minion, name) for one in holding for minion in self._names.members.get(one, ())}
        for likeness in (text_of, _keys_of):
            groups = {}
            for minion, own in self.own.items():
                for name, value in own.items():
                    is_whole = write_key(name) in own.get(MERGE_OPTIONS, ())
                    is_free = name != MERGE_OPTIONS and (minion, name) not in together
                    if is_free and (likeness is text_of or not is_whole):
                        groups.setdefault((name, is_whole, likeness(value)), []).append(minion)
            for (name, is_whole, _), minions in groups.items():
                if len(minions) > 1 and self._has_room(minions):
                    self._share(name, is_whole, tuple(minions), made)

    def _share(self, name, is_whole, minions, made):
        value, gaps = self.generalise(name, [(minion, text_of(self.own[minion][name])) for minion in minions])
        if gaps and (self.strategy == "whole" or not any(leaves(value, ()))):
            return
        # A host that joins by name has no values of its own to replace the placeholders.
        value = without_placeholders(value, set(gaps))
        rests = {one: difference(filled(value, one), self.own[one][name]) for one in minions if gaps}
        merged = {one: [*self._values_of(one, name), value, rest] for one, rest in rests.items()}
        orders = {one: self._find_order(one, name, values, self.strategy) for one, values in merged.items()}
        if None in orders.values():
            return
        if minions not in made:
            new_id = self._names.of_group(f"{self.master}{SAME_INFIX}{slug(name)}", minions)
            made[minions] = self.add(new_id, f"Same for {', '.join(map(host_of, minions))}", minions)
        pillars = made[minions].pillars
        pillars[name] = value
        if is_whole:
            pillars.setdefault(MERGE_OPTIONS, {})[write_key(name)] = "whole"
        for minion in minions:
            own = self.own[minion]
            del own[name]
            if gaps:
                self._merge_deep(name, value)
                own[name] = rests[minion]
                self._orders[minion][name] = orders[minion]
            if is_whole:
                del own[MERGE_OPTIONS][write_key(name)]
            if own.get(MERGE_OPTIONS) == {}:
                del own[MERGE_OPTIONS]

    def add_merge_options(self, default=None):
        """
        Add the collection with the merge strategies. This must be the last step.

        An outdated estate keeps a strategy for each name, and its ``default`` if it has one.
        """
        title, options = MERGE_TITLE, {"*": {"default": self.strategy}} if self.strategy != "whole" else {}
        if self._names.is_outdated:
            title, options = "Merge options", {write_key(name): how for name, how in self.strategies.items()}
            options.update({"*": default} if default else {})
        if options or not self._names.is_outdated:
            one = self.add(f"{self.master}.00-merge", title, self.own, self.of_master)
            one.pillars.update({MERGE_OPTIONS: options} if options else {})
        self.collections = dict(sorted(self.collections.items()))


def is_shared_by_name(layer, names, master):
    """Whether an earlier export gave the file's values to groups of minions, instead of to a collection of the file."""
    return any(names.holding(name, master + SAME_INFIX) for name in layer.texts)


def _title(name):
    return " ".join(name.split())[:MAX_TITLE]


def _without_id(text, minion):
    return re.sub(rf"(?<![\w\\-]){re.escape(minion)}(?![\w-])", f"{minion}-other", text)


def _may_fold(into, one):
    """Folding must not lose a scalar that wipes out what earlier collections set, or a pillar that stays as it is."""

    def merges(below, above):
        if is_mapping(below) and is_mapping(above):
            return all(merges(below[key], above[key]) for key in below.keys() & above.keys())
        return not (is_mapping(above) or isinstance(above, list)) or type(below) is type(above) is list

    return not (one.untouched or one.listed or into.listed) and merges(into.pillars, one.pillars)


def _keys_of(value):
    return tuple((key, _keys_of(item)) for key, item in value.items()) if is_mapping(value) else isinstance(value, list)
