"""Modules that need the complete package run this file before they import from ``colonnade_salt.lib``."""

import pathlib
import runpy

runpy.run_path(str(pathlib.Path(__file__).parent / "pillar" / "colonnade.py"))["load_library"]()
