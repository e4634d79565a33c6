"""
Finds the values that a file builds from grains, such as ``{{ grains.site }}-lb``, and writes them as references.

A template only ever replaces a value that it reproduces exactly. The proof then treats it like any other value.
"""

import json
import re
from collections.abc import Callable, Iterator

from .dimensions import MADE_UP, set_grain
from .facts import filled, grains_used, with_references
from .rules import grain_at
from .values import leaves, replaced, text_of

# Pairs of a path below the pillar's name and a `!ref` or `!text` marker.
Templates = list[tuple[tuple, dict]]
_PLAIN_KEY = re.compile(r"[A-Za-z_][\w-]*", re.A)
# Filters such as `lower`, `replace` and `urlencode` would change this ending.
_FRAGILE = ".Q_q+7"


def find_templates(renderings: list[tuple], render: Callable, survey: dict, names: set[str]) -> dict[str, Templates]:
    """
    The templates by pillar name. ``names`` are the grains that a reference may use.

    Each rendering is a made-up id, its grains, the file's values, and the grains that the file read.
    """
    candidates, seen = {}, set()
    for minion, grains, values, read in renderings:
        new = {path: value for path, value in _scalars(grains, read & names) if not _is_known(path, value, survey)}
        for name, text in values.items() if new else ():
            if (key := (minion, name, text, repr(new))) not in seen:
                seen.add(key)
                for path, scalar in leaves(json.loads(text), ()):
                    if grains_used(template := with_references(scalar, minion, new)):
                        candidates[name, path, text_of(template)] = template
    found = {}
    for (name, path, _), template in sorted(candidates.items(), key=lambda one: -len(grains_used(one[1]))):
        if _is_proved(name, path, template, renderings, render):
            found.setdefault(name, []).append((path, template))
    return found


def with_templates(text: str, templates: Templates, minion: str, grains: dict) -> str:
    """The JSON of a value, with a template in each place where it gives the same result for this minion."""
    value, chosen = json.loads(text), {}
    scalars = dict(leaves(value, ()))
    for path, template in templates:
        is_usable = all(type(grain_at(grains, grain)) in (str, int) for grain in grains_used(template))
        if is_usable and text_of(filled(template, minion, grains)) == text_of(scalars.get(tuple(path))):
            chosen.setdefault(tuple(path), template)
    return text_of(replaced(value, chosen, ())) if chosen else text


def _is_proved(name: str, path: tuple, template: dict, renderings: list[tuple], render: Callable) -> bool:
    def fits(minion: str, grains: dict, values: dict | None) -> bool:
        text = (values or {}).get(name)
        return text is not None and with_templates(text, [(path, template)], minion, grains) != text

    def changed(grains: dict, grain: tuple, value: object) -> dict:
        set_grain(grains := dict(grains), grain, value)
        return grains

    fitting = {
        repr([(one, grains.get(one)) for one in sorted(read)]): (minion, grains)
        for minion, grains, values, read in renderings
        if fits(minion, grains, values)
    }.values()
    for grain in grains_used(template):
        by_value = {grain_at(grains, grain): (minion, grains) for minion, grains in fitting}
        # A single value may fit by coincidence.
        if len(by_value) < 2:
            return False
        # A missing grain fails the merge, so the file must fail without it too.
        if any(render(minion, changed(grains, grain, None))[0] is not None for minion, grains in fitting):
            return False
        for value, (minion, grains) in by_value.items():
            odd = changed(grains, grain, f"{value}{_FRAGILE}")
            if MADE_UP in str(value) and not fits(minion, odd, render(minion, odd)[0]):
                return False
    return True


def _scalars(grains: dict, keys: set, path: tuple = ()) -> Iterator[tuple[tuple, object]]:
    for key in sorted(key for key in keys if isinstance(key, str) and _PLAIN_KEY.fullmatch(key)):
        if isinstance(value := grains.get(key), dict):
            yield from _scalars(value, set(value), (*path, key))
        elif type(value) in (str, int) and value != "":
            yield (*path, key), value


def _is_known(path: tuple, value: object, survey: dict) -> bool:
    fields = (field for field in survey["fields"].get(path[0], ()) if tuple(field["path"]) == path)
    samples = (grain_at(sample, path[1:]) for sample in survey["samples"].get(path[0], ()))
    return any(text_of(value) in field["values"] for field in fields) or value in samples
