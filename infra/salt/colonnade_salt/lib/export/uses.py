"""
Finds how templates use the grains and the id, and refuses every use that doesn't divide minions into a few cases.

A variable is identified by its name alone, across an SLS and all that it imports, so it counts only if it is set once.
"""

import contextlib
import dataclasses
import itertools
import re
import typing
from collections.abc import Iterable, Iterator

from jinja2 import nodes

from .dimensions import ID, label_of_grain
from .rules import NoRule, expand_classes
from .syntax import CONSTANTS, MUTATORS, key_of, salt_function
from .unproved import Unproved

_KEY = re.compile(r"[A-Za-z_][\w-]*", re.A)
_CAPTURING = (nodes.Macro, nodes.CallBlock, nodes.FilterBlock, nodes.AssignBlock)
_AFFIXES = {"startswith": "{}*", "endswith": "*{}"}


class Template(typing.NamedTuple):
    path: str
    tree: nodes.Template
    # Only an SLS's own text may print a grain, because an import can capture the output of any other.
    may_print: bool


@dataclasses.dataclass
class Use:
    """What templates do with one grain, or with the id."""

    # The path and the line of the first use.
    place: tuple = dataclasses.field(compare=False)
    # The literals that it is compared with.
    values: list = dataclasses.field(default_factory=list)
    # The literals that are looked for in a list grain, or the globs that the id is tested with.
    items: list = dataclasses.field(default_factory=list)
    is_ordered: bool = False
    is_integer: bool = False
    is_printed: bool = False
    # It indexes a mapping with brackets, which also find the mapping's methods.
    is_index: bool = False
    # Salt's own matcher tests it, and that doesn't read the grain ``id``.
    is_matched: bool = False


def find_uses(programs: Iterable[list[Template]]) -> dict[tuple, Use]:
    """Return the uses by the grain's path. A program is an SLS with its imports. Raises :class:`Unproved`."""
    uses = {}
    for templates in programs:
        _Program(templates, uses).read()
    return uses


