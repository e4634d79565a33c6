"""Lists the master's accepted keys. Salt's own listing won't do, because it turns an error into an empty list."""

import hashlib
import logging
import pathlib
import secrets
from typing import Any

from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.files import describe_unexpected

log = logging.getLogger(__name__)


class AcceptedKeys:
    """The keys that are accepted right now. Raises ``misconfigured`` if there are none, or they can't be listed."""

    def __init__(self, opts: dict[str, Any]) -> None:
        driver = opts.get("keys.cache_driver") or "localfs_key"
        try:
            self._keys = _list_folder(opts) if driver == "localfs_key" else _list_store(opts, driver)
        except Exception as error:
            raise misconfigured(f"the accepted keys cannot be read: {describe_unexpected(error)}") from None
        if not self._keys:
            # A volume that isn't mounted looks the same, and must not make the whole fleet seem gone.
            raise misconfigured("there are no accepted keys")
        self.ids = sorted(self._keys)

    def describe(self, minion: str) -> dict[str, str]:
        """Return a key's entry for a report. One that is unreadable or still empty gets no fingerprint."""
        key = self._keys[minion]
        try:
            text = key.encode() if isinstance(key, str) else key.read_bytes()
        except OSError as error:
            log.debug("Colonnade: cannot read the key of %r: %s", minion, describe_unexpected(error))
            text = b""
        # Salt's releases differ in their line endings.
        text = b"".join(text.split())
        return {"id": minion, "fingerprint": hashlib.sha256(text).hexdigest()[:16]} if text else {"id": minion}


def ensure_key_folder_id(opts: dict[str, Any]) -> str:
    """Return an ID that only hosts with this very folder of accepted keys share. Raises ``OSError``."""
    folder = _get_folder(opts)
    folder_inode = folder.stat().st_ino
    # Inside the folder, Salt 3008 would take the file for a minion's key.
    file = folder.with_name(".colonnade-id")
    if not file.exists() or file.stat().st_size == 0:
        file.write_text(secrets.token_hex(16))
    # The inodes tell the folder from a copy, whose keys may come to differ.
    return hashlib.sha256(b"%d %d %b" % (folder_inode, file.stat().st_ino, file.read_bytes())).hexdigest()[:8]


def _get_folder(opts: dict[str, Any]) -> pathlib.Path:
    return pathlib.Path(opts["cluster_pki_dir" if opts.get("cluster_id") else "pki_dir"], "minions")


def _list_folder(opts: dict[str, Any]) -> dict[str, str | pathlib.Path]:
    # Salt keeps its key cache and temporary files here too.
    return {file.name: file for file in _get_folder(opts).iterdir() if not file.name.startswith(".")}


def _list_store(opts: dict[str, Any], driver: str) -> dict[str, str | pathlib.Path]:
    """Read one of the alternative key stores of Salt 3008 and later."""
    import salt.cache

    cache = salt.cache.Cache(opts, driver=driver)
    keys = ((minion, cache.fetch("keys", minion)) for minion in cache.list("keys"))
    return {minion: key.get("pub") or "" for minion, key in keys if key and key.get("state") == "accepted"}
