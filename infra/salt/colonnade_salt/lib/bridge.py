"""Sends a pillar request over the Redis bridge and validates the reply."""

import json
import logging
import re
import sys
import time

from colonnade_salt.lib.connection import connected
from colonnade_salt.lib.errors import ColonnadeError, misconfigured
from colonnade_salt.lib.options import is_text
from colonnade_salt.lib.outline import from_outline
from colonnade_salt.lib.redis_client import translate

log = logging.getLogger(__name__)

MAX_REQUEST_BYTES = 16 * 1024
# The longest explanation that a merger sends with an error.
MAX_MESSAGE_CHARACTERS = 512
# The shortest time to live that the bridge accepts. With less time left, no request is sent.
MIN_TTL_MS = 100
RETRY_PAUSE_S = 0.15

# The error codes that a merger can send. Any other code makes the reply invalid.
MERGER_CODES = frozenset(
    [
        *("bad_request", "unauthorized", "forbidden", "unknown_master", "unknown_minion", "overloaded"),
        *("expired", "too_large", "unavailable", "kms_unavailable", "kms_refused", "internal", "unknown_secret"),
    ]
)
# A merger sends this only if the request has a digest or grains. It never reaches a minion.
STALE_INVENTORY = "stale_inventory"
# These errors say nothing about the minion, and a retry with a new id may reach another merger.
_AGAIN = frozenset(["no_merger", "redis_unavailable", "unavailable", "kms_unavailable"])
_PLAIN_REFUSAL = re.compile(rb'\{"error":\{"code":"\w{1,32}","message":"([ -~]{1,512}?)"\}')


def seal_of(conf):
    """Return the seal for this master's requests, or None if ``bridge_key`` isn't set. Raises ``misconfigured``."""
    if "bridge_key" not in conf:
        return None
    try:
        from colonnade_salt.lib.seal import seal_for
    except ImportError:
        raise misconfigured("option bridge_key needs cryptography: run salt-pip install cryptography") from None
    return seal_for(conf["master"], conf["bridge_key"])


def ask(redis, conf, minion_id, pillarenv, deadline):
    """Return the validated reply, retrying once with a new id if there is time left."""
    try:
        return _exchange(redis, conf, minion_id, pillarenv, deadline)
    except ColonnadeError as error:
        pause = min(RETRY_PAUSE_S, (deadline - time.monotonic()) / 4)
        if error.code not in _AGAIN or pause <= 0 or conf.get("is_probe"):
            raise
        log.info("Colonnade: retrying for minion %r after %s: %s", minion_id, error, error.detail)
    time.sleep(pause)
    return _exchange(redis, conf, minion_id, pillarenv, deadline)


def _exchange(redis, conf, minion_id, pillarenv, deadline):
    ttl_ms = int((deadline - time.monotonic()) * 1000)
    if ttl_ms < MIN_TTL_MS:
        raise ColonnadeError("timeout", "budget_ms ran out before the request was sent")
    seal = seal_of(conf)
    request = _encode_request(seal, conf, minion_id, pillarenv, ttl_ms)
    return _check_pillar(*send_request(redis, conf, seal, request, deadline))


def send_request(redis, conf, seal, request: bytes, deadline: float) -> tuple[dict, str]:
    """Send an encoded request, and return its reply and its id. Raises an error if the merger refused."""
    master = conf["master"]
    try:
        with connected(redis, conf, deadline) as call:
            # Don't declare the alive key in the call, or Redis would require write access to it.
            stream = f"colonnade:bridge:req:{master}"
            entry = call("FCALL", "colonnade_bridge_request", 1, stream, conf["max_queue"], request).decode("ascii")
            # A timeout of 0 would block forever.
            wait_s = max(0.01, deadline - time.monotonic())
            popped = call("BLPOP", f"colonnade:bridge:rep:{master}:{entry}", f"{wait_s:.3f}")
    except Exception as error:
        raise translate(redis, error) from None
    if popped is None:
        raise ColonnadeError("timeout", f"no merger answered request {entry}")
    return _check_reply(popped[1] if seal is None else _open_reply(seal, request, popped[1], entry), entry), entry


def _open_reply(seal, request, reply, entry):
    text = seal.open_reply(request, reply)
    if text is not None:
        return text
    # A merger that can't decrypt a request has to refuse it in plain text. Anyone with access to Redis could forge such
    # a refusal, so it is only logged.
    refusal = _PLAIN_REFUSAL.match(reply)
    hint = f"; it claims {refusal[1].decode()!r}" if refusal else ""
    raise ColonnadeError("not_sealed", f"the reply to request {entry} is not sealed for that request{hint}")


