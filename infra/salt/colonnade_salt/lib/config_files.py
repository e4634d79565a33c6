"""Reads the master's configuration file by file, to tell which file a setting comes from."""

import dataclasses
import glob
import os
import pathlib
from collections.abc import Iterator, Mapping
from typing import Any

from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.files import unreadable
from colonnade_salt.lib.options import MARKER

# The settings that Colonnade shares with the master's other extensions.
SHARED_LISTS = ("module_dirs", "ext_pillar", "engines")
# The name that `list_names` gives the guard's entry in ext_pillar, to tell it from a site's own stack pillar.
GUARD = "colonnade-guard"
GUARD_FILE = f"{GUARD}.cfg"

Settings = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class ShadowedSetting:
    """Entries that Salt ignores, because another file sets the same list."""

    setting: str
    names: list[str]
    file: str
    winner: str

    def describe(self) -> str:
        return (
            f"Salt ignores {', '.join(self.names)} under {self.setting} in {self.file}, because {self.winner} "
            f"replaces that list. Keep {self.setting} in one of these files, with all the entries that you need, "
            "and then restart salt-master."
        )


class ConfigFiles:
    """
    The files in the order in which Salt applies them, and the settings that result, without Salt's defaults.

    ``drafts`` replaces the text of some files, where None means a deleted file. Raises ``misconfigured``.
    """

    def __init__(self, main_file: str, drafts: Mapping[str, str | None] | None = None) -> None:
        self._drafts = drafts or {}
        main = self._read(main_file) if os.path.lexists(main_file) or self._drafts.get(main_file) else {}
        self.files: dict[str, Settings] = {main_file: main}
        self.settings: Settings = {
            **main,
            **self._include(main.get("default_include", "master.d/*.conf"), main_file),
            **self._include(main.get("include"), main_file),
        }

    def list_files_with(self, setting: str) -> list[str]:
        return [file for file, settings in self.files.items() if setting in settings]

    def list_shadowed(self) -> Iterator[ShadowedSetting]:
        for setting in SHARED_LISTS:
            effective = list_names(self.settings.get(setting))
            files = self.list_files_with(setting)
            for file in files:
                if lost := [name for name in list_names(self.files[file][setting]) if name not in effective]:
                    yield ShadowedSetting(setting, lost, file, files[-1])

    def _include(self, patterns: str | list[str] | None, parent: str) -> Settings:
        """Salt joins the lists of files that are included together, but they replace those of the including file."""
        import salt.utils.dictupdate

        merged: Settings = {}
        for pattern in [patterns] if isinstance(patterns, str) else patterns or []:
            for file in self._match(os.path.join(os.path.dirname(parent), os.path.expanduser(pattern))):
                self.files.pop(file, None)
                self.files[file] = self._read(file)
                # Read it again, because merging changes nested mappings in place.
                settings = {**self._read(file), **self._include(self.files[file].get("include"), file)}
                salt.utils.dictupdate.update(merged, settings, True, True)
        return merged

    def _match(self, pattern: str) -> list[str]:
        drafted = (file for file in self._drafts if pathlib.PurePath(file).match(pattern))
        files = {*map(os.path.normpath, glob.glob(pattern)), *drafted}
        return sorted(file for file in files if self._drafts.get(file, "") is not None)

    def _read(self, file: str) -> Settings:
        import salt.utils.yaml

        try:
            text = self._drafts[file] if file in self._drafts else pathlib.Path(file).read_text("utf-8")
            settings = salt.utils.yaml.safe_load(text) or {}
        except (OSError, UnicodeDecodeError) as error:
            raise misconfigured(unreadable("the master's configuration", file, error)) from None
        except salt.utils.yaml.YAMLError as error:
            # The parser's message quotes the line, which may contain a password.
            mark = getattr(error, "problem_mark", None)
            raise misconfigured(f"{file}{f':{mark.line + 1}' if mark else ''} is not valid YAML") from None
        if not isinstance(settings, dict):
            raise misconfigured(f"{file} is not a mapping of settings")
        return settings


def list_names(entries: object) -> list[str]:
    """Return the modules or folders in one of the shared lists, without their options."""
    if isinstance(entries, Mapping):
        return [GUARD if _is_guard(name, value) else str(name) for name, value in entries.items()]
    if isinstance(entries, list):
        return [name for entry in entries for name in list_names(entry)]
    return [] if entries is None else [str(entries)]


def list_other_sources(opts: Settings) -> list[Any]:
    """Return the entries of ``ext_pillar`` without Colonnade, and without the guard, which would fail without it."""
    return [entry for entry in opts.get("ext_pillar") or [] if {MARKER, GUARD}.isdisjoint(list_names(entry))]


def is_guard_misplaced(settings: Settings) -> bool:
    names = list_names(settings.get("ext_pillar"))
    return GUARD in names and MARKER not in names[: names.index(GUARD)]


def _is_guard(name: object, value: object) -> bool:
    return name == "stack" and isinstance(value, str) and os.path.basename(value) == GUARD_FILE
