"""Salt's compiler, which also tells what the top file lists and what each SLS gives, for any grains."""

import copy
import fnmatch
import functools
import json
import pathlib

import jinja2
import salt.loader.lazy
import salt.pillar
import salt.utils.entrypoints

from ..outline import NoOutline, from_outline, read_key, to_outline, write_key
from .decryption import Rendering, changed, under_way, watch_salt
from .values import ENCRYPTED, field_id, keys_of, leaves, matches_any, text_of

# The names of the grains that templates have read, since somebody last cleared it.
read_grains = set()
_MODULES = salt.loader.lazy.LOADED_BASE_NAME


@functools.cache
def prepare_salt():
    """Change the Salt of this process, so that a :class:`Compiler` can watch it."""
    watch_salt()
    _list_modules_once()
    load, compile_template = salt.loader.lazy.LazyLoader._load_module, salt.pillar.compile_template

    def load_unwatched(*args):
        # A module reads grains to tell whether it fits this host.
        before = set(read_grains)
        try:
            return load(*args)
        finally:
            read_grains.intersection_update(before)

    def compile_once(path, renderers, *args, **kwargs):
        render = functools.partial(compile_template, path, renderers, *args, **kwargs)
        return under_way[-1].compiler.remembered(repr((path, args, kwargs)), render) if under_way else render()

    salt.loader.lazy.LazyLoader._load_module = load_unwatched
    salt.pillar.compile_template = compile_once


@functools.cache
def compile_templates_once():
    """A proof renders one template many times, and Jinja spends most of that time on compiling it."""
    compile_source, codes = jinja2.Environment.compile, {}

    def compile_once(environment, source, *args, **kwargs):
        syntax = [value for value in vars(environment).values() if isinstance(value, (str, bool))]
        if (key := repr((source, args, kwargs, syntax))) not in codes:
            codes[key] = compile_source(environment, source, *args, **kwargs)
        return codes[key]

    jinja2.Environment.compile = compile_once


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


class WatchedGrains(dict):
    """Notes which grains a template reads. It stays one object through Salt's copies of its options."""

    def __deepcopy__(self, memo):
        return self

    def __getitem__(self, name):
        read_grains.add(name)
        return super().__getitem__(name)

    def __contains__(self, name):
        read_grains.add(name)
        return super().__contains__(name)

    def get(self, name, default=None):
        read_grains.add(name)
        return super().get(name, default)

    def items(self):
        read_grains.update(self)
        return super().items()

    def values(self):
        read_grains.update(self)
        return super().values()

    def __iter__(self):
        # With this method, dict(grains) and grains.copy() read each grain through __getitem__.
        return super().__iter__()


class Given(dict):
    """
    Salt's record of included files. It begins with those that every minion has before, so no collection repeats them.

    ``asked``: those of them that a file has included.
    """

    def __init__(self, names, asked):
        super().__init__(dict.fromkeys(names))
        self._names, self._asked = names, asked

    def __getitem__(self, sls):
        self._asked.update({sls} & set(self._names))
        return super().__getitem__(sls)


