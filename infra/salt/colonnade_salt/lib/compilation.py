"""
Finds the pillar that Salt is compiling, on the call stack.

Salt offers no other way. An execution module's ``__opts__`` can have the master's ID, a minion chooses its own ``id``
grain, and a template can redefine ``opts``. git_pillar also has a compiler of its own, with another ``__context__``.
"""

import dataclasses
import inspect
import sys
import weakref
from collections.abc import Callable
from typing import Any

from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.lookup_names import Lookup


@dataclasses.dataclass(repr=False)
class Compilation:
    """What the lookups for one pillar share with each other, and with the external pillar."""

    minion: str
    opts: dict[str, Any]
    compiler: Any
    # The values that have arrived, including those that were sent ahead.
    secrets: dict[Lookup, object] = dataclasses.field(default_factory=dict)
    # The last compilation's lookups that have not been requested yet. None before the first lookup.
    expected: list[Lookup] | None = None
    # The lookups to expect next time, as an ordered set.
    used: dict[Lookup, None] = dataclasses.field(default_factory=dict)
    # The options of the last successful request, which reflect what became of the minion's inventory.
    conf: dict[str, Any] | None = None
    failure: ColonnadeError | None = None

    def call_at_end(self, callback: Callable[[], None]) -> None:
        """After an error, Jinja's traceback keeps a compilation alive, so this also watches for Salt's last step."""
        compiler, finish = self.compiler, weakref.finalize(self, callback)

        def decrypt_pillar(pillar: object) -> object:
            del compiler.decrypt_pillar
            finish()
            return compiler.decrypt_pillar(pillar)

        compiler.decrypt_pillar = decrypt_pillar


def find_compilation() -> Compilation | None:
    compiler_class: Any = getattr(sys.modules.get("salt.pillar"), "Pillar", ())
    frame, outermost = inspect.currentframe(), None
    while frame := frame and frame.f_back:
        compiler = frame.f_locals.get("self") if frame.f_globals.get("__name__") == "salt.pillar" else None
        if compiler is None or not isinstance(compiler, compiler_class):
            continue
        # A template can call a runner that compiles another minion's pillar.
        if outermost and outermost["self"].minion_id != compiler.minion_id:
            break
        outermost = frame.f_locals
    if outermost is None:
        return None
    # A compiler can be used again, but an extra key in a frame's locals lasts only as long as that call (PEP 667).
    fresh = Compilation(outermost["self"].minion_id, outermost["self"].opts, outermost["self"])
    compilation: Compilation = outermost.setdefault("__colonnade__", fresh)
    return compilation


def find_saltenv() -> str | None:
    """
    Return the environment of the pillar file that is being rendered. PillarStack's files have none.

    A minion's ``pillarenv`` won't do, because a minion without one gets the files of every environment.
    """
    frame = inspect.currentframe()
    while frame := frame and frame.f_back:
        if frame.f_globals.get("__name__") != "salt.pillar":
            continue
        if frame.f_code.co_name in ("render_pstate", "get_tops"):
            saltenv = frame.f_locals.get("saltenv")
            return saltenv if isinstance(saltenv, str) and saltenv else None
        if frame.f_code.co_name == "compile_pillar":
            break
    return None
