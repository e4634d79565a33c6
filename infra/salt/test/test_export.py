"""From rendered pillars to collections and rules; no Salt is needed."""

import base64
import fnmatch
import importlib
import itertools
import json
import pathlib
import random
import re
import sys
import unittest
from unittest import mock

from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.export import comparison, rules
from colonnade_salt.lib.export.cases import Use, examples_of, survey_grains
from colonnade_salt.lib.export.crowding import excludes
from colonnade_salt.lib.export.estate import Estate
from colonnade_salt.lib.export.facts import filled, generalise
from colonnade_salt.lib.export.layers import add_proof, find_layers
from colonnade_salt.lib.export.naming import Names
from colonnade_salt.lib.export.notices import find_forgeable
from colonnade_salt.lib.export.numbering import find_numbers, number
from colonnade_salt.lib.export.plan import Plan
from colonnade_salt.lib.export.proof import prove
from colonnade_salt.lib.export.secrecy import Secrecy
from colonnade_salt.lib.export.secret_fields import Pillar
from colonnade_salt.lib.export.secret_guess import looks_secret
from colonnade_salt.lib.export.shared_secrets import find_copies, share_secrets
from colonnade_salt.lib.export.stored import Stored, stored_of
from colonnade_salt.lib.export.unproved import TemplateFails, Unproved
from colonnade_salt.lib.export.values import field_id, merge_all, text_of
from colonnade_salt.lib.export.wording import describe_refusal, format_warnings, refusals_of
from colonnade_salt.lib.outline import NoOutline, from_outline, to_outline

GRAINS = {
    "web1": {"os": "Debian", "roles": ["app", "cache"], "rack": {"row": 4}},
    "web22": {"os": "Rocky", "roles": ["app"]},
    "webx": {"os": "Debian"},
    "db1": {"os": "Rocky", "roles": "db"},
}
SENT = ["os", "roles"]


def use(**fields):
    """What the syntax of a template shows about one grain."""
    return Use((None, 1), **fields)


def plan_of(files, strategy="deep", minions=GRAINS, **uses):
    """
    The plan, the estate, and the number of renderings that the proofs took.

    ``files``: for each target, its members and a function from an id and grains to the value of ``x``. ``uses`` has the
    grains that the files read. Without any, the files are not proved.
    """
    estate, renderings = Estate(), []
    listed = [(("base", target, "compound"), [("base", f"f{at}")]) for at, target in enumerate(files)]
    by_file = {file: value for (_, [file]), value in zip(listed, files.values(), strict=True)}
    for minion, grains in minions.items():
        values = {file: value(minion, grains) for file, (members, value) in by_file.items() if minion in members}
        result = {
            "pillar": {"x": text_of(merge_all(values.values(), strategy))} if values else {},
            "targets": [(target, [file], file in values) for target, [file] in listed],
            "files": [(file, {"x": text_of(value)}, []) for file, value in values.items()],
        }
        estate.add({"id": minion, "grains": grains, "pillarenv": None}, {**result, "notes": [], "conditional": []})

    def proof_of(value):
        def render(grains, _):
            renderings.append(grains)
            try:
                return {"x": text_of(value(grains["id"], grains))}
            except KeyError:
                raise TemplateFails from None

        survey = survey_grains(list(minions.values()), list(uses))
        return prove(render, lambda: {(name,): one for name, one in uses.items()}, survey, next(iter(minions.values())))

    top = {text_of(file): text_of([target]) for target, [file] in listed}
    layers = find_layers(estate, {"dimensions": [], "cells": [((), top)], "listings": []}, {}, SENT)
    for layer in layers:
        add_proof(layer, proof_of(by_file[layer.file][1]) if uses else {"doubt": (1, "why")}, estate, strategy)
    plan = Plan(estate, "m", strategy)
    plan.add_layers(layers)
    plan.add_merge_options()
    return plan, estate, len(renderings)


def given_by_rules(plan, minion, grains):
    joined = (one for one in plan.collections.values() if one.rule and rules.holds(one.rule, minion, grains))
    return filled(merge_all([one.pillars["x"] for one in joined if "x" in one.pillars], plan.strategy), minion, grains)


def import_without_salt(module, *others):
    """Import a module of the export with mocks for Salt and for some of our ``others``."""
    names = ["salt", "salt.config", "salt.loader", "salt.utils", "salt.utils.minions"]
    names += [f"colonnade_salt.lib.{one}" for one in others]
    with mock.patch.dict(sys.modules, {name: mock.Mock() for name in names}):
        return importlib.import_module(f"colonnade_salt.lib.export.{module}")


