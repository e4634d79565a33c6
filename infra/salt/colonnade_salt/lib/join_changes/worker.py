"""A process that compiles each minion's pillar with Salt, as it is today and with Colonnade among its sources."""

import copy
import json
import signal
import time
from collections.abc import Iterator
from typing import Any

import salt.config
import salt.pillar

from ..bridge import STALE_INVENTORY, ask, seal_of
from ..config_files import list_other_sources
from ..errors import ColonnadeError
from ..export import worker as export_worker
from ..export.compiler import prepare_salt
from ..grain_check import MAX_GRAINS_BYTES, describe_grains
from ..lookup import substitute_lookups
from ..options import MARKER, read_options
from ..pillar import environments
from ..redis_client import import_redis

Fields = dict[Any, Any]
KeyPath = tuple[object, ...]

_BUDGET_MS = 10_000
# These errors concern one minion. Any other would repeat for all of them, each time after a long wait.
_OF_ONE_MINION = (STALE_INVENTORY, "bad_request", "forbidden", "kms_refused", "too_large", "unknown_minion")
_DEPENDS_ON_GRAINS = "Colonnade has a pillar of the same name that depends on grains, which are sent only after joining"
_BROKEN = "Salt cannot compile its whole pillar today, so fix the errors that pillar.items shows"
_NO_GRAINS = "the minion does not respond, and Salt has not cached its grains"


class _Compiler(salt.pillar.Pillar):
    """Takes Colonnade's values from ``offered``, because the real module would register the minion."""

    offered: Fields
    ext_pillars: Any

    def ext_pillar(self, *args: Any, **kwargs: Any) -> Any:
        loaded = self.ext_pillars
        names = (name for entry in list_other_sources(self.opts) for name in entry if name in loaded)
        self.ext_pillars = {name: loaded[name] for name in names}
        self.ext_pillars[MARKER] = lambda minion_id, pillar: copy.deepcopy(self.offered)
        try:
            return super().ext_pillar(*args, **kwargs)
        finally:
            self.ext_pillars = loaded


class _Comparison:
    def __init__(self, opts: Fields, order: Fields, minion: Fields) -> None:
        self._opts, self._order, self._minion = opts, order, minion
        self._grains = {**(minion["grains"] or {}), "id": minion["id"]}
        conf = read_options(opts, (), order["options"])
        self._conf = {**conf, "budget_ms": _BUDGET_MS, "register": False, "event": "master_compare_pillar_data"}

    def run(self) -> Fields:
        """Raises ``ColonnadeError`` unless the failure concerns only this minion."""
        try:
            offered = self._request()
            if not self._minion["grains"]:
                return {"error": _NO_GRAINS} if offered else {}
            if not offered and not self._depends_on_grains():
                return {}
        except ColonnadeError as error:
            if error.code not in _OF_ONE_MINION:
                raise
            return {"error": f"Colonnade has no pillar for it yet ({error})"} if self._compile({}) else {}
        current = self._compile({})
        was_broken = bool(current.pop("_errors", None))
        joined = self._compile(offered) if offered and (current or was_broken) else current
        result: Fields = {"changed": self._list_changed_names(current, joined, offered)}
        # A source that fails could set any name. One that works with Colonnade's values has been compared.
        if was_broken and (not offered or "_errors" in joined):
            result["error"] = _BROKEN
        elif current and self._depends_on_grains(pillars=[str(name) for name in current]):
            result["error"] = _DEPENDS_ON_GRAINS
        return result

    def _list_changed_names(self, current: Fields, joined: Fields, offered: Fields) -> list[str]:
        changed = set(_find_changed_paths(current, joined))
        if indirect := {path for path in changed if not _sets_path(offered, path)}:
            # A random or leased value differs between any two renderings.
            changed -= indirect.intersection(_find_changed_paths(current, self._compile({})))
        return sorted({str(path[0]) for path in changed})

    def _depends_on_grains(self, **limits: object) -> bool:
        """Whether the minion's first inventory would change what Colonnade gives it."""
        if "inventory_token_file" not in self._conf:
            return False
        grains = json.dumps({**describe_grains(self._grains, self._conf, is_sender=True), **limits})
        if len(json.dumps(grains)) > MAX_GRAINS_BYTES:
            return self._depends_on_grains() if limits else True
        try:
            self._request(grains=grains)
        except ColonnadeError as error:
            if error.code not in _OF_ONE_MINION:
                raise
            return True
        return False

    def _request(self, **fields: str) -> Fields:
        opts, minion = self._opts, self._minion
        fallback = minion["saltenv"] if opts.get("pillarenv_from_saltenv") else opts.get("pillarenv")
        envs = environments(minion.get("pillarenv") or fallback, self._conf["pillarenv"])
        # Load both libraries before the budget starts.
        redis = import_redis()
        seal_of(self._conf)
        reply = ask(redis, {**self._conf, **fields}, minion["id"], envs, time.monotonic() + _BUDGET_MS / 1000)
        pillar: Fields = reply["pillar"]
        return pillar

    def _compile(self, offered: Fields) -> Fields:
        signal.alarm(export_worker.MINION_LIMIT_S)
        sources = list_other_sources(self._opts)
        sources.insert(self._order["position"], {MARKER: {}})
        # With pillar_opts, Salt would add its own options to the pillar.
        opts, minion = {**self._opts, "ext_pillar": sources, "pillar_opts": False}, self._minion
        compiler = _Compiler(opts, self._grains, minion["id"], minion["saltenv"], pillarenv=minion.get("pillarenv"))
        compiler.offered = offered
        with substitute_lookups(lambda _minion, name, _env: name):
            return dict(compiler.compile_pillar())


def _find_changed_paths(old: object, new: object, path: KeyPath = ()) -> Iterator[KeyPath]:
    """Yield the path of each value that ``new`` changes or lacks. Added keys don't count."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key, value in old.items():
            yield from _find_changed_paths(value, new[key], (*path, key)) if key in new else [(*path, key)]
    elif old != new or _describe_types(old) != _describe_types(new):
        yield path


def _describe_types(value: object) -> object:
    """Python takes 1, 1.0 and True to be equal, but a template prints them differently."""
    if isinstance(value, dict):
        return {key: _describe_types(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_describe_types(item) for item in value]
    return isinstance(value, bool), isinstance(value, float)


def _sets_path(value: object, path: KeyPath) -> bool:
    if not (path and isinstance(value, dict)):
        return True
    return path[0] in value and _sets_path(value[path[0]], path[1:])


def _compare_minions(order: Fields) -> Iterator[Fields]:
    opts = salt.config.master_config(order["config"])
    prepare_salt()
    failure = None
    for minion in order["tasks"]:
        try:
            yield failure or _Comparison(opts, order, minion).run()
        except ColonnadeError as error:
            failure = {"error": f"{error}: {error.detail}"}
            yield failure


def main() -> None:
    export_worker.main(_compare_minions)
