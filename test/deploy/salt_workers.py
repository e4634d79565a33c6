"""
Asks for one minion's pillar every second, like a Salt master whose workers each keep their connection to Redis.

Prints one line of JSON per request until its input is closed. The first worker does nearly all the work. The
others ask only at the start and at the end, so their connections sit idle in between.
"""

import json
import multiprocessing
import select
import sys
import time
from multiprocessing.connection import Connection

import salt.config
import salt.pillar

WORKERS = 3


def work(orders: Connection, options: dict, minion: str) -> None:
    while orders.recv():
        pillar = salt.pillar.Pillar(options, {"id": minion}, minion, "base")
        asked_ms = time.time() * 1000
        data, errors = pillar.ext_pillar({}, errors=[])
        times = {"askedMs": asked_ms, "atMs": time.time() * 1000}
        orders.send({**times, "password": data.get("password"), "errors": errors})


def ask(worker: Connection) -> None:
    worker.send(True)
    print(json.dumps(worker.recv()), flush=True)


def main() -> None:
    options = salt.config.master_config("master")
    workers = []
    for _ in range(WORKERS):
        ours, theirs = multiprocessing.Pipe()
        multiprocessing.get_context("fork").Process(
            target=work, args=(theirs, options, sys.argv[1]), daemon=True
        ).start()
        workers.append(ours)
    for worker in workers:
        ask(worker)
    while not select.select([sys.stdin], [], [], 1)[0]:
        ask(workers[0])
    for worker in workers:
        ask(worker)


main()
