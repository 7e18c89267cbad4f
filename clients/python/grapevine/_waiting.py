"""Deadlines and cancellation, for threads and for tasks of asyncio."""

import contextlib
import contextvars
import math
import threading
import time
from collections.abc import Callable, Generator
from typing import Final, TypeVar

from ._fork import end_inherited_thread

# A signal handler that waits releases the lock, so the wait that it interrupts can miss a change.
_MAIN_THREAD_WAIT_SECONDS_MAX = 1
_WAIT_SECONDS_MAX = 1_000_000  # poll() takes no more than 2^31 milliseconds.

_T = TypeVar("_T")
# Threads and tasks run the same code for a request: a generator that yields before each wait. A
# thread ignores that. For a task, a descriptor means "send me True when this is readable, or at
# the deadline".
Steps = Generator[int | None, bool | None, _T]
TO_THREAD: Final = None  # What follows can block, so a task continues on a thread.


def run_blocking(steps: Steps[_T]) -> _T:
    try:
        while True:
            next(steps)
    except StopIteration as end:
        result: _T = end.value
        return result


class Cancellation:
    """Lets one thread end the waits of another."""

    def __init__(self) -> None:
        self.is_set = False
        self.interrupts: set[Callable[[], object]] = set()

    def set(self) -> None:
        self.is_set = True
        for interrupt in self.interrupts.copy():
            interrupt()


class _Interrupting:
    """Each request enters one, so it avoids the generator of `contextlib.contextmanager`."""

    def __init__(self, cancellation: Cancellation, interrupt: Callable[[], object]) -> None:
        self._interrupts, self._interrupt = cancellation.interrupts, interrupt

    def __enter__(self) -> None:
        self._interrupts.add(self._interrupt)

    def __exit__(self, *_: object) -> None:
        self._interrupts.discard(self._interrupt)
        end_inherited_thread()


# Set on a thread that works for a task: when the task has called, and how it cancels the call.
task_call: contextvars.ContextVar[tuple[float, Cancellation]] = contextvars.ContextVar("task_call")


class Deadline:
    """Bounds all waits of one call. A cancelled call has no time left."""

    def __init__(self, seconds: float | None, cancellation: Cancellation | None = None) -> None:
        self._end = math.inf if seconds is None else time.monotonic() + seconds
        self.cancellation = cancellation or Cancellation()

    @staticmethod
    def of_call(seconds: float) -> "Deadline":
        """Includes the time for which a task has waited for this thread."""
        if call := task_call.get(None):
            return Deadline(call[0] + seconds - time.monotonic(), call[1])
        return Deadline(seconds)

    def left(self) -> float:
        if self.cancellation.is_set:
            return 0
        return min(max(0, self._end - time.monotonic()), _WAIT_SECONDS_MAX)

    def at_most(self, seconds: float) -> "Deadline":
        return Deadline(min(seconds, self.left()), self.cancellation)

    def interrupting(self, interrupt: Callable[[], object]) -> "_Interrupting":
        """Ask for `left` within the block, because the call may be cancelled before it."""
        return _Interrupting(self.cancellation, interrupt)

    def sleep(self) -> None:
        Signal(threading.RLock()).wait(lambda: False, self)


class Signal:
    """A condition variable that also wakes tasks."""

    def __init__(self, lock: threading.RLock) -> None:
        self.lock = lock
        self.wakers: set[Callable[[], object]] = set()
        self._condition = threading.Condition(lock)

    def notify(self) -> None:
        with self.lock:
            self._condition.notify_all()
            while self.wakers:
                with contextlib.suppress(RuntimeError):  # The loop of the task is closed.
                    self.wakers.pop()()

    def wait(self, is_done: Callable[[], object], deadline: Deadline) -> bool:
        with self.lock:
            while not is_done():
                with deadline.interrupting(self.notify):
                    if not (left := deadline.left()):
                        return False
                    if threading.get_ident() == threading.main_thread().ident:
                        left = min(left, _MAIN_THREAD_WAIT_SECONDS_MAX)
                    self._condition.wait(left)
            return True
