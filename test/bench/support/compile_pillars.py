"""Acts as a Salt master's worker: compiles and times the full pillar for each input line's minion ID and grains."""

import json
import sys
import time

import salt.config
import salt.pillar

opts = salt.config.master_config(sys.argv[1])
for line in sys.stdin:
    minion, grains = json.loads(line)
    started = time.perf_counter()
    # This mirrors salt.master.AESFuncs._pillar.
    pillar = salt.pillar.get_pillar(opts, grains, minion, None).compile_pillar()
    took = time.perf_counter() - started
    print(json.dumps({"ms": took * 1000, "pillar": pillar}), flush=True)
