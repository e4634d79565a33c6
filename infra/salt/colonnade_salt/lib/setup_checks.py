"""Looks for mistakes in how this host is set up. The checks write nothing, and never quote an option's value."""

import contextlib
import dataclasses
import importlib.util
import json
import os
import pathlib
import re
import sys
from collections.abc import Iterator
from typing import Any, Literal

from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.config_files import GUARD, GUARD_FILE, ConfigFiles, is_guard_misplaced, list_names
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.keys import AcceptedKeys
from colonnade_salt.lib.library_copy import list_library_files, read_sources
from colonnade_salt.lib.options import MARKER, given_options, read_secret

MODULE_VERSION = "0.8.0"
# The installer's record of what it did, relative to Salt's configuration folder.
RECEIPT_FILE = "colonnade/installed.json"

Opts = dict[str, Any]
# Only problems and warnings belong in `health`. Advice concerns a choice, or something that couldn't be determined.
Level = Literal["problem", "warning", "advice"]


@dataclasses.dataclass(frozen=True)
class Finding:
    """``code`` never changes between releases. ``message`` says what is wrong, where, and what to do."""

    code: str
    level: Level
    message: str


def check_setup(opts: Opts) -> list[Finding]:
    """Run the checks that need no connection to Colonnade. One that fails becomes the advice ``undetermined``."""
    checks = {
        "the configuration files": _check_config_files,
        "the module's files": _check_module_files,
        "the guard": _check_guard,
        "Salt's caches": _check_caches,
        "inventory_grains": _check_inventory_grains,
    }
    findings: list[Finding] = []
    for subject, check in checks.items():
        try:
            findings.extend(check(opts))
        except Exception as error:
            reason = error.detail if isinstance(error, ColonnadeError) else describe_unexpected(error)
            findings.append(_build_undetermined(subject, reason))
    return findings


def check_inventory_token(options: Opts) -> list[Finding]:
    """Ask pillar-api whether it accepts the token. Sending an inventory instead would run hooks."""
    if "inventory_token_file" not in options:
        return []
    consequence = "New and changed minions get no pillar"
    try:
        call_api(options, read_secret(options, "inventory_token"), "GET", "/whoami")
    except ColonnadeError as error:
        return [Finding("inventory_token", "problem", f"{consequence}: {error.detail}")]
    except ApiError as error:
        if error.problem.get("reason") == "only_inventories":
            return []
        if error.status not in (401, 403):
            return [Finding("inventory_unavailable", "problem", f"{consequence}: {error}")]
        cause = "pillar-api refuses the token in inventory_token_file"
        remedy = f'Run a new installer, or use "colonnade token create NAME --inventories-of {options.get("master")}".'
        return [Finding("inventory_token", "problem", f"{consequence}: {cause}. {remedy}")]
    return []


def list_state_roots(opts: Opts) -> list[pathlib.Path]:
    """For gitfs, these folders have the copies that were last served."""
    roots = [pathlib.Path(root) for folders in opts["file_roots"].values() for root in folders]
    return [*roots, *pathlib.Path(opts["cachedir"]).glob("gitfs/refs/*")]


def find_guarded_top_file(opts: Opts) -> pathlib.Path | None:
    """Find a top file that lists the state ``colonnade.guard``."""
    name = str(opts.get("state_top") or "top.sls").removeprefix("salt://")
    for root in list_state_roots(opts):
        file = root / name
        if file.is_file() and re.search(rb"(?m)^[^#\n]*\bcolonnade\.guard\b", file.read_bytes()):
            return file
    return None


def has_only_local_top_files(opts: Opts) -> bool:
    return not opts.get("master_tops") and set(opts["fileserver_backend"]) <= {"roots", "minionfs", "minion"}


