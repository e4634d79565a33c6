"""Has the workers compare the patched tree with the original, and traces their results back to lines."""

import dataclasses
import difflib
import functools
import os
import pathlib
import tempfile
from typing import Any, NamedTuple

from ..export.render import run_all
from .consumers import Consumer, find_on_line, list_edits
from .occurrence import Occurrence
from .patches import split_lines
from .rewrite import group_by_file, group_by_lookup, rewrite
from .tables import mark_rows
from .tree_files import TreeFile
from .values import PlannedValues


class _UnsafeLine(NamedTuple):
    """``line`` refers to the file before the patch."""

    name: str
    file: TreeFile
    line: int
    is_collection: bool


@dataclasses.dataclass
class Proof:
    texts: dict[TreeFile, str]
    # The worker's result for each minion.
    results: dict[str, dict[str, Any]]
    files: list[TreeFile] = dataclasses.field(default_factory=list)
    # The lines that the patch encodes, with their new text.
    encoded: dict[Consumer, str] = dataclasses.field(default_factory=dict)

    def collect(self, field: str) -> list[Any]:
        return [item for result in self.results.values() for item in result.get(field, ())]

    def group_errors(self) -> dict[str, list[str]]:
        errors: dict[str, list[str]] = {}
        for minion, result in self.results.items():
            if "error" in result:
                reason = f"{result['error']} (fix this, or leave the minion out with skip=)"
                errors.setdefault(reason, []).append(minion)
        return errors

    def locate_unsafe_lines(self) -> list[str]:
        labels = {file.path: file.label for file in self.files}
        others = {f"{path}:{line}" for _, path, line, _ in self.collect("unsafe_lines") if path not in labels}
        return [*dict.fromkeys(f"{unsafe.file.label}:{unsafe.line}" for unsafe in self.unsafe_lines), *sorted(others)]

    @functools.cached_property
    def unsafe_lines(self) -> list[_UnsafeLine]:
        """The workers saw the patched files, but a report refers to the files as they are."""

        @functools.cache
        def compare(file: TreeFile) -> list[Any]:
            patched = self.texts.get(file, file.text)
            return list(difflib.SequenceMatcher(None, split_lines(file.text), split_lines(patched)).get_opcodes())

        by_path, lines = {file.path: file for file in self.files}, []
        entries = set(map(tuple, self.collect("unsafe_lines")))
        for name, path, line, is_collection in sorted(entries, key=lambda entry: (*entry[1:], entry[0])):
            if file := by_path.get(path):
                shift = next((old - new for _, old, _, new, end in compare(file) if new < line <= end), 0)
                lines.append(_UnsafeLine(name, file, line + shift, is_collection))
        return lines


def prove(
    config: str,
    minions: list[dict[str, Any]],
    files: list[TreeFile],
    secrets: list[Occurrence],
    values: PlannedValues,
    workers: int,
) -> Proof:
    """Patch the tree, including the unsafe lines that can be encoded without changing any pillar."""
    mark_rows(files, secrets)
    by_file = group_by_file(secrets)
    # Workers have another working folder, and without its configuration Salt would render empty pillars.
    order = {"package": "move_secrets", "config": os.path.abspath(config), "values": values.to_order()}

    def compare(encoded: dict[Consumer, str]) -> Proof:
        edits = {file: list_edits(file, encoded) for file in files}
        texts = {
            file: rewrite(file, by_file.get(file, []), edits[file]) for file in files if file in by_file or edits[file]
        }
        with tempfile.TemporaryDirectory(prefix="colonnade-") as folder:
            copies = {file.path: f"{folder}/{number}" for number, file in enumerate(texts)}
            for file, text in texts.items():
                pathlib.Path(copies[file.path]).write_bytes(text.encode())
            results = run_all({**order, "copies": copies}, minions, workers, "compared", "minion")
        by_minion = {minion["id"]: result for minion, result in zip(minions, results, strict=True)}
        return Proof(texts, by_minion, files, encoded)

    proof, tried = compare({}), set[Consumer]()
    while not (proof.group_errors() or proof.collect("suspects")):
        if not (
            new := {line: text for line, text in _encode_unsafe_lines(proof, secrets).items() if line not in tried}
        ):
            break
        tried.update(new)
        attempt = compare(proof.encoded | new)
        if failed := _find_failed_edits(attempt, new):
            tried.difference_update(new.keys() - failed)
        else:
            proof = attempt
    return proof


def _encode_unsafe_lines(proof: Proof, secrets: list[Occurrence]) -> dict[Consumer, str]:
    by_name, by_file = group_by_lookup(secrets), group_by_file(secrets)
    by_line: dict[tuple[TreeFile, int], list[_UnsafeLine]] = {}
    for unsafe in (unsafe for unsafe in proof.unsafe_lines if unsafe.name in by_name):
        by_line.setdefault((unsafe.file, unsafe.line), []).append(unsafe)
    encoded = {}
    for (file, line), prints in by_line.items():
        is_collection = any(unsafe.is_collection for unsafe in prints)
        # On a host that isn't accepted yet, the line prints another row.
        tables = {secret.file for unsafe in prints for secret in by_name[unsafe.name] if secret.reader}
        keys = {secret.scalar.keys[-1] for unsafe in prints for secret in by_name[unsafe.name]}
        rows = [row for table in tables for row in by_file[table] if row.scalar.keys[-1] in (*keys, row.reader)]
        for consumer in find_on_line(file, line):
            if consumer.is_bare if is_collection else consumer.is_simple([row for row in rows if row.reader]):
                encoded[consumer] = consumer.encode(is_collection)
    return encoded


def _find_failed_edits(attempt: Proof, new: dict[Consumer, str]) -> set[Consumer]:
    names = {file.path: file.name for file in attempt.texts}
    failed: set[Consumer] = set()
    for result in attempt.results.values():
        if suspects := result.get("suspects"):
            read = [line for line in new if line.file_name in map(names.get, result["patched"])]
            failed.update([line for line in read if line.keys[-1] in suspects["keys"]] or read or new)
    return failed
