"""How ``colonnade.move_secrets`` finds, names and replaces secrets. Hex digits stand in for gpg's ciphertext."""

import json
import pathlib
import re
import subprocess
import tempfile
import textwrap
import types
import unittest
from unittest import mock

import salt.utils.templates
import salt.utils.yaml

from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.move_secrets.finder import Selection
from colonnade_salt.lib.move_secrets.lint import find_lookups, find_unquoted
from colonnade_salt.lib.move_secrets.patches import require_patch_path, write_patches
from colonnade_salt.lib.move_secrets.plan import _find_secrets
from colonnade_salt.lib.move_secrets.report import _list_warnings
from colonnade_salt.lib.move_secrets.rewrite import group_by_file, keeps_values, rewrite
from colonnade_salt.lib.move_secrets.store import SecretStore
from colonnade_salt.lib.move_secrets.tree_files import read_tree_files

MESSAGE = re.compile(r"-----BEGIN PGP MESSAGE-----\s+([0-9a-f]+)\s+-----END PGP MESSAGE-----")


def encrypt(text, indent=0):
    message = f"-----BEGIN PGP MESSAGE-----\n\n{text.encode().hex()}\n-----END PGP MESSAGE-----"
    return textwrap.indent(message, " " * indent)


def decrypt(value):
    if isinstance(value, dict):
        return {key: decrypt(item) for key, item in value.items()}
    if isinstance(value, list):
        return list(map(decrypt, value))
    if isinstance(value, str) and MESSAGE.search(value):
        return MESSAGE.sub(lambda match: bytes.fromhex(match[1]).decode(), value).rstrip("\n")
    return value


def render(text, values, site):
    context = {"opts": {}, "saltenv": None, "salt": {"colonnade.secret": values.get}, "site": site}
    renderers = {
        "jinja": lambda source: salt.utils.templates.render_jinja_tmpl(source, context),
        "yaml": salt.utils.yaml.safe_load,
        "gpg": decrypt,
    }
    result = text
    for name in text[2:].split()[0].split("|") if text.startswith("#!") else ("jinja", "yaml"):
        result = renderers[name](result)
    return repr(result)


def create_store(stored=None, envs=()):
    """``stored`` has each secret's value by its name, which may be followed by a space and a collection or scope."""
    pillars = []
    for key in stored or {}:
        name, _, scope = key.partition(" ")
        kind = "root" if scope in ("base", "stage") else "minion" if ";" in scope else "collection"
        place = {"tgt_type": kind, "tgt_id": scope or "north.secrets", "pillarenv": scope}
        outline = {"outline": stored[key]} if isinstance(stored[key], dict) else {}
        pillars.append({"pid": key, "name": f"colonnade_secret/{name}", "hidden": True, **place, **outline})
    lists = {
        "/collections": [{"id": "web", "parent_id": "prod"}, {"id": "south", "parent_id": None}],
        "/masters/north/minions": [{"collections": [], "rule_collections": ["web"]}],
    }
    module = "colonnade_salt.lib.move_secrets.store"
    with (
        mock.patch(f"{module}.call_api", return_value={"envs": envs}),
        mock.patch(f"{module}.search_all", return_value=pillars),
        mock.patch(f"{module}.list_all", lambda _options, _token, route: lists[route]),
    ):
        store = SecretStore({"master": "north"}, "token")
    store._call = lambda _, route: {"envs": envs, "value": (stored or {}).get(route[9 : -len("/reveal")])}
    return store


