"""Marks the secret parts of a planned pillar, and builds its import record."""

import shlex

from ..outline import from_outline, write_key, write_path
from .facts import is_reference
from .markers import MERGE_OPTIONS
from .secrecy import CONTAINS_SECRET
from .secret_guess import is_doubtful_path, looks_random, readable
from .stored import scope_of
from .values import all_keys, as_removals, field_id, is_plain, keys_of, leaves, replaced


class Pillar:
    """
    A planned pillar. ``record`` has its outline as ``value``, without marks. Paths begin with the name.

    ``fields`` maps the path of each secret field to its scalar, and ``references`` some of these paths to the name of
    a shared secret. ``reasons`` are for the preview. ``problems`` stop the import.
    """

    def __init__(self, record, stored):
        self.name, self.scope, self.stored = record["name"], scope_of(record), stored
        self.is_whole, self.fields, self.references = False, {}, {}
        # The stored pillar is a whole secret. The import keeps it so, and a later request converts it to an outline.
        self.is_opening = False
        self.reasons, self.problems = set(), []
        # The paths that plain= leaves readable, although they look like a secret or contain one.
        self.exempted = set()
        # The paths that stay readable although they look random, and that plain= does not name.
        self.random = set()
        # The pillar has only nulls, which put the keys of later collections in order.
        self.is_placeholder = False
        self._record, self._outline, self._root = record, record["value"], (write_key(self.name),)

    def mark(self, secrecy, joins_lists, restructure=False):
        """Find the secrets. ``joins_lists``: Colonnade merges this name with ``deep_unique``."""
        if self.name == MERGE_OPTIONS:
            return
        may_open = restructure and self.stored.is_whole_secret and is_plain(self._outline)
        has_secret_key = any(map(secrecy.known.is_in_key, all_keys(self._outline)))
        is_certain = has_secret_key and any(map(secrecy.certain.is_in_key, all_keys(self._outline)))
        is_exempt = (secrecy.is_plain_now if is_certain else secrecy.is_plain)(self._root)
        if why := secrecy.why_whole(self.name):
            self._mark_whole(why)
        elif has_secret_key and not is_exempt:
            self._mark_whole("one of its keys contains a secret")
        elif self.stored.is_whole_secret and not (may_open or secrecy.is_plain_now(self._root)):
            self._mark_whole("it is a whole secret in the estate")
        else:
            self._mark_fields(secrecy)
            self.exempted.update([self._root] * has_secret_key)
            if joins_lists and any(path != keys_of(path) for path in self.fields):
                # A merge cannot tell that two secret fields are equal, so it would keep both items.
                self._mark_whole("pillar_merge_lists joins its lists, which have secrets")
        if has_secret_key and self.is_whole and (self.stored.has_outline or not is_plain(self._outline)):
            cure = "delete that pillar" if is_plain(self._outline) else "quote its number keys, or use keep="
            self.problems.append(f"one of its keys contains a secret, but only its values can be encrypted: {cure}")
        if self.is_placeholder and self.is_whole and "value" in self.record():
            self._refuse_placeholder(may_show_keys=not (has_secret_key or secrecy.is_encrypted_whole(self.name)))
        self.is_opening = may_open and not (self.is_whole or self.is_one_secret)
        self.problems.extend(self._find_exposed())

    def mark_doubtful_paths(self, secrecy, joins_lists):
        """Encrypt the passwords that may only be paths in a secret store. Those that must stay readable are listed."""
        for path, scalar in leaves(self._outline, self._root):
            keys = keys_of(path)
            if path in self.fields or not is_doubtful_path(keys, readable(scalar)) or secrecy.is_plain(path):
                continue
            if keys in map(keys_of, self.stored.plain) or (joins_lists and path != keys):
                self.random.add(keys)
            else:
                self.reasons.add(f"{write_path(keys)} looks like a secret, unless it is the path of one")
                self.fields[path] = scalar

    @property
    def is_one_secret(self):
        """Whether the whole pillar is a single secret field, with nothing readable next to it."""
        return self._root in self.fields

    def secret_references(self):
        """The paths of references to facts that count as secrets."""
        return {keys_of(path) for path, scalar in self.fields.items() if is_reference(scalar)}

    def record(self):
        """The record to import."""
        record = {field: value for field, value in self._record.items() if field != "value"}
        is_whole = self.is_whole or self.is_opening or (self.is_one_secret and not self.references)
        if is_plain(self._outline) and is_whole and not self.stored.has_outline:
            return {**record, "value": from_outline(self._outline), "is_secret": True}
        if is_plain(self._outline) and not (self.fields or self.is_placeholder):
            return {**record, "value": from_outline(self._outline)}
        return {**record, "outline": self.outline()}

    def outline(self):
        """The value with its secrets marked."""
        if self.is_placeholder:
            return as_removals(self._outline)
        markers = {path: {"!secret": scalar} for path, scalar in self.fields.items()}
        markers.update({path: {"!secret-ref": name} for path, name in self.references.items()})
        return replaced(self._outline, markers, self._root)

    def _mark_whole(self, reason):
        self.is_whole, self.reasons = True, {reason}
        self.fields = dict(leaves(self._outline, self._root))
        if is_plain(self._outline) and not self.stored.has_outline:
            return
        why = "has an outline in the estate" if is_plain(self._outline) else "has number keys, bytes or large integers"
        self.reasons.add(f"it {why}, so each value is encrypted and its keys stay readable")
        if self.stored.is_whole_secret:
            self.problems.append(f"it {why}, which its whole secret in the estate cannot hold: delete that pillar")

    def _refuse_placeholder(self, may_show_keys: bool) -> None:
        """A whole secret cannot hold ``!remove``, so a key that is later removed elsewhere would arrive as null."""
        cure = f"leave it in its files with keep={shlex.quote(self.name)}"
        if may_show_keys:
            fields = shlex.quote(f"{write_path(self._root)}:*")
            cure += f", or encrypt only its values, with restructure=True and secrets={fields} instead of its name"
        self.problems.append(f"a whole secret cannot keep Salt's order of these keys: {cure}")

    def _mark_fields(self, secrecy):
        sealed = set(map(keys_of, self.stored.secret))
        stay_plain = {field_id(*field) for field in self.stored.plain.items() if keys_of(field[0]) in sealed}
        for path, scalar in leaves(self._outline, self._root):
            keys, why = keys_of(path), secrecy.why(path, scalar)
            if not why and secrecy.is_plain(path):
                if secrecy.is_guessed(path, scalar) or secrecy.known.is_in_value(readable(scalar)):
                    self.exempted.add(keys)
            elif why or (keys in sealed and field_id(path, scalar) not in stay_plain):
                # A sealed value is a known secret, so it contains itself.
                if not why or (why == CONTAINS_SECRET and keys in sealed):
                    why = "is a secret in the estate"
                self.reasons.add(f"{write_path(keys)} {why}")
                self.fields[path] = scalar
            elif looks_random(keys[-1], readable(scalar)):
                self.random.add(keys)

    def _find_exposed(self):
        """Report stored plain fields that are now secret. The user must seal them, as an import can't purge history."""
        if self.is_whole and is_plain(self._outline) and not self.stored.has_outline:
            # pillar-api refuses a whole secret over a plain value, and says so.
            return
        in_lists = {field_id(path, scalar) for path, scalar in self.fields.items() if path != keys_of(path)}
        for path, scalar in self.stored.plain.items():
            # In a list, the position does not tell which field it is.
            if path in self.fields if path == keys_of(path) else field_id(path, scalar) in in_lists:
                yield f"{write_path(path)} is plain in the estate, and now counts as a secret: run {self._seal(path)}"

    def _seal(self, path):
        kind, scope = self.scope
        words = ["colonnade", "pillar", "seal", self.name, f"--{kind}", scope]
        words += ["--master", self._record["master"]] if kind == "minion" else []
        return shlex.join(words + (["--field", write_path(path[1:])] if path[1:] else []))
