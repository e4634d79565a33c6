"""Finds what several minions' values have in common, using references where only their names differ."""

import json
import re

from .rules import grain_at
from .values import host_of, is_mapping, leaves, text_of

_MINION, _HOST, _GRAINS = "colonnade:minion", "colonnade:host", "colonnade:grains:"
_PLACE = re.compile(r"\$\$\{|\$\{(colonnade:[^}]+)\}")
_MOST_NAMED_KEYS = 3


def generalise(pairs, joins_lists=False, may_refer=lambda path: True):
    """
    Given pairs of an id and JSON text, return what all of them share and the paths at which they differ.

    A key whose values differ becomes null so that it keeps its position. If lists are joined, a list becomes empty
    instead, because null would remove the items of earlier collections.
    """

    def common(samples, path):
        values = [value for _, value in samples]
        if all(value is values[0] for value in values) or len(set(map(text_of, values))) == 1:
            return values[0], []
        if not all(map(is_mapping, values)):
            for minion, value in samples[:3] if may_refer(path) else ():
                template = with_references(value, minion)
                if all(text_of(filled(template, one)) == text_of(wanted) for one, wanted in samples):
                    return template, []
            return [] if joins_lists and all(isinstance(value, list) for value in values) else None, [path]
        shared, gaps = {}, []
        for key in (key for key in values[0] if all(key in value for value in values)):
            shared[key], inner = common([(minion, value[key]) for minion, value in samples], (*path, key))
            gaps += inner
        if any([key for key in value if key in shared] != list(shared) for value in values):
            gaps.append((*path, "*"))
        rest = {key for value in values for key in value if key not in shared}
        is_named = len(rest) <= _MOST_NAMED_KEYS and not any(_has_name(value, rest, one) for one, value in samples)
        return shared, gaps + [(*path, key) for key in (sorted(rest) if is_named else ["*"])]

    parsed = {text: json.loads(text) for text in {text for _, text in pairs}}
    return common([(minion, parsed[text]) for minion, text in pairs], ())


def without_placeholders(value: object, gaps: set[tuple], path: tuple = ()) -> object:
    """Remove the nulls and empty lists that :func:`generalise` left at these paths."""
    if not is_mapping(value):
        return value
    kept = ((key, item) for key, item in value.items() if item not in (None, []) or (*path, key) not in gaps)
    return {key: without_placeholders(item, gaps, (*path, key)) for key, item in kept}


def filled(value, minion, grains=None):
    """Resolve the value's references for a minion. Without ``grains``, references to grains are left alone."""
    if isinstance(value, list):
        return [filled(item, minion, grains) for item in value]
    if is_mapping(value):
        return {key: filled(item, minion, grains) for key, item in value.items()}
    if not is_reference(value) or (grains is None and grains_used(value)):
        return value
    facts = {_MINION: minion, _HOST: host_of(minion), None: "${"}
    facts.update({_GRAINS + ":".join(path): grain_at(grains, path) for path in grains_used(value)})
    return facts[value["!ref"]] if "!ref" in value else _PLACE.sub(lambda place: str(facts[place[1]]), value["!text"])


def is_reference(value):
    """Whether this is a marker that the export wrote for a minion's name or grains."""
    return isinstance(value, dict) and list(value) in (["!ref"], ["!text"])


def grains_used(value: object) -> set[tuple[str, ...]]:
    """The paths of the grains that the value refers to."""
    markers = (scalar for _, scalar in leaves(value, ()) if is_reference(scalar))
    targets = (one for marker in markers for one in _PLACE.findall(marker.get("!text", "")) or [marker.get("!ref", "")])
    return {tuple(one.removeprefix(_GRAINS).split(":")) for one in targets if one.startswith(_GRAINS)}


def with_references(value: object, minion: str, grains: dict[tuple, object] | None = None) -> object:
    """Replace the minion's names, and the values in ``grains`` (keyed by path), with references."""
    if isinstance(value, list):
        return [with_references(item, minion, grains) for item in value]
    if is_mapping(value):
        return {key: with_references(item, minion, grains) for key, item in value.items()}
    facts = {host_of(minion): _HOST, minion: _MINION}
    facts.update({item: _GRAINS + ":".join(path) for path, item in (grains or {}).items()})
    if type(value) in (str, int) and value in facts:
        return {"!ref": facts[value]}
    if not isinstance(value, str) or not any(str(item) in value for item in facts):
        return value
    places = {"${": "$${", **{str(item): f"${{{fact}}}" for item, fact in facts.items()}}
    words = (re.escape(one) for one in sorted(places, key=len, reverse=True))
    pattern = "|".join(rf"(?<!\d){word}(?!\d)" if word.isdigit() else word for word in words)
    return {"!text": re.sub(pattern, lambda found: places[found[0]], value)}


def _has_name(mapping, keys, minion):
    return any(host_of(minion) in key for key in mapping if key in keys)
