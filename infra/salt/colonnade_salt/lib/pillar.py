"""
The implementation of the external pillar.

It fails closed. Every failure becomes a :class:`ColonnadeError` whose message is a fixed code, because Salt passes that
message on to the minion. The details go to the master's log, without secrets.
"""

import logging
import os
import re
import threading
import time

from colonnade_salt.lib.breaker import Breaker
from colonnade_salt.lib.bridge import MERGER_CODES, STALE_INVENTORY, ask, seal_of
from colonnade_salt.lib.compilation import find_compilation
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.grain_check import GrainCheck
from colonnade_salt.lib.inventory import Inventory, has_sent_inventories, send_for_ssh_host
from colonnade_salt.lib.marks import Marks
from colonnade_salt.lib.options import MARKER, read_options
from colonnade_salt.lib.redis_client import import_redis

log = logging.getLogger(__name__)

# These errors mean that the bridge is down, so trying it for the next minion would only tie up another worker.
_TRIPS = frozenset(["no_merger", "not_sealed", "redis_unavailable", "timeout"])
# Opening a key store builds one of Salt's loaders, which takes far longer than a lookup.
_key_stores = threading.local()
os.register_at_fork(after_in_child=lambda: vars(_key_stores).clear())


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
    leave_mark(opts, minion_id, failure.cause)
    raise ColonnadeError(failure.code) from None


def _fetch(opts, minion_id, args, kwargs):
    compilation = find_compilation()
    if compilation and compilation.failure:
        # A successful merge would make Colonnade show the minion as current.
        raise ColonnadeError(compilation.failure.code, "a secret could not be looked up", compilation.failure.cause)
    reply, conf = fetch_reply(opts, minion_id, args, kwargs)
    result = dict(reply["pillar"])
    if MARKER in result:
        log.warning("Colonnade: the pillar named %r is hidden by the bridge's marker", MARKER)
    clock, collections = reply["clock"], reply["collections"]
    result[MARKER] = {"bridge": "ok", "clock": clock, "collections": collections, "master": conf["master"]}
    return result


def get_trusted_opts(opts: dict) -> dict:
    """salt-ssh mixes in the options that the host reports, which must not configure this module."""
    if not _is_ssh(opts):
        return opts
    return {**opts["__master_opts__"], "grains": opts.get("grains"), "pillarenv": opts.get("pillarenv")}


def fetch_reply(
    given_opts: dict, minion_id: str, args: tuple, kwargs: dict, lookup: dict | None = None
) -> tuple[dict, dict]:
    """
    Send the minion's inventory if necessary, and ask for its pillar, or for a secret with the options in ``lookup``.

    Returns the reply, and the options of the request that got it.
    """
    opts, is_ssh = get_trusted_opts(given_opts), _is_ssh(given_opts)
    conf = {**read_options(opts, args, kwargs), **(lookup or {})}
    # Import both libraries before starting the clock. On a busy host, the first import would use up much of the budget.
    redis = import_redis()
    seal_of(conf)
    deadline = time.monotonic() + conf["budget_ms"] / 1000
    breaker = Breaker(opts, conf)
    if not breaker.allows():
        raise ColonnadeError("circuit_open", "the bridge failed repeatedly; waiting before trying it again")
    conf["register"] = may_register(opts, minion_id)
    pillarenv = conf["pillarenv"] if lookup else environments(opts.get("pillarenv"), conf["pillarenv"])
    accepted_options = {}

    def request(**options: object) -> dict:
        try:
            reply = ask(redis, {**conf, **options}, minion_id, pillarenv, deadline)
        except ColonnadeError as error:
            if error.code in _TRIPS or error.code in MERGER_CODES or error.code == STALE_INVENTORY:
                breaker.record(error.code not in _TRIPS)
            raise
        breaker.record(True)
        accepted_options.update(options)
        return reply

    check = GrainCheck(request, conf, minion_id, opts.get("grains") or {})
    reply = (_ask_for_ssh_host if is_ssh else _ask_for_minion)(check, opts, conf, minion_id, deadline) or request()
    if check.unsent_cause:
        leave_mark(given_opts, minion_id, check.unsent_cause)
    return reply, {**conf, **accepted_options}


def _ask_for_ssh_host(check: GrainCheck, opts: dict, conf: dict, host: str, deadline: float) -> dict:
    if "inventory_token_file" not in conf:
        return check.ask_or_warn(check.ask_unless_outdated)
    inventory = send_for_ssh_host(opts, conf, host, deadline)
    conf["register"] = inventory is not None
    return check.ask_with_inventory(inventory, deadline) if inventory else check.ask_unless_outdated()


def _ask_for_minion(check: GrainCheck, opts: dict, conf: dict, minion_id: str, deadline: float) -> dict | None:
    """Return None if the request's grains are not checked. An orchestration has the master's, and no key."""
    if not conf["register"] and opts.get("__role") != "minion" and "saltversion" in (opts.get("grains") or {}):
        return None
    if not _is_from_minion(opts):
        return check.ask_or_warn() if opts.get("__cli") == "salt-run" else None
    inventory = Inventory(opts, conf, minion_id) if "inventory_token_file" in conf else None
    if not conf["register"]:
        return check.ask_or_send(inventory, deadline)
    if inventory:
        return check.ask_with_inventory(inventory, deadline)
    # Sending no inventories is a choice, but a master that used to send them may have lost the option by accident.
    return check.ask_or_send(None, deadline) if has_sent_inventories(opts) else None


def leave_mark(opts: dict, minion_id: str, cause: str) -> None:
    """Leave a mark for the engine, if an accepted minion asked for the kind of pillar that it keeps in memory."""
    try:
        if is_kept_by_minion(opts, minion_id):
            Marks(opts["cachedir"]).write(minion_id, cause)
    except Exception as error:  # The minion must still get the request's own error.
        log.error("Colonnade: minion %r will not be retried: %s", minion_id, describe_unexpected(error))


def is_kept_by_minion(opts: dict, minion_id: str) -> bool:
    is_for_task = any(env.startswith("task:") for env in str(opts.get("pillarenv")).split(","))
    return _is_from_minion(opts) and not is_for_task and not _is_ssh(opts) and may_register(opts, minion_id)


def _is_ssh(opts: dict) -> bool:
    return "_ssh_version" in opts and "__master_opts__" in opts


def _is_from_minion(opts: dict) -> bool:
    """A runner's grains are synthetic or come from a cache."""
    return opts.get("__cli") != "salt-run" and "saltversion" in (opts.get("grains") or {})


def may_register(opts, minion_id):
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

        stores = vars(_key_stores)
        if driver in stores and _is_accepted(stores[driver].fetch("keys", minion_id)):
            return True
        # An open store can lag behind, and would then miss a key that was just accepted.
        stores[driver] = salt.cache.Cache(opts, driver=driver)
        return _is_accepted(stores[driver].fetch("keys", minion_id))
    except Exception as error:
        vars(_key_stores).clear()
        log.warning("Colonnade: Salt's key store %s is unavailable: %s", driver, type(error).__name__)
        return True


def _is_accepted(key: dict | None) -> bool:
    return bool(key) and key.get("state") == "accepted"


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
