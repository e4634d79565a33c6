"""
External pillar: a minion's merged pillar from Colonnade.

Salt runs this file anew for each minion, so the work is in ``lib/pillar.py``. Salt also skips a file that fails to
load, and then runs states without its data. So nothing can fail here before the call.
"""

import runpy
import sys


def ext_pillar(minion_id, pillar, *args, **kwargs):
    """Return the minion's pillar, or raise an error whose text is a code such as ``COLONNADE_TIMEOUT``."""
    try:
        if "colonnade_salt" not in sys.modules:
            runpy.run_path(f"{__file__.rsplit('/', 2)[0]}/register.py")
        from colonnade_salt.lib.pillar import pillar_of
    except Exception as error:
        import logging

        logging.getLogger(__name__).error("Colonnade: install the whole folder colonnade_salt, or use pip: %s", error)
        raise RuntimeError("COLONNADE_MISCONFIGURED") from None
    return pillar_of(__opts__, minion_id, args, kwargs)
