"""The values that an export leaves readable; no Salt is needed."""

import unittest
from unittest import mock

from colonnade_salt.lib.export import plain
from colonnade_salt.lib.export.estate import Estate
from colonnade_salt.lib.export.secrecy import Secrecy
from colonnade_salt.lib.export.secret_fields import Pillar
from colonnade_salt.lib.export.stored import Stored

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


def listed(value: dict, secrets: tuple = (), exempt: tuple = ()) -> list[str]:
    record = {"kind": "pillar", "tgt_type": "collection", "collection_id": "c", "name": "app", "value": value}
    pillar = Pillar(record, Stored())
    pillar.mark(Secrecy(Estate(), list(secrets), list(exempt)), False)
    return plain.find_random([pillar])


class Plain(unittest.TestCase):
    def test_readable_values_that_look_random_are_listed_until_they_are_named(self):
        value = {**RANDOM, **ORDINARY, "password": "Hq7nD4sYc1Jf6XeA"}
        self.assertEqual(listed(value), ["app:FEED_URL", "app:login_key_sha512", "app:smtppass", "app:users:pin"])
        self.assertEqual(listed(value, ("app:smtppass",), ("app:*_*", "app:users:pin")), [])

    def test_the_next_export_of_the_same_master_remembers_plain(self):
        self.assertEqual(plain.plain_records("m1", []), [])
        _, record = plain.plain_records("m1", ["db:password"])
        stored = [{"tgt_id": record["collection_id"], "name": record["name"], "value": record["value"]}]
        with mock.patch.object(plain, "search_all", return_value=stored):
            self.assertEqual(plain.remembered_plain({"master": "m1"}, "t", ["app"]), ["app", "db:password"])
            self.assertEqual(plain.remembered_plain({"master": "m2"}, "t", []), [])
