"""
Tests each step of a real minion's request. ``pillar.show_pillar`` doesn't, because runners send no inventory.

Nothing is registered or stored, and neither marks nor the breaker are touched. The merge is audited like any other.
"""

import contextlib
import dataclasses
import functools
import importlib.util
import itertools
import os
import sys
import time

from colonnade_salt.lib.bridge import ask, seal_of
from colonnade_salt.lib.config_files import list_names
from colonnade_salt.lib.errors import ColonnadeError, misconfigured
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.inventory import Inventory
from colonnade_salt.lib.keys import AcceptedKeys
from colonnade_salt.lib.options import MARKER, given_options, read_options
from colonnade_salt.lib.pillar import environments
from colonnade_salt.lib.pillar_reloads import check_pillar_reloads
from colonnade_salt.lib.redis_client import PASSWORD_REFUSED, import_redis
from colonnade_salt.lib.setup_checks import (
    MODULE_VERSION,
    Finding,
    Opts,
    check_inventory_token,
    check_setup,
    read_cached_grains,
)

# A new process must connect first, which a master's workers rarely have to.
_BUDGET_MS = 10_000
_STAND_IN_MINION = "colonnade-check"
# The bridge and the token work, but this minion gets no pillar. Its first inventory may change that.
_DEPENDS_ON_INVENTORY = ("bad_request", "forbidden", "unknown_minion")
_OF_ONE_MINION = (*_DEPENDS_ON_INVENTORY, "kms_refused", "too_large")
_NOT_ACCEPTED = "the hooks have not accepted its current pillar"
_REMEDIES = {
    "redis_unavailable": "Check Redis's address, the option tls.ca and the firewall.",
    "unauthorized": "The master's token has expired or was revoked. Write a new installer, and run it here.",
    "not_sealed": "Check the option bridge_key.",
}


@dataclasses.dataclass
class CheckResult:
    passed: list[str]
    findings: list[Finding]


def check_master(opts: Opts, minion: object) -> Opts:
    """Implement ``colonnade.check``."""
    result = check_request(opts, None if minion is None else str(minion))
    findings = [*result.findings, *check_setup(opts), *check_redis_copy(), *check_pillar_reloads(opts)]
    if "Redis" in result.passed:
        findings += _check_lookups(opts)
    if MARKER not in list_names(opts.get("ext_pillar")):
        findings.append(Finding("not_joined", "advice", "Minions get no pillars from Colonnade: ext_pillar omits it."))
    elif MARKER not in list_names(opts.get("engines")):
        findings.append(Finding("no_engine", "advice", "Minions are not refreshed: engines omits colonnade."))
    return {
        "version": MODULE_VERSION,
        "passed": result.passed,
        "findings": [dataclasses.asdict(finding) for finding in findings],
        "retcode": int(any(finding.level == "problem" for finding in findings)),
    }


def check_request(opts: Opts, minion: str | None = None) -> CheckResult:
    """Without ``minion``, this picks one. Raises ``misconfigured`` if its key isn't accepted."""
    import salt.loader

    result = CheckResult([], [])
    minion = _choose_minion(opts, minion)
    if MARKER not in salt.loader.pillars(opts, {}):
        message = "Salt can't load the external pillar, so it would skip it. Check module_dirs and the master's log."
        result.findings.append(Finding("module_not_loaded", "problem", message))
    try:
        conf = read_options(opts, (), given_options(opts))
        refusals = check_inventory_token(conf)
        result.findings += refusals
        if "inventory_token_file" in conf and not refusals:
            result.passed.append("pillar-api")
        _check_pillar(opts, conf, minion, result)
    except ColonnadeError as error:
        code = "master_token" if error.code == "unauthorized" else "request_failed"
        message = f"No minion gets a pillar: {error}: {error.detail.rstrip('.')}. {_REMEDIES.get(error.code, '')}"
        result.findings.append(
            Finding("redis_password" if error.detail == PASSWORD_REFUSED else code, "problem", message.strip())
        )
    return result


