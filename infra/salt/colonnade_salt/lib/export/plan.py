"""
From what Salt rendered to collections and pillars.

Each SLS of the top file becomes a collection, with one more for each variant that its proof shows. Colonnade applies
those with a rule in the order of their ids, which is the order of the top file, and then those that name the minion.
"""

import dataclasses
import functools
import itertools
import json

from ..outline import is_marker, write_key
from . import rules
from .facts import filled, generalise
from .naming import MAX_ID, Names
from .numbering import find_numbers, number
from .sharing import find_shares, with_base
from .values import difference, host_of, is_mapping, keys_to_order, leaves, merge, merge_all, slug, text_of

MERGE_OPTIONS = "colonnade_merge"
# Colonnade allows 64 collections for a minion. The rest is left for what comes later.
MAX_COLLECTIONS = 48
# Beyond so many unused combinations of grains, a value is built from the grains rather than chosen by them.
_MOST_UNUSED_COMBINATIONS = 2


@dataclasses.dataclass(eq=False)
class Collection:
    id: str
    name: str
    members: frozenset
    # Without a rule, its members are named.
    rule: dict = None
    pillars: dict = dataclasses.field(default_factory=dict)


class Plan:
    """
    ``collections`` by id, and ``own`` pillars by minion. Values are outlines.

    ``gaps``: by file and name, the paths that a new minion would lack. ``unused``: by file, the names with a variant
    that nobody could join. ``left_out``: by file, the paths of variants that nobody has and that are not worth a
    collection. ``strategies`` says how Colonnade merges a name, unless it replaces it whole.
    ``unreferred``: paths below which no reference to a fact may stand.
    """

    def __init__(self, estate, master, strategy, unreferred=frozenset(), names=None):
        self.collections, self.own = {}, {minion: {} for minion in estate.pillars}
        self.gaps, self.unused, self.strategies, self.of_file = {}, {}, {}, {}
        self.master, self.strategy, self.of_master = master, strategy, rules.for_master(master)
        self._estate, self._unreferred = estate, unreferred
        self.left_out, self._names = {}, names or Names()
        self._joined = {minion: [] for minion in estate.pillars}

    def add_layers(self, layers):
        """Make the collections of the files, and complete each minion's pillar. A file keeps its earlier id."""
        prefix, slugs = f"{self.master}.sls.", {layer: slug(layer.label, ".", 48) for layer in layers}
        ruled = {layer: slugs[layer] for layer in layers if layer.rule and not layer.is_own}
        earlier_ids = [one for one, rule in self._names.rules.items() if rule]
        earlier = find_numbers(set(ruled.values()), [one.removeprefix(prefix) for one in earlier_ids])
        numbers = dict(zip(ruled, number(list(ruled.values()), earlier), strict=True))
        for layer in layers:
            self._add_layer(layer, prefix + (f"{numbers[layer]}-" if layer in ruled else "") + slugs[layer])
        self._fold_if_crowded()
        self.sort_memberships()
        self._add_orders(self.complete(may_order=True))
        self._share_copies(layers)
        self.add_merge_options()

    def add(self, wanted_id, name, members, rule=None):
        """A new collection, which its members join last."""
        new_id = wanted_id = wanted_id[:MAX_ID]
        numbers = itertools.count(2)
        while new_id in self.collections:
            new_id = f"{wanted_id}-{next(numbers)}"
        self.collections[new_id] = one = Collection(new_id, " ".join(name.split())[:60], frozenset(members), rule)
        for minion in members:
            self._joined[minion].append(one)
        return one

    def sort_memberships(self):
        """Put each minion's collections in the order in which Colonnade applies them."""
        for minion, joined in self._joined.items():
            of_files = (one for file in self._estate.order[minion] for one in self.of_file.get(file, ()))
            named = [one for one in of_files if not one.rule and minion in one.members]
            joined[:] = sorted((one for one in joined if one.rule), key=lambda one: one.id) + named

    def named(self, minion):
        """The ids of the collections that name the minion, in their order."""
        return [one.id for one in self._joined[minion] if not one.rule]

    def generalise(self, name, pairs):
        """What the pairs of an id and a value of this name have in common, and their gaps."""

        def may_refer(path):
            whole = (write_key(name), *path)
            return not any(whole[: len(one)] == one[: len(whole)] for one in self._unreferred)

        return generalise(pairs, self.strategy == "deep_unique", may_refer)

    def shares_of(self, layer, name):
        """See ``find_shares``."""
        members = [(minion, self._estate.grains[minion], values.get(name)) for minion, values in layer.members.items()]
        return find_shares(layer.proof, name, members, functools.partial(self.generalise, name))

    def _add_layer(self, layer, layer_id):
        if not is_proved(layer):
            return
        variants = {}
        for name in names_of(layer):
            shares, gaps, is_total = self.shares_of(layer, name)
            if layer.rule and not all(rules.fits(self._rule_of(layer, one.conditions)) for one in shares):
                shares, gaps = [], {()}
            if gaps:
                self.gaps[layer.file, name] = gaps
            shares = with_base(shares, self.strategy) if is_total else shares
            for share in self._worth_keeping(layer, layer_id, name, shares):
                variants.setdefault(repr(share.conditions), (share.conditions, {}))[1][name] = share.value
        for conditions, pillars in sorted(variants.values(), key=lambda one: [label for label, _ in one[0]]):
            labels = [label for label, _ in conditions]
            rule = self._rule_of(layer, conditions)
            members = self._estate.selected(rule, layer.members)
            if not (layer.rule or members):
                self.unused.setdefault(layer.file, set()).update(pillars)
                continue
            new_id, name = self._names.of_variant(layer_id, labels), ", ".join([layer.label, *labels])
            # A rule cannot ask for a membership by name, so the variants of a named collection name their members too.
            one = self.add(new_id, name, members, layer.rule and rule)
            one.pillars = pillars
            self.of_file.setdefault(layer.file, []).append(one)

    def _worth_keeping(self, layer, layer_id, name, shares):
        """A variant without members must follow from the file's own logic, not from a call or a list of cases."""
        unused = [
            share
            for share in shares
            if layer.rule and share.conditions
            if not self._names.must_keep(self._names.of_variant(layer_id, [label for label, _ in share.conditions]))
            if not self._estate.selected(self._rule_of(layer, share.conditions), layer.members)
        ]
        if not any(name in names for _, names in self._estate.calls.values()):
            unused = [share for share in unused if len(share.conditions) > 1]
            is_built = (layer.file, name) in self.gaps or len(unused) > _MOST_UNUSED_COMBINATIONS
            unused = unused if is_built else []
        has_base = any(not share.conditions for share in shares)
        for share in unused:
            paths = [(write_key(name), key) for key in share.value] if has_base else [(write_key(name),)]
            self.left_out.setdefault(layer.file, {}).setdefault(name, set()).update(paths)
        return [share for share in shares if share not in unused]

    def _fold_if_crowded(self):
        """A minion can be in only so many collections. Then files with the same rule share one, if no value minds."""
        earlier = []
        for one in sorted((one for one in self.collections.values() if one.rule), key=lambda one: one.id):
            names = one.pillars.keys()
            into = next((other for other in earlier[::-1] if other.rule == one.rule or names & other.pillars), None)
            if into is None or into.rule != one.rule or self._has_room(one.members):
                earlier.append(one)
                continue
            for name, value in one.pillars.items():
                into.pillars[name] = merge(into.pillars.get(name), value, self.strategy)
            del self.collections[one.id]
            for minion in one.members:
                self._joined[minion].remove(one)
            for found in self.of_file.values():
                found[:] = [into if other is one else other for other in found]

    def _rule_of(self, layer, conditions):
        return rules.for_master(self.master, *filter(None, [layer.rule]), *(rule for _, rule in conditions))

    def complete(self, may_order=False):
        """Give each minion what its collections do not. Returns the minions by name and keys to put in order."""
        for one in self.collections.values():
            for name, value in one.pillars.items():
                self._merge_deep(name, value)
        orders = {}
        for minion, pillar in self._estate.pillars.items():
            for name, text in pillar.items():
                if keys := self._complete(minion, name, text, may_order):
                    orders.setdefault((name, text_of(keys)), []).append(minion)
        return orders

    def _merge_deep(self, name, value):
        kinds = {"whole": (), "deep": dict, "deep_unique": (dict, list)}[self.strategy]
        if isinstance(value, kinds) and not is_marker(value):
            self.strategies[name] = self.strategy

    def _complete(self, minion, name, text, may_order):
        strategy, own = self.strategies.get(name, "whole"), self.own[minion]
        values = [one.pillars[name] for one in self._joined[minion] if name in one.pillars]
        given = filled(merge_all(values, strategy), minion)
        if values and text_of(given) == text:
            return None
        wanted = json.loads(text)
        rest = difference(given, wanted, strategy)
        added = [] if rest == {} and is_mapping(given) and strategy != "whole" else [rest]
        result = filled(merge_all(values + added, strategy), minion)
        # A merge cannot move a key, but an earlier collection can hold its place.
        keys = keys_to_order(result, wanted) if may_order and self._has_room([minion]) else None
        if keys:
            result = filled(merge_all([keys, *values, *added], strategy), minion)
        if text_of(result) == text:
            own.update({name: rest} if added else {})
            return keys
        own[name] = wanted
        if strategy != "whole":
            own.setdefault(MERGE_OPTIONS, {})[write_key(name)] = "whole"
        return None

    def _has_room(self, minions):
        return all(len(self._joined[minion]) < MAX_COLLECTIONS for minion in minions)

    def _add_orders(self, orders):
        """Only a collection with a rule can come before those of the files."""
        groups = {}
        for (name, keys), minions in orders.items():
            for at in range(0, len(minions), rules.MOST_LISTED):
                groups.setdefault(tuple(minions[at : at + rules.MOST_LISTED]), {})[name] = json.loads(keys)
        for minions, pillars in groups.items():
            rule = rules.for_master(self.master, rules.one_of("minion_id", list(minions)))
            new_id = self._names.of_group(f"{self.master}.order.{slug(min(pillars))}", minions, rule)
            self.add(new_id, f"Order of keys in {', '.join(pillars)}", minions, rule).pillars = pillars

    def _share_copies(self, layers):
        """
        What is left to several minions alike goes into a collection that names them: equal values, then parts.

        What a host's own file gives stays together, unless an earlier export has shared it already.
        """
        made, of_hosts = {}, [layer for layer in layers if layer.is_own]
        together = {(minion, name) for one in of_hosts for minion, values in one.members.items() for name in values}
        if any(one.startswith(f"{self.master}.same.") and self._names.must_keep(one) for one in self._names.members):
            together.clear()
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
        if minions not in made:
            new_id = self._names.of_group(f"{self.master}.same.{slug(name)}", minions)
            made[minions] = self.add(new_id, f"Same for {', '.join(map(host_of, minions))}", minions)
        pillars = made[minions].pillars
        pillars[name] = value
        if is_whole:
            pillars.setdefault(MERGE_OPTIONS, {})[write_key(name)] = "whole"
        for minion in minions:
            own = self.own[minion]
            rest = own.pop(name)
            if gaps:
                self._merge_deep(name, value)
                own[name] = difference(filled(value, minion), rest)
            if is_whole:
                del own[MERGE_OPTIONS][write_key(name)]
            if own.get(MERGE_OPTIONS) == {}:
                del own[MERGE_OPTIONS]

    def add_merge_options(self):
        """The last step."""
        if self.strategies:
            options = self.add(f"{self.master}.00-merge", "Merge options", self.own, self.of_master)
            options.pillars[MERGE_OPTIONS] = {write_key(name): how for name, how in self.strategies.items()}
        self.collections = dict(sorted(self.collections.items()))

    def conflicts(self, first, second):
        """The names whose values depend on the order of these two files."""
        pairs = ((one, other) for one in self.of_file.get(first, ()) for other in self.of_file.get(second, ()))
        return {
            name
            for one, other in pairs
            for name in one.pillars.keys() & other.pillars.keys()
            if text_of(merge(one.pillars[name], other.pillars[name], self.strategy))
            != text_of(merge(other.pillars[name], one.pillars[name], self.strategy))
        }


def is_proved(layer):
    """Whether the file can be a collection: somebody can join it, and it renders for another id."""
    return bool((layer.rule or layer.members) and layer.proof and layer.proof.get("ids"))


def names_of(layer):
    """The names that the file gives to any minion, real or made up."""
    proof = layer.proof or {}
    sources = [proof.get("values") or (), proof.get("names", ()), *layer.members.values()]
    return list(dict.fromkeys(name for names in sources for name in names))


def _keys_of(value):
    return tuple((key, _keys_of(item)) for key, item in value.items()) if is_mapping(value) else isinstance(value, list)
