"""A secret at one place in a pillar tree."""

import dataclasses
import urllib.parse
from typing import Any

from .scalars import Scalar
from .tree_files import TreeFile


@dataclasses.dataclass(eq=False)
class Occurrence:
    file: TreeFile
    scalar: Scalar
    value: Any = dataclasses.field(repr=False)
    was_encrypted: bool
    # If it is one of several branches in a block scalar, the span of that block's `|`.
    block_header: tuple[int, int] | None = None
    name: str = ""
    # "move" if it is certain, "?" for a guess, and "keep" for a guess that the user has rejected.
    answer: str = "move"
    # If the value is built from other secrets, its text and those secrets, in order.
    parts: tuple["str | Copy", ...] = dataclasses.field(default=(), repr=False)
    # If it is in a table's row that only one minion reads, that minion's ID.
    reader: str | None = None

    @property
    def location(self) -> str:
        return self.file.locate(self.scalar.start)

    @property
    def is_stored(self) -> bool:
        return not self.parts

    @property
    def sources(self) -> list["Occurrence"]:
        return [part.source for part in self.parts if isinstance(part, Copy)]

    def list_lookups(self) -> list["Occurrence"]:
        """Return the stored secrets that the patched line looks up."""
        return self.sources or [self]


@dataclasses.dataclass(frozen=True)
class Copy:
    """A secret inside another value."""

    source: Occurrence
    is_url_encoded: bool

    @property
    def text(self) -> str:
        return encode_for_url(self.source.value) if self.is_url_encoded else str(self.source.value)


def encode_for_url(text: str) -> str:
    return urllib.parse.quote(text, safe="", errors="replace")
