"""Which minions are sent task tokens, and when."""

import pathlib
import tempfile
import unittest

from colonnade_salt.lib.api import ApiError
from colonnade_salt.lib.task_tokens import NOTHING, Holders, TaskTokens, version_of

WANTED = {"web": {"t1": "token"}}


class Deliveries(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.file = pathlib.Path(folder.name, "holders")
        self.holders = Holders(self.file)
        self.assertEqual(self.holders.take_due(WANTED, 0), ["web"])

    def test_a_minion_is_told_until_it_confirms_and_again_when_it_starts(self):
        self.assertEqual([self.holders.take_due(WANTED, now) for now in (10, 60)], [[], ["web"]])
        self.holders.confirm("web", version_of(WANTED["web"]))
        self.assertEqual(self.holders.take_due(WANTED, 200), [])
        self.holders.doubt("web")
        self.assertEqual(self.holders.take_due(WANTED, 201), ["web"])

    def test_a_token_is_removed_whose_task_ended_while_the_master_was_down(self):
        restarted = Holders(self.file)
        self.assertEqual(restarted.take_due({}, 0), ["web"])
        restarted.confirm("web", NOTHING)
        self.assertEqual(restarted.take_due({}, 100), [])

    def test_a_token_stays_while_it_cannot_be_renewed(self):
        answers = iter([None, "first", None, "second"])

        def api(method, *_):
            if method == "GET":
                return {"items": [{"id": "t1", "minions": ["web"]}], "next_cursor": None}
            if token := next(answers):
                return {"token": token}
            raise ApiError("no answer")

        tokens = TaskTokens(api, 300)
        with self.assertLogs("colonnade_salt", level="ERROR"):
            found = [tokens.by_minion(now)["web"]["t1"] for now in (0, 10, 20, 310, 320)]
        self.assertEqual(found, [None, "first", "first", "first", "second"])
