"""
From what Salt rendered to collections and pillars.

Each target of the top file becomes a collection. Colonnade applies them in the order of their ids, which is the order
of the top file, and merges as Salt does. Whatever a minion then still lacks becomes its own pillar.
"""

import contextlib
import dataclasses
import functools
import json
import re

from ..outline import is_marker, write_key
from . import rules
from .sharing import find_shares
from .values import difference, merge, text_of

MERGE_OPTIONS = "colonnade_merge"


@dataclasses.dataclass
class Collection:
    id: str
    name: str
    members: frozenset
    rule: dict
    # The rule lists today's members, so a new minion does not join by itself.
    is_fixed: bool = False
    pillars: dict = dataclasses.field(default_factory=dict)


class Plan:
    """
    ``collections`` by id, ``own`` pillars by minion, and the ``gaps``: paths that a new minion would lack.

    Values are outlines. ``strategies`` says how Colonnade merges a name, unless it replaces it whole.
    """

    def __init__(self, estate, master, nodegroups, strategy):
        self.collections, self.own, self.gaps = {}, {minion: {} for minion in estate.pillars}, set()
        self._nodegroups, self._strategy = nodegroups, strategy
        self._grains = {minion: estate.minions[minion]["grains"] for minion in estate.pillars}
        self.of_master = {"field": "master", "op": "eq", "value": master}
        self._ids = {}
        digits = max(2, len(str(len(estate.targets))))
        for number, (target, members) in enumerate(estate.targets.items(), 1):
            self._add_target(f"{master}.{number:0{digits}}-{_slug(target[1]) or 'all'}", target, members)
        self.collections = dict(sorted(self.collections.items()))
        kinds = {"whole": (), "deep": dict, "deep_unique": (dict, list)}[strategy]
        shared = (pillar for one in self.collections.values() for pillar in one.pillars.items())
        merged = {name: strategy for name, value in shared if isinstance(value, kinds) and not is_marker(value)}
        self.strategies = merged
        for minion, pillar in estate.pillars.items():
            self._complete(minion, pillar, merged)
        if merged:
            options = Collection(f"{master}.00-merge", "Merge options", frozenset(self.own), self.of_master)
            options.pillars[MERGE_OPTIONS] = {write_key(name): how for name, how in merged.items()}
            self.collections = {options.id: options, **self.collections}

    def _add_target(self, target_id, target, members):
        _, text, matcher = target
        if list(members) == [text]:
            return
        rule = None
        with contextlib.suppress(rules.NoRule, re.error):
            rule = rules.rule_of(matcher, text, self._nodegroups, self._grains.values())
        given, read = {}, {}
        for minion, files in members.items():
            for file in files:
                for name, value in file["values"].items():
                    given.setdefault(name, {}).setdefault(minion, []).append(value)
                    read.setdefault(name, set()).update(file["grains"])
        for name, values in given.items():
            texts = {minion: self._merge_texts(values.get(minion, [None])) for minion in members}
            for share in find_shares(texts, read[name], self._grains):
                self.gaps.update((write_key(name), *path) for path in share.gaps)
                if () not in share.gaps:
                    self._collection(target_id, text, rule, share).pillars[name] = share.value

    def _merge_texts(self, texts):
        return texts[0] if len(texts) == 1 else text_of(_merge_all(map(json.loads, texts), self._strategy))

    def _collection(self, target_id, text, rule, share):
        key = target_id, repr(share.conditions)
        if key not in self._ids:
            labels = [label for label, _ in share.conditions]
            new_id = ".".join([target_id, *map(_slug, labels)])
            self._ids[key] = new_id = f"{new_id}-{len(self._ids)}" if new_id in self.collections else new_id
            members = frozenset(share.members)
            rule = rule and rules.joined("all", [rule, *(condition for _, condition in share.conditions)])
            is_fixed = not (rule and self._selects(rule, members))
            rule = self._for_master(rules.one_of("minion_id", share.members) if is_fixed else rule)
            name = " ".join(", ".join([text, *labels]).split())[:60]
            self.collections[new_id] = Collection(new_id, name, members, rule, is_fixed)
        return self.collections[self._ids[key]]

    def _for_master(self, rule):
        return rules.joined("all", [self.of_master, rule])

    def _selects(self, rule, members):
        """A rule counts only if it gives exactly the minions that Salt matched."""
        selected = {minion for minion, grains in self._grains.items() if rules.holds(rule, minion, grains)}
        return selected == members and rules.fits(self._for_master(rule))

    def _complete(self, minion, pillar, merged):
        own = self.own[minion]
        scopes = [one.pillars for one in self.collections.values() if minion in one.members]
        for name, text in pillar.items():
            strategy = merged.get(name, "whole")
            values = [scope[name] for scope in scopes if name in scope]
            given = _merge_all(values, strategy)
            if values and text_of(given) == text:
                continue
            own[name] = difference(given, json.loads(text))
            if text_of(merge(given, own[name], strategy)) != text:
                # A merge can neither remove nor move a key.
                own[name] = json.loads(text)
                if strategy != "whole":
                    own.setdefault(MERGE_OPTIONS, {})[write_key(name)] = "whole"


def _merge_all(values, strategy):
    return functools.reduce(lambda below, above: merge(below, above, strategy), values, None)


def _slug(text):
    return re.sub(r"[^a-z0-9_]+", "-", re.sub(r"\b[A-Z]@|\\[a-z]", "", text).lower()).strip("-")[:28]
