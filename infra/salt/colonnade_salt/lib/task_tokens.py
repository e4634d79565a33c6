"""Tracks which task tokens each minion should hold and which minions still need an update. Times are in seconds."""

import collections
import hashlib
import json
import logging
import os

from colonnade_salt.lib.api import ApiError

log = logging.getLogger(__name__)

RETRY_S = 60
NOTHING = "none"

Token = collections.namedtuple("Token", "text fetched_at")


class TaskTokens:
    """An in-memory cache of the tokens of active tasks. ``api(method, route, body, query)`` calls pillar-api."""

    def __init__(self, api, renew_s):
        self._api = api
        self._renew_s = renew_s
        self._tokens = {}

    def by_minion(self, now):
        """Return ``{minion: {task: token}}``. Raises ApiError if the tasks can't be listed."""
        tasks = list(self._list())
        self._tokens = {task["id"]: self._renew(task["id"], now) for task in tasks}
        wanted = {}
        for task in tasks:
            token = self._tokens[task["id"]]
            for minion in task["minions"]:
                # None tells the minion to keep its existing file.
                wanted.setdefault(minion, {})[task["id"]] = token and token.text
        return wanted

    def _list(self):
        query = {"limit": 500}
        while True:
            page = self._api("GET", "/identity/tasks", None, query)
            yield from page["items"]
            if not page["next_cursor"]:
                return
            query["cursor"] = page["next_cursor"]

    def _renew(self, task, now):
        token = self._tokens.get(task)
        if token and now - token.fetched_at < self._renew_s:
            return token
        try:
            return Token(self._api("POST", "/identity/renew", {"task": task}, None)["token"], now)
        except ApiError as error:
            log.error("Colonnade: cannot renew the token of task %s: %s", task, error.problem.get("detail") or error)
            return token


def version_of(tokens):
    """Return an identifier for a minion's set of tokens that doesn't reveal them."""
    return hashlib.sha256(json.dumps(tokens, sort_keys=True).encode()).hexdigest() if tokens else NOTHING


class Holders:
    """The minions that may hold tokens. Their ids are saved to a file, so tokens are removed even after a restart."""

    def __init__(self, file):
        self._file = file
        try:
            self._saved = set(json.loads(file.read_text()))
        except (OSError, ValueError):
            self._saved = set()
        # The version that each minion has confirmed, or None.
        self._held = dict.fromkeys(self._saved)
        self._sent = {}

    def take_due(self, wanted, now):
        """Return the minions to update now. One that doesn't confirm is due again after a minute. Raises OSError."""
        due = {}
        for minion in sorted({*wanted, *self._held}):
            version = version_of(wanted.get(minion))
            sent, sent_at = self._sent.get(minion, (None, 0))
            if self._held.get(minion) != version and (sent != version or now - sent_at >= RETRY_S):
                due[minion] = (version, now)
        self._held.update(dict.fromkeys(due))
        self._save()
        self._sent.update(due)
        return list(due)

    def confirm(self, minion, version):
        """Record the version that the minion reports it holds."""
        self._held[minion] = version
        if version == NOTHING:
            del self._held[minion]

    def doubt(self, minion):
        """Mark a minion that has just started for an update, since it may have lost its files or missed a job."""
        self._sent.pop(minion, None)
        if minion in self._held:
            self._held[minion] = None

    def _save(self):
        if self._saved == set(self._held):
            return
        self._file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        draft = self._file.with_suffix(".new")
        draft.write_text(json.dumps(sorted(self._held)))
        os.replace(draft, self._file)
        self._saved = set(self._held)
