"""Salt's real ``mmap_key`` store, which the module keeps open while Salt writes to it."""

import tempfile
import unittest
from unittest import mock

import salt.cache
import salt.config

from colonnade_salt.lib.pillar import may_register


class KeyStore(unittest.TestCase):
    def test_accepted_keys_share_one_open_store(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        own = {"pki_dir": folder, "cachedir": folder, "keys.cache_driver": "mmap_key", "__role": "master"}
        opts = {**salt.config.DEFAULT_MASTER_OPTS, **own, "extension_modules": folder}
        writer = salt.cache.Cache(opts, driver="mmap_key")
        opened = self.enterContext(mock.patch.object(salt.cache, "Cache", wraps=salt.cache.Cache))
        for minion in ("web-1", "web-2"):
            self.assertFalse(may_register(opts, minion))
            writer.store("keys", minion, {"state": "accepted", "pub": "key"})
            self.assertTrue(may_register(opts, minion))
            opened.reset_mock()
            self.assertTrue(may_register(opts, minion))
            opened.assert_not_called()
            writer.flush("keys", minion)
            self.assertFalse(may_register(opts, minion))
