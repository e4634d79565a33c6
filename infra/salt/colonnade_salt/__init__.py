"""
Colonnade's modules for Salt. Salt's loader finds them in the folders below.

Those folders have no ``__init__.py``. In ``module_dirs``, a package ``pillar`` would hide Salt's own ``pillar.get``.
"""
