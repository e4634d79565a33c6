"""
Translates a test of a grain's changed text, as in ``grains.stage | lower == 'prod'``, into patterns for the grain.

The patterns need not match the same texts as the test. Texts that match the same patterns must get the same answer.
"""

import itertools
import re

from .rules import MAX_CONDITIONS, NoRule

# The changes, in the order in which a template applies them. Each is a name followed by its arguments.
View = tuple[tuple[str, ...], ...]

LOWER, HEAD, REPLACE = "lower", "head", "replace"
# The only arguments of HEAD and REPLACE. They have no letter case, so LOWER may come before or after.
SEPARATORS = (".", "-", "_")
HOST: View = ((HEAD, "."),)
EQUALS, STARTS, ENDS, CONTAINS = "{}", "{}*", "*{}", "*{}*"


def patterns_of(view: View, form: str, text: str) -> list[tuple[str, str]]:
    """Return pairs of a rule's operator and a pattern. Raises :class:`NoRule`."""
    is_folded = (LOWER,) in view
    # Wildcards cannot be escaped, and `like` also reads sets.
    if re.search(r"[*?[]|[^ -~]" if is_folded else r"[*?]", text):
        raise NoRule
    globs = [form.format(text)]
    for change in reversed(view):
        globs = [one for glob in globs for one in _before(glob, *change)]
    return [("like", glob.lower()) if is_folded else ("glob", glob) for glob in globs]


def _before(glob: str, change: str, old: str = "", new: str = "") -> list[str]:
    if change == HEAD:
        if glob.startswith("*"):
            raise NoRule
        return [glob] if glob.endswith("*") else [glob, f"{glob}{old}*"]
    if change == REPLACE:
        if 2 ** glob.count(new) > MAX_CONDITIONS:
            raise NoRule
        return list(map("".join, itertools.product(*(old + new if char == new else char for char in glob))))
    return [glob]
