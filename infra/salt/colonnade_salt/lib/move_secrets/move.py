"""The steps of ``colonnade.move_secrets``."""

import os
from collections.abc import Iterator
from typing import Any

from ..api import ApiError
from ..errors import ColonnadeError, misconfigured
from ..export.estate import Estate
from ..export.move import Choices
from ..export.render import find_minions, place_minions, without_key
from ..export.sources import Sources
from ..export.values import matches_any
from ..export.wording import failed, listed
from ..files import read_private_file
from ..fleet import quantity, read_hosts
from ..lookup import fetch_secret
from ..options import required_options
from .patches import require_patch_path, write_patches
from .plan import Plan, plan_move
from .proof import Proof
from .report import describe_move
from .store import SecretStore

_NOTHING_IMPORTED = "Nothing was imported."
_ADVICE_BY_STATUS = {
    401: "the token is wrong or has expired",
    403: "moving secrets needs a token with the role admin",
    404: "check the option master, or register the master with colonnade master create",
}


def move_secrets(opts: dict[str, Any], token_file: str, patch: object, **arguments: Any) -> Any:
    """Raises ``ApiError`` and ``ColonnadeError``."""
    choices = Choices(keep=[], **arguments)
    if (patch is not None or choices.apply) and not (isinstance(patch, str) and patch):
        raise misconfigured("name the file to write the patch to, such as patch=/var/cache/salt/master/secrets.patch")
    if patch_path := os.path.abspath(os.path.expanduser(str(patch))) if patch else None:
        require_patch_path(patch_path)
    store = _open_store(opts, token_file)
    sources, estate = Sources(opts), Estate()
    if not sources.environments:
        raise misconfigured("this master has no pillar files in pillar_roots or git_pillar")
    minions = place_minions(estate, sources, _find_hosts(opts, choices), choices)
    if estate.errors:
        return failed(_NOTHING_IMPORTED, listed(estate.errors))
    # A minion without a pillarenv gets every checkout, including those that no real minion uses.
    any_minion = sources.place({"saltenv": None, "pillarenv": None})
    trees = [tree for minion in (any_minion, *minions) for tree in minion["trees"]]
    plan, proof = plan_move(opts, choices, minions, trees, store)
    known = plan.finder.known
    if problems := [*listed(proof.group_errors()), *plan.finder.describe_unmatched()]:
        return known.masked(failed(_NOTHING_IMPORTED, problems))
    report = describe_move(plan, proof, store.pids)
    if not any("colonnade" in entry for entry in opts["ext_pillar"] or []):
        report["warnings"].append("this master hasn't joined yet: run join --switch before you apply the patch")
    try:
        report.update(_carry_out(opts, plan, proof, store, patch_path, choices.apply))
    except ApiError as error:
        report.update(failed("Stopped. Don't apply the patch yet.", [known.scrubbed(error.with_detail())]))
    return known.masked({field: value for field, value in report.items() if value})


def _open_store(opts: dict[str, Any], token_file: str) -> SecretStore:
    options = required_options(opts, "master", "api_url")
    try:
        store = SecretStore(options, read_private_file(str(token_file), "the token file"))
    except ApiError as error:
        if error.status not in _ADVICE_BY_STATUS:
            raise
        raise ApiError(f"{error}: {_ADVICE_BY_STATUS[error.status]}") from None
    return store


def _find_hosts(opts: dict[str, Any], choices: Choices) -> dict[str, Any]:
    ssh_hosts = read_hosts(choices.hosts, lambda host: not matches_any(host, choices.skip)) if choices.hosts else {}
    hosts = {host: without_key(host, grains) for host, grains in ssh_hosts.items()}
    hosts.update(find_minions(opts, choices.skip, choices.cached))
    if not hosts:
        raise misconfigured("there are no accepted minions, or skip= excludes them all: see salt-key --list accepted")
    return hosts


def _carry_out(
    opts: dict[str, Any], plan: Plan, proof: Proof, store: SecretStore, patch: str | None, apply: bool
) -> dict[str, Any]:
    if not plan.secrets:
        return {"summary": "There are no secrets to move, so no patch was written."}
    new = {secret.name: secret.value for secret in plan.secrets if secret.name not in store.pids}
    if new and (problems := store.check_import(new)):
        return failed(_NOTHING_IMPORTED, list(map(plan.finder.known.scrubbed, problems)))
    instructions = write_patches(patch, proof.texts, opts["cachedir"]) if patch else []
    count = quantity(len(new), "new secret")
    verdict = f"The patch changes no pillar ({quantity(len(proof.results), 'minion')} compared)."
    if not apply:
        return {"summary": f"This is a preview. {verdict} To import {count}, run it again with apply=True."}
    if new and (proposal := store.add(new)):
        problem = f"the import needs approval: ask an approver to run colonnade proposal approve {proposal} --apply"
        return failed("Nothing was imported yet. After the approval, run this again.", [problem])
    if problems := list(_try_lookups(opts, proof, set(new))):
        return failed(f"Imported {count}, but lookups fail. Don't apply the patch yet.", problems)
    return {"patch": instructions, "summary": f"Imported {count} into {store.collection}. {verdict} Now apply it."}


def _try_lookups(opts: dict[str, Any], proof: Proof, new: set[str]) -> Iterator[str]:
    """The new secrets share a collection, so one lookup for each minion shows that it can get them all."""
    failures: dict[str, list[str]] = {}
    for minion, result in proof.results.items():
        try:
            if names := new.intersection(result["looked_up"]):
                fetch_secret(opts, minion, min(names), "base")
        except ColonnadeError as error:
            # A minion is registered with its first real request.
            if error.code != "unknown_minion":
                failures.setdefault(f"{error}: check the collection's rule, and run colonnade.check", []).append(minion)
    yield from listed(failures)
