"""A process that renders with Salt: the pillars of some minions, or the proofs of some files."""

import functools
import itertools
import json
import os
import signal
import sys
import threading

import salt.config
import salt.utils.dictupdate

from ..config_files import list_other_sources
from ..lookup import substitute_lookups
from ..outline import NoOutline
from .compiler import Compiler, Given, prepare_salt
from .lookups import LookupWatcher
from .proving import Proving
from .values import text_of

MINION_LIMIT_S = 120
_MOST_COMPILERS = 12


def work(order):
    """Yield a result for each of the order's ``tasks``. With a ``survey`` they are proofs, otherwise minions."""
    opts = salt.config.master_config(order["config"])
    lookups = LookupWatcher(opts)
    # Other external pillars are not exported, but with ext_pillar_first the files may read them.
    opts["ext_pillar"] = list_other_sources(opts) if opts.get("ext_pillar_first") else []
    # The full text of a rendering error can quote a secret.
    opts["pillar_safe_render_error"] = True
    prepare_salt()
    numbers, compilers = itertools.count(), {}

    def compiler_of(minion, tree):
        """Most proofs use the same made-up id, so compilers are reused. Each rendering gets the full time limit."""
        signal.alarm(MINION_LIMIT_S)
        key = text_of([minion["id"], minion["saltenv"], minion["pillarenv"], tree])
        if not (compiler := compilers.pop(key, None)):
            compiler = Compiler(opts, minion["grains"], minion, tree, order, f"salt.loaded{next(numbers)}")
        compilers[key] = compiler
        if len(compilers) > _MOST_COMPILERS:
            del compilers[next(iter(compilers))]
        return compiler

    try:
        for task in order["tasks"]:
            signal.alarm(MINION_LIMIT_S)
            with substitute_lookups(lookups.look_up):
                result = Proving(task, order, compiler_of).result() if "survey" in order else _render(opts, task, order)
            yield lookups.note_copies(result)
    finally:
        signal.alarm(0)


def _render(opts, minion, order):
    def merged(below: dict, above: dict) -> dict:
        how = opts["pillar_source_merging_strategy"], opts["renderer"], opts["pillar_merge_lists"]
        return salt.utils.dictupdate.merge(below, above, *how)

    result, by_entry = {"targets": [], "files": [], "notes": [], "conditional": []}, {}
    try:
        for tree in minion["trees"]:
            compiler = Compiler(opts, {**minion["grains"], "id": minion["id"]}, minion, tree, order)
            if errors := compiler.compile_pillar().get("_errors"):
                return {"error": str(errors[0]).splitlines()[0]}
            by_entry[tree["entry"]] = merged(by_entry.get(tree["entry"], {}), compiler.of_files)
            result["pillar"] = compiler.texts(functools.reduce(merged, by_entry.values(), {}))
            result["targets"] += compiler.targets
            result["conditional"] += compiler.list_conditional_files()
            result["files"] += _render_files(compiler)
            result["notes"].append(compiler.notes())
    except NoOutline as fault:
        return {"error": compiler.describe(fault)}
    return result


def _render_files(compiler):
    files = list(dict.fromkeys(file for _, files, is_member in compiler.targets if is_member for file in files))
    of_all = {file for (_, text, _), files, _ in compiler.targets if text == "*" for file in files}
    for at, file in enumerate(files):
        given = [sls for env, sls in files[:at] if env == file[0] and (env, sls) in of_all]
        yield file, compiler.render_file(*file, Given(given, set()))[0], given


def _exit_with_runner(lifeline):
    """Exit when the runner's pipe closes, which happens however the runner ends."""
    os.read(lifeline, 1)
    os._exit(1)


def main(work=work):
    """Read the order from standard input, and write a line of JSON for each task."""
    order = json.loads(sys.stdin.readline())
    threading.Thread(target=_exit_with_runner, args=[os.dup(0)], daemon=True).start()
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    # Renderers may print.
    results = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    for result in work(order):
        print(json.dumps(result), file=results, flush=True)
