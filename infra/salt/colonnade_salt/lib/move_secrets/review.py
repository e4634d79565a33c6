"""The file in which a person decides what moves, and under which name. It never contains a value."""

import collections
import dataclasses
import os
import pathlib
import re

from ..errors import misconfigured
from ..export.known_secrets import KnownSecrets
from ..files import decode_text, unreadable
from .names import MAX_NAME_LENGTH
from .patches import require_writable_folder, write_private_file
from .places import Address, Place

_TITLE = "# The review of colonnade.move_secrets."
_HEADER = f"""{_TITLE} Each line has an answer, a secret's name and a place.
# Replace each ? with move or keep. You may also change the names, but not the places.
# Every run rewrites this file, and keeps your answers and names.

"""
_LINE = re.compile(r"(move|keep|\?)\s+(\S+)\s+(.* >.*)", re.I)
_NAME = re.compile(r"[\w.@+-]+(/[\w.@+-]+)*", re.A)


@dataclasses.dataclass
class Answer:
    answer: str
    name: str
    # The file and line.
    location: str


def read_review(path: str) -> dict[str, Answer]:
    """Return the answer for each place's label. Raises ``misconfigured`` for any other kind of file."""
    require_writable_folder(path, "the review")
    if not os.path.lexists(path):
        return {}
    if not os.path.isfile(path):
        raise misconfigured(f"{path} is not a file: choose another name for review=")
    try:
        text = decode_text(pathlib.Path(path).read_bytes())
    except (OSError, UnicodeDecodeError) as error:
        raise misconfigured(unreadable("the review", path, error)) from None
    lines = [re.sub(r"(^|\s)#.*", "", line).strip() for line in text.splitlines()]
    if text.strip() and _TITLE not in text and not any(map(_LINE.fullmatch, lines)):
        raise misconfigured(f"{path} exists and is not an earlier review: choose another name for review=")
    answers: dict[str, Answer] = {}
    for location, line in ((f"{path}:{number}", line) for number, line in enumerate(lines, 1) if line):
        if not (fields := _LINE.fullmatch(line)):
            raise misconfigured(f"{location}: a line must have move, keep or ?, then a name, and then its place")
        if not _is_name(fields[2]):
            rule = (
                f"up to {MAX_NAME_LENGTH} letters, digits and _.@+-, with slashes between its parts, as in db/password"
            )
            raise misconfigured(f"{location}: a name must have {rule}")
        answer = Answer(fields[1].lower(), fields[2], location)
        earlier = answers.setdefault(" ".join(fields[3].split()), answer)
        if (earlier.answer, earlier.name) != (answer.answer, answer.name):
            raise misconfigured(f"{location}: this place is also at {earlier.location}: delete one of the lines")
    return answers


def format_label(address: Address, known: KnownSecrets) -> str:
    return " ".join(str(known.masked(address.describe())).replace("#", " ").split())


def label_places(places: list[Place], known: KnownSecrets) -> None:
    """Repeated labels include their count, so that adding a list item can't pass an answer on to its neighbor."""
    labels = [format_label(place.address, known) for place in places]
    totals, seen = collections.Counter(labels), collections.Counter[str]()
    for place, label in zip(places, labels, strict=True):
        seen[label] += 1
        place.label = label if totals[label] == 1 else f"{label} ({seen[label]} of {totals[label]})"


def write_review(path: str, places: list[Place], known: KnownSecrets) -> None:
    width = min(40, max((len(place.name) for place in places), default=0))
    lines = []
    for place in places:
        locations = " ".join(str(known.masked(", ".join(secret.location for secret in place.secrets))).split())
        lines.append(f"{place.answer:4}  {place.name:{width}}  {place.label}  # {locations}\n")
    write_private_file(os.path.realpath(path), _HEADER + "".join(lines))


def _is_name(name: str) -> bool:
    # A name that the runner chose may end in a number.
    is_short = len(re.sub(r"-\d{1,6}$", "", name)) <= MAX_NAME_LENGTH
    has_dots = not {".", ".."}.isdisjoint(name.split("/"))
    return bool(_NAME.fullmatch(name)) and is_short and not has_dots and not name.startswith("colonnade_secret/")
