"""The values that an export leaves readable; no Salt is needed."""

import unittest
from unittest import mock

from colonnade_salt.lib.export import plain
from colonnade_salt.lib.export.estate import Estate
from colonnade_salt.lib.export.secrecy import Secrecy
from colonnade_salt.lib.export.secret_fields import Pillar
from colonnade_salt.lib.export.stored import Stored
from colonnade_salt.lib.export.values import field_id

RANDOM = {
    "FEED_URL": "https://Zk3LmQ9xW2pRt7VbN4cYh8Ds@feed.example/12",
    "login_key_sha512": "1f40fc92da241694750979ee6cf582f2d5d7d28e18335de05abc54d0560e0f53",
    "smtppass": "Vq82kLm0Zx7Pw3Ty",
    "users": [{"pin": "Xk2$9f!jQ0Pw7#"}],
}
ORDINARY = {
    "ciphers": "ECDHE-RSA-AES128-GCM-SHA256:ECDHE-RSA-CHACHA20-POLY1305",
    "class": "org.example.PasswordAuthenticationFilterV2",
    "host": "alertmanager01.ams3.example",
    "image": "ami-0a1b2c3d4e5f67890",
    "source_hash": "sha256=1f40fc92da241694750979ee6cf582f2d5d7d28e18335de05abc54d0560e0f53",
    "ssh": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHq7nD4sYc1Jf6XeA ann@host",
}


def marked(value: dict, secrecy: Secrecy, stored: Stored) -> Pillar:
    record = {"kind": "pillar", "tgt_type": "collection", "collection_id": "c", "name": "app", "value": value}
    pillar = Pillar(record, stored)
    pillar.mark(secrecy, False)
    return pillar


def listed(value: dict, secrets: tuple = (), exempt: tuple = ()) -> list[str]:
    return plain.find_random([marked(value, Secrecy(Estate(), list(secrets), list(exempt)), Stored())])


class Plain(unittest.TestCase):
    def test_readable_values_that_look_random_are_listed_until_they_are_named(self):
        value = {**RANDOM, **ORDINARY, "password": "Hq7nD4sYc1Jf6XeA"}
        self.assertEqual(listed(value), ["app:FEED_URL", "app:login_key_sha512", "app:smtppass", "app:users:pin"])
        self.assertEqual(listed(value, ("app:smtppass",), ("app:*_*", "app:users:pin")), [])

    def test_a_pointer_is_listed_if_it_looks_random(self):
        self.assertEqual(listed({"password": "kv/app/x7k2m9q4w1z8", "token": "kv/db/users/shop"}), ["app:password"])

    def test_a_remembered_glob_overrides_only_the_guess(self):
        value, sealed = {"cache_token": "a", "sealed": "b", "gpg": "c"}, ("app", "sealed")
        estate = Estate(decrypted={field_id(("app", "gpg"), "c")})
        secrecy = Secrecy(estate, [], [], sealed=[sealed], remembered=["app"])
        self.assertEqual(list(marked(value, secrecy, Stored(secret={sealed: {}})).fields), [sealed, ("app", "gpg")])
        self.assertTrue(marked(value, secrecy, Stored(is_whole_secret=True)).is_whole)

    def test_a_remembered_glob_does_not_expose_a_copy_of_a_decrypted_secret(self):
        estate = Estate(decrypted={field_id(("db", "pw"), "Hq7nD4sYc1Jf6XeA")})
        secrecy = Secrecy(estate, [], [], remembered=["app"])
        self.assertEqual(list(marked({"args": "-p Hq7nD4sYc1Jf6XeA"}, secrecy, Stored()).fields), [("app", "args")])
        self.assertTrue(marked({"Hq7nD4sYc1Jf6XeA": 1}, secrecy, Stored()).is_whole)

    def test_a_remembered_glob_does_not_expose_a_copy_next_to_a_reference(self):
        estate = Estate(decrypted={field_id(("db", "pw"), "Hq7nD4sYc1Jf6XeA")})
        secrecy = Secrecy(estate, [], [], [("app", '{"args":"-p Hq7nD4sYc1Jf6XeA web1"}')], remembered=["app"])
        pillar = marked({"args": {"!text": "-p Hq7nD4sYc1Jf6XeA ${colonnade:minion}"}}, secrecy, Stored())
        self.assertEqual(pillar.secret_references(), {("app", "args")})

    def test_a_remembered_glob_exposes_only_copies_of_guessed_secrets(self):
        for estate, fields in (
            (Estate(encrypted={"db": "its file is encrypted as a whole"}), [("app", "args")]),
            (Estate(in_secret_files={field_id(("db", "pw"), "Hq7nD4sYc1Jf6XeA")}), [("app", "args")]),
            (Estate(), []),
        ):
            secrecy = Secrecy(estate, [], [], [("db", '{"pw":"Hq7nD4sYc1Jf6XeA"}')], remembered=["app"])
            self.assertEqual(list(marked({"args": "-p Hq7nD4sYc1Jf6XeA"}, secrecy, Stored()).fields), fields)

    def test_the_next_export_of_the_same_master_remembers_plain(self):
        self.assertEqual(plain.plain_records("m1", []), [])
        _, record = plain.plain_records("m1", ["db:password"])
        stored = [{"tgt_id": record["collection_id"], "name": record["name"], "value": record["value"]}]
        with mock.patch.object(plain, "search_all", return_value=stored):
            self.assertEqual(plain.remembered_plain({"master": "m1"}, "t"), ["db:password"])
            self.assertEqual(plain.remembered_plain({"master": "m2"}, "t"), [])
