"""
The implementation of ``salt['colonnade.secret'](NAME)``.

Like the external pillar, it fails closed, with a fixed code for the minion and the details in the master's log.
"""

import contextlib
import copy
import json
import logging
import time
from collections.abc import Callable, Iterator
from typing import Any

from colonnade_salt.lib.bridge import STALE_INVENTORY, ask, seal_of
from colonnade_salt.lib.compilation import Compilation, find_compilation, find_saltenv
from colonnade_salt.lib.config_files import list_names
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.lookup_names import LOOKUP_FUNCTION, LOOKUP_PILLAR_PREFIX, Lookup
from colonnade_salt.lib.lookup_notes import LookupNote
from colonnade_salt.lib.options import MARKER, given_options, is_text, read_options
from colonnade_salt.lib.pillar import fetch_reply, get_trusted_opts, is_kept_by_minion, leave_mark
from colonnade_salt.lib.redis_client import import_redis

log = logging.getLogger(__name__)

Fields = dict[str, Any]
# Takes a minion's ID, a secret's name and the file's environment.
FindSecret = Callable[[str, str, str | None], object]

# Even if it fails, such a request leaves the minion's state in Colonnade alone.
_STATELESS = {"event": "master_compare_pillar_data"}
_substitutes: list[FindSecret] = []
# What one request can fetch ahead. The bytes leave room for the grains, the token and the seal.
_MAX_EXPECTED = 100
_MAX_EXPECTED_BYTES = 4096
# A secret that was only expected can cause these errors.
_CODES_OF_EXPECTED = frozenset(["bad_reply", "bad_request", "internal", "kms_refused", "too_large"])


def look_up_secret(name: str) -> object:
    """Return a secret for the pillar that Salt is compiling. After one failure, that pillar gets no more secrets."""
    compilation = find_compilation()
    if compilation is None:
        raise RuntimeError(f"{LOOKUP_FUNCTION} works only in pillar files. Elsewhere, use pillar.get")
    if _substitutes:
        return _substitutes[-1](compilation.minion, name, find_saltenv())
    if compilation.failure is None:
        try:
            # A template may change a mapping or a list that it gets.
            return copy.deepcopy(_look_up(compilation, name, find_saltenv()))
        except ColonnadeError as error:
            failure = error
        except Exception as error:  # The message could contain anything, so it must not reach a minion.
            failure = ColonnadeError("internal", f"{describe_unexpected(error)} in the module")
        shown = name if is_text(name) else ""
        log.error("Colonnade: no secret %r for minion %r: %s: %s", shown, compilation.minion, failure, failure.detail)
        leave_mark(compilation.opts, compilation.minion, failure.cause)
        # A traceback would keep the values in memory until the next garbage collection.
        compilation.secrets.clear()
        compilation.failure = ColonnadeError(failure.code, failure.detail, failure.cause)
    raise ColonnadeError(compilation.failure.code)


def fetch_secret(opts: Fields, minion: str, name: str, env: str | None) -> object:
    """Look a secret up for a runner. This is audited, but registers nobody and leaves no mark."""
    conf = {**read_options(opts, (), given_options(opts)), **_STATELESS, "register": False}
    return _get_value(_request({**conf, **_describe_lookup(name, env)}, minion), name)


@contextlib.contextmanager
def substitute_lookups(find: FindSecret) -> Iterator[None]:
    """Have ``find`` answer every lookup in this process, instead of Colonnade."""
    _substitutes.append(find)
    try:
        yield
    finally:
        _substitutes.pop()


def _look_up(compilation: Compilation, name: str, env: str | None) -> object:
    if not is_text(name):
        raise ColonnadeError("bad_request", f"the name that is passed to {LOOKUP_FUNCTION} must be a non-empty string")
    if compilation.expected is None:
        compilation.expected = _begin_lookups(compilation)
    if (name, env) not in compilation.secrets:
        expected = _take_expected(compilation.expected, (name, env))
        reply = _fetch_with_expected(compilation, _describe_lookup(name, env), expected)
        sent = reply["pillar"]
        compilation.secrets |= {lookup: sent[str(index)] for index, lookup in enumerate(expected) if str(index) in sent}
        compilation.secrets[name, env] = _get_value(reply, name)
    compilation.used[name, env] = None
    return compilation.secrets[name, env]


def _begin_lookups(compilation: Compilation) -> list[Lookup]:
    """Return the last compilation's lookups. When this one ends, its lookups replace them, and its values are freed."""
    used, secrets = compilation.used, compilation.secrets
    if not is_kept_by_minion(compilation.opts, compilation.minion):
        compilation.call_at_end(secrets.clear)
        return []
    note = LookupNote(compilation.opts["cachedir"], compilation.minion)
    pillarenv = json.dumps(compilation.opts.get("pillarenv"), default=str)
    noted = note.read_by_pillarenv().get(pillarenv, [])

    def end() -> None:
        # A failure leaves no secrets, and the minion may still need those that the tree didn't get to.
        lookups = used if secrets else dict.fromkeys(noted) | used
        secrets.clear()
        note.replace(pillarenv, lookups)

    compilation.call_at_end(end)
    return list(noted)


def _take_expected(remaining: list[Lookup], current: Lookup) -> list[Lookup]:
    """Remove and return as many as fit in a request."""
    if current in remaining:
        remaining.remove(current)
    taken: list[Lookup] = []
    size = 0
    for lookup in remaining[:_MAX_EXPECTED]:
        size += len(json.dumps(lookup)) + len('"name":"env":')
        if size > _MAX_EXPECTED_BYTES:
            break
        taken.append(lookup)
    del remaining[: len(taken)]
    return taken


def _describe_lookup(name: str, env: str | None) -> Fields:
    return {"secret": name, **({"saltenv": env} if env else {})}


def _fetch_with_expected(compilation: Compilation, fields: Fields, expected: list[Lookup]) -> Fields:
    if expected:
        entries = [{"name": name, **({"env": env} if env else {})} for name, env in expected]
        try:
            return _fetch(compilation, {**fields, "expected_secrets": entries})
        except ColonnadeError as error:
            # The tree may never ask for the others, so they must not fail it.
            if error.code not in _CODES_OF_EXPECTED:
                raise
    return _fetch(compilation, fields)


def _fetch(compilation: Compilation, fields: Fields) -> Fields:
    """Usually only the first lookup deals with the inventory, so a pillar-api that hangs doesn't delay each one."""
    if compilation.conf is not None:
        try:
            return _request({**compilation.conf, **fields}, compilation.minion)
        except ColonnadeError as error:
            if error.code != STALE_INVENTORY:
                raise
    opts = get_trusted_opts(compilation.opts)
    # Without the external pillar, no later request would clear a failure.
    has_state = opts.get("__cli") != "salt-run" and MARKER in list_names(opts.get("ext_pillar"))
    options = {**fields, **({} if has_state else _STATELESS)}
    reply, conf = fetch_reply(compilation.opts, compilation.minion, (), given_options(opts), options)
    compilation.conf = {option: value for option, value in conf.items() if option not in fields}
    return reply


def _request(conf: Fields, minion: str) -> Fields:
    # Load both libraries before the budget starts.
    redis = import_redis()
    seal_of(conf)
    deadline = time.monotonic() + conf["budget_ms"] / 1000
    reply: Fields = ask(redis, conf, minion, conf["pillarenv"], deadline)
    return reply


def _get_value(reply: Fields, name: str) -> object:
    try:
        return reply["pillar"][f"{LOOKUP_PILLAR_PREFIX}{name}"]
    except KeyError:
        raise ColonnadeError("bad_reply", "the reply lacks the secret") from None
