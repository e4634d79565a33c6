"""
Runner that relays files between minions and pillar-api. Minions call it with ``publish.runner``.

Salt doesn't tell a runner who is calling, so each request is signed with the minion's Salt key. Salt also stores a
runner's arguments and results, so the pieces of a file are encrypted, and its key is encrypted to the minion.
"""

import base64
import json
import pathlib
import runpy
import time
import uuid

import salt.key
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding

runpy.run_path(str(pathlib.Path(__file__).parents[1] / "register.py"))

from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.arguments import checking_arguments
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.options import master_token, required_options

# The minion's side is file_roots/_modules/colonnade_files.py.
PROTOCOL = "colonnade-files/1"
PIECES_PER_CALL = 32
SIGNATURE_LIFE_MS = 300_000


class _Refused(Exception):
    """A refusal whose message is sent to the minion."""


@checking_arguments(lambda problem: {"error": problem, "retcode": 1})
def relay(request):
    """
    Perform one signed step of a transfer, and return ``answer`` or ``error``.

    CLI Example:

    .. code-block:: bash

        salt-call colonnade_files.send /etc/ca.pem web-1 ca
    """
    try:
        result = {"answer": _relay(request)}
    except ApiError as error:
        result = {"error": error.problem.get("detail") or str(error)}
    except ColonnadeError as error:
        result = {"error": f"{error} on the master: {error.detail}"}
    except _Refused as error:
        result = {"error": f"the master refused the request: {error}"}
    except (AttributeError, KeyError, TypeError, ValueError):
        result = {"error": "the master cannot read the request: run saltutil.sync_all on the minion"}
    # Without this outputter, the master would print every piece.
    return {**result, "outputter": "colonnade_quiet"}


def _relay(request):
    asked, public_key = _verify(request)
    options = required_options(__opts__, "api_url", "identity_file")
    token = master_token(options)

    def api(method, route, body=None, query=None):
        return call_api(options, token, method, f"/shared-files{route}", body, query=query)

    answer = _run_step(api, asked) or {}
    if "key" in answer:
        oaep = padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), PROTOCOL.encode())
        answer["key"] = base64.b64encode(public_key.encrypt(base64.b64decode(answer["key"]), oaep)).decode()
    return answer


def _verify(request):
    """Check the signature, and return the signed request and the minion's accepted public key."""
    protocol, text, signature = request.strip().split(".")
    asked = json.loads(base64.b64decode(text))
    if protocol != PROTOCOL:
        raise ValueError(protocol)
    with salt.key.get_key(__opts__) as keys:
        accepted = keys.key_str(asked["minion"]).get("minions", {}).get(asked["minion"])
    if not accepted:
        raise _Refused("this minion's key has not been accepted; see salt-key")
    public_key = serialization.load_pem_public_key(accepted.encode())
    try:
        signed = f"{protocol}.{text}".encode()
        public_key.verify(base64.b64decode(signature), signed, padding.PKCS1v15(), hashes.SHA256())
    except InvalidSignature:
        raise _Refused("the signature is not from this minion's key") from None
    if abs(time.time() * 1000 - asked["at_ms"]) > SIGNATURE_LIFE_MS:
        raise _Refused("the signature has expired; check the minion's clock")
    return asked, public_key


def _run_step(api, asked):
    """Run one step. The signer is always the source of an upload or the target of a download, whatever it claims."""
    step, minion = asked["step"], asked["minion"]
    if step == "begin":
        return api("POST", "", {**asked["file"], "source": minion, "signed_at_ms": asked["at_ms"]})
    if step == "open":
        return api("POST", "/open", {**asked["file"], "target": minion})
    route = f"/{uuid.UUID(asked['id'])}"
    if step == "finish":
        return api("POST", f"{route}/finish", {"source": minion, "mac": asked["mac"]})
    if step == "put":
        for index, data in asked["pieces"][:PIECES_PER_CALL]:
            api("PUT", f"{route}/pieces/{index:d}", {"source": minion, "data": data})
        return None
    query = {**asked["file"], "target": minion}
    indexes = asked["indexes"][:PIECES_PER_CALL]
    return {"pieces": [api("GET", f"{route}/pieces/{index:d}", query=query)["data"] for index in indexes]}
