"""Finds the minions, and renders their pillars and the proofs in worker processes."""

import collections
import concurrent.futures
import contextlib
import json
import math
import pathlib
import queue
import re
import signal
import subprocess
import sys
import threading

import salt.config
import salt.loader
import salt.utils.minions

from ..errors import misconfigured
from ..fleet import accepted_minions, ask_minions, counted, say
from .sources import ALL_ENVIRONMENTS
from .values import matches_any
from .worker import MINION_LIMIT_S

# Salt's loaders leak, so a process exits after this many tasks.
BATCH = 50
# Start a new process, because a fork of salt-run can deadlock on a lock that another thread holds.
_WORKER = "import runpy, sys; runpy.run_path(sys.argv[1]); from colonnade_salt.lib.{}.worker import main; main()"
_running = set()


def find_minions(opts, skip, cached):
    """
    The accepted minions with their grains: from the minion if it answers, otherwise from the master's cache.

    Only a minion that answers has a ``pillarenv``, which is None if it sets none.
    """
    ids = [minion for minion in accepted_minions(opts) if not matches_any(minion, skip)]
    live = {} if cached else ask_minions(opts, ids, "grains.items")
    saltenvs, pillarenvs = (ask_minions(opts, live, "config.get", option) for option in ("saltenv", "pillarenv"))
    unset = [minion for minion, env in pillarenvs.items() if not env and saltenvs.get(minion)]
    following = ask_minions(opts, unset, "config.get", "pillarenv_from_saltenv")
    pillarenvs.update({minion: saltenvs[minion] for minion, is_following in following.items() if is_following})
    return {
        minion: {
            "id": minion,
            "grains": live.get(minion) or salt.utils.minions.get_minion_data(minion, opts)[1],
            "saltenv": saltenvs.get(minion) or None,
            **({"pillarenv": pillarenvs[minion] or None} if minion in pillarenvs else {}),
        }
        for minion in ids
    }


def without_key(host, grains):
    """Describe a host that has no minion key, so the master cannot query it."""
    return {"id": host, "grains": {**grains, "id": host}, "saltenv": None}


def render_minions(estate, opts, sources, minions, choices):
    """Add these minions to the estate."""
    known = place_minions(estate, sources, minions, choices)
    results = run_all(_order(opts, choices), known, choices.workers, "rendered", "minion")
    for minion, result in zip(known, results, strict=True):
        estate.add(minion, result)


def place_minions(estate, sources, minions, choices):
    """Return the minions with their trees, and record an error for those that cannot be rendered."""
    known = [minion for minion in minions.values() if minion["grains"]]
    if unknown := [minion["id"] for minion in minions.values() if not minion["grains"]]:
        estate.errors["no answer and no cached grains: start the minion, or leave it out with skip="] = unknown
    if choices.pillarenv not in (None, ALL_ENVIRONMENTS) and not sources.has_environment(choices.pillarenv):
        raise misconfigured(f"pillarenv= must be one of this master's environments: {', '.join(sources.environments)}")
    unasked = [minion["id"] for minion in known if "pillarenv" not in minion]
    if unasked and sources.has_several_environments and choices.pillarenv is None:
        reason = f"the pillarenv is unknown, and this master has the environments {', '.join(sources.environments)}"
        advice = f"state it with pillarenv=NAME, or pillarenv='{ALL_ENVIRONMENTS}' for minions that set none"
        estate.errors[f"{reason}: {advice}. Running minions are asked, unless you pass cached=True"] = unasked
        return []
    stated = None if choices.pillarenv == ALL_ENVIRONMENTS else choices.pillarenv
    return [sources.place({"pillarenv": stated, **minion}) for minion in known]


def render_master(estate, opts, sources, choices):
    """Add the master's own id if a target matches nothing else. Runners and orchestrations use its pillar."""
    unmatched = [text for (_, text, _), members in estate.targets.items() if not members]
    if opts["id"] not in estate.minions and matches_any(opts["id"], unmatched):
        master, result = render_own_id(opts, sources, choices)
        if "error" in result:
            # Salt has no pillar for it either, so the minions can move without it.
            say(f"leaving out {opts['id']}: {result['error']}")
        else:
            estate.add(master, result)


