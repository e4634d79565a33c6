"""Divides all possible minions into the cases that a file can tell apart, and makes up one minion for each."""

import collections
import copy
import dataclasses
import itertools
import math
import re
import typing
from collections.abc import Collection, Iterable

from .dimensions import ABSENT, HAS, ID, LACKS, OTHER, PRESENT, TRUE, Dimension, label_of_grain
from .unproved import Unproved
from .values import text_of
from .views import CONTAINS, REPLACE

MAX_CASES = 400
MADE_UP_ID = "made-up.invalid"
_TOO_MANY = f"has more than {MAX_CASES} cases"
# Salt sets these grains on every platform.
_ALWAYS_SET = ("kernel", "os", "os_family", "osrelease", "virtual")
# Salt leaves this grain empty on many hosts.
_DOMAIN = ("domain",)
_WILDCARD = re.compile(r"[*?]")
# The type of a string that YAML may read as a number, such as a version.
DIGITS = "digits"


@dataclasses.dataclass
class Use:
    """Everything that templates do with one grain, or with the id."""

    # The path and the line of the first use.
    place: tuple = dataclasses.field(compare=False)
    # The scalars that it is compared with.
    values: list = dataclasses.field(default_factory=list)
    # The scalars that are looked for in it: items of a list, or parts of a string.
    items: list = dataclasses.field(default_factory=list)
    # The tests of its text, as pairs of a rule's operator and a pattern.
    patterns: list = dataclasses.field(default_factory=list)
    # The views through which it is tested.
    views: set = dataclasses.field(default_factory=set)
    # The number of places that look its text up among globs or files, even if it is a number.
    text_lookups: int = 0
    is_ordered: bool = False
    is_integer: bool = False
    is_text: bool = False
    is_printed: bool = False
    # Its truth is tested.
    is_condition: bool = False
    # Its presence is tested.
    is_probed: bool = False
    # It indexes a mapping with brackets, which also find the mapping's methods.
    is_index: bool = False
    # Salt's own matcher tests it, and that doesn't read the grain ``id``.
    is_matched: bool = False
    # It has the filter `default`, or is looked up or compared with something other than literals.
    is_indirect: bool = False

    @property
    def needs_scalar(self) -> bool:
        flags = (self.text_lookups, self.is_ordered, self.is_integer, self.is_text, self.is_printed, self.is_index)
        return bool(self.values) or any(flags)


class _Missing(typing.NamedTuple):
    """Stands for a grain of which only this many parent keys exist."""

    parents: int


def survey_grains(all_grains: Collection[dict], sent: Iterable[str], has_stops: bool = True) -> dict:
    """Find the types that today's minions have in each grain that inventories include, by path."""
    types = collections.defaultdict(set)

    def add(path: str, value: object) -> None:
        is_digits = isinstance(value, str) and re.fullmatch(r"[\d.]+", value)
        # YAML reads an IPv4 address as a string, but an estate without stops keeps its structure.
        is_digits = is_digits and not (has_stops and re.fullmatch(r"\d+(\.\d+){3}", value))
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
        some, options[path] = _of_text(ID, use, ()) if path == ID else _of_grain(path, use, survey)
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


def _of_grain(path: tuple, use: Use, survey: dict) -> tuple[list[Dimension], list]:
    kinds = _types_of(path, use, survey)
    missing = [] if ":".join(path) in survey["always"] else [_Missing(count) for count in range(len(path))]
    presence = Dimension(path, (HAS, LACKS), op=PRESENT)
    is_flag = (use.is_condition or use.is_probed) and not (use.needs_scalar or use.items)
    if is_flag and kinds <= {"bool", "int", "str", "NoneType"}:
        # A flag is written in many ways, so its rules don't rely on today's type.
        values = [True, *[False] * use.is_condition]
        return [*[Dimension(path, (HAS, LACKS), op=TRUE)] * use.is_condition, presence], [*values, *missing]
    if len(kinds) != 1:
        reason = "{} has several types" if kinds else "no minion has {} yet"
        raise Unproved(reason.format(label_of_grain(path)), *use.place)
    divide = {"list": _of_list, "int": _of_integer, "bool": _of_boolean, "str": _of_text}.get(*kinds)
    _refuse_if(not divide, path, use)
    dimensions, values = divide(path, use, (ABSENT,) * bool(missing))
    if use.is_probed and missing and "list" not in kinds:
        # Salt's grains.delval leaves a null, which is present.
        return [*dimensions, presence], [*values, None, *missing]
    return dimensions, [*values, *missing]


def _types_of(path: tuple, use: Use, survey: dict) -> set[str]:
    """The types that today's minions have. The grain ``roles`` is a list by convention."""
    if path[0] not in survey["sent"]:
        raise Unproved(f"needs {path[0]} in inventory_grains", *use.place)
    *parents, types = (survey["types"].get(":".join(path[: at + 1]), []) for at in range(len(path)))
    _refuse_if(any(one != ["dict"] for one in parents), path[:1], use)
    return {"str" if one == DIGITS else one for one in types or ["list"] * (path == ("roles",))}


def _refuse_if(is_unfit: object, path: tuple, use: Use) -> None:
    if is_unfit:
        raise Unproved(f"computes with {label_of_grain(path)}", *use.place)


