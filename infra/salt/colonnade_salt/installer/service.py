"""Restarts salt-master through systemd."""

import contextlib
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import time

from colonnade_salt.installer.host import Host
from colonnade_salt.installer.transaction import Transaction
from colonnade_salt.lib.errors import misconfigured

_START_TIMEOUT_S = 180


def can_restart(host: Host) -> bool:
    """Whether systemd is running this very master. With SALT_CONFIG_DIR, its unit may be another one."""
    if os.geteuid() != 0 or not shutil.which("systemctl"):
        return False
    if host.main_file == "/etc/salt/master":
        return _is_active()
    with contextlib.suppress(OSError):
        pid = pathlib.Path(host.opts["pidfile"]).read_text().strip()
        return _run_systemctl("show", "--property=MainPID").stdout.strip() == f"MainPID={pid}"
    return False


def restart_master(host: Host, transaction: Transaction) -> None:
    """Raises ``misconfigured``. The master is then started again, once the transaction has restored its files."""

    def restart_as_before() -> None:
        # After a few failures in a row, systemd refuses to start the unit.
        _run_systemctl("reset-failed")
        if not _restart(host):
            print("error: salt-master is down, and does not start with its previous files either.", file=sys.stderr)

    transaction.after_undo = restart_as_before
    if not _restart(host):
        raise misconfigured('salt-master did not start, so its files were restored. See "journalctl -u salt-master".')


def _restart(host: Host) -> bool:
    if _run_systemctl("restart").returncode != 0:
        return False
    interface = host.opts["interface"].strip("[]")
    address = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(interface, interface), int(host.opts["ret_port"])
    deadline = time.monotonic() + _START_TIMEOUT_S
    while time.monotonic() < deadline and _is_active():
        with contextlib.suppress(OSError), socket.create_connection(address, timeout=2):
            return True
        time.sleep(1)
    return False


def _is_active() -> bool:
    return _run_systemctl("is-active").returncode == 0


def _run_systemctl(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["systemctl", *arguments, "salt-master"], capture_output=True, text=True)
