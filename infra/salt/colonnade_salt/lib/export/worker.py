"""A process that renders the pillars of some minions with Salt, and notes which target of the top file gave what."""

import collections
import copy
import fnmatch
import functools
import json
import os
import pathlib
import signal
import sys

import salt.config
import salt.loader.lazy
import salt.pillar
import salt.utils.entrypoints

from ..outline import NoOutline, from_outline, read_key, to_outline, write_key
from .decryption import Rendering, changed, under_way, watch_salt
from .values import ENCRYPTED, field_id, keys_of, leaves, matches_any, text_of

MINION_LIMIT_S = 120


def _list_modules_once():
    """Salt lists its folders of modules many times for each minion. The modules themselves still load anew."""
    entrypoints, loader_class = salt.utils.entrypoints, salt.loader.lazy.LazyLoader
    entrypoints.iter_entry_points = functools.cache(entrypoints.iter_entry_points)
    refresh, listed = loader_class._refresh_file_mapping, {}

    def refresh_once(loader):
        key = repr((loader.tag, loader.module_dirs, loader.static_modules, sorted(loader.disabled)))
        if key not in listed:
            refresh(loader)
            listed[key] = loader.file_mapping, loader.suffix_map, loader.suffix_order
        loader.file_mapping, loader.suffix_map, loader.suffix_order = map(copy.copy, listed[key])

    loader_class._refresh_file_mapping = refresh_once


class _WatchedGrains(dict):
    """Notes which grains a template reads. It stays one object through Salt's copies of its options."""

    def __init__(self, grains):
        super().__init__(grains)
        self.read = set()

    def __deepcopy__(self, memo):
        return self

    def __getitem__(self, name):
        self.read.add(name)
        return super().__getitem__(name)

    def __contains__(self, name):
        self.read.add(name)
        return super().__contains__(name)

    def get(self, name, default=None):
        self.read.add(name)
        return super().get(name, default)


# An SLS that the top file names, with its includes. `opened`: see `Rendering`.
_File = collections.namedtuple("_File", "env sls state grains opened")


class _Compiler(salt.pillar.Pillar):
    """Salt's compiler. It changes nothing, and keeps what the top file and each SLS gave."""

    def __init__(self, opts, grains, minion):
        self.targets, self.files, self.encrypted, self.of_files = [], [], set(), {}
        # The path and the result of each SLS. An included one comes before the one that includes it.
        self.sources = []
        self._read, self._encrypted_keys, self._opened = getattr(grains, "read", set()), set(), set()
        super().__init__(opts, grains, minion["id"], minion.get("saltenv"), pillarenv=minion.get("pillarenv"))

    def top_matches(self, top, *args, **kwargs):
        matches = super().top_matches(top, *args, **kwargs)
        for env, body in top.items():
            for text, items in body.items():
                kind = next((one["match"] for one in items if isinstance(one, dict) and "match" in one), "compound")
                self.targets.append(([env, str(text), kind], super().top_matches({env: {text: items}}).get(env)))
        return matches

    def render_pstate(self, sls, saltenv, *args, **kwargs):
        is_outermost = not under_way
        if is_outermost:
            # What was decrypted stays known, because Salt does not render an included file twice.
            self._read.clear()
        under_way.append(Rendering(sls))
        try:
            state, mods, errors = super().render_pstate(sls, saltenv, *args, **kwargs)
        finally:
            rendering = under_way.pop()
        if isinstance(state, dict):
            if path := self.client.get_state(sls, saltenv).get("dest"):
                rendering.texts.append(pathlib.Path(path).read_text(errors="replace"))
            self.sources.append((path or sls, state))
            self._opened |= rendering.opened
            if rendering.is_whole_secret(state):
                self._encrypted_keys.update(state)
            if is_outermost:
                # An include with `key` puts the keys of its file below another name.
                self.encrypted.update(str(key) for key in state if _has_key({key: state[key]}, self._encrypted_keys))
                plain = self._decrypted(state)
                opened = self._opened | set(changed(state, plain))
                self.files.append(_File(saltenv, sls, plain, sorted(map(str, self._read)), opened))
        return state, mods, errors

    def render_pillar(self, *args, **kwargs):
        pillar, errors = super().render_pillar(*args, **kwargs)
        self.of_files = self._decrypted(pillar)
        return pillar, errors

    def _decrypted(self, pillar):
        plain = copy.deepcopy(pillar)
        self.decrypt_pillar(plain)
        return plain


