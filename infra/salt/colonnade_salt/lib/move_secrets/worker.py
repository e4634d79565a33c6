"""A process that renders each minion from the tree, from the patched tree, and after a trial rotation."""

import dataclasses
import hashlib
import json
import signal
from collections.abc import Iterator
from typing import Any

import salt.config
import salt.utils.yaml
import yaml

from ..config_files import list_other_sources
from ..errors import ColonnadeError
from ..export import worker as export_worker
from ..export.compiler import Compiler, prepare_salt
from ..lookup import substitute_lookups
from .values import StandIn
from .watch import ROTATED, Watch

_AWKWARD_SUFFIX = " #'\": {\\\nend"
_KeyPath = tuple[object, ...]


@dataclasses.dataclass
class _Rendering:
    leaves: dict[_KeyPath, object] = dataclasses.field(default_factory=dict)
    errors: list[str] = dataclasses.field(default_factory=list)
    looked_up: dict[str, object] = dataclasses.field(default_factory=dict)
    lookups: set[tuple[str, str | None]] = dataclasses.field(default_factory=set)
    unavailable: set[str] = dataclasses.field(default_factory=set)

    def find_differences(self, other: "_Rendering") -> set[_KeyPath]:
        paths = {*self.leaves, *other.leaves}
        return {path for path in paths if repr(self.leaves.get(path, ...)) != repr(other.leaves.get(path, ...))}


class _MinionProof:
    def __init__(self, opts: dict[str, Any], order: dict[str, Any], minion: dict[str, Any], watch: Watch) -> None:
        self._opts, self._order, self._minion, self._watch = opts, order, minion, watch
        self._stand_in = StandIn(order["values"])

    def run(self) -> dict[str, Any]:
        """Return names and locations, but never a value."""
        self._watch.opened.clear()
        original = self._render({})
        if original.errors:
            return {"error": original.errors[0]}
        copies = self._order["copies"]
        patched = self._render(copies) if self._watch.opened & copies.keys() else original
        differences = original.find_differences(patched)
        unsteady = original.find_differences(self._render({})) if differences else set()
        result = {
            "looked_up": list(patched.looked_up),
            "lookups": list(patched.lookups),
            "imported": list(self._watch.imported),
            "unsteady": [str(path[1]) for path in unsteady if path[1:]],
        }
        if patched.errors or differences - unsteady:
            lost = [str(original.leaves.get(path)) for path in differences - unsteady]
            names = [name for name, value in self._stand_in.list_values() if any(str(value) in text for text in lost)]
            files = list(self._watch.opened & copies.keys())
            return {**result, "suspects": {"unavailable": list(patched.unavailable), "names": names, "files": files}}
        return {**result, **(self._try_rotation(patched) if patched.looked_up else {})}

    def _try_rotation(self, patched: _Rendering) -> dict[str, Any]:
        self._watch.printed.clear()
        rotated = self._render(self._order["copies"], is_rotated=True)
        texts = [leaf for leaf in rotated.leaves.values() if isinstance(leaf, str) and ROTATED in leaf]
        lines, unexplained = [], []
        for name in rotated.looked_up:
            marker = _make_marker(name)
            is_damaged = any(marker in text and marker + _AWKWARD_SUFFIX not in text for text in texts)
            if is_damaged or rotated.errors:
                prints = (entry for entry in self._watch.printed if marker in entry[2])
                unsafe = [(path, line) for path, line, text in prints if not _is_quoted(text, marker)]
                lines += unsafe
                unexplained += [name] if is_damaged and not unsafe else []
        if rotated.errors and not lines:
            lost = [str(leaf) for path, leaf in patched.leaves.items() if path not in rotated.leaves]
            names = [name for name, value in patched.looked_up.items() if any(str(value) in text for text in lost)]
            unexplained += names or list(rotated.looked_up)
        return {"unsafe_lines": lines, "unsafe_names": unexplained}

    def _render(self, copies: dict[str, str], is_rotated: bool = False) -> _Rendering:
        rendering, minion = _Rendering(), self._minion

        def look_up(_minion_id: str, name: str, env: str | None) -> object:
            rendering.lookups.add((name, env))
            try:
                value = rendering.looked_up[name] = self._stand_in.get(
                    self._opts, minion["id"], name, env, bool(copies)
                )
            except ColonnadeError as error:
                rendering.unavailable.add(name)
                rendering.errors.append(f"the lookup of {name} failed with {error}")
                raise
            return _make_marker(name) + _AWKWARD_SUFFIX if is_rotated and isinstance(value, str) else value

        signal.alarm(export_worker.MINION_LIMIT_S)
        self._watch.copies = copies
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


def _is_quoted(printed: str, marker: str) -> bool:
    value = marker + _AWKWARD_SUFFIX
    try:
        return json.dumps(value)[1:-1] in printed or any(
            value in str(leaf) for _, leaf in _flatten(salt.utils.yaml.safe_load(printed), ())
        )
    except (yaml.YAMLError, ValueError):
        return False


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
    for minion in order["tasks"]:
        yield _MinionProof(opts, order, minion, watch).run()


def main() -> None:
    export_worker.main(_prove_minions)
