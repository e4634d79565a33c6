"""Writes one patch for each repository of the tree."""

import difflib
import os
import pathlib
import re
import tempfile

from ..errors import misconfigured
from ..files import describe_fault
from .tree_files import TreeFile

_HEADER = "Look secrets up in Colonnade. This patch contains their old values, so keep it private.\n\n"
# Unlike git, patch keeps a file's owner and mode. The options keep old values out of .orig and .rej files.
_PATCH_COMMAND = "patch -p1 --no-backup-if-mismatch -r -"


def require_writable_folder(path: str, what: str) -> None:
    try:
        tempfile.TemporaryFile(dir=os.path.dirname(path)).close()
    except OSError as error:
        raise misconfigured(f"{what} cannot be written: {describe_fault(path, error)}") from None


def require_patch_path(path: str) -> None:
    """Raise ``misconfigured`` unless a patch can be written there without replacing another kind of file."""
    require_writable_folder(path, "the patch")
    try:
        content = pathlib.Path(path).read_bytes() if os.path.isfile(path) else None
    except OSError as error:
        raise misconfigured(f"the patch cannot be written: {describe_fault(path, error)}") from None
    if os.path.lexists(path) and (content is None or (content and not content.startswith(_HEADER.encode()))):
        raise misconfigured(f"{path} exists and is not an earlier patch: choose another name for patch=")


def write_patches(path: str, texts: dict[TreeFile, str], cache_dir: str) -> list[str]:
    """Write the patches with mode 0600, and return instructions for applying each."""
    by_repository: dict[str | None, list[TreeFile]] = {}
    for file in texts:
        parents = pathlib.Path(file.path).parents
        repository = next((str(folder) for folder in parents if os.path.exists(folder / ".git")), None)
        by_repository.setdefault(repository, []).append(file)
    instructions = []
    for number, (repository, files) in enumerate(by_repository.items(), 1):
        base = repository or os.path.commonpath([part for file in files for part in (file.root, file.path)])
        target = path if number == 1 else f"{path}.{number}"
        diffs = (_format_diff(file, texts[file], base, repository is not None) for file in files)
        require_patch_path(target)
        write_private_file(target, _HEADER + "".join(diffs))
        if files[0].is_checkout(cache_dir):
            clone = f"your clone of the git_pillar repository that has {files[0].name} for {files[0].env}"
            instructions.append(f"in {clone}, run: git apply {target}")
        else:
            instructions.append(f"in {base}, run: {_PATCH_COMMAND} <{target}")
    return instructions


def split_lines(text: str) -> list[str]:
    """Split as git does, whereas ``str.splitlines`` also splits at form feeds and other separators."""
    return re.findall(r".*\n|.+", text)


def _format_diff(file: TreeFile, text: str, base: str, is_repository: bool) -> str:
    name = os.path.relpath(file.path, base)
    end = "\t" if " " in name else ""
    lines = difflib.unified_diff(split_lines(file.text), split_lines(text), f"a/{name}{end}", f"b/{name}{end}")
    # With this header, git resolves paths from the top of the repository. Without it, from the current folder.
    header = f"diff --git a/{name} b/{name}\n" if is_repository else ""
    return header + "".join(line if line[-1] == "\n" else f"{line}\n\\ No newline at end of file\n" for line in lines)


def write_private_file(path: str, text: str) -> None:
    with tempfile.NamedTemporaryFile(dir=os.path.dirname(path), delete=False) as file:
        file.write(text.encode())
    os.replace(file.name, path)
