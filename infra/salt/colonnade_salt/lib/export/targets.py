"""A plan that keeps the collections of an earlier export, which made one for each target of the top file."""

import json
import re

from .facts import is_reference
from .values import leaves, merge_all, slug, text_of


def keep_targets(plan, estate, layers, earlier):
    """Fill the collections of targets with today's values. Returns the names that no proof confirms, by warning."""
    by_file = {layer.file: layer for layer in layers}
    unsure = {name for layer in layers if not layer.is_own for name in layer.texts if _varies(layer, name)}
    left, digits = {one["id"]: one for one in earlier.of_targets}, max(2, len(str(len(estate.targets))))
    for number, (target, members) in enumerate(estate.targets.items(), 1):
        label = slug(re.sub(r"\b[A-Z]@|\\[a-z]", "", target[1])) or "all"
        target_id = f"{plan.master}.{number:0{digits}}-{label}"
        texts = {minion: _merged(plan, estate, minion, files) for minion, files in members.items()}
        found = [left.pop(one) for one in _ids_of(target_id, label, plan.master, left)]
        if not found:
            unsure.update(name for values in texts.values() for name in values if list(members) != [target[1]])
        for one in found:
            kept = plan.add(one["id"], one["name"], estate.selected(one["rule"]), one["rule"])
            names = [name for scope, name in earlier.pillars if scope == ("collection", kept.id)]
            if kept.members == texts.keys() and "." not in kept.id.removeprefix(f"{plan.master}."):
                files = {file for files in members.values() for file in files}
                names += [name for file in sorted(files) for name in by_file[file].texts if name not in unsure]
            for name in names:
                pairs = [(minion, texts.get(minion, {}).get(name)) for minion in sorted(kept.members)]
                if pairs and all(text is not None for _, text in pairs):
                    kept.pillars[name] = plan.generalise(name, pairs)[0]
    for one in left.values():
        plan.add(one["id"], one["name"], estate.selected(one["rule"]), one["rule"])
    plan.sort_memberships()
    plan.complete()
    shared = {name for one in plan.collections.values() for name in one.pillars}
    unsure |= {name for layer in layers if not layer.is_own for name in layer.texts if name not in shared}
    advice = "the collections of an earlier export are kept, and restructure=True would replace them"
    return {f"{advice}; until then, a new minion may lack or get a wrong value for": unsure}


def _varies(layer, name):
    if not layer.rule or layer.is_templated:
        return True
    shares = [share for one in layer.divisions[name] for share in one.shares]
    scalars = (scalar for share in shares for _, scalar in leaves(share.value, ()))
    return any(share.conditions for share in shares) or any(map(is_reference, scalars))


def _ids_of(target_id, label, master, collections):
    """Find the target's collections. Fall back to its label, because inserting a target changes later numbers."""
    patterns = (re.escape(target_id), rf"{re.escape(master)}\.\d+-{re.escape(label)}")
    found = ([one for one in collections if re.match(rf"{pattern}(\.|$)", one)] for pattern in patterns)
    return next(filter(None, found), [])


def _merged(plan, estate, minion, files):
    given = {}
    for file in files:
        for name, text in estate.files[file][minion].items():
            given.setdefault(name, []).append(json.loads(text))
    return {name: text_of(merge_all(values, plan.strategy)) for name, values in given.items()}
