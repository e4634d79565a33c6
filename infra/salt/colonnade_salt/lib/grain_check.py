"""
Keeps a host from silently getting the pillar for other grains, or for none.

Pillars follow the stored inventory. If we can't make sure that it has a request's grains, they go along with the
request, and the merger refuses it if they would give other values.
"""

import json
import logging
from collections.abc import Callable
from typing import Any

from colonnade_salt.lib.bridge import STALE_INVENTORY
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.inventory import Inventory, facts_of, sent_grains

log = logging.getLogger(__name__)

Fields = dict[str, Any]

# Leaves room in a request for the token and the seal.
MAX_GRAINS_BYTES = 10_000
# The failed inventory says more than these errors do. A master that was never registered gets no reply at all.
_EXPLAINED_BY_INVENTORY = frozenset([STALE_INVENTORY, "unavailable", "unknown_minion", "unknown_master", "timeout"])


class GrainCheck:
    """
    Asks for one pillar. The keyword arguments of ``request`` override options.

    Afterward, ``unsent_cause`` says why the inventory is still out of date, if the pillar was served anyway.
    """

    def __init__(self, request: Callable[..., Fields], conf: Fields, minion: str, grains: Fields) -> None:
        self._request, self._conf, self._minion, self._grains = request, conf, minion, grains
        self.unsent_cause: str | None = None

    def ask_with_inventory(self, inventory: Inventory, deadline: float) -> Fields:
        """Send the inventory if it has changed, and once more if Colonnade has another or none."""
        try:
            inventory.send_if_changed(deadline)
        except ColonnadeError as error:
            if error.cause == "inventory_refused":
                raise
            return self._ask_despite(error, has_changed=True)
        if reply := self._ask_with_digest(inventory.digest):
            return reply
        failure = inventory.try_send(deadline)
        if failure is None and (reply := self._ask_with_digest(inventory.digest)):
            return reply
        detail = failure.detail if failure else "another sender keeps replacing the inventory"
        cause = failure.cause if failure and failure.cause != "inventory_unavailable" else STALE_INVENTORY
        return self._ask_despite(ColonnadeError("unavailable", detail, cause), has_changed=False)

    def ask_or_send(self, inventory: Inventory | None, deadline: float) -> Fields:
        """If the grains give another pillar, send them and register the host. Without an inventory, fail instead."""
        try:
            return self._request_comparison(is_sender=False) or self._request()
        except ColonnadeError as error:
            if error.code != STALE_INVENTORY:
                raise
            if inventory is None:
                raise ColonnadeError("unavailable", error.detail, "inventory_token") from None
        if failure := inventory.try_send(deadline):
            raise failure
        return self._request(register=True)

    def ask_unless_outdated(self) -> Fields:
        """Fail if the host has an inventory that gives another pillar than its grains. It may well have none."""
        try:
            return self._request_comparison(is_sender=False, only_stored=True) or self._request()
        except ColonnadeError as error:
            if error.code != STALE_INVENTORY:
                raise
        step = "" if "inventory_token_file" in self._conf else "set inventory_token_file, and "
        advice = f"{step}send them with salt-run colonnade.inventory hosts=FILE"
        raise ColonnadeError("unavailable", f"its grains give another pillar than its stored inventory: {advice}")

    def ask_or_warn(self, ask_anyway: Callable[[], Fields] | None = None) -> Fields:
        """Get the pillar for the stored inventory, and log a warning if the grains would give another."""
        try:
            return self._request_comparison(is_sender=False) or self._request()
        except ColonnadeError as error:
            if error.code != STALE_INVENTORY:
                raise
        reply = (ask_anyway or self._request)()
        log.warning(
            "Colonnade: the pillar of %r follows its stored inventory, but these grains would give other values. To "
            "update the inventory, %s. To try other grains, use colonnade render",
            self._minion,
            "run salt-run colonnade.inventory" if "inventory_token_file" in self._conf else "set inventory_token_file",
        )
        return reply

    def _ask_with_digest(self, digest: str) -> Fields | None:
        if not digest:
            return self._request()
        try:
            return self._request(inventory_digest=digest)
        except ColonnadeError as error:
            if error.code != STALE_INVENTORY:
                raise
        return None

    def _ask_despite(self, failure: ColonnadeError, has_changed: bool) -> Fields:
        """A new minion stays unregistered, because its hooks and rules need the inventory."""
        try:
            reply = self._request_comparison(is_sender=True, register=False)
        except ColonnadeError as error:
            raise failure if error.code in _EXPLAINED_BY_INVENTORY else error from None
        if reply is None and has_changed:
            raise failure
        log.warning("Colonnade: minion %r gets the pillar for its stored inventory: %s", self._minion, failure.detail)
        self.unsent_cause = failure.cause
        return reply or self._request()

    def _request_comparison(self, is_sender: bool, only_stored: bool = False, **options: object) -> Fields | None:
        """Return None if the grains cannot be compared."""
        fields = describe_grains(self._grains, self._conf, is_sender)
        if only_stored:
            fields["only_stored"] = True
        while len(json.dumps(grains := json.dumps(fields, separators=(",", ":")))) > MAX_GRAINS_BYTES:
            # A sender's facts replace the stored ones, so the merger would take a missing grain for a removed one.
            dropped = None if is_sender else _drop_largest_grain(fields)
            subject = "the grains" if dropped is None else f"the grain {dropped}"
            log.warning("Colonnade: minion %r: too large to compare with its inventory: %s", self._minion, subject)
            if dropped is None:
                return None
        return self._request(grains=grains, **options)


def _drop_largest_grain(fields: Fields) -> str | None:
    """Make the description say nothing about one grain, and return its name."""
    grains: Fields = fields["facts"]["properties"]["grains"]
    name = max(grains, key=lambda name: len(json.dumps(grains[name])), default=None)
    if name is not None:
        del grains[name]
        fields["names"] = [other for other in fields["names"] if other != name]
    if name == "roles":
        fields["facts"].pop("roles", None)
    return name


def describe_grains(grains: Fields, conf: Fields, is_sender: bool) -> Fields:
    """Return the content of a request's ``grains``."""
    facts, names = facts_of(grains, conf), sent_grains(conf)
    if "saltversion" not in grains:
        # Without cached grains, a runner has only those on its command line, and a made-up host name.
        names = [name for name in names if name in grains]
        facts = {field: value for field, value in facts.items() if value and field not in ("hostname", "os")}
    return {"facts": facts, "names": names, "is_sender": is_sender}