class Rules(unittest.TestCase):
    def members(self, text):
        nodegroups = {"some": ["L@db1,webx"], "either": ["db1", "or", "web?"], "globs": ["db1", "web*"]}
        rule = rules.rule_of("compound", text, nodegroups, GRAINS.values())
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
            "N@either and webx": "webx db1",
            "G@id:WEB[!x]*": "web1 web22",
            "not G@rack:row:4*": "web22 webx db1",
            "* and not web?": "web22 db1",
            "not ( db* or not G@os:Ro* )": "web22",
        }.items():
            self.assertEqual(self.members(text), members, text)

    def test_rules_exclude_each_other_only_if_no_minion_matches_both(self):
        targets = ["web*", "web1*", "db*", "*1", "*x", "L@web1,db1", "not web*", "web* or db*", "db* and G@os:Rocky"]
        targets += ["G@os:Deb*", "G@os:rocky", "G@roles:app", "G@roles:cache", "not G@roles:app"]
        found = [rules.rule_of("compound", text, {}, GRAINS.values()) for text in targets]
        found += [rules.one_of(rules.GRAINS + "roles", [role]) for role in ("app", "cache")]
        found += map(rules.negated, found[-2:])
        minions = list(itertools.product([*GRAINS, "dbx", "db2", "mail"], GRAINS.values()))
        for pair in itertools.combinations(found, 2):
            if excludes(*pair, lambda field: "roles" not in field):
                self.assertFalse(any(all(rules.holds(rule, *one) for rule in pair) for one in minions), pair)
        for one, other in ((0, 2), (3, 4), (0, 6), (4, 5), (9, 10), (8, 9), (14, 16)):
            self.assertTrue(excludes(found[one], found[other], lambda field: "roles" not in field), (one, other))

    def test_ranges_exclude_each_other_only_if_they_do_not_overlap(self):
        def cpus(op, **value):
            return {"field": rules.GRAINS + "num_cpus", "op": op, **value}

        pairs = [(cpus("ge", value=4), cpus("lt", value=end)) for end in (4, 5)]
        pairs += [(cpus("absent"), cpus("lt", value=4)), (cpus("absent"), cpus("absent"))]
        self.assertEqual([excludes(*pair, lambda field: True) for pair in pairs], [True, False, True, False])

    def test_a_bracket_in_a_stored_glob_is_literal(self):
        rule = {"field": "minion_id", "op": "glob", "pattern": "[ab]*"}
        self.assertEqual([rules.holds(rule, minion, {}) for minion in ("a1", "[ab]1")], [False, True])

    def test_a_negated_target_fits_into_a_rule_along_with_another(self):
        self.assertTrue(rules.fits(rules.for_master("m", rules.rule_of("compound", "* and not db* or db1", {}, ()))))

    def test_no_rule_is_wider_than_its_target(self):
        invalid = ("web* and", "( web*", "not not web*", "N@unknown", "N@globs")
        for text in (r"E@web\d+$", "E@a|b", "S@192.0.2.0/24", "web[!1]", "G@rack:row", "G|@os|a", "G@a:b:c", *invalid):
            with self.subTest(text), self.assertRaises(rules.NoRule):
                self.members(text)

    def test_a_new_rule_omits_the_target_for_all_and_an_earlier_rule_stays(self):
        planned = rules.for_master("m", rules.rule_of("glob", "*", {}, ()), rules.one_of("minion_id", ["web"]))
        short = rules.for_master("m", {"field": "minion_id", "op": "eq", "value": "web"})
        for stored, wanted in ((None, short), (short, short), (planned, planned), (rules.for_master("m"), short)):
            self.assertEqual(rules.rule_to_store(planned, stored), wanted)
        self.assertIsNone(rules.rule_to_store(None, planned))

    def test_a_stored_rule_is_short_and_selects_the_same_minions(self):
        for text, conditions in {
            "not G@roles:app": 1,
            "not P@roles:(app|db|queue)$": 3,
            "not G@roles:a and not L@web1,web2,webx": 2,
        }.items():
            rule = rules.rule_of("compound", text, {}, GRAINS.values())
            short = rules.rule_to_store(rule, None)
            self.assertEqual(text_of(short).count('"field"'), conditions, short)
            self.assertEqual(rules.rule_to_store(rule, short), short)
            for minion, grains in GRAINS.items():
                self.assertEqual(rules.holds(short, minion, grains), rules.holds(rule, minion, grains), text)


