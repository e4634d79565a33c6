"""Salt extension modules of Colonnade; Salt's loader finds `engines/`, `output/`, `pillar/` and `runners/` below this package."""
