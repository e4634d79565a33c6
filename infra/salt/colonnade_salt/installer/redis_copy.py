"""
Gets the module its own copy of the ``redis`` package, because an upgrade of Salt can remove Salt's.

Never use ``pip install`` here. In Salt's official packages, it ignores ``--target`` when it looks for installed
versions, so it would either skip the package or uninstall Salt's.
"""

import importlib.util
import pathlib
import shutil
import subprocess
import sys
import zipfile

from colonnade_salt.lib.errors import misconfigured

_REQUIREMENT = "redis>=4.5,<9"
# Some versions of redis import the other two.
_PACKAGES = ("redis", "async_timeout", "jwt")
_VERIFY = """import re, sys
sys.path.insert(0, sys.argv[1])
import redis, redis.backoff, redis.retry, redis.sentinel
if not redis.__file__.startswith(sys.argv[1]):
    sys.exit("the redis package is missing")
if not [4, 5] <= [int(number) for number in re.findall("[0-9]+", redis.__version__)] < [9]:
    sys.exit(f"version {redis.__version__} is not supported")"""


def copy_redis(work_dir: pathlib.Path, wheels: list[str]) -> pathlib.Path:
    """Return a folder in ``work_dir`` with a copy that Salt's Python can import. Raises ``misconfigured``."""
    vendor = work_dir / "vendor"
    failure = None if wheels else _download(work_dir)
    if failure is None:
        for wheel in wheels or [str(file) for file in work_dir.glob("*.whl")]:
            _extract(wheel, vendor)
    else:
        _copy_installed_packages(vendor)
    if problem := _run_python(work_dir, "-c", _VERIFY, str(vendor)):
        packages = f"'{_REQUIREMENT}'" + (" async-timeout" if sys.version_info[:3] < (3, 11, 3) else "")
        raise misconfigured(
            f"The installer could not get the redis package: {failure or problem}\n"
            f'If this master is offline, run "pip download {packages}" elsewhere, and pass each file with --wheel.'
        )
    return vendor


def _download(folder: pathlib.Path) -> str | None:
    flags = ["--quiet", "--no-input", "--no-cache-dir", "--disable-pip-version-check", "--only-binary=:all:"]
    return _run_python(folder, "-m", "pip", "download", *flags, "--retries=1", f"--dest={folder}", _REQUIREMENT)


def _extract(wheel: str, vendor: pathlib.Path) -> None:
    try:
        with zipfile.ZipFile(wheel) as archive:
            archive.extractall(vendor)
    except zipfile.BadZipFile:
        raise misconfigured(f"{wheel} is not a wheel, or is damaged. Download it again.") from None


def _copy_installed_packages(vendor: pathlib.Path) -> None:
    for name in _PACKAGES:
        spec = importlib.util.find_spec(name)
        if spec and spec.origin and spec.submodule_search_locations:
            shutil.copytree(pathlib.Path(spec.origin).parent, vendor / name)


def _run_python(folder: pathlib.Path, *arguments: str) -> str | None:
    """Return the last line of the error, if the program fails."""
    result = subprocess.run([sys.executable, "-B", *arguments], cwd=folder, capture_output=True, text=True)
    if result.returncode == 0:
        return None
    return "".join(result.stderr.strip().splitlines()[-1:]) or f"Python exited with {result.returncode}"
