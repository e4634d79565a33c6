"""Changes files so that any error, or Ctrl-C, restores all of them."""

import compileall
import contextlib
import os
import pathlib
import secrets
import shutil
import signal
import tempfile
from collections.abc import Callable, Iterator

from colonnade_salt.installer.config_draft import ConfigDraft
from colonnade_salt.installer.module_files import Tree, write_tree

Owner = tuple[int, int]


class Transaction:
    def __init__(self) -> None:
        self.created_folders: list[str] = []
        self._undo = contextlib.ExitStack()
        self._cleanup = contextlib.ExitStack()
        self.after_undo: Callable[[], None] | None = None

    def __enter__(self) -> "Transaction":
        return self

    def __exit__(self, error_type: object, *_: object) -> None:
        with _ignore_interruptions():
            (self._undo if error_type else self._cleanup).close()
        if error_type and self.after_undo:
            self.after_undo()

    def create_folder(self, folder: pathlib.Path, private_to: Owner | None = None) -> None:
        if folder.exists():
            return
        self.create_folder(folder.parent)
        folder.mkdir(0o700 if private_to else 0o755)
        self._undo.callback(folder.rmdir)
        self.created_folders.append(str(folder))
        if private_to:
            os.chown(folder, *private_to, follow_symlinks=False)

    def write(self, file: pathlib.Path, data: bytes | None, private_to: Owner | None = None) -> None:
        """Replace a file, or delete it if ``data`` is None."""
        self.create_folder(file.parent)
        if os.path.lexists(file):
            # A hard link restores the very same file, even on a full disk. Salt's includes skip hidden names.
            backup = file.with_name(f".colonnade-{secrets.token_hex(8)}")
            self._undo.callback(_restore, backup, file)
            os.link(file, backup, follow_symlinks=False)
            self._cleanup.callback(_delete_backup, backup)
        else:
            self._undo.callback(file.unlink, missing_ok=True)
        if data is None:
            file.unlink()
        else:
            replace_file(file, data, private_to)

    def write_config(self, draft: ConfigDraft) -> None:
        draft.assert_files_unchanged()
        for name, text in draft.texts.items():
            file = pathlib.Path(name)
            if text is None:
                self.write(file, None)
            else:
                self.write(file.resolve(), text.encode())
        draft.assert_salt_agrees()

    def replace_module(self, folder: pathlib.Path, module: Tree) -> None:
        """Prepare the new folder next to the old one, because a running master skips a module that is missing."""
        self.create_folder(folder.parent)
        work = pathlib.Path(tempfile.mkdtemp(prefix=".colonnade-", dir=folder.parent))
        self._cleanup.callback(shutil.rmtree, work)
        self._undo.callback(shutil.rmtree, work)
        write_tree(work / "new", module)
        # Salt's user can't write bytecode here, and would compile the module again for every minion.
        compileall.compile_dir(work / "new", ddir=folder, quiet=2)
        for source, target in ((folder, work / "old"), (work / "new", folder)):
            if source.exists():
                self._undo.callback(_restore, target, source)
                source.rename(target)


def replace_file(file: pathlib.Path, data: bytes, private_to: Owner | None) -> None:
    """Write a file atomically. Unless it is private, it keeps its owner and permissions."""
    descriptor, draft = tempfile.mkstemp(prefix=".colonnade-", dir=file.parent)
    try:
        with open(descriptor, "wb") as stream:
            if private_to:
                os.fchown(descriptor, *private_to)
            elif file.exists():
                os.fchown(descriptor, file.stat().st_uid, file.stat().st_gid)
                shutil.copystat(file, draft)
            else:
                os.fchmod(descriptor, 0o644)
            stream.write(data)
            stream.flush()
            os.fsync(descriptor)
        os.replace(draft, file)
    finally:
        pathlib.Path(draft).unlink(missing_ok=True)


def _delete_backup(backup: pathlib.Path) -> None:
    """Keep the folder's modification time, or ``colonnade.check`` would ask for another restart."""
    status = backup.parent.stat()
    backup.unlink()
    with contextlib.suppress(OSError):
        os.utime(backup.parent, ns=(status.st_atime_ns, status.st_mtime_ns))


def _restore(backup: pathlib.Path, original: pathlib.Path) -> None:
    if os.path.lexists(backup):
        backup.rename(original)
        # Renaming does nothing if both names are links to the same file.
        backup.unlink(missing_ok=True)


@contextlib.contextmanager
def _ignore_interruptions() -> Iterator[None]:
    with contextlib.ExitStack() as handlers:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            handlers.callback(signal.signal, number, signal.signal(number, signal.SIG_IGN))
        yield
