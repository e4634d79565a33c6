"""Joins, starts a trial, switches or upgrades. Each is the same sequence: plan, test, preview, ask and apply."""

import dataclasses
import pathlib
import subprocess
import sys

from colonnade_salt.installer.config_draft import ConfigDraft
from colonnade_salt.installer.config_plan import ConfigPlan, print_edits
from colonnade_salt.installer.connection import (
    Connection,
    Credential,
    choose_installation,
    choose_options,
    list_credentials,
)
from colonnade_salt.installer.host import Host, Receipt
from colonnade_salt.installer.module_files import Tree, build_module, compute_digest, is_compiled, read_installed_module
from colonnade_salt.installer.rehearsal import rehearse, require_success, run_probe
from colonnade_salt.installer.service import can_restart, restart_master
from colonnade_salt.installer.terminal import Choices, print_findings, print_result, print_step, require_confirmation
from colonnade_salt.installer.transaction import Transaction
from colonnade_salt.lib.config_files import GUARD_FILE, Settings, list_names
from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.options import MARKER, given_options
from colonnade_salt.lib.request_checks import CheckResult
from colonnade_salt.lib.setup_checks import MODULE_VERSION, Finding, find_change_since_start

# The findings that only a person may accept, each with its risk and its remedy.
_RISKS = {
    "awaits_hooks": (
        "Until Colonnade's hooks accept their pillars, these minions would get an older one, or none and no states. "
        "The changes that are waiting were not compared with their current values.",
        'Register new ones with "colonnade minion set {master} MINION", and run "colonnade generation run --wait" '
        'until it passes. To skip the hooks, run "colonnade master set {master} --serve live".',
    ),
    "value_change": (
        "Joining would change pillar values that your minions have now, or the installer cannot rule that out.",
        'Remove or correct those pillars in Colonnade: "colonnade pillar search --name NAME" shows where they are set.',
    ),
}


@dataclasses.dataclass(frozen=True)
class _Changes:
    plan: ConfigPlan
    draft: ConfigDraft
    # None if the installed module is current.
    module: Tree | None
    credentials: dict[str, Credential]
    # None if the guard's file is current, or isn't needed.
    guard: bytes | None
    receipt: Receipt
    test: CheckResult
    master: str


def install(host: Host, connection: Connection, choices: Choices) -> None:
    changes = _plan_and_test(host, connection, choices)
    _print_preview(host, connection, choices, changes)
    writes_files = changes.module or changes.credentials or changes.guard or changes.draft.texts
    if not writes_files and changes.receipt == host.receipt:
        path = find_change_since_start(host.opts, host.config) if changes.receipt.joined else None
        reminder = f" Restart salt-master, because {path} has changed since it started." if path else ""
        return print_result(choices, f"Already up to date.{reminder}", False)
    codes = {finding.code for finding in changes.test.findings}
    for code, (risk, remedy) in _RISKS.items():
        if code in codes:
            _require_person(choices, risk, remedy.format(master=changes.master))
    if choices.switch and not _is_joined(host.config.settings):
        _compare_pillars(host, choices)
    if choices.dry_run:
        return print_result(choices, "Dry run: nothing was changed.", True)
    # Credentials are read for each request.
    needs_restart = not changes.receipt.trial and bool(changes.module or changes.draft.texts)
    will_restart = needs_restart and not (choices.no_restart or choices.no_config) and can_restart(host)
    require_confirmation(choices, will_restart)
    with Transaction() as transaction:
        _write_files(host, changes, transaction)
        findings = [] if choices.no_config else _test_installed_files(host)
        if will_restart:
            restart_master(host, transaction)
    print_findings(finding for finding in findings if finding not in changes.test.findings)
    sentences = [_describe_outcome(host, changes.receipt)]
    if needs_restart and not will_restart:
        sentences.append("Restart salt-master to finish.")
    if connection.files:
        sentences.append("You can delete this copy of the installer.")
    print_result(choices, " ".join(sentences), True)


def _plan_and_test(host: Host, connection: Connection, choices: Choices) -> _Changes:
    previous = host.receipt or Receipt()
    installation = choose_installation(host, connection)
    is_trial = _is_trial(host, choices)
    proposed = connection.resolve_options(host.credentials_dir) or previous.options
    options = choose_options(host, proposed)
    # An upgrade doesn't add the engine to a master that runs without it.
    should_join = choices.switch or not (is_trial or _is_joined(host.config.settings))
    plan = ConfigPlan(host.config.settings, options, host.module_entry, str(host.guard_file), should_join)
    draft = ConfigDraft(host.main_file)
    if not choices.no_config:
        plan.apply_to(draft)
    installed = read_installed_module(host.module_dir)
    module = build_module(installed, choices.wheels)
    credentials = list_credentials(host, connection, options)
    # A switch has a comparison of its own.
    new_sources = plan.sources if should_join and not choices.switch else None
    is_first_join = should_join and not _is_joined(host.config.settings)
    test = rehearse(host, module, options, credentials, connection.redis_wait_s, is_first_join, new_sources)
    _warn_about_kept_options(options, proposed)
    require_success(test, should_join)
    digest = compute_digest(module)
    is_current = module == installed and digest == previous.module_digest and is_compiled(host.module_dir)
    return _Changes(
        plan,
        draft,
        None if is_current else module,
        {name: file for name, file in credentials.items() if _needs_writing(host, file)},
        None if is_trial else _plan_guard(host),
        Receipt(_is_joined(draft.config.settings), is_trial, proposed, digest, previous.created_folders, installation),
        test,
        str(options.get("master", "MASTER")),
    )


