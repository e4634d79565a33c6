"""The inventory that is sent to pillar-api before a minion's pillar is requested."""

import pathlib
from unittest import mock

from colonnade_salt.lib import inventory, pillar
from colonnade_salt.lib.api import ApiError
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.marks import Marks
from fake_merger import FakeMerger
from support import MASTER, ModuleCase

GRAINS = {"saltversion": "3007", "os": "Debian", "roles": "web", "ipv4": ["127.0.0.1", "192.0.2.7"], "pin": "1234"}


class Inventories(ModuleCase):
    def setUp(self):
        super().setUp()
        self.refusals = []
        self.verdict = "stale_inventory"
        self.has_inventory = True
        self.merger = FakeMerger(self.redis.connection(), MASTER, self.answer).__enter__()
        self.addCleanup(self.merger.__exit__)
        self.send = mock.patch.object(inventory, "send_inventory", return_value="d1").start()
        self.addCleanup(mock.patch.stopall)

    def answer(self, request, entry):
        if "grains" in request and self.verdict and (self.has_inventory or "only_stored" not in request["grains"]):
            return {"$error": self.verdict}
        return {"$error": self.refusals.pop(0)} if self.refusals else {}

    def digests(self):
        return [request.get("inventory") for _, request in self.merger.requests]

    def causes(self):
        return [mark.cause for mark in Marks(self.cachedir).read_all()]

    def ask(self, grains=GRAINS, **opts):
        self.compile(opts={"grains": grains, **opts}, inventory_token_file="t", inventory_grains=["site"])

    def ask_over_ssh(self, grains=GRAINS, **of_host):
        """Return whether the inventory was sent only for a new host, and whether the host may be registered."""
        self.ask(grains, _ssh_version=(9, 2), __master_opts__={"cachedir": self.cachedir}, **of_host)
        return self.send.call_args.kwargs.get("only_new", False), self.merger.requests[-1][1].get("register", True)

    def test_chosen_grains_are_sent_when_they_change(self):
        for grains in (GRAINS, {**GRAINS, "pin": "0"}, {**GRAINS, "site": "dmz"}):
            self.ask(grains)
        self.assertEqual(self.send.call_count, 2)
        facts = self.send.call_args.args[2]
        self.assertEqual((facts["os"], facts["roles"], facts["ips"]), ({"name": "Debian"}, ["web"], ["192.0.2.7"]))
        self.assertEqual(facts["properties"], {"grains": {"os": "Debian", "roles": "web", "site": "dmz"}})

    def test_no_grain_is_read_by_subscript(self):
        """Salt 3008 would then make a deep copy of all of them."""

        class Grains(dict):
            __getitem__ = mock.Mock()

        self.ask(Grains(GRAINS))
        Grains.__getitem__.assert_not_called()

    def test_a_chosen_grain_that_the_minion_lacks_is_named(self):
        siteless = {name: value for name, value in GRAINS.items() if name != "site"}
        for grains, absent in (({**siteless, "site": "dmz"}, []), (siteless, ["site"])):
            self.ask(grains)
            self.assertEqual(self.send.call_args.args[2]["absent_grains"], absent)

    def test_a_stale_inventory_is_sent_again(self):
        for ask in (self.ask, self.ask_over_ssh):
            ask()
            self.refusals = ["stale_inventory"]
            ask()
            ask()
        self.assertEqual((self.digests(), self.send.call_count, self.causes()), (["d1"] * 8, 4, []))

    def test_a_stale_inventory_that_cannot_be_sent_leaves_a_mark_and_is_compared_again(self):
        self.verdict = None
        self.ask()
        self.refusals, self.send.side_effect = ["stale_inventory"], ApiError("pillar-api did not answer")
        self.ask()
        self.ask()
        self.assertEqual((self.digests(), self.causes()), (["d1", "d1", None, "d1"], ["stale_inventory"]))

    def test_an_inventory_that_stays_stale_is_resent_only_once(self):
        self.verdict = None
        self.refusals = ["stale_inventory"] * 2
        self.ask()
        self.assertEqual((self.digests(), self.causes()), (["d1", "d1", None], ["stale_inventory"]))

    def test_a_refused_resend_names_the_token_and_fails_only_if_the_pillar_differs(self):
        self.ask()
        self.refusals, self.send.side_effect = ["stale_inventory"], ApiError("refused", 401)
        with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
            self.ask()
        self.assertEqual(self.causes(), ["inventory_token"])
        self.verdict, self.refusals = None, ["stale_inventory"]
        self.ask()
        self.assertEqual(self.causes(), ["inventory_token"])

    def test_changed_grains_fail_if_they_can_be_neither_sent_nor_compared(self):
        self.verdict, self.send.side_effect = None, ApiError("refused", 401)
        with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
            self.ask({**GRAINS, "roles": ["r" * 200] * 60})

    def test_a_master_that_never_had_a_token_is_served_unchecked(self):
        self.compile(opts={"grains": GRAINS})
        self.assertEqual(["grains" in request for _, request in self.merger.requests], [False])

    def test_a_master_that_lost_its_token_fails_only_if_the_pillar_differs(self):
        self.ask()
        with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
            self.compile(opts={"grains": GRAINS})
        self.assertEqual(self.causes(), ["inventory_token"])
        self.verdict = None
        self.compile(opts={"grains": GRAINS})

    def test_an_ssh_host_without_a_token_fails_only_if_it_has_an_outdated_inventory(self):
        opts = {"grains": GRAINS, "_ssh_version": (9, 2), "__master_opts__": {"cachedir": self.cachedir}}
        with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
            self.compile(opts=opts)
        self.has_inventory = False
        self.compile(opts=opts)
        self.assertRegex(self.log.lines[-1], "'web-1'.*set inventory_token_file")

    def test_only_the_chosen_grains_are_compared(self):
        self.verdict = None
        self.compile(opts={"grains": GRAINS, "__role": "minion"})
        [(_, request)] = self.merger.requests
        self.assertIn("Debian", request["grains"])
        self.assertNotIn("1234", request["grains"])

    def test_a_grain_that_does_not_fit_in_a_request_leaves_the_others_compared(self):
        opts = {"grains": {**GRAINS, "roles": ["r" * 200] * 60}, "__role": "minion"}
        with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
            self.compile(opts=opts)
        self.verdict = None
        self.compile(opts=opts)
        compared = self.merger.requests[-1][1]["grains"]
        self.assertEqual(("Debian" in compared, "roles" in compared), (True, False))
        self.assertRegex(self.logged(), "too large.*roles")

    def test_a_refused_request_is_not_repeated_without_its_digest(self):
        self.refusals = ["bad_request"]
        with self.assertRaisesRegex(Exception, "^COLONNADE_BAD_REQUEST$"):
            self.ask()
        self.assertEqual(self.digests(), ["d1"])

    def test_a_stored_note_without_a_digest_still_counts_as_sent(self):
        self.ask()
        [note] = pathlib.Path(self.cachedir, "colonnade-inventories").iterdir()
        note.write_text(note.read_text().split()[0])
        self.ask()
        self.assertEqual((self.digests(), self.send.call_count), (["d1", None], 1))

    def test_the_mark_says_why_an_inventory_was_not_stored(self):
        for status, cause in ((401, "inventory_token"), (409, "inventory_refused"), (None, "inventory_unavailable")):
            self.send.side_effect = ApiError("refused", status)
            with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
                self.ask()
            self.assertEqual(self.causes(), [cause])

    def test_an_unregistered_master_still_asks_so_that_health_can_name_it(self):
        self.verdict = "unknown_master"
        for code, requests in (("invalid_request", 0), ("unknown_master", 1)):
            self.send.side_effect = ApiError("refused", 422, {"code": code, "detail": f"because of {code}"})
            with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
                self.ask()
            self.assertEqual(len(self.merger.requests), requests)
            self.assertIn(f"because of {code}", self.logged())

    def test_a_master_that_nobody_answers_logs_why_its_inventory_was_refused(self):
        self.send.side_effect = ApiError("refused", 422, {"code": "unknown_master", "detail": "no such master"})
        mock.patch.object(pillar, "ask", side_effect=ColonnadeError("timeout", "no merger answered")).start()
        with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
            self.ask()
        self.assertIn("no such master", self.logged())

    def test_looking_sends_nothing(self):
        pathlib.Path(self.cachedir, "minions").mkdir()
        self.ask(pki_dir=self.cachedir)
        self.ask({"fqdn": "web-1"})
        self.ask(**{"__cli": "salt-run"})
        self.send.assert_not_called()

    def test_without_pillar_api_only_a_minion_with_changed_grains_fails(self):
        self.ask()
        self.send.side_effect = ApiError("pillar-api did not answer")
        with mock.patch.object(inventory, "RESEND_AFTER_S", -1):
            self.ask()
        self.assertEqual(self.send.call_count, 2)
        with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
            self.ask({**GRAINS, "roles": "db"})

    def test_the_log_has_the_cause_of_a_refusal_on_one_line(self):
        problem = {"code": "unprocessable", "detail": "roles: too\nmany", "said": "any text"}
        self.send.side_effect = ApiError("pillar-api answered 422", 422, problem)
        with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
            self.ask()
        self.assertRegex(self.logged(), "'web-1'.* answered 422: roles: too many$")

    def test_a_new_ssh_host_fails_until_its_grains_are_stored_and_then_follows_them(self):
        for grains, is_new in ((GRAINS, True), ({**GRAINS, "roles": "db"}, False)):
            self.send.side_effect = ApiError("pillar-api did not answer")
            with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
                self.ask_over_ssh(grains)
            self.send.side_effect = None
            self.assertEqual(self.ask_over_ssh(grains), (is_new, True))

    def test_an_existing_ssh_host_fails_only_if_its_inventory_gives_another_pillar(self):
        self.send.side_effect = ApiError("409", 409, {"code": "already_exists"})
        with self.assertRaisesRegex(Exception, "^COLONNADE_UNAVAILABLE$"):
            self.ask_over_ssh()
        self.verdict = None
        self.assertEqual(self.ask_over_ssh(), (True, False))

    def test_an_existing_ssh_host_without_an_inventory_keeps_its_pillar_with_a_warning(self):
        self.has_inventory = False
        for error, warning in (
            (ApiError("409", 409, {"code": "already_exists"}), "missing or out of date.*colonnade.inventory hosts="),
            (ApiError("pillar-api did not answer"), "was not stored"),
        ):
            self.send.side_effect = error
            self.assertEqual(self.ask_over_ssh(), (True, False))
            self.assertRegex(self.log.lines[-1], f"'web-1'.*{warning}")

    def test_an_ssh_host_cannot_set_options(self):
        self.ask_over_ssh(colonnade={"api_url": "https://host.example"})
        self.assertNotIn("api_url", self.send.call_args.args[0])
