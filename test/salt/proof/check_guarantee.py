"""
A new minion with ordinary grains gets exactly the values that Salt would give it if the files under ``not_proved`` were
empty. Real Salt renders generated trees, and a real Colonnade answers. ``move-proof.long.test.ts`` sends the settings.
"""

import concurrent.futures
import copy
import json
import logging
import multiprocessing
import pathlib
import re
import sys
from collections.abc import Iterator

import exporter
import salt.cache
import salt.config
import salt.pillar
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.pillar import pillar_of
from generate import Generator, Tree

ABSENT = "(absent)"
PART = re.compile(r"f\d\d")
SECRET = re.compile(r"Zq7(f\d\d)Kp\d+xLm")


class Master:
    """A Salt master without daemons, which has accepted today's minions and cached their grains."""

    def __init__(self, folder: pathlib.Path, options: dict, tree: Tree) -> None:
        self.folder, self._tree = folder, tree
        self._options = {**options, "inventory_grains": tree.sent, "budget_ms": 10_000}
        self.write(tree.files())
        config = {"id": "master", "interface": "127.0.0.1", "root_dir": str(folder), "colonnade": self._options}
        config["pillar_roots"] = {"base": [str(folder / "pillars")]}
        (folder / "master").write_text(json.dumps({**config, **tree.config}))
        self._opts = salt.config.master_config(str(folder / "master"))
        keys = pathlib.Path(self._opts["pki_dir"], "minions")
        keys.mkdir(parents=True)
        for minion, grains in tree.today.items():
            (keys / minion).write_text("key")
            salt.cache.factory(self._opts).store("grains", minion, grains)

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            file = self.folder / "pillars" / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)

    def from_files(self, grains: dict) -> dict:
        return salt.pillar.Pillar(dict(self._opts), copy.deepcopy(grains), grains["id"], "base").compile_pillar()

    def from_colonnade(self, grains: dict) -> dict:
        """Make a new minion's first request, which sends its inventory and registers it."""
        opts = {"cachedir": self._opts["cachedir"], "grains": grains}
        try:
            pillar = pillar_of(opts, grains["id"], (), self._options)
        except ColonnadeError as error:
            # A reference to a missing grain fails the merge. Any other error is a fault of the test's servers.
            if error.code != "bad_request":
                raise
            return {"_errors": [str(error)]}
        return {name: value for name, value in pillar.items() if name != "colonnade"}


def failed_parts(pillar: dict, tree: Tree) -> set[str]:
    """Return the SLS files that Salt could not render. If the top file fails, they all do."""
    named = [PART.search(error.partition("\n")[0]) for error in pillar.get("_errors", ())]
    return {found[0] for found in named} if all(named) else set(tree.parts)


def make_valid(master: Master, tree: Tree, generator: Generator) -> None:
    """Rewrite the files that fail for one of today's minions, because the export would stop."""
    for attempt in range(20):
        failed = {name for grains in tree.today.values() for name in failed_parts(master.from_files(grains), tree)}
        if not failed:
            return
        for name in ["top"] if "top" in failed else sorted(failed):
            for path in tree.parts[name]:
                (master.folder / "pillars" / path).unlink()
            generator.rewrite(name, is_hopeless=attempt > 1)
            master.write(tree.parts[name])
    raise AssertionError(f"the generator cannot make these files render: {failed}")


def differences(given: object, wanted: object, path: str) -> Iterator[str]:
    """Compare values and types. The guarantee does not cover the order of keys."""
    if isinstance(given, dict) and isinstance(wanted, dict):
        for key in {**given, **wanted}:
            yield from differences(given.get(key, ABSENT), wanted.get(key, ABSENT), f"{path}:{key}")
    elif isinstance(given, list) and isinstance(wanted, list) and len(given) == len(wanted):
        for at, pair in enumerate(zip(given, wanted, strict=True)):
            yield from differences(*pair, f"{path}:{at}")
    elif repr(given) != repr(wanted):
        yield f"{path} is {given!r}, but Salt gives {wanted!r}"


def violations(given: dict, wanted: dict, tree: Tree) -> Iterator[str]:
    if not (failed := failed_parts(wanted, tree)):
        yield from differences(given, wanted, "")
        return
    for found in SECRET.finditer(repr(given)):
        if found[1] in failed and found[0] not in repr(wanted):
            yield f"{found[1]} fails in Salt, but Colonnade gives its secret"
    # One failure must not excuse the other files. Any of them may include f00, so that one is an exception.
    if "_errors" not in given and "f00" not in failed:
        for name in sorted(tree.parts.keys() - failed - {"f00"}):
            yield from differences(given.get(name, ABSENT), wanted.get(name, ABSENT), f":{name}")


def describe(tree: Tree, grains: dict, found: list[str]) -> str:
    """Show only the files that the differences name."""
    names = sorted({"top", *PART.findall(" ".join(found))})
    files = "".join(f"--- {path}\n{text}\n" for name in names for path, text in tree.parts[name].items())
    return "\n".join([*found, f"for {grains}", f"with {tree.config}, inventory_grains: {tree.sent}", files])


def announce(number: int, faults: list[str]) -> None:
    print(json.dumps({"tree": number, "faults": faults}), flush=True)


def main(settings: dict) -> None:
    generator, reading, proved, compared = Generator(settings["seed"]), 0, 0, 0
    with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as process:
        # Fork before Salt starts any thread.
        process.submit(int).result()
        for number, options in enumerate(settings["masters"]):
            tree = generator.tree(number)
            master = Master(pathlib.Path(settings["folder"], options["master"]), options, tree)
            make_valid(master, tree, generator)
            report = process.submit(exporter.export, str(master.folder / "master"), settings["token_file"]).result()
            if not report["summary"].startswith("Imported. All"):
                announce(number, [describe(tree, {}, [report["summary"], *report["problems"]])])
                continue
            listed = {entry["file"] for entry in report["not_proved"]}
            assert listed <= tree.files().keys(), listed
            master.write(dict.fromkeys(listed, ""))
            readers = [name for name, part in tree.parts.items() if name != "top" and "grains" in str(part)]
            reading += len(readers)
            proved += sum(not listed & {"top.sls", f"{name}/init.sls"} for name in readers)
            seen, faults = set(), []
            for grains in tree.future.values():
                wanted = master.from_files(grains)
                compared += "_errors" not in wanted
                found = list(violations(master.from_colonnade(grains), wanted, tree))
                if fresh := [one for one in found if one.split()[0] not in seen]:
                    seen.update(one.split()[0] for one in fresh)
                    faults.append(describe(tree, grains, fresh))
            announce(number, faults)
    assert not any(name.startswith("colonnade_salt.lib.export") for name in sys.modules)
    summary = f"{proved} of {reading} files that read grains are proved, and {compared} new minions render"
    print(json.dumps({"summary": summary}))
    assert proved >= reading / 3, "an export that lists everything proves nothing"
    assert compared >= len(settings["masters"]), "a minion whose files fail is compared only in part"


logging.disable(logging.CRITICAL)
main(json.load(sys.stdin))
