"""The master on this host: its user, its folders, and what an earlier installer did."""

import dataclasses
import fcntl
import json
import os
import pathlib
import pwd

import salt.config
import salt.syspaths

from colonnade_salt.lib.config_files import GUARD, GUARD_FILE, ConfigFiles, Settings, list_names
from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.migrations import migrate_receipt
from colonnade_salt.lib.setup_checks import RECEIPT_FILE


@dataclasses.dataclass
class Receipt:
    joined: bool = False
    trial: bool = False
    # What the last installer proposed. An option with another value is the user's.
    options: Settings = dataclasses.field(default_factory=dict)
    module_digest: str = ""
    created_folders: list[str] = dataclasses.field(default_factory=list)
    # Empty until an installer has named one.
    installation_id: str = ""

    def to_bytes(self) -> bytes:
        return json.dumps(dataclasses.asdict(self), indent=2, sort_keys=True).encode() + b"\n"


class Host:
    """Keeps other installers out until the process ends. Raises ``misconfigured``."""

    def __init__(self) -> None:
        self.config_dir = pathlib.Path(os.path.abspath(os.environ.get("SALT_CONFIG_DIR") or salt.syspaths.CONFIG_DIR))
        self.main_file = str(self.config_dir / "master")
        if not os.path.exists(self.main_file) and not os.path.exists(self.config_dir / "master.d"):
            raise misconfigured(f"{self.main_file} was not found. Run this as root, or set SALT_CONFIG_DIR.")
        self._lock()
        self.config = ConfigFiles(self.main_file)
        self.opts: Settings = salt.config.master_config(self.main_file)
        self.owner = self._find_owner()
        self.receipt_file = self.config_dir / RECEIPT_FILE
        self.credentials_dir = self.receipt_file.parent
        self.receipt = self._read_receipt()
        self.guard_file = self._find_guard_file()
        self.module_entry = self._find_module_entry()
        self.module_dir = pathlib.Path(self.module_entry).resolve()

    def _lock(self) -> None:
        try:
            fcntl.flock(os.open(self.config_dir, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise misconfigured("Another installer is running on this master. Wait for it to finish.") from None

    def _find_owner(self) -> tuple[int, int]:
        name = self.opts["user"]
        try:
            user = pwd.getpwnam(name)
        except KeyError:
            raise misconfigured(f"The master is configured to run as {name}, but there is no such user.") from None
        if os.geteuid() not in (0, user.pw_uid):
            raise misconfigured(f"Salt runs as the user {name}, so run the installer as root.")
        return user.pw_uid, user.pw_gid

    def _read_receipt(self) -> Receipt | None:
        try:
            stored = migrate_receipt(json.loads(self.receipt_file.read_bytes()))
            return Receipt(**{field.name: stored[field.name] for field in dataclasses.fields(Receipt)})
        except FileNotFoundError:
            return None
        except (ValueError, KeyError, TypeError):
            raise misconfigured(f"{self.receipt_file} is damaged. Delete it, and run the installer again.") from None

    def _find_guard_file(self) -> pathlib.Path:
        """Salt ignores a missing file, so it must not share the fate of the module's folder."""
        entries = self.config.settings.get("ext_pillar") or []
        listed = (entry["stack"] for entry in entries if list_names(entry) == [GUARD])
        return pathlib.Path(next(listed, self.config_dir / GUARD_FILE))

    def _find_module_entry(self) -> str:
        """A module that was installed by hand stays where it is, because file_roots may refer to it."""
        for folder in reversed(list_names(self.config.settings.get("module_dirs"))):
            if all(os.path.isfile(f"{folder}/{name}") for name in ("pillar/colonnade.py", "lib/options.py")):
                return folder
        return os.path.abspath(os.path.join(self.opts["root_dir"], "opt", "colonnade_salt"))
