"""Stores task tokens as files for the master's ``colonnade_tasks`` engine. Results never include a token."""

import base64
import json
import os
import pathlib
import tempfile

import salt.utils.platform
from cryptography.fernet import Fernet
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding
from salt.exceptions import CommandExecutionError

OAEP = padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), b"colonnade-tasks/1")


def sync(parcels):
    """Write ``task-ID.jwt`` with mode 0600 for each task in this minion's parcel, and remove those of other tasks."""
    parcel = _decrypt(parcels[__opts__["id"]])
    folder = _local_folder(parcel["folder"])
    wanted = {folder / f"task-{task}.jwt": token for task, token in parcel["tokens"].items()}
    try:
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        for file in set(folder.glob("task-*.jwt")) - set(wanted):
            file.unlink(missing_ok=True)
        for file, token in wanted.items():
            if token is not None:
                _replace(file, token)
    except OSError as error:
        raise CommandExecutionError(f"{folder} cannot be written: {error.strerror}") from None
    return {"version": parcel["version"]}


def _local_folder(name):
    """
    Resolve the engine's folder, which is the same for all minions. On Windows, a path without a drive letter is placed
    under Salt's ``root_dir``.

    Windows ignores mode 0600, but Salt lets only administrators and the system read ``root_dir``.
    """
    if salt.utils.platform.is_windows() and name.startswith("/") and not name.startswith("//"):
        return pathlib.Path(__opts__["root_dir"], name[1:])
    if not pathlib.Path(name).is_absolute():
        raise CommandExecutionError("the folder option of the colonnade_tasks engine must be an absolute path")
    return pathlib.Path(name)


def _decrypt(parcel):
    wrapped, content = parcel.split(".")
    pem = pathlib.Path(__opts__["pki_dir"], "minion.pem").read_bytes()
    key = serialization.load_pem_private_key(pem, None).decrypt(base64.b64decode(wrapped), OAEP)
    return json.loads(Fernet(key).decrypt(content.encode()))


def _replace(file, token):
    """Replace the file atomically, so that readers never see a partial token."""
    handle, draft = tempfile.mkstemp(dir=file.parent, prefix=".task-")
    try:
        with open(handle, "w", encoding="ascii") as stream:
            stream.write(token)
        os.replace(draft, file)
    finally:
        pathlib.Path(draft).unlink(missing_ok=True)
