"""Salt's pillar compiler, extended to report what the top file lists and what each SLS gives, for any grains."""

import contextlib
import copy
import fnmatch
import functools
import json
import pathlib
import re

import salt.exceptions
import salt.loader.lazy
import salt.pillar
import salt.utils.entrypoints

from ..lookup_names import LOOKUP_FUNCTION
from ..masking import MASK
from ..options import MARKER
from ..outline import INTEGERS, NoOutline, from_outline, read_key, to_outline, write_key, write_path
from .calls import calls_in, watch_calls
from .decryption import Rendering, changed, under_way, watch_salt
from .estate import Estate
from .live_calls import TOP_FILE, may_shape_includes
from .reader import reading, watch_templates
from .secrecy import Secrecy
from .top_entries import may_read_grains, read_fixed_entries
from .unproved import TemplateFails, Unproved
from .values import ENCRYPTED, field_id, keys_of, label_of, leaves, matches_any, text_of, words_in

_MODULES = salt.loader.lazy.LOADED_BASE_NAME


@functools.cache
def prepare_salt():
    """Patch Salt in this process, so that a :class:`Compiler` can watch it."""
    watch_salt()
    watch_calls()
    watch_templates()
    _list_modules_once()
    compile_template = salt.pillar.compile_template

    def compile_once(path, renderers, *args, **kwargs):
        render = functools.partial(compile_template, path, renderers, *args, **kwargs)
        return under_way[-1].compiler.remembered(path, repr((args, kwargs)), render) if under_way else render()

    salt.pillar.compile_template = compile_once


def _list_modules_once():
    """Cache Salt's listing of module directories, which it repeats for each minion. Modules are still reloaded."""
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


class _SharedGrains(dict):
    """Remains the same object when Salt copies its options, so that the loaded modules see each change."""

    def __deepcopy__(self, memo):
        return self


class Given(dict):
    """
    Salt's record of included files. It starts with those that every minion already has, so no collection repeats them.

    When a file includes one of these shared files, its name is added to ``asked``.
    """

    def __init__(self, names, asked):
        super().__init__(dict.fromkeys(names))
        self._names, self._asked = names, asked

    def __getitem__(self, sls):
        self._asked.update({sls} & set(self._names))
        return super().__getitem__(sls)


