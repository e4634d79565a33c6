"""Watches what Salt decrypts while it renders an SLS."""

import copy
import dataclasses
import re

import salt.template
import salt.utils.jinja

from .values import ENCRYPTED

_RENDERERS = ("gpg", "nacl")
_DECRYPTING_CALL = re.compile(r"\b(gpg\.decrypt|nacl\.(dec|\w+_decrypt))")


@dataclasses.dataclass
class Rendering:
    """One SLS, without the files that it includes."""

    sls: str
    compiler: object
    # Its own text, and those that its Jinja has imported. Any of them may contain ciphertext.
    texts: list = dataclasses.field(default_factory=list)
    # The values that its renderers decrypted, as pairs of the nearest key and the plaintext.
    opened: set = dataclasses.field(default_factory=set)
    has_renderer: bool = False
    # The names of the files that its Jinja has imported, and of the functions that it has called.
    imports: list = dataclasses.field(default_factory=list)
    calls: set = dataclasses.field(default_factory=set)
    # Its own result, before Salt merges its includes into it.
    state: object = None
    # Plaintext went into a template or a parser, so any key or value may hold a part of it.
    is_mixed: bool = False

    def is_whole_secret(self, state):
        """Whether it is impossible to tell which parts of the result were encrypted."""
        if self.is_mixed or any(map(_DECRYPTING_CALL.search, self.texts)):
            return True
        if not any(map(ENCRYPTED.search, self.texts)):
            return False
        # Any remaining ciphertext is handled by the decrypt_pillar option.
        return not (self.has_renderer or ENCRYPTED.search(repr(state)))


# The SLS files that are being rendered, the outermost first.
under_way = []


def watch_salt():
    """Patch Salt so that the innermost rendering in ``under_way`` records its imports and decrypted values."""
    get_source, read_pipe = salt.utils.jinja.SaltCacheLoader.get_source, salt.template.check_render_pipe_str

    def watched_source(loader, environment, name):
        found = get_source(loader, environment, name)
        if under_way:
            under_way[-1].imports.append(name)
            under_way[-1].texts.append(found[0])
        return found

    def watched_pipe(*args, **kwargs):
        return [(_watched(render), argline) for render, argline in read_pipe(*args, **kwargs)]

    salt.utils.jinja.SaltCacheLoader.get_source = watched_source
    salt.template.check_render_pipe_str = watched_pipe


def changed(before, after, key=None):
    """Yield each string or bytes value of ``after`` that differs from ``before``, with its nearest key."""
    if isinstance(after, dict):
        for inner, item in after.items():
            yield from changed(before.get(inner) if isinstance(before, dict) else None, item, inner)
    elif isinstance(after, list):
        earlier = dict(enumerate(before)) if isinstance(before, list) else {}
        for at, item in enumerate(after):
            yield from changed(earlier.get(at), item, key)
    elif isinstance(after, (str, bytes)) and after != before:
        yield key, after


def _watched(render):
    if not under_way or render.__module__.rpartition(".")[2] not in _RENDERERS:
        return render
    rendering = under_way[-1]

    def watched(data, saltenv, sls, **kwargs):
        # The renderers change their input.
        before = data.getvalue() if hasattr(data, "getvalue") else copy.deepcopy(data)
        after = render(data, saltenv, sls, **kwargs)
        opened = set(changed(before, after))
        rendering.has_renderer = True
        # The defaults of an include go into the template of that file.
        if isinstance(before, dict) and sls == rendering.sls and before.get("include") == after.get("include"):
            rendering.opened |= opened
        elif opened:
            rendering.is_mixed = True
        return after

    watched.__module__ = render.__module__
    return watched
