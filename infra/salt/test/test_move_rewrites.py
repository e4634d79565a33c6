"""What ``colonnade.move_secrets`` guesses and rewrites. Salt's compiler renders the patched trees."""

import contextlib
import json
import pathlib
import tempfile
import unittest

import salt.config
import salt.pillar
from test_move_secrets import create_store, decrypt, encrypt

from colonnade_salt.lib.export.move import Choices
from colonnade_salt.lib.export.sources import Sources
from colonnade_salt.lib.lookup import substitute_lookups
from colonnade_salt.lib.move_secrets.consumers import Consumer
from colonnade_salt.lib.move_secrets.copies import link_copies
from colonnade_salt.lib.move_secrets.finder import SecretFinder, Selection
from colonnade_salt.lib.move_secrets.occurrence import Occurrence
from colonnade_salt.lib.move_secrets.plan import plan_move
from colonnade_salt.lib.move_secrets.report import describe_move
from colonnade_salt.lib.move_secrets.rewrite import keeps_values
from colonnade_salt.lib.move_secrets.tables import mark_rows
from colonnade_salt.lib.move_secrets.tree_files import read_tree_files

MODULE = pathlib.Path(__file__).parents[1] / "colonnade_salt"
AWKWARD = 'it\'s "new" #1: {\\\nsecond line'
IMPORT = "{% import_yaml 'hosts.yaml' as hosts %}\n"
MQ = "mq:\n  password: Pw-55667788\n  url: amqp://app:Pw-55667788@mq.example.org/shop\n"


def build_table(count: int) -> str:
    return "".join(f"web{row}: {{ip: 10.0.0.{row % 200}, password: Pw-{row}-of-host}}\n" for row in range(count))


