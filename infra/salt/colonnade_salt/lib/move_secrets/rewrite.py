"""Replaces the secrets in a file with lookups, and leaves everything else as it was."""

import dataclasses
import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import jinja2
import salt.utils.hashutils
import salt.utils.yaml
import salt.utils.yamlencoding
import yaml

from ..export.values import ENCRYPTED
from ..lookup_names import LOOKUP_FUNCTION
from .occurrence import Copy, Occurrence
from .scalars import JINJA_TAG
from .tree_files import SHEBANG, TreeFile

# A span of a file, and what replaces it.
Edit = tuple[int, int, str]
# Jinja's urlencode leaves slashes alone.
URL_FILTERS = " | urlencode | replace('/', '%2F')"
_HEADER_COMMENT = re.compile(r"(?:!\S+ +)?[|>][-+\d]*( +#[^\r\n]*)")


def group_by_file(secrets: list[Occurrence]) -> dict[TreeFile, list[Occurrence]]:
    by_file: dict[TreeFile, list[Occurrence]] = {}
    for secret in secrets:
        by_file.setdefault(secret.file, []).append(secret)
    return by_file


def group_by_lookup(secrets: list[Occurrence]) -> dict[str, list[Occurrence]]:
    by_name: dict[str, list[Occurrence]] = {}
    for secret in secrets:
        for source in secret.list_lookups():
            by_name.setdefault(source.name, []).append(secret)
    return by_name


def rewrite(file: TreeFile, secrets: list[Occurrence], other_edits: Iterable[Edit] = ()) -> str:
    parts, position = [], 0
    edits = {edit for secret in secrets for edit in _list_edits(secret)}
    for start, end, replacement in sorted(edits.union(other_edits)):
        parts += [_escape(file, file.text[position:start]), replacement]
        position = end
    return _update_renderers(file, "".join(parts) + _escape(file, file.text[position:]))


def keeps_values(file: TreeFile, secrets: list[Occurrence], decrypt: Callable[[Any], Any]) -> bool:
    """Compare a file that has no Jinja with its patched version. The result holds for every minion, present or new."""
    environment = jinja2.Environment(keep_trailing_newline=True)
    environment.filters["yaml_encode"] = salt.utils.yamlencoding.yaml_encode
    environment.filters["base64_encode"] = salt.utils.hashutils.base64_b64encode
    # A row's condition depends on how other files use it, which the proof checks.
    secrets = [dataclasses.replace(secret, reader=None) for secret in secrets]
    sources = (source for secret in secrets for source in secret.list_lookups())
    functions = {LOOKUP_FUNCTION: {source.name: source.value for source in sources}.get}

    def load(text: str) -> str:
        if "gpg" in file.renderers[: file.renderers.index("yaml")]:
            return repr(salt.utils.yaml.safe_load(decrypt(text.replace("\r", ""))))
        return repr(decrypt(salt.utils.yaml.safe_load(text)))

    try:
        return load(file.text) == load(environment.from_string(rewrite(file, secrets)).render(salt=functions))
    except (yaml.YAMLError, jinja2.TemplateError, ValueError):
        return False


def write_lookup(secret: Occurrence) -> str:
    """Return what replaces a YAML scalar."""
    template = "!!binary {{ %s | base64_encode }}" if isinstance(secret.value, bytes) else "{{ %s | yaml_encode }}"
    return template % _write_expression(secret)


def write_string(text: str) -> str:
    """Return a Jinja literal. Its braces are escaped, so that no reader of the source takes them for a tag's end."""
    return re.sub(r"\{(?=[{%#])|(?<=[}%#])\}", lambda brace: f"\\x{ord(brace[0]):x}", ascii(text))


def _write_expression(secret: Occurrence) -> str:
    expression = " ~ ".join(map(_write_part, secret.parts or [Copy(secret, False)]))
    if secret.reader is None:
        return f"({expression})" if secret.parts else expression
    # Unlike the grain, a minion can't choose its opts.id.
    other = "''" if isinstance(secret.value, bytes) else "none"
    return f"({expression} if opts.id == {write_string(secret.reader)} else {other})"


def _write_part(part: str | Copy) -> str:
    if isinstance(part, str):
        return write_string(part)
    return f"salt['{LOOKUP_FUNCTION}']('{part.source.name}')" + URL_FILTERS * part.is_url_encoded


def _list_edits(secret: Occurrence) -> Iterator[Edit]:
    file, start, end = secret.file, secret.scalar.start, secret.scalar.end
    if secret.scalar.is_jinja_string:
        yield start, end, _write_expression(secret)
        return
    lookup = write_lookup(secret)
    tags = JINJA_TAG.finditer(file.text) if file.is_template and "endraw" in file.text else ()
    if any(tag.start("raw") <= start < tag.end("raw") for tag in tags):
        lookup = "{% endraw %}" + lookup + "{% raw %}"
    if comment := _HEADER_COMMENT.match(file.text, start):
        lookup += _escape(file, comment[1])
    if secret.block_header:
        # If no branch applies, the value must remain an empty string rather than become null.
        yield *secret.block_header, "!!str"
    yield start, end - (file.text[end - 1] == "\r"), lookup


def _escape(file: TreeFile, text: str) -> str:
    """In a file that gains Jinja, text that only looks like Jinja must stay text."""
    return text if "jinja" in file.renderers else re.sub(r"\{[{%#]", r"{{ '\g<0>' }}", text)


def _update_renderers(file: TreeFile, text: str) -> str:
    renderers = file.renderers if "jinja" in file.renderers else ["jinja", *file.renderers]
    shebang = SHEBANG.match(text)
    # A template may get ciphertext from elsewhere, and the gpg renderer also turns bytes into text where it can.
    if shebang and not (file.is_template or ENCRYPTED.search(text) or "!!binary" in text):
        renderers = [name for name in renderers if name != "gpg"]
    if renderers == file.renderers:
        return text
    newline = "\r\n" if "\r\n" in text else "\n"
    return "#!" + "|".join(renderers) + (text[shebang.end() :] if shebang else newline + text.removeprefix("\ufeff"))
