"""A string that records how a template uses it, which reveals the branches that none of today's minions take."""

import dataclasses
import itertools
import sys
from collections.abc import Callable

from .values import text_of

_MOST_COMPARED = 32
_serials = itertools.count()


@dataclasses.dataclass
class Uses:
    # The JSON of each string that the value was compared with.
    compared: set[str] = dataclasses.field(default_factory=set)
    # The template also looked the value up or took it apart, so untried values may have branches of their own.
    is_opaque: bool = False
    serial: int = dataclasses.field(default_factory=lambda: next(_serials))


def _opaque(method: Callable) -> Callable:
    def watched(spy: "Spy", *args: object) -> object:
        spy._uses.is_opaque = True
        return method(spy, *args)

    return watched


class Spy(str):
    def __new__(cls, text: str, uses: Uses) -> "Spy":
        spy = super().__new__(cls, text)
        spy._uses = uses
        return spy

    def __eq__(self, other: object) -> bool:
        if type(other) is str:
            if len(self._uses.compared) < _MOST_COMPARED:
                self._uses.compared.add(text_of(other))
            else:
                self._uses.is_opaque = True
        return super().__eq__(other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __getattribute__(self, name: str) -> object:
        if not name.startswith("_") and hasattr(str, name):
            self._uses.is_opaque = True
        return super().__getattribute__(name)

    def __str__(self) -> str:
        # Printing the value from a template decides nothing.
        self._uses.is_opaque |= "__jinja_template__" not in sys._getframe(1).f_globals
        return super().__str__()

    def __deepcopy__(self, memo: dict) -> "Spy":
        return self

    def __repr__(self) -> str:
        # Renderings are cached by the repr of their grains, and a cached rendering would record nothing.
        return f"{super().__repr__()}~{self._uses.serial}"

    __hash__, __contains__, __getitem__ = map(_opaque, (str.__hash__, str.__contains__, str.__getitem__))
    __add__, __len__, __iter__ = map(_opaque, (str.__add__, str.__len__, str.__iter__))
    __lt__, __le__, __gt__, __ge__ = map(_opaque, (str.__lt__, str.__le__, str.__gt__, str.__ge__))
