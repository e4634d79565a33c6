"""``colonnade.secret`` in Salt's real compiler. test/salt/lookup-bridge.long.test.ts has the merger's side."""

import logging
import pathlib
import tempfile
import unittest
from unittest import mock

import salt.config
import salt.pillar

from colonnade_salt.lib import inventory, lookup, pillar, request_checks
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.lookup_notes import LookupNote
from colonnade_salt.lib.marks import Marks

MODULE = pathlib.Path(__file__).parents[1] / "colonnade_salt"
# This does what git_pillar does.
NESTED_PILLAR = """
import salt.pillar
def ext_pillar(minion_id, pillar, root):
    opts = {**__opts__, "pillar_roots": {"base": [root]}}
    return salt.pillar.Pillar(opts, __grains__, minion_id, "base").compile_pillar(ext=False)
"""
# A runner can compile another minion's pillar in the middle of this one.
OTHER_MINION = """#!py
from salt.pillar import Pillar
def run():
    return {"other": Pillar(dict(__opts__), {}, "db-1", "base").compile_pillar(ext=False)["a"]}
"""


def build_line(key: str, name: str) -> str:
    return f"{key}: {{{{ salt['colonnade.secret']('{name}') | yaml_encode }}}}\n"


class TreeTestCase(unittest.TestCase):
    """A master with a tree in ``tree``, whose requests go to the subclass's ``answer``."""

    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write({"master": f"id: master\nroot_dir: {self.root}", "pki/minions/web-1": ""})
        self.opts = {
            **salt.config.master_config(str(self.root / "master")),
            "cachedir": str(self.root),
            "pki_dir": str(self.root / "pki"),
            "extension_modules": str(self.root / "own"),
            "module_dirs": [str(MODULE)],
            "pillar_roots": {"base": [str(self.root / "tree")]},
            "ext_pillar": [{"colonnade": {"master": "m1", "token": "t"}}],
        }
        self.requests = []
        for module in (lookup, pillar):
            self.enterContext(mock.patch.multiple(module, ask=self.answer, import_redis=lambda: None))
        self.silence("salt.pillar", "salt.utils.templates")

    def silence(self, *loggers: str) -> None:
        for name in loggers:
            self.enterContext(mock.patch.object(logging.getLogger(name), "disabled", True))

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)


