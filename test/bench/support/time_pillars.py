"""Times Salt's external pillars side by side. Reads one line of JSON and prints one.

As in Salt, each compile creates a new Pillar, whose loader rereads the module's file. Only the time in ext_pillar is
measured. The modules take turns, so that background load affects them equally. Each turn has several compiles in a
row, and the first is reported separately because the module's servers were idle before it.
"""

import json
import sys
import time

import salt.config
import salt.pillar


def compile_once(opts, entries, grains):
    pillar = salt.pillar.Pillar(dict(opts, ext_pillar=entries), grains, grains["id"], "base")
    started = time.perf_counter()
    data, errors = pillar.ext_pillar({}, errors=[])
    return (time.perf_counter() - started) * 1000, data, errors


def main():
    order = json.load(sys.stdin)
    opts = salt.config.master_config(order["config"])
    opts["pillar_roots"] = {"base": [order["dir"]]}
    opts["file_client"] = "local"
    opts["id"] = order["grains"]["id"]
    times = {name: [] for name in order["entries"]}
    first = {name: [] for name in order["entries"]}
    failed = {}
    for turn in range(order["rounds"] + 1):
        for name, entries in order["entries"].items():
            for place in range(order["row"]):
                took, data, errors = compile_once(opts, entries, order["grains"])
                if errors or len(data) < order["least"]:
                    failed[name] = str(errors or list(data))[:300]
                if turn > 0:
                    (first if place == 0 else times)[name].append(took)
    print(json.dumps({"times": times, "first": first, "failed": failed}))


main()
