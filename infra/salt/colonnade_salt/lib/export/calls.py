"""Watches the functions that templates call. Their answers can change later, but an exported value cannot."""

import re
import sys
from collections.abc import Iterable

import salt.loader.lazy

from ..lookup_names import LOOKUP_FUNCTION
from .decryption import under_way
from .values import matches_any

# These depend only on their arguments, the grains and the tree.
_PURE = (
    *("grains.get", "grains.item", "grains.items", "grains.filter_by", "grains.has_value", "grains.equals"),
    *("grains.ls", "match.*", "slsutil.*", "defaults.*", "pillar.get", "log.*", "test.raise_exception"),
    *(
        "hashutil.base64_*string",
        "hashutil.base64_b64*",
        "hashutil.*digest",
        "gpg.decrypt",
        "nacl.dec",
        "nacl.*_decrypt",
    ),
    *("network.calc_net", "network.convert_cidr", "network.ip_in_subnet", "pkg.version_cmp"),
)
_FILTER = re.compile(r"\|\s*(connection_check|dns_check|file_hashsum|http_query|list_files|strftime|which)\b")
_PYTHON = re.compile(r"#!.*\bpy")
_PYTHON_ACCESS = re.compile(r"^\s*(?:import|from) ([\w.]+)|\b(open)\(", re.M)
_PURE_PYTHON = {"base64", "collections", "copy", "hashlib", "ipaddress", "itertools", "json", "math", "re", "yaml"}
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


def watch_calls() -> None:
    """Patch Salt so that the innermost rendering in ``under_way`` records the execution modules that it calls."""
    call = salt.loader.lazy.LoadedFunc.__call__

    def watched(function: salt.loader.lazy.LoadedFunc, /, *args: object, **kwargs: object) -> object:
        is_from_salt = sys._getframe(1).f_globals.get("__name__", "").startswith("salt.")
        if under_way and not is_from_salt and function.loader.tag == "module" and not matches_any(function.name, _PURE):
            under_way[-1].calls.add(function.name)
        return call(function, *args, **kwargs)

    salt.loader.lazy.LoadedFunc.__call__ = watched


def calls_in(texts: Iterable[str]) -> set[str]:
    """Find the Jinja filters and Python code that can reach outside the tree without an execution module."""
    found = set()
    for text in texts:
        found.update(f"the filter {name}" for name in _FILTER.findall(text))
        if _PYTHON.match(text):
            used = {module or name for module, name in _PYTHON_ACCESS.findall(text)}
            found.update(f"Python's {name}" for name in used - _PURE_PYTHON)
    return found
