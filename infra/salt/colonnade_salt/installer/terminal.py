"""What the user chose, and what they are shown and asked."""

import dataclasses
import shlex
import sys
from collections.abc import Iterable

from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.setup_checks import Finding


@dataclasses.dataclass(frozen=True)
class Choices:
    dry_run: bool
    yes: bool
    trial: bool
    switch: bool
    remove: bool
    no_config: bool
    no_restart: bool
    wheels: list[str]


def print_step(verb: str, subject: object) -> None:
    print(f"  {verb:8} {subject}", flush=True)


def print_findings(findings: Iterable[Finding]) -> None:
    for finding in findings:
        print(f"{finding.level}: {finding.message}", flush=True)


def print_result(choices: Choices, sentence: str, has_changed: bool) -> None:
    """With --no-config, this is the last line that a stateful ``cmd.run`` expects."""
    if choices.no_config:
        sentence = f"\nchanged={'yes' if has_changed else 'no'} comment={shlex.quote(sentence)}"
    print(sentence, flush=True)


def require_confirmation(choices: Choices, will_restart: bool) -> None:
    if choices.yes:
        return
    if not sys.stdin.isatty():
        raise misconfigured("There is no terminal to ask for confirmation. Add --yes to apply these changes.")
    print(f"Apply{', and restart salt-master' if will_restart else ''}? [y/N] ", end="", flush=True)
    if sys.stdin.readline().strip().lower() not in ("y", "yes"):
        sys.exit("Nothing was changed.")
