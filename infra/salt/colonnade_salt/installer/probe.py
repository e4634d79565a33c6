"""Runs a test in a process of its own, as Salt's user. Standard input has settings to override."""

import dataclasses
import json
import pathlib
import runpy
import sys

import salt.config
import salt.utils.verify

runpy.run_path(str(pathlib.Path(__file__).parents[1] / "register.py"))

from colonnade_salt.lib.request_checks import CheckResult, check_request, find_hook_waits
from colonnade_salt.lib.setup_checks import check_setup


def main(main_file: str, test: str) -> None:
    overrides = json.load(sys.stdin)
    opts = salt.config.master_config(main_file)
    opts.update(overrides)
    if not salt.utils.verify.check_user(opts["user"]):
        sys.exit(f"cannot switch to the user {opts['user']}")
    if test == "values":
        from colonnade_salt.lib.join_changes.changes import find_value_changes

        result = CheckResult([], find_value_changes(opts))
    elif test == "hooks":
        result = CheckResult([], find_hook_waits(opts))
    else:
        result = check_request(opts)
    if not overrides:
        result.findings += check_setup(opts)
    print(json.dumps(dataclasses.asdict(result)))


if __name__ == "__main__":
    main(*sys.argv[1:])
