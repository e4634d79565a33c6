"""
Keeps the secrets of a frozen file from a host that leaves the file's target.

Such a file lists its members by name, so only a stop can do that, and only if a rule can tell that the host has left.
"""

import json
import re
import shlex
from collections.abc import Iterable
from typing import Any

from ..outline import write_key
from . import rules
from .estate import Estate
from .layers import Layer
from .secret_fields import Pillar
from .values import keys_of, leaves

_TESTS_MORE_THAN_ID = re.compile(r"(?<!\S)[GPIJS]\S?@")


def find_secret_targets(
    layers: list[Layer],
    top_proof: dict[str, Any],
    pillars: Iterable[Pillar],
    estate: Estate,
    nodegroups: dict[str, list[str]],
) -> tuple[dict[Layer, dict[str, Any]], list[str]]:
    """Return the rule that the members of each file must keep matching, and a problem for each file that has none."""
    secret_paths = {keys_of(path) for pillar in pillars for path in pillar.fields}
    targets: dict[Layer, dict[str, Any]] = {}
    problems: list[str] = []
    for layer in (one for one in layers if one.doubt):
        if not (names := _list_secret_names(layer, secret_paths)):
            continue
        try:
            target = layer.target or _find_target(layer, top_proof, estate, nodegroups)
        except rules.NoRule:
            problems.append(
                f"{layer.name} has secrets, which a host would keep after its grains or address change, because no "
                "rule can tell whether top.sls still gives it the file: use a plain target on the id or a grain, in a "
                f"top file that is proved, or leave them in Salt with keep={shlex.quote(','.join(names))}"
            )
            continue
        if target and rules.grains_in(target):
            targets[layer] = target
    return targets, problems


def _list_secret_names(layer: Layer, secret_paths: set[tuple[str, ...]]) -> list[str]:
    def is_secret(name: str, text: str) -> bool:
        return any(keys_of(path) in secret_paths for path, _ in leaves(json.loads(text), (write_key(name),)))

    given = {pair for values in layer.members.values() for pair in values.items()}
    return sorted({name for name, text in given if is_secret(name, text)})


def _find_target(
    layer: Layer, top_proof: dict[str, Any], estate: Estate, nodegroups: dict[str, list[str]]
) -> dict[str, Any] | None:
    """Return None if only the id decides who gets the file. Raises ``NoRule``."""
    if (layer.is_templated or "doubt" in top_proof) and layer.file in estate.conditional:
        raise rules.NoRule
    if all(_tests_only_id(kind, text, nodegroups) for _, text, kind in layer.targets):
        return None
    options = [rules.rule_of(kind, text, nodegroups, estate.grains.values()) for _, text, kind in layer.targets]
    target: dict[str, Any] = rules.joined("any", options)
    fits = rules.fits(rules.rule_to_store(rules.for_master("", target), None))
    if not fits or estate.selected(target, layer.members) != layer.members.keys():
        raise rules.NoRule
    return target


def _tests_only_id(kind: str, text: str, nodegroups: dict[str, list[str]]) -> bool:
    if kind not in ("compound", "nodegroup"):
        return kind in ("glob", "pcre", "list")
    groups = [text] if kind == "nodegroup" else re.findall(r"N@(\S+)", text)
    words = (word for group in groups for word in nodegroups.get(group, ()))
    return not _TESTS_MORE_THAN_ID.search(" ".join([text, *words]))
