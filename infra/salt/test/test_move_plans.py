"""The names, environments, review and edits of ``colonnade.move_secrets``. test/salt/installer has a real master."""

import os
import pathlib
import tempfile
import unittest
from unittest import mock

from test_move_secrets import create_store, decrypt, encrypt

from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.move_secrets import move, trial_lookups, unknown_names, values
from colonnade_salt.lib.move_secrets.editing import check_edits, edit_files
from colonnade_salt.lib.move_secrets.finder import Selection
from colonnade_salt.lib.move_secrets.plan import Plan, _find_secrets
from colonnade_salt.lib.move_secrets.proof import Proof
from colonnade_salt.lib.move_secrets.review import read_review, write_review
from colonnade_salt.lib.move_secrets.rewrite import group_by_file, rewrite
from colonnade_salt.lib.move_secrets.tree_files import TreeFile, read_tree_files


def gpg(**secrets: str) -> str:
    return "#!yaml|gpg\n" + "".join(f"{key}: |\n{encrypt(value, 2)}\n" for key, value in secrets.items())


def lookup(key: str, name: str) -> str:
    return f"{key}: {{{{ salt['colonnade.secret']('{name}') | yaml_encode }}}}\n"


class TreeCase(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.review = self.root / ".review"
        self.stored: dict[str, object] = {}
        self.roots: list[tuple[str, str]] = []

    def plan(self, texts: dict[str, str] | None = None, **globs: list[str]) -> Plan:
        """Each top folder is an environment, unless ``self.roots`` says otherwise."""
        for name, text in (texts or {}).items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
        roots = self.roots or [(path.name, path.name) for path in sorted(self.root.glob("[a-z]*"))]
        files = read_tree_files([(env, str(self.root / folder)) for env, folder in roots], "jinja|yaml")
        selection = Selection(globs.get("secrets", []), globs.get("plain", []), [], [])
        review = read_review(str(self.review)) if self.review else None
        return _find_secrets(files, selection, decrypt, create_store(self.stored), review)

    def list_new(self, texts: dict[str, str] | None = None) -> dict[str, object]:
        new = self.plan(texts).plan_values().new
        return {name + (f";env={env}" if env else ""): value for (name, env), value in new.items()}

    def rewrite(self, plan: Plan) -> dict[TreeFile, str]:
        return {file: rewrite(file, secrets) for file, secrets in group_by_file(plan.secrets).items()}


class Names(TreeCase):
    def test_branches_that_differ_in_one_secret_get_identical_lines(self) -> None:
        secrets = {f"key{number}": f"value{number}" for number in range(7)}
        tree = {"base/a.sls": gpg(**secrets), "stage/a.sls": gpg(**{**secrets, "key3": "staged"})}
        self.assertEqual(self.list_new(tree), {**secrets, "key3;env=stage": "staged"})
        self.assertEqual(len(set(self.rewrite(self.plan()).values())), 1)
        self.assertEqual(self.plan().plan_values().list_new_envs(), ["stage"])

    def test_environments_are_not_listed_for_shared_values(self) -> None:
        plan = self.plan({"base/a.sls": gpg(a="x"), "stage/a.sls": gpg(a="x", b="y")})
        self.assertEqual(plan.plan_values().list_new_envs(), [])

    def test_a_shared_secret_is_not_named_after_one_of_its_users(self) -> None:
        passwords = {"dev": "x", "prod": "x", "stage": "y"}
        tree = {f"base/env/{name}.sls": f"db: {{password: {value}}}" for name, value in passwords.items()}
        self.assertEqual(self.list_new(tree), {"db/password": "x", "stage/db/password": "y"})
        self.assertEqual(self.list_new({"stage/top.sls": "stage: {}"}), {"db/password": "x", "db/password-2": "y"})

    def test_rivals_get_the_words_that_all_their_places_share(self) -> None:
        tree = {f"base/{site}/{name}.sls": f"token: {site}" for site in ("ams", "ber") for name in ("a", "b")}
        users = "users:\n  - name: ann\n    password: a\n  - name: bob\n    password: b\n"
        expected = {"ams/token", "ber/token", "users/ann/password", "users/bob/password"}
        self.assertEqual(set(self.list_new({**tree, "base/users.sls": users})), expected)

    def test_places_that_differ_in_any_environment_stay_apart(self) -> None:
        tree = {"base/a.sls": "psk: x", "base/b.sls": "psk: x", "stage/a.sls": "psk: x", "stage/b.sls": "psk: y"}
        self.assertEqual(self.list_new(tree), {"a/psk": "x", "b/psk": "x", "b/psk;env=stage": "y"})

    def test_without_base_no_environment_gets_the_value_of_another(self) -> None:
        tree = {f"{env}/a.sls": gpg(a=value, b="same") for env, value in {"dev": "x", "prod": "x", "qa": "y"}.items()}
        self.assertEqual(set(self.list_new(tree)), {"a;env=dev", "a;env=prod", "a;env=qa", "b"})
        planned = self.plan().plan_values()
        records = planned.store.list_records(planned.new, planned.references, planned.list_new_envs())
        outlines = {record.get("name"): record.get("outline") for record in records}
        self.assertEqual(outlines["colonnade_secret/a;env=dev"], {"!secret-ref": "colonnade_secret/a;env=prod"})
        self.assertEqual(records[0], {"kind": "master", "id": "north", "envs": ["dev", "prod", "qa"]})
        self.stored = {"a;env=prod": "x", "a;env=dev": outlines["colonnade_secret/a;env=dev"], "a;env=qa": "y"}
        self.assertEqual((self.list_new(), self.plan().finder.not_moved), ({"b": "same"}, {}))

    def test_an_inserted_list_item_does_not_shift_the_others(self) -> None:
        items = {"base": ["one", "two"], "stage": ["new", "one", "two"]}
        tree = {
            f"{env}/a.sls": "#!yaml|gpg\ncodes:\n" + "".join(f"- |\n{encrypt(item, 2)}\n" for item in codes)
            for env, codes in items.items()
        }
        self.assertEqual(self.list_new(tree), {"codes": "one", "codes-2": "two", "codes-3": "new"})

    def test_a_plain_value_moves_with_the_gpg_block_of_another_branch(self) -> None:
        tree = {"base/a.sls": gpg(login="real"), "stage/a.sls": "login: test\n"}
        self.assertEqual(self.list_new(tree), {"login": "real", "login;env=stage": "test"})
        self.assertEqual([place.answer for place in self.plan().places], ["move"])

    def test_a_place_that_stays_on_one_branch_stays_on_all(self) -> None:
        plan = self.plan({"base/a.sls": gpg(a="x", b="y"), "stage/a.sls": gpg(a="x", b="y")})
        plan.leave({plan.secrets[0]: "unsafe"})
        self.assertEqual([secret.name for secret in plan.secrets], ["b", "b"])
        self.assertEqual(list(plan.finder.not_moved), ["a.sls:2", "stage/a.sls:2"])

    def test_environments_that_share_or_nest_roots(self) -> None:
        tree = {"all/a.sls": "psk: x", "all/b.sls": "token: x", "all/stage/a.sls": "psk: y"}
        self.roots = [("stage", "all/stage"), ("base", "all")]
        expected = {"psk": "x", "psk;env=stage": "y", "token": "x"}
        self.assertEqual(self.list_new(tree), expected)
        self.roots += [("stage", "all"), ("qa", "all")]
        self.assertEqual({name: value for name, value in self.list_new().items() if "/" not in name}, expected)
        self.assertEqual(self.plan().plan_values().list_new_envs(), ["qa", "stage"])

    def test_a_nested_file_that_base_also_reads_keeps_its_value_there(self) -> None:
        self.roots = [("stage", "all/stage"), ("base", "all")]
        tree = {"all/a.sls": "psk: x", "all/stage/a.sls": "psk: y"}
        self.assertIn("psk;env=stage", self.list_new({**tree, "all/b.sls": "host: stage.a.example"}))
        for text in ("include: [stage.a]", "{% import_yaml 'stage/a.sls' as a %}"):
            self.assertEqual(self.list_new({"all/b.sls": text}), {"psk": "x", "psk-2": "y"})

    def test_a_copy_stays_if_an_environment_overrides_only_its_source(self) -> None:
        url = "url: amqp://app:Pw-55667788@mq/shop"
        self.roots = [("base", "all"), ("stage", "own"), ("stage", "all")]
        plan = self.plan({"all/a.sls": "psk: Pw-55667788", "all/b.sls": url, "own/a.sls": "psk: Pw-11223344"})
        self.assertEqual(set(plan.finder.not_moved), {"a.sls:1", "b.sls:1", "stage/a.sls:1"})

    def test_a_row_is_named_after_its_table(self) -> None:
        reader = "{% import_yaml 'hosts.yaml' as hosts %}\npassword: {{ hosts[grains.id] | yaml_encode }}\n"
        table = gpg(web1="x", web2="y").partition("\n")[2]
        self.assertEqual(
            set(self.list_new({"base/a.sls": reader, "base/hosts.yaml": table})), {"hosts/web1", "hosts/web2"}
        )

    def test_the_check_tries_a_name_in_the_environment_of_its_file(self) -> None:
        self.plan({f"{env}/a.sls": lookup("a", "psk") for env in ("base", "qa", "stage")})
        roots = {env: [str(self.root / env)] for env in ("base", "qa", "stage")}
        opts = {"pillar_roots": roots, "renderer": "jinja|yaml", "cachedir": str(self.root)}

        def probe(_minion: str, _names: list[str], env: str) -> ColonnadeError | None:
            return ColonnadeError("unknown_secret") if env == "stage" else None

        with mock.patch.object(unknown_names, "AcceptedKeys", return_value=mock.Mock(ids=["web-1"])):
            [finding] = unknown_names.check_names(opts, probe)
        self.assertRegex(finding.message, "^stage/a.sls:1 looks up 'psk'.*the master must list stage")


class Copies(TreeCase):
    PASSWORD = "password: Pw-55667788\n"
    URL = "amqp://app:Pw-55667788@mq/shop"

    def test_a_password_stays_while_a_copy_could_not_follow_its_rotation(self) -> None:
        for name, text in (
            ("b.sls", "url: amqp://app:Pw-55667788@{{ grains.id }}/shop"),
            ("b.sls", f"url: {self.URL}?token=Other-1234"),
            ("b.sls", "command: mysql -pPw-55667788 -h {{ grains.id }}"),
            ("b.sls", "login: {{ pillar.get('login', 'Pw-55667788') }}"),
            ("b.sls", f"#!jinja|yaml|gpg\nconf: |\n  host={{{{ grains.id }}}}\n{encrypt('Pw-55667788', 2)}"),
            ("b.sls", "#!py\ndef run(): return {'login': 'Pw-55667788'}"),
            ("b.json", '{"login": "Pw-55667788"}'),
        ):
            with self.subTest(text):
                plan = self.plan({"base/a.sls": f"{self.PASSWORD}psk: other", f"base/{name}": text})
                (self.root / "base" / name).unlink()
                self.assertEqual([secret.name for secret in plan.secrets], ["psk"])
                self.assertIn(f"the copy that stays at {name}:", plan.finder.not_moved["a.sls:1"])

    def test_a_mere_mention_does_not_hold_a_password_back(self) -> None:
        mentions = "# Pw-55667788\n{# Pw-55667788 #}\nport: 1 # Pw-55667788\nold: Pw-55667788b-{{ grains.id }}\n"
        tree = {"base/a.sls": self.PASSWORD + mentions, "base/a.sls.orig": self.PASSWORD}
        tree["base/b.sls"] = "psk: postgres\nurl: postgres://postgres@{{ grains.id }}/postgres"
        self.assertEqual(set(self.list_new(tree)), {"password", "psk"})

    def test_a_kept_value_holds_back_only_a_password(self) -> None:
        secrets = "login: Pw-55667788\ntoken: Tk-11223344\nowner: Acme-Corp1\n"
        kept = f"kept: ['{self.URL}', Bearer Tk-11223344, This is Acme-Corp1]"
        plan = self.plan({"base/a.sls": secrets + kept}, plain=["kept"], secrets=["login", "owner"])
        self.assertEqual([secret.name for secret in plan.secrets], ["owner"])

    def test_a_url_follows_a_password_in_a_root_that_its_environment_shares(self) -> None:
        self.roots = [("base", "all"), ("stage", "own"), ("stage", "all")]
        tree = {"all/a.sls": self.PASSWORD, "own/b.sls": f"url: {self.URL}"}
        self.assertEqual(self.list_new(tree), {"password": "Pw-55667788"})

    def test_a_url_is_not_stored_with_the_password_of_another_environment(self) -> None:
        self.assertEqual(self.list_new({"base/a.sls": self.PASSWORD, "stage/b.sls": f"url: {self.URL}"}), {})

    def test_without_a_review_a_gpg_url_stays_and_asks_nothing(self) -> None:
        self.review = None
        plan = self.plan({"base/a.sls": gpg(password="Pw-55667788", url=self.URL, other="x")})
        self.assertEqual([secret.name for secret in plan.secrets], ["other"])
        self.assertNotIn("?", [place.answer for place in plan.places])
        self.assertIn("add review=", plan.finder.not_moved["a.sls:7"])


class LaterRuns(TreeCase):
    def test_a_branch_takes_the_name_that_another_looks_up_at_the_same_place(self) -> None:
        self.stored = {"chosen": "x", "other": "same"}
        tree = {"base/a.sls": lookup("a", "chosen") + lookup("b", "other"), "stage/a.sls": gpg(a="y", b="same")}
        self.assertEqual(self.list_new(tree), {"chosen;env=stage": "y"})
        self.assertEqual([secret.name for secret in self.plan().secrets], ["chosen", "other"])

    def test_base_never_gets_the_value_of_a_branch(self) -> None:
        tree = {"base/a.sls": lookup("a", "missing"), "stage/a.sls": gpg(a="y")}
        self.assertEqual(self.list_new(tree), {"missing;env=stage": "y"})

    def test_a_new_value_never_changes_an_existing_lookup(self) -> None:
        self.stored = {"psk": "x"}
        tree = {"base/a.sls": "psk: x", "stage/a.sls": "psk: y", "stage/b.sls": lookup("b", "psk")}
        self.assertEqual(self.list_new(tree), {"a/psk": "x", "a/psk;env=stage": "y"})

    def test_a_stored_secret_is_reused_but_never_overwritten(self) -> None:
        self.stored = {"psk": "same", "token": "rotated", "password": "rotated"}
        plan = self.plan({"base/a.sls": "psk: same\ntoken: old\npassword: old\n" + lookup("b", "password")})
        self.assertEqual([secret.name for secret in plan.secrets], ["psk", "a/password"])
        self.assertEqual(list(plan.finder.not_moved), ["a.sls:2"])
        self.assertNotIn("delete", plan.finder.not_moved["a.sls:2"])

    def test_a_value_is_not_reused_where_a_lookup_would_get_another(self) -> None:
        for stored in ({"psk": "x", "psk;env=stage": "rotated"}, {"psk": "other", "psk web": "x"}):
            self.stored = stored
            self.assertEqual(self.plan({"base/a.sls": "psk: x", "stage/a.sls": "psk: x"}).secrets, [])

    def test_only_secrets_within_reach_of_the_masters_minions_count(self) -> None:
        for scope in ("south", "south.secrets", "minion_id:web-1;master:south", "stage"):
            self.stored = {f"psk {scope}": "theirs"}
            self.assertEqual(self.list_new({"base/a.sls": "psk: ours"}), {"psk": "ours"})
        for scope in ("web", "prod", "minion_id:web-1;master:north", "base"):
            self.stored = {f"psk {scope}": "theirs"}
            self.assertEqual(self.list_new(), {})

    def test_no_environment_value_is_added_below_a_narrower_secret(self) -> None:
        self.stored = {"psk web": "x"}
        self.assertEqual(self.list_new({"base/a.sls": "psk: x", "stage/a.sls": "psk: y"}), {})

    def test_the_proof_follows_the_rule_for_environments(self) -> None:
        plan = self.plan({"base/a.sls": gpg(a="x", b="z"), "stage/a.sls": gpg(a="y"), "qa/a.sls": gpg(a="x")})
        stand_in = values.StandIn(plan.plan_values().to_order())
        self.assertEqual([stand_in.get({}, "m", "a", env, True) for env in ("base", "stage", "qa")], ["x", "y", "x"])
        for env in ("feature", None):
            self.assertEqual(stand_in.get({}, "m", "b", env, True), "z")
            self.assertRaises(ColonnadeError, stand_in.get, {}, "m", "a", env, True)


class Review(TreeCase):
    TEXT = "redis: {requirepass: Hunter-22}\napp: {license: abc}\n"

    def preview(self, texts: dict[str, str] | None = None, **globs: list[str]) -> dict[str, str]:
        plan = self.plan(texts, **globs)
        write_review(str(self.review), plan.places, plan.finder.known)
        return {place.name: place.answer for place in plan.places}

    def edit(self, old: str, new: str) -> None:
        text = self.review.read_text()
        self.assertIn(old, text)
        self.review.write_text(text.replace(old, new))

    def assert_refused(self, pattern: str, **globs: list[str]) -> None:
        with self.assertRaises(ColonnadeError) as caught:
            self.plan(**globs)
        self.assertRegex(caught.exception.detail, pattern)

    def setUp(self) -> None:
        super().setUp()
        tree = {"base/a.sls": self.TEXT, "stage/a.sls": self.TEXT, "base/b.sls": gpg(dkim="Sealed-33")}
        self.assertEqual(self.preview(tree), {"redis/requirepass": "?", "dkim": "move"})

    def test_answers_and_names_outlast_previews_and_shifted_lines(self) -> None:
        self.assertNotRegex(self.review.read_text(), "Hunter|Sealed")
        self.edit("?     redis/requirepass", "MOVE\tcache/password")
        expected = {"psk": "?", "cache/password": "move", "dkim": "move"}
        self.assertEqual(self.preview({"base/a.sls": f"psk: x\n{self.TEXT}"}), expected)
        self.assertEqual(self.preview(), expected)
        self.assertEqual(self.list_new()["cache/password"], "Hunter-22")

    def test_arguments_fill_answers_in_and_are_remembered(self) -> None:
        expected = {"redis/requirepass": "keep", "app/license": "move", "dkim": "move"}
        self.assertEqual(self.preview(secrets=["app:license"], plain=["redis"]), expected)
        self.assertEqual(self.preview(), expected)
        self.assertEqual(set(self.list_new()), {"app/license", "dkim"})
        self.assert_refused(r"review:5: the answer is keep, but secrets=", secrets=["redis"])

    def test_a_file_that_windows_saved_gives_the_same_result(self) -> None:
        self.edit("?     redis", "keep redis")
        text = self.review.read_text().replace("\n", "\r\n")
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            self.review.write_bytes(text.encode(encoding))
            self.assertEqual(self.preview(), {"redis/requirepass": "keep", "dkim": "move"})

    def test_mistakes_are_refused_with_their_line(self) -> None:
        text = self.review.read_text()
        for old, new, pattern in (
            ("move  dkim", "mvoe  dkim", "a line must have"),
            ("move  dkim", "move  dk'im", "a name must have"),
            ("move  dkim", "move  dkim;env=stage", "a name must have"),
            ("move  dkim", "move", "a line must have"),
            ("> dkim", "> dkmi", "the tree has no value at this place"),
            ("move  dkim", "keep x b.sls > dkim\nmove  dkim", "this place is also at"),
        ):
            self.review.write_text(text.replace(old, new))
            self.assert_refused(rf"review:[67]: {pattern}")
        self.review.write_text(text.replace("move  dkim", "move  redis/requirepass"))
        self.assert_refused("have different values, but are both named redis/requirepass")

    def test_another_file_is_never_taken_for_a_review(self) -> None:
        for text in ("a-token", "# Only comments\n"):
            self.review.write_text(text)
            self.assert_refused("is not an earlier review")

    def test_a_kept_gpg_block_is_reported(self) -> None:
        self.edit("move  dkim", "keep  dkim")
        self.assertEqual(list(self.plan().finder.not_moved), ["b.sls:2"])

    def test_the_review_of_a_finished_move_still_works(self) -> None:
        self.edit("?     redis", "move redis")
        edit_files(self.rewrite(self.plan()))
        self.assertEqual(self.preview(), {})

    def test_a_later_run_recognizes_the_branches_of_a_block_scalar(self) -> None:
        branches = ["{%- if site == 'a' %}", encrypt("one", 4), "{%- else %}", encrypt("two", 4), "{% endif %}"]
        text = "\n".join(["#!jinja|yaml|gpg", "db:", "  login: |", *branches, "  port: 1"])
        self.preview({"base/c.sls": text})
        self.edit("a/db/login", "chosen")
        edit_files(self.rewrite(self.plan()))
        self.assertEqual(self.preview(), {})
        self.stored = {"chosen": "one", "db/login": "two"}
        self.assertEqual(set(self.preview({"stage/c.sls": text})), set(self.stored))

    def test_an_open_answer_stops_the_import_and_names_the_step(self) -> None:
        plan = self.plan()
        for review, step in ((None, "add review=/cache/secrets.review"), ("r", r"replace each \? in r ")):
            arguments = (Proof({}, {}), plan.plan_values(), move._Paths("patch", review), True)
            report = move._carry_out({"cachedir": "/cache"}, plan, *arguments)
            self.assertRegex(report["problems"][0], f"^1 value needs a review: {step}")


class Editing(TreeCase):
    def setUp(self) -> None:
        super().setUp()
        self.planned = self.plan({"base/a.sls": gpg(a="x"), "base/b.sls": gpg(b="y"), "stage/a.sls": gpg(a="z")})
        self.file = self.root / "base/b.sls"
        self.store = self.planned.store
        self.store.check_import = self.store.list_ordinary_pillars = lambda _: []
        self.store.add = mock.Mock(return_value=None)
        self.answers = {("a", "base"): "x", ("b", "base"): "y", ("a", "stage"): "z"}
        self.obstacles: list[str] = []

    def apply(self) -> dict:
        def fetch(_opts: object, minion: str, name: str, env: str) -> str:
            if isinstance(answer := self.answers.get(minion) or self.answers[name, env], Exception):
                raise answer
            return answer

        result = {"lookups": [["a", "base"], ["b", "base"]]}
        proof = Proof(self.rewrite(self.planned), {"web-1": result, "web-2": result})
        arguments = (proof, self.planned.plan_values(), move._Paths(None, None), True)
        with (
            mock.patch.multiple(trial_lookups, fetch_secret=fetch, _CATCH_UP_S=0),
            mock.patch.object(move, "_check_master", return_value=self.obstacles),
        ):
            return move._carry_out({"cachedir": str(self.root / "cache")}, self.planned, *arguments)

    def assert_stops(self, pattern: str) -> None:
        self.assertRegex(self.apply()["problems"][0], pattern)
        self.assertEqual((self.root / "base/a.sls").read_text(), gpg(a="x"))
        self.assertEqual(list(self.root.rglob(".colonnade-*")), [])

    def test_a_file_keeps_its_owner_mode_and_links(self) -> None:
        self.file.rename(target := self.root / ".target")
        self.file.symlink_to(target)
        target.chmod(0o640)
        if os.geteuid() == 0:
            os.chown(target, 1, 2)
        before, self.planned.secrets = target.stat(), self.plan().secrets
        self.assertEqual(len(self.apply()["edited"]), 3)
        after = target.stat()
        self.assertEqual((after.st_mode, after.st_uid, after.st_gid), (before.st_mode, before.st_uid, before.st_gid))
        self.assertTrue(self.file.is_symlink())
        self.assertIn("colonnade.secret", target.read_text())

    def test_nothing_is_edited_while_the_import_waits_for_approval(self) -> None:
        self.store.add.return_value = "0abc"
        self.assert_stops("proposal approve 0abc")

    def test_nothing_is_edited_until_each_name_answers_in_each_environment(self) -> None:
        self.answers["a", "stage"] = ColonnadeError("unknown_secret")
        self.assert_stops("the lookup of a in stage fails")
        self.answers["a", "base"] = "other"
        self.assert_stops("the lookup of a in base gets another value")
        self.answers["a", "base"] = ColonnadeError("unknown_minion")
        self.assert_stops("no minion has asked")

    def test_nothing_is_edited_until_each_minion_gets_an_answer(self) -> None:
        self.answers["web-2"] = ColonnadeError("unknown_secret")
        self.assert_stops("^web-2: the lookup of a in base fails")

    def test_a_master_that_cannot_render_lookups_stops_the_import(self) -> None:
        self.obstacles = list(move._check_master({"ext_pillar": []}))
        self.assert_stops("hasn't joined yet")
        self.store.add.assert_not_called()

    def test_a_file_keeps_its_extended_attributes(self) -> None:
        try:
            os.setxattr(self.file, "user.label", b"private")
        except OSError:
            self.skipTest("the file system has no extended attributes")
        self.assertIn(str(self.file), self.apply()["edited"])
        self.assertEqual(os.getxattr(self.file, "user.label"), b"private")

    def test_an_ordinary_pillar_in_a_new_environment_stops_the_import(self) -> None:
        self.store.list_ordinary_pillars = lambda _: ["motd"]
        self.assert_stops("would gain motd.*master set north --env stage")
        self.store.add.assert_not_called()

    def test_files_that_cannot_be_replaced_stop_the_import(self) -> None:
        with mock.patch("os.fchown", side_effect=PermissionError(1, "Operation not permitted")):
            self.assert_stops("Operation not permitted.*add patch=FILE")
        os.link(self.file, self.root / ".link")
        self.assert_stops("hard links")
        self.file.write_text("changed")
        self.assert_stops("b.sls has changed")
        self.store.add.assert_not_called()

    def test_a_change_during_the_import_stops_every_edit(self) -> None:
        self.store.add.side_effect = lambda _: self.file.unlink()
        self.assert_stops("b.sls: No such file")

    def test_a_checkout_of_git_pillar_is_never_edited(self) -> None:
        self.roots = [("base", "cache/git_pillar/x")]
        texts = self.rewrite(self.plan({"cache/git_pillar/x/a.sls": gpg(a="x")}))
        self.assertRegex(check_edits(texts, str(self.root / "cache"))[0], "git_pillar.*add patch=FILE")