class Lookups(TreeTestCase):
    def setUp(self) -> None:
        super().setUp()
        self.write({"tree/top.sls": "base: {'*': [a, b]}", "tree/a.sls": build_line("a", "db"), "tree/b.sls": ""})
        self.opts["ext_pillar"][0]["colonnade"]["inventory_token_file"] = "t"
        self.error = None
        self.enterContext(mock.patch.object(inventory, "in_time", return_value="digest"))

    def answer(self, redis: None, conf: dict, minion: str, pillarenv: str, deadline: float) -> dict:
        name = conf.get("secret")
        self.requests.append((name, minion, pillarenv, conf.get("inventory_digest")))
        if name and self.error:
            raise self.error
        secrets = {f"colonnade_secret/{name}": f"{name} of {minion}"} if name else {}
        return {"clock": 1, "collections": [], "pillar": secrets}

    def create_compiler(self, pillarenv: str | None = None, **grains: str) -> salt.pillar.Pillar:
        return salt.pillar.Pillar(self.opts, {"saltversion": "3008", **grains}, "web-1", "base", pillarenv=pillarenv)

    def check_tree(self, secrets: dict[str, list[str]]) -> str:
        def answer(redis: None, conf: dict, minion: str, *_: object) -> dict:
            self.requests.append(minion)
            if not set(conf.get("probe_secrets", ())) <= set(secrets.get(minion, ())):
                raise self.error or ColonnadeError("unknown_secret")
            return {"pillar": {}}

        self.write({f"pki/minions/{minion}": "" for minion in secrets})
        self.opts["ext_pillar"] = [{"colonnade": {"master": "m1", "token": "t"}}]
        without_setup = {"check_setup": lambda _: [], "check_redis_copy": lambda: []}
        with mock.patch.multiple(request_checks, ask=answer, import_redis=lambda: None, **without_setup):
            findings = request_checks.check_master({**self.opts, "engines": ["colonnade"]}, "web-1")["findings"]
        return "\n".join(f"{finding['level']}: {finding['message']}" for finding in findings)

    def test_the_check_names_a_secret_that_no_minion_can_look_up(self) -> None:
        secrets = {"mail-1": ["mail"], "web-1": ["db"]}
        text = build_line("b", "mail") + "{# " + build_line("c", "old") + "#}{{ salt['colonnade.secret'](name) }}\n"
        self.write({"tree/b.sls": text})
        self.assertEqual(self.check_tree(secrets), "")
        self.write({"tree/b.sls": "\ufeff" + (text + build_line("d", "mial")).replace("\n", "\r\n")})
        self.assertRegex(self.check_tree(secrets), r"^warning: b\.sls:4 looks up 'mial'.*$")
        self.error = ColonnadeError("timeout")
        self.assertRegex(self.check_tree(secrets), "^advice: Could not check.*$")

    def test_the_check_limits_its_requests_in_a_large_fleet(self) -> None:
        secrets = {f"app-{number}": [] for number in range(150)} | {"web-1": ["db"]}
        self.assertRegex(self.check_tree(secrets), "^warning: .* 100 of 151 minions")
        LookupNote(str(self.root), "web-1").replace("null", [("db", "base")])
        self.assertEqual(self.check_tree(secrets), "")

    def test_the_check_tests_names_that_are_in_use_together(self) -> None:
        names = ["db", *(f"name-{number}" for number in range(150))]
        self.write({"tree/b.sls": "".join(build_line(name, name) for name in names)})
        LookupNote(str(self.root), "web-1").replace("null", [(name, "base") for name in names])
        self.assertEqual(self.check_tree({"web-1": names}), "")
        self.assertLess(len(self.requests), 10)
        self.assertRegex(self.check_tree({"web-1": names[1:]}), "^warning: .* looks up 'db'.*$")

    def test_the_check_gives_up_after_many_refusals(self) -> None:
        names = ["db", *(f"name-{number}" for number in range(50))]
        self.write({"tree/b.sls": "".join(build_line(name, name) for name in names)})
        secrets = {f"app-{number}": [] for number in range(90)} | {"web-1": names}
        self.assertRegex(self.check_tree(secrets), "^advice: .*not tested.*$")
        self.assertLess(len(self.requests), 1200)

    def test_the_check_does_not_blame_a_name_for_another_error(self) -> None:
        self.write({"tree/b.sls": build_line("b", "mail")})
        self.error = ColonnadeError("bad_request", "Change it to serve: live")
        self.assertRegex(self.check_tree({"web-1": []}), r"^warning: .*'db'.*serve: live\.\nwarning: .*serve: live\.$")

    def test_a_minion_chooses_neither_its_id_nor_its_scopes(self) -> None:
        self.opts["pillar_roots"]["dev"] = self.opts["pillar_roots"]["base"]
        text = "{% set opts = grains %}note: {{ grains.note | yaml_encode }}\n" + build_line("b", "mail")
        self.write({"tree/top.sls": "dev: {'*': [a, b]}", "tree/b.sls": text})
        note = build_line("c", "root")
        result = self.create_compiler("dev", id="db-1", note=note).compile_pillar()
        self.assertEqual((result["a"], result["b"], result["note"]), ("db of web-1", "mail of web-1", note))
        self.assertEqual(self.requests[:-1], [(name, "web-1", "auto", "digest") for name in ("db", "mail")])
        self.assertEqual(LookupNote(str(self.root), "web-1").read(), [("db", "dev"), ("mail", "dev")])

    def test_the_yaml_filter_keeps_a_mapping_or_a_list_intact_at_any_depth(self) -> None:
        strings = ["abc #def", "a: b", "yes", "0123", "1e3", "2027-01-01", "", " it's \"x\" ", "{[,"]
        strings += ["\u00e9\U0001f511", "first\nsecond\n", "a\n\n  b\n---\nc", "word " * 60]
        mapping = {"z": strings, 80: {"tiny": 1e-7, "big": 2**63, "on": True, "none": None}, "bytes": b"\xff\0" * 60}
        call = "salt['colonnade.secret']('db')"
        lines = [f"a: {{{{ {call} | yaml }}}}", "b:", "  deep:", f"    - key: {{{{ {call} | yaml }}}}"]
        self.write({"tree/a.sls": "\n".join([*lines, f"c: {{{{ {{'inner': [{call}]}} | yaml }}}}"])})
        for value in (mapping, strings):
            with mock.patch.object(pillar, "ask", return_value={"pillar": {"colonnade_secret/db": value}}):
                result = self.create_compiler().compile_pillar(ext=False)
            self.assertEqual(result, {"a": value, "b": {"deep": [{"key": value}]}, "c": {"inner": [value]}})

    def test_a_value_is_cached_for_one_compilation_and_is_unavailable_outside_it(self) -> None:
        self.write({"tree/b.sls": "{% import_yaml 'a.sls' as other %}b: {{ other.a }}"})
        compiler = self.create_compiler()
        for _ in range(2):
            self.assertEqual(compiler.compile_pillar()["b"], "db of web-1")
        self.assertEqual([name for name, *_ in self.requests], ["db", None, "db", None])
        with self.assertRaisesRegex(RuntimeError, "only in pillar files"):
            compiler.functions["colonnade.secret"]("db")

    def test_a_failure_ends_the_requests_even_in_a_nested_compiler(self) -> None:
        self.write({"own/pillar/nested.py": NESTED_PILLAR, "tree/b.sls": build_line("b", "mail")})
        self.opts["ext_pillar"].insert(0, {"nested": self.opts["pillar_roots"]["base"].pop()})
        self.error = ColonnadeError("bad_request", "request 1-0: 'the name is too long'")
        with self.assertLogs("colonnade_salt") as logs:
            result = self.create_compiler().compile_pillar()
        self.assertEqual(result, {"_errors": ["Failed to load ext_pillar colonnade: COLONNADE_BAD_REQUEST"]})
        self.assertEqual({name for name, *_ in self.requests}, {"db"})
        self.assertIn("the name is too long", logs.output[0])
        self.assertEqual(Marks(str(self.root)).read("web-1").cause, "bad_request")

    def test_a_nested_compiler_for_another_minion_gets_that_minions_secret(self) -> None:
        self.write({"tree/top.sls": "base: {'*': [a], web-1: [b]}", "tree/b.sls": OTHER_MINION})
        result = self.create_compiler().compile_pillar()
        self.assertEqual((result["a"], result["other"]), ("db of web-1", "db of db-1"))

    def test_a_sites_own_module_of_the_same_name_keeps_working(self) -> None:
        self.write({"own/modules/colonnade.py": "def own(): return 1", "tree/b.sls": "b: {{ salt.colonnade.own() }}"})
        result = self.create_compiler().compile_pillar()
        self.assertEqual((result["a"], result["b"]), ("db of web-1", 1))
