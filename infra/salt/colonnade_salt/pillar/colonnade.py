"""
External pillar that fetches a minion's merged pillar from Colonnade.

The work is done by the package ``colonnade_salt.lib``, starting at ``pillar_of`` in ``lib/pillar.py``. Salt reruns this
file for every minion, but Python imports the package only once, so connections stay open between requests.

``npm pack`` appends a copy of ``lib/``, so that the packed file also works when it is installed on its own.

Salt skips an external pillar that fails to load and then runs states without its data. Anything that can fail must
therefore wait until ``ext_pillar`` is called.
"""

import importlib.util
import logging
import os
import pathlib
import sys

try:
    # Without this import, Salt copies all of its options into the module, which doubles the load time.
    from salt.loader.dunder import __opts__
except ImportError:
    pass

# The packed file sets this below.
_copy_importer = None


def ext_pillar(minion_id, pillar, *args, **kwargs):
    """Return the minion's pillar, or raise an error whose message is a code such as ``COLONNADE_TIMEOUT``."""
    try:
        load_library()
        from colonnade_salt.lib.pillar import pillar_of
    except Exception as error:
        logging.getLogger(__name__).error("Colonnade: the module is damaged; install it again: %r", error)
        raise RuntimeError("COLONNADE_MISCONFIGURED") from None
    return pillar_of(__opts__.value() if hasattr(__opts__, "value") else __opts__, minion_id, args, kwargs)


def load_library() -> None:
    """
    Make ``colonnade_salt.lib`` importable, since Salt doesn't add module directories to Python's path.

    The engines and runners call this too.
    """
    if "colonnade_salt" in sys.modules:
        return
    root = pathlib.Path(__file__).absolute().parents[1]
    spec = importlib.util.spec_from_loader("colonnade_salt", None, is_package=True)
    if (root / "lib" / "redis_client.py").exists():
        spec.submodule_search_locations.append(str(root))
    elif _copy_importer:
        sys.meta_path.append(_copy_importer)
    else:
        raise ImportError(f"{__file__} needs the lib folder. For a single file, take the one in the npm package")
    sys.modules.setdefault(spec.name, importlib.util.module_from_spec(spec))
    _warn_if_uncompiled()


def _warn_if_uncompiled() -> None:
    """Python can't cache bytecode in a read-only directory, and then recompiles this file for every minion."""
    bytecode = getattr(__spec__, "cached", None)
    if bytecode and not sys.dont_write_bytecode and not os.path.exists(bytecode):
        advice = f"run as root: {sys.executable} -m compileall {os.path.dirname(__file__)}"
        logging.getLogger(__name__).warning("Colonnade: pillars are slower until the module is compiled; %s", advice)
