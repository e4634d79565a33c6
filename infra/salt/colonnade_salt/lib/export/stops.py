"""
Makes a pillar fail where the export doesn't know what Salt would give.

A stop is a pillar that refers to a name that doesn't exist, so the merge fails on it. The reference holds the
message. A hidden pillar with the same name lifts the stop.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Any

from . import rules
from .collection import LIFT, Collection, stop_name, target_stop_name
from .combinations import Combinations
from .crowding import ROOM
from .estate import Estate
from .layers import Layer
from .markers import FILE_INFIX, MERGE_OPTIONS, NOT_PROVED, STOP, STOPS_SUFFIX, TOP_LABEL
from .naming import Names
from .placing import Conflict, can_use_rule, find_conflicts, find_poor_models
from .plan import MAX_COLLECTIONS, Plan
from .values import matches_any, slug

# Colonnade recognizes an export that has stops by an empty collection, whose name remembers ``partial``.
TITLES = {False: "Stops", True: "Stops (off)"}
# The key under which the stop of a file's target lists the file's pillars.
GUARDED = "guards"
_TOP = "top.sls"
_UNPLACED = "is not proved, and nobody has placed this minion"
_EXPORT = "Export again"


def stop_of(message: str, unless: str = "") -> dict[str, Any]:
    """``unless`` is a written path. The stop ends when the minion has a value of its own there."""
    return {"!ref": ":".join(filter(None, [STOP, re.sub(r"[\\:'}]", r"\\\g<0>", message), unless]))}


class Stops:
    """Adds the stops to a finished plan. ``lines`` describes them for the preview."""

    def __init__(self, plan: Plan, estate: Estate, names: Names, is_partial: bool) -> None:
        self._plan, self._estate, self._names, self._is_partial = plan, estate, names, is_partial
        # A full minion may lose only the collections `MASTER.stop.…`. A hidden stop must not fail its pillar.
        self._prefix = "stop" if is_partial and len(plan.collections) > MAX_COLLECTIONS else "00-stop"
        self._by_rule: dict[str, Collection] = {}
        self._unaffected: dict[str, Collection] = {}
        self._like = f"colonnade minion add {plan.master} MINION --like OTHER"
        self._poor_models: set[str] = set()
        self.lines: list[str] = []
        # For each file that stops new hosts which Salt would serve, whether it stops all of them.
        self.unproved: dict[str, bool] = {}
        # The stops that apply after the collection that lifts them.
        self._lifted_early: list[str] = []

    def add(self, layers: list[Layer], top_proof: dict[str, Any], keep: list[str]) -> None:
        self._poor_models = find_poor_models(layers, self._plan, self._estate)
        if "doubt" in top_proof:
            steps = [] if any(self._plan.own.values()) else self._offer_like(list(self._plan.own))
            self._stop_unplaced(_TOP, TOP_LABEL, None, [self._placed()], f"{_TOP} {_UNPLACED}. {_advise(steps)}")
        elif "followed" in top_proof:
            self._follow_top(top_proof["followed"])
        else:
            self._stop_top(top_proof["failures"])
        for layer in () if "doubt" in top_proof else layers:
            if layer.stays_in_salt:
                continue
            if layer.doubt:
                self._stop_frozen(layer, layers, keep)
            elif layer.followed:
                self._stop_others(layer.name, layer.label, layer.target, layer.followed)
            elif layer.target and not (layer.proof["path"] or layer.members):
                self._stop_missing(layer)
            elif layer.target and layer.proof.get("failures") and not layer.is_own:
                # The collections of a lenient file also match some minions for which it fails.
                lifting = [] if layer.proof["is_lenient"] or layer.is_of_one_host else self._plan.of_file[layer.file]
                self._stop_failures(layer.name, layer.label, layer.target, layer.proof["failures"], lifting)

    def require_targets(
        self, targets: dict[Layer, dict[str, Any]], guarded: dict[Layer, set[str]], runner_id: str
    ) -> None:
        """Stop the members of these frozen files, and lift the stop by the rule of each file's target."""
        master = self._plan.master
        lifting: dict[str, Collection] = {}
        # A runner has no inventory, so no rule on grains would ever match it.
        is_runner = rules.one_of("minion_id", [runner_id])
        for layer, target in targets.items():
            name = target_stop_name(layer.label)
            grains = _grains(rules.grains_in(target))
            why = f"{layer.name} has secrets, and this minion is outside its target, which tests {grains}"
            step = "Correct or send its grains, or export again, which first names any of its own secrets to delete"
            self.base_of(layer).stops[name] = {"stop": stop_of(f"{why}. {step}"), GUARDED: sorted(guarded[layer])}
            for label, condition in ((layer.label, target), ("orchestrations", is_runner)):
                rule = rules.rule_to_store(rules.for_master(master, condition), None)
                if (key := repr(rule)) not in lifting:
                    wanted = f"{master}.stop.target.{slug(label, '.', 48)}"
                    lifting[key] = self._plan.add(wanted, f"Target of {label}", self._estate.selected(rule), rule)
                lifting[key].stops[name] = LIFT
            self._lifted_early.append(name)
            self.lines.append(f"{layer.name}: a host that leaves its target")

    def require_inventory(self, runner_id: str) -> None:
        """No rule on grains matches a minion without an inventory, not even a stop's. A runner never has one."""
        ruled = (one.rule for one in self._plan.collections.values() if one.rule)
        if self._is_partial or not (grains := {name for rule in ruled for name in rules.grains_in(rule)}):
            return
        why = f"the files read {_grains(grains)}, and this minion has no inventory"
        step = "Set the option inventory_token_file, then run salt-run colonnade.inventory (for salt-ssh: hosts=FILE)"
        is_known = {"any": [{"field": rules.GRAINS + min(grains), "op": op} for op in ("exists", "absent")]}
        master = self._plan.master
        name = f"{stop_name(TOP_LABEL)}/inventory"
        # Today's minions keep their files even if two more collections don't fit.
        crowded = (minion for minion in self._plan.own if len(self._plan.joined(minion)) + 2 > ROOM)
        others = {"not": rules.one_of("minion_id", sorted([runner_id, *crowded]))}
        self._collection("inventory", others).stops[name] = stop_of(f"{why}. {step}")
        rule = rules.for_master(master, others, is_known)
        lifting = self._plan.add(f"{master}.stop.inventory", "Has inventory", self._estate.selected(rule), rule)
        lifting.stops[name] = LIFT
        self.lines.append(f"{_TOP}: a host without an inventory")

    def base_of(self, layer: Layer) -> Collection:
        """Return the collection that lists all members of a frozen file."""
        wanted = f"{self._plan.master}{FILE_INFIX}{slug(layer.label, '.', 48)}"
        found: list[Collection] = self._plan.of_file[layer.file]
        if base := next((one for one in found if re.fullmatch(rf"{re.escape(wanted)}(-\d+)?", one.id)), None):
            return base
        found.append(self._plan.add(wanted, layer.label, layer.members))
        found[-1].name += NOT_PROVED
        return found[-1]

    def records(self) -> Iterator[dict[str, Any]]:
        """With ``partial``, the stops are hidden, so they fail nothing, but ``health`` still names their minions."""
        master, is_partial = self._plan.master, self._is_partial
        yield {"kind": "collection", "id": master + STOPS_SUFFIX, "name": TITLES[is_partial], "rule": None}
        for one in self._plan.collections.values():
            for name, outline in one.stops.items():
                content = {"name": name, "outline": outline, "hidden": is_partial or outline is LIFT}
                yield {"kind": "pillar", "tgt_type": "collection", "collection_id": one.id, **content}
        if self._lifted_early and self._plan.strategy == "whole":
            # Only in a merged pillar does an earlier hidden layer count.
            options = {"name": MERGE_OPTIONS, "value": dict.fromkeys(self._lifted_early, "deep")}
            yield {"kind": "pillar", "tgt_type": "collection", "collection_id": f"{master}.00-merge", **options}
        # Salt has just rendered today's minions, so no stop applies to them.
        for minion in self._plan.own:
            stops = [pair for one in self._plan.joined(minion) for pair in one.stops.items()]
            for name in sorted({name for name, _ in stops} - {name for name, outline in stops if outline is LIFT}):
                content = {"name": name, "outline": LIFT, "hidden": True}
                yield {"kind": "pillar", "tgt_type": "minion", "master": master, "minion_id": minion, **content}

    def _placed(self) -> Collection:
        """Return the collection of the minions that are known to have all their files. It keeps a user's rule."""
        wanted = f"{self._plan.master}{FILE_INFIX}top"
        if wanted not in self._plan.collections:
            rule = self._names.rules[wanted] if self._names.must_keep(wanted) else None
            one = self._plan.add(wanted, f"top{NOT_PROVED}", self._plan.own, rule)
            one.listed = one.members
        placed: Collection = self._plan.collections[wanted]
        return placed

    def _collection(self, label: str, *parts: dict[str, Any] | None) -> Collection:
        """Stops with the same rule share a collection. Its id sorts early, so that the files' collections win."""
        rule = rules.rule_to_store(rules.for_master(self._plan.master, *filter(None, parts)), None)
        if (key := repr(rule)) not in self._by_rule:
            wanted = f"{self._plan.master}.{self._prefix}.{slug(label, '.', 48)}"
            self._by_rule[key] = self._plan.add(wanted, f"Stop for {label}", self._estate.selected(rule), rule)
        return self._by_rule[key]

    def _stop_frozen(self, layer: Layer, layers: list[Layer], keep: list[str]) -> None:
        base = None if layer.is_own else self.base_of(layer)
        reads = f" reads {_grains(layer.grains)} and" if layer.grains else ""
        if base and layer.target and self._lacks_values(layer, base, keep):
            why = f"{layer.name}{reads} is not proved, and no exported minion gets it, so {base.id} is empty"
            # Joining still lifts the stop, because users may supply the values by hand, in any scope.
            return self._stop_unplaced(layer.name, layer.label, layer.target, [base], f"{why}. {_EXPORT}")
        steps = self._offer_like(list(layer.members)) if base else []
        if base and can_use_rule(layer, layers, self._plan, self._estate):
            steps.append(f"give {base.id} a membership rule")
        lifting = ([base] if base else []) + ([] if layer.target else [self._placed()])
        message = f"{layer.name}{reads} {_UNPLACED}. {_advise(steps)}"
        return self._stop_unplaced(layer.name, layer.label, layer.target, lifting, message)

    def _offer_like(self, models: list[str]) -> list[str]:
        return [f"run {self._like}"] if models and self._poor_models.isdisjoint(models) else []

    def _lacks_values(self, layer: Layer, base: Collection, keep: list[str]) -> bool:
        """An empty collection can be right if somebody has filled or used it, or if its pillars stay in Salt."""
        is_in_use = base.rule or self._names.pillars.get(base.id)
        is_kept = any(matches_any(word, keep) for word in layer.proof["words"])
        return not (layer.members or layer.is_unconditional or is_in_use or is_kept or self._is_partial)

    def _stop_unplaced(
        self, file: str, label: str, target: dict[str, Any] | None, lifting: list[Collection], message: str
    ) -> None:
        stopping = self._collection(label, target)
        stopping.stops[stop_name(label)] = stop_of(message)
        self.unproved[file] = stopping.rule == self._plan.of_master
        for one in lifting:
            one.stops[stop_name(label)] = LIFT

    def require_order(self, layers: list[Layer]) -> None:
        """Stop a host that joins a frozen file, if that would override a file which Salt applies later."""
        for layer in (one for one in layers if one.doubt and not self._is_partial):
            for number, conflict in enumerate(find_conflicts(layer, layers, self._plan, self._estate), 1):
                if not (unaffected := self._collect_unaffected(conflict)):
                    continue
                name = f"{stop_name(layer.label)}/order-{number}"
                why = f"{layer.name} would override {conflict.later.name}, which Salt applies later"
                step = f"{_EXPORT}, or give this minion its own value at this path"
                conflict.frozen.stops[name] = [stop_of(f"{why}. {step}", path) for path in conflict.paths]
                for one in (*unaffected, *conflict.corrections):
                    one.stops[name] = LIFT
                self._lifted_early.append(name)

    def _collect_unaffected(self, conflict: Conflict) -> list[Collection]:
        """Return the collections that lift the stop of a conflict, or none if they would exceed a limit."""
        plan, label = self._plan, conflict.later.label
        options = [rules.joined("any", conflict.unaffected), *conflict.unaffected]
        combined, *separate = (rules.rule_to_store(rules.for_master(plan.master, one), None) for one in options)
        needed = {repr(rule): rule for rule in ([combined] if rules.fits(combined) else separate)}
        new = {key: rule for key, rule in needed.items() if key not in self._unaffected}
        is_crowded = any(len(plan.joined(minion)) + len(new) > MAX_COLLECTIONS for minion in plan.own)
        if is_crowded or not all(rules.fits(rule) and rules.is_understood(rule) for rule in new.values() if rule):
            return []
        # A full minion may lose a collection with this prefix, and is then stopped.
        wanted = f"{plan.master}.stop.without.{slug(label, '.', 48)}"
        for key, rule in new.items():
            self._unaffected[key] = plan.add(wanted, f"No conflict with {label}", self._estate.selected(rule), rule)
        return [self._unaffected[key] for key in needed]

    def _follow_top(self, followed: Combinations) -> None:
        for one in followed.found if followed.grains else ():
            wanted = self._names.of_variant(f"{self._plan.master}{FILE_INFIX}top", [one.label])
            rule = rules.for_master(self._plan.master, *one.conditions)
            self._plan.add(wanted, f"top, {one.label}", one.members, rule).stops[stop_name(TOP_LABEL)] = LIFT
        self._stop_others(_TOP, TOP_LABEL, None, followed)

    def _stop_others(self, file: str, label: str, target: dict[str, Any] | None, followed: Combinations) -> None:
        if followed.grains:
            why = f"{file} reads {_grains(followed.grains)}, and no exported minion had the same values"
            models = [minion for one in followed.found for minion in one.members]
            step = _advise(self._offer_like(models) if followed.is_shared else [])
            self.unproved[file] = False
            self._collection(label, target).stops[stop_name(label)] = stop_of(f"{why}. {step}")
            self.lines.append(f"{file}: new values of {', '.join(followed.grains)}")

    def _stop_top(self, failures: list[list[dict[str, Any]]]) -> None:
        """A top file that fails for every new id, as it does without a host's file, only needs that host placed."""
        by_id = [one for one in failures if not rules.grains_in(rules.for_master("", *one))]
        if not by_id or len(self._plan.own) > rules.MOST_LISTED:
            return self._stop_failures(_TOP, TOP_LABEL, None, failures, [])
        rule = rules.for_master(self._plan.master, rules.one_of("minion_id", sorted(self._plan.own)))
        known = self._plan.add(f"{self._plan.master}{FILE_INFIX}top.known", "top, known ids", self._plan.own, rule)
        known.stops[stop_name(TOP_LABEL)] = LIFT
        for conditions in by_id:
            why = f"{_TOP} fails in Salt for this id. Add it to the files and export again, or run {self._like}"
            self._collection(TOP_LABEL, *conditions).stops[stop_name(TOP_LABEL)] = stop_of(why)
        self.lines.append(f"{_TOP}: fails in Salt for new ids")
        return self._stop_failures(_TOP, TOP_LABEL, None, [one for one in failures if one not in by_id], [])

    def _stop_missing(self, layer: Layer) -> None:
        one = self._collection(f"{layer.label}.fails", layer.target)
        why = f"{_TOP} lists {layer.name}, which is missing. Add it and export again, or change the rule of {one.id}"
        one.stops[f"{stop_name(layer.label)}/fails"] = stop_of(why)
        self.lines.append(f"{layer.name}: is missing")

    def _stop_failures(
        self,
        file: str,
        label: str,
        target: dict[str, Any] | None,
        failures: list[list[dict[str, Any]]],
        lifting: list[Collection],
    ) -> None:
        name, read = f"{stop_name(label)}/fails", set[str]()
        for conditions in failures:
            grains = rules.grains_in(rules.for_master("", *conditions)) or {"id"}
            one = self._collection(f"{label}.fails", target, *conditions)
            why = f"{file} fails in Salt for this minion, because of {_grains(grains)}"
            step = f"run {self._like}" if lifting else f"set its values and exclude it from the rule of {one.id}"
            one.stops[name] = stop_of(f"{why}. Correct the grain, or {step}")
            read |= grains
        for one in lifting:
            one.stops[name] = LIFT
        self.lines += [f"{file}: fails in Salt for some values of {', '.join(sorted(read))}"] * bool(read)

    def spare_crowded(self) -> None:
        """A stop that is lifted by name must not push a minion's other collections past the limit."""
        crowded = [minion for minion in self._plan.own if len(self._plan.joined(minion)) > ROOM]
        lifted = {m: {name for one in self._plan.joined(m) if one.lists(m) for name in one.stops} for m in crowded}
        for one in self._by_rule.values():
            if spared := [minion for minion in crowded if minion in one.members and one.stops.keys() <= lifted[minion]]:
                one.rule = rules.joined("all", [one.rule, {"not": rules.one_of("minion_id", spared)}])


def _advise(shortcuts: list[str]) -> str:
    """The shortcuts give a host the values of others, and only Salt can tell whether those are right."""
    condition = "If Salt would give it the same values as another minion"
    check = "Then check it with salt-run colonnade.compare"
    return f"{_EXPORT}. {condition}, {', or '.join(shortcuts)}. {check}" if shortcuts else _EXPORT


def _grains(names: Iterable[str]) -> str:
    names = sorted(names)
    return f"the grain{'s' * (len(names) > 1)} {', '.join(names)}"
