"""Outputter that prints nothing, because Salt 3008 has no ``quiet`` outputter."""


def output(data, **kwargs):
    """Discard the data."""
    return ""
