"""The master's side of the sealed bridge. The tests in test/salt run it against real mergers."""

import base64
import json
import os
import random
import sys
import unittest
from unittest import mock

from colonnade_salt.lib import seal
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from fake_merger import FakeMerger, make_reply
from support import MASTER, TOKEN, ModuleCase

PUBLIC_KEY = bytes.fromhex("194141ca6c3c3beb4792cd97ba0ea1faff09d98435012345766ee33aae2d7664")
BRIDGE_KEY = base64.b64encode(PUBLIC_KEY).decode()


def seal_reply(sealed, request, text):
    nonce = os.urandom(seal.NONCE_BYTES)
    return seal.SEALED + nonce + sealed._reply.encrypt(nonce, text, request[: seal.HEADER_BYTES])


class SealingMerger(FakeMerger):
    """Uses this process's seal keys. ``behave(good, text)`` gets a valid reply, encrypted and in plain text."""

    def _answer(self, entry, request):
        self.requests.append(request)
        text = make_reply({"motd": "hello"}, entry).encode()
        self._reply(entry, self._behave(seal_reply(self.seal, request, text), text))


class Framing(unittest.TestCase):
    def test_the_values_of_rfc_9180_appendix_a_7_1(self):
        sk_em = bytes.fromhex("095182b502f1f91f63ba584c7c3ec473d617b8b4c2cec3fad5af7fa6748165ed")
        enc, export = seal.set_up_sender(PUBLIC_KEY, b"Ode on a Grecian Urn", X25519PrivateKey.from_private_bytes(sk_em))
        self.assertEqual(enc.hex(), "e5e8f9bfff6c2f29791fc351d2c25ce1299aa5eaca78a757c0b4fb4bcd830918")
        exported = {
            b"": "7a36221bd56d50fb51ee65edfd98d06a23c4dc87085aa5866cb7087244bd2a36",
            b"\0": "d5535b87099c6c3ce80dc112a2671c6ec8e811a2f284f948cec6dd1708ee33f0",
            b"TestContext": "ffaabc85a776136ca0c378e5d084c9140ab552b78f039d2e8775f26efff4c70e",
        }
        self.assertEqual({label: export(label).hex() for label in exported}, exported)

    def test_a_process_agrees_on_keys_once_an_hour(self):
        with mock.patch.object(seal.time, "monotonic", side_effect=[0, 3599, 3600]):
            first, same, later = (seal.seal_for(MASTER, BRIDGE_KEY) for _ in range(3))
        self.assertIs(first, same)
        self.assertNotEqual(first._start, later._start)

    def test_fuzz_no_damaged_or_made_up_reply_opens(self):
        draw = random.Random(int(os.environ.get("COLONNADE_TEST_SEED", "1")))
        sealed = seal.Seal(MASTER, PUBLIC_KEY)
        request = sealed.seal_request(b"the request")
        reply = seal_reply(sealed, request, b"the reply")
        self.assertEqual(sealed.open_reply(request, reply), b"the reply")
        for _ in range(5000):
            at, noise = draw.randrange(len(reply)), draw.randbytes(draw.randrange(100))
            flipped = bytes([reply[at] ^ 1 << draw.randrange(8)])
            rest = reply[draw.randint(at, len(reply)) :]
            for damaged in (reply[:at] + flipped + reply[at + 1 :], reply[:at], reply[:at] + noise + rest, noise):
                if damaged != reply:
                    self.assertIsNone(sealed.open_reply(request, damaged), damaged.hex())


class SealedMaster(ModuleCase):
    def setUp(self):
        super().setUp()
        self.seal = seal.Seal(MASTER, PUBLIC_KEY)
        # The hour may end during a test.
        patch = mock.patch.object(seal, "seal_for", return_value=self.seal)
        patch.start()
        self.addCleanup(patch.stop)

    def options(self, **changes):
        return super().options(**{"bridge_key": BRIDGE_KEY, **changes})

    def merger(self, behave):
        merger = SealingMerger(self.redis.connection(), MASTER, behave)
        merger.seal = self.seal
        return merger

    def test_the_request_hides_its_token_and_the_reply_opens(self):
        with self.merger(lambda good, text: good) as merger:
            self.assertEqual(self.compile()["motd"], "hello")
        [request] = merger.requests
        self.assertNotIn(TOKEN.encode(), request)

    def test_an_altered_or_plain_reply_fails_closed(self):
        for behave in (lambda good, text: good[:20] + bytes([good[20] ^ 1]) + good[21:], lambda good, text: text):
            with self.merger(behave):
                self.refuse("COLONNADE_NOT_SEALED")

    def test_the_reply_to_another_request_fails_closed(self):
        seen = []
        with self.merger(lambda good, text: seen.append(good) or seen[0]):
            self.compile("web-1")
            # Replay a reply, then swap it with another minion's.
            self.refuse("COLONNADE_NOT_SEALED", "web-1")
            self.refuse("COLONNADE_NOT_SEALED", "db-1")

    def test_a_plain_refusal_is_only_logged_and_counts_for_the_breaker(self):
        error = {"code": "unavailable", "message": "no such key"}
        refusal = json.dumps({"error": error, "ok": False}, separators=(",", ":"))
        breaker = {"failures": 2, "cooldown_ms": 600_000}
        with self.merger(lambda good, text: refusal) as merger:
            for code in ("NOT_SEALED", "NOT_SEALED", "CIRCUIT_OPEN"):
                self.refuse(f"COLONNADE_{code}", breaker=breaker)
        self.assertEqual([request[:1] for request in merger.requests], [seal.SEALED] * 2)
        self.assertIn("it claims 'no such key'", self.logged())

    def test_the_limit_of_a_request_includes_its_seal(self):
        with self.merger(lambda good, text: good) as merger:
            self.compile("a")
            # The number of digits in ttl_ms can differ by one.
            self.refuse("COLONNADE_BAD_REQUEST", "a" * (16 * 1024 - len(merger.requests[0]) + 10))
        self.assertEqual(len(merger.requests), 1)


class WrongSetUp(ModuleCase):
    def test_an_unusable_key_is_misconfigured(self):
        for key in ("", "short", base64.b64encode(bytes(32)).decode()):
            self.refuse("COLONNADE_MISCONFIGURED", bridge_key=key)

    def test_only_a_sealed_master_needs_cryptography(self):
        missing = {name: None for name in sys.modules if name.startswith("cryptography")}
        with mock.patch.dict(sys.modules, missing):
            del sys.modules[seal.__name__]
            with FakeMerger(self.redis.connection(), MASTER, lambda request, entry: {}) as merger:
                self.refuse("COLONNADE_MISCONFIGURED", bridge_key=BRIDGE_KEY)
                self.compile()
        self.assertEqual(len(merger.requests), 1)
        self.assertIn("salt-pip install cryptography", self.logged())


if __name__ == "__main__":
    unittest.main()
