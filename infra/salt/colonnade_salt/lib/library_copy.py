"""In the npm package, ``pillar/colonnade.py`` ends with a copy of ``lib/``, so that it also works as a single file."""

import pathlib
import re

# packages/cli/src/master-installer/library-copy.ts has the same text.
_MARKER = b"\n\n# The rest of this file is a copy of lib/, for use as a single file.\n"
_COPIED_MODULE = re.compile(rb" = r'{3}\n(.*?)'{3}\n", re.DOTALL)


def remove_library_copy(source: bytes) -> bytes:
    return source.partition(_MARKER)[0]


def list_library_files(loader: pathlib.Path) -> list[pathlib.Path]:
    """List the files that an installed ``pillar/colonnade.py`` loads. A single file has none."""
    folder = loader.parents[1] / "lib"
    files = folder.glob("*.py") if (folder / "redis_client.py").exists() else ()
    return [file for file in files if file.name != "__init__.py"]


def read_sources(loader: pathlib.Path) -> frozenset[bytes]:
    """Return the code of an installed module, which is the same for a folder and a single file."""
    source = loader.read_bytes()
    library = [file.read_bytes() for file in list_library_files(loader)] or _COPIED_MODULE.findall(source)
    return frozenset([remove_library_copy(source), *library])