def list_module_copies(opts: Opts) -> list[pathlib.Path]:
    """List the copies of the external pillar in the order in which Salt prefers them."""
    folders = [pathlib.Path(root, kind) for root in opts.get("module_dirs") or [] for kind in ("_pillar", "pillar")]
    folders = [*reversed(folders), *map(pathlib.Path, opts.get("pillar_dirs") or [])]
    folders.append(pathlib.Path(opts["extension_modules"], "pillar"))
    packages = [root for root in sys.path if any(pathlib.Path(root).glob("colonnade_salt-*.dist-info"))]
    folders += [pathlib.Path(root, "colonnade_salt", "pillar") for root in packages]
    return list(dict.fromkeys(file for folder in folders if os.path.isfile(file := folder / "colonnade.py")))


def _list_loaded_files(opts: Opts) -> list[pathlib.Path]:
    return [file for loader in list_module_copies(opts)[:1] for file in (loader, *list_library_files(loader))]


def find_change_since_start(opts: Opts, config: ConfigFiles) -> pathlib.Path | None:
    """Find a module, configuration file or folder that is newer than the running master."""
    if not os.path.exists(opts["pidfile"]):
        return None
    started_at, main = os.path.getmtime(opts["pidfile"]), pathlib.Path(opts["conf_file"])
    files = [pathlib.Path(file) for file in config.files]
    # Only its folder shows that a file was deleted. The main file's folder also changes for unrelated reasons.
    folders = {main.with_name("master.d"), *(file.parent for file in files)} - {main.parent}
    paths = [*_list_loaded_files(opts), *files, *sorted(folders)]
    return next((path for path in paths if path.exists() and path.stat().st_mtime > started_at), None)


def read_cached_grains(opts: Opts, minion: str) -> Opts | None:
    import salt.utils.minions

    return salt.utils.minions.get_minion_data(minion, opts)[1] or None


def _check_config_files(opts: Opts) -> Iterator[Finding]:
    config = ConfigFiles(opts["conf_file"])
    for shadowed in config.list_shadowed():
        names = [*shadowed.names, *list_names(config.settings[shadowed.setting])]
        level: Level = "problem" if shadowed.setting == "ext_pillar" else "warning"
        involves_us = any(MARKER in os.path.basename(name.rstrip("/")) for name in names)
        yield Finding("shadowed_setting", level if involves_us else "advice", shadowed.describe())
    for setting in _list_reverted_settings(opts, config):
        remedy = "Run the installer again, with --no-config if Salt manages these files."
        message = f"The master's configuration no longer lists Colonnade under {setting}. {remedy}"
        yield Finding("reverted_setting", "warning", message)
    yield from _check_restart(opts, config)


def _list_reverted_settings(opts: Opts, config: ConfigFiles) -> Iterator[str]:
    """List the settings that have lost an entry that the running master has, or that the installer added."""
    folders = [name for name in list_names(opts.get("module_dirs")) if os.path.isfile(f"{name}/pillar/colonnade.py")]
    expected = {
        "module_dirs": folders,
        "ext_pillar": [MARKER] if _was_joined(opts) or MARKER in list_names(opts.get("ext_pillar")) else [],
        "engines": [MARKER] if MARKER in list_names(opts.get("engines")) else [],
    }
    for setting, names in expected.items():
        if names and set(names).isdisjoint(list_names([file.get(setting) for file in config.files.values()])):
            yield setting


def _was_joined(opts: Opts) -> bool:
    with contextlib.suppress(FileNotFoundError):
        receipt = json.loads(pathlib.Path(opts["conf_file"]).parent.joinpath(RECEIPT_FILE).read_bytes())
        return bool(receipt["joined"])
    return False


def _check_restart(opts: Opts, config: ConfigFiles) -> Iterator[Finding]:
    if MARKER not in list_names(config.settings.get("ext_pillar")) or not os.path.exists(opts["pidfile"]):
        return
    started_at = os.path.getmtime(opts["pidfile"])
    stored = given_options(config.settings)
    # Salt has already replaced the sdb:// references in its own copy.
    if "sdb://" not in repr(stored) and stored != given_options(opts):
        yield Finding("restart_pending", "warning", "Colonnade's options have changed. Restart salt-master.")
    elif any(os.path.getmtime(file) > started_at for file in _list_loaded_files(opts)):
        yield Finding("restart_pending", "warning", "Colonnade's module has changed. Restart salt-master.")
    elif opts.get("__cli") == "salt-run":
        # A runner reads the files itself, so it can't know which options the daemon has.
        if path := find_change_since_start(opts, config):
            yield Finding("restart_pending", "warning", f"{path} has changed. Restart salt-master.")
    elif missing := set(list_names(config.settings["ext_pillar"])).difference(list_names(opts.get("ext_pillar"))):
        message = f"The running master lacks {', '.join(sorted(missing))} under ext_pillar. Restart salt-master."
        yield Finding("restart_pending", "warning", message)


