"""``colonnade.export``: render every minion, plan collections, import them, and compare."""
