"""Decides from a proof which secrets must stay in the tree, and says what to do about each."""

import dataclasses
from collections.abc import Iterator

from ..lookup_names import LOOKUP_FUNCTION
from .consumers import find_on_line, hide_literals, list_edits
from .lint import find_bare_prints, find_lookups
from .occurrence import Occurrence
from .proof import Proof
from .rewrite import group_by_file, group_by_lookup, write_lookup
from .tree_files import TreeFile

# How many of a file's secrets a minion may look up without receiving them.
_MAX_UNRECEIVED = 10
_Reasons = Iterator[tuple[Occurrence, str]]


def find_culprits(proof: Proof, secrets: list[Occurrence]) -> dict[Occurrence, str]:
    """Return the secrets that must stay in their files, with the reason."""
    # A minion whose pillar changed has no trial rotation, so nothing else is known yet.
    if not (reasons := [*_find_changed(proof, secrets)]):
        reasons = [*_find_unreceived(proof, secrets), *_find_unsafe(proof, secrets), *_find_unproved(proof, secrets)]
    return dict(reversed(reasons))


def _find_changed(proof: Proof, secrets: list[Occurrence]) -> _Reasons:
    blamed = set()
    for minion, result in proof.results.items():
        if not (suspects := result.get("suspects")):
            continue
        unavailable = set(suspects["unavailable"])
        read = [secret for secret in secrets if secret.file.path in result["patched"]]
        named = _select(read, unavailable or set(suspects["names"]))
        # A new value can also change a lookup that the tree already has.
        read = read or _select(secrets, unavailable or set(result["looked_up"]))
        # A value that a template passes on is more likely to change than one that is replaced where it is used.
        for secret in filter(lambda secret: secret not in blamed, _prefer_indirect(named or read)):
            reason = f"a lookup would change the pillar of {minion}: check how the templates use this value"
            if secret.name in unavailable:
                reason = f"{minion} can't look up the stored secret {secret.name}: check its collection"
            blamed.add(secret)
            yield secret, reason


def _find_unreceived(proof: Proof, secrets: list[Occurrence]) -> _Reasons:
    by_file = group_by_file(secrets)
    for minion, result in proof.results.items():
        if len(unreceived := set(result.get("unreceived", ()))) <= _MAX_UNRECEIVED:
            continue
        for file in [file for file in by_file if file.path in result["patched"]]:
            read = (secret for secret in by_file[file] if secret.reader in (None, minion))
            count = len(unreceived.intersection(one.name for secret in read for one in secret.list_lookups()))
            for secret in by_file.pop(file) if count > _MAX_UNRECEIVED else ():
                problem = f"{minion} would look up {count} secrets in this file that it never receives"
                yield secret, f"{problem}: create the secret, and write {_suggest_row(secret)}"


def _find_unsafe(proof: Proof, secrets: list[Occurrence]) -> _Reasons:
    reasons = dict.fromkeys(
        [*proof.collect("unsafe_names"), *(name for name, *_ in proof.collect("unsafe_lines"))],
        "a new value may not arrive intact: pass it through yaml_encode or yaml as the last step before printing",
    )
    for unsafe in reversed(proof.unsafe_lines):
        reasons[unsafe.name] = _describe_unsafe_line(unsafe.file, unsafe.line, unsafe.is_collection)
    in_use = {name for file in proof.files for _, name in find_lookups(file)} if reasons else set()
    for name, users in group_by_lookup(secrets).items():
        for secret in _prefer_indirect(users) if name in reasons else ():
            # Otherwise the cause is a lookup that the tree already has, which the report lists.
            if _is_indirect(secret) or name not in in_use:
                yield secret, reasons[name]


def _find_unproved(proof: Proof, secrets: list[Occurrence]) -> _Reasons:
    """Find the unsafe lines that no minion has reached."""
    by_file = group_by_file(secrets)
    for file in proof.files:
        if not (prints := list(find_bare_prints(file, by_file))):
            continue
        edits = list_edits(file, proof.encoded)
        for offset in dict.fromkeys(offset for offset, _ in prints):
            if not any(start <= offset < end for start, end, _ in edits):
                reason = _describe_unsafe_line(file, file.text.count("\n", 0, offset) + 1, is_collection=False)
                yield from ((secret, reason) for start, secret in prints if start == offset)


def _describe_unsafe_line(file: TreeFile, line: int, is_collection: bool) -> str:
    advice = "build the whole value in Jinja, and write {{ ('...' ~ VARIABLE) | yaml_encode }}"
    if len(consumers := find_on_line(file, line)) == 1:
        advice = f"write {hide_literals(consumers[0].encode(is_collection))}"
    problem = f"{file.label}:{line} prints it without escaping, so a rotation could break it"
    return f"{problem}: {advice} there, and run this again"


def _suggest_row(secret: Occurrence) -> str:
    if secret.scalar.is_jinja_string:
        return f"salt['{LOOKUP_FUNCTION}']('{secret.name}') if opts.id == 'MINION' else none"
    return write_lookup(dataclasses.replace(secret, parts=(), reader="MINION"))


def _select(secrets: list[Occurrence], names: set[str]) -> list[Occurrence]:
    return [secret for secret in secrets if any(source.name in names for source in secret.list_lookups())]


def _prefer_indirect(secrets: list[Occurrence]) -> list[Occurrence]:
    return list(filter(_is_indirect, secrets)) or secrets


def _is_indirect(secret: Occurrence) -> bool:
    return secret.file.is_imported or secret.scalar.is_jinja_string
