"""
Keeps the secrets of a frozen file from a host that leaves the file's target.

Such a file lists its members by name, so only a stop can do that, and only if a rule can tell that the host has left.
"""

import json
import re
import shlex
from collections.abc import Iterable
from typing import Any

from ..outline import write_key
from . import rules
from .collection import target_stop_name
from .earlier import Earlier, TargetStop
from .estate import Estate
from .layers import Layer
from .plan import Plan
from .secret_fields import Pillar
from .values import keys_of, leaves
from .wording import some_of

# Each stored stop of a target, with its file if that still exists.
StoredStops = list[tuple[TargetStop, Layer | None]]

_TESTS_MORE_THAN_ID = re.compile(r"(?<!\S)[GPIJS]\S?@")


def find_secret_targets(
    layers: list[Layer],
    top_proof: dict[str, Any],
    pillars: Iterable[Pillar],
    estate: Estate,
    nodegroups: dict[str, list[str]],
) -> tuple[dict[Layer, dict[str, Any]], list[str]]:
    """Return the rule that the members of each file must keep matching, and a problem for each file that has none."""
    secret_paths = {keys_of(path) for pillar in pillars for path in pillar.fields}
    targets: dict[Layer, dict[str, Any]] = {}
    problems: list[str] = []
    for layer in (one for one in layers if one.doubt):
        if not (names := _list_secret_names(layer, secret_paths)):
            continue
        try:
            target = layer.target or _find_target(layer, top_proof, estate, nodegroups)
        except rules.NoRule:
            problems.append(
                f"{layer.name} has secrets, which a host would keep after its grains or address change, because no "
                "rule can tell whether top.sls still gives it the file: use a plain target on the id or a grain, in a "
                f"top file that is proved, or leave them in Salt with keep={shlex.quote(','.join(names))}"
            )
            continue
        if target and rules.grains_in(target):
            targets[layer] = target
    return targets, problems


def match_stored_stops(
    layers: list[Layer], targets: dict[Layer, dict[str, Any]], master: str, earlier: Earlier
) -> StoredStops:
    """Find the file of each stop. If it is gone, a file with a new stop, the same target and its names replaces it."""
    by_name = {target_stop_name(one.label): one for one in reversed(layers)}
    known = {one.name for one in earlier.target_stops}
    new = {one: rules.for_master(master, targets[one]) for one in targets if target_stop_name(one.label) not in known}
    return [(stop, by_name.get(stop.name) or _find_successor(stop, new, earlier)) for stop in earlier.target_stops]


def list_guarded(stops: StoredStops, targets: dict[Layer, dict[str, Any]]) -> dict[Layer, set[str]]:
    """Return all names that each file has ever given. A dropped pillar stays, and a plain one may be sealed later."""
    guarded = {layer: set(layer.texts) for layer in targets}
    for stop, layer in stops:
        if layer and layer in guarded:
            guarded[layer] |= stop.guarded
    return guarded


def check_leavers(stops: StoredStops, plan: Plan, earlier: Earlier) -> list[str]:
    """Return a problem for each minion that would lose the stop of a file's target, but keep the file's secrets."""
    left: dict[str, set[str]] = {}
    for stop, layer in stops:
        leaving = (stop.members & plan.own.keys()) - set(layer.members if layer else ())
        # A minion that is not exported keeps its memberships, so it stays stopped as long as the stop is planned.
        if not _is_planned(stop, plan):
            leaving |= stop.stopped - plan.own.keys()
        for minion in leaving:
            left.setdefault(minion, set()).add(stop.collection)
    problems = []
    for minion, collections in sorted(left.items()):
        # Leaving only the file's collection would lift the stop, while a variant or a group still gives its secrets.
        collections |= earlier.named_with_secrets(minion) - set(plan.named(minion) if minion in plan.own else ())
        remove = f"colonnade minion remove {plan.master} {shlex.quote(minion)} {_write_flags(collections)}"
        delete = f"colonnade pillar delete NAME --minion {shlex.quote(minion)} --master {plan.master}"
        if minion not in plan.own:
            problems.append(
                f"{minion} has left a frozen file with secrets and is not exported, so it would get them back. "
                f"Export it too, or delete its own pillars from that file with {delete}, then run {remove}"
            )
        elif names := _list_leftover_secrets(minion, plan, earlier):
            problems.append(
                f"{minion} has left a frozen file with secrets, and would still get these secret pillars of its own, "
                f"which may come from that file: {', '.join(names)}. Delete each with {delete}. To keep one that you "
                f"set by hand, delete the others, then run {remove}"
            )
    return problems


