"""Leaves pillars in Salt if their files ask the mine or a secret store, because an exported copy would go stale."""

from .estate import Estate
from .layers import Layer
from .live_calls import TOP_FILE, is_live
from .wording import some_of


def find_live_pillars(estate: Estate) -> dict[str, set[str]]:
    """Map the name of each such pillar to the labels of the files that make the calls."""
    found: dict[str, set[str]] = {}
    for label, (calls, names) in estate.calls.items():
        for name in names if any(map(is_live, calls)) else ():
            found.setdefault(name, set()).add(label)
    return found


def find_live_files(estate: Estate) -> set[str]:
    """Return the labels of such files, including those that give no pillar today, as when the mine is still empty."""
    calling = (label for label, (calls, _) in estate.calls.items() if any(map(is_live, calls)))
    return set(calling).union(*estate.live.values())


def check_live_top(estate: Estate) -> list[str]:
    """Return a problem if another system decides which files a minion gets, because that concerns every pillar."""
    calls = set(filter(is_live, estate.calls[TOP_FILE][0])) if TOP_FILE in estate.calls else set()
    if not calls:
        return []
    reason = f"{TOP_FILE} calls {some_of(calls)}, and exported targets would keep today's answers"
    return [f"{reason}: move the call into an SLS, or keep your tree and use colonnade.move_secrets"]


def describe_kept(estate: Estate) -> dict[str, str]:
    """Map each pillar that stays in Salt to its files and the reason."""
    kept = {name: f"stays in {some_of(files)}" for name, files in estate.kept_in.items()}
    for name in estate.live.keys() & kept.keys():
        kept[name] += f", because {some_of(estate.live[name])} calls another system"
    for label in sorted(find_live_files(estate).difference(*estate.live.values(), *estate.kept_in.values())):
        kept[f"anything from {label}"] = f"stays in {label}, which calls another system and gives no pillar today"
    return kept


def mark_live_files(layers: list[Layer], estate: Estate) -> None:
    labels = find_live_files(estate)
    for layer in layers:
        layer.stays_in_salt = layer.label in labels and bool(layer.members) and not any(layer.members.values())
