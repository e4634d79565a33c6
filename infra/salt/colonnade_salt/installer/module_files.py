"""The module's folder, with its own copy of the ``redis`` package."""

import hashlib
import importlib.util
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.library_copy import remove_library_copy

_SOURCE_DIR = pathlib.Path(__file__).parents[1]
_REDIS_REQUIREMENT = "redis>=4.5,<9"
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
    has_fallback = not wheels and importlib.util.find_spec("redis") is not None
    if wheels or not (vendored or (has_fallback and module == installed)):
        vendored = _fetch_redis(wheels, has_fallback)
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


def _fetch_redis(wheels: list[str], has_fallback: bool) -> Tree:
    sources = ["--no-index", *map(os.path.abspath, wheels)] if wheels else ["--retries=1"]
    with tempfile.TemporaryDirectory(prefix="colonnade-") as folder:
        flags = ["--quiet", "--no-input", "--no-compile", "--no-cache-dir", "--disable-pip-version-check"]
        command = [sys.executable, "-m", "pip", "install", *flags, "--only-binary=:all:", f"--target={folder}/vendor"]
        result = subprocess.run([*command, *sources, _REDIS_REQUIREMENT], cwd=folder, capture_output=True, text=True)
        if result.returncode == 0:
            return _read_tree(pathlib.Path(folder))
    if has_fallback:
        print("advice: The module uses Salt's redis package, which an upgrade of Salt can remove. See --wheel.")
        return {}
    reason = "".join(result.stderr.strip().splitlines()[-1:])
    packages = f"'{_REDIS_REQUIREMENT}'" + (" async-timeout" if sys.version_info[:3] < (3, 11, 3) else "")
    raise misconfigured(
        f"Salt's pip could not install the redis package: {reason}\n"
        f'If this master is offline, run "pip download {packages}" elsewhere, and pass each file with --wheel.'
    )
