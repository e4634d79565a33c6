"""Keeps the module from being removed while the pillar tree still looks secrets up."""

import pathlib
import re

from colonnade_salt.installer.host import Host
from colonnade_salt.lib.config_files import list_names
from colonnade_salt.lib.errors import misconfigured

_LOOKUP = re.compile(rb"""(?m)^[^#\n]*\bcolonnade\.secret(['"]\])?\(""")
_ADVICE = 'Remove the lookups first, or install the module that "colonnade render --gpg" writes.'


def require_no_lookups(host: Host) -> None:
    if _has_replacement(host):
        return
    roots = [root for folders in host.opts["pillar_roots"].values() for root in folders]
    for file in (file for root in roots for file in pathlib.Path(root).rglob("*.sls")):
        if file.is_file() and _LOOKUP.search(file.read_bytes()):
            raise misconfigured(f"{file} calls colonnade.secret, so its minions' pillars would fail. {_ADVICE}")
    # The tree may be elsewhere, as with git_pillar.
    if pathlib.Path(host.opts["cachedir"], "colonnade-lookups").exists():
        print(f"warning: Pillars will fail if any file still calls colonnade.secret. {_ADVICE}")


def _has_replacement(host: Host) -> bool:
    roots = [*list_names(host.opts.get("module_dirs")), host.opts["extension_modules"]]
    return any(pathlib.Path(root, kind, "colonnade.py").exists() for root in roots for kind in ("modules", "_modules"))
