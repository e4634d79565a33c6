"""The ids of collections. An id from an earlier export stays, because pillars and memberships may depend on it."""

import dataclasses
import itertools
import re
from collections.abc import Sequence

from .markers import FILE_INFIX
from .migrations import build_fixed_length_variant_id, build_hashed_group_id
from .rules import rule_to_store
from .values import host_of, slug

# Colonnade allows 128 bytes. The rest is left for a number that tells equal ids apart.
MAX_ID = 120
MAX_TITLE = 60
_LONGEST_LABEL = 40


@dataclasses.dataclass
class Names:
    """The collections of earlier exports, with their ``rules`` (or None) and their explicit ``members``."""

    rules: dict[str, dict | None] = dataclasses.field(default_factory=dict)
    members: dict[str, set[str]] = dataclasses.field(default_factory=dict)
    # The minions that Colonnade has selected by each rule.
    selected: dict[str, set[str]] = dataclasses.field(default_factory=dict)
    # The estate has other collections than today's export makes, or guessed rules. See migrations.py.
    is_outdated: bool = False
    # The estate is new or restructured, or its earlier export had stops too.
    has_stops: bool = False
    # The user lets the export drop collections that it would not make today.
    restructure: bool = False
    # The display name of each earlier collection, and its `Stored` pillars by name.
    titles: dict[str, str] = dataclasses.field(default_factory=dict)
    pillars: dict[str, dict] = dataclasses.field(default_factory=dict)
    # The `Stored` pillars of each minion, by name.
    own: dict[str, dict] = dataclasses.field(default_factory=dict)

    def of_file(self, master: str, label: str) -> list[str]:
        """The earlier collections of an SLS that must be kept, in the order in which they apply."""
        pattern = re.compile(rf"{re.escape(master + FILE_INFIX)}(\d+-)?{re.escape(slug(label, '.', 48))}(\..+)?")
        found = (match for one in sorted(self.rules) if self.must_keep(one) and (match := pattern.fullmatch(one)))
        # A variant can have the same id as a file in a folder with this name.
        title = f"{label}, "[:MAX_TITLE].rstrip()
        ids = [match[0] for match in found if not match[2] or self.titles.get(match[0], "").startswith(title)]
        # A replaced collection has neither a rule nor members.
        return [one for one in ids if self.rules[one] or one in self.members]

    def holding(self, name: str, prefix: str) -> set[str]:
        """The earlier collections with this prefix that have the pillar and must be kept."""
        found = (one for one, some in self.pillars.items() if one.startswith(prefix) and name in some)
        return set(filter(self.must_keep, found))

    def must_keep(self, collection: str) -> bool:
        return collection in self.rules and not self.restructure

    def of_variant(self, file_id: str, labels: Sequence[str]) -> str:
        stored = build_fixed_length_variant_id(file_id, labels)[:MAX_ID]
        return stored if stored in self.rules else ".".join([file_id, *map(_shortened, labels)])[:MAX_ID]

    def of_group(self, prefix: str, minions: Sequence[str], rule: dict | None = None) -> str:
        """Choose a group's id. Different members get a new id, so they don't inherit an earlier export's values."""
        first, *others = (slug(host_of(minion)) for minion in minions)
        if (stored := build_hashed_group_id(prefix, minions)[:MAX_ID]) in self.rules:
            return stored
        rest = others if len(others) < 2 else [f"{len(others)}-more"]
        wanted = f"{prefix}.{'-and-'.join([first, *rest])}"[:MAX_ID]
        ids = itertools.chain([wanted], (f"{wanted}-{number}" for number in itertools.count(2)))
        return next(one for one in ids if one not in self.rules or self._is_for(one, minions, rule))

    def _is_for(self, collection: str, minions: Sequence[str], rule: dict | None) -> bool:
        if not rule:
            return self.members.get(collection) == set(minions)
        return rule_to_store(rule, self.rules[collection]) == self.rules[collection]


def _shortened(label: str) -> str:
    """Shorten a long label at a word boundary."""
    text = slug(label, longest=None)
    if len(text) <= _LONGEST_LABEL:
        return text
    grain, is_negated, _ = text.partition("-not-")
    return f"{grain}-other" if is_negated else f"{text[:_LONGEST_LABEL].rpartition('-')[0]}-etc"
