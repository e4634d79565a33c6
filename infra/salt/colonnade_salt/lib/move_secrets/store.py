"""Reads and imports a master's lookup secrets. Every method can raise ``ApiError``."""

import time
import urllib.parse
from collections.abc import Iterator
from typing import Any

from ..api import ApiError, call_api
from ..export.move import IMPORT_LIMIT_S
from ..export.rules import for_master
from ..export.stored import list_all, search_all
from ..export.values import text_of
from ..lookup_names import LOOKUP_ENV_SEPARATOR, LOOKUP_PILLAR_PREFIX, Lookup
from ..outline import to_outline, write_step

_HEADERS = {"Colonnade-Reason": urllib.parse.quote("Move the secrets of a pillar tree")}
_RATE_LIMIT_WAIT_S = 120
BASE = "base"
Record = dict[str, object]


class SecretStore:
    def __init__(self, options: dict[str, Any], token: str) -> None:
        self._options, self._token, self.master = options, token, options["master"]
        self.collection = f"{self.master}.secrets"
        # Fails if the token may not read this master, or it doesn't exist.
        self.envs = self._read_envs()
        # For each name that this master's minions can reach, the records of each environment.
        self.pids: dict[str, dict[str | None, list[str]]] = {}
        # The names with a value in a scope that overrides the master's collection.
        self.narrowed: set[str] = set()
        self._wide_pids: set[str] = set()
        self._references: dict[str, Lookup] = {}
        self._revealed: dict[str, str] = {}
        pillars = list(search_all(options, token, {"name_prefix": LOOKUP_PILLAR_PREFIX}))
        for pillar in self._keep_reachable([pillar for pillar in pillars if pillar.get("hidden")]):
            name, env = _parse_name(pillar["name"])
            self.pids.setdefault(name, {}).setdefault(env, []).append(pillar["pid"])
            is_in_collection = pillar["tgt_type"] == "collection" and pillar["tgt_id"] == self.collection
            if is_in_collection or pillar["pillarenv"] == BASE:
                self._wide_pids.add(pillar["pid"])
            else:
                self.narrowed.add(name)
            target = outline.get("!secret-ref") if isinstance(outline := pillar.get("outline"), dict) else None
            if isinstance(target, str) and target.startswith(f"{LOOKUP_PILLAR_PREFIX}{name}{LOOKUP_ENV_SEPARATOR}"):
                self._references[pillar["pid"]] = _parse_name(target)

    def gives(self, name: str, env: str, value: object) -> bool:
        """Whether a lookup in the environment gets this value, in a narrower scope only if the wide ones have none."""
        by_env = self.pids.get(name, {})
        pids = by_env.get(env) or by_env.get(None, [])
        pids = [pid for pid in pids if pid in self._wide_pids] or pids
        targets = (self._references[pid] for pid in pids if pid in self._references)
        referred = [pid for _, other in targets for pid in by_env.get(other, ())]
        return any(self._reveal(pid) == text_of(to_outline(value)) for pid in (*pids, *referred))

    def list_ordinary_pillars(self, env: str) -> list[str]:
        """Return the names that a minion with this pillarenv would gain if the master listed the environment."""
        pillars = search_all(self._options, self._token, {"scopes": [env]})
        return [pillar["name"] for pillar in pillars if not pillar["name"].startswith(LOOKUP_PILLAR_PREFIX)]

    def list_records(
        self, values: dict[Lookup, object], references: dict[Lookup, str], new_envs: list[str]
    ) -> list[Record]:
        """Return what must be imported, including the master's collection and environments."""
        records: list[Record] = []
        if new_envs:
            envs = list(dict.fromkeys([*self._read_envs(), *new_envs]))
            records.append({"kind": "master", "id": self.master, "envs": envs})
        if values and not self._has_collection():
            title, rule = f"Secrets of {self.master}", for_master(self.master)
            records.append({"kind": "collection", "id": self.collection, "name": title, "rule": rule})
        pillar = {"kind": "pillar", "tgt_type": "collection", "collection_id": self.collection, "hidden": True}
        for (name, env), value in values.items():
            outline = {"!secret": to_outline(value)}
            if holder := references.get((name, env)):
                outline = {"!secret-ref": write_step(_format_name(name, holder))}
            records.append({**pillar, "name": _format_name(name, env), "outline": outline})
        return records

    def check_import(self, records: list[Record]) -> list[str]:
        """Return the reasons not to import these records."""
        problems = self._import(records, dry_run="true")["problems"]
        return list(dict.fromkeys(problem["detail"] for problem in problems))

    def add(self, records: list[Record]) -> str | None:
        """Import the records. If that needs approval, propose it instead, and return the proposal's ID."""
        try:
            self._import(records)
        except ApiError as error:
            if error.problem.get("reason") != "held":
                raise
            return str(self._import(records, propose="true")["id"])
        return None

    def _read_envs(self) -> list[str]:
        return list(self._call("GET", f"/masters/{self.master}")["envs"])

    def _keep_reachable(self, pillars: list[Any]) -> Iterator[Any]:
        collections = {self.collection}
        if any(pillar["tgt_type"] == "collection" and pillar["tgt_id"] != self.collection for pillar in pillars):
            collections |= self._list_joined_collections()
        scopes = {BASE, *str(self._options.get("pillarenv")).split(",")}
        for pillar in pillars:
            is_joined = pillar["tgt_type"] == "collection" and pillar["tgt_id"] in collections
            if is_joined or pillar["pillarenv"] in scopes or pillar["pillarenv"].endswith(f";master:{self.master}"):
                yield pillar

    def _list_joined_collections(self) -> set[str]:
        """Return the collections of this master's minions, with their ancestors."""
        parents = {item["id"]: item["parent_id"] for item in list_all(self._options, self._token, "/collections")}
        joined: set[str] = set()
        for minion in list_all(self._options, self._token, f"/masters/{self.master}/minions"):
            for collection in (*minion["collections"], *minion.get("rule_collections", ())):
                while collection and collection not in joined:
                    joined.add(collection)
                    collection = parents.get(collection)
        return joined

    def _reveal(self, pid: str) -> str:
        if pid not in self._revealed:
            try:
                self._revealed[pid] = str(text_of(self._call("POST", f"/pillars/{pid}/reveal")["value"]))
            except ApiError as error:
                # A plain value or a reference has nothing to reveal.
                if error.status not in (400, 409, 422):
                    raise
                self._revealed[pid] = ""
        return self._revealed[pid]

    def _has_collection(self) -> bool:
        try:
            self._call("GET", f"/collections/{self.collection}")
        except ApiError as error:
            if error.status != 404:
                raise
            return False
        return True

    def _import(self, records: list[Record], **query: str) -> Any:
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


def _format_name(name: str, env: str | None) -> str:
    return f"{LOOKUP_PILLAR_PREFIX}{name}{LOOKUP_ENV_SEPARATOR}{env}" if env else LOOKUP_PILLAR_PREFIX + name


def _parse_name(pillar_name: str) -> Lookup:
    name, _, env = pillar_name.removeprefix(LOOKUP_PILLAR_PREFIX).partition(LOOKUP_ENV_SEPARATOR)
    return name, env or None
