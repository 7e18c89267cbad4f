"""Distinguishes a clean stop of the application from a crash."""

import signal
import sys

# Handlers of signals often end the program with the code that a shell would report.
_CLEAN_CODES = (None, 0, 128 + signal.SIGINT, 128 + signal.SIGTERM)


def failure_of(error: BaseException | None) -> str:
    """Empty for a clean stop. All hosts see it, so it omits the message, which can hold secrets."""
    if isinstance(error, SystemExit) and error.code not in _CLEAN_CODES:
        return f"ended with code {error.code if isinstance(error.code, int) else 1}"
    # Ctrl-C and the cancellation of a task are no `Exception`.
    return f"raised {type(error).__name__}" if isinstance(error, Exception) else ""


def failure_of_process() -> str:
    """For `atexit`, which is not told the code of `sys.exit`."""
    is_interactive = hasattr(sys, "ps1")
    return "" if is_interactive else failure_of(getattr(sys, "last_value", None))
