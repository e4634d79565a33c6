"""Tells Colonnade what only this host of the master knows: its faults, failed requests, accepted keys and setup."""

import collections
import contextlib
import json
import logging
import os
import re
import socket
import time
from collections.abc import Iterable
from typing import Any

from colonnade_salt.lib.bridge import MAX_REQUEST_BYTES, seal_of, send_request
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.inventory import STANDARD_GRAINS
from colonnade_salt.lib.keys import AcceptedKeys, ensure_key_folder_id
from colonnade_salt.lib.marks import Mark, Marks
from colonnade_salt.lib.options import given_options, is_text, master_token, read_options, read_secret
from colonnade_salt.lib.redis_client import import_redis
from colonnade_salt.lib.setup_checks import MODULE_VERSION, Finding, check_inventory_token, check_setup

log = logging.getLogger(__name__)

Fields = dict[str, Any]

# A page holds about 200 keys.
KEY_PAGES = 10
WAIT_S = 10
SETUP_EVERY_S = 600
TOKEN_CHECK_EVERY_S = 86_400
# A minion that is up is retried at least once an hour, so an older mark says nothing about today's faults.
RECENT_MS = 3_900_000
# Leaves room for the seal, the time, and a page's upper bound.
_SPARE_BYTES = 800
_MAX_ID_BYTES = 255
_MAX_SENTINELS = 16
_LEVELS = ("problem", "warning", "advice")
_API_UNAVAILABLE = "inventory_unavailable"
_UNSENDABLE = re.compile(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff]")
_CONNECTION_OPTIONS = (
    *("master", "host", "port", "unix_socket", "username", "password", "password_file"),
    *("tls", "sentinel", "bridge_key", "max_queue"),
)


class Reporter:
    """Sends one host's reports. Lists that are too long for one report continue in the next."""

    def __init__(self, opts: Fields) -> None:
        self._opts = opts
        self._failures_after = ""
        self._keys_after = ""
        self._behind_after: str | None = None
        self._setup_due_at = self._token_due_at = float("-inf")
        self._valid_token: str | None = None

    def send(self) -> list[str]:
        """Send a report, and return the minions whose refresh was lost. Raises ``ColonnadeError``."""
        channel = _Channel(self._opts)
        summary: Fields = {"behind_after": self._behind_after} if self._behind_after else {}
        keys = None
        try:
            read_options(self._opts, (), given_options(self._opts))
        except ColonnadeError as error:
            summary["config_fault"] = _as_line(error.detail)
        try:
            keys = AcceptedKeys(self._opts)
        except ColonnadeError as error:
            summary["keys_fault"] = _as_line(error.detail)
        reply = self._send_summary(channel, summary)
        self._behind_after = reply.get("behind_after")
        if keys is not None:
            self._send_keys(channel, keys)
        if time.monotonic() >= self._setup_due_at:
            self._send_setup(channel, has_valid_options="config_fault" not in summary)
        return [minion for minion in reply.get("behind", ()) if isinstance(minion, str)]

    def _send_setup(self, channel: "_Channel", *, has_valid_options: bool) -> None:
        """A failure is only logged, so that the lost refreshes from the summary are still repaired."""
        self._setup_due_at = time.monotonic() + SETUP_EVERY_S
        options = given_options(self._opts) if has_valid_options else {}
        setup = _build_setup(options, [*check_setup(self._opts), *self._check_token(options)])
        setup["redis"] = channel.describe_redis()
        while setup["findings"] and channel.room_beside(setup) < 0:
            setup["findings"].pop()
        try:
            channel.ask({"setup": setup})
        except ColonnadeError as error:
            log.warning("Colonnade: cannot report this host's setup, and will try again: %s", error.detail)
            return
        if any(finding["level"] == "problem" or finding["code"] == _API_UNAVAILABLE for finding in setup["findings"]):
            # Check again with the next report, so that the alert ends soon after the fix.
            self._setup_due_at = float("-inf")

    def _check_token(self, options: Fields) -> list[Finding]:
        """Check a valid inventory token only once a day, because pillar-api audits each check as a denial."""
        token = None
        with contextlib.suppress(ColonnadeError):
            token = read_secret(options, "inventory_token")
        if token and token == self._valid_token and time.monotonic() < self._token_due_at:
            return []
        findings = check_inventory_token(options)
        self._valid_token = None if findings else token
        self._token_due_at = time.monotonic() + TOKEN_CHECK_EVERY_S
        # An outage or a rate limit doesn't mean that this host's setup is broken.
        return [
            Finding(finding.code, "warning", finding.message) if finding.code == _API_UNAVAILABLE else finding
            for finding in findings
        ]

    def _send_summary(self, channel: "_Channel", summary: Fields) -> Fields:
        marks, now_ms = self._read_marks(), int(time.time() * 1000)
        # A mark from the future has no known age, and would override every later success.
        marks = [mark for mark in marks if mark.at_ms <= now_ms]
        # A mark stays until its minion is retried, but says nothing about a token that was written later.
        token_ms = self._read_token_time_ms()
        current = (mark for mark in marks if not (mark.cause == "inventory_token" and mark.at_ms < token_ms <= now_ms))
        causes = collections.Counter(mark.cause for mark in current if now_ms - mark.at_ms < RECENT_MS)
        summary["causes"] = [{"cause": cause, "count": count} for cause, count in causes.most_common(32)]
        rest = [mark for mark in marks if mark.minion > self._failures_after] or marks
        entries = ({"id": mark.minion, "cause": mark.cause, "age_ms": now_ms - mark.at_ms} for mark in rest)
        failures, last = _fill(entries, channel.room_beside(summary))
        reply = channel.ask({"summary": {**summary, "failures": failures}})
        self._failures_after = last
        return reply

    def _read_token_time_ms(self) -> int:
        with contextlib.suppress(KeyError, OSError, TypeError, ValueError):
            return int(os.path.getmtime(given_options(self._opts)["inventory_token_file"]) * 1000)
        return 0

    def _read_marks(self) -> list[Mark]:
        try:
            return [mark for mark in Marks(self._opts["cachedir"]).read_all() if _is_sendable(mark.minion)]
        except OSError as error:
            log.error("Colonnade: cannot report the failed requests: %s", describe_unexpected(error))
            return []

    def _send_keys(self, channel: "_Channel", keys: AcceptedKeys) -> None:
        for _ in range(KEY_PAGES):
            page: Fields = {"after": self._keys_after} if self._keys_after else {}
            rest = (minion for minion in keys.ids if minion > self._keys_after and _is_sendable(minion))
            page["accepted"], last = _fill(map(keys.describe, rest), channel.room_beside(page))
            reply = channel.ask({"keys": {**page, "up_to": last} if last else page})
            self._keys_after = reply.get("keys_up_to", last)
            if not self._keys_after:
                return


