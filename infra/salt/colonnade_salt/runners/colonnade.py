"""Runner that provides the ``salt-run colonnade.*`` commands."""

import importlib.util
import pathlib
import runpy

import salt.loader

runpy.run_path(str(pathlib.Path(__file__).parents[1] / "pillar" / "colonnade.py"))["load_library"]()

from colonnade_salt.lib.api import ApiError
from colonnade_salt.lib.arguments import checking_arguments
from colonnade_salt.lib.errors import ColonnadeError, misconfigured
from colonnade_salt.lib.explain import explain_pillar
from colonnade_salt.lib.files import describe_unexpected
from colonnade_salt.lib.fleet import send_inventories
from colonnade_salt.lib.request_checks import check_master

# Without this list, Salt may expose imported functions as commands too.
__load__ = ["check", "compare", "explain", "export", "inventory", "move_secrets"]

_checked = checking_arguments(lambda problem: _finished(_stopped(problem)))


@_checked
def check(minion=None):
    """
    Test what a minion's request depends on, and look for mistakes in this master's setup. Exits with 1 on a problem.

    It changes no minion's pillar, state or inventory, and shows no values. By default, it picks an accepted minion.

    CLI Example:

    .. code-block:: bash

        salt-run colonnade.check
        salt-run colonnade.check web-1 --out=json
    """
    return _with_outputter(_report(check_master, minion))


@_checked
def explain(minion, pillarenv=None, saltenv="base", key=None):
    """
    Show each key in a minion's effective pillar, where it came from, and what it overrode. Secrets are masked.

    Pass ``key`` to show only that key. The output is a tree; use ``--out=json`` for the raw data.

    CLI Example:

    .. code-block:: bash

        salt-run colonnade.explain web-1
        salt-run colonnade.explain web-1 key=motd
        salt-run colonnade.explain web-1 pillarenv=base --out=json
    """
    return _report(explain_pillar, minion, pillarenv, saltenv, key)


@_checked
def move_secrets(
    token_file,
    patch=None,
    apply=False,
    secrets=None,
    plain=None,
    secret_files=None,
    skip=None,
    hosts=None,
    pillarenv=None,
    cached=False,
    workers=None,
    review=None,
):
    """
    Import the secrets of this master's pillar files, and replace them with lookups.

    Without ``apply=True``, nothing is imported or edited. It never overwrites a stored secret. See ``export`` for the
    other arguments.

    review
        Where to keep the list of what moves, and under which name. Each ``?`` in it needs an answer.

    patch
        Write a patch there instead of editing the files. It contains the old values, so it gets mode 0600.

    CLI Example:

    .. code-block:: bash

        salt-run colonnade.move_secrets /etc/salt/colonnade/api-token review=FILE
        salt-run colonnade.move_secrets /etc/salt/colonnade/api-token review=FILE apply=True
    """
    rendering = {"skip": skip, "cached": cached, "workers": workers, "hosts": hosts, "pillarenv": pillarenv}
    marking = {"secrets": secrets, "plain": plain, "secret_files": secret_files}
    move = _of_move("move_secrets", "move_secrets")
    return _report(move, token_file, patch, review, apply=apply, **rendering, **marking)


