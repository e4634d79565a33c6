"""Builds a minion's inventory from its grains, for use by membership rules."""

import contextlib
import hashlib
import ipaddress
import json
import logging
import pathlib
import re
import time

from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.connection import in_time
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.options import read_secret

log = logging.getLogger(__name__)

# Other grains may contain secrets, so they are sent only if inventory_grains lists them.
STANDARD_GRAINS = ("os", "os_family", "osrelease", "osmajorrelease", "oscodename", "osfinger", "osarch")
STANDARD_GRAINS += ("kernel", "virtual", "domain", "roles")
MAX_ITEMS = 64
# Resend unchanged inventories this often, so that one deleted in Colonnade comes back.
RESEND_AFTER_S = 86_400
_LINE = re.compile(r"[^\x00-\x1f\x7f-\x9f\u2028\u2029]{1,256}\Z")


def sent_grains(options):
    """Return the names of the grains that are sent in ``properties.grains``."""
    return (*STANDARD_GRAINS, *options.get("inventory_grains", ()))


def facts_of(grains, options):
    """Return the inventory's fields, omitting any value that a field can't hold."""

    def lines(**fields):
        texts = {field: str(grains.get(grain) or "") for field, grain in fields.items()}
        return {field: text for field, text in texts.items() if _LINE.match(text)}

    roles = [str(role) for role in as_list(grains.get("roles"))]
    ips = [ip for ip in as_list(grains.get("ipv4")) + as_list(grains.get("ipv6")) if _is_reachable(ip)]
    chosen = {name: grains[name] for name in sent_grains(options) if name in grains}
    return {
        **lines(hostname="fqdn"),
        "os": lines(name="os", version="osrelease", service_pack="osservicepack", string="osfinger"),
        "ips": ips[:MAX_ITEMS],
        "agent_type": "salt",
        "roles": [role for role in roles if _LINE.match(role) and "," not in role][:MAX_ITEMS],
        "properties": {"grains": json.loads(json.dumps(chosen, default=str))},
    }


def as_list(value):
    """Normalize a grain, which may be a list, a single value or None, to a list."""
    return list(value) if isinstance(value, (list, tuple)) else [] if value is None else [value]


def _is_reachable(text):
    try:
        address = ipaddress.ip_address(str(text))
    except ValueError:
        return False
    return not (address.is_loopback or address.is_link_local or "%" in text)


def send_inventory(options, minion, facts):
    """Send one minion's inventory. Raises ``ApiError`` or ``misconfigured``."""
    body = {"master": options["master"], "minion_id": minion, **facts}
    call_api(options, read_secret(options, "inventory_token"), "POST", "/inventories", body)


def send_if_changed(opts, options, minion, deadline):
    """
    Send the inventory of a minion that is requesting its pillar, unless Colonnade already has it.

    Raises ``unavailable`` if a changed inventory can't be sent, because the minion would get the wrong collections.
    """
    grains = opts.get("grains") or {}
    # A runner's grains are synthetic or come from a cache.
    if opts.get("__cli") == "salt-run" or "saltversion" not in grains:
        return
    facts = facts_of(grains, options)
    note = pathlib.Path(opts["cachedir"], "colonnade-inventories", _digest([options["master"], minion]))
    is_known = False
    with contextlib.suppress(OSError, ValueError):
        is_known = note.read_text() == _digest(facts)
        if is_known and time.time() - note.stat().st_mtime < RESEND_AFTER_S:
            return
        if not is_known:
            # Forget the old digest now, because Colonnade may store the inventory even if its response is lost.
            note.unlink()
    try:
        # Leave half of the budget for the pillar.
        in_time(lambda: send_inventory(options, minion, facts), (time.monotonic() + deadline) / 2)
    except (ApiError, ColonnadeError) as error:
        why = f"the inventory was not stored: {error.with_detail() if isinstance(error, ApiError) else error.detail}"
        if not is_known:
            raise ColonnadeError("unavailable", why) from None
        log.warning("Colonnade: minion %r: %s", minion, why)
    with contextlib.suppress(OSError):
        note.parent.mkdir(mode=0o700, exist_ok=True)
        note.write_text(_digest(facts))


def _digest(value):
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()
