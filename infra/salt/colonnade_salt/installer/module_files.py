"""The module's folder, with its own copy of the ``redis`` package."""

import hashlib
import importlib.util
import os
import pathlib
import re
import tempfile

from colonnade_salt.installer.redis_copy import copy_redis
from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.library_copy import remove_library_copy

_SOURCE_DIR = pathlib.Path(__file__).parents[1]
# Our files, including those that this version lacks. packages/cli/src/host/salt-module.ts has the same rule.
_OWN_FILE = re.compile(r"^(lib|installer|vendor)/|(^|/)colonnade\w*\.(py|sls)$")

# The contents of files by their relative paths.
Tree = dict[str, bytes]


def read_installed_module(folder: pathlib.Path) -> Tree:
    """Raises ``misconfigured`` if replacing the folder would delete somebody else's file."""
    tree = _read_tree(folder)
    for name in tree:
        if not _OWN_FILE.search(name) and not (_SOURCE_DIR / name).exists():
            raise misconfigured(f"{folder / name} is not part of Colonnade's module. Move it to another folder.")
    return tree


def build_module(installed: Tree, wheels: list[str]) -> Tree:
    """Return this installer's module, and the ``redis`` package, which is downloaded only once."""
    module = {name: data for name, data in _read_tree(_SOURCE_DIR).items() if not name.startswith("vendor/")}
    module["pillar/colonnade.py"] = remove_library_copy(module["pillar/colonnade.py"])
    vendored = {name: data for name, data in installed.items() if name.startswith("vendor/")}
    if wheels or "vendor/redis/__init__.py" not in vendored:
        with tempfile.TemporaryDirectory(prefix="colonnade-") as folder:
            copy = _read_tree(copy_redis(pathlib.Path(folder), wheels))
        vendored = {f"vendor/{name}": data for name, data in copy.items()}
    return {**module, **vendored}


def compute_digest(tree: Tree) -> str:
    return hashlib.sha256(repr(sorted(tree.items())).encode()).hexdigest()


def is_compiled(folder: pathlib.Path) -> bool:
    return os.path.exists(importlib.util.cache_from_source(str(folder / "pillar" / "colonnade.py")))


def write_tree(folder: pathlib.Path, tree: Tree) -> None:
    for name, data in tree.items():
        file = folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(data)
    (folder / "join").chmod(0o755)


def _read_tree(folder: pathlib.Path) -> Tree:
    files = (file for file in folder.rglob("*") if file.is_file() and file.parent.name != "__pycache__")
    return {str(file.relative_to(folder)): file.read_bytes() for file in files}
