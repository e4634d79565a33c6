"""Patches a worker process, so that Salt reads patched copies of files and reports what its templates print."""

import builtins
import dataclasses
import io
import os
import sys
from types import FrameType
from typing import Any, NamedTuple

import jinja2

# Starts each made-up value of a trial rotation.
ROTATED = "Rotated0Secret"


class Print(NamedTuple):
    """An expression that printed a made-up value."""

    path: str
    line: int
    text: str
    is_collection: bool


@dataclasses.dataclass
class Watch:
    # The copy to read in place of each file. Unlike a copy of the tree, this also works for absolute paths.
    copies: dict[str, str] = dataclasses.field(default_factory=dict)
    opened: set[str] = dataclasses.field(default_factory=set)
    imported: set[str] = dataclasses.field(default_factory=set)
    printed: list[Print] = dataclasses.field(default_factory=list)

    def install(self) -> None:
        real_open, initialize = open, jinja2.Environment.__init__

        def open_copy(file: Any, mode: str = "r", *args: Any, **kwargs: Any) -> Any:
            if isinstance(file, (str, os.PathLike)) and set(mode) <= set("rbt"):
                self.opened.add(path := os.path.realpath(file))
                file = self.copies.get(path, file)
            return real_open(file, mode, *args, **kwargs)

        def initialize_watched(environment: Any, *args: Any, **kwargs: Any) -> None:
            initialize(environment, *args, **kwargs)
            # Salt has a finalizer of its own.
            finalize = environment.finalize or (lambda value: value)
            environment.finalize = lambda value: self._record_print(finalize(value), value, sys._getframe(1))

        for module in (builtins, io):
            vars(module)["open"] = open_copy
        jinja2.Environment.__init__ = initialize_watched
        get_template = jinja2.Environment.get_template

        def get_watched_template(*args: Any, **kwargs: Any) -> Any:
            template = get_template(*args, **kwargs)
            self.imported.add(os.path.realpath(template.filename))
            return template

        jinja2.Environment.get_template = get_watched_template

    def _record_print(self, value: object, original: object, frame: FrameType) -> object:
        if (template := frame.f_globals.get("__jinja_template__")) and ROTATED in str(value):
            # Salt compiles an SLS from a string, so only imported templates have a name.
            path = template.filename if template.name else template.globals.get("tplpath", "")
            line, is_collection = template.get_corresponding_lineno(frame.f_lineno), isinstance(original, (dict, list))
            self.printed.append(Print(os.path.realpath(path), line, str(value), is_collection))
        return value
