"""Keeps the file of a single host right when that host's grains change."""

from .estate import Estate
from .layers import Layer, add_proof
from .rules import grains_in

# Each of these files needs a collection, and is checked against every other file.
_MOST_RULED = 200


def rule_own_files(layers: list[Layer], top_proof: dict, estate: Estate, strategy: str) -> None:
    """
    A minion's own pillars ignore its grains and always win. Where Salt's result differs, the file gets a rule instead.

    It stays frozen if ``--like`` could copy its collection, which happens when it lifts a stop of the top file.
    """
    varying = [one for one in layers if not one.is_own and one.rule and (one.grains - {"id"} or grains_in(one.rule))]
    for layer in (one for one in layers if one.is_own):
        is_overridden = any(one.file in layer.later and one.texts.keys() & layer.texts.keys() for one in varying)
        reads = layer.grains | (grains_in(layer.rule) if layer.rule else set())
        layer.is_frozen = layer.proof["reads"] is None or bool(reads - {"id"}) or is_overridden
    if estate.samples and top_proof.get("failures") == []:
        for layer in [one for one in layers if one.is_frozen and one.target][:_MOST_RULED]:
            layer.is_own, layer.is_frozen, layer.was_own = False, False, True
            add_proof(layer, layer.proof, estate, strategy)
