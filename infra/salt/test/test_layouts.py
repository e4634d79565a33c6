"""The installer's edits to a master's configuration, as Salt's own loader reads them."""

import json
import pathlib
import tempfile
import unittest

import salt.config

from colonnade_salt.installer.config_draft import ConfigDraft
from colonnade_salt.installer.config_plan import ConfigPlan, list_own_entries
from colonnade_salt.installer.transaction import Transaction
from colonnade_salt.lib.config_files import list_names
from colonnade_salt.lib.errors import ColonnadeError

MODULE = "/opt/colonnade_salt"
GUARD_FILE = "/etc/salt/colonnade-guard.cfg"
OWN_ENTRIES = ({"colonnade": {}}, {"stack": GUARD_FILE})
OPTIONS = {"master": "010", "tls": {"ca": "/a b/ca.crt"}, "sentinel": {"hosts": ["[::1]:1", "a:2"]}}
GIT = "ext_pillar:\n  - git:\n    - main file:///x:\n      - root: é  # why\n"
BOTH = f"{GIT}\n  # Secrets\n  - vault: path=x\n"
WITH_GUARD = "colonnade colonnade-guard"
ORDER = "git colonnade vault"

# The files, and the resulting order of ext_pillar.
LAYOUTS = {
    "only comments": ({"master": "#ext_pillar:\n"}, "colonnade"),
    "the main file": ({"master": f"{BOTH}engines:\n- test\nmodule_dirs: [/srv/x]  # ours\n"}, ORDER),
    "master.d": ({"master.d/a.conf": GIT, "master.d/z.conf": "ext_pillar: [vault: x]\n"}, ORDER),
    "a later drop-in": ({"master.d/z.conf": BOTH}, ORDER),
    "an include": ({"master": "include: more/*\n", "more/a": BOTH}, ORDER),
    "a nested include": ({"master.d/a.conf": "include: [../more]\n", "more": BOTH}, ORDER),
    "engines as a mapping": ({"master.d/a.conf": "engines:\n    test:\n    reactor:\n"}, "colonnade"),
    "a flow mapping": ({"master": "engines: {test: {}}\n"}, "colonnade"),
    "no git": ({"master": "ext_pillar:\n- vault: x\n- gpg: {}\n"}, "colonnade vault gpg"),
    "ext_pillar_first": ({"master": "ext_pillar_first: true\next_pillar:\n- vault: x\n"}, "vault colonnade"),
    "a site's own stack": ({"master": "ext_pillar:\n- stack: /srv/stack.cfg\n"}, "colonnade stack"),
    "two gits": ({"master": f"{BOTH}  - git: [b]\n  - gpg: {{}}\n"}, "git vault git colonnade gpg"),
    "empty lists": ({"master": "ext_pillar:\n#  - git\nengines: []\nmodule_dirs: [ ]\n"}, "colonnade"),
    "a BOM and CRLF": ({"master": "\ufeff" + BOTH.replace("\n", "\r\n")}, ORDER),
    "no final newline": ({"master": GIT.rstrip()}, "git colonnade"),
    "a block scalar": ({"master": "ext_pillar:\n- git:\n  - |\n    a\n\n- vault: x\n"}, ORDER),
    "a trailing comma": ({"master": "---\next_pillar: [\n  {git: [a]},  # x\n]\n...\n"}, "git colonnade"),
    "JSON": ({"master": json.dumps({"ext_pillar": [{"vault": "x"}]}, indent=2)}, "colonnade vault"),
    "the user's options": ({"master": "colonnade:\n  inventory_grains: [site]\n"}, "colonnade"),
    "a colonnade.conf with more": ({"master.d/colonnade.conf": "timeout: 7\n"}, "colonnade"),
}
UNCLEAR = {
    "Salt ignores git under ext_pillar": {"master": GIT, "master.d/a.conf": "ext_pillar: [vault: x]\n"},
    "unclear how to edit ext_pillar": {"master": "other: &list [vault: x]\next_pillar: *list\n"},
    "unclear how to edit module_dirs": {"master": "module_dirs: /srv/x\n"},
    "Check default_include": {"master": "default_include: conf.d/*\n"},
}


