"""The SLS files that the top file lists: their order, their members, and the rules that the proofs confirm."""

import contextlib
import dataclasses
import json
import re

from . import rules
from .facts import generalise
from .proof import fails_for_strangers
from .sharing import find_shares
from .values import host_of, label_of, text_of

EVERYBODY = {"all": []}
_MOST_SHAPES = 32


@dataclasses.dataclass(eq=False)
class Layer:
    """One SLS with its includes."""

    # The environment and the SLS.
    file: tuple
    # Minion -> name -> value.
    members: dict
    # The targets that list it.
    targets: list
    # The files that the top file lists after it, anywhere.
    later: set = dataclasses.field(default_factory=set)
    # Without a rule, members are listed by name, and `why` gives the reason.
    rule: dict = None
    why: str = ""
    # The top file lists it differently for some ids or grains.
    is_templated: bool = False
    # The file belongs to a single minion, or to an id that is not a minion.
    is_own: bool = False
    # Release 0.3 found no rule for such a target, and listed the members by name.
    has_newer_rule: bool = False
    proof: dict = None

    @property
    def included(self):
        """The included files that its values omit, because every minion has already received them."""
        return {(self.file[0], sls) for sls in self.proof.get("included", ())}

    @property
    def label(self):
        return label_of(self.file)


def top_task(estate, sent):
    """The task that proves the top file."""
    return _task(estate, None, _of_usual_environment(estate), EVERYBODY, sent)


def _of_usual_environment(estate):
    by_env = {}
    for minion in estate.minions.values():
        by_env.setdefault(minion["pillarenv"], []).append(minion["id"])
    return max(by_env.values(), key=len)


def task_of(estate, layer, sent):
    """The task that proves an SLS."""
    return {**_task(estate, layer.file, list(layer.members), layer.rule or EVERYBODY, sent), "is_own": layer.is_own}


def _task(estate, file, members, rule, sent):
    listing = (some for key, some in estate.listings.items() if any(file in files for _, files in key))
    first = next(iter(members or next(listing, None) or _of_usual_environment(estate)))
    env = estate.minions[first]["pillarenv"]
    others = dict.fromkeys([*members, *estate.pillars])
    others = [one for one in others if one != first and estate.minions[one]["pillarenv"] == env]
    shapes = ({name: estate.grains[minion].get(name) for name in sent} for minion in members)
    return {
        "file": file,
        "given": estate.given.get(file, []),
        "minion": estate.minions[first],
        "members": list({repr(shape): shape for shape in shapes}.values())[:_MOST_SHAPES],
        "rule": rule,
        "donors": [(one, estate.grains[one]) for one in others[:1] + others[1:][-1:]],
        "is_own": False,
    }


def find_layers(estate, top_proof, nodegroups, sent):
    """The layers in the order of the top file."""
    layers = {file: Layer(file, estate.files.get(file, {}), []) for file in _in_order(estate, top_proof)}
    listings = {}
    for listing in estate.listings:
        for target, files in listing:
            for file in files:
                listings.setdefault(file, {}).setdefault(listing, []).append(target)
    for file, layer in layers.items():
        listed = listings.get(file, {})
        layer.targets = list(dict.fromkeys(target for targets in listed.values() for target in targets))
        texts = {listing: text_of(targets) for listing, targets in listed.items()}
        members = [(one, estate.grains[one], texts.get(key)) for key, some in estate.listings.items() for one in some]
        _find_rule(layer, estate, top_proof, members, nodegroups)
        if layer.rule and not layer.members and not rules.grains_in(layer.rule) <= set(sent):
            layer.rule = None
    for listing in estate.listings:
        files = [file for _, files in listing for file in files]
        for file in set(files):
            layers[file].later.update(files[files.index(file) + 1 :])
    _find_own(layers.values())
    # A template may list any of the other files for a new minion, so the warnings need their names.
    unused = map(tuple, top_proof["files"] if top_proof.get("reads_grains") else ())
    unused = [file for file in unused if file not in layers and file not in estate.used]
    return [*layers.values(), *(Layer(file, {}, []) for file in unused)]


def _in_order(estate, top_proof):
    """Combine the minions' file orders. A file that only some minions get follows its predecessor in their list."""
    order = []
    for listing in estate.listings:
        files = list(dict.fromkeys(file for _, files in listing for file in files))
        for at, file in enumerate(files):
            if file not in order:
                order.insert(order.index(files[at - 1]) + 1 if at else 0, file)
    return list(dict.fromkeys([*order, *(tuple(json.loads(name)) for name in top_proof.get("names", ()))]))


def _find_rule(layer, estate, proof, members, nodegroups):
    layer.is_templated, layer.why = True, "the top file lists a file for each minion"
    if "names" not in proof:
        return
    name = text_of(layer.file)

    def common(pairs):
        if len({text for _, text in pairs}) > 1 and not fails_for_strangers(proof):
            pairs = [(minion, _without_own_id(text, minion)) for minion, text in pairs]
        return generalise(pairs, may_refer=lambda _: False)

    shares, gaps, _ = find_shares(proof, name, members, common)
    if gaps:
        if len({minion["pillarenv"] for minion in estate.minions.values()}) > 1:
            layer.why = "the minions have different pillarenvs, which no rule can test"
        if grains := [cause for cause in proof["causes"].get(name, ()) if cause != "id"]:
            layer.why = f"the top file lists it by the grain {', '.join(grains)}, which no rule can use"
        return
    layer.is_templated, layer.why = any(share.conditions for share in shares), "no membership rule fits its target"
    with contextlib.suppress(rules.NoRule, re.error):
        options = []
        for share in shares:
            # A nodegroup that the master does not define matches nobody.
            known = [one for one in share.value if one[2] != "nodegroup" or one[1] in nodegroups] or share.value
            targets = [rules.rule_of(kind, text, nodegroups, estate.grains.values()) for _, text, kind in known]
            layer.has_newer_rule |= known != share.value
            options.append(rules.joined("all", [rules.joined("any", targets), *(one for _, one in share.conditions)]))
        rule = rules.joined("any", options)
        if options and rules.fits(rules.for_master("", rule)) and estate.selected(rule) == layer.members.keys():
            proved = {tuple(target) for share in shares for target in share.value}
            layer.rule = rule
            layer.has_newer_rule |= rules.is_newer(rule) or not proved.issuperset(layer.targets)


def _without_own_id(text: str, minion: str) -> str:
    """Replace the minion's own id with ``*``, because the target ``'{{ grains.id }}'`` matches every minion."""
    own = ([minion, "compound"], [minion, "glob"])
    return text_of([[env, "*", "compound"] if rest in own else [env, *rest] for env, *rest in json.loads(text)])


def _find_own(layers):
    """Mark per-host files. Unlike a role with one member, each file in such a folder is named after its host."""
    folders = {}
    for layer in layers:
        if layer.is_templated and not layer.rule:
            folders.setdefault(layer.label.rpartition(".")[0], []).append(layer)
        elif len(layer.targets) == 1 and not layer.is_templated:
            _, text, kind = layer.targets[0]
            is_id = kind in ("compound", "glob") and re.fullmatch(r"[\w.-]+", text)
            layer.is_own = bool(is_id) and set(layer.members) <= {text}
    for folder, found in folders.items():
        named = [one for one in found if len(one.members) == 1 and _is_named_after(one, *one.members)]
        if not folder or all(one in named or not one.members for one in found):
            for layer in named:
                layer.is_own = True


def _is_named_after(layer, minion):
    host, label = (re.sub(r"[^a-z0-9]+", "-", f"-{text.lower()}-") for text in (host_of(minion), layer.label))
    return host in label
