"""
Adds or removes one entry of a top-level list or mapping, and leaves every other byte of the file alone.

Anchors and unusual layouts can give a wrong result, so the caller must load the new text and check it.
"""

import json
import re
import sys

import yaml
from yaml.nodes import CollectionNode, MappingNode, Node, SequenceNode

_MARK = "  # added by Colonnade"
# Removing the last entry normally removes the key, because Salt can't handle a list that is null.
_KEEP_KEY_MARK = f"{_MARK} to an empty setting"


def append_setting(text: str, setting: str, entry: object, is_list: bool) -> str:
    separator = "\n" if text and not text.endswith("\n") else ""
    return f"{text}{separator}{setting}:\n  {_format_line(entry, is_list)}\n"


def insert_entry(text: str, setting: str, index: int, entry: object, is_list: bool, is_marked: bool) -> str:
    """``entry`` is a string, or a mapping with one key. Raises LookupError."""
    key, value = _find_setting(text, setting)
    spans = _list_spans(value)
    if isinstance(value, CollectionNode) and value.flow_style:
        item = json.dumps(entry) if is_list else json.dumps(entry)[1:-1]
        if index > 0:
            return _insert(text, spans[index - 1][1], f", {item}")
        return _insert(text, spans[0][0], f"{item}, ") if spans else _insert(text, value.end_mark.index - 1, item)
    key_end = _find_line_end(text, key.end_mark.index)
    first_line = re.search(r"\n( *)[^\s#]", text[key_end:])
    indent = first_line[1] if spans and first_line else " " * (key.start_mark.column + 2)
    mark = _KEEP_KEY_MARK if not spans else _MARK if is_marked else ""
    newline = "\r\n" if "\r\n" in text else "\n"
    position = _find_line_end(text, spans[index - 1][1]) if index > 0 else key_end
    return _insert(text, position, f"{newline}{indent}{_format_line(entry, is_list)}{mark}")


def delete_entry(text: str, setting: str, index: int) -> str:
    """The inverse of ``insert_entry``. Raises LookupError."""
    key, value = _find_setting(text, setting)
    spans = _list_spans(value)
    start, end = spans[index]
    if isinstance(value, CollectionNode) and value.flow_style:
        if index > 0:
            start = spans[index - 1][1]
        elif spans[1:]:
            end = spans[1][0]
        return text[:start] + text[end:]
    end = _find_line_end(text, end)
    shortened = _delete_lines(text, start, end)
    if spans[1:] or text[:end].endswith(_KEEP_KEY_MARK):
        return shortened
    return _delete_lines(shortened, key.start_mark.index, _find_line_end(shortened, key.end_mark.index))


def _format_line(entry: object, is_list: bool) -> str:
    flow: str = yaml.safe_dump([entry], default_flow_style=True, width=sys.maxsize, sort_keys=False).strip()[1:-1]
    return ("- " if is_list else "") + (flow[1:-1] if isinstance(entry, dict) else flow)


def _find_setting(text: str, setting: str) -> tuple[Node, Node]:
    try:
        root = yaml.compose(text, yaml.SafeLoader)
    except yaml.YAMLError:
        raise LookupError(setting) from None
    return {key.value: (key, value) for key, value in root.value}[setting]


def _list_spans(node: Node) -> list[tuple[int, int]]:
    if isinstance(node, MappingNode):
        return [(key.start_mark.index, _find_end(value)) for key, value in node.value]
    if isinstance(node, SequenceNode):
        return [(item.start_mark.index, _find_end(item)) for item in node.value]
    return []


def _find_end(node: Node) -> int:
    """The parser's own end of a block includes the comments that follow it."""
    if isinstance(node, CollectionNode) and not node.flow_style:
        return _list_spans(node)[-1][1]
    return int(node.end_mark.index)


def _find_line_end(text: str, end: int) -> int:
    """Find the line break after the character before ``end``. A block scalar ends with its own."""
    position = text.find("\n", end - 1)
    return len(text) if position < 0 else len(text[:position].removesuffix("\r"))


def _delete_lines(text: str, start: int, end: int) -> str:
    """Take the preceding line break, because the last line may have none of its own."""
    return text[:start].rpartition("\n")[0].removesuffix("\r") + text[end:]


def _insert(text: str, position: int, addition: str) -> str:
    return text[:position] + addition + text[position:]
