"""Describes the minions for which a proved template fails."""

from collections.abc import Collection
from typing import Any

from .dimensions import ABSENT, OTHER, Dimension
from .rules import LENGTH, grain_at
from .sharing import find_divisions


def find_failures(
    dimensions: list[Dimension], paths: Collection[tuple[Any, ...]], cases: list[dict[str, Any]], results: list[Any]
) -> list[Any]:
    """Return a list of conditions for each way to fail. A case has failed if its result is None."""
    if None not in results:
        return []
    # A template can fail for a missing list or mapping and work for an empty one, which the dimensions treat alike.
    parents = {path[:length] for path in paths for length in range(1, len(path))}
    lengths = {(*path, LENGTH) for path in paths if any(isinstance(grain_at(one, path), list) for one in cases)}
    dimensions = [*dimensions, *(Dimension(path, (OTHER, ABSENT)) for path in sorted(parents | lengths))]
    texts: dict[tuple[Any, ...], str | None] = {}
    for grains, values in zip(cases, results, strict=True):
        choices = tuple(one.choice_of(grains["id"], grains) for one in dimensions)
        texts[choices] = "true" if values is None else texts.get(choices)
    [division] = find_divisions(texts, dimensions, "whole")
    return [[rule for _, rule in share.conditions] for share in division.shares]
