"""Encrypts values as in docs/security/keys.md#format-of-a-stored-secret. Reads {key, kid, secrets: [{aad, json}]}, prints a list."""

import base64
import json
import os
import sys

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

def seal(key, plain, aad):
    nonce = os.urandom(12)
    return [base64.b64encode(part).decode() for part in (nonce, AESGCM(key).encrypt(nonce, plain, aad.encode()))]

def envelope(kek, kid, secret):
    data_key = os.urandom(32)
    text = json.dumps(json.loads(secret["json"]), sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    fields = {"v": 1, "alg": "A256GCM", "kid": kid, "dek_wrap_alg": "A256GCM"}
    fields["nonce_b64"], fields["ct_b64"] = seal(data_key, text.encode(), secret["aad"])
    fields["dek_wrap_nonce_b64"], fields["dek_wrapped_b64"] = seal(kek, data_key, f"pillars-dek:{kid}:{secret['aad']}")
    return {"$enc": fields}

asked = json.load(sys.stdin.buffer)
json.dump([envelope(base64.b64decode(asked["key"]), asked["kid"], one) for one in asked["secrets"]], sys.stdout)
