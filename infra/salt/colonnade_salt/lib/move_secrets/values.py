"""Decides which values to store under each name, and predicts what lookups will get once they are stored."""

import dataclasses
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from ..errors import ColonnadeError
from ..lookup import fetch_secret
from ..lookup_names import Lookup
from ..outline import from_outline, to_outline
from .store import BASE, SecretStore


@dataclasses.dataclass
class PlannedValues:
    store: SecretStore
    # The tree's environments, which the master will list if a name has values for any.
    envs: list[str]
    # The value that each name must have in each environment, with `base` spelled out.
    expected: dict[tuple[str, str], object] = dataclasses.field(default_factory=dict, repr=False)
    # The records to import. The environment of a shared value is None.
    new: dict[Lookup, object] = dataclasses.field(default_factory=dict, repr=False)
    # New records that refer to another environment's value, with that environment.
    references: dict[Lookup, str] = dataclasses.field(default_factory=dict)

    def add(self, name: str, values: Mapping[str, object], used_in: Collection[str]) -> None:
        """Plan the records for a name that ``can_hold`` its value in each environment."""
        self.expected.update({(name, env): value for env, value in values.items()})
        missing = {env: value for env, value in values.items() if not self.store.gives(name, env, value)}
        is_fresh = name not in self.store.pids and not used_in
        if BASE in missing or (is_fresh and len(set(map(repr, values.values()))) == 1):
            shared = self.new[name, None] = missing.get(BASE, next(iter(missing.values())))
            missing = {env: value for env, value in missing.items() if repr(value) != repr(shared)}
        holders: dict[str, str] = {}
        # Production must not change with a rotation that was meant for another environment.
        for env in sorted(missing, key=lambda env: (not env.lower().startswith(("prod", "prd", "live")), env)):
            self.new[name, env] = missing[env]
            if (holder := holders.setdefault(repr(missing[env]), env)) != env:
                self.references[name, env] = holder

    def list_new_envs(self) -> list[str]:
        """A name with only a shared value is served everywhere, so a master needs no list for it."""
        names = {name for name, _ in self.expected}
        stored = (env for name in names for env in self.store.pids.get(name, ()))
        if not any(stored) and not any(env for _, env in self.new):
            return []
        return sorted(set(self.envs) - {BASE, *self.store.envs})

    def to_order(self) -> dict[str, Any]:
        return {
            "expected": [[*lookup, to_outline(value)] for lookup, value in self.expected.items()],
            "new": [[*lookup, to_outline(value)] for lookup, value in self.new.items()],
            "stored": {name: list(by_env) for name, by_env in self.store.pids.items()},
            "new_envs": self.list_new_envs(),
            "envs": self.store.envs,
        }


def can_hold(
    store: SecretStore, name: str, values: Mapping[str, object], used_in: Collection[str], is_same_place: bool
) -> bool:
    """
    Whether a name can have these values without overwriting a secret, or changing what an existing lookup gets.

    ``used_in`` has the environments that look the name up already, and ``is_same_place`` says that one of them does so
    at the place of these values.
    """
    missing = [env for env, value in values.items() if not store.gives(name, env, value)]
    if name not in store.pids:
        return not used_in or (is_same_place and BASE not in missing and not set(missing) & set(used_in))
    if not missing:
        return True
    # Otherwise, the stored secret may only happen to have the same name.
    is_same_secret = is_same_place or len(missing) < len(values)
    is_free = all((None if env == BASE else env) not in store.pids[name] and env not in used_in for env in missing)
    # A new value goes to the master's collection, where a secret in a narrower scope would override it.
    return is_same_secret and is_free and name not in store.narrowed


class StandIn:
    """Answers a worker's lookups by the server's rule: the environment's value, or else the shared one."""

    def __init__(self, order: dict[str, Any]) -> None:
        self._expected = {(name, env): from_outline(outline) for name, env, outline in order["expected"]}
        self._new = {(name, env): from_outline(outline) for name, env, outline in order["new"]}
        self._stored: dict[str, list[str | None]] = order["stored"]
        self._new_envs = order["new_envs"]
        self._envs = {BASE, *order["envs"], *self._new_envs}
        self._with_env_values = {name for name, env in self._new if env}
        self._minion = ""
        self._fetched: dict[Lookup, object] = {}

    def list_values(self) -> Iterator[tuple[str, object]]:
        return ((name, value) for (name, _), value in self._expected.items())

    def get(self, opts: dict[str, Any], minion: str, name: str, env: str | None, is_patched: bool) -> object:
        """Only the patched tree gets the new values. Raises ``ColonnadeError``."""
        if not is_patched:
            return self._fetch(opts, minion, name, env)
        if name in self._with_env_values and env not in self._envs:
            raise ColonnadeError("unknown_secret", "the name has values for environments, but not for this one")
        if (name, env) in self._new:
            return self._new[name, env]
        if (name, None) in self._new and env not in self._stored.get(name, ()):
            return self._new[name, None]
        stored_envs = self._stored.get(name, ())
        if env not in self._new_envs or not any(stored_envs):
            return self._fetch(opts, minion, name, env)
        # Colonnade would refuse this lookup until the master lists the environment.
        if env in stored_envs:
            return self._expected.get((name, str(env)), "stand-in")
        return self._fetch(opts, minion, name, BASE)

    def _fetch(self, opts: dict[str, Any], minion: str, name: str, env: str | None) -> object:
        """Only Colonnade knows whether a stored secret is within the minion's scopes."""
        if minion != self._minion:
            self._minion, self._fetched = minion, {}
        if (name, env) not in self._fetched:
            try:
                self._fetched[name, env] = fetch_secret(opts, minion, name, env)
            except ColonnadeError as error:
                # A minion is registered with its first real request.
                if error.code != "unknown_minion" or name not in self._stored:
                    raise
                self._fetched[name, env] = self._expected.get((name, str(env)), "stand-in")
        return self._fetched[name, env]