def _render(opts, minion, keep, watch):
    grains = {**minion["grains"], "id": minion["id"]}
    compiler = _Compiler(dict(opts), _WatchedGrains(grains) if watch else grains, minion)
    errors = compiler.compile_pillar().get("_errors")
    if errors:
        # A template that writes out all grains needs an ordinary mapping.
        return _render(opts, minion, keep, False) if watch else {"error": str(errors[0]).splitlines()[0]}

    def files_of(env, globs):
        return [
            {"values": _texts(file.state, keep), "grains": file.grains}
            for glob in globs
            for file in compiler.files
            if file.env == env and fnmatch.fnmatch(file.sls, glob)
        ]

    try:
        return {
            "pillar": _texts(compiler.of_files, keep),
            "targets": [(key, None if globs is None else files_of(key[0], globs)) for key, globs in compiler.targets],
            "encrypted": sorted(compiler.encrypted),
            "decrypted": [field for file in compiler.files if file.opened for field in _opened_fields(file, keep)],
        }
    except NoOutline as fault:
        return {"error": _describe(fault, compiler)}


def _has_key(value, keys):
    return isinstance(value, dict) and any(key in keys or _has_key(item, keys) for key, item in value.items())


def _opened_fields(file, keep):
    for name, text in _texts(file.state, keep).items():
        for path, scalar in leaves(json.loads(text), (write_key(name),)):
            if (read_key(keys_of(path)[-1]), from_outline(scalar)) in file.opened:
                yield field_id(path, scalar)


def _texts(pillar, keep):
    return {name: _exact_text(name, value) for name, value in pillar.items() if not matches_any(name, keep)}


def _exact_text(name, value):
    if not isinstance(name, str):
        raise NoOutline((write_key(str(name)),), "is a name that is not text: quote it")
    root = (write_key(name),)
    text = text_of(outline := to_outline(value, root))
    if ENCRYPTED.search(text):
        path = next((path for path, scalar in leaves(outline, root) if ENCRYPTED.search(str(scalar))), root)
        raise NoOutline(path, "is still encrypted: give this master the key")
    return text


def _describe(fault, compiler):
    name = read_key(fault.path[0])
    file = next((f"{file}: " for file, state in compiler.sources if _has_fault(state, fault)), "")
    return f"{file}{fault}, or leave it in its file with keep={name}"


def _has_fault(state, fault):
    """An include with ``key`` puts more keys before a path."""
    for name, value in state.items():
        try:
            _exact_text(name, value)
        except NoOutline as found:
            if found.why == fault.why and found.path == fault.path[-len(found.path) :]:
                return True
    return False


def main():
    """Read the order from standard input, and write a line of JSON for each minion."""
    order = json.load(sys.stdin)
    # Renderers may print.
    results = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    opts = salt.config.master_config(order["config"])
    # Other external pillars are not exported, but with ext_pillar_first the files may read them.
    others = [entry for entry in opts["ext_pillar"] or [] if "colonnade" not in entry]
    opts["ext_pillar"] = others if opts.get("ext_pillar_first") else []
    watch_salt()
    _list_modules_once()
    for minion in order["minions"]:
        signal.alarm(MINION_LIMIT_S)
        result = _render(opts, minion, order["keep"], order["watch"])
        print(json.dumps(result), file=results, flush=True)
