"""
Predicts whether a refresh will give a minion its pillar. The engine sends no refresh without asking here first.

A refresh that fails replaces the pillar in a minion's memory with an error, which removes its schedule and ends its
blackout.
"""

import concurrent.futures
import logging
import time
from collections.abc import Callable
from typing import Any

from colonnade_salt.lib.breaker import Breaker
from colonnade_salt.lib.bridge import ask, seal_of
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.lookup_names import Lookup
from colonnade_salt.lib.lookup_notes import LookupNote
from colonnade_salt.lib.options import MARKER, given_options, read_options
from colonnade_salt.lib.pillar import environments
from colonnade_salt.lib.redis_client import import_redis

log = logging.getLogger(__name__)

# A probe can take its whole budget to fail, and must not keep the others waiting.
THREADS = 8
# These codes are about one minion's data. Any other one means an outage.
DATA_CODES = frozenset(
    ["bad_reply", "bad_request", "forbidden", "internal", "kms_refused", "too_large", "unknown_minion"]
) | {"unknown_secret"}
# Even the longest names leave room in a request for the token and the seal.
SECRETS_PER_PROBE = 25

# Runs a Salt function on minions, and returns the results of those that responded.
RunJob = Callable[[list[str], str], dict[str, object]]


def probe_bridge(opts: dict[str, Any], minions: list[str], *, require_accepted: bool = False) -> dict[str, str]:
    """
    Return the error code of each minion that Colonnade cannot serve right now. This involves no Salt job.

    With ``require_accepted``, a minion is also ``forbidden`` while hooks hold back a change. Its accepted pillar may
    not answer its own ``pillarenv``, which only the minion knows.
    """
    failures = _find_failures(opts, minions, require_accepted)
    if failures:
        # Failures can be slow, so the successes may be from before an outage.
        failures |= _find_failures(opts, [minion for minion in minions if minion not in failures], require_accepted)
    return {minion: error.code for minion, error in failures.items()}


def probe_minions(run_job: RunJob, minions: list[str]) -> tuple[set[str], set[str]]:
    """
    Have minions compile their pillar with their own grains and environment, which changes nothing on them.

    Returns those that succeeded, and those that are in blackout, where they refuse everything but a refresh.
    """
    results = run_job(minions, "pillar.ls") if minions else {}
    return (
        {minion for minion, names in results.items() if _is_whole(names)},
        {minion for minion, text in results.items() if isinstance(text, str) and "in blackout mode" in text},
    )


def _is_whole(names: object) -> bool:
    return isinstance(names, list) and MARKER in names and "_errors" not in names


def _find_failures(opts: dict[str, Any], minions: list[str], require_accepted: bool) -> dict[str, ColonnadeError]:
    # A probe is not repeated, because the pause before each second attempt would delay the other minions.
    conf = {**read_options(opts, (), given_options(opts)), "register": False, "is_probe": True}
    conf["event"] = "master_compare_pillar_data"
    merge = {**conf, "pillarenv": environments(opts.get("pillarenv"), conf["pillarenv"])}
    if require_accepted:
        merge["require_accepted"] = True
    cachedir = opts["cachedir"]

    def probe(minion: str) -> ColonnadeError | None:
        return _try_merge(merge, minion) or _try_lookups(conf, minion, LookupNote(cachedir, minion).read())

    # Load the library before any budget starts.
    seal_of(conf)
    with concurrent.futures.ThreadPoolExecutor(min(THREADS, conf["max_queue"])) as pool:
        errors = {minion: pool.submit(probe, minion) for minion in minions}
    failures = {minion: error for minion, future in errors.items() if (error := future.result())}
    if len(failures) < len(minions):
        # An open breaker would fail the refreshes, although the outage is over.
        Breaker(opts, conf).record(True)
    if failures:
        minion, error = next(iter(failures.items()))
        message = "Colonnade: holding the refresh of %d minion(s), such as %r: %s: %s"
        log.warning(message, len(failures), minion, error, error.detail)
    return failures


def describe_probe(names: list[str], env: str | None) -> dict[str, Any]:
    """Return the options of a request that tests lookups from a file in ``env``."""
    return {"probe_secrets": names, **({"saltenv": env} if env else {})}


def _try_lookups(conf: dict[str, Any], minion: str, lookups: list[Lookup]) -> ColonnadeError | None:
    for env in dict.fromkeys(env for _, env in lookups):
        names = [name for name, other_env in lookups if other_env == env]
        for begin in range(0, len(names), SECRETS_PER_PROBE):
            if error := _try_merge({**conf, **describe_probe(names[begin : begin + SECRETS_PER_PROBE], env)}, minion):
                return error
    return None


def _try_merge(conf: dict[str, Any], minion: str) -> ColonnadeError | None:
    redis = import_redis()
    try:
        ask(redis, conf, minion, conf["pillarenv"], time.monotonic() + conf["budget_ms"] / 1000)
    except ColonnadeError as error:
        return error
    return None
