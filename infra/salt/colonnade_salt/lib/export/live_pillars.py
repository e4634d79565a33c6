"""Leaves pillars in Salt if their files ask the mine or a secret store, because an exported copy would go stale."""

from .calls import is_live
from .estate import Estate
from .layers import Layer


def find_live_pillars(estate: Estate) -> dict[str, set[str]]:
    """Map the name of each such pillar to the labels of the files that make the calls."""
    found: dict[str, set[str]] = {}
    for label, (calls, names) in estate.calls.items():
        for name in names if any(map(is_live, calls)) else ():
            found.setdefault(name, set()).add(label)
    return found


def mark_live_files(layers: list[Layer], estate: Estate) -> None:
    labels = set().union(*estate.live.values())
    for layer in layers:
        layer.stays_in_salt = layer.label in labels and bool(layer.members) and not any(layer.members.values())
