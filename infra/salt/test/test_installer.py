"""What the installer does to a master's files. The tests in test/salt/installer add a real connection."""

import contextlib
import dataclasses
import io
import json
import os
import pathlib
import pwd
import signal
from unittest import mock

import salt.pillar
from test_layouts import ConfigCase

from colonnade_salt.installer import install, module_files
from colonnade_salt.installer.connection import Connection
from colonnade_salt.installer.host import Host
from colonnade_salt.installer.rehearsal import run_probe
from colonnade_salt.installer.remove import remove
from colonnade_salt.installer.terminal import Choices
from colonnade_salt.installer.transaction import Transaction
from colonnade_salt.lib.config_files import list_names
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.request_checks import CheckResult
from colonnade_salt.lib.setup_checks import Finding

MODULE = {"join": b"", "pillar/colonnade.py": b"", "lib/options.py": b""}
OPTIONS = {"master": "north", "password_file": "./redis-password", "tls": {"ca": "./ca.crt"}, "bridge_key": "new"}
FILES = {"redis-password": "password", "ca.crt": "first"}
YES = Choices(False, True, False, False, False, False, True, [])


class Installer(ConfigCase):
    def setUp(self):
        self.lay_out({"master": f"id: master\nroot_dir: ROOT\nuser: {pwd.getpwuid(os.geteuid()).pw_name}\n"})
        self.password = self.root / "colonnade/redis-password"
        for patch in (
            mock.patch.dict(os.environ, SALT_CONFIG_DIR=str(self.root), PATH=f"{self.root}:{os.environ['PATH']}"),
            mock.patch.object(Host, "_lock"),
            mock.patch.object(install, "build_module", return_value=MODULE),
            mock.patch.object(install, "rehearse", return_value=CheckResult([], [])),
            mock.patch.object(install, "run_probe", return_value=CheckResult([], [])),
        ):
            patch.start()
            self.addCleanup(patch.stop)

    def install(self, installation_id="", **choices):
        connection = Connection(OPTIONS, FILES, installation_id=installation_id)
        with contextlib.redirect_stdout(io.StringIO()) as output:
            install.install(Host(), connection, dataclasses.replace(YES, **choices))
        return output.getvalue()

    def remove(self):
        with contextlib.redirect_stdout(io.StringIO()) as output:
            remove(Host(), YES)
        return output.getvalue()

    def compile_pillar(self):
        with mock.patch.object(salt.pillar, "log"):
            return salt.pillar.Pillar(self.load(), {}, "web-1", "base").compile_pillar()

    def start_trial(self, compare_exit_code):
        self.install(trial=True)
        self.write({"salt-run": f"#!/bin/sh\nexit {compare_exit_code}\n"})
        (self.root / "salt-run").chmod(0o755)

    def test_a_master_moves_to_another_installation_only_after_its_removal(self):
        self.install("first")
        for same_or_unknown in ("first", ""):
            self.assertIn("Already up to date.", self.install(same_or_unknown))
        with self.assertRaises(ColonnadeError) as caught:
            self.install("second")
        self.assertRegex(caught.exception.detail, "installation first, .* second.*backup restore.*--remove")
        self.remove()
        self.assertIn("Joined.", self.install("second"))

    def test_a_master_of_an_earlier_release_learns_its_installation(self):
        self.install()
        file = Host().receipt_file
        receipt = json.loads(file.read_text())
        receipt.pop("installation_id", None)
        file.write_text(json.dumps(receipt))
        self.assertIn("Updated.", self.install("first"))
        self.assertRaises(ColonnadeError, self.install, "second")

    def test_removal_waits_until_lookups_have_another_module(self):
        self.write({"master.d/tree.conf": "pillar_roots: {base: [ROOT/tree]}\nextension_modules: ROOT/own\n"})
        self.write({"tree/db.sls": "db: {{ salt['colonnade.secret']('db') }}"})
        self.install()
        with self.assertRaises(ColonnadeError) as caught:
            self.remove()
        self.assertIn("db.sls calls colonnade.secret", caught.exception.detail)
        self.write({"own/modules/colonnade.py": ""})
        self.assertIn("Removed.", self.remove())

    def test_yes_switches_after_a_clean_comparison(self):
        self.start_trial(0)
        self.assertIn("Joined.", self.install(switch=True))

    def test_only_a_person_can_accept_a_failed_comparison(self):
        self.start_trial(1)
        with self.assertRaises(ColonnadeError) as caught:
            self.install(switch=True)
        self.assertRegex(caught.exception.detail, "move only its secrets.*without --yes")
        self.assertEqual(self.load()["ext_pillar"], [])
        with mock.patch("sys.stdin", mock.Mock(readline=lambda: "y\n")):
            self.assertIn("Joined.", self.install(switch=True, yes=False))

    def test_only_a_person_can_accept_a_changed_value(self):
        install.rehearse.return_value = CheckResult([], [Finding("value_change", "warning", "ntp would change")])
        for choices in ({}, {"no_config": True}, {"yes": False}):
            with mock.patch("sys.stdin", io.StringIO("y\n")), self.assertRaises(ColonnadeError) as caught:
                self.install(**choices)
            self.assertIn("on a terminal without --yes", caught.exception.detail)
            self.assertIn("colonnade pillar search --name", caught.exception.detail)
        self.assertEqual(os.listdir(self.root), ["master"])
        with mock.patch("sys.stdin", mock.Mock(readline=lambda: "y\n")):
            self.assertRegex(self.install(yes=False), "(?s)ntp would change.*Joined")

    def test_only_a_person_can_join_while_minions_would_wait_for_hooks(self):
        self.start_trial(0)
        install.rehearse.return_value = CheckResult([], [Finding("awaits_hooks", "warning", "web-1: waits")])
        with self.assertRaises(ColonnadeError) as caught:
            self.install(switch=True)
        self.assertRegex(caught.exception.detail, "minion set north .*generation run --wait.*--serve live")
        self.assertIn("--yes would stop", self.install(switch=True, yes=False, dry_run=True))
        with mock.patch("sys.stdin", mock.Mock(readline=lambda: "y\n")):
            self.assertIn("Joined.", self.install(switch=True, yes=False))
        self.install(switch=True, yes=False, dry_run=True)
        self.assertEqual([call.args[-2] for call in install.rehearse.call_args_list], [False, True, True, True, False])

    def test_removal_deletes_only_its_own_cache_folders(self):
        self.install()
        cache = pathlib.Path(self.load()["cachedir"])
        for name in ("colonnade", "colonnade-marks", "colonnade-inventories", "colonnade-mine", "jobs"):
            (cache / name / "entry").mkdir(parents=True)
        self.remove()
        self.assertEqual(sorted(os.listdir(cache)), ["colonnade-mine", "jobs"])

    def test_only_a_first_join_compares_values(self):
        self.install(trial=True)
        self.remove()
        self.install()
        self.install()
        self.assertEqual([bool(call.args[-1]) for call in install.rehearse.call_args_list], [False, True, False])

    def test_the_guard_fails_a_pillar_only_without_the_module(self):
        self.write({"site.cfg": "site.yml", "site.yml": "from_stack: 1"})
        for is_first in (False, True):
            with self.subTest(ext_pillar_first=is_first):
                self.write({"master.d/a.conf": f"ext_pillar_first: {is_first}\next_pillar: [stack: ROOT/site.cfg]\n"})
                self.install()
                module = Host().module_dir / "pillar/colonnade.py"
                module.write_text("def ext_pillar(minion_id, pillar):\n    return {'colonnade': {'bridge': 'ok'}}\n")
                self.assertEqual(self.compile_pillar(), {"colonnade": {"bridge": "ok"}, "from_stack": 1})
                module.write_text("import is_damaged")
                error = "Failed to load ext_pillar stack: 'COLONNADE_PILLAR' is undefined"
                self.assertIn(error, str(self.compile_pillar()["_errors"]))
                self.remove()
                self.assertEqual(self.compile_pillar(), {"from_stack": 1})
                self.assertFalse((self.root / "colonnade-guard.cfg").exists())

    def test_the_guard_lets_a_master_turn_colonnade_off(self):
        self.install()
        self.write({"master.d/off.conf": "exclude_ext_pillar: [colonnade]\n"})
        self.assertEqual(self.compile_pillar(), {})

    def test_an_upgrade_adds_or_repairs_the_guard(self):
        colonnade, guard = "colonnade: {master: north}", "stack: ROOT/colonnade-guard.cfg"
        for entries in (f"{colonnade}, gpg: {{}}", f"{guard}, {colonnade}, gpg: {{}}"):
            self.write({"master.d/mine.conf": f"ext_pillar: [{entries}]\n"})
            self.assertIn("Updated.", self.install())
            self.assertEqual(list_names(self.load()["ext_pillar"]), ["colonnade", "colonnade-guard", "gpg"])
        (self.root / "colonnade-guard.cfg").unlink()
        self.assertRegex(self.install(), "write .*colonnade-guard.cfg")

    def test_a_list_that_cannot_get_the_guard_does_not_block_an_upgrade(self):
        self.write({"master.d/mine.conf": "other: &list [colonnade: {master: north}]\next_pillar: *list\n"})
        self.assertIn("Updated.", self.install())

    def test_a_password_that_others_can_read_becomes_private(self):
        self.install()
        self.password.chmod(0o644)
        self.install()
        self.assertEqual(self.password.stat().st_mode & 0o777, 0o600)
        self.assertIn("Already up to date", self.install())

    def test_a_second_run_mentions_a_pending_restart(self):
        self.write({"master.d/pid.conf": "pidfile: ROOT/pid\n", "pid": "1"})
        os.utime(self.root / "pid", (1, 1))
        self.install()
        self.assertIn("Already up to date. Restart salt-master", self.install())
        self.write({"pid": "2"})
        self.assertNotIn("Restart", self.install())

    def test_a_linked_credential_is_neither_copied_nor_replaced(self):
        self.install()
        self.write({"elsewhere": "not for Salt"})
        self.password.unlink()
        self.password.symlink_to("../elsewhere")
        output = self.install()
        self.assertNotIn("not for Salt", repr(install.rehearse.call_args))
        self.assertTrue(self.password.is_symlink())
        self.assertIn("is a link", output)

    def test_an_option_that_is_not_updated_is_named(self):
        for option in ("", ", bridge_key: old"):
            self.write({"master.d/mine.conf": f"ext_pillar: [colonnade: {{master: north{option}}}]\n"})
            self.assertRegex(self.install(), "warning: .* bridge_key")

    def test_removal_deletes_only_its_own_folders(self):
        self.install()
        (self.root / "empty").mkdir()
        receipt = json.loads((self.root / "colonnade/installed.json").read_text())
        receipt["created_folders"].append("ROOT/empty")
        self.write({"colonnade/installed.json": json.dumps(receipt)})
        self.remove()
        self.assertEqual(sorted(os.listdir(self.root)), ["empty", "master"])

    def test_removal_names_the_credentials_that_it_leaves(self):
        self.install()
        self.write({"colonnade/api-token": "admin"})
        self.assertRegex(self.remove(), "warning: .*api-token")

    def test_a_master_that_has_never_started_can_be_tested(self):
        source = pathlib.Path(install.__file__).parents[1]
        self.write({"master.d/a.conf": f"module_dirs: [{source}]\ncolonnade: {{master: north}}\n"})
        findings = run_probe(Host(), source, {}).findings
        self.assertEqual([finding.code for finding in findings if finding.level != "advice"], ["request_failed"])
        self.write({"master.d/b.conf": "pillar_roots: {base: [ROOT/tree]}\n", "tree/top.sls": ""})
        self.assertEqual(run_probe(Host(), source, {"ext_pillar": [{"colonnade": {}}]}, "values").findings, [])


