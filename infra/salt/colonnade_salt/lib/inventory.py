"""Builds a minion's inventory from its grains, for use by membership rules."""

import contextlib
import hashlib
import ipaddress
import json
import logging
import os
import pathlib
import re
import time

from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.connection import in_time
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.migrations import parse_inventory_note
from colonnade_salt.lib.options import read_secret

log = logging.getLogger(__name__)

# Other grains may contain secrets, so they are sent only if inventory_grains lists them.
STANDARD_GRAINS = ("os", "os_family", "osrelease", "osmajorrelease", "oscodename", "osfinger", "osarch")
STANDARD_GRAINS += ("kernel", "virtual", "domain", "roles")
MAX_ITEMS = 64
# Resend unchanged inventories this often, for hooks.
RESEND_AFTER_S = 86_400
# pillar-api answers 409 if a protection holds the inventory.
FAULTS_OF_ONE_MINION = (400, 409, 413, 422)
_NOTES_FOLDER = "colonnade-inventories"
# The note of a salt-ssh host whose inventory Colonnade did not replace.
_KEPT = "kept"
_KEPT_WARNING = (
    "Colonnade: the inventory of the salt-ssh host %r is missing or out of date, so rules don't see its grains. To "
    "send them, which may change the pillar, save the output of salt-ssh %r grains.items --static --out=json, and run "
    "salt-run colonnade.inventory hosts=FILE"
)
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
    # A subscript would make Salt 3008 copy every grain.
    chosen = {name: grains.get(name) for name in sent_grains(options) if name in grains}
    return {
        **lines(hostname="fqdn"),
        "os": lines(name="os", version="osrelease", service_pack="osservicepack", string="osfinger"),
        "ips": ips[:MAX_ITEMS],
        "agent_type": "salt",
        "roles": [role for role in roles if _LINE.match(role) and "," not in role][:MAX_ITEMS],
        "properties": {"grains": json.loads(json.dumps(chosen, default=str))},
        # Without this list, a rule could not tell a grain that the minion lacks from one that is never sent.
        "absent_grains": [name for name in options.get("inventory_grains", ()) if name not in grains],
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


def send_inventory(options, minion, facts, only_new=False):
    """Send one inventory and return pillar-api's digest of it. Raises ``ApiError`` or ``misconfigured``."""
    body = {"master": options["master"], "minion_id": minion, **facts}
    query = {"only_new": "true"} if only_new else None
    token, headers = read_secret(options, "inventory_token"), {"Prefer": "keep-properties"}
    stored = call_api(options, token, "POST", "/inventories", body, query=query, headers=headers)
    return stored.get("digest") if isinstance(stored, dict) else None


def send_for_ssh_host(opts: dict, options: dict, host: str, deadline: float) -> "Inventory | None":
    """
    Send a new host's inventory. That of a host that Colonnade already knows is neither added nor replaced.

    Returns None if Colonnade lacks the host's grains. It must not be registered then, or it would be kept without them.
    """
    # salt-ssh often runs as root, and must not create a folder that the master's own user needs.
    inventory = Inventory(opts, options, host, "colonnade-ssh-inventories")
    noted = inventory.note.read()
    if noted not in (None, _KEPT):
        return inventory
    try:
        inventory.send(deadline, only_new=True)
    except (ApiError, ColonnadeError) as error:
        if error.code == "already_exists":
            inventory.note.write(_KEPT)
            log.warning(_KEPT_WARNING, host, host)
        elif noted == _KEPT:
            log.warning("Colonnade: minion %r: %s", host, _why_not_stored(error))
        else:
            raise ColonnadeError("unavailable", _why_not_stored(error)) from None
        return None
    return inventory


class Inventory:
    """The facts of one request. ``digest`` is pillar-api's digest of them, or empty if that isn't known."""

    def __init__(self, opts: dict, options: dict, minion: str, folder: str = _NOTES_FOLDER) -> None:
        self.note = _Note(opts["cachedir"], folder, options["master"], minion)
        self.digest = ""
        self._options, self._minion = options, minion
        self._facts = facts_of(opts.get("grains") or {}, options)

    def send_if_changed(self, deadline: float) -> None:
        noted = self.note.read() or ""
        sent, digest = parse_inventory_note(noted)
        if sent == _digest(self._facts):
            self.digest = digest
            if not self.note.is_recent() and (failure := self.try_send(deadline)):
                log.warning("Colonnade: minion %r: %s", self._minion, failure.detail)
                # Wait another day, so that an outage doesn't slow down every request.
                self.note.write(noted)
            return
        if noted:
            # Forget the old digest now, because Colonnade may store the inventory even if its response is lost.
            self.note.write("")
        if failure := self.try_send(deadline):
            raise failure

    def try_send(self, deadline: float) -> ColonnadeError | None:
        """Send the facts, and return the error if they were not stored."""
        try:
            self.send(deadline)
        except (ApiError, ColonnadeError) as error:
            return ColonnadeError("unavailable", _why_not_stored(error), _cause_of(error))
        return None

    def send(self, deadline: float, **how: bool) -> None:
        # Leave half of the budget for the pillar.
        halfway = (time.monotonic() + deadline) / 2
        self.digest = in_time(lambda: send_inventory(self._options, self._minion, self._facts, **how), halfway) or ""
        self.note.write(f"{_digest(self._facts)} {self.digest}".rstrip())


def _cause_of(error: ApiError | ColonnadeError) -> str:
    if isinstance(error, ColonnadeError):
        return "inventory_token" if error.code == "misconfigured" else "inventory_unavailable"
    if error.status in (401, 403):
        return "inventory_token"
    # The request of an unregistered master must still reach Redis, because that is where health notices it.
    is_minions_fault = error.status in FAULTS_OF_ONE_MINION and error.code != "unknown_master"
    return "inventory_refused" if is_minions_fault else "inventory_unavailable"


def _why_not_stored(error):
    return f"the inventory was not stored: {error.with_detail() if isinstance(error, ApiError) else error.detail}"


class _Note:
    """A file in Salt's cache about what was last sent for a minion, such as both digests. It is safe to lose."""

    def __init__(self, cachedir: str, folder: str, master: str, minion: str) -> None:
        # Every compile reads a note, and pathlib and text mode take longer than the read itself.
        self._file = os.path.join(cachedir, folder, _digest([master, minion]))

    def read(self) -> str | None:
        with contextlib.suppress(OSError, ValueError), open(self._file, "rb", buffering=0) as file:
            return file.read().decode()
        return None

    def is_recent(self) -> bool:
        with contextlib.suppress(OSError):
            return time.time() - os.stat(self._file).st_mtime < RESEND_AFTER_S
        return False

    def write(self, text: str) -> None:
        file = pathlib.Path(self._file)
        with contextlib.suppress(OSError):
            file.parent.mkdir(mode=0o700, exist_ok=True)
            file.write_text(text)


def has_sent_inventories(opts: dict) -> bool:
    return bool(opts.get("cachedir")) and os.path.isdir(os.path.join(opts["cachedir"], _NOTES_FOLDER))


def _digest(value):
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()
