"""Decides which scalars of a tree are secrets, and reads their values."""

import contextlib
import dataclasses
import re
from collections.abc import Callable, Iterator
from typing import Any

import jinja2
import salt.utils.yaml
import yaml

from ..export.known_secrets import KnownSecrets
from ..export.secret_guess import embedded_secrets, is_doubtful_path, looks_random, looks_secret
from ..export.values import ENCRYPTED, matches_any
from ..export.wording import some_of
from ..outline import NoOutline, to_outline
from .copies import link_copies
from .guesses import may_be_secret
from .occurrence import Occurrence
from .scalars import (
    EXPRESSION,
    JINJA_TAG,
    Scalar,
    find_jinja_strings,
    find_named_literals,
    find_scalars,
    has_computed_ending,
)
from .tree_files import TreeFile

GPG_MESSAGE = re.compile(r"-----BEGIN PGP MESSAGE-----.*?-----END PGP MESSAGE-----", re.S)
_OTHER_BRANCH = re.compile(r"\{%[-+]?\s*(elif|else)\b")
_PRINTED_LITERAL = re.compile(
    r"""(?:default\(|get\W*\([^(),]*,|\belse|\bor)\s*["'][^"']+["']|\{\{\s*["'][^"']+["']\s*(?:if\b|\}\})"""
)
_PRIVATE_KEY = re.compile(r"-----BEGIN [A-Z ]*PRIVATE KEY")


@dataclasses.dataclass
class Selection:
    """The runner's globs, and those of the keys that the master decrypts after rendering."""

    secrets: list[str]
    plain: list[str]
    secret_files: list[str]
    decrypted_keys: list[str]


class _Unmovable(Exception):
    """The message gives the reason and the next step."""


