"""Runner: the commands ``salt-run colonnade.*``."""

import pathlib
import runpy

from salt.exceptions import CommandExecutionError

runpy.run_path(str(pathlib.Path(__file__).parents[1] / "register.py"))

from colonnade_salt.lib.api import ApiError
from colonnade_salt.lib.errors import ColonnadeError
from colonnade_salt.lib.explain import explain_pillar

# Otherwise Salt may offer what is imported as commands too.
__load__ = ["explain"]


def explain(minion, pillarenv=None, saltenv="base", key=None):
    """
    For one minion's effective pillar: each key's value (secrets masked), where it came from, and what it overrode.

    With ``key`` only this key. Shown as a tree; ``--out=json`` and the like show the data.

    CLI Example:

    .. code-block:: bash

        salt-run colonnade.explain web-1
        salt-run colonnade.explain web-1 key=motd
        salt-run colonnade.explain web-1 pillarenv=base --out=json
    """
    return _run(explain_pillar, minion, pillarenv, saltenv, key)


def _run(work, *args):
    try:
        result = work(__opts__, *args)
    except ColonnadeError as error:
        raise CommandExecutionError(f"{error}: {error.detail}") from None
    except ApiError as error:
        raise CommandExecutionError(str(error)) from None
    # The result's code is salt-run's exit code. This one is the job's success flag.
    __context__["retcode"] = result.get("retcode", 0)
    return result
