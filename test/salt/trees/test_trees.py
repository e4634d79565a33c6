"""Real Salt renders trees, and a real Colonnade applies the rules. ``move-trees.long.test.ts`` sends the settings."""

import contextlib
import getpass
import json
import logging
import pathlib
import subprocess
import sys
import time
import unittest
from unittest import mock

import colonnade_salt
import psutil
import salt.output
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.export import move
from colonnade_salt.lib.fleet import send_inventories
from master import Master

SETTINGS = json.load(sys.stdin)
soak_test = unittest.skipUnless(SETTINGS["is_soak_test"], "only in the soak run")
NORTH = {"os": "Debian", "area": "north", "virtual": "physical", "cpus": 2}
SOUTH = {"os": "Debian", "area": "south", "virtual": "kvm", "cpus": 2}
# A file's text, and how its line in the preview ends. Each of them would mislead an export that only tries minions out.
UNPROVED = {
    "product": ("a1: {{ grains.mem_total / 1024 > 16 }}", "1: computes with the grain mem_total"),
    "fraction": ("a2: 1\na3: {{ grains.osrelease | float >= 12.5 }}", "2: computes with the grain osrelease"),
    "options": ("a4: {{ opts.id == 'dmz1' }}", "1: uses opts"),
    "prefix": ("a5: {{ grains.area[:3] == 'us-' }}", "1: computes with the grain area"),
    "unsent": ("a6: {{ grains.host == 'dmz1' }}", "1: needs host in inventory_grains"),
    "call": ("a7: {{ salt['random.hash']('a') }}", "1: calls random.hash"),
    "python": ("#!py\ndef run(): return {'a8': 1}", "1: uses the renderer py"),
    "twice": ("{% set a = 'a' %}{% set a = grains.area %}a9: {{ a }}", "1: computes with the grain area"),
    "macro": ("{% macro m() %}{{ grains.id }}{% endmacro %}b1: {{ m() | length }}", "1: builds other text from the id"),
    "key": ("b2: {{ '{' }}{{ grains.id }}: 1}", "1: prints the id in a key"),
    "version": ("b3: {{ grains.osrelease }}", "1: prints a grain where YAML converts it"),
    "importing": (
        "b4: 1\n{% if grains.area == 'west' %}{% import_yaml 'map.yaml' as map %}{% endif %}",
        "2: uses the filter random in map.yaml:1",
    ),
    "loading": (
        "{% import 'area.jinja' as m %}{% set m = m.area | load_text %}b6: {{ m[0] }}",
        "1: exports a grain from a module in area.jinja:1",
    ),
    "including": ("include: [subnet]", "1: includes the unproved subnet"),
}
# Each of these is the value of one file's pillar.
IDIOMS = {
    "table": "{{ salt['grains.filter_by']({'Deb*': 'apt', 'Rocky': 'dnf', 'default': 'pkg'}, grain='os') }}",
    "mapped": "{% from 'map.jinja' import app with context %}{{ app | json }}",
    "loaded": "{% import_yaml 'areas.yaml' as areas %}{{ areas.get(grains.area | lower, 0) }}",
    "truth": "{% if grains.get('canary') %}new{% else %}old{% endif %}",
    "filled": "{% if grains.get('cards') %}some{% else %}none{% endif %}",
    "presence": "{% if 'rack' in grains %}{{ grains.rack }}{% else %}nowhere{% endif %}",
    "lower": "[{{ grains.area | lower == 'south' }}, {{ grains.area == 'South' }}]",
    "short": "{% set host = grains.id.split('.')[0] %}[{{ host }}, {{ grains.id }}, {{ host == 'db1' }}]",
    "loop": "[{% for role in ['db', 'web'] if role in grains.get('roles', []) %}{{ role }}, {% endfor %}]",
    "search": "{{ grains.domain }}",
}


def differences(given, wanted, path=()):
    """Yield the paths that differ. A path ends in ``*`` if a mapping's keys are in a different order."""
    if not (isinstance(given, dict) and isinstance(wanted, dict)):
        yield from [path] * (json.dumps(given) != json.dumps(wanted))
        return
    for key in {**given, **wanted}:
        if key in given and key in wanted:
            yield from differences(given[key], wanted[key], (*path, key))
        elif isinstance(only := {**given, **wanted}[key], dict) and only:
            yield from differences(only, {}, (*path, key))
        else:
            yield (*path, key)
    if path and [key for key in given if key in wanted] != [key for key in wanted if key in given]:
        yield (*path, "*")


def unproved_of(report):
    return {one["file"]: f"{one['line']}: {one['reason']}" for one in report["not_proved"]}


