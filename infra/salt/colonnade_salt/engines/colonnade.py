"""
Engine that refreshes the pillar of each minion whose data has changed in Colonnade.

It reads this master's refresh stream on the Redis bridge, using the external pillar's connection options, and publishes
``saltutil.refresh_pillar`` to the listed minions in batches, pausing between them. Its position in the stream is saved
in the master's cachedir only after publishing, so every entry is handled at least once; an extra refresh is harmless.
The engine never changes the stream, so each master in a failover group reads it independently.

It also retries minions that missed a pillar, and reports to Colonnade. Each job has its own thread, because waiting for
minions that are offline must not delay a refresh, and a long refresh must not delay a report.
"""

import hashlib
import json
import logging
import os
import pathlib
import random
import re
import runpy
import threading
import time
from collections.abc import Callable

runpy.run_path(str(pathlib.Path(__file__).parents[1] / "pillar" / "colonnade.py"))["load_library"]()

from colonnade_salt.lib.connection import connected
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.marks import HELD, Marks
from colonnade_salt.lib.options import given_options, read_options
from colonnade_salt.lib.probe import probe_bridge
from colonnade_salt.lib.redis_client import import_redis, pool_for, translate
from colonnade_salt.lib.report import Reporter
from colonnade_salt.lib.retries import Retries

log = logging.getLogger(__name__)

FUNCTION = "saltutil.refresh_pillar"
ALIVE_KEY = "colonnade:bridge:alive"
ENTRIES = 100
FIRST_PAUSE_S, LAST_PAUSE_S = 1, 30
RETRY_EVERY_S = 5
REPORT_EVERY_S = 60
JOB_LIMIT_S = 90
_ID = re.compile(r"(\d{1,20})-(\d{1,20})\Z")


def start(batch=100, splay_ms=2000, max_age_s=3600):
    """
    Run until the master stops. Salt calls this in a separate process, and restarts it if it exits.

    ``batch`` is the number of minions per job, and ``splay_ms`` is the longest random pause between jobs. Entries older
    than ``max_age_s`` are dropped.
    """
    limits = {"batch": (batch, 1, 10_000), "splay_ms": (splay_ms, 0, 3_600_000), "max_age_s": (max_age_s, 1, 864_000)}
    for name, (value, low, high) in limits.items():
        if type(value) is not int or not low <= value <= high:
            # Sleep instead of exiting, or Salt would restart the engine in a tight loop.
            log.critical("Colonnade: the refresh engine stopped: option %s must be from %d to %d", name, low, high)
            while True:
                time.sleep(3600)
    _start_threads(batch, splay_ms / 1000)
    _repeat("refresh pillars", lambda: turn(batch, splay_ms / 1000, max_age_s), 0)


def _start_threads(batch: int, splay_s: float) -> None:
    # Salt's __opts__ can be a proxy that works only in the thread that Salt started.
    opts = __opts__.value() if hasattr(__opts__, "value") else __opts__
    retries = Retries(opts, lambda minions, function: _run_job(opts, minions, function), batch, splay_s)
    reporter = Reporter(opts)
    for job in (
        ("retry pillars", lambda: _retry(opts, retries), RETRY_EVERY_S),
        ("send its report", lambda: retries.add_behind(reporter.send()), REPORT_EVERY_S),
    ):
        threading.Thread(target=_repeat, args=job, daemon=True).start()


def _repeat(what: str, work: Callable[[], None], every_s: float) -> None:
    pause = FIRST_PAUSE_S
    while True:
        try:
            work()
            pause = FIRST_PAUSE_S
            time.sleep(every_s)
        except Exception as error:
            log.error("Colonnade: the engine cannot %s, and will try again: %s", what, _describe(error))
            time.sleep(max(pause, every_s))
            pause = min(2 * pause, LAST_PAUSE_S)


def turn(batch, splay_s, max_age_s):
    """Process the new entries in the stream, waiting briefly if there are none. Errors are left to the caller."""
    conf = read_options(__opts__, (), given_options(__opts__))
    redis = import_redis()
    client = redis.Redis(connection_pool=pool_for(redis, conf))
    cursor = _Cursor(conf)
    try:
        entries, now_ms = _read(client, conf, cursor)
    except Exception as error:
        raise translate(redis, error) from None
    if entries:
        _refresh(_minions_of(entries, now_ms - max_age_s * 1000), batch, splay_s)
        cursor.move(entries[-1][0])


def _retry(opts: dict, retries: Retries) -> None:
    """Retry only while a merger is alive, because every probe would fail without one."""
    conf = read_options(opts, (), given_options(opts))
    redis = import_redis()
    try:
        with connected(redis, conf, time.monotonic() + conf["budget_ms"] / 1000) as call:
            is_alive = call("EXISTS", ALIVE_KEY) == b"1"
    except Exception as error:
        raise translate(redis, error) from None
    if is_alive:
        retries.turn()


def _describe(error):
    """Describe an error for the log. Only our own messages are known to contain no secrets."""
    detail = getattr(error, "detail", None)
    return f"{error}: {detail}" if detail is not None else describe_unexpected(error)


# --- The stream --------------------------------------------------------------------------------------------------