def check_retired_stops(
    stops: StoredStops, targets: dict[Layer, dict[str, Any]], plan: Plan, earlier: Earlier, runner_id: str
) -> list[str]:
    """Report the members that are still in a file's target, but would keep its secrets if they left it later."""
    leftovers: dict[str, str] = {}
    skipped: dict[str, set[str]] = {}
    for stop, layer in stops:
        if _is_planned(stop, plan):
            continue
        # No host can leave a target that tests only its id.
        if layer and layer.target and not rules.grains_in(layer.target):
            continue
        if layer and layer not in targets:
            leftovers |= earlier.list_leftover_secrets(plan, stop.members & layer.members.keys(), stop.guarded)
        # The stop never applies to the master's own ID.
        for minion in stop.members - stop.stopped - plan.own.keys() - {runner_id}:
            skipped.setdefault(minion, earlier.named_with_secrets(minion)).add(stop.collection)
    by_flags: dict[str, list[str]] = {}
    for minion, collections in skipped.items():
        by_flags.setdefault(_write_flags(collections), []).append(minion)
    problems = [
        f"{some_of(minions)}: not exported, and would keep the secrets of a frozen file without the stop for leaving "
        f"its target. Delete a retired host with colonnade minion delete {plan.master} MINION. Include any other in "
        "the export, or delete the pillars that it got from that file with colonnade pillar delete NAME "
        f"--minion MINION --master {plan.master}, then run colonnade minion remove {plan.master} MINION {flags}"
        for flags, minions in sorted(by_flags.items())
    ]
    deleted = {one.pid for one in earlier.list_deleted(plan)}
    if stale := {label for pid, label in leftovers.items() if pid not in deleted}:
        hint = "" if earlier.names.restructure else ". restructure=True deletes those that a file still gives"
        problems.append(
            f"{some_of(stale)}: these secret pillars would stay with a host that leaves its target, because this "
            "export ends the stop of a frozen file. First move any that you set by hand to a collection of your own. "
            f"Delete the others with colonnade pillar delete NAME, adding either --collection ID or "
            f"--minion MINION --master {plan.master}{hint}"
        )
    return problems


def _is_planned(stop: TargetStop, plan: Plan) -> bool:
    return stop.collection in plan.collections and stop.name in plan.collections[stop.collection].stops


def _find_successor(stop: TargetStop, new_rules: dict[Layer, dict[str, Any]], earlier: Earlier) -> Layer | None:
    stored_rules = [rule for one in stop.lifting if (rule := earlier.names.rules.get(one))]
    for layer, rule in new_rules.items():
        has_same_target = any(rules.rule_to_store(rule, stored) == stored for stored in stored_rules)
        if has_same_target and stop.guarded & {*layer.texts}:
            return layer
    return None


def _write_flags(collections: set[str]) -> str:
    return " ".join(f"--collection {one}" for one in sorted(collections))


def _list_leftover_secrets(minion: str, plan: Plan, earlier: Earlier) -> list[str]:
    """Even ``restructure`` must not leave these to ``finish``, because the import has lifted the stop by then."""
    own = earlier.names.own.get(minion, {})
    secret = {name for name, one in own.items() if one.gives_secret}
    return sorted(secret - plan.own[minion].keys())


def _list_secret_names(layer: Layer, secret_paths: set[tuple[str, ...]]) -> list[str]:
    def is_secret(name: str, text: str) -> bool:
        return any(keys_of(path) in secret_paths for path, _ in leaves(json.loads(text), (write_key(name),)))

    given = {pair for values in layer.members.values() for pair in values.items()}
    return sorted({name for name, text in given if is_secret(name, text)})


def _find_target(
    layer: Layer, top_proof: dict[str, Any], estate: Estate, nodegroups: dict[str, list[str]]
) -> dict[str, Any] | None:
    """Return None if only the id decides who gets the file. Raises ``NoRule``."""
    if (layer.is_templated or "doubt" in top_proof) and layer.file in estate.conditional:
        raise rules.NoRule
    if all(_tests_only_id(kind, text, nodegroups) for _, text, kind in layer.targets):
        return None
    options = [rules.rule_of(kind, text, nodegroups, estate.grains.values()) for _, text, kind in layer.targets]
    target: dict[str, Any] = rules.joined("any", options)
    fits = rules.fits(rules.rule_to_store(rules.for_master("", target), None))
    if not fits or estate.selected(target, layer.members) != layer.members.keys():
        raise rules.NoRule
    return target


def _tests_only_id(kind: str, text: str, nodegroups: dict[str, list[str]]) -> bool:
    if kind not in ("compound", "nodegroup"):
        return kind in ("glob", "pcre", "list")
    groups = [text] if kind == "nodegroup" else re.findall(r"N@(\S+)", text)
    words = (word for group in groups for word in nodegroups.get(group, ()))
    return not _TESTS_MORE_THAN_ID.search(" ".join([text, *words]))
