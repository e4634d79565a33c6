"""The requests that a compilation's lookups make, with Salt's real compiler."""

import gc
import subprocess

import salt.config
import salt.pillar
from test_lookup import NESTED_PILLAR, TreeTestCase, build_line

from colonnade_salt.lib import bridge
from colonnade_salt.lib.compilation import Compilation
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.lookup_notes import LookupNote


class LookupRequests(TreeTestCase):
    def setUp(self) -> None:
        super().setUp()
        self.write({"tree/top.sls": "base: {'*': [a]}"})
        self.errors: dict[str, str] = {}
        self.version = 1
        self.silence("colonnade_salt.lib.lookup", "colonnade_salt.lib.pillar")
        # A compilation must end without the garbage collector's help.
        gc.collect()
        gc.disable()
        self.addCleanup(gc.enable)
        self.addCleanup(gc.collect)

    def answer(self, redis: None, conf: dict, minion: str, pillarenv: str, deadline: float) -> dict:
        bridge._encode_request(None, conf, minion, pillarenv, 1000)
        if "secret" not in conf:
            return {"clock": 1, "collections": [], "pillar": {}}
        wanted = {f"colonnade_secret/{conf['secret']}": {"name": conf["secret"], "env": conf.get("saltenv")}}
        wanted |= {str(index): entry for index, entry in enumerate(conf.get("expected_secrets", ()))}
        self.requests.append([entry["name"] for entry in wanted.values()])
        codes = {key: self.errors.get(entry["name"]) for key, entry in wanted.items()}
        if code := next(iter(codes.values())) or ("kms_refused" in codes.values() and "kms_refused"):
            raise ColonnadeError(code)
        values = {key: f"{entry['name']} {entry.get('env')} {self.version}" for key, entry in wanted.items()}
        return {"clock": 1, "collections": [], "pillar": {key: values[key] for key in values if not codes[key]}}

    def compile(self, *names: str, pillarenv: str | None = None) -> dict:
        if names:
            self.write({"tree/a.sls": "".join(build_line(name, name) for name in names)})
        self.requests.clear()
        compiler = salt.pillar.Pillar(self.opts, {"saltversion": "3008"}, "web-1", "base", pillarenv=pillarenv)
        result = compiler.compile_pillar()
        self.assertEqual([item for item in gc.get_objects() if type(item) is Compilation and item.secrets], [])
        return result

    def test_a_second_compilation_makes_one_request_and_gets_the_current_values(self) -> None:
        self.compile("a", "b", "c")
        self.assertEqual(self.requests, [["a"], ["b"], ["c"]])
        self.version = 2
        self.assertEqual(self.compile()["c"], "c base 2")
        self.assertEqual(self.requests, [["a", "b", "c"]])

    def test_a_new_name_costs_a_request_and_a_dropped_one_is_sent_once_more(self) -> None:
        self.compile("a", "b", "c")
        self.compile("a", "new", "c")
        self.assertEqual(self.requests, [["a", "b", "c"], ["new"]])
        self.compile()
        self.assertEqual(self.requests, [["a", "new", "c"]])

    def test_a_broken_secret_fails_only_a_tree_that_still_uses_it(self) -> None:
        for code in ("unknown_secret", "kms_refused"):
            self.errors = {}
            self.compile("a", "b", "c")
            self.errors = {"b": code}
            self.assertIn("_errors", self.compile())
            self.assertEqual([name for name, _ in LookupNote(str(self.root), "web-1").read()], ["a", "b", "c"])
            self.assertNotIn("_errors", self.compile("a", "c"))

    def test_a_template_that_fails_leaves_no_values_behind(self) -> None:
        self.write({"tree/a.sls": build_line("a", "a") + "b: {{ missing.key }}"})
        self.assertIn("_errors", self.compile())
        self.assertEqual(self.read_note(), [("a", "base")])

    def test_an_outage_is_not_waited_for_twice(self) -> None:
        self.compile("a", "b")
        self.errors = {"a": "timeout"}
        self.assertIn("_errors", self.compile())
        self.assertEqual(self.requests, [["a", "b"]])

    def test_many_long_names_are_split_over_requests_that_fit(self) -> None:
        names = [f"{number:03}{'n' * 200}" for number in range(150)]
        self.compile(*names)
        self.assertEqual(self.compile()[names[-1]], f"{names[-1]} base 1")
        self.assertEqual([name for request in self.requests for name in request], names)
        self.assertLess(len(self.requests), 12)

    def test_each_file_gets_the_value_for_its_own_environment(self) -> None:
        self.opts["pillar_roots"]["stage"] = [str(self.root / "stage")]
        text = "{% set saltenv = 'base' %}{% import_yaml 'data.yaml' as data %}imported: {{ data.key }}\n"
        files = {"top.sls": "stage: {'*': [s]}", "s.sls": f"include: [t]\n{text}", "t.sls": build_line("t", "a")}
        self.write({f"stage/{name}": text for name, text in {**files, "data.yaml": build_line("key", "a")}.items()})
        for _ in range(2):
            result = self.compile("a")
            self.assertEqual([result[key] for key in ("a", "t", "imported")], ["a base 1", "a stage 1", "a stage 1"])
        self.assertEqual(self.requests, [["a", "a"]])

    def test_a_pillarenv_fetches_no_secret_of_another(self) -> None:
        self.opts["pillar_roots"]["stage"] = [str(self.root / "stage")]
        self.write({"stage/top.sls": "stage: {'*': [s]}", "stage/s.sls": build_line("s", "s") + build_line("t", "t")})
        self.compile("a", "b", pillarenv="base")
        self.compile(pillarenv="stage")
        self.assertEqual(self.requests, [["s"], ["t"]])
        self.compile(pillarenv="base")
        self.assertEqual(self.requests, [["a", "b"]])

    def test_a_nested_compiler_shares_the_request(self) -> None:
        self.write({"own/pillar/nested.py": NESTED_PILLAR, "git/top.sls": "base: {'*': [g]}"})
        self.write({"git/g.sls": build_line("g", "g")})
        self.opts["ext_pillar"].append({"nested": str(self.root / "git")})
        self.compile("a")
        self.assertEqual(self.compile()["g"], "g base 1")
        self.assertEqual(self.requests, [["a", "g"]])

    def read_note(self) -> list[tuple[str, str | None]]:
        return LookupNote(str(self.root), "web-1").read()

    def test_top_files_macros_and_python_files_have_their_environment_under_dunder_env(self) -> None:
        self.opts["pillar_roots"] = {"__env__": [str(self.root / "any")]}
        files = {
            "top.sls": "{% set _ = salt['colonnade.secret']('top') %}{{ saltenv }}: {'*': [m, p]}",
            "macros.jinja": "{% macro get() %}{{ salt['colonnade.secret']('m') }}{% endmacro %}",
            "m.sls": "{% from 'macros.jinja' import get %}m: {{ get() }}",
            "p.sls": "#!py\ndef run():\n    return {'p': __salt__['colonnade.secret']('p')}\n",
        }
        self.write({f"any/{name}": text for name, text in files.items()})
        result = self.compile(pillarenv="feature")
        self.assertEqual([result["m"], result["p"]], ["m feature 1", "p feature 1"])
        self.assertEqual(self.read_note(), [(name, "feature") for name in ("top", "m", "p")])

    def test_a_git_branch_is_the_environment_of_its_files(self) -> None:
        self.write({"repo/top.sls": "{{ saltenv }}: {'*': [g]}", "repo/g.sls": build_line("g", "g")})
        for command in ("init -b master", "add .", "-c user.name=a -c user.email=a@b commit -m x", "branch stage"):
            subprocess.run(["git", *command.split()], cwd=self.root / "repo", check=True, capture_output=True)
        # Without the role of a master, Salt fetches during the compilation.
        self.opts |= {"git_pillar_provider": "gitpython", "__role": "minion"}
        self.opts["ext_pillar"].insert(0, {"git": [f"__env__ file://{self.root}/repo"]})
        self.assertEqual(self.compile("a", pillarenv="stage")["g"], "g stage 1")
        self.assertEqual(self.compile()["g"], "g base 1")

    def test_names_that_were_noted_without_an_environment_are_not_tested_forever(self) -> None:
        self.compile("a")
        (note,) = (self.root / "colonnade-lookups").iterdir()
        note.write_text("a\ndropped\n")
        self.assertEqual(self.read_note(), [("a", None), ("dropped", None)])
        self.compile()
        self.assertEqual(self.read_note(), [("a", "base")])

    def test_a_broken_secret_that_the_tree_has_dropped_leaves_the_note(self) -> None:
        self.compile("a", "b")
        self.errors = {"b": "kms_refused"}
        self.compile("a")
        self.assertEqual((self.requests, self.read_note()), ([["a", "b"], ["a"]], [("a", "base")]))
