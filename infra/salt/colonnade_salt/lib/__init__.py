"""
Code that the Salt modules share. Python imports it once per process, whereas Salt reruns a module's file on each use.

``npm pack`` copies each file here, but no subfolder, into a string in ``pillar/colonnade.py``.
"""
