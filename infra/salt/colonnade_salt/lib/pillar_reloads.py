"""Finds states with ``reload_pillar``. Salt doesn't check the reloaded pillar for errors, so the run continues."""

import contextlib
import pathlib
import re
from collections.abc import Iterator

from colonnade_salt.lib.setup_checks import Finding, Opts, list_state_roots

_RELOAD = re.compile(r"""(?im)^[^#\n]*\breload_pillar['"]?\s*:\s*(?!false|no\b|off\b|\s)""")
_CHECK = re.compile(r"(?ms)^[^#\n]*\bcheck_pillar\b.*?(?=^[^\s#{]|\Z)")


def check_pillar_reloads(opts: Opts) -> Iterator[Finding]:
    places = [place for root in list_state_roots(opts) for place in _find_unchecked_reloads(root)]
    for place in dict.fromkeys(places):
        risk = "so if Colonnade is down at that moment, the later states run without their pillars"
        remedy = "Follow it with a test.check_pillar state that has present: colonnade:bridge and failhard: True."
        yield Finding("reload_pillar", "warning", f"{place} uses reload_pillar, {risk}. {remedy}")


def _find_unchecked_reloads(root: pathlib.Path) -> Iterator[str]:
    for file in sorted(root.rglob("*.sls")):
        text = ""
        with contextlib.suppress(OSError):
            text = file.read_text(errors="replace")
        starts = [match.start() for match in _RELOAD.finditer(text)] if "reload_pillar" in text else []
        for start, end in zip(starts, [*starts[1:], len(text)], strict=False):
            checks = _CHECK.findall(text[start:end])
            if not any("colonnade:bridge" in check and "failhard" in check for check in checks):
                line = text.count("\n", 0, start) + 1
                yield f"{file}:{line}"
