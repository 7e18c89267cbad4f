"""The one way to wait for something that must happen."""

import os
import time
from collections.abc import Callable
from typing import TypeVar

Value = TypeVar("Value")

# Multiplies every deadline, for a slow machine or a build with sanitizers.
SLOWNESS = int(os.environ.get("GRAPEVINE_SLOWNESS", "1"))
_USUAL_SECONDS = 60
# The timeout for a process or a socket, in seconds. Only a failing test waits this long.
PATIENCE = _USUAL_SECONDS * SLOWNESS


class Failed(AssertionError):
    """A claim that does not hold."""


def eventually(condition: Callable[[], Value | None], what: object = "",
               seconds: float = _USUAL_SECONDS, pause: float | None = None) -> Value:
    """Returns the first true result of `condition`, or raises Failed after SLOWNESS * `seconds`.

    `what` explains a failure. If it is a function, it is called then, and so can show a log.
    A measurement fixes its resolution with `pause`, the seconds between two questions.
    """
    begun = time.monotonic()
    while not (value := condition()):
        waited = time.monotonic() - begun
        if waited > seconds * SLOWNESS:
            raise Failed(f"not within {seconds * SLOWNESS} s: {_explained(what)}")
        # Many conditions start a process. Asking less often in a long wait saves most of that
        # processor time, and prolongs the wait by a twentieth at most.
        time.sleep(max(0.02, min(waited / 20, 0.5)) if pause is None else pause)
    return value


def becomes(look: Callable[[], object], wanted: object, what: object = "",
            seconds: float = _USUAL_SECONDS) -> None:
    """`eventually` for a value. A failure shows the value that is there instead."""
    eventually(lambda: look() == wanted,
               lambda: f"{look()!r} instead of {wanted!r}. {_explained(what)}", seconds)


def _explained(what: object) -> object:
    return what() if callable(what) else what