class SecretFinder:
    """``decrypt`` is Salt's gpg renderer, except that it returns what it can't decrypt unchanged."""

    def __init__(self, selection: Selection, decrypt: Callable[[Any], Any]) -> None:
        self._selection, self._decrypt = selection, decrypt
        self.known = KnownSecrets()
        self._unmatched_globs = {*selection.secrets, *selection.secret_files}
        self._unmatched_plain = set(selection.plain)
        self._paths: set[tuple[str, ...]] = set()
        # The reason for each location.
        self.not_moved: dict[str, str] = {}
        self._handled: dict[TreeFile, list[Scalar]] = {}

    def find(self, files: list[TreeFile]) -> list[Occurrence]:
        """Return the certain secrets and the guesses, each with its ``answer``."""
        self.candidates = candidates = [candidate for file in files for candidate in self._read_file(file)]
        secrets = set()
        for found in candidates:
            file, scalar, text = found.file, found.scalar, str(found.value)
            is_certain = self._is_named_secret(file, scalar) or found.was_encrypted
            if found.answer != "keep":
                found.answer = "move" if is_certain else "?"
            # Nobody can review a value that the runner can't move, so only a likely secret is reported there.
            is_guess = may_be_secret(file.blanked, scalar, text) if file.is_patchable else _is_likely(scalar, text)
            if is_certain or is_guess or (file.is_patchable and looks_random(scalar.keys[-1], text)):
                secrets.add(found)
            if found.answer != "keep" and (is_certain or is_guess):
                self.known.add(scalar.keys[-1], text, found.was_encrypted)
        movable = []
        for found in candidates:
            if found in secrets or self.known.is_in_key(str(found.value)):
                self._handled[found.file].append(found.scalar)
                if found.file.is_patchable:
                    movable.append(found)
                elif found.answer != "keep":
                    self.not_moved[found.location] = _describe_unpatchable(found.file)
        for file in files:
            self._report_leftovers(file)
        link_copies([found for found in movable if found.answer != "keep"])
        for found in movable:
            # The rest of the value becomes readable.
            if found.parts and found.was_encrypted and ":".join(found.scalar.keys) not in self._selection.secrets:
                found.answer = "?"
        return movable

    def describe_unmatched(self) -> Iterator[str]:
        for glob in sorted(self._unmatched_globs):
            if glob in self._selection.secrets:
                yield f"secrets={glob} matches nothing: {self._suggest_paths(glob)}"
            else:
                yield f"secret_files={glob} matches nothing: name a file as the top file does, such as private.db"
        for glob in sorted(self._unmatched_plain):
            yield f"plain={glob} matches nothing: {self._suggest_paths(glob)}"

    def _suggest_paths(self, glob: str) -> str:
        """Recognize a nested key without its parents, and a secret's name, which has slashes and may have a prefix."""
        wanted = glob.replace("/", ":")
        paths = {":".join(keys).replace(EXPRESSION, "*") for keys in self._paths}
        similar = {path for path in paths if matches_any(f":{path}", [f"*:{wanted}"])}
        if similar := (similar or {path for path in paths if wanted.endswith(f":{path}")}) - {glob}:
            return f"did you mean {some_of(similar)}?"
        return "give the value's whole path, with colons between the keys, such as db:password"

    def _is_named_plain(self, scalar: Scalar) -> bool:
        globs = _match_keys(scalar, self._selection.plain)
        self._unmatched_plain -= globs
        return bool(globs)

    def _read_file(self, file: TreeFile) -> Iterator[Occurrence]:
        self._handled[file] = []
        if file.name == "top.sls" or not (file.is_patchable or file.name.endswith((".yaml", ".yml", ".json", ".sls"))):
            return
        strings = find_jinja_strings(file.text) if file.is_template else ()
        for scalar in sorted([*find_scalars(file.blanked), *strings], key=lambda scalar: scalar.start):
            self._paths.update(scalar.keys[: index + 1] for index in range(len(scalar.keys)))
            is_plain = self._is_named_plain(scalar) and not _match_keys(scalar, self._selection.secrets)
            if is_plain and not ENCRYPTED.search(file.text, scalar.start, scalar.end):
                self._handled[file].append(scalar)
                with contextlib.suppress(_Unmovable):
                    yield from (dataclasses.replace(found, answer="keep") for found in self._read_scalar(file, scalar))
            elif scalar.keys != ("include",):
                try:
                    yield from self._read_scalar(file, scalar)
                except _Unmovable as reason:
                    self.not_moved[file.locate(scalar.start)] = str(reason)
                    self._handled[file].append(scalar)

    def _read_scalar(self, file: TreeFile, scalar: Scalar) -> list[Occurrence]:
        source, blanked = file.text[scalar.start : scalar.end], file.blanked[scalar.start : scalar.end]
        is_encrypted = bool(ENCRYPTED.search(source))
        if is_encrypted:
            self._require_decryption(file, scalar, source)
        if re.match(r"!\S* +&", source):
            if is_encrypted or self._is_secret(file, scalar, source):
                raise _Unmovable("the anchor would be lost: put it before the tag, and run this again")
            return []
        # Decryption drops the final line breaks.
        is_constant = source == blanked and (is_encrypted or not has_computed_ending(file.text, file.blanked, scalar))
        if is_constant or scalar.is_jinja_string:
            value = self._read_encrypted(file, scalar, source) if is_encrypted else _parse(file, scalar, source)
            return [] if value is None else [Occurrence(file, scalar, value, is_encrypted)]
        if is_encrypted and (branches := self._read_branches(file, scalar)):
            return branches
        has_literal = EXPRESSION not in blanked or _PRINTED_LITERAL.search(source)
        has_password = any(EXPRESSION not in password for password in embedded_secrets(blanked))
        if is_encrypted or has_password or (self._is_secret(file, scalar, blanked) and has_literal):
            raise _Unmovable("the value contains Jinja: create the secret, and write its lookup by hand")
        return []

    def _require_decryption(self, file: TreeFile, scalar: Scalar, source: str) -> None:
        if not file.is_patchable:
            raise _Unmovable(_describe_unpatchable(file))
        if "NACL[" in source:
            raise _Unmovable("the value is encrypted with nacl: create the secret, and write its lookup by hand")
        if not ("gpg" in file.renderers or file.is_imported or _match_keys(scalar, self._selection.decrypted_keys)):
            raise _Unmovable("the master doesn't decrypt this value: if it should, add gpg to the file's renderers")

    def _read_encrypted(self, file: TreeFile, scalar: Scalar, source: str) -> Any:
        if "gpg" in file.renderers[: file.renderers.index("yaml")]:
            # The plaintext becomes part of the YAML.
            plaintext = self._decrypt(source.replace("\r", ""))
            is_data = isinstance(plaintext, str) and not (file.is_template and JINJA_TAG.search(plaintext))
            value = _parse(file, scalar, plaintext) if is_data else None
        else:
            value = self._decrypt(_parse(file, scalar, source))
        if value is None:
            raise _Unmovable("the gpg block isn't a single value: create its secrets, and write their lookups by hand")
        if ENCRYPTED.search(str(value)):
            raise _Unmovable("this master can't decrypt the value: check the key in gpg_keydir")
        return value

    def _read_branches(self, file: TreeFile, scalar: Scalar) -> list[Occurrence]:
        """Read a block scalar that has one gpg message in each branch of an ``if``, and nothing else."""
        header = GPG_MESSAGE.sub("", file.blanked[scalar.start : scalar.end]).strip()
        between = GPG_MESSAGE.split(file.text[scalar.start : scalar.end])[1:-1]
        if header not in ("|", "|-") or not all(map(_OTHER_BRANCH.search, between)):
            return []
        branches = []
        for message in GPG_MESSAGE.finditer(file.text, scalar.start, scalar.end):
            branch = dataclasses.replace(scalar, start=message.start(), end=message.end())
            indentation = file.blanked[file.blanked.rfind("\n", 0, branch.start) : branch.start]
            value = self._read_encrypted(file, branch, header + indentation + message[0])
            branches.append(Occurrence(file, branch, value, True, (scalar.start, scalar.start + len(header))))
        return branches

    def _is_secret(self, file: TreeFile, scalar: Scalar, text: str) -> bool:
        return self._is_named_secret(file, scalar) or _is_likely(scalar, text)

    def _is_named_secret(self, file: TreeFile, scalar: Scalar) -> bool:
        globs = _match_keys(scalar, self._selection.secrets)
        for name in (file.name, file.stem, file.stem.replace("/", ".")) if not scalar.is_jinja_string else ():
            globs.update(glob for glob in self._selection.secret_files if matches_any(name, [glob]))
        self._unmatched_globs -= globs
        return bool(globs)

    def _report_leftovers(self, file: TreeFile) -> None:
        """Report secrets outside any scalar, as in a comment, a key or a file of another format."""
        text = file.text
        for scalar in self._handled[file]:
            text = text[: scalar.start] + " " * (scalar.end - scalar.start) + text[scalar.end :]
        for scalar in find_named_literals(text) if file.is_template else ():
            is_plain = self._is_named_plain(scalar)
            if not is_plain and looks_secret(scalar.keys, text[scalar.start : scalar.end]):
                reason = "the value is part of a Jinja expression: create the secret, and write its lookup by hand"
                self.not_moved.setdefault(file.locate(scalar.start), reason)
        for line in re.finditer(r".+", text):
            if ENCRYPTED.search(line[0]) or _PRIVATE_KEY.search(line[0]) or self.known.is_in_key(line[0]):
                reason = "a secret appears outside a YAML value: remove it, or write its lookup by hand"
                reason = reason if file.is_patchable else _describe_unpatchable(file)
                self.not_moved.setdefault(file.locate(line.start()), reason)


