"""Finds what earlier exports created, and decides what to keep, change or remove."""

import dataclasses
import fnmatch
import re

from ..api import ApiError, call_api
from ..fleet import counted
from ..outline import read_key
from .collection import LIFT, stop_name, target_stop_name
from .estate import Estate
from .markers import FILE_INFIX, MERGE_OPTIONS, STOPS_SUFFIX
from .naming import Names
from .plan import MERGE_TITLE, Plan
from .stops import GUARDED, TITLES
from .stored import Stored, list_all, read_stored, scope_of
from .values import keys_of
from .wording import describe_refusal, some_of


@dataclasses.dataclass
class TargetStop:
    """A stored stop for the members of a frozen file that leave its target."""

    name: str
    collection: str
    members: set[str]
    # The members for which no collection lifts it.
    stopped: set[str]
    # The collections that lift it.
    lifting: set[str]
    # The names of all pillars that the file has ever given.
    guarded: set[str]


class Earlier:
    """
    Loads the master's exported ``collections`` by id, and their and the minions' ``pillars`` by scope and name.

    ``names`` chooses the ids of a plan. ``of_targets`` lists the collections to keep from an export that made one
    per target. Raises ``ApiError``.
    """

    def __init__(self, options, token, estate: Estate, restructure):
        pillars_of_files = estate.pillars
        self._options, self._token, self._estate, self._restructure = options, token, estate, restructure
        self._master = master = options["master"]
        self._given = {name for pillar in pillars_of_files.values() for name in pillar} | {MERGE_OPTIONS, *estate.live}
        of_target = re.compile(rf"{re.escape(master)}\.(?!0+-)\d\d+-")
        prefixes = tuple(f"{master}.{kind}." for kind in ("sls", "same", "order", "own", "00-stop", "stop"))
        found = {one["id"]: one for one in list_all(options, token, "/collections")}
        self.collections = {key: one for key, one in found.items() if key.startswith(prefixes) or of_target.match(key)}
        ruled = [one for one in self.collections.values() if one.get("rule")]
        self.of_targets = [] if restructure else [one for one in ruled if of_target.match(one["id"])]
        minions = list(list_all(options, token, f"/masters/{master}/minions"))
        self._named = {one["id"]: one["collections"] for one in minions}
        self.names = Names({key: one.get("rule") for key, one in self.collections.items()}, restructure=restructure)
        for minion in (one for one in minions if one["id"] in pillars_of_files):
            for field, members in (("collections", self.names.members), ("rule_collections", self.names.selected)):
                for one in minion.get(field, ()):
                    members.setdefault(one, set()).add(minion["id"])
        merging = f"{master}.00-merge"
        has_export = bool(self.collections or merging in found)
        # The names that Salt goes on serving. Before the first export, no stored pillar can be a copy from the files.
        # This is a snapshot, because the proofs later add names from branches that no minion takes.
        self._in_salt = {*estate.live, *(estate.kept_in if has_export else ())}
        own = {f"{master}.00-shared", merging, *self.collections}
        losing = _members_of_losing(minions, pillars_of_files, own, master + FILE_INFIX)
        pillars = read_stored(options, token, {*own, *losing}, pillars_of_files)
        stops = [place for place in pillars if place[1].startswith(stop_name("")) and place[0][1] not in losing]
        self._stops = {place: pillars.pop(place) for place in stops}
        self.target_stops = _find_target_stops(self._stops, minions)
        others = [(scope, name) for scope, name in pillars if scope[0] == "collection" and scope[1] in losing]
        self.pillars = {place: pillars[place] for place in pillars if place not in others}
        options = self.pillars.pop((("collection", merging), MERGE_OPTIONS), Stored()).outline or {}
        is_current = found.get(merging, {}).get("name") == MERGE_TITLE
        self.names.is_outdated = has_export and not (is_current or restructure)
        marker = found.get(master + STOPS_SUFFIX, {})
        self.names.has_stops = bool(restructure or marker or not has_export)
        self.had_stops = bool(marker)
        self.is_partial = marker.get("name") == TITLES[True]
        # Somebody may have given an earlier estate a default strategy.
        self.default_strategy = options.get("*") if self.names.is_outdated else None
        self._overridden = [
            f"{name} in {scope}"
            for (_, scope), name in others
            if any(name in pillars_of_files[minion] for minion in losing[scope])
        ]
        self._leaving_of, self._sealed = (None, {}), {}
        self.names.titles = {key: one["name"] for key, one in self.collections.items()}
        for ((kind, scope), name), stored in self.pillars.items():
            (self.names.pillars if kind == "collection" else self.names.own).setdefault(scope, {})[name] = stored
            self._sealed.setdefault(name, set()).update(map(keys_of, stored.secret))

    @property
    def sealed(self):
        """The keys of the fields that are secret in the estate."""
        return {keys for found in self._sealed.values() for keys in found}

    @property
    def replaced_whole(self) -> set[str]:
        """The names that some minions replace instead of merging. That option stays, so they need the whole value."""
        options = (stored for (_, name), stored in self.pillars.items() if name == MERGE_OPTIONS)
        found = {read_key(path[-1]) for stored in options for path, how in stored.plain.items() if how == "whole"}
        return set() if self._restructure else found

    def is_placed(self, minion: str) -> bool:
        """Whether the minion is listed by name in an exported collection."""
        return any(one in self.collections for one in self._named.get(minion, ()))

    def named_with_secrets(self, minion: str) -> set[str]:
        """The exported collections that list the minion by name and give it a secret."""
        named, pillars = self.collections.keys() & self._named.get(minion, ()), self.names.pillars
        return {one for one in named if any(stored.gives_secret for stored in pillars.get(one, {}).values())}

    def list_leftover_secrets(self, plan: Plan, minions: set[str], names: set[str]) -> dict[str, str]:
        """Label, by ID, the secret pillars with these names that the plan doesn't write and no rule takes away."""
        named = (plan.collections[one] for one in {one for minion in minions for one in plan.named(minion)})
        scopes = [(f"in {one.id}", self.names.pillars.get(one.id, {}), {*one.pillars, *one.untouched}) for one in named]
        scopes += [(f"of {minion}", self.names.own.get(minion, {}), plan.own[minion].keys()) for minion in minions]
        return {
            stored[name].pid: f"{name} {place}"
            for place, stored, planned in scopes
            for name in (names & stored.keys()) - planned
            if stored[name].gives_secret
        }

    def list_deleted(self, plan: Plan) -> list[Stored]:
        """The obsolete pillars that ``finish`` deletes."""
        return [stored for _, stored in self._stale(plan)] if self._restructure else []

    def named(self, plan, minion):
        """Return the minion's explicit memberships. Those added by hand are kept and take precedence."""
        added = [one for one in self._named.get(minion, ()) if self.of_targets or one not in self.collections]
        return plan.named(minion) + added

    def stored(self, plan, scope, name):
        """Return the stored state that a planned pillar must match. A secret stays secret if it changes scope."""
        if not (found := self.pillars.get((scope, name))):
            before = [stored for _, stored in self._leaving(plan).get(name, ())]
            secret = {path: marker for stored in before for path, marker in stored.secret.items()}
            found = Stored(not self._restructure and any(stored.is_whole_secret for stored in before), secret=secret)
        # A single field can move too, while its pillar stays.
        elsewhere = self._sealed.get(name, set()) - set(map(keys_of, found.plain))
        return dataclasses.replace(found, secret={**{path: {} for path in elsewhere}, **found.secret})

    def retiring_records(self, plan):
        """The records that retire what the plan replaces, as part of the same import."""
        for one in self._retired(plan):
            place = {field: one[field] for field in ("id", "name", "parent_id")}
            yield {"kind": "collection", **place, "rule": None}
        for (kind, scope), _ in self._leaving(plan).get(MERGE_OPTIONS, ()):
            if kind == "minion" and self._restructure:
                target = {"tgt_type": kind, "master": self._master, "minion_id": scope}
                yield {"kind": "pillar", **target, "name": MERGE_OPTIONS, "value": {}}

    def retire_stops(self, planned: list[dict]) -> list[dict]:
        """Return the records that disarm the earlier stops that are not planned again. ``finish`` deletes them."""
        for record in (one for one in planned if one["kind"] == "pillar"):
            self._stops.pop((scope_of(record), record["name"]), None)
        lift = {"kind": "pillar", "tgt_type": "collection", "outline": LIFT, "hidden": True}
        places = (place for place in self._stops if place[0][0] == "collection")
        return [{**lift, "collection_id": scope, "name": name} for (_, scope), name in places]

    def changes(self, plan, pillars):
        """Map each warning about changes to the earlier export to the subjects that it names."""
        was_whole = {name for (_, name), stored in self.pillars.items() if stored.is_whole_secret}
        opened = {one.name for one in pillars if one.name in was_whole and not one.is_whole and not one.is_one_secret}
        stale = "are deleted" if self._restructure else "stay in effect, unless restructure=True deletes them"
        return {
            "these collections lose their rules and exported members; to remove one, delete its pillars first": [
                one["id"] for one in self._retired(plan)
            ],
            "collections with a rule apply in ID order, so the exported values override": self._overridden,
            "minions lose these pillars, which are not exported": self._lost(plan) if self._restructure else (),
            f"pillars with these names are no longer needed in their scopes, and {stale}": {
                name for name, _ in self._stale(plan)
            },
            "these whole secrets become readable except for their secret fields, unless secrets= names them": (
                opened if self._restructure else ()
            ),
        }

    def problems(self, plan):
        """Report the pillars that minions would lose. They may have been added by hand, or their file removed."""
        advice = "move it to a collection of your own, bring its file back, or drop it with restructure=True"
        lost = () if self._restructure else self._lost(plan)
        problems = [f"minions would lose {one}, which is not exported: {advice}" for one in lost]
        if not self._restructure and (copies := {name for name, _ in self._stale(plan) if name in self._in_salt}):
            reason = "these stay in Salt, but the copies from an earlier export would override them"
            advice = "delete the copies with restructure=True, or remove the names from the files to keep Colonnade's"
            problems.append(f"{some_of(copies)}: {reason}: {advice}")
        return problems

    def finish(self, plan, pillars, known):
        """Unseal and delete the pillars that restructuring requires, which an import cannot do. Raises ``ApiError``."""
        opening = [one for one in pillars if one.is_opening]
        steps = [("PUT", f"/pillars/{one.stored.pid}/outline", {"outline": one.outline()}) for one in opening]
        stale = [*self._stops.values(), *self.list_deleted(plan)]
        steps += [("DELETE", f"/pillars/{stored.pid}", None) for stored in stale]
        if not (steps or self._restructure):
            return
        for method, route, body in counted("restructured", steps, len(steps), "pillar"):
            try:
                call_api(self._options, self._token, method, route, body, headers={"If-Match": "*"}, timeout_s=120)
            except ApiError as error:
                advice = "The import is done. Fix the cause, then run the same command again"
                detail = known.scrubbed(describe_refusal(error.problem) or "no detail")
                raise ApiError(f"{error}: {detail}. {advice}") from None

    def _retired(self, plan):
        named = {one for ids in self._named.values() for one in ids}
        unplanned = (one for one in self.collections.values() if one["id"] not in plan.collections)
        return [one for one in unplanned if not self.of_targets and (one.get("rule") or one["id"] in named)]

    def _lost(self, plan):
        retired = {("collection", one["id"]) for one in self._retired(plan)}
        lost = ((scope, name) for scope, name in self.pillars if scope in retired and name not in self._given)
        return sorted(f"{name} in {scope[1]}" for scope, name in lost)

    def _leaving(self, plan):
        """Return, by name, the stored pillars that the plan moves elsewhere. Names added by hand are ignored."""
        # A finished plan can still gain the collection for orchestrations.
        if self._leaving_of[0] != (version := (plan, len(plan.collections))):
            planned = {("collection", one.id): {*one.pillars, *one.untouched} for one in plan.collections.values()}
            planned.update({("minion", minion): own for minion, own in plan.own.items()})
            planned.update({("collection", one["id"]): {} for one in self._retired(plan)})
            self._leaving_of = version, {}
            for (scope, name), stored in self.pillars.items():
                if (name in self._given or name in self._in_salt) and name not in planned.get(scope, [name]):
                    self._leaving_of[1].setdefault(name, []).append((scope, stored))
        return self._leaving_of[1]

    def _stale(self, plan):
        """List the obsolete pillars that would still reach a minion, except those set on it by hand."""
        found = ((name, *place) for name, places in self._leaving(plan).items() for place in places)
        return [(name, stored) for name, (kind, scope), stored in found if self._is_copy(plan, name, kind, scope)]

    def _is_copy(self, plan: Plan, name: str, kind: str, scope: str) -> bool:
        """A kept name overrides nothing in a scope whose minions don't get it from a file."""
        estate = self._estate
        if kind == "minion":
            return name in (MERGE_OPTIONS, *estate.live, *estate.pillars[scope], *estate.kept_for[scope])
        if scope not in plan.collections:
            return False
        members = plan.collections[scope].members
        return name in self._given or not members or any(name in estate.kept_for[one] for one in members)


