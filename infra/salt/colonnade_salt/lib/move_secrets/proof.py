"""Has the workers compare the patched tree with the original, and traces their results back to lines."""

import dataclasses
import difflib
import pathlib
import tempfile
from typing import Any

from ..export.render import run_all
from .occurrence import Occurrence
from .patches import split_lines
from .rewrite import group_by_file, rewrite
from .tree_files import TreeFile
from .values import PlannedValues


@dataclasses.dataclass
class Proof:
    texts: dict[TreeFile, str]
    # The worker's result for each minion.
    results: dict[str, dict[str, Any]]

    def collect(self, field: str) -> list[Any]:
        return [item for result in self.results.values() for item in result.get(field, ())]

    def group_errors(self) -> dict[str, list[str]]:
        errors: dict[str, list[str]] = {}
        for minion, result in self.results.items():
            if "error" in result:
                reason = f"{result['error']} (fix this, or leave the minion out with skip=)"
                errors.setdefault(reason, []).append(minion)
        return errors

    def find_culprits(self, secrets: list[Occurrence]) -> dict[Occurrence, str]:
        """Return the secrets that must stay in their files, with the reason."""
        culprits: dict[Occurrence, str] = {}
        for minion, result in self.results.items():
            if not (suspects := result.get("suspects")):
                continue
            read = [secret for secret in secrets if secret.file.path in suspects["files"]]
            named = [secret for secret in read if secret.name in (suspects["unavailable"] or suspects["names"])]
            # A value that a template passes on is more likely to change than one that is replaced where it is used.
            indirect = [secret for secret in named or read if secret.file.is_imported or secret.scalar.is_jinja_string]
            for secret in indirect or named or read:
                reason = f"a lookup would change the pillar of {minion}: check how the templates use this value"
                if secret.name in suspects["unavailable"]:
                    reason = f"{minion} can't look up the stored secret {secret.name}: check its collection"
                culprits.setdefault(secret, reason)
        return culprits

    def locate_unsafe_lines(self, files: list[TreeFile]) -> list[str]:
        """The workers saw the patched files, but a report refers to the files as they are."""
        by_path, locations = {file.path: file for file in files}, []
        for path, line in sorted(set(map(tuple, self.collect("unsafe_lines")))):
            file = by_path.get(path)
            if file and file in self.texts:
                matcher = difflib.SequenceMatcher(None, split_lines(file.text), split_lines(self.texts[file]))
                line += next((old - new for _, old, _, new, end in matcher.get_opcodes() if new < line <= end), 0)
            locations.append(f"{file.label if file else path}:{line}")
        return locations


def prove(
    config: str,
    minions: list[dict[str, Any]],
    files: list[TreeFile],
    secrets: list[Occurrence],
    values: PlannedValues,
    workers: int,
) -> Proof:
    texts = {file: rewrite(file, found) for file, found in group_by_file(secrets).items()}
    with tempfile.TemporaryDirectory(prefix="colonnade-") as folder:
        copies = {file.path: f"{folder}/{number}" for number, file in enumerate(texts)}
        for file, text in texts.items():
            pathlib.Path(copies[file.path]).write_bytes(text.encode())
        order = {"package": "move_secrets", "config": config, "copies": copies, "values": values.to_order()}
        results = run_all(order, minions, workers, "compared", "minion")
    return Proof(texts, {minion["id"]: result for minion, result in zip(minions, results, strict=True)})
