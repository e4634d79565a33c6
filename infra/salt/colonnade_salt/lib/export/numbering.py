"""
The numbers in the ids of collections, which keep them in the order of the top file.

Ids are compared as strings, so numbers sort like the digits after a decimal point: 015 comes between 01 and 02.
"""

import difflib
import itertools
import re


def find_numbers(slugs, ids):
    """Find each file's number in the earlier ids, such as ``01-users.os-debian``."""
    found = {}
    for one in sorted(ids, key=len):
        if match := re.fullmatch(r"(\d+)-(.*)", one):
            # The rest of an id may be a variant of the file, or the file of a folder with that name.
            fitting = (slug for slug in slugs if f"{match[2]}.".startswith(f"{slug}."))
            found.setdefault(max(fitting, key=len, default=None), match[1])
    found.pop(None, None)
    return found


def number(slugs, earlier):
    """Assign increasing numbers to the files. Files that are still in their earlier order keep their numbers."""
    # There is no number between 01 and 010, or below 00.
    before = sorted({digits.rstrip("0"): (digits, slug) for slug, digits in earlier.items() if int(digits)}.values())
    matcher = difflib.SequenceMatcher(None, [slug for _, slug in before], slugs, autojunk=False)
    numbers = []
    for old, new, size in matcher.get_matching_blocks():
        kept = [digits for digits, _ in before[old : old + size]]
        numbers += _between(numbers[-1] if numbers else "0", kept[0] if kept else None, new - len(numbers)) + kept
    return numbers


def _between(low, high, count):
    """Return the shortest numbers between ``low`` and ``high``. A ``high`` of None means no upper limit."""
    for width in itertools.count(max(2, len(low), len(high or ""))):
        first = int(low.ljust(width, "0")) + 1
        if first + count <= (int(high.ljust(width, "0")) if high else 10**width):
            return [f"{one:0{width}}" for one in range(first, first + count)]
