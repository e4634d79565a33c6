"""Follows imported data through the templates, to learn which parts of it they can read on any minion."""

import enum
import re
from collections.abc import Iterator

import jinja2
import salt.utils.jinja
from jinja2 import nodes

from .tree_files import TreeFile


class Step(enum.Enum):
    OWN_ID = "the key that is the minion's ID"
    ANY_KEY = "any key or index"
    # A loop over a mapping only gets its keys.
    ITEM = "any item of a list"
    SCALAR = "the value itself, unless it is a mapping"


Path = tuple[object, ...]
# A file's name below its root, and a path in its data. Branches are read together, so that they get the same lines.
_Reference = tuple[str, Path]
_MAX_DEPTH = 12
_EXTENSIONS = [salt.utils.jinja.SerializerExtension, "jinja2.ext.do", "jinja2.ext.loopcontrols"]
_ID_SOURCES = ("grains[id]", "opts[id]", "salt[grains.get](id)", "salt[grains][get](id)")


def find_reads(files: list[TreeFile]) -> dict[str, set[Path]]:
    """Return the paths that are read in each file, with everything below them. Any unknown use counts as a read."""
    return _Reader(files).read_all()


class _Reader:
    def __init__(self, files: list[TreeFile]) -> None:
        self._imported = [file for file in files if file.is_imported]
        self._templates: list[tuple[str, nodes.Template]] = []
        self._variables: dict[str, dict[str, set[_Reference]]] = {file.name: {} for file in files}
        self._reads: set[_Reference] = set()
        # Templates that only Salt can parse, and what they import.
        self._unparsed: set[_Reference] = set()
        self._name, self._id_variables, self._has_changed = "", set[str](), True
        environment = jinja2.Environment(extensions=_EXTENSIONS)
        for file in files:
            if file.is_template and (file.is_imported or re.search("import|include", file.text)):
                try:
                    self._templates.append((file.name, environment.parse(file.text)))
                except jinja2.TemplateError:
                    self._unparsed.update((other.name, ()) for other in self._imported if file.imports(other))
                    self._unparsed.add((file.name, ()))

    def read_all(self) -> dict[str, set[Path]]:
        while self._has_changed:
            self._has_changed = False
            for name, template in self._templates:
                self._name, self._id_variables = name, _find_id_variables(template)
                self._evaluate(template)
        self._read(self._unparsed)
        reads: dict[str, set[Path]] = {}
        for name, path in self._reads:
            reads.setdefault(name, set()).add(path)
        return reads

    def _evaluate(self, node: nodes.Node) -> set[_Reference]:
        """Return the data that the node can stand for, and record what it reads."""
        match node:
            case nodes.Name():
                return set(self._variables[self._name].get(node.name, ()))
            case nodes.Getattr():
                return self._descend(self._evaluate(node.node), node.attr)
            case nodes.Getitem() if not isinstance(node.arg, nodes.Slice):
                return self._descend(self._evaluate(node.node), self._to_step(node.arg))
            case nodes.Call(node=nodes.Getattr(attr="get") as method, args=[key, *defaults], kwargs=[]):
                return self._descend(self._evaluate(method.node), self._to_step(key)).union(
                    *map(self._evaluate, defaults)
                )
            case nodes.Filter(name="load_yaml" | "default" | "d", node=nodes.Node() as value, kwargs=[]):
                return self._evaluate(value).union(*map(self._evaluate, node.args))
            case nodes.Call(node=nodes.Getattr(attr="keys") as method):
                self._evaluate(method.node)
            case nodes.Test(name="defined" | "undefined" | "mapping"):
                self._read_value_only(self._evaluate(node.node))
            case nodes.Compare(ops=[nodes.Operand(op="in" | "notin") as operand]):
                self._read(self._evaluate(node.expr))
                self._read_value_only(self._evaluate(operand.expr))
            case nodes.Assign(target=nodes.Name() as target):
                self._assign(self._name, target.name, self._evaluate(node.node))
            case nodes.For():
                self._evaluate_loop(node)
            case nodes.Import() | nodes.FromImport() | nodes.Include():
                self._evaluate_import(node)
            case _:
                for child in node.iter_child_nodes():
                    self._read(self._evaluate(child))
        return set()

    def _evaluate_loop(self, loop: nodes.For) -> None:
        source = loop.iter
        if isinstance(source, nodes.Filter) and source.name == "sort" and not (source.args or source.kwargs):
            source = source.node or source
        match source, loop.target:
            case (
                nodes.Call(node=nodes.Getattr(attr="items", node=mapping))
                | nodes.Filter(name="dictsort", node=nodes.Node() as mapping, args=[], kwargs=[]),
                nodes.Tuple(items=[_, nodes.Name() as target]),
            ) | (nodes.Call(node=nodes.Getattr(attr="values", node=mapping)), nodes.Name() as target):
                self._assign(self._name, target.name, self._descend(self._evaluate(mapping), Step.ANY_KEY))
            case _, nodes.Name() as target:
                self._assign(self._name, target.name, self._descend(self._evaluate(source), Step.ITEM))
            case _:
                self._read(self._evaluate(source))
        for child in loop.iter_child_nodes(only=("test", "body", "else_")):
            self._read(self._evaluate(child))

    def _evaluate_import(self, node: nodes.Import | nodes.FromImport | nodes.Include) -> None:
        for name in set(self._list_targets(node.template)):
            for variable, references in list(self._variables[self._name].items()) if node.with_context else ():
                self._assign(name, variable, references)
            if isinstance(node, nodes.Import):
                self._assign(self._name, node.target, {(name, ())})
            elif isinstance(node, nodes.Include):
                self._reads.add((name, ()))
            for entry in node.names if isinstance(node, nodes.FromImport) else ():
                original, alias = (entry, entry) if isinstance(entry, str) else entry
                self._assign(self._name, alias, self._variables[name].get(original, set()))

    def _list_targets(self, template: nodes.Expr) -> Iterator[str]:
        """A computed name may be any file that has its constant parts."""
        if isinstance(template, nodes.Const):
            suffix = "/" + re.sub(r"^(\.*/)+", "", str(template.value))
            return (file.name for file in self._imported if f"/{file.name}".endswith(suffix))
        parts = [part.strip("./") for text in _list_constants(template) for part in re.split(r"%s|\{\w*\}", text)]
        return (file.name for file in self._imported if all(part in file.name for part in parts))

    def _to_step(self, key: nodes.Expr) -> object:
        self._read(self._evaluate(key))
        if _is_id(key) or (isinstance(key, nodes.Name) and key.name in self._id_variables):
            return Step.OWN_ID
        return key.value if isinstance(key, nodes.Const) and isinstance(key.value, str) else Step.ANY_KEY

    def _descend(self, references: set[_Reference], step: object) -> set[_Reference]:
        # A method may return anything that is in the value.
        if isinstance(step, str) and (hasattr(dict, step) or hasattr(list, step)):
            self._read(references)
        below = {(name, (*path, step)) for name, path in references if len(path) < _MAX_DEPTH}
        self._read({(name, path) for name, path in references if len(path) >= _MAX_DEPTH})
        # A file that is imported as a module has its variables as attributes.
        modules = (self._variables[name] for name, path in references if not path)
        return below.union(*(variables.get(str(step), ()) for variables in modules))

    def _assign(self, name: str, variable: str, references: set[_Reference]) -> None:
        known = self._variables[name].setdefault(variable, set())
        self._has_changed |= not references <= known
        known |= references

    def _read(self, references: set[_Reference]) -> None:
        self._reads |= references
        for name in [name for name, path in references if not path]:
            self._reads.update(*self._variables[name].values())

    def _read_value_only(self, references: set[_Reference]) -> None:
        self._reads.update((name, (*path, Step.SCALAR)) for name, path in references)


