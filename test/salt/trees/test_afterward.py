"""New hosts, edits and orchestrations after an export. ``move-afterward.long.test.ts`` sends the settings."""

import json
import logging
import sys
import unittest
from unittest import mock

from master import Master

from colonnade_salt.lib.errors import ColonnadeError

SETTINGS = json.load(sys.stdin)
soak_test = unittest.skipUnless(SETTINGS["releases"]["0.6"], "only in the soak run")
DEBIAN = {"os": "Debian"}
ANY_VERSION = {"If-Match": "*"}
LISTED_TWICE = {
    "top.sls": "base: {'hub*': [prod], 'web*': [web], '*-prod': [prod], 'db*': [db]}",
    "web.sls": "app: {debug: true}",
    "prod.sls": "app: {debug: false}",
    "db.sls": "db: {slot: {{ opts.id | length }} }",
}
MAIL = {
    "top.sls": "base: {'*': [users], 'mx*': [mx], '*-prod': [prod]}",
    "users.sls": "users: {bob: {sudo: true}, eve: {sudo: false}}\ndb: {password: a/users/b/c, home: a/users/b/d}",
    "mx.sls": "users: {postfix: {sudo: {{ opts.id == 'other' }} } }\nrelay: mx.test\ntls: {smtp: {a: 1}}",
    "prod.sls": "users: {oncall: {sudo: true}}\nrelay: smtp.prod\ntls: {smtp: {b: 1}}",
}
MAIL_HOSTS = dict.fromkeys(["mx1-prod", "mx2-prod", "mx1-test", "mx2-test", "web1-prod"], DEBIAN)


def set_rule(master, collection, glob):
    conditions = [{"field": "master", "op": "eq", "value": master.id}]
    conditions.append({"field": "minion_id", "op": "glob", "pattern": glob})
    master.call("PUT", f"/collections/{master.id}.{collection}/rule", {"all": conditions}, headers=ANY_VERSION)


def set_value(master, collection, name, outline):
    pid = master.stored()[collection, name]["pid"]
    master.call("PUT", f"/pillars/{pid}/outline", {"outline": outline}, headers=ANY_VERSION)


def plan_misses(master, replacements):
    """Edit the collections of the files in a pulled estate, and return the plan's notes about missed minions."""
    folder = master.folder / "estate"
    master.run("pull", str(folder))
    for file in (path for path in folder.rglob("*") if path.is_file() and f"/{master.id}.sls." in str(path)):
        for old, new in replacements.items():
            file.write_text(file.read_text().replace(old, new))
    return "\n".join(line for line in master.run("plan", str(folder)).splitlines() if "misses" in line)


