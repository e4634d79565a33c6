"""Gets a pillar to the minions whose request failed, or whose refresh was held or lost."""

import dataclasses
import logging
import random
import time
from collections.abc import Iterable
from typing import Any

from colonnade_salt.lib.bridge import STALE_INVENTORY
from colonnade_salt.lib.lookup_notes import LookupNote
from colonnade_salt.lib.marks import HELD, Mark, Marks
from colonnade_salt.lib.pillar import may_register
from colonnade_salt.lib.pillar_cache import clear_cached_pillars
from colonnade_salt.lib.probe import DATA_CODES, RunJob, probe_bridge, probe_minions

log = logging.getLogger(__name__)

FIRST_PAUSE_S, LAST_PAUSE_S = 10, 3600
SAMPLE_EVERY_S = 60
# Read the marks again after this many batches, so that new failures don't wait for minions that are offline.
BATCHES_PER_TURN = 5
_BEHIND = "behind"
# When one minion recovers from these, that says nothing about the others.
_OF_ONE_MINION = frozenset(["bad_request", "forbidden", "inventory_refused", "too_large", "unknown_minion"])
_DEPENDING_ON_GRAINS = _OF_ONE_MINION | DATA_CODES | {"inventory_token", "inventory_unavailable", STALE_INVENTORY}


@dataclasses.dataclass
class _Attempt:
    mark: Mark
    at: float
    pause_s: float


