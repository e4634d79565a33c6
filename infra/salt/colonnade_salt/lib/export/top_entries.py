"""Finds the entries of a top file that a minion could lose when its grains change, without a proof of that file."""

import re
from typing import Any

import salt.utils.yaml

_COMMENT = re.compile(r"\{#.*?#\}|^[ \t]*#[^{\n]*$", re.DOTALL | re.MULTILINE)
# The functions named here can read grains too, or render another template, but their calls aren't recorded.
_READS_GRAINS = re.compile(
    r"(?<![a-z])grains(?!_*\W+(get\W+)?id\b)"
    r"|salt_*\W+match\W+(?!glob|pcre|list)\w|slsutil\W+renderer"
    # A template may have another name for `salt`.
    r"|\bmatch\W+(grain|compound|ipcidr|filter_by|search_by)(_pcre)?\W*\("
)
_PRINTS_NOTHING = re.compile(r"\{%-?\s*(set\s+\w+\s*=|import(_\w+)?\b|from\b).*?%\}", re.DOTALL)
_FROM_LINE_WITH_JINJA = re.compile(r"[^\n]*\{[%{].*", re.DOTALL)


def may_read_grains(texts: list[str], calls: set[str]) -> bool:
    """Whether the templates that ran for a minion may depend on any grain other than its id."""
    # A call that may ask another system, as a user's own module can, stops the export anyway.
    asks_config = any(call.startswith("config.") for call in calls)
    return asks_config or any(_READS_GRAINS.search(_COMMENT.sub("", text)) for text in texts)


def read_fixed_entries(text: str) -> dict[str, dict[str, list[Any]]]:
    """Return the part of a top file that comes before any Jinja with output, which is the same for every minion."""
    start = _FROM_LINE_WITH_JINJA.sub("", _PRINTS_NOTHING.sub("", _COMMENT.sub("", text)))
    try:
        top = salt.utils.yaml.safe_load(start)
    except salt.utils.yaml.YAMLError:
        return {}
    return {env: _select(body, list) for env, body in _select(top, dict).items()}


def _select(mapping: object, kind: type) -> dict[str, Any]:
    return {key: item for key, item in mapping.items() if isinstance(item, kind)} if isinstance(mapping, dict) else {}
