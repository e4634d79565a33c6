"""After an export, a host gets Salt's pillar or an error. ``move-stops.long.test.ts`` sends the settings."""

import json
import logging
import re
import sys
import time
import unittest

from master import Master, with_names

from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.fleet import send_inventories
from colonnade_salt.lib.pillar import pillar_of

SETTINGS = json.load(sys.stdin)
soak_test = unittest.skipUnless(SETTINGS["is_soak_test"], "only in the soak run")
PROD, DEV, QA = ({"os": "Debian", "stage": stage} for stage in ("prod", "dev", "qa"))
STAGES = {
    "top.sls": "base: {'*': [a], 'web*': [app]}",
    "a.sls": "app: {debug: true}",
    "app.sls": """
{% if grains.stage[:4] == 'prod' %}
app: {debug: false, db: prod.test, password: Pr81kQp0Lm3nVb7T}
{% else %}
app: {db: dev.test, password: De81kQp0Lm3nVb7T}
{% endif %}
""",
}
WEB = {"web1": PROD, "web2": PROD, "web3": DEV}
VPN = {
    "top.sls": "base: {'*': [a], 'vpn*': [wg]}",
    "a.sls": "motd: hello",
    "wg.sls": "{% import_text 'keys/' ~ grains.id ~ '.txt' as k %}wg: {port: 51820, private_key: {{ k }} }",
    "keys/vpn1.txt": "Key1kQp0Lm3nVb7T",
}
# The export can't prove a file that uses ``opts``.
FROZEN = "size: {{ opts.id | length }}\n"
SECRET = FROZEN + "db: {password: Pr81kQp0Lm3nVb7T}"
OWN_SECRET = "db: {password: Hk81kQp0{{ opts.id | md5 }} }"


def master_of(files, minions, **config):
    return Master(SETTINGS, files, minions, sent=["stage", "serial", "net"], **config)


def like(master, minion, model):
    return master.run("minion", "add", master.id, minion, "--like", model)


def named_in_health(master):
    return set(re.findall(rf"\b{master.id}/(\w+)", str(master.call("GET", "/health").get("warnings"))))


