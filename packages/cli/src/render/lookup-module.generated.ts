// Written by `npm run generate`.
/** A copy of infra/salt/standalone/colonnade.py, which the single-file CLI cannot read from disk. */
export const LOOKUP_MODULE_SOURCE = `"""Looks secrets up in the files that "colonnade render" wrote, without Colonnade.

index.json lists each minion's scopes, most specific first, and the file of each secret in a scope.
In a scope, NAME;env=ENV replaces NAME for the pillar files of that environment.
A file is YAML with the single key "value". If its name ends in .asc, it is encrypted with gpg.
"""

import inspect
import json
import os
import subprocess
from pathlib import Path
from typing import Any

import salt.pillar
import salt.utils.yaml
from salt.exceptions import SaltRenderError

__opts__: dict[str, Any]

FOLDER = Path(__file__).resolve().parent.parent


def secret(name: str) -> object:
    """Return a secret from the scopes of the minion whose pillar is being rendered."""
    minion = _find_minion()
    env = _find_saltenv()
    index = json.loads((FOLDER / "index.json").read_text(encoding="utf-8-sig"))
    scopes = [index["scopes"][scope] for scope in index["minions"].get(minion, index["new_minions"])]
    prefix = f"{name};env="
    if env not in index["envs"] and any(key.startswith(prefix) for scope in scopes for key in scope):
        known = ", ".join(index["envs"])
        raise SaltRenderError(f"The secret {name} has values for environments, so only files in {known} can get it.")
    keys = [] if ";env=" in name else [f"{prefix}{env}", name]
    file = next((scope[key] for scope in scopes for key in keys if key in scope), None)
    if file is None:
        raise SaltRenderError(f"{minion} has no secret {name} in its scopes. See {FOLDER / 'index.json'}.")
    path = FOLDER / file
    content = _decrypt(path) if path.suffix == ".asc" else path.read_bytes()
    try:
        return salt.utils.yaml.safe_load(content.decode("utf-8"))["value"]
    except Exception:
        # The parser's message would quote the secret.
        raise SaltRenderError(f"{path} must hold YAML with the key 'value'.") from None


def _find_minion() -> str:
    # Ask the pillar compiler, because __opts__ can have the master's ID, and a minion can forge its id grain.
    frame = inspect.currentframe()
    while frame := frame and frame.f_back:
        compiler = frame.f_locals.get("self") if frame.f_globals.get("__name__") == "salt.pillar" else None
        if isinstance(compiler, salt.pillar.Pillar):
            return str(compiler.minion_id)
    raise SaltRenderError("colonnade.secret works only in pillar files.")


def _find_saltenv() -> str | None:
    # The minion's pillarenv won't do, because a minion without one gets the files of every environment.
    frame = inspect.currentframe()
    while frame := frame and frame.f_back:
        function = frame.f_code.co_name if frame.f_globals.get("__name__") == "salt.pillar" else None
        if function in ("render_pstate", "get_tops"):
            saltenv = frame.f_locals.get("saltenv")
            return saltenv if isinstance(saltenv, str) and saltenv else None
        if function == "compile_pillar":
            break
    return None


def _decrypt(path: Path) -> bytes:
    config_dir = __opts__.get("config_dir") or os.path.dirname(__opts__["conf_file"])
    key_dir = __opts__.get("gpg_keydir") or os.path.join(config_dir, "gpgkeys")
    command = ["gpg", "--homedir", key_dir, "--batch", "--no-tty", "--decrypt", str(path)]
    result = subprocess.run(command, capture_output=True, check=False)
    if result.returncode != 0:
        reason = result.stderr.decode(errors="replace").strip()
        raise SaltRenderError(f"{path} cannot be decrypted with the keys in {key_dir}: {reason}")
    return result.stdout
`;
