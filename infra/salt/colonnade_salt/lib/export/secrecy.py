"""Decides which values of a tree are secret, from the arguments, Salt's decryption, the guess and copies."""

import json
import re
from collections.abc import Iterable, Iterator

from ..outline import read_key, write_key, write_path
from .estate import Estate
from .facts import is_reference
from .known_secrets import KnownSecrets
from .secret_guess import looks_secret, names_secret, readable
from .values import field_id, is_mapping, keys_of, leaves, matches_any

CONTAINS_SECRET = "contains a secret"
_ENCRYPTED, _NAMED = "was encrypted in its file", "is named in secrets="
_GUESSED = "looks like a secret"
_PAIR_NAME = re.compile(r"[A-Za-z_][\w.-]{0,99}", re.A)


class Secrecy:
    """
    ``secrets`` and ``plain`` are globs of names or of paths. A path begins with the pillar's name.

    ``values`` are pairs of a name and JSON text: everything that any rendering produced. ``sealed`` has the keys of
    the fields that are secret in Colonnade already. ``remembered`` has the ``plain`` of earlier exports, which
    overrides only guesses, because somebody may have encrypted the value since.
    """

    def __init__(
        self,
        estate: Estate,
        secrets: list[str],
        plain: list[str],
        values: Iterable[tuple[str, str]] = (),
        sealed: Iterable[tuple] = (),
        remembered: Iterable[str] = (),
    ) -> None:
        self._estate, self._secrets, self._plain = estate, secrets, plain
        self._sealed, self._remembered = set(sealed), list(remembered)
        # `certain` leaves out the secrets that are only guessed.
        self.known, self.certain, self._used = KnownSecrets(), KnownSecrets(), set()
        # Thousands of minions have mostly the same fields.
        found, self._paired = {}, set()
        for name, text in set(values):
            value, root = json.loads(text), (write_key(name),)
            found.update(((path, repr(scalar)), (path, scalar)) for path, scalar in leaves(value, root))
            self._paired.update(_find_paired_secrets(value, root) if '"value"' in text else ())
        fields = list(found.values())
        fields += [(tuple(keys), scalar) for keys, scalar in map(json.loads, estate.decrypted)]
        for path, scalar in fields:
            keys, why = keys_of(path), self._why(path, scalar)
            is_whole = bool(self.why_whole(read_key(path[0])))
            if is_whole or why or (keys in self._sealed and not self.is_plain(path)):
                is_certain = why in (_ENCRYPTED, _NAMED) or (is_whole and len(keys) == 1)
                for known in (self.known, self.certain) if is_whole or why not in (None, _GUESSED) else (self.known,):
                    known.add(keys[-1], readable(scalar), is_certain)
        self._secret_paths = {keys_of(path) for path, one in fields if not is_reference(one) and self.why(path, one)}

    def why_whole(self, name: str) -> str | None:
        """The reason to encrypt this pillar as a whole."""
        if self._matches([name], self._secrets):
            return "you named it"
        return self._estate.encrypted[name] if self.is_encrypted_whole(name) else None

    def is_encrypted_whole(self, name: str) -> bool:
        """Whether the tree itself makes this pillar a whole secret."""
        return name in self._estate.encrypted and not matches_any(name, self._plain)

    def why(self, path: tuple, scalar: object) -> str | None:
        """The reason to encrypt this field, worded to follow its path."""
        if (why := self._why(path, scalar)) or self.is_plain_now(path):
            return why
        if is_reference(scalar):
            # A reference doesn't contain the strings that it resolves to, so decide by its path.
            return CONTAINS_SECRET if keys_of(path) in self._secret_paths else None
        known = self.certain if self.is_plain(path) else self.known
        return CONTAINS_SECRET if known.is_in_value(readable(scalar)) else None

    def is_guessed(self, path: tuple, scalar: object) -> bool:
        """Whether the field looks like a secret, whatever ``plain=`` says."""
        is_paired = path[-1] == "value" and field_id(path, scalar) in self._paired
        return is_paired or looks_secret(keys_of(path), readable(scalar))

    def is_plain(self, path: tuple) -> bool:
        """Whether ``plain=`` names the field, or did so in an earlier export and the field is still readable."""
        return self.is_plain_now(path) or (self._covers(path, self._remembered) and keys_of(path) not in self._sealed)

    def is_plain_now(self, path: tuple) -> bool:
        """Whether this export's own ``plain=`` names the field."""
        return self._covers(path, self._plain)

    def visible_part(self, path: tuple) -> tuple:
        """The start of a path whose keys a message may show."""
        if self.why_whole(read_key(path[0])):
            return path[:1]
        named = (path[:length] for length in range(2, len(path)) if self._matches_path(path[:length], self._secrets))
        return next(named, path)

    def unused(self) -> list[str]:
        """The globs of ``secrets=`` that have matched nothing."""
        return [glob for glob in self._secrets if glob not in self._used]

    def _why(self, path: tuple, scalar: object) -> str | None:
        if self._matches_path(path, self._secrets):
            return _NAMED
        if self.is_plain_now(path):
            return None
        if field_id(path, scalar) in self._estate.decrypted:
            return _ENCRYPTED
        if field_id(path, scalar) in self._estate.in_secret_files:
            return "is in a secret file"
        return _GUESSED if self.is_guessed(path, scalar) and not self.is_plain(path) else None

    def _covers(self, path: tuple, globs: list[str]) -> bool:
        """Whether a glob names the field, a mapping above it or its pillar."""
        return matches_any(read_key(path[0]), globs) or self._matches_path(path, globs)

    def _matches_path(self, path: tuple, globs: list[str]) -> bool:
        globs = [glob for glob in globs if ":" in glob]
        return bool(globs) and self._matches(list(_spellings(path)), globs)

    def _matches(self, texts: list[str], globs: list[str]) -> bool:
        found = {glob for glob in globs if any(matches_any(text, [glob]) for text in texts)}
        self._used |= found
        return bool(found)


def _find_paired_secrets(value: object, path: tuple) -> Iterator[str]:
    """Yield the ``field_id`` of each secret in a mapping such as ``{name: DB_PASSWORD, value: ...}``."""
    if is_mapping(value):
        name, paired = value.get("name", value.get("key")), value.get("value")
        is_scalar = not (paired is None or is_mapping(paired) or isinstance(paired, list) or is_reference(paired))
        is_named = isinstance(name, str) and _PAIR_NAME.fullmatch(name) and names_secret(name)
        if is_scalar and is_named and looks_secret([name], readable(paired)):
            yield field_id((*path, "value"), paired)
    for step, item in value.items() if is_mapping(value) else enumerate(value) if isinstance(value, list) else ():
        yield from _find_paired_secrets(item, (*path, step))


def _spellings(path: tuple) -> Iterator[str]:
    """Yield the path and its parent paths, with and without list positions."""
    for steps in (path, keys_of(path)):
        yield from (write_path(steps[:length]) for length in range(2, len(steps) + 1))
