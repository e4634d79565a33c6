"""Unpacks a one-file installer, which ends with gzipped JSON in base64. The CLI copies this code into its header."""

import base64
import gzip
import json
import pathlib
import runpy
import sys
import tempfile
import zlib


def unpack_and_run(installer: pathlib.Path) -> None:
    try:
        lines = [line[2:] for line in installer.read_bytes().splitlines() if line.startswith(b"#:")]
        payload = json.loads(gzip.decompress(base64.b64decode(b"".join(lines))))
    except (OSError, EOFError, ValueError, zlib.error):
        sys.exit(f"error: {installer} is incomplete or damaged, so nothing was changed. Copy it again.")
    with tempfile.TemporaryDirectory(prefix="colonnade-") as folder:
        for name, text in payload["module"].items():
            file = pathlib.Path(folder, name)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(text.encode())
        runpy.run_path(f"{folder}/installer/start.py")["main"](payload["connection"])


if __name__ == "__main__":
    del sys.argv[0]
    unpack_and_run(pathlib.Path(sys.argv[0]))
