"""Combines the options and credentials that an installer carries with those that the master already has."""

import base64
import contextlib
import dataclasses
import json
import os
import pathlib
from collections.abc import Mapping
from typing import Any

from colonnade_salt.installer.host import Host
from colonnade_salt.lib.config_files import Settings
from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.files import decode_text
from colonnade_salt.lib.options import MARKER, given_options

_CREDENTIAL_OPTIONS = {
    "token": "token_file",
    "inventory-token": "inventory_token_file",
    "redis-password": "password_file",
}
# Every file that the CLI may include. See packages/cli/src/master-installer/options-file.ts.
FILE_NAMES = (
    *_CREDENTIAL_OPTIONS,
    *("ca.crt", "api-ca.crt", "client.crt", "client.key", "sentinel-password", "viewer-token"),
)


@dataclasses.dataclass(frozen=True)
class Connection:
    """What the CLI put into the installer. It is empty for a module's own ``join``."""

    # An option refers to one of the files as ./NAME.
    options: Settings = dataclasses.field(default_factory=dict)
    files: dict[str, str] = dataclasses.field(default_factory=dict)
    expiring_token_ids: list[str] = dataclasses.field(default_factory=list)
    # Shown if the master starts to use the inventory token.
    inventory_warnings: list[str] = dataclasses.field(default_factory=list)
    redis_wait_s: int = 0
    # Empty if the server didn't tell.
    installation_id: str = ""

    def resolve_options(self, folder: pathlib.Path) -> Settings:
        return replace_paths(self.options, {f"./{name}": str(folder / name) for name in self.files})


@dataclasses.dataclass
class Credential:
    path: pathlib.Path
    current: bytes | None
    # The first one is used, unless the test shows that it is refused.
    candidates: list[bytes]


def choose_installation(host: Host, connection: Connection) -> str:
    """Return the ID to remember. Another installation would pass every test, even if its estate is empty."""
    current = host.receipt.installation_id if host.receipt else ""
    offered = connection.installation_id
    if current and offered and current != offered:
        raise misconfigured(
            f"This master is connected to the installation {current}, but the installer is from {offered}, so "
            'minions could lose their pillars. If Colonnade has lost its data, run "colonnade backup restore" and '
            "write the installer again. To move the master on purpose, run the installer with --remove first."
        )
    return offered or current


def choose_options(host: Host, proposed: Settings) -> Settings:
    """Return the options that the master should have. Only those that an installer set follow a newer installer."""
    current: Settings = given_options(host.config.settings)
    previous = host.receipt.options if host.receipt else proposed
    if "master" not in current:
        if not proposed:
            raise misconfigured(
                "This master is not connected yet, and this script has no credentials. Write an installer with "
                '"colonnade deploy master ID --installer FILE" or "colonnade master create ID --installer FILE".'
            )
        return {**proposed, **current}
    if proposed and proposed["master"] != current["master"]:
        raise misconfigured(
            f"This host belongs to the master {current['master']}, but the installer is for {proposed['master']}. "
            "To move the host, run the installer with --remove first."
        )
    fixed = {"inventory_token_file", *given_options({**host.config.settings, MARKER: None})}
    # The CLI doesn't always know the key, and a sealed master must never become a plain one.
    if "bridge_key" not in proposed:
        fixed.add("bridge_key")
    names = {**previous, **proposed} if previous else {}
    updates = {
        name: proposed.get(name) for name in names if name not in fixed and current.get(name) == previous.get(name)
    }
    return {name: value for name, value in {**current, **updates}.items() if value is not None}


def list_credentials(host: Host, connection: Connection, options: Settings) -> dict[str, Credential]:
    """Return the installer's files that the options use, by name."""
    credentials = {}
    for name, text in connection.files.items():
        # Certificates elsewhere may be shared with other programs, so they are never replaced.
        path = options.get(_CREDENTIAL_OPTIONS.get(name, ""), str(host.credentials_dir / name))
        if replace_paths(options, {path: ""}) == options:
            continue
        file, offered = pathlib.Path(path), f"{text.strip()}\n".encode()
        if file.is_symlink():
            print(f"warning: {file} is a link, so it is not updated. To get the installer's copy, delete the link.")
            continue
        current = _read_credential(file)
        candidates = [offered]
        if current and current != offered and name in _CREDENTIAL_OPTIONS:
            candidates.insert(0 if _should_keep(name, current, offered, connection) else 1, current)
        credentials[name] = Credential(file, current, candidates)
    return credentials


def replace_paths(options: Settings, paths: Mapping[str, str]) -> Settings:
    def replace(value: Any) -> Any:
        if isinstance(value, dict):
            return replace_paths(value, paths)
        return paths.get(value, value) if isinstance(value, str) else value

    return {name: replace(value) for name, value in options.items()}


def _read_credential(file: pathlib.Path) -> bytes | None:
    """Salt's user owns the folder and gets a copy of the result, so root must not follow a link here."""
    with contextlib.suppress(FileNotFoundError), open(os.open(file, os.O_RDONLY | os.O_NOFOLLOW), "rb") as stream:
        return stream.read()
    return None


def _should_keep(name: str, current: bytes, offered: bytes, connection: Connection) -> bool:
    try:
        current = decode_text(current).encode()
    except UnicodeDecodeError:
        return False
    if name == "inventory-token":
        # Protections that trust this token would not trust a new one.
        return not current.startswith(tuple(f"col_{token_id}_".encode() for token_id in connection.expiring_token_ids))
    return name == "token" and _parse_expiry(current) >= _parse_expiry(offered)


def _parse_expiry(token: bytes) -> int:
    with contextlib.suppress(LookupError, TypeError, ValueError):
        return int(json.loads(base64.urlsafe_b64decode(token.split(b".")[1] + b"=="))["exp"])
    return 0
