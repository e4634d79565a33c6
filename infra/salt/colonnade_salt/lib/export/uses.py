"""
Finds how templates use the grains and the id, and refuses every use that doesn't divide minions into a few cases.

A variable is identified by its name alone, across an SLS and all that it imports, so it counts only if it is set once.
"""

import itertools
import re
import typing
from collections.abc import Iterable, Iterator

from jinja2 import nodes

from .cases import Use
from .dimensions import ID, label_of_grain
from .operands import MAPPING, SCALAR, SEQUENCE, Operands
from .rules import NoRule, expand_classes
from .syntax import CONSTANTS, key_of, salt_function
from .unproved import Unproved
from .views import CONTAINS, ENDS, EQUALS, HEAD, HOST, LOWER, REPLACE, SEPARATORS, STARTS, View, patterns_of

_KEY = re.compile(r"[A-Za-z_][\w-]*", re.A)
_CAPTURING = (nodes.Macro, nodes.CallBlock, nodes.FilterBlock, nodes.AssignBlock)
_AFFIXES = {"startswith": STARTS, "endswith": ENDS}
_FILTER_BY = ("lookup_dict", "grain", "merge", "default", "base")


class Template(typing.NamedTuple):
    path: str
    tree: nodes.Template
    # Only an SLS's own text may print a grain, because an import can capture the output of any other.
    may_print: bool


class _Read(typing.NamedTuple):
    """An expression whose value is a grain, or all grains if the path is empty."""

    path: tuple = ()
    view: View = ()
    is_integer: bool = False
    # The expressions that replace a missing grain.
    defaults: tuple = ()
    has_default_filter: bool = False


def find_uses(programs: Iterable[list[Template]], operands: Operands, is_top: bool) -> dict[tuple, Use]:
    """Return the uses by the grain's path. A program is an SLS with its imports. Raises :class:`Unproved`."""
    uses = {}
    for templates in programs:
        _Program(templates, uses, operands, is_top).read()
    return uses