class ConfigCase(unittest.TestCase):
    def lay_out(self, files):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        self.main = str(self.root / "master")
        self.write({"master": "", **files})

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_bytes(text.replace("ROOT", str(self.root)).encode())

    def load(self):
        defaults = {**salt.config.DEFAULT_MASTER_OPTS.copy(), "root_dir": str(self.root), "id": "master"}
        return dict(salt.config.master_config(self.main, defaults=defaults))


class Layouts(ConfigCase):
    def snapshot(self):
        return {file: (file.read_bytes(), file.lstat().st_mode) for file in self.root.rglob("*") if file.is_file()}

    def plan(self):
        draft = ConfigDraft(self.main)
        options = {**draft.config.settings.get("colonnade", {}), **OPTIONS}
        ConfigPlan(draft.config.settings, options, MODULE, GUARD_FILE, True).apply_to(draft)
        return draft

    def join(self):
        with Transaction() as transaction:
            transaction.write_config(self.plan())

    def remove(self):
        draft = ConfigDraft(self.main)
        for entry in (*list_own_entries(draft.config.settings, MODULE), *(("colonnade", name) for name in OPTIONS)):
            draft.delete(*entry)
        draft.delete_own_file()
        with Transaction() as transaction:
            transaction.write_config(draft)

    def test_other_entries_keep_their_order_and_removal_restores_every_byte(self):
        for title, (files, order) in LAYOUTS.items():
            with self.subTest(title):
                self.lay_out(files)
                original, before = self.snapshot(), self.load()
                self.join()
                after = self.load()
                self.assertEqual(list_names(after["ext_pillar"]), order.replace("colonnade", WITH_GUARD).split())
                others = [entry for entry in after["ext_pillar"] if entry not in OWN_ENTRIES]
                self.assertEqual(others, before["ext_pillar"] or [])
                self.assertEqual(list_names(after["engines"]), [*list_names(before["engines"]), "colonnade"])
                self.assertEqual(after["module_dirs"], [*before["module_dirs"], MODULE])
                self.assertEqual(after["colonnade"], {**before.get("colonnade", {}), **OPTIONS})
                self.assertEqual(after["file_roots"], before["file_roots"])
                self.assertEqual(self.plan().texts, {})
                self.remove()
                self.assertEqual(self.snapshot(), original)

    def test_an_unclear_layout_gets_the_lines_to_add(self):
        for reason, files in UNCLEAR.items():
            with self.subTest(reason):
                self.lay_out(files)
                with self.assertRaises(ColonnadeError) as caught:
                    self.plan()
                self.assertIn(reason, caught.exception.detail)
                self.assertIn(f"ext_pillar:\n- colonnade: {{}}\n- stack: {GUARD_FILE}\n", caught.exception.detail)

    def test_removal_keeps_later_edits_and_leaves_no_null_list(self):
        self.lay_out({"master": "timeout: 7\next_pillar:\n  - git: [a]\n"})
        self.join()
        self.write({"master": (self.root / "master").read_text().replace("  - git: [a]\n", "") + "# Later\n"})
        self.remove()
        self.assertEqual((self.root / "master").read_text(), "timeout: 7\n# Later\n")

    def test_a_link_and_its_target_keep_their_modes(self):
        self.lay_out({"real": BOTH})
        (self.root / "real").chmod(0o640)
        (self.root / "master").unlink()
        (self.root / "master").symlink_to("real")
        original = self.snapshot()
        self.join()
        self.assertIn("colonnade", (self.root / "real").read_text())
        self.remove()
        self.assertEqual(self.snapshot(), original)

    def test_an_interruption_restores_the_files(self):
        self.lay_out({"master": BOTH})
        original = self.snapshot()
        with self.assertRaises(KeyboardInterrupt), Transaction() as transaction:
            transaction.write_config(self.plan())
            raise KeyboardInterrupt
        self.assertEqual(self.snapshot(), original)

    def test_an_edit_during_the_preview_is_not_overwritten(self):
        self.lay_out({"master": BOTH})
        draft = self.plan()
        self.write({"master": GIT})
        with self.assertRaises(ColonnadeError), Transaction() as transaction:
            transaction.write_config(draft)
        self.assertEqual((self.root / "master").read_text(), GIT)
