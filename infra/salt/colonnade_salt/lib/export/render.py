"""Renders the pillars of all accepted minions, in several processes."""

import concurrent.futures
import dataclasses
import json
import math
import pathlib
import signal
import subprocess
import sys

import salt.utils.minions

from ..fleet import accepted_minions, ask_minions, counted
from .values import matches_any
from .worker import MINION_LIMIT_S

# Salt's loaders leak, so a process ends after so many minions.
BATCH = 50
# A new process, since a fork of salt-run can hang in a lock of one of its threads.
_WORKER = "import runpy, sys; runpy.run_path(sys.argv[1]); from colonnade_salt.lib.export.worker import main; main()"


@dataclasses.dataclass
class Estate:
    """What Salt gives today. Values are outlines as JSON texts, so equal means equal in type and order too."""

    # Minion -> its id, grains, saltenv and pillarenv.
    minions: dict
    # Minion -> name -> value.
    pillars: dict = dataclasses.field(default_factory=dict)
    # (environment, target, matcher) -> member -> the target's files, in the order of the top file.
    targets: dict = dataclasses.field(default_factory=dict)
    # Names from files that are encrypted as a whole.
    encrypted: set = dataclasses.field(default_factory=set)
    # The `field_id` of each single value that Salt decrypted.
    decrypted: set = dataclasses.field(default_factory=set)
    # Reason -> the minions that cannot be exported for it.
    errors: dict = dataclasses.field(default_factory=dict)


def find_minions(opts, skip, cached):
    """The accepted minions with their grains: from the minion if it answers, otherwise from the master's cache."""
    ids = [minion for minion in accepted_minions(opts) if not matches_any(minion, skip)]
    live = {} if cached else ask_minions(opts, ids, "grains.items")
    envs = {option: ask_minions(opts, live, "config.get", option) for option in ("saltenv", "pillarenv")}
    return {
        minion: {
            "id": minion,
            "grains": live.get(minion) or salt.utils.minions.get_minion_data(minion, opts)[1],
            **{option: answers.get(minion) or None for option, answers in envs.items()},
        }
        for minion in ids
    }


def render_estate(opts, minions, keep, workers, watch=True):
    """Render these minions. ``keep``: globs of names to leave out. ``watch``: note which grains each file reads."""
    estate = Estate(minions)
    known = [minion for minion in minions.values() if minion["grains"]]
    if unknown := [minion["id"] for minion in minions.values() if not minion["grains"]]:
        estate.errors["no answer and no cached grains: start the minion, or leave it out with skip="] = unknown
    size = max(1, min(BATCH, math.ceil(len(known) / workers)))
    order = {"config": opts["conf_file"], "keep": keep, "watch": watch}
    orders = [{**order, "minions": known[at : at + size]} for at in range(0, len(known), size)]
    pool = concurrent.futures.ThreadPoolExecutor(workers)
    try:
        results = (result for batch in pool.map(_run_worker, orders) for result in batch)
        for result, minion in zip(counted("rendered", results, len(known)), known, strict=True):
            _add(estate, minion["id"], result)
    finally:
        pool.shutdown(cancel_futures=True)
    return estate


def _run_worker(order):
    folder = pathlib.Path(__file__).parents[2]
    command = [sys.executable, "-c", _WORKER, str(folder / "register.py")]
    # Python imports from its working folder, so that must not be the caller's.
    done = subprocess.run(command, input=json.dumps(order, default=str), capture_output=True, text=True, cwd="/")
    results = [json.loads(line, object_hook=_shared) for line in done.stdout.split("\n")[:-1]]
    if done.returncode == -signal.SIGALRM:
        why = f"Salt took more than {MINION_LIMIT_S} s for the first of these minions"
    else:
        why = f"Salt stopped with code {done.returncode}: {''.join(done.stderr.splitlines()[-1:])}"
    return results + [{"error": why}] * (len(order["minions"]) - len(results))


def _shared(mapping):
    """Thousands of minions have the same values, and memory holds each once."""
    return {key: sys.intern(value) if isinstance(value, str) else value for key, value in mapping.items()}


def _add(estate, minion, result):
    if "error" in result:
        estate.errors.setdefault(result["error"], []).append(minion)
        return
    estate.pillars[minion] = result["pillar"]
    estate.encrypted.update(result["encrypted"])
    estate.decrypted.update(result["decrypted"])
    for target, files in result["targets"]:
        members = estate.targets.setdefault(tuple(target), {})
        if files is not None:
            members[minion] = files
