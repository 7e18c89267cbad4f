"""Publishes one event for a caller that must learn of a failure, and may then send it again."""

import contextlib

from .._errors import Refused, Unavailable
from .._http import Http
from .._publisher import EventRequest
from .._waiting import Deadline
from ._lossy_publisher import RESTART_SECONDS, with_socket

# The daemon holds a request for a slow member for 5 seconds at most, and then refuses it.
_RESPONSE_SECONDS = 6


def publish_or_raise(http: Http, event: EventRequest) -> None:
    """After an error the event is never published, unless that is Unavailable with `was_sent`.

    A request that the daemon's socket has taken cannot be withdrawn. So the event is written only
    when the daemon has just answered, and its response may arrive after the time for attempts.
    """
    deadline = Deadline.of_call(min(RESTART_SECONDS, http.timeout))

    def attempt() -> None:
        try:
            with contextlib.suppress(Refused):  # A refusal also shows that the daemon answers.
                http.request_once("GET", "/v1/health", None, deadline)
        except Unavailable as failure:
            raise Unavailable(with_socket(http, f"the message was not sent: {failure}")) from None
        http.request_once("POST", *event, Deadline(_RESPONSE_SECONDS, deadline.cancellation))

    http.repeat("POST", attempt, deadline)
