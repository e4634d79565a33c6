"""Takes Colonnade's entries and files off the master."""

import contextlib
import pathlib
import shutil

from colonnade_salt.installer.config_draft import ConfigDraft
from colonnade_salt.installer.config_plan import list_own_entries, print_edits
from colonnade_salt.installer.connection import FILE_NAMES
from colonnade_salt.installer.host import Host, Receipt
from colonnade_salt.installer.lookup_use import require_no_lookups
from colonnade_salt.installer.module_files import read_installed_module
from colonnade_salt.installer.service import can_restart, restart_master
from colonnade_salt.installer.terminal import Choices, print_result, print_step, require_confirmation
from colonnade_salt.installer.transaction import Transaction
from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.options import MARKER
from colonnade_salt.lib.setup_checks import find_guarded_top_file, has_only_local_top_files

_CACHE_SUFFIXES = ("", "-held", "-inventories", "-lookups", "-marks", "-ssh-inventories")


def remove(host: Host, choices: Choices) -> None:
    receipt = host.receipt or Receipt()
    entries = list_own_entries(host.config.settings, host.module_entry)
    draft = _plan_edits(host, entries, receipt, choices)
    own_files = (*map(host.credentials_dir.joinpath, FILE_NAMES), host.receipt_file, host.guard_file)
    files = [file for file in own_files if file.exists()]
    folders = [host.module_dir] if read_installed_module(host.module_dir) else []
    if not (draft.texts or files or folders):
        return print_result(choices, "Colonnade is not installed on this master.", False)
    _require_no_guard_state(host)
    require_no_lookups(host)
    print_edits(draft)
    for path in (*files, *folders):
        print_step("delete", path)
    needs_restart = receipt.joined or any(setting != "module_dirs" for setting, _ in entries)
    if needs_restart:
        print("warning: Minions will lose the pillars that they get from Colonnade.")
    if choices.dry_run:
        return print_result(choices, "Dry run: nothing was changed.", True)
    will_restart = needs_restart and not (choices.no_restart or choices.no_config) and can_restart(host)
    require_confirmation(choices, will_restart)
    with Transaction() as transaction:
        transaction.write_config(draft)
        if will_restart:
            restart_master(host, transaction)
    # The master needed these until its restart.
    for file in files:
        file.unlink()
    for folder in folders:
        shutil.rmtree(folder)
    for suffix in _CACHE_SUFFIXES:
        shutil.rmtree(pathlib.Path(host.opts["cachedir"], f"colonnade{suffix}"), ignore_errors=True)
    _remove_empty_folders(host, receipt)
    if leftovers := sorted(file.name for file in host.credentials_dir.glob("*")):
        print(f"warning: {host.credentials_dir} still has files that may be credentials: {', '.join(leftovers)}")
    next_step = " Restart salt-master to finish." if needs_restart and not will_restart else ""
    print_result(choices, f"Removed.{next_step} The master is still registered in Colonnade.", True)


def _remove_empty_folders(host: Host, receipt: Receipt) -> None:
    """Salt's user can edit the receipt, so it must not choose the folders."""
    for folder in (host.credentials_dir, host.config_dir / "master.d", *host.module_dir.parents):
        if str(folder) in receipt.created_folders:
            with contextlib.suppress(OSError):
                folder.rmdir()


def _plan_edits(host: Host, entries: list[tuple[str, str]], receipt: Receipt, choices: Choices) -> ConfigDraft:
    draft = ConfigDraft(host.main_file)
    if choices.no_config:
        if entries:
            remaining = ", ".join(f"{name} from {setting}" for setting, name in entries)
            raise misconfigured(f"First remove {remaining} in the master's configuration, and restart salt-master.")
        return draft
    for setting, name in (*entries, *((MARKER, option) for option in receipt.options)):
        draft.delete(setting, name)
    draft.delete_own_file()
    return draft


def _require_no_guard_state(host: Host) -> None:
    if file := find_guarded_top_file(host.opts):
        raise misconfigured(
            f"{file} lists colonnade.guard, which would stop every state run. Remove it from your top file first. "
            "With gitfs, then run state.show_top on a minion to update Salt's copy."
        )
    if not has_only_local_top_files(host.opts):
        print("warning: Make sure that no top file lists colonnade.guard, which would stop every state run.")
