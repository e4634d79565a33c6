"""The values that stay readable: which of them deserve a look, and which the administrator has already cleared."""

from collections.abc import Iterable

from ..outline import write_path
from .markers import PLAIN_PATHS
from .secret_fields import Pillar
from .stored import search_all


def find_random(pillars: Iterable[Pillar]) -> list[str]:
    """The paths of the readable values that look random."""
    return sorted({write_path(path) for one in pillars if not one.is_whole for path in one.random})


def remembered_plain(options: dict, token: str) -> list[str]:
    """The globs that this master's earlier exports were given in ``plain=``. Raises ``ApiError``."""
    found = search_all(options, token, {"tgt_type": "collection", "name": PLAIN_PATHS})
    lists = (one.get("value") for one in found if one["tgt_id"] == _collection_of(options["master"]))
    return [str(glob) for globs in lists if isinstance(globs, list) for glob in globs]


def plain_records(master: str, globs: list[str]) -> list[dict]:
    """The records that store the globs. Their collection has no members, so no minion gets them."""
    collection = _collection_of(master)
    records = [
        {"kind": "collection", "id": collection, "name": "Values that are not secret"},
        {"kind": "pillar", "tgt_type": "collection", "collection_id": collection, "name": PLAIN_PATHS, "value": globs},
    ]
    return records if globs else []


def _collection_of(master: str) -> str:
    return f"{master}.00-plain"