class Warnings(unittest.TestCase):
    def test_no_source_is_given_up_while_keep_or_skip_needs_it(self):
        module = import_without_salt("sources")
        opts = {"pillar_roots": {}, "ext_pillar": [{"git": ["remote"]}, {"gpg": {}}]}
        with mock.patch.object(module, "_check_out", return_value=[{"base": []}]):
            sources = module.Sources(opts)
        self.assertRegex(str(list(sources.warnings([], {}, []))), "then remove git.*only other sources need: gpg")
        for kept, skip in ((["haproxy"], []), ([], ["haproxy"])):
            warnings = str(list(sources.warnings([], kept, skip)))
            self.assertRegex(warnings, "must still list.*haproxy.*keep git.*still need: gpg")
            self.assertNotIn("remove", warnings)

    def test_secrets_that_a_grain_selects_get_a_warning_with_advice(self):
        pillars = [mock.Mock(scope=("collection", name), reasons=reasons) for name, reasons in (("a", "x"), ("b", ""))]
        risk, advice = format_warnings(find_forgeable({"a", "b"}, pillars), is_brief=False)
        self.assertEqual(risk, "as in Salt, a minion that forges its grains can get the secrets in: a")
        self.assertRegex(advice, "conditions on master and minion_id.*: a$")
        self.assertEqual(format_warnings(find_forgeable({"b"}, pillars), is_brief=False), [])

    def test_the_value_of_an_argument_can_be_copied(self):
        self.assertEqual(format_warnings({"add keep=": ["b", "a"]}, is_brief=True), ["add keep=a,b"])

    def test_long_lists_are_shortened_only_for_a_terminal(self):
        keys = [f"app:key{number:02}" for number in range(40)]
        found = {"check": keys, "short": ["c"], "none": []}
        self.assertEqual(format_warnings(found, is_brief=False)[0], f"check: {', '.join(keys)}")
        *brief, hint = format_warnings(found, is_brief=True)
        self.assertEqual(brief, [f"check: {', '.join(keys[:11])} and 29 more", "short: c"])
        self.assertIn("--out=json", hint)
        self.assertEqual(format_warnings({"short": ["a"]}, is_brief=True), ["short: a"])


class Cases(unittest.TestCase):
    def test_there_is_an_id_for_every_combination_of_globs_that_any_id_matches(self):
        dice = random.Random(1)
        ids = ["".join(chars) for length in range(1, 6) for chars in itertools.product("abc", repeat=length)]
        for _ in range(30):
            globs = ["".join(dice.choices("ab*?", k=dice.randint(1, 4))) for _ in range(3)]
            found, wanted = (
                [tuple(fnmatch.fnmatchcase(one, glob) for glob in globs) for one in some]
                for some in (examples_of(globs), ids)
            )
            self.assertLessEqual(set(wanted), set(found), globs)
            self.assertEqual(len(found), len(set(found)), globs)

    def test_there_is_a_text_for_every_combination_of_globs_with_and_without_letter_case(self):
        dice = random.Random(1)
        texts = ["".join(chars) for length in range(1, 5) for chars in itertools.product("aAbBc", repeat=length)]
        for _ in range(30):
            exact, folded = ("".join(dice.choices(chars, k=dice.randint(1, 3))) for chars in ("aAB*?", "ab*?"))
            found, wanted = (
                {(fnmatch.fnmatchcase(one, exact), fnmatch.fnmatchcase(one.lower(), folded)) for one in some}
                for some in (examples_of([exact], [folded]), texts)
            )
            self.assertLessEqual(wanted, found, (exact, folded))

    def test_prefixes_that_exclude_each_other_do_not_multiply(self):
        self.assertEqual(len(examples_of([f"role{number:02}*" for number in range(30)])), 31)

    def test_too_many_cases_and_unfit_types_are_not_proved(self):
        for reason, uses in {
            "has more than 400 cases": {"os": use(values=list(map(str, range(400))))},
            "the grain roles has several types": {"roles": use(items=["app"])},
            "computes with the grain os": {"os": use(values=["Deb"], is_ordered=True)},
            "no minion has the grain site yet": {"site": use(values=["ber"])},
        }.items():
            with self.assertRaisesRegex(Unproved, reason):
                plan_of({"*": (GRAINS, lambda *_: 1)}, **uses)

    def test_every_new_minion_gets_the_value_of_its_case(self):
        dice, minions = random.Random(1), {"a": {"size": 4, "tags": ["a"], "site": "x"}}
        uses = {"size": use(values=[3, 7], is_ordered=True), "tags": use(items=["a"]), "site": use(values=["x"])}
        tests = [
            lambda minion, _: minion.startswith("db"),
            lambda minion, _: minion == "db1",
            lambda _, grains: grains.get("size", 0) > 3,
            lambda _, grains: grains.get("size") == 7,
            lambda _, grains: "a" in grains.get("tags", []),
            lambda _, grains: grains.get("site") == "x",
        ]
        for attempt in range(12):
            parts = [(key, dice.sample(tests, 2), dice.choices([1, None, [2], {}, {"k": 3}], k=2)) for key in "abc"]

            def value(*who, parts=parts):
                return {key: some[test(*who)] for key, (is_set, test), some in parts if is_set(*who)}

            strategy = ("whole", "deep", "deep_unique")[attempt % 3]
            plan, *_ = plan_of(
                {"*": (minions, value)}, strategy, minions, id=use(values=["db1"], patterns=[("glob", "db*")]), **uses
            )
            for _ in range(30):
                grains = {"size": dice.randint(-1, 9), "tags": dice.sample("ab", 1), "site": dice.choice("xy")}
                who = dice.choice(["db1", "db2", "web"]), dict(dice.sample(list(grains.items()), dice.randint(1, 3)))
                self.assertEqual(given_by_rules(plan, *who), value(*who), attempt)


