"""
Proves a top file that prints a grain or the id in the name of an SLS, as in ``hosts.{{ grains.id }}``.

That is a lookup in a table whose keys are the files that exist. The top file prints marks, which show where it looks.
"""

import re
from collections.abc import Iterator

from .compiler import Compiler
from .operands import Operands
from .unproved import TemplateFails, Unproved

_ELSEWHERE = "prints a grain or the id outside the name of an SLS"


class TopNames:
    """Replaces the marks in the compiler's latest top file, and records the words that would give another result."""

    def __init__(self, compiler: Compiler, operands: Operands) -> None:
        self._compiler, self._operands, self._marks = compiler, operands, operands.marks
        self._mark = re.compile("|".join(self._marks))
        self._fails = False

    def listing(self, top: dict[str, dict[str, object]]) -> list[tuple[object, object]]:
        """Return pairs of a target and its files. Raises :class:`Unproved` and :class:`TemplateFails`."""
        self._check_places()
        found: list[tuple[object, object]] = []
        for env, (tag, text, kind), items, _ in self._compiler.listed(top):
            target = self._own_target(text, kind, top[env]) if self._mark.search(text) else (text, kind)
            names = [name for item in items if isinstance(item, str) for name in self._names(item, env, target[0])]
            [(*_, files)] = self._compiler.listed({env: {text: names}})
            found.append(((tag, *target), files))
        if self._fails:
            raise TemplateFails
        return found

    def _check_places(self) -> None:
        top, *others = self._compiler.tops
        if others:
            raise Unproved("prints a grain or the id, and is not the only top file")
        lists = [items for body in top.values() for items in body.values()]
        options = [item for items in lists for item in items if not (isinstance(items, list) and isinstance(item, str))]
        if self._mark.search("".join(map(str, [*top, *options]))):
            raise Unproved(_ELSEWHERE)

    def _own_target(self, text: str, kind: str, targets: dict[str, object]) -> tuple[str, str]:
        """Every minion matches its own id, but YAML rejects it if another target is the same."""
        printed = self._marks.get(text)
        if not (printed and printed.is_id and kind in ("compound", "glob", "list")):
            raise Unproved(_ELSEWHERE)
        for other in (one for one in targets if one != text and re.fullmatch(r"[\w.-]+", one)):
            if not self._mark.search(other):
                self._operands.record(other, printed.site)
            self._fails |= self._filled(other) == printed.text
        return "*", "compound"

    def _names(self, item: str, env: str, target: str) -> list[str]:
        if not self._mark.search(item):
            return [item]
        if re.search(r"[*?[]", item):
            raise Unproved("prints a grain or the id in a glob")
        for found in self._mark.finditer(item):
            for word in self._words(item[: found.start()], item[found.end() :], env):
                self._operands.record(word, self._marks[found[0]].site)
        if self._exists(name := self._filled(item), env):
            return [name]
        if name and not {item, name} & set(self._compiler.ignored_pillars.get(env, ())):
            if target != "*":
                raise Unproved("may list a missing file: add ignore_missing")
            self._fails = True
        return []

    def _words(self, before: str, after: str, env: str) -> Iterator[str]:
        """Yield each word that can complete the name of an SLS between these two parts."""
        head, tail = (re.compile(self._mark.sub(".*", re.escape(part.replace("/", ".")))) for part in (before, after))
        for name in filter(head.match, sorted(self._compiler.avail.get(env, ()))):
            starts = [at for at in range(len(name) + 1) if head.fullmatch(name, 0, at)]
            ends = [at for at in range(len(name) + 1) if tail.fullmatch(name, at)]
            yield from (name[start:end] for start in starts for end in ends if start <= end)
        # Salt also finds a folder's init.sls under these names.
        yield from (word for word in ("", "init") if self._exists(self._filled(before + word + after), env))

    def _exists(self, name: str, env: str) -> bool:
        return bool(name and self._compiler.path_of(self._compiler.tagged(env), name))

    def _filled(self, text: str) -> str:
        return self._mark.sub(lambda found: self._marks[found[0]].text, text)
