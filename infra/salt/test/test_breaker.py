"""The breaker that Salt's workers share."""

import json
import os
import pathlib
import shutil
import time
import unittest

from fake_merger import FakeMerger
from support import MASTER, ModuleCase, free_port

BREAKER = {"failures": 3, "cooldown_ms": 600_000}


class Breaker(ModuleCase):
    def setUp(self):
        super().setUp()
        # Each test gets its own port, where nothing listens until the test starts a server.
        self.port = free_port()

    def fail_times(self, times, **changes):
        for _ in range(times):
            self.refuse("COLONNADE_REDIS_UNAVAILABLE", port=self.port, breaker=BREAKER, **changes)

    def test_it_opens_after_failures_in_a_row_and_then_asks_nobody(self):
        self.fail_times(3)
        # The next test shows that no request is sent in this state.
        self.refuse("COLONNADE_CIRCUIT_OPEN", port=self.port, breaker=BREAKER)

    def test_it_closes_when_the_bridge_answers_again(self):
        for _ in range(3):
            self.refuse("COLONNADE_NO_MERGER", breaker=BREAKER)
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}) as merger:
            self.refuse("COLONNADE_CIRCUIT_OPEN", breaker=BREAKER)
            self.end_cooldown()
            for _ in range(2):
                self.compile(breaker=BREAKER)
            self.assertEqual(len(merger.requests), 2)
            self.assertEqual(self.breaker_file()["failures"], 0)

    def end_cooldown(self):
        (file,) = pathlib.Path(self.cachedir, "colonnade").glob("breaker-*.json")
        seen = json.loads(file.read_text())
        file.write_text(json.dumps({**seen, "at": seen["at"] - BREAKER["cooldown_ms"] / 1000}))

    def breaker_file(self):
        (file,) = pathlib.Path(self.cachedir, "colonnade").glob("breaker-*.json")
        return json.loads(file.read_text() or '{"failures": 0}')

    def test_a_failed_probe_keeps_it_open(self):
        self.fail_times(3)
        self.end_cooldown()
        self.fail_times(1)
        self.refuse("COLONNADE_CIRCUIT_OPEN", port=self.port, breaker=BREAKER)

    def test_a_success_between_failures_resets_the_count(self):
        def one_failure():
            with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: None):
                self.refuse("COLONNADE_TIMEOUT", breaker=BREAKER, budget_ms=200)

        for _ in range(3):
            one_failure()
            if self.breaker_file()["failures"] == 2:
                with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}):
                    self.compile(breaker=BREAKER)
        self.assertEqual(self.breaker_file()["failures"], 1)

    def test_a_refusal_is_an_answer(self):
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {"$error": "forbidden"}):
            for _ in range(5):
                self.refuse("COLONNADE_FORBIDDEN", breaker=BREAKER)

    def test_other_processes_see_it(self):
        self.fail_times(3)
        child = os.fork()
        if child == 0:
            try:
                self.refuse("COLONNADE_CIRCUIT_OPEN", port=self.port, breaker=BREAKER)
                os._exit(0)
            except BaseException:
                os._exit(1)
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 0)

    def test_failures_of_several_processes_add_up(self):
        for _ in range(3):
            child = os.fork()
            if child == 0:
                try:
                    self.fail_times(1)
                    os._exit(0)
                except BaseException:
                    os._exit(1)
            os.waitpid(child, 0)
        self.refuse("COLONNADE_CIRCUIT_OPEN", port=self.port, breaker=BREAKER)

    def test_it_is_private_to_the_owner_and_holds_no_secret(self):
        self.fail_times(1)
        folder = pathlib.Path(self.cachedir, "colonnade")
        (file,) = folder.iterdir()
        self.assertEqual((folder.stat().st_mode & 0o777, file.stat().st_mode & 0o777), (0o700, 0o600))
        self.assertEqual(sorted(json.loads(file.read_text())), ["at", "failures"])

    def test_without_a_cachedir_each_process_counts_for_itself(self):
        shutil.rmtree(self.cachedir)
        pathlib.Path(self.cachedir).touch()
        self.fail_times(3)
        self.refuse("COLONNADE_CIRCUIT_OPEN", port=self.port, breaker=BREAKER)
        os.unlink(self.cachedir)

    def test_garbage_or_a_state_from_before_a_reboot_does_not_keep_it_open(self):
        self.fail_times(3)
        (file,) = pathlib.Path(self.cachedir, "colonnade").iterdir()
        for text in ("garbage", "[]", "", json.dumps({"failures": 9, "at": time.monotonic() + 10_000})):
            file.write_text(text)
            self.fail_times(1)

    def test_a_link_in_its_place_is_not_followed(self):
        self.fail_times(1)
        (file,) = pathlib.Path(self.cachedir, "colonnade").iterdir()
        victim = pathlib.Path(self.cachedir, "victim")
        victim.write_text("keep")
        file.unlink()
        file.symlink_to(victim)
        self.fail_times(3)
        self.assertEqual(victim.read_text(), "keep")
        self.refuse("COLONNADE_CIRCUIT_OPEN", port=self.port, breaker=BREAKER)


if __name__ == "__main__":
    unittest.main()
