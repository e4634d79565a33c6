"""Reads the text files below the master's pillar roots and git_pillar checkouts."""

import dataclasses
import functools
import glob
import os
import pathlib
import re
from collections.abc import Collection, Iterator
from typing import Any

from .scalars import blank_jinja

SHEBANG = re.compile(r"#!(?!/)([^\r\n]*)")
_IMPORT = re.compile(r"\{%[-+]?\s*(?:import_yaml|import|from|include)\s(.*?)%\}", re.S)
_MAX_FILE_BYTES = 16 * 1024 * 1024


@dataclasses.dataclass(eq=False)
class TreeFile:
    """``path`` has no symbolic links, and ``name`` is relative to ``root``."""

    path: str
    root: str
    env: str
    name: str
    text: str
    default_renderer: str = "jinja|yaml"
    is_imported: bool = False
    # How reports name the file.
    label: str = ""
    # The environments besides `env` whose roots contain this very file.
    other_envs: list[str] = dataclasses.field(default_factory=list)

    @property
    def envs(self) -> list[str]:
        return [self.env, *self.other_envs]

    @functools.cached_property
    def renderers(self) -> list[str]:
        """Empty for a file that Salt isn't known to render, which another program may read as it is."""
        if not self.name.endswith(".sls"):
            return ["jinja", "yaml"] if self.is_imported else []
        shebang = SHEBANG.match(self.text)
        pipe = (shebang[1] if shebang else self.default_renderer).replace("yaml_jinja", "jinja|yaml")
        return [renderer.strip() for renderer in pipe.split("|")]

    @property
    def is_patchable(self) -> bool:
        return [name for name in self.renderers if name not in ("gpg", "nacl")] in (["yaml"], ["jinja", "yaml"])

    @functools.cached_property
    def blanked(self) -> str:
        return blank_jinja(self.text) if "jinja" in self.renderers else self.text

    @property
    def is_template(self) -> bool:
        return self.blanked != self.text

    @property
    def stem(self) -> str:
        return os.path.splitext(self.name)[0].removesuffix("/init")

    @functools.cached_property
    def _import_suffixes(self) -> tuple[str, ...]:
        literals = (re.findall(r"""["']([^"']*)["']""", statement) for statement in _IMPORT.findall(self.text))
        return tuple("/" + re.sub(r"^(\.*/)+", "", strings[-1]) for strings in literals if strings)

    def imports(self, other: "TreeFile") -> bool:
        """Whether a Jinja statement names the other file. Only rendering reveals a fully computed name."""
        return f"/{other.name}".endswith(self._import_suffixes)

    def is_checkout(self, cache_dir: str) -> bool:
        """Whether the file is in git_pillar's own copy of a repository."""
        return pathlib.Path(self.path).is_relative_to(os.path.realpath(f"{cache_dir}/git_pillar"))

    def locate(self, offset: int) -> str:
        line = self.text.count("\n", 0, offset) + 1
        return f"{self.label}:{line}"


def list_roots(opts: dict[str, Any], trees: list[Any], requested_envs: Collection[str] = ()) -> list[tuple[str, str]]:
    """A root of ``__env__`` serves any environment, of which only ``base`` and ``requested_envs`` are known."""
    roots = []
    for by_env in (opts["pillar_roots"], *(tree["roots"] for tree in trees)):
        for env, folder in ((env, folder) for env, folders in by_env.items() for folder in folders):
            if env != "__env__" or env not in folder:
                dynamic = [name for name in ("base", *requested_envs) if name not in by_env]
                roots += [(name, folder) for name in (dynamic or ["base"] if env == "__env__" else [env])]
                continue
            for path in sorted(glob.glob(glob.escape(folder).replace(env, "*"))):
                roots.append((re.sub(re.escape(folder).replace(env, "([^/]*)"), r"\1", path), path))
    return list(dict.fromkeys(roots))


def read_tree_files(roots: list[tuple[str, str]], default_renderer: str) -> list[TreeFile]:
    """``roots`` are pairs of an environment and a folder. A file that several of them contain is read once."""
    by_path: dict[str, TreeFile] = {}
    real_roots = [(env, os.path.realpath(root)) for env, root in roots]
    served: set[tuple[str, str]] = set()
    # The first environment of a file labels it, and names are chosen in the order of the files.
    for env, root in sorted(real_roots, key=lambda pair: pair[0] != "base"):
        own = {folder for other, folder in real_roots if other == env}
        nested = tuple(f"{folder}/" for _, folder in real_roots if folder not in own and folder.startswith(f"{root}/"))
        for path in _list_served(root, nested):
            name, real_path = os.path.relpath(path, root), os.path.realpath(path)
            if file := by_path.get(real_path):
                # An earlier root of the environment may override this file.
                if env not in file.envs and (env, name) not in served:
                    file.other_envs.append(env)
            elif text := _read_text(path):
                by_path[real_path] = TreeFile(real_path, root, env, name, text, default_renderer)
            served.add((env, name))
    files, labels = list(by_path.values()), set()
    importers = [file for file in files if _IMPORT.search(file.text)]
    for file in files:
        file.is_imported = any(importer.imports(file) for importer in importers)
        label = file.name if file.env == "base" else f"{file.env}/{file.name}"
        file.label = file.path if label in labels else label
        labels.add(label)
    return files


def _list_served(root: str, nested: tuple[str, ...]) -> Iterator[pathlib.Path]:
    """A file in another environment's root below this one counts only if this root's own files name it."""
    paths = list(_walk(root))
    own = (path for path in paths if nested and not str(path).startswith(nested))
    words = {word for path in own for word in re.findall(r"\w[\w./-]*", _read_text(path))}
    for path in paths:
        name = os.path.relpath(path, root)
        sls = name.removesuffix(".sls").removesuffix("/init")
        # A top file names the environment itself.
        spellings = (name, sls, sls.replace("/", ".")) if "/" in sls else (name,)
        if not str(path).startswith(nested) or not words.isdisjoint(spellings):
            yield path


def _walk(root: str) -> Iterator[pathlib.Path]:
    visited = set()
    for folder, subfolders, names in os.walk(root, followlinks=True):
        visited.add(os.path.realpath(folder))
        visible = sorted(name for name in subfolders if not name.startswith("."))
        subfolders[:] = [name for name in visible if os.path.realpath(f"{folder}/{name}") not in visited]
        yield from (pathlib.Path(folder, name) for name in sorted(names))


def _read_text(path: pathlib.Path) -> str:
    try:
        return path.read_bytes().decode() if path.is_file() and path.stat().st_size <= _MAX_FILE_BYTES else ""
    except (UnicodeDecodeError, PermissionError):
        # Salt can't render such a file either.
        return ""
