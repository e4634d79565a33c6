"""Tells the calls that may ask another system from those that read only the master."""

import re
import sys
from collections.abc import Iterable

from ..lookup_names import LOOKUP_FUNCTION
from .values import matches_any

# These read only the master's own files and settings, or compute something. Any other function may ask the mine or a
# secret store.
_LOCAL = (
    *("config.*", "cp.list_*", "file.*", "grains.*", "hashutil.*", "pillar.*", "random.*", "shadow.gen_password"),
    "test.*",
)
_REMOTE_FILTERS = ("the filter connection_check", "the filter dns_check", "the filter http_query")
_REMOTE_PYTHON = ("http", "socket", "subprocess", "urllib")
# An include list with no Jinja in it or above it.
_FIXED_INCLUDES = re.compile(r"\A[^{]*^include:[^{]*?^[^\s{#-]", re.M)
TOP_FILE = "the top file"


def is_live(call: str) -> bool:
    """Whether a recorded call may get its answer from another system, which can change or expire it at any time."""
    if call.startswith("the filter "):
        return call in _REMOTE_FILTERS
    if (module := call.removeprefix("Python's ")) != call:
        package = module.partition(".")[0]
        is_local = package in (*sys.stdlib_module_names, "open") or module.startswith(("salt.utils", "salt.exceptions"))
        return package in _REMOTE_PYTHON or not is_local
    return call != LOOKUP_FUNCTION and not matches_any(call, _LOCAL)


def may_shape_includes(calls: Iterable[str], text: str) -> bool:
    """Whether another system may decide which files an SLS includes, or their ``defaults``."""
    return any(map(is_live, calls)) and not _FIXED_INCLUDES.match(text)