def _of_list(path: tuple, use: Use, _absent: tuple) -> tuple[list[Dimension], list]:
    _refuse_if(use.needs_scalar or any(type(item) not in (str, int) for item in use.items), path, use)
    items = sorted(set(use.items), key=text_of)
    if 2 ** len(items) > MAX_CASES:
        raise Unproved(_TOO_MANY, *use.place)
    lists = [list(some) for count in range(len(items) + 1) for some in itertools.combinations(items, count)]
    dimensions = [Dimension(path, (HAS, LACKS), text_of(item)) for item in items]
    if use.is_condition:
        return [*dimensions, Dimension(path, (HAS, LACKS), op=TRUE)], [*lists, [_other_than(items)]]
    return dimensions, lists


def _of_integer(path: tuple, use: Use, absent: tuple) -> tuple[list[Dimension], list]:
    texts = [pattern for _, pattern in use.patterns]
    _refuse_if(use.items or use.is_text or _WILDCARD.search("".join(texts)), path, use)
    # grains.filter_by would see the mark of a printed number instead of its value.
    _refuse_if(use.is_printed and use.text_lookups, path, use)
    named = [int(text) for text in texts if re.fullmatch(r"-?[0-9]+", text)]
    numbers = sorted({int(one) for one in (*use.values, *named, *[0] * use.is_condition) if isinstance(one, int)})
    below = min(numbers, default=1) - 1
    if use.is_ordered:
        numbers = sorted({below, *numbers, *(one + 1 for one in numbers)})
        return [Dimension(path, (*map(str, numbers), *absent), is_ordered=True)], numbers
    return [Dimension(path, (*map(str, numbers), OTHER, *absent))], [*numbers, below]


def _of_boolean(path: tuple, use: Use, absent: tuple) -> tuple[list[Dimension], list]:
    _refuse_if(use.items or use.is_ordered or use.is_printed, path, use)
    return [Dimension(path, (HAS, LACKS, *absent))], [True, False]


def _of_text(path: tuple, use: Use, absent: tuple) -> tuple[list[Dimension], list]:
    parts = [item for item in use.items if isinstance(item, str)]
    _refuse_if(use.is_ordered or use.is_integer or _WILDCARD.search("".join(parts)), path, use)
    # Too many texts have a view that is the name of a dict method, so they must all pass the same tests.
    _refuse_if(use.is_index and len(use.views) > 1, path, use)
    # Jinja's filter `replace` would see the mark of a printed grain instead of its value.
    _refuse_if(use.is_printed and any(change[0] == REPLACE for view in use.views for change in view), path, use)
    tests = dict.fromkeys([*use.patterns, *(("glob", CONTAINS.format(part)) for part in parts)])
    patterns = [(op, text) for op, text in tests if _WILDCARD.search(text) or (op == "like" and text)]
    found = {one for one in use.values if isinstance(one, str)} | {one[1] for one in tests.keys() - patterns}
    if use.is_condition or (use.is_printed and path == _DOMAIN) or any(not text.strip("*?") for _, text in patterns):
        found.add("")
    words = sorted(found - {""}) if path == ID else sorted(found, key=text_of)
    dimensions = [Dimension(path, (HAS, LACKS), text_of(text), op=op) for op, text in patterns]
    dimensions.append(Dimension(path, (*map(text_of, words), OTHER, *absent)))
    if not patterns and path != ID:
        return dimensions, [*words, _other_than(words)]
    _refuse_if(_WILDCARD.search("".join(words)), path, use)
    globs, folded = ([text for op, text in patterns if op == wanted] for wanted in ("glob", "like"))
    if (examples := examples_of([*globs, *words], folded)) is None:
        raise Unproved(_TOO_MANY, *use.place)
    return dimensions, examples + [""] * ("" in words)


def _other_than(values: list) -> str:
    return next(text for count in itertools.count() if (text := f"made-up{count}") not in values)


def examples_of(exact: list[str], folded: Collection[str] = ()) -> list[str] | None:
    """
    Return a text for each combination of the globs that some text matches, or None if there are too many.

    The search runs all globs side by side. A state holds the positions that a string can have reached in each.
    The ``folded`` globs are in lowercase, and ignore letter case.
    """
    globs = [*exact, *folded]

    def closed(positions: Iterable[tuple[int, int]]) -> frozenset:
        ends = ((one, at, len(globs[one]) - len(globs[one][at:].lstrip("*"))) for one, at in positions)
        return frozenset((one, to) for one, at, end in ends for to in range(at, end + 1))

    other = next(char for char in map(chr, itertools.count(ord("a"))) if char.isalpha() and char not in "".join(globs))
    queue, seen, found = collections.deque([("", closed((one, 0) for one in range(len(globs))))]), set(), {}
    while queue:
        text, state = queue.popleft()
        waiting = [(one, at, globs[one][at]) for one, at in state if at < len(globs[one])]
        waiting += [(one, at, wanted.upper()) for one, at, wanted in waiting if one >= len(exact)]
        for char in [other, *sorted({wanted for *_, wanted in waiting} - {"*", "?"})]:
            after = closed((one, at + (wanted != "*")) for one, at, wanted in waiting if wanted in ("*", "?", char))
            if after not in seen:
                seen.add(after)
                queue.append((text + char, after))
                found.setdefault(frozenset(one for one, at in after if at == len(globs[one])), text + char)
        if len(found) > MAX_CASES or len(seen) > 100 * MAX_CASES:
            return None
    return list(found.values())
