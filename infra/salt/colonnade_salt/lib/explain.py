"""
Shows where each key in a minion's effective pillar came from.

This asks pillar-api which scope won each of Colonnade's keys. It then compiles the pillar once, exactly as the master
would, and records what the SLS files, Colonnade and any other external pillars contributed.
"""

import salt.loader
import salt.pillar
import salt.utils.minions

from colonnade_salt.lib.api import ApiError, call_api
from colonnade_salt.lib.masking import MASK, mask_fields
from colonnade_salt.lib.options import MARKER, read_secret, required_options
from colonnade_salt.lib.pillar import environments


def explain_pillar(opts, minion, pillarenv, saltenv, key):
    """Implement ``colonnade.explain``. Raises ``ApiError`` or ``misconfigured``."""
    options = required_options(opts, "master", "api_url", "api_token_file")
    envs = environments(pillarenv or opts.get("pillarenv"), options.get("pillarenv", "auto"))
    # Ask first, because the files would fail to render for a mistyped id, and Salt would log a traceback for each.
    answer = _ask_api(options, minion, envs)
    parts = _compile(opts, minion, pillarenv, saltenv)
    marker = parts["effective"].get(MARKER)
    keys = _explain_keys(parts, {entry["name"]: entry for entry in answer["keys"]})
    if key is not None:
        # Salt parses arguments as YAML, so a name may arrive as a number.
        keys = {name: found for name, found in keys.items() if str(name) == str(key)}
    result = {
        "minion": minion,
        "master": options["master"],
        "pillarenv": answer.get("pillarenv"),
        "clock": answer.get("clock"),
        "keys": keys,
    }
    # A single-file installation may not include output/colonnade.py.
    if "colonnade" in salt.loader.outputters(opts):
        result["outputter"] = "colonnade"
    if parts["errors"]:
        result["errors"] = parts["errors"]
        result["retcode"] = 1
    elif isinstance(marker, dict) and marker.get("clock") != answer.get("clock"):
        result["note"] = "pillars changed while this command ran; run it again"
    return result


def _ask_api(options, minion, envs):
    query = {"master": options["master"], "minion_id": minion, "pillarenv": envs}
    try:
        answer = call_api(options, read_secret(options, "api_token"), "GET", "/explain", query=query)
    except ApiError as error:
        if error.code == "unknown_minion":
            raise ApiError(f"Colonnade has no minion {minion!r} for this master: check the id") from None
        raise
    if not isinstance(answer, dict) or not isinstance(answer.get("keys"), list):
        raise ApiError("pillar-api's answer is not an explanation: check the option api_url")
    return answer


# --- Compilation -------------------------------------------------------------------------------------------------


class _RecordingPillar(salt.pillar.Pillar):
    """Salt's pillar compiler, extended to keep a copy of what each source contributed."""

    def __init__(self, *args, **kwargs):
        self.sls = {}
        self.external = {}
        super().__init__(*args, **kwargs)

    def render_pillar(self, *args, **kwargs):
        pillar, errors = super().render_pillar(*args, **kwargs)
        self.sls = _copy(pillar)
        return pillar, errors

    def _external_pillar_data(self, pillar, val, key):
        data = super()._external_pillar_data(pillar, val, key)
        if isinstance(data, dict):
            self.external.setdefault(key, {}).update(_copy(data))
        return data


def _copy(value):
    if isinstance(value, dict):
        return {key: _copy(item) for key, item in value.items()}
    return [_copy(item) for item in value] if isinstance(value, list) else value


def _compile(opts, minion, pillarenv, saltenv):
    """Compile the effective pillar and its parts, bypassing the cache, which may be older than the explanation."""
    found, grains, _ = salt.utils.minions.get_minion_data(minion, opts)
    # If the minion data cache is off, the id is the only grain that is known here.
    grains = {**(grains or {"fqdn": minion}), "id": minion}
    compiler = _RecordingPillar(opts, grains, found or minion, saltenv, pillarenv=pillarenv)
    effective = compiler.compile_pillar()
    return {
        "effective": effective,
        "sls": compiler.sls,
        "colonnade": compiler.external.get("colonnade", {}),
        "others": {name: data for name, data in compiler.external.items() if name != "colonnade"},
        "errors": [str(error) for error in effective.get("_errors", [])],
    }


# --- The explanation ----------------------------------------------------------------------------------------------


def _explain_keys(parts, scopes):
    names = [name for name in parts["effective"] if name not in ("_errors", MARKER)]
    return {name: _explain_key(name, parts, scopes.get(name)) for name in sorted(names, key=str)}


def _explain_key(name, parts, scope):
    value = parts["effective"][name]
    sources = [source for source in ("sls", "colonnade") if name in parts[source]]
    sources += [f"ext_pillar {other}" for other in sorted(parts["others"]) if name in parts["others"][other]]
    # If pillar-api didn't explain one of Colonnade's keys, it could be a secret that was just created.
    secret = "colonnade" in sources and (scope is None or scope.get("is_secret") is not False)
    entry = {"value": MASK if secret else value, "from": sources or ["unknown"]}
    if secret and scope is not None and "fields" in scope:
        entry["value"] = mask_fields(value, parts["colonnade"][name], scope["fields"])
    if len(sources) > 1:
        entry["merged"] = _explain_merge(name, value, parts, sources)
    if scope is not None and "colonnade" in sources:
        entry["winner"] = scope.get("winner")
        entry["overrode"] = scope.get("overrode", [])
        entry.update({field: scope[field] for field in ("merge", "paths") if field in scope})
    return entry


def _explain_merge(name, value, parts, sources):
    """For a key with several sources, compare values to work out which source supplied each nested path."""
    by_source = {source: _leaves(_part(parts, source)[name], str(name)) for source in sources}
    merged = {source: [] for source in sources}
    for path, leaf in _leaves(value, str(name)).items():
        for source in reversed(sources):
            if path in by_source[source] and by_source[source][path] == leaf:
                merged[source].append(path)
                break
        else:
            merged.setdefault("mixed", []).append(path)
    return {source: paths for source, paths in merged.items() if paths}


def _part(parts, source):
    return parts[source] if source in ("sls", "colonnade") else parts["others"][source.removeprefix("ext_pillar ")]


def _leaves(value, path):
    if isinstance(value, dict) and value:
        return {inner: leaf for key, item in value.items() for inner, leaf in _leaves(item, f"{path}:{key}").items()}
    return {path: value}
