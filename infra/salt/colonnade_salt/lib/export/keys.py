"""Lists the keys that a warning applies to, using the shortest paths that identify them."""

import json
from collections.abc import Iterable, Iterator

from ..outline import write_key, write_path
from .dimensions import MADE_UP
from .layers import Layer
from .plan import names_of
from .values import host_of, is_mapping


class Keys:
    """
    Chooses the keys that a warning lists.

    A mapping is listed as one key unless other files add to it. Keys inside a fully encrypted pillar are never listed.
    """

    def __init__(self, layers: list[Layer], whole_secrets: set[str]) -> None:
        self._whole_secrets, self._values, self._files = whole_secrets, {}, {}
        for layer in layers:
            for name in names_of(layer):
                self._files.setdefault(name, []).append(layer)

    def of_file(self, layer: Layer, paths: dict[str, Iterable[tuple]] | None = None) -> list[str]:
        """Return the keys at the given paths of each name. The default is everything in the file."""
        paths = {name: [()] for name in names_of(layer)} if paths is None else paths
        return [key for name, some in paths.items() for key in self.at(layer, name, some)]

    def is_shared(self, name: str) -> bool:
        return len(self._files.get(name, ())) > 1

    def at(self, layer: Layer, name: str, paths: Iterable[tuple]) -> list[str]:
        """Return the keys that the file sets at or below these paths of a pillar."""
        if name in self._whole_secrets:
            paths = [() for _ in paths]
        else:
            paths = [inner for path in set(paths) for inner in self._exact(layer, name, path)]
        paths = {tuple("*" if MADE_UP in key else key for key in path) for path in paths}
        return sorted(write_path((write_key(name), *path)) for path in paths)

    def _exact(self, layer: Layer, name: str, path: tuple) -> Iterator[tuple]:
        found = list(self._found(layer, name, path))
        keys = {key for _, value in found if is_mapping(value) for key in value}
        is_fixed = all(is_mapping(value) and not any(host_of(one) in key for key in value) for one, value in found)
        others = (other for other in self._files.get(name, ()) if other is not layer)
        if is_fixed and keys and any(any(self._found(one, name, path)) for one in others):
            yield from (inner for key in keys for inner in self._exact(layer, name, (*path, key)))
        else:
            yield path

    def _found(self, layer: Layer, name: str, path: tuple) -> Iterator[tuple[str, object]]:
        """Yield pairs of an id and what the file gives it at the path."""
        if (layer, name) not in self._values:
            proofs = (one.get("names", {}).get(name) for one in (layer.proof, layer.proof.get("concise", {})))
            pairs = [pair for one in proofs if one for _, some in one["cells"] for pair in some]
            pairs += [(minion, values.get(name)) for minion, values in layer.members.items()]
            pairs.append((MADE_UP, (layer.proof.get("values") or {}).get(name)))
            ids = {text: minion for minion, text in pairs[::-1] if text is not None}
            self._values[layer, name] = [(minion, json.loads(text)) for text, minion in ids.items()]
        for minion, value in self._values[layer, name]:
            for key in path:
                if not is_mapping(value) or key not in value:
                    break
                value = value[key]
            else:
                yield minion, value