class Compiler(salt.pillar.Pillar):
    """
    Compiles one tree for one id. Values are returned by name, each as the JSON of its outline.

    ``order`` holds the runner's arguments ``keep``, ``secrets`` and ``secret_files``.

    Salt's modules hold the options of the compiler that loaded them last. So compilers that are in use together need
    different values for ``modules``, the package name under which Salt loads them.
    """

    def __init__(self, opts, grains, minion, tree, order, modules=_MODULES):
        # Triples of a target, its files, and whether the minion matches it. A file is an environment and an SLS.
        self.targets, self.of_files = [], {}
        # The latest top files as they were rendered, before Salt merged them.
        self.tops = []
        # Their texts, those of their imports, and the functions that they called.
        self._top_texts, self._top_calls = [], set()
        # See the fields of `Estate`.
        self._encrypted, self._decrypted_ids, self._in_secret_files = {}, set(), set()
        self._matched_globs, self._kept, self._calls = set(), set(), {}
        self._grains, self._tree, self._order, self._is_skipping = _SharedGrains(grains), tree, order, False
        # The latest result of `render_file`, the paths of the SLS files in it, and of those that include others.
        self.last_state, self.rendered, self.including = None, set(), set()
        self._sources, self._remembered = {}, {}
        self._whole_keys, self._opened, self._listed_fields, self._callers = {}, set(), set(), {}
        self._modules = modules
        self._use_own_modules()
        opts, saltenv, pillarenv = dict(opts), minion["saltenv"], minion["pillarenv"]
        if tree["is_git"]:
            # These are the options with which git_pillar renders a checkout.
            opts.update({"pillar_roots": tree["roots"], "pillarenv": pillarenv, "ext_pillar": [], "__git_pillar": True})
            [saltenv], pillarenv = tree["roots"], None
        super().__init__(opts, self._grains, minion["id"], saltenv, pillarenv=pillarenv)

    def notes(self):
        """Return what the compiler has learned about secrets and calls, for ``Estate.note``."""
        return {
            "encrypted": self._encrypted,
            "decrypted": list(self._decrypted_ids),
            "in_secret_files": list(self._in_secret_files),
            "matched_globs": list(self._matched_globs),
            "kept": list(self._kept),
            "calls": [(label, list(functions), list(names)) for label, (functions, names) in self._calls.items()],
        }

    def tagged(self, env):
        """Return the name that one of this tree's environments has outside the compiler."""
        return tagged(self._tree, env)

    def path_of(self, tag, sls):
        """Return where an SLS is, or None if it doesn't exist."""
        return self.client.get_state(sls, self._env_of(tag)).get("dest") or None

    def locate(self, path):
        """Return a file's environment and its path within that. Without a path, return those of the top file."""
        roots = [(env, root) for env, some in self.opts["pillar_roots"].items() for root in some]
        roots.sort(key=lambda one: (one[0] != (self.opts["pillarenv"] or "base"), -len(one[1])))
        for env, root in roots if path else ():
            if pathlib.Path(path).is_relative_to(root):
                return self.tagged(env), str(pathlib.Path(path).relative_to(root))
        return self.tagged(self.opts["pillarenv"] or "base"), pathlib.Path(path or "top.sls").name

    def words_near(self, paths):
        """Return the words in these files, and in all files that they name, which some branch may include or import."""
        roots = [root for some in self.opts["pillar_roots"].values() for root in some]
        words, seen, waiting = set(), set(), [pathlib.Path(path) for path in paths]
        while waiting:
            if (file := waiting.pop().resolve()) in seen:
                continue
            seen.add(file)
            words |= words_in(text := file.read_text(errors="replace"))
            for name in set(re.findall(r"[\w./*-]+", text)) if re.search("include|import", text) else ():
                sls = name.lstrip("./").replace(".", "/")
                globs = [name.lstrip("/"), f"{sls}.sls", f"{sls}/init.sls"] * (re.search(r"[a-z]", sls) is not None)
                for folder, glob in ((folder, glob) for folder in {*roots, file.parent} for glob in globs):
                    with contextlib.suppress(OSError, ValueError):
                        waiting += [one for one in pathlib.Path(folder).glob(glob) if one.is_file()]
        return words

    def set_grains(self, grains, **more):
        """Use these grains for all further renderings."""
        self._use_own_modules()
        self._grains.clear()
        self._grains.update(copy.deepcopy(grains), **more)

    def _env_of(self, tag):
        return next((one for one in self.avail if self.tagged(one) == tag), tag)

    def _use_own_modules(self):
        salt.loader.lazy.LOADED_BASE_NAME = self._modules

    def load_other_sources(self):
        """With ``ext_pillar_first``, the files can read the values of the other external pillars."""
        if self.opts["ext_pillar"] and not self._is_skipping:
            self._is_skipping = True
            self.compile_pillar()

    def listed(self, top):
        """Yield each target of a rendered top file with its environment, its items and its files."""
        for env, body in top.items():
            # A branch's top file often has a section for another environment, which Salt renders as nothing.
            is_served = env in self.opts["pillar_roots"] and self.opts["pillarenv"] in (None, "", env)
            for text, items in body.items() if is_served else ():
                kind = ["compound", *(one["match"] for one in items if isinstance(one, dict) and "match" in one)][-1]
                globs = [one for one in items if isinstance(one, str)]
                names = [sls for glob in globs for sls in fnmatch.filter(self.avail.get(env, ()), glob) or [glob]]
                optional = self.ignored_pillars.get(env, ())
                names = [sls for sls in names if sls not in optional or self.path_of(self.tagged(env), sls)]
                yield env, (self.tagged(env), text, kind), items, [(self.tagged(env), sls) for sls in names]

    def list_conditional_files(self) -> list[tuple[str, str]]:
        """Return the files that the top file may list differently if this minion's grains change."""
        if not may_read_grains(self._top_texts, self._top_calls):
            return []
        # One top file can override the entries of another.
        top = read_fixed_entries(self._top_texts[0]) if len(self.tops) == 1 else {}
        fixed = {(target, file) for _, target, _, files in self.listed(top) for file in files}
        return [file for target, files, _ in self.targets for file in files if (target, file) not in fixed]

    def render_file(self, env, sls, given):
        """Render an SLS and its includes, except :class:`Given` ones, into values and errors. Raises ``NoOutline``."""
        for found in (self._callers, self.rendered, self.including):
            found.clear()
        state, _, errors = self.render_pstate(sls, env := self._env_of(env), given)
        self.last_state = state
        if errors or not isinstance(state, dict):
            return {}, errors
        for why, keys in self._whole_keys.items():
            self._encrypted.update({str(name): why for name in state if _has_key({name: state[name]}, keys)})
        for label, (functions, keys) in self._callers.items():
            # An include with `key` puts the keys of its file below another name.
            names = [name for name in state if name in keys] or [name for name in state if _has_key(state[name], keys)]
            if LOOKUP_FUNCTION in functions and label != label_of((self.tagged(env), sls)):
                names = [name for name in state if _has_key({name: state[name]}, keys)]
            moving = [name for name in names if not matches_any(name, self._order["keep"])]
            if moving or not names:
                self._note_calls(label, functions, moving)
        plain = self._decrypted(state)
        self._opened.update(changed(state, plain))
        texts = self.texts(plain)
        kept = {str(name): _loose_text(value) for name, value in plain.items() if name not in (*texts, MARKER)}
        self._kept.update((name, text, label_of((self.tagged(env), sls))) for name, text in kept.items())
        for name, text in {**texts, **kept}.items() if self._opened or self._listed_fields else ():
            for path, scalar in leaves(json.loads(text), (write_key(name),)):
                keys = keys_of(path)
                if (read_key(keys[-1]), from_outline(scalar)) in self._opened:
                    self._decrypted_ids.add(field_id(path, scalar))
                if any(field_id(keys[at:], scalar) in self._listed_fields for at in range(len(keys))):
                    self._in_secret_files.add(field_id(path, scalar))
        return texts, []

    def texts(self, pillar):
        """Return each value as JSON, by name, except Colonnade's marker and ``keep``. Raises ``NoOutline``."""
        keep = [MARKER, *self._order["keep"]]
        return {name: _exact_text(name, value) for name, value in pillar.items() if not matches_any(name, keep)}

    def describe(self, fault):
        """Describe a ``NoOutline`` with its file and the next step, masking any secrets."""
        file = next((f"{file}: " for file, state in self._sources.items() if _has_fault(state, fault)), "")
        # The path may contain a secret, and a failed rendering reports no secrets for the runner to mask.
        estate, pillar = Estate(), json.loads(_loose_text(self.of_files))
        estate.note("", {"notes": [self.notes()]})
        for why, keys in self._whole_keys.items():
            estate.encrypted.update({name: why for name in pillar if _has_key({name: pillar[name]}, keys)})
        values = [(str(read_key(name)), text_of(value)) for name, value in pillar.items()]
        secrecy = Secrecy(estate, self._order["secrets"], [], values)
        listed = ((keys[-1], scalar) for keys, scalar in map(json.loads, self._listed_fields))
        for key, plaintext in (*self._opened, *listed):
            secrecy.known.add(str(key), str(plaintext), is_certain=True)
        shown = secrecy.visible_part(fault.path)
        path = write_path(shown) + f":{MASK}" * (shown != fault.path)
        name = secrecy.known.masked(str(read_key(fault.path[0])))
        return f"{file}{secrecy.known.scrubbed(path)} {fault.why}, or leave it in its file with keep={name}"

    def remembered(self, path, arguments, render):
        """Render a file only once for a real minion, so that its calls run once. A proof sees every rendering."""
        key, rendering = (path, arguments), under_way[-1]
        if reading and path:
            reading[-1].enter(path)
        # One rendering covers all top files, so it cannot be reused for a single one.
        if key in self._remembered and rendering.sls != "top" and not reading:
            vars(rendering).update(vars(self._remembered[key]))
            return copy.deepcopy(rendering.state)
        rendering.texts.extend([pathlib.Path(path).read_text(errors="replace")] if path else [])
        state = render()
        rendering.state = copy.deepcopy(state)
        self._remembered.update({} if reading else {key: rendering})
        return state

    def get_top(self):
        with self._watching("top") as rendering:
            found = super().get_top()
        self._top_texts, self._top_calls = rendering.texts, rendering.calls
        if functions := rendering.calls | calls_in(rendering.texts):
            self._note_calls(TOP_FILE, functions, ())
        return found

    def merge_tops(self, tops: dict) -> dict:
        self.tops = [top for some in tops.values() for top in some]
        # Salt only ever adds to these, but a proof renders many top files with one compiler.
        self.ignored_pillars.clear()
        return super().merge_tops(tops)

    def top_matches(self, top, *args, **kwargs):
        if self._is_skipping:
            return {}
        matches = super().top_matches(top, *args, **kwargs)
        for env, (tag, text, kind), items, files in self.listed(top):
            is_member = env in super().top_matches({env: {text: items}})
            self.targets.append(((tag, str(text), kind), files, is_member))
        return matches

    def render_pstate(self, sls, saltenv, mods, defaults=None):
        if reading and defaults:
            raise Unproved("passes defaults to an include")
        file = self.tagged(saltenv), sls
        path = self.client.get_state(sls, saltenv).get("dest") or sls
        try:
            with self._watching(sls) as rendering:
                state, mods, errors = super().render_pstate(sls, saltenv, mods, defaults)
        except TemplateFails:
            if under_way:
                # Salt would still give the other values of the file that includes this one.
                raise Unproved("fails for some minions", path) from None
            raise
        self.rendered.add(path)
        self.including.update([path] * ("include" in _as_mapping(rendering.state)))
        own = {key: item for key, item in _as_mapping(rendering.state).items() if key != "include"}
        if functions := rendering.calls | calls_in(rendering.texts):
            includes = repr(_as_mapping(rendering.state).get("include"))
            passes_secret = LOOKUP_FUNCTION in functions and "'defaults':" in includes
            covers_includes = passes_secret or not own or may_shape_includes(functions, "".join(rendering.texts[:1]))
            self._callers[label_of(file)] = functions, set(_as_mapping(state) if covers_includes else own)
        if isinstance(state, dict):
            # An included file comes before the one that includes it.
            self._sources[path] = state
            self._opened |= rendering.opened
            if rendering.is_whole_secret(state):
                self._whole_keys.setdefault("its file is encrypted as a whole", set()).update(state)
            if self._is_secret_file(sls):
                self._listed_fields.update(field_id(*field) for field in leaves(json.loads(_loose_text(own)), ()))
            elif [name for name in rendering.imports if self._is_secret_file(name)]:
                # A template can put any part of what it imports anywhere.
                self._whole_keys.setdefault("its file imports a secret file", set()).update(own)
        return state, mods, errors

    def render_pillar(self, *args, **kwargs):
        pillar, errors = super().render_pillar(*args, **kwargs)
        self.of_files = self._decrypted(pillar)
        return pillar, errors

    @contextlib.contextmanager
    def _watching(self, sls):
        under_way.append(rendering := Rendering(sls, self))
        try:
            yield rendering
        finally:
            under_way.pop()

    def _note_calls(self, label, functions, names):
        called, given = self._calls.setdefault(label, (set(), set()))
        called.update(functions)
        given.update(map(str, names))

    def _is_secret_file(self, name):
        """Whether a ``secret_files`` glob matches. The name and the globs can be SLS names or paths."""
        found = {glob for glob in self._order["secret_files"] if matches_any(_dotted(name), [_dotted(glob)])}
        self._matched_globs |= found
        return bool(found)

    def _decrypted(self, pillar):
        if not (self.opts.get("decrypt_pillar") or self._tree["decrypted_by"]):
            return pillar
        plain = copy.deepcopy(pillar)
        for renderer in self._tree["decrypted_by"] if ENCRYPTED.search(repr(plain)) else ():
            # A value that fails to decrypt is left unchanged, and is reported later with its path.
            with contextlib.suppress(salt.exceptions.SaltRenderError):
                plain = self.rend[renderer](plain)
        self.decrypt_pillar(plain)
        return plain


