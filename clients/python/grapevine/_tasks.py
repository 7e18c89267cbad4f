"""How tasks of asyncio wait for the threads of the library."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import time
import weakref
from collections.abc import Callable
from typing import TypeVar

from . import _session
from ._fork import check_for_fork
from ._waiting import Cancellation, Deadline, Signal, task_call

_T = TypeVar("_T")
_THREADS_MAX = 32  # Of one client. Further requests wait, within their timeout.

# A daemon that hangs must not fill the loop's executor, which also resolves names. The key is the
# lock of a session, because a fork replaces that, and leaves an executor without its threads.
_executors: weakref.WeakKeyDictionary[object, concurrent.futures.Executor]
_executors = weakref.WeakKeyDictionary()


async def run_on_thread(
    session: _session.Session | None,
    work: Callable[[], _T],
    discard: Callable[[_T], object] = lambda _: None,
) -> _T:
    """Without `session` it gets a new thread, so that a stop does not wait behind requests."""
    executor: concurrent.futures.Executor | None = None
    if session:
        check_for_fork()
        executor = _executors.get(session.lock)
    executor = executor or concurrent.futures.ThreadPoolExecutor(_THREADS_MAX, "grapevine")
    if session:
        _executors[session.lock] = executor
    context, cancellation = contextvars.copy_context(), Cancellation()
    context.run(task_call.set, (time.monotonic(), cancellation))
    result: concurrent.futures.Future[_T] = concurrent.futures.Future()
    result.set_running_or_notify_cancel()  # A deletion must begin even if it is cancelled at once.

    def run() -> None:
        try:
            result.set_result(context.run(work))
        except BaseException as error:
            result.set_exception(error)

    queued = executor.submit(run)
    try:
        return await asyncio.wrap_future(result)
    except asyncio.CancelledError:
        cancellation.set()
        if session:
            queued.cancel()
        result.add_done_callback(lambda done: done.exception() or discard(done.result()))
        raise


async def wait_for(
    signal: Signal, is_done: Callable[[], object], deadline: Deadline | None = None
) -> None:
    changed = asyncio.Event()
    wake = functools.partial(asyncio.get_running_loop().call_soon_threadsafe, changed.set)
    try:
        while True:
            with signal.lock:
                if is_done() or (deadline and not deadline.left()):
                    return
                changed.clear()
                signal.wakers.add(wake)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(deadline.left() if deadline else None):
                    await changed.wait()
    finally:
        with signal.lock:
            signal.wakers.discard(wake)
