"""Compares each minion's pillar from the files with its pillar from Colonnade. Reports name keys, never values."""

import contextlib
import json
import re
import urllib.parse
from collections.abc import Callable, Iterable, Iterator

from ..api import ApiError, call_api
from ..errors import ColonnadeError
from ..inventory import facts_of
from ..options import read_secret
from ..outline import to_outline, write_key, write_path
from .estate import Estate
from .known_secrets import KnownSecrets
from .secret_guess import readable as as_text
from .stored import readable_paths
from .values import differing_texts, leaves, matches_any, text_of
from .wording import failed, listed, some_of

_MISSING = "is missing"
# Any other error would repeat for every minion, each time after a long wait.
_OF_ONE_MINION = ("bad_request", "unknown_minion", "forbidden", "too_large", "kms_refused", "bad_reply", "internal")


def compare(
    opts: dict, options: dict, estate: Estate, bridge: Callable, keep: list[str], minions: Iterable[str]
) -> dict:
    """Return the report. ``bridge`` fetches a minion's pillar from Colonnade."""
    errors, differences, has_stopped = {}, {}, False
    for minion in minions:
        try:
            pillar = bridge(estate.minions[minion])
        except ColonnadeError as error:
            errors.setdefault(f"{error}: {re.sub(r'^request [0-9-]+: ', '', error.detail)}", []).append(minion)
            if has_stopped := error.code not in _OF_ONE_MINION:
                break
            continue
        # A live pillar stays in Salt, so it is compared only if Colonnade would override it.
        left = estate.live.keys() - pillar.keys()
        wanted = {name: text for name, text in estate.pillars[minion].items() if name not in left}
        given = {name: text_of(to_outline(value)) for name, value in pillar.items() if not matches_any(name, keep)}
        for name, how in differing_names(wanted, given):
            paths = differing_texts(wanted.get(name), given.get(name))
            differences.setdefault((name, how, tuple(paths)), []).append(minion)
    if not (errors or differences):
        who = "The minion gets" if len(estate.pillars) == 1 else f"All {len(estate.pillars)} minions get"
        return {"summary": f"{who} the same pillar from Colonnade as from the files."}
    problems = [*listed(errors), *listed(_described(differences, options, estate))]
    if has_stopped:
        return failed("The comparison stopped. Fix the cause, then run colonnade.compare.", problems)
    suspects = dict.fromkeys(minion for some in (*errors.values(), *differences.values()) for minion in some)
    outdated = listed(_find_outdated_inventories(options, estate, suspects))
    is_switched = any("colonnade" in entry for entry in opts.get("ext_pillar") or [])
    state = "Minions get Colonnade's values already" if is_switched else "Do not switch yet"
    advice = "send the inventories, then compare again" if outdated else "run colonnade explain to trace them"
    return failed(f"Pillars differ. {state}: {advice}.", [*problems, *outdated])


def differing_names(wanted: dict[str, str], given: dict[str, str]) -> Iterator[tuple[str, str]]:
    """Yield each name whose value differs, and how."""
    for name in {**wanted, **given}:
        if wanted.get(name) != given.get(name):
            yield name, _MISSING if name not in given else "differs" if name in wanted else "is only in Colonnade"


def _described(differences: dict[tuple, list[str]], options: dict, estate: Estate) -> dict[str, list[str]]:
    """A key may be secret or contain a secret, so only the keys that the estate already shows are named."""
    readable, found = set(), {}
    with contextlib.suppress(ApiError, ColonnadeError):
        if any(any(paths) for *_, paths in differences):
            token = _reading_token(options)
            readable = readable_paths(options, token) if token else set()
    suspects = _all_values(estate) if any(how == _MISSING for _, how, _ in differences) else KnownSecrets()
    for (name, how, paths), minions in differences.items():
        shown = {_shown((write_key(name), *path), readable) for path in paths}
        if not paths:
            how = "differs in the order of its keys"
        elif any(paths) and (write_key(name),) in readable and name not in estate.encrypted:
            how = f"differs at {some_of(shown)}"
        found.setdefault(f"{suspects.masked(name) if how == _MISSING else name} {how}", []).extend(minions)
    return found


def _shown(path: tuple, readable: set[tuple]) -> str:
    """Write the start of the path that is readable, with ``*`` for the rest."""
    length = max((length for length in range(1, len(path) + 1) if path[:length] in readable), default=1)
    return write_path(path[:length]) + ":*" * (length < len(path))


def _all_values(estate: Estate) -> KnownSecrets:
    """The comparison does not know which values the export was told to seal, so any of them may be a secret."""
    found = KnownSecrets()
    scalars = (scalar for _, text in set(estate.values()) for _, scalar in leaves(json.loads(text), ()))
    for text in set(map(as_text, scalars)):
        found.add("", text, is_certain=True)
    return found


def _find_outdated_inventories(options: dict, estate: Estate, minions: Iterable[str]) -> dict[str, list[str]]:
    """Nothing sends inventories before the switch. Without a token that may read them, nothing is found."""
    found, advice = {}, "run salt-run colonnade.inventory"
    with contextlib.suppress(ApiError, ColonnadeError):
        token = _reading_token(options)
        for minion in minions if token else ():
            stored, today = _stored_grains(options, token, minion), facts_of(estate.grains[minion], options)
            if stored is None:
                found.setdefault(f"Colonnade has no inventory yet: {advice}", []).append(minion)
                continue
            grains = today["properties"]["grains"]
            if changed := [name for name in {**stored, **grains} if stored.get(name) != grains.get(name)]:
                found.setdefault(f"the inventory is out of date for {some_of(changed)}: {advice}", []).append(minion)
    return found


def _reading_token(options: dict) -> str | None:
    """The inventory token can read only if it has a role."""
    return read_secret(options, "api_token") or read_secret(options, "inventory_token")


def _stored_grains(options: dict, token: str, minion: str) -> dict | None:
    route = f"/masters/{options['master']}/minions/{urllib.parse.quote(minion, safe='')}/inventory"
    try:
        inventory = call_api(options, token, "GET", route)
    except ApiError as error:
        if error.status == 404:
            return None
        raise
    return (inventory["facts"].get("properties") or {}).get("grains") or {}
