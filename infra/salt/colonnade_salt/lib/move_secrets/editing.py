"""Edits a tree's local files. Salt sees either the old file or the whole new one, with the same owner and access."""

import contextlib
import errno
import os
import pathlib
import stat
import tempfile
from collections.abc import Iterator

from ..files import describe_fault
from .tree_files import TreeFile

_USE_PATCH = "add patch=FILE, and apply the patch"
# These describe a file's content, and the kernel renews them.
_INTEGRITY_ATTRIBUTES = ("security.ima", "security.evm")


def check_edits(texts: dict[TreeFile, str], cache_dir: str) -> list[str]:
    """Return the reasons why the files can't be edited. This rehearses everything but the renames."""
    if checkouts := [file for file in texts if file.is_checkout(cache_dir)]:
        return [f"{checkouts[0].label} comes from git_pillar, so it can't be edited here: {_USE_PATCH} in your clone"]
    with contextlib.ExitStack() as copies:
        return _stage(texts, copies)[1]


def edit_files(texts: dict[TreeFile, str]) -> tuple[list[str], list[str]]:
    """Return the paths that were edited, and the problems. Unless a rename fails, it edits all files or none."""
    edited: list[str] = []
    with contextlib.ExitStack() as copies:
        staged, problems = _stage(texts, copies)
        # Staging a large tree takes a while.
        if problems := problems or [problem for file in texts for problem in _find_changes(file)]:
            return edited, problems
        for file, copy in staged.items():
            try:
                os.replace(copy, file.path)
            except OSError as error:
                return edited, [_describe_failure(file, error)]
            edited.append(file.path)
    return edited, []


def _stage(texts: dict[TreeFile, str], copies: contextlib.ExitStack) -> tuple[dict[TreeFile, str], list[str]]:
    staged: dict[TreeFile, str] = {}
    problems: list[str] = []
    for file, text in texts.items():
        if changes := list(_find_changes(file)):
            problems += changes
            continue
        try:
            staged[file] = _write_copy(file.path, text, copies)
        except OSError as error:
            problems.append(_describe_failure(file, error))
    return staged, problems


def _find_changes(file: TreeFile) -> Iterator[str]:
    """A symbolic link to the file needs no care, because ``file.path`` is its target."""
    try:
        if os.path.realpath(file.path) != file.path or pathlib.Path(file.path).read_bytes() != file.text.encode():
            yield f"{file.path} has changed since it was read: run this again"
        elif os.stat(file.path).st_nlink > 1:
            yield f"{file.path} has other hard links, which would keep the old values: replace them with symbolic links"
    except OSError as error:
        yield f"{describe_fault(file.path, error)}: run this again"


def _write_copy(path: str, text: str, copies: contextlib.ExitStack) -> str:
    original = os.stat(path)
    descriptor, copy = tempfile.mkstemp(prefix=".colonnade-", dir=os.path.dirname(path))
    copies.callback(pathlib.Path(copy).unlink, missing_ok=True)
    with open(descriptor, "wb") as stream:
        stream.write(text.encode())
        stream.flush()
        os.fchown(descriptor, original.st_uid, original.st_gid)
        # Access control lists and SELinux labels. The copy may have inherited others from its folder.
        wanted, inherited = _read_attributes(path), _read_attributes(copy)
        for name in inherited.keys() - wanted.keys():
            os.removexattr(descriptor, name)
        for name, value in wanted.items() - inherited.items():
            os.setxattr(descriptor, name, value)
        os.fchmod(descriptor, stat.S_IMODE(original.st_mode))
        os.fsync(descriptor)
    return copy


def _read_attributes(path: str) -> dict[str, bytes]:
    try:
        names = os.listxattr(path) if hasattr(os, "listxattr") else []
    except OSError as error:
        if error.errno != errno.ENOTSUP:
            raise
        return {}
    return {name: os.getxattr(path, name) for name in names if name not in _INTEGRITY_ATTRIBUTES}


def _describe_failure(file: TreeFile, error: OSError) -> str:
    return f"a file can't be replaced with its owner and mode: {describe_fault(file.path, error)}: {_USE_PATCH} as root"
