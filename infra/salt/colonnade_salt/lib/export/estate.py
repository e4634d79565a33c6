"""The pillars that Salt renders for the current minions."""

import dataclasses

from .rules import holds


@dataclasses.dataclass
class Estate:
    """
    Values are the JSON of outlines, so comparing them also compares types and key order.

    A file is an environment and an SLS. A target is an environment, a text and a matcher.
    """

    # Minion -> its id, grains, saltenv, pillarenv and trees.
    minions: dict = dataclasses.field(default_factory=dict)
    grains: dict = dataclasses.field(default_factory=dict)
    # Minion -> the grains that an unproved file may follow, as JSON. This is empty if no file may.
    samples: dict = dataclasses.field(default_factory=dict)
    # Minion -> name -> value.
    pillars: dict = dataclasses.field(default_factory=dict)
    # File -> member -> name -> value.
    files: dict = dataclasses.field(default_factory=dict)
    # File -> the SLS files that its first member had already received from the target `*`.
    given: dict = dataclasses.field(default_factory=dict)
    # Minion -> its files, in their order.
    order: dict = dataclasses.field(default_factory=dict)
    # Target -> member -> the target's files, in the order of the top file.
    targets: dict = dataclasses.field(default_factory=dict)
    # A rendered top file, as pairs of a target and its files -> the minions for which it renders that way.
    listings: dict = dataclasses.field(default_factory=dict)
    # The files that the top file may list differently when a minion's grains change.
    conditional: set = dataclasses.field(default_factory=set)
    # The name of each pillar whose file is secret as a whole -> the reason.
    encrypted: dict = dataclasses.field(default_factory=dict)
    # The `field_id` of each single value that Salt decrypted.
    decrypted: set = dataclasses.field(default_factory=set)
    # The `field_id` of each value from the files of secret_files=, and the globs that have matched a file.
    in_secret_files: set = dataclasses.field(default_factory=set)
    matched_globs: set = dataclasses.field(default_factory=set)
    # Pairs of a name and a value that stay in their files. Their secrets may have copies in other pillars.
    kept: set = dataclasses.field(default_factory=set)
    # Each of those names -> the labels of the files that give it.
    kept_in: dict = dataclasses.field(default_factory=dict)
    # Minion -> those of the names that its files give it.
    kept_for: dict = dataclasses.field(default_factory=dict)
    # The label of a file -> the functions that it calls, and the names that it gives.
    calls: dict = dataclasses.field(default_factory=dict)
    # The names that stay in Salt because of their calls -> the labels of the files that make them.
    live: dict = dataclasses.field(default_factory=dict)
    # Reason -> the minions that cannot be exported for it.
    errors: dict = dataclasses.field(default_factory=dict)

    def add(self, minion, result):
        """Record a worker's result for a minion."""
        minion_id = minion["id"]
        if not self.note(minion_id, result):
            return
        self.minions[minion_id], self.grains[minion_id] = minion, minion["grains"]
        self.pillars[minion_id] = result["pillar"]
        self.kept_for[minion_id] = {name for notes in result["notes"] for name, *_ in notes["kept"]}
        self.order[minion_id] = [tuple(file) for file, *_ in result["files"]]
        for file, values, given in result["files"]:
            self.given.setdefault(tuple(file), given)
            self.files.setdefault(tuple(file), {})[minion_id] = values
        self.conditional.update(map(tuple, result["conditional"]))
        listing = tuple((tuple(target), tuple(map(tuple, files))) for target, files, _ in result["targets"])
        self.listings.setdefault(listing, []).append(minion_id)
        for (target, files), (*_, is_member) in zip(listing, result["targets"], strict=True):
            self.targets.setdefault(target, {}).update({minion_id: files} if is_member else {})

    def note(self, minion_id, result):
        """Record the error or the notes of a result. Returns whether it succeeded."""
        if "error" in result:
            self.errors.setdefault(result["error"], []).append(minion_id)
            return False
        for notes in result["notes"]:
            self.encrypted.update(notes["encrypted"])
            self.decrypted.update(notes["decrypted"])
            self.in_secret_files.update(notes["in_secret_files"])
            self.matched_globs.update(notes["matched_globs"])
            for name, text, label in notes["kept"]:
                self.kept.add((name, text))
                self.kept_in.setdefault(name, set()).add(label)
            for label, called, given in notes["calls"]:
                functions, names = self.calls.setdefault(label, (set(), set()))
                functions.update(called)
                names.update(given)
        return True

    def values(self):
        """Yield every name and value from the files, even those that a later file overrides."""
        yield from self.kept
        for by_minion in (self.pillars, *self.files.values()):
            for values in by_minion.values():
                yield from values.items()

    def selected(self, rule, among=None):
        """Return the minions that match the rule."""
        return {one for one in (self.grains if among is None else among) if holds(rule, one, self.grains[one])}
