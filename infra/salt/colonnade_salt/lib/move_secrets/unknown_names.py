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

# Takes a minion and names, and returns the refusal if there is one.
_Probe = Callable[[str, list[str]], ColonnadeError | None]

# Each attempt is audited.
_MAX_MINIONS_PER_NAME = 100
_MAX_REFUSALS = 1000
_MAX_WARNINGS = 20


def check_names(opts: Opts, probe: _Probe) -> Iterator[Finding]:
    """These are only warnings, because a file may be for a future host."""
    if not (locations := _locate_names(opts)):
        return
    used = {minion: set(dict(LookupNote(opts["cachedir"], minion).read())) for minion in AcceptedKeys(opts).ids}
    warning_count = refusal_count = 0
    for name in sorted(_drop_working_names(set(locations), used, probe)):
        if warning_count == _MAX_WARNINGS or refusal_count >= _MAX_REFUSALS:
            remedy = "Fix any misspelled names, refresh the minions' pillars, and check again."
            yield Finding("undetermined", "advice", f"Some lookups were not tested. {remedy}")
            return
        # Start with the minions that have looked this name up before.
        candidates = sorted((name not in names, minion) for minion, names in used.items())[:_MAX_MINIONS_PER_NAME]
        errors = []
        for _, minion in candidates:
            if (error := probe(minion, [name])) is None:
                break
            errors.append(error)
        else:
            yield Finding("failing_lookup", "warning", _describe_failure(locations[name], name, errors, len(used)))
            warning_count += 1
        refusal_count += len(errors)


def _drop_working_names(names: set[str], used: dict[str, set[str]], probe: _Probe) -> set[str]:
    """Test the names that are already in use in batches, and return those that still need a test of their own."""
    untested = set(names)
    suspects: set[str] = set()
    for minion, used_names in used.items():
        while batch := sorted(untested & used_names)[:SECRETS_PER_PROBE]:
            untested.difference_update(batch)
            if probe(minion, batch) is not None:
                suspects.update(batch)
    return untested | suspects


def _describe_failure(location: str, name: str, errors: list[ColonnadeError], minion_count: int) -> str:
    is_sample = len(errors) < minion_count
    tested = f"a sample of {len(errors)} of {minion_count} minions" if is_sample else "every accepted minion"
    failure = f"{location} looks up {name!r}, which fails for {tested}"
    if all(error.code != "unknown_secret" for error in errors):
        return f"{failure}: {errors[0]}: {errors[0].detail.rstrip('.')}."
    return f"{failure}. Correct the name, or check that {LOOKUP_PILLAR_PREFIX}{name} exists in the right collection."


def _locate_names(opts: Opts) -> dict[str, str]:
    trees = Sources(opts).place({"saltenv": None, "pillarenv": None})["trees"]
    files = read_tree_files(list_roots(opts, trees), opts["renderer"])
    return {name: location for file in files for location, name in find_lookups(file) if name is not None}
