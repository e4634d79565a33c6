"""Outputter that prints ``colonnade.explain`` as a tree, and an error as one line. ``--out=json`` has the raw data."""

import base64
import json


def output(data, **kwargs):
    """Format each key with its sources, the winning scope, and the scopes that it overrode, nearest first."""
    if isinstance(data, dict) and data.get("outputter") == "colonnade" and "problems" in data:
        return "\n".join(data["problems"])
    if isinstance(data, dict) and data.get("outputter") == "colonnade" and "findings" in data:
        return _format_check(data)
    if not isinstance(data, dict) or not isinstance(data.get("keys"), dict):
        return data if isinstance(data, str) else json.dumps(data, indent=4, default=str)
    lines = ["{minion} of {master}, clock {clock}, pillarenv {pillarenv}".format(**data)]
    lines += [f"error: {error}" for error in data.get("errors", [])]
    lines += [f"note: {data['note']}"] if "note" in data else []
    keys = [[f"{name} = {_value(key['value'])}", *_origins(key)] for name, key in data["keys"].items()]
    for branch, trunk, (head, *origins) in _branches(keys or [["(no such key)"]]):
        lines.append(f"{branch} {head}")
        lines += [f"{trunk} {leaf} {origin}" for leaf, _, origin in _branches(origins)]
    return "\n".join(lines)


def _format_check(report: dict) -> str:
    lines = [f"Colonnade module {report['version']}"]
    lines += [f"Tested: {', '.join(report['passed'])}."] if report["passed"] else []
    lines += [f"{finding['level']}: {finding['message']}" for finding in report["findings"]]
    has_warnings = any(finding["level"] == "warning" for finding in report["findings"])
    verdict = "The check passed with warnings." if has_warnings else "No problems found."
    return "\n".join([*lines, "The check failed." if report["retcode"] else verdict])


def _branches(items):
    """Pair each item with the prefix for its own line and the prefix for the lines below it."""
    return [("└─", "  ", item) if at == len(items) else ("├─", "│ ", item) for at, item in enumerate(items, 1)]


def _value(value):
    """Format a value as JSON, except that numeric keys and masks are unquoted and bytes are written as in YAML."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{_value(key)}: {_value(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(_value, value))}]"
    if isinstance(value, bytes):
        return f"!!binary {base64.b64encode(value).decode()}"
    return value if value == "*******" else json.dumps(value, ensure_ascii=False, default=str)


def _origins(key):
    merged = key.get("merged") or {source: [] for source in key["from"]}
    sources = [f"from {source}{': ' if paths else ''}{', '.join(paths)}" for source, paths in merged.items()]
    won = [f"won  {_scope(key['winner'])}"] if key.get("winner") else []
    below = [f"{'with' if 'merge' in key else 'over'} {_scope(origin)}" for origin in key.get("overrode", [])]
    nested = [f"{':'.join(one['path']) or '*'} from {', '.join(one['from'])}" for one in key.get("paths", [])]
    return [*sources, *won, *below, *nested]


def _scope(origin):
    """Format a scope the way ``colonnade explain`` does."""
    kind = origin["tgt_type"]
    root = "base" if origin["pillarenv"] == "base" else f"env:{origin['pillarenv']}"
    where = {"root": root, "minion": origin["pillarenv"]}.get(kind, f"{kind}:{origin['tgt_id']}")
    return f"{where}  {origin['pid']}"