class Plans(unittest.TestCase):
    def test_a_target_without_a_rule_names_its_members(self):
        plan, *_ = plan_of({"S@192.0.2.0/24": (["db1"], lambda *_: 1)}, os=use())
        self.assertEqual((plan.collections["m.sls.f0"].rule, plan.named("db1")), (None, ["m.sls.f0"]))

    def test_a_variant_without_a_rule_names_only_its_own_members(self):
        files = {"S@192.0.2.0/24": (GRAINS, lambda _, grains: grains["os"] == "Rocky")}
        plan, *_ = plan_of(files, os=use(values=["Rocky"]))
        self.assertEqual([plan.named("db1"), plan.named("web1")], [["m.sls.f0.os-rocky"], ["m.sls.f0.os-not-rocky"]])

    def test_the_only_member_of_an_unproved_file_keeps_what_contains_its_id(self):
        plan, *_ = plan_of({"db*": (["db1"], lambda minion, _: {"name": f"of {minion}", "peer": "db12"})})
        self.assertEqual(plan.collections["m.sls.f0"].pillars, {"x": {"peer": "db12"}})
        self.assertEqual((plan.own["db1"], given_by_rules(plan, "db2", {})), ({"x": {"name": "of db1"}}, None))

    def test_a_grain_reference_reaches_only_minions_that_have_the_grain(self):
        minions = {"a": {"site": "ams"}, "b": {"site": "fra"}}
        for value, without in (
            (lambda grains: grains.get("site", "hq"), "hq-lb"),
            (lambda grains: grains["site"], None),
        ):
            files = {"*": (minions, lambda _, grains, value=value: f"{value(grains)!s}-lb")}
            plan, *_ = plan_of(files, minions=minions, site=use(is_printed=True))
            self.assertEqual([given_by_rules(plan, "c", one) for one in ({"site": "ber"}, {})], ["ber-lb", without])

    def test_more_files_than_a_minion_can_have_collections_share_some(self):
        plan, *_ = plan_of({"*" + " " * at: (GRAINS, lambda *_, at=at: {str(at): at}) for at in range(70)}, os=use())
        self.assertLess(len(plan.collections), 64)
        self.assertEqual(plan.own["db1"], {})

    def test_more_minions_need_no_more_renderings(self):
        def renderings(copies):
            minions = {f"{minion}-{at}": grains for minion, grains in GRAINS.items() for at in range(copies)}
            return plan_of({"*": (minions, lambda minion, _: str(minion))}, minions=minions, id=use(is_printed=True))[2]

        self.assertEqual(renderings(50), renderings(1))

    def test_a_reference_stands_only_where_it_gives_each_value(self):
        pairs = [(one, text_of({"a": [f"${{{one}}}"], "b": one[0], "c": one.upper()})) for one in ("p.x", "q.y")]
        shared = {"a": [{"!text": "$${${colonnade:minion}}"}], "b": {"!ref": "colonnade:host"}, "c": None}
        self.assertEqual(generalise(pairs), (shared, [("c",)]))

    def test_every_minion_gets_its_value_whatever_the_files_gave(self):
        dice = random.Random(1)

        def value(depth=2):
            if depth == 0 or dice.random() < 0.2:
                return dice.choice([1, 1.0, True, None, [1], [2, 2], {"!binary": "AA=="}, {"!int": str(2**63)}])
            return {key: value(depth - 1) for key in dice.sample("abc", dice.randint(0, 3))}

        def file(members):
            values = [value(), value(), value()]
            given = {minion: dice.choice(values) for minion in members}
            return members, lambda minion, _: given.get(minion, values[0])

        for attempt in range(100):
            files = {"S@192.0.2.0/24": file(dice.sample(list(GRAINS), 3)), "G@os:Debian": file(["web1", "webx"])}
            plan, estate, *_ = plan_of(files, dice.choice(["whole", "deep", "deep_unique"]))
            for minion, pillar in estate.pillars.items():
                ruled = [one.id for one in plan.collections.values() if one.rule and minion in one.members]
                scopes = [*(plan.collections[one].pillars for one in ruled + plan.named(minion)), plan.own[minion]]
                options = merge_all([{"x": plan.strategy}, *(one.get("colonnade_merge", {}) for one in scopes)], "deep")
                given = [one["x"] for one in scopes if "x" in one]
                got = text_of(filled(merge_all(given, options["x"]), minion, GRAINS[minion])) if given else None
                self.assertEqual(got, pillar.get("x"), attempt)

    def test_ids_end_with_whole_words_and_earlier_ids_stay(self):
        labels = ["mem_total-not-128000-1970-3900-64000-7900", "site-amsterdam-barcelona-copenhagen-dublin"]
        self.assertEqual(Names().of_variant("f", labels), "f.mem_total-other.site-amsterdam-barcelona-copenhagen-etc")
        released = "f.mem_total-not-128000-1970-39"
        self.assertEqual(Names({released: {}}).of_variant("f", labels[:1]), released)
        earlier = Names({"same.a-and-2-more": None}, {"same.a-and-2-more": {"a", "b", "c"}})
        ids = [earlier.of_group("same", minions) for minions in ("ab", "abc", "abd")]
        self.assertEqual(ids, ["same.a-and-b", "same.a-and-2-more", "same.a-and-2-more-2"])


