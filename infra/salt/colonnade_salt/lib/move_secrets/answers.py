"""Settles each place's answer and name, from the finder's guesses, the review, and the lookups that the tree has."""

import re
from collections.abc import Collection, Mapping

from ..errors import misconfigured
from .finder import SecretFinder
from .lint import find_lookups
from .moved_places import MovedPlace, find_moved_places
from .names import assign_names
from .places import Address, Place, find_places
from .review import Answer, format_label, label_places
from .store import SecretStore
from .tables import mark_rows
from .tree_files import TreeFile
from .values import can_hold

_COUNT = re.compile(r" \(\d+ of \d+\)$")


class TreeLookups:
    """The lookups that a tree has before the move."""

    def __init__(self, files: list[TreeFile]) -> None:
        # The environments that look each name up.
        self.envs: dict[str, set[str]] = {}
        self.places: dict[Address, list[MovedPlace]] = {}
        for file in files:
            for name in filter(None, (name for _, name in find_lookups(file))):
                self.envs.setdefault(name, set()).update(file.envs)
            for moved in find_moved_places(file):
                self.places.setdefault(moved.address, []).append(moved)

    def list_twin_names(self, place: Place) -> list[str]:
        """Return the names that other environments look up at this address."""
        twins = (moved for moved in self.places.get(place.address, ()) if place.values.keys().isdisjoint(moved.envs))
        return list(dict.fromkeys(moved.name for moved in twins if moved.name))


def settle_places(
    files: list[TreeFile], finder: SecretFinder, review: dict[str, Answer], store: SecretStore, lookups: TreeLookups
) -> list[Place]:
    """Return the places that have a secret in any environment, or a line in the review. Raises ``misconfigured``."""
    found = set(finder.find(files))
    everywhere = find_places(candidate for candidate in finder.candidates if candidate.file.is_patchable)
    label_places(everywhere, finder.known)
    _require_current(review, everywhere, finder, lookups)
    places = [place for place in everywhere if place.label in review or not found.isdisjoint(place.secrets)]
    for place in places:
        line = review.get(place.label)
        place.answer = _choose_answer(place, line)
        place.name = line.name if line else _find_twin_name(place, store, lookups)
        for secret in place.secrets if place.answer != "keep" else ():
            if secret not in found:
                finder.known.add(secret.scalar.keys[-1], str(secret.value))

    def is_taken(name: str, values: Mapping[str, object]) -> bool:
        return name in lookups.envs and not can_hold(store, name, values, lookups.envs[name], False)

    envs = list_envs(files)
    mark_rows(files, [secret for place in places for secret in place.secrets])
    # What stays in the tree must not lengthen the names of what moves.
    assign_names([place for place in places if place.answer != "keep" or place.name], finder.known, envs, is_taken)
    assign_names(places, finder.known, envs, is_taken)
    for place in places:
        for secret in place.secrets:
            secret.answer, secret.name = place.answer, place.name
    return places


def list_envs(files: Collection[TreeFile]) -> list[str]:
    return list(dict.fromkeys(env for file in files for env in file.envs))


def _choose_answer(place: Place, line: Answer | None) -> str:
    """A value that is encrypted in one environment is a secret in all of them."""
    encrypted = {secret.answer for secret in place.secrets if secret.was_encrypted}
    named = {secret.answer for secret in place.secrets} - {"?"}
    by_arguments = "?" if encrypted or not named else "move" if "move" in named else "keep"
    if line is None or line.answer == "?":
        is_new = line is None and encrypted == {"move"}
        is_built = any(secret.parts for secret in place.secrets)
        return "move" if is_new or (is_built and encrypted == {"move"}) else by_arguments
    if by_arguments not in ("?", line.answer):
        argument = "plain=" if by_arguments == "keep" else "secrets= or secret_files="
        raise misconfigured(
            f"{line.location}: the answer is {line.answer}, but {argument} names it: change one of them"
        )
    return line.answer


def _find_twin_name(place: Place, store: SecretStore, lookups: TreeLookups) -> str:
    names = lookups.list_twin_names(place)
    if len(names) == 1 and not _COUNT.search(place.label):
        return names[0]
    # In a list, only the value shows which item is which.
    return next((name for name in names if all(store.gives(name, *item) for item in place.values.items())), "")


def _require_current(
    review: dict[str, Answer], places: list[Place], finder: SecretFinder, lookups: TreeLookups
) -> None:
    """Ignoring a misspelled line would lose its answer."""
    labels = {place.label for place in places}
    names_in_files = {(address.file, twin.name) for address, twins in lookups.places.items() for twin in twins}
    moved = {format_label(address, finder.known) for address in lookups.places}

    def is_done(label: str, line: Answer) -> bool:
        if line.answer != "move":
            return False
        # Moving a list item's name changes the labels of its other values.
        is_in_file = (label.partition(" > ")[0], line.name) in names_in_files
        return is_in_file or _COUNT.sub("", label) in moved

    stale = [
        line.location
        for label, line in review.items()
        if label not in labels and line.answer != "?" and not is_done(label, line)
    ]
    if stale:
        more = f" (and {len(stale) - 1} more)" * (len(stale) > 1)
        raise misconfigured(f"{stale[0]}{more}: the tree has no value at this place: correct the line, or delete it")
