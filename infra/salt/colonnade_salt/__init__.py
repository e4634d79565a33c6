"""
Colonnade's modules for Salt. Salt's loader finds them in the subdirectories.

Those directories deliberately have no ``__init__.py``: with ``module_dirs``, a package named ``pillar`` would shadow
Salt's own ``pillar.get``.
"""
