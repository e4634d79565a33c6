"""A secret that appears in several places becomes one hidden pillar, and the places refer to it."""

import dataclasses
import itertools
import re
from collections.abc import Iterable

from ..outline import from_outline, read_key, write_path
from .known_secrets import KnownSecrets, is_ordinary
from .secret_fields import Pillar
from .secret_guess import names_secret, readable
from .values import keys_of, text_of

PREFIX = "shared/"
# Shorter secrets, such as a PIN, may be equal by chance.
SHORTEST = 12
_NAME_BYTES = 200


@dataclasses.dataclass
class SharedSecret:
    scope: tuple
    scalar: object
    # Pairs of a pillar and a path.
    places: list
    name: str = ""


def share_secrets(pillars, stored, collection):
    """
    Set the ``references`` of the pillars, and return the shared secrets.

    ``stored`` has the estate's pillars by scope and name. ``collection`` holds the secrets that several minions use.
    """
    places = {}
    for pillar in pillars:
        for path, scalar in () if pillar.is_whole or pillar.stored.is_whole_secret else pillar.fields.items():
            value = from_outline(scalar)
            # Two secret files may name the same host, and changing one must not change the other.
            is_shared = "!secret-ref" in pillar.stored.secret.get(path, {}) or names_secret(keys_of(path)[-1])
            may_coincide = isinstance(value, str) and is_ordinary(value) and not is_shared
            if isinstance(value, (str, bytes)) and len(value) >= SHORTEST and not may_coincide:
                places.setdefault(text_of(scalar), []).append((pillar, path))
    shared = [_shared(found, collection) for found in places.values() if len(found) > 1]
    in_estate, in_export = {}, {}
    for scope, name in stored:
        in_estate.setdefault(name, set()).add(scope)
    for pillar in pillars:
        in_export.setdefault(pillar.name, set()).add(pillar.scope)
    for one in sorted(shared, key=lambda one: one.scope != collection):
        # Reuse a stored name only for the places that already refer to it, or others would get a wrong value.
        earlier = (name for name in _earlier_names(one) if _rivals(one, in_estate.get(name)) == {one.scope})
        fresh = (name for name in _new_names(one) if not _rivals(one, in_estate.get(name)))
        one.name = next(name for name in itertools.chain(earlier, fresh) if not _rivals(one, in_export.get(name)))
        in_export.setdefault(one.name, set()).add(one.scope)
        for pillar, path in one.places:
            pillar.references[path] = one.name
    return shared


def find_copies(pillars: Iterable[Pillar], known: KnownSecrets) -> dict[str, set[str]]:
    """Map a warning for each secret to the longer or encoded values that contain it. These cannot be shared."""
    places, found = {}, {}
    for pillar in pillars:
        for path, scalar in pillar.fields.items():
            visible = path[:1] if pillar.is_whole else keys_of(path)
            places.setdefault(readable(scalar).strip(), set()).add(write_path(visible))
    for text, copies in places.items():
        for secret in sorted((known.found_in(text) - {text}) & places.keys()):
            for original in sorted(places[secret] - copies):
                found.setdefault(f"whenever you change {original}, also change its copies in", set()).update(copies)
    return found


def _shared(places, collection):
    scope, *others = {pillar.scope for pillar, _ in places}
    pillar, path = places[0]
    return SharedSecret(scope if scope[0] == "minion" and not others else collection, pillar.fields[path], places)


def _rivals(secret, scopes):
    """Return the scopes that can apply to the same minion as the secret's scope."""
    if secret.scope[0] == "collection":
        return scopes or set()
    return {scope for scope in scopes or () if scope == secret.scope or scope[0] == "collection"}


def _earlier_names(secret):
    for pillar, path in secret.places:
        name = pillar.stored.secret.get(path, {}).get("!secret-ref", "")
        if name.startswith(PREFIX) and ":" not in name:
            yield name


def _new_names(secret):
    """Yield names based on the first path, without characters that a reference or a shell would have to escape."""
    keys = (re.sub(r"[^\w.@/-]+", "_", str(read_key(key))) for key in keys_of(secret.places[0][1]))
    name = PREFIX + "/".join(keys).encode()[:_NAME_BYTES].decode(errors="ignore")
    yield name
    yield from (f"{name}-{number}" for number in itertools.count(2))
