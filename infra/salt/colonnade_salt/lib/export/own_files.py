"""Keeps the file of a single host right when that host's grains change."""

from .doubts import find_entangled
from .estate import Estate
from .layers import Layer, add_proof
from .rules import grains_in

# Each of these files needs a collection, and is checked against every other file.
_MOST_RULED = 200


def rule_own_files(layers: list[Layer], estate: Estate, strategy: str) -> None:
    """A minion's own pillars ignore its grains, so a file that grains affect gets a rule or counts as frozen."""
    entangled = set(find_entangled(layers, strategy))
    for layer in (one for one in layers if one.is_own):
        # Without a grain that the top file requires, the minion is stopped anyway.
        parts = layer.rule.get("all", [layer.rule]) if layer.rule else []
        reads = layer.grains.union(*(grains_in(part) for part in parts if part.get("op") != "exists"))
        layer.is_frozen = "doubt" in layer.proof or bool(reads - {"id"}) or layer in entangled
    for layer in [one for one in layers if one.is_frozen and one.target and estate.samples][:_MOST_RULED]:
        layer.is_own, layer.is_frozen, layer.was_own = False, False, True
        add_proof(layer, layer.proof, estate, strategy)
