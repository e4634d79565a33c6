"""Moves the secrets of a pillar tree to Colonnade, and writes a patch that makes the tree look them up."""
