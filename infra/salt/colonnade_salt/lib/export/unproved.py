"""The two ways in which a rendering for a made-up minion ends early. Salt would swallow an ordinary exception."""


class Unproved(BaseException):
    """The file gets no rule. ``reason`` may name a function, a filter or a grain, but never quotes the source."""

    def __init__(self, reason: str, path: str | None = None, line: int | None = None) -> None:
        super().__init__(reason)
        self.reason, self.path, self.line = reason, path, line or 1


class TemplateFails(BaseException):
    """Jinja fails, as it would for every minion of the same case, whatever the template prints."""
