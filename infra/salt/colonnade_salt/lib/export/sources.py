"""Finds the master's trees in ``pillar_roots`` and ``git_pillar``, and its other pillar sources."""

import dataclasses
import pathlib
from collections.abc import Collection, Iterable, Iterator

import salt.loader

from ..config_files import list_other_sources
from ..errors import misconfigured

# The value of pillarenv= for minions that set none, and so get all environments.
ALL_ENVIRONMENTS = "*"
_DYNAMIC = "__env__"
_DECRYPTING = ("gpg", "nacl")


@dataclasses.dataclass
class Tree:
    """Folders with a top file of their own. Salt merges one tree after the other."""

    # For a checkout, its environment -> its folders. Otherwise the master's pillar_roots apply.
    roots: dict[str, list[str]]
    is_git: bool
    # The external pillars that decrypt its values afterwards.
    decrypted_by: list[str]
    # Distinguishes its files from those of an earlier tree for the same environment.
    tag: str = ""
    # The position of its entry in ext_pillar. Salt merges the checkouts of one entry with each other first.
    entry: int | None = None


class Sources:
    """The master's pillar sources. Raises ``misconfigured`` if ``git_pillar`` produces no checkout."""

    def __init__(self, opts: dict) -> None:
        self._opts, self._trees = opts, {}
        entries = (entry for entry in list_other_sources(opts) if isinstance(entry, dict))
        excluded = opts.get("exclude_ext_pillar") or ()
        self._entries = [(name, value) for entry in entries for name, value in entry.items() if name not in excluded]
        self._remotes = [remote for name, remotes in self._entries if name == "git" for remote in remotes]
        self._in_roots = [
            env for env, folders in opts["pillar_roots"].items() if env == _DYNAMIC or _has_files(folders)
        ]
        in_git = [env for tree in self._find_trees(None, None) if tree.is_git for env in tree.roots]
        is_dynamic = [_DYNAMIC in repr(remote) for remote in self._remotes]
        self.environments = list(dict.fromkeys([*self._in_roots, *in_git, *[_DYNAMIC] * any(is_dynamic)]))
        expected = [one for one in self._remotes if _DYNAMIC not in repr(one) and "mountpoint" not in repr(one)]
        if len(in_git) < len(expected):
            raise misconfigured(
                f"git_pillar has checked out only {len(in_git)} of its {len(self._remotes)} remotes: "
                "run salt-run git_pillar.update, and check the master's log"
            )

    @property
    def is_dynamic(self) -> bool:
        """Whether a source serves any environment. A minion without a pillarenv then gets that of its saltenv."""
        return _DYNAMIC in self.environments

    @property
    def has_several_environments(self) -> bool:
        return len(self.environments) > 1 or self.is_dynamic

    def has_environment(self, name: str) -> bool:
        return name in self.environments or self.is_dynamic

    def place(self, minion: dict) -> dict:
        """The minion with the ``pillarenv`` that the master uses for it, and its ``trees``."""
        saltenv, pillarenv = minion["saltenv"], minion["pillarenv"]
        if not pillarenv:
            pillarenv = saltenv if self._opts.get("pillarenv_from_saltenv") else self._opts.get("pillarenv")
        if (saltenv, pillarenv) not in self._trees:
            self._trees[saltenv, pillarenv] = list(map(dataclasses.asdict, self._find_trees(saltenv, pillarenv)))
        return {**minion, "pillarenv": pillarenv, "trees": self._trees[saltenv, pillarenv]}

    def warnings(self, minions: Iterable[dict], kept: Collection[str], skip: list[str]) -> Iterator[str]:
        """Explain what happens to each source after the switch. ``kept`` has the names that stay in their files."""
        yield from self._of_environments({minion["pillarenv"] for minion in minions})
        names = [name for name, _ in self._entries]
        others = ", ".join(dict.fromkeys(name for name in names if name not in ("git", *_DECRYPTING)))
        needs = [f"the pillars that stay in Salt ({', '.join(sorted(kept))})"] * bool(kept)
        needs += [f"the minions that skip= leaves out ({', '.join(skip)})"] * bool(skip)
        if needs:
            yield f"after the switch, top.sls must still list the files for {' and for '.join(needs)}"
        # Colonnade must take the place of the files among the sources, or another value wins after the move.
        if "git" in names:
            then = "keep git for those files" if needs else "then remove git"
            yield f"git_pillar is exported: in ext_pillar, put colonnade right after git, and {then}"
        elif others:
            position = "after" if self._opts.get("ext_pillar_first") else "before"
            yield f"in ext_pillar, put colonnade {position}: {others}"
        if others:
            yield f"these external pillars are not exported, and Salt still asks them after the switch: {others}"
        if "git" in names and others and self._in_roots:
            yield f"pillar_roots and git_pillar become one source, so check keys that they share with: {others}"
        if self._opts.get("ext_pillar_first") and self._in_roots and (read := others or "git" * ("git" in names)):
            yield f"the export keeps today's value of whatever the files read from: {read}"
        if decrypting := ", ".join(name for name in _DECRYPTING if name in names):
            who = "the remaining files still need" if needs else "only other sources need"
            yield f"exported values are decrypted and sealed; after the switch, {who}: {decrypting}"

    def _of_environments(self, used: set[str | None]) -> Iterator[str]:
        if not self.has_several_environments:
            return
        if None in used:
            text = "as in Salt, minions without a pillarenv get the merged values of the environments"
            yield f"{text}: {', '.join(self.environments)}"
        elif unused := [env for env in self.environments if env not in used]:
            which = f"environments {', '.join(unused)} are" if unused[1:] else f"environment {unused[0]} is"
            how = "their pillarenv" if unused[1:] else f"pillarenv={unused[0]}"
            yield f"the {which} not exported; after the switch, Colonnade's values win even with {how}"

    def _find_trees(self, saltenv: str | None, pillarenv: str | None) -> list[Tree]:
        def decrypting(start: int) -> list[str]:
            return [name for name, _ in self._entries[start:] if name in _DECRYPTING]

        trees = [
            Tree(roots, True, decrypting(at), entry=at)
            for at, (name, remotes) in enumerate(self._entries)
            if name == "git"
            for roots in _check_out({**self._opts, "saltenv": saltenv, "pillarenv": pillarenv}, remotes)
        ]
        seen = list(self._in_roots)
        for tree in trees:
            [env] = tree.roots
            earlier = seen.count(env) + seen.count(_DYNAMIC)
            tree.tag = f"git{earlier + 1}" if earlier else ""
            seen.append(env)
        if trees and not self._in_roots:
            return trees
        if self._opts.get("ext_pillar_first"):
            return [*trees, Tree({}, False, [])]
        return [Tree({}, False, decrypting(0)), *trees]


def _has_files(folders: list[str]) -> bool:
    return any(any(pathlib.Path(folder).rglob("*.sls")) for folder in folders)


def _check_out(opts: dict, remotes: list) -> list[dict[str, list[str]]]:
    """Let Salt's own module check the remotes out, and record the roots that it would render."""
    found = []

    class Recorder:
        def __init__(self, opts: dict, *_: object, **__: object) -> None:
            found.append({env: list(folders) for env, folders in opts["pillar_roots"].items()})

        def compile_pillar(self, **_: object) -> dict:
            return {}

    modules = salt.loader.pillars(opts, {})
    if "git" not in modules:
        raise misconfigured("Salt cannot load git_pillar: install GitPython or pygit2, and check the master's log")
    names = modules["git"].__globals__
    original, names["Pillar"] = names["Pillar"], Recorder
    try:
        modules["git"](opts["id"], {}, *remotes)
    finally:
        names["Pillar"] = original
    return found
