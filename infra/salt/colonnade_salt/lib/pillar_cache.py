"""Clears entries of Salt's ``pillar_cache``, which keeps errors too."""

from typing import Any


class _AllEnvironments:
    """Stands in for Salt's cache, and widens its flush of one key to all keys of these minions in the same bank."""

    def __init__(self, cache: Any, minions: list[str]) -> None:
        self._cache, self._prefixes = cache, tuple(f"{minion}:" for minion in minions)

    def flush(self, bank: str, _key: str) -> None:
        for key in self._cache.list(bank):
            if f"{key}:".startswith(self._prefixes):
                self._cache.flush(bank, key)


def clear_cached_pillars(opts: dict[str, Any], minions: list[str]) -> None:
    """Clear these minions' pillars in every environment, if the cache is on."""
    if not minions or not opts.get("pillar_cache"):
        return
    import salt.pillar

    # Before Salt 3008, each minion has one file for all of its environments.
    if "pillar.cache_driver" not in opts:
        for minion in minions:
            salt.pillar.PillarCache(opts, {}, minion, "base").clear_pillar()
        return
    # Salt has to name the bank, because that differs between its patch releases.
    pillar_cache = salt.pillar.PillarCache(dict(opts), {}, minions[0], "base")
    pillar_cache.cache = _AllEnvironments(pillar_cache.cache, minions)
    pillar_cache.clear_pillar()
