"""
The ways in which a new minion can differ from others, as far as a template and a membership rule can both tell.

A choice is a value as JSON text.
"""

import itertools
import json
import typing
from collections.abc import Collection

from .rules import GRAINS, LENGTH, grain_at, holds, joined, negated, one_of
from .values import text_of

ID = ("id",)
ABSENT, OTHER = "null", "other"
HAS, LACKS = "true", "false"
TRUE, PRESENT = "true", "present"
_FALSE_VALUES = (False, 0, 0.0, "")


class Dimension(typing.NamedTuple):
    """A scalar grain or the id, or else one yes-or-no test: for an item, a pattern, its truth or its presence."""

    path: tuple
    choices: tuple
    # The item or the pattern, as JSON text.
    item: str = ""
    # Each choice stands for the integers from it up to the next one, and the first also for all lower ones.
    is_ordered: bool = False
    # The operator for a pattern, or else TRUE or PRESENT.
    op: str = ""

    @classmethod
    def of(cls, fields: list) -> "Dimension":
        """Read a dimension from its JSON form."""
        return cls(tuple(fields[0]), tuple(fields[1]), *fields[2:])

    @property
    def field(self) -> str:
        return "minion_id" if self.path == ID else GRAINS + ".".join(self.path)

    def choice_of(self, minion: str, grains: dict) -> str:
        if self.item or self.op:
            return HAS if holds(self._test(), minion, grains) else LACKS
        value = minion if self.path == ID else grain_at(grains, self.path)
        if self.is_ordered and type(value) is int:
            return str(max((one for one in self._numbers() if one <= value), default=self._numbers()[0]))
        return text if (text := text_of(value)) in self.choices else OTHER

    def condition(self, chosen: Collection[str]) -> tuple[str, dict]:
        """Return a label and a rule that select these choices."""
        field, name = self.field, "-".join(self.path)
        if self.op == TRUE:
            no_list = {"field": f"{field}.{LENGTH}", "op": "absent"}
            scalar = joined("all", [one_of(field, list(_FALSE_VALUES)), no_list])
            is_false = joined("any", [{"field": field, "op": "absent"}, negated(self._has_text()), scalar])
            return (name, self._test()) if HAS in chosen else (f"not-{name}", is_false)
        if self.op == PRESENT:
            return (f"has-{name}", self._test()) if HAS in chosen else (f"no-{name}", negated(self._test()))
        if self.item:
            item, test = json.loads(self.item), self._test()
            return (f"{name}-{item}", test) if HAS in chosen else (f"{name}-not-{item}", negated(test))
        absent = [{"field": field, "op": "absent"}] * (ABSENT in chosen)
        if self.is_ordered:
            ranges = [("none", one) for one in absent] + self._ranges(chosen)
            return f"{name}-{'-or-'.join(label for label, _ in ranges)}", joined("any", [one for _, one in ranges])
        if OTHER not in chosen:
            values = _named(chosen)
            label = "-".join([name, *map(str, values)]) if values else f"no-{name}"
            return label, joined("any", absent + ([one_of(field, values)] if values else []))
        values = _named([one for one in self.choices if one not in chosen])
        differs = [{"field": field, "op": "ne", "value": value} for value in values]
        rule = joined("all", differs or [{"field": field, "op": "exists"}])
        return "-".join([name, "not", *map(str, values)]) if values else f"has-{name}", joined("any", [*absent, rule])

    def _has_text(self) -> dict:
        """Unlike `exists`, this matches a null, and doesn't match an empty mapping. Neither matches an empty list."""
        return {"field": self.field, "op": "like", "pattern": "*"}

    def _test(self) -> dict:
        length = f"{self.field}.{LENGTH}"
        if self.op == TRUE:
            differs = [{"field": self.field, "op": "ne", "value": value} for value in _FALSE_VALUES]
            # `ne` looks at the items of a list, but [0] is true.
            return {"any": [{"all": [*differs, self._has_text()]}, {"field": length, "op": "ge", "value": 1}]}
        if self.op == PRESENT:
            return {"any": [self._has_text(), *({"field": one, "op": "exists"} for one in (self.field, length))]}
        item = json.loads(self.item)
        return {"field": self.field, "op": self.op, "pattern": item} if self.op else one_of(self.field, [item])

    def _numbers(self) -> list[int]:
        return sorted(_named(self.choices))

    def _ranges(self, chosen: Collection[str]) -> list[tuple[str, dict]]:
        runs = [(is_in, next(run)) for is_in, run in itertools.groupby(self._numbers(), lambda one: str(one) in chosen)]
        bounds, found = [None, *(first for _, first in runs[1:]), None], []
        for (is_in, _), (low, high) in zip(runs, itertools.pairwise(bounds), strict=True):
            limits = [(op, bound) for op, bound in (("ge", low), ("lt", high)) if bound is not None]
            label = "-".join(f"{'from' if op == 'ge' else 'below'}-{bound}" for op, bound in limits)
            parts = [{"field": self.field, "op": op, "value": bound} for op, bound in limits]
            found += [(label or "any", joined("all", parts or [{"field": self.field, "op": "exists"}]))] * is_in
        return found


def label_of_grain(path: tuple) -> str:
    return "the id" if path == ID else f"the grain {':'.join(path)}"


def _named(choices: Collection[str]) -> list:
    return [json.loads(one) for one in choices if one not in (ABSENT, OTHER)]
