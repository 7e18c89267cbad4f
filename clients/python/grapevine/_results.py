"""Waits for the work that the function of a job has returned instead of finishing it."""

import functools
import inspect
import sys
from collections.abc import Callable

# The module, the class, and the method that waits and raises. Other classes with such methods, as
# Celery's, stand for work that has been handed over for good.
_FUTURES = (
    ("concurrent.futures", "Future", "result"),
    ("multiprocessing.pool", "AsyncResult", "get"),
    ("gevent", "Greenlet", "get"),
    ("eventlet.greenthread", "GreenThread", "wait"),
)


def unfinished_in(result: object, source: object = None) -> list[object]:
    """`source` has given this result. Some models and clients give themselves when awaited."""
    if result is None or result is source:
        return []
    parts = result if isinstance(result, (list, tuple, set)) else [result]
    return [each for each in parts if _waiter_of(each) or _is_deferred(each)]


def finish(result: object) -> None:
    """Raises the first failure only at the end, so that no retry runs beside the other work."""
    pending, failures = unfinished_in(result), []
    for work in pending:
        try:
            pending += unfinished_in(wait_on_thread(work), work)
        except Exception as failure:
            failures.append(failure)
    if failures:
        raise failures[0]


def wait_on_thread(work: object) -> object:
    """Returns the result of work that has begun, and refuses other work."""
    if wait := _waiter_of(work):
        return wait()
    if (asyncio := sys.modules.get("asyncio")) and asyncio.isfuture(work):
        if (loop := getattr(work, "get_loop")()).is_running():
            return asyncio.run_coroutine_threadsafe(asyncio.wait_for(work, None), loop).result()
    if inspect.iscoroutine(work):
        work.close()  # Otherwise Python would warn of it in each attempt.
    cure = "use grapevine.aio" if inspect.isawaitable(work) else "iterate over it"
    raise TypeError(f"the function has returned {work!r}, which nothing runs; {cure}")


def _waiter_of(work: object) -> Callable[[], object] | None:
    for module, name, method in _FUTURES:
        if isinstance(work, getattr(sys.modules.get(module), name, ())):
            wait: Callable[[], object] = getattr(work, method)
            return wait
    # The `map` of an executor has submitted its calls, and returns a generator of their results.
    if inspect.isgenerator(work) and (frame := work.gi_frame):
        if frame.f_globals.get("__package__") == "concurrent.futures":
            return functools.partial(list, work)
    return None


def _is_deferred(work: object) -> bool:
    return inspect.isawaitable(work) or inspect.isgenerator(work) or inspect.isasyncgen(work)
