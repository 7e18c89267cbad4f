"""Ends a GET or HEAD that hangs at an instance which fails its checks."""

import contextvars
import os
import threading
import time
from collections.abc import Callable
from typing import Self

from .._fork import start_thread
from .._lookup import latest_call
from .._session import Session
from .._waiting import Deadline

FAILS_CHECKS = "the instance fails its checks"
_INTERVAL_SECONDS = 0.5


class WaitingReads:
    """Has a thread while reads wait, because the time for a cut depends on their timeouts."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._reads: set[Unanswered] = set()
        self._watched_in = 0  # The id of the process in which the thread runs.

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
            for read in self._reads.copy():
                if read.should_end():
                    read.end()


class Unanswered:
    """The block in which an attempt waits for the head of its answer.

    For a GET or HEAD, another thread calls `interrupt` if the instance fails its checks. The
    request itself may block those checks, so that happens once in a call, and only in the last
    third of the caller's timeout.
    """

    def __init__(self, reads: WaitingReads, method: str | None, timeout: float | None) -> None:
        self._timeout = timeout
        self._reads, self._is_read = reads, method in ("GET", "HEAD")
        self._attempts, self._deadline = latest_call.get()
        self._lock = threading.Lock()
        self.process = os.getpid()
        self.interrupt: Callable[[], object] | None = None
        self.is_ended = False

    def __enter__(self) -> Self:
        self._token = unanswered.set(self)
        if self._is_read:
            self._reads.watch(self)
        return self

    def __exit__(self, *_: object) -> None:
        with self._lock:
            self.interrupt = None
        self._reads.forget(self)
        unanswered.reset(self._token)

    def should_end(self) -> bool:
        left = self._deadline.left()
        if self._attempts.was_cut or not left or (self._timeout and left > self._timeout / 3):
            return False
        return self._attempts.can_leave_failing(time.monotonic())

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
