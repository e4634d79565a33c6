"""
Remembers which minions did not get their pillar, so that the engine can retry and report them.

Each minion has at most one mark, a small file in Salt's cache. A later success doesn't remove it, because only a
refresh replaces the pillar that the minion keeps in memory.
"""

import contextlib
import hashlib
import json
import logging
import os
import pathlib
import threading
import time
from typing import NamedTuple

log = logging.getLogger(__name__)

# The kind and the cause of a mark for a refresh that the engine still owes. It is not a failure, and isn't reported.
HELD = "held"


class Mark(NamedTuple):
    """A minion's latest failure. ``at_ms`` is this host's time since the epoch, and ``cause`` is a fixed code."""

    minion: str
    at_ms: int
    cause: str


class Marks:
    """The marks of one Salt master, which its workers write and its engine removes. Methods raise ``OSError``."""

    def __init__(self, cachedir: str, kind: str = "marks") -> None:
        self._folder = pathlib.Path(cachedir, f"colonnade-{kind}")

    def write(self, minion: str, cause: str) -> None:
        self._folder.mkdir(mode=0o700, exist_ok=True)
        scratch = self._scratch()
        scratch.write_text(json.dumps(Mark(minion, int(time.time() * 1000), cause)._asdict()), encoding="ascii")
        scratch.replace(self._file(minion))

    def read(self, minion: str) -> Mark | None:
        return _read(self._file(minion))

    def read_all(self) -> list[Mark]:
        """Return every mark, sorted by minion."""
        try:
            files = [file for file in self._folder.iterdir() if file.suffix == ".json"]
        except FileNotFoundError:
            return []
        return sorted(mark for mark in map(_read, files) if mark is not None)

    def remove(self, mark: Mark) -> None:
        """Remove the mark, unless a newer failure has replaced it."""
        file, taken = self._file(mark.minion), self._scratch()
        with contextlib.suppress(FileNotFoundError):
            # Move the file before reading it, because a worker may replace it at any moment.
            file.replace(taken)
            if _read(taken) == mark:
                taken.unlink()
            else:
                taken.replace(file)

    def _file(self, minion: str) -> pathlib.Path:
        return self._folder / f"{hashlib.sha256(json.dumps(minion).encode()).hexdigest()}.json"

    def _scratch(self) -> pathlib.Path:
        return self._folder / f"{os.getpid()}-{threading.get_ident()}.tmp"


def _read(file: pathlib.Path) -> Mark | None:
    try:
        found = json.loads(file.read_bytes())
        return Mark(str(found["minion"]), int(found["at_ms"]), str(found["cause"]))
    except FileNotFoundError:
        return None
    except (ValueError, KeyError, TypeError):
        log.warning("Colonnade: removed the damaged mark %s; run saltutil.refresh_pillar", file)
        file.unlink(missing_ok=True)
        return None