class Afterward(unittest.TestCase):
    maxDiff = None

    def export(self, master, **arguments):
        report = master.export(**arguments)
        self.assertRegex(report["summary"], "^Imported. (All|The minion)", report)
        return report

    def read_stop(self, ask, *arguments):
        with self.assertRaises(ColonnadeError) as caught:
            ask(*arguments)
        self.assertIn("the export stopped this pillar", caught.exception.detail)
        return caught.exception.detail

    def check_order(self, **config):
        hosts = dict.fromkeys(["hub1", "web1-prod", "web1-test", "web2-test"], DEBIAN)
        master = Master(SETTINGS, LISTED_TWICE, hosts, **config)
        report = self.export(master)
        advice = [self.read_stop(master.add, minion, DEBIAN) for minion in ("web2-prod", "db1")]
        set_rule(master, "sls.web", "web*")
        with self.subTest("a later file"):
            self.assertRegex(self.read_stop(master.pillar_of, "web2-prod"), "web.sls would override prod.sls")
        with self.subTest("a file without members"):
            self.assertRegex(advice[1], "sls.db is empty. Export again")
        self.assertEqual(master.add("web3-test", DEBIAN), {"app": {"debug": True}})
        self.assertEqual(master.add("mail1-prod", DEBIAN), {"app": {"debug": False}})
        self.assertNotRegex(str(advice), "--like|membership rule")
        self.assertEqual(next(iter(report)), min(report))
        self.assertRegex(report[min(report)], "^Some new hosts .*stopped.*colonnade.move_secrets")

        own = {"tgt_type": "minion", "master": master.id, "minion_id": "web4-prod", "name": "app"}
        self.read_stop(master.add, "web4-prod", DEBIAN)
        master.call("POST", "/pillars", {**own, "value": {"debug": False}})
        self.assertEqual(master.pillar_of("web4-prod"), {"app": {"debug": False}})

        master.accept({"web2-prod": DEBIAN, "db1": DEBIAN})
        self.assertIn("All 6 minions", self.export(master)["summary"])
        self.read_stop(master.add, "web5-prod", DEBIAN)

    def test_a_rule_on_a_frozen_file_gives_the_right_value_or_an_error(self):
        self.check_order()

    @soak_test
    def test_it_does_so_without_deep_merge_too(self):
        self.check_order(pillar_source_merging_strategy="overwrite")

    def test_a_file_without_members_can_be_filled_by_hand(self):
        master = Master(SETTINGS, {**LISTED_TWICE, "top.sls": "base: {'web*': [web], 'db*': [db]}"}, {"web1": DEBIAN})
        self.export(master)
        self.read_stop(master.add, "db1", DEBIAN)
        target = {"tgt_type": "collection", "collection_id": f"{master.id}.sls.db"}
        master.call("POST", "/pillars", {**target, "name": "db", "value": {"slot": 3}})
        set_rule(master, "sls.db", "db*")
        self.assertEqual(master.pillar_of("db1"), master.from_files("db1", DEBIAN))

    def test_no_stop_advises_a_copy_that_would_have_the_wrong_address_or_none(self):
        files = {
            "top.sls": "base: {'web* or mx*': [common], 'web*': [net], 'db*': [solo]}",
            "common.sls": "named: {{ opts.id | length > 0 }}",
            "net.sls": "bind: {{ grains.lan }}",
            "solo.sls": "listen: {{ grains.lan }}",
        }
        hosts = {minion: {"lan": f"10.0.0.{at}"} for at, minion in enumerate(["web1", "web2", "db1"])}
        master = Master(SETTINGS, files, hosts)
        # No stop applies to the master's own ID, so it needs neither its grains nor a collection.
        with mock.patch("salt.loader.grains") as load_grains:
            self.assertNotIn("stop.orchestrations", self.export(master)["collections"])
        load_grains.assert_not_called()
        for minion, wrong_advice in (("web3", "--like"), ("mx1", "--like"), ("db2", "--like|membership rule")):
            with self.subTest(minion):
                self.assertNotRegex(self.read_stop(master.add, minion, {"lan": "10.0.0.9"}), wrong_advice)

    def test_the_advice_to_copy_ends_with_a_check_that_finds_a_wrong_value(self):
        files = {"top.sls": "base: {'web*': [app]}", "app.sls": "size: {{ opts.id | length }}"}
        master = Master(SETTINGS, files, {"web1": DEBIAN, "web2": DEBIAN})
        self.export(master)
        master.accept({"web10": DEBIAN})
        self.assertRegex(self.read_stop(master.add, "web10", DEBIAN), "--like.*salt-run colonnade.compare")
        master.run("minion", "add", master.id, "web10", "--like", "web1")
        self.assertEqual(master.compare()["problems"], ["web10: size differs"])

    def test_an_edit_leaves_no_placeholder_and_the_plan_names_the_hosts_that_it_misses(self):
        master = Master(SETTINGS, MAIL, MAIL_HOSTS)
        self.export(master)
        master.run("minion", "add", master.id, "mx3-prod", "--like", "mx1-prod")
        self.assertEqual(master.pillar_of("mx3-prod"), master.from_files("mx3-prod", DEBIAN))
        with self.subTest("a password that resembles a path"):
            self.assertNotIn("a/users/b/c", str(master.stored()))
            self.assertIn("a/users/b/d", str(master.stored()))
        with self.subTest("a removed key"):
            set_value(master, "sls.01-users", "users", {"eve": {"sudo": False}})
            self.assertEqual(list(master.pillar_of("mx1-prod")["users"]), ["eve", "postfix", "oncall"])

        notes = plan_misses(master, {"smtp.prod": "smtp.new", "sudo: true": "sudo: false", "smtp:": "imap:"})
        self.assertNotIn("to users", notes)
        # The placeholders inside the renamed key would keep it as an empty mapping.
        self.assertRegex(notes, r"tls:smtp in \S+02-prod misses 2 minions \(mx1-prod, mx2-prod\).*\.order\.")
        self.assertRegex(notes, r"relay in \S+02-prod misses 3 minions \(mx1-prod, mx2-prod, mx3-prod\).*same\.relay")

    @soak_test
    def test_a_whole_secret_that_needs_placeholders_is_refused_with_advice_that_works(self):
        files = {"top.sls": "base: {'web*': [users]}", "users.sls": "users: {bob: 1, me: {{ opts.id[-1] }}, eve: 3}"}
        master = Master(SETTINGS, files, {"web1": DEBIAN, "web2": DEBIAN})
        self.assertRegex(str(master.export(secrets="users").get("problems")), r"keep=users.*secrets='users:\*'")
        self.assertEqual(master.collections(), [])
        self.export(master, secrets="users:*", restructure=True)
        set_value(master, "sls.users", "users", {"eve": {"!secret": 3}})
        self.assertEqual(master.pillar_of("web1"), {"users": {"me": 1, "eve": 3}})

    @soak_test
    def test_an_estate_of_release_0_6_can_be_exported_again(self):
        master = Master(SETTINGS, MAIL, MAIL_HOSTS)
        master.export_with_release("0.6")
        self.assertRegex(plan_misses(master, {"bob:": "rob:"}), r"users:bob in \S+ misses 2 minions.*\.order\.")
        master.run("minion", "add", master.id, "mx3-prod", "--like", "mx1-prod")
        master.run("minion", "add", master.id, "mx3-test", "--like", "mx1-test")
        self.assertEqual(self.export(master).get("looks_random"), ["db:password"])
        self.assertRegex(self.export(master)["records"]["pillars"], "^0 created, 0 updated")
        for minion in ("mx3-prod", "mx3-test"):
            self.assertEqual(master.pillar_of(minion), master.from_files(minion, DEBIAN))
        set_value(master, "sls.01-users", "users", {"eve": {"sudo": False}})
        self.assertNotIn("bob", master.pillar_of("mx1-prod")["users"])

    def test_the_master_keeps_its_pillar_for_orchestrations(self):
        files = {
            "top.sls": "base: {'*': [host, tuning, login]}",
            "host.sls": "host: {cpus: {{ grains.get('num_cpus', 1) }}, name: {{ grains.id }} }",
            "tuning.sls": "workers: {{ grains.num_cpus * 2 }}",
            "login.sls": "login: {port: 22, password: Of-{{ opts.id }}-Secret7}",
        }
        hosts, static_grains = {"web1": {"num_cpus": 1}, "web2": {"num_cpus": 2}}, {"rack": 4}
        master = Master(SETTINGS, files, hosts, sent=["num_cpus"], grains=static_grains)
        runner = master.opts["id"]
        master.opts["grains"] = DEBIAN
        with self.subTest("Salt cannot render it"):
            self.assertRegex(str(master.export(apply=False)["warnings"]), "orchestrations will fail")
        master.opts["grains"] = {"num_cpus": 8}
        report = self.export(master)
        self.assertEqual(master.pillar_of(runner), master.from_files(runner, {"num_cpus": 8}))
        stored = str(master.call("POST", "/pillars/search", {"name": "login"}))
        self.assertIn("stop.orchestrations", stored)
        self.assertNotIn("Secret7", stored)
        self.assertEqual([minion["id"] for minion in master.minions()], ["web1", "web2"])
        self.assertRegex(report["about_new_hosts"], "^Every new host")
        self.assertNotIn("--like", self.read_stop(master.add, "web3", {"num_cpus": 4}))
        master.opts["grains"] = static_grains
        with mock.patch("salt.loader.grains", return_value={**static_grains, "num_cpus": 6}):
            self.export(master, replace_secrets=True)
        self.assertEqual(master.pillar_of(runner)["workers"], 12)

    def test_health_names_a_host_whose_grains_have_outgrown_its_placement(self):
        files = {"top.sls": "base: {'web*': [app]}", "app.sls": "live: {{ grains.area[:1] == 'n' }}"}
        master = Master(SETTINGS, files, {"web1": {"area": "north"}, "web2": {"area": "south"}})
        self.export(master)
        self.read_stop(master.add, "web3", {"area": "new"})
        master.run("minion", "add", master.id, "web3", "--like", "web1")
        for area in ("new", "north"):
            self.assertEqual(master.change("web3", {"area": area}), {"live": True})
            self.assertNotIn(f"{master.id}/web3", str(master.call("GET", "/health").get("warnings")))
        master.change("web3", {"area": "south"})
        step = f"minion remove {master.id} MINION --collection {master.id}.sls.01-app.area-north"
        self.assertRegex(str(master.call("GET", "/health").get("warnings")), f"{step}.*{master.id}/web3")
        master.run(*step.replace("MINION", "web3").split(), "--yes")
        self.assertEqual(master.pillar_of("web3"), {"live": False})
        self.assertNotIn(f"{master.id}/web3", str(master.call("GET", "/health").get("warnings")))

    def test_an_address_and_a_role_with_a_colon_are_proved(self):
        files = {"top.sls": "base: {'*': [net], 'G@roles:mail:mx': [mx]}", "mx.sls": "mx: true"}
        files["net.sls"] = "bind: {{ grains.get('lan', 'any') }}"
        master = Master(SETTINGS, files, {"mx1": {"lan": "10.0.0.1", "roles": ["mail:mx"]}}, sent=["lan"])
        report = self.export(master)
        self.assertEqual(report["not_proved"], [])
        self.assertRegex(report["about_new_hosts"], "^No new host")
        for at, roles in enumerate([["web", "Mail:MX"], ["mail", "mx"]]):
            grains = {"lan": f"10.0.1.{at}", "roles": roles}
            self.assertEqual(master.add(f"new{at}", grains), master.from_files(f"new{at}", grains))

    def test_a_lookup_stays_in_salt(self):
        files = {
            "top.sls": "base: {'web*': [db, imported, outer, motd]}",
            "db.sls": "db: {word: {{ salt['colonnade.secret']('db/word') | yaml_encode }} }",
            "map.jinja": "{% set word = salt.colonnade.secret('db/word') %}",
            "imported.sls": "{% from 'map.jinja' import word %}dsn: app-{{ word | upper }}",
            "outer.sls": "outer: 1\ninclude: [inner: {defaults: {word: {{ salt['colonnade.secret']('db/word') }} } }]",
            "inner.sls": "inner: {{ word }}",
            "motd.sls": "motd: hello",
        }
        master = Master(SETTINGS, files, {"web1": DEBIAN}, module_dirs=list(sys.modules["colonnade_salt"].__path__))
        config = json.loads((master.folder / "master").read_text())
        config["colonnade"]["budget_ms"] = 10_000
        (master.folder / "master").write_text(json.dumps(config))
        master.add("web1", DEBIAN)
        secret = {"name": "colonnade_secret/db/word", "outline": {"!secret": "swordfish"}, "hidden": True}
        master.call("POST", "/pillars", {"tgt_type": "minion", "master": master.id, "minion_id": "web1", **secret})
        self.assertRegex(str(master.export().get("problems")), "keep=db,dsn,inner,outer")
        report = self.export(master, keep="db,dsn,inner,outer")
        self.assertEqual(master.pillar_of("web1"), {"motd": "hello"})
        self.assertNotIn("swordfish", str([report, master.stored()]).lower())


logging.disable(logging.CRITICAL)
unittest.main()
