"""The log of the library's own threads, and of code that holds a lock.

A handler of the application may publish, and then wait for those threads while it holds its own
lock. So they never call a handler: a further thread does.
"""

import atexit
import collections
import logging
import threading
import traceback

from ._errors import log
from ._fork import check_for_fork, start_thread, watch_forks
from ._waiting import Deadline, Signal

MESSAGES_MAX = 1024  # At the limit, further messages are only counted.
_FLUSH_SECONDS_MAX = 2  # A handler that waits for the caller must not stop it for ever.


class BackgroundLog:
    def __init__(self) -> None:
        self.reset_after_fork()
        watch_forks(self)

    def reset_after_fork(self) -> None:
        self._changed = Signal(threading.RLock())
        self._messages: collections.deque[tuple[int, str]] = collections.deque()
        self._dropped_count = 0
        self._has_thread = False

    def warning(self, message: str, *values: object) -> None:
        self._add(logging.WARNING, message % values)

    def error(self, message: str, *values: object) -> None:
        self._add(logging.ERROR, message % values)

    def flush(self, deadline: Deadline | None = None) -> None:
        check_for_fork()
        deadline = (deadline or Deadline(None)).at_most(_FLUSH_SECONDS_MAX)
        self._changed.wait(lambda: not self._has_thread, deadline)

    def _add(self, level: int, text: str) -> None:
        with self._changed.lock:
            if len(self._messages) < MESSAGES_MAX:
                self._messages.append((level, text))
            else:
                self._dropped_count += 1
            if self._has_thread:
                return
            self._has_thread = True
        try:
            start_thread("grapevine log", self._write)
        except RuntimeError:  # Python 3.12 starts no thread while the program ends.
            self._write()

    def _write(self) -> None:
        changed = self._changed
        while changed is self._changed and (message := self._take()):  # A fork replaces the signal.
            try:
                log.log(*message)
            except Exception:
                traceback.print_exc()  # The log cannot report the failure of its own handler.

    def _take(self) -> tuple[int, str] | None:
        with self._changed.lock:
            if self._messages:
                return self._messages.popleft()
            if count := self._dropped_count:
                self._dropped_count = 0
                return logging.ERROR, f"grapevine: the log was too slow for {count} more messages"
            self._has_thread = False
            self._changed.notify()
            return None


background_log = BackgroundLog()
atexit.register(background_log.flush)
