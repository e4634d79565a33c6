"""Finds the secrets in imported tables that only one minion reads, so that no other minion looks them up."""

import bisect
import re
from collections.abc import Iterator

import yaml

from .occurrence import Occurrence
from .reads import Path, Step, find_reads
from .rewrite import group_by_file
from .scalars import EXPRESSION
from .tree_files import TreeFile

_IMPORT = re.compile(r"\{%[-+]?\s*(?:import|from|include).*?%\}", re.S)
# A scalar, and the only minion that can read it by some path. None stands for any minion.
_Read = tuple[yaml.Node, str | None]


def mark_rows(files: list[TreeFile], secrets: list[Occurrence]) -> None:
    """Set each secret's ``reader``. This only reads the templates, so it also holds for hosts that don't exist yet."""
    for secret in secrets:
        secret.reader = None
    tables = group_by_file([secret for secret in secrets if secret.file.is_imported])
    reads = find_reads(files) if tables else {}
    for table, rows in tables.items():
        paths = reads.get(table.name, set())
        # A field that nothing reads yet also belongs to its row's host.
        own_rows = {path[: path.index(Step.OWN_ID) + 1] for path in paths if Step.OWN_ID in path}
        if own_rows and not _is_read_without_import(table, files):
            _mark_table(table, rows, paths | own_rows)


def _mark_table(table: TreeFile, rows: list[Occurrence], paths: set[Path]) -> None:
    try:
        root = yaml.compose(table.blanked, yaml.SafeLoader)
        reads = [read for path in paths for read in _follow(root, path, None)]
    except (yaml.YAMLError, RecursionError):
        return
    # An alias is the same node as its anchor, so a value that two rows share has two readers.
    readers: dict[tuple[int, int], set[str | None]] = {}
    for node, reader in reads:
        readers.setdefault((node.start_mark.index, node.end_mark.index), set()).add(reader)
    spans = sorted(readers)
    for row in rows:
        index = bisect.bisect(spans, row.scalar.start, key=lambda span: span[0]) - 1
        if index >= 0 and row.scalar.start < spans[index][1] and not row.scalar.is_jinja_string:
            [reader, *others] = readers[spans[index]]
            row.reader = None if others else reader


def _follow(node: yaml.Node, path: Path, reader: str | None) -> Iterator[_Read]:
    step, rest = path[0] if path else Step.ANY_KEY, path[1:]
    if isinstance(node, yaml.ScalarNode):
        # Anything below a scalar is one of its characters or methods.
        yield node, reader
    elif isinstance(node, yaml.SequenceNode):
        # `in` compares a list's items.
        for item in node.value if step in (Step.ANY_KEY, Step.ITEM, Step.SCALAR) else ():
            yield from _follow(item, rest, reader)
    else:
        for key, value in _list_entries(node):
            is_computed = key.tag != "tag:yaml.org,2002:str" or EXPRESSION in key.value
            if step is Step.OWN_ID:
                yield from _follow(value, rest, reader or (None if is_computed else key.value))
            elif step in (Step.ANY_KEY, key.value) or (isinstance(step, str) and EXPRESSION in key.value):
                yield from _follow(value, rest, reader)


def _list_entries(mapping: yaml.Node) -> Iterator[tuple[yaml.Node, yaml.Node]]:
    for key, value in mapping.value if isinstance(mapping, yaml.MappingNode) else ():
        if key.value != "<<":
            yield key, value
            continue
        for merged in value.value if isinstance(value, yaml.SequenceNode) else [value]:
            yield from _list_entries(merged)


def _is_read_without_import(table: TreeFile, files: list[TreeFile]) -> bool:
    """Whether a function may load the table, or a top file or an include may list it as an SLS."""
    name = re.escape(table.name.rpartition("/")[2])
    quoted = re.compile(rf"""["'/]{name}["']""")
    if any(quoted.search(_IMPORT.sub("", file.text)) for file in files if file.renderers):
        return True
    if not table.name.endswith(".sls"):
        return False
    word = re.escape(table.stem.rpartition("/")[2])
    listed = re.compile(rf"""(?m)(?:- +|[\[,] *)["']?(?:[\w./-]*[./])?{word}["']? *(?:[,\]:#]|\r?$)""")
    return any(listed.search(file.blanked) for file in files if file.name == "top.sls" or "include" in file.blanked)
