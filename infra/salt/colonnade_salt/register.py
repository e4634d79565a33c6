"""
Makes this folder importable as ``colonnade_salt``. Salt does not put a folder of ``module_dirs`` on Python's path, so
each module runs this file before it imports from ``colonnade_salt.lib``.
"""

import importlib.util
import os
import sys

_spec = importlib.util.spec_from_file_location("colonnade_salt", os.path.abspath(f"{__file__}/../__init__.py"))
sys.modules.setdefault(_spec.name, importlib.util.module_from_spec(_spec))
