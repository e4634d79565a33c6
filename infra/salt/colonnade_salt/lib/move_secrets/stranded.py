"""Finds the secrets with a copy that can't be built from their lookup, and so wouldn't follow a rotation."""

import re
from collections.abc import Callable, Iterator
from typing import Any

from ..export.secret_guess import names_secret
from .copies import CopyIndex, describe_stranded, is_password_at
from .finder import GPG_MESSAGE
from .occurrence import Occurrence
from .rewrite import group_by_file
from .tree_files import TreeFile

_JINJA_COMMENT = re.compile(r"\{#.*?#\}", re.S)
_COMMENT = re.compile(r"(?<!\S)#.*")


def find_stranded(
    files: list[TreeFile], candidates: list[Occurrence], secrets: list[Occurrence], decrypt: Callable[[Any], Any]
) -> dict[Occurrence, str]:
    """``candidates`` are all of the tree's constant values, and ``secrets`` are those that move."""
    index, moving = CopyIndex(), set(secrets)
    for secret in secrets:
        index.add(secret)
    reasons = {}
    values = [found for found in candidates if found.file.is_patchable]
    for found in (found for found in values if found not in moving or found.is_stored):
        text = str(found.value)
        for start, end, sources in index.find(text):
            # It would have been built if its environment had the secret.
            if found in moving:
                reasons[found] = f"the value contains the secret at {sources[0].location}: write its lookup by hand"
            # A value that is kept on purpose may mention a user or a host that was moved.
            is_password = is_password_at(text, start, end) or any(names_secret(one.scalar.keys[-1]) for one in sources)
            if found in moving or is_password:
                reasons.update(dict.fromkeys(sources, describe_stranded(found.location)))
    by_file = group_by_file(values)
    for file in (file for file in files if file.renderers or file.name.endswith((".json", ".yaml", ".yml"))):
        for offset, text in _list_other_text(file, by_file.get(file, []), decrypt):
            for _, _, sources in index.find(text):
                reasons.update(dict.fromkeys(sources, describe_stranded(file.locate(offset))))
    return reasons


def _list_other_text(
    file: TreeFile, values: list[Occurrence], decrypt: Callable[[Any], Any]
) -> Iterator[tuple[int, str]]:
    """Yield the lines and decrypted messages that remain without the constant values and the comments."""
    characters = list(file.text)
    for scalar in (found.scalar for found in values):
        characters[scalar.start : scalar.end] = " " * (scalar.end - scalar.start)
    text = "".join(characters)
    for comment in (_JINJA_COMMENT, _COMMENT) if "jinja" in file.renderers else (_COMMENT,):
        text = comment.sub(lambda match: " " * len(match[0]), text)
    for line in re.finditer(r"\S.*", text):
        yield line.start(), f" {line[0]}"
    for message in GPG_MESSAGE.finditer(text):
        yield message.start(), f" {decrypt(_unindent(message[0]))}"


def _unindent(message: str) -> str:
    return "\n".join(line.strip() for line in message.replace("\\n", "\n").splitlines())
