"""Keeps a host's own secrets out of the collections that ``--like`` copies, and stops the copy until it has its own."""

import itertools
import json
from collections.abc import Iterable
from typing import Any

from ..inventory import as_list
from ..outline import write_key, write_path
from .collection import stop_name
from .estate import Estate
from .layers import Layer
from .naming import Names
from .plan import Plan
from .secret_fields import Pillar
from .stops import Stops, stop_of
from .values import host_of, keys_of, leaves, slug

_LOOPBACK = ("127.0.0.1", "::1")


def find_personal(
    layers: list[Layer], plan: Plan, pillars: dict[tuple[Any, ...], Pillar], estate: Estate
) -> set[tuple[Any, ...]]:
    """Return pairs of a file and a path whose secret or address may belong to the only member of a collection."""
    found: set[tuple[Any, ...]] = set()
    for layer in (one for one in layers if one.doubt and one.may_be_personal):
        for one in (one for one in plan.of_file[layer.file] if len(one.members) == 1):
            [grains] = (estate.grains[minion] for minion in one.members)
            addresses = [ip for name in ("ipv4", "ipv6") for ip in as_list(grains.get(name)) if ip not in _LOOPBACK]
            for name, value in one.pillars.items():
                pillar = pillars[("collection", one.id), name]
                scalars = leaves(value, (write_key(name),))
                paths = [*pillar.fields, *(path for path, scalar in scalars if scalar in addresses)]
                found.update((layer.file, (name, *_shared_part(pillar, path, ""))) for path in paths)
    return found


def require_own_secrets(stops: Stops, layers: list[Layer], plan: Plan, pillars: Iterable[Pillar], names: Names) -> None:
    """Add a stop for the secrets of frozen files that are stored on each minion."""
    own = {(one.scope[1], one.name): one for one in pillars if one.scope[0] == "minion" and one.reasons}
    for layer in (one for one in layers if one.doubt and not one.is_own):
        groups: dict[tuple[Any, ...], list[str]] = {}
        for minion, values in layer.members.items():
            found = (_paths(own[minion, name], text) for name, text in values.items() if (minion, name) in own)
            groups.setdefault(tuple(sorted(set().union(*found))), []).append(minion)
        for paths, minions in (group for group in groups.items() if group[0]):
            if len(groups) == 1:
                one = stops.base_of(layer)
            else:
                wanted = names.of_group(f"{plan.master}.own.{slug(layer.label)}", minions)
                one = plan.add(wanted, f"Own secrets from {layer.label}", minions)
            one.stops[f"{stop_name(layer.label)}/own"] = _stops_for(layer, paths)
        # A rule on the file's collection bypasses the groups, so it requires the secrets that all of them have.
        if len(groups) > 1 and (common := set.intersection(*map(set, groups))):
            stops.base_of(layer).stops[f"{stop_name(layer.label)}/own"] = _stops_for(layer, sorted(common))
        if needed := sorted(set().union(*groups)):
            stops.lines.append(f"{layer.name}: a host without its own {', '.join(needed)}")


def _stops_for(layer: Layer, paths: Iterable[str]) -> list[dict[str, Any]]:
    step = "Run colonnade pillar create NAME --minion MINION --as yaml, with a !secret at this path"
    why = f"{layer.name} gives each minion a secret of its own. {step}"
    return [stop_of(why, path) for path in paths]


def _paths(pillar: Pillar, text: str) -> set[str]:
    """Return the paths of a minion's secrets that the file gives."""
    host, given = host_of(pillar.scope[1]), {keys_of(path) for path, _ in leaves(json.loads(text), ())}
    paths = (path for path in pillar.fields if keys_of(path[1:]) in given)
    return {write_path((path[0], *_shared_part(pillar, path, host))) for path in paths}


def _shared_part(pillar: Pillar, path: tuple[Any, ...], host: str) -> Iterable[str]:
    """Return the keys below the name, up to a list position, a key with the host's name, or a whole secret."""
    keys = () if pillar.is_whole else path[1:]
    return itertools.takewhile(lambda key: isinstance(key, str) and not (host and host in key), keys)