def _list_constants(node: nodes.Node) -> Iterator[str]:
    match node:
        case nodes.Const():
            yield str(node.value)
        case nodes.Concat() | nodes.Add():
            for child in node.iter_child_nodes():
                yield from _list_constants(child)
        case nodes.Mod(left=pattern) | nodes.Call(node=nodes.Getattr(attr="format", node=pattern)):
            yield from _list_constants(pattern)


def _find_id_variables(template: nodes.Template) -> set[str]:
    stores = [name.name for name in template.find_all(nodes.Name) if name.ctx != "load"]
    targets = (assignment.target for assignment in template.find_all(nodes.Assign) if _is_id(assignment.node))
    names = [target.name for target in targets if isinstance(target, nodes.Name)]
    return {name for name in names if names.count(name) == stores.count(name)}


def _is_id(node: nodes.Node) -> bool:
    return _spell(node) in _ID_SOURCES


def _spell(node: nodes.Node) -> str:
    """Write the different ways to get a key in one way."""
    match node:
        case nodes.Name():
            return str(node.name)
        case nodes.Getattr():
            return f"{_spell(node.node)}[{node.attr}]"
        case nodes.Getitem(arg=nodes.Const() as key):
            return f"{_spell(node.node)}[{key.value}]"
        case nodes.Call(node=nodes.Getattr(attr="get", node=nodes.Name() as owner), args=[nodes.Const() as key, *_]):
            return f"{owner.name}[{key.value}]"
        case nodes.Call(args=[nodes.Const() as key, *_]):
            return f"{_spell(node.node)}({key.value})"
    return "?"