def _read(client, conf, cursor):
    """Return the new entries as (id, fields) pairs, and the time on the Redis server, which determines their age."""
    key = f"colonnade:bridge:refresh:{conf['master']}"
    last = client.execute_command("XREVRANGE", key, "+", "-", "COUNT", 1)
    if last and _order(_text(last[0][0])) < _order(cursor.last):
        # Redis restarted with its clock set back, so everything in the stream is new despite the lower ids.
        cursor.move("0-0")
    answer = client.execute_command("XREAD", "COUNT", ENTRIES, "BLOCK", conf["budget_ms"], "STREAMS", key, cursor.last)
    if not answer:
        if not client.execute_command("EXISTS", ALIVE_KEY):
            # No merger uses this server. After a failover, a new connection leads to the one that they do use.
            client.connection_pool.disconnect()
        return [], 0
    seconds, micros = client.execute_command("TIME")
    entries = [(_text(entry), fields) for entry, fields in answer[0][1]]
    return entries, int(seconds) * 1000 + int(micros) // 1000


def _minions_of(entries, oldest_ms):
    """Return the distinct minions in the entries, in order, skipping entries that are too old or malformed."""
    minions = {}
    for entry, fields in entries:
        if _order(entry)[0] < oldest_ms:
            log.warning("Colonnade: skipped refresh %s, older than max_age_s; run saltutil.refresh_pillar", entry)
            continue
        try:
            named = _parse(fields)
        except (ValueError, RecursionError):
            log.error("Colonnade: skipped refresh %s, which is malformed; run saltutil.refresh_pillar", entry)
            continue
        minions.update(dict.fromkeys(named))
    return list(minions)


def _parse(fields):
    given = dict(zip(fields[::2], fields[1::2])) if isinstance(fields, list) else fields
    message = json.loads((given.get(b"data") or given.get("data") or b"").decode("utf-8"))
    minions = message.get("minions") if isinstance(message, dict) else None
    if not isinstance(minions, list) or not all(isinstance(minion, str) and minion for minion in minions):
        raise ValueError("no minions")
    return minions


def _text(value):
    return value.decode("ascii") if isinstance(value, bytes) else value


def _order(entry):
    match = _ID.match(entry)
    return (int(match[1]), int(match[2])) if match else (0, 0)


class _Cursor:
    """The last entry handled, saved next to the breaker's file. If it is lost, all entries are handled again."""

    def __init__(self, conf):
        name = hashlib.sha256(conf["master"].encode()).hexdigest()[:16]
        self._file = pathlib.Path(__opts__["cachedir"], "colonnade", f"refresh-{name}")
        try:
            text = self._file.read_text(encoding="ascii").strip()
        except (OSError, ValueError):
            text = ""
        self.last = text if _ID.match(text) else "0-0"

    def move(self, entry):
        """Save the position. If this raises OSError, the entry will be handled again."""
        self._file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        fresh = self._file.with_suffix(".new")
        fresh.write_text(entry, encoding="ascii")
        os.replace(fresh, self._file)
        self.last = entry


# --- Salt --------------------------------------------------------------------------------------------------------


def _refresh(minions, batch, splay_s):
    """Publish the refresh in batches. If Salt rejects one, this raises an error and all of them are retried."""
    for begin in range(0, len(minions), batch):
        if begin > 0:
            time.sleep(random.uniform(0, splay_s))
        if some := _hold_unsafe(minions[begin : begin + batch]):
            _publish(some)
            log.info("Colonnade: requested a pillar refresh on %d minion(s)", len(some))


def _hold_unsafe(minions: list[str]) -> list[str]:
    """Leave the minions whose refresh may fail to the retries, and return the others."""
    marks, holds = Marks(__opts__["cachedir"]), Marks(__opts__["cachedir"], HELD)
    unsafe = {minion for minion in minions if marks.read(minion)}
    unsafe.update(probe_bridge(__opts__, [minion for minion in minions if minion not in unsafe], require_accepted=True))
    for minion in unsafe:
        holds.write(minion, HELD)
    return [minion for minion in minions if minion not in unsafe]


def _run_job(opts: dict, minions: list[str], function: str) -> dict[str, object]:
    """Return the results that arrive in time. Salt itself waits for as long as any minion claims to be busy."""
    import salt.client

    # Waiting for the pillars keeps the next batch from piling up on the master.
    kwarg = {"wait": True} if function == FUNCTION else None
    results, deadline = {}, time.monotonic() + JOB_LIMIT_S
    with salt.client.get_local_client(mopts=opts) as client:
        for returned in client.cmd_iter_no_block(minions, function, tgt_type="list", kwarg=kwarg):
            if returned:
                results.update({minion: one.get("ret") for minion, one in returned.items()})
            elif time.monotonic() > deadline:
                break
            else:
                time.sleep(0.1)
    return results


def _publish(minions):
    # Import Salt here so that the rest of the module can be tested without it.
    import salt.client

    with salt.client.get_local_client(mopts=__opts__) as client:
        # An unaccepted or offline minion is not an error, because it fetches its pillar when it connects.
        answer = client.pub(minions, FUNCTION, (), "list", listen=False)
    if not isinstance(answer, dict) or "jid" not in answer:
        raise RuntimeError("salt-master did not publish the refresh job")
