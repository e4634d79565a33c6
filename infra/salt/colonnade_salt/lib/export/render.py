"""Finds the minions, and has several processes render their pillars and the proofs."""

import collections
import concurrent.futures
import contextlib
import json
import math
import pathlib
import queue
import signal
import subprocess
import sys
import threading

import salt.loader
import salt.utils.minions

from ..errors import misconfigured
from ..fleet import accepted_minions, ask_minions, counted, say
from .values import matches_any
from .worker import MINION_LIMIT_S

# Salt's loaders leak, so a process ends after so many tasks.
BATCH = 50
# A new process, since a fork of salt-run can hang in a lock of one of its threads.
_WORKER = "import runpy, sys; runpy.run_path(sys.argv[1]); from colonnade_salt.lib.export.worker import main; main()"


def find_minions(opts, skip, cached):
    """The accepted minions with their grains: from the minion if it answers, otherwise from the master's cache."""
    ids = [minion for minion in accepted_minions(opts) if not matches_any(minion, skip)]
    live = {} if cached else ask_minions(opts, ids, "grains.items")
    envs = {option: ask_minions(opts, live, "config.get", option) for option in ("saltenv", "pillarenv")}
    return {
        minion: {
            "id": minion,
            "grains": live.get(minion) or salt.utils.minions.get_minion_data(minion, opts)[1],
            **{option: answers.get(minion) or None for option, answers in envs.items()},
        }
        for minion in ids
    }


def read_hosts(file, skip):
    """The hosts of a file with their grains, as ``salt-ssh`` prints them. Raises ``misconfigured``."""
    advice = "write it with salt-ssh '*' grains.items --static --out=json"
    try:
        hosts = dict(json.loads(pathlib.Path(str(file)).expanduser().read_text()))
    except (OSError, TypeError, ValueError):
        raise misconfigured(f"hosts= must name a file with a JSON mapping of ids to grains: {advice}") from None
    hosts = {host: grains for host, grains in hosts.items() if not matches_any(host, skip)}
    for host, grains in hosts.items():
        if not isinstance(grains, dict) or {"retcode", "stderr"} <= grains.keys():
            raise misconfigured(f"the file of hosts= has no grains for {host}: {advice}, or use skip={host}")
    return {host: _without_key(host, grains) for host, grains in hosts.items()}


def _without_key(host, grains):
    return {"id": host, "grains": {**grains, "id": host}, "saltenv": None, "pillarenv": None}


def render_minions(estate, opts, minions, keep, workers):
    """Add these minions to the estate. ``keep``: globs of names to leave out."""
    known = [minion for minion in minions.values() if minion["grains"]]
    if unknown := [minion["id"] for minion in minions.values() if not minion["grains"]]:
        estate.errors["no answer and no cached grains: start the minion, or leave it out with skip="] = unknown
    results = _run_all({"config": opts["conf_file"], "keep": keep}, known, workers, "rendered", "minion")
    for minion, result in zip(known, results, strict=True):
        estate.add(minion, result)


def render_master(estate, opts, keep):
    """Add the master's own id, whose pillar runners and orchestrations get, if a target is only for it."""
    unmatched = [text for (_, text, _), members in estate.targets.items() if not members]
    if opts["id"] not in estate.minions and matches_any(opts["id"], unmatched):
        master = _without_key(opts["id"], opts.get("grains") or salt.loader.grains(opts))
        [result] = run_worker({"config": opts["conf_file"], "keep": keep, "tasks": [master]})
        if "error" in result:
            # Salt has no pillar for it either, so the minions can move without it.
            say(f"leaving out {opts['id']}: {result['error']}")
        else:
            estate.add(master, result)


def run_proofs(estate, opts, tasks, survey, keep, workers):
    """The proof of each task. The estate learns of the secrets in branches that no minion takes."""
    order = {"config": opts["conf_file"], "keep": keep, "survey": survey}
    proofs = _run_all(order, tasks, workers, "proved", "file" if all(task["file"] for task in tasks) else "top file")
    for task, proof in zip(tasks, proofs, strict=True):
        estate.note(task["minion"]["id"], proof)
    return proofs


def _run_all(order, tasks, workers, verb, noun):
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
        pool.shutdown(cancel_futures=True)
    return results


def run_worker(order):
    """Yield the result of each task of the order, from a new process."""
    command = [sys.executable, "-c", _WORKER, str(pathlib.Path(__file__).parents[2] / "register.py")]
    left, last_line = len(order["tasks"]), collections.deque(maxlen=1)
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    # Python imports from its working folder, so that must not be the caller's.
    with subprocess.Popen(command, **pipes, text=True, errors="replace", cwd="/") as process:
        # Salt's log can quote a secret, so it goes into no file.
        log = threading.Thread(target=last_line.extend, args=[process.stderr])
        log.start()
        with contextlib.suppress(BrokenPipeError), process.stdin:
            process.stdin.write(json.dumps(order, default=str))
        for line in (line for line in process.stdout if line.endswith("\n")):
            left -= 1
            yield json.loads(line, object_hook=_shared)
        log.join()
    why = f"Salt stopped with code {process.returncode}: {''.join(last_line).strip()}"
    if process.returncode == -signal.SIGALRM:
        why = f"Salt took more than {MINION_LIMIT_S} s for the first of these minions"
    yield from [{"error": why}] * left


def _shared(mapping):
    """Thousands of minions have the same values, and memory holds each once."""
    return {key: sys.intern(value) if isinstance(value, str) else value for key, value in mapping.items()}