class TreeCase(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()

    def write(self, texts: dict[str, str], env: str = "base") -> None:
        for name, text in texts.items():
            (self.root / env / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / env / name).write_text(text)

    def list_roots(self) -> dict[str, list[str]]:
        return {env: [str(self.root / env)] for env in ("base", "stage") if (self.root / env).exists()}

    def find(self, texts: dict[str, str], secrets: tuple[str, ...] = ()) -> dict[str, Occurrence]:
        self.write(texts)
        self.files = read_tree_files([(env, root) for env, [root] in self.list_roots().items()], "jinja|yaml")
        self.secrets = SecretFinder(Selection([*secrets], [], [], []), decrypt).find(self.files)
        for secret in self.secrets:
            secret.name = "/".join(secret.scalar.keys)
        return {secret.name: secret for secret in self.secrets}


class Guesses(TreeCase):
    def test_only_gpg_blocks_and_named_values_are_certain(self) -> None:
        text = f"#!yaml|gpg\nlogin: |\n{encrypt('x', 2)}\nnamed: y\ngit_credentials: {{username: builder}}\npassword: z"
        answers = {name: secret.answer for name, secret in self.find({"a.sls": text}, ("named",)).items()}
        self.assertEqual(answers, {"login": "move", "named": "move", "git_credentials/username": "?", "password": "?"})

    def test_secrets_under_unusual_keys_are_guessed(self) -> None:
        for text in (
            "redis: {requirepass: swordfish}",
            "redis: {masterauth: swordfish}",
            "rabbitmq: {erlang_cookie: SWORDFISH}",
            "snmp: {community: swordfish}",
            "snmp: {rocommunity: swordfish}",
            "headers: {X-Upstream: Bearer abc123def456}",
            "env: [{name: DB_PASSWORD, value: swordfish}, {name: PORT, value: http}]",
            "env:\n- name: PORT\n  value: http\n- value: swordfish\n  name: API_TOKEN\n- name: HOST\n  value: db",
            "app: {blob: Zk3pQ9xLm2Vt8RbW}",
        ):
            with self.subTest(text):
                self.find({"a.sls": text})
                self.assertEqual([secret.answer for secret in self.secrets], ["?"])
                self.assertNotIn(self.secrets[0].value, ("http", "db"))

    def test_settings_are_not_guessed(self) -> None:
        text = "a: {auth: true, pin: 100, keytab: /etc/krb5.keytab, motd: Basic settings, salt: stable, ssh_auth: ann}"
        self.assertEqual(self.find({"a.sls": text}), {})


class Copies(TreeCase):
    def test_a_gpg_url_needs_review_because_the_rest_becomes_readable(self) -> None:
        url = encrypt("amqp://app:Pw-55667788@mq/shop", 2)
        files = {"a.sls": f"#!yaml|gpg\nlogin: |\n{encrypt('Pw-55667788', 2)}\nurl: |\n{url}\n"}
        found = self.find(files)
        self.assertEqual((found["login"].answer, found["url"].answer), ("move", "?"))
        self.assertEqual(found["url"].sources, [found["login"]])
        self.assertTrue(keeps_values(self.files[0], self.secrets, decrypt))
        self.assertEqual(self.find(files, ("url",))["url"].answer, "move")

    def test_only_real_copies_are_built(self) -> None:
        for password, text, parts in (
            ("postgres", "postgres://postgres:postgres@db/postgres", ["postgres://postgres:", "@db/postgres"]),
            ("Pw/5566@77", "db://a:Pw%2F5566%4077@db", ["db://a:", "@db"]),
            ("Pw-55667788", "mysql -pPw-55667788 {{ a }}\\ é\n", ["mysql -p", " {{ a }}\\ é\n"]),
            ("Pw-55667788", "Pw-55667788-old", []),
            ("Pw-55667788", "Pw-55667788", []),
            ("Pw-5566", "db://a:Pw-5566@db", ["db://a:", "@db"]),
            ("Pw-5566", "db://Pw-5566:Pw-55667@db", []),
        ):
            with self.subTest(text):
                found = self.find({"a.sls": f"#!yaml\npassword: {password}\nsecret: {json.dumps(text)}\n"})
                self.assertEqual([part for part in found["secret"].parts if isinstance(part, str)], parts)
                self.assertEqual(link_copies(self.secrets), {})
                self.assertTrue(keeps_values(self.files[0], self.secrets, decrypt))

    def test_a_short_password_is_not_taken_for_that_of_another_service(self) -> None:
        self.assertEqual(self.find({"a.sls": "db: {password: test}\nmq: {url: 'mq://a:test@mq'}"})["mq/url"].parts, ())

    def test_only_a_copy_in_a_url_is_encoded(self) -> None:
        for text, is_encoded in (
            ("jdbc:postgresql://db/x?user=app&password=Pw-55667788&ssl=true", True),
            ("https://api/x?token=Pw-55667788", True),
            ("jdbc:sqlserver://db;password=Pw-55667788", False),
            ("curl https://api/x?a=b --token=Pw-55667788", False),
        ):
            with self.subTest(text):
                found = self.find({"a.sls": f"password: Pw-55667788\nsecret: {text}"})
                self.assertEqual(found["secret"].parts[1].is_url_encoded, is_encoded)
                encoded = Consumer("b.sls", ("b",), text.replace("Pw-55667788", "{{ password }}")).encode(False)
                self.assertEqual("urlencode" in encoded, is_encoded)

    def test_a_copy_that_cannot_be_built_stays(self) -> None:
        for text, reason in (
            (MQ.replace("/shop", "/shop?token=Other-1234"), "maybe another one"),
            (MQ.replace("Pw-", "Pw!"), "percent-encode"),
        ):
            with self.subTest(reason):
                found = self.find({"a.sls": text})
                self.assertIn(reason, link_copies(self.secrets)[found["mq/url"]])

    def test_a_line_is_not_built_on_only_one_branch(self) -> None:
        self.write({"a.sls": MQ.replace("password: Pw-55667788", "password: Pw-of-stage1")}, "stage")
        self.find({"a.sls": MQ})
        self.assertEqual({secret.location for secret in link_copies(self.secrets)}, {"a.sls:3", "stage/a.sls:3"})


class Rows(TreeCase):
    def list_readers(self, template: str, table: str = build_table(2), **others: str) -> list[str | None]:
        self.find({"hosts.yaml": table, "a.sls": template, **{f"{name}.sls": text for name, text in others.items()}})
        mark_rows(self.files, self.secrets)
        return [secret.reader for secret in self.secrets]

    def test_rows_that_only_their_own_host_reads(self) -> None:
        for template in (
            "a: {{ hosts[grains.id].password }}",
            "a: {{ hosts[grains.id].ip }}",
            "a: {{ hosts.get(grains['id'], {}) | yaml }}",
            "{% set me = salt['grains.get']('id') %}{% if me in hosts %}{% set a = hosts[me] %}{{ a }}{% endif %}",
            "a: {{ hosts[opts.id] }}\n{% for name, row in hosts.items() %}{{ name }}: {{ row.ip }}\n{% endfor %}",
            "a: {{ hosts[grains.id] }}\n{% for name in hosts | sort %}- {{ hosts[name]['ip'] }}\n{% endfor %}",
        ):
            with self.subTest(template):
                self.assertEqual(self.list_readers(IMPORT + template), ["web0", "web1"])

    def test_rows_that_a_future_host_may_read(self) -> None:
        own = "a: {{ hosts[grains.id].password }}\n"
        for template in (
            "a: {{ hosts[grains.host].password }}",
            own + "{% if grains.id == 'backup' %}all: {{ hosts | yaml }}{% endif %}",
            own + "{% for row in hosts.values() %}{{ row.ip }}: {{ row.password }}\n{% endfor %}",
            own + "b: {{ hosts[hosts[grains.id].peer] }}",
            own + "b: {{ hosts.values() | list }}",
            "{% set me = grains.id %}{% if a %}{% set me = b %}{% endif %}a: {{ hosts[me] }}",
        ):
            with self.subTest(template):
                self.assertEqual(self.list_readers(IMPORT + template), [None, None])
        for other in (
            IMPORT + "b: {{ hosts }}",
            "{% from 'a.sls' import hosts as all %}b: {{ all }}",
            "{% import 'a.sls' as map %}b: {{ map.hosts }}",
            "{% include 'hosts.yaml' %}",
            "{% import_yaml grains.get('table', 'hosts') ~ '.yaml' as all %}b: {{ all }}",
            "b: {{ salt['slsutil.renderer']('/srv/pillar/hosts.yaml') }}",
        ):
            with self.subTest(other):
                self.assertEqual(self.list_readers(IMPORT + own, b=other), [None, None])

    def test_a_line_is_not_encoded_if_that_changes_the_row_of_a_future_host(self) -> None:
        for source, value, is_simple in (
            ("{{ row }}", "word", True),
            ("{{ row }}", "'1234'", False),
            ("'{{ row }}'", "'1234'", True),
            ("db://a:{{ row }}@db", "a!b", False),
            ("{{ rows.get(grains.id, '') }}", "word", False),
        ):
            with self.subTest(source):
                self.find({"a.sls": f"password: {value}"})
                self.assertEqual(Consumer("b.sls", ("b",), source).is_simple(self.secrets), is_simple)

    def test_a_default_or_shared_row_is_for_everyone(self) -> None:
        template = IMPORT + "a: {{ hosts.get(grains.id, hosts.web0) }}"
        self.assertEqual(self.list_readers(template), [None, "web1"])
        table = "a: &a {password: x}\nb: {<<: *a}\nc: {password: y}"
        self.assertEqual(self.list_readers(IMPORT + "a: {{ hosts[grains.id] }}", table), [None, "c"])

    def test_a_table_that_is_also_listed_as_an_sls_is_for_everyone(self) -> None:
        template = "{% import_yaml 'rows.sls' as rows %}a: {{ rows[grains.id] }}"
        self.assertEqual(self.list_readers(template, "", rows=build_table(1), top="base: {a: [a]}"), ["web0"])
        self.assertEqual(self.list_readers(template, "", top="base: {a: [a], backup: [rows]}"), [None])


class PatchedTrees(TreeCase):
    def move(self, texts: dict[str, str], minions: dict[str, str]) -> dict[str, list[str]]:
        """Patch the tree for these minions, each with its pillarenv, and return the report."""
        self.write(texts)
        config = {"root_dir": str(self.root), "pillar_roots": self.list_roots(), "module_dirs": [str(MODULE)]}
        (self.root / "master").write_text(json.dumps({**config, "id": "master"}))
        self.enterContext(contextlib.chdir(self.root))
        self.opts = salt.config.master_config("master")
        sources = Sources(self.opts)
        hosts = [
            sources.place({"id": minion, "grains": {"os": "Debian"}, "saltenv": None, "pillarenv": env})
            for minion, env in minions.items()
        ]
        choices = Choices(keep=[], skip=[], cached=True, workers=1)
        plan, proof = plan_move(self.opts, choices, hosts, hosts[0]["trees"], create_store(), {})
        self.assertEqual(proof.group_errors(), {})
        for file, text in proof.texts.items():
            pathlib.Path(file.path).write_text(text)
        self.values = dict(plan.plan_values().new)
        report = describe_move(plan, proof, plan.plan_values())
        self.assertNotIn("Pw-", str(report))
        return report

    def compile(self, minion: str, env: str = "base", claimed_id: str = "") -> dict[str, object]:
        self.lookups: list[str] = []

        def look_up(_minion: str, name: str, env: str | None) -> object:
            self.lookups.append(name)
            return self.values.get((name, env)) or self.values[name, None]

        with substitute_lookups(look_up):
            grains = {"id": claimed_id or minion}
            return salt.pillar.Pillar(dict(self.opts), grains, minion, None, pillarenv=env).compile_pillar()

    def test_a_table_of_300_rows_costs_a_host_one_lookup(self) -> None:
        template = IMPORT + "password: {{ hosts[grains.id].password }}\n"
        tree = {"top.sls": "base: {'*': [a]}", "hosts.yaml": build_table(300), "a.sls": template}
        report = self.move(tree, {"web1": "base"})
        self.assertEqual((len(report["secrets"]), report["not_moved"], report["unsafe_to_rotate"]), (300, [], []))
        self.assertEqual((self.compile("web1"), self.lookups), ({"password": "Pw-1-of-host"}, ["hosts/web1/password"]))
        self.values = {("hosts/web299/password", None): AWKWARD}
        self.assertEqual(self.compile("web299"), {"password": AWKWARD})
        self.assertEqual(self.compile("web299", claimed_id="web1"), {"password": None})

    def test_a_file_stays_if_a_host_would_look_up_over_ten_secrets_in_vain(self) -> None:
        template = "{% import_yaml 'NAME.yaml' as rows %}NAME: {{ rows[grains.id | lower].password | yaml_encode }}\n"
        tree = {f"{name}.sls": template.replace("NAME", name) for name in ("large", "small")}
        tree |= {"large.yaml": build_table(12), "small.yaml": build_table(11).replace("of-host", "small")}
        report = self.move({**tree, "top.sls": "base: {'*': [large, small]}"}, {"web1": "base"})
        self.assertEqual((len(report["secrets"]), len(report["not_moved"])), (11, 12))
        self.assertRegex(report["not_moved"][0], r"^large.yaml:\d+: web1 would look up 11 .* if opts.id == 'MINION'")

    def test_urls_and_unescaped_lines_follow_a_rotation_on_every_branch(self) -> None:
        template = """{% import_yaml 'accounts.yaml' as accounts %}{% set psk = 'Pw-of-vpn' %}
bare: {{ accounts.api.token }} # Comment
header: "Bearer {{ accounts.api.token }}"
dsn: db://{{ grains.id }}:{{ accounts.api.token }}@db/shop
all: {{ accounts.api }}
vpn: [{{ psk }}]
"""
        tree = {"mq.sls": MQ, "accounts.yaml": "api: {token: Pw-of-api}", "a.sls": template}
        self.write({**tree, "mq.sls": MQ.replace("5566", "0000"), "top.sls": "stage: {'*': [mq]}"}, "stage")
        report = self.move({**tree, "top.sls": "base: {'*': [mq, a]}"}, {"web1": "base", "test1": "stage"})
        self.assertEqual((report["not_moved"], report["unsafe_to_rotate"]), ([], []))
        for name in tree:
            self.assertEqual((self.root / "base" / name).read_text(), (self.root / "stage" / name).read_text())
        self.assertEqual({name for name, _ in self.values}, {"api/token", "mq/password", "psk"})
        self.values |= {("mq/password", None): "a/b@c", ("api/token", None): AWKWARD, ("psk", None): AWKWARD}
        expected = {
            "mq": {"password": "a/b@c", "url": "amqp://app:a%2Fb%40c@mq.example.org/shop"},
            "bare": AWKWARD,
            "header": f"Bearer {AWKWARD}",
            "dsn": "db://web1:it%27s%20%22new%22%20%231%3A%20%7B%5C%0Asecond%20line@db/shop",
            "all": {"token": AWKWARD},
            "vpn": [AWKWARD],
        }
        self.assertEqual(self.compile("web1"), expected)
        self.assertEqual(self.compile("test1", "stage")["mq"]["url"], "amqp://app:Pw-00007788@mq.example.org/shop")

    def test_a_secret_stays_if_its_line_cannot_be_proved_safe(self) -> None:
        accounts = {
            "block_token": "Pw-in-block",
            "number_token": "12345678",
            "unused_token": "Pw-not-reached",
            "encoded_token": "UHctYmFzZTY0",
            "indented_token": "Pw-indented",
            "bare_token": "Pw-bare",
        }
        template = """{% import_yaml 'accounts.yaml' as accounts %}
conf: |
  token={{ accounts.block_token }}
number: {{ accounts.number_token }}
{% if grains.id == 'mail' %}mail: Pw-text {{ accounts.unused_token }}{% endif %}
decoded: {{ (accounts.encoded_token if accounts.encoded_token | length == 12 else undefined_name) | yaml_encode }}
key: |
  {{ accounts.indented_token | indent(2) }}
bare: {{ accounts.bare_token }}
"""
        tree = {"accounts.yaml": json.dumps(accounts, indent=0), "a.sls": template, "top.sls": "base: {'*': [a]}"}
        report = self.move(tree, {"web1": "base"})
        self.assertEqual({name for name, _ in self.values}, {"indented_token", "bare_token"})
        self.assertEqual(report["unsafe_to_rotate"], [])
        block, number, unused, encoded = sorted(report["not_moved"])
        self.assertIn("accounts.yaml:2: a.sls:3 prints it without escaping", block)
        self.assertIn("write {{ accounts.number_token | yaml_encode }} there", number)
        self.assertIn("write {{ ('...' ~ accounts.unused_token) | yaml_encode }} there", unused)
        self.assertIn("may not arrive intact", encoded)