class _Program:
    def __init__(self, templates: list[Template], uses: dict[tuple, Use], operands: Operands, is_top: bool) -> None:
        self._templates, self._uses, self._path, self._is_imported = templates, uses, None, False
        self._operands, self._is_top = operands, is_top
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
        elif isinstance(node, nodes.Not):
            self._visit_truth(node.node)
        elif not self._accept_test(node):
            if isinstance(node, nodes.Call) and (path := self._grain(getattr(node.node, "node", None))):
                self._refuse(f"computes with {label_of_grain(path)}", node)
            is_captured = isinstance(node, _CAPTURING) or (isinstance(node, nodes.For) and node.recursive)
            for child in node.iter_child_nodes():
                if child is getattr(node, "test", None):
                    self._visit_truth(child)
                else:
                    self._visit(child, may_print and not is_captured)

    def _visit_truth(self, node: nodes.Node) -> None:
        """Accept a node of which only the truth matters."""
        if isinstance(node, (nodes.And, nodes.Or)):
            self._visit_truth(node.left)
            self._visit_truth(node.right)
        elif not self._grain(node):
            self._visit(node)
        elif self._read(node).view:
            self._test(node, EQUALS, [""])
        else:
            self._use(node).is_condition = True

    def _visit_printed(self, node: nodes.Expr, may_print: bool) -> None:
        if not (path := self._grain(node)) or (read := self._read(node)).is_integer:
            return self._visit(node)
        if not may_print:
            self._refuse(f"builds other text from {label_of_grain(path)}", node)
        use = self._use(node)
        if self._is_top:
            self._operands.naming[id(node)] = path == ID and not read.view
            use.text_lookups, use.is_indirect = use.text_lookups + 1, True
            self._match(node, EQUALS, [word for one in self._operands.of(node) for word in one.values])
        elif not read.view or (path, read.view) == (ID, HOST):
            use.is_printed = True
        else:
            self._visit(node)

    def _accept_test(self, node: nodes.Node) -> bool:
        if isinstance(node, nodes.Compare):
            return len(node.ops) == 1 and self._accept_comparison(node.expr, node.ops[0].op, node.ops[0].expr)
        if isinstance(node, nodes.Test):
            return self._accept_presence(node)
        if isinstance(node, nodes.Call) and salt_function(node):
            self._visit_matcher(node)
            return True
        return self._accept_lookup(node) or self._accept_affix(node)

    def _accept_comparison(self, left: nodes.Expr, op: str, right: nodes.Expr) -> bool:
        if op in ("in", "notin"):
            return self._accept_membership(left, right)
        grain, other = (left, right) if self._grain(left) else (right, left)
        if path := self._grain(grain):
            self._test(grain, EQUALS, self._values(other, path, SCALAR))
            self._use(grain).is_ordered |= op not in ("eq", "ne")
        return bool(path)

    def _accept_membership(self, item: nodes.Expr, container: nodes.Expr) -> bool:
        if path := self._grain(item):
            self._test(item, EQUALS, self._values(container, path, SEQUENCE, MAPPING))
        elif path := self._grain(container):
            self._test(container, CONTAINS, self._values(item, path, SCALAR))
        elif self._read(container) == _Read() and (path := _path_of([self._literal(item)])):
            self._use_of(path, item).is_probed = True
        return bool(path)

    def _accept_presence(self, node: nodes.Test) -> bool:
        if node.name not in ("defined", "undefined", "none") or node.args or not (use := self._use(node.node)):
            return False
        use.is_probed = True
        use.values += [None] * (node.name == "none")
        return True

    def _accept_lookup(self, node: nodes.Node) -> bool:
        if isinstance(node, nodes.Getitem):
            mapping, key, rest = node.node, node.arg, []
        elif _is_plain_call(node) and key_of(node.node) == "get":
            mapping, (key, *rest) = node.node.node, node.args
        else:
            return False
        if not (path := self._grain(key)):
            return False
        self._test(key, EQUALS, self._values(mapping, path, MAPPING))
        self._use(key).is_index |= isinstance(node, nodes.Getitem)
        for child in rest:
            self._visit(child)
        return True

    def _accept_affix(self, node: nodes.Node) -> bool:
        if not (_is_plain_call(node) and len(node.args) == 1 and key_of(node.node) in _AFFIXES):
            return False
        if path := self._grain(grain := node.node.node):
            self._test(grain, _AFFIXES[key_of(node.node)], self._values(node.args[0], path, SCALAR, SEQUENCE))
            self._use(grain).is_text |= path != ID
        return bool(path)

    def _visit_matcher(self, node: nodes.Call) -> None:
        """``match.glob`` tests the id with one glob, and ``grains.filter_by`` a grain with each key of a table."""
        is_table = salt_function(node) == "grains.filter_by"
        names, reason = _FILTER_BY if is_table else ("tgt",), f"calls {salt_function(node)} without a simple glob"
        given = {**dict(zip(names, node.args, strict=False)), **{one.key: one.value for one in node.kwargs}}
        if node.dyn_args or node.dyn_kwargs or node.args[len(names) :] or not {names[0]} <= set(given) <= set(names):
            self._refuse(reason, node)
        path = self._path_in(given.get("grain", nodes.Const("os_family"))) if is_table else ID
        if not path:
            self._refuse("computes the name of a grain", node)
        use, globs = self._use_of(path, node), self._values(given.pop(names[0]), path, MAPPING if is_table else SCALAR)
        use.is_matched |= not is_table
        use.is_indirect |= is_table
        use.text_lookups += 1
        use.views.add(())
        try:
            use.patterns += [("glob", one) for glob in globs for one in expand_classes(str(glob))]
        except NoRule:
            self._refuse(reason, node)
        for argument in given.values():
            self._visit(argument)

    def _values(self, operand: nodes.Expr, path: tuple, *kinds: str) -> list:
        """The scalars, items or keys that the operand has had in any rendering so far."""
        self._visit(operand)
        self._use_of(path, operand).is_indirect |= not self._is_literal(operand)
        if any(one.kind not in kinds for one in self._operands.of(operand)):
            self._refuse(f"computes with {label_of_grain(path)}", operand)
        return [value for one in self._operands.of(operand) for value in one.values]

    def _test(self, grain: nodes.Expr, form: str, values: list) -> None:
        use, read = self._use(grain), self._read(grain)
        use.views.add(read.view)
        if not read.view and form == EQUALS:
            use.values += values
        elif not read.view and form == CONTAINS and read.path != ID:
            use.items += values
        else:
            self._match(grain, form, [value for value in values if isinstance(value, str)])

    def _match(self, grain: nodes.Expr, form: str, texts: list[str]) -> None:
        use, read = self._use(grain), self._read(grain)
        try:
            use.patterns += [one for text in texts for one in patterns_of(read.view, form, text)]
        except NoRule:
            self._refuse(f"tests {label_of_grain(read.path)} in a way that no rule can", grain)

    def _resolved(self, node: nodes.Node | None) -> nodes.Node | None:
        """Follow variables that are set once."""
        seen = set()
        while isinstance(node, nodes.Name) and self._once.get(node.name) is not None and node.name not in seen:
            seen.add(node.name)
            node = self._once[node.name]
        return node

    def _literal(self, node: nodes.Node) -> object:
        return found.value if isinstance(found := self._resolved(node), nodes.Const) else None

    def _is_literal(self, node: nodes.Node) -> bool:
        items = getattr(self._resolved(node), "items", [node])
        return all(isinstance(self._resolved(getattr(one, "key", one)), (nodes.Const, nodes.Neg)) for one in items)

    def _path_in(self, node: nodes.Node) -> tuple:
        """The path in an argument such as ``'net:zone'``, or an empty tuple."""
        return _path_of(text.split(":")) if isinstance(text := self._literal(node), str) else ()

    def _read(self, node: nodes.Node | None, depth: int = 0) -> _Read | None:
        node = self._resolved(node)
        if isinstance(node, nodes.Name) or node is None or depth > 8:
            return _Read() if node == nodes.Name("grains", "load") else None
        if _is_plain_call(node) and len(node.args) <= 2 and salt_function(node) == "grains.get":
            return _Read(path, defaults=tuple(node.args[1:])) if (path := self._path_in(node.args[0])) else None
        source, step, arguments = _step_of(node)
        if step == "first":
            source, step, arguments = _step_of(self._resolved(source))
            step = f"{step}[0]"
        before = self._read(source, depth + 1)
        return self._after(before, step, arguments) if before and not before.is_integer else None

    def _after(self, read: _Read, step: str, arguments: list[nodes.Expr]) -> _Read | None:
        literals = tuple(map(self._literal, arguments))
        if step == "get" and len(arguments) in (1, 2) and not read.view:
            path = _path_of([*read.path, literals[0]])
            return read._replace(path=path, defaults=(*read.defaults, *arguments[1:])) if path else None
        if not read.path:
            return None
        if step in ("default", "d") and len(arguments) == 1:
            return read._replace(defaults=(*read.defaults, *arguments), has_default_filter=True)
        if step == "int" and not arguments:
            return read._replace(is_integer=True)
        if step == "split[0]" and literals[1:] in ((), (1,)):
            step, literals = HEAD, literals[:1]
        if {LOWER: 0, HEAD: 1, REPLACE: 2}.get(step) == len(literals) and all(one in SEPARATORS for one in literals):
            return read._replace(view=(*read.view, (step, *literals)))
        return None

    def _grain(self, node: nodes.Node | None) -> tuple:
        """The path of the grain that the node reads, or an empty tuple."""
        return read.path if (read := self._read(node)) else ()

    def _use(self, node: nodes.Node) -> Use | None:
        """Record that the node reads a grain, if it does."""
        if not (path := self._grain(node)):
            return None
        use, read = self._use_of(path, node), self._read(node)
        use.is_integer |= read.is_integer
        use.is_indirect |= read.has_default_filter
        use.is_text |= bool(read.view)
        for default in read.defaults:
            self._visit(default)
        return use

    def _use_of(self, path: tuple, node: nodes.Node) -> Use:
        return self._uses.setdefault(path, Use((self._path, node.lineno)))


def _step_of(node: nodes.Node | None) -> tuple[nodes.Node | None, str | None, list]:
    """Describe a filter, a method or a subscript alike: by its input, its name and its arguments."""
    if (key := key_of(node)) is not None:
        return node.node, "get", [nodes.Const(key)]
    if isinstance(node, nodes.Getitem) and node.arg == nodes.Const(0):
        return node.node, "first", []
    if isinstance(node, (nodes.Filter, nodes.Call)) and not (node.kwargs or node.dyn_args or node.dyn_kwargs):
        if isinstance(node, nodes.Filter):
            return node.node, node.name, node.args
        if method := key_of(node.node):
            return node.node.node, method, node.args
    return None, None, []


def _path_of(keys: list) -> tuple:
    """Nothing is inside the id, and Jinja would find the method of a mapping instead of a grain with the same name."""
    is_grain = all(isinstance(key, str) and _KEY.fullmatch(key) and not hasattr(dict, key) for key in keys)
    return tuple(keys) if is_grain and not (keys[0] == "id" and keys[1:]) else ()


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
