"""Names each secret after its keys, adding its branch, file or environment only to tell different values apart."""

import itertools
import re
from collections.abc import Callable

from ..export.known_secrets import KnownSecrets
from .finder import Occurrence

_MAX_NAME_LENGTH = 200
_FILLER_WORDS = ("lookup", "secrets")
_CONDITION = re.compile(r"\{%[-+]?\s*(if|elif|else|endif)\b(.*?)%\}", re.S)
_ITEM_NAME = re.compile(r"""( *)- (?:name|user|username|id): +["']?([\w.@-]+)""")


def assign_names(secrets: list[Occurrence], known: KnownSecrets, is_taken: Callable[[str, object], bool]) -> None:
    """Equal values under the same keys share a name. ``is_taken`` says if a name belongs to another value."""

    def join(*parts: str) -> str:
        words = (re.sub(r"[^A-Za-z0-9_.-]+", "-", part).strip("-.") for part in parts if not known.is_in_key(part))
        return "/".join(word for word, _ in itertools.groupby(filter(None, words)))[-_MAX_NAME_LENGTH:].lstrip("/")

    by_keys: dict[str, dict[tuple[str, str], list[Occurrence]]] = {}
    for secret in secrets:
        *parents, key = secret.scalar.keys
        name = join(*(word for word in parents if word not in _FILLER_WORDS), _find_item_name(secret), key) or "secret"
        # Rotating a secret of one environment must not affect another.
        by_keys.setdefault(name, {}).setdefault((secret.file.env, repr(secret.value)), []).append(secret)
    assigned = set()
    for name, by_value in by_keys.items():
        groups = list(by_value.values())
        for group, prefix in zip(groups, _choose_prefixes([group[0] for group in groups]), strict=True):
            if not prefix and is_taken(name, group[0].value):
                prefix = group[0].file.stem.split("/")[-1:]
            wanted = join(*prefix, *name.split("/"))
            options = itertools.chain([wanted], (f"{wanted}-{number}" for number in itertools.count(2)))
            free = next(option for option in options if option not in assigned and not is_taken(option, group[0].value))
            assigned.add(free)
            for secret in group:
                secret.name = free


def _choose_prefixes(secrets: list[Occurrence]) -> list[list[str]]:
    qualifiers: list[Callable[[Occurrence], str]] = [
        lambda secret: "" if secret.file.env == "base" else secret.file.env,
        lambda secret: secret.file.stem.rpartition("/")[2],
        lambda secret: secret.file.stem.rpartition("/")[0],
        _find_branch_name,
    ]
    prefixes: list[list[str]] = [[] for _ in secrets]
    for qualifier in qualifiers:
        words = list(map(qualifier, secrets))
        rivals: dict[tuple[str, ...], set[str]] = {}
        for prefix, word in zip(prefixes, words, strict=True):
            rivals.setdefault(tuple(prefix), set()).add(word)
        for prefix, word in zip(prefixes, words, strict=True):
            if len(rivals[tuple(prefix)]) > 1:
                prefix.append(word)
    return prefixes


def _find_branch_name(secret: Occurrence) -> str:
    """Return ``prod`` for a secret inside ``{% if grains['stage'] == 'prod' %}``."""
    conditions: list[str] = []
    for keyword, condition in _CONDITION.findall(secret.file.text, 0, secret.scalar.start):
        if keyword != "if":
            del conditions[-1:]
        if keyword != "endif":
            conditions.append(condition)
    condition = "".join(conditions[-1:])
    literal = re.search(r"""(?:[=!]=|^|with\(|glob\W*\()\s*["']([^"']+)["']""", condition)
    negation = "not-" if re.search(r"!=|\bnot\b", condition) else ""
    return negation + literal[1] if literal else ""


def _find_item_name(secret: Occurrence) -> str:
    """Return ``ann`` for a secret in the list item that starts with ``- name: ann``."""
    *earlier, own = secret.file.blanked[: secret.scalar.start].split("\n")
    # The item's name may be the secret itself.
    if own.lstrip().startswith("-"):
        return ""
    parent = next((line for line in reversed(earlier) if line[: secret.scalar.indent].strip()), "")
    item = _ITEM_NAME.match(parent)
    return item[2] if item and len(item[1]) + 2 == secret.scalar.indent else ""
