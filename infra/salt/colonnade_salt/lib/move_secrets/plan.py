"""Chooses the secrets to move: all that were found, except those whose lookup would change a pillar."""

import dataclasses
import functools
from collections.abc import Callable
from typing import Any

import salt.exceptions
import salt.loader

from ..errors import misconfigured
from ..export.move import Choices
from .answers import TreeLookups, list_envs, settle_places
from .copies import describe_stranded, link_copies
from .culprits import find_culprits
from .finder import SecretFinder, Selection
from .occurrence import Occurrence
from .places import Place
from .proof import Proof, prove
from .review import Answer
from .rewrite import group_by_file, keeps_values
from .store import SecretStore
from .stranded import find_stranded
from .tree_files import TreeFile, list_roots, read_tree_files
from .values import PlannedValues, can_hold


@dataclasses.dataclass
class Plan:
    files: list[TreeFile]
    finder: SecretFinder
    # All that the review lists, including what stays in the tree.
    places: list[Place]
    secrets: list[Occurrence]
    store: SecretStore
    lookups: TreeLookups

    def leave(self, reasons: dict[Occurrence, str]) -> None:
        """Leave secrets in their files, along with everything that can only move together with them."""
        places = {secret: place for place in self.places for secret in place.secrets}
        while reasons:
            self.finder.not_moved.update({secret.location: reason for secret, reason in reasons.items()})
            self.secrets = [secret for secret in self.secrets if secret not in reasons]
            by_block = {(secret.file, secret.block_header): reason for secret, reason in reasons.items()}
            by_place = {places[secret]: secret for secret in reasons}
            moved = (secret for secret in reasons if secret.answer != "keep")
            by_name = {source.name: secret for secret in moved for source in secret.list_lookups()}
            followers = {}
            for secret in self.secrets:
                if secret.block_header and (reason := by_block.get((secret.file, secret.block_header))):
                    followers[secret] = reason
                elif twin := by_place.get(places[secret]):
                    followers[secret] = f"it stays at {twin.location}, and branches must remain alike: fix that first"
                elif holders := [by_name[source.name] for source in secret.list_lookups() if source.name in by_name]:
                    followers[secret] = describe_stranded(holders[0].location)
            reasons = followers

    def plan_values(self) -> PlannedValues:
        values = PlannedValues(self.store, list_envs(self.files))
        for name, secrets in self.group_by_name().items():
            values.add(name, _collect_values(name, secrets), self.lookups.envs.get(name, ()))
        return values

    def group_by_name(self) -> dict[str, list[Occurrence]]:
        by_name: dict[str, list[Occurrence]] = {}
        for secret in (secret for secret in self.secrets if secret.is_stored):
            by_name.setdefault(secret.name, []).append(secret)
        return by_name


def plan_move(
    opts: dict[str, Any],
    choices: Choices,
    minions: list[dict[str, Any]],
    trees: list[Any],
    store: SecretStore,
    review: dict[str, Answer] | None,
) -> tuple[Plan, Proof]:
    requested_envs = sorted({env for minion in minions if (env := minion["pillarenv"] or minion["saltenv"])})
    files = read_tree_files(list_roots(opts, trees, requested_envs), opts["renderer"])
    selection = Selection(choices.secrets, choices.plain, choices.secret_files, _list_decrypted_keys(opts, trees))
    decrypt = _load_gpg(opts)
    # The review may have lines for a file that only the proof shows to be imported.
    reviewed = {label.partition(" > ")[0] for label in review or ()}
    files = [_mark_imported(file) if file.name in reviewed and not file.renderers else file for file in files]
    plan = _find_secrets(files, selection, decrypt, store, review)
    while True:
        proof = prove(opts["conf_file"], minions, files, plan.secrets, plan.plan_values(), choices.workers)
        if proof.group_errors():
            return plan, proof
        if missed := _find_missed_imports(plan, proof):
            files = [_mark_imported(file) if file in missed else file for file in files]
            plan = _find_secrets(files, selection, decrypt, store, review)
        elif culprits := find_culprits(proof, plan.secrets):
            plan.leave(culprits)
        else:
            return plan, proof


def _mark_imported(file: TreeFile) -> TreeFile:
    return dataclasses.replace(file, is_imported=True)


def _find_missed_imports(plan: Plan, proof: Proof) -> list[TreeFile]:
    """Return the YAML files with unmoved secrets that a template has imported by a computed name, and their twins."""
    imported = {path for path in proof.collect("imported") if path.endswith((".yaml", ".yml", ".sls", ".jinja"))}
    labels = {location.rpartition(":")[0] for location in plan.finder.not_moved}
    names = {file.name for file in plan.files if file.path in imported and file.label in labels}
    return [file for file in plan.files if file.name in names and not file.is_imported]


