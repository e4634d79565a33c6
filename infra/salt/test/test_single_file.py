"""The external pillar's file, installed without the rest of the package."""

import ast
import json
import pathlib
import shutil
import subprocess
import sys

from fake_merger import FakeMerger
from support import MASTER, PACKED_MODULE, ModuleCase

# Runs in a fresh process, where the package can't be imported. Like Salt, it reruns the file for each request.
REQUESTS = """
import importlib.util, json, sys

file, options, count = sys.argv[1], json.loads(sys.argv[2]), int(sys.argv[3])
for _ in range(count):
    spec = importlib.util.spec_from_file_location("colonnade", file)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    module.__opts__ = {}
    try:
        outcome = module.ext_pillar("web-1", {}, **options)["colonnade"]["bridge"]
    except Exception as error:
        outcome = str(error)
    idle = sys.modules["colonnade_salt.lib.connection"]._idle.values()
    print(json.dumps([outcome, [one._socket.getsockname()[1] for one in idle]]))
"""


class SingleFile(ModuleCase):
    def setUp(self):
        super().setUp()
        self.file = pathlib.Path(self.cachedir, "pillar", PACKED_MODULE.name)
        self.file.parent.mkdir()
        shutil.copy(PACKED_MODULE, self.file)

    def requests(self, count: int, **changes) -> list:
        """Return the outcome of each request, and the local ports of the connections that it left open."""
        command = [sys.executable, "-I", "-c", REQUESTS, self.file, json.dumps(self.options(**changes)), str(count)]
        done = subprocess.run(command, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.stderr = done.stderr
        return [json.loads(line) for line in done.stdout.splitlines()]

    def test_requests_share_one_connection(self):
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {"motd": "hello"}):
            first, second = self.requests(2)
        self.assertEqual((first[0], len(first[1])), ("ok", 1))
        self.assertEqual(second, first)
        self.assertEqual(self.stderr, "")

    def test_without_any_cache_the_breaker_opens_and_one_warning_is_logged(self):
        # A file in the way stops even root from caching bytecode.
        self.file.with_name("__pycache__").touch()
        outcomes = [outcome for outcome, _ in self.requests(3, breaker={"failures": 2, "cooldown_ms": 600_000})]
        self.assertEqual(outcomes, ["COLONNADE_NO_MERGER", "COLONNADE_NO_MERGER", "COLONNADE_CIRCUIT_OPEN"])
        self.assertEqual(self.stderr.count("-m compileall"), 1)

    def test_rerunning_the_file_loads_none_of_the_library_as_code(self):
        # Salt loads every function in the file for every minion, even those that never run.
        tree = ast.parse(PACKED_MODULE.read_text(encoding="utf-8"))
        functions = {node.name for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)}
        self.assertIn("ext_pillar", functions)
        self.assertNotIn("pillar_of", functions)

    def test_an_unsupported_python_can_still_parse_the_file(self):
        # Salt would skip a file with a syntax error, and run states without their pillar.
        ast.parse(PACKED_MODULE.read_text(encoding="utf-8"), feature_version=(3, 8))