def tagged(tree, env):
    """Return a name for the tree's environment that is unique across all trees."""
    return env if not tree["tag"] else tree["tag"] if env == "base" else f"{tree['tag']}.{env}"


def _dotted(name):
    return name.removesuffix(".sls").removesuffix("/init").replace("/", ".")


def _as_mapping(state):
    return state if isinstance(state, dict) else {}


def _loose_text(value):
    """Return the outline of any value as JSON, using strings for anything that Colonnade cannot store."""

    def loose(item):
        if isinstance(item, dict):
            return {key if type(key) is int and key in INTEGERS else str(key): loose(one) for key, one in item.items()}
        if isinstance(item, (list, tuple)):
            return list(map(loose, item))
        try:
            to_outline(item)
        except NoOutline:
            return str(item)
        return item

    return text_of(to_outline(loose(value)))


def _has_key(value, keys):
    return isinstance(value, dict) and any(key in keys or _has_key(item, keys) for key, item in value.items())


def _exact_text(name, value):
    if not isinstance(name, str):
        raise NoOutline((write_key(str(name)),), "is a name that is not a string: quote it")
    root = (write_key(name),)
    text = text_of(outline := to_outline(value, root))
    if ENCRYPTED.search(text):
        path = next((path for path, scalar in leaves(outline, root) if ENCRYPTED.search(str(scalar))), root)
        raise NoOutline(path, "is still encrypted: give this master the key, and start the file with #!yaml|gpg")
    return text


def _has_fault(state, fault):
    """Whether the state has this error. Paths match by suffix, because an include with ``key`` adds a prefix."""
    for name, value in state.items():
        try:
            _exact_text(name, value)
        except NoOutline as found:
            if found.why == fault.why and found.path == fault.path[-len(found.path) :]:
                return True
    return False