def _check_module_files(opts: Opts) -> Iterator[Finding]:
    copies = list_module_copies(opts)
    if copies[1:]:
        message = f"Salt loads {copies[0]}, so remove the other copies: {', '.join(map(str, copies[1:]))}"
        differ = len(set(map(read_sources, copies))) > 1
        yield Finding("duplicate_module", "warning" if differ else "advice", message)
    if copies and _is_recompiled_each_time(copies[0]):
        command = f"{sys.executable} -m compileall -q {copies[0].parents[1]}"
        yield Finding("stale_bytecode", "advice", f"Pillars are slower until you run this as root: {command}")


def _is_recompiled_each_time(source: pathlib.Path) -> bool:
    bytecode = pathlib.Path(importlib.util.cache_from_source(str(source)))
    if os.access(bytecode.parent if bytecode.parent.exists() else source.parent, os.W_OK):
        return False
    # Bytes 8 to 11 hold the time at which the compiled source was modified.
    return not bytecode.exists() or int.from_bytes(bytecode.read_bytes()[8:12], "little") != int(source.stat().st_mtime)


def _check_guard(opts: Opts) -> Iterator[Finding]:
    entries = opts.get("ext_pillar") or []
    if is_guard_misplaced(opts):
        remedy = "Run the installer again, or with --remove if you are leaving Colonnade."
        message = f"Every pillar fails, because {GUARD_FILE} does not come after colonnade in ext_pillar. {remedy}"
        yield Finding("misplaced_guard", "problem", message)
        return
    if MARKER not in list_names(entries):
        return
    risk = "If Salt can't load the module, states run without its data"
    files = [pathlib.Path(entry["stack"]) for entry in entries if GUARD in list_names(entry)]
    if not files or "stack" in (opts.get("exclude_ext_pillar") or ()):
        cause = "exclude_ext_pillar lists stack, which turns the guard off" if files else "ext_pillar lacks the guard"
        remedy = "Remove it there." if files else "Run the installer again to add it."
        yield Finding("no_guard", "advice", f"{risk}, because {cause}. {remedy}")
    elif not files[0].is_file() or b"COLONNADE_PILLAR" not in files[0].read_bytes():
        message = f"{risk}, because {files[0]} is missing or was edited. Run the installer again."
        yield Finding("no_guard", "warning", message)


def _check_caches(opts: Opts) -> Iterator[Finding]:
    for setting in ("minion_data_cache", "pillar_cache"):
        if opts.get(setting) and not given_options(opts).get(f"allow_{setting}"):
            remedy = f"Turn it off, or accept that with Colonnade's option allow_{setting}: True."
            yield Finding(setting, "advice", f"Salt's {setting} keeps decrypted pillars on disk. {remedy}")


def _check_inventory_grains(opts: Opts) -> Iterator[Finding]:
    missing = set(given_options(opts).get("inventory_grains") or ())
    if not missing:
        return
    has_grains = False
    for minion in AcceptedKeys(opts).ids:
        if grains := read_cached_grains(opts, minion):
            has_grains = True
            missing.difference_update(grains)
        if not missing:
            return
    if has_grains:
        message = f"No minion has these inventory_grains: {', '.join(sorted(missing))}. Check their spelling."
        yield Finding("unknown_grain", "warning", message)
    else:
        yield _build_undetermined("inventory_grains", "Salt has no cached grains")


def _build_undetermined(subject: str, reason: str) -> Finding:
    return Finding("undetermined", "advice", f"Could not check {subject}: {reason}.")
