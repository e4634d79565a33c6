"""
Compares every accepted minion's pillar with and without Colonnade. Findings name pillars, never keys or values.

Unlike ``colonnade.compare``, this allows Colonnade to lack pillars and to add keys.
"""

import os
import pathlib
from typing import Any

from ..config_files import list_names, list_other_sources
from ..export.render import find_minions, run_all
from ..export.wording import listed
from ..options import MARKER, given_options
from ..setup_checks import Finding


def find_value_changes(opts: dict[str, Any]) -> list[Finding]:
    """``opts`` are the master's options as they will be after it has joined."""
    if not _has_other_pillars(opts):
        return []
    minions = list(find_minions(opts, [], cached=not os.path.exists(opts["pidfile"])).values())
    if not minions:
        return []
    names = (list_names(entry) for entry in opts["ext_pillar"])
    position = next(index for index, name in enumerate(names) if MARKER in name)
    order = {
        "package": "join_changes",
        "config": opts["conf_file"],
        "options": given_options(opts),
        "position": position,
    }
    results = run_all(order, minions, len(os.sched_getaffinity(0)), "compared", "minion")
    minions_by_reason: dict[str, list[str]] = {}
    for minion, result in zip(minions, results, strict=True):
        reasons = [f"{name} would change" for name in result.get("changed", ())]
        if "error" in result:
            reasons.append(f"cannot tell whether a value would change: {result['error']}")
        for reason in reasons:
            minions_by_reason.setdefault(reason, []).append(minion["id"])
    return [Finding("value_change", "warning", line) for line in listed(minions_by_reason)]


def _has_other_pillars(opts: dict[str, Any]) -> bool:
    roots = (root for folders in opts["pillar_roots"].values() for root in folders)
    # Salt fills the environment's name into a root.
    has_files = any("__env__" in root or any(pathlib.Path(root).glob("*")) for root in roots)
    return has_files or bool(list_other_sources(opts))