class Outlines(unittest.TestCase):
    def test_a_value_comes_back_with_its_types(self):
        value = {6379: [b"\x8b\xff"], "6379": 2**64 - 1, "!binary": {"!int 5": -(2**63)}, "!": [1.0, True, None]}
        self.assertEqual(repr(from_outline(json.loads(text_of(to_outline(value))))), repr(value))

    def test_what_cannot_move_is_refused_with_its_path_and_cause(self):
        for value, message in (
            ({80: [float("inf")]}, "x:80:0 is infinite"),
            ({"80": 2**64}, "x:'80' is an integer outside"),
            ({"a:b": {True: 1}}, r"x:a\:b has a key that is a boolean"),
            ({None: 1}, "x has a key that is null"),
            ({"a": {1}}, "x:a has the type set"),
        ):
            with self.subTest(message), self.assertRaisesRegex(NoOutline, f"^{re.escape(message)}"):
                to_outline(value, ("x",))


LONG, OF_OTHER = "a long password", "Zk3p/Q9x"
SEALED = {"!sealed": "0123456789ab"}
SHARED, WEB, DB = ("collection", "m.00-shared"), ("collection", "web"), ("minion", "db1")


def marked(
    value, scope=WEB, decrypted=(), stored=None, joins_lists=False, secrets=(), plain=(), is_order=False, encrypted=()
):
    """The pillar ``x``. ``decrypted``: pairs of a path and a value. ``stored``: as pillar-api shows it."""
    record = {"tgt_type": scope[0], f"{scope[0]}_id": scope[1], "master": "m", "name": "x", "value": to_outline(value)}
    pillar = Pillar(record, stored_of({"name": "x", "is_secret": True, **stored}) if stored else Stored())
    pillar.is_placeholder = is_order
    estate = Estate(decrypted={field_id(*one) for one in decrypted}, encrypted=dict(encrypted))
    values = [("x", text_of(record["value"])), ("other", text_of({"password": OF_OTHER}))]
    pillar.mark(Secrecy(estate, secrets, plain, values), joins_lists)
    return pillar


def content(pillar):
    return {field: value for field, value in pillar.record().items() if field in ("value", "outline", "is_secret")}


