"""
Finds the scalars in the source of an SLS file, with their keys.

A YAML parser can't do this, because a template is YAML only after rendering, and then only one branch remains. So this
module blanks out the Jinja, and follows the indentation of what is left.
"""

import dataclasses
import re
from collections.abc import Iterator

import yaml

# Replaces each character of a `{{ … }}`. YAML treats this private-use character as a letter.
EXPRESSION = "\ue000"
JINJA_TAG = re.compile(
    r"(?P<open>\{%[-+]?\s*raw\s*[-+]?%\})(?P<raw>.*?)(?P<close>\{%[-+]?\s*endraw\s*[-+]?%\})"
    r"|\{\{.*?\}\}|\{%.*?%\}|\{#.*?#\}",
    re.S,
)
_QUOTED = r""""(?:[^"\\]|\\[\s\S])*"|'(?:[^']|'')*'"""
_KEY = re.compile(rf"""({_QUOTED}|[^\s"'#\[{{|>&!*](?:(?! #).)*?) *:(?:[ \t]+|$)""", re.M)
_LINE_START = re.compile(r" *((?:- +|-$)*)", re.M)
_PROPERTIES = re.compile(r"(?:&\S+ *)?((?:!\S* *)?)")
_PLAIN = re.compile(r".*?(?=[ \t]+#|[ \t]*$)", re.M)
_FLOW_TOKEN = re.compile(rf"(?<!\w)(?:{_QUOTED})|\s#.*|[\[\]{{}}]")
_JINJA_ASSIGNMENT = re.compile(rf"""(?:\bset\s+(\w+)\s*=|["']([\w.-]+)["']\s*:)\s*({_QUOTED})(?=\s*(?:[,}}]|-?%}}))""")
_NAMED_LITERAL = re.compile(r"""\b(\w+)(?:\s*=|["']\s*:)\s*(["'])((?:(?!\2).)+)\2(?=\s*(?:[,)}]|if\b))""")


@dataclasses.dataclass(frozen=True)
class Scalar:
    """The span includes a YAML tag, but not an anchor. ``indent`` is the column of the parent key or dash."""

    keys: tuple[str, ...]
    start: int
    end: int
    indent: int = 0
    is_jinja_string: bool = False


def blank_jinja(text: str) -> str:
    """Return text of the same length, without any Jinja."""

    def blank(tag: re.Match[str]) -> str:
        if tag["open"]:
            return " " * len(tag["open"]) + tag["raw"] + " " * len(tag["close"])
        if tag[0].startswith("{{"):
            return EXPRESSION * len(tag[0])
        before = text[text.rfind("\n", 0, tag.start()) + 1 : tag.start()]
        if not before.strip() and len(before) < len(tag[0]) and "-" not in (tag[0][2], tag[0][-3]):
            # A statement prints nothing, so it must not add to the indentation of the text after it.
            return f"\n{before}".rjust(len(tag[0]))
        return re.sub(r".", " ", tag[0])

    return JINJA_TAG.sub(blank, text)


def find_jinja_strings(text: str) -> Iterator[Scalar]:
    """Yield the string literals that a statement assigns to a variable or a key."""
    for tag in JINJA_TAG.finditer(text):
        if tag[0].startswith("{%") and not tag["open"]:
            for match in _JINJA_ASSIGNMENT.finditer(text, *tag.span()):
                yield Scalar((match[1] or match[2],), *match.span(3), is_jinja_string=True)


def find_named_literals(text: str) -> Iterator[Scalar]:
    """Yield the contents of the strings that follow a name anywhere in Jinja, as in ``dict(password='…')``."""
    for tag in JINJA_TAG.finditer(text):
        for match in _NAMED_LITERAL.finditer(text, *tag.span()) if not tag["open"] else ():
            yield Scalar((match[1],), *match.span(3), is_jinja_string=True)


def has_computed_ending(text: str, blanked: str, scalar: Scalar) -> bool:
    """Whether the Jinja after a block scalar decides how many line breaks end its value."""
    header = re.compile(r"[|>]\d?([-+]?)").match(text, scalar.start)
    gap = text[scalar.end : _match(re.compile(r"\s*"), blanked, scalar.end).end()]
    if not header or header[1] == "-" or not gap.strip():
        return False
    return header[1] == "+" or "\n" not in re.sub(r"\s*\{[%#]-|-[%#]\}\s*", "", gap)


