"""How the module handles a merger's replies."""

import json
import pathlib
import sys
import types
import unittest
import unittest.mock

from colonnade_salt.lib import bridge
from fake_merger import FakeMerger
from support import MASTER, TOKEN, ModuleCase

MERGER_CODES = (
    "bad_request unauthorized forbidden unknown_master unknown_minion overloaded expired too_large "
    "unavailable kms_unavailable kms_refused internal"
).split()


def marked_reply(entry, pillar, names):
    error = {"code": "bad_request", "message": "update the module"}
    marked = {"clock": 42, "collections": [], "names": names, "pillar": pillar}
    return json.dumps({"error": error, "id": entry, "marked": marked, "ok": False, "v": 1})


class Answers(ModuleCase):
    def merger(self, behave):
        merger = FakeMerger(self.redis.connection(), MASTER, behave)
        self.addCleanup(merger.__exit__)
        return merger.__enter__()

    def test_success_carries_the_pillar_and_the_marker(self):
        self.merger(lambda request, entry: {"role": "web"})
        answer = self.compile()
        marker = {"bridge": "ok", "clock": 42, "collections": [], "master": MASTER}
        self.assertEqual(answer, {"role": "web", "colonnade": marker})

    def test_the_marker_lists_the_collections_with_or_without_markers_in_the_pillar(self):
        def answer(request, entry):
            body = {"clock": 42, "collections": ["linux", "web"], "pillar": {}}
            if request["minion_id"] == "marked":
                return json.dumps({"id": entry, "v": 1, "ok": False, "marked": {**body, "names": []}})
            return json.dumps({"id": entry, "v": 1, "ok": True, **body})

        self.merger(answer)
        for minion in ("plain", "marked"):
            self.assertEqual(self.compile(minion)["colonnade"]["collections"], ["linux", "web"])

    def test_a_minion_without_pillars_still_gets_the_marker(self):
        self.merger(lambda request, entry: {})
        self.assertEqual(list(self.compile()), ["colonnade"])

    def test_values_keep_their_kinds(self):
        pillar = {"i": 2**63 - 1, "low": -(2**63), "f": 1.0, "t": "я\u2028\U0001f600", "n": None, "b": [True, {}]}
        self.merger(lambda request, entry: pillar)
        answer = self.compile()
        answer.pop("colonnade")
        self.assertEqual(answer, pillar)
        self.assertIs(type(answer["f"]), float)
        self.assertIs(type(answer["i"]), int)

    def test_number_keys_bytes_and_large_integers_arrive_in_the_names_that_are_marked(self):
        outline = {"!int 6379": [{"!binary": "i/8AAQ=="}], "6379": {"!int": str(2**64 - 1)}, "!!int": {"!int -1": 1.0}}
        self.merger(lambda request, entry: marked_reply(entry, {"redis": outline, "literal": outline}, ["redis"]))
        # More often than the breaker allows failures.
        for _ in range(2):
            answer = self.compile(breaker={"failures": 1, "cooldown_ms": 60_000})
        redis = {6379: [b"\x8b\xff\x00\x01"], "6379": 2**64 - 1, "!int": {-1: 1.0}}
        self.assertEqual(repr(answer["redis"]), repr(redis))
        self.assertEqual((answer["literal"], answer["colonnade"]["clock"]), (outline, 42))

    def test_an_unknown_marker_is_an_error(self):
        outlines = [
            *({"!date": TOKEN}, {"!sealed": TOKEN}, {"!int x": 1}, {"!int 01": 1}, {"!int": 5}, {"!int": str(2**64)}),
            *({"!binary": "*"}, {"!binary": "é"}, {"!binary": "AA==", "more": 1}),
        ]
        cases = [*(({"x": [one]}, ["x"]) for one in outlines), ({}, ["x"]), ({"x": 1}, "x"), ([], []), (None, [])]
        asked = iter(cases)
        self.merger(lambda request, entry: marked_reply(entry, *next(asked)))
        for case in cases:
            with self.subTest(case):
                self.refuse("COLONNADE_BAD_REPLY")

    def test_the_request_is_what_the_bridge_expects(self):
        merger = self.merger(lambda request, entry: {})
        self.compile("db-1")
        request = merger.requests[0][1]
        ttl = request.pop("ttl_ms")
        self.assertEqual(
            request,
            {
                "event": "master_get_pillar_data",
                "master": MASTER,
                "minion_id": "db-1",
                "pillarenv": "auto",
                "token": TOKEN,
                "v": 1,
            },
        )
        self.assertTrue(100 <= ttl <= 10_000, ttl)

    def test_only_a_minion_whose_key_is_accepted_may_be_registered(self):
        merger = self.merger(lambda request, entry: {"role": "web"})
        accepted = pathlib.Path(self.cachedir, "pki", "minions")
        accepted.mkdir(parents=True)
        (accepted / "web-1").write_text("its public key")
        master = {"__role": "master", "pki_dir": str(accepted.parent)}
        cluster = {**master, "cluster_id": "c", "cluster_pki_dir": self.cachedir + "/pki", "pki_dir": "/nowhere"}
        cases = [
            ("web-1", master, None),
            ("wbe-1", master, False),
            ("vm_master", master, False),
            ("web-1", cluster, None),
            ("wbe-1", cluster, False),
            ("web-1", {**master, "__role": "minion"}, False),
            # Only salt-ssh uses this configuration.
            ("web-ssh", {**master, "pki_dir": self.cachedir}, False),
            # There is no way to tell whether the key is accepted.
            ("wbe-1", {**master, "pki_dir": "/nowhere"}, None),
            ("wbe-1", {**master, "keys.cache_driver": "a_store_that_is_not_there"}, None),
        ]
        for minion, opts, register in cases:
            with self.subTest(minion=minion, opts=opts):
                self.assertEqual(self.compile(minion, opts=opts)["role"], "web")
                self.assertIs(merger.requests[-1][1].get("register"), register)

    def test_another_key_store_of_salt_is_asked_for_the_one_key(self):
        keys = {"web-1": {"state": "accepted", "pub": "x"}, "new-1": {"state": "pending", "pub": "x"}}
        asked = []

        class Cache:
            def __init__(self, opts, driver):
                asked.append(driver)

            def fetch(self, bank, key):
                return keys.get(key) if bank == "keys" else None

        modules = {"salt": types.ModuleType("salt"), "salt.cache": types.ModuleType("salt.cache")}
        modules["salt"].cache = modules["salt.cache"]
        modules["salt.cache"].Cache = Cache
        merger = self.merger(lambda request, entry: {})
        with unittest.mock.patch.dict(sys.modules, modules):
            for minion in ("web-1", "new-1", "wbe-1"):
                self.compile(minion, opts={"__role": "master", "keys.cache_driver": "mmap_key"})
        self.assertEqual([request.get("register") for _, request in merger.requests], [None, False, False])
        self.assertEqual(asked, ["mmap_key"] * 3)

    def test_the_request_is_canonical_json(self):
        conf = {"master": MASTER, "token": TOKEN}
        data = bridge._encode_request(None, conf, "я-1", "base", 900)
        again = json.dumps(json.loads(data), sort_keys=True, separators=(",", ":"), ensure_ascii=False).encode()
        self.assertEqual(data, again)

    def test_the_environment_of_salt_adds_to_what_the_minion_gets(self):
        asked = {
            None: "auto",
            "": "auto",
            "base": "auto",
            "auto": "auto",
            "dev": "auto,dev",
            # Colonnade's own environments and invalid ones are passed on for the merger to judge.
            "task:t1": "task:t1",
            "base,collection:web;user:ann": "base,collection:web;user:ann",
            "minion_id:db-1;master:m1, base": "minion_id:db-1;master:m1, base",
        }
        merger = self.merger(lambda request, entry: {})
        for of_salt in asked:
            self.compile(opts={"pillarenv": of_salt})
        self.compile(opts={"pillarenv": "dev"}, pillarenv="base,prod")
        self.assertEqual([request["pillarenv"] for _, request in merger.requests], [*asked.values(), "base,prod,dev"])

    def test_a_pillarenv_that_is_no_text_is_refused(self):
        self.merger(lambda request, entry: {})
        self.refuse("COLONNADE_BAD_REQUEST", opts={"pillarenv": ["base"]})

    def test_an_oversized_request_is_refused_before_it_is_sent(self):
        merger = self.merger(lambda request, entry: {})
        self.refuse("COLONNADE_BAD_REQUEST", opts={"pillarenv": "e" * 17_000})
        self.assertEqual(merger.requests, [])

    def test_a_pillar_named_like_the_marker_does_not_fake_it(self):
        self.merger(lambda request, entry: {"colonnade": {"bridge": "no"}})
        self.assertEqual(self.compile()["colonnade"]["bridge"], "ok")
        self.assertIn("hidden by the bridge's marker", self.logged())

    def test_every_code_of_a_merger_is_told_as_a_fixed_text(self):
        for code in MERGER_CODES:
            with self.subTest(code):
                with FakeMerger(self.redis.connection(), MASTER, lambda request, entry, code=code: {"$error": code}):
                    self.refuse(f"COLONNADE_{code.upper()}")
                self.assertIn("it was refused", self.logged())

    def test_the_longest_explanation_of_a_merger_is_logged_whole(self):
        error = {"code": "bad_request", "message": "the cause comes last".rjust(512, ".")}

        def reply(request, entry):
            return json.dumps({"error": error, "id": entry, "ok": False, "v": 1})

        with FakeMerger(self.redis.connection(), MASTER, reply):
            self.refuse("COLONNADE_BAD_REQUEST")
        self.assertIn(error["message"], self.logged())

    def test_what_is_no_reply_to_this_request_is_refused(self):
        def good(entry):
            return {"clock": 1, "collections": [], "id": entry, "ok": True, "pillar": {}, "v": 1}

        replies = {
            "another's id": lambda entry: json.dumps({**good(entry), "id": "1-1"}),
            "no id": lambda entry: json.dumps({**good(entry), "id": None}),
            "another version": lambda entry: json.dumps({**good(entry), "v": 2}),
            "not JSON": lambda entry: "{",
            "not an object": lambda entry: "[]",
            "pillar missing": lambda entry: json.dumps({"clock": 1, "id": entry, "ok": True, "v": 1}),
            "pillar a list": lambda entry: json.dumps({**good(entry), "pillar": []}),
            "pillar null": lambda entry: json.dumps({**good(entry), "pillar": None}),
            "ok a number": lambda entry: json.dumps({**good(entry), "ok": 1}),
            "ok missing": lambda entry: json.dumps({"clock": 1, "id": entry, "pillar": {}, "v": 1}),
            "clock a flag": lambda entry: json.dumps({**good(entry), "clock": True}),
            "clock missing": lambda entry: json.dumps({"id": entry, "ok": True, "pillar": {}, "v": 1}),
            "no collections": lambda entry: json.dumps({**good(entry), "collections": None}),
            "NaN": lambda entry: json.dumps({**good(entry), "pillar": {"x": float("nan")}}),
            "_errors": lambda entry: json.dumps({**good(entry), "pillar": {"_errors": ["x"]}}),
            "unknown code": lambda entry: json.dumps(
                {"error": {"code": "weird", "message": "x"}, "id": entry, "ok": False, "v": 1}
            ),
            "error missing": lambda entry: json.dumps({"id": entry, "ok": False, "v": 1}),
            "too deep": lambda entry: json.dumps(good(entry)).replace("{}", "[" * 200_000 + "]" * 200_000),
        }
        for name, reply in replies.items():
            with self.subTest(name):
                with FakeMerger(self.redis.connection(), MASTER, lambda request, entry, reply=reply: reply(entry)):
                    self.refuse("COLONNADE_BAD_REPLY")

    def test_one_retry_with_a_new_id_where_it_can_help(self):
        answers = [{"$error": "unavailable"}, {"role": "web"}]
        merger = self.merger(lambda request, entry: answers.pop(0))
        self.assertEqual(self.compile()["role"], "web")
        ids = [entry for entry, _ in merger.requests]
        self.assertEqual(len(set(ids)), 2)

    def test_no_third_try_and_none_where_it_cannot_help(self):
        for code, tries in (("unavailable", 2), ("forbidden", 1), ("overloaded", 1), ("internal", 1)):
            with self.subTest(code):
                with FakeMerger(
                    self.redis.connection(), MASTER, lambda request, entry, code=code: {"$error": code}
                ) as merger:
                    self.refuse(f"COLONNADE_{code.upper()}")
                self.assertEqual(len(merger.requests), tries)


if __name__ == "__main__":
    unittest.main()
