"""The SLS files that the top file lists: their order, their members, their rules and their proved values."""

import contextlib
import dataclasses
import functools
import graphlib
import heapq
import itertools
import json
import re

from . import rules
from .combinations import IDENTIFYING, Combinations, find_combinations
from .dimensions import ABSENT, OTHER, Dimension
from .estate import Estate
from .facts import filled
from .sharing import Division, find_divisions
from .values import host_of, label_of, text_of

_TOO_LONG = "needs a longer rule than Colonnade allows"


@dataclasses.dataclass(eq=False)
class Layer:
    """One SLS with its includes."""

    # The environment and the SLS.
    file: tuple
    # Minion -> name -> value.
    members: dict
    # The targets that list it.
    targets: list = dataclasses.field(default_factory=list)
    # The files that the top file lists after it, anywhere.
    later: set = dataclasses.field(default_factory=set)
    # Without a rule, members are listed by name.
    rule: dict = None
    # The line and the reason, if the file is not proved.
    doubt: tuple = None
    # The top file lists it differently for some ids or grains.
    is_templated: bool = False
    # The file belongs to a single minion.
    is_own: bool = False
    # Such a file may depend on grains. Then it either keeps today's values, or gets a rule like any other file.
    is_frozen: bool = False
    was_own: bool = False
    # See `Proving.result`.
    proof: dict = dataclasses.field(default_factory=dict)
    # By name, what each case gets. This is None if only the values of the members are known.
    divisions: dict[str, list[Division]] = None
    # The rule of its targets alone, if inventories have all that it tests. It stays when the file is distrusted.
    target: dict = None
    # For an unproved file that keeps its rule: today's values of its grains, and why it is not proved.
    followed: Combinations = None
    unproved: tuple = None
    # All of its pillars stay in Salt, which also serves them to new minions.
    stays_in_salt: bool = False

    @property
    def name(self) -> str:
        return self.proof["name"] if self.proof["path"] else f"{self.file[1].replace('.', '/')}.sls"

    @property
    def grains(self) -> set[str]:
        """The grains that the file is known to read."""
        return {path[0] for path in self.proof["reads"] or ()}

    @property
    def is_of_one_host(self) -> bool:
        """Whether the file has a rule, but is meant for a single id, even one that doesn't exist yet."""
        parts = self.rule.get("all", [self.rule]) if self.rule else []
        ids = (one.get("values", ()) for one in parts if one.get("field") == "minion_id")
        return self.was_own or any(len(some) == 1 and _is_named_after(self, *some) for some in ids)

    @property
    def may_be_personal(self) -> bool:
        """Whether the file may give a host values that are meant for no other."""
        ids = {word for _, text, _ in self.targets for word in re.split(r"[\s,@:]", text)}
        is_named = any(
            (minion in ids and not self.is_templated) or _is_named_after(self, minion) for minion in self.members
        )
        return self.divisions is None or bool(self.grains & IDENTIFYING) or is_named

    @property
    def is_unconditional(self) -> bool:
        """Whether the proof shows that all minions get the same values, apart from references."""
        shares = (share for some in (self.divisions or {}).values() for one in some for share in one.shares)
        return self.divisions is not None and not any(share.conditions for share in shares)

    @property
    def label(self):
        return label_of(self.file)

    @functools.cached_property
    def texts(self) -> dict[str, set[str]]:
        """By name, the values that the file gives to any minion, real or made up."""
        found = {}
        for values in (*(values or {} for _, values in self.proof.get("cells", ())), *self.members.values()):
            for name, text in values.items():
                found.setdefault(name, set()).add(text)
        return found

    def distrust(self, reason: str, line: int = 1) -> None:
        """Take the rule away. The first reason stays."""
        if self.was_own:
            self.is_own = self.is_frozen = True
            self.followed = self.unproved = self.divisions = None
            return
        self.rule, self.doubt = None, self.doubt or self.unproved or (line, reason)
        self.followed = None

    def follow(self, estate: Estate, reason: str, line: int = 1) -> None:
        """Give up the proof. If the file reads only grains, it gets rules for the values that its members have."""
        if self.rule and self.target and estate.samples:
            self.followed = find_combinations(self.proof["reads"], self.members, estate, self.target)
        if not self.followed:
            return self.distrust(reason, line)
        self.rule, self.divisions, self.unproved = self.target, None, (line, reason)
        cells = [((at,), self.members[one.members[0]]) for at, one in enumerate(self.followed.found)]
        self.proof.update(cells=cells, is_lenient=False, prints_method=False)


