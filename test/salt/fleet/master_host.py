"""
One Salt master's host, with the real external pillar and engines. Only Salt's jobs and minions are simulated.

The arguments are the module's folder, the master's options and, after a restart, the result of ``freeze``.
Each line of input calls a method of ``Host``.
"""

import contextlib
import importlib.util
import json
import logging
import sys
import threading
import time
import types

# The engines' intervals, shortened so that a test needn't wait for minutes.
PACE = {"TURN_S": 1, "RETRY_EVERY_S": 0.2, "REPORT_EVERY_S": 2, "FIRST_PAUSE_S": 0.5, "LAST_PAUSE_S": 2}


class Host:
    def __init__(self, folder: str, opts: dict, frozen: list | None = None) -> None:
        self._folder, self._opts = folder, opts
        self._pillar = self._load("pillar/colonnade")
        self._grains, self._held, self._ahead_s = frozen or ({}, {}, 0)
        self._is_losing = False
        self._lock = threading.RLock()

    def start(self) -> None:
        wall, since_boot = time.time, time.clock_gettime
        time.time = lambda: wall() + self._ahead_s
        time.clock_gettime = lambda clock: since_boot(clock) + self._ahead_s
        client = types.SimpleNamespace(get_local_client=lambda **_: contextlib.nullcontext(self))
        sys.modules.update({"salt": types.SimpleNamespace(client=client), "salt.client": client})
        for name in self._opts["engines"]:
            engine = self._load(f"engines/{name}")
            for module in (engine, sys.modules.get("colonnade_salt.lib.retries", engine)):
                vars(module).update(PACE)
            threading.Thread(target=engine.start, daemon=True).start()

    def connect(self, minion: str, grains: dict) -> dict:
        """A minion fetches its pillar when it starts, fails over or changes a grain, and keeps even an error."""
        with self._lock:
            loads = grains.get("loads", 0) + 1
            self._grains[minion] = {**grains, "saltversion": "3008", "loads": loads, "noise": loads}
            self._held[minion] = self.compile(minion)
            return self._held[minion]

    def disconnect(self, minion: str) -> None:
        with self._lock:
            del self._grains[minion], self._held[minion]

    def compile(self, minion: str) -> dict:
        with self._lock:
            self._pillar.__opts__ = {**self._opts, "grains": self._grains[minion]}
            try:
                return self._pillar.ext_pillar(minion, {})
            except Exception as error:
                return {"_errors": [str(error)]}

    def held(self, minion: str) -> dict:
        return self._held[minion]

    def count_refreshes(self, minion: str) -> int:
        """A refresh counts only once its pillar has arrived."""
        with self._lock:
            return self._grains[minion]["loads"] - 1

    def freeze(self) -> list:
        """Stop all jobs, and return the state that a restart of the master doesn't affect."""
        self._lock.acquire()
        return [self._grains, self._held, self._ahead_s]

    def lose_refreshes(self, is_losing: bool) -> None:
        self._is_losing = is_losing

    def set_clock_ahead(self, seconds: int) -> None:
        self._ahead_s = seconds

    def pub(self, minions: list[str], function: str, *_: object, **__: object) -> dict:
        if not self._is_losing:
            self.cmd_iter_no_block(minions, function)
        return {"jid": "1"}

    def cmd_iter_no_block(self, minions: list[str], function: str, **_: object) -> list[dict]:
        run = {
            "pillar.ls": lambda minion: list(self.compile(minion)),
            "saltutil.refresh_modules": lambda _: True,
            "saltutil.refresh_pillar": lambda minion: bool(self.connect(minion, self._grains[minion])),
        }[function]
        with self._lock:
            return [{minion: {"ret": run(minion)}} for minion in minions if minion in self._grains]

    def _load(self, name: str) -> types.ModuleType:
        spec = importlib.util.spec_from_file_location(name, f"{self._folder}/{name}.py")
        module = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(module)
        module.__opts__ = self._opts
        return module


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    host = Host(sys.argv[1], *map(json.loads, sys.argv[2:]))
    host.start()
    for line in sys.stdin:
        method, *args = json.loads(line)
        print(json.dumps(getattr(host, method)(*args)), flush=True)
