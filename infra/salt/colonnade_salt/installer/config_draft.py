"""
Edits the master's configuration in memory.

A drop-in file would replace a list that the main file sets, and a copy of the list would hide later edits. So an entry
goes into the file that already sets its list, and an edit counts only if it changes nothing else.
"""

import contextlib
import pathlib
from typing import Any

import salt.config

from colonnade_salt.installer.yaml_edits import append_setting, delete_entry, insert_entry
from colonnade_salt.lib.config_files import SHARED_LISTS, ConfigFiles, Settings, list_names
from colonnade_salt.lib.errors import ColonnadeError, misconfigured
from colonnade_salt.lib.options import MARKER

_HEADER = "# Colonnade's installer wrote this file. An upgrade keeps your changes.\n"


class ConfigDraft:
    """The methods raise ``misconfigured`` if they find no safe edit."""

    def __init__(self, main_file: str) -> None:
        self._main_file = main_file
        self._own_file = str(pathlib.Path(main_file).with_name("master.d") / "colonnade.conf")
        self.config = ConfigFiles(main_file)
        self.originals = {file: _read_text(file) for file in (*self.config.files, self._own_file)}
        # The new text of each changed file, or None to delete it.
        self.texts: dict[str, str | None] = {}

    def add(self, setting: str, entry: object, index: int | None = None) -> None:
        """Add an entry at this position in the list that Salt ends up with, or last."""
        entries = list_entries(self.config.settings.get(setting))
        entries.insert(len(entries) if index is None else index, entry)
        files = self.config.list_files_with(setting)
        for file in reversed(files):
            value = self.config.files[file][setting]
            is_list = setting != MARKER and not isinstance(value, dict)
            for position in reversed(range(len(list_entries(value)) + 1)):
                with contextlib.suppress(LookupError):
                    text = insert_entry(self._get_text(file), setting, position, entry, is_list, file != self._own_file)
                    if self._accept({file: text}, setting, entries):
                        return
        if files:
            raise misconfigured(f"It is unclear how to edit {setting} in {', '.join(files)}.")
        text = append_setting(self._get_text(self._own_file) or _HEADER, setting, entry, setting != MARKER)
        if not self._accept({self._own_file: text}, setting, entries):
            raise misconfigured(f"Adding {setting} to {self._own_file} would not work. Check default_include.")

    def delete(self, setting: str, name: str) -> None:
        """Delete the entries with this name, if there are any."""
        texts: dict[str, str | None] = {}
        files = self.config.list_files_with(setting)
        for file in files:
            for index, entry in reversed(list(enumerate(list_entries(self.config.files[file][setting])))):
                if list_names(entry) == [name]:
                    with contextlib.suppress(LookupError):
                        texts[file] = delete_entry(texts.get(file) or self._get_text(file), setting, index)
        rest = [entry for entry in list_entries(self.config.settings.get(setting)) if name not in list_names(entry)]
        if not self._accept(texts, setting, rest):
            raise misconfigured(f"It is unclear how to remove {name} from {setting} in {', '.join(files)}.")

    def delete_own_file(self) -> None:
        """Delete colonnade.conf, unless it has more than Colonnade's options."""
        if self._own_file in self.config.files:
            config = ConfigFiles(self._main_file, {**self.texts, self._own_file: None})
            self._accept({self._own_file: None}, MARKER, list_entries(config.settings.get(MARKER)))

    def assert_files_unchanged(self) -> None:
        for file, text in self.originals.items():
            if _read_text(file) != text:
                raise misconfigured(f"{file} was edited while the installer was running. Run it again.")

    def assert_salt_agrees(self) -> None:
        """Once the files are written, check them with Salt's own loader."""
        main = salt.config.load_config(self._main_file, "SALT_MASTER_CONFIG", "")
        actual = dict(main)
        for patterns in (main.get("default_include", "master.d/*.conf"), main.get("include")):
            actual.update(salt.config.include_config(patterns, self._main_file, verbose=False))
        for setting in (*SHARED_LISTS, MARKER):
            if actual.get(setting) != self.config.settings.get(setting):
                raise misconfigured(f"Salt reads {setting} differently than expected. Use --no-config.")

    def _get_text(self, file: str) -> str:
        return self.texts.get(file, self.originals[file]) or ""

    def _accept(self, texts: dict[str, str | None], setting: str, entries: list[Any]) -> bool:
        try:
            config = ConfigFiles(self._main_file, {**self.texts, **texts})
        except ColonnadeError:
            return False
        if _normalize(config.settings) != _normalize({**self.config.settings, setting: entries}):
            return False
        self.texts.update(texts)
        self.config = config
        return True


def list_entries(value: object) -> list[Any]:
    """``engines`` may be a list or a mapping."""
    if isinstance(value, dict):
        return [{name: options} for name, options in value.items()]
    return list(value) if isinstance(value, list) else [] if value is None else [value]


def _normalize(settings: Settings) -> Settings:
    return {**settings, **{name: list_entries(settings.get(name)) for name in (*SHARED_LISTS, MARKER)}}


def _read_text(file: str) -> str | None:
    with contextlib.suppress(FileNotFoundError):
        return pathlib.Path(file).read_bytes().decode()
    return None
