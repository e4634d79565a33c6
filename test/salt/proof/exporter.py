"""Runs ``colonnade.export`` in a process of its own, because it patches the Salt that the test compares it with."""

import contextlib
import io
import json


def export(config: str, token_file: str) -> dict:
    """Import the master's tree, and return the report."""
    import salt.config
    from colonnade_salt.lib.export import move, render, worker

    # Render in this process, because Salt takes longer to start than a small tree takes to render.
    render.run_worker = lambda order: map(_copy, worker.work(_copy(order)))
    arguments = {"keep": None, "skip": None, "cached": True, "workers": 1, "apply": True}
    with contextlib.redirect_stderr(io.StringIO()):
        return _copy(move.export_estate(salt.config.master_config(config), token_file, **arguments))


def _copy(value: object) -> object:
    return json.loads(json.dumps(value))
