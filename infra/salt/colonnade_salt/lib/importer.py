"""Makes the package ``colonnade_salt`` importable. Salt puts no folder of modules on Python's path."""

import importlib.util
import pathlib
import sys

LIBRARY = "colonnade_salt.lib"


def register(pillar_file, copies):
    """Use the folder around the external pillar's file. If that file is alone, use ``copies``: sources by name."""
    folder = pathlib.Path(pillar_file).absolute().parents[1]
    spec = importlib.util.spec_from_loader("colonnade_salt", None, is_package=True)
    if (folder / "lib" / "redis_client.py").exists():
        spec.submodule_search_locations.append(str(folder))
    else:
        sys.meta_path.append(_Importer(copies))
    sys.modules.setdefault(spec.name, importlib.util.module_from_spec(spec))


class _Importer:
    def __init__(self, copies):
        self._sources = {f"{LIBRARY}.{name}".removesuffix(".__init__"): text for name, text in copies.items()}

    def find_spec(self, name, path, target=None):
        if name not in self._sources:
            return None
        return importlib.util.spec_from_loader(name, self, is_package=name == LIBRARY)

    def create_module(self, spec):
        return None

    def exec_module(self, module):
        exec(compile(self._sources[module.__name__], module.__name__, "exec"), vars(module))
