"""
Records the values that a running template compares something with, or looks something up in.

Such an operand can come from a loop, a macro or an imported table. If it doesn't read a grain itself, it is the same
for all minions of a case, so rendering every case reveals every value that it can have.
"""

import collections
import re
import typing
from collections.abc import Iterator

import jinja2
from jinja2 import nodes, visitor

from .syntax import key_of, salt_function

SCALAR, SEQUENCE, MAPPING, UNKNOWN = "scalar", "sequence", "mapping", "unknown"
_RECORD, _MARK = "colonnade_record", "colonnade_mark"


class Operand(typing.NamedTuple):
    kind: str
    # The scalar itself, the items or the keys.
    values: tuple[object, ...] = ()


class Printed(typing.NamedTuple):
    """A word that the top file would have printed in place of a mark."""

    site: int
    text: str
    is_id: bool


class Operands:
    """The operands of one proof. A site is the ``id`` of an expression's node."""

    def __init__(self) -> None:
        self._seen: dict[int, dict[Operand, None]] = collections.defaultdict(dict)
        # The sites at which the top file prints a grain, and whether that is the unchanged id.
        self.naming: dict[int, bool] = {}
        self.marks: dict[str, Printed] = {}

    def of(self, node: nodes.Node) -> list[Operand]:
        return list(self._seen[id(node)])

    def record(self, value: object, site: int) -> object:
        # An undefined operand fails, or gives the same answer for every grain.
        if not isinstance(value, jinja2.Undefined):
            self._seen[site][_operand_of(value)] = None
        return value

    def install(self, environment: jinja2.Environment) -> None:
        """Add the filters that a :func:`watched` template calls."""
        environment.filters.update({_RECORD: self.record, _MARK: self._mark})

    def _mark(self, value: object, site: int) -> object:
        if site not in self.naming or not re.fullmatch(r"[\w.-]*", str(value)):
            return value
        mark = f"mark5183n{len(self.marks)}x"
        self.marks[mark] = Printed(site, str(value), self.naming[site])
        return mark


def watched(tree: nodes.Template, twin: nodes.Template) -> nodes.Template:
    """Change ``twin``, which was parsed from the same source, so that it reports the sites of ``tree``."""
    pairs = list(zip(twin.find_all(nodes.Node), tree.find_all(nodes.Node), strict=True))
    sites = {id(node): id(original) for node, original in pairs}
    filters = {id(operand): _RECORD for node, _ in pairs for operand in _operands_in(node)}
    printed = (child for node in twin.find_all(nodes.Output) for child in node.nodes)
    filters.update({id(child): _MARK for child in printed if not isinstance(child, nodes.Literal)})

    class Wrapper(visitor.NodeTransformer):
        def visit(self, node: nodes.Node, *_: object, **__: object) -> nodes.Node:
            self.generic_visit(node)
            if id(node) not in filters:
                return node
            site = nodes.Const(sites[id(node)], lineno=node.lineno)
            return nodes.Filter(node, filters[id(node)], [site], [], None, None, lineno=node.lineno)

    Wrapper().visit(twin)
    twin.set_environment(typing.cast(jinja2.Environment, tree.environment))
    return twin


def _operands_in(node: nodes.Node) -> Iterator[nodes.Node]:
    """This must include every node that ``uses.py`` asks about, or it would look like one that is never evaluated."""
    if isinstance(node, nodes.Compare):
        yield from (node.expr, node.ops[0].expr)
    elif isinstance(node, nodes.Getitem) and not isinstance(node.arg, nodes.Const):
        yield node.node
    elif isinstance(node, nodes.Call):
        if salt_function(node) or key_of(node.node) in ("startswith", "endswith"):
            yield from (*node.args, *(one.value for one in node.kwargs))
        elif isinstance(node.node, (nodes.Getattr, nodes.Getitem)) and key_of(node.node) == "get":
            yield node.node.node


def _operand_of(value: object) -> Operand:
    if isinstance(value, (dict, list, tuple, range)):
        found = Operand(MAPPING if isinstance(value, dict) else SEQUENCE, tuple(value))
    else:
        found = Operand(SCALAR, (value,))
    return found if all(one is None or type(one) in (str, int, bool) for one in found.values) else Operand(UNKNOWN)
