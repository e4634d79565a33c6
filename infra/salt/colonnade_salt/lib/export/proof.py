"""
Renders one file for a made-up minion of each case. The work depends on the cases, not on the number of minions.

A template may import others in any branch, so the cases are found again until no rendering reveals a new use.
"""

import contextlib
import itertools
import json
import re
from collections.abc import Callable, Iterator

from .cases import DIGITS, find_cases, set_grain
from .dimensions import ID, label_of_grain
from .facts import filled, with_references
from .failures import find_failures
from .migrations import has_new_idiom
from .rules import grain_at
from .unproved import TemplateFails, Unproved
from .values import all_keys, host_of, leaves, text_of

# How Python prints a method.
METHOD = "<built-in method "
_METHODS = [name for name in dir(dict) if not name.startswith("_")]
_MARKS = ("7319", "40862")
_KEYWORDS = "true false yes no on off null .inf -.inf +.inf .nan"
_NUMBER = re.compile(r"[-+]?(0[bx][\da-f_]*|[\d_:]*\.?[\d_]*(e[-+]?\d+)?)", re.I)


class _Marked:
    """A value that passes the same tests as the original, but prints as a mark that can be found in the result."""

    mark: object

    def __str__(self) -> str:
        return str(self.mark)

    def __deepcopy__(self, memo: dict) -> "_Marked":
        return self


class _MarkedText(_Marked, str):
    def split(self, *arguments: object) -> list[str]:
        """The only part that a template may print is the id up to its first dot."""
        head, *rest = super().split(*arguments)
        marked = _MarkedText(head)
        marked.mark = host_of(self.mark)
        return [marked, *rest]


_MARKED = {str: _MarkedText, int: type("Marked", (_Marked, int), {})}


def prove(render: Callable, find_uses: Callable[[], dict], survey: dict, start: dict) -> dict:
    """
    ``render(grains, is_matched)`` returns the file's values, and ``find_uses`` the uses in all that it has rendered.

    Raises :class:`Unproved`, or returns these fields:

    - ``dimensions`` and ``cells``: each combination of choices with its values, which are None if the file fails.
    - ``is_lenient``: a cell also covers minions for which the file fails, as a rule treats an empty list as missing.
    - ``prints_method``: Salt prints a dict method for some minions that the cells give nothing.
    - ``is_new_idiom``: see :func:`has_new_idiom`.
    - ``samples``: pairs of a name and a value with marks instead of references, in which to look for secrets.
    - ``failures``: the conditions under which the file fails, and ``reads``: the paths of the grains that it uses.
    """
    uses = {}
    while True:
        dimensions, cases = find_cases(uses, survey, start)
        samples = set()
        try:
            results = [_values_of(render, uses, survey, grains, samples) for grains in cases]
        except Unproved:
            # The syntax gives the better reason.
            find_uses()
            raise
        if uses == (uses := find_uses()):
            break
    cells = {}
    for grains, values in zip(cases, results, strict=True):
        cells.setdefault(tuple(one.choice_of(grains["id"], grains) for one in dimensions), []).append(values)
    working = {choices: [one for one in some if one is not None] for choices, some in cells.items()}
    if any(one != some[0] for some in working.values() for one in some):
        raise Unproved("tells a missing grain from an empty one")
    prints_method = False
    for grains, path in _with_methods(cases, uses, survey):
        choices = tuple(one.choice_of(grains["id"], grains) for one in dimensions)
        values = None
        with contextlib.suppress(TemplateFails):
            values = render(grains, ID in uses and uses[ID].is_matched)
        if not working[choices] and METHOD in repr(values):
            prints_method = True
        elif values not in [one and _filled(one, grains) for one in cells[choices]]:
            raise Unproved(f"may find a dict method with {label_of_grain(path)}: use .get()", *uses[path].place)
    if uses != find_uses():
        raise Unproved("may find a dict method: use .get()")
    return {
        "is_new_idiom": has_new_idiom(uses, dimensions),
        "dimensions": dimensions,
        "cells": [(choices, some[0] if some else None) for choices, some in working.items()],
        "prints_method": prints_method,
        "is_lenient": any(some and some != cells[choices] for choices, some in working.items()),
        "samples": sorted(samples),
        "failures": find_failures(dimensions, uses, cases, results),
        "reads": list(uses),
    }


