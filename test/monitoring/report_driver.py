"""Plays one host of a Salt master for one step, which is given as JSON, and prints the result."""

import json
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "infra" / "salt"))

from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.marks import Marks
from colonnade_salt.lib.pillar import pillar_of
from colonnade_salt.lib.report import Reporter


def load_config(file: str) -> dict:
    import salt.config

    return salt.config.master_config(file)


def run(step: dict) -> dict:
    real_time, opts = time.time, step.get("opts") or load_config(step["config"])
    time.time = lambda: real_time() + step["aheadMs"] / 1000
    for minion, cause in step.get("marks", {}).items():
        Marks(opts["cachedir"]).write(minion, cause)
    try:
        if "ask" in step:
            pillar_of(opts, step["ask"], (), {})
            return {}
        return {"behind": Reporter(opts).send()}
    except ColonnadeError as error:
        return {"error": error.code}


print(json.dumps(run(json.loads(sys.argv[1]))))