class Retries:
    """Only the marks are stored, so every minion is tried again at once after a restart."""

    def __init__(self, opts: dict[str, Any], run_job: RunJob, batch: int, splay_s: float) -> None:
        self._opts, self._run_job, self._batch, self._splay_s = opts, run_job, batch, splay_s
        self._marks = Marks(opts["cachedir"])
        self._hold_marks = Marks(opts["cachedir"], HELD)
        self._holds: dict[str, Mark] = {}
        self._behind: set[str] = set()
        self._attempts: dict[tuple[str, str], _Attempt] = {}
        self._sampled_at = time.monotonic()

    def add_behind(self, minions: Iterable[str]) -> None:
        """Queue minions that missed a refresh. Another thread may call this."""
        self._behind.update(minions)

    def turn(self) -> None:
        """Retry the minions that are due."""
        now = time.monotonic()
        self._attempts = {key: last for key, last in self._attempts.items() if now - last.at < 2 * LAST_PAUSE_S}
        marks = self._read_marks()
        due = sorted(filter(self._is_due, marks), key=self._pause_of)[: BATCHES_PER_TURN * self._batch]
        samples = self._take_samples(marks)
        chosen = samples + due + self._take_behind({mark.minion for mark in marks})
        for begin in range(0, len(chosen), self._batch):
            if begin > 0:
                time.sleep(random.uniform(0, self._splay_s))
            ended = {mark.cause for mark in self._retry(chosen[begin : begin + self._batch]) if mark in samples}
            self._end_pauses(ended)

    def _read_marks(self) -> list[Mark]:
        """Return each minion's failure, or else its held refresh."""
        holds = self._read_accepted(self._hold_marks)
        # A new change may be the fix, so it doesn't wait for the minion's pause.
        changed = {minion for minion, hold in holds.items() if hold != self._holds.get(minion)}
        self._attempts = {key: last for key, last in self._attempts.items() if last.mark.minion not in changed}
        self._holds = holds
        return list((holds | self._read_accepted(self._marks)).values())

    def _read_accepted(self, marks: Marks) -> dict[str, Mark]:
        kept = {}
        for mark in marks.read_all():
            if may_register(self._opts, mark.minion):
                kept[mark.minion] = mark
            else:
                marks.remove(mark)
        return kept

    def _take_samples(self, marks: list[Mark]) -> list[Mark]:
        """Choose one waiting minion for each cause, so that the end of a long outage is noticed within a minute."""
        if time.monotonic() - self._sampled_at < SAMPLE_EVERY_S:
            return []
        self._sampled_at = time.monotonic()
        waiting = [mark for mark in marks if mark.cause not in _OF_ONE_MINION and not self._is_due(mark)]
        # A minion whose mark hasn't changed since it was probed is offline. A hold is probed without it.
        online = [mark for mark in waiting if mark.cause == HELD or mark != self._attempts[_key(mark)].mark]
        online.sort(key=lambda mark: self._attempts[_key(mark)].at, reverse=True)
        return list({mark.cause: mark for mark in online}.values())

    def _take_behind(self, marked: set[str]) -> list[Mark]:
        taken: list[Mark] = []
        while self._behind and len(taken) < self._batch:
            mark = Mark(self._behind.pop(), 0, _BEHIND)
            if mark.minion not in marked and self._is_due(mark) and may_register(self._opts, mark.minion):
                taken.append(mark)
        return taken

    def _retry(self, marks: list[Mark]) -> list[Mark]:
        """Return the marks of the minions that were refreshed."""
        ready = self._probe(marks)
        for mark in marks:
            pause_s = min(max(2 * self._pause_of(mark), FIRST_PAUSE_S), LAST_PAUSE_S)
            self._attempts[_key(mark)] = _Attempt(mark, time.monotonic(), pause_s)
        if not ready:
            return []
        results = self._run_job([mark.minion for mark in ready], "saltutil.refresh_pillar")
        # Like any other refresh, a held one is not repeated for a minion that is offline.
        refreshed = [mark for mark in ready if mark.cause == HELD or results.get(mark.minion) is True]
        for mark in refreshed:
            if mark.minion in self._holds:
                self._hold_marks.remove(self._holds[mark.minion])
            # Keep backing off from a minion that stays behind despite a refresh.
            if mark.cause not in (_BEHIND, HELD):
                self._marks.remove(mark)
                self._attempts[_key(mark)].pause_s = FIRST_PAUSE_S
        log.info("Colonnade: refreshed %d minion(s) that had missed a pillar", len(refreshed))
        return refreshed

    def _probe(self, marks: list[Mark]) -> list[Mark]:
        """Return the marks of the minions that can be refreshed."""
        unfailed = [mark.minion for mark in marks if mark.cause in (HELD, _BEHIND)]
        codes = probe_bridge(self._opts, unfailed, require_accepted=True)
        # A minion's own environment may avoid a problem in its data. If not, its failed request shows in `health`.
        marks = [mark for mark in marks if mark.minion not in codes or codes[mark.minion] in DATA_CODES]
        served = {mark.minion for mark in marks if mark.cause == HELD and mark.minion not in codes}
        doubted = [mark for mark in marks if mark.minion not in served]
        clear_cached_pillars(self._opts, [mark.minion for mark in marks])
        if not doubted:
            return marks
        compiled, in_blackout = probe_minions(self._run_job, self._reload_grains(doubted))
        # An inventory that can't be sent leaves a new mark but no error. Then only a change is worth a refresh.
        compiled -= {mark.minion for mark in doubted if mark.minion not in self._holds and not self._is_latest(mark)}
        # The grains of a minion in blackout can't be tested, so only a change is worth the risk of ending it.
        in_blackout -= {mark.minion for mark in doubted if mark.cause in _DEPENDING_ON_GRAINS}.difference(self._holds)
        candidates = {*served, *compiled, *in_blackout}
        # An outage may have begun while Salt waited for the minions.
        codes = probe_bridge(self._opts, sorted(candidates))
        candidates -= {minion for minion, code in codes.items() if minion not in compiled or code not in DATA_CODES}
        for minion in candidates.intersection(codes):
            # Its tree may no longer use a secret that the probe tested. The refresh notes the names again.
            LookupNote(self._opts["cachedir"], minion).remove()
        return [mark for mark in marks if mark.minion in candidates]

    def _reload_grains(self, marks: list[Mark]) -> list[str]:
        """A refresh reloads the grains, so a probe with the old ones proves nothing. Return the minions to probe."""
        reloading = [mark.minion for mark in marks if mark.cause in _DEPENDING_ON_GRAINS]
        results = self._run_job(reloading, "saltutil.refresh_modules") if reloading else {}
        return [mark.minion for mark in marks if mark.cause not in _DEPENDING_ON_GRAINS or mark.minion in results]

    def _end_pauses(self, causes: set[str]) -> None:
        if causes:
            self._attempts = {key: last for key, last in self._attempts.items() if last.mark.cause not in causes}

    def _is_latest(self, mark: Mark) -> bool:
        return self._marks.read(mark.minion) in (mark, None)

    def _is_due(self, mark: Mark) -> bool:
        last = self._attempts.get(_key(mark))
        return last is None or time.monotonic() - last.at >= last.pause_s

    def _pause_of(self, mark: Mark) -> float:
        last = self._attempts.get(_key(mark))
        return last.pause_s if last else 0


def _key(mark: Mark) -> tuple[str, str]:
    return mark.minion, mark.cause
