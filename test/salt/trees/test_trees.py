"""Real Salt renders trees, and a real Colonnade applies the rules. ``move-trees.long.test.ts`` sends the settings."""

import json
import logging
import random
import re
import sys
import unittest

import generate
from colonnade_salt.lib.export.values import leaves
from master import Master

SETTINGS = json.load(sys.stdin)
NORTH = {"os": "Debian", "area": "north", "virtual": "physical", "cpus": 2}
SOUTH = {"os": "Debian", "area": "south", "virtual": "kvm", "cpus": 2}


def differences(given, wanted, path=()):
    """Yield the paths that differ. A mapping with another order ends in ``*``."""
    if not (isinstance(given, dict) and isinstance(wanted, dict)):
        yield from [path] * (json.dumps(given) != json.dumps(wanted))
        return
    for key in {**given, **wanted}:
        if key in given and key in wanted:
            yield from differences(given[key], wanted[key], (*path, key))
        else:
            yield (*path, key)
    if path and [key for key in given if key in wanted] != [key for key in wanted if key in given]:
        yield (*path, "*")


def warned_paths(warnings, grains):
    """Yield the paths that the warnings name for a minion with these grains."""
    for warning in warnings:
        reason, _, subjects = warning.rpartition(": ")
        if unknown := re.match(r"if the grain (\w+) of a new minion is not one of (.*), check", reason):
            if grains[unknown[1]] in unknown[2].split(", "):
                continue
        if "(" in subjects:
            subjects = ", ".join(re.findall(r"\((.*?)\)", subjects))
        yield from (subject.split(":") for subject in subjects.split(", "))


def is_warned(path, warned):
    """A warning of one key excuses no more than that key and its place among the others."""
    above = (one for one in warned if len(one) <= len(path))
    return any(all("*" in pair or pair[0] == pair[1] for pair in zip(path, one, strict=False)) for one in above)


