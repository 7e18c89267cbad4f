"""Logs each error of a worker's jobs once, and counts its repetitions."""

import re
import threading
import time
import traceback

from ._background_log import background_log
from ._count_log import CountLog
from ._errors import log
from ._values import Job

# All libraries have these values: see "Failed jobs" in clients/conformance/README.md.
_KNOWN_MAX = 1024  # At the limit, all errors count as new again.
_KNOWN_SECONDS = 600

_ADDRESS = re.compile(r" at 0x[0-9a-f]+")  # The errors of requests name a new object each time.


class FailureLog:
    def __init__(self, group: str) -> None:
        self._group = group
        self._lock = threading.Lock()
        self._known: set[int] = set()  # Hashes of the logged stacks, and of stacks with their text.
        self._known_until = 0.0
        self._last_repeated = ""
        self.repetitions = CountLog(self._log_repetitions)

    def add(self, job: Job, error: BaseException) -> None:
        text = describe(error)
        frames = traceback.walk_tb(error.__traceback__)
        stack = (type(error), *((frame.f_code.co_filename, line) for frame, line in frames))
        keys = hash(stack), hash((stack, _ADDRESS.sub("", text)))
        with self._lock:
            if len(self._known) >= _KNOWN_MAX or time.monotonic() >= self._known_until:
                self._known, self._known_until = set(), time.monotonic() + _KNOWN_SECONDS
            is_stack_known, is_repeated = (key in self._known for key in keys)
            self._known.update(keys)
        if is_repeated:
            self._last_repeated = f"{job.id}: {text}"
            self.repetitions.add(1)
            return
        message = "grapevine: the job %s of '%s' has failed in attempt %d: %s"
        shown = None if is_stack_known else error
        log.error(message, job.id, self._group, job.attempt, text, exc_info=shown)

    def _log_repetitions(self, count: int) -> None:
        message = "grapevine: jobs of '%s' have failed %d more time(s) with known errors, last %s"
        background_log.error(message, self._group, count, self._last_repeated)


def describe(error: BaseException) -> str:
    """The type, the message and the direct cause."""
    cause = error.__cause__
    return _text_of(error) + ("" if cause is None else f" (caused by {_text_of(cause)})")


def _text_of(error: BaseException) -> str:
    """Unlike `str`, this survives an exception whose `__str__` fails."""
    try:
        return "".join(traceback.format_exception_only(type(error), error)).strip()
    except Exception:  # Its `__getattr__` or `__bool__` has failed.
        return type(error).__qualname__
