"""Grains that record which of them a template reads."""

import sys

# The names of the grains that templates have read since this set was last cleared.
read_grains = set()
# Salt 3008 copies all grains into a proxy, and again when a template reads a list or a mapping.
_COPYING = (("salt.utils.optsdict", "__init__"), ("salt.utils.optsdict", "_ensure_copied"))


class WatchedGrains(dict):
    """Notes which grains a template reads. It remains the same object when Salt copies its options."""

    def __deepcopy__(self, memo):
        return self

    def __getitem__(self, name):
        caller = sys._getframe(1)
        if (caller.f_globals.get("__name__"), caller.f_code.co_name) not in _COPYING:
            read_grains.add(name)
        return super().__getitem__(name)

    def __contains__(self, name):
        read_grains.add(name)
        return super().__contains__(name)

    def get(self, name, default=None):
        read_grains.add(name)
        return super().get(name, default)

    def items(self):
        read_grains.update(self)
        return super().items()

    def values(self):
        read_grains.update(self)
        return super().values()

    def __iter__(self):
        # With this method, dict(grains) and grains.copy() read each grain through __getitem__.
        return super().__iter__()
