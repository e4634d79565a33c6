"""Names each place after its keys, adding its file or Jinja condition only to tell different secrets apart."""

import collections
import dataclasses
import itertools
import os
import re
from collections.abc import Callable, Collection, Iterator, Mapping

from ..export.known_secrets import KnownSecrets
from .places import Place

MAX_NAME_LENGTH = 200
_FILLER_WORDS = ("lookup", "secrets")


@dataclasses.dataclass(eq=False)
class Group:
    """Places that can share a name, because they are equal wherever more than one exists."""

    places: list[Place] = dataclasses.field(default_factory=list)
    values: dict[str, object] = dataclasses.field(default_factory=dict, repr=False)

    def accepts(self, values: Mapping[str, object]) -> bool:
        return all(repr(self.values.get(env, value)) == repr(value) for env, value in values.items())

    def add(self, place: Place) -> None:
        self.places.append(place)
        self.values.update(place.values)


def assign_names(
    places: list[Place],
    known: KnownSecrets,
    envs: Collection[str],
    is_taken: Callable[[str, Mapping[str, object]], bool],
) -> None:
    """Name the places that have no name yet. ``is_taken`` says if a name belongs to a secret with other values."""

    def join(*parts: str) -> str:
        words = (re.sub(r"[^A-Za-z0-9_.-]+", "-", part).strip("-.") for part in parts if not known.is_in_key(part))
        return "/".join(word for word, _ in itertools.groupby(filter(None, words)))[-MAX_NAME_LENGTH:].lstrip("/")

    by_keys: dict[str, list[Place]] = {}
    for place in places:
        *parents, key = place.address.keys
        # A minion's ID alone doesn't say what its row contains.
        if any(secret.reader == place.address.keys[0] for secret in place.secrets):
            parents.insert(0, _get_file_word(place))
        name = join(*(word for word in parents if word not in _FILLER_WORDS), place.address.item, key) or "secret"
        by_keys.setdefault(name, []).append(place)
    assigned = {place.name for place in places}
    numbers: dict[str, Iterator[int]] = collections.defaultdict(lambda: itertools.count(2))
    for name, rivals in by_keys.items():
        groups = _group(rivals)
        for group, prefix in zip(groups, _choose_prefixes(groups, envs), strict=True):
            if not (chosen := next((place.name for place in group.places if place.name), "")):
                if not prefix and is_taken(name, group.values):
                    prefix = [word for word in [_find_shared_word(group, _get_file_word)] if word not in envs]
                chosen = wanted = join(*prefix, *name.split("/"))
                while chosen in assigned or is_taken(chosen, group.values):
                    chosen = f"{wanted}-{next(numbers[wanted])}"
                assigned.add(chosen)
            for place in group.places:
                place.name = place.name or chosen


def _group(places: list[Place]) -> list[Group]:
    groups: list[Group] = []
    by_value: dict[str, dict[Group, None]] = {}
    for place in places:
        values = list(dict.fromkeys(map(repr, place.values.values())))
        similar = (group for value in values for group in by_value.get(value, ()))
        if (group := next((group for group in similar if group.accepts(place.values)), None)) is None:
            groups.append(group := Group())
        group.add(place)
        for value in values:
            by_value.setdefault(value, {})[group] = None
    envs = [env for group in groups for env in group.values]
    if len(envs) > len(set(envs)):
        return groups
    # No environment has two secrets under these keys, so there is no doubt which belong together.
    whole = Group()
    for place in places:
        whole.add(place)
    return [whole]


def _choose_prefixes(groups: list[Group], envs: Collection[str]) -> list[list[str]]:
    prefixes: dict[Group, list[str]] = {group: [] for group in groups}
    for get_word in (_get_file_word, _get_folder_word, _get_condition_word):
        by_prefix: dict[tuple[str, ...], list[Group]] = {}
        for group in groups:
            by_prefix.setdefault(tuple(prefixes[group]), []).append(group)
        for rivals in by_prefix.values():
            words = {group: _find_shared_word(group, get_word) for group in rivals}
            # A word that is also true of a rival without one would mislead.
            unusable = {*envs, *(get_word(place) for group in rivals if not words[group] for place in group.places)}
            if len(set(words.values())) > 1:
                for group, word in words.items():
                    prefixes[group] += [word] if word and word not in unusable else []
    return list(prefixes.values())


def _find_shared_word(group: Group, get_word: Callable[[Place], str]) -> str:
    return os.path.commonpath([get_word(place).strip("/") for place in group.places])


def _get_file_word(place: Place) -> str:
    return place.secrets[0].file.stem.rpartition("/")[2]


def _get_folder_word(place: Place) -> str:
    return place.secrets[0].file.stem.rpartition("/")[0]


def _get_condition_word(place: Place) -> str:
    """Return ``prod`` for a place inside ``{% if grains['stage'] == 'prod' %}``."""
    keyword, _, test = "".join(place.address.conditions[-1:]).partition(" ")
    literal = re.search(r"""(?:[=!]=|^|with\(|glob\W*\()\s*["']([^"']+)["']""", test)
    negation = "not-" if re.search(r"!=|\bnot\b", test) else ""
    return negation + literal[1] if literal and keyword == "if" else ""
