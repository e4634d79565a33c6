"""What several minions have in common, with references to facts where only their names differ."""

import json
import re

from .values import host_of, is_mapping, text_of

_MINION, _HOST = "colonnade:minion", "colonnade:host"
_PLACE = re.compile(r"\$\$\{|\$\{colonnade:(minion|host)\}")
_MOST_NAMED_KEYS = 3


def generalise(pairs, joins_lists=False, may_refer=lambda path: True):
    """
    From pairs of an id and JSON text: what all share, and the paths at which they differ.

    A key that all have with different values is null, so that it keeps its position. If lists are joined, it is an
    empty list instead of a list, because null would remove the items of earlier collections.
    """

    def common(samples, path):
        values = [value for _, value in samples]
        if all(value is values[0] for value in values) or len(set(map(text_of, values))) == 1:
            return values[0], []
        if not all(map(is_mapping, values)):
            for minion, value in samples[:3] if may_refer(path) else ():
                template = _with_references(value, minion)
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


def filled(value, minion):
    """The value as the minion gets it."""
    if isinstance(value, list):
        return [filled(item, minion) for item in value]
    if is_mapping(value):
        return {key: filled(item, minion) for key, item in value.items()}
    if not is_reference(value):
        return value
    facts = {"minion": minion, "host": host_of(minion), None: "${"}
    return _PLACE.sub(lambda place: facts[place[1]], value.get("!text") or f"${{{value['!ref']}}}")


def is_reference(value):
    """Whether it is a marker that the export has made of a minion's name."""
    return isinstance(value, dict) and list(value) in (["!ref"], ["!text"])


def _has_name(mapping, keys, minion):
    return any(host_of(minion) in key for key in mapping if key in keys)


def _with_references(value, minion):
    if isinstance(value, list):
        return [_with_references(item, minion) for item in value]
    if is_mapping(value):
        return {key: _with_references(item, minion) for key, item in value.items()}
    facts = {host_of(minion): _HOST, minion: _MINION}
    if not isinstance(value, str) or host_of(minion) not in value:
        return value
    if value in facts:
        return {"!ref": facts[value]}
    places = {"${": "$${", **{text: f"${{{fact}}}" for text, fact in facts.items()}}
    pattern = "|".join(map(re.escape, ["${", minion, host_of(minion)]))
    return {"!text": re.sub(pattern, lambda found: places[found[0]], value)}