def _find_secrets(
    files: list[TreeFile],
    selection: Selection,
    decrypt: Callable[[Any], Any],
    store: SecretStore,
    review: dict[str, Answer] | None,
) -> Plan:
    finder, lookups = SecretFinder(selection, decrypt), TreeLookups(files)
    places = settle_places(files, finder, review or {}, store, lookups)
    plan = Plan(files, finder, places, [secret for place in places for secret in place.secrets], store, lookups)
    kept = [secret for secret in plan.secrets if secret.answer == "keep"]
    plan.secrets = [secret for secret in plan.secrets if secret.answer != "keep"]
    reasons = link_copies(plan.secrets)
    plan.leave({**reasons, **{secret: "the review keeps this gpg block" for secret in kept if secret.was_encrypted}})
    if review is None:
        plan.leave(_close_gpg_questions(places))
    plan.leave(find_stranded(files, finder.candidates, plan.secrets, decrypt))
    same_place = {name for place in places if (name := place.name) in lookups.list_twin_names(place)}
    conflicts = {}
    for name, secrets in plan.group_by_name().items():
        if not can_hold(store, name, _collect_values(name, secrets), lookups.envs.get(name, ()), name in same_place):
            advice = "write the lookup by hand to use that, or give this one another name with review="
            conflicts.update(dict.fromkeys(secrets, f"{name} already stands for another value: {advice}"))
    plan.leave(conflicts)
    plan.leave(_find_outdated_copies(plan))
    changed = {}
    for file, secrets in group_by_file(plan.secrets).items():
        if not file.is_template and not keeps_values(file, secrets, decrypt):
            changed.update(dict.fromkeys(secrets, "the patched file wouldn't give the same values: check its YAML"))
    plan.leave(changed)
    return plan


def _close_gpg_questions(places: list[Place]) -> dict[Occurrence, str]:
    """A tree with only gpg blocks needs no review, so one that has a question stays."""
    reason = "it contains another secret, and the rest would become readable: add review=FILE, and answer move"
    asked = [place for place in places if place.answer == "?" and any(one.was_encrypted for one in place.secrets)]
    for place in asked:
        place.answer = "keep"
    return {secret: reason for place in asked for secret in place.secrets}


def _find_outdated_copies(plan: Plan) -> dict[Occurrence, str]:
    """Several environments may share the file with a copy, while one of them overrides the file with its source."""
    values = {name: _collect_values(name, secrets) for name, secrets in plan.group_by_name().items()}
    return {
        secret: f"the value contains the secret at {source.location}, which differs in {env}: write its lookup by hand"
        for secret in plan.secrets
        for source in secret.sources
        for env in secret.file.other_envs
        if values[source.name].get(env, source.value) != source.value
    }


def _collect_values(name: str, secrets: list[Occurrence]) -> dict[str, object]:
    """Return a name's value in each environment."""
    by_env: dict[str, Occurrence] = {}
    for secret in secrets:
        for env in secret.file.envs:
            if repr((first := by_env.setdefault(env, secret)).value) != repr(secret.value):
                conflict = f"{first.location} and {secret.location} have different values, but are both named {name}"
                raise misconfigured(f"{conflict}: give one of them another name in the file of review=")
    return {env: secret.value for env, secret in by_env.items()}


def _list_decrypted_keys(opts: dict[str, Any], trees: list[Any]) -> list[str]:
    if any("gpg" in tree["decrypted_by"] for tree in trees):
        return ["*"]
    entries = opts.get("decrypt_pillar") or []
    keys = (key for entry in entries for key in (entry if isinstance(entry, dict) else [entry]))
    return [str(key).replace(opts["decrypt_pillar_delimiter"], ":") for key in keys]


def _load_gpg(opts: dict[str, Any]) -> Callable[[Any], Any]:
    renderers = salt.loader.render({**opts, "gpg_decrypt_must_succeed": True}, {})

    @functools.cache
    def decrypt_text(text: str) -> Any:
        try:
            return renderers["gpg"](text)
        except salt.exceptions.SaltRenderError:
            return text

    def decrypt(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: decrypt(item) for key, item in value.items()}
        if isinstance(value, list):
            return list(map(decrypt, value))
        return decrypt_text(value) if isinstance(value, str) and "BEGIN PGP MESSAGE" in value else value

    return decrypt
