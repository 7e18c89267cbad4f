"""Tells the daemon how far the application has read its subscriptions.

The thread looks at the positions once in a heartbeat, so the reading itself does nothing for it.
"""

from collections.abc import Callable, Iterable
from typing import Protocol

from ._background_log import background_log
from ._errors import Refused, Unavailable
from ._http import Http
from ._waiting import Cancellation, Deadline

_ANSWER_SECONDS_MAX = 30  # Three attempts fit into the two minutes before a warning.


class Reader(Protocol):
    _name: str
    _reported_progress: str

    def _progress(self) -> str: ...


def report_progress(
    http: Http,
    session_id: str,
    readers: Callable[[], Iterable[Reader]],
    interval_seconds: float,
    stream: Cancellation,
) -> None:
    """Returns when the stream has ended. After a failure, the next report has the positions."""
    has_logged = False
    while not stream.is_set:
        Deadline(interval_seconds, stream).sleep()
        moved = {
            each: at
            for each in readers()
            if (at := each._progress()) not in ("", each._reported_progress)
        }
        if not moved:
            continue
        body = {"positions": {each._name: at for each, at in moved.items()}}
        deadline = Deadline(_ANSWER_SECONDS_MAX, stream)
        try:
            http.request_once("PUT", f"sessions/{session_id}/progress", body, deadline)
        except Unavailable:
            continue  # The stream notices an outage, and logs it.
        except Refused as refused:
            if is_final(refused) and not has_logged:
                has_logged = True
                background_log.warning("grapevine: cannot report progress: %s", refused)
            continue
        for each, at in moved.items():
            each._reported_progress = at


def is_final(refused: Refused) -> bool:
    """For a request about a session: neither waiting nor a new session would help."""
    is_session_lost = refused.status == 404 and refused.field != "path"
    return not (is_session_lost or refused.status >= 500 or refused.status in (401, 429))