def _is_joined(settings: Settings) -> bool:
    return MARKER in list_names(settings.get("ext_pillar"))


def _is_trial(host: Host, choices: Choices) -> bool:
    is_joined = _is_joined(host.config.settings)
    if is_joined and choices.trial:
        raise misconfigured("This master already gets pillars from Colonnade. To start over, use --remove first.")
    if is_joined or choices.switch:
        return False
    return choices.trial or (host.receipt.trial if host.receipt else "master" in given_options(host.config.settings))


def _needs_writing(host: Host, credential: Credential) -> bool:
    if credential.candidates[0] != credential.current:
        return True
    status = credential.path.stat()
    is_exposed = credential.path.suffix != ".crt" and bool(status.st_mode & 0o077)
    return is_exposed or status.st_uid != host.owner[0]


def _plan_guard(host: Host) -> bytes | None:
    guard = pathlib.Path(__file__).with_name(GUARD_FILE).read_bytes()
    return None if host.guard_file.is_file() and host.guard_file.read_bytes() == guard else guard


def _warn_about_kept_options(options: Settings, proposed: Settings) -> None:
    """An outdated bridge key or list of Sentinels can pass the test today, and fail later."""
    names = [name for name in proposed if name in (*options, "bridge_key") and options.get(name) != proposed[name]]
    if names:
        print(f"warning: These options differ from the installer's, and stay as they are: {', '.join(names)}")


def _print_preview(host: Host, connection: Connection, choices: Choices, changes: _Changes) -> None:
    if changes.module:
        print_step("install", f"{host.module_dir} (version {MODULE_VERSION})")
    for credential in changes.credentials.values():
        print_step("write", credential.path)
    if changes.guard:
        print_step("write", host.guard_file)
    print_edits(changes.draft)
    if choices.no_config:
        print(changes.plan.format_lines())
    else:
        for setting, order in changes.plan.list_orders().items():
            print_step("set", f"{setting}: {order}")
    print(f"Tested: {', '.join(changes.test.passed)}.", flush=True)
    print_findings(changes.test.findings)
    if "inventory-token" in changes.credentials:
        print_findings(Finding("protection", "warning", warning) for warning in connection.inventory_warnings)


def _compare_pillars(host: Host, choices: Choices) -> None:
    if "master" not in given_options(host.config.settings):
        raise misconfigured("There is no trial to end. Start one with --trial, or join without --switch.")
    if subprocess.run(["salt-run", "-c", str(host.config_dir), "colonnade.compare"], cwd="/").returncode == 0:
        return
    risk = (
        "colonnade.compare did not pass, so switching may change your minions' pillars. "
        "If you keep your tree and move only its secrets, it is normal for Colonnade to lack the tree's pillars."
    )
    if choices.yes and not choices.no_config:
        raise misconfigured(f"{risk} If you expect the differences, run this on a terminal without --yes.")
    print(f"warning: {risk}", flush=True)


def _require_person(choices: Choices, risk: str, remedy: str) -> None:
    if choices.yes or not (choices.dry_run or sys.stdin.isatty()):
        raise misconfigured(f"{risk} {remedy} To join anyway, run this on a terminal without --yes.")
    note = " A run with --yes would stop here." if choices.dry_run else ""
    print(f"warning: {risk} {remedy}{note}", flush=True)


def _write_files(host: Host, changes: _Changes, transaction: Transaction) -> None:
    transaction.create_folder(host.credentials_dir, host.owner)
    for credential in changes.credentials.values():
        transaction.write(credential.path, credential.candidates[0], host.owner)
    if changes.module:
        transaction.replace_module(host.module_dir, changes.module)
    if changes.guard:
        transaction.write(host.guard_file, changes.guard)
    transaction.write_config(changes.draft)
    folders = [*changes.receipt.created_folders, *transaction.created_folders]
    receipt = dataclasses.replace(changes.receipt, created_folders=folders)
    transaction.write(host.receipt_file, receipt.to_bytes(), host.owner)


def _test_installed_files(host: Host) -> list[Finding]:
    """The first test can't tell whether Salt's user may enter the real folders."""
    result = run_probe(host, host.module_dir, {})
    require_success(result, is_joining=False)
    return [finding for finding in result.findings if finding.code != "restart_pending"]


def _describe_outcome(host: Host, receipt: Receipt) -> str:
    if receipt.trial:
        return f'The trial is ready, and minions are not affected. To end it, run "{host.module_dir}/join --switch".'
    if not receipt.joined:
        return "Installed the files, but not the settings."
    return "Updated." if _is_joined(host.config.settings) else "Joined."
