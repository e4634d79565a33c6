"""
Engine that delivers tokens to the minions of tasks with an ``identity`` block, and removes them when the tasks end.

Any minion can read a published job, and Salt's job cache stores it, so tokens are encrypted to each minion's Salt key.
"""

import base64
import json
import logging
import pathlib
import runpy
import time

import salt.client
import salt.key
import salt.utils.event
from cryptography.fernet import Fernet
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding

runpy.run_path(str(pathlib.Path(__file__).parents[1] / "register.py"))

from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.errors import ColonnadeError, misconfigured
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.options import master_token, required_options
from colonnade_salt.lib.task_tokens import NOTHING, RETRY_S, Holders, TaskTokens, version_of

log = logging.getLogger(__name__)

# The minion's side is file_roots/_modules/colonnade_tasks.py.
FUNCTION = "colonnade_tasks.sync"
OAEP = padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), b"colonnade-tasks/1")
MINIONS_PER_JOB = 50


def start(folder="/run/colonnade/tasks", interval_s=10, renew_s=300):
    """Poll pillar-api for tasks every ``interval_s``, and replace each token in ``folder`` after ``renew_s``."""
    while True:
        try:
            _check(interval_s=interval_s, renew_s=renew_s)
            _run(str(folder), interval_s, renew_s)
        except Exception as error:
            _report(error)
            time.sleep(RETRY_S)


def _check(**options):
    """Limit both intervals so that their sum is less than a token's lifetime."""
    for name, value in options.items():
        if type(value) is not int or not 1 <= value <= 400:
            raise misconfigured(f"option {name} must be from 1 to 400")


def _run(folder, interval_s, renew_s):
    tokens = TaskTokens(_api, renew_s)
    holders = Holders(pathlib.Path(__opts__["cachedir"], "colonnade", "task-token-holders"))
    with salt.utils.event.get_master_event(__opts__, __opts__["sock_dir"], listen=True) as events:
        while True:
            try:
                now = time.clock_gettime(time.CLOCK_BOOTTIME)
                wanted = tokens.by_minion(now)
                due = holders.take_due(wanted, now)
                for at in range(0, len(due), MINIONS_PER_JOB):
                    _deliver(due[at : at + MINIONS_PER_JOB], wanted, folder, holders)
            except (ApiError, ColonnadeError) as error:
                _report(error)
            until = time.monotonic() + interval_s
            while (left := until - time.monotonic()) > 0:
                if event := events.get_event(wait=left, full=True):
                    _note(event["tag"].split("/"), event["data"], holders)


def _api(method, route, body, query):
    options = required_options(__opts__, "api_url", "identity_file")
    return call_api(options, master_token(options), method, route, body, query=query)


def _report(error):
    """Log an error. Only our own messages are known to contain no tokens."""
    is_ours = isinstance(error, ApiError | ColonnadeError)
    why = getattr(error, "detail", error) if is_ours else describe_unexpected(error)
    log.error("Colonnade: the engine cannot deliver task tokens, and will try again: %s", why)


def _deliver(minions, wanted, folder, holders):
    with salt.key.get_key(__opts__) as keys:
        accepted = keys.key_str(",".join(minions)).get("minions", {})
    parcels = {}
    for minion in minions:
        tokens = wanted.get(minion, {})
        if minion in accepted:
            content = {"folder": folder, "tokens": tokens, "version": version_of(tokens)}
            parcels[minion] = _encrypt(accepted[minion], content)
        else:
            holders.confirm(minion, NOTHING)
    if parcels:
        with salt.client.get_local_client(mopts=__opts__) as client:
            client.pub(list(parcels), FUNCTION, [parcels], "list", listen=False)


def _encrypt(public_pem, content):
    key = Fernet.generate_key()
    wrapped = serialization.load_pem_public_key(public_pem.encode()).encrypt(key, OAEP)
    return f"{base64.b64encode(wrapped).decode()}.{Fernet(key).encrypt(json.dumps(content).encode()).decode()}"


def _note(tag, data, holders):
    match tag, data:
        case ["salt", "minion", minion, "start"], _:
            holders.doubt(minion)
        case ["salt", "job", _, "ret", minion], {"fun": function, "return": result} if function == FUNCTION:
            if isinstance(result, dict):
                holders.confirm(minion, result.get("version"))
            else:
                log.error("Colonnade: %s did not store its tokens; run saltutil.sync_all on it: %.300s", minion, result)
