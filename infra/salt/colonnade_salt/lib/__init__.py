"""
Code that the Salt modules share. Python imports it once per process, whereas Salt reruns a module's file on each use.

``npm run generate`` copies each file here into a function in ``pillar/colonnade.py``, so these files can't use
relative imports, ``import *`` or ``global``.
"""
