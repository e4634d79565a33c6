"""The marks that failed requests leave, and the retries that remove them. Salt's jobs call the real module."""

import pathlib
import types
from unittest import mock

from fake_merger import FakeMerger
from support import MASTER, ModuleCase

from colonnade_salt.lib import retries
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.lookup_notes import LookupNote
from colonnade_salt.lib.marks import HELD, Marks

RELOAD, PROBE, REFRESH = "saltutil.refresh_modules", "pillar.ls", "saltutil.refresh_pillar"


class Retrying(ModuleCase):
    def setUp(self) -> None:
        super().setUp()
        self.answer, self.is_rejected = {"$error": "overloaded"}, False
        merger = FakeMerger(self.redis.connection(), MASTER, self.reply).__enter__()
        self.addCleanup(merger.__exit__)
        self.keys = pathlib.Path(self.cachedir, "minions")
        self.keys.mkdir()
        for minion in "abc":
            (self.keys / minion).touch()
        self.opts = {"cachedir": self.cachedir, "pki_dir": self.cachedir, "grains": {"saltversion": "3008"}}
        self.opts["colonnade"] = self.options()
        self.now, self.jobs, self.offline, self.before = 0, [], set(), {}
        clock = types.SimpleNamespace(monotonic=lambda: self.now, time=lambda: self.now, sleep=lambda _: None)
        for module in ("retries", "marks"):
            mock.patch(f"colonnade_salt.lib.{module}.time", clock).start()
        self.addCleanup(mock.patch.stopall)
        self.marks = Marks(self.cachedir)
        self.retries = retries.Retries(self.opts, self.run_job, 2, 0)

    def reply(self, request: dict, entry: str) -> dict:
        if self.is_rejected and request.get("require_accepted"):
            return {"$error": "forbidden"}
        if self.is_rejected and request["event"] == "master_get_pillar_data" and request["minion_id"] == "a":
            # Unlike the engine, this minion asks for an environment that its accepted pillar can't answer.
            return {"$error": "forbidden"}
        return self.lookup_answer if "probe_secrets" in request else self.answer

    def ask(self, minion: str, **opts: object) -> list[str]:
        try:
            return list(self.compile(minion, {**self.opts, **opts}))
        except ColonnadeError:
            return ["_errors"]

    def run_job(self, minions: list[str], function: str) -> dict:
        self.jobs.append((function, minions))
        self.before.get(function, lambda: None)()
        if function == RELOAD:
            return {minion: True for minion in minions if minion not in self.offline}
        names = {minion: self.ask(minion) for minion in minions if minion not in self.offline}
        return names if function == PROBE else dict.fromkeys(names, True)

    def wait(self, seconds: int, behind: str = "") -> None:
        for _ in range(seconds // 5):
            self.now += 5
            self.retries.add_behind(behind)
            self.retries.turn()

    def marked(self) -> list[str]:
        return [mark.minion for mark in self.marks.read_all()]

    def test_only_an_accepted_minions_own_failure_leaves_a_mark(self) -> None:
        self.ask("stranger")
        self.ask("a", pillarenv="task:1")
        self.ask("a", grains={"fqdn": "a"})
        self.ask("a", **{"__cli": "salt-run"})
        self.ask("a", _ssh_version=(9, 2), __master_opts__=self.opts)
        self.ask("b")
        self.refuse("COLONNADE_MISCONFIGURED", "c", {**self.opts, "colonnade": {}}, master=None)
        self.answer = {}
        self.ask("a")
        self.assertEqual(self.marks.read_all(), [("b", 0, "overloaded"), ("c", 0, "misconfigured")])

    def test_a_failing_lookup_holds_a_refresh_unless_the_tree_has_dropped_it(self) -> None:
        self.answer, self.lookup_answer = {}, {"$error": "kms_unavailable"}
        note = LookupNote(self.cachedir, "a")
        note.replace("null", [("db", "base")])
        for minion in "ab":
            Marks(self.cachedir, HELD).write(minion, HELD)
        self.wait(5)
        self.assertEqual(self.jobs, [(REFRESH, ["b"])])
        self.lookup_answer = {"$error": "unknown_secret"}
        self.wait(10)
        self.assertEqual((self.jobs[1:], note.read()), ([(PROBE, ["a"]), (REFRESH, ["a"])], []))

    def test_a_rejected_minion_is_refreshed_only_if_it_can_compile_its_own_pillar(self) -> None:
        self.answer, self.is_rejected = {}, True
        for minion in "ab":
            Marks(self.cachedir, HELD).write(minion, HELD)
        self.wait(5)
        self.assertEqual(self.jobs, [(PROBE, ["a", "b"]), (REFRESH, ["b"])])

    def test_a_mark_that_cannot_be_written_changes_no_error(self) -> None:
        pathlib.Path(self.cachedir, "colonnade-marks").touch()
        self.refuse("COLONNADE_OVERLOADED", "a", self.opts)
        self.assertIn("'a' will not be retried", self.logged())

    def test_minions_are_probed_and_refreshed_in_batches_after_a_restart(self) -> None:
        for minion in "abc":
            self.ask(minion)
        self.answer = {}
        self.retries = retries.Retries(self.opts, self.run_job, 2, 0)
        self.wait(120)
        self.assertEqual(self.jobs, [(PROBE, ["a", "b"]), (REFRESH, ["a", "b"]), (PROBE, ["c"]), (REFRESH, ["c"])])
        self.assertEqual(self.marked(), [])

    def test_a_lasting_failure_backs_off_to_an_hour_and_never_refreshes(self) -> None:
        self.answer = {"$error": "bad_request"}
        self.ask("a")
        self.wait(4 * 3600)
        self.assertEqual(self.jobs, [(RELOAD, ["a"]), (PROBE, ["a"])] * 12)

    def test_the_end_of_a_long_outage_is_noticed_despite_offline_minions(self) -> None:
        for minion in "abc":
            self.ask(minion)
        self.offline = {"a"}
        self.wait(1800)
        self.answer = {}
        self.wait(70)
        self.assertEqual(self.marked(), ["a"])

    def test_a_refresh_that_fails_or_is_not_confirmed_keeps_the_mark(self) -> None:
        self.ask("a")
        for accident in (lambda: self.answer.update({"$error": "overloaded"}), lambda: self.offline.add("a")):
            self.answer, self.jobs, self.before = {}, [], {REFRESH: accident}
            self.wait(10)
            self.assertEqual((self.jobs, self.marked()), ([(PROBE, ["a"]), (REFRESH, ["a"])], ["a"]))

    def test_an_outage_that_begins_while_a_probe_waits_prevents_the_refresh(self) -> None:
        def run_job(minions: list[str], function: str) -> dict:
            results = self.run_job(minions, function)
            self.answer = {"$error": "overloaded"}
            return results

        for offline in ({"b"}, set()):
            for minion in "ab":
                self.ask(minion)
            self.answer, self.offline, self.jobs = {}, offline, []
            retries.Retries(self.opts, run_job, 2, 0).turn()
            self.assertEqual(self.jobs, [(PROBE, ["a", "b"])])

    def test_an_error_from_another_pillar_source_prevents_the_refresh(self) -> None:
        self.ask("a")
        for result in (["colonnade", "_errors"], [], "colonnade timed out"):
            run_job = mock.Mock(return_value={"a": result})
            retries.Retries(self.opts, run_job, 2, 0).turn()
            run_job.assert_called_once_with(["a"], PROBE)

    def test_a_pillar_from_a_stale_inventory_is_not_delivered(self) -> None:
        self.ask("a")
        self.answer, self.before = {}, {PROBE: lambda: self.marks.write("a", "stale_inventory")}
        self.wait(60)
        self.assertEqual({function for function, _ in self.jobs}, {RELOAD, PROBE})

    def test_damaged_marks_and_those_without_a_key_are_dropped(self) -> None:
        self.ask("a")
        (self.keys / "a").unlink()
        folder = pathlib.Path(self.cachedir, "colonnade-marks")
        (folder / "empty.json").touch()
        self.wait(5, behind="a")
        self.assertEqual((self.jobs, list(folder.iterdir())), ([], []))

    def test_a_minion_that_stays_behind_is_refreshed_less_and_less_often(self) -> None:
        self.answer = {}
        self.wait(600, behind="a")
        self.assertEqual(self.jobs, [(PROBE, ["a"]), (REFRESH, ["a"])] * 6)

    def hold(self, minions: str) -> Marks:
        held = Marks(self.cachedir, HELD)
        for minion in minions:
            held.write(minion, HELD)
        return held

    def test_held_refreshes_cost_salt_nothing_and_follow_the_outage_in_batches(self) -> None:
        held = self.hold("abc")
        self.wait(7200)
        self.assertEqual((self.jobs, self.marked()), ([], []))
        self.answer = {}
        self.wait(70)
        self.assertEqual([(function, len(minions)) for function, minions in self.jobs], [(REFRESH, 1), (REFRESH, 2)])
        self.assertEqual(held.read_all(), [])

    def test_a_broken_pillar_is_reported_and_its_fix_is_delivered_at_once(self) -> None:
        self.answer = {"$error": "bad_request"}
        self.hold("a")
        self.wait(3600)
        self.assertEqual(({function for function, _ in self.jobs}, self.marked()), ({RELOAD, PROBE}, ["a"]))
        self.answer = {}
        held = self.hold("a")
        self.wait(5)
        self.assertEqual((self.jobs[-1], self.marked(), held.read_all()), ((REFRESH, ["a"]), [], []))

    def test_a_change_is_delivered_although_the_inventory_cannot_be_sent(self) -> None:
        self.ask("a")
        self.hold("a")
        self.answer, self.before = {}, {PROBE: lambda: self.marks.write("a", "inventory_token")}
        self.wait(120)
        self.assertEqual((self.jobs.count((REFRESH, ["a"])), self.marked()), (1, ["a"]))

    def test_a_minion_in_blackout_is_refreshed_only_if_colonnade_can_serve_it(self) -> None:
        self.ask("a")
        for answer, last in (({"$error": "bad_request"}, PROBE), ({}, REFRESH)):
            self.answer = answer
            run_job = mock.Mock(return_value={"a": "ERROR executing 'pillar.ls': Minion in blackout mode."})
            retries.Retries(self.opts, run_job, 2, 0).turn()
            run_job.assert_called_with(["a"], last)

    def test_a_minion_in_blackout_whose_grains_failed_is_refreshed_only_for_a_change(self) -> None:
        self.marks.write("a", "inventory_refused")
        self.answer = {}
        for changed, last in (("", PROBE), ("a", REFRESH)):
            self.hold(changed)
            run_job = mock.Mock(return_value={"a": "ERROR executing 'pillar.ls': Minion in blackout mode."})
            retries.Retries(self.opts, run_job, 2, 0).turn()
            run_job.assert_called_with(["a"], last)
