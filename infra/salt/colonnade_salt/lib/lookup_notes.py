"""Remembers each minion's last lookups, so that they can be fetched together, and tested before a refresh."""

import contextlib
import hashlib
import json
import logging
import os
import pathlib
import threading
from collections.abc import Iterable

from colonnade_salt.lib.lookup_names import Lookup

log = logging.getLogger(__name__)

# A minion can invent any number of them.
_MAX_PILLARENVS = 8


class LookupNote:
    """
    A file in Salt's cache. If it is lost, the minion's next request writes it again.

    Each line has a secret's name, its environment and the pillarenv that the minion asked for, separated by tabs.
    """

    def __init__(self, cachedir: str, minion: str) -> None:
        digest = hashlib.sha256(json.dumps(minion).encode()).hexdigest()
        self._file = pathlib.Path(cachedir, "colonnade-lookups", digest)

    def read(self) -> list[Lookup]:
        """Return the lookups for all pillarenvs."""
        return list(dict.fromkeys(lookup for lookups in self.read_by_pillarenv().values() for lookup in lookups))

    def read_by_pillarenv(self) -> dict[str, list[Lookup]]:
        lookups: dict[str, list[Lookup]] = {}
        with contextlib.suppress(OSError):
            for line in filter(None, self._file.read_text(encoding="utf-8", errors="replace").split("\n")):
                name, env, pillarenv, *_ = *line.split("\t"), "", ""
                lookups.setdefault(pillarenv, []).append((name, env or None))
        return lookups

    def replace(self, pillarenv: str, lookups: Iterable[Lookup]) -> None:
        noted = self.read_by_pillarenv()
        if noted.pop(pillarenv, []) == (lookups := list(lookups)):
            return
        # Older modules noted only names. Without its environment, a name could fail the engine's test.
        noted.pop("", None)
        kept = [*noted.items(), (pillarenv, lookups)][-_MAX_PILLARENVS:]
        text = "".join(f"{name}\t{env or ''}\t{key}\n" for key, entries in kept for name, env in entries)
        draft = self._file.with_suffix(f".{os.getpid()}-{threading.get_ident()}")
        try:
            self._file.parent.mkdir(mode=0o700, exist_ok=True)
            draft.write_text(text, encoding="utf-8", errors="replace")
            draft.replace(self._file)
        except OSError as error:
            log.warning("Colonnade: a minion's secrets will not be tested before a refresh: %s", error)

    def remove(self) -> None:
        self._file.unlink(missing_ok=True)
