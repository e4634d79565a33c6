"""A worker of a Salt master: for each line with a minion's id and grains, it compiles and times the whole pillar."""

import json
import sys
import time

import salt.config
import salt.pillar

opts = salt.config.master_config(sys.argv[1])
for line in sys.stdin:
    minion, grains = json.loads(line)
    started = time.perf_counter()
    # As salt.master.AESFuncs._pillar does.
    pillar = salt.pillar.get_pillar(opts, grains, minion, None).compile_pillar()
    took = time.perf_counter() - started
    print(json.dumps({"ms": took * 1000, "pillar": pillar}), flush=True)