def task_of(estate, layer=None):
    """The task that proves an SLS, or else the top file."""
    file, members = (layer.file, layer.members) if layer else (None, {})
    listed = (some for key, some in estate.listings.items() if any(file in files for _, files in key))
    minion = estate.minions[next(iter(members or next(listed, estate.minions)))]
    samples = sorted({estate.samples[one] for one in (members if layer else estate.minions) if estate.samples})
    given = estate.given.get(file, [])
    return {"file": file, "given": given, "minion": minion, "is_member": bool(members), "samples": samples}


def doubt_long_stops(top_proof: dict) -> None:
    """The top file is not proved if no rule can select the minions for which it fails."""
    if not all(_fits(*one) for one in top_proof.get("failures", ())):
        top_proof["doubt"] = 1, _TOO_LONG


def follow_top(proof: dict, estate: Estate, is_partial: bool) -> None:
    """If an unproved top file reads only grains, replace its doubt with a cell for each of today's combinations."""
    listings = {minion: listing for listing, minions in estate.listings.items() for minion in minions}
    if not (followed := find_combinations(proof["reads"], listings, estate, rules.for_master(""))):
        return
    # A stop covers all other values, which keeps the rules of the files that everyone gets short.
    cells = [((OTHER,), None)] * (is_partial and bool(followed.grains))
    for at, one in enumerate(followed.found):
        targets = {}
        for target, files in listings[one.members[0]]:
            for file in files:
                targets.setdefault(text_of(file), []).append(target)
        cells.append(((at,), {file: text_of(some) for file, some in targets.items()}))
    proof.update(followed=followed, unproved=proof.pop("doubt"), cells=cells, listings=[])
    proof.update(is_lenient=False, prints_method=False)


def find_layers(estate, top_proof, nodegroups, sent):
    """The layers in the order of the top file. If that has a ``doubt``, they all share it."""
    made_up = () if "doubt" in top_proof else top_proof["listings"]
    made_up = [tuple((tuple(target), tuple(map(tuple, files))) for target, files in one) for one in made_up]
    listings = list(dict.fromkeys([*estate.listings, *made_up]))
    # An estate without stops has no samples, and keeps its order (see migrations.py).
    order = _sorted(_in_order(listings), listings) if estate.samples else _in_order(listings)
    layers = {file: Layer(file, estate.files.get(file, {})) for file in order}
    targets = {file: [[] for _ in listings] for file in layers}
    for at, listing in enumerate(listings):
        for target, file in ((target, file) for target, files in listing for file in files):
            targets[file][at].append(target)
        files = [file for _, files in listing for file in files]
        for file in set(files):
            layers[file].later.update(files[files.index(file) + 1 :])
    for file, layer in layers.items():
        layer.targets = list(dict.fromkeys(target for some in targets[file] for target in some))
        layer.is_templated = any(some != targets[file][0] for some in targets[file])
        if "doubt" in top_proof:
            layer.distrust("the top file is not proved")
        else:
            _find_rule(layer, estate, top_proof, nodegroups, sent)
        if layer.rule and not (unsent := rules.grains_in(layer.rule) - set(sent)):
            layer.target = layer.rule
        elif layer.rule and "followed" in top_proof:
            layer.distrust(f"its target needs {min(unsent)} in inventory_grains")
    _find_own(layers.values())
    return list(layers.values())


def add_proof(layer, proof, estate, strategy):
    """Take over the proof's values, provided that they explain exactly what each of today's members gets."""
    layer.proof = proof
    # No new minion gets a file whose target is the id of an existing one.
    if layer.is_own:
        return
    if "doubt" in proof:
        return layer.follow(estate, proof["doubt"][1], proof["doubt"][0])
    dimensions, cells, guards = _cells_of(proof)
    parse = functools.cache(json.loads)

    def is_given(minion: str, name: str, text: str) -> bool:
        given = layer.members[minion][name]
        return text == given or text_of(filled(parse(text), minion, estate.grains[minion])) == given

    for minion, given in layer.members.items():
        values = cells.get(tuple(one.choice_of(minion, estate.grains[minion]) for one in dimensions))
        if values is None or values.keys() != given.keys() or not all(is_given(minion, *one) for one in values.items()):
            return layer.follow(estate, f"gives {minion} a value that no rule explains")
    layer.divisions = {
        name: find_divisions({choices: (one or {}).get(name) for choices, one in cells.items()}, dimensions, strategy)
        for name in layer.texts
    }
    if layer.rule:
        layer.rule = rules.joined("all", [layer.rule, *guards])
        shares = (share for some in layer.divisions.values() for one in some for share in one.shares)
        needed = [[layer.rule, *(rule for _, rule in share.conditions)] for share in shares]
        needed += [[layer.target, *one] for one in proof["failures"] if layer.target and estate.samples]
        if not all(_fits(*parts) for parts in needed):
            layer.follow(estate, _TOO_LONG)


