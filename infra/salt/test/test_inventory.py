"""The inventory that is sent to pillar-api before a minion's pillar is requested."""

import pathlib
from unittest import mock

from colonnade_salt.lib import inventory
from colonnade_salt.lib.api import ApiError
from fake_merger import FakeMerger
from support import MASTER, ModuleCase

GRAINS = {"saltversion": "3007", "os": "Debian", "roles": "web", "ipv4": ["127.0.0.1", "192.0.2.7"], "pin": "1234"}


class Inventories(ModuleCase):
    def setUp(self):
        super().setUp()
        merger = FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}).__enter__()
        self.addCleanup(merger.__exit__)
        self.send = mock.patch.object(inventory, "send_inventory").start()
        self.addCleanup(mock.patch.stopall)

    def ask(self, grains=GRAINS, **opts):
        self.compile(opts={"grains": grains, **opts}, inventory_token_file="t", inventory_grains=["site"])

    def test_chosen_grains_are_sent_when_they_change(self):
        for grains in (GRAINS, {**GRAINS, "pin": "0"}, {**GRAINS, "site": "dmz"}):
            self.ask(grains)
        self.assertEqual(self.send.call_count, 2)
        facts = self.send.call_args.args[2]
        self.assertEqual((facts["os"], facts["roles"], facts["ips"]), ({"name": "Debian"}, ["web"], ["192.0.2.7"]))
        self.assertEqual(facts["properties"], {"grains": {"os": "Debian", "roles": "web", "site": "dmz"}})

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
