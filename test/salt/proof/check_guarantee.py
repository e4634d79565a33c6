"""
After an export, a new or changed host gets exactly Salt's pillar or an error. The only exception is a placed host's
values from frozen files. Real Salt renders generated trees, and a real Colonnade answers.

In trees this tricky, almost every host meets some stop, which would hide any wrong value. So the test lifts each stop,
and compares the values of all other files. ``move-proof.soak.test.ts`` sends the settings.
"""

import collections
import concurrent.futures
import copy
import json
import logging
import multiprocessing
import pathlib
import re
import sys
from collections.abc import Iterator
from unittest import mock

import exporter
import salt.cache
import salt.config
import salt.pillar
from colonnade_salt.lib.api import call_api
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.pillar import pillar_of
from generate import Generator, Tree

ABSENT = "(absent)"
FORCE = {"force": "true"}
KINDS = ("new", "changed")
PART = re.compile(r"f\d\d")
# A stop for the top file stays, because it leaves nothing to compare.
STOP = re.compile(r"the export stopped this pillar: (?!top\.sls)(\S+)( fails in Salt| has secrets)?")
STOP_SUFFIXES = {None: "", " fails in Salt": "/fails", " has secrets": "/target"}
SHARED = re.compile(r"\b(app|listed|motd|login|own):")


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
        """Make a minion's request, which sends its inventory and registers it."""
        opts = {"cachedir": self._opts["cachedir"], "grains": grains}
        try:
            # Only the master's log has the reason for an error.
            with mock.patch.object(logging.getLogger(pillar_of.__module__), "error") as logged:
                pillar = pillar_of(opts, grains["id"], (), self._options)
        except ColonnadeError as error:
            # A stop or a reference to a missing grain fails the merge. Other errors come from the test's servers.
            if error.code != "bad_request":
                raise
            return {"_errors": [str(logged.call_args)]}
        return {name: value for name, value in pillar.items() if name != "colonnade"}

    def past_stops(self, grains: dict) -> tuple[dict, set[str]]:
        """Return the pillar that the minion would get without its stops, and the files that they name."""
        token, lifts = pathlib.Path(self._options["inventory_token_file"]).read_text().strip(), {}
        target = {"tgt_type": "minion", "master": self._options["master"], "minion_id": grains["id"]}
        while stop := STOP.search(str((pillar := self.from_colonnade(grains)).get("_errors"))):
            label = stop[1].removesuffix(".sls").removesuffix("/init").replace("/", ".")
            lift = {
                **target,
                "name": f"colonnade_stop/{label}{STOP_SUFFIXES[stop[2]]}",
                "value": True,
                "hidden": True,
            }
            lifts[call_api(self._options, token, "POST", "/pillars", lift, query=FORCE)["pid"]] = stop[1]
        for lift in lifts if grains["id"] in self._tree.today else ():
            call_api(self._options, token, "DELETE", f"/pillars/{lift}", query=FORCE, headers={"If-Match": "*"})
        return pillar, set(lifts.values())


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


def violations(master: Master, tree: Tree, grains: dict, report: dict, counts: collections.Counter) -> Iterator[str]:
    given, stopped = master.past_stops(grains)
    kind = "changed" if grains["id"] in tree.today else "new"
    frozen = set(report.get("frozen", ())) if kind == "changed" else set()
    counts[kind] += 1
    if "_errors" in given or "top.sls" in frozen:
        return
    # A stopped file that isn't proved gives nothing, so even the pillars that it shares with others can be compared.
    files, emptied = (
        tree.files(),
        stopped & {entry["file"] for entry in report["not_proved"]} - frozen - {"f00/init.sls"},
    )
    master.write(dict.fromkeys(emptied, ""))
    wanted = master.from_files(grains)
    master.write({name: files[name] for name in emptied})
    excused = names_from((stopped | frozen) - emptied, tree)
    for name in sorted(failed_parts(wanted, tree) - excused):
        yield f"{name} fails in Salt, but Colonnade has no stop for it"
    for name in sorted({*given, *wanted} - {"_errors"}):
        if (name[:3] if PART.match(name) else name) not in excused:
            counts[f"{kind} pillars"] += 1
            yield from differences(given.get(name, ABSENT), wanted.get(name, ABSENT), f":{name}")


def names_from(files: set[str], tree: Tree) -> set[str]:
    """Return the parts that have these files, and the shared pillars that they may set. Any part may include f00."""
    parts = {name for name, part in tree.parts.items() if files & part.keys()}
    including = {name for name, part in tree.parts.items() if name != "top" and "f00" in str(part)}
    parts |= including if "f00" in parts else {"f00"} if parts & including else set()
    return parts.union(*(SHARED.findall(text) for name in parts for text in tree.parts[name].values()))


def describe(tree: Tree, grains: dict, found: list[str]) -> str:
    """Show only the files that the differences name."""
    names = sorted({"top", *PART.findall(" ".join(found))})
    files = "".join(f"--- {path}\n{text}\n" for name in names for path, text in tree.parts[name].items())
    return "\n".join([*found, f"for {grains}", f"with {tree.config}, inventory_grains: {tree.sent}", files])


def announce(number: int, faults: list[str]) -> None:
    print(json.dumps({"tree": number, "faults": faults}), flush=True)


def main(settings: dict) -> None:
    generator, reading, proved, counts = Generator(settings["seed"]), 0, 0, collections.Counter()
    with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as process:
        # Fork before Salt starts any thread.
        process.submit(int).result()
        for number, options in enumerate(settings["masters"]):
            tree = generator.tree(number)
            master = Master(pathlib.Path(settings["folder"], options["master"]), options, tree)
            make_valid(master, tree, generator)
            report = process.submit(exporter.export, str(master.folder / "master"), settings["token_file"]).result()
            if not report["summary"].startswith("Imported. All"):
                # The export rightly refuses frozen secrets whose target no rule can watch.
                problems = [one for one in report["problems"] if "has secrets, which a host would keep" not in one]
                announce(number, [describe(tree, {}, [report["summary"], *problems])] if problems else [])
                continue
            listed = {entry["file"] for entry in report["not_proved"]}
            assert listed <= tree.files().keys(), listed
            readers = [name for name, part in tree.parts.items() if name != "top" and "grains" in str(part)]
            reading += len(readers)
            proved += sum(not listed & {"top.sls", f"{name}/init.sls"} for name in readers)
            seen, faults = set(), []
            for grains in (*tree.future.values(), *tree.changed):
                found = list(violations(master, tree, grains, report, counts))
                if fresh := [one for one in found if one.split()[0] not in seen]:
                    seen.update(one.split()[0] for one in fresh)
                    faults.append(describe(tree, grains, fresh))
            announce(number, faults)
    assert not any(name.startswith("colonnade_salt.lib.export") for name in sys.modules)
    summary = f"{proved} of {reading} files that read grains are proved; compared "
    summary += ", ".join(f"{counts[f'{kind} pillars']} pillars of {counts[kind]} {kind} hosts" for kind in KINDS)
    print(json.dumps({"summary": summary}))
    assert proved >= reading / 3, "an export that lists everything proves nothing"
    assert all(counts[f"{kind} pillars"] >= 3 * counts[kind] for kind in KINDS), "errors must not hide everything"


logging.disable(logging.CRITICAL)
main(json.load(sys.stdin))
