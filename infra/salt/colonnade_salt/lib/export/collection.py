"""A collection that the export plans."""

import dataclasses

from .markers import STOP

# The value of the hidden pillar that lifts a stop.
LIFT = True


def stop_name(label: str) -> str:
    return f"{STOP}/{label}"


def target_stop_name(label: str) -> str:
    return f"{stop_name(label)}/target"


@dataclasses.dataclass(eq=False)
class Collection:
    id: str
    name: str
    members: frozenset
    # Without a rule, all members are listed by name.
    rule: dict = None
    pillars: dict = dataclasses.field(default_factory=dict)
    # The names of the pillars from an earlier export that stay as they are.
    untouched: set = dataclasses.field(default_factory=set)
    # The members that stay listed by name although somebody has given the collection a rule.
    listed: frozenset = frozenset()
    # The outline of each stop, or LIFT, by name.
    stops: dict = dataclasses.field(default_factory=dict)

    def lists(self, minion: str) -> bool:
        return minion in (self.listed if self.rule else self.members)
