"""
Encrypts requests and decrypts replies on the bridge. The mergers' side is ``packages/contracts/src/bridge/seal.ts``.

    header  = 0x02, key id (8), enc (32), nonce (12)
    request = header, ciphertext, tag (16)
    reply   = 0x02, nonce (12), ciphertext, tag (16)

This module is imported only if ``bridge_key`` is set, because Salt can be installed without ``cryptography``.
"""

import base64
import functools
import hashlib
import hmac
import os
import time

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDFExpand
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from colonnade_salt.lib.errors import misconfigured

SEALED = b"\x02"
KEY_BYTES, KEY_ID_BYTES, ENC_BYTES, NONCE_BYTES, TAG_BYTES = 32, 8, 32, 12, 16
HEADER_BYTES = 1 + KEY_ID_BYTES + ENC_BYTES + NONCE_BYTES
CONTEXT_LIFE_S = 3600

# The RFC 9180 identifiers for DHKEM(X25519, HKDF-SHA256), HKDF-SHA256 and export-only mode.
_KEM = b"KEM\x00\x20"
_SUITE = b"HPKE\x00\x20\x00\x01\xff\xff"
_BASE_MODE = b"\x00"


def seal_for(master, bridge_key):
    """Return this process's seal for the current hour. Raises ``misconfigured`` if the key is invalid."""
    return _seal_of_period(master, bridge_key, time.monotonic() // CONTEXT_LIFE_S)


@functools.lru_cache(maxsize=16)
def _seal_of_period(master, bridge_key, _period):
    try:
        return Seal(master, base64.b64decode(bridge_key))
    except ValueError:
        raise misconfigured('option bridge_key is not a public key; "colonnade bridge-key FILE" prints it') from None


class Seal:
    """The request and reply keys shared with the mergers. Nonces are random, so forks and threads can share a seal."""

    def __init__(self, master, public_key):
        info = b"colonnade bridge v2\x00" + master.encode()
        enc, export = set_up_sender(public_key, info, X25519PrivateKey.generate())
        self._start = SEALED + hashlib.sha256(public_key).digest()[:KEY_ID_BYTES] + enc
        self._request, self._reply = AESGCM(export(b"request")), AESGCM(export(b"reply"))

    def seal_request(self, text):
        nonce = os.urandom(NONCE_BYTES)
        header = self._start + nonce
        return header + self._request.encrypt(nonce, text, header)

    def open_reply(self, request, reply):
        """Decrypt a reply. Returns None unless a merger sealed it for this exact request and it is unaltered."""
        start = 1 + NONCE_BYTES
        if reply[:1] != SEALED or len(reply) < start + TAG_BYTES:
            return None
        try:
            return self._reply.decrypt(reply[1:start], reply[start:], request[:HEADER_BYTES])
        except InvalidTag:
            return None


def set_up_sender(public_key, info, ephemeral):
    """
    Implement ``SetupBaseS`` from RFC 9180. Returns ``enc`` and a function that exports the key for a label.

    The versions of ``cryptography`` that ship with Salt have the primitives, but no HPKE that can export keys.
    """
    enc = ephemeral.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
    agreed = ephemeral.exchange(X25519PublicKey.from_public_bytes(public_key))
    shared = _expand(_KEM, _extract(_KEM, b"", b"eae_prk", agreed), b"shared_secret", enc + public_key)
    context = _BASE_MODE + _extract(_SUITE, b"", b"psk_id_hash", b"") + _extract(_SUITE, b"", b"info_hash", info)
    exporter = _expand(_SUITE, _extract(_SUITE, shared, b"secret", b""), b"exp", context)
    return enc, functools.partial(_expand, _SUITE, exporter, b"sec")


def _extract(suite, salt, label, material):
    return hmac.digest(salt, b"HPKE-v1" + suite + label + material, "sha256")


def _expand(suite, key, label, info):
    labelled = KEY_BYTES.to_bytes(2, "big") + b"HPKE-v1" + suite + label + info
    return HKDFExpand(SHA256(), KEY_BYTES, labelled).derive(key)
