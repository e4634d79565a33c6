"""Transfers files between minions through the ``colonnade_files.relay`` runner. Results never include file contents."""

import base64
import hmac
import json
import math
import os
import pathlib
import re
import stat
import tempfile
import time

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from salt.exceptions import CommandExecutionError

PROTOCOL = "colonnade-files/1"
MAX_MIB = 50
PIECE_BYTES = 256 * 1024
PIECES_PER_CALL = 32
SECONDS = {"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}


def send(path, target, file_id, ttl="1d", target_master=None):
    """
    Share a file with one minion. Returns whether it was uploaded, and when it expires.

    An unchanged file is uploaded again once half of ``ttl`` has passed.

    CLI Example:

    .. code-block:: bash

        salt ca-1 colonnade_files.send /etc/pki/web-1.pem web-1 certificate ttl=12h
    """
    ttl_s, content = _seconds(ttl), _read(path)
    file = _texts(target=target, target_master=target_master, name=file_id)
    # Use a keyed hash, because Salt's job cache stores it and a plain hash would reveal a short secret.
    fingerprint = _mac(_pem(), content)
    upload = _ask("begin", file={**file, "size": len(content), "ttl_s": ttl_s, "fingerprint": fingerprint})
    if "key" in upload:
        key, context = _unwrap(upload["key"]), _context(__opts__["id"], target, file_id, len(content))
        for indexes in _batches(len(content)):
            _ask("put", id=upload["id"], pieces=[[at, _encrypt(key, context, content, at)] for at in indexes])
        _ask("finish", id=upload["id"], mac=_mac(key, content))
    return {"changed": "key" in upload, "expires_at": upload["expires_at"]}


def receive(path, source, file_id, source_master=None, test=False):
    """
    Atomically download a file that another minion shares with this one. Returns whether ``path`` changed.

    A new file gets mode 0600. An existing file keeps its mode and owner.

    CLI Example:

    .. code-block:: bash

        salt web-1 colonnade_files.receive /etc/nginx/site.pem ca-1 certificate
    """
    file = _texts(source=source, source_master=source_master, name=file_id)
    shared = _ask("open", file=file)
    key, size = _unwrap(shared["key"]), shared["size"]
    if os.path.isfile(path) and os.path.getsize(path) == size and _mac(key, _read(path)) == shared["mac"]:
        return {"changed": False}
    if not test:
        _write(path, _download(file, shared, key))
    return {"changed": True}


def _download(file, shared, key):
    context = _context(file["source"], __opts__["id"], file["name"], shared["size"])
    content = bytearray()
    try:
        for indexes in _batches(shared["size"]):
            pieces = _ask("get", id=shared["id"], file=file, indexes=indexes)["pieces"]
            for index, data in enumerate(pieces, indexes[0]):
                content += AESGCM(key).decrypt(_nonce(index), base64.b64decode(data), context)
        if _mac(key, content) == shared["mac"]:
            return content
    except InvalidTag:
        pass
    raise CommandExecutionError("the file was damaged or altered in transit, and was not written: send it again")


def _ask(step, **fields):
    request = _sign({"step": step, "minion": __opts__["id"], "at_ms": time.time_ns() // 10**6, **fields})
    result = __salt__["publish.runner"]("colonnade_files.relay", arg=[request])
    if not result:
        raise CommandExecutionError("the master does not relay files: add colonnade_files.relay to its peer_run")
    if not isinstance(result, dict):
        raise CommandExecutionError(f"the runner colonnade_files.relay failed: {str(result)[-300:]}")
    if "answer" not in result:
        raise CommandExecutionError(result.get("error", "the master did not respond: check its log"))
    return result["answer"]


def _sign(asked):
    """Return the signed request as one line. Without the newline, Salt would parse megabytes as YAML three times."""
    text = f"{PROTOCOL}.{_base64(json.dumps(asked).encode())}"
    return f"{text}.{_base64(_private_key().sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))}\n"


def _unwrap(key):
    oaep = padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), PROTOCOL.encode())
    return _private_key().decrypt(base64.b64decode(key), oaep)


def _private_key():
    return serialization.load_pem_private_key(_pem(), None)


def _pem():
    return pathlib.Path(__opts__["pki_dir"], "minion.pem").read_bytes()


def _encrypt(key, context, content, index):
    piece = content[index * PIECE_BYTES : (index + 1) * PIECE_BYTES]
    return _base64(AESGCM(key).encrypt(_nonce(index), piece, context))


def _nonce(index):
    """Each upload has a new key, so the index is a safe nonce. It also prevents pieces from being reordered."""
    return index.to_bytes(12, "big")


def _context(source, target, name, size):
    return f"{source}/{target}/{name}/{size}".encode()


def _mac(secret, content):
    return hmac.digest(hmac.digest(secret, PROTOCOL.encode(), "sha256"), content, "sha256").hex()


def _batches(size):
    indexes = list(range(math.ceil(size / PIECE_BYTES)))
    return [indexes[at : at + PIECES_PER_CALL] for at in indexes[::PIECES_PER_CALL]]


def _base64(data):
    return base64.b64encode(data).decode()


def _texts(**fields):
    """Convert ids to strings, because Salt parses an id such as 42 as a number."""
    return {name: str(value) for name, value in fields.items() if value is not None}


def _seconds(ttl):
    found = re.fullmatch(r"(\d+) *([smhd]?)", str(ttl).strip().lower())
    if not found:
        raise CommandExecutionError("ttl must be a number of seconds or a duration such as 90m, 12h or 7d")
    return int(found[1]) * SECONDS[found[2]]


def _read(path):
    try:
        found = os.stat(path)
        if not stat.S_ISREG(found.st_mode):
            raise CommandExecutionError(f"{path} is not a regular file")
        if found.st_size > MAX_MIB * 2**20:
            raise CommandExecutionError(f"{path} is {found.st_size} bytes; a shared file can be at most {MAX_MIB} MiB")
        return pathlib.Path(path).read_bytes()
    except OSError as error:
        raise CommandExecutionError(f"{path} cannot be read: {error.strerror}") from None


def _write(path, content):
    try:
        with tempfile.TemporaryDirectory(prefix=".colonnade-", dir=os.path.dirname(os.path.abspath(path))) as folder:
            handle, draft = tempfile.mkstemp(dir=folder)
            with open(handle, "wb") as file:
                file.write(content)
                file.flush()
                os.fsync(handle)
            if os.path.exists(path) and hasattr(os, "chown"):
                before = os.stat(path)
                os.chown(draft, before.st_uid, before.st_gid)
                os.chmod(draft, before.st_mode & 0o777)
            os.replace(draft, path)
    except OSError as error:
        raise CommandExecutionError(f"{path} cannot be written: {error.strerror}") from None