class Stops(unittest.TestCase):
    maxDiff = None

    def moved(self, master, **arguments):
        report = master.export(replace_secrets=True, **arguments)
        self.assertRegex(report["summary"], "^Imported. (All|The minion)", report)
        return report

    def assert_stopped(self, pattern, ask, *arguments):
        with self.assertRaises(ColonnadeError) as caught:
            ask(*arguments)
        self.assertRegex(caught.exception.detail, f": 'the export stopped this pillar: {pattern}")

    def assert_as_salt(self, ask, minion, grains):
        self.assertEqual(ask(minion, grains), ask.__self__.from_files(minion, grains))

    def test_a_pillar_fails_where_the_template_would(self):
        files = {
            "top.sls": "base: {'*': [a], 'web*': [b, c]}",
            "a.sls": "fw: {ssh_from: 0.0.0.0/0}",
            "b.sls": "fw: {ssh_from: {{ {'prod': '10.1.0.0/16', 'dev': '10.2.0.0/16'}[grains.stage] }}, port: 22}",
            "c.sls": "balances: {{ 'lb' in grains.roles }}\nfw: {port: 2222}",
        }
        master = master_of(files, {"web1": {**PROD, "roles": []}})
        report = self.moved(master)
        self.assert_stopped("b.sls fails in Salt .* grain stage. Correct", master.add, "web2", {**QA, "roles": []})
        self.assert_stopped("b.sls", master.add, "web3", {"roles": []})
        self.assert_stopped("c.sls .* grain roles", master.add, "web4", PROD)
        self.assert_as_salt(master.add, "db1", QA)
        self.assertEqual(report["stops"][0], "b.sls: fails in Salt for some values of stage")
        self.assertRegex(str(report["warnings"]), "dict method.*gets an error from: b.sls")
        self.assertEqual(named_in_health(master), {"web2", "web3", "web4"})
        self.assertNotIn("References", str(master.call("GET", "/health")["problems"]))
        explained = master.run("explain", "web2", "--master", master.id)
        self.assertRegex(explained, r"\(stopped\) .*b.sls fails in Salt")
        self.assertNotIn("broken", explained)
        self.assert_as_salt(master.change, "web2", {**DEV, "roles": []})
        like(master, "web3", "web1")
        self.assertEqual(master.pillar_of("web3"), master.pillar_of("web1"))
        self.assertEqual(named_in_health(master), {"web4"})

        # A plan that stops another host breaks no reference.
        folder = master.folder / "estate"
        master.run("pull", str(folder))
        for stop in folder.rglob("*"):
            if stop.is_file() and "eq" in (text := stop.read_text()) and f"{master.id}.00-stop.b" in str(stop):
                stop.write_text(text.replace("web*", "d*"))
        self.assertRegex(master.run("plan", str(folder)), "the export stopped")

        master.write({"b.sls": "fw: {ssh_from: none}", "c.sls": "balances: false\nfw: {port: 2222}"})
        self.moved(master)
        self.assert_as_salt(master.change, "web4", QA)

    def test_an_unproved_file_follows_the_grains_that_it_reads(self):
        master = master_of(STAGES, {**WEB, "web6": DEV})
        report = self.moved(master)
        self.assert_as_salt(master.change, "web2", DEV)
        self.assert_as_salt(master.change, "web2", PROD)
        self.assertEqual((report["stops"], report.get("frozen")), (["app.sls: new values of stage"], None))
        self.assert_stopped("app.sls reads the grain stage.*--like", master.add, "web4", QA)
        self.assertRegex(like(master, "web4", "web3"), "grant these secrets: app:password")
        self.assert_as_salt(master.change, "web4", QA)
        # Its grains are not known yet, so it must not be tied to production.
        like(master, "web5", "web1")
        self.assert_as_salt(master.change, "web5", DEV)
        before = master.state()
        self.moved(master)
        self.assertEqual(master.state(), before)

    @soak_test
    def test_a_top_file_follows_a_list_and_a_table_follows_the_os(self):
        files = {
            "top.sls": "base: {'*': [pkg, {% for role in grains.get('roles', []) %}role.{{ role }}, {% endfor %}]}",
            "map.jinja": "{% set map = salt['grains.filter_by']({'Debian': 'apache2', 'RedHat': 'httpd'}) %}",
            "pkg.sls": "{% from 'map.jinja' import map %}pkg: {{ map }}",
            "role/web.sls": "all: {{ grains.roles | join('+') }}",
            "role/db.sls": "db: {{ salt['grains.get']('net:zone', 'none') | title }}",
        }
        debian = {"os_family": "Debian", "roles": ["web", "db"], "net": {"zone": "a", "ip": 1}}
        master = master_of(files, {"a1": debian, "b1": {"os_family": "RedHat"}})
        self.moved(master)
        self.assert_as_salt(master.add, "a2", {**debian, "os_family": "RedHat", "net": {"zone": "a", "ip": 2}})
        self.assert_as_salt(master.change, "a1", {"os_family": "Debian"})
        for roles in (["db", "web"], ["web", "db", "mail"], []):
            self.assert_stopped(".* reads the grain roles", master.change, "b1", {**debian, "roles": roles})
        like(master, "b1", "a2")
        self.assertEqual(master.pillar_of("b1"), master.from_files("b1", debian))

    def test_a_host_never_gets_the_own_secret_of_another(self):
        master = master_of(VPN, {"vpn1": PROD})
        report = self.moved(master)
        printed = like(master, "vpn2", "vpn1")
        self.assert_stopped("wg.sls gives each minion a secret .*: wg:private_key", master.pillar_of, "vpn2")
        self.assertRegex(printed, "pillar create NAME --minion MINION --as yaml.*: wg:private_key")
        self.assertEqual((report["frozen"], named_in_health(master)), (["wg.sls"], {"vpn2"}))
        team = f"{master.id}.team"
        master.run("collection", "create", team)
        shared = {"tgt_type": "collection", "collection_id": team, "name": "wg"}
        master.call("POST", "/pillars", {**shared, "outline": {"private_key": {"!secret": "of-the-team"}}})
        master.run("minion", "add", master.id, "vpn2", "--collection", team)
        self.assert_stopped("wg.sls gives each minion a secret", master.pillar_of, "vpn2")
        self.assertEqual(named_in_health(master), {"vpn2"})
        own = {"tgt_type": "minion", "master": master.id, "minion_id": "vpn2", "name": "wg"}
        master.call("POST", "/pillars", {**own, "outline": {"private_key": {"!secret": "of-vpn2"}}})
        self.assertEqual(master.pillar_of("vpn2"), {"motd": "hello", "wg": {"port": 51820, "private_key": "of-vpn2"}})
        self.assertEqual(named_in_health(master), set())

    @soak_test
    def test_a_secret_for_a_serial_number_is_not_copied(self):
        files = {"top.sls": "base: {'*': [disk]}", "disk.sls": "disk: {password: Lk81kQp0Lm3n{{ grains.serial }} }"}
        master = master_of(files, {"db1": {"serial": "a"}, "vm1": {"serial": "none"}, "vm2": {"serial": "none"}})
        self.moved(master)
        self.assert_stopped("disk.sls reads the grain serial", master.add, "db3", {"serial": "c"})
        self.assertIn("a secret that only db1 has", like(master, "db3", "db1"))
        self.assert_stopped("disk.sls", master.pillar_of, "db3")

    def test_a_frozen_file_stops_exactly_the_hosts_that_nobody_has_placed(self):
        files = {**STAGES, "app.sls": "app: {size: {{ opts.id | length }}, password: Pr81kQp0Lm3nVb7T}"}
        master = master_of(files, {"web1": PROD, "web2": PROD}, pillar_source_merging_strategy="overwrite")
        self.moved(master)
        new = {f"web{letter}" for letter in "abcdefghijkl"}
        for minion in new:
            self.assert_stopped("app.sls is not proved.*--like.*membership rule", master.add, minion, PROD)
        self.assert_as_salt(master.add, "db1", PROD)
        self.assertEqual(named_in_health(master), new)
        self.assertRegex(like(master, "weba", "web1"), "grant these secrets: app:password")
        rule = {"field": "minion_id", "op": "eq", "value": "webb"}
        master.call("PUT", f"/collections/{master.id}.sls.app/rule", rule, headers={"If-Match": "*"})
        self.assertEqual(named_in_health(master), new - {"weba", "webb"})
        for partial in (True, None):
            self.moved(master, partial=partial)
            self.assertEqual(master.pillar_of("webc"), {"app": {"debug": True}})
        self.assertEqual(named_in_health(master), new - {"weba", "webb"})
        self.moved(master, partial=False)
        self.assert_stopped("app.sls", master.pillar_of, "webc")
        for minion in ("weba", "webb"):
            self.assert_as_salt(master.change, minion, PROD)

    def check_leaving(self, **config):
        files = {"top.sls": "base: {'G@stage:prod': [db], 'G@os:Debian': [plain]}", "db.sls": SECRET}
        files["plain.sls"] = FROZEN + "motd: hello"
        master = master_of(files, {"web1": PROD, "web2": PROD}, **config)
        self.moved(master)
        like(master, "web3", "web1")
        for minion in ("web2", "web3"):
            self.assert_as_salt(master.change, minion, PROD)
            self.assert_stopped("db.sls has secrets.* grain stage", master.change, minion, DEV)
        self.assertEqual(named_in_health(master), {"web2", "web3"})
        self.assert_as_salt(master.change, "web3", PROD)
        for minion, is_stopped in {"web1": False, "web2": True}.items():
            self.assertEqual("(stopped)" in master.run("explain", minion, "--master", master.id), is_stopped, minion)
        self.assertIn("motd", master.change("web1", {**PROD, "os": "Rocky"}))
        like(master, master.opts["id"], "web1")
        self.assertIn("db", master.pillar_of(master.opts["id"]))
        master.accept({"web2": DEV})
        self.moved(master)
        self.assertEqual(master.pillar_of("web2"), master.from_files("web2", DEV))

    def test_a_host_that_leaves_the_target_of_a_frozen_file_loses_its_secrets(self):
        self.check_leaving()

    def test_it_loses_them_without_deep_merge_and_under_a_frozen_top_file(self):
        self.check_leaving(pillar_source_merging_strategy="overwrite")
        self.check_leaving(pillar_source_merging_strategy="aggregate")

    def test_an_export_never_gives_secrets_back_to_a_host_that_left(self) -> None:
        files = {
            "top.sls": "base: {'*': [a], 'G@stage:prod': [db, own]}",
            "a.sls": "app: {port: 1}",
            "db.sls": SECRET,
            "own.sls": "{% set key = {'password': 'Hk81kQp0' ~ opts.id | md5} %}hostkey: {{ key }}\napp: {{ key }}",
        }
        master = master_of(files, {"web1": PROD, "web2": PROD, "db1": DEV})
        self.moved(master)

        def leave(minion: str, names: str) -> None:
            self.assert_stopped("(db|own).sls has secrets", master.change, minion, DEV)
            master.accept({minion: DEV})
            for arguments in ({}, {"apply": False}, {"restructure": True}, {"keep": "hostkey"}):
                report = master.export(replace_secrets=True, **arguments)
                self.assert_stopped("(db|own).sls has secrets", master.pillar_of, minion)
                [problem] = [one for one in report["problems"] if not one.startswith("hostkey: these stay in Salt")]
                self.assertRegex(problem, rf"^{minion} .*: {names}\. .*delete NAME --minion {minion} --master ")

        def delete(minion: str, *names: str) -> None:
            for name in names:
                master.run("pillar", "delete", name, "--minion", minion, "--master", master.id, "--yes")

        leave("web2", "app, hostkey")
        delete("web2", "app", "hostkey")
        self.moved(master)
        self.assertEqual(master.pillar_of("web2"), {"app": {"port": 1}})

        # The last member holds the file's shared secret as its own.
        for minion in ("web1", "db1"):
            by_hand = {"tgt_type": "minion", "master": master.id, "minion_id": minion, "name": "luks"}
            master.call("POST", "/pillars", {**by_hand, "outline": {"!secret": "mine"}})
        leave("web1", "app, db, hostkey, luks")
        self.assertRegex(master.export(skip="web1")["problems"][-1], "^web1 .* is not exported")
        self.assert_stopped("(db|own).sls has secrets", master.pillar_of, "web1")
        delete("web1", "app", "db", "hostkey")
        [problem] = master.export()["problems"]
        command = problem.rpartition("run colonnade ")[2].replace("sls.", f"{master.id}.sls.")
        master.run(*command.split(), "--yes")
        self.assertEqual(master.export()["problems"], ["db1, web1: luks is only in Colonnade"])
        for minion in ("web1", "db1"):
            self.assertEqual(master.pillar_of(minion), {"app": {"port": 1}, "luks": "mine"})

    def test_the_advice_for_a_host_that_left_covers_the_secrets_that_it_shares(self) -> None:
        files = {
            "top.sls": "base: {'*': [all], 'G@stage:prod': [db]}",
            "all.sls": FROZEN + "app: {password: Ap81kQp0Lm3nVb7T}",
            "db.sls": "db: {password: Pr81kQp0Lm3n{{ opts.id == 'web3' }} }",
        }
        master = master_of(files, {**dict.fromkeys(WEB, PROD), "db1": DEV})
        self.moved(master)
        # Hosts that are not exported need their stop, which the export plans only if it sees the file's secrets.
        problem = master.export(skip="web*", restructure=True, replace_secrets=True)["problems"][0]
        self.assertRegex(problem, "^web1, web2: not exported, .* stop .*--collection same.db.* --collection sls.db")
        self.assertNotIn("not exported", str(master.export(skip="web2", apply=False).get("problems")))
        by_hand = {"tgt_type": "minion", "master": master.id, "minion_id": "web2", "name": "luks"}
        master.call("POST", "/pillars", {**by_hand, "outline": {"!secret": "mine"}})
        self.assert_stopped("db.sls has secrets", master.change, "web2", DEV)
        master.accept({"web2": DEV})
        [problem] = master.export(replace_secrets=True)["problems"]
        command = problem.rpartition("run colonnade ")[2].replace("--collection ", f"--collection {master.id}.")
        master.run(*command.split(), "--yes")
        self.assertEqual(master.pillar_of("web2"), {**master.from_files("web2", DEV), "luks": "mine"})

    def master_with_own_secrets(self) -> Master:
        files = {"top.sls": "base: {'*': [a], 'G@stage:prod': [db]}", "a.sls": "a: 1", "db.sls": OWN_SECRET}
        master = master_of(files, {"web1": PROD, "web2": PROD, "db1": DEV})
        self.moved(master)
        return master

    def test_own_secrets_follow_a_frozen_file_that_is_renamed_and_then_proved(self) -> None:
        master = self.master_with_own_secrets()
        self.assertRegex(str(master.export(skip="web*").get("problems")), "web1, web2: not exported")
        by_hand = {"tgt_type": "minion", "master": master.id, "minion_id": "web1", "name": "luks"}
        master.call("POST", "/pillars", {**by_hand, "outline": {"!secret": "mine"}})
        master.write({"top.sls": "base: {'*': [a], 'G@stage:prod': [pg]}", "pg.sls": OWN_SECRET})
        self.assertEqual(master.export(replace_secrets=True)["problems"], ["web1: luks is only in Colonnade"])
        self.assert_stopped("pg.sls has secrets", master.change, "web1", DEV)

        master.write({"pg.sls": "db: {password: Pr81kQp0Lm3nVb7T}"})
        [problem] = master.export(replace_secrets=True)["problems"]
        self.assertRegex(problem, "^db of web1, db of web2: .*restructure=True")
        self.assert_stopped("pg.sls has secrets", master.pillar_of, "web1")
        master.export(replace_secrets=True, restructure=True)
        self.assert_as_salt(master.change, "web2", PROD)
        self.assertEqual(master.change("web1", DEV), {"a": 1, "luks": "mine"})

    def test_a_secret_that_leaves_a_frozen_file_does_not_outlast_its_stop(self) -> None:
        api = "api: {password: Ap81kQp0Lm3nVb7T}\n"
        files = {"top.sls": "base: {'*': [a], 'G@stage:prod': [db]}", "a.sls": "a: 1"}
        master = master_of({**files, "db.sls": FROZEN + api + OWN_SECRET}, {"web1": PROD, "web2": PROD, "db1": DEV})
        self.moved(master)
        by_hand = {"tgt_type": "minion", "master": master.id, "minion_id": "web1", "name": "luks"}
        master.call("POST", "/pillars", {**by_hand, "outline": {"!secret": "mine"}})
        # The stop stays, so the dropped secret may too.
        master.write({"db.sls": FROZEN + api})
        self.assertRegex(master.export(replace_secrets=True)["summary"], "^Imported")

        master.write({"db.sls": FROZEN})
        for arguments in ({}, {"restructure": True}):
            [problem] = master.export(**arguments)["problems"]
            self.assertRegex(problem, r"^api in \S*sls.db, db of web1, db of web2: .*ends the stop")
        self.assert_stopped("db.sls has secrets", master.change, "web2", DEV)
        self.assertIn("db", master.change("web2", PROD))

        master.run("pillar", "delete", "api", "--collection", f"{master.id}.sls.db", "--yes")
        for minion in ("web1", "web2"):
            master.run("pillar", "delete", "db", "--minion", minion, "--master", master.id, "--yes")
        self.assertRegex(master.export()["summary"], "^Imported")
        self.assertEqual(master.change("web1", DEV), {"a": 1, "size": 4, "db": {}, "luks": "mine"})

    def test_a_name_that_goes_back_to_salt_leaves_no_copy(self) -> None:
        files = {"top.sls": "base: {'*': [a], 'G@stage:prod': [db]}", "a.sls": "a: 1\nb: 2"}
        master = master_of({**files, "db.sls": FROZEN + OWN_SECRET}, {"web1": PROD, "web2": PROD, "db1": DEV})
        self.moved(master)
        by_hand = {"tgt_type": "minion", "master": master.id, "minion_id": "web1", "name": "mine"}
        master.call("POST", "/pillars", {**by_hand, "value": 1})
        # No file gives this name, so it is not a copy.
        self.moved(master, keep="mine")

        self.assertRegex(master.export(keep="mine,b", replace_secrets=True)["problems"][0], "^b: .*restructure=True")
        self.assertRegex(master.export(keep="mine,d*")["problems"][0], "^db: .*restructure=True")
        self.moved(master, keep="mine,b,d*", restructure=True)
        self.assertEqual(master.change("web1", DEV), {"a": 1, "size": 4, "mine": 1})
        self.moved(master, keep="mine,b,d*")

    def test_a_kept_name_is_no_copy_on_a_host_that_no_file_gives_it(self) -> None:
        files = {"top.sls": "base: {'web*': [web], 'db*': [db]}", "web.sls": "a: 1\nluks: 2", "db.sls": "b: 1"}
        master = master_of(files, {"web1": PROD, "db1": PROD, "db2": PROD})
        [of_db] = [one for one in self.moved(master, keep="luks")["collections"] if one.endswith("-db")]
        own = {"tgt_type": "minion", "master": master.id, "minion_id": "db1"}
        shared = {"tgt_type": "collection", "collection_id": f"{master.id}.{of_db.removeprefix(master.id + '.')}"}
        for scope, secret in ((own, "mine"), (shared, "ours")):
            master.call("POST", "/pillars", {**scope, "name": "luks", "outline": {"!secret": secret}})
        for arguments in ({"restructure": True}, {}):
            self.moved(master, keep="luks", **arguments)
            self.assertEqual([master.pillar_of(one).get("luks") for one in ("db1", "db2")], ["mine", "ours"])

    def test_a_secret_that_was_sealed_after_the_export_does_not_outlast_its_stop(self) -> None:
        note = "\nnote: {text: {{ 'northwards' if opts.id == 'web1' else 'southwards' }} }"
        files = {"top.sls": "base: {'*': [a], 'G@stage:prod': [db]}", "a.sls": "a: 1", "db.sls": SECRET + note}
        master = master_of(files, {"web1": PROD, "web2": PROD, "db1": DEV})
        self.moved(master)
        master.run("pillar", "seal", "note", "--minion", "web1", "--master", master.id, "--field", "text", "--yes")
        master.write({"db.sls": "size: 4\ndb: {password: Pr81kQp0Lm3nVb7T}\nnote: {text: westwards}"})
        self.assertRegex(master.export(replace_secrets=True)["problems"][0], "^note of web1: .*ends the stop")
        master.write({"db.sls": "size: 4\ndb: {password: Pr81kQp0Lm3nVb7T}"})
        self.assertRegex(master.export(replace_secrets=True)["problems"][-1], "^note of web1: .*ends the stop")
        self.assert_stopped("db.sls has secrets", master.change, "web1", DEV)

    @soak_test
    def test_only_an_export_that_leaves_secrets_without_a_stop_is_refused(self) -> None:
        master = self.master_with_own_secrets()
        like(master, master.opts["id"], "web1")

        def preview(top: str, files: dict[str, str], **arguments: str) -> str:
            master.write({"top.sls": "base: {'*': [a], " + top + "}", "db.sls": OWN_SECRET, **files})
            return "\n".join(master.export(replace_secrets=True, apply=False, **arguments).get("problems", ()))

        # The stop stays, moves with the file, or has no grain left to watch.
        self.assertEqual(preview("'G@stage:prod': [db]", {"db.sls": SECRET}), "")
        self.assertEqual(preview("'G@stage:prod': [pg]", {"pg.sls": SECRET}), "")
        self.assertEqual(preview("'web*': [db]", {}, skip="web2"), "")
        self.assertRegex(preview("'G@stage:prod': [pg]", {"pg.sls": OWN_SECRET}, skip="web2"), "^web2: not exported")
        # A file with other names or another target is not the same file.
        self.assertRegex(preview("'G@stage:prod': [pg]", {"pg.sls": SECRET.replace("db:", "pg:")}), "web1 has left")
        self.assertRegex(preview("'G@os:Debian': [pg]", {"pg.sls": SECRET}), "web1 has left")

        # An obsolete pillar that is plain only gets a warning.
        db = "db: {password: Pr81kQp0Lm3nVb7T}\nnode: "
        master.write({"top.sls": "base: {'*': [a], 'G@stage:prod': [db]}", "db.sls": db + "n{{ opts.id[-1] }}"})
        self.moved(master, restructure=True)
        self.assertIn(("web1", "node"), master.stored())
        self.assertEqual(preview("'G@stage:prod': [db]", {"db.sls": db + "x"}), "")

    def test_frozen_secrets_are_refused_if_no_rule_can_watch_their_target(self):
        files = {"db.sls": SECRET, "port.sls": "db: {port: 1}"}
        master = master_of(files, {"web1": {**PROD, "ipv4": ["192.0.2.1"], "rack": "a"}})
        unwatched = "^db.sls has secrets.*keep=db$"
        for top, problem in {
            "base: {'S@192.0.2.0/24': [db]}": unwatched,
            "base: {'*': [port, {% if grains.rack[0] == 'a' %}db{% endif %}]}": unwatched,
            "base: {'G@rack:a': [db]}": "add rack to the option inventory_grains",
        }.items():
            with self.subTest(top):
                master.write({"top.sls": top})
                self.assertRegex("\n".join(master.export().get("problems", ())), problem)
        self.assertEqual(master.collections(), [])
        master.write({"top.sls": r"base: {'E@web\d+$': [db], 'S@192.0.2.0/24': [port]}"})
        self.assertNotIn("problems", master.export(apply=False))
        master.write({"top.sls": "base: {'S@192.0.2.0/24': [db]}"})
        self.moved(master, keep="db")

    def test_an_unproved_top_file_refuses_only_the_secrets_that_grains_can_take_away(self):
        files = {"db.sls": SECRET, "important.sls": "a: 1", "names.yaml": "[db]"}
        files["rack.jinja"] = "{% set first = grains.rack[0] %}"
        master = master_of(files, {"web1": {**PROD, "rack": "a"}})
        unproved = "{% set id = opts.id %}\n"
        in_rack = unproved + "{% from 'rack.jinja' import first with context %}\nbase:\n  '*':\n"
        for top, is_refused in {
            unproved + "# No grains here.\nbase: {'*': [important, db]}": False,
            unproved + "{% import_yaml 'names.yaml' as names %}base: {'*': {{ names }} }": False,
            in_rack + "    - db\n{% if first == 'a' %}\n    - important\n{% endif %}": False,
            in_rack + "    - important\n{% if first == 'a' %}\n    - db\n{% endif %}": True,
            "#!py\ndef run():\n    return {'base': {'*': ['db'] * (__grains__['rack'] == 'a')}}": True,
            "#!py\ndef run():\n    return {'base': {'*': ['db'] * (__salt__['config.get']('rack') == 'a')}}": True,
            "{% set call = salt %}base: {'*': [{{ 'db' if call['config.get']('rack')[0] == 'a' }}]}": True,
            "{% set call = salt %}base: {'*': [{{ 'db' if call['match.grain']('rack:a*') }}]}": True,
        }.items():
            with self.subTest(top):
                master.write({"top.sls": top})
                report = master.export(apply=False)
                problems = report.get("problems", [])
                self.assertEqual([one.partition(",")[0] for one in problems], ["db.sls has secrets"] * is_refused)
                if "config.get" in top:
                    advice = "the top file calls config.get, [^']*'s answers; .* update: which files each minion gets"
                    self.assertRegex("\n".join(report["warnings"]), advice)

    def test_watching_many_targets_leaves_room_for_the_files(self):
        roles = [f"r{number}" for number in range(22)]
        files = {f"{role}.sls": f"{FROZEN}{role}: {{password: Pr81kQp0Lm3n{role}}}" for role in roles}
        files["top.sls"] = json.dumps({"base": {f"G@roles:{role}": [role] for role in roles}})
        master = master_of(files, {"web1": {"roles": roles}})
        self.moved(master)
        self.assert_stopped("r0.sls has secrets", master.change, "web1", {"roles": roles[1:]})

    def test_a_target_without_a_rule_stops_every_new_host(self):
        files = {"top.sls": "base: {'*': [a], 'S@192.0.2.0/24': [b]}", "a.sls": "a: 1", "b.sls": "b: 1"}
        master = master_of(files, {"in1": {"ipv4": ["192.0.2.1"]}, "out1": {"ipv4": []}})
        self.moved(master)
        self.assert_stopped("b.sls", master.add, "out2", {})
        like(master, "out2", "out1")
        self.assertEqual(master.pillar_of("out2"), {"a": 1})

    def test_a_host_with_too_many_collections_is_stopped(self):
        top = {f"G@roles:r{at}": [f"r{at}"] for at in range(64)}
        files = {f"{name}.sls": f"{name}: 1" for [name] in top.values()}
        files["top.sls"] = json.dumps({"base": top})
        master = master_of(files, {"web1": {"roles": ["r0"]}})
        frozen = [f"sls.{file.removesuffix('.sls')}" for file in self.moved(master)["frozen"]]
        roles = [f"r{at}" for at in range(64)]
        with self.assertRaises(ColonnadeError) as caught:
            master.add("web2", {"roles": roles}, frozen)
        self.assertIn("rules put this minion in more than 64 collections", caught.exception.detail)
        self.assert_as_salt(master.add, "web3", {"roles": [role for role in roles if f"sls.{role}" not in frozen]})

    def test_a_host_is_stopped_until_its_grains_arrive(self):
        files = {"top.sls": "base: {'*': [a], 'G@stage:prod': [b]}", "a.sls": "open: true", "b.sls": "open: false"}
        master = master_of(files, {"web1": PROD})
        del master.opts["colonnade"]["inventory_token_file"]
        self.moved(master)
        self.assert_stopped("the files read the grain stage.*colonnade.inventory", master.pillar_of, "web2")
        self.assert_as_salt(master.add, "web2", PROD)
        self.assert_as_salt(master.add, "web3", {})
        self.assertEqual(master.pillar_of(master.opts["id"]), {"open": True})

        advice = ".*Set the option inventory_token_file, then run salt-run colonnade.inventory.*hosts=FILE"
        self.assert_stopped(advice, master.pillar_of, "ssh1")
        master.opts["colonnade"]["inventory_token_file"] = SETTINGS["token_file"]
        (hosts := master.folder / "hosts.json").write_text(json.dumps({"ssh1": PROD}))
        send_inventories(master.opts, "*", hosts)
        self.assertEqual(master.pillar_of("ssh1"), {"open": False})

    def test_the_id_of_the_master_can_be_placed_or_exported(self):
        files = {**STAGES, "top.sls": "base: {'*': [a, app, size]}", "size.sls": "size: {{ opts.id | length > 0 }}"}
        master = master_of(files, WEB)
        runner = master.opts["id"]
        self.moved(master)
        self.assert_stopped(".*--like", master.pillar_of, runner)
        printed = like(master, runner, "web1")
        self.assert_stopped("app.sls", master.pillar_of, runner)
        self.assertRegex(printed, "master's own ID.*add --collection")
        [flag] = re.findall(r"--collection \S+", printed)
        master.run("minion", "add", master.id, runner, "--like", "web1", *flag.split())
        self.assertEqual(master.pillar_of(runner), master.from_files(runner, PROD))

        master.opts["grains"] = DEV
        master.write({"top.sls": "base: {'*': [a, app, size], salt_master: [a]}"})
        self.moved(master)
        self.assertEqual(master.pillar_of(runner), master.from_files(runner, DEV))

    @soak_test
    def test_a_missing_file_stops_its_hosts(self):
        files = {
            "top.sls": "base: {'*': [a, 'hosts.{{ grains.id }}']}",
            "a.sls": "a: 1",
            "hosts/web1.sls": "b: {{ grains.os }}",
        }
        master = master_of(files, {"web1": PROD})
        self.moved(master)
        self.assert_stopped("top.sls.*--like", master.add, "web2", PROD)
        like(master, "web2", "web1")
        self.assertEqual(master.pillar_of("web2"), {"a": 1})
        master.write({"top.sls": "base: {'*': [a], web1: [hosts.web1], 'db*': [gone]}"})
        self.moved(master)
        self.assert_stopped("top.sls lists gone.sls", master.add, "db1", PROD)

    @soak_test
    def test_a_host_keeps_its_own_file_and_no_placeholder_when_its_grains_change(self):
        files = {
            "top.sls": "base: {web1: [first], '*': [a], web2: [last]}",
            "first.sls": "app: {own: 1, size: 0}",
            "a.sls": "app: {% if grains.stage == 'prod' %}{tls: 1, size: 1, log: 1}{% else %}{log: 2}{% endif %}",
            "last.sls": "app: {log: 1}",
        }
        master = master_of(files, {"web1": PROD, "web2": PROD})
        report = self.moved(master)
        self.assert_as_salt(master.change, "web2", DEV)
        self.assert_as_salt(master.change, "web1", DEV)
        self.assertNotIn("frozen", report)

    def test_an_estate_of_release_0_5_changes_only_when_it_is_restructured(self):
        files = {**VPN, **STAGES, "top.sls": "base: {'*': [a], 'web*': [app, tier], 'vpn*': [wg]}"}
        files["tier.sls"] = "tier: {{ 1 if grains.stage | lower == 'prod' else 2 }}"
        master = master_of(files, {**WEB, "vpn1": PROD})
        master.export_with_release("0.5")
        before = master.state()
        self.moved(master)
        self.assertEqual(master.state(), before)
        self.assertRegex(like(master, "vpn2", "vpn1"), "may belong to vpn1 alone.*: wg:private_key")
        self.moved(master, restructure=True)
        self.assert_stopped("wg.sls gives each minion a secret", master.pillar_of, "vpn2")
        self.assert_as_salt(master.change, "web1", DEV)
        self.assert_as_salt(master.change, "web3", PROD)

    def test_the_comparison_leaves_the_states_of_minions_alone(self):
        master = master_of({"top.sls": "base: {'*': [a]}", "a.sls": "a: 1"}, {"web1": PROD, "web2": PROD})
        self.moved(master)
        opts = {"cachedir": master.opts["cachedir"], "grains": with_names("web3", PROD)}
        pillar_of(opts, "web3", (), {**master.opts["colonnade"], "budget_ms": 10_000})
        # Outcomes are stored in order, so the comparison's would be there by the time that this one is.
        deadline = time.monotonic() + 120
        while "last_request_at" not in master.minions()[-1]:
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.2)
        self.assertEqual(
            [(one["state"], one.get("last_request_at")) for one in master.minions()[:2]], [("unknown", None)] * 2
        )

    @soak_test
    def test_a_host_that_is_placed_twice_gets_its_files_in_order(self):
        files = {
            "top.sls": "base: {'*': [a, b]}",
            "a.sls": "fw: {{ {'prod': 'open', 'dev': 'wide'}[grains.stage] }}",
            "b.sls": "{% if {'lan': 0, 'dmz': 1}[grains.net] %}fw: closed{% endif %}",
        }
        master = master_of(files, {"web1": {**PROD, "net": "dmz"}, "web3": {**PROD, "net": "lan"}})
        self.moved(master)
        self.assert_stopped("a.sls", master.add, "web2", {**QA, "net": "lan"})
        like(master, "web2", "web1")
        self.assert_stopped("b.sls", master.change, "web2", {**QA, "net": "edge"})
        like(master, "web2", "web1")
        self.assertEqual(master.pillar_of("web2")["fw"], "closed")


logging.disable(logging.CRITICAL)
unittest.main()
