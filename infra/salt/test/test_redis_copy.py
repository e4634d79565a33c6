"""The module's copy of ``redis``, on a Python with the pip hooks and the extras folder of Salt's official packages."""

import os
import pathlib
import subprocess
import sys
import sysconfig
import tempfile
import unittest
import venv

SOURCES = pathlib.Path(__file__).parents[1]
HOOKS = """import pathlib, sys, relenv.runtime as runtime
sys.RELENV = pathlib.Path(sys.prefix)
wrappers = [wrapper for wrapper in runtime.importer.wrappers if wrapper.module.startswith("pip.")]
sys.meta_path.insert(0, runtime.RelenvImporter(wrappers))
sys.path.insert(0, f"{sys.prefix}/extras")
"""
PRINT_COPY = """import sys
from colonnade_salt.installer.module_files import build_module
from colonnade_salt.lib.errors import ColonnadeError
try:
    print(build_module({}, sys.argv[1:]).get("vendor/redis/__init__.py", b"no copy").decode())
except ColonnadeError as error:
    print(error.detail)
"""


class RedisCopy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.root = pathlib.Path(folder.name)
        venv.create(cls.root, symlinks=True)
        (cls.root / "sitecustomize.py").write_text(HOOKS)
        pip = [sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check"]
        subprocess.run([*pip, "install", "--no-compile", f"--target={cls.root}/extras", "redis==7.1.0"], check=True)
        subprocess.run([*pip, "download", f"--dest={cls.root}/wheels", "redis==8.2.1"], check=True)
        cls.wheels = list(cls.root.glob("wheels/*"))
        cls.extras = sorted(cls.root.glob("extras/**/*"))

    def build(self, *wheels, **env):
        """Return the copy's ``__init__.py``, or the error."""
        search = os.pathsep.join([str(self.root), sysconfig.get_path("purelib"), str(SOURCES)])
        command = [self.root / "bin/python", "-B", "-c", PRINT_COPY, *wheels]
        output = subprocess.check_output(command, env={**os.environ, "PYTHONPATH": search, **env}, text=True)
        self.assertEqual(sorted(self.root.glob("extras/**/*")), self.extras, "Salt's own package was touched")
        return output

    def test_a_download_makes_a_copy_although_salt_has_the_package(self):
        self.assertRegex(self.build(), '__version__ = "8')

    def test_an_offline_master_copies_salts_package(self):
        self.assertIn('__version__ = "7.1.0"', self.build(PIP_NO_INDEX="1"))

    def test_a_wheel_leaves_salts_package_alone(self):
        self.assertIn('__version__ = "8.2.1"', self.build(*self.wheels))

    def test_a_wheel_must_contain_the_package(self):
        self.assertIn("is not a wheel", self.build(self.root / "sitecustomize.py"))
        (self.root / "empty.whl").write_bytes(b"PK\x05\x06" + bytes(18))
        self.assertIn("the redis package is missing", self.build(self.root / "empty.whl"))