def _with_methods(cases: list[dict], uses: dict, survey: dict) -> Iterator[tuple[dict, tuple]]:
    """Vary the cases with names such as ``pop``, which Jinja finds in any mapping. Yields grains and a varied path."""
    paths = [path for path, use in uses.items() if use.is_index and ":".join(path) not in survey["always"]]
    seen = set()
    for grains in cases:
        options = []
        for path in paths:
            value, use = grain_at(grains, path), uses[path]
            # Only a glob can tell these names apart.
            names = [name for name in _METHODS if name not in use.values][: None if use.items or use.patterns else 1]
            options.append([None, *names * (isinstance(value, str) and value not in use.values)])
        for names in filter(any, itertools.product(*options)):
            varied, changes = dict(grains), [pair for pair in zip(paths, names, strict=True) if pair[1]]
            for path, name in changes:
                set_grain(varied, path, name)
            if (key := repr([grain_at(varied, path) for path in uses])) not in seen:
                seen.add(key)
                yield varied, changes[0][0]


def _filled(values: dict[str, str], grains: dict) -> dict[str, str]:
    return {name: text_of(filled(json.loads(text), grains["id"], grains)) for name, text in values.items()}


def _values_of(render: Callable, uses: dict, survey: dict, grains: dict, samples: set) -> dict[str, str] | None:
    """Render a case. An empty grain keeps its reference only if YAML reads the text around it in the same way."""
    printed = [path for path, use in uses.items() if use.is_printed and grain_at(grains, path) is not None]
    values = _with_marks(render, uses, survey, grains, samples, printed)
    if values is None or (words := [path for path in printed if grain_at(grains, path) != ""]) == printed:
        return values
    try:
        exact = _with_marks(render, uses, survey, grains, samples, words)
    except Unproved:
        # Only the empty text is to blame, so the other cases keep their proof.
        return None
    return values if exact is not None and _filled(exact, grains) == _filled(values, grains) else exact


def _with_marks(
    render: Callable, uses: dict, survey: dict, grains: dict, samples: set, printed: list[tuple]
) -> dict[str, str] | None:
    """Two different marks for the ``printed`` grains must lead to the same references."""
    results = []
    for digits in _MARKS[: 1 + bool(printed)]:
        marked, marks = dict(grains), {}
        for at, path in enumerate(printed, 100):
            value = _MARKED[type(grain_at(grains, path))](grain_at(grains, path))
            is_digits = path != ID and DIGITS in survey["types"].get(":".join(path), ())
            mark = f"{digits}{at}"
            marks[path] = value.mark = int(mark) if isinstance(value, int) else mark if is_digits else f"mark{mark}x"
            if path == ID:
                marks[path] = value.mark = f"{value.mark}.in{digits}x"
            set_grain(marked, path, value)
        values = None
        with contextlib.suppress(TemplateFails):
            values = render(marked, ID in uses and uses[ID].is_matched)
        if values is None:
            return None
        samples.update(values.items())
        results.append({name: _referring(text, marks) for name, text in values.items()} if printed else values)
    scalars = (scalar for text in values.values() for _, scalar in leaves(json.loads(text), ())) if marks else ()
    if results[0] != results[-1] or any(_may_convert(scalar, marks) for scalar in scalars):
        keys = (key for name, text in values.items() for key in (name, *all_keys(json.loads(text))))
        how = "in a key" if any(digits in key for key in keys) else "where YAML converts it"
        raise Unproved(f"prints {'the id' if printed == [ID] else 'a grain'} {how}", *uses[printed[0]].place)
    return results[0]


def _may_convert(scalar: object, marks: dict[tuple, object]) -> bool:
    """Whether other values could turn the text around the marks into a keyword or a number, as in ``o{{ 'n' }}``."""
    if isinstance(scalar, str) and ID in marks:
        scalar = scalar.replace(marks[ID], host_of(marks[ID]))
    found = re.compile("|".join(host_of(str(mark)) for mark in marks.values()))
    if not isinstance(scalar, str) or not found.search(scalar) or found.fullmatch(scalar):
        return False
    keyword = re.compile(found.sub(lambda mark: r"\d+" if mark[0].isdigit() else r"\w+", re.escape(scalar)), re.I)
    is_number = not scalar.startswith("mark") and _NUMBER.fullmatch(found.sub("1", scalar))
    return bool(is_number) or any(map(keyword.fullmatch, _KEYWORDS.split()))


def _referring(text: str, marks: dict[tuple, object]) -> str:
    grains = {path: mark for path, mark in marks.items() if path != ID}
    return text_of(with_references(json.loads(text), marks.get(ID, "\0"), grains))