class Secrets(unittest.TestCase):
    def test_the_export_guesses_the_same_secrets_as_the_cli(self):
        guesses = json.loads(pathlib.Path(__file__).with_name("secret-guesses.json").read_text())
        for kind, fields in guesses.items():
            for path, text in fields:
                self.assertEqual(looks_secret(path.split(":"), text), kind == "secret", path)

    def test_a_value_is_secret_if_the_name_next_to_it_says_so(self):
        pairs = [
            {"name": "DB_PASSWORD", "value": "hunter2"},
            {"name": "DB_USER", "value": "app"},
            {"name": "DB_PASSWORD_FILE", "value": "db.txt"},
            {"name": "Forgot password", "value": "help"},
            {"name": "API_TOKEN", "value": "${TOKEN}"},
        ]
        self.assertEqual(list(marked({"env": pairs}).fields), [("x", "env", 0, "value")])
        self.assertIn(("x", "value"), marked({"key": "api_token", "value": "hunter2"}).fields)
        self.assertEqual(marked({"env": pairs}, plain=["x:env:value"]).fields, {})

    def test_a_secret_of_another_pillar_is_found_in_its_usual_encodings(self):
        pillar = marked(
            {"a": f"-p{OF_OTHER}", "b": "?p=Zk3p%2FQ9x", "c": "WmszcC9ROXg=", "d": OF_OTHER.encode(), "e": 1}
        )
        self.assertEqual([key for _, key in pillar.fields], ["a", "b", "c", "d"])

    def test_a_secret_is_found_inside_a_longer_text_in_base64(self):
        logins = {user: base64.b64encode(f"{user}:{OF_OTHER}!".encode()).decode() for user in ("a", "ab", "abc")}
        self.assertEqual(len(marked(logins).fields), 3)

    def test_a_secret_that_resembles_a_host_name_is_found_too(self):
        token = "abcdef.0123456789abcdef"
        self.assertIn(("x", "join"), marked({"tokens": {"kubeadm": token}, "join": f"join {token}"}).fields)
        secrecy = Secrecy(Estate(), ["licence"], [], [("licence", text_of("ab12.cd34.ef56"))])
        self.assertEqual(secrecy.why(("x",), "--with ab12.cd34.ef56"), "contains a secret")

    def test_a_name_next_to_a_password_does_not_make_keys_secret(self):
        self.assertFalse(marked({"credentials": {"user": "backup01"}, "hosts": {"backup01": 1}}).is_whole)
        self.assertTrue(marked({"password": "backup01", "hosts": {"backup01": 1}}).is_whole)

    def test_a_secret_in_a_key_seals_the_whole_pillar_or_stops(self):
        value = {"rules": [{f"if {OF_OTHER}": None}]}
        self.assertEqual(content(marked(value)), {"value": value, "is_secret": True})
        self.assertRegex(marked({**value, 80: 1}).problems[0], "^one of its keys contains a secret")
        self.assertFalse(marked({"password": "elasticsearch", "elasticsearch": 1}).is_whole)

    def test_secrets_and_plain_take_paths(self):
        value = {"l": [{"a": 1, "b": 2}], "m": {"a": 1, "token": "t"}, "token": "t", "pw": "p"}
        for secrets in (["x:l:a", "x:m"], ["x:l:*:a", "*:m:*"], ["x:l:0:a", "x:m:a", "x:m:token"]):
            pillar = marked(value, secrets=secrets, plain=["x:token"])
            paths = [("x", "l", 0, "a"), ("x", "m", "a"), ("x", "m", "token"), ("x", "pw")]
            self.assertEqual((list(pillar.fields), pillar.exempted), (paths, {("x", "token")}))

    def test_only_decrypted_and_telling_fields_are_secret(self):
        pillar = marked({"l": ["a", "b"], "other": "b", "pw": 1, "token": None}, decrypted=[(("x", "l"), "b")])
        outline = {"l": ["a", {"!secret": "b"}], "other": "b", "pw": {"!secret": 1}, "token": None}
        self.assertEqual(content(pillar), {"outline": outline})

    def test_a_text_that_contains_a_secret_is_sealed_too(self):
        outline = {"pw": {"!secret": LONG}, "args": {"!secret": f"-p{LONG}"}, "host": "db"}
        self.assertEqual(content(marked({"pw": LONG, "args": f"-p{LONG}", "host": "db"})), {"outline": outline})

    def test_no_reference_stands_for_a_decrypted_value(self):
        record = {"tgt_type": "collection", "collection_id": "web", "name": "x"}
        value = {"dsn": {"!text": "${colonnade:host} opened"}, "dsn2": {"!ref": "colonnade:host"}}
        pillar = Pillar({**record, "value": value}, Stored())
        pillar.mark(Secrecy(Estate(decrypted={field_id(("x", "dsn"), "web1 opened")}), [], []), False)
        self.assertEqual(pillar.secret_references(), {("x", "dsn")})

    def test_a_value_without_markers_keeps_its_keys(self):
        self.assertEqual(content(marked({"!a": 1, "pw": "p"}, plain=["x"])), {"value": {"!a": 1, "pw": "p"}})

    def test_whole_secrets(self):
        value = {"users": [{"pw": "p"}]}
        for how in ({"secrets": ["x"]}, {"joins_lists": True}, {"stored": {"value": "*******"}}):
            self.assertEqual(content(marked(value, **how)), {"value": value, "is_secret": True}, how)
        self.assertEqual(content(marked("p", decrypted=[(("x",), "p")])), {"value": "p", "is_secret": True})

    def test_placeholders_are_removals_or_refused(self):
        for how in ({"secrets": ["x"]}, {"stored": {"value": "*******"}}):
            self.assertRegex(str(marked({"a": None}, is_order=True, **how).problems), r"keep=x.*secrets='x:\*'")
        self.assertRegex(marked({OF_OTHER: None}, is_order=True).problems[0], "keep=x$")
        self.assertRegex(marked({"a": None}, is_order=True, encrypted={"x": "its file is"}).problems[0], "keep=x$")
        pillar = marked({"a": None}, is_order=True, secrets=["x:*"])
        self.assertEqual((pillar.problems, list(content(pillar))), ([], ["outline"]))

    def test_a_whole_secret_with_a_number_key_has_each_scalar_sealed(self):
        pillar = marked({80: ["a", b"\0", None]}, secrets=["x"])
        sealed = [{"!secret": "a"}, {"!secret": {"!binary": "AA=="}}, None]
        self.assertEqual(content(pillar), {"outline": {"!int 80": sealed}})
        self.assertRegex(str(pillar.reasons), "its keys stay readable")
        self.assertRegex(marked({80: "a"}, stored={"value": "*******"}).problems[0], "delete that pillar")

    def test_a_field_that_somebody_sealed_stays_secret(self):
        pillar = marked({"a": 1, "l": ["new", "open"]}, stored={"outline": {"a": SEALED, "l": ["open", SEALED]}})
        self.assertEqual(content(pillar), {"outline": {"a": {"!secret": 1}, "l": [{"!secret": "new"}, "open"]}})
        self.assertEqual(pillar.problems, [])

    def test_a_field_that_is_plain_in_the_estate_must_be_sealed_first(self):
        stored = {"is_secret": False, "value": {"l": ["open", "s"]}}
        [problem] = marked({"l": ["s", "open"]}, DB, [(("x", "l"), "s")], stored).problems
        self.assertRegex(problem, "^x:l:1 is plain.*run colonnade pillar seal x --minion db1 --master m --field l:1$")

    def test_a_long_secret_in_several_places_exists_once(self):
        own = marked({"pw": LONG, "a b": {"pw": "only of db1 twice", "psk": "only of db1 twice"}, "key": "short"}, DB)
        web = marked({"pw": LONG, "key": "short", "token": "long, but only once"})
        shared = share_secrets([web, own, marked({"pw": LONG}, secrets=["x"])], {}, SHARED)
        found = [(one.name, one.scope, len(one.places)) for one in shared]
        self.assertEqual(found, [("shared/x/pw", SHARED, 2), ("shared/x/a_b/pw", DB, 2)])
        self.assertEqual(content(own)["outline"]["pw"], {"!secret-ref": "shared/x/pw"})

    def test_the_values_that_contain_a_secret_are_named_with_it(self):
        value = {"pw": "p@ss-W0rd", "url": "pg://app:p%40ss-W0rd@db", "run": "-pp@ss-W0rd", "psk": LONG}
        known = Secrecy(Estate(), [], [], [("x", text_of(value))]).known
        found = find_copies([marked(value)], known)
        self.assertEqual(found, {"whenever you change x:pw, also change its copies in": {"x:run", "x:url"}})

    def test_a_sealed_field_is_not_reported_as_a_copy_of_itself(self):
        record = {"tgt_type": "collection", "collection_id": "web", "name": "x", "value": {"ro": OF_OTHER}}
        pillar = Pillar(record, Stored(secret={("x", "ro"): SEALED}))
        pillar.mark(Secrecy(Estate(), [], [], [("x", text_of(record["value"]))], [("x", "ro")]), False)
        self.assertEqual(pillar.reasons, {"x:ro is a secret in the estate"})

    def test_a_shared_name_of_the_estate_serves_only_the_places_that_refer_to_it(self):
        def names(stored, scope):
            first = [marked({"pw": "another password"}, one) for one in (WEB, DB)]
            second = [marked({"pw": LONG}, one, stored=stored) for one in (WEB, DB)]
            return [one.name for one in share_secrets(first + second, {(scope, "shared/x/pw"): Stored()}, SHARED)]

        refers = {"outline": {"pw": {"!secret-ref": "shared/x/pw"}}}
        self.assertEqual(names(refers, SHARED), ["shared/x/pw-2", "shared/x/pw"])
        self.assertEqual(names(None, SHARED), ["shared/x/pw-2", "shared/x/pw-3"])
        self.assertEqual(names(refers, DB), ["shared/x/pw-2", "shared/x/pw-3"])


