"""Tests the new module and credentials from a temporary folder, before anything is installed."""

import json
import pathlib
import subprocess
import sys
import tempfile
import time

from colonnade_salt.installer.connection import Credential, replace_paths
from colonnade_salt.installer.host import Host
from colonnade_salt.installer.module_files import Tree, write_tree
from colonnade_salt.installer.transaction import replace_file
from colonnade_salt.lib.config_files import Settings, list_names
from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.options import MARKER, given_options
from colonnade_salt.lib.request_checks import CheckResult
from colonnade_salt.lib.setup_checks import Finding

_REFUSED_FILES = {"redis_password": "redis-password", "master_token": "token", "inventory_token": "inventory-token"}


def rehearse(
    host: Host,
    module: Tree,
    options: Settings,
    credentials: dict[str, Credential],
    wait_s: int,
    is_first_join: bool,
    new_sources: list[object] | None,
) -> CheckResult:
    """
    Drops a refused candidate from ``credentials`` if there is another. Waits ``wait_s`` for a new Redis user.

    With ``new_sources``, the findings include the values that would change if ``ext_pillar`` had these entries.
    """
    deadline = time.monotonic() + wait_s
    # Salt has resolved the sdb:// references in its own copy.
    resolved = {name: value for name, value in given_options(host.opts).items() if "sdb://" in repr(options.get(name))}
    with tempfile.TemporaryDirectory(prefix="colonnade-", dir=_find_shared_temp_dir()) as temporary:
        folder = pathlib.Path(temporary)
        folder.chmod(0o755)
        write_tree(folder / "module", module)
        paths = {str(credential.path): str(folder / name) for name, credential in credentials.items()}
        staged = replace_paths({**options, **resolved}, paths)
        overrides = {MARKER: staged, "ext_pillar": [], "module_dirs": [str(folder / "module")]}
        while True:
            for name, credential in credentials.items():
                replace_file(folder / name, credential.candidates[0], host.owner)
            result = run_probe(host, folder / "module", overrides)
            refused = [_REFUSED_FILES.get(finding.code) for finding in result.findings]
            replaceable = [file for name, file in credentials.items() if name in refused and file.candidates[1:]]
            if "redis-password" in refused and time.monotonic() < deadline:
                print("Waiting for Redis to load this master's user...", flush=True)
                time.sleep(min(10, wait_s / 5))
            elif replaceable:
                del replaceable[0].candidates[0]
            else:
                break
        if is_first_join and not any(finding.level == "problem" for finding in result.findings):
            result.findings += run_probe(host, folder / "module", overrides, "hooks").findings
        if new_sources and not any(finding.level == "problem" for finding in result.findings):
            print("Comparing your minions' pillars...", flush=True)
            # The other entries may contain credentials or values that JSON lacks, and only their names matter.
            sources: list[Settings] = [{name: {} for name in list_names(entry)} for entry in new_sources]
            changes = run_probe(host, folder / "module", {**overrides, "ext_pillar": sources}, "values")
            result.findings += changes.findings
        return result


def run_probe(host: Host, module_dir: pathlib.Path, overrides: Settings, test: str = "request") -> CheckResult:
    command = [sys.executable, "-B", str(module_dir / "installer" / "probe.py"), host.main_file, test]
    process = subprocess.run(command, input=json.dumps(overrides), cwd="/", capture_output=True, text=True)
    if process.returncode != 0:
        raise misconfigured(f"The test could not run as the user {host.opts['user']}:\n{process.stderr.strip()}")
    report = json.loads(process.stdout.splitlines()[-1])
    return CheckResult(report["passed"], [Finding(**finding) for finding in report["findings"]])


def require_success(result: CheckResult, is_joining: bool) -> None:
    """One minion's broken pillar must not block a trial, or the renewal of a token."""
    findings = [finding for finding in result.findings if is_joining or finding.code != "minion_refused"]
    if problems := [finding.message for finding in findings if finding.level == "problem"]:
        raise misconfigured("\n  ".join(["The test failed:", *problems]))


def _find_shared_temp_dir() -> str:
    """Root's TMPDIR may be closed to Salt's user."""
    folder = pathlib.Path(tempfile.gettempdir())
    return str(folder) if all(path.stat().st_mode & 0o001 for path in (folder, *folder.parents)) else "/tmp"
