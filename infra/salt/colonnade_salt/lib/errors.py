"""The error type shared by all modules."""


class ColonnadeError(Exception):
    """An error that is safe to show to a minion. The message is only ``COLONNADE_<CODE>``; ``detail`` is logged."""

    def __init__(self, code, detail="", cause=None):
        super().__init__("COLONNADE_" + code.upper())
        self.code = code
        self.detail = detail
        # The code in the minion's mark, which can be more specific than the one that the minion sees.
        self.cause = cause or code


def misconfigured(what):
    """Return the error for an invalid option or a missing dependency, as described by ``what``."""
    return ColonnadeError("misconfigured", what)
