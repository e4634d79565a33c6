"""Watches the functions that templates call. Their answers can change later, but an exported value cannot."""

import re
import sys
from collections.abc import Iterable

import salt.loader.lazy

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
