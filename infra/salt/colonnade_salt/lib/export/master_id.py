"""
Gives the master's own ID its pillar where a stop would fail every orchestration.

It gets a collection in the finished plan, so its values don't change what the members of a file have in common. It
stays unregistered, because nothing refreshes it, and a wait for all minions to become current would never end.
"""

import dataclasses

from . import rules
from .collection import LIFT, Collection
from .estate import Estate
from .plan import Plan

# This sorts after the collections of the files.
_ORCHESTRATIONS_SUFFIX = ".stop.orchestrations"


def is_stopped(plan: Plan, master_id: str) -> bool:
    stops = [pair for one in _select_without_inventory(plan, master_id) for pair in one.stops.items()]
    return bool({name for name, _ in stops} - {name for name, outline in stops if outline is LIFT})


def add_master(plan: Plan, master_id: str, pillar: dict[str, str]) -> Collection:
    """Add a collection that lifts the ID's stops, and holds what its other collections lack."""
    stops = (pair for one in _select(plan, master_id) for pair in one.stops.items())
    lifts = {name: LIFT for name, outline in stops if outline is not LIFT}
    missing = plan.find_missing(master_id, _select_without_inventory(plan, master_id), pillar)
    rule = rules.for_master(plan.master, rules.one_of("minion_id", [master_id]))
    collection: Collection = plan.add(plan.master + _ORCHESTRATIONS_SUFFIX, "Values for orchestrations", (), rule)
    collection.pillars, collection.stops = missing, lifts
    return collection


def with_secrets_of(estate: Estate, other: Estate) -> Estate:
    """Return a copy of the estate that also has the other's pillars, and knows which of their values are secret."""
    fields = ("pillars", "encrypted", "decrypted", "in_secret_files", "kept")
    return dataclasses.replace(estate, **{field: getattr(estate, field) | getattr(other, field) for field in fields})


def _select(plan: Plan, host: str) -> list[Collection]:
    ruled = (one for _, one in sorted(plan.collections.items()) if one.rule and rules.is_understood(one.rule))
    return [one for one in ruled if rules.holds(one.rule, host, {})]


def _select_without_inventory(plan: Plan, host: str) -> list[Collection]:
    return [one for one in _select(plan, host) if not rules.grains_in(one.rule)]
