"""The error of all modules."""


class ColonnadeError(Exception):
    """A failure as the minion may see it: the text is ``COLONNADE_<CODE>`` alone; ``detail`` is for the log."""

    def __init__(self, code, detail=""):
        super().__init__("COLONNADE_" + code.upper())
        self.code = code
        self.detail = detail


def misconfigured(what):
    """The error for a wrong option or a missing part; ``what`` names it."""
    return ColonnadeError("misconfigured", what)