class Rollback(ConfigCase):
    def test_links_and_modes_are_restored(self):
        self.lay_out({"token": "old"})
        (self.root / "token").chmod(0o640)
        (self.root / "link").symlink_to("master")
        with self.assertRaises(KeyboardInterrupt), Transaction() as transaction:
            transaction.write(self.root / "link", None)
            transaction.write(self.root / "token", b"old", (os.geteuid(), os.getegid()))
            raise KeyboardInterrupt
        self.assertTrue((self.root / "link").is_symlink())
        self.assertEqual((self.root / "token").stat().st_mode & 0o777, 0o640)
        self.assertEqual(sorted(os.listdir(self.root)), ["link", "master", "token"])

    def test_deleting_a_backup_does_not_look_like_a_change_since_the_restart(self):
        self.lay_out({})
        with Transaction() as transaction:
            transaction.write(self.root / "master", b"new")
            os.utime(self.root, (1, 1))
        self.assertEqual((os.listdir(self.root), self.root.stat().st_mtime), (["master"], 1))

    def test_the_module_survives_ctrl_c_after_every_rename(self):
        self.lay_out({"module/join": "old"})
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        rename = pathlib.Path.rename

        def rename_and_interrupt(source, target):
            rename(source, target)
            signal.raise_signal(signal.SIGINT)

        patch = mock.patch.object(pathlib.Path, "rename", rename_and_interrupt)
        with patch, self.assertRaises(KeyboardInterrupt), Transaction() as transaction:
            transaction.after_undo = mock.Mock()
            transaction.replace_module(self.root / "module", MODULE)
        self.assertEqual(module_files.read_installed_module(self.root / "module"), {"join": b"old"})
        transaction.after_undo.assert_called_once()
