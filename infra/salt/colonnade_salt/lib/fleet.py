"""Runner helpers that collect grains from minions, send inventories and report progress."""

import fnmatch
import json
import os
import pathlib
import sys
import time

import salt.client
import salt.exceptions
import salt.utils.minions

from colonnade_salt.lib.api import ApiError
from colonnade_salt.lib.errors import misconfigured
from colonnade_salt.lib.files import decode_text, unreadable
from colonnade_salt.lib.inventory import FAULTS_OF_ONE_MINION, facts_of, send_inventory
from colonnade_salt.lib.options import required_options


def accepted_minions(opts, glob="*"):
    """Return the sorted ids of the minions whose keys the master has accepted."""
    return sorted(salt.utils.minions.CkMinions(opts).check_minions(str(glob), "glob")["minions"])


def ask_minions(opts, minions, function, *args):
    """Run a function on the minions and return the results by id, omitting any that fail or don't respond."""
    if not minions:
        return {}
    say(f"running {' '.join([function, *args])} on {quantity(len(minions), 'minion')}")
    try:
        with salt.client.get_local_client(c_path=opts["conf_file"]) as client:
            answers = client.cmd(list(minions), function, args, tgt_type="list", full_return=True)
    except salt.exceptions.SaltClientError:
        say("salt-master is not responding: check that it is running")
        return {}
    answers = {minion: one for minion, one in answers.items() if isinstance(one, dict)}
    return {minion: one["ret"] for minion, one in answers.items() if "ret" in one and not one.get("retcode")}


def read_hosts(file, is_wanted):
    """Read each host's grains from saved ``salt-ssh`` output. Raises ``misconfigured``."""
    advice = "write it with salt-ssh '*' grains.items --static --out=json"
    path = os.path.expanduser(str(file))
    try:
        hosts = dict(json.loads(decode_text(pathlib.Path(path).read_bytes())))
    except (OSError, UnicodeDecodeError) as error:
        raise misconfigured(unreadable("the hosts= file", path, error)) from None
    except (TypeError, ValueError):
        raise misconfigured(f"hosts= must name a file with a JSON mapping of ids to grains: {advice}") from None
    hosts = {host: grains for host, grains in hosts.items() if is_wanted(host)}
    for host, grains in hosts.items():
        if not isinstance(grains, dict) or {"retcode", "stderr"} <= grains.keys():
            raise misconfigured(f"the hosts= file has no grains for {host}: {advice}, or leave that host out")
    return hosts


def send_inventories(opts, glob, hosts=None, cached=False):
    """Implement ``colonnade.inventory``. Raises ``misconfigured``, or ``ApiError`` if no one minion is the cause."""
    options = required_options(opts, "master", "api_url", "inventory_token_file")
    if not isinstance(cached, bool):
        raise misconfigured("cached must be True or False")
    if hosts is None:
        minions = accepted_minions(opts, glob)
        grains = _cached_grains(opts, minions) if cached else ask_minions(opts, minions, "grains.items")
    else:
        minions = grains = read_hosts(hosts, lambda host: fnmatch.fnmatchcase(host, str(glob)))
    why = "no cached grains" if cached else "no response: to send its cached grains, add cached=True"
    failed = {minion: why for minion in minions if minion not in grains}
    for minion in counted("tried", sorted(grains), len(grains)):
        try:
            send_inventory(options, minion, facts_of(grains[minion], options))
        except ApiError as error:
            if error.status not in FAULTS_OF_ONE_MINION:
                raise ApiError(f"the inventory of {minion} was not stored: {error.with_detail()}") from None
            failed[minion] = error.problem.get("detail", str(error))
    return {"sent": len(minions) - len(failed), **({"failed": failed, "retcode": 1} if failed else {})}


def _cached_grains(opts: dict, minions: list[str]) -> dict[str, dict]:
    found = {minion: salt.utils.minions.get_minion_data(minion, opts)[1] for minion in minions}
    return {minion: grains for minion, grains in found.items() if grains}


def say(text):
    """Show progress on standard error."""
    print(f"colonnade: {text}", file=sys.stderr, flush=True)


def quantity(count, noun):
    """Format a count, as in ``1 minion`` or ``2 minions``."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def counted(what, items, total, noun="minion"):
    """Yield the items, and show the count every few seconds and at the end."""
    shown = time.monotonic()
    for done, item in enumerate(items, 1):
        yield item
        if done == total or time.monotonic() - shown > 3:
            say(f"{what} {done} of {quantity(total, noun)}")
            shown = time.monotonic()
