"""Remembers the names of the secrets that each minion has looked up, so that the engine can test them first."""

import contextlib
import hashlib
import json
import logging
import pathlib

log = logging.getLogger(__name__)


class LookupNote:
    """A file in Salt's cache with one name on each line. If it is lost, the minion's next request writes it again."""

    def __init__(self, cachedir: str, minion: str) -> None:
        digest = hashlib.sha256(json.dumps(minion).encode()).hexdigest()
        self._file = pathlib.Path(cachedir, "colonnade-lookups", digest)

    def read(self) -> list[str]:
        with contextlib.suppress(OSError):
            return self._file.read_text(encoding="utf-8", errors="replace").splitlines()
        return []

    def add(self, name: str) -> None:
        if name in self.read():
            return
        try:
            self._file.parent.mkdir(mode=0o700, exist_ok=True)
            with self._file.open("a", encoding="utf-8") as file:
                file.write(f"{name}\n")
        except OSError as error:
            log.warning("Colonnade: the secret %r will not be tested before a refresh: %s", name, error)

    def remove(self) -> None:
        self._file.unlink(missing_ok=True)
