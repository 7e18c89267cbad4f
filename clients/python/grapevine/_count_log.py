"""Logs how often something has happened, with a limit on the rate of its lines."""

import atexit
import math
import threading
import time
from collections.abc import Callable

from ._fork import check_for_fork, start_thread
from ._waiting import Deadline, Signal

# All libraries have this value: see "Losses" in clients/conformance/README.md.
_LINE_INTERVAL_SECONDS = 10


class CountLog:
    def __init__(self, write: Callable[[int], object]) -> None:
        """`write` runs under a lock, so it must use the background log."""
        self._write = write
        self.reset_after_fork()

    def reset_after_fork(self) -> None:
        """The parent logs the earlier count."""
        self._flushed = Signal(threading.RLock())
        self._count = 0  # What no line has reported yet.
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
                start_thread("grapevine count", self._flush_later)
            except RuntimeError:  # Python 3.12 starts no thread while the program ends.
                self.flush()

    def flush(self) -> None:
        with self._flushed.lock:
            count, self._count = self._count, 0
            if not count:
                return
            self._write(count)
            self._next_line_at = time.monotonic() + _LINE_INTERVAL_SECONDS
            _waiting.discard(self)
            self._flushed.notify()

    def _flush_later(self) -> None:
        with self._flushed.lock:
            deadline = Deadline(self._next_line_at - time.monotonic())
            if not self._flushed.wait(lambda: not self._count, deadline):
                self.flush()


_waiting: set[CountLog] = set()  # The logs with a count that no line has reported yet.


@atexit.register
def _flush_at_exit() -> None:
    check_for_fork()
    for each in _waiting.copy():
        each.flush()
