"""Describes a move by names and lines. A report never contains a value."""

from collections.abc import Collection, Iterator
from typing import Any

from ..export.wording import some_of
from .lint import find_lookups, find_unquoted
from .plan import Plan
from .proof import Proof


def describe_move(plan: Plan, proof: Proof, stored: Collection[str]) -> dict[str, Any]:
    locations: dict[str, list[str]] = {}
    for secret in plan.secrets:
        locations.setdefault(secret.name, []).append(secret.location)
    return {
        "secrets": [f"{name}: {', '.join(places)}" for name, places in sorted(locations.items())],
        "not_moved": [f"{location}: {reason}" for location, reason in plan.finder.not_moved.items()],
        "not_proved": list(_list_unproved(plan, proof)),
        "unsafe_to_rotate": list(_list_unsafe(plan, proof)),
        "warnings": list(_list_warnings(plan, proof, stored)),
    }


def _list_unproved(plan: Plan, proof: Proof) -> Iterator[str]:
    looked_up = set(proof.collect("looked_up"))
    for secret in plan.secrets:
        if secret.name not in looked_up and (secret.file.is_template or secret.file.is_imported):
            yield f"{secret.location}: no minion uses this line, so review it in the patch"


def _list_unsafe(plan: Plan, proof: Proof) -> Iterator[str]:
    unquoted = [location for file in plan.files if file.is_template for location in find_unquoted(file, plan.secrets)]
    for location in dict.fromkeys([*proof.locate_unsafe_lines(plan.files), *unquoted]):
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
    by_value: dict[tuple[str, str], set[str]] = {}
    for secret in plan.secrets:
        by_value.setdefault((secret.file.env, repr(secret.value)), set()).add(secret.name)
    for names in (names for names in by_value.values() if len(names) > 1):
        yield f"these secrets have the same value, so you may have to rotate them together: {_join(names)}"
    if readable := {secret.name for secret in plan.secrets if not secret.was_encrypted}:
        yield f"these secrets stay readable in the patch and in git's history, so rotate them: {_join(readable)}"
    if unsteady := set(proof.collect("unsteady")):
        yield f"values that change with each rendering were not compared, in: {some_of(unsteady)}"


def _join(names: Collection[str]) -> str:
    return ", ".join(sorted(names))