class Trees(unittest.TestCase):
    maxDiff = None

    def moved(self, master, **arguments):
        report = master.export(**arguments)
        self.assertRegex(report["summary"], "^Imported. All", report)
        return report

    def assert_as_files(self, master, minion, grains, collections=(), but=()):
        found = differences(master.add(minion, grains, collections), master.from_files(minion, grains))
        self.assertEqual([":".join(path) for path in found], list(but))

    def test_a_new_minion_gets_what_the_files_give_or_the_export_has_named_the_key(self):
        values = unwarned = 0
        for number in range(SETTINGS["trees"]):
            dice = random.Random(f"{SETTINGS['seed']} {number}")
            minions = dict(generate.minion(dice, at) for at in range(1, 5))
            new = dict(generate.minion(dice, at, is_new=True) for at in (7, 8, 19, 20, 321, 322))
            files = generate.tree(dice, [*minions, *new])
            config = {"nodegroups": generate.NODEGROUPS, "pillar_merge_lists": number % 3 == 2}
            with self.subTest(number):
                master = Master(SETTINGS, files, minions, **config)
                warnings = self.moved(master)["warnings"]
                for minion, grains in new.items():
                    wanted, warned = master.from_files(minion, grains), list(warned_paths(warnings, grains))
                    found = differences(master.add(minion, grains), wanted)
                    wrong = [one for one in found if not is_warned(one, warned)]
                    tree = "".join(f"# {name}\n{text}" for name, text in files.items())
                    self.assertEqual(wrong, [], f"{minion} {grains}\n{minions}\n{tree}" + "\n".join(warnings))
                    paths = [path for path, _ in leaves(wanted, ())]
                    values += len(paths)
                    unwarned += sum(not is_warned(path, warned) for path in paths)
        self.assertGreater(unwarned, values / 8, "an export that warns of everything proves nothing")

    def test_a_value_follows_the_grain_or_the_name_that_its_file_reads(self):
        common = """
place: {{ grains['area'] }}
{% if grains['virtual'] == 'physical' %}
disk_checks: true
{% elif salt['match.grain']('area:north') and grains['virtual'] == 'xen' %}
tools: xen
{% endif %}
node: {name: {{ grains.id }}, url: 'https://{{ grains.host }}/${path}', workers: {{ grains.cpus }}}
login: {user: {{ grains.host }}, password: of-{{ grains.host }}}
"""
        files = {
            "top.sls": "base: {'*': [common], 'mail*': [mail], 'dns*': [dns], jump: [jump], salt_master: [own]}",
            "common.sls": common,
            "mail.sls": "firewall: {mail_in: {port: 25}}\nslot: {{ opts['id'] | length }}",
            "dns.sls": "#!py\ndef run(): return {'zone': __grains__['area'] == 'north'}",
            "jump.sls": "tunnel: {{ grains.area }}",
            "own.sls": "orchestrate: true",
        }
        master = Master(SETTINGS, files, {"mail.example": NORTH, "a1": NORTH, "b1": SOUTH})
        # With these grains, the master's own id does not render. That stops nothing.
        master.opts["grains"] = {"os": "Debian"}
        self.assertRegex(master.export(keep="*")["problems"][0], "^the files give no minion a pillar")
        master.write({"top.sls": "base: {'G@cpus:2': [own]}"})
        self.assertIn("add cpus to the option inventory_grains", master.export()["problems"][0])
        master.write(files)
        (master.folder / "hosts").write_text(json.dumps({"jump": {**SOUTH, "host": "jump"}}))
        master.opts["grains"] = {**SOUTH, "host": "salt_master"}
        warnings = self.moved(master, hosts=master.folder / "hosts")["warnings"]
        own = "so a new minion needs its own value for"
        for warning in (
            f"common reads the id, {own}: login:password",
            f"common reads the id and the grain cpus (inventory_grains lacks cpus), {own}: node:workers",
            f"mail reads the id, {own}: slot",
        ):
            self.assertIn(warning, warnings)
        gaps = ["login:password", "node:workers"]
        self.assert_as_files(master, "dns2.example", {**SOUTH, "virtual": "physical"}, but=gaps)
        self.assert_as_files(master, "mail3.example", {**NORTH, "virtual": "xen"}, but=[*gaps, "slot"])
        stored = master.stored()
        node = {"name": {"!ref": "colonnade:minion"}, "url": {"!text": "https://${colonnade:host}/$${path}"}}
        self.assertEqual(stored["sls.01-common", "node"]["outline"], {**node, "workers": None})
        self.assertLessEqual({("jump", "tunnel"), ("salt_master", "orchestrate")}, stored.keys())

    def test_a_secret_stays_secret_and_with_its_host(self):
        files = {
            "top.sls": "base: {'*': [app], 'db*': [area, serial, copied, part, disk]}",
            "area.sls": "vpn: {{ {'north': 'of-north', 'south': 'of-south'}[grains.area] }}",
            "serial.sls": "luks: {{ {'s-db': 'of-db1', 's-new': 'of-db2'}[grains.serial] }}",
            "copied.sls": "tag: {{ grains.copy().serial }}\nlabel: {{ dict(grains).serial }}",
            "part.sls": "site: {{ grains.serial[0] }}\nsmall: {{ grains.cpus < 64 }}",
            "disk.sls": "disk: {{ {'s-db': 'ssd', 's-web': 'ssd'}[grains.serial] }}",
            "app.sls": "app: {password: long-enough-one, run: -plong-enough-one {{ grains.id | upper }}, pin: PIN}",
        }
        by_id = {"app.sls": files["app.sls"].replace("PIN", "x{{ grains.id | length }}")}
        minions = {"db1": {**NORTH, "serial": "s-db"}, "web1": {**NORTH, "serial": "s-web"}}
        master = Master(SETTINGS, {**files, **by_id}, minions)
        warnings = self.moved(master)["warnings"]
        self.assertEqual(master.add("db2", {**SOUTH, "serial": "s-new"}).keys(), {"app", "disk"})
        self.assertEqual(master.add("db3", NORTH)["vpn"], "of-north")
        for warning in (
            "if the grain area of a new minion is not one of north, check: vpn",
            "serial reads the grain serial (inventory_grains lacks serial), so a new minion needs its own value for: "
            "luks",
            "disk fails for a made-up value of the grain serial, so for a new minion check: disk",
        ):
            self.assertIn(warning, warnings)
        own = master.stored()["db1", "app"]
        self.assertEqual(list(own["outline"]["run"]), ["!sealed"])

        outline = {**own["outline"], "pin": {"!secret": "x3"}}
        master.call("PUT", f"/pillars/{own['pid']}/outline", {"outline": outline}, headers={"If-Match": "*"})
        by_hand = {"tgt_type": "minion", "master": master.id, "minion_id": "web1", "name": "luks", "value": "mine"}
        master.call("POST", "/pillars", by_hand)
        master.write({"app.sls": files["app.sls"].replace("PIN", "x3")})
        self.assertIn("luks is only in Colonnade", str(master.export(replace_secrets=True, restructure=True)))
        stored = master.stored()
        self.assertEqual(list(stored["sls.01-app", "app"]["outline"]["pin"]), ["!sealed"])
        self.assertEqual(stored["web1", "luks"]["value"], "mine")

    def test_roles_that_the_top_file_lists_for_each_host_are_collections(self):
        top = """
{% import_yaml 'hosts/' ~ grains.id ~ '.sls' as host %}
base:
  '*': [common]
  '{{ grains.id }}':
    - hosts.{{ grains.id }}
{% for role in host.roles %}
    - role.{{ role }}
{% endfor %}
"""
        roles = {"web1": ["web"], "web2": ["web"], "mail": ["mail", "web"]}
        files = {
            "top.sls": top,
            "common.sls": "ssh:\n{% if grains.id == 'mail' %}\n  relay: true\n{% endif %}\n  port: 22",
            "role/web.sls": "nginx: {name: {{ grains.id }}}",
            "role/mail.sls": "include: [common]\npostfix: {port: 25}",
            **{f"hosts/{host}.sls": f"roles: {some}" for host, some in roles.items()},
        }
        master = Master(SETTINGS, files, dict.fromkeys(roles, NORTH))
        warnings = self.moved(master)["warnings"]
        advice = "the top file lists a file for each minion, so you must add new minions to"
        self.assertIn(f"{advice}: sls.role.mail (postfix), sls.role.web (nginx)", warnings)
        self.assertIn("the top file fails for a made-up id, so check that new minions may join", str(warnings))
        stored = master.stored()
        shared = [("sls.01-common", "ssh"), ("sls.role.mail", "postfix"), ("sls.role.web", "nginx")]
        rest = [("order.ssh.mail-a50f9b", "ssh"), ("same.roles.web1-f90539", "roles"), ("00-merge", "colonnade_merge")]
        self.assertEqual(stored.keys(), {*shared, *rest, ("mail", "roles"), ("mail", "ssh")})
        self.assertEqual(stored["mail", "ssh"]["value"], {"relay": True})
        master.write({"hosts/web3.sls": "roles: [web]"})
        self.assert_as_files(master, "web3", NORTH, ["sls.role.web"], but=["roles"])

        master.call("POST", "/collections", {"id": f"{master.id}.mine", "name": "Mine"})
        named = {"collections": [f"{master.id}.{one}" for one in ("sls.role.mail", "sls.role.web", "mine")]}
        master.call("PUT", f"/masters/{master.id}/minions/mail", named, headers={"If-Match": "*"})
        master.write({"hosts/mail.sls": "roles: [mail]"})
        self.moved(master)
        del named["collections"][1]
        self.assertEqual(master.call("GET", f"/masters/{master.id}/minions/mail")["collections"], named["collections"])

        by_hand = {"tgt_type": "collection", "collection_id": f"{master.id}.sls.01-common", "name": "dsn", "value": 1}
        master.call("POST", "/pillars", by_hand)
        master.write({"top.sls": top.replace("[common]", "[first, common]"), "first.sls": "first: 1"})
        self.assertIn("dsn is only in Colonnade", str(master.export()))
        self.assertEqual(master.add("web4", NORTH).keys(), {"first", "ssh", "dsn"})
        master.write({"top.sls": top.replace("[common]", "[first]")})
        self.assertRegex(master.export()["problems"][0], "^minions would lose dsn in .*sls.01-common")

    def test_an_estate_of_the_last_release_keeps_its_structure_unless_one_asks(self):
        files = {
            "top.sls": "base: {'*': [common, users], 'db*': [db]}",
            "common.sls": "place: {{ grains.area }}\ndisks: {{ grains.virtual == 'physical' }}\nme: {{ grains.id }}",
            "users.sls": "users: {ann: {uid: 1, password: of-ann}}\nlicence: {seats: 3}",
            "db.sls": "db: {slot: {{ grains.id | upper }}, password: {{ grains.id | upper }}}",
        }
        master = Master(SETTINGS, files, {"web1": NORTH, "web2": NORTH, "db1": SOUTH, "db2": SOUTH})
        master.export_with_release(secrets="licence")

        def whole_secrets():
            return {place for place, one in master.stored().items() if one["is_secret"] and "outline" not in one}

        places, secrets = master.stored().keys(), whole_secrets()
        self.assertLessEqual({("01-all", "users"), ("01-all", "licence"), ("db1", "db")}, secrets)
        master.write({"users.sls": files["users.sls"].replace("uid: 1", "uid: 2") + "\nmotd: new"})
        self.assertIn("allow replace_secrets", str(master.export()["problems"]))
        report = self.moved(master, replace_secrets=True)
        self.assertEqual((master.stored().keys() - {("01-all", "motd")}, whole_secrets()), (places, secrets))
        self.assertRegex(report["warnings"][0], "restructure=True.*wrong value for: db, disks, me, place$")

        report = self.moved(master, replace_secrets=True, restructure=True, secrets="licence")
        self.assertIn("unless secrets= names them: db, users", str(report["warnings"]))
        stored = master.stored()
        self.assertEqual(whole_secrets(), {("sls.02-users", "licence")})
        self.assertEqual([place for place in stored if place[0].startswith(("01", "02", "web"))], [])
        self.assertEqual(stored["db1", "db"]["outline"]["slot"], "DB1")
        self.assertEqual(list(stored["db1", "db"]["outline"]["password"]), ["!sealed"])
        self.assert_as_files(master, "web3", {**NORTH, "virtual": "kvm"})


logging.disable(logging.CRITICAL)
unittest.main()
