"""What the estate already has in the scopes of an export. A second export must be compatible with it."""

import dataclasses
from collections.abc import Iterator

from ..api import call_api
from ..outline import is_marker, to_outline, write_key
from .values import is_mapping, leaves

_PAGE_ROWS, _MOST_SCOPES = 500, 100
_SECRET_TAGS = {"!sealed", "!generate", "!secret-ref", "!secret-text"}


@dataclasses.dataclass
class Stored:
    """One pillar of the estate. The default instance means that there is none. Paths begin with the name."""

    is_whole_secret: bool = False
    has_outline: bool = False
    # Path -> the marker of a secret.
    secret: dict = dataclasses.field(default_factory=dict)
    # Path -> any other scalar or marker.
    plain: dict = dataclasses.field(default_factory=dict)
    pid: str = None
    # The whole outline, or None for a whole secret.
    outline: object = None
    is_hidden: bool = False

    @property
    def gives_secret(self) -> bool:
        return bool(self.secret or self.is_whole_secret) and not self.is_hidden


def scope_of(record):
    """The scope of a pillar's record: its kind, and the id of its collection or minion."""
    return record["tgt_type"], record.get("collection_id") or record["minion_id"]


def read_stored(options, token, collections, minions):
    """The pillars of these collections and minions, by scope and name. Raises ``ApiError``."""
    envs = [f"minion_id:{minion};master:{options['master']}" for minion in minions]
    searches = [{"scopes": envs[at : at + _MOST_SCOPES]} for at in range(0, len(envs), _MOST_SCOPES)]
    # A collection's environment includes its owner, which the export does not know, so search all collections.
    searches.append({"tgt_type": "collection"})
    return {
        ((pillar["tgt_type"], pillar["tgt_id"]), pillar["name"]): stored_of(pillar)
        for search in searches
        for pillar in search_all(options, token, search)
        if pillar["tgt_type"] == "minion" or pillar["tgt_id"] in collections
    }


def readable_paths(options: dict, token: str) -> set[tuple]:
    """The paths of the estate's readable keys, each starting with the pillar's name. Raises ``ApiError``."""
    found = [(write_key(pillar["name"]), stored_of(pillar)) for pillar in search_all(options, token, {})]
    whole = {name for name, stored in found if stored.is_whole_secret}
    return {path for name, stored in found if name not in whole for path in _paths(stored.outline, (name,))}


def _paths(value: object, path: tuple) -> Iterator[tuple]:
    yield path
    for key, item in value.items() if is_mapping(value) else ():
        yield from _paths(item, (*path, key))


def stored_of(pillar):
    """Convert a pillar from pillar-api's answer."""
    stored = Stored(has_outline="outline" in pillar, pid=pillar.get("pid"), is_hidden=bool(pillar.get("hidden")))
    if pillar["is_secret"] and not stored.has_outline:
        return Stored(is_whole_secret=True, pid=stored.pid, is_hidden=stored.is_hidden)
    stored.outline = outline = pillar["outline"] if stored.has_outline else to_outline(pillar["value"])
    for path, leaf in leaves(outline, (write_key(pillar["name"]),)):
        (stored.secret if is_marker(leaf) and leaf.keys() & _SECRET_TAGS else stored.plain)[path] = leaf
    return stored


def list_all(options, token, route):
    """Yield the items of all pages. Raises ``ApiError``."""
    query = {"limit": _PAGE_ROWS}
    while True:
        page = call_api(options, token, "GET", route, query=query, timeout_s=120)
        yield from page["items"]
        if page["next_cursor"] is None:
            return
        query["cursor"] = page["next_cursor"]


def search_all(options, token, search):
    """Yield the pillars of all pages of a search. Raises ``ApiError``."""
    body = {**search, "limit": _PAGE_ROWS}
    while True:
        page = call_api(options, token, "POST", "/pillars/search", body, timeout_s=120)
        yield from page["items"]
        if page["next_cursor"] is None:
            return
        body["cursor"] = page["next_cursor"]