class Trees(unittest.TestCase):
    maxDiff = None

    def moved(self, master, **arguments):
        report = master.export(**arguments)
        self.assertRegex(report["summary"], "^Imported. (All|The minion)", report)
        return report

    def assert_as_files(self, master, minion, grains, collections=(), but=()):
        found = differences(master.add(minion, grains, collections), master.from_files(minion, grains))
        self.assertCountEqual([":".join(path) for path in found], but)

    def assert_guarantee(self, master, report, minion, grains):
        wanted = master.from_files(minion, grains, emptied=report.get("frozen", ()))
        self.assertEqual(*(json.dumps(one, sort_keys=True) for one in (master.add(minion, grains), wanted)))

    def test_each_file_that_is_not_understood_is_listed_in_a_short_preview_and_gets_no_rule(self):
        files = {f"{name}.sls": text for name, (text, _) in UNPROVED.items()}
        files.update({f"plain{number}.sls": f"plain{number}: 1" for number in range(25)})
        top = {"base": {"*": [name.removesuffix(".sls") for name in files], "S@192.0.2.0/24": ["subnet"]}}
        files.update({"top.sls": json.dumps(top), "subnet.sls": "b5: 1", "map.yaml": "{{ [1, 2] | random }}"})
        files["area.jinja"] = "{% set area = grains.area %}"
        grains = {**NORTH, "mem_total": 4000, "osrelease": "12", "ipv4": []}
        master = Master(SETTINGS, files, {"web1": grains}, sent=["area", "mem_total"])
        with mock.patch.object(sys.stdout, "isatty", return_value=True):
            report = self.moved(master, partial=True)
        lines = [f"{name}.sls:{why}" for name, (_, why) in UNPROVED.items()]
        self.assertEqual(report["not_proved"], [*lines, "subnet.sls:1: no rule fits its target"])
        self.assertLess(len(salt.output.out_format(report, "nested", {**master.opts, "color": False}).split()), 300)
        self.assertIn(f"colonnade minion add {master.id} NEW --like EXISTING", report["new_hosts"])
        self.assert_guarantee(master, master.export(apply=False), "dmz1", grains)
        self.assertEqual(master.call("GET", f"/collections/{master.id}.sls.options")["name"], "options (not proved)")

    def test_a_host_that_joins_an_unproved_file_gets_no_null_where_its_members_differ(self):
        role = "app: {port: {{ 80 if grains.id[0] == 'w' else 5432 }}, log: info, owner: null}"
        files = {"top.sls": "base: {'*': [role]}", "role.sls": role}
        master = Master(SETTINGS, files, {"web1": NORTH, "db1": NORTH})
        self.moved(master)
        self.assertEqual(master.add("web2", NORTH, ["sls.role"]), {"app": {"log": "info", "owner": None}})
        master.write({"top.sls": "base: {'*': [role], 101: [role]}"})
        self.assertEqual(unproved_of(master.export()), {"top.sls": "1: has a target that YAML doesn't read as text"})

    @soak_test
    def test_a_host_like_another_gets_no_null_from_shared_values_or_an_earlier_export(self):
        role = "{% if grains.id | length == 4 %}app: {slot: {{ grains.id | upper }}, log: info, owner: null}{% endif %}"
        files = {"top.sls": "base: {'*': [role], 'I@a:b or web*': [old]}", "role.sls": role}
        files["old.sls"] = "old: {slot: {{ grains.id | upper }}, port: 1}"
        for release in (None, "0.4"):
            master = Master(SETTINGS, files, {"web1": NORTH, "web2": NORTH, "db1": NORTH})
            if release:
                master.export_with_release(release)
            self.moved(master)
            like = [one.removeprefix(f"{master.id}.") for one in master.memberships("web1")]
            wanted = {"app": {"log": "info", "owner": None}, "old": {"port": 1}}
            with self.subTest(release):
                self.assertEqual(master.add("web3", NORTH, like), wanted)

    @soak_test
    def test_a_file_is_listed_if_an_include_fails_or_a_lookup_finds_a_method(self):
        files = {
            "top.sls": "base: {'*': [outer, tested, printed, nested]}",
            "outer.sls": "tls: true\ninclude: [inner]",
            "inner.sls": "gateway: {{ {'north': {'ip': 1} }[grains.area].ip }}",
            "tested.sls": "at: {{ grains.area }}\nopen: {{ not {'north': 1}[grains.area] | default(0) }}",
            "printed.sls": "vpn: {{ {'north': 1}[grains.area] }}",
            "nested.sls": "dns: {{ {'north': {'ip': 1} }[grains.area].ip }}\nos: {{ {'Debian': 1}[grains.os] }}",
        }
        master = Master(SETTINGS, files, {"web1": NORTH})
        report, pop = self.moved(master, partial=True), {**NORTH, "area": "pop"}
        from_salt = master.from_files("web2", pop)
        self.assertEqual((from_salt["tls"], from_salt["open"]), (True, False))
        self.assertIn("built-in method", from_salt["vpn"])
        reasons = {
            "outer.sls": "2: fails for some minions in inner.sls:1",
            "tested.sls": "1: may find a dict method with the grain area: use .get()",
        }
        self.assertEqual((master.add("web2", pop), unproved_of(report)), ({}, reasons))
        self.assertRegex(report["warnings"][0], "dict method.*gets nothing from: printed.sls$")
        master.write({"top.sls": "include: [more]\nbase: {'*': [nested]}"})
        master.write({"more.sls": "base: {'*': [{{ {'north': ['printed']}[grains.area][0] }}]}"})
        self.assertEqual(unproved_of(master.export(apply=False)), {"top.sls": "1: is not valid for some minions"})

    def test_everyday_jinja_is_proved(self):
        files = {f"{name}.sls": f"{name}: {text}" for name, text in IDIOMS.items()}
        files["top.sls"] = json.dumps({"base": {"*": list(IDIOMS)}})
        table = "{'all': {'port': 80}, 'Debian': {'user': 'www'}, 'RedHat': {'user': 'apache'} }"
        files["map.jinja"] = f"{{% set app = salt['grains.filter_by']({table}, base='all', merge={{'tls': 1}}) %}}"
        files["areas.yaml"] = "{north: 1, south: 2}"
        usual = {**NORTH, "os_family": "Debian", "domain": "lan", "cards": [1]}
        master = Master(SETTINGS, files, {"web1": {**usual, "rack": "r1"}}, sent=["area", "canary", "cards", "rack"])
        self.assertEqual(unproved_of(report := self.moved(master)), {})
        for minion, grains in {
            "db1.lan": {"os": "Rocky", "os_family": "RedHat", "area": "SOUTH", "canary": True, "roles": ["web", "db"]},
            "db1": {"os": "Debian-edu", "area": "South", "canary": 0, "rack": None, "domain": ""},
            "db12.a.b": {"os": "debian", "os_family": "Suse", "area": "west", "canary": "yes", "rack": "r2"},
            "gpu1": {"cards": [0, 1]},
            "gpu2": {"cards": []},
        }.items():
            self.assert_guarantee(master, report, minion, {**usual, **grains})

    def test_a_top_file_that_names_a_file_after_each_host_is_proved(self):
        top = """
base:
  '*': [common]
  '{{ grains.id }}':
    - ignore_missing: true
    - areas.{{ grains.area | lower }}
    - hosts.{{ grains.id }}
"""
        files = {"top.sls": top, "common.sls": "ssh: {port: 22}", "areas/south.sls": "ntp: south"}
        files.update({f"hosts/web{number}.sls": f"ssh: {{port: {number}}}" for number in (1, 3)})
        master = Master(SETTINGS, files, {"web1": NORTH, "web2": NORTH})
        self.assertEqual(unproved_of(self.moved(master)), {})
        self.assertEqual(master.stored()["web1", "ssh"]["value"], {"port": 1})
        self.assertEqual(master.add("web3", {**NORTH, "area": "South"}), {"ssh": {"port": 3}, "ntp": "south"})
        self.assertEqual(master.add("web4", NORTH), {"ssh": {"port": 22}})
        master.write({"top.sls": top.replace("hosts.{{ grains.id", "hosts.{{ grains.id.split('.')[0]")})
        self.assertEqual(unproved_of(master.export(apply=False)), {})
        master.write({"top.sls": "base: {'*': [common], '{{ grains.area }}*': [areas.south]}"})
        reason = "1: prints a grain or the id outside the name of an SLS"
        self.assertEqual(unproved_of(master.export(apply=False)), {"top.sls": reason})

    @soak_test
    def test_a_grain_that_no_host_has_yet_may_arrive_with_any_type(self):
        files = {
            "top.sls": "base: {'*': [a, {% if grains.get('gpus') %}b{% else %}c{% endif %}]}",
            "a.sls": "truth: {{ 1 if grains.get('gpus') else 2 }}\npresence: {{ 'gpus' in grains }}",
            "b.sls": "b: 1",
            "c.sls": "c: {{ 1 if grains.get('gpus', true) else 2 }}",
        }
        master = Master(SETTINGS, files, {"web1": NORTH}, sent=["gpus"])
        self.assertEqual(unproved_of(self.moved(master)), {})
        for value in ([], [0], [None], ["", 1], {}, {"a": 0}, None, 0, 0.0, "", "0", True):
            with self.subTest(value=value):
                grains = {**NORTH, "gpus": value}
                self.assertEqual(master.change("web1", grains), master.from_files("web1", grains))

    @soak_test
    def test_optional_files_are_proved_beside_a_required_one(self):
        top = """
base:
  '*': ['os.{{ grains.os | lower }}']
  '{{ grains.id }}':
    - ignore_missing: true
    - versions.{{ grains.osmajorrelease }}
    - hosts.{{ grains.id }}
"""
        names = ("os/debian", "os/rocky", "os/suse", "os/ubuntu", "versions/12", "hosts/web1", "hosts/web3")
        files = {f"{name}.sls": f"{name.partition('/')[0]}: {name}" for name in names}
        debian = {"os": "Debian", "osmajorrelease": 12}
        master = Master(SETTINGS, {**files, "top.sls": top}, {"web1": debian, "web2": debian})
        self.assertEqual(unproved_of(report := self.moved(master)), {})
        self.assert_guarantee(master, report, "web3", {"os": "Ubuntu", "osmajorrelease": 24})
        self.assert_guarantee(master, report, "web4", debian)
        with self.assertRaises(ColonnadeError) as caught:
            master.change("web3", {**debian, "os": "Arch"})
        self.assertIn("top.sls fails in Salt", caught.exception.detail)

    @soak_test
    def test_the_file_of_a_future_host_may_override_an_optional_one(self):
        files = {f"{name}.sls": f"ntp: {name}" for name in ("common", "os/debian", "os/rocky", "hosts/web3")}
        optional = "'os.{{ grains.os | lower }}', 'hosts.{{ grains.id }}'"
        files["top.sls"] = f"base: {{'*': [{{ignore_missing: true}}, common, {optional}]}}"
        master = Master(SETTINGS, files, {"web1": {"os": "Debian"}})
        self.assertEqual(unproved_of(report := self.moved(master)), {})
        self.assert_guarantee(master, report, "web3", {"os": "Debian"})
        self.assert_guarantee(master, report, "web4", {"os": "Rocky"})

    @soak_test
    def test_the_files_of_hosts_keep_their_place_when_grains_change(self):
        files = {
            "top.sls": "base: {'*': [ntp, 'hosts.{{ grains.id }}'], 'G@area:south': [south]}",
            "ntp.sls": "ntp: {{ grains.area }}",
            "hosts/web1.sls": "ntp: north",
            "hosts/web2.sls": "proxy: own",
            "south.sls": "proxy: south",
        }
        master = Master(SETTINGS, files, {"web1": NORTH, "web2": NORTH})
        self.assertEqual(unproved_of(self.moved(master)), {})
        for minion in ("web1", "web2"):
            self.assertEqual(master.change(minion, SOUTH), master.from_files(minion, SOUTH))
        with self.assertRaises(ColonnadeError) as caught:
            master.add("web3", NORTH)
        self.assertIn("top.sls fails in Salt", caught.exception.detail)

    @soak_test
    def test_a_file_may_include_another_again_if_it_replaces_what_was_changed_since(self):
        files = {"top.sls": "base: {'*': [limits], 'web*': [web], '*1': [first, second]}", "limits.sls": "limit: 1"}
        files.update({"web.sls": "limit: 2", "first.sls": "include: [limits]\nlimit: 3"})
        master = Master(SETTINGS, {**files, "second.sls": "include: [limits]"}, {"db1": NORTH})
        self.assertEqual(unproved_of(self.moved(master)), {"second.sls": "1: includes limits a second time"})

    @soak_test
    def test_no_new_minion_matches_more_collections_than_it_can_have(self):
        top = {f"G@roles:r{at}": [f"r{at}"] for at in range(64)}
        top.update({"web*": ["web"], "db*": ["db"], "mail*": ["mail"]})
        files = {f"{name}.sls": f"{name}: 1" for [name] in top.values()}
        files["top.sls"] = json.dumps({"base": top})
        master = Master(SETTINGS, files, {"web1": {**NORTH, "roles": ["r63"]}})
        report = self.moved(master, partial=True)
        self.assert_guarantee(master, report, "db1", {**NORTH, "roles": [f"r{at}" for at in range(64)]})
        why = "1: may put a minion into more than 64 collections"
        self.assertEqual(unproved_of(report), {f"r{at}.sls": why for at in (60, 61, 62)})

    @soak_test
    def test_a_scalar_in_a_later_tree_does_not_remove_the_mapping_of_an_earlier_one(self):
        files = {
            "local/top.sls": "base: {'*': [first]}",
            "local/first.sls": "app: {a: 1}\ndb: {a: 1}",
            "one/top.sls": "base: {'web*': [scalar], '*-eu': [mapping], 'db*': [none]}",
            "one/scalar.sls": "app: false",
            "one/mapping.sls": "app: {b: 2}",
            "one/none.sls": "db: null",
            "two/top.sls": "base: {'db*': [last]}",
            "two/last.sls": "db: {b: 2}",
        }
        sources = {"roots": {"base": "local"}, "repositories": {"one": "base", "two": "base"}}
        master = Master(SETTINGS, files, {"web1": NORTH, "db1": NORTH}, **sources)
        report = self.moved(master)
        self.assertEqual(master.pillar_of("db1"), master.from_files("db1", NORTH))
        self.assertEqual(master.from_files("web2-eu", NORTH)["app"], {"a": 1, "b": 2})
        self.assertEqual(unproved_of(report).get("mapping.sls"), "1: may merge with first despite git2.scalar")
        self.assertRegex(report["warnings"][0], "added later don't merge with: db$")

    @soak_test
    def test_no_file_is_proved_if_the_saltenv_selects_the_tree(self):
        files = {f"{env}/top.sls": f"{env}: {{'web*': [app]}}" for env in ("base", "dev")}
        files.update({"base/app.sls": "release: stable", "dev/app.sls": "release: testing"})
        master = Master(SETTINGS, files, {"web1": NORTH, "worker1": NORTH}, roots={"__env__": "__env__"})
        minions = move.find_minions(master.opts, [], cached=True)
        minions["worker1"]["saltenv"] = "dev"
        self.assertEqual(master.from_files("web2", NORTH, saltenv="dev"), {"release": "testing"})
        with mock.patch.object(move, "find_minions", return_value=minions):
            report = self.moved(master, partial=True, pillarenv="*")
        reasons = {"top.sls": "1: the minions have different saltenvs, which no rule can test"}
        self.assertEqual((master.add("web2", NORTH), unproved_of(report)), ({}, reasons))

    @soak_test
    def test_a_mapping_added_to_a_minion_merges_like_a_last_file(self):
        files = {
            "top.sls": "base: {'*': [app, vault], web2: [host], web1: [added]}",
            "app.sls": "app: {tls: {port: 443, password: Xk29fjq0Pw8sLm3Z}, hosts: [a, b], log: {to: file}}\nsize: 1",
            "vault.sls": "vault: {url: one, auth: {role: web}}",
            "host.sls": "app: {log: syslog}",
            "added.sls": "",
        }
        added = {"app": {"tls": {"port": 8443}, "hosts": ["b", "c"], "log": None, "new": {"a": 1}}, "size": {"b": 2}}
        added["vault"] = {"auth": {"ttl": 5}}
        for config in ({}, {"pillar_merge_lists": True}, {"pillar_source_merging_strategy": "overwrite"}):
            master = Master(SETTINGS, files, {"web1": NORTH, "web2": NORTH}, **config)
            self.moved(master, secrets="vault")
            for name, value in added.items():
                own = {"tgt_type": "minion", "master": master.id, "minion_id": "web1"}
                master.call("POST", "/pillars", {**own, "name": name, "value": value})
            master.write({"added.sls": json.dumps(added)})
            self.assertEqual(list(differences(master.pillar_of("web1"), master.from_files("web1", NORTH))), [], config)

    def test_tests_of_the_id_and_grain_targets_become_exact_rules(self):
        top = """
base:
  '*':
    - backup
{% if not grains.id.startswith('dmz') %}
    - ldap
{% endif %}
  'G@area:BER': [berlin]
  'not G@area:BER': [elsewhere]
  'G@id:*-DEV': [dev]
  'N@either and db*': [grouped]
"""
        backup = """
backup:
  at: {{ 'noon' if salt['match.glob']('db[12]*') else 'dusk' if grains.id.endswith('.lab[') else 'night' }}
{% if 'dmz' not in grains.id %}
  password: Xk29fjq0Pw8sLm3Z
{% endif %}
"""
        files = {name + ".sls": f"{name}: 1" for name in ("berlin", "elsewhere", "dev", "grouped")}
        files.update({"top.sls": top, "backup.sls": backup, "ldap.sls": "ldap: {bind_password: Yq81mmZ0Lk2jd8Aa}"})
        master = Master(SETTINGS, files, {"web1": NORTH, "web2": NORTH}, nodegroups={"either": "web* or *1"})
        self.assertEqual(self.moved(master)["not_proved"], [])
        self.assertEqual(master.add("dmz1", {**NORTH, "area": "Ber"}), {"backup": {"at": "night"}, "berlin": 1})
        for minion in ("DMZ1", "db2-dmz-dev", "web3.labx"):
            self.assert_as_files(master, minion, SOUTH)

        self.assertEqual(master.stored()["00-merge", "colonnade_merge"]["value"], {"*": {"default": "deep"}})
        shared = {"tgt_type": "collection", "collection_id": f"{master.id}.sls.04-elsewhere", "value": {"gzip": True}}
        own = {"tgt_type": "minion", "master": master.id, "minion_id": "web1", "value": {"port": 81}}
        for pillar in (shared, own):
            master.call("POST", "/pillars", {**pillar, "name": "nginx"})
        self.assertEqual(master.pillar_of("web1")["nginx"], {"gzip": True, "port": 81})

    def test_files_that_salt_may_combine_differently_are_listed(self):
        files = {
            "top.sls": "base: {'*': [common, anchor, secret], 'web*': [a, b, again, extending, late], 'db*': [b, a], "
            "'mail*': [c], 'm*': [d], 'mx*': [c]}",
            "common.sls": "motd: hello",
            "a.sls": "winner: a\nmotd: bye",
            "b.sls": "winner: b",
            "c.sls": "three: {b: 1}",
            "d.sls": "three: &shared {a: 1}\nfour: *shared",
            "again.sls": "include: [common]",
            "anchor.sls": "one: &shared {a: 1}\ntwo: *shared",
            "extending.sls": "one: {a: 2}",
            "secret.sls": "db: {password: Xk29fjq0Pw8sLm3Z}",
            "late.sls": "{% if opts.id == 'web7' %}include: [override]{% endif %}",
            "override.sls": "db: {password: null}",
        }
        master = Master(SETTINGS, files, {"web1": NORTH})
        report = self.moved(master, partial=True)
        reasons = {
            "secret.sls": "1: has secrets that the unproved late may override",
            "b.sls": "1: may be merged before or after a",
            "again.sls": "1: includes common a second time",
            "extending.sls": "1: extends a YAML anchor of anchor",
            "late.sls": "1: uses opts",
            "d.sls": "1: has a YAML anchor that c may extend",
        }
        self.assertEqual(unproved_of(report), reasons)
        for minion in ("web7", "mx1"):
            self.assert_guarantee(master, report, minion, NORTH)
        with (master.folder / "master").open("r+") as file:
            config = {**json.load(file), "pillar_source_merging_strategy": "aggregate"}
            file.seek(0)
            json.dump(config, file)
        master.opts["pillar_source_merging_strategy"] = "aggregate"
        report = master.export(apply=False)
        self.assertEqual(unproved_of(report), {"top.sls": "1: the master merges with the strategy aggregate"})

    def test_a_value_follows_the_grain_or_the_name_that_its_file_reads(self):
        common = """
{% from 'map.jinja' import virtual, gateways %}
place: {{ grains['area'] }}
{% if virtual == 'physical' %}
disk_checks: true
{% elif salt['grains.get']('area') in ['north', 'west'] and virtual == 'xen' %}
tools: xen
{% endif %}
gateway: {{ gateways.get(grains.area, 'none') }}
node: {name: {{ grains.id }}, url: 'https://{{ grains.host }}/${path}'}
"""
        files = {
            "top.sls": "base: {'*': [common], 'mail*': [mail], jump: [jump], salt_master: [own], "
            "'web* and G@area:west': [west]}",
            "map.jinja": "{% set virtual = grains.virtual %}{% set gateways = {'north': 1, 'west': 2} %}",
            "west.sls": "alias: {{ grains.host }}.{{ grains.area }}.{{ grains.virtual }}",
            "common.sls": common,
            "mail.sls": "include: [common]\nfirewall: {mail_in: {port: 25}}",
            "jump.sls": "tunnel: {{ opts.id }}",
            "own.sls": "orchestrate: true",
        }
        master = Master(SETTINGS, files, {"mail.example": NORTH, "a1": NORTH, "b1": SOUTH}, sent=["area", "host"])
        # With these grains, the pillar for the master's own ID fails to render, which must not stop the export.
        master.opts["grains"] = {"os": "Debian"}
        self.assertRegex(master.export(keep="*")["problems"][0], "^the files give no minion a pillar")
        master.write({"top.sls": "base: {'G@cpus:2': [own]}"})
        self.assertIn("add cpus to the option inventory_grains", master.export()["problems"][0])
        master.write(files)
        (master.folder / "hosts").write_text(json.dumps({"jump": {**SOUTH, "host": "jump"}}))
        master.opts["grains"] = {**SOUTH, "host": "salt_master"}
        self.assertEqual(self.moved(master, hosts=master.folder / "hosts")["not_proved"], [])
        self.assert_as_files(master, "dns2.example", {**SOUTH, "virtual": "physical"})
        self.assert_as_files(master, "mail3.example", {**NORTH, "virtual": "xen"})
        self.assert_as_files(master, "web4.example", {**NORTH, "area": "west", "virtual": "xen"})
        stored = master.stored()
        node = {"name": {"!ref": "colonnade:minion"}, "url": {"!text": "https://${colonnade:grains:host}/$${path}"}}
        self.assertEqual(stored["sls.01-common", "node"]["outline"], node)
        self.assertNotIn(("sls.02-mail", "node"), stored)
        self.assertLessEqual({("jump", "tunnel"), ("salt_master", "orchestrate")}, stored.keys())

    def test_a_secret_stays_secret_and_with_its_host(self):
        files = {
            "top.sls": "base: {'*': [app], 'db*': [area, serial, copied]}",
            "area.sls": "vpn: {{ {'north': 'of-north', 'south': 'of-south'}[grains.area] }}",
            "serial.sls": "luks: {{ {'s-db': 'of-db1', 's-new': 'of-db2'}[grains.serial] }}",
            "copied.sls": "tag: {{ grains.copy().serial }}\nlabel: {{ dict(grains).serial }}",
            "app.sls": "app: {password: long-enough-one, run: -plong-enough-one {{ grains.id | upper }}, pin: PIN}",
        }
        by_id = {"app.sls": files["app.sls"].replace("PIN", "x{{ grains.id | length }}")}
        minions = {"db1": {**NORTH, "serial": "s-db"}, "web1": {**NORTH, "serial": "s-web"}}
        master = Master(SETTINGS, {**files, **by_id}, minions)
        self.assertEqual(unproved_of(self.moved(master, partial=True)).keys(), {"app.sls", "serial.sls", "copied.sls"})
        self.assertEqual(master.add("db2", {**SOUTH, "area": "east", "serial": "s-new"}), {})
        self.assertEqual(master.add("db3", SOUTH), {"vpn": "of-south"})
        own = master.stored()["db1", "app"]
        self.assertEqual(list(own["outline"]["run"]), ["!sealed"])

        outline = {**own["outline"], "pin": {"!secret": "x3"}}
        master.call("PUT", f"/pillars/{own['pid']}/outline", {"outline": outline}, headers={"If-Match": "*"})
        by_hand = {"tgt_type": "minion", "master": master.id, "minion_id": "web1", "name": "luks", "value": "mine"}
        master.call("POST", "/pillars", by_hand)
        master.write({"app.sls": files["app.sls"].replace("PIN", "x3")})
        self.assertIn("luks is only in Colonnade", str(master.export(replace_secrets=True, restructure=True)))
        stored = master.stored()
        self.assertEqual(list(stored["sls.app", "app"]["outline"]["pin"]), ["!sealed"])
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
        self.assertEqual(unproved_of(self.moved(master, partial=True)), {"top.sls": "2: computes with the id"})
        stored = master.stored()
        self.assertEqual(stored["sls.role.web", "nginx"]["outline"], {"name": {"!ref": "colonnade:minion"}})
        self.assertLessEqual({("sls.role.mail", "postfix"), *((host, "roles") for host in roles)}, stored.keys())
        self.assertEqual(master.add("dmz1", NORTH), {})
        master.write({"hosts/web3.sls": "roles: [web]"})
        like = [one.removeprefix(f"{master.id}.") for one in master.memberships("web1")]
        self.assert_as_files(master, "web3", NORTH, like, but=["roles"])

        master.call("POST", "/collections", {"id": f"{master.id}.mine", "name": "Mine"})
        named = [*master.memberships("mail"), f"{master.id}.mine"]
        master.call("PUT", f"/masters/{master.id}/minions/mail", {"collections": named}, headers={"If-Match": "*"})
        rule = {"all": [{"field": "master", "op": "eq", "value": master.id}, {"field": "hostname", "op": "exists"}]}
        record = {"kind": "collection", "id": f"{master.id}.sls.role.web", "name": "Web", "rule": rule}
        master.call("POST", "/import", json.dumps(record).encode(), headers={"Content-Type": "application/x-ndjson"})
        master.write({"hosts/mail.sls": "roles: [mail]"})
        self.moved(master)
        self.assertEqual(master.memberships("mail"), [one for one in named if one != record["id"]])
        self.assertEqual(master.call("GET", f"/collections/{record['id']}")["rule"], rule)
        self.assertIn(record["id"], master.memberships("web1"))

        by_hand = {"tgt_type": "collection", "collection_id": f"{master.id}.sls.role.mail", "name": "dsn", "value": 1}
        master.call("POST", "/pillars", by_hand)
        self.assertIn("dsn is only in Colonnade", str(master.export()))
        master.write({"hosts/mail.sls": "roles: []"})
        self.assertRegex(master.export()["problems"][0], "^minions would lose dsn in .*sls.role.mail")

    @unittest.skipUnless(SETTINGS["releases"]["0.2"], "only in the soak run")
    def test_an_estate_of_release_0_2_keeps_its_structure_unless_one_asks(self):
        files = {
            "top.sls": "base: {'*': [common, users], 'db*': [db]}",
            "common.sls": "place: {{ grains.area }}\ndisks: {{ grains.virtual == 'physical' }}\nme: {{ grains.id }}",
            "users.sls": "users: {ann: {uid: 1, password: of-ann}}\nlicence: {seats: 3}",
            "db.sls": "db: {slot: {{ grains.id | upper }}, password: {{ grains.id | upper }}}",
        }
        master = Master(SETTINGS, files, {"web1": NORTH, "web2": NORTH, "db1": SOUTH, "db2": SOUTH})
        master.export_with_release("0.2", secrets="licence")

        def whole_secrets():
            return {place for place, one in master.stored().items() if one["is_secret"] and "outline" not in one}

        places, secrets = master.stored().keys(), whole_secrets()
        self.assertLessEqual({("01-all", "users"), ("01-all", "licence"), ("db1", "db")}, secrets)
        master.write({"users.sls": files["users.sls"].replace("uid: 1", "uid: 2") + "\nmotd: new"})
        self.assertIn("add replace_secrets=True", str(master.export()["problems"]))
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

    @soak_test
    def test_an_estate_of_release_0_4_loses_no_rule_reference_pillar_or_membership(self):
        files = {
            "top.sls": "base: {'*': [plain, label, guess, tls, but, part], 'G@area:north': [north], 'db1*': [first]}",
            "plain.sls": "motd: {text: hello}",
            "label.sls": "label: {{ grains.area }}-{{ grains.id }}",
            "guess.sls": "guess: {url: 'www.{{ grains.host }}.org', port: 1, password: Xk29fjq0Pw8sLm3Z}",
            "tls.sls": "tls: {{ 'modern' if grains.osrelease | int > 12 else 'legacy' }}",
            "but.sls": "listen: {https: 443 {% if grains.id != 'web1' %}, http: 80 {% endif %}}",
            "part.sls": "part: {{ 'db' if grains.id.startswith('db') else 'other' }}",
            "north.sls": "north: true",
            "first.sls": "vrrp: {master: {{ grains.id == 'db1' }}{% if grains.id != 'db1' %}, peer: db1{% endif %}}",
        }
        north, south = ({**grains, "osrelease": "13"} for grains in (NORTH, SOUTH))
        master = Master(SETTINGS, files, {"web1": north, "web2": south, "db1": south, "db2": north})
        master.export_with_release("0.4")
        before = master.state()
        report = self.moved(master, replace_secrets=True)
        self.assertEqual(master.state(), before, report)
        self.assertRegex(report["warnings"][0], "doesn't apply until restructure=True.*guess.*tls.*north")
        self.assertEqual(report["warnings"][1], "those rules give new minions the secrets in: guess")
        self.assertRegex(report["new_hosts"], "^Apart from the earlier rules that stay")

        master.write({"guess.sls": files["guess.sls"].replace("port: 1", "port: 2"), "plain.sls": "motd: {new: 1}"})
        self.moved(master, replace_secrets=True)
        self.assert_as_files(master, "web3", {**north, "osrelease": "11"}, but=["part"])
        report = self.moved(master, replace_secrets=True, restructure=True, partial=True)
        self.assertEqual(unproved_of(report).keys(), {"guess.sls", "tls.sls"})
        self.assert_guarantee(master, report, "db3", {**north, "area": "North"})

    @unittest.skipUnless(SETTINGS["releases"]["0.3"], "only in the soak run")
    def test_an_estate_of_release_0_3_keeps_its_pillars_and_memberships(self):
        host = "{% import_yaml 'hosts/' ~ grains.id ~ '.sls' as host %}"
        own = "".join(f"  web{number}: [hosts.web{number}]\n" for number in (1, 2, 3))
        top = f"base:\n  '*': [common, real]\n  'not db*': [mon]\n{own}"
        files = {
            "common.sls": "label: {{ grains.area }}-{{ grains.virtual }}\nq: {routing_key: orders, password: hunter}\n"
            "ssh: {port: 22 {% if grains.id != 'web1' %}, relay: true {% endif %}}",
            "real.sls": host + "real: {port: 1, {% if grains.os == 'Rocky' %} dnf: 1 {% else %} apt: 1 {% endif %}}\n"
            "psk: of-{{ 'n' if grains.area == 'north' else 's' }}",
            "mon.sls": "mon: true",
            **{f"areas/{area}.sls": f"gateway: {area}" for area in ("north", "south")},
            **{f"hosts/{host}.sls": "backup: {hour: 3}" for host in ("web1", "web2", "web3")},
        }
        by_grain = "  'area:{{ grains.area }}': [{match: grain}, 'areas.{{ grains.area }}']"
        minions = {"web1": NORTH, "web2": SOUTH, "web3": SOUTH}
        master = Master(SETTINGS, {**files, "top.sls": host + top + by_grain}, minions)
        master.export_with_release("0.3")

        def state():
            rules = {one["id"]: one.get("rule") for one in master.collections()}
            minions = master.minions()
            return master.stored().keys(), rules, [(one["collections"], one["rule_collections"]) for one in minions]

        before = state()
        self.assertRegex(str(before[0]), "same.backup.web1-[0-9a-f]{6}")
        self.assertRegex(str(before[1]), "real.os-rocky.*areas.north|areas.north.*real.os-rocky")
        master.write({"real.sls": files["real.sls"].replace("port: 1", "port: 2")})
        warnings = self.moved(master, replace_secrets=True)["warnings"]
        self.assertEqual(state(), before, warnings)
        self.assertNotRegex(str(warnings), "no longer needed|lose their rules")
        given = master.add("web4", {**NORTH, "os": "Rocky"})
        self.assertEqual((given["real"], given["psk"], given["gateway"]), ({"port": 2, "dnf": 1}, "of-n", "north"))

        report = self.moved(master, replace_secrets=True, restructure=True)
        self.assertIn(("web1", "backup"), master.stored())
        self.assertNotIn("minions: 0", str(report["collections"]))
        like = [one.removeprefix(f"{master.id}.") for one in master.memberships("web2")]
        self.assertEqual(master.add("web5", {**NORTH, "area": "east"}, like)["label"], "east-physical")

    def test_what_cannot_move_stops_the_import(self):
        files = {"top.sls": "base: {'*': [a]}", "a.sls": "rate: .inf\nnonce: {{ salt['random.rand_int'](1, 10**15) }}"}
        master = Master(SETTINGS, files, {"web1": NORTH})
        self.assertRegex(master.export()["problems"][0], r"a\.sls: rate is infinite.*keep=rate")
        self.assertRegex(master.export(keep="rate")["problems"][0], "^nonce changes with each rendering")
        master.write({"a.sls": "codes: {Hq7nD4s: .inf}\nlicence: Zk3pQ9xLm2\nuses: {Zk3pQ9xLm2: .inf}"})
        for name, keep in (("codes", "uses"), ("uses", "codes")):
            [problem] = master.export(secrets="codes,licence", keep=keep)["problems"]
            self.assertIn(f"{name}:******* is infinite", problem)

    def test_the_export_does_not_guess_the_environment_of_a_minion(self):
        files = {f"{env}/top.sls": f"{env}: {{'*': [app]}}" for env in ("base", "dev")}
        files.update({"base/app.sls": "release: stable", "dev/app.sls": "release: testing"})
        master = Master(SETTINGS, files, {"web1": NORTH, "web2": NORTH}, roots={"base": "base", "dev": "dev"})
        for report in (master.export(), master.compare()):
            self.assertRegex(str(report.get("problems")), "web1, web2: the pillarenv is unknown.*pillarenv=NAME")
        warnings = self.moved(master, pillarenv="base")["warnings"]
        self.assertRegex(warnings[-1], "^the environment dev is not exported.*pillarenv=dev$")
        self.assertEqual(master.add("web3", NORTH), {"release": "stable"})
        self.assertEqual(master.compare(pillarenv="dev")["problems"][0], "web1, web2: release differs")

        (master.folder / "hosts").write_text(json.dumps({"web3": SOUTH, "other": SOUTH}))
        self.assertEqual(send_inventories(master.opts, "web*", master.folder / "hosts"), {"sent": 1})
        self.assertIn("south", str(master.call("GET", f"/masters/{master.id}/minions/web3/inventory")))

    @soak_test
    def test_a_checkout_lists_no_files_for_another_environment(self):
        files = {
            "main/top.sls": "base: {'*': [app], 'db*': [db]}",
            "main/app.sls": "release: stable",
            "main/db.sls": "db: {password: Xk29fjq0Pw8sLm3Z}",
            "dev/top.sls": "base: {'*': [app], 'db* or test*': [db]}",
        }
        master = Master(SETTINGS, files, {"web1": NORTH}, {"base": "main"}, repositories={"dev": "dev"})
        report = self.moved(master, pillarenv="*")
        self.assert_guarantee(master, report, "test1", NORTH)
        self.assertEqual(report["not_proved"], [])

    def test_no_known_secret_is_readable_or_printed(self):
        app = """
db: {password: Zk3pQ9xLm2Vt8RbW}
pool: {main: 'user=app Zk3pQ9xLm2Vt8RbW', size: 5}
api: {token: Hq7nD4sYc1Jf6XeA}
proxy: {'if ($key != Hq7nD4sYc1Jf6XeA)': {{ grains.id | upper }}}
login: {password: Of-{{ grains.id }}-Secret7}
cron: {job: run Of-{{ grains.id }}-Secret7, licence: --with Lic-4f8a-Nn21, note: by-Path-77}
"""
        files = {
            "top.sls": "base: {'*': [app, private.vendor, mixed]}",
            "app.sls": app,
            "private/vendor.sls": "vendor: {code: Lic-4f8a-Nn21, pin: 4711}",
            "private/map.yaml": "word: Imported-9",
            "mixed.sls": "{% import_yaml 'private/map.yaml' as map %}mixed: {a: {{ map.word }}}",
        }
        secrets = "Zk3pQ9x|Hq7nD4s|Secret7|Lic-4f8a|'pin': 4711|by-Path|Imported-9"
        master = Master(SETTINGS, files, {"web1": NORTH, "web2": NORTH})
        self.assertNotRegex(str(master.export(apply=False)), secrets)
        problems = master.export(secrets="cron:nte", secret_files="privat.*")["problems"]
        self.assertEqual([problem.rpartition(": ")[2] for problem in problems], ["cron:nte", "privat.*"])
        report = self.moved(master, keep="db", secrets="cron:note", secret_files="private.*")
        self.assertNotRegex(str([report, stored := master.stored()]), secrets)
        self.assertEqual(stored["sls.app", "pool"]["outline"]["size"], 5)
        master.write({"mixed.sls": "{% if grains.id | length == 4 %}Hq7nD4sYc1Jf6XeA: 1{% endif %}"})
        report = master.export(apply=False)
        self.assertRegex(report["problems"][0], "the name contains a secret")
        self.assertNotIn("hq7nd4s", str(report).lower())

    def test_files_that_call_other_systems_stay_in_salt_and_calls_run_only_for_real_minions(self):
        module = """
def lease(*words):
    with open(__file__ + ".log", "a") as log:
        print(*words, file=log)
    return words[0]
"""
        lease = "{{ salt['store.lease'](grains.area, grains.id, grains.fqdn) }}"
        files = {
            "top.sls": "base: {'*': [db, digest, keyed, mine, net], 'db*': [unused]}",
            "db.sls": f"db_password: {lease}",
            "digest.sls": "digest: {{ salt['random.hash']('a') }}",
            "keyed.sls": f"{{% set own = {{'web-1': 1, 'web-2': 1}}[grains.id] + 0 %}}keyed: {lease}",
            "mine.sls": "peers: {{ grains.area }}{{ salt['saltutil.runner']('test.arg', arg=[1]) | length }}",
            "net.sls": "ip: {{ salt['grains.get']('net:ip') }}",
            "unused.sls": f"unused: {lease}",
            "modules/store.py": module,
        }
        minions = {"web-1": {**NORTH, "fqdn": "a.example"}, "web-2": {**SOUTH, "fqdn": "b.example"}}
        minions = {minion: {**grains, "net": {"ip": grains["fqdn"]}} for minion, grains in minions.items()}
        master = Master(SETTINGS, files, minions)
        report = self.moved(master)
        calls = (master.folder / "pillars" / "modules" / "store.py.log").read_text().splitlines()
        self.assertEqual(set(calls), {"north web-1 a.example", "south web-2 b.example"})
        self.assertEqual(list(master.pillar_of("web-1")), ["digest", "ip"])
        self.assertEqual(report["kept"]["peers"], "stays in mine, because mine calls another system")
        self.assertEqual(sorted(report["kept"]), ["db_password", "keyed", "peers"])
        self.assertEqual(report["frozen"], ["digest.sls", "net.sls", "unused.sls"])
        self.assertRegex(master.compare()["summary"], "^All 2 minions")
        frozen = "and Colonnade keeps only today's answers; if they can change, add keep="
        self.assertIn(f"digest calls random.hash, {frozen}digest", report["warnings"])
        self.assertEqual(unproved_of(report)["net.sls"], "1: needs net in inventory_grains")
        self.assertEqual(report["collections"]["sls.unused"], "minions: 0; pillars: colonnade_stop/unused")

    def test_a_file_that_starts_to_use_the_mine_loses_its_earlier_copy_and_stops_no_new_host(self):
        files = {"top.sls": "base: {'*': [motd, cluster]}", "motd.sls": "motd: hi", "cluster.sls": "peers: 1"}
        master = Master(SETTINGS, files, {"web1": NORTH, "web2": SOUTH})
        self.moved(master)
        master.write({"cluster.sls": "peers: {{ salt['mine.get']('*', 'network.ip_addrs') | length }}"})
        self.assertRegex(str(master.compare()["problems"]), "peers differs")
        self.assertRegex(master.export()["problems"][0], "^peers: these stay in Salt.*restructure=True")
        self.assertEqual(self.moved(master, restructure=True)["not_proved"], [])
        self.assertEqual(master.add("web3", NORTH), {"motd": "hi"})

    def test_the_mine_decides_no_exported_target_or_include(self):
        peers = "salt['mine.get']('*', 'network.ip_addrs')"
        top = "base: {'*': [motd, fixed, chosen, empty]}"
        files = {
            "top.sls": f"{{% set peers = {peers} %}}{top}",
            "motd.sls": "motd: hi",
            "fixed.sls": f"include:\n  - ntp\ncount: {{{{ {peers} | length }}}}",
            "ntp.sls": "ntp: a.example",
            "chosen.sls": f"{{% from 'map.jinja' import peers %}}include: [{{{{ 'ha' if peers else 'solo' }}}}]\nx: 1",
            "map.jinja": f"{{% set peers = {peers} %}}",
            "solo.sls": "mode: solo",
            "empty.sls": f"{{% for peer in {peers} %}}{{{{ peer }}}}: up\n{{% endfor %}}",
        }
        master = Master(SETTINGS, files, {"web1": NORTH})
        self.assertRegex(str(master.export().get("problems")), "the top file calls mine.get.*move_secrets")
        master.write({"top.sls": top})
        report = self.moved(master)
        self.assertEqual(sorted(report["kept"]), ["anything from empty", "count", "mode", "x"])
        self.assertRegex(str(report["warnings"]), "must still list .*anything from empty")
        self.assertEqual(master.pillar_of("web1"), {"motd": "hi", "ntp": "a.example"})
        self.assertEqual(report["frozen"], ["fixed.sls"])

    def test_sigterm_ends_the_export_and_its_workers(self):
        module = (
            "import os, time\ndef wait():\n    os.symlink(str(os.getpid()), __file__ + '.pid')\n    time.sleep(999)"
        )
        files = {"top.sls": "base: {'*': [a]}", "a.sls": "a: {{ salt['slow.wait']() }}", "modules/slow.py": module}
        runners = pathlib.Path(next(iter(colonnade_salt.__path__)), "runners")
        master = Master(SETTINGS, files, {"web1": NORTH}, runner_dirs=[str(runners)], user=getpass.getuser())
        pathlib.Path(master.opts["cachedir"], "proc").mkdir(parents=True, exist_ok=True)
        command = [pathlib.Path(sys.executable).with_name("salt-run"), "-c", master.folder, "colonnade.export"]
        link = master.folder / "pillars" / "modules" / "slow.py.pid"
        with subprocess.Popen([*command, SETTINGS["token_file"], "cached=True"], stdout=sys.stderr) as runner:
            while not link.is_symlink():
                self.assertIsNone(runner.poll())
                time.sleep(0.1)
            worker = psutil.Process(int(link.readlink().name))
            runner.terminate()
            # The worker's own time limit would end it after 120 s.
            deadline = time.monotonic() + 90
            with contextlib.suppress(psutil.NoSuchProcess):
                while worker.status() != psutil.STATUS_ZOMBIE:
                    self.assertLess(time.monotonic(), deadline)
                    time.sleep(0.1)

    def test_negations_comparisons_grains_and_exceptions_keep_their_logic(self):
        but_one = """
listen: {https: 443 {% if grains.id != 'web11' %}, http: 80 {% endif %}}
vault: {port: 1 {% if grains.id != 'web11' %}, token: for-the-others {% endif %}}
"""
        flags = "".join(f"  {role}: {{{{ '{role}' in grains.get('roles', []) }}}}\n" for role in "abcd")
        files = {
            "top.sls": "base: {'*': [tls, app, but, loose, flags, salt, login], '* and not test-*': [mon]}",
            "tls.sls": "tls: {{ 'modern' if grains.osmajorrelease | int > 12 else 'legacy' }}",
            "app.sls": "label: {{ grains.area }}-{{ grains.virtual }}\nquoted: '{{ grains.osmajorrelease }}'",
            "but.sls": but_one,
            "loose.sls": "loose: at-{{ grains.get('area') }}",
            "flags.sls": f"flags:\n{flags}",
            "salt.sls": "mine_interval: {{ grains.area }}",
            "login.sls": "login: {password: of-{{ grains.area }}}",
            "mon.sls": "mon: true",
        }
        old = {**NORTH, "osmajorrelease": 11}
        minions = {"web11": old, "web12": {**old, "osmajorrelease": 12, "roles": ["b"]}, "test-1": {**old, **SOUTH}}
        master = Master(SETTINGS, files, minions)
        report = self.moved(master, partial=True)
        reasons = {
            "salt.sls": "1: prints a grain in a pillar that controls Salt",
            "login.sls": "1: builds a secret from the id or a grain",
        }
        self.assertEqual(unproved_of(report), reasons)
        new = {**old, "area": "east", "virtual": "xen", "osmajorrelease": 20, "roles": ["d", "x", "a"]}
        self.assert_guarantee(master, {"frozen": reasons}, "web20", new)
        self.assert_guarantee(master, report, "test-2", {**old, "osmajorrelease": 8})
        self.assertEqual(sum(".05-flags" in one for one in report["collections"]), 5)

        stored = master.stored()
        label = {"!text": "${colonnade:grains:area}-${colonnade:grains:virtual}"}
        self.assertEqual(stored["sls.02-app", "label"]["outline"], label)
        self.assertEqual(stored["sls.03-but", "vault"]["value"], {"port": 1})
        rule = master.call("GET", f"/collections/{master.id}.sls.01-tls.osmajorrelease-from-13")["rule"]
        self.assertIn({"field": "properties.grains.osmajorrelease", "op": "ge", "value": 13}, rule["all"])
        self.assertEqual(stored["sls.01-tls", "tls"]["value"], "legacy")
        self.assertEqual(stored["sls.04-loose", "loose"]["value"], "at-None")
        extra = {"kind": "collection", "id": "extra", "name": "Extra", "rule": {"all": rule["all"][:1]}}
        losing = {"kind": "pillar", "tgt_type": "collection", "collection_id": "extra", "name": "tls", "value": 1}
        body = "\n".join(map(json.dumps, (extra, losing))).encode()
        master.call("POST", "/import", body, headers={"Content-Type": "application/x-ndjson"})
        again = self.moved(master, replace_secrets=True)
        self.assertIn("so the exported values override: tls in extra", str(again["warnings"]))
        self.assertRegex(again["records"]["pillars"], "^0 created")
        self.assertRegex(again["records"]["collections"], "^0 created, 0 updated")

    def test_git_pillar_and_the_gpg_pillar_move_like_files(self):
        keys = pathlib.Path(SETTINGS["folder"], "gpg")
        keys.mkdir(mode=0o700)
        self.addCleanup(subprocess.run, ["gpgconf", "--homedir", keys, "--kill", "gpg-agent"])

        def gpg(*words, text=""):
            command = ["gpg", "--homedir", keys, "--batch", *words]
            return subprocess.run(command, input=text, text=True, capture_output=True, check=True).stdout

        gpg("--passphrase", "", "--quick-generate-key", "master", "future-default")
        message = json.dumps(gpg("--armor", "--encrypt", "-r", "master", text="opened-by-gpg"))
        files = {
            "local/top.sls": "base: {'*': [app]}",
            "local/app.sls": f"app: {{from: files, port: 80, word: {message}}}",
            "repo/top.sls": "base: {'web*': [app]}",
            "repo/app.sls": f"app: {{from: git, place: {{{{ grains.area }}}}}}\nlicence: {message}",
        }
        config = {"ext_pillar": [{"gpg": {}}, {"cmd_json": "echo {}"}], "gpg_keydir": str(keys)}
        sources = {"roots": {"base": "local"}, "repositories": {"repo": "base"}}
        master = Master(SETTINGS, files, {"web1": NORTH, "db1": SOUTH}, **sources, **config)
        report = self.moved(master)
        why = "was encrypted in its file"
        self.assertEqual(report["secrets"], {"app": f"app:word {why}", "licence": f"licence {why}"})
        self.assertIn("sls.02-git2.app", report["collections"])
        self.assertRegex(str(report["warnings"]), "right after git.*not exported.*: cmd_json.*need: gpg")
        self.assert_as_files(master, "web2", SOUTH)
        self.assertNotIn("opened-by-gpg", str(master.stored()))

        report = master.export(keep="licence", apply=False)
        self.assertEqual(report["kept"], {"licence": "stays in git2.app"})
        self.assertRegex(str(report["warnings"]), r"still list.*\(licence\).*keep git.*still need: gpg")
        self.assertRegex(report["records"]["collections"], "^0 to create, 0 to update")
        self.assertRegex(master.export()["problems"][0], "^secrets already exist in shared/.*add replace_secrets=True$")

        master.accept({"web0": NORTH, "web1": SOUTH})
        self.assertEqual(
            master.compare()["problems"],
            [
                "web0: app differs at app:from, app:place",
                "web0: licence is missing",
                "web1: app differs at app:place",
                "web0: Colonnade has no inventory yet: run salt-run colonnade.inventory",
                "web1: the inventory is out of date for area, virtual: run salt-run colonnade.inventory",
            ],
        )
        self.assertEqual(send_inventories(master.opts, "*", cached=True), {"sent": 3})
        self.assertRegex(str(master.compare()), "All 3 minions get the same")
        master.opts.update(pillar_roots={}, ext_pillar=[])
        self.assertRegex(master.compare(pillarenv="base")["problems"][0], "^this master has no pillar files")


logging.disable(logging.CRITICAL)
unittest.main()
