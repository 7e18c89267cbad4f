"""What can go wrong."""

import logging


class _Log(logging.LoggerAdapter[logging.Logger]):
    """By default, `dictConfig` and `fileConfig` disable each logger that they do not name.

    Failed jobs and lost events would then leave no trace. A level still silences the log.
    """

    def isEnabledFor(self, level: int) -> bool:
        self.logger.disabled = False
        return super().isEnabledFor(level)


log = _Log(logging.getLogger("grapevine"))


class Error(Exception):
    """Base of the errors of this library."""

    _has_ended_a_call = False  # Then it is no reason to repeat another call.


class Refused(Error):
    """The daemon has refused a request, which has changed nothing."""

    def __init__(self, status: int, detail: str, cure: str = "", field: str = "") -> None:
        super().__init__(status, detail, cure, field)
        self.status, self.detail, self.cure, self.field = status, detail, cure, field
        self.retry_after = 0.0

    def __str__(self) -> str:
        return f"{self.detail}; {self.cure}" if self.cure else self.detail


class Unavailable(Error):
    """No daemon has answered. If `was_sent`, the request may have had its effect."""

    def __init__(self, message: str, was_sent: bool = False) -> None:
        super().__init__(message)
        self.was_sent = was_sent


class UnknownOutcome(Unavailable):
    """The response is 504, or unreadable. No request is repeated after it."""

    def __init__(self, message: str, was_sent: bool = True) -> None:
        super().__init__(message, was_sent)


class Closed(Error):
    """The application has closed the client, or this part of it."""


class NoInstance(Error):
    """The daemon knows that the service has no available instance."""


class NotSent(Error):
    """Raise it in `Lookup.call` if the request has not reached the instance."""


class NoAnswer(Error):
    """Raise it in `Lookup.call` if the instance has failed, but may have got the request."""
