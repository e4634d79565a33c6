"""A process that renders the pillars of some minions with Salt, and notes which target of the top file gave what."""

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
import salt.utils.jinja

from .values import ENCRYPTED, matches_any, text_of

MINION_LIMIT_S = 120
# For each SLS that is being rendered, the outermost first: the texts that its Jinja has imported.
_imported = []


def _watch_imports():
    """Ciphertext may stand in a file that an SLS imports."""
    get_source = salt.utils.jinja.SaltCacheLoader.get_source

    def watched(*args):
        found = get_source(*args)
        if _imported:
            _imported[-1].append(found[0])
        return found

    salt.utils.jinja.SaltCacheLoader.get_source = watched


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


class _Compiler(salt.pillar.Pillar):
    """Salt's compiler. It changes nothing, and keeps what the top file and each SLS gave."""

    def __init__(self, opts, grains, minion):
        self.targets, self.files, self.encrypted, self.of_files = [], [], set(), {}
        self._read, self._encrypted_keys = getattr(grains, "read", set()), set()
        super().__init__(opts, grains, minion["id"], minion.get("saltenv"), pillarenv=minion.get("pillarenv"))

    def top_matches(self, top, *args, **kwargs):
        matches = super().top_matches(top, *args, **kwargs)
        for env, body in top.items():
            for text, items in body.items():
                kind = next((one["match"] for one in items if isinstance(one, dict) and "match" in one), "compound")
                self.targets.append(([env, str(text), kind], super().top_matches({env: {text: items}}).get(env)))
        return matches

    def render_pstate(self, sls, saltenv, *args, **kwargs):
        is_outermost = not _imported
        if is_outermost:
            self._read.clear()
            self._encrypted_keys.clear()
        _imported.append([])
        state, mods, errors = super().render_pstate(sls, saltenv, *args, **kwargs)
        texts = _imported.pop()
        if isinstance(state, dict):
            if path := self.client.get_state(sls, saltenv).get("dest"):
                texts.append(pathlib.Path(path).read_text(errors="replace"))
            if any(map(ENCRYPTED.search, texts)):
                self._encrypted_keys.update(state)
            if is_outermost:
                # An include with `key` puts the keys of its file below another name.
                self.encrypted.update(str(key) for key in state if _has_key({key: state[key]}, self._encrypted_keys))
                self.files.append((saltenv, sls, self._decrypted(state), sorted(map(str, self._read))))
        return state, mods, errors

    def render_pillar(self, *args, **kwargs):
        pillar, errors = super().render_pillar(*args, **kwargs)
        self.of_files = self._decrypted(pillar)
        return pillar, errors

    def _decrypted(self, pillar):
        plain = copy.deepcopy(pillar)
        self.decrypt_pillar(plain)
        self.encrypted.update(str(name) for name in plain if plain[name] != pillar[name])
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
            {"values": _texts(state, keep), "grains": read}
            for glob in globs
            for its_env, sls, state, read in compiler.files
            if its_env == env and fnmatch.fnmatch(sls, glob)
        ]

    return {
        "pillar": _texts(compiler.of_files, keep),
        "targets": [(key, None if globs is None else files_of(key[0], globs)) for key, globs in compiler.targets],
        "encrypted": sorted(compiler.encrypted),
    }


def _has_key(value, keys):
    return isinstance(value, dict) and any(key in keys or _has_key(item, keys) for key, item in value.items())


class _NotExportable(Exception):
    def __init__(self, name, why):
        super().__init__(f"{name} {why}, or leave it in its file with keep={name}")


def _texts(pillar, keep):
    return {name: _exact_text(name, value) for name, value in pillar.items() if not matches_any(name, keep)}


def _exact_text(name, value):
    try:
        text = text_of(value)
    except (TypeError, ValueError):
        raise _NotExportable(name, "holds binary data or another type that JSON lacks: make it text") from None
    if not isinstance(name, str) or json.loads(text) != value:
        raise _NotExportable(name, "has a key that is not text, such as 80 or yes: quote the key")
    if ENCRYPTED.search(text):
        raise _NotExportable(name, "is still encrypted: give this master the key")
    return text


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
    _watch_imports()
    _list_modules_once()
    for minion in order["minions"]:
        signal.alarm(MINION_LIMIT_S)
        try:
            result = _render(opts, minion, order["keep"], order["watch"])
        except _NotExportable as error:
            result = {"error": str(error)}
        print(json.dumps(result), file=results, flush=True)
