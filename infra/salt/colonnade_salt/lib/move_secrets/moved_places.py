"""Finds the places that have a lookup already, so that a later run gives their twins on other branches that name."""

import bisect
import dataclasses
import re
from collections.abc import Iterator

from .places import Address, find_address
from .scalars import EXPRESSION, JINJA_TAG, Scalar, find_scalars
from .tree_files import TreeFile

_CALL = r"""salt(?:\[["']colonnade\.secret["']\]|\.colonnade\.secret)\(\s*["'](?P<name>[^"']+)["']\s*\)"""
_WHOLE_VALUE = re.compile(rf"\{{\{{[-\s(]*{_CALL}\s*(?:if\b[^~|]*)?\|\s*\w+[-\s]*\}}\}}")
_ASSIGNMENT = re.compile(
    rf"""(?:\bset\s+(\w+)\s*=|["']([\w.-]+)["']\s*:)[\s(]*(?:{_CALL}(?!\s*[~|])|["'].*?~\s*salt)"""
)
_ONLY_EXPRESSIONS = re.compile(rf"(!\S+)?[\s{EXPRESSION}]+")


@dataclasses.dataclass
class MovedPlace:
    address: Address
    envs: list[str]
    # None if the lookup is only a part of the value.
    name: str | None


def find_moved_places(file: TreeFile) -> Iterator[MovedPlace]:
    if not (file.is_template and "colonnade.secret" in file.text):
        return
    # The tag has replaced the header of a block scalar with one gpg message in each branch.
    blanked = re.sub(rf"!!str(?=\s*\n\s*{EXPRESSION})", "|    ", file.blanked)
    scalars = sorted(find_scalars(blanked), key=lambda scalar: scalar.start)
    starts = [scalar.start for scalar in scalars]
    for tag in (tag for tag in JINJA_TAG.finditer(file.text) if "colonnade.secret" in tag[0] and not tag["open"]):
        if tag[0].startswith("{%"):
            for match in _ASSIGNMENT.finditer(file.text, *tag.span()):
                scalar = Scalar((match[1] or match[2],), *match.span(), is_jinja_string=True)
                yield MovedPlace(find_address(file, scalar), file.envs, match["name"])
        elif (index := bisect.bisect(starts, tag.start())) and tag.start() < (scalar := scalars[index - 1]).end:
            whole = _ONLY_EXPRESSIONS.fullmatch(file.blanked, scalar.start, scalar.end) and _WHOLE_VALUE.match(tag[0])
            address = find_address(file, dataclasses.replace(scalar, start=tag.start()))
            yield MovedPlace(address, file.envs, whole["name"] if whole else None)
