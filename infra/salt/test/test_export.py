"""From rendered pillars to collections and rules; no Salt is needed."""

import functools
import json
import random
import types
import unittest

from colonnade_salt.lib.export import rules
from colonnade_salt.lib.export.plan import Plan
from colonnade_salt.lib.export.values import find_secrets, merge, text_of

GRAINS = {
    "web1": {"os": "Debian", "roles": ["app", "cache"], "rack": {"row": 4}},
    "web22": {"os": "Rocky", "roles": ["app"]},
    "webx": {"os": "Debian"},
    "db1": {"os": "Rocky", "roles": "db"},
}


def plan_of(targets, read=(), strategy="deep"):
    """``targets``: for each target of the top file, each member's value of the name ``x``."""
    estate = types.SimpleNamespace(minions={}, pillars={}, targets={})
    for minion, grains in GRAINS.items():
        values = [members[minion] for members in targets.values() if minion in members]
        estate.minions[minion] = {"grains": grains}
        estate.pillars[minion] = {"x": text_of(merge_all(values, strategy))} if values else {}
    for text, members in targets.items():
        files = {minion: [{"values": {"x": text_of(value)}, "grains": read}] for minion, value in members.items()}
        estate.targets["base", text, "compound"] = files
    return Plan(estate, "m", {}, strategy), estate


def merge_all(values, strategy):
    return functools.reduce(lambda below, above: merge(below, above, strategy), values)


class Rules(unittest.TestCase):
    def members(self, text):
        rule = rules.rule_of("compound", text, {"some": ["db1", "webx"], "loop": "N@loop"}, GRAINS.values())
        return " ".join(minion for minion, grains in GRAINS.items() if rules.holds(rule, minion, grains))

    def test_a_rule_selects_what_the_target_means(self):
        for text, members in {
            "web[1-2]*": "web1 web22",
            r"E@web\d+": "web1 web22",
            r"E@^(web|db)\d$": "web1 db1",
            "G@os:debian": "web1 webx",
            "G@rack:row:4": "web1",
            "P@os:(Rocky|Alma)": "web22 db1",
            "web* and not G@roles:cache": "web22 webx",
            "not ( L@web1,webx or G@roles:db )": "web22",
            "N@some": "webx db1",
        }.items():
            self.assertEqual(self.members(text), members, text)

    def test_no_rule_is_wider_than_its_target(self):
        for text in (r"E@web\d+$", "E@a|b", "not web*", "S@192.0.2.0/24", "web[!1]", "N@loop", "web* and"):
            with self.subTest(text), self.assertRaises(rules.NoRule):
                self.members(text)


class Plans(unittest.TestCase):
    def test_a_target_without_a_rule_lists_its_members(self):
        [collection] = plan_of({"not web*": {"db1": 1}})[0].collections.values()
        self.assertTrue(collection.is_fixed)

    def test_the_next_member_never_gets_what_is_personal(self):
        for value, read in (({"password": "p"}, ["id"]), ({"host": "db1"}, [])):
            plan, _ = plan_of({"db*": {"db1": value}}, read)
            self.assertEqual((plan.collections, plan.own["db1"]), ({}, {"x": value}))

    def test_a_role_that_a_file_reads_divides_the_target(self):
        plan, _ = plan_of({"*": {"web1": 1, "web22": 1, "webx": 2, "db1": 2}}, ["os", "roles"])
        self.assertEqual(list(plan.collections), ["m.01-all.roles-app", "m.01-all.roles-not-app"])

    def test_every_minion_gets_its_value_whatever_the_files_gave(self):
        dice = random.Random(1)

        def value(depth=2):
            if depth == 0 or dice.random() < 0.2:
                return dice.choice([1, 1.0, True, None, [1], [2, 2]])
            return {key: value(depth - 1) for key in dice.sample("abc", dice.randint(0, 3))}

        for _ in range(500):
            values = [value(), value(), value()]
            members = {"*": dice.sample(list(GRAINS), 3), "G@os:Debian": ["web1", "webx"]}
            targets = {text: {minion: dice.choice(values) for minion in some} for text, some in members.items()}
            plan, estate = plan_of(targets, ["os"], dice.choice(["whole", "deep", "deep_unique"]))
            for minion, pillar in estate.pillars.items():
                scopes = [one.pillars for one in plan.collections.values() if minion in one.members]
                scopes.append(plan.own[minion])
                options = merge_all([{"x": "whole"}, *(one.get("colonnade_merge", {}) for one in scopes)], "deep")
                given = [one["x"] for one in scopes if "x" in one]
                got = text_of(merge_all(given, options["x"])) if given else None
                self.assertEqual(got, pillar.get("x"), json.dumps(targets))

    def test_what_looks_like_a_secret(self):
        value = {"db": [{"Password": 1234}], "url": "redis://:pw@host", "UsePassword": "no", "keyboard": "de"}
        self.assertEqual(list(find_secrets(value, ("x",))), [("x", "db", "Password"), ("x", "url")])
