"""Outputter: prints nothing. Salt 3008 has no outputter ``quiet``."""


def output(data, **kwargs):
    """No text, whatever the data."""
    return ""