class Compiler(salt.pillar.Pillar):
    """
    For one id. ``keep``: globs of names to leave out. Values come as JSON texts of outlines, by name.

    Salt's modules hold the options of the compiler that loaded them last. So compilers that are in use together need
    different ``modules``: the name below which Salt loads them.
    """

    def __init__(self, opts, grains, minion, keep, modules=_MODULES):
        # Triples of a target, its files, and whether the minion matches it. A file is an environment and an SLS.
        self.targets, self.of_files = [], {}
        # Names from files that are encrypted as a whole, and the `field_id` of each decrypted value.
        self.encrypted, self.decrypted = set(), set()
        self._grains, self._keep, self._is_skipping = grains, keep, False
        # The files that it has rendered, also as includes.
        self.used = set()
        self._sources, self._remembered = {}, {}
        self._whole_files, self._encrypted_keys, self._opened = set(), set(), set()
        self._modules = modules
        self._use_own_modules()
        super().__init__(dict(opts), grains, minion["id"], minion.get("saltenv"), pillarenv=minion.get("pillarenv"))

    def set_grains(self, grains):
        """What follows is rendered with these grains."""
        self._use_own_modules()
        self._grains.clear()
        self._grains.update(copy.deepcopy(grains))

    def _use_own_modules(self):
        salt.loader.lazy.LOADED_BASE_NAME = self._modules

    def load_other_sources(self):
        """With ``ext_pillar_first``, the files can read what the other external pillars give."""
        if self.opts["ext_pillar"]:
            self._is_skipping = True
            self.compile_pillar()

    def listed(self, top):
        """Yield each target of a rendered top file with its items and its files."""
        for env, body in top.items():
            for text, items in body.items() if self.opts["pillarenv"] in (None, "", env) else ():
                kind = next((one["match"] for one in items if isinstance(one, dict) and "match" in one), "compound")
                globs = [one for one in items if isinstance(one, str)]
                names = [sls for glob in globs for sls in fnmatch.filter(self.avail.get(env, ()), glob) or [glob]]
                yield (env, text, kind), items, [(env, sls) for sls in names]

    def render_file(self, env, sls, given):
        """The values of one SLS with its includes but the :class:`Given`, and Salt's errors. Raises ``NoOutline``."""
        state, _, errors = self.render_pstate(sls, env, given)
        if errors or not isinstance(state, dict):
            return {}, errors
        # An include with `key` puts the keys of its file below another name.
        self.encrypted.update(str(key) for key in state if _has_key({key: state[key]}, self._encrypted_keys))
        plain = self._decrypted(state)
        self._opened.update(changed(state, plain))
        texts = self.texts(plain)
        for name, text in texts.items() if self._opened else ():
            for path, scalar in leaves(json.loads(text), (write_key(name),)):
                if (read_key(keys_of(path)[-1]), from_outline(scalar)) in self._opened:
                    self.decrypted.add(field_id(path, scalar))
        return texts, []

    def texts(self, pillar):
        """Raises ``NoOutline``."""
        return {name: _exact_text(name, value) for name, value in pillar.items() if not matches_any(name, self._keep)}

    def describe(self, fault):
        """A ``NoOutline`` with its file, and what to do."""
        file = next((f"{file}: " for file, state in self._sources.items() if _has_fault(state, fault)), "")
        return f"{file}{fault}, or leave it in its file with keep={read_key(fault.path[0])}"

    def remembered(self, key, render):
        """A file is rendered again only if a grain that it has read is different now."""
        known, rendering = self._remembered.setdefault(key, []), under_way[-1]
        for seen, state in known:
            if all(repr(dict.get(self._grains, name)) == value for name, value in seen.items()):
                read_grains.update(seen)
                rendering.is_repeated = True
                return copy.deepcopy(state)
        before = set(read_grains)
        read_grains.clear()
        try:
            state = render()
            known.append(({name: repr(dict.get(self._grains, name)) for name in read_grains}, copy.deepcopy(state)))
            return state
        finally:
            read_grains.update(before)

    def top_matches(self, top, *args, **kwargs):
        if self._is_skipping:
            return {}
        matches = super().top_matches(top, *args, **kwargs)
        for (env, text, kind), items, files in self.listed(top):
            is_member = env in super().top_matches({env: {text: items}})
            self.targets.append(((env, str(text), kind), files, is_member))
        return matches

    def render_pstate(self, sls, saltenv, *args, **kwargs):
        self.used.add((saltenv, sls))
        under_way.append(Rendering(sls, self))
        try:
            state, mods, errors = super().render_pstate(sls, saltenv, *args, **kwargs)
        finally:
            rendering = under_way.pop()
        if isinstance(state, dict):
            path = self.client.get_state(sls, saltenv).get("dest")
            # An included file comes before the one that includes it.
            self._sources[path or sls] = state
            self._opened |= rendering.opened
            if path and not rendering.is_repeated:
                rendering.texts.append(pathlib.Path(path).read_text(errors="replace"))
            if rendering.is_whole_secret(state):
                self._whole_files.add(sls)
            if sls in self._whole_files:
                self._encrypted_keys.update(state)
        return state, mods, errors

    def render_pillar(self, *args, **kwargs):
        pillar, errors = super().render_pillar(*args, **kwargs)
        self.of_files = self._decrypted(pillar)
        return pillar, errors

    def _decrypted(self, pillar):
        if not self.opts.get("decrypt_pillar"):
            return pillar
        plain = copy.deepcopy(pillar)
        self.decrypt_pillar(plain)
        return plain


def _has_key(value, keys):
    return isinstance(value, dict) and any(key in keys or _has_key(item, keys) for key, item in value.items())


def _exact_text(name, value):
    if not isinstance(name, str):
        raise NoOutline((write_key(str(name)),), "is a name that is not text: quote it")
    root = (write_key(name),)
    text = text_of(outline := to_outline(value, root))
    if ENCRYPTED.search(text):
        path = next((path for path, scalar in leaves(outline, root) if ENCRYPTED.search(str(scalar))), root)
        raise NoOutline(path, "is still encrypted: give this master the key")
    return text


def _has_fault(state, fault):
    """An include with ``key`` puts more keys before a path."""
    for name, value in state.items():
        try:
            _exact_text(name, value)
        except NoOutline as found:
            if found.why == fault.why and found.path == fault.path[-len(found.path) :]:
                return True
    return False
