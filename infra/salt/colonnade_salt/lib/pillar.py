"""
The work of the external pillar.

It fails closed. Whatever goes wrong ends as a :class:`ColonnadeError` whose text is a fixed code, because
Salt delivers that text to minions; the details go to the master's log, without secrets.
"""

import logging
import os
import re
import time

from colonnade_salt.lib.breaker import Breaker
from colonnade_salt.lib.bridge import MERGER_CODES, ask, seal_of
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.inventory import send_if_changed
from colonnade_salt.lib.options import MARKER, read_options
from colonnade_salt.lib.redis_client import import_redis

log = logging.getLogger(__name__)

# The bridge itself does not answer, so asking again for the next minion only holds another of Salt's workers.
_TRIPS = frozenset(["no_merger", "not_sealed", "redis_unavailable", "timeout"])


def pillar_of(opts, minion_id, args, kwargs):
    """
    Return the minion's merged pillar and the marker, or raise :class:`ColonnadeError`; never an empty answer.

    Options: see the README; from this entry's mapping, over those of the master's ``colonnade`` option.
    """
    failure = None
    try:
        return _fetch(opts, minion_id, args, kwargs)
    except ColonnadeError as error:
        failure = error
    except Exception as error:  # Whatever it is, its text must not reach a minion.
        failure = ColonnadeError("internal", f"unexpected {type(error).__name__} in the module")
    log.error("Colonnade: no pillar for minion %r: %s: %s", minion_id, failure, failure.detail)
    raise ColonnadeError(failure.code) from None


def _fetch(opts, minion_id, args, kwargs):
    conf = read_options(opts, args, kwargs)
    # Before the clock starts: a worker imports both libraries once, which on a busy host takes much of the budget.
    redis = import_redis()
    seal_of(conf)
    deadline = time.monotonic() + conf["budget_ms"] / 1000
    breaker = Breaker(opts, conf)
    if not breaker.allows():
        raise ColonnadeError("circuit_open", "the bridge failed repeatedly; waiting before it is asked again")
    conf["register"] = _may_register(opts, minion_id)
    if conf["register"] and "inventory_token_file" in conf:
        send_if_changed(opts, conf, minion_id, deadline)
    try:
        reply = ask(redis, conf, minion_id, environments(opts.get("pillarenv"), conf["pillarenv"]), deadline)
    except ColonnadeError as error:
        if error.code in _TRIPS or error.code in MERGER_CODES:
            breaker.record(error.code not in _TRIPS)
        raise
    breaker.record(True)
    result = dict(reply["pillar"])
    if MARKER in result:
        log.warning("Colonnade: the pillar named %r is hidden by the bridge's marker", MARKER)
    result[MARKER] = {"bridge": "ok", "clock": reply["clock"], "master": conf["master"]}
    return result


def _may_register(opts, minion_id):
    """
    Whether Colonnade may take this id in as a new minion: its key is accepted here, or nobody can tell.

    ``pillar.show_pillar`` takes any id. ``state.orchestrate`` and a call without a master have ids of their own. These
    get their answer, and leave no minion behind.
    """
    if opts.get("__role") == "minion":
        return False
    driver = opts.get("keys.cache_driver") or "localfs_key"
    if driver != "localfs_key":
        return _is_accepted_in(driver, opts, minion_id)
    folder = opts.get("cluster_pki_dir") if opts.get("cluster_id") else opts.get("pki_dir")
    accepted = os.path.join(folder, "minions") if folder else None
    if accepted is None:
        return True
    if not os.access(accepted, os.X_OK):
        # A configuration that only salt-ssh uses has the first folder, but no accepted keys.
        return os.path.lexists(accepted) or not os.access(folder, os.X_OK)
    return isinstance(minion_id, str) and os.path.isfile(os.path.join(accepted, minion_id))


def _is_accepted_in(driver, opts, minion_id):
    """The same from another key store, which Salt has from 3008 on."""
    try:
        import salt.cache

        key = salt.cache.Cache(opts, driver=driver).fetch("keys", minion_id)
        return bool(key) and key.get("state") == "accepted"
    except Exception as error:
        log.warning("Colonnade: Salt's key store %s does not answer: %s", driver, type(error).__name__)
        return True


def environments(of_salt, configured):
    """
    What to ask for: the option ``pillarenv``, and Salt's own environment beside it.

    Salt sends the environment of a minion's states as its pillarenv too. It must never take pillars away, so a plain name is added to
    what the minion gets anyway. Colonnade's own environments (``task:…``, ``collection:…``, or a list) are asked for as they stand.
    """
    if not of_salt or of_salt == "base":
        return configured
    if not isinstance(of_salt, str) or of_salt in (configured, "auto") or re.search("[:;,]", of_salt):
        return of_salt
    return f"{configured},{of_salt}"