class _Program:
    def __init__(self, templates: list[Template], uses: dict[tuple, Use]) -> None:
        self._templates, self._uses, self._path, self._is_imported = templates, uses, None, False
        self._nodes = [node for one in templates for node in one.tree.find_all(nodes.Node)]
        assigned = {id(node.target): node.node for node in self._all(nodes.Assign)}
        stores = [(node.name, assigned.get(id(node))) for node in self._all(nodes.Name) if node.ctx != "load"]
        stores += [(node.name, None) for node in self._all(nodes.Macro)]
        stores += [(node.target, None) for node in self._all(nodes.Import)]
        imported = [one for node in self._all(nodes.FromImport) for one in node.names]
        stores += [(name, None) for pair in imported if not isinstance(pair, str) for name in pair]
        self._once = dict(stores)
        self._known = {*self._once, *CONSTANTS, *(one for one in imported if isinstance(one, str))}
        self._once.update({name: None for name, value in stores if value != self._once[name] or name in CONSTANTS})
        self._may_mutate = any(key_of(node) in MUTATORS for node in self._nodes)
        self._has_modules = any(map(_imports_module, (*(one.tree for one in templates), *self._nodes)))

    def read(self) -> None:
        for at, template in enumerate(self._templates):
            self._path, self._is_imported = template.path, at > 0
            self._visit(template.tree, template.may_print)

    def _all(self, kind: type) -> Iterator[nodes.Node]:
        return (node for node in self._nodes if isinstance(node, kind))

    def _refuse(self, reason: str, node: nodes.Node) -> typing.NoReturn:
        raise Unproved(reason, self._path, node.lineno)

    def _visit(self, node: nodes.Node, may_print: bool = False) -> None:
        """Accept a node whose value is the same for all minions of a case."""
        if isinstance(node, nodes.Output):
            for child in node.nodes:
                self._visit_printed(child, may_print)
        elif isinstance(node, nodes.Assign) and self._resolved(node.target) is not node.target and self._use(node.node):
            # The variables of a module can be reached in too many ways.
            if self._is_imported and self._has_modules:
                self._refuse("exports a grain from a module", node)
        elif path := self._grain(node):
            self._refuse(f"computes with {label_of_grain(path)}", node)
        elif isinstance(node, nodes.Name):
            if node.name == "grains" or node.name not in self._known:
                self._refuse("uses all grains" if node.name == "grains" else "uses an unknown variable", node)
        elif isinstance(node, nodes.Test) and (path := self._grain(getattr(self._resolved(node.node), "arg", None))):
            # A value such as `copy` finds a method of the mapping, which counts as defined.
            self._refuse(f"computes with {label_of_grain(path)}", node)
        elif isinstance(node, nodes.Call) and salt_function(node) == "grains.get":
            self._refuse("computes the name of a grain", node)
        elif not (self._accept_comparison(node) or self._accept_lookup(node) or self._accept_glob(node)):
            if isinstance(node, nodes.Call) and (path := self._grain(getattr(node.node, "node", None))):
                self._refuse(f"computes with {label_of_grain(path)}", node)
            is_captured = isinstance(node, _CAPTURING) or (isinstance(node, nodes.For) and node.recursive)
            for child in node.iter_child_nodes():
                self._visit(child, may_print and not is_captured)

    def _visit_printed(self, node: nodes.Expr, may_print: bool) -> None:
        if isinstance(self._resolved(node), nodes.Filter) or not (path := self._grain(node)):
            return self._visit(node)
        if not may_print:
            self._refuse(f"builds other text from {label_of_grain(path)}", node)
        self._use(node).is_printed = True

    def _accept_comparison(self, node: nodes.Node) -> bool:
        if not isinstance(node, nodes.Compare) or len(node.ops) > 1:
            return False
        left, op, right = node.expr, node.ops[0].op, node.ops[0].expr
        if op in ("in", "notin"):
            if self._grain(left) and (values := self._literals(right, (nodes.List, nodes.Tuple, nodes.Dict))):
                self._use(left).values += values
            elif self._grain(right) == ID and (values := self._literals(left)):
                self._use(right).items += self._globs("*{}*", values, node)
            elif self._grain(right) and (values := self._literals(left)):
                self._use(right).items += values
            else:
                return False
            return True
        for grain, other in ((left, right), (right, left)):
            if self._grain(grain) and (values := self._literals(other)):
                use = self._use(grain)
                use.values += values
                use.is_ordered |= op not in ("eq", "ne")
                return True
        return False

    def _accept_lookup(self, node: nodes.Node) -> bool:
        if isinstance(node, nodes.Getitem):
            mapping, key, rest = node.node, node.arg, []
        elif _is_plain_call(node) and key_of(node.node) == "get":
            mapping, (key, *rest) = node.node.node, node.args
        else:
            return False
        if not (self._grain(key) and (values := self._literals(mapping, (nodes.Dict,)))):
            return False
        use = self._use(key)
        use.values += values
        use.is_index |= isinstance(node, nodes.Getitem)
        for child in (mapping, *rest):
            self._visit(child)
        return True

    def _accept_glob(self, node: nodes.Node) -> bool:
        if not isinstance(node, nodes.Call):
            return False
        argument = node.args[0] if _is_plain_call(node) and len(node.args) == 1 else None
        if salt_function(node) == "match.glob":
            [glob] = self._literals(argument) or [None]
            globs = []
            with contextlib.suppress(NoRule):
                globs = expand_classes(glob) if isinstance(glob, str) else []
            if not globs:
                self._refuse("calls match.glob without a simple glob", node)
            use = self._uses.setdefault(ID, Use((self._path, node.lineno)))
            use.items, use.is_matched = use.items + globs, True
            return True
        values = self._literals(argument) or self._literals(argument, (nodes.Tuple,))
        if not (values and key_of(node.node) in _AFFIXES and self._grain(node.node.node) == ID):
            return False
        self._use(node.node.node).items += self._globs(_AFFIXES[key_of(node.node)], values, node)
        return True

    def _globs(self, form: str, values: list, node: nodes.Node) -> list[str]:
        """In a rule's glob, ``[`` is an ordinary character, but ``*`` and ``?`` cannot be escaped."""
        if not all(isinstance(value, str) and not re.search(r"[*?]", value) for value in values):
            self._refuse("tests the id for a wildcard or a number", node)
        return [form.format(value) for value in values]

    def _resolved(self, node: nodes.Node | None) -> nodes.Node | None:
        """Follow variables that are set once."""
        seen = set()
        while isinstance(node, nodes.Name) and self._once.get(node.name) is not None and node.name not in seen:
            seen.add(node.name)
            node = self._once[node.name]
        return node

    def _literals(self, node: nodes.Node | None, containers: tuple = ()) -> list:
        """The scalar that is written here, or else the items or keys of one of these containers. Empty if neither."""
        found = self._resolved(node)
        if not containers:
            if isinstance(found, nodes.Neg) and isinstance(found.node, nodes.Const) and type(found.node.value) is int:
                return [-found.node.value]
            return [found.value] if isinstance(found, nodes.Const) and not isinstance(found.value, float) else []
        if not isinstance(found, containers) or (found is not node and self._may_mutate):
            return []
        values = [self._literals(item.key if isinstance(item, nodes.Pair) else item) for item in found.items]
        if not all(values):
            return []
        self._visit(node)
        return [value for (value,) in values]

    def _steps(self, node: nodes.Node, depth: int = 0) -> list[tuple[tuple, nodes.Node]] | None:
        """If the node reads a grain, return each step from ``grains`` to it, with the keys that the step adds."""
        node = self._resolved(node)
        if isinstance(node, nodes.Name):
            return [] if node.name == "grains" and depth else None
        if isinstance(node, nodes.Filter) and node.name == "int" and len(list(node.iter_child_nodes())) == 1:
            before = None if depth or node.node is None else self._steps(node.node, 1)
            return [*before, ((), node)] if before else None
        if depth > 8:
            return None
        if _is_plain_call(node) and len(node.args) <= 2:
            [key] = self._literals(node.args[0]) or [None]
            if salt_function(node) == "grains.get":
                before, keys = [], key.split(":") if isinstance(key, str) else [key]
            else:
                before, keys = self._steps(node.node.node, depth + 1) if key_of(node.node) == "get" else None, [key]
        elif (key := key_of(node)) is not None:
            before, keys = self._steps(node.node, depth + 1), [key]
        else:
            return None
        # Jinja would find the method of a mapping instead of a grain with the same name.
        is_grain = all(isinstance(key, str) and _KEY.fullmatch(key) and not hasattr(dict, key) for key in keys)
        return [*before, (tuple(keys), node)] if before is not None and is_grain else None

    def _grain(self, node: nodes.Node) -> tuple:
        """The path of the grain that the node reads, or an empty tuple. Nothing is inside the id."""
        path = tuple(key for keys, _ in self._steps(node) or () for key in keys)
        return () if path[:1] == ID and path != ID else path

    def _use(self, node: nodes.Node) -> Use | None:
        """Record that the node reads a grain, if it does."""
        if not (path := self._grain(node)):
            return None
        use = self._uses.setdefault(path, Use((self._path, node.lineno)))
        for _, step in self._steps(node):
            use.is_integer |= isinstance(step, nodes.Filter)
            for default in step.args[1:] if isinstance(step, nodes.Call) else ():
                self._visit(default)
        return use


def _is_plain_call(node: nodes.Node) -> bool:
    return isinstance(node, nodes.Call) and bool(node.args) and not (node.kwargs or node.dyn_args or node.dyn_kwargs)


def _imports_module(parent: nodes.Node) -> bool:
    """Whether a child is an ``import``, other than the one that ``import_yaml`` and its relatives convert at once."""
    for node, after in itertools.pairwise([*parent.iter_child_nodes(), None]):
        if isinstance(node, nodes.Import):
            value = after.node if isinstance(after, nodes.Assign) else None
            is_loaded = isinstance(value, nodes.Filter) and value.name.startswith("load_")
            is_whole = is_loaded and value.node == nodes.Name(node.target, "load")
            if not (is_whole and after.target == nodes.Name(node.target, "store")):
                return True
    return False
