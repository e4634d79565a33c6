"""The refresh engine, tested against a real Redis. Calls to Salt are only recorded."""

import importlib.machinery
import json
import pathlib
import tempfile
import threading
import time
import types
import unittest
from unittest import mock

from colonnade_salt.lib import probe
from colonnade_salt.lib.marks import HELD, Marks
from fake_merger import FakeMerger
from support import MASTER, PASSWORD, ModuleCase, RedisServer, free_port, wait_for

ENGINE = pathlib.Path(__file__).parent.parent / "colonnade_salt" / "engines" / "colonnade.py"
STREAM = f"colonnade:bridge:refresh:{MASTER}"


class Engine(ModuleCase):
    def setUp(self):
        super().setUp()
        self.calls = []
        self.module = types.ModuleType("engine")
        self.module.__file__ = str(ENGINE)
        exec(importlib.machinery.SourceFileLoader("engine", str(ENGINE)).get_code("engine"), self.module.__dict__)
        self.module.__opts__ = self.opts()
        self.module._publish = lambda minions: self.calls.append(minions)
        self.module.probe_bridge = lambda *_, **__: {}
        self.module._start_threads = lambda *_: None
        self.module.log.addHandler(self.log)
        self.module.log.setLevel("DEBUG")
        self.module.log.propagate = False
        self.addCleanup(self.module.log.removeHandler, self.log)

    def opts(self, **changes):
        return {"cachedir": self.cachedir, "ext_pillar": [{"colonnade": self.options(budget_ms=200, **changes)}]}

    def add(self, *minions, stream=STREAM, **more):
        data = json.dumps({"generation": "g", "minions": list(minions), "v": 1})
        with self.redis.admin() as client:
            return client.xadd(stream, {"data": data}, **more)

    def turn(self, batch=100, splay_s=0, max_age_s=3600):
        self.module.turn(batch, splay_s, max_age_s)

    def test_minions_of_its_own_stream_are_called_once(self):
        self.add("web-1", "schön 2")
        self.add("web-1", "web-3")
        self.add("db-1", stream="colonnade:bridge:refresh:m2")
        self.turn()
        self.turn()
        self.assertEqual(self.calls, [["web-1", "schön 2", "web-3"]])
        self.add("web-1")
        self.turn()
        self.assertEqual(self.calls[1:], [["web-1"]])

    def test_only_the_refreshes_that_may_fail_are_held(self):
        answers = {"secret": {"$error": "kms_unavailable"}, "broken": {"$error": "bad_request"}}
        self.module.__opts__ = {"cachedir": self.cachedir, "colonnade": self.options()}
        self.module.probe_bridge = probe.probe_bridge
        Marks(self.cachedir).write("failed", "inventory_refused")
        self.add("secret", "broken", "failed", "plain")
        with FakeMerger(self.redis.connection(), MASTER, lambda sent, _: answers.get(sent["minion_id"], {})) as merger:
            self.turn()
        self.assertEqual(self.calls, [["plain"]])
        self.assertEqual([one.minion for one in Marks(self.cachedir, HELD).read_all()], ["broken", "failed", "secret"])
        self.assertEqual([sent["minion_id"] for _, sent in merger.requests].count("secret"), 1)
        kinds = {(sent["event"], sent["register"]) for _, sent in merger.requests}
        self.assertEqual(kinds, {("master_compare_pillar_data", False)})

    def test_the_refresh_of_a_minion_that_hooks_reject_is_held(self):
        def answer(sent, _):
            return {"$error": "forbidden"} if sent["minion_id"] == "rejected" and sent.get("require_accepted") else {}

        self.module.__opts__ = {"cachedir": self.cachedir, "colonnade": self.options()}
        self.module.probe_bridge = probe.probe_bridge
        self.add("rejected", "plain")
        with FakeMerger(self.redis.connection(), MASTER, answer):
            self.turn()
        self.assertEqual(self.calls, [["plain"]])
        self.assertEqual([mark.minion for mark in Marks(self.cachedir, HELD).read_all()], ["rejected"])

    def test_a_probe_that_hangs_holds_no_other_refresh(self):
        self.module.__opts__ = {"cachedir": self.cachedir, "colonnade": self.options()}
        self.module.probe_bridge = probe.probe_bridge
        self.add("hung", "plain")
        with FakeMerger(self.redis.connection(), MASTER, lambda sent, _: None if sent["minion_id"] == "hung" else {}):
            self.turn()
        self.assertEqual(self.calls, [["plain"]])
        self.assertEqual([mark.minion for mark in Marks(self.cachedir, HELD).read_all()], ["hung"])

    def test_leaves_a_server_that_the_mergers_have_left(self):
        old, new, address = (pathlib.Path(self.folder, f"{name}.sock") for name in ("old", "new", "primary"))
        for path in (old, new):
            self.redis = RedisServer(self.folder, "--unixsocket", str(path)).start()
            self.addCleanup(self.redis.stop)
        address.symlink_to(old)
        self.module.__opts__ = self.opts(port=None, unix_socket=str(address))
        self.turn()
        address.unlink()
        address.symlink_to(new)
        self.add("web-1")
        self.turn()
        self.assertEqual(self.calls, [["web-1"]])

    def test_batches_with_a_pause_between_them(self):
        pauses = []
        self.module.time = types.SimpleNamespace(sleep=pauses.append)
        self.add(*[f"m-{n}" for n in range(5)])
        self.turn(batch=2, splay_s=3)
        self.assertEqual(self.calls, [["m-0", "m-1"], ["m-2", "m-3"], ["m-4"]])
        self.assertEqual(len(pauses), 2)
        self.assertTrue(all(0 <= pause <= 3 for pause in pauses), pauses)

    def test_when_a_call_fails_all_are_made_again(self):
        self.add("a", "b", "c")
        work, fail = self.module._publish, [False, True]

        def publish(minions):
            if fail and fail.pop(0):
                raise RuntimeError("salt-master did not publish the refresh job")
            work(minions)

        self.module._publish = publish
        with self.assertRaises(RuntimeError):
            self.turn(batch=2)
        self.turn(batch=2)
        self.assertEqual(self.calls, [["a", "b"], ["a", "b"], ["c"]])

    def test_the_cursor_outlives_the_process(self):
        self.add("a")
        self.turn()
        cursor = next(pathlib.Path(self.cachedir, "colonnade").glob("refresh-*")).read_text()
        self.assertRegex(cursor, r"^\d+-\d+$")
        again = types.ModuleType("again")
        again.__dict__.update(self.module.__dict__)
        again.turn(100, 0, 3600)
        self.assertEqual(self.calls, [["a"]])

    def test_what_is_too_old_is_dropped_and_logged(self):
        self.add("old", id="1000-0")
        self.add("new")
        self.turn()
        self.assertEqual(self.calls, [["new"]])
        self.assertIn("1000-0, older than max_age_s", self.logged())

    def test_what_is_not_understood_is_left_out_and_logged(self):
        with self.redis.admin() as client:
            for data in ("", "[]", "{}", '{"minions":"web"}', '{"minions":[1]}', '{"minions":[""]}', "[" * 20_000):
                client.xadd(STREAM, {"data": data})
            client.xadd(STREAM, {"other": "x"})
            client.execute_command("XADD", STREAM, "*", "data", b"\xff")
        self.add("web-1")
        self.turn()
        self.assertEqual(self.calls, [["web-1"]])
        self.assertEqual(self.logged().count("is malformed"), 9)

    def test_a_stream_that_restarted_behind_its_clock_is_read(self):
        self.add("a")
        self.turn()
        with self.redis.admin() as client:
            client.delete(STREAM)
        self.add("b", id=f"{int(time.time() * 1000) - 60_000}-0")
        self.turn()
        self.assertEqual(self.calls, [["a"], ["b"]])

    def test_a_broken_cursor_does_everything_again(self):
        self.add("a")
        self.turn()
        next(pathlib.Path(self.cachedir, "colonnade").glob("refresh-*")).write_text("rubbish\n")
        self.turn()
        self.assertEqual(self.calls, [["a"], ["a"]])

    def test_it_goes_on_when_redis_was_away(self):
        own = RedisServer(tempfile.mkdtemp(dir=self.folder), port=free_port()).start()
        self.addCleanup(own.stop)
        self.module.__opts__ = self.opts(port=own.port)
        self.module.FIRST_PAUSE_S = 0.05
        threading.Thread(target=self.module.start, daemon=True).start()
        own.stop()
        wait_for(lambda: "COLONNADE_REDIS_UNAVAILABLE" in self.logged(), "the fault in the log")
        own.start()
        with own.admin() as client:
            client.xadd(STREAM, {"data": '{"minions":["web-1"]}'})
        wait_for(lambda: self.calls == [["web-1"]], "the call")

    def test_retries_wait_for_a_merger(self):
        retries = types.SimpleNamespace(turn=lambda: self.calls.append("turn"))
        opts = {"colonnade": self.options()}
        self.module._retry(opts, retries)
        self.assertEqual(self.calls, [])
        with self.redis.admin() as client:
            client.set("colonnade:bridge:alive", "1")
        self.module._retry(opts, retries)
        self.assertEqual(self.calls, ["turn"])

    def test_a_retry_lets_salt_clean_its_pillar_cache(self):
        salt = mock.MagicMock()
        run = salt.client.get_local_client().__enter__().cmd_iter_no_block
        with mock.patch.dict("sys.modules", {"salt": salt, "salt.client": salt.client}):
            for is_cached in (False, True):
                for function in ("pillar.ls", "saltutil.refresh_pillar"):
                    self.module._run_job({"pillar_cache": is_cached}, ["web-1"], function)
        sent = [call.kwargs.get("kwarg") for call in run.call_args_list]
        self.assertEqual(sent, [None, {"wait": True}, None, {"wait": True}])

    def test_wrong_options_are_told_and_end_nothing(self):
        class Ended(Exception):
            pass

        def end(_):
            raise Ended

        self.module.time = types.SimpleNamespace(sleep=end)
        for wrong in ({"batch": 0}, {"batch": True}, {"splay_ms": -1}, {"max_age_s": "1h"}):
            with self.assertRaises(Ended):
                self.module.start(**wrong)
            self.assertIn(f"option {next(iter(wrong))} must be", self.logged())

    def test_a_user_without_the_right_is_told_so(self):
        with self.redis.admin() as client:
            client.execute_command("ACL", "SETUSER", f"master-{MASTER}", "clearselectors")
        self.addCleanup(self.redis.set_user, MASTER, PASSWORD)
        with self.assertRaises(Exception) as caught:
            self.turn()
        self.assertEqual(str(caught.exception), "COLONNADE_MISCONFIGURED")


if __name__ == "__main__":
    unittest.main()
