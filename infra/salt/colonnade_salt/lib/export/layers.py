"""The SLS files that the top file lists: their order, their members, their rules and their proved values."""

import contextlib
import dataclasses
import functools
import json
import re

from . import rules
from .dimensions import ABSENT, Dimension
from .facts import filled
from .sharing import Division, find_divisions
from .values import host_of, label_of, text_of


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
    # See `Proving.result`.
    proof: dict = dataclasses.field(default_factory=dict)
    # By name, what each case gets. This is None if only the values of the members are known.
    divisions: dict[str, list[Division]] = None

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
        self.rule, self.doubt = None, self.doubt or (line, reason)


def task_of(estate, layer=None):
    """The task that proves an SLS, or else the top file."""
    file, members = (layer.file, layer.members) if layer else (None, {})
    listed = (some for key, some in estate.listings.items() if any(file in files for _, files in key))
    minion = estate.minions[next(iter(members or next(listed, estate.minions)))]
    return {"file": file, "given": estate.given.get(file, []), "minion": minion, "is_member": bool(members)}


def find_layers(estate, top_proof, nodegroups, sent):
    """The layers in the order of the top file. If that has a ``doubt``, they all share it."""
    made_up = () if "doubt" in top_proof else top_proof["listings"]
    made_up = [tuple((tuple(target), tuple(map(tuple, files))) for target, files in one) for one in made_up]
    listings = list(dict.fromkeys([*estate.listings, *made_up]))
    layers = {file: Layer(file, estate.files.get(file, {})) for file in _in_order(listings)}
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
    _find_own(layers.values())
    return list(layers.values())


def add_proof(layer, proof, estate, strategy):
    """Take over the proof's values, provided that they explain exactly what each of today's members gets."""
    layer.proof = proof
    # No new minion gets a file whose target is the id of an existing one.
    if layer.is_own:
        return
    if "doubt" in proof:
        return layer.distrust(proof["doubt"][1], proof["doubt"][0])
    dimensions, cells, guards = _cells_of(proof)
    parse = functools.cache(json.loads)

    def is_given(minion: str, name: str, text: str) -> bool:
        given = layer.members[minion][name]
        return text == given or text_of(filled(parse(text), minion, estate.grains[minion])) == given

    for minion, given in layer.members.items():
        values = cells.get(tuple(one.choice_of(minion, estate.grains[minion]) for one in dimensions))
        if values is None or values.keys() != given.keys() or not all(is_given(minion, *one) for one in values.items()):
            return layer.distrust(f"gives {minion} a value that no rule explains")
    layer.divisions = {
        name: find_divisions({choices: (one or {}).get(name) for choices, one in cells.items()}, dimensions, strategy)
        for name in layer.texts
    }
    if layer.rule:
        layer.rule = rules.joined("all", [layer.rule, *guards])
        shares = (share for some in layer.divisions.values() for one in some for share in one.shares)
        if not all(_fits(layer.rule, *(rule for _, rule in share.conditions)) for share in shares):
            layer.distrust("needs a longer rule than Colonnade allows")


def _cells_of(proof: dict) -> tuple[list[Dimension], dict[tuple, dict | None], list[dict]]:
    """Return the dimensions, the values by choices, and a condition for each grain without which the file fails."""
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
        # If the file has members, the missing grain stops the export instead.
        if not layer.members and (unsent := rules.grains_in(rule) - set(sent)):
            return layer.distrust(f"its target needs {min(unsent)} in inventory_grains")
        if options and _fits(rule) and estate.selected(rule) == layer.members.keys():
            layer.rule = rule
            return
    layer.distrust("no rule fits its target")


def _find_own(layers):
    """Mark per-host files. Unlike a role with one member, each file in such a folder is named after its host."""
    folders = {}
    for layer in layers:
        if layer.is_templated and not layer.rule:
            folders.setdefault(layer.label.rpartition(".")[0], []).append(layer)
        elif layer.is_templated and len(layer.members) == 1:
            [minion] = layer.members
            layer.is_own = _is_named_after(layer, minion) and rules.selects_only(layer.rule, minion)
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