def find_scalars(blanked: str) -> Iterator[Scalar]:
    text = blanked.replace("\r", " ").replace("\ufeff", "\n") + "\n"
    # The column of each enclosing key and dash. A dash has no key.
    parents: list[tuple[int, str | None]] = []
    position = 0
    while position < len(text):
        value_start = _read_line_start(text, position, parents)
        if value_start is not None:
            keys = tuple(key for _, key in parents if key is not None)
            indent = parents[-1][0] if parents else -1
            start, content = _match(_PROPERTIES, text, value_start).span(1)
            position = _find_value_end(text, content, indent)
            if text[content] in "[{":
                yield from _find_in_flow(text[content:position], content, keys)
            elif position > content and keys:
                yield Scalar(keys, start, position, indent)
        position = text.index("\n", position) + 1


def _read_line_start(text: str, position: int, parents: list[tuple[int, str | None]]) -> int | None:
    """Update ``parents`` with the line's dashes and key, and return where its value starts."""
    line_end = text.index("\n", position)
    line = text[position:line_end].strip(f" \t{EXPRESSION}")
    if line in ("", "---") or line.startswith("#"):
        return None
    first, after_dashes = _match(_LINE_START, text, position).span(1)
    column, has_dash = first - position, after_dashes > first
    # A list may have the same indentation as its key.
    while parents and parents[-1][0] >= column + (has_dash and parents[-1][1] is not None):
        parents.pop()
    parents.extend((index - position, None) for index in range(first, after_dashes) if text[index] == "-")
    if not (key := _KEY.match(text, after_dashes, line_end)):
        return after_dashes
    parents.append((after_dashes - position, key[1].strip("\"'")))
    return key.end()


def _find_value_end(text: str, start: int, indent: int) -> int:
    if text[start] in "\n#*":
        return start
    if text[start] in "[{":
        return _find_flow_end(text, start)
    if text[start] in "|>":
        return _find_block_end(text, start, indent)
    if quoted := re.compile(_QUOTED).match(text, start):
        # Another branch may follow on the same line.
        return _match(_PLAIN, text, quoted.end()).end()
    end = _match(_PLAIN, text, start).end()
    # An expression may print nothing, or the start of a list.
    endings = ("#", "- ") if text[start] == EXPRESSION else ("#",)
    for line in _find_next_lines(text, start):
        if len(line[1]) <= indent or line[2].startswith(endings) or _KEY.match(line[2]):
            break
        end = _match(_PLAIN, text, line.start(2)).end()
    return end


def _find_block_end(text: str, start: int, indent: int) -> int:
    end, least_indent = start, indent + 1
    has_indicator = re.match(r".[-+]?\d", text[start : start + 3])
    for line in _find_next_lines(text, start):
        # An expression may print its own indentation.
        if len(line[1]) < least_indent and not line[2].strip(f" {EXPRESSION}"):
            continue
        if len(line[1]) < least_indent:
            break
        if end == start and not has_indicator:
            least_indent = len(line[1])
        end = line.end()
    return end


def _find_next_lines(text: str, position: int) -> Iterator[re.Match[str]]:
    """Yield the indentation and content of each following line that isn't blank."""
    return re.compile(r"\n( *)(\t*\S.*)").finditer(text, position)


def _find_flow_end(text: str, start: int) -> int:
    depth = 0
    for token in _FLOW_TOKEN.finditer(text, start):
        depth += (token[0] in ("[", "{")) - (token[0] in ("]", "}"))
        if depth == 0:
            return token.end()
    return start


def _find_in_flow(flow: str, offset: int, keys: tuple[str, ...]) -> list[Scalar]:
    try:
        events = list(yaml.parse(flow, yaml.SafeLoader))
    except yaml.YAMLError:
        return []
    scalars = []
    # Each open collection has its keys, whether it is a mapping, and its children so far.
    levels: list[tuple[tuple[str, ...], bool, list[str]]] = [(keys, False, [])]
    for event in events:
        if isinstance(event, yaml.CollectionEndEvent):
            levels.pop()
        elif isinstance(event, yaml.NodeEvent):
            path, is_mapping, children = levels[-1]
            is_key = is_mapping and len(children) % 2 == 0
            path = (*path, *children[-1:]) if is_mapping else path
            children.append(getattr(event, "value", ""))
            if isinstance(event, yaml.CollectionStartEvent):
                levels.append((path, isinstance(event, yaml.MappingStartEvent), []))
            elif children[-1] and path and not is_key:
                start = _match(_PROPERTIES, flow, event.start_mark.index).start(1)
                scalars.append(Scalar(path, offset + start, offset + event.end_mark.index))
    return scalars


def _match(pattern: re.Pattern[str], text: str, position: int) -> re.Match[str]:
    match = pattern.match(text, position)
    assert match, "the pattern matches the empty string"
    return match
