"""
Gets a pillar to the minions whose request failed, or whose refresh was lost.

A refresh that fails replaces the pillar in a minion's memory with an error, which removes its schedule. So each minion
is probed first with ``pillar.ls``, which compiles its pillar but changes nothing, and returns no values.
"""

import dataclasses
import logging
import random
import time
from collections.abc import Callable, Iterable
from typing import Any

from colonnade_salt.lib.marks import Mark, Marks
from colonnade_salt.lib.options import MARKER
from colonnade_salt.lib.pillar import may_register

log = logging.getLogger(__name__)

FIRST_PAUSE_S, LAST_PAUSE_S = 10, 3600
SAMPLE_EVERY_S = 60
# Read the marks again after this many batches, so that new failures don't wait for minions that are offline.
BATCHES_PER_TURN = 5
_BEHIND = "behind"
# When one minion recovers from these, that says nothing about the others.
_OF_ONE_MINION = frozenset(["bad_request", "forbidden", "inventory_refused", "too_large", "unknown_minion"])

# Runs a Salt function on minions, and returns the results of those that responded.
RunJob = Callable[[list[str], str], dict[str, object]]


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
        kept = []
        for mark in self._marks.read_all():
            if may_register(self._opts, mark.minion):
                kept.append(mark)
            else:
                self._marks.remove(mark)
        return kept

    def _take_samples(self, marks: list[Mark]) -> list[Mark]:
        """Choose one waiting minion for each cause, so that the end of a long outage is noticed within a minute."""
        if time.monotonic() - self._sampled_at < SAMPLE_EVERY_S:
            return []
        self._sampled_at = time.monotonic()
        waiting = [mark for mark in marks if mark.cause not in _OF_ONE_MINION and not self._is_due(mark)]
        # A minion whose mark hasn't changed since it was probed is offline.
        online = [mark for mark in waiting if mark != self._attempts[_key(mark)].mark]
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
        if 0 < len(ready) < len(marks):
            # An outage may have begun during the probe, which can wait a long time for minions that don't respond.
            ready = self._probe(ready)
        if not ready:
            return []
        results = self._run_job([mark.minion for mark in ready], "saltutil.refresh_pillar")
        refreshed = [mark for mark in ready if results.get(mark.minion) is True]
        for mark in refreshed:
            # Keep backing off from a minion that stays behind despite a refresh.
            if mark.cause != _BEHIND:
                self._marks.remove(mark)
                self._attempts[_key(mark)].pause_s = FIRST_PAUSE_S
        log.info("Colonnade: refreshed %d minion(s) that had missed a pillar", len(refreshed))
        return refreshed

    def _probe(self, marks: list[Mark]) -> list[Mark]:
        """Return the marks of the minions whose pillar compiles."""
        names = self._run_job([mark.minion for mark in marks], "pillar.ls")
        # A pillar that was compiled from a stale inventory has no errors, but leaves a new mark.
        return [one for one in marks if _is_whole(names.get(one.minion)) and self._is_latest(one)]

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


def _is_whole(names: object) -> bool:
    return isinstance(names, list) and MARKER in names and "_errors" not in names