def _trace_of_salt() -> dict:
    """Return the ``traceparent`` of Salt's current span, if tracing is on (Salt 3008 and later)."""
    tracing = sys.modules.get("salt.utils.tracing")
    carrier = {}
    if tracing is not None:
        tracing.inject(carrier)
    return {"traceparent": carrier["traceparent"]} if "traceparent" in carrier else {}


def _encode_request(seal, conf, minion_id, pillarenv, ttl_ms):
    if not is_text(minion_id) or not is_text(pillarenv):
        raise ColonnadeError("bad_request", "the minion id and pillarenv must be non-empty strings")
    request = {
        "event": conf.get("event", "master_get_pillar_data"),
        "master": conf["master"],
        "minion_id": minion_id,
        "pillarenv": pillarenv,
        "token": conf["token"],
        "ttl_ms": ttl_ms,
        "v": 1,
        **_trace_of_salt(),
    }
    if conf.get("register") is False:
        request["register"] = False
    if "inventory_digest" in conf:
        request["inventory"] = conf["inventory_digest"]
    optional = ("grains", "secret", "saltenv", "expected_secrets", "probe_secrets", "require_accepted")
    request.update({field: conf[field] for field in optional if field in conf})
    if seal is not None:
        request["sent_at_ms"] = int(time.time() * 1000)
    try:
        data = json.dumps(request, sort_keys=True, separators=(",", ":"), ensure_ascii=False).encode()
    except UnicodeEncodeError:
        raise ColonnadeError("bad_request", "minion id or pillarenv is not valid Unicode") from None
    if seal is not None:
        data = seal.seal_request(data)
    if len(data) > MAX_REQUEST_BYTES:
        raise ColonnadeError("bad_request", f"the request is longer than {MAX_REQUEST_BYTES} bytes")
    return data


def _check_reply(data, entry):
    """Return the reply if it is valid and belongs to this request. Raise an error if the merger refused."""
    try:
        reply = json.loads(data.decode("utf-8"), parse_constant=_refuse_constant)
    except (ValueError, RecursionError):
        raise ColonnadeError("bad_reply", f"the reply to request {entry} is not JSON") from None
    if not isinstance(reply, dict) or reply.get("id") != entry or reply.get("v") != 1:
        raise ColonnadeError("bad_reply", f"the reply to request {entry} has the wrong id or version")
    if reply.get("ok") is False and "marked" in reply:
        # The accompanying error is for clients that don't support markers.
        reply = _unmarked(reply["marked"], entry)
    if reply.get("ok") is False:
        raise _refusal(reply.get("error"), entry)
    return reply


def _check_pillar(reply, entry):
    pillar, clock = reply.get("pillar"), reply.get("clock")
    if reply.get("ok") is not True or not isinstance(pillar, dict) or type(clock) is not int or clock < 0:
        raise ColonnadeError("bad_reply", f"the reply to request {entry} lacks ok, pillar or clock")
    if not isinstance(reply.get("collections"), list):
        raise ColonnadeError("bad_reply", f"the reply to request {entry} lacks the minion's collections")
    if "_errors" in pillar:
        raise ColonnadeError("bad_reply", "a pillar must not be named _errors")
    return reply


def _unmarked(marked, entry):
    """Decode ``marked`` into an ordinary reply. Only the pillars listed in its ``names`` are outlines."""
    try:
        pillar, names = marked["pillar"], marked["names"]
        if not isinstance(names, list):
            raise TypeError
        values = {name: from_outline(pillar[name]) for name in names}
        return {**marked, "ok": True, "pillar": {**pillar, **values}}
    except (KeyError, TypeError, ValueError, RecursionError):
        why = f"the reply to request {entry} has a marker that this module cannot read: update the module"
        raise ColonnadeError("bad_reply", why) from None


def _refusal(error, entry):
    error = error if isinstance(error, dict) else {}
    code, message = error.get("code"), error.get("message")
    if code not in MERGER_CODES and code != STALE_INVENTORY:
        return ColonnadeError("bad_reply", f"request {entry} was refused with an unknown code")
    return ColonnadeError(code, f"request {entry}: {str(message)[:MAX_MESSAGE_CHARACTERS]!r}")


def _refuse_constant(name):
    raise ValueError(f"{name} is not JSON")