def _cells_of(proof: dict) -> tuple[list[Dimension], dict[tuple, dict | None], list[dict]]:
    """Return the dimensions, the values by choices, and a condition for each grain without which the file fails."""
    if "followed" in proof:
        return [proof["followed"]], dict(proof["cells"]), []
    dimensions, guards = list(map(Dimension.of, proof["dimensions"])), []
    cells = {tuple(choices): values for choices, values in proof["cells"]}
    for at, one in enumerate(dimensions):
        if ABSENT in one.choices and all(values is None for choices, values in cells.items() if choices[at] == ABSENT):
            cells = {choices: values for choices, values in cells.items() if choices[at] != ABSENT}
            guards.append({"field": one.field, "op": "exists"})
    return dimensions, cells, guards


def _fits(*parts: dict) -> bool:
    return rules.fits(rules.rule_to_store(rules.for_master("", *parts), None))


def _in_order(listings):
    """Combine the minions' file orders. A file that only some minions get follows its predecessor in their list."""
    order = []
    for listing in listings:
        files = list(dict.fromkeys(file for _, files in listing for file in files))
        for at, file in enumerate(files):
            if file not in order:
                order.insert(order.index(files[at - 1]) + 1 if at else 0, file)
    return order


def _sorted(order: list[tuple], listings: list[tuple]) -> list[tuple]:
    """Move each file behind all that precede it in some listing. The order stays if the listings disagree."""
    places = {file: at for at, file in enumerate(order)}
    sorter = graphlib.TopologicalSorter(dict.fromkeys(places.values(), ()))
    for listing in listings:
        for before, after in itertools.pairwise(dict.fromkeys(file for _, files in listing for file in files)):
            sorter.add(places[after], places[before])
    try:
        sorter.prepare()
    except graphlib.CycleError:
        return order
    found, ready = [], []
    while sorter.is_active():
        for at in sorter.get_ready():
            heapq.heappush(ready, at)
        sorter.done(first := heapq.heappop(ready))
        found.append(order[first])
    return found


def _find_rule(layer, estate, proof, nodegroups, sent):
    """A file has neither a rule nor a doubt if only nodegroups that the master doesn't define list it."""
    dimensions, cells, guards = _cells_of(proof)
    texts = {choices: (values or {}).get(text_of(layer.file)) for choices, values in cells.items()}
    options = []
    with contextlib.suppress(rules.NoRule):
        for share in find_divisions(texts, dimensions, "whole")[0].shares:
            known = [(kind, text) for _, text, kind in share.value if kind != "nodegroup" or text in nodegroups]
            targets = rules.joined("any", [rules.rule_of(*one, nodegroups, estate.grains.values()) for one in known])
            options += [rules.joined("all", [targets, *(one for _, one in share.conditions)])] * bool(known)
        if not (options or layer.members):
            return
        rule = rules.joined("all", [rules.joined("any", options), *guards])
        if options and estate.samples and not _fits(rule):
            rule = rules.joined("all", [rules.factored(options), *guards])
        # An estate without stops has no samples, and keeps the members that it lists by name.
        if options and not estate.samples and rules.matches_item_with_colon(rule, estate.grains.values()):
            raise rules.NoRule
        # If the file has members, the missing grain stops the export instead.
        if not layer.members and (unsent := rules.grains_in(rule) - set(sent)):
            return layer.distrust(f"its target needs {min(unsent)} in inventory_grains")
        if options and _fits(rule) and estate.selected(rule) == layer.members.keys():
            layer.rule = rule
            if layer.is_templated and len(layer.members) == len(options) == 1:
                layer.is_own = _is_named_after(layer, *layer.members) and rules.selects_only(*options, *layer.members)
            return
    layer.distrust("no rule fits its target")


def _find_own(layers):
    """Mark per-host files. Unlike a role with one member, each file in such a folder is named after its host."""
    folders = {}
    for layer in layers:
        if layer.is_templated and not layer.rule:
            folders.setdefault(layer.label.rpartition(".")[0], []).append(layer)
        elif len(layer.targets) == 1 and not layer.is_templated:
            _, text, kind = layer.targets[0]
            is_id = kind in ("compound", "glob") and re.fullmatch(r"[\w.-]+", text)
            layer.is_own = bool(is_id) and list(layer.members) == [text]
    for folder, found in folders.items():
        named = [one for one in found if len(one.members) == 1 and _is_named_after(one, *one.members)]
        if not folder or all(one in named or not one.members for one in found):
            for layer in named:
                layer.is_own = True


def _is_named_after(layer, minion):
    host, label = (re.sub(r"[^a-z0-9]+", "-", f"-{text.lower()}-") for text in (host_of(minion), layer.label))
    return host in label
