"""Chooses the secrets to move: all that were found, except those whose lookup would change a pillar."""

import dataclasses
import functools
from collections.abc import Callable
from typing import Any

import salt.exceptions
import salt.loader

from ..export.move import Choices
from .finder import Occurrence, SecretFinder, Selection
from .lint import find_lookups
from .names import assign_names
from .proof import Proof, prove
from .rewrite import group_by_file, keeps_values
from .store import SecretStore
from .tree_files import TreeFile, list_roots, read_tree_files


@dataclasses.dataclass
class Plan:
    files: list[TreeFile]
    finder: SecretFinder
    secrets: list[Occurrence]

    def leave(self, reasons: dict[Occurrence, str]) -> None:
        """Leave secrets in their files. The branches of a block scalar can only stay or move together."""
        by_block = {(secret.file, secret.block_header or secret): reason for secret, reason in reasons.items()}
        for secret in list(self.secrets):
            if reason := by_block.get((secret.file, secret.block_header or secret)):
                self.finder.not_moved[secret.location] = reason
                self.secrets.remove(secret)


def plan_move(
    opts: dict[str, Any], choices: Choices, minions: list[dict[str, Any]], trees: list[Any], store: SecretStore
) -> tuple[Plan, Proof]:
    files = read_tree_files(list_roots(opts, trees), opts["renderer"])
    selection = Selection(choices.secrets, choices.plain, choices.secret_files, _list_decrypted_keys(opts, trees))
    decrypt = _load_gpg(opts)
    plan = _find_secrets(files, selection, decrypt, store)
    while True:
        proof = prove(opts["conf_file"], minions, plan.secrets, store.pids, choices.workers)
        if proof.group_errors():
            return plan, proof
        if missed := _find_missed_imports(plan, proof):
            files = [dataclasses.replace(file, is_imported=True) if file in missed else file for file in files]
            plan = _find_secrets(files, selection, decrypt, store)
        elif culprits := proof.find_culprits(plan.secrets):
            plan.leave(culprits)
        else:
            return plan, proof


def _find_missed_imports(plan: Plan, proof: Proof) -> list[TreeFile]:
    """Return the YAML files with unmoved secrets that a template has imported by a computed name."""
    imported = {path for path in proof.collect("imported") if path.endswith((".yaml", ".yml", ".sls", ".jinja"))}
    labels = {location.rpartition(":")[0] for location in plan.finder.not_moved}
    return [file for file in plan.files if file.path in imported and file.label in labels and not file.is_imported]


def _find_secrets(
    files: list[TreeFile], selection: Selection, decrypt: Callable[[Any], Any], store: SecretStore
) -> Plan:
    finder = SecretFinder(selection, decrypt)
    plan = Plan(files, finder, [secret for secret in finder.find(files) if secret.answer != "keep"])
    in_use = {name for file in files for _, name in find_lookups(file)}
    assign_names(plan.secrets, finder.known, lambda name, value: name in in_use and not store.has_value(name, value))
    for secret in list(plan.secrets):
        if secret.name in store.pids and not store.has_value(secret.name, secret.value):
            advice = "write the lookup by hand to use that, or delete the stored secret to use this one"
            plan.leave({secret: f"Colonnade has another value for {secret.name}: {advice}"})
    for file, secrets in group_by_file(plan.secrets).items():
        if not file.is_template and not keeps_values(file, secrets, decrypt):
            plan.leave(dict.fromkeys(secrets, "the patched file wouldn't give the same values: check its YAML"))
    return plan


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