def _is_likely(scalar: Scalar, text: str) -> bool:
    return looks_secret(scalar.keys, text) or is_doubtful_path(scalar.keys, text)


def _describe_unpatchable(file: TreeFile) -> str:
    cause = "uses another renderer" if file.renderers else "is not an SLS file or imported YAML"
    return f"the file {cause}: move the value to an SLS file that uses Jinja and YAML"


def _match_keys(scalar: Scalar, globs: list[str]) -> set[str]:
    """Return the globs that name the scalar's pillar, its path, or a mapping above it."""
    paths = [":".join(scalar.keys[: index + 1]) for index in range(len(scalar.keys))]
    return {glob for glob in globs for path in (paths if ":" in glob else paths[:1]) if matches_any(path, [glob])}


def _parse(file: TreeFile, scalar: Scalar, source: str) -> Any:
    """Return None for anything that can't be a secret."""
    with contextlib.suppress(yaml.YAMLError, jinja2.TemplateError, ValueError, NoOutline):
        if scalar.is_jinja_string:
            return jinja2.Environment().compile_expression(source)() or None
        # The line breaks after a block scalar are part of its value.
        rest = file.text[scalar.end :]
        breaks = "\n" * rest[: len(rest) - len(rest.lstrip())].count("\n")
        [value] = salt.utils.yaml.safe_load(f"{' ' * scalar.indent}key: {source}{breaks}").values()
        to_outline(value)
        return value if type(value) in (str, bytes, int, float) and value != "" else None
    return None
