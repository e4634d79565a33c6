"""Plants one mistake at a time in a master's setup."""

import os
import pathlib
import shutil
import sys
from unittest import mock

import salt.cache
from test_layouts import ConfigCase

from colonnade_salt.lib.pillar_reloads import check_pillar_reloads
from colonnade_salt.lib.request_checks import check_redis_copy
from colonnade_salt.lib.setup_checks import check_setup

MODULE = pathlib.Path(__file__).parents[1] / "colonnade_salt"
CONF = "master.d/colonnade.conf"
HEALTHY = {
    "master.d/roots.conf": "file_roots: {base: [ROOT/states]}\npidfile: ROOT/pid\n",
    CONF: """module_dirs: [ROOT/colonnade_salt]
ext_pillar: [colonnade: {}, stack: ROOT/colonnade-guard.cfg]
engines: [colonnade: {}]
colonnade:
  allow_minion_data_cache: True
""",
    "colonnade_salt/pillar/colonnade.py": "",
    "colonnade-guard.cfg": (MODULE / "installer/colonnade-guard.cfg").read_text(),
    "pid": "1",
}


class SetupChecks(ConfigCase):
    def setUp(self):
        self.lay_out(HEALTHY)

    def check(self, opts=None):
        findings = check_setup(opts or self.load())
        self.text = "\n".join(finding.message for finding in findings)
        return [f"{finding.level} {finding.code}" for finding in findings]

    def test_a_healthy_master_has_no_findings(self):
        self.assertEqual(self.check(), [])

    def test_our_drop_in_hides_the_main_files_external_pillars(self):
        self.write({"master": "ext_pillar: [git: ['main https://ann:hunter2@git.example']]\n"})
        self.assertEqual(self.check(), ["problem shadowed_setting"])
        self.assertIn(f"ignores git under ext_pillar in {self.main}, because {self.root / CONF}", self.text)
        self.assertNotIn("hunter2", self.text)

    def test_an_include_hides_our_engine(self):
        self.write({"master": "include: more\n", "more": "engines: [test]\n"})
        self.assertEqual(self.check(), ["warning shadowed_setting"])

    def test_settings_that_the_running_master_would_lose(self):
        running = self.load()
        self.write({CONF: ""})
        self.assertEqual(self.check(running), ["warning reverted_setting"] * 3)

    def test_a_setting_that_was_lost_before_a_restart(self):
        self.write({CONF: "minion_data_cache: False\n", "colonnade/installed.json": '{"joined": true}'})
        self.assertEqual(self.check(), ["warning reverted_setting"])

    def test_new_options_or_a_new_module_need_a_restart(self):
        running = self.load()
        self.write({CONF: f"{HEALTHY[CONF]}  port: 1\n"})
        self.assertEqual(self.check(running), ["warning restart_pending"])
        self.assertEqual(self.check(), [])
        os.utime(self.root / "pid", (0, 0))
        self.assertEqual(self.check(), ["warning restart_pending"])

    def test_deleting_a_file_that_hid_a_list_needs_a_restart(self):
        self.write({CONF: "", "master": HEALTHY[CONF], "master.d/zz.conf": "ext_pillar: [vault: x]\n"})
        running = self.load()
        for path in self.root.rglob("*"):
            os.utime(path, (1, 1))
        self.assertEqual(self.check(running), ["problem shadowed_setting"])
        self.assertIn("restart salt-master", self.text)
        (self.root / "master.d/zz.conf").unlink()
        runner = {**self.load(), "__cli": "salt-run"}
        self.assertEqual([self.check(running), self.check(runner)], [["warning restart_pending"]] * 2)
        self.write({"pid": "2"})
        self.assertEqual([self.check(), self.check(runner)], [[], []])

    def test_another_copy_of_the_module(self):
        self.write({"master": "extension_modules: ROOT/synced\n", "synced/pillar/colonnade.py": "# Old\n"})
        self.assertEqual(self.check(), ["warning duplicate_module"])

    def test_a_change_to_the_library_alone_needs_a_restart(self):
        self.write({"colonnade_salt/lib/redis_client.py": ""})
        for path in self.root.rglob("*"):
            os.utime(path, (1, 1))
        self.assertEqual(self.check(), [])
        self.write({"colonnade_salt/lib/redis_client.py": "# Changed"})
        self.assertEqual(self.check(), ["warning restart_pending"])

    def test_a_single_file_is_a_harmless_duplicate_only_if_it_has_the_same_library(self):
        shutil.copytree(MODULE, self.root / "colonnade_salt", dirs_exist_ok=True)
        self.write({"master": "extension_modules: ROOT/synced\n", "synced/pillar/colonnade.py": "", "pid": "2"})
        shutil.copy(os.environ["COLONNADE_PACKED_PILLAR"], self.root / "synced/pillar")
        self.assertEqual(self.check(), ["advice duplicate_module"])
        self.write({"colonnade_salt/lib/api.py": "# Changed"})
        self.write({"pid": "3"})
        self.assertEqual(self.check(), ["warning duplicate_module"])

    def test_a_read_only_module_without_bytecode(self):
        opts = self.load()
        with mock.patch("os.access", return_value=False):
            self.assertEqual(self.check(opts), ["advice stale_bytecode"])

    def test_the_guard_and_the_caches_are_only_advice(self):
        self.write({CONF: HEALTHY[CONF].replace("True", "False").replace("colonnade-guard", "site")})
        self.assertEqual(self.check(), ["advice no_guard", "advice minion_data_cache"])

    def test_a_guard_that_salt_would_ignore(self):
        self.write({"master": "exclude_ext_pillar: [stack]\n"})
        self.assertEqual(self.check(), ["advice no_guard"])
        self.write({"master": "", "colonnade-guard.cfg": ""})
        self.assertEqual(self.check(), ["warning no_guard"])
        (self.root / "colonnade-guard.cfg").unlink()
        self.assertEqual(self.check(), ["warning no_guard"])

    def test_a_guard_that_fails_every_pillar(self):
        self.write({CONF: HEALTHY[CONF].replace("[colonnade: {}, ", "[")})
        self.assertEqual(self.check(), ["problem misplaced_guard"])

    def test_a_state_that_reloads_the_pillar_needs_a_check_after_it(self):
        reload = "slow:\n  cmd.run:\n    - reload_pillar: True\n"
        check = "served:\n  test.check_pillar:\n    - present: colonnade:bridge\n    - failhard: True\n"
        self.write(
            {
                "states/app/init.sls": reload + check + reload,
                "states/off.sls": reload.replace("True", "False") + "# - reload_pillar: True\n",
                "states/soft.sls": reload + check.replace("failhard", "verbose"),
            }
        )
        places = [finding.message.split()[0] for finding in check_pillar_reloads(self.load())]
        self.assertEqual(places, [f"{self.root}/states/app/init.sls:10", f"{self.root}/states/soft.sls:3"])

    def test_a_module_without_its_own_redis_package(self):
        with mock.patch.object(sys.modules["colonnade_salt"], "__path__", [str(self.root / "colonnade_salt")]):
            self.assertEqual([finding.level for finding in check_redis_copy()], ["warning"])
            self.write({"colonnade_salt/vendor/redis/__init__.py": ""})
            self.assertEqual(check_redis_copy(), [])

    def test_a_misspelled_grain(self):
        self.write({CONF: f"{HEALTHY[CONF]}  inventory_grains: [site, rakc]\n"})
        opts = self.load()
        self.write({pathlib.Path(opts["pki_dir"], "minions", "web-1").relative_to(self.root): "key"})
        self.assertEqual(self.check(), ["advice undetermined"])
        salt.cache.factory(opts).store("grains", "web-1", {"site": "ber", "rack": 4})
        self.assertEqual(self.check(), ["warning unknown_grain"])
        self.assertIn("inventory_grains: rakc.", self.text)
