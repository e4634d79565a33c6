"""Leaves the pillars with looked-up secrets in Salt, because an exported copy would miss every rotation."""

import copy
from typing import Any

from ..lookup import fetch_secret
from ..lookup_names import LOOKUP_FUNCTION
from ..outline import to_outline
from .decryption import under_way
from .estate import Estate
from .values import leaves, text_of
from .wording import some_of


class LookupWatcher:
    """Answers a worker's lookups without registering minions, and records which files make them."""

    def __init__(self, opts: dict[str, Any]) -> None:
        self._opts = dict(opts)
        self._values: dict[tuple[str, str, str | None], object] = {}

    def look_up(self, minion: str, name: str, env: str | None) -> object:
        if under_way:
            under_way[-1].calls.add(LOOKUP_FUNCTION)
        if (minion, name, env) not in self._values:
            self._values[minion, name, env] = fetch_secret(self._opts, minion, name, env)
        return copy.deepcopy(self._values[minion, name, env])

    def note_copies(self, result: dict[str, Any]) -> dict[str, Any]:
        """With ``ext_pillar_first``, a file can read a secret that git_pillar has looked up."""
        if self._opts.get("ext_pillar_first") and "pillar" in result:
            scalars = (scalar for _, scalar in leaves(to_outline(list(self._values.values())), ()))
            secrets = {text_of(scalar)[1:-1] for scalar in scalars if scalar and isinstance(scalar, str)}
            if names := [name for name, text in result["pillar"].items() if any(one in text for one in secrets)]:
                result["notes"][0]["calls"].append(("other files", [LOOKUP_FUNCTION], names))
        return result


def check_lookups(estate: Estate, keep: list[str]) -> list[str]:
    """Return a problem if the export would copy a pillar from a file that looks up secrets."""
    files = {label: names for label, (called, names) in estate.calls.items() if names and LOOKUP_FUNCTION in called}
    if not files:
        return []
    argument = ",".join([*keep, *sorted(set().union(*files.values()))])
    reason = f"{some_of(files)}: an exported copy of a looked-up secret would miss its rotations"
    return [f"{reason}: leave these pillars in their files with keep={argument}"]
