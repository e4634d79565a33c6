"""The file of salt-ssh grains that ``hosts=`` names."""

import pathlib
import tempfile
import unittest

from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.fleet import read_hosts

TEXT = '{"jump": {"site": "Zürich"}}'


class HostsFile(unittest.TestCase):
    def read(self, content):
        with tempfile.TemporaryDirectory() as folder:
            file = pathlib.Path(folder, "hosts.json")
            file.write_bytes(content)
            return read_hosts(file, lambda _: True)

    def test_byte_order_marks_are_honored(self):
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            self.assertEqual(self.read(TEXT.encode(encoding)), {"jump": {"site": "Zürich"}})

    def test_another_encoding_is_not_guessed(self):
        for encoding in ("latin-1", "utf-16-le"):
            with self.assertRaises(ColonnadeError) as caught:
                self.read(TEXT.encode(encoding))
            self.assertIn("hosts.json is not UTF-8 text: save it as UTF-8", caught.exception.detail)
