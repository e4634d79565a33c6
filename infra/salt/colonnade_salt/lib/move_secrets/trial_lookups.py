"""Tries the new lookups for real after the import, so that no file depends on one that fails."""

import time
from collections.abc import Iterable
from typing import Any

from ..errors import ColonnadeError
from ..export.values import text_of
from ..export.wording import listed
from ..lookup import fetch_secret
from ..outline import to_outline
from .proof import Proof
from .values import PlannedValues

# A merger can be a moment behind the import.
_CATCH_UP_S = 10
_MAX_FAILURES = 20
_UNREGISTERED = "no minion has asked Colonnade for its pillar yet: run salt '*' saltutil.refresh_pillar"


class _Trial:
    def __init__(self, opts: dict[str, Any], values: PlannedValues) -> None:
        self._opts, self._values = opts, values
        self._deadline = time.monotonic() + _CATCH_UP_S
        # The minions for each reason.
        self.failures: dict[str, list[str]] = {}
        self.tried: set[str] = set()
        # A minion is registered with its first real request.
        self.unregistered: set[str] = set()

    def look_up(self, minions: Iterable[str], name: str, env: str, is_user: bool) -> bool:
        """Return whether any of the minions is registered. Only the first of those is tried."""
        for minion in (minion for minion in minions if minion not in self.unregistered):
            while (reason := self._find_failure(minion, name, env, is_user)) and time.monotonic() < self._deadline:
                time.sleep(0.5)
            if minion not in self.unregistered:
                self.tried.add(minion)
                if reason:
                    self.failures.setdefault(f"the lookup of {name} in {env} {reason}", []).append(minion)
                return True
        return False

    def _find_failure(self, minion: str, name: str, env: str, is_user: bool) -> str:
        try:
            value = fetch_secret(self._opts, minion, name, env)
        except ColonnadeError as error:
            if error.code == "unknown_minion":
                self.unregistered.add(minion)
            # A secret in a narrower scope may be meant for other minions.
            elif is_user or error.code != "unknown_secret" or name not in self._values.store.narrowed:
                return f"fails with {error}: check the collection's rule, and run colonnade.check"
            return ""
        is_different = is_user and text_of(to_outline(value)) != text_of(to_outline(self._values.expected[name, env]))
        return "gets another value: check which scope overrides it" if is_different else ""


def try_lookups(opts: dict[str, Any], proof: Proof, values: PlannedValues, is_required: bool) -> list[str]:
    """
    Try each name in each environment, and at least one for each minion, which shows that it has joined the collection.

    With ``is_required``, it is also a problem if no minion is registered to try them with.
    """
    trial = _Trial(opts, values)
    users: dict[tuple[str, str], list[str]] = {lookup: [] for lookup in values.expected}
    first_lookups: dict[str, tuple[str, str]] = {}
    for minion, result in proof.results.items():
        for name, env in (lookup for lookup in map(tuple, result["lookups"]) if lookup in users):
            users[name, env].append(minion)
            if (name, env) in values.new or (name, None) in values.new:
                first_lookups.setdefault(minion, (name, env))
    for (name, env), minions in users.items():
        if len(trial.failures) >= _MAX_FAILURES:
            break
        if not (trial.look_up(minions, name, env, True) or trial.look_up(proof.results, name, env, False)):
            return [_UNREGISTERED] if is_required else []
    for minion, (name, env) in first_lookups.items():
        if minion not in trial.tried and not trial.failures:
            trial.look_up([minion], name, env, True)
    return listed(trial.failures)
