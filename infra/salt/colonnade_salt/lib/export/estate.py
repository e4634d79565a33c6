"""What Salt gives today's minions."""

import dataclasses

from .rules import holds


@dataclasses.dataclass
class Estate:
    """
    Values are outlines as JSON texts, so equal means equal in type and order too.

    A file is an environment and an SLS. A target is an environment, a text and a matcher.
    """

    # Minion -> its id, grains, saltenv and pillarenv.
    minions: dict = dataclasses.field(default_factory=dict)
    grains: dict = dataclasses.field(default_factory=dict)
    # Minion -> name -> value.
    pillars: dict = dataclasses.field(default_factory=dict)
    # File -> member -> name -> value.
    files: dict = dataclasses.field(default_factory=dict)
    # File -> the SLS files that the target `*` has given its first member before.
    given: dict = dataclasses.field(default_factory=dict)
    # The files that were rendered, also as includes.
    used: set = dataclasses.field(default_factory=set)
    # Minion -> its files, in their order.
    order: dict = dataclasses.field(default_factory=dict)
    # Target -> member -> the target's files, in the order of the top file.
    targets: dict = dataclasses.field(default_factory=dict)
    # A rendered top file, as pairs of a target and its files -> the minions for which it reads so.
    listings: dict = dataclasses.field(default_factory=dict)
    # Names from files that are encrypted as a whole.
    encrypted: set = dataclasses.field(default_factory=set)
    # The `field_id` of each single value that Salt decrypted.
    decrypted: set = dataclasses.field(default_factory=set)
    # Reason -> the minions that cannot be exported for it.
    errors: dict = dataclasses.field(default_factory=dict)

    def add(self, minion, result):
        """Take a worker's result for a minion."""
        minion_id = minion["id"]
        if not self.note(minion_id, result):
            return
        self.minions[minion_id], self.grains[minion_id] = minion, minion["grains"]
        self.pillars[minion_id] = result["pillar"]
        self.used.update(map(tuple, result["used"]))
        self.order[minion_id] = [tuple(file) for file, *_ in result["files"]]
        for file, values, given in result["files"]:
            self.given.setdefault(tuple(file), given)
            self.files.setdefault(tuple(file), {})[minion_id] = values
        listing = tuple((tuple(target), tuple(map(tuple, files))) for target, files, _ in result["targets"])
        self.listings.setdefault(listing, []).append(minion_id)
        for (target, files), (*_, is_member) in zip(listing, result["targets"], strict=True):
            self.targets.setdefault(target, {}).update({minion_id: files} if is_member else {})

    def note(self, minion_id, result):
        """Take the error or the secrets of any result. Returns whether it has no error."""
        if "error" in result:
            self.errors.setdefault(result["error"], []).append(minion_id)
            return False
        self.encrypted.update(result["encrypted"])
        self.decrypted.update(result["decrypted"])
        return True

    def selected(self, rule, among=None):
        """The minions that meet the rule."""
        return {one for one in (self.grains if among is None else among) if holds(rule, one, self.grains[one])}
