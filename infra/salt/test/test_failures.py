"""Failures of Redis, its functions and ACLs, timeouts, and a missing library."""

import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from unittest import mock

from colonnade_salt.lib import connection
from fake_merger import FUNCTIONS, FakeMerger
from support import MASTER, MODULE, PACKED_MODULE, PASSWORD, TOKEN, ModuleCase, RedisServer, free_port, wait_for


class Failures(ModuleCase):
    def merger(self, behave=lambda request, entry: {"role": "web"}):
        merger = FakeMerger(self.redis.connection(), MASTER, behave)
        self.addCleanup(merger.__exit__)
        return merger.__enter__()

    def test_a_silent_merger_is_a_timeout_within_the_budget(self):
        self.merger(lambda request, entry: None)
        self.refuse("COLONNADE_TIMEOUT", budget_ms=400)

    def test_no_live_merger(self):
        with self.redis.admin() as client:
            client.execute_command("FUNCTION", "LOAD", FUNCTIONS)
        self.refuse("COLONNADE_NO_MERGER")

    def test_a_redis_that_no_merger_has_come_to(self):
        self.refuse("COLONNADE_NO_MERGER")
        self.assertIn("functions are not loaded", self.logged())

    def test_a_merger_that_comes_between_two_tries_is_met(self):
        # The merger starts during the pause before the second try.
        clock = mock.Mock(monotonic=time.monotonic, sleep=lambda _: self.merger())
        with mock.patch("colonnade_salt.lib.bridge.time", clock):
            self.assertEqual(self.compile()["role"], "web")

    def test_a_full_stream_is_overloaded_at_once(self):
        self.merger(lambda request, entry: None)
        with self.redis.admin() as client:
            client.xadd(f"colonnade:bridge:req:{MASTER}", {"data": "{}"}, id="1-1")
        self.refuse("COLONNADE_OVERLOADED", max_queue=1)

    def test_redis_is_down(self):
        self.refuse("COLONNADE_REDIS_UNAVAILABLE", port=free_port())

    def test_redis_takes_the_connection_and_says_nothing(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            self.refuse("COLONNADE_TIMEOUT", port=server.getsockname()[1], budget_ms=300)

    def test_a_redis_that_hangs_up_is_asked_twice_and_no_more(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            calls = []
            threading.Thread(target=_hang_up, args=(server, calls), daemon=True).start()
            self.refuse("COLONNADE_REDIS_UNAVAILABLE", port=server.getsockname()[1])
            self.assertEqual(len(calls), 2)

    def test_an_answer_that_drips_in_ends_at_the_budget(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            threading.Thread(target=_drip, args=(server,), daemon=True).start()
            self.refuse("COLONNADE_TIMEOUT", port=server.getsockname()[1], budget_ms=500)

    def test_a_name_that_resolves_slowly_ends_at_the_budget(self):
        refused = threading.Event()
        self.addCleanup(refused.set)

        def slow(*_args, **_kwargs):
            refused.wait()
            raise socket.gaierror("no such host")

        original = socket.getaddrinfo
        socket.getaddrinfo = slow
        self.addCleanup(setattr, socket, "getaddrinfo", original)
        self.refuse("COLONNADE_TIMEOUT", host="redis.example", budget_ms=300)

    def test_what_is_told_and_logged_names_no_secret(self):
        self.refuse("COLONNADE_MISCONFIGURED", password="wrong-" + PASSWORD[::-1])
        self.assertIn("username and password", self.logged())
        self.assertNotIn(PASSWORD[::-1], self.logged())

    def test_another_masters_stream_is_out_of_reach(self):
        self.merger()
        self.refuse("COLONNADE_MISCONFIGURED", master="m2")
        self.assertIn("ACL", self.logged())

    def test_a_connection_lost_while_waiting_is_tried_once_more(self):
        lost = threading.Event()

        def behave(request, entry):
            if lost.is_set():
                return {"role": "web"}
            with self.redis.admin() as client:
                wait_for(lambda: any(one["cmd"] == "blpop" for one in client.client_list()), "the master to wait")
                client.execute_command("CLIENT", "KILL", "USER", f"master-{MASTER}")
            lost.set()
            return None

        merger = self.merger(behave)
        self.assertEqual(self.compile()["role"], "web")
        self.assertEqual(len(merger.requests), 2)

    def test_redis_restarts_between_two_compiles(self):
        self.merger()
        self.compile()
        self.redis.stop()
        self.refuse("COLONNADE_REDIS_UNAVAILABLE")
        self.redis.start()
        with self.redis.admin() as client:
            wait_for(lambda: client.execute_command("FUNCTION", "LIST"), "the merger's functions")
            wait_for(lambda: client.exists("colonnade:bridge:alive"), "the merger to come back")
        self.assertEqual(self.compile()["role"], "web")

    def test_the_file_works_without_the_rest_of_its_folder(self):
        self.merger()
        code = (
            f"import runpy; module = runpy.run_path({shutil.copy(PACKED_MODULE, self.cachedir)!r}, "
            f"{{'__opts__': {{'cachedir': {self.cachedir!r}}}}})\n"
            f"print(module['ext_pillar']('web-1', {{}}, **{self.options(budget_ms=10_000)!r})['role'])"
        )
        done = subprocess.run([sys.executable, "-I", "-B", "-c", code], capture_output=True, text=True, timeout=30)
        self.assertEqual(done.stdout, "web\n", done.stderr)

    def test_an_error_of_the_module_itself_tells_nothing(self):
        with mock.patch("colonnade_salt.lib.pillar.read_options", side_effect=KeyError(PASSWORD)):
            self.refuse("COLONNADE_INTERNAL")


class WithoutTheLibrary(unittest.TestCase):
    """Salt skips a module that cannot be imported, so this one must always load and fail only when called."""

    def run_isolated(self, code, module=MODULE):
        # -I and -S ignore the environment and site-packages, leaving only the standard library.
        return subprocess.run(
            [sys.executable, "-I", "-S", "-B", "-c", code, str(module)], capture_output=True, text=True, timeout=30
        )

    def test_a_file_without_its_copy_of_the_library_fails_and_says_what_to_do(self):
        with tempfile.TemporaryDirectory() as folder:
            os.mkdir(f"{folder}/pillar")
            code = "import runpy, sys; runpy.run_path(sys.argv[1])['ext_pillar']('web-1', {})"
            file = shutil.copy(MODULE, f"{folder}/pillar")
            done = self.run_isolated(code, file)
        self.assertIn("RuntimeError: COLONNADE_MISCONFIGURED", done.stderr)
        self.assertRegex(done.stderr, "install it again.*take the one in the npm package")

    def test_it_loads_and_refuses_without_the_redis_package(self):
        done = self.run_isolated(
            "import runpy, sys\n"
            "try:\n"
            "    import redis\n"
            "    sys.exit('redis is there')\n"
            "except ImportError:\n"
            "    pass\n"
            "module = runpy.run_path(sys.argv[1])\n"
            "assert '__virtual__' not in module\n"
            "call = module['ext_pillar']\n"
            f"call.__globals__['__opts__'] = {{}}\n"
            f"options = dict(master='m1', token={TOKEN!r})\n"
            "try:\n"
            "    call('web-1', {}, **options)\n"
            "except Exception as error:\n"
            "    print(error)\n"
        )
        self.assertEqual(done.stdout.strip(), "COLONNADE_MISCONFIGURED", done.stderr)
        self.assertIn("redis is not installed", done.stderr)


class Forks(ModuleCase):
    def connections(self):
        with self.redis.admin() as client:
            return {one["id"] for one in client.client_list() if one["name"] == f"colonnade-{MASTER}"}

    def test_compiles_share_a_connection(self):
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}):
            self.compile()
            first = self.connections()
            for _ in range(5):
                self.compile()
            self.assertEqual(self.connections(), first)
            self.assertEqual(len(first), 1)

    def test_a_child_neither_uses_nor_breaks_its_parents_connection(self):
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {"id": request["minion_id"]}):
            self.compile()
            before = self.connections()
            children = [self.fork(f"child-{number}") for number in range(3)]
            for number in range(5):
                self.assertEqual(self.compile(f"parent-{number}")["id"], f"parent-{number}")
            for child in children:
                self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 0)
            self.assertEqual(self.connections(), before)

    def test_an_open_connection_needs_no_thread(self):
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}):
            self.compile()
            with mock.patch.object(connection, "threading", None):
                self.compile()

    def test_an_answer_that_drips_in_on_an_open_connection_ends_at_the_budget(self):
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}):
            self.compile(budget_ms=3000)
        with socket.create_server(("127.0.0.1", 0)) as server:
            [kept] = connection._idle.values()
            kept._socket, kept.was_dropped = socket.create_connection(server.getsockname()), lambda: False
            self.addCleanup(kept._socket.close)
            threading.Thread(target=_drip, args=(server,), daemon=True).start()
            self.refuse("COLONNADE_TIMEOUT", budget_ms=3000)
        self.assertEqual(connection._idle, {})

    def fork(self, minion):
        pid = os.fork()
        if pid != 0:
            return pid
        try:
            same = all(self.compile(minion)["id"] == minion for _ in range(5))
            os._exit(0 if same else 1)
        except BaseException:
            os._exit(2)

    def test_a_changed_password_gets_a_new_connection(self):
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}):
            self.compile()
            self.redis.set_user(MASTER, "another-password")
            self.addCleanup(self.redis.set_user, MASTER, PASSWORD)
            self.compile(password="another-password")

    def test_a_dropped_idle_connection_is_not_noticed(self):
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}) as merger:
            self.compile()
            with self.redis.admin() as client:
                client.execute_command("CLIENT", "KILL", "USER", f"master-{MASTER}")
            self.compile()
            self.assertEqual(len(merger.requests), 2)


class OldRedis(ModuleCase):
    def test_a_redis_without_functions_is_named_in_the_log(self):
        old = RedisServer(self.folder, "--rename-command", "FCALL", "").start()
        self.addCleanup(old.stop)
        self.refuse("COLONNADE_MISCONFIGURED", port=old.port)
        self.assertIn("7.0 or later", self.logged())


def _hang_up(server, calls):
    """Reads one command from each client, then closes the connection."""
    try:
        while True:
            connection, _ = server.accept()
            calls.append(connection.recv(1024))
            connection.close()
    except OSError:
        pass


def _drip(server):
    """Sends each response at one byte every 100 ms, so that no single read ever times out."""
    connection, _ = server.accept()
    try:
        while True:
            connection.sendall(b"+")
            time.sleep(0.1)
    except OSError:
        pass


if __name__ == "__main__":
    unittest.main()
