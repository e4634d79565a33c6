"""Proves one file or the top file with Salt, and notes what the checks across files need to know about it."""

import contextlib
import json
import pathlib
import re
from collections.abc import Callable, Iterator

from ..outline import NoOutline, write_key
from .cases import MADE_UP_ID
from .compiler import Compiler, Given, tagged
from .proof import METHOD, prove
from .reader import Reader, reading
from .reads import GrainReader, find_reads
from .top_names import TopNames
from .unproved import TemplateFails, Unproved
from .values import differing, merge_all, text_of

_FAILS = "is not valid for some minions"


class Proving:
    """
    The task has the ``file``, which is None for the top file, and a real ``minion`` to take the environment from.

    ``compiler_of(minion, tree)`` returns a compiler. ``order`` has the ``survey`` and the merge ``strategy``.
    """

    def __init__(self, task: dict, order: dict, compiler_of: Callable) -> None:
        self._task, self._file, self._order, self._compiler_of = task, task["file"], order, compiler_of
        self._trees = trees = task["minion"]["trees"]
        if self._file:
            of_git = [tree for tree in trees if tree["is_git"] and self._file[0] == tagged(tree, *tree["roots"])]
            self._trees = [*of_git, *(tree for tree in trees if not tree["is_git"]), *trees][:1]
        self._reader, self._used = Reader(is_top=not self._file), set()
        self._included, self._fragile, self._aliased, self._listings = set(), set(), set(), []

    def result(self) -> dict:
        """
        Return the fields of ``prove``, or else a ``doubt``: a line and a reason. There are also these:

        - ``path`` and ``name``: where the file is, and its path within its environment ``env``.
        - ``paths``: the files that it read, and ``words``: the words in those that it may read.
        - ``included``: the SLS files that its values omit, because every minion has received them before.
        - ``fragile``: the included files for which Salt gives something else if another file has used them before.
        - ``aliased``: the paths of mappings that a YAML alias shares.
        - ``listings``: each rendering of the top file.
        - ``values``: what the real minion gets from a second rendering, if the file may not be steady.
        """
        compiler = self._compilers(MADE_UP_ID)[0]
        path, found = self._file and compiler.path_of(*self._file), {}
        try:
            found = self._prove()
        except Unproved as fault:
            path = path if self._file else fault.path
            found["doubt"] = _located(fault, path, compiler)
            found["reads"] = self._find_reads()
        if "doubt" in found and self._file and self._task["is_member"]:
            [real] = self._compilers(self._task["minion"]["id"])
            real.set_grains(self._task["minion"]["grains"], id=real.minion_id)
            real.load_other_sources()
            with contextlib.suppress(NoOutline):
                values, errors = real.render_file(*self._file, Given(self._task["given"], set()))
                found["values"] = None if errors else values
        env, name = compiler.locate(path)
        words = compiler.words_near(self._reader.paths) if self._file else ()
        sets = {"paths": self._reader.paths, "words": words, "included": self._included, "aliased": self._aliased}
        found.update({field: sorted(some) for field, some in {**sets, "fragile": self._fragile}.items()})
        notes = [compiler.notes() for compiler in self._used]
        return {**found, "path": path, "env": env, "name": name, "listings": self._listings, "notes": notes}

    def _prove(self) -> dict:
        reading.append(self._reader)
        try:
            return prove(self._render, self._find_uses, self._order["survey"], self._task["minion"]["grains"])
        finally:
            reading.pop()

    def _find_uses(self) -> dict:
        known = set(self._reader.operands.naming)
        uses = self._reader.uses()
        if known != set(self._reader.operands.naming):
            # These listings name files after a made-up minion.
            self._listings.clear()
        return uses

    def _find_reads(self) -> list[tuple] | None:
        if not self._task["samples"]:
            return None
        reader = GrainReader(self._order["survey"]["sent"])
        reads = find_reads(reader, self._render, self._task["minion"]["grains"], self._task["samples"])
        for path in reader.paths:
            self._reader.enter(path)
        return reads

    def _compilers(self, minion: str) -> list[Compiler]:
        found = [self._compiler_of({**self._task["minion"], "id": minion}, tree) for tree in self._trees]
        self._used.update(found)
        return found

    def _render(self, grains: dict, is_matched: bool) -> dict[str, str]:
        # A compiler takes long to start, so most cases differ only in the grain `id`.
        compilers = self._compilers(str.__str__(grains["id"]) if is_matched else MADE_UP_ID)
        for compiler in compilers:
            compiler.set_grains(grains)
        return self._render_file(compilers[0]) if self._file else self._render_top(compilers)

    def _render_top(self, compilers: list[Compiler]) -> dict[str, str]:
        """Render the top file like an SLS, with each file as a name and the targets that list it as its value."""
        listing, targets = [], {}
        for compiler in compilers:
            try:
                listing += self._listing_of(compiler)
            except TemplateFails:
                if compilers[1:] or self._reader.has_several_files:
                    # Salt would still follow the other top files.
                    raise Unproved(_FAILS) from None
                raise
        self._listings += [listing] * (listing not in self._listings and METHOD not in repr(listing))
        for target, files in listing:
            for file in files:
                targets.setdefault(text_of(file), []).append(target)
        return {file: text_of(some) for file, some in targets.items()}

    def _listing_of(self, compiler: Compiler) -> list[tuple]:
        operands = self._reader.operands
        operands.marks.clear()
        top, errors = compiler.get_top()
        if errors:
            raise Unproved(_FAILS)
        if any(not isinstance(text, str) for body in top.values() for text in body):
            # Salt matches no minion with such a target, but a rule would.
            raise Unproved("has a target that YAML doesn't read as text")
        if operands.marks:
            return TopNames(compiler, operands).listing(top)
        return [(target, files) for _, target, _, files in compiler.listed(top)]

    def _render_file(self, compiler: Compiler) -> dict[str, str]:
        (env, sls), asked = self._file, set()
        if not compiler.path_of(env, sls):
            return {}
        values = self._values(compiler, sls, Given(self._task["given"], asked))
        self._aliased.update(_aliased(compiler.last_state, (), {}))
        changed = compiler.rendered if self._order["strategy"] == "whole" else compiler.including
        self._fragile.update(changed - {compiler.path_of(env, sls)})
        if asked:
            self._included |= asked
            self._check_omission(compiler, [one for one in self._task["given"] if one in asked], values)
        return values

    def _check_omission(self, compiler: Compiler, omitted: list[str], values: dict[str, str]) -> None:
        """Leaving out an included file must give the same result as merging it first."""
        try:
            *parts, whole = (self._values(compiler, sls, {}) for sls in (*omitted, self._file[1]))
        except TemplateFails:
            # Salt then has nothing to include either.
            return
        for name in set(whole).union(values, *parts):
            given = [json.loads(one[name]) for one in (*parts, values) if name in one]
            merged = merge_all(given, self._order["strategy"])
            if name not in whole or any(True for _ in differing(merged, json.loads(whole[name]))):
                raise Unproved(f"includes {omitted[0]} a second time")

    def _values(self, compiler: Compiler, sls: str, given: dict) -> dict[str, str]:
        try:
            values, errors = compiler.render_file(self._file[0], sls, given)
        except NoOutline:
            raise Unproved("gives some minions a value that Colonnade can't store") from None
        if errors:
            raise Unproved(_FAILS)
        return values


def _located(fault: Unproved, path: str | None, compiler: Compiler) -> tuple[int, str]:
    """If the cause is in another file, return the first line that mentions that file, and name it in the reason."""
    if fault.path in (None, path):
        return fault.line, fault.reason
    name = compiler.locate(fault.path)[1]
    stem = re.compile(rf"\b{re.escape(pathlib.Path(name.removesuffix('/init.sls')).stem)}\b")
    lines = enumerate(pathlib.Path(path).read_text(errors="replace").splitlines(), 1)
    return next((at for at, line in lines if stem.search(line)), 1), f"{fault.reason} in {name}:{fault.line}"


def _aliased(value: object, path: tuple, seen: dict[int, tuple]) -> Iterator[tuple]:
    if isinstance(value, (dict, list)):
        if seen.setdefault(id(value), path) != path and isinstance(value, dict):
            yield from (seen[id(value)], path)
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _aliased(item, (*path, write_key(key if type(key) is int else str(key))), seen)
