"""Finds the pillar values that would change if a master joined Colonnade."""
