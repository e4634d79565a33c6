"""Clears entries of Salt's ``pillar_cache``, which keeps errors too."""

from typing import Any


def clear_cached_pillars(opts: dict[str, Any], minions: list[str]) -> None:
    """Clear these minions' pillars in every environment, if the cache is on."""
    if not minions or not opts.get("pillar_cache"):
        return
    import salt.cache
    import salt.pillar

    # Before Salt 3008, each minion has one file for all of its environments.
    if "pillar.cache_driver" not in opts:
        for minion in minions:
            salt.pillar.PillarCache(opts, {}, minion, "base").clear_pillar()
        return
    cache = salt.cache.factory(opts, driver=opts["pillar.cache_driver"])
    prefixes = tuple(f"{minion}:" for minion in minions)
    for key in cache.list("pillar"):
        if f"{key}:".startswith(prefixes):
            cache.flush("pillar", key)