def _find_target_stops(stops: dict[tuple, Stored], minions: list[dict]) -> list[TargetStop]:
    """A hidden stop fails nothing: it either lifts another, or comes from a partial export."""
    joined = {one["id"]: {*one["collections"], *one.get("rule_collections", ())} for one in minions}
    found = []
    for ((kind, scope), name), stored in stops.items():
        if kind == "collection" and not stored.is_hidden and fnmatch.fnmatchcase(name, target_stop_name("*")):
            lifting = {place[1] for (place, other), one in stops.items() if other == name and one.is_hidden}
            members = {minion for minion, ids in joined.items() if scope in ids}
            stopped = {one for one in members if lifting.isdisjoint(joined[one])}
            guarded = {value for path, value in stored.plain.items() if path[1:2] == (GUARDED,)}
            found.append(TargetStop(name, scope, members, stopped, lifting, guarded))
    return found


def _members_of_losing(minions: list[dict], exported: dict, own: set[str], prefix: str) -> dict[str, list[str]]:
    """The exported minions in each user-made collection that applies before the export's collections."""
    found = {}
    for minion in (one for one in minions if one["id"] in exported):
        for collection in set(minion.get("rule_collections", ())) - own - set(minion["collections"]):
            if collection < prefix:
                found.setdefault(collection, []).append(minion["id"])
    return found
