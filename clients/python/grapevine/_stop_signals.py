"""Turns SIGTERM and Ctrl-C into a request to stop, for `run_worker`.

The handler raises nothing, because an exception would cancel the tasks of asyncio, and a second one
would end the wait for jobs. It is not added to the loop, whose descriptor for signals a forked
child shares: a signal to that child would stop the parent.
"""

import os
import signal
import threading
from collections.abc import Callable
from typing import Any, Self

_DEFAULTS: dict[int, Any] = {
    signal.SIGTERM: signal.SIG_DFL,
    signal.SIGINT: signal.default_int_handler,
}


class StopSignals:
    """Handles the signals within its `with`, which must run on the main thread."""

    def __init__(self, wake: Callable[[], object]) -> None:
        self.has_arrived = False
        self._wake = wake
        self._process_id = os.getpid()
        self._previous: dict[int, Any] = {}

    def __enter__(self) -> Self:
        if _handled():
            raise RuntimeError("run_worker is already running; start further workers with `work`")
        for number in _DEFAULTS:
            # A shell starts its background jobs so that Ctrl-C passes them by.
            if number == signal.SIGINT and signal.getsignal(number) == signal.SIG_IGN:
                continue
            try:
                self._previous[number] = signal.signal(number, self)
            except ValueError:
                raise RuntimeError("only the main thread gets signals; use `work` here") from None
        return self

    def __exit__(self, *_: object) -> None:
        for number, handler in self._previous.items():
            signal.signal(number, _DEFAULTS[number] if handler is None else handler)

    def __call__(self, number: int, _frame: object) -> None:
        if os.getpid() != self._process_id:  # A fork in C code runs no hooks.
            _restore_defaults()
            signal.raise_signal(number)
            return
        if number == signal.SIGINT:  # A person who presses it again does not want to wait.
            signal.signal(number, _DEFAULTS[number])
        self.has_arrived = True
        self._wake()


def _handled() -> list[int]:
    return [number for number in _DEFAULTS if isinstance(signal.getsignal(number), StopSignals)]


def _restore_defaults() -> None:
    """A child that a signal ends must not exit with 0, which its job would take for success."""
    for number in _handled():
        signal.signal(number, _DEFAULTS[number])


_forking = threading.local()


def _before_fork() -> None:
    """Python discards the signals that a child gets before its hooks have run."""
    numbers = _handled()
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, numbers) if numbers else None


def _after_fork() -> None:
    if (mask := getattr(_forking, "mask", None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _after_fork_in_child() -> None:
    _restore_defaults()
    _after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(
        before=_before_fork, after_in_parent=_after_fork, after_in_child=_after_fork_in_child
    )
