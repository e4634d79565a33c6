"""
The implementation of the external pillar.

It fails closed. Every failure becomes a :class:`ColonnadeError` whose message is a fixed code, because Salt passes that
message on to the minion. The details go to the master's log, without secrets.
"""

import logging
import os
import re
import time

from colonnade_salt.lib.breaker import Breaker
from colonnade_salt.lib.bridge import MERGER_CODES, ask, seal_of
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.inventory import send_for_minion, send_for_ssh_host
from colonnade_salt.lib.options import MARKER, read_options
from colonnade_salt.lib.redis_client import import_redis

log = logging.getLogger(__name__)

# These errors mean that the bridge is down, so trying it for the next minion would only tie up another worker.
_TRIPS = frozenset(["no_merger", "not_sealed", "redis_unavailable", "timeout"])


def pillar_of(opts, minion_id, args, kwargs):
    """
    Return the minion's merged pillar with the marker added, or raise :class:`ColonnadeError`. It is never empty.

    The options in ``kwargs`` override the master's ``colonnade`` setting. The README describes them.
    """
    failure = None
    try:
        return _fetch(opts, minion_id, args, kwargs)
    except ColonnadeError as error:
        failure = error
    except Exception as error:  # The message could contain anything, so it must not reach a minion.
        failure = ColonnadeError("internal", f"{describe_unexpected(error)} in the module")
    log.error("Colonnade: no pillar for minion %r: %s: %s", minion_id, failure, failure.detail)
    raise ColonnadeError(failure.code) from None


def _fetch(opts, minion_id, args, kwargs):
    is_ssh = "_ssh_version" in opts and "__master_opts__" in opts
    if is_ssh:
        # salt-ssh mixes in the options that the host reports, which must not configure this module.
        opts = {**opts["__master_opts__"], "grains": opts.get("grains"), "pillarenv": opts.get("pillarenv")}
    conf = read_options(opts, args, kwargs)
    # Import both libraries before starting the clock. On a busy host, the first import would use up much of the budget.
    redis = import_redis()
    seal_of(conf)
    deadline = time.monotonic() + conf["budget_ms"] / 1000
    breaker = Breaker(opts, conf)
    if not breaker.allows():
        raise ColonnadeError("circuit_open", "the bridge failed repeatedly; waiting before trying it again")
    conf["register"] = _may_register(opts, minion_id)
    if is_ssh and "inventory_token_file" in conf:
        conf["register"] = send_for_ssh_host(opts, conf, minion_id, deadline)
    elif conf["register"] and "inventory_token_file" in conf:
        send_for_minion(opts, conf, minion_id, deadline)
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
    # An older merger doesn't send the collections, and an empty list would claim that there are none.
    listed = {"collections": reply["collections"]} if "collections" in reply else {}
    result[MARKER] = {"bridge": "ok", "clock": reply["clock"], **listed, "master": conf["master"]}
    return result


def _may_register(opts, minion_id):
    """
    Return whether Colonnade may register this id as a new minion: its key is accepted, or there is no way to tell.

    ``pillar.show_pillar`` accepts any id, and ``state.orchestrate`` and masterless calls use ids of their own. Those
    requests are answered without creating a minion.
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
        # A configuration used only by salt-ssh has a PKI directory, but no directory of accepted keys.
        return os.path.lexists(accepted) or not os.access(folder, os.X_OK)
    return isinstance(minion_id, str) and os.path.isfile(os.path.join(accepted, minion_id))


def _is_accepted_in(driver, opts, minion_id):
    """Look the minion up in one of the alternative key stores of Salt 3008 and later."""
    try:
        import salt.cache

        key = salt.cache.Cache(opts, driver=driver).fetch("keys", minion_id)
        return bool(key) and key.get("state") == "accepted"
    except Exception as error:
        log.warning("Colonnade: Salt's key store %s is unavailable: %s", driver, type(error).__name__)
        return True


def environments(of_salt, configured):
    """
    Combine the ``pillarenv`` option with the environment that Salt requested.

    Salt also sends the environment of a minion's states as its pillarenv. That must never remove pillars, so a plain
    name is added to what the minion would get anyway. Colonnade's own environments (``task:…``, ``collection:…`` or a
    list) are requested unchanged.
    """
    if not of_salt or of_salt == "base":
        return configured
    if not isinstance(of_salt, str) or of_salt in (configured, "auto") or re.search("[:;,]", of_salt):
        return of_salt
    return f"{configured},{of_salt}"
