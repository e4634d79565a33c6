"""Divides all possible minions into the cases that a file can tell apart, and makes up one minion for each."""

import collections
import copy
import itertools
import math
import re
import typing
from collections.abc import Collection, Iterable

from .dimensions import ABSENT, HAS, ID, LACKS, OTHER, Dimension, label_of_grain
from .unproved import Unproved
from .values import text_of

MAX_CASES = 400
MADE_UP_ID = "made-up.invalid"
_TOO_MANY = f"has more than {MAX_CASES} cases"
# Salt sets these grains on every platform.
_ALWAYS_SET = ("kernel", "os", "os_family", "osrelease", "virtual")
# The type of a string that YAML may read as a number, such as a version.
DIGITS = "digits"


class _Missing(typing.NamedTuple):
    """Stands for a grain of which only this many parent keys exist."""

    parents: int


def survey_grains(all_grains: Collection[dict], sent: Iterable[str]) -> dict:
    """Find the types that today's minions have in each grain that inventories include, by path."""
    types = collections.defaultdict(set)

    def add(path: str, value: object) -> None:
        is_digits = isinstance(value, str) and re.fullmatch(r"[\d.]+", value)
        types[path].add(DIGITS if is_digits else "dict" if isinstance(value, dict) else type(value).__name__)
        for key, item in value.items() if isinstance(value, dict) else ():
            add(f"{path}:{key}", item)

    for grains, name in itertools.product(all_grains, sent):
        if name in grains:
            add(name, grains[name])
    always = [name for name in _ALWAYS_SET if all(name in grains for grains in all_grains)]
    return {"types": {path: sorted(found) for path, found in types.items()}, "sent": list(sent), "always": always}


def find_cases(uses: dict, survey: dict, start: dict) -> tuple[list[Dimension], list[dict]]:
    """Return the dimensions, and each case as a copy of the grains ``start``. Raises :class:`Unproved`."""
    dimensions, options = [], {ID: [MADE_UP_ID]}
    for path, use in uses.items():
        some, options[path] = _of_id(use) if path == ID else _of_grain(path, use, survey)
        dimensions += some
        if math.prod(map(len, options.values())) > MAX_CASES:
            raise Unproved(_TOO_MANY, *use.place)
    cases = []
    for values in itertools.product(*options.values()):
        cases.append(grains := dict(start))
        # Remove first, so that a missing parent doesn't take the value of another path with it.
        for path, value in sorted(zip(options, values, strict=True), key=lambda one: not isinstance(one[1], _Missing)):
            set_grain(grains, path, value)
    return dimensions, cases


def set_grain(grains: dict, path: tuple, value: object) -> None:
    """Inner mappings are copied, so callers can pass a shallow copy."""
    *parents, last = path[: value.parents + 1] if isinstance(value, _Missing) else path
    for key in parents:
        grains[key] = copy.copy(grains.get(key, {}))
        grains = grains[key]
    if isinstance(value, _Missing):
        grains.pop(last, None)
    else:
        grains[last] = value


def _of_grain(path: tuple, use: object, survey: dict) -> tuple[list[Dimension], list]:
    kind, label = _type_of(path, use, survey), label_of_grain(path)
    missing = [] if ":".join(path) in survey["always"] else [_Missing(count) for count in range(len(path))]
    absent, literals = (ABSENT,) * bool(missing), sorted(set(use.values) - {None}, key=text_of)
    if kind == "list" and not (use.values or use.is_integer or use.is_printed):
        items = sorted(set(use.items), key=text_of)
        if 2 ** len(items) > MAX_CASES:
            raise Unproved(_TOO_MANY, *use.place)
        if all(type(item) in (str, int) for item in use.items):
            lists = [list(some) for count in range(len(items) + 1) for some in itertools.combinations(items, count)]
            return [Dimension(path, (HAS, LACKS), text_of(item)) for item in items], [*lists, *missing]
    elif kind == "int" and not use.items:
        numbers = sorted({int(one) for one in literals if isinstance(one, int)})
        below = min(numbers, default=1) - 1
        if use.is_ordered:
            numbers = sorted({below, *numbers, *(one + 1 for one in numbers)})
            return [Dimension(path, (*map(str, numbers), *absent), is_ordered=True)], [*numbers, *missing]
        return [Dimension(path, (*map(str, numbers), OTHER, *absent))], [*numbers, below, *missing]
    elif kind == "bool" and not (use.items or use.is_ordered or use.is_printed):
        return [Dimension(path, (HAS, LACKS, *absent))], [True, False, *missing]
    elif kind == "str" and not (use.items or use.is_ordered or use.is_integer):
        words = [one for one in literals if isinstance(one, str)]
        other = "made-up" + "".join(words)
        return [Dimension(path, (*map(text_of, words), OTHER, *absent))], [*words, other, *missing]
    raise Unproved(f"computes with {label}", *use.place)


def _type_of(path: tuple, use: object, survey: dict) -> str:
    """The type that today's minions have. The grain ``roles`` is a list by convention."""
    if path[0] not in survey["sent"]:
        raise Unproved(f"needs {path[0]} in inventory_grains", *use.place)
    *parents, types = (survey["types"].get(":".join(path[: at + 1]), []) for at in range(len(path)))
    if any(one != ["dict"] for one in parents):
        raise Unproved(f"computes with {label_of_grain(path[:1])}", *use.place)
    if not types and path != ("roles",):
        raise Unproved(f"no minion has {label_of_grain(path)} yet", *use.place)
    kind, *others = {"str" if one == DIGITS else one for one in types} or ["list"]
    if others:
        raise Unproved(f"{label_of_grain(path)} has several types", *use.place)
    return kind


def _of_id(use: object) -> tuple[list[Dimension], list[str]]:
    ids = sorted({one for one in use.values if isinstance(one, str) and one})
    if use.is_ordered or use.is_integer or re.search(r"[*?]", "".join(ids)):
        raise Unproved("computes with the id", *use.place)
    globs = list(dict.fromkeys(use.items))
    if (examples := examples_of([*globs, *ids])) is None:
        raise Unproved(_TOO_MANY, *use.place)
    dimensions = [Dimension(ID, (HAS, LACKS), text_of(glob)) for glob in globs]
    return [*dimensions, Dimension(ID, (*map(text_of, ids), OTHER))], examples


def examples_of(globs: list[str]) -> list[str] | None:
    """
    Return an id for each combination of the globs that some id matches, or None if there are too many.

    The search runs all globs side by side. A state holds the positions that a string can have reached in each.
    """

    def closed(positions: Iterable[tuple[int, int]]) -> frozenset:
        ends = ((one, at, len(globs[one]) - len(globs[one][at:].lstrip("*"))) for one, at in positions)
        return frozenset((one, to) for one, at, end in ends for to in range(at, end + 1))

    other = next(char for char in map(chr, itertools.count(ord("a"))) if char.isalpha() and char not in "".join(globs))
    queue, seen, found = collections.deque([("", closed((one, 0) for one in range(len(globs))))]), set(), {}
    while queue:
        text, state = queue.popleft()
        waiting = [(one, at, globs[one][at]) for one, at in state if at < len(globs[one])]
        for char in [other, *sorted({wanted for *_, wanted in waiting} - {"*", "?"})]:
            after = closed((one, at + (wanted != "*")) for one, at, wanted in waiting if wanted in ("*", "?", char))
            if after not in seen:
                seen.add(after)
                queue.append((text + char, after))
                found.setdefault(frozenset(one for one, at in after if at == len(globs[one])), text + char)
        if len(found) > MAX_CASES or len(seen) > 100 * MAX_CASES:
            return None
    return list(found.values())
