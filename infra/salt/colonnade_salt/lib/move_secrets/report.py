"""Describes a move by names and lines. A report never contains a value."""

from collections.abc import Collection, Iterator
from typing import Any

from ..export.wording import some_of
from .lint import find_lookups, find_unquoted
from .occurrence import Occurrence
from .plan import Plan
from .proof import Proof
from .values import PlannedValues


def describe_move(plan: Plan, proof: Proof, values: PlannedValues) -> dict[str, Any]:
    by_name = sorted(plan.group_by_name().items())
    return {
        "secrets": [f"{name}: {_locate(secrets)}" for name, secrets in by_name],
        "environments": list(_describe_env_values(values)),
        "to_review": [f"{place.name}: {_locate(place.secrets)}" for place in plan.places if place.answer == "?"],
        "not_moved": [f"{location}: {reason}" for location, reason in plan.finder.not_moved.items()],
        "not_proved": list(_list_unproved(plan, proof)),
        "unsafe_to_rotate": list(_list_unsafe(plan, proof)),
        "warnings": list(_list_warnings(plan, proof, plan.store.pids)),
    }


def _locate(secrets: list[Occurrence]) -> str:
    return ", ".join(secret.location for secret in secrets)


def _describe_env_values(values: PlannedValues) -> Iterator[str]:
    for name, env in sorted((name, env) for name, env in values.new if env):
        holder = values.references.get((name, env))
        yield f"{name}: {env} follows the value of {holder}" if holder else f"{name}: {env} has its own value"
    if envs := values.list_new_envs():
        yield f"the master {values.store.master} gains these environments: {', '.join(envs)}"


def _list_unproved(plan: Plan, proof: Proof) -> Iterator[str]:
    looked_up = set(proof.collect("looked_up"))
    for secret in (secret for secret in plan.secrets if secret.is_stored):
        if secret.name not in looked_up and (secret.file.is_template or secret.file.is_imported):
            yield f"{secret.location}: no minion uses this line, so review it in the patch"


def _list_unsafe(plan: Plan, proof: Proof) -> Iterator[str]:
    unquoted = [location for file in plan.files if file.is_template for location in find_unquoted(file)]
    for location in dict.fromkeys([*proof.locate_unsafe_lines(), *unquoted]):
        yield f"{location}: a secret is printed without escaping: pass the whole value through yaml_encode or tojson"
    names = set(proof.collect("unsafe_names"))
    lookups = [lookup for file in plan.files for lookup in find_lookups(file)]
    for location, name in (*lookups, *((secret.location, secret.name) for secret in plan.secrets)):
        if name in names:
            yield f"{location}: a new value for {name} may not arrive intact: check how the templates use it"


def _list_warnings(plan: Plan, proof: Proof, stored: Collection[str]) -> Iterator[str]:
    for location, name in (lookup for file in plan.files for lookup in find_lookups(file)):
        if name is None:
            yield f"{location}: the secret's name is computed: if it depends on a grain, a minion can choose any secret"
        elif name not in stored:
            yield f"{location}: Colonnade has no secret named {name}"
    by_value: dict[str, set[str]] = {}
    secrets = [secret for secret in plan.secrets if secret.is_stored]
    for secret in secrets:
        by_value.setdefault(repr(secret.value), set()).add(secret.name)
    for names in dict.fromkeys(frozenset(names) for names in by_value.values() if len(names) > 1):
        yield f"these secrets have the same value, so you may have to rotate them together: {_join(names)}"
    if readable := {secret.name for secret in secrets if not secret.was_encrypted}:
        yield f"these secrets stay readable in the patch and in git's history, so rotate them: {_join(readable)}"
    if unsteady := set(proof.collect("unsteady")):
        yield f"values that change with each rendering were not compared, in: {some_of(unsteady)}"


def _join(names: Collection[str]) -> str:
    return ", ".join(sorted(names))