class _Channel:
    """Needs only the options for reaching Redis, so that a fault in any other one can be reported."""

    def __init__(self, opts: Fields) -> None:
        given = given_options(opts)
        needed = {name: given[name] for name in _CONNECTION_OPTIONS if name in given}
        self._conf = read_options({}, (), {**needed, "token": "unused", "budget_ms": WAIT_S * 1000})
        self._redis, self._seal = import_redis(), seal_of(self._conf)
        self._head: Fields = {"v": 1, "event": "master_status", "master": given["master"], "host": _host_name(opts)}
        try:
            self._head["token"] = master_token(given)
        except ColonnadeError as error:
            log.error("Colonnade: reporting without a token: %s", error.detail)
            self._head["lacks"] = "identity" if "identity_file" in given else "token"

    def describe_redis(self) -> Fields:
        conf = self._conf
        if conf.get("sentinel"):
            return {"sentinels": [_as_line(host) for host in conf["sentinel"]["hosts"][:_MAX_SENTINELS]]}
        return {"address": _as_line(conf.get("unix_socket") or f"{conf['host']}:{conf['port']}")}

    def room_beside(self, fields: Fields) -> int:
        return int(MAX_REQUEST_BYTES - _SPARE_BYTES - len(_encode({**self._head, **fields})))

    def ask(self, content: Fields) -> Fields:
        data = _encode({**self._head, **content, "sent_at_ms": int(time.time() * 1000)})
        if self._seal is not None:
            data = self._seal.seal_request(data)
        reply: Fields = send_request(self._redis, self._conf, self._seal, data, time.monotonic() + WAIT_S)[0]
        return reply


def _build_setup(options: Fields, findings: list[Finding]) -> Fields:
    findings = sorted(findings, key=lambda finding: _LEVELS.index(finding.level))
    entries = [{**vars(finding), "message": _as_line(finding.message)} for finding in findings]
    setup: Fields = {"module_version": MODULE_VERSION, "findings": entries}
    if "inventory_token_file" in options:
        grains = set(options.get("inventory_grains", ())).difference(STANDARD_GRAINS)
        setup["inventory_grains"] = sorted(map(_as_line, grains))
    return setup


def _host_name(opts: Fields) -> str:
    """Hosts can share a configuration, and masters can share a host, so neither name is unique by itself."""
    host, own = socket.gethostname(), str(opts.get("id") or "").removesuffix("_master")
    name = (own or host) if own.split(".")[0] in ("", host.split(".")[0]) else f"{own}@{host}"
    if is_text(chosen_name := given_options(opts).get("report_name")):
        try:
            # Under one name, a key that only some of the hosts have would count as gone.
            name = f"{chosen_name}@{ensure_key_folder_id(opts)}"
        except OSError as error:
            log.warning("Colonnade: ignoring the option report_name: %s", describe_unexpected(error))
    return re.sub(r"[^A-Za-z0-9_.@-]", "_", name)[-128:]


def _fill(entries: Iterable[Fields], room: int) -> tuple[list[Fields], str]:
    """Return the entries that fit in ``room`` bytes, and the last one's ID, which is empty if none was left over."""
    page: list[Fields] = []
    for entry in entries:
        room -= len(_encode(entry)) + 1
        if room < 0 and page:
            return page, page[-1]["id"]
        page.append(entry)
    return page, ""


def _encode(fields: Fields) -> bytes:
    return json.dumps(fields, separators=(",", ":"), ensure_ascii=False).encode()


def _is_sendable(minion: str) -> bool:
    """Colonnade cannot have a minion with any other ID."""
    return not _UNSENDABLE.search(minion) and 0 < len(minion.encode()) <= _MAX_ID_BYTES


def _as_line(text: str) -> str:
    return _UNSENDABLE.sub(" ", text)[:500]
