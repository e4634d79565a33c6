"""Checks that Colonnade can read the syntax of a plan. Earlier releases lack some of it."""

from collections.abc import Callable

from ..api import ApiError
from .collection import LIFT, stop_name
from .facts import grains_used
from .markers import MERGE_OPTIONS
from .plan import Plan
from .rules import LENGTH, operators_in, rule_to_store
from .values import REMOVE, leaves


def supports_stops(master: str, preview: Callable[[list[dict]], dict]) -> bool:
    """An earlier pillar-api warns that the field is missing, and a later one refuses stops during an upgrade."""
    probe, field = f"{master}.00-probe", f"properties.probe.{LENGTH}"
    lift = {"name": stop_name("probe"), "outline": LIFT, "hidden": True}
    records = [
        {"kind": "collection", "id": probe, "name": "Probe", "rule": {"field": field, "op": "exists"}},
        {"kind": "pillar", "tgt_type": "collection", "collection_id": probe, **lift},
        {"kind": "minion", "master": master, "id": "probe.invalid", "collections": []},
        {"kind": "inventory", "master": master, "minion_id": "probe.invalid", "facts": {"properties": {"probe": [1]}}},
    ]
    try:
        return field not in str(preview(records).get("warnings"))
    except ApiError as error:
        if error.status not in (400, 409, 422):
            raise
        return False


def find_outdated(plan: Plan, stored_rules: dict[str, dict | None], preview: Callable[[list[dict]], dict]) -> list[str]:
    """Return a problem if a service is too old. ``preview`` does a dry run of records, and raises ``ApiError``."""
    scopes = [*(one.pillars for one in plan.collections.values()), *plan.own.values()]
    values = [value for pillars in scopes for value in pillars.values()]
    rules = (rule_to_store(one.rule, stored_rules.get(one.id)) for one in plan.collections.values() if one.rule)
    operators = set().union(*map(operators_in, rules))
    options = (pillars.get(MERGE_OPTIONS, {}) for pillars in scopes)
    newest = {
        "rules with like": "like" in operators,
        "a default merge strategy": any(isinstance(one.get("*"), dict) for one in options),
    }
    needs = {
        **newest,
        "rules with not or a comparison": bool(operators & {"not", "ge", "lt"}),
        "references to grains": any(map(grains_used, values)),
        "!remove": any(scalar == REMOVE for _, scalar in leaves(values, ())),
    }
    if not any(needs.values()):
        return []

    def refusal(rule: dict) -> str | None:
        try:
            problems = preview([{"kind": "collection", "id": f"{plan.master}.00-probe", "name": "Probe", "rule": rule}])
        except ApiError as error:
            if error.status not in (400, 409, 422):
                raise
            return error.problem.get("detail", "")
        return next((one["detail"] for one in problems["problems"]), None)

    # Only the difference between two dry runs shows that the syntax is the cause.
    condition = {"field": "minion_id", **({"op": "like", "pattern": "*"} if any(newest.values()) else {"op": "exists"})}
    rule = {"all": [plan.of_master, {"not": condition}]}
    if (why := refusal(rule)) is None or refusal(plan.of_master) is not None:
        return []
    used = " and ".join(syntax for syntax, is_used in needs.items() if is_used)
    advice = "Upgrade every pillar-api and merger to the release of this module, then run the export again"
    return [f"this tree needs {used}, which an older Colonnade service cannot read. {advice}. pillar-api said: {why}"]
