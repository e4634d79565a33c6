"""
Recognizes what the exports of earlier releases stored. Such an estate keeps its structure until ``restructure=True``.

- Up to 0.3, collection IDs were formed differently.
- Up to 0.4, the export chose other collections and guessed their rules. The collection of the merge options had another
  title than ``MERGE_TITLE``, which is how ``Names.is_outdated`` is found.
- Up to 0.5, there were no stops. Without ``Names.has_stops``, the export takes no samples, keeps the order of the
  files, and proves only what 0.5 could prove.
"""

import hashlib
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from .dimensions import ID, Dimension
from .values import host_of, slug, text_of

if TYPE_CHECKING:
    from .cases import Use


def build_fixed_length_variant_id(file_id: str, labels: Sequence[str]) -> str:
    """Up to 0.3, each label was cut at a fixed length instead of a word boundary."""
    return ".".join([file_id, *map(slug, labels)])


def build_hashed_group_id(prefix: str, minions: Sequence[str]) -> str:
    digest = hashlib.sha256(text_of(sorted(minions)).encode()).hexdigest()[:6]
    return f"{prefix}.{slug(host_of(minions[0]))}-{digest}"


def has_new_idiom(uses: dict[tuple[str, ...], "Use"], dimensions: list[Dimension]) -> bool:
    """Whether 0.5 left a file with these uses unproved, so that its estates list the members by name."""
    has_patterns = any(dimension.op and dimension.path != ID for dimension in dimensions)
    return has_patterns or any(
        use.is_indirect or use.is_text or use.is_condition or use.is_probed for use in uses.values()
    )


def doubt_new_idioms(proofs: Iterable[dict[str, Any]]) -> None:
    for proof in proofs:
        if proof.get("is_new_idiom"):
            proof.update(doubt=(1, "gets rules only with restructure=True"), cells=())