class MoveSecrets(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.root, self.patch = self.folder / "pillar", self.folder / "patch"

    def find(self, texts, roots=(("base", ""),), secrets=(), plain=(), secret_files=(), decrypted_keys=()):
        for name, text in texts.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_bytes(text.encode())
        self.files = read_tree_files([(env, str(self.root / folder)) for env, folder in roots], "jinja|yaml")
        selection = Selection(secrets, plain, secret_files, decrypted_keys)
        plan = _find_secrets(self.files, selection, decrypt, create_store(), {})
        self.finder, self.secrets = plan.finder, plan.secrets
        return {secret.name: secret.value for secret in self.secrets}

    def write_patches(self):
        texts = {file: rewrite(file, secrets) for file, secrets in group_by_file(self.secrets).items()}
        return write_patches(str(self.patch), texts, str(self.folder / "cache"))

    def git(self, *args, folder=""):
        subprocess.run(["git", *args], cwd=self.root / folder, check=True, capture_output=True)

    def follow(self, instruction):
        folder, command = instruction.removeprefix("in ").split(", run: ")
        subprocess.run(command, shell=True, cwd=folder, check=True, capture_output=True)

    def assert_moves(self, text, expected):
        """Apply the patch as the report says, compare the renderings, and return the patched text."""
        self.assertEqual(self.find({"my app.sls": text}), expected)
        self.assertEqual(self.finder.not_moved, {})
        self.assertTrue(self.files[0].is_template or keeps_values(self.files[0], self.secrets, decrypt))
        (self.root / "my app.sls").chmod(0o600)
        self.follow(*self.write_patches())
        self.assertEqual((self.root / "my app.sls").stat().st_mode & 0o777, 0o600)
        patched = (self.root / "my app.sls").read_bytes().decode()
        for site in ("ams", "ber", "new"):
            self.assertEqual(render(patched, expected, site), render(text, {}, site))
        self.assertEqual((self.find({}), self.finder.not_moved), ({}, {}))
        return patched

    def test_a_gpg_file_gains_jinja_and_keeps_its_comments(self):
        text = f"#!yaml|gpg\n# Shop\ndb:\n  login: | # from Ann\n{encrypt('a #b', 4)}\n\n  # Usual\n  port: 1\n"
        lookup = "{{ salt['colonnade.secret']('db/login') | yaml_encode }}"
        patched = self.assert_moves(text, {"db/login": "a #b"})
        self.assertEqual(patched, f"#!jinja|yaml\n# Shop\ndb:\n  login: {lookup} # from Ann\n\n  # Usual\n  port: 1\n")
        self.assertEqual(self.patch.stat().st_mode & 0o777, 0o600)

    def test_text_that_looks_like_jinja_stays_text(self):
        self.assert_moves("#!yaml\nalert: '{{{ $a }} {% b ${#c}'\npassword: 'x{{y'\n", {"password": "x{{y"})
        self.assert_moves("{% raw %}\nalert: '{{ a }}'\npassword: abc\nb: 1\n{% endraw %}\n", {"password": "abc"})

    def test_lists_anchors_and_longer_strings(self):
        url = json.dumps(f"db://ann:{encrypt('three')}@host")
        text = f"#!yaml|gpg\ncodes:\n- &first |\n{encrypt('one', 2)}\n- |-\n{encrypt('two', 2)}\ncopy: *first\n"
        self.assert_moves(f"{text}url: {url}\n", {"codes": "one", "codes-2": "two", "url": "db://ann:three@host"})

    def test_plain_values_keep_their_types(self):
        text = "a: {password: &p 123456, b: [{token: 'it''s'}]}\nc:\n  secret:\n    two\n    words # why\n  token: no\n"
        self.assert_moves(text, {"a/password": 123456, "a/b/token": "it's", "c/secret": "two words"})

    def test_a_plain_value_can_continue_with_a_dash(self):
        self.assert_moves("password: a\n  - b\n", {"password": "a - b"})

    def test_a_secret_whose_anchor_follows_its_tag_is_named(self):
        found = self.find({"a.sls": "password: !!str &p abc\ncopy: *p\n"})
        self.assertEqual((found, list(self.finder.not_moved)), ({}, ["a.sls:1"]))

    def test_a_multiline_key_in_files_as_people_save_them(self):
        text = "tls:\n  private_key: |\n    a: b\n\n     c\n  password: last"
        for variant in (text, f"\ufeff{text}", f"#!yaml\n{text}\n".replace("\n", "\r\n")):
            with self.subTest(variant):
                patched = self.assert_moves(variant, {"tls/private_key": "a: b\n\n c\n", "tls/password": "last"})
                self.assertIn(patched.count("\r\n"), (0, patched.count("\n")))

    def test_bytes_that_are_decrypted_before_yaml(self):
        self.assert_moves(f"#!gpg|yaml\nblob: !!binary |\n{encrypt('////' * 40, 2)}\n", {"blob": b"\xff" * 120})

    def test_branches_inside_a_block_scalar(self):
        branches = ["{%- if site == 'ams' %}", encrypt("one", 2), "{%- elif site == 'ber' %}", encrypt("two", 2)]
        text = "\n".join(["#!jinja|yaml|gpg", "login: |", *branches, "{% endif %}", "port: 1"])
        self.assert_moves(text, {"ams/login": "one", "ber/login": "two"})

    def test_a_jinja_variable_moves_and_its_unquoted_use_is_named(self):
        text = "{% set password = 'abc' %}\na: {{ password }}\nb: {{ password | yaml_encode }}\n"
        self.assert_moves(text, {"password": "abc"})
        self.assertEqual(list(find_unquoted(self.files[0])), ["my app.sls:2"])

    def test_arguments_correct_the_guess(self):
        texts = {"a.sls": "a: {license: x, token: y}", "private/b.sls": "include: [a]\nb: z"}
        found = self.find(texts, secrets=["a:lic*", "typo"], plain=["a:token"], secret_files=["private.*"])
        self.assertEqual(found, {"a/license": "x", "b": "z"})
        [problem] = self.finder.describe_unmatched()
        self.assertRegex(problem, "^secrets=typo matches nothing")

    def test_an_argument_that_matches_nothing_gets_the_right_form(self):
        for argument, glob, advice in (
            ("secrets", "license", "did you mean app:license?"),
            ("plain", "win/pin_password", "did you mean win:pin_password?"),
            ("plain", "prod/win/pin_password", "did you mean win:pin_password?"),
            ("plain", "nosuch", "such as db:password"),
            ("secret_files", "nosuch", "such as private.db"),
        ):
            self.find({"a.sls": "app: {license: x}\nwin: {pin_password: y}"}, **{argument: [glob]})
            [problem] = self.finder.describe_unmatched()
            self.assertRegex(problem, f"^{argument}={glob} matches nothing: .*{re.escape(advice)}$")

    def test_every_secret_to_rotate_is_named(self):
        names = self.find({"a.sls": "".join(f"app{index}: {{password: abc}}\n" for index in range(30))})
        plan = types.SimpleNamespace(files=self.files, secrets=self.secrets)
        warnings = _list_warnings(plan, types.SimpleNamespace(collect=lambda _: []), [])
        self.assertEqual([warning.split(": ")[1].split(", ") for warning in warnings], [sorted(names)] * 2)

    def test_each_line_that_stays_is_named(self):
        texts = {
            "a.sls": "password: Xy7-kq29zz\n# It is Xy7-kq29zz.\nurl: db://ann:abc@{{ site }}\ncopy: -pXy7-kq29zz",
            "b.sls": f"vault: |\n{encrypt('one', 2)}\nfor_minion: |\n{encrypt('two', 2)}",
            "c.sls": "#!yaml|gpg\na: |\n" + encrypt("a", 2).replace("61", "other key"),
            "d.sls": f"#!gpg|yaml\n{encrypt('a: b')}",
            "e.sls": "{% import_yaml 'used.yaml' as used %}",
            "unused.yaml": "token: x",
            "used.yaml": "psk: x",
        }
        self.assertEqual(set(self.find(texts, decrypted_keys=["vault"])), {"password", "copy", "vault", "psk"})
        expected = {"a.sls:2", "a.sls:3", "b.sls:6", "c.sls:2", "d.sls:2", "unused.yaml:1"}
        self.assertEqual(set(self.finder.not_moved), expected)

    def test_jinja_at_the_margin_does_not_end_a_block_scalar(self):
        for line in ("{{ site | indent(2, true) }}", "{% if site == 'new' %}  a\n{% endif %}"):
            with self.subTest(line):
                self.assert_moves(f"conf: |\n{line}\n  token: text\n{{{{ site }}}}:\n  psk: abc\n", {"psk": "abc"})

    def test_a_statement_before_a_key_does_not_indent_it(self):
        self.assert_moves("db:\n  port: 1\n  {% if site == 'new' %}password: abc{% endif %}\n", {"db/password": "abc"})

    def test_a_secret_that_depends_on_jinja_is_named(self):
        for text in (
            "password: {% if site %}'abc'{% else %}'def'{% endif %}\n",
            "password: {{ 'abc' if site else 'def' }}\n",
            "{% set password = 'abc' if site else 'def' %}\n",
            "{% set db = dict(password='abc') %}\n",
            "{% if site %}private_key: |\n  abc\n{%- endif %}",
            "{% if site %}private_key: |+\n  abc\n{% endif %}\n",
        ):
            with self.subTest(text):
                self.assertEqual((self.find({"a.sls": text}), list(self.finder.not_moved)), ({}, ["a.sls:1"]))
                self.assertEqual((self.find({}, plain=["p*"]), self.finder.not_moved), ({}, {}))

    def test_jinja_without_a_secret_is_not_named(self):
        text = "{% set token = 'a/' ~ site %}\npassword: {{ token if site == 'ams' else '' }}\n"
        self.assert_moves(text + "{% if site %}\nprivate_key: |\n  abc\n{%- endif %}\n", {"private_key": "abc\n"})

    def test_a_file_without_jinja_is_compared_with_its_patch(self):
        self.find({"a.sls": "password: abc\n"})
        self.secrets[0].value = "other"
        self.assertFalse(keeps_values(self.files[0], self.secrets, decrypt))

    def test_gpg_stays_while_a_file_may_need_it(self):
        for rest in ("a: {{ site }}", "a: |\n" + encrypt("a", 2).replace("61", "other key")):
            self.find({"a.sls": f"#!jinja|yaml|gpg\npassword: abc\n{rest}\n"})
            self.assertRegex(rewrite(self.files[0], self.secrets), r"^#!jinja\|yaml\|gpg\npassword: \{\{")

    def test_a_secret_never_becomes_part_of_a_name(self):
        self.assertEqual(set(self.find({"a.sls": "token: Xy7-kq29zz\nXy7-kq29zz: {psk: abc}"})), {"psk"})

    def test_a_computed_name_is_recognized(self):
        self.find({"a.sls": "a: {{ salt['colonnade.secret']('a/' ~ site) }}\nb: {{ salt.colonnade.secret('b') }}"})
        self.assertEqual(list(find_lookups(self.files[0])), [("a.sls:1", None), ("a.sls:2", "b")])

    def test_each_repository_gets_a_patch_that_applies_in_a_subfolder(self):
        self.find({"a/sub/x.sls": "token: x\n", "b/y.sls": "psk: y\n"}, (("base", "a/sub"), ("base", "b")))
        for folder in ("a", "b"):
            self.git("init", folder=folder)
        (self.root / "b/y.sls").chmod(0o600)
        _, second = self.write_patches()
        self.git("apply", self.patch, folder="a/sub")
        self.follow(second)
        self.assertEqual((self.root / "b/y.sls").stat().st_mode & 0o777, 0o600)
        self.assertEqual(self.find({}), {})

    def test_a_patch_never_replaces_another_file(self):
        self.patch.write_text("a token")
        for path in (self.patch, self.folder, self.folder / "missing" / "patch"):
            self.assertRaises(ColonnadeError, require_patch_path, str(path))
