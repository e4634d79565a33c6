"""A process that renders with Salt: the pillars of some minions, or the proofs of some files."""

import contextlib
import functools
import itertools
import json
import os
import signal
import sys

import salt.config

from ..outline import NoOutline
from .compiler import Compiler, Given, WatchedGrains, compile_templates_once, prepare_salt, read_grains
from .proof import Prover
from .values import text_of

MINION_LIMIT_S = 120


def work(order):
    """Yield a result for each of the order's ``tasks``. With a ``survey`` they are proofs, otherwise minions."""
    opts = salt.config.master_config(order["config"])
    # Other external pillars are not exported, but with ext_pillar_first the files may read them.
    others = [entry for entry in opts["ext_pillar"] or [] if "colonnade" not in entry]
    opts["ext_pillar"] = others if opts.get("ext_pillar_first") else []
    prepare_salt()
    numbers = itertools.count()

    # The made-up ids are the same for all files, so their compilers serve many proofs.
    @functools.lru_cache(8)
    def compiler_of(minion, saltenv, pillarenv):
        grains = WatchedGrains(task["minion"]["grains"], id=minion)
        place = {"id": minion, "saltenv": saltenv, "pillarenv": pillarenv}
        compiler = Compiler(opts, grains, place, order["keep"], f"salt.loaded{next(numbers)}")
        compiler.load_other_sources()
        return compiler

    try:
        for task in order["tasks"]:
            signal.alarm(MINION_LIMIT_S)
            if "survey" in order:
                yield _prove(task, order["survey"], compiler_of)
            else:
                yield _render(opts, task, order["keep"], WatchedGrains)
    finally:
        signal.alarm(0)


def _render(opts, minion, keep, kind_of_grains):
    compiler = Compiler(opts, kind_of_grains(minion["grains"], id=minion["id"]), minion, keep)
    if errors := compiler.compile_pillar().get("_errors"):
        # A template that writes out all grains needs an ordinary mapping.
        is_watched = kind_of_grains is WatchedGrains
        return _render(opts, minion, keep, dict) if is_watched else {"error": str(errors[0]).splitlines()[0]}
    files = list(dict.fromkeys(file for _, files, is_member in compiler.targets if is_member for file in files))
    of_all = {file for (_, text, _), files, _ in compiler.targets if text == "*" for file in files}

    def rendered(file):
        given = [sls for env, sls in files[: files.index(file)] if env == file[0] and (env, sls) in of_all]
        return file, compiler.render_file(*file, Given(given, set()))[0], given

    try:
        return {
            "pillar": compiler.texts(compiler.of_files),
            "targets": compiler.targets,
            "used": sorted(compiler.used),
            "files": list(map(rendered, files)),
            **_secrets([compiler]),
        }
    except NoOutline as fault:
        return {"error": compiler.describe(fault)}


def _prove(task, survey, compiler_of):
    compile_templates_once()
    used, included = set(), set()

    def render(minion, grains):
        signal.alarm(MINION_LIMIT_S)
        compiler = compiler_of(minion, task["minion"]["saltenv"], task["minion"]["pillarenv"])
        used.add(compiler)
        compiler.set_grains({**grains, "id": minion})
        read_grains.clear()
        values, errors = None, True
        with contextlib.suppress(NoOutline):
            given = Given(task["given"], included)
            values, errors = compiler.render_file(*task["file"], given) if task["file"] else _render_top(compiler)
        return None if errors else values, {name for name in read_grains if isinstance(name, str)}

    proof = {**Prover(render, task, survey).prove(), **_secrets(used), "included": sorted(included)}
    if not task["file"]:
        proof["files"] = sorted((env, sls) for env, found in used.pop().avail.items() for sls in found if sls != "top")
    return proof


def _render_top(compiler):
    """The top file as if it were an SLS: each file is a name, and its value are the targets that list it."""
    top, errors = compiler.get_top()
    listings = {}
    for (env, text, kind), _, files in compiler.listed(top):
        for file in files:
            listings.setdefault(text_of(file), []).append((env, str(text), kind))
    return {file: text_of(targets) for file, targets in listings.items()}, errors


def _secrets(compilers):
    return {
        "encrypted": [name for compiler in compilers for name in compiler.encrypted],
        "decrypted": [field for compiler in compilers for field in compiler.decrypted],
    }


def main():
    """Read the order from standard input, and write a line of JSON for each task."""
    order = json.load(sys.stdin)
    # Renderers may print.
    results = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    for result in work(order):
        print(json.dumps(result), file=results, flush=True)
