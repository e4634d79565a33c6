"""The installer's command line. This folder has no ``__init__.py``, or Salt would load it as an execution module."""

import argparse
import os
import pathlib
import runpy
import signal
import sys
from typing import Any

runpy.run_path(str(pathlib.Path(__file__).parents[1] / "register.py"))

from colonnade_salt.installer.connection import Connection
from colonnade_salt.installer.host import Host
from colonnade_salt.installer.install import install
from colonnade_salt.installer.remove import remove
from colonnade_salt.installer.terminal import Choices
from colonnade_salt.lib.errors import ColonnadeError

_DESCRIPTION = """Connect this Salt master to Colonnade, or upgrade its module. The installer shows its changes, tests
the connection as Salt's user, and asks before it applies them. Your other settings keep their values and their order.
It is safe to run again."""
_EPILOG = """Set SALT_CONFIG_DIR if the configuration isn't in /etc/salt. Exit codes: 0 done, 1 failed or declined, 2
invalid option."""


def main(connection: dict[str, Any] | None) -> None:
    choices = _parse_arguments(os.path.basename(sys.argv[0]) if connection else "join")
    # Salt's user must be able to read what root installs.
    os.umask(0o022)
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        host = Host()
        if choices.remove:
            remove(host, choices)
        else:
            install(host, Connection(**connection or {}), choices)
    except ColonnadeError as error:
        sys.exit(f"error: {error.detail}\nNothing was changed.")
    except OSError as error:
        sys.exit(f"error: {error}")
    except KeyboardInterrupt:
        sys.exit("\nInterrupted.")


def _parse_arguments(program: str) -> Choices:
    parser = argparse.ArgumentParser(f"sh {program}", description=_DESCRIPTION, epilog=_EPILOG, allow_abbrev=False)
    modes = parser.add_mutually_exclusive_group()
    for group, flag, text in (
        (parser, "--dry-run", "show the changes and test the connection, but change nothing"),
        (parser, "--yes", "don't ask for confirmation, and stop if joining would change a pillar value"),
        (modes, "--trial", "install only the salt-run colonnade.* commands; minions are not affected"),
        (modes, "--switch", "end a trial: run colonnade.compare, then serve pillars from Colonnade"),
        (modes, "--remove", "remove Colonnade's settings, credentials and module"),
        (parser, "--no-config", "print the settings instead of writing them, and don't restart salt-master"),
        (parser, "--no-restart", "don't restart salt-master"),
    ):
        group.add_argument(flag, action="store_true", help=text)
    text = "install the redis package from this wheel instead of downloading it; repeatable"
    parser.add_argument("--wheel", action="append", default=[], metavar="FILE", dest="wheels", help=text)
    return Choices(**vars(parser.parse_args()))


if __name__ == "__main__":
    main(None)
