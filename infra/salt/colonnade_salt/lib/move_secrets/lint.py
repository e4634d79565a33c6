"""Finds risky uses of secrets by reading the templates, which also covers branches that no minion takes."""

import re
from collections.abc import Iterator

from .occurrence import Occurrence
from .scalars import JINJA_TAG
from .tree_files import TreeFile

_CALL = r"""salt(?:\[["']colonnade\.secret["']\]|\.colonnade\.secret)\("""
_LOOKUP = re.compile(rf"""{_CALL}(?:\s*["']([^"']*)["']\s*\))?""")
_ASSIGNED_LOOKUP = re.compile(rf"\bset\s+(\w+)\s*=\s*{_CALL}")
_PRINTED_VARIABLE = re.compile(r"""\{\{[^|(){}]*?(\w+)["'\]\s-]*\}\}""")
_PRINTED_LOOKUP = re.compile(rf"\{{\{{-?\s*{_CALL}[^|]*")


def find_lookups(file: TreeFile) -> Iterator[tuple[str, str | None]]:
    """Yield the location and name of each lookup. A computed name is None."""
    for tag in _find_code(file):
        for call in _LOOKUP.finditer(file.text, *tag.span()):
            yield file.locate(call.start()), call[1]


def find_unquoted(file: TreeFile) -> Iterator[str]:
    """Yield each location that prints an existing lookup without any filter."""
    variables = set(_ASSIGNED_LOOKUP.findall(file.text))
    for tag in _find_code(file):
        variable = _PRINTED_VARIABLE.fullmatch(tag[0])
        if _PRINTED_LOOKUP.fullmatch(tag[0]) or (variable and variable[1] in variables):
            yield file.locate(tag.start())


def find_bare_prints(file: TreeFile, by_file: dict[TreeFile, list[Occurrence]]) -> Iterator[tuple[int, Occurrence]]:
    """Yield the offset of each expression that seems to print one of the secrets without any filter."""
    if not (
        prints := [match for tag in _find_code(file) if (match := _PRINTED_VARIABLE.match(file.text, *tag.span()))]
    ):
        return
    visible = [secret for secret in by_file.get(file, ()) if secret.scalar.is_jinja_string]
    for other, secrets in by_file.items():
        visible += secrets if other is not file and other.env == file.env and file.imports(other) else ()
    for match in prints:
        yield from ((match.start(), secret) for secret in visible if secret.scalar.keys[-1] == match[1])


def _find_code(file: TreeFile) -> list[re.Match[str]]:
    tags = JINJA_TAG.finditer(file.text) if file.is_template else ()
    return [tag for tag in tags if not tag["open"] and not tag[0].startswith("{#")]
