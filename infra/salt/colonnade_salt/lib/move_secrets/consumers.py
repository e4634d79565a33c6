"""Rewrites the lines that print a secret without escaping it, so that a rotation to any value works."""

import dataclasses
import re
from collections.abc import Iterator

import salt.utils.yaml
import yaml

from .copies import needs_url_encoding
from .occurrence import Occurrence, encode_for_url
from .patches import split_lines
from .rewrite import URL_FILTERS, Edit, write_string
from .scalars import EXPRESSION, JINJA_TAG, Scalar, find_scalars
from .tree_files import TreeFile

# A variable with keys and calls, which needs no parentheses before a filter.
_OPERAND = re.compile(r"\w+(?:\.\w+|\[[^\[\]]*\]|\([^()]*\))*")
# On a host that takes such a fallback, YAML reads the bare value as another type than the encoded one.
_FALLBACK = re.compile(r"""\b(?:else|or)\b|\|\s*(?:default|d)\b|\bget\W*\([^()]*,""")
_STRING = re.compile(r"""(\[\s*|get\(\s*|secret\W*\(\s*)?("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')""")


@dataclasses.dataclass(frozen=True)
class Consumer:
    """A YAML value on one line that prints Jinja expressions. It equals its twins on other branches."""

    file_name: str
    keys: tuple[str, ...]
    source: str = dataclasses.field(repr=False)

    @property
    def is_bare(self) -> bool:
        """Whether YAML, rather than the template, decides the value's type."""
        return _blank(self.source) == EXPRESSION

    def encode(self, is_collection: bool) -> str:
        texts = yaml.compose(_blank(self.source), yaml.SafeLoader).value.split(EXPRESSION)
        expressions = [tag[0][2:-2].strip() for tag in JINJA_TAG.finditer(self.source)]
        parts = [write_string(texts[0])] if texts[0] else []
        for index, expression in enumerate(expressions, 1):
            is_in_url = needs_url_encoding(EXPRESSION.join(texts[:index]), texts[index]) and "|" not in expression
            operand = expression if _OPERAND.fullmatch(expression) else f"({expression})"
            parts += [operand + URL_FILTERS * is_in_url, *([write_string(texts[index])] if texts[index] else [])]
        if self.is_bare:
            return f"{{{{ {parts[0]} | {'yaml' if is_collection else 'yaml_encode'} }}}}"
        joined = f"({' ~ '.join(parts)})" if parts[1:] else f"{parts[0]} | string"
        return f"{{{{ {joined} | yaml_encode }}}}"

    def is_simple(self, secrets: list[Occurrence]) -> bool:
        """Whether encoding is also right for hosts that the proof doesn't see, which may get any of ``secrets``."""
        if self.is_bare and _FALLBACK.search(self.source):
            return False
        return all(self._prints_unchanged(secret.value) for secret in secrets if isinstance(secret.value, str))

    def _prints_unchanged(self, value: str) -> bool:
        blanked = _blank(self.source)
        if value != encode_for_url(value) and URL_FILTERS in self.encode(is_collection=False):
            return False
        try:
            expected = yaml.compose(blanked, yaml.SafeLoader).value.replace(EXPRESSION, value)
            return bool(salt.utils.yaml.safe_load(f"- {blanked.replace(EXPRESSION, value)}") == [expected])
        except (yaml.YAMLError, ValueError):
            return False


def _find_consumers(file: TreeFile) -> Iterator[tuple[Scalar, Consumer]]:
    for scalar in find_scalars(file.blanked) if file.is_patchable else ():
        source = file.text[scalar.start : scalar.end]
        tags = [tag[0] for tag in JINJA_TAG.finditer(source)]
        if EXPRESSION not in file.blanked[scalar.start : scalar.end] or "\n" in source or source[0] in "!|>":
            continue
        if all(tag.startswith("{{") and not {tag[2], tag[-3]} & {"-", "+"} for tag in tags) and _is_scalar(source):
            yield scalar, Consumer(file.name, tuple(re.sub(f"{EXPRESSION}+", "*", key) for key in scalar.keys), source)


def list_edits(file: TreeFile, encoded: dict[Consumer, str]) -> list[Edit]:
    consumers = _find_consumers(file) if any(line.file_name == file.name for line in encoded) else ()
    return [(scalar.start, scalar.end, encoded[line]) for scalar, line in consumers if line in encoded]


def find_on_line(file: TreeFile, line: int) -> list[Consumer]:
    start = sum(map(len, split_lines(file.text)[: line - 1]))
    end = (file.text + "\n").find("\n", start)
    return [consumer for scalar, consumer in _find_consumers(file) if start <= scalar.start < end]


def hide_literals(line: str) -> str:
    """A report may show a line's variables and keys, but any other text could be a secret."""
    line = line.replace(URL_FILTERS, "\0")
    return _STRING.sub(lambda string: string[0] if string[1] else "'...'", line).replace("\0", URL_FILTERS)


def _blank(source: str) -> str:
    return JINJA_TAG.sub(EXPRESSION, source)


def _is_scalar(source: str) -> bool:
    try:
        return isinstance(yaml.compose(_blank(source), yaml.SafeLoader), yaml.ScalarNode)
    except yaml.YAMLError:
        return False
