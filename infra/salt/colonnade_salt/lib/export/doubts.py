"""The warnings of what the export could not prove for new minions. Each names its reason, and then the keys."""

import itertools

from ..outline import write_key, write_path
from .dimensions import MADE_UP, OTHER, Dimension, named_values
from .plan import is_proved, names_of
from .proof import ID, STRANGERS
from .sharing import choices_of
from .values import text_of


def find_doubts(layers, top_proof, plan, sent, whole_secrets):
    """The keys or other subjects by the text of their warning. No key inside the whole secrets is named."""
    found = {}
    for layer in layers:
        for text, subjects in _of_layer(layer, plan, sent, whole_secrets):
            found.setdefault(text, set()).update(subjects)
        for text in _of_grains(top_proof, text_of(layer.file)) if "names" in top_proof else ():
            found.setdefault(text, set()).update(_keys(names_of(layer)))
    if idle := top_proof.get("idle"):
        text = f"the top file reads {', '.join(idle)}, but no tried value changed the result, so check"
        found[text] = ["the files of a new minion"]
    if set(top_proof.get("ids") or ()).isdisjoint(STRANGERS):
        text = "the top file fails for a made-up id, so check that new minions may join"
        found[text] = [one for layer in layers if layer.rule for one in _collections(layer, plan)]
    for first, second in itertools.combinations([one for one in layers if one.file in plan.of_file], 2):
        if first.is_templated and first.file in second.included:
            found[f"{second.label} includes {first.label}, which a new minion may lack"] = _keys(names_of(first))
        # Salt merges a file again where a later one includes it.
        is_repeated = any(first.file in one.included for one in layers[layers.index(second) + 1 :])
        if is_repeated or (second.rule and _may_swap(first, second)):
            text = f"for a new minion, Salt may merge {first.label} at another place than Colonnade, so check"
            found.setdefault(text, set()).update(_keys(plan.conflicts(first.file, second.file)))
    return found


def find_frozen(estate, plan):
    """The keys of the files that call functions, by the text of their warning."""
    found = {}
    exported = {name for one in plan.collections.values() for name in one.pillars}.union(*plan.own.values())
    for label, (functions, names) in sorted(estate.calls.items()):
        text = f"{label} calls {', '.join(sorted(functions))}, and Colonnade keeps only today's answers"
        if names:
            found[f"{text}; if they can change, use keep= for"] = _keys(names & exported)
        else:
            found[f"{text}, so it will not notice changes to"] = ["what it gives"]
    return found


def _of_layer(layer, plan, sent, whole_secrets):
    keys = _keys(names_of(layer))
    if not layer.members and layer.file not in plan.of_file:
        if targets := ", ".join(text for _, text, _ in layer.targets):
            advice = " (for salt-ssh, use hosts=)" if layer.is_own else ""
            yield f"no minion matches {targets}{advice}, so {layer.label} is not exported", keys or ["all of it"]
        elif keys:
            yield "no minion gets these files, so they are not exported", [f"{layer.label} ({', '.join(keys)})"]
        return
    if layer.is_own:
        if layer.is_templated:
            yield "each minion has a file of its own, so a new minion needs its own value for", keys
        return
    if not is_proved(layer):
        yield f"{layer.label} renders for no other id, so a new minion needs its own value for", keys
        return
    if layer.file in plan.of_file and not layer.rule:
        yield f"{layer.why}, so you must add new minions to", _collections(layer, plan)
    if unused := plan.unused.get(layer.file):
        text = "these files are exported only for the grains of today's members, so for other grains check"
        yield text, [f"{layer.label} ({', '.join(sorted(_keys(unused)))})"]
    for name, paths in plan.left_out.get(layer.file, {}).items():
        text = f"{layer.label} is exported only for the combinations of grains that minions have, so for others check"
        yield text, _keys([name]) if name in whole_secrets else map(write_path, paths)
    if set(layer.proof["ids"]).isdisjoint(STRANGERS):
        yield f"{layer.label} fails for a made-up id, so for a new minion check", keys
    for grain in layer.proof["only_known"]:
        yield f"{layer.label} fails for a made-up value of the grain {grain}, so for a new minion check", keys
    if untried := layer.proof["untried"]:
        text = f"{layer.label} reads {', '.join(untried)}, and not all their combinations were tried, so check"
        yield text, keys
    if idle := layer.proof["idle"]:
        yield f"{layer.label} reads {', '.join(idle)}, but no tried value changed the result, so check", keys
    for name in names_of(layer):
        paths = [() if name in whole_secrets else path for path in plan.gaps.get((layer.file, name), ())]
        paths = [tuple("*" if MADE_UP in key else key for key in path) for path in paths]
        yield _why_own(layer, name, sent), [write_path((write_key(name), *path)) for path in paths]
        for text in _of_grains(layer.proof, name):
            yield text, _keys([name])


def _collections(layer, plan):
    return [f"{one.id} ({', '.join(_keys(one.pillars))})" for one in plan.of_file.get(layer.file, ())]


def _why_own(layer, name, sent):
    causes = layer.proof["causes"].get(name, ())
    grains = [one for one in causes if one != ID]
    dimensions = [Dimension.of(one).label for one in layer.proof["names"].get(name, {}).get("dimensions", ())]
    if not causes and dimensions:
        unknown = " or ".join(dict.fromkeys(dimensions))
        return f"with a new value of the grain {unknown}, a new minion needs its own value for"
    sources = ["the id"] * (ID in causes or not grains)
    sources += [f"the grain{'s' * (len(grains) > 1)} {', '.join(grains)}"] * bool(grains)
    unsent = [one for one in grains if one.partition(":")[0] not in sent]
    advice = f" (inventory_grains lacks {', '.join(unsent)})" if unsent else ""
    # The causes are those of the whole name, so a path may depend only on a grain that rules can use.
    unless = f", unless a rule by {' or '.join(dict.fromkeys(dimensions))} gives it," if dimensions else ""
    return f"{layer.label} reads {' and '.join(sources)}{advice}, so{unless} a new minion needs its own value for"


def _of_grains(proof, name):
    choices = choices_of(proof)
    for dimension in map(Dimension.of, proof["names"].get(name, {}).get("dimensions", ())):
        if OTHER in choices[dimension]:
            values = ", ".join(map(str, named_values(choices[dimension]))) or "absent"
            yield f"if the grain {dimension.label} of a new minion is not one of {values}, check"
    for grain in proof["unseen"].get(name, ()):
        yield f"if a new minion has the grain {grain}, check"


def _may_swap(first, second):
    """Named collections come last. A template, or a second target of a file, can change the order too."""
    is_unlisted = not (first.targets and second.targets)
    return not first.rule or is_unlisted or (first.is_templated and second.is_templated) or first.file in second.later


def _keys(names):
    return [write_path((write_key(name),)) for name in names]
