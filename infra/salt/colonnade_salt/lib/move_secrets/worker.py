"""A process that renders each minion from the tree, from the patched tree, and after a trial rotation."""

import copy
import dataclasses
import functools
import hashlib
import json
import re
import signal
from collections.abc import Collection, Iterator
from typing import Any

import salt.config
import salt.utils.yaml
import yaml

from ..config_files import list_other_sources
from ..errors import ColonnadeError
from ..export import worker as export_worker
from ..export.compiler import Compiler, prepare_salt
from ..lookup import substitute_lookups
from .occurrence import encode_for_url
from .values import StandIn
from .watch import ROTATED, Print, Watch

_AWKWARD_SUFFIX = " #'\": {\\\nend"
# As it is, in a URL, and in a document that is itself a value.
_INTACT_SUFFIXES = (_AWKWARD_SUFFIX, encode_for_url(_AWKWARD_SUFFIX), json.dumps(_AWKWARD_SUFFIX)[1:-1])
_MARKER = re.compile(f"{ROTATED}[0-9a-f]{{12}}")
_KeyPath = tuple[object, ...]


@dataclasses.dataclass
class _Rendering:
    leaves: dict[_KeyPath, object] = dataclasses.field(default_factory=dict)
    errors: list[str] = dataclasses.field(default_factory=list)
    looked_up: dict[tuple[str, str | None], object] = dataclasses.field(default_factory=dict)
    printed: list[Print] = dataclasses.field(default_factory=list)
    unavailable: set[str] = dataclasses.field(default_factory=set)

    def join_leaves(self) -> str:
        """Keys count too, because a template can print a secret anywhere."""
        items = (item for leaf in self.leaves.values() for item in (leaf if isinstance(leaf, tuple) else [leaf]))
        return "\0".join(map(str, items))

    def find_differences(self, other: "_Rendering") -> set[_KeyPath]:
        paths = {*self.leaves, *other.leaves}
        return {path for path in paths if repr(self.leaves.get(path, ...)) != repr(other.leaves.get(path, ...))}


