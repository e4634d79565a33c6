"""Keeps secrets from new minions for which the files may not render at all."""

from collections.abc import Iterable

from .earlier import Earlier
from .layers import Layer
from .plan import Plan
from .proof import fails_for_strangers
from .rules import rule_to_store
from .secret_fields import Pillar


def withhold_secrets(
    layers: list[Layer], top_proof: dict, plan: Plan, pillars: Iterable[Pillar], earlier: Earlier
) -> bool:
    """
    Remove the rule from each file that would give secrets to minions for which nothing was proved.

    Returns whether any file lost its rule, in which case the plan is outdated.
    """
    secrets = {}
    for pillar in pillars:
        if pillar.reasons and pillar.scope[0] == "collection":
            secrets.setdefault(pillar.scope[1], set()).add(pillar.name)
    has_changed = False
    for layer in layers:
        holding = [one for one in plan.of_file.get(layer.file, ()) if one.rule and one.id in secrets]
        # A collection that is carried over gets no new keys.
        if layer.file in plan.carried:
            continue
        if all(_has_already(one.id, one.rule, secrets[one.id], plan, earlier) for one in holding):
            continue
        if fails_for_strangers(layer.proof):
            layer.rule, layer.why = None, "these files hold secrets and fail for a made-up minion"
        elif fails_for_strangers(top_proof):
            layer.rule, layer.why = None, "these files hold secrets and the top file fails for a made-up minion"
        has_changed = has_changed or not layer.rule
    return has_changed


def _has_already(collection: str, rule: dict, names: set[str], plan: Plan, earlier: Earlier) -> bool:
    """Whether an earlier export gave secrets of these names to the same minions, and not only to some of them."""
    variants = {one for one, found in earlier.names.rules.items() if found and one.startswith(f"{collection}.")}
    stored = (earlier.pillars.get((("collection", collection), name)) for name in names)
    return (
        earlier.names.must_keep(collection)
        and earlier.names.rules[collection] == rule_to_store(rule, earlier.names.rules[collection])
        and variants <= plan.collections.keys()
        and all(one and (one.secret or one.is_whole_secret) for one in stored)
    )
