"""Invalid options are rejected, and the log names them."""

import functools
import os
import pathlib
import pwd
import unittest

from colonnade_salt.lib import options as known
from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.bridge import MERGER_CODES
from colonnade_salt.lib.errors import ColonnadeError
from fake_merger import FakeMerger
from support import MASTER, MODULE, PASSWORD, TOKEN, ModuleCase, load_module


class Options(ModuleCase):
    def refuse_naming(self, part, opts=None, **changes):
        self.log.lines.clear()
        self.refuse("COLONNADE_MISCONFIGURED", opts=opts, **changes)
        self.assertIn(part, self.logged())

    def file(self, text, mode=0o600):
        path = pathlib.Path(self.cachedir, f"secret-{len(os.listdir(self.cachedir))}")
        path.write_text(text)
        path.chmod(mode)
        return str(path)

    def test_each_fault_is_named_in_the_log(self):
        faults = {
            "unknown option hots": {"hots": "redis"},
            "option master (the logical master's id) is missing": {"master": None},
            "option master has an invalid value": {"master": "a:b"},
            "option port has": {"port": "6379"},
            "option budget_ms has": {"budget_ms": 0},
            "option max_queue has": {"max_queue": True},
            "option pillarenv has": {"pillarenv": ""},
            "option token_file (or token)": {"token": None},
            "must provide the master's token": {"token": "two words"},
            "options token and token_file cannot both be set": {"token_file": "/nowhere"},
            "option tls.cipher": {"tls": {"cipher": "x"}},
            "file in option tls.ca cannot be read": {"tls": {"ca": "/nowhere"}},
            "option tls.key needs tls.cert": {"tls": {"key": __file__}},
            "option sentinel.service is missing": {"sentinel": {"hosts": ["127.0.0.1:26379"]}},
            "option sentinel.hosts has": {"sentinel": {"hosts": ["127.0.0.1"], "service": "x"}},
            "option breaker.failures has": {"breaker": {"failures": 0}},
        }
        for part, changes in faults.items():
            with self.subTest(part):
                self.refuse_naming(part, **changes)

    def test_secret_files(self):
        without = {"password": None, "token": None}
        good = {"password_file": self.file(PASSWORD + "\n"), "token_file": self.file(TOKEN + "\n", 0o400)}
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}):
            self.compile(**without, **good)
        open_file = self.file(TOKEN, 0o640)
        self.refuse_naming("token_file is accessible to other users", **without, **{**good, "token_file": open_file})
        self.refuse_naming("token_file is empty", **without, **{**good, "token_file": self.file("\n")})
        missing = "password_file cannot be read: /nowhere: No such file or directory (Salt runs as the user "
        self.refuse_naming(missing, **without, **{**good, "password_file": "/nowhere"})
        self.refuse_naming("looks like a secret", **without, **{**good, "token_file": f"{TOKEN}-{'x' * 24}"})

    def encoded_file(self, content):
        file = self.file("")
        pathlib.Path(file).write_bytes(content)
        return file

    def test_a_token_file_may_have_a_byte_order_mark(self):
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}) as merger:
            for encoding in ("utf-8", "utf-16-le", "utf-16-be"):
                self.compile(token=None, token_file=self.encoded_file(f"\ufeff{TOKEN}\r\n# Café".encode(encoding)))
        self.assertEqual([request["token"] for _, request in merger.requests], [TOKEN] * 3)

    def test_a_token_file_in_another_encoding_is_named(self):
        for content in ("café".encode("latin-1"), TOKEN.encode("utf-16-le"), TOKEN.encode("utf-32")):
            file = self.encoded_file(content)
            self.refuse_naming(f"{file} is not UTF-8 text: save it as UTF-8", token=None, token_file=file)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_a_file_that_salts_user_cannot_read_is_named_with_the_user(self):
        path, user = self.file("text"), pwd.getpwnam("nobody")
        calls = [lambda: call_api({"api_url": "https://127.0.0.1:1", "api_ca": path}, "token", "GET", "/health")]
        for changes in (
            {"token": None, "token_file": path},
            {"password": None, "password_file": path},
            {"token": None, "identity_file": path},
            {"sentinel": {"hosts": ["127.0.0.1:1"], "service": "x", "password_file": path}},
            *({"tls": {name: path}} for name in ("ca", "cert", "key")),
        ):
            calls.append(functools.partial(known.read_options, {}, (), self.options(**changes)))
        for call in calls:
            os.seteuid(user.pw_uid)
            try:
                with self.assertRaises((ColonnadeError, ApiError)) as caught:
                    call()
            finally:
                os.seteuid(0)
            told = getattr(caught.exception, "detail", str(caught.exception))
            self.assertIn(f"cannot be read: {path}: Permission denied (Salt runs as the user nobody", told)

    def test_a_master_that_cannot_reach_its_identity_uses_its_token(self):
        path = os.path.join(self.file("not a folder"), "identity")
        self.assertEqual(known.master_token({"identity_file": path, "token": TOKEN}), TOKEN)
        self.assertIn(f"identity_file cannot be read: {path}: Not a directory", self.logged())

    def test_a_renewed_token_file_is_read_at_the_next_compile(self):
        path = self.file("first")
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}) as merger:
            self.compile(token=None, token_file=path)
            pathlib.Path(path).write_text("second")
            self.compile(token=None, token_file=path)
            self.assertEqual([request["token"] for _, request in merger.requests], ["first", "second"])

    def test_the_masters_own_option_is_shared_and_the_entry_wins(self):
        shared = {"colonnade": self.options(pillarenv="base")}
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}) as merger:
            module = load_module()
            module.__opts__ = {"cachedir": self.cachedir, **shared}
            # How Salt calls it for the entries `- colonnade:` and `- colonnade: {pillarenv: auto}`.
            module.ext_pillar("web-1", {}, None)
            module.ext_pillar("web-1", {}, pillarenv="auto")
            self.assertEqual([request["pillarenv"] for _, request in merger.requests], ["base", "auto"])

    def test_an_entry_that_is_no_mapping_is_refused(self):
        module = load_module()
        module.__opts__ = {"cachedir": self.cachedir}
        for arguments in (["redis.example"], [["a", "b"]]):
            with self.assertRaises(ColonnadeError) as caught:
                module.ext_pillar("web-1", {}, *arguments)
            self.assertEqual(str(caught.exception), "COLONNADE_MISCONFIGURED")

    def test_the_pillar_cache_is_refused_unless_accepted(self):
        self.refuse_naming("pillar_cache", opts={"pillar_cache": True})
        with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}):
            self.compile(opts={"pillar_cache": True}, allow_pillar_cache=True)

    def test_the_manual_tells_every_option_and_every_code(self):
        readme = MODULE.parents[2].joinpath("README.md").read_text()
        options = [*known._OPTIONS, *known._TLS_OPTIONS, *known._SENTINEL_OPTIONS, *known._BREAKER_OPTIONS]
        own = ["misconfigured", "redis_unavailable", "no_merger", "timeout", "circuit_open", "bad_reply", "internal"]
        codes = [f"COLONNADE_{code.upper()}" for code in [*MERGER_CODES, *own, "not_sealed"]]
        troubleshooting = MODULE.parents[4].joinpath("docs", "operate", "troubleshooting.md").read_text()
        self.assertEqual([name for name in options if name not in readme], [])
        self.assertEqual([code for code in codes if code not in troubleshooting], [])

    def test_on_demand_use_is_refused(self):
        self.refuse_naming("on_demand_ext_pillar", opts={"on_demand_ext_pillar": ["libvirt", "colonnade"]})

    def test_inline_secrets_are_refused_where_minions_see_the_masters_options(self):
        self.refuse_naming("pillar_opts", opts={"pillar_opts": True})


if __name__ == "__main__":
    unittest.main()
