"""Runs ``colonnade.check`` in a process of its own, as Salt's user. Standard input has settings to override."""

import dataclasses
import json
import pathlib
import runpy
import sys

import salt.config
import salt.utils.verify

runpy.run_path(str(pathlib.Path(__file__).parents[1] / "register.py"))

from colonnade_salt.lib.request_checks import check_request, has_only_empty_pillars
from colonnade_salt.lib.setup_checks import Finding, check_setup

_NO_PILLARS = (
    "Colonnade has no pillars for these minions, so there is nothing to compare, and your pillar tree must stay. "
    "Rules that test grains may add pillars after the switch."
)


def main(main_file: str, is_switching: bool) -> None:
    overrides = json.load(sys.stdin)
    opts = salt.config.master_config(main_file)
    opts.update(overrides)
    if not salt.utils.verify.check_user(opts["user"]):
        sys.exit(f"cannot switch to the user {opts['user']}")
    result = check_request(opts)
    if is_switching and has_only_empty_pillars(opts):
        result.findings.append(Finding("no_pillars", "advice", _NO_PILLARS))
    if not overrides:
        result.findings += check_setup(opts)
    print(json.dumps(dataclasses.asdict(result)))


if __name__ == "__main__":
    main(sys.argv[1], "--switch" in sys.argv[2:])
