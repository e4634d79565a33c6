"""Takes the rule from each file whose secrets, references or collections a new minion must not get."""

import re
from collections.abc import Iterable

from .crowding import doubt_crowding
from .doubts import doubt_includes, doubt_secrets
from .estate import Estate
from .facts import grains_used
from .layers import Layer
from .plan import Plan
from .secret_fields import Pillar

_CONTROLS_SALT = re.compile(
    r"schedule|beacons|mine_(functions|interval)|minion_blackout(_whitelist)?|master|proxy|(master_|technique/).*", re.S
)


def withhold(layers: list[Layer], top_proof: dict, plan: Plan, pillars: Iterable[Pillar], estate: Estate) -> bool:
    """Only a plan shows what is secret. Returns whether any file has changed, in which case the plan is outdated."""
    by_collection = {}
    for pillar in pillars:
        by_collection.setdefault(pillar.scope, []).append(pillar)
    before = [(layer.doubt, layer.is_own, layer.divisions is None) for layer in layers]
    for layer in (one for one in layers if one.divisions is not None or one.followed):
        collections = plan.of_file.get(layer.file, ())
        found = [pillar for one in collections for pillar in by_collection.get(("collection", one.id), ())]
        found = [pillar for pillar in found if pillar.name in layer.texts]
        controlling = (value for one in collections for name, value in one.pillars.items() if _controls(layer, name))
        if any(pillar.secret_references() for pillar in found):
            layer.divisions = None
            layer.follow(estate, "builds a secret from the id or a grain")
        elif any(map(grains_used, controlling)):
            layer.divisions = None
            layer.follow(estate, "prints a grain in a pillar that controls Salt")
        elif layer.rule:
            doubt_secrets(layer, {pillar.name for pillar in found if pillar.reasons}, layers, top_proof)
    doubt_crowding(layers, plan, estate, "followed" in top_proof)
    doubt_includes(layers)
    return before != [(layer.doubt, layer.is_own, layer.divisions is None) for layer in layers]


def _controls(layer: Layer, name: str) -> bool:
    return name in layer.texts and bool(_CONTROLS_SALT.fullmatch(name))
