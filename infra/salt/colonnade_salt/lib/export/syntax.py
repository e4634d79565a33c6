"""
Decides whether a Jinja template is safe to render for a minion that doesn't exist.

Everything here is a whitelist. A template that passes computes only with constants and grains, and changes nothing.
"""

from collections.abc import Collection, Iterator

from jinja2 import nodes

from .unproved import Unproved

_METHODS = {
    *("capitalize", "count", "endswith", "format", "get", "index", "items", "join", "keys", "lower", "lstrip"),
    *("partition", "replace", "rsplit", "rstrip", "split", "splitlines", "startswith", "strip", "upper", "values"),
    *("append", "extend", "insert", "pop", "remove", "setdefault", "update"),
}
_FILTERS = {
    *("abs", "base64_decode", "base64_encode", "batch", "capitalize", "count", "d", "default", "dictsort", "first"),
    *("float", "format", "indent", "int", "items", "join", "json", "last", "length", "list", "load_json", "load_text"),
    *("load_yaml", "lower", "max", "md5", "min", "regex_replace", "reject", "rejectattr", "replace", "reverse"),
    *("round", "select", "selectattr", "sha256", "sha512", "sort", "string", "sum", "title", "to_bool", "tojson"),
    *("trim", "upper", "yaml", "yaml_dquote", "yaml_encode", "yaml_squote"),
}
_NODES = (
    *(nodes.Template, nodes.Output, nodes.If, nodes.For, nodes.Break, nodes.Continue, nodes.With, nodes.ExprStmt),
    *(nodes.Macro, nodes.CallBlock, nodes.FilterBlock, nodes.Assign, nodes.AssignBlock, nodes.NSRef),
    *(nodes.Include, nodes.Import, nodes.FromImport, nodes.Literal, nodes.Pair, nodes.Keyword, nodes.Name),
    *(nodes.CondExpr, nodes.Filter, nodes.Test, nodes.Call, nodes.Getitem, nodes.Getattr, nodes.Slice, nodes.Concat),
    *(nodes.Compare, nodes.Operand, nodes.BinExpr, nodes.UnaryExpr),
)
_FUNCTIONS = {"caller", "dict", "namespace", "range"}
# The names that Salt and Jinja provide, and that are the same for every minion.
CONSTANTS = {
    *("saltenv", "sls", "sls_path", "slscolonpath", "slsdotpath", "slspath", "tpldir", "tpldot", "tplfile"),
    *("kwargs", "loop", "varargs", *_FUNCTIONS),
}
_SALT_FUNCTIONS = ("grains.filter_by", "grains.get", "match.glob")


def check_template(tree: nodes.Template, context: Collection[str], path: str) -> None:
    """``context`` has the names that Salt gives to the template. Raises :class:`Unproved`."""
    imported = (one for node in tree.find_all(nodes.FromImport) for one in node.names)
    macros = {one if isinstance(one, str) else one[1] for one in imported}
    macros.update(node.name for node in tree.find_all(nodes.Macro))
    modules = {node.target for node in tree.find_all(nodes.Import)}

    def faults(node: nodes.Node) -> Iterator[tuple[str, nodes.Node]]:
        children = list(node.iter_child_nodes())
        if not isinstance(node, _NODES):
            yield f"uses Jinja's {type(node).__name__}", node
        elif isinstance(node, nodes.Filter) and node.name not in _FILTERS:
            yield f"uses the filter {node.name}", node
        elif isinstance(node, nodes.Name) and node.name != "grains":
            if node.name == "self" or (node.name in context and node.name not in CONSTANTS):
                yield f"uses {node.name}", node
        elif isinstance(node, nodes.Call):
            callee = node.node
            # Salt wraps each import_yaml in two calls that measure its time.
            if salt_function(node) in _SALT_FUNCTIONS or isinstance(callee, nodes.ExtensionAttribute):
                children.remove(callee)
            elif salt_function(node) or not is_pure(callee):
                name = salt_function(node) or getattr(callee, "attr", None) or getattr(callee, "name", "a function")
                yield f"calls {name}", node
        for child in children:
            yield from faults(child)

    def is_pure(callee: nodes.Expr) -> bool:
        if isinstance(callee, nodes.Getattr):
            return callee.attr in _METHODS or (isinstance(callee.node, nodes.Name) and callee.node.name in modules)
        return isinstance(callee, nodes.Name) and callee.name in macros | _FUNCTIONS

    for reason, node in faults(tree):
        raise Unproved(reason, path, node.lineno)


def salt_function(call: nodes.Call) -> str | None:
    """The execution module's function in ``salt['a.b'](…)`` or ``salt.a.b(…)``."""
    node, keys = call.node, []
    while (key := key_of(node)) is not None:
        node, keys = node.node, [key, *keys]
    return ".".join(keys) if isinstance(node, nodes.Name) and node.name == "salt" else None


def key_of(node: nodes.Node) -> str | None:
    """The key in ``x.key`` or ``x['key']``."""
    if isinstance(node, nodes.Getitem) and isinstance(node.arg, nodes.Const) and isinstance(node.arg.value, str):
        return node.arg.value
    return node.attr if isinstance(node, nodes.Getattr) else None
