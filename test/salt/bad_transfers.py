"""An execution module for the tests that sends the test's own master requests that it must refuse."""

import pathlib
import runpy
import time

from salt.exceptions import CommandExecutionError


def run(other, folder):
    """Return the response to each request. This minion shares the file ``certificate`` with ``other``."""
    source = pathlib.Path(__file__).with_name("colonnade_files.py")
    files = runpy.run_path(str(source), {"__opts__": __opts__, "__salt__": __salt__})
    me, now_ms = __opts__["id"], time.time_ns() // 10**6
    offer = {"target": me, "name": "bad", "size": 2, "ttl_s": 3600, "fingerprint": "0" * 64}

    def sign(**fields):
        return files["_sign"]({"step": "begin", "minion": me, "at_ms": now_ms, "file": offer, **fields})

    def relay(request):
        result = __salt__["publish.runner"]("colonnade_files.relay", arg=[request])
        return result.get("error") or result["answer"]

    upload = relay(sign())["id"]
    finish = sign(step="finish", id=upload, mac="0" * 64)
    answers = {
        "forged": relay(sign(minion=other)),
        "edited": relay(sign(file={**offer, "target": other}).rpartition(".")[0] + "." + sign().rpartition(".")[2]),
        "unknown": relay(sign(minion="*")),
        "replayed": relay(sign()),
        "expired": relay(sign(at_ms=now_ms - 600_000)),
        "truncated": relay(finish),
        "misdirected": relay(sign(step="open", file={"source": me, "target": other, "name": "certificate"})),
    }
    relay(sign(step="put", id=upload, pieces=[[0, "A" * 24]]))
    relay(finish)
    try:
        files["receive"](f"{folder}/damaged", me, "bad")
    except CommandExecutionError as error:
        answers["damaged"] = str(error)
    return answers
