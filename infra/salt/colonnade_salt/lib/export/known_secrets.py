"""Finds the secrets that the export knows inside other strings, so that no copy is stored readable or printed."""

import base64
import json
import re
import urllib.parse
from collections.abc import Iterator

from ..masking import MASK
from ..outline import write_key, write_step
from .secret_guess import embedded_secrets, names_secret

# Shorter strings turn up by chance. Eight characters are enough if they are more than a word.
_SHORTEST, _SHORTEST_WORD = 8, 12
_WORDS = re.compile(r"[A-Za-z][a-z_ -]*")
_NUMBERED_NAME = re.compile(r"[A-Za-z][a-z_-]*[0-9]{1,3}")
# One or two words, a host name, a path, a URL or an address.
_ORDINARY = re.compile(r"[a-z_]+(-[a-z_]+)?|(?=.*[./:])[a-z0-9_.@:/-]+")
# Such a run of letters and digits makes it a token, as in `abcdef.0123456789abcdef`.
_TOKEN = re.compile(r"\b(?=[a-z]*[0-9])(?=[0-9]*[a-z])[a-z0-9]{16,}")


def is_ordinary(text: str) -> bool:
    """Whether unrelated settings are likely to contain the same string."""
    return bool(_ORDINARY.fullmatch(text)) and not _TOKEN.search(text) and not any(embedded_secrets(text))


class KnownSecrets:
    def __init__(self) -> None:
        # The first characters -> each secret that starts with them -> whether a key that contains it is secret too.
        self._by_start: dict[str, dict[str, bool]] = {}
        # Each encoded or literal form -> its secret.
        self._of_form: dict[str, str] = {}
        # Every secret, however short or ordinary.
        self._all: set[str] = set()

    def add(self, key: str, text: str, is_certain: bool = False) -> None:
        """Add the value of a secret field. Unless it is certain to be a secret, an ordinary string is ignored."""
        self._all.update([text.strip(), *embedded_secrets(text)])
        for password in embedded_secrets(text):
            self._add(password, True)
            self._add(urllib.parse.unquote(password), True)
        is_certain = is_certain or names_secret(key)
        if is_certain or not is_ordinary(text.strip()):
            self._add(text.strip(), is_certain)

    def _add(self, text: str, is_certain: bool) -> None:
        is_words = bool(_WORDS.fullmatch(text))
        if len(text) < (_SHORTEST_WORD if is_words or text.isdigit() else _SHORTEST):
            return
        # A password such as `elasticsearch` must not turn every key with that word into a secret.
        counts_in_keys = not is_words or (is_certain and not text.isalpha())
        # Neither must a name such as `backup01` that merely appears next to a password.
        counts_in_keys = counts_in_keys and (is_certain or not _NUMBERED_NAME.fullmatch(text))
        for form in {text, write_step(write_key(text)), *_encodings(text)}:
            forms = self._by_start.setdefault(form[:_SHORTEST], {})
            forms[form] = forms.get(form, False) or counts_in_keys
            # The encoded form may be known by itself, as the password of a URL.
            if form != text or form not in self._of_form:
                self._of_form[form] = text

    def is_in_value(self, text: str) -> bool:
        return any(self._find(text))

    def found_in(self, text: str) -> set[str]:
        """The secrets that the text contains, in any encoding."""
        return {secret for form, _ in self._find(text) for secret in (form, self._of_form[form])}

    def is_in_key(self, key: str) -> bool:
        return any(counts_in_keys for _, counts_in_keys in self._find(key))

    def masked(self, report: object) -> object:
        """Mask each secret in the report. Reports quote keys, but never values."""
        if isinstance(report, dict):
            return {self.masked(key): self.masked(item) for key, item in report.items()}
        if isinstance(report, list):
            return list(map(self.masked, report))
        if isinstance(report, str):
            for secret in sorted({one for one, in_keys in self._find(report) if in_keys}, key=len, reverse=True):
                report = report.replace(secret, MASK)
        return report

    def scrubbed(self, text: str) -> str:
        """Mask a message from another program, which may quote any value. A short secret counts as a whole word."""
        for secret in sorted({one for one, _ in self._find(text)}, key=len, reverse=True):
            text = text.replace(secret, MASK)
        for secret in sorted((one for one in self._all if one and one in text), key=len, reverse=True):
            text = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)", MASK, text)
        return text

    def _find(self, text: str) -> Iterator[tuple[str, bool]]:
        for at in range(len(text) - _SHORTEST + 1):
            if forms := self._by_start.get(text[at : at + _SHORTEST]):
                yield from (pair for pair in forms.items() if text.startswith(pair[0], at))


def _encodings(text: str) -> Iterator[str]:
    raw = text.encode(errors="replace")
    yield from (urllib.parse.quote(raw), urllib.parse.quote(raw, safe=""), urllib.parse.quote_plus(raw))
    yield json.dumps(text)[1:-1]
    # Within a longer string such as `user:password`, the Base64 depends on the offset, and both ends vary.
    for offset, start in enumerate((0, 2, 3)):
        yield base64.b64encode(bytes(offset) + raw).decode()[start : (offset + len(raw)) * 4 // 3]
