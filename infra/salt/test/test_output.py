"""The output of ``salt-run colonnade.explain``."""

import importlib.util
import pathlib
import unittest

from colonnade_salt.lib.masking import MASK, mask_fields

FILE = pathlib.Path(__file__).parent.parent / "colonnade_salt" / "output" / "colonnade.py"


def load():
    spec = importlib.util.spec_from_file_location("colonnade_output", FILE)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


ROOT = {"pid": "p1", "tgt_type": "root", "tgt_id": "*", "pillarenv": "base"}
WEB = {"pid": "p2", "tgt_type": "collection", "tgt_id": "web", "pillarenv": "collection:web;user:ann"}
OWN = {"pid": "p3", "tgt_type": "minion", "tgt_id": "web-1", "pillarenv": "minion_id:web-1;master:m1"}
FOUND = {
    "minion": "web-1",
    "master": "m1",
    "pillarenv": "base,collection:web;user:ann",
    "clock": 7,
    "outputter": "colonnade",
    "keys": {
        "from_files": {"value": "here", "from": ["sls"]},
        "motd": {"value": "Grüße\n", "from": ["colonnade"], "winner": WEB, "overrode": [ROOT]},
        "nginx": {
            "value": {"user": "www", "workers": 4},
            "from": ["sls", "colonnade"],
            "merged": {"sls": ["nginx:user"], "colonnade": ["nginx:workers"]},
            "winner": ROOT,
            "overrode": [],
        },
        "password": {"value": "*******", "from": ["colonnade"], "winner": OWN, "overrode": []},
    },
}
TREE = """\
web-1 of m1, clock 7, pillarenv base,collection:web;user:ann
├─ from_files = "here"
│  └─ from sls
├─ motd = "Grüße\\n"
│  ├─ from colonnade
│  ├─ won  collection:web  p2
│  └─ over base  p1
├─ nginx = {"user": "www", "workers": 4}
│  ├─ from sls: nginx:user
│  ├─ from colonnade: nginx:workers
│  └─ won  base  p1
└─ password = *******
   ├─ from colonnade
   └─ won  minion_id:web-1;master:m1  p3"""


class Output(unittest.TestCase):
    def test_an_explanation_is_a_tree(self):
        self.assertEqual(load().output(FOUND), TREE)

    def test_number_keys_bytes_and_masked_fields_show_as_what_they_are(self):
        key = {"value": {80: [b"\x8b\xff"], "80": MASK}, "from": ["colonnade"]}
        line = load().output({**FOUND, "keys": {"x": key}}).splitlines()[1]
        self.assertEqual(line, '└─ x = {80: [!!binary i/8=], "80": *******}')

    def test_errors_and_notes_come_first(self):
        found = {**FOUND, "keys": {}, "errors": ["COLONNADE_TIMEOUT"], "note": "run it again"}
        lines = load().output(found).splitlines()
        self.assertEqual(lines[1:], ["error: COLONNADE_TIMEOUT", "note: run it again", "└─ (no such key)"])

    def test_what_is_no_explanation_is_shown_as_it_is(self):
        self.assertEqual(load().output("Colonnade has no minion"), "Colonnade has no minion")
        self.assertEqual(load().output({"a": [1]}), '{\n    "a": [\n        1\n    ]\n}')


def fields_of(values):
    return [{"path": path, "value": value} for path, value in values.items()]


class Masks(unittest.TestCase):
    def test_only_secret_fields_are_masked(self):
        ours = {80: b"\0", "80": "s1", "a:b": [{"user": "u", "pw": "s2"}], "tls": {"key": "s3", "cert": "c"}, "e": {}}
        told = {"80": {"!binary": "AA=="}, "'80'": MASK, r"a\:b:0:user": "u", r"a\:b:0:pw": MASK, "e": {}}
        fields = fields_of({**told, "tls": {"key": MASK, "cert": "c"}})
        masked = {**ours, "80": MASK, "a:b": [{"user": "u", "pw": MASK}], "tls": {"key": MASK, "cert": "c"}}
        self.assertEqual(mask_fields({"of_sls": 1, **ours}, ours, fields), {"of_sls": 1, **masked})

    def test_what_pillar_api_does_not_show_is_masked(self):
        for ours, told, masked in (
            ({"a": "secret"}, {"": MASK}, MASK),
            ({"a": "secret", "b": 1}, {"a": "plain by now", "b": 1}, {"a": MASK, "b": 1}),
            ({"a": {"secret key": 1}}, {"a:b": 1}, {"a": MASK}),
            ({"a": {"secret key": 1}}, {"a": {"b": 1}}, {"a": MASK}),
            (["secret", "plain"], {"0": "plain", "1": MASK}, [MASK, MASK]),
            ({"a": "secret"}, {"a": {"!new": "secret"}}, MASK),
            ({"a": "secret"}, {}, MASK),
        ):
            self.assertEqual(mask_fields(ours, ours, fields_of(told)), masked)


class CheckOutput(unittest.TestCase):
    def test_the_last_line_reflects_the_findings(self):
        for level, retcode, verdict in (
            ("advice", 0, "No problems found."),
            ("warning", 0, "The check passed with warnings."),
            ("warning", 1, "The check failed."),
        ):
            report = {"outputter": "colonnade", "version": "1", "passed": [], "retcode": retcode}
            text = load().output({**report, "findings": [{"level": level, "message": "Look."}]})
            self.assertEqual(text.splitlines()[-1], verdict)


if __name__ == "__main__":
    unittest.main()
