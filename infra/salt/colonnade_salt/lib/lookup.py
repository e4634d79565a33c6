"""
The implementation of ``salt['colonnade.secret'](NAME)``.

Like the external pillar, it fails closed, with a fixed code for the minion and the details in the master's log.
"""

import contextlib
import copy
import logging
import time
from collections.abc import Callable, Iterator
from typing import Any

from colonnade_salt.lib.bridge import STALE_INVENTORY, ask, seal_of
from colonnade_salt.lib.compilation import Compilation, find_compilation
from colonnade_salt.lib.config_files import list_names
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.lookup_names import LOOKUP_FUNCTION, LOOKUP_PILLAR_PREFIX
from colonnade_salt.lib.lookup_notes import LookupNote
from colonnade_salt.lib.options import MARKER, given_options, is_text, read_options
from colonnade_salt.lib.pillar import fetch_reply, get_trusted_opts, is_kept_by_minion, leave_mark
from colonnade_salt.lib.redis_client import import_redis

log = logging.getLogger(__name__)

Fields = dict[str, Any]
# Takes a minion's ID and a secret's name.
FindSecret = Callable[[str, str], object]

# Even if it fails, such a request leaves the minion's state in Colonnade alone.
_STATELESS = {"event": "master_compare_pillar_data"}
_substitutes: list[FindSecret] = []


def look_up_secret(name: str) -> object:
    """Return a secret for the pillar that Salt is compiling. After one failure, that pillar gets no more secrets."""
    compilation = find_compilation()
    if compilation is None:
        raise RuntimeError(f"{LOOKUP_FUNCTION} works only in pillar files. Elsewhere, use pillar.get")
    if _substitutes:
        return _substitutes[-1](compilation.minion, name)
    if compilation.failure is None:
        try:
            # A template may change a mapping or a list that it gets.
            return copy.deepcopy(_look_up(compilation, name))
        except ColonnadeError as error:
            failure = error
        except Exception as error:  # The message could contain anything, so it must not reach a minion.
            failure = ColonnadeError("internal", f"{describe_unexpected(error)} in the module")
        shown = name if is_text(name) else ""
        log.error("Colonnade: no secret %r for minion %r: %s: %s", shown, compilation.minion, failure, failure.detail)
        leave_mark(compilation.opts, compilation.minion, failure.cause)
        compilation.failure = failure
    raise ColonnadeError(compilation.failure.code)


def fetch_secret(opts: Fields, minion: str, name: str) -> object:
    """Look a secret up for a runner. This is audited, but registers nobody and leaves no mark."""
    conf = {**read_options(opts, (), given_options(opts)), **_STATELESS, "register": False}
    return _request_secret(conf, minion, name)


@contextlib.contextmanager
def substitute_lookups(find: FindSecret) -> Iterator[None]:
    """Have ``find`` answer every lookup in this process, instead of Colonnade."""
    _substitutes.append(find)
    try:
        yield
    finally:
        _substitutes.pop()


def _look_up(compilation: Compilation, name: str) -> object:
    if not is_text(name):
        raise ColonnadeError("bad_request", f"the name that is passed to {LOOKUP_FUNCTION} must be a non-empty string")
    if name not in compilation.secrets:
        compilation.secrets[name] = _fetch(compilation, name)
        if is_kept_by_minion(compilation.opts, compilation.minion):
            LookupNote(compilation.opts["cachedir"], compilation.minion).add(name)
    return compilation.secrets[name]


def _fetch(compilation: Compilation, name: str) -> object:
    """Usually only the first lookup deals with the inventory, so a pillar-api that hangs doesn't delay each one."""
    if compilation.conf is not None:
        try:
            return _request_secret(compilation.conf, compilation.minion, name)
        except ColonnadeError as error:
            if error.code != STALE_INVENTORY:
                raise
    opts = get_trusted_opts(compilation.opts)
    # Without the external pillar, no later request would clear a failure.
    has_state = opts.get("__cli") != "salt-run" and MARKER in list_names(opts.get("ext_pillar"))
    fields = {"secret": name, **({} if has_state else _STATELESS)}
    reply, compilation.conf = fetch_reply(compilation.opts, compilation.minion, (), given_options(opts), fields)
    return _get_value(reply, name)


def _request_secret(conf: Fields, minion: str, name: str) -> object:
    # Load both libraries before the budget starts.
    redis = import_redis()
    seal_of(conf)
    deadline = time.monotonic() + conf["budget_ms"] / 1000
    return _get_value(ask(redis, {**conf, "secret": name}, minion, conf["pillarenv"], deadline), name)


def _get_value(reply: Fields, name: str) -> object:
    try:
        return reply["pillar"][f"{LOOKUP_PILLAR_PREFIX}{name}"]
    except KeyError:
        raise ColonnadeError("bad_reply", "the reply lacks the secret") from None
