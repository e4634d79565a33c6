"""Workers that request pillars like a Salt master's, using Colonnade's module but no other part of Salt.

The first line of standard input holds the setup as JSON. For each further line, the workers send requests for the
given time, and the program prints one line with the number of calls and their CPU time.
"""

import json
import multiprocessing
import sys
import time

from colonnade_salt.lib.bridge import ask
from colonnade_salt.lib.options import read_options
from colonnade_salt.lib.redis_client import import_redis

BUDGET_S = 10


def ask_until(options, minion, until):
    redis, conf = import_redis(), read_options({}, (), options)
    calls, began = 0, time.process_time()
    while calls == 0 or time.monotonic() < until:
        ask(redis, conf, minion, "auto", time.monotonic() + BUDGET_S)
        calls += 1
    return calls, time.process_time() - began


def main():
    setup = json.loads(sys.stdin.readline())
    workers, minion, forms = setup["workers"], setup["minion"], setup["forms"]
    # Send one request before forking, so that the libraries are loaded only once.
    ask_until(forms["sealed"], minion, 0)
    with multiprocessing.get_context("fork").Pool(workers) as pool:
        for order in map(json.loads, sys.stdin):
            task = (forms[order["form"]], minion, time.monotonic() + order["ms"] / 1000)
            calls, seconds = map(sum, zip(*pool.starmap(ask_until, [task] * workers, chunksize=1)))
            print(json.dumps({"calls": calls, "processorUs": seconds * 1e6}), flush=True)


main()
