"""The pages and the pace of a master's report."""

import json
import os
import pathlib
import shutil
import time
from unittest import mock

from fake_merger import FakeMerger
from support import MASTER, ModuleCase

from colonnade_salt.lib.bridge import MAX_REQUEST_BYTES
from colonnade_salt.lib.marks import Marks
from colonnade_salt.lib.report import KEY_PAGES, Reporter
from colonnade_salt.lib.setup_checks import Finding


class Reports(ModuleCase):
    def setUp(self) -> None:
        super().setUp()
        self.reply: dict = {"ok": True}
        self.setup_reply: dict = {"ok": True}
        self.merger = FakeMerger(self.redis.connection(), MASTER, self.answer).__enter__()
        self.addCleanup(self.merger.__exit__)
        self.keys = pathlib.Path(self.cachedir, "minions")
        self.reporter = Reporter({"cachedir": self.cachedir, "pki_dir": self.cachedir, "colonnade": self.options()})

    def answer(self, request: dict, entry: str) -> str:
        return json.dumps({"v": 1, "id": entry, **(self.setup_reply if "setup" in request else self.reply)})

    def sent(self, part: str) -> list[dict]:
        return [request[part] for _, request in self.merger.requests if part in request]

    def test_long_lists_continue_in_the_next_report(self) -> None:
        minions = [f"{i:04}{'x' * 120}" for i in range(1200)]
        self.keys.mkdir()
        for minion in minions:
            (self.keys / minion).write_text(minion)
        for minion in minions[:120]:
            Marks(self.cachedir).write(minion, "timeout")
        self.reporter.send()
        self.assertEqual(len(self.sent("keys")), KEY_PAGES)
        self.reporter.send()
        pages, summaries = self.sent("keys"), self.sent("summary")
        self.assertEqual([key["id"] for page in pages for key in page["accepted"]], minions)
        self.assertEqual([*(page.get("after") for page in pages), None], [None, *(page.get("up_to") for page in pages)])
        self.assertEqual([one["id"] for summary in summaries for one in summary["failures"]], minions[:120])
        self.assertEqual(summaries[1]["causes"], [{"cause": "timeout", "count": 120}])
        for _, request in self.merger.requests:
            self.assertLess(len(json.dumps(request, separators=(",", ":"))), MAX_REQUEST_BYTES)

    def test_the_server_decides_where_a_list_continues(self) -> None:
        self.keys.mkdir()
        (self.keys / "a").touch()
        self.reply |= {"behind": ["b"], "behind_after": "c", "keys_up_to": "d"}
        self.assertEqual([self.reporter.send(), self.reporter.send()], [["b"], ["b"]])
        self.assertEqual(self.sent("keys")[:2], [{"accepted": [{"id": "a"}]}, {"after": "d", "accepted": []}])
        self.assertEqual([one.get("behind_after") for one in self.sent("summary")], [None, "c"])

    def test_unreadable_keys_are_a_fault_instead_of_a_page(self) -> None:
        self.reporter.send()
        self.assertIn(f"{self.keys}: No such file", self.sent("summary")[0]["keys_fault"])
        self.assertEqual(self.sent("keys"), [])

    def test_a_refused_report_is_an_error_and_the_next_one_is_sent(self) -> None:
        self.reply = {"ok": False, "error": {"code": "bad_request"}}
        for _ in range(2):
            self.assertRaisesRegex(Exception, "^COLONNADE_BAD_REQUEST$", self.reporter.send)
        self.assertEqual(len(self.sent("summary")), 2)

    def send_at(self, *times_in_minutes: int) -> None:
        monotonic = time.monotonic
        for minutes in times_in_minutes:
            with mock.patch("time.monotonic", lambda ahead=60 * minutes: monotonic() + ahead):
                self.reporter.send()

    def test_the_setup_is_sent_every_ten_minutes(self) -> None:
        self.send_at(1, 2, 10, 12)
        self.assertEqual(len(self.sent("setup")), 2)

    def test_the_setup_says_where_the_host_looks_for_redis(self) -> None:
        self.reporter.send()
        options = self.options()
        address = options.get("unix_socket") or f"{options.get('host', '127.0.0.1')}:{options['port']}"
        self.assertEqual(self.sent("setup")[0]["redis"], {"address": address})

    def test_a_refused_setup_pauses_nothing(self) -> None:
        self.reply |= {"behind": ["b"]}
        self.setup_reply = {"ok": False, "error": {"code": "bad_request"}}
        self.assertEqual([self.reporter.send(), self.reporter.send()], [["b"], ["b"]])
        self.assertEqual(len(self.sent("setup")), 1)

    def test_a_problem_comes_first_and_is_checked_again_with_each_report(self) -> None:
        findings = [*[Finding("long", "advice", "語\n" * 900)] * 40, Finding("urgent", "problem", "Fix it.")]
        with mock.patch("colonnade_salt.lib.report.check_setup", side_effect=[findings, []]):
            self.send_at(0, 1, 2)
        first, second = self.sent("setup")
        self.assertEqual([first["findings"][0]["code"], second["findings"]], ["urgent", []])
        self.assertLess(len(json.dumps(first, ensure_ascii=False).encode()), MAX_REQUEST_BYTES)

    def test_an_accepted_inventory_token_is_checked_again_only_daily_or_when_it_changes(self) -> None:
        file = pathlib.Path(self.cachedir, "inventory-token")
        file.touch(0o600)
        file.write_text("first")
        options = {**self.options(), "api_url": "http://127.0.0.1", "inventory_token_file": str(file)}
        self.reporter = Reporter({"cachedir": self.cachedir, "colonnade": options})
        with mock.patch("colonnade_salt.lib.report.check_inventory_token", return_value=[]) as check:
            self.send_at(0, 11, 22)
            self.assertEqual(check.call_count, 1)
            self.send_at(1441, 1452)
            self.assertEqual(check.call_count, 2)
            file.write_text("second")
            check.return_value = [Finding("inventory_token", "problem", "Replace it.")]
            self.send_at(1463, 1464)
            self.assertEqual(check.call_count, 4)

    def test_an_unavailable_api_is_only_a_warning_and_is_checked_again(self) -> None:
        outage = [Finding("inventory_unavailable", "problem", "pillar-api answered 429")]
        with mock.patch("colonnade_salt.lib.report.check_inventory_token", side_effect=[outage, []]):
            self.send_at(0, 1, 2)
        levels = [{one["level"] for one in setup["findings"]} - {"advice"} for setup in self.sent("setup")]
        self.assertEqual(levels, [{"warning"}, set()])

    def test_a_new_inventory_token_is_not_blamed_for_earlier_failures(self) -> None:
        file = pathlib.Path(self.cachedir, "inventory-token")
        file.touch(0o600)
        options = {**self.options(), "api_url": "http://127.0.0.1", "inventory_token_file": str(file)}
        Marks(self.cachedir).write("a", "inventory_token")
        Marks(self.cachedir).write("b", "timeout")
        now = time.time()
        for written_at in (now - 60, now + 60, now + 9000):
            os.utime(file, (written_at, written_at))
            with mock.patch("time.time", return_value=now + 120):
                Reporter({"cachedir": self.cachedir, "colonnade": options}).send()
        counts = [(len(one["causes"]), len(one["failures"])) for one in self.sent("summary")]
        self.assertEqual(counts, [(2, 2), (1, 2), (2, 2)])

    def report_from(self, hostname: str, pki_dir: str) -> str:
        options = {**self.options(), "report_name": "north"}
        with mock.patch("socket.gethostname", return_value=hostname):
            Reporter({"cachedir": self.cachedir, "pki_dir": pki_dir, "colonnade": options}).send()
        self.assertNotIn("config_fault", self.sent("summary")[-1])
        return str(self.sent("host")[-1])

    def test_only_hosts_with_the_same_key_folder_share_a_report_name(self) -> None:
        self.keys.mkdir()
        name = self.report_from("pod-1", self.cachedir)
        (self.keys / "web").touch()
        self.assertEqual(self.report_from("pod-2", self.cachedir), name)
        self.assertEqual(os.listdir(self.keys), ["web"])
        shutil.copytree(self.cachedir, f"{self.cachedir}/copy")
        self.assertNotEqual(self.report_from("pod-3", f"{self.cachedir}/copy"), name)
        self.assertRegex(name, r"^north@\w+$")

    def test_report_name_is_ignored_without_a_key_folder(self) -> None:
        self.assertEqual(self.report_from("pod-1", self.cachedir), "pod-1")
