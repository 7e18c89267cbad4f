"""How tasks of asyncio wait for the threads of the library."""

import asyncio
import collections
import concurrent.futures
import contextvars
import functools
import time
import weakref
from collections.abc import Callable, Coroutine
from typing import Any, Generic, TypeVar

from . import _session
from ._fork import check_for_fork
from ._waiting import TO_THREAD, Cancellation, Deadline, Signal, Steps, run_blocking, task_call

_T = TypeVar("_T")
_THREADS_MAX = 32  # Of one client. Further requests wait, within their timeout.

# A daemon that hangs must not fill the loop's executor, which also resolves names. The key is the
# lock of a session, because a fork replaces that, and leaves an executor without its threads.
_executors: weakref.WeakKeyDictionary[object, concurrent.futures.Executor]
_executors = weakref.WeakKeyDictionary()


class TaskStarter(Generic[_T]):
    """Lets the thread of the stream start tasks in the loop that has made it."""

    def __init__(
        self,
        run: Callable[[_T], Coroutine[Any, Any, None]],
        on_end: Callable[[_T], object] = lambda _: None,
    ) -> None:
        """`on_end` is also called for a task that is cancelled before it begins."""
        self._run, self._on_end = run, on_end
        self._loop = asyncio.get_running_loop()
        self._tasks: dict[asyncio.Task[None], _T] = {}  # A loop holds its tasks only weakly.
        self._arrived = collections.deque[_T]()
        self._is_woken = False  # One wake of the loop starts all that has arrived by then.

    def start(self, work: _T) -> None:
        if self._loop.is_closed():
            raise RuntimeError("the event loop is closed")
        self._arrived.append(work)
        if not self._is_woken:
            self._is_woken = True
            # The variables of the stream's thread are not for the application.
            self._loop.call_soon_threadsafe(self._start_tasks, context=contextvars.Context())

    def _start_tasks(self) -> None:
        self._is_woken = False
        while self._arrived:
            work = self._arrived.popleft()
            self._tasks[task := self._loop.create_task(self._run(work))] = work
            task.add_done_callback(self._end_task)

    def _end_task(self, task: asyncio.Task[None]) -> None:
        self._on_end(self._tasks.pop(task))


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


async def run_steps(session: _session.Session | None, steps: Steps[_T], deadline: Deadline) -> _T:
    """Runs a request on the loop for as long as it waits only for its response."""
    loop = asyncio.get_running_loop()
    try:
        descriptor = next(steps)
        while descriptor is not TO_THREAD:
            loop.add_reader(descriptor, _wake, woken := loop.create_future())
            timer = loop.call_later(deadline.left(), _wake, woken)
            try:
                await woken
            finally:
                timer.cancel()
                loop.remove_reader(descriptor)
            descriptor = steps.send(True)
    except StopIteration as end:
        result: _T = end.value
        return result
    except BaseException:
        steps.close()
        raise
    try:
        return await run_on_thread(session, lambda: run_blocking(steps))
    except asyncio.CancelledError:
        deadline.cancellation.set()
        raise


def _wake(woken: asyncio.Future[None]) -> None:
    if not woken.done():
        woken.set_result(None)


async def wait_for(
    signal: Signal, is_done: Callable[[], object], deadline: Deadline | None = None
) -> None:
    loop = asyncio.get_running_loop()
    while True:
        woken = loop.create_future()
        wake = functools.partial(loop.call_soon_threadsafe, _wake, woken)
        with signal.lock:
            if is_done() or (deadline and not deadline.left()):
                return
            signal.wakers.add(wake)
        timer = deadline and loop.call_later(deadline.left(), _wake, woken)
        try:
            await woken
        finally:
            if timer:
                timer.cancel()
            with signal.lock:
                signal.wakers.discard(wake)
