"""Reads and imports a master's lookup secrets. Every method can raise ``ApiError``."""

import time
import urllib.parse
from typing import Any

from ..api import ApiError, call_api
from ..export.move import IMPORT_LIMIT_S
from ..export.rules import for_master
from ..export.stored import list_all, search_all
from ..export.values import text_of
from ..lookup_names import LOOKUP_PILLAR_PREFIX
from ..outline import to_outline

_HEADERS = {"Colonnade-Reason": urllib.parse.quote("Move the secrets of a pillar tree")}
_RATE_LIMIT_WAIT_S = 120


class SecretStore:
    def __init__(self, options: dict[str, Any], token: str) -> None:
        self._options, self._token, self._master = options, token, options["master"]
        self.collection = f"{self._master}.secrets"
        # Fails if the token may not read this master, or it doesn't exist.
        self._call("GET", f"/masters/{self._master}")
        others = {master["id"] for master in list_all(options, token, "/masters")} - {self._master}
        foreign_collections = {f"{master}.secrets" for master in others}
        # Any other scope counts, so that a secret that was moved to a narrower one isn't given to everyone again.
        self.pids: dict[str, list[str]] = {}
        for pillar in search_all(options, token, {"name_prefix": LOOKUP_PILLAR_PREFIX}):
            is_foreign = pillar["tgt_id"] in foreign_collections or pillar["pillarenv"].split(";master:")[-1] in others
            if pillar.get("hidden") and not is_foreign:
                self.pids.setdefault(pillar["name"].removeprefix(LOOKUP_PILLAR_PREFIX), []).append(pillar["pid"])
        self._revealed: dict[str, list[str]] = {}

    def has_value(self, name: str, value: object) -> bool:
        if name not in self._revealed:
            self._revealed[name] = [self._reveal(pid) for pid in self.pids.get(name, ())]
        return text_of(to_outline(value)) in self._revealed[name]

    def check_import(self, values: dict[str, object]) -> list[str]:
        """Return the reasons not to import these secrets."""
        problems = self._import(values, dry_run="true")["problems"]
        return list(dict.fromkeys(problem["detail"] for problem in problems))

    def add(self, values: dict[str, object]) -> str | None:
        """Import the secrets. If that needs approval, propose it instead, and return the proposal's ID."""
        try:
            self._import(values)
        except ApiError as error:
            if error.problem.get("reason") != "held":
                raise
            return str(self._import(values, propose="true")["id"])
        return None

    def _reveal(self, pid: str) -> str:
        try:
            return str(text_of(self._call("POST", f"/pillars/{pid}/reveal")["value"]))
        except ApiError as error:
            # A plain value or a reference has nothing to reveal.
            if error.status not in (400, 409, 422):
                raise
            return ""

    def _import(self, values: dict[str, object], **query: str) -> Any:
        records: list[dict[str, object]] = []
        try:
            self._call("GET", f"/collections/{self.collection}")
        except ApiError as error:
            if error.status != 404:
                raise
            title, rule = f"Secrets of {self._master}", for_master(self._master)
            records.append({"kind": "collection", "id": self.collection, "name": title, "rule": rule})
        pillar = {"kind": "pillar", "tgt_type": "collection", "collection_id": self.collection, "hidden": True}
        for name, value in values.items():
            records.append({**pillar, "name": LOOKUP_PILLAR_PREFIX + name, "outline": {"!secret": to_outline(value)}})
        return self._call("POST", "/import", "".join(f"{text_of(record)}\n" for record in records).encode(), **query)

    def _call(self, method: str, route: str, body: bytes | None = None, **query: str) -> Any:
        headers = {**_HEADERS, "Content-Type": "application/x-ndjson"} if body else _HEADERS
        request = {"query": query, "headers": headers, "timeout_s": IMPORT_LIMIT_S if body else 30}
        deadline = time.monotonic() + _RATE_LIMIT_WAIT_S
        while True:
            try:
                return call_api(self._options, self._token, method, route, body, **request)
            except ApiError as error:
                if error.status != 429 or time.monotonic() > deadline:
                    raise
            time.sleep(2)
