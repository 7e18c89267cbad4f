"""Asks the daemon's status for what a list does not say.

The routes of services would count the adapter as a reader, for which drains wait.
"""

import contextvars
import os
import socket
import threading
import time
from collections.abc import Callable
from typing import Self

from .._background_log import background_log
from .._balancer import key_of
from .._errors import Error, Refused, Unavailable
from .._fork import start_thread
from .._http import escape
from .._lookup import SharedList, latest_call
from .._saved_list import SavedList
from .._session import Session
from .._values import Json
from .._waiting import Deadline
from ._rules import NAMES_MAX

FAILS_CHECKS = "the instance fails its checks"
_ANSWER_SECONDS_MAX = 1
_VERDICT_SECONDS = 2
_INTERVAL_SECONDS = 0.5


class DaemonStatus:
    """No method fails; the first failure of a request is logged."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._verdicts: dict[str, tuple[bool, Deadline]] = {}  # At NAMES_MAX, all are dropped.
        self._has_logged = False
        self._reads: set[Unanswered] = set()
        self._watched_in = 0  # The id of the process in which the thread runs.

    def knows(self, name: str, call_seconds: float | None) -> bool:
        """It opens no lookup: the daemon would report an ordinary host as a missing service."""
        self._session.resume()
        listed = self._session.shared.get((name, frozenset()))
        if isinstance(listed, SharedList) and listed.available:
            return True
        if (kept := self._verdicts.get(name)) and kept[1].left():
            return kept[0]
        deadline = Deadline(call_seconds and call_seconds / 2)
        if SavedList(self._session.http.settings, name, ()).exists():
            is_known = True
        elif (services := self._ask("status", "services", deadline)) is None:
            is_known = not _resolves(name)  # Only the daemon can still help, so the call waits.
        else:
            is_known = any(each["name"].lower() == name for each in services)
        if len(self._verdicts) >= NAMES_MAX:
            self._verdicts.clear()
        self._verdicts[name] = (is_known, Deadline(_VERDICT_SECONDS))
        return is_known

    def watch(self, read: "Unanswered") -> None:
        """The usual case takes no lock."""
        self._reads.add(read)
        if self._watched_in != read.process:
            with self._session.lock:
                if self._watched_in != read.process:
                    start_thread("grapevine reads", self._run)
                    self._watched_in = read.process

    def forget(self, read: "Unanswered") -> None:
        self._reads.discard(read)

    def _run(self) -> None:
        # The child of a fork must not end the connections of its parent.
        self._reads -= {each for each in self._reads.copy() if each.process != os.getpid()}
        while True:
            Deadline(_INTERVAL_SECONDS).sleep()
            with self._session.lock:
                self._watched_in = 0  # This is first, so that `watch` cannot miss the end.
                if not self._reads:
                    return
                self._watched_in = os.getpid()
            self._end_failing([each for each in self._reads.copy() if each.can_repeat()])

    def _end_failing(self, reads: list["Unanswered"]) -> None:
        failing = {
            f"{each['host_id']}/{each['instance']}"
            for name in {read.instance.name for read in reads}
            for each in self._ask(f"status/services/{escape(name)}", "instances", Deadline(None))
            or ()
            if each["state"] in ("failing", "flapping")
        }
        for read in reads:
            if key_of(read.instance) in failing and read.can_repeat():
                read.end()

    def _ask(self, path: str, field: str, deadline: Deadline) -> list[Json] | None:
        """None if the daemon is away."""
        try:
            deadline = deadline.at_most(_ANSWER_SECONDS_MAX)
            return list(self._session.http.request("GET", path, None, deadline)[field])
        except Error as failure:
            if not self._has_logged:
                background_log.warning("grapevine: cannot read the status: %s", failure)
            self._has_logged = True
            is_starting = isinstance(failure, Refused) and failure.status == 503
            return None if is_starting or isinstance(failure, Unavailable) else []


def _resolves(name: str) -> bool:
    try:
        return bool(socket.getaddrinfo(name, None))
    except (OSError, UnicodeError):
        return False


class Unanswered:
    """The block in which an attempt waits for the head of its answer.

    For a GET or HEAD, another thread calls `interrupt` if the instance fails its checks. The
    request itself may block those checks, so that happens once in a call, and only in the last
    third of the caller's timeout.
    """

    def __init__(self, status: DaemonStatus, method: str | None, timeout: float | None) -> None:
        self._timeout = timeout
        self._status, self._is_read = status, method in ("GET", "HEAD")
        self._attempts, self._deadline = latest_call.get()
        self._lock = threading.Lock()
        self.instance, self.process = self._attempts.instance, os.getpid()
        self.interrupt: Callable[[], object] | None = None
        self.is_ended = False

    def __enter__(self) -> Self:
        self._token = unanswered.set(self)
        if self._is_read:
            self._status.watch(self)
        return self

    def __exit__(self, *_: object) -> None:
        with self._lock:
            self.interrupt = None
        self._status.forget(self)
        unanswered.reset(self._token)

    def can_repeat(self) -> bool:
        left = self._deadline.left()
        if self._attempts.was_cut or not left or (self._timeout and left > self._timeout / 3):
            return False
        return self._attempts.can_repeat_unlisted(time.monotonic())

    def rest_seconds(self) -> float | None:
        """The timeout of a repetition after a cut. None if the caller's own timeouts apply."""
        if self._timeout and self._attempts.was_cut:
            return max(self._deadline.left(), 0.001)  # urllib3 refuses a timeout of 0.
        return None

    def end(self) -> None:
        with self._lock:
            if self.interrupt and not self.is_ended:
                self.is_ended = self._attempts.was_cut = True
                self.interrupt()


# The HTTP clients pass nothing of a request to the code that has its socket.
unanswered = contextvars.ContextVar[Unanswered | None]("unanswered", default=None)
