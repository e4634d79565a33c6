"""
Execution module that provides ``salt['colonnade.secret'](NAME)`` to pillar files.

The file has a longer name than the module, so that it doesn't hide a site's own ``_modules/colonnade.py``.
"""

import contextlib
import pathlib
import runpy
import sys

with contextlib.suppress(ImportError):
    # Without this import, Salt copies all of its options into the module for every minion.
    from salt.loader.dunder import __opts__  # noqa: F401

__virtualname__ = "colonnade"


def __virtual__() -> str:
    return __virtualname__


def secret(name: str) -> object:
    """
    Return the secret NAME for the minion whose pillar is being compiled. It works only in pillar files.

    .. code-block:: jinja

        password: {{ salt['colonnade.secret']('db/password') | yaml_encode }}
    """
    try:
        if "colonnade_salt" not in sys.modules:
            runpy.run_path(str(pathlib.Path(__file__).parents[1] / "pillar" / "colonnade.py"))["load_library"]()
        from colonnade_salt.lib.lookup import look_up_secret
    except (OSError, ImportError):
        raise RuntimeError(
            "colonnade.secret works only in pillar files, and needs the external pillar of the same version. "
            "If you have just updated the module, restart salt-master"
        ) from None
    return look_up_secret(name)