def find_hook_waits(opts: Opts) -> list[Finding]:
    """Name the minions that would not get their current pillars from Colonnade until hooks accept them."""
    from colonnade_salt.lib.export.wording import some_of

    conf = {**read_options(opts, (), given_options(opts)), "require_accepted": True}
    waiting = []
    for minion in _list_accepted(opts):
        try:
            _send_probe(conf, minion, environments(opts.get("pillarenv"), conf["pillarenv"]))
        except ColonnadeError as error:
            if _NOT_ACCEPTED in error.detail:
                waiting.append(minion)
            elif error.code not in _OF_ONE_MINION:
                return [Finding("request_failed", "problem", f"{minion} gets no pillar: {error}: {error.detail}")]
    return [Finding("awaits_hooks", "warning", f"{some_of(waiting)}: {_NOT_ACCEPTED}")] if waiting else []


def check_redis_copy() -> list[Finding]:
    roots = sys.modules["colonnade_salt"].__path__
    if any(os.path.isfile(f"{root}/vendor/redis/__init__.py") for root in roots):
        return []
    risk = "The module has no copy of the redis package, so an upgrade of Salt can make every pillar fail"
    return [Finding("no_redis_copy", "warning", f"{risk}. Run the installer, which adds one.")]


def _check_lookups(opts: Opts) -> list[Finding]:
    # Single files lack the code that reads a tree.
    if importlib.util.find_spec("colonnade_salt.lib.move_secrets") is None:
        return []
    try:
        from colonnade_salt.lib.move_secrets.unknown_names import check_names

        conf = read_options(opts, (), given_options(opts))
        return list(check_names(opts, functools.partial(_try_lookups, conf)))
    except Exception as error:
        reason = error.detail if isinstance(error, ColonnadeError) else describe_unexpected(error)
        return [Finding("undetermined", "advice", f"Could not check the pillar tree's lookups: {reason}.")]


def _try_lookups(conf: Opts, minion: str, names: list[str], env: str) -> ColonnadeError | None:
    try:
        _send_probe({**conf, "probe_secrets": names, "saltenv": env}, minion, conf["pillarenv"])
    except ColonnadeError as error:
        if error.code not in (*_DEPENDS_ON_INVENTORY, "unknown_secret"):
            raise
        return error
    return None


def _send_probe(conf: Opts, minion: str, pillarenv: str) -> None:
    request = {**conf, "budget_ms": _BUDGET_MS, "register": False, "event": "master_compare_pillar_data"}
    ask(import_redis(), request, minion, pillarenv, time.monotonic() + _BUDGET_MS / 1000)


def _list_accepted(opts: Opts) -> list[str]:
    accepted: list[str] = []
    with contextlib.suppress(ColonnadeError):
        accepted = AcceptedKeys(opts).ids
    return accepted


def _choose_minion(opts: Opts, requested: str | None) -> str:
    accepted = _list_accepted(opts)
    if requested is None:
        seen = (minion for minion in accepted if read_cached_grains(opts, minion))
        return next(itertools.chain(seen, accepted), _STAND_IN_MINION)
    if requested not in accepted:
        raise misconfigured(f"{requested!r} is not an accepted minion: salt-key lists them")
    return requested


def _check_pillar(opts: Opts, conf: Opts, minion: str, result: CheckResult) -> None:
    bridge = ["Redis", "sealed bridge" if seal_of(conf) else "plain bridge"]
    is_new = minion == _STAND_IN_MINION or _awaits_first_inventory(opts, conf, minion)
    try:
        _send_probe(conf, minion, environments(opts.get("pillarenv"), conf["pillarenv"]))
    except ColonnadeError as error:
        if error.code not in _OF_ONE_MINION:
            raise
        result.passed += bridge
        reason = f"{error}: {error.detail}"
        if is_new and error.code in _DEPENDS_ON_INVENTORY:
            message = f"{minion} gets no pillar yet, which may change once its grains are sent: {reason}"
            result.findings.append(Finding("minion_untested", "warning", message))
        else:
            result.findings.append(Finding("minion_refused", "problem", f"{minion} gets no pillar: {reason}"))
    else:
        result.passed += [*bridge, "a new minion's pillar" if minion == _STAND_IN_MINION else f"{minion}'s pillar"]


def _awaits_first_inventory(opts: Opts, conf: Opts, minion: str) -> bool:
    if "inventory_token_file" not in conf:
        return False
    minion_opts = {"cachedir": opts["cachedir"], "grains": read_cached_grains(opts, minion)}
    return Inventory(minion_opts, conf, minion, "colonnade-inventories").note.read() is None