class Comparisons(unittest.TestCase):
    def problems(self, answers, readable=(), **more):
        """Every minion should get ``x: {a: 1, b: 2}``. An answer is its ``x`` in Colonnade, or the code of an error."""

        def bridge(minion):
            if isinstance(answer := answers[minion], str):
                raise ColonnadeError(answer, f"request 1-{len(minion)}: why")
            return {"x": answer}

        pillars = {one: {"x": '{"a":1,"b":2}', **more} for one in answers}
        estate = Estate({one: one for one in answers}, pillars=pillars)
        with mock.patch.object(comparison, "readable_paths", return_value=set(readable)):
            return comparison.compare({}, {"master": "m1", "api_token": "t"}, estate, bridge, [], answers)["problems"]

    def test_only_an_error_that_concerns_all_minions_stops_the_comparison(self):
        answers = {"a": "bad_request", "bb": "bad_request", "c": 1, "d": "timeout", "e": 1}
        wanted = ["a, bb: COLONNADE_BAD_REQUEST: why", "d: COLONNADE_TIMEOUT: why", "c: x differs"]
        self.assertEqual(self.problems(answers), wanted)

    def test_keys_are_named_unless_they_may_be_secret(self):
        answers = {"a": {"a": 1, "b": 3}, "b": {"b": 2, "a": 1}}
        wanted = ["a: x differs at x:b", "b: x differs in the order of its keys"]
        self.assertEqual(self.problems(answers, [("x",), ("x", "b")]), wanted)
        self.assertEqual(self.problems(answers)[0], "a: x differs")

    def test_a_key_that_the_estate_does_not_show_is_never_printed(self):
        answers = {"a": {"a": {"behind": 1}, "b": 2}}
        problems = self.problems(answers, [("x",), ("x", "a")], x='{"a":{"behind":2},"b":2,"4711":1}')
        self.assertEqual(problems, ["a: x differs at x:*, x:a:*"])
        problems = self.problems({"a": ["Zk3pQ9xLm2"]}, x='["Zk3pQ9xLm2"]', for_Zk3pQ9xLm2="1")
        self.assertEqual(problems, ["a: for_******* is missing"])


