"""The steps of ``colonnade.move_secrets``."""

import dataclasses
import os
import shlex
from collections.abc import Iterator
from typing import Any

from ..api import ApiError
from ..config_files import ConfigFiles
from ..errors import misconfigured
from ..export.estate import Estate
from ..export.move import Choices
from ..export.render import find_minions, place_minions, without_key
from ..export.sources import Sources
from ..export.values import matches_any
from ..export.wording import failed, listed, some_of
from ..files import read_private_file
from ..fleet import quantity, read_hosts
from ..options import required_options
from ..setup_checks import find_change_since_start
from .editing import check_edits, edit_files
from .patches import require_patch_path, write_patches
from .plan import Plan, plan_move
from .proof import Proof
from .report import describe_move
from .review import read_review, write_review
from .store import SecretStore
from .trial_lookups import try_lookups
from .values import PlannedValues

_NOTHING_IMPORTED = "Nothing was imported."
_ADVICE_BY_STATUS = {
    401: "the token is wrong or has expired",
    403: "moving secrets needs a token with the role admin",
    404: "check the option master, or register the master with colonnade master create",
}


@dataclasses.dataclass
class _Paths:
    patch: str | None
    review: str | None


def move_secrets(opts: dict[str, Any], token_file: str, patch: object, review: object, **arguments: Any) -> Any:
    """Raises ``ApiError`` and ``ColonnadeError``."""
    choices = Choices(keep=[], **arguments)
    paths = _Paths(_resolve_path("patch", patch), _resolve_path("review", review))
    if paths.patch:
        require_patch_path(paths.patch)
        if paths.review and os.path.realpath(paths.review) == os.path.realpath(paths.patch):
            raise misconfigured("patch= and review= must name different files")
    answers = read_review(paths.review) if paths.review else None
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
    plan, proof = plan_move(opts, choices, minions, trees, store, answers)
    known, values = plan.finder.known, plan.plan_values()
    if problems := [*listed(proof.group_errors()), *plan.finder.describe_unmatched()]:
        return known.masked(failed(_NOTHING_IMPORTED, problems))
    if paths.review:
        if read_review(paths.review) != answers:
            raise misconfigured(f"{paths.review} was changed while the tree was being compared: run this again")
        write_review(paths.review, plan.places, known)
    report = describe_move(plan, proof, values)
    if not _has_joined(opts):
        report["warnings"].append("this master hasn't joined yet: run join --switch before the tree gets its lookups")
    if sources.is_dynamic and any(file.is_checkout(opts["cachedir"]) for file in plan.files):
        risk = "move another branch's secrets before you merge lookups into it, or it may get the shared values"
        report["warnings"].append(f"only the branches of {', '.join(values.envs)} were read: {risk}")
    try:
        report.update(_carry_out(opts, plan, proof, values, paths, choices.apply))
    except ApiError as error:
        report.update(failed(f"Stopped. {_describe_tree(paths)}", [known.scrubbed(error.with_detail())]))
    return known.masked({field: value for field, value in report.items() if value})


def _resolve_path(argument: str, path: object) -> str | None:
    if path is None:
        return None
    if not (isinstance(path, str) and path):
        raise misconfigured(
            f"{argument}= must name a file, such as {argument}=/var/cache/salt/master/secrets.{argument}"
        )
    return os.path.abspath(os.path.expanduser(path))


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
    opts: dict[str, Any], plan: Plan, proof: Proof, values: PlannedValues, paths: _Paths, apply: bool
) -> dict[str, Any]:
    store, question = plan.store, _describe_open_review(plan, paths, opts["cachedir"])
    if question and apply:
        return failed(_NOTHING_IMPORTED, [question])
    if not plan.secrets:
        return {"summary": "There are no secrets to move" + (", so no patch was written." if paths.patch else ".")}
    if problems := list(_check_new_envs(store, values.list_new_envs())):
        return failed(_NOTHING_IMPORTED, problems)
    records = store.list_records(values.new, values.references, values.list_new_envs())
    if records and (problems := store.check_import(records)):
        return failed(_NOTHING_IMPORTED, list(map(plan.finder.known.scrubbed, problems)))
    obstacles = [] if paths.patch else check_edits(proof.texts, opts["cachedir"])
    instructions = write_patches(paths.patch, proof.texts, opts["cachedir"]) if paths.patch else []
    count = quantity(len({name for name, _ in values.new}), "new secret")
    compared = quantity(len(proof.results), "minion")
    verdict = f"The {'patch' if paths.patch else 'move'} changes no pillar ({compared} compared)."
    if not apply:
        arguments = "patch=FILE apply=True" if obstacles else "apply=True"
        step = f"{question}." if question else f"To import {count}, run it again with {arguments}."
        return {"summary": f"This is a preview. {verdict} {step}"}
    if obstacles := obstacles or ([] if paths.patch else list(_check_master(opts))):
        return failed(_NOTHING_IMPORTED, obstacles)
    if records and (proposal := store.add(records)):
        problem = f"the import needs approval: ask an approver to run colonnade proposal approve {proposal} --apply"
        return failed(
            f"Nothing was imported yet. {_describe_tree(paths)} After the approval, run this again.", [problem]
        )
    if problems := try_lookups(opts, proof, values, is_required=not paths.patch):
        return failed(f"Imported {count}, but lookups fail. {_describe_tree(paths)}", problems)
    imported = f"Imported {count} into {store.collection}"
    if paths.patch:
        return {"patch": instructions, "summary": f"{imported}. {verdict} Now apply it."}
    edited, problems = edit_files(proof.texts)
    if problems:
        return {
            "edited": edited,
            **failed(f"{imported}, but edited {len(edited)} of {len(proof.texts)} files.", problems),
        }
    return {"edited": edited, "summary": f"{imported}, and edited {quantity(len(edited), 'file')}. {verdict}"}


def _describe_tree(paths: _Paths) -> str:
    return "Don't apply the patch yet." if paths.patch else "No file was edited."


def _describe_open_review(plan: Plan, paths: _Paths, cache_dir: str) -> str:
    if not (count := sum(place.answer == "?" for place in plan.places)):
        return ""
    needs = f"{quantity(count, 'value')} {'needs' if count == 1 else 'need'} a review"
    if paths.review:
        return f"{needs}: replace each ? in {paths.review} with move or keep, and run this again"
    return f"{needs}: add review={cache_dir}/secrets.review, and answer each ? in the file that this writes"


def _check_new_envs(store: SecretStore, envs: list[str]) -> Iterator[str]:
    for env in envs:
        if names := store.list_ordinary_pillars(env):
            risk = f"{store.master} must list the environment {env}, but its minions there would gain {some_of(names)}"
            command = " --env ".join([f"colonnade master set {store.master}", *map(shlex.quote, [*store.envs, env])])
            yield f"{risk}: move these pillars to a collection, or accept them with {command}"


def _has_joined(opts: dict[str, Any]) -> bool:
    return any("colonnade" in entry for entry in opts["ext_pillar"] or [])


def _check_master(opts: dict[str, Any]) -> Iterator[str]:
    """A lookup that works in this process says nothing about a master that started before it had the module."""
    if not _has_joined(opts):
        yield "this master hasn't joined yet, so it couldn't render the edited files: run join --switch"
    elif "colonnade" in str(path := find_change_since_start(opts, ConfigFiles(opts["conf_file"]))):
        yield f"{path} has changed since salt-master started, so it may be unable to render lookups: restart it"
