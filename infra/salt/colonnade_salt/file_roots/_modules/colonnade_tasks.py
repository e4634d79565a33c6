"""Tokens of tasks as files. The master's engine ``colonnade_tasks`` calls this module. No result holds a token."""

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
    One engine names one folder for all minions. On Windows, a path without a drive goes below Salt's ``root_dir``.

    Windows ignores the mode 0600, but Salt lets only administrators and the system read ``root_dir``.
    """
    if salt.utils.platform.is_windows() and name.startswith("/") and not name.startswith("//"):
        return pathlib.Path(__opts__["root_dir"], name[1:])
    if not pathlib.Path(name).is_absolute():
        raise CommandExecutionError("the option folder of the engine colonnade_tasks must be an absolute path")
    return pathlib.Path(name)


def _decrypt(parcel):
    wrapped, content = parcel.split(".")
    pem = pathlib.Path(__opts__["pki_dir"], "minion.pem").read_bytes()
    key = serialization.load_pem_private_key(pem, None).decrypt(base64.b64decode(wrapped), OAEP)
    return json.loads(Fernet(key).decrypt(content.encode()))


def _replace(file, token):
    """A reader gets the old token or the new one, never a part."""
    handle, draft = tempfile.mkstemp(dir=file.parent, prefix=".task-")
    try:
        with open(handle, "w", encoding="ascii") as stream:
            stream.write(token)
        os.replace(draft, file)
    finally:
        pathlib.Path(draft).unlink(missing_ok=True)
