"""What the preview says about new minions and later edits."""

import re
from collections.abc import Iterable

from ..outline import write_key, write_path
from .estate import Estate
from .layers import Layer
from .live_calls import TOP_FILE
from .live_pillars import find_live_files
from .plan import Plan
from .secret_fields import Pillar
from .wording import some_of


def find_unproved(layers: list[Layer], top_proof: dict) -> list[dict]:
    """The entries of ``not_proved``. An unproved top file stands for all the files."""
    if "doubt" in top_proof:
        found = [("top.sls", top_proof["env"], "top", *top_proof["doubt"])]
    else:
        found = [("top.sls", top_proof["env"], "top", *top_proof["unproved"])] if "unproved" in top_proof else []
        moving = (one for one in layers if not one.stays_in_salt)
        found += [(one.name, *one.file, *why) for one in moving if (why := one.doubt or one.unproved)]
    return [dict(zip(("file", "env", "sls", "line", "reason"), entry, strict=True)) for entry in found]


def list_frozen(layers: list[Layer], top_proof: dict) -> list[str]:
    """The files whose members keep today's values when their grains change."""
    if "doubt" in top_proof:
        return ["top.sls"]
    return [one.name for one in layers if (one.doubt or one.is_frozen) and not one.stays_in_salt]


def find_forgeable(by_grains: set[str], pillars: Iterable[Pillar]) -> dict[str, set[str]]:
    """``by_grains`` has the collections whose rules test grains. Exported rules already test the master."""
    exposed = by_grains & {one.scope[1] for one in pillars if one.reasons and one.scope[0] == "collection"}
    advice = "a minion can't forge conditions on master and minion_id, so add an id glob to the top file's targets for"
    return {"as in Salt, a minion that forges its grains can get the secrets in": exposed, advice: exposed}


def advise_on_stops(master: str, is_partial: bool) -> str:
    result = "gets nothing from that file" if is_partial else "gets an error instead of a pillar"
    step = f"colonnade minion add {master} NEW --like EXISTING"
    advice = f"To place it, run {step}" if is_partial else f"Export again, or run {step} if the error offers that"
    return f"A new host of a frozen file, or one that is described under stops, {result}. {advice}."


def summarize_stops(unproved: dict[str, bool]) -> str:
    """``unproved`` says, for each file that stops hosts which Salt would serve, whether it stops them all."""
    if not unproved:
        return "No new host will be stopped because of an unproved file."
    stopping_all = [file for file, stops_all in unproved.items() if stops_all]
    who = "Every new host" if stopping_all else "Some new hosts"
    return (
        f"{who} will be stopped with an error, because of {some_of(stopping_all or unproved)}. To avoid that, keep "
        "the tree in Salt and have it look up its secrets: run salt-run colonnade.move_secrets instead."
    )


def advise_on_new_hosts(unproved: list[dict], master: str, keeps_rules: bool) -> str:
    who = "Apart from the earlier rules that stay, a new host" if keeps_rules else "A new host"
    what = "any file" if unproved[0]["sls"] == "top" else "the files under not_proved"
    step = f"colonnade minion add {master} NEW --like EXISTING"
    return f"{who} gets nothing from {what}. Run {step}, then correct any values that belong to that other host."


def find_kept_rules(plan: Plan) -> set[str]:
    """The collections whose rules come from an earlier export, and not from a proof."""
    return {one.id for file in plan.carried for one in plan.of_file[file] if one.rule} | plan.kept_rules


def find_notices(
    layers: list[Layer], top_proof: dict, plan: Plan, pillars: Iterable[Pillar], is_stopping: bool
) -> dict[str, Iterable]:
    """Map the reason of each warning to its subjects."""
    kept = find_kept_rules(plan)
    secrets = {pillar.name for pillar in pillars if pillar.reasons and pillar.scope[1] in kept}
    idle = (layer for layer in layers if not (layer.members or layer.doubt or layer.is_templated))
    unmatched = {text for layer in idle for _, text, _ in layer.targets if re.fullmatch(r"[\w.-]+", text)}
    indexed = [one.name for one in layers if one.rule and not one.is_own and one.proof["prints_method"]]
    indexed += ["top.sls"] * ("doubt" not in top_proof and top_proof["prints_method"])
    result = "an error" if is_stopping else "nothing"
    return {
        "the guarantee for new minions doesn't apply until restructure=True replaces the earlier rules of": kept,
        "those rules give new minions the secrets in": _written(secrets),
        "no minion matches these targets (for salt-ssh, use hosts=)": unmatched,
        "a new minion may get the keys in a different order in": _written(plan.by_key),
        "some minions get a whole value, so their mappings added later don't merge with": _written(plan.unmerged),
        f"where Salt prints a dict method, for a grain with a value such as pop, a minion gets {result} from": indexed,
    }


def find_frozen(estate: Estate, plan: Plan, is_brief: bool) -> dict[str, Iterable[str]]:
    """Map a warning for each file that calls functions to its pillars. On a terminal, one warning covers them all."""
    found = {}
    exported = {name for one in plan.collections.values() for name in one.pillars}.union(*plan.own.values())
    live_files = find_live_files(estate)
    for label, (functions, names) in sorted(estate.calls.items()):
        if label in live_files:
            continue
        who = "templates call functions" if is_brief else f"{label} calls {', '.join(sorted(functions))}"
        text = f"{who}, and Colonnade keeps only today's answers"
        if names:
            found.setdefault(f"{text}; if they can change, add keep=", set()).update(_written(names & exported))
        else:
            effect = "which files each minion gets" if label == TOP_FILE else "what this file gives"
            advice = f"{text}; if they change, export again to update"
            found.setdefault(advice, set()).add(label if is_brief else effect)
    return found


def _written(names: Iterable[str]) -> list[str]:
    return [write_path((write_key(name),)) for name in names]
