"""Finds misspelled lookups for ``colonnade.check``. It only reads the tree, so it needs no grains or values."""

from collections.abc import Callable, Iterator

from ..export.sources import Sources
from ..keys import AcceptedKeys
from ..lookup_names import LOOKUP_PILLAR_PREFIX
from ..lookup_notes import LookupNote
from ..setup_checks import Finding, Opts
from .lint import find_lookups
from .tree_files import list_roots, read_tree_files

# Each attempt writes an audit record.
_MAX_MINIONS_PER_NAME = 100
_MAX_WARNINGS = 20


def check_names(opts: Opts, can_look_up: Callable[[str, str], bool]) -> Iterator[Finding]:
    """``can_look_up`` takes a minion and a name. These are only warnings, because a file may be for a future host."""
    if not (locations := _locate_names(opts)):
        return
    used = {minion: set(LookupNote(opts["cachedir"], minion).read()) for minion in AcceptedKeys(opts).ids}
    warning_count = 0
    for name, location in locations.items():
        if warning_count == _MAX_WARNINGS:
            yield Finding("undetermined", "advice", "The other lookups were not tested. Fix these, and check again.")
            return
        # Start with the minions that have looked this name up before.
        candidates = sorted((name not in names, minion) for minion, names in used.items())[:_MAX_MINIONS_PER_NAME]
        if any(can_look_up(minion, name) for _, minion in candidates):
            continue
        is_sample = len(candidates) < len(used)
        tested = f"a sample of {len(candidates)} of {len(used)} minions" if is_sample else "every accepted minion"
        remedy = f"Correct the name, or check that {LOOKUP_PILLAR_PREFIX}{name} exists in the right collection."
        yield Finding("failing_lookup", "warning", f"{location} looks up {name!r}, which fails for {tested}. {remedy}")
        warning_count += 1


def _locate_names(opts: Opts) -> dict[str, str]:
    trees = Sources(opts).place({"saltenv": None, "pillarenv": None})["trees"]
    files = read_tree_files(list_roots(opts, trees), opts["renderer"])
    return {name: location for file in files for location, name in find_lookups(file) if name is not None}
