"""Intercepts each template that Salt is about to run for a made-up minion, so that nothing runs unchecked."""

from collections.abc import Callable

import jinja2
import salt.template

from .operands import Operands, watched
from .syntax import check_template
from .unproved import TemplateFails, Unproved
from .uses import Template, find_uses

_RENDERERS = ("jinja", "yaml", "json", "gpg", "nacl")
# The reader of the proof that is under way, if there is one.
reading = []


class Reader:
    """Collects the templates of one proof. ``path`` is the SLS or top file that Salt is rendering."""

    def __init__(self, is_top: bool) -> None:
        self.path, self.operands, self._is_top = None, Operands(), is_top
        self._programs, self._codes = {}, {}

    @property
    def paths(self) -> set[str]:
        """Every file that was read."""
        return {*self._programs, *(one.path for templates in self._programs.values() for one in templates)}

    @property
    def has_several_files(self) -> bool:
        """Whether Salt has rendered more than one SLS or top file, not counting their imports."""
        return len(self._programs) > 1

    def enter(self, path: str) -> None:
        self.path = path
        self._programs.setdefault(path, [])

    def uses(self) -> dict:
        return find_uses(self._programs.values(), self.operands, self._is_top)

    def compiled(self, environment: jinja2.Environment, source: str, filename: str | None, run: Callable) -> object:
        """Check a template, and compile it only once, because that takes most of the time of a rendering."""
        self.operands.install(environment)
        if (key := (self.path, filename, source)) not in self._codes:
            path = filename or self.path
            if environment.autoescape:
                raise Unproved("uses autoescape", path)
            try:
                tree = environment.parse(source)
            except jinja2.TemplateSyntaxError as error:
                raise Unproved("is not valid Jinja", path, error.lineno) from None
            check_template(tree, environment.globals, path)
            self._programs[self.path].append(Template(path, tree, filename is None))
            self._codes[key] = run(watched(tree, environment.parse(source)))
        return self._codes[key]


def watch_templates() -> None:
    """Patch Salt and Jinja so that they report to the reader in ``reading``."""
    compile_source, read_pipe = jinja2.Environment.compile, salt.template.check_render_pipe_str

    def checked_source(environment, source, name=None, filename=None, *args, **kwargs):
        def run(template: object) -> object:
            return compile_source(environment, template, name, filename, *args, **kwargs)

        return reading[-1].compiled(environment, source, filename, run) if reading else run(source)

    def checked_pipe(*args, **kwargs):
        pipe = read_pipe(*args, **kwargs)
        if not reading:
            return pipe
        names = [render.__module__.rpartition(".")[2] for render, _ in pipe]
        for at, name in enumerate(names):
            # A second pass would run what the first one printed.
            if name not in _RENDERERS or name in names[:at]:
                raise Unproved(f"uses the renderer {name}{' twice' * (name in _RENDERERS)}", reading[-1].path)
        return [(_ending(one) if name == "jinja" else one, line) for name, (one, line) in zip(names, pipe, strict=True)]

    jinja2.Environment.compile = checked_source
    salt.template.check_render_pipe_str = checked_pipe


def _ending(render: Callable) -> Callable:
    def ending(*args: object, **kwargs: object) -> object:
        try:
            return render(*args, **kwargs)
        except Exception:
            raise TemplateFails from None

    return ending
