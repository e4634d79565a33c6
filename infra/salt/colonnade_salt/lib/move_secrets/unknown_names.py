"""Finds misspelled lookups for ``colonnade.check``. It only reads the tree, so it needs no grains or values."""

from collections.abc import Callable, Iterator

from ..errors import ColonnadeError
from ..export.sources import Sources
from ..keys import AcceptedKeys
from ..lookup_names import LOOKUP_PILLAR_PREFIX
from ..lookup_notes import LookupNote
from ..probe import SECRETS_PER_PROBE
from ..setup_checks import Finding, Opts
from .lint import find_lookups
from .tree_files import list_roots, read_tree_files

# Takes a minion, names and their file's environment, and returns the refusal if there is one.
_Probe = Callable[[str, list[str], str], ColonnadeError | None]

# Each attempt is audited.
_MAX_MINIONS_PER_NAME = 100
_MAX_REFUSALS = 1000
_MAX_WARNINGS = 20


def check_names(opts: Opts, probe: _Probe) -> Iterator[Finding]:
    """These are only warnings, because a file may be for a future host."""
    if not (locations := _locate_names(opts)):
        return
    used = {minion: set(dict(LookupNote(opts["cachedir"], minion).read())) for minion in AcceptedKeys(opts).ids}
    failing: set[str] = set()
    refusal_count = 0
    for env, name in _list_suspects(locations, used, probe):
        if name in failing:
            continue
        if len(failing) == _MAX_WARNINGS or refusal_count >= _MAX_REFUSALS:
            remedy = "Fix any misspelled names, refresh the minions' pillars, and check again."
            yield Finding("undetermined", "advice", f"Some lookups were not tested. {remedy}")
            return
        # Start with the minions that have looked this name up before.
        candidates = sorted((name not in names, minion) for minion, names in used.items())[:_MAX_MINIONS_PER_NAME]
        errors = []
        for _, minion in candidates:
            if (error := probe(minion, [name], env)) is None:
                break
            errors.append(error)
        else:
            message = _describe_failure(locations[env][name], name, env, errors, len(used))
            yield Finding("failing_lookup", "warning", message)
            failing.add(name)
        refusal_count += len(errors)


def _list_suspects(
    locations: dict[str, dict[str, str]], used: dict[str, set[str]], probe: _Probe
) -> Iterator[tuple[str, str]]:
    for env, names in locations.items():
        yield from ((env, name) for name in sorted(_drop_working_names(set(names), env, used, probe)))


def _drop_working_names(names: set[str], env: str, used: dict[str, set[str]], probe: _Probe) -> set[str]:
    """Test the names that are already in use in batches, and return those that still need a test of their own."""
    untested = set(names)
    suspects: set[str] = set()
    for minion, used_names in used.items():
        while batch := sorted(untested & used_names)[:SECRETS_PER_PROBE]:
            untested.difference_update(batch)
            if probe(minion, batch, env) is not None:
                suspects.update(batch)
    return untested | suspects


def _describe_failure(location: str, name: str, env: str, errors: list[ColonnadeError], minion_count: int) -> str:
    is_sample = len(errors) < minion_count
    tested = f"a sample of {len(errors)} of {minion_count} minions" if is_sample else "every accepted minion"
    failure = f"{location} looks up {name!r}, which fails for {tested}"
    if all(error.code != "unknown_secret" for error in errors):
        return f"{failure}: {errors[0]}: {errors[0].detail.rstrip('.')}."
    advice = f"Correct the name, or check that {LOOKUP_PILLAR_PREFIX}{name} exists in the right collection."
    if env != "base":
        advice += f" If it has values for environments, the master must list {env}: see colonnade master set."
    return f"{failure}. {advice}"


def _locate_names(opts: Opts) -> dict[str, dict[str, str]]:
    """Return a location for each name, by environment."""
    trees = Sources(opts).place({"saltenv": None, "pillarenv": None})["trees"]
    files = read_tree_files(list_roots(opts, trees), opts["renderer"])
    locations: dict[str, dict[str, str]] = {}
    for file in files:
        if names := {name: location for location, name in find_lookups(file) if name is not None}:
            for env in file.envs:
                locations.setdefault(env, {}).update(names)
    return locations