class _MinionProof:
    def __init__(self, opts: dict[str, Any], order: dict[str, Any], stand_in: StandIn, watch: Watch) -> None:
        self._opts, self._copies, self._stand_in, self._watch = opts, order["copies"], stand_in, watch
        self._minion: dict[str, Any] = {}

    def run(self, minion: dict[str, Any]) -> dict[str, Any]:
        """Return names, keys and locations, but never a value."""
        self._minion = minion
        self._watch.opened.clear()
        original = self._render(is_patched=False)
        if original.errors:
            return {"error": original.errors[0]}
        is_affected = original.looked_up or self._watch.opened & self._copies.keys()
        patched = self._render() if is_affected else original
        differences = original.find_differences(patched)
        unsteady = original.find_differences(self._render(is_patched=False)) if differences else set()
        result = {
            "looked_up": list(dict.fromkeys(name for name, _ in patched.looked_up)),
            "lookups": list(patched.looked_up),
            "imported": list(self._watch.imported),
            "patched": list(self._watch.opened & self._copies.keys()),
            "unsteady": [str(path[1]) for path in unsteady if path[1:]],
        }
        if patched.errors or differences - unsteady:
            lost = "\0".join(str(original.leaves.get(path)) for path in differences - unsteady)
            names = [name for name, value in self._stand_in.list_values() if str(value) in lost]
            keys = [key for path in differences - unsteady for key in path[-2:] if isinstance(key, str)]
            return {**result, "suspects": {"unavailable": list(patched.unavailable), "names": names, "keys": keys}}
        return {**result, **(self._try_rotation(patched) if patched.looked_up else {})}

    def _try_rotation(self, patched: _Rendering) -> dict[str, Any]:
        names = list(dict.fromkeys(name for (name, _), value in patched.looked_up.items() if isinstance(value, str)))
        trial = self._render(rotated=set(names))
        unsafe = self._find_unsafe(names, trial)
        # Markers also tell equal values apart, but a failed rendering has lost some.
        markers = set(_MARKER.findall(trial.join_leaves()))
        received = {name for name in names if _make_marker(name) in markers}
        text, marked = patched.join_leaves(), set() if trial.errors else set(names)
        received.update(
            name for (name, _), value in patched.looked_up.items() if name not in marked and str(value) in text
        )
        return {
            "unsafe_lines": [[name, *line] for name, lines in unsafe.items() for line in lines],
            "unsafe_names": [name for name, lines in unsafe.items() if not lines],
            "unreceived": list({name for name, _ in patched.looked_up} - received),
        }

    def _find_unsafe(self, names: list[str], trial: _Rendering) -> dict[str, set[tuple[str, int, bool]]]:
        """Return the rotated secrets that don't arrive intact, each with the lines that are known to be the cause."""
        text = trial.join_leaves()
        damaged = {
            marker[0] for marker in _MARKER.finditer(text) if not text.startswith(_INTACT_SUFFIXES, marker.end())
        }
        lines: dict[str, set[tuple[str, int, bool]]] = {}
        for entry in trial.printed:
            for marker in _list_unescaped(entry.text):
                lines.setdefault(marker, set()).add((entry.path, entry.line, entry.is_collection))
        causes = damaged.union(lines if trial.errors else ())
        unsafe = {name: lines.get(marker, set()) for name in names if (marker := _make_marker(name)) in causes}
        rest = [name for name in names if name not in unsafe]
        if not trial.errors or not rest:
            return unsafe
        if len(names) == 1:
            return {names[0]: set()}
        # An error hides what else went wrong, and may not show its cause.
        for part in [rest] if unsafe else [rest[: len(rest) // 2], rest[len(rest) // 2 :]]:
            unsafe |= self._find_unsafe(part, self._render(rotated=set(part)))
        return unsafe

    def _render(self, is_patched: bool = True, rotated: Collection[str] = ()) -> _Rendering:
        rendering, minion = _Rendering(), self._minion

        def look_up(_minion_id: str, name: str, env: str | None) -> object:
            try:
                value = self._stand_in.get(self._opts, minion["id"], name, env, is_patched)
            except ColonnadeError as error:
                rendering.unavailable.add(name)
                rendering.errors.append(f"the lookup of {name} failed with {error}")
                raise
            rendering.looked_up[name, env] = value
            return _make_marker(name) + _AWKWARD_SUFFIX if name in rotated else copy.deepcopy(value)

        signal.alarm(export_worker.MINION_LIMIT_S)
        self._watch.copies, self._watch.printed = self._copies if is_patched else {}, rendering.printed
        # With ext_pillar_first, the files may read the other external pillars.
        others = list_other_sources(self._opts)
        opts = {**self._opts, "ext_pillar": others if self._opts.get("ext_pillar_first") else []}
        globs: dict[str, list[str]] = {"keep": [], "secrets": [], "secret_files": []}
        with substitute_lookups(look_up):
            for index, tree in enumerate(minion["trees"]):
                compiler = Compiler(opts, {**minion["grains"], "id": minion["id"]}, minion, tree, globs)
                errors = compiler.compile_pillar().get("_errors", [])
                # What follows a colon may quote the template.
                rendering.errors += [str(error).splitlines()[0].partition(": ")[0] for error in errors]
                rendering.leaves.update(_flatten(compiler.of_files, (index,)))
        return rendering


def _make_marker(name: str) -> str:
    return ROTATED + hashlib.sha256(name.encode()).hexdigest()[:12]


def _list_unescaped(printed: str) -> Iterator[str]:
    """Yield the markers that aren't encoded. Whether an indented one is safe depends on where it is printed."""
    for marker in _MARKER.finditer(printed):
        if not printed.startswith((*_INTACT_SUFFIXES[1:], _AWKWARD_SUFFIX.replace("end", " ")), marker.end()):
            if marker[0] + _AWKWARD_SUFFIX not in _load_leaves(printed):
                yield marker[0]


@functools.lru_cache(1)
def _load_leaves(printed: str) -> str:
    try:
        return _Rendering(dict(_flatten(salt.utils.yaml.safe_load(printed), ()))).join_leaves()
    except (yaml.YAMLError, ValueError):
        return ""


def _flatten(value: object, path: _KeyPath) -> Iterator[tuple[_KeyPath, object]]:
    """Yield each scalar, and the keys of each mapping and list, so that a comparison also covers their order."""
    if not isinstance(value, (dict, list)):
        yield path, value
        return
    children = value if isinstance(value, dict) else dict(enumerate(value))
    yield path, (isinstance(value, dict), *children)
    for key, child in children.items():
        yield from _flatten(child, (*path, key))


def _prove_minions(order: dict[str, Any]) -> Iterator[dict[str, Any]]:
    # The full text of a rendering error can quote a secret.
    opts = {**salt.config.master_config(order["config"]), "pillar_safe_render_error": True}
    prepare_salt()
    watch = Watch()
    watch.install()
    return map(_MinionProof(opts, order, StandIn(order["values"]), watch).run, order["tasks"])


def main() -> None:
    export_worker.main(_prove_minions)
