"""Decides which entries the master's configuration gains or loses."""

import dataclasses
import itertools

import yaml

from colonnade_salt.installer.config_draft import ConfigDraft, list_entries
from colonnade_salt.installer.terminal import print_step
from colonnade_salt.lib.config_files import GUARD, GUARD_FILE, Settings, is_guard_misplaced, list_names
from colonnade_salt.lib.errors import ColonnadeError, misconfigured
from colonnade_salt.lib.options import MARKER, given_options


@dataclasses.dataclass(frozen=True)
class Addition:
    setting: str
    entry: object
    index: int
    # The whole list afterward, for a person.
    order: str


class ConfigPlan:
    """What the configuration lacks. Entries that it already has stay where they are."""

    def __init__(
        self, settings: Settings, options: Settings, module_entry: str, guard_file: str, should_join: bool
    ) -> None:
        self._should_join = should_join
        self._moves_guard = is_guard_misplaced(settings)
        if self._moves_guard:
            sources = [entry for entry in list_entries(settings["ext_pillar"]) if list_names(entry) != [GUARD]]
            settings = {**settings, "ext_pillar": sources}
        current = given_options(settings)
        self._options = {name: value for name, value in options.items() if current.get(name) != value}
        self._obsolete = [name for name in current if name not in options]
        wanted: Settings = {"module_dirs": module_entry}
        if should_join:
            wanted.update(ext_pillar={MARKER: {}}, engines={MARKER: {}})
        self.additions = [
            _place(settings, setting, entry)
            for setting, entry in wanted.items()
            if list_names(entry)[0] not in list_names(settings.get(setting))
        ]
        sources = list_entries(settings.get("ext_pillar"))
        for addition in (addition for addition in self.additions if addition.setting == "ext_pillar"):
            sources.insert(addition.index, addition.entry)
        # The external pillars after the change, apart from a new guard.
        self.sources = sources
        was_joined = MARKER in list_names(settings.get("ext_pillar"))
        if MARKER in list_names(sources) and GUARD not in list_names(sources):
            self.additions.append(_place_guard(sources, guard_file, was_joined))

    def apply_to(self, draft: ConfigDraft) -> None:
        """Raises ``misconfigured`` with the lines to add by hand."""
        try:
            if shadowed := [setting.describe() for setting in draft.config.list_shadowed()]:
                raise misconfigured("\n".join(shadowed))
            for name in (*self._obsolete, *self._options):
                draft.delete(MARKER, name)
                if name in self._options:
                    draft.add(MARKER, {name: self._options[name]})
            if self._moves_guard:
                draft.delete("ext_pillar", GUARD)
            for addition in tuple(self.additions):
                self._add(draft, addition)
        except ColonnadeError as error:
            advice = "To edit the configuration yourself, run the installer with --no-config."
            raise misconfigured(f"{error.detail}\n{advice}\n{self.format_lines()}".rstrip()) from None

    def _add(self, draft: ConfigDraft, addition: Addition) -> None:
        try:
            draft.add(addition.setting, addition.entry, addition.index)
        except ColonnadeError:
            if self._should_join or list_names(addition.entry) != [GUARD]:
                raise
            # A list that is hard to edit must not block an upgrade. The setup check reports the missing guard.
            self.additions.remove(addition)

    def list_orders(self) -> dict[str, str]:
        return {addition.setting: addition.order for addition in self.additions}

    def format_lines(self) -> str:
        parts = [f"# Remove Colonnade's option {name}.\n" for name in self._obsolete]
        if self._moves_guard:
            parts.append(f"# Remove the entry with {GUARD_FILE} from its current place in ext_pillar.\n")
        if self._options:
            parts.append(yaml.safe_dump({MARKER: self._options}, sort_keys=False))
        for setting, order in self.list_orders().items():
            entries = [addition.entry for addition in self.additions if addition.setting == setting]
            parts.append(f"# Order: {order}\n{yaml.safe_dump({setting: entries})}")
        heading = "# Add these lines to the master's configuration. If a list is already set, add to it in that file.\n"
        return heading + "".join(parts) if parts else ""


def list_own_entries(settings: Settings, module_entry: str) -> list[tuple[str, str]]:
    """Return the setting and the name of each entry that needs the module."""
    engines = [("engines", name) for name in (MARKER, "colonnade_identity", "colonnade_tasks")]
    entries = [("ext_pillar", GUARD), ("ext_pillar", MARKER), *engines, ("module_dirs", module_entry)]
    return [(setting, name) for setting, name in entries if name in list_names(settings.get(setting))]


def print_edits(draft: ConfigDraft) -> None:
    for file, text in draft.texts.items():
        original = draft.originals[file]
        if text is None or original is None:
            print_step("delete" if text is None else "write", file)
        else:
            pairs = itertools.zip_longest(original.splitlines(), text.splitlines())
            line = next((number for number, (old, new) in enumerate(pairs, 1) if old != new), 1)
            print_step("edit", f"{file}:{line}")


def _place(settings: Settings, setting: str, entry: object) -> Addition:
    names = ["+".join(list_names(other)) for other in list_entries(settings.get(setting))]
    index = len(names)
    # Colonnade takes the place of the pillar files, so that the same source wins after an export.
    if setting == "ext_pillar" and "git" in names:
        index -= names[::-1].index("git")
    elif setting == "ext_pillar" and not settings.get("ext_pillar_first"):
        index = 0
    names.insert(index, f"{list_names(entry)[0]} (new)")
    return Addition(setting, entry, index, ", ".join(names))


def _place_guard(sources: list[object], file: str, was_joined: bool) -> Addition:
    names = ["+".join(list_names(entry)) for entry in sources]
    index = next(index for index, entry in enumerate(sources) if MARKER in list_names(entry))
    names[index] += "" if was_joined else " (new)"
    names.insert(index + 1, f"{GUARD} (new)")
    return Addition("ext_pillar", {"stack": file}, index + 1, ", ".join(names))
