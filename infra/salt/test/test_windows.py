"""The minion-side files, on a minion that claims to run Windows. These tests need Salt."""

import pathlib
import runpy
import tempfile
import unittest
from unittest import mock

import jinja2
import salt.utils.yaml
import salt.utils.yamlencoding
from salt.exceptions import CommandExecutionError

FILE_ROOTS = pathlib.Path(__file__).parents[1] / "colonnade_salt" / "file_roots"
POLICY = {"id": "p", "technique": "t/1", "path": "t/1", "files": {"resource/header": "digest"}, "directives": []}


def resource_options(kernel, cachedir):
    """The options of the state that deploys the resource of POLICY."""
    loader = jinja2.ChoiceLoader([jinja2.DictLoader({"t/1/init.sls": ""}), jinja2.FileSystemLoader(FILE_ROOTS)])
    environment = jinja2.Environment(loader=loader, extensions=["jinja2.ext.do"], undefined=jinja2.StrictUndefined)
    environment.filters["yaml_dquote"] = salt.utils.yamlencoding.yaml_dquote
    text = environment.get_template("colonnade/policies.sls").render(
        pillar={"colonnade_policies": [POLICY]},
        grains={"kernel": kernel},
        opts={"cachedir": cachedir},
        salt={"cp.cache_file": lambda *_: "copy", "file.get_hash": lambda *_: "digest"},
        saltenv="base",
    )
    options = salt.utils.yaml.safe_load(text)[f"{cachedir}/colonnade/t/1/header"]["file.managed"]
    return {name: value for option in options for name, value in option.items()}


class Resources(unittest.TestCase):
    def test_a_resource_keeps_its_mode_except_on_windows(self):
        linux = resource_options("Linux", "/var/cache/salt/minion")
        self.assertEqual((linux.pop("mode"), linux.pop("dir_mode")), ("keep", "0755"))
        self.assertEqual(resource_options("Windows", r"C:\ProgramData\Salt Project\Salt\var\cache"), linux)


class TaskTokens(unittest.TestCase):
    def setUp(self):
        home = tempfile.TemporaryDirectory()
        self.addCleanup(home.cleanup)
        self.home = pathlib.Path(home.name)
        self.root_dir = self.home / "salt"
        self.folder = f"{self.home}/tasks"

    def deliver(self, folder, is_windows):
        """Return the folders that end up containing the token."""
        opts = {"id": "web", "root_dir": str(self.root_dir)}
        sync = runpy.run_path(str(FILE_ROOTS / "_modules" / "colonnade_tasks.py"), {"__opts__": opts})["sync"]
        parcel = {"folder": folder, "tokens": {"t1": "token"}, "version": "v"}
        with (
            mock.patch.dict(sync.__globals__, _decrypt=lambda _: parcel),
            mock.patch("salt.utils.platform.is_windows", return_value=is_windows),
        ):
            sync({"web": "encrypted"})
        return [str(file.parent) for file in self.home.rglob("task-t1.jwt")]

    def test_on_windows_a_folder_without_a_drive_is_below_the_root_of_salt(self):
        self.assertEqual(self.deliver(self.folder, is_windows=True), [f"{self.root_dir}{self.folder}"])

    def test_elsewhere_the_folder_is_taken_as_it_is(self):
        self.assertEqual(self.deliver(self.folder, is_windows=False), [self.folder])

    def test_a_relative_folder_is_refused(self):
        for is_windows in (True, False):
            with self.assertRaisesRegex(CommandExecutionError, "absolute path"):
                self.deliver("tasks", is_windows)
