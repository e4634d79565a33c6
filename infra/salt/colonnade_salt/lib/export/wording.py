"""Formats the export's warnings: in full for programs and files, and shortened for a terminal."""

import re
from collections.abc import Iterable

_LONGEST_LIST = 120
_KEYS_OF_FILE = re.compile(r" \(.*\)$", re.S)
_HINT = "some lists are shortened: to see every key, run the preview with --out=json or redirect it to a file"


def format_warnings(found: dict[str, Iterable[str]], is_brief: bool) -> list[str]:
    """Return a line for each reason that has subjects. Mask secrets first, because shortening can split one."""
    found = {reason: sorted(subjects) for reason, subjects in found.items() if subjects}
    full = [f"{reason}: {', '.join(subjects)}" for reason, subjects in found.items()]
    brief = [f"{reason}: {_shortened(subjects)}" for reason, subjects in found.items()]
    return [*brief, _HINT] if is_brief and brief != full else full


def _shortened(subjects: list[str]) -> str:
    """Drop the keys in parentheses after each file or collection, and then the end of the list."""
    if len(text := ", ".join(subjects)) <= _LONGEST_LIST:
        return text
    shown = []
    for subject in (_KEYS_OF_FILE.sub("", one) for one in subjects):
        if shown and len(", ".join([*shown, subject])) > _LONGEST_LIST:
            return f"{', '.join(shown)} and {len(subjects) - len(shown)} more"
        shown.append(subject)
    return ", ".join(shown)
