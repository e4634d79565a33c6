"""
Finds the grains that an unproved file reads, if its result depends on nothing else.

Such a file may compute whatever it likes, because it is only rendered with values that today's minions have.
"""

import json
import re
from collections.abc import Callable, Collection, Iterator
from typing import Any

import jinja2
import jinja2.filters
from jinja2 import nodes

from .cases import MADE_UP_ID, MAX_CASES
from .combinations import IDENTIFYING
from .reader import Reader, reading
from .syntax import CONSTANTS, key_of, salt_function
from .unproved import TemplateFails, Unproved
from .uses import Template
from .values import matches_any

_FILTERS = (
    *(name for name in jinja2.filters.FILTERS if name != "random"),
    *("base64_*", "is_list", "json", "load_*", "md5", "quote", "regex_*", "sequence", "sha[0-9]*", "to_bool", "to_num"),
    *("traverse", "yaml", "yaml_*"),
)
_FUNCTIONS = (
    *("defaults.deepcopy", "defaults.merge", "hashutil.base64_b64*", "hashutil.*_digest", "log.*"),
    *("slsutil.merge", "slsutil.merge_all", "slsutil.update", "test.raise_exception"),
)
_NAMES = {*CONSTANTS, "cycler", "joiner", "odict", "raise"}
_MORE = "reads more than grains"


class GrainReader(Reader):
    """Collects the paths in ``reads``, and lets a template run only if it reads nothing but the ``sent`` grains."""

    def __init__(self, sent: Collection[str]) -> None:
        super().__init__(is_top=False)
        self.reads: set[tuple[Any, ...]] = set()
        self.allowed = set(sent) - IDENTIFYING

    def compiled(
        self, environment: jinja2.Environment, source: str, filename: str | None, run: Callable[..., Any]
    ) -> object:
        if (key := (self.path, filename, source)) not in self._codes:
            tree = environment.parse(source)
            self.reads.update(_reads(tree, environment.globals))
            if any(path[0] not in self.allowed for path in self.reads):
                raise Unproved(_MORE)
            self._programs[self.path].append(Template(filename or str(self.path), tree, True))
            self._codes[key] = run(source)
        return self._codes[key]


def find_reads(
    reader: GrainReader, render: Callable[..., Any], start: dict[str, Any], samples: list[str]
) -> list[tuple[Any, ...]] | None:
    """
    Return the paths, or None if the file depends on more. ``samples`` has the grains of today's members, as JSON.

    A branch may import other templates, so each combination of the values that were read is rendered once.
    """
    others = {name: value for name, value in start.items() if name not in reader.allowed}
    rendered: list[dict[str, Any]] = []
    reading.append(reader)
    try:
        for grains in map(json.loads, samples):
            names = {path[0] for path in reader.reads}
            if not any(
                all(repr(one.get(name, ...)) == repr(grains.get(name, ...)) for name in names) for one in rendered
            ):
                render({**others, **grains, "id": MADE_UP_ID}, False)
                rendered.append(grains)
            if len(rendered) > MAX_CASES:
                return None
    except (Unproved, TemplateFails):
        return None
    finally:
        reading.pop()
    return sorted(reader.reads)


def _reads(node: nodes.Node, context: Collection[str]) -> Iterator[tuple[Any, ...]]:
    path, children = _read_by(node)
    if path:
        yield path
    elif isinstance(node, nodes.Call) and matches_any(salt_function(node), _FUNCTIONS):
        children = _arguments(node)
    elif _is_impure(node, context):
        raise Unproved(_MORE)
    else:
        children = list(node.iter_child_nodes())
    for child in children:
        yield from _reads(child, context)


def _is_impure(node: nodes.Node, context: Collection[str]) -> bool:
    if isinstance(node, nodes.Filter):
        return not matches_any(_text(node.args[0]) if node.name == "map" and node.args else node.name, _FILTERS)
    if isinstance(node, nodes.Name):
        return node.name in ("grains", "self") or (node.name in context and node.name not in _NAMES)
    return False


def _read_by(node: nodes.Node) -> tuple[tuple[Any, ...], list[nodes.Node]]:
    """Return the path of the grain that the node reads, or an empty one, and the arguments that remain to be read."""
    if isinstance(node, nodes.Call) and salt_function(node):
        return _read_by_function(node), _arguments(node)
    rest: list[nodes.Node] = []
    if isinstance(node, nodes.Call) and isinstance(node.node, nodes.Getattr) and node.node.attr == "get" and node.args:
        parent, key, rest = node.node.node, _text(node.args[0]), _arguments(node)
    elif isinstance(node, nodes.Compare) and [one.op for one in node.ops] in (["in"], ["notin"]):
        return (
            _read_by(nodes.Getitem(node.ops[0].expr, node.expr, "load")) if _is_grains(node.ops[0].expr) else ((), [])
        )
    elif isinstance(node, (nodes.Getattr, nodes.Getitem)):
        parent, key = node.node, key_of(node) or ""
    else:
        return (), []
    # The result of any other function is not the grain itself, so its keys don't continue the path.
    is_derived = isinstance(parent, nodes.Call) and salt_function(parent) not in (None, "grains.get")
    path, before = ((), []) if is_derived else _read_by(parent)
    return ((*path, key), before + rest) if _is_key(key) and (path or _is_grains(parent)) else ((), [])


def _read_by_function(call: nodes.Call) -> tuple[Any, ...]:
    name, named = salt_function(call), {one.key: one.value for one in call.kwargs}
    if name == "grains.filter_by":
        keys = _text(call.args[1] if call.args[1:] else named.get("grain", nodes.Const("os_family"))).split(":")
    elif name in ("grains.get", "grains.has_value") and len(call.args) in (1, 2):
        keys = _text(call.args[0]).split(":")
    elif name in ("match.grain", "match.grain_pcre") and len(call.args) == 1:
        keys = _text(call.args[0]).split(":")[:1]
    else:
        return ()
    is_plain = not (call.dyn_args or call.dyn_kwargs or "delimiter" in named)
    return tuple(keys) if is_plain and all(map(_is_key, keys)) else ()


def _is_grains(node: nodes.Node) -> bool:
    return isinstance(node, nodes.Name) and node.name == "grains"


def _is_key(key: str) -> bool:
    return bool(re.fullmatch(r"[A-Za-z_][\w-]*", key, re.A)) and not hasattr(dict, key)


def _arguments(call: nodes.Call) -> list[nodes.Node]:
    return list(call.iter_child_nodes(exclude=("node",)))


def _text(node: nodes.Node) -> str:
    return node.value if isinstance(node, nodes.Const) and isinstance(node.value, str) else ""
