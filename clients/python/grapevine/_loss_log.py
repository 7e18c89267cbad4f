"""Logs the gaps of one subscription, with a limit on the rate of its lines."""

import atexit
import math
import threading
import time
from collections.abc import Sequence

from ._background_log import background_log
from ._fork import check_for_fork, start_thread
from ._waiting import Deadline, Signal

# All libraries have this value: see "Losses" in clients/conformance/README.md.
_LINE_INTERVAL_SECONDS = 10


class LossLog:
    def __init__(self, topics: Sequence[str]) -> None:
        self._topics = topics
        self.reset_after_fork()

    def reset_after_fork(self) -> None:
        """The parent logs the earlier losses."""
        self._flushed = Signal(threading.RLock())
        self._count = 0  # Lost events that no line has reported yet.
        self._next_line_at = -math.inf

    def add(self, count: int) -> None:
        with self._flushed.lock:
            has_timer = self._count > 0
            self._count += count
            if has_timer:
                return
            if time.monotonic() >= self._next_line_at:
                return self.flush()
            _waiting.add(self)
            try:
                start_thread("grapevine losses", self._flush_later)
            except RuntimeError:  # Python 3.12 starts no thread while the program ends.
                self.flush()

    def flush(self) -> None:
        with self._flushed.lock:
            count, self._count = self._count, 0
            if not count:
                return
            background_log.warning(
                "grapevine: the subscription to '%s' has lost %d event(s), counted over all "
                "topics: the program has read too slowly, or a daemon was stopped or cut off; "
                "read faster or raise retention_bytes, and read the present state again",
                ", ".join(self._topics) or ">",
                count,
            )
            self._next_line_at = time.monotonic() + _LINE_INTERVAL_SECONDS
            _waiting.discard(self)
            self._flushed.notify()

    def _flush_later(self) -> None:
        with self._flushed.lock:
            deadline = Deadline(self._next_line_at - time.monotonic())
            if not self._flushed.wait(lambda: not self._count, deadline):
                self.flush()


_waiting: set[LossLog] = set()  # Those with losses that no line has reported yet.


@atexit.register
def _flush_at_exit() -> None:
    check_for_fork()
    for each in _waiting.copy():
        each.flush()
