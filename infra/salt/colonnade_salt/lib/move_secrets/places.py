"""Recognizes the same line in different environments and branches, whatever its value and line number."""

import bisect
import dataclasses
import functools
import re
from collections.abc import Iterable

from .occurrence import Occurrence
from .scalars import EXPRESSION, Scalar
from .tree_files import TreeFile

_CONDITION = re.compile(r"\{%[-+]?\s*(if|elif|else|endif|for|endfor)\b(.*?)[-+]?%\}", re.S)
_ITEM_NAME = re.compile(r"""( *)- (?:name|user|username|id): +["']?([\w.@-]+)""")


@dataclasses.dataclass(frozen=True)
class Address:
    """A file's path below its root, the Jinja conditions around a value, its keys, and the name of its list item."""

    file: str
    conditions: tuple[str, ...]
    keys: tuple[str, ...]
    item: str

    def describe(self) -> str:
        *parents, key = (re.sub(f"{EXPRESSION}+", "*", key) for key in self.keys)
        path = ":".join([*parents, *filter(None, [self.item]), key])
        return " > ".join([self.file, *self.conditions, path])


@dataclasses.dataclass(eq=False)
class Place:
    """Has at most one value in each environment. An address has several places if its keys repeat, as in a list."""

    address: Address
    secrets: list[Occurrence] = dataclasses.field(default_factory=list)
    values: dict[str, object] = dataclasses.field(default_factory=dict, repr=False)
    # How the review file names it.
    label: str = ""
    answer: str = "?"
    name: str = ""

    def add(self, secret: Occurrence) -> None:
        self.secrets.append(secret)
        self.values.update(dict.fromkeys(secret.file.envs, secret.value))


def find_places(secrets: Iterable[Occurrence]) -> list[Place]:
    by_address: dict[Address, dict[TreeFile, list[Occurrence]]] = {}
    for secret in secrets:
        by_address.setdefault(find_address(secret.file, secret.scalar), {}).setdefault(secret.file, []).append(secret)
    return [place for address, by_file in by_address.items() for place in _match_up(address, by_file)]


def find_address(file: TreeFile, scalar: Scalar) -> Address:
    offsets, conditions = _index_conditions(file)
    keys = tuple(re.sub(f"{EXPRESSION}+", EXPRESSION, key) for key in scalar.keys)
    return Address(file.name, conditions[bisect.bisect(offsets, scalar.start) - 1], keys, _find_item_name(file, scalar))


def _match_up(address: Address, by_file: dict[TreeFile, list[Occurrence]]) -> list[Place]:
    """Equal values are matched first, so that an item that one branch has inserted doesn't shift the others."""
    places: list[Place] = []
    for file, secrets in by_file.items():
        free = {place: None for place in places if place.values.keys().isdisjoint(file.envs)}
        by_value: dict[str, list[Place]] = {}
        for place in free:
            for value in set(map(repr, place.values.values())):
                by_value.setdefault(value, []).append(place)
        unmatched = []
        for secret in secrets:
            if equal := next((place for place in by_value.get(repr(secret.value), ()) if place in free), None):
                equal.add(secret)
                del free[equal]
            else:
                unmatched.append(secret)
        remaining = iter(free)
        for secret in unmatched:
            if (other := next(remaining, None)) is None:
                places.append(other := Place(address))
            other.add(secret)
    return places


@functools.lru_cache(maxsize=1)
def _index_conditions(file: TreeFile) -> tuple[list[int], list[tuple[str, ...]]]:
    """Return the offsets at which the conditions change, and the conditions from each."""
    offsets: list[int] = [0]
    conditions: list[tuple[str, ...]] = [()]
    # An `else` can also belong to a loop.
    blocks: list[str] = []
    for tag in _CONDITION.finditer(file.text) if file.is_template else ():
        keyword, test = tag[1], " ".join(tag[2].split())
        previous = "" if keyword in ("if", "for") or not blocks else blocks.pop()
        if keyword in ("if", "elif"):
            blocks.append(f"if {test}")
        elif keyword in ("for", "else"):
            blocks.append(previous and f"else of {previous}")
        offsets.append(tag.end())
        conditions.append(tuple(filter(None, blocks)))
    return offsets, conditions


def _find_item_name(file: TreeFile, scalar: Scalar) -> str:
    """Return ``ann`` for a value in the list item that starts with ``- name: ann``."""
    line_start = file.blanked.rfind("\n", 0, scalar.start) + 1
    # The item's name may be the secret itself.
    if scalar.indent < 2 or file.blanked[line_start : scalar.start].lstrip().startswith("-"):
        return ""
    offsets = _index_parents(file, scalar.indent)
    earlier = bisect.bisect_left(offsets, line_start)
    item = _ITEM_NAME.match(file.blanked, offsets[earlier - 1]) if earlier else None
    return item[2] if item and len(item[1]) + 2 == scalar.indent else ""


@functools.lru_cache(maxsize=32)
def _index_parents(file: TreeFile, indent: int) -> list[int]:
    """Return the offset of each line that is indented less."""
    return [line.start() for line in re.finditer(rf"^ {{0,{indent - 1}}}\S", file.blanked, re.M)]