def render_own_id(opts, sources, choices):
    """Return the master as a minion, and the worker's result for it."""
    grains = opts.get("grains")
    # Static grains in the master's configuration are only a part of those that an orchestration has.
    if not grains or grains == salt.config.master_config(opts["conf_file"]).get("grains"):
        grains = salt.loader.grains(dict(opts))
    master = without_key(opts["id"], grains)
    master = sources.place({**master, "pillarenv": None})
    [result] = run_all(_order(opts, choices), [master], 1, "rendered", "master")
    return master, result


def _order(opts, choices):
    globs = {"keep": choices.keep, "secrets": choices.secrets, "secret_files": choices.secret_files}
    return {"config": opts["conf_file"], **globs}


def run_proofs(estate, opts, tasks, how, choices):
    """Return each task's proof, and record the secrets found in branches that no minion takes."""
    noun = "file" if all(task["file"] for task in tasks) else "top file"
    proofs = run_all({**_order(opts, choices), **how}, tasks, choices.workers, "checked", noun)
    for task, proof in zip(tasks, proofs, strict=True):
        estate.note(task["minion"]["id"], proof)
    return proofs


def run_all(order, tasks, workers, verb, noun):
    # A process takes as long to start as several tasks take.
    count = max(math.ceil(len(tasks) / BATCH), min(workers, math.ceil(len(tasks) / 10)))
    results, arrived = [None] * len(tasks), queue.SimpleQueue()

    def run(first):
        try:
            for at, result in enumerate(run_worker({**order, "tasks": tasks[first::count]})):
                arrived.put((first + at * count, result))
        except Exception as error:
            arrived.put((None, error))

    pool = concurrent.futures.ThreadPoolExecutor(workers)
    try:
        pool.map(run, range(count))
        for at, result in counted(verb, (arrived.get() for _ in tasks), len(tasks), noun):
            if at is None:
                raise result
            results[at] = result
    finally:
        # After SIGTERM or Ctrl-C, nobody waits for the remaining results.
        pool.shutdown(wait=False, cancel_futures=True)
        for process in list(_running):
            process.kill()
        pool.shutdown()
    return results


def run_worker(order):
    """Yield the result of each task of the order, from a new process."""
    program = _WORKER.format(order.get("package", "export"))
    command = [sys.executable, "-c", program, str(pathlib.Path(__file__).parents[2] / "register.py")]
    left, last_line = len(order["tasks"]), collections.deque(maxlen=1)
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    # Python imports from its working folder, so that must not be the caller's.
    with subprocess.Popen(command, **pipes, text=True, errors="replace", cwd="/") as process:
        # Salt's log can quote a secret, so it is never written to a file.
        log = threading.Thread(target=last_line.extend, args=[process.stderr])
        log.start()
        _running.add(process)
        with contextlib.suppress(BrokenPipeError):
            # The pipe stays open, because the worker exits when it closes.
            print(json.dumps(order, default=str), file=process.stdin, flush=True)
        for line in (line for line in process.stdout if line.endswith("\n")):
            left -= 1
            yield json.loads(line, object_hook=_shared)
        log.join()
        process.wait()
        _running.discard(process)
        with contextlib.suppress(BrokenPipeError):
            process.stdin.close()
    # The line may quote a secret that no rendering has reported yet, so only the type of an exception is shown.
    exception = re.match(r"(?:\w+\.)*([A-Z][A-Za-z]*(?:Error|Exception|Exit))(?::|$)", "".join(last_line))
    cause = f" ({exception[1]})" if exception else ""
    why = f"Salt stopped with code {process.returncode}{cause}: to see why, run salt-run pillar.show_pillar MINION"
    if process.returncode == -signal.SIGALRM:
        why = f"Salt took more than {MINION_LIMIT_S} s for the first of these minions"
    yield from [{"error": why}] * left


def _shared(mapping):
    """Thousands of minions have the same values, so each is kept in memory only once."""
    return {key: sys.intern(value) if isinstance(value, str) else value for key, value in mapping.items()}