class Errors(unittest.TestCase):
    def test_existing_secrets_are_one_problem_that_names_the_argument(self):
        records = [{"kind": "pillar", "name": name} for name in "abc"]
        refused = [{"line": line, "code": "secret_immutable", "detail": "allow replace_secrets"} for line in (1, 2, 3)]
        wanted = ["pillar c: seal it", "secrets already exist in a, b: to overwrite them, add replace_secrets=True"]
        self.assertEqual(refusals_of(records, refused, {3: ["seal it"]}, str), wanted)

    def test_a_held_export_gets_advice_that_it_can_follow(self) -> None:
        detail = "this change is held by the protection prod. Nothing was written. Propose it with --propose"
        advice = describe_refusal({"reason": "held", "detail": detail})
        self.assertRegex(advice, "^this change is held by the protection prod, and the export cannot create a proposal")
        self.assertNotIn("Propose it", advice)
        self.assertEqual(describe_refusal({"reason": "raced", "detail": detail}), detail)

    def test_a_crashed_worker_shows_only_the_type_of_its_exception(self):
        render = import_without_salt("render", "fleet", "export.sources", "export.worker")
        with mock.patch.object(render, "_WORKER", f"raise KeyError({OF_OTHER!r})"):
            [result] = render.run_worker({"tasks": [{}]})
        self.assertRegex(result["error"], r"^Salt stopped with code 1 \(KeyError\): to see why")
        self.assertNotIn(OF_OTHER, result["error"])

    def test_a_message_of_the_api_shows_no_secret_however_short(self):
        known = Secrecy(Estate(), [], [], [("x", text_of({"password": "hunter", "token": LONG}))]).known
        self.assertEqual(known.scrubbed(f'"hunter" or -p{LONG}, hunters'), '"*******" or -p*******, hunters')


class Numbers(unittest.TestCase):
    def test_a_file_keeps_its_number_unless_it_changes_places(self):
        earlier = find_numbers({"a", "b", "b.c", "d"}, ["01-a.os-debian", "02-b", "03-b.c", "04-gone", "role.d"])
        self.assertEqual(earlier, {"a": "01", "b": "02", "b.c": "03"})
        self.assertEqual(number(["x", "a", "y", "b", "b.c", "z"], earlier), ["001", "01", "011", "02", "03", "04"])
        self.assertEqual(number(["b.c", "a", "b"], earlier), ["001", "01", "02"])

    def test_ids_always_sort_like_the_top_file(self):
        dice, files, earlier = random.Random(1), [], {"a": "00", "b": "01", "c": "010"}
        for step in range(200):
            new = files.pop(dice.randrange(len(files))) if step % 5 == 4 else "abc"[step:][:1] or f"f{step}"
            files.insert(dice.randrange(len(files) + 1), new)
            earlier = dict(zip(files, number(files, earlier), strict=True))
            ids = [f"{digits}-{file}" for file, digits in earlier.items()]
            self.assertEqual(ids, sorted(ids))