@_checked
def export(
    token_file,
    apply=False,
    keep=None,
    skip=None,
    secrets=None,
    plain=None,
    replace_secrets=False,
    cached=False,
    workers=None,
    share=True,
    hosts=None,
    restructure=False,
    pillarenv=None,
    secret_files=None,
    partial=None,
):
    """
    Import this master's pillar files into Colonnade. Without ``apply=True``, only show a preview.

    Files under ``frozen`` get no membership rule. On a terminal the report is short; ``--out=json`` has it all.

    token_file
        A file that contains an API token with permission to import. It must have mode 0600 and belong to Salt's user.
    keep
        Pillar names to leave in their files. Globs, separated by commas.
    secrets, plain
        Pillar names or field paths, such as ``db:dsn``, to encrypt and not to encrypt. Globs, separated by commas.
    secret_files
        SLS files in which every value is a secret, such as ``private.*``. Globs, separated by commas.
    pillarenv
        The environment to assume for minions that cannot be queried. Use ``'*'`` if they don't set one.
    skip
        Minions to leave out. Globs, separated by commas.
    hosts
        A JSON file with the grains of salt-ssh hosts: the output of ``salt-ssh '*' grains.items --static --out=json``.
    restructure
        Replace the collections and whole secrets of an earlier export, and delete any obsolete pillars.
    partial
        Where the export doesn't know a file's values, serve the rest instead of an error. Later exports remember this.
    replace_secrets
        Overwrite the secrets of an earlier export.
    share
        Store a repeated secret once, as a hidden pillar with references. Default: True.
    cached
        Read grains from the master's cache instead of querying the minions.
    workers
        The number of rendering processes. Default: one per core.

    CLI Example:

    .. code-block:: bash

        salt-run colonnade.export /etc/salt/colonnade/api-token
        salt-run colonnade.export /etc/salt/colonnade/api-token apply=True keep=motd secrets='license,snmp*'
        salt-run colonnade.export /etc/salt/colonnade/api-token cached=True pillarenv=base secret_files='private.*'
    """
    rendering = {"keep": keep, "skip": skip, "cached": cached, "workers": workers, "hosts": hosts}
    marking = {"secrets": secrets, "plain": plain, "secret_files": secret_files, "share": share}
    writing = {"apply": apply, "replace_secrets": replace_secrets, "restructure": restructure, "partial": partial}
    return _report(_of_move("export_estate"), token_file, pillarenv=pillarenv, **rendering, **marking, **writing)


@_checked
def compare(keep=None, skip=None, cached=False, workers=None, hosts=None, pillarenv=None):
    """
    Check that each minion gets the same pillar from Colonnade as from the files. See ``export`` for the arguments.

    CLI Example:

    .. code-block:: bash

        salt-run colonnade.compare keep=motd
    """
    rendering = {"keep": keep, "skip": skip, "cached": cached, "workers": workers, "hosts": hosts}
    return _report(_of_move("compare_estate"), pillarenv=pillarenv, **rendering)


@_checked
def inventory(tgt="*", hosts=None, cached=False):
    """
    Send the grains of the minions that match a glob to Colonnade as their inventories.

    hosts
        Send the grains of salt-ssh hosts instead, from a JSON file with the output of
        ``salt-ssh '*' grains.items --static --out=json``.
    cached
        Read grains from the master's cache instead of querying the minions.

    CLI Example:

    .. code-block:: bash

        salt-run colonnade.inventory 'web-*'
        salt-run colonnade.inventory hosts=/etc/salt/colonnade/hosts.json
    """
    return _report(send_inventories, tgt, hosts, cached)


def _of_move(name, package="export"):
    """Return a function of a package, which is imported only when it is called."""

    def work(*args, **kwargs):
        if importlib.util.find_spec(f"colonnade_salt.lib.{package}") is None:
            verb = package.replace("_", " ")
            raise misconfigured(f"single files cannot {verb}: install the whole colonnade_salt folder, or use pip")
        return getattr(importlib.import_module(f"colonnade_salt.lib.{package}.move"), name)(*args, **kwargs)

    return work


def _report(work, *args, **kwargs):
    """Return the result of ``work``. An error becomes a report, because salt-run prints a traceback for exceptions."""
    try:
        result = work(__opts__, *args, **kwargs)
    except ColonnadeError as error:
        result = _stopped(f"{error}: {error.detail}")
    except ApiError as error:
        result = _stopped(str(error))
    except OSError as error:
        result = _stopped(describe_unexpected(error))
    return _finished(result)


def _finished(result):
    # The result's code is salt-run's exit code. This one is the job's success flag.
    __context__["retcode"] = result.get("retcode", 0)
    return result


def _stopped(problem):
    summary = "Stopped. Fix the cause, then run it again."
    return _with_outputter({"problems": [problem], "summary": summary, "retcode": 1})


def _with_outputter(report: dict) -> dict:
    # A single-file installation may not include output/colonnade.py.
    return {**report, "outputter": "colonnade"} if "colonnade" in salt.loader.outputters(__opts__) else report
