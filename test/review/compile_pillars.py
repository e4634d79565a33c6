"""Compiles pillars as a master does for ``pillar.items``: one line of JSON in, one out.

Each line names a minion and a pillarenv. Salt is slow to load its modules, so the compiler for each pair is cached.
"""

import functools
import json
import sys

import salt.config
import salt.pillar

OPTIONS = salt.config.master_config("master")


@functools.cache
def compiler_of(minion, pillarenv):
    return salt.pillar.Pillar(OPTIONS, {"id": minion}, minion, "base", pillarenv=pillarenv)


for line in sys.stdin:
    compiler = compiler_of(*json.loads(line))
    # Salt 3008 would merge the new pillar into the last one.
    getattr(compiler, "pillar_data", {}).clear()
    print(json.dumps(compiler.compile_pillar()), flush=True)
