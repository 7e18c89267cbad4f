"""Keeps the order of the calls of `publish` that the tasks of one loop have begun.

One request is under way at a time. A waiting call needs no timer, because all calls before it have
earlier deadlines. The queue holds only calls whose callers wait, and none beyond its deadline.
"""

import asyncio
import collections
import contextlib
import threading
import time

from . import _batch
from ._errors import Error, Unavailable
from ._fork import check_for_fork, watch_forks
from ._publisher import event_request, publish_steps, wait_for_subscriptions
from ._session import GRACE_SECONDS, Session
from ._tasks import run_on_thread, run_steps
from ._waiting import Deadline, Signal
from ._wire import Raw


class _Call:
    def __init__(self, end: float) -> None:
        self.end = end
        self.entry = b""  # Empty if it cannot be in a batch.
        # The id of its event, or None when it is the caller's turn to send its own request.
        self.result: asyncio.Future[str | None] = asyncio.get_running_loop().create_future()
        self.is_over = False  # Its caller no longer waits, so no further request may have it.


_Queue = collections.deque[_Call]


class _BatchRequest:
    """It lasts as long as its youngest call. Each attempt has only the calls that still wait."""

    def __init__(self, session: Session, calls: list[_Call]) -> None:
        self._session, self._calls = session, calls
        self._trouble: Error = Unavailable("the time was over before the request could be sent")

    async def run(self) -> list[_Call]:
        """Returns the calls that must be sent singly."""
        loop, seconds = asyncio.get_running_loop(), self._calls[-1].end - time.monotonic()
        timers = [
            loop.call_later(each.end - time.monotonic(), self._expire, each) for each in self._calls
        ]
        try:
            for call, event_id in await run_on_thread(self._session, lambda: self._send(seconds)):
                if not call.result.done():
                    call.result.set_result(event_id)
        except Exception as error:
            if _batch.needs_single_requests(error):
                return self._calls
            self._fail(self._calls, error)
        except asyncio.CancelledError:
            self._fail(self._calls, Unavailable("the task that sent the event was cancelled", True))
            raise
        finally:
            for timer in timers:
                timer.cancel()
        return []

    def _expire(self, call: _Call) -> None:
        # The thread sets the trouble before it reads this flag, so "not sent" is never wrong.
        call.is_over = True
        self._fail([call], self._trouble)

    def _fail(self, calls: list[_Call], error: Exception) -> None:
        for call in calls:
            if not call.result.done():
                call.result.set_exception(error)

    def _send(self, seconds: float) -> list[tuple[_Call, str]]:
        deadline = Deadline.of_call(seconds)
        wait_for_subscriptions(self._session, deadline)
        return self._session.http.repeat("POST", lambda: self._attempt(deadline), deadline)

    def _attempt(self, deadline: Deadline) -> list[tuple[_Call, str]]:
        self._trouble = Unavailable("no answer to POST batches: timed out", True)
        if not (calls := [each for each in self._calls if not each.is_over]):
            return []
        batch = Raw(b"".join(each.entry for each in calls))
        try:
            receipt = self._session.http.request_once("POST", "batches", batch, deadline)
        except Error as error:
            self._trouble = error
            raise
        return list(zip(calls, _batch.ids_of(receipt), strict=True))


class PublishCalls:
    def __init__(self, session: Session) -> None:
        self._session = session
        self.reset_after_fork()
        watch_forks(self)

    def reset_after_fork(self) -> None:
        self._queues: dict[asyncio.AbstractEventLoop, _Queue] = {}  # Of loops that have a request.
        self._tasks: set[asyncio.Task[None]] = set()  # A loop holds its tasks only weakly.
        self._advanced = Signal(threading.RLock())
        self._request_count = 0

    async def publish(self, topic: str, payload: str | bytes, after: list[str]) -> str:
        check_for_fork()
        session, loop = self._session, asyncio.get_running_loop()
        end = time.monotonic() + session.http.timeout
        if loop not in self._queues:
            self._queues[loop] = _Queue()
        else:
            call = _Call(end)
            with contextlib.suppress(ValueError):  # Its own request gets the daemon's refusal.
                call.entry = b"" if after else _batch.entry_of(topic, payload)
            if event_id := await self._wait(loop, call):
                return event_id
        try:
            event, deadline = event_request(topic, payload, after), Deadline(end - time.monotonic())
            return await run_steps(session, publish_steps(session, event, deadline), deadline)
        finally:
            self._advance(loop)

    def wait_while_answered(self, deadline: Deadline) -> None:
        """Lets begun calls end before the client closes, unless the daemon stops answering."""
        check_for_fork()
        seen = None
        with self._advanced.lock:
            while self._queues and seen != self._request_count:
                seen, soon = self._request_count, deadline.at_most(GRACE_SECONDS)
                self._advanced.wait(lambda: seen != self._request_count, soon)

    async def _wait(self, loop: asyncio.AbstractEventLoop, call: _Call) -> str | None:
        self._queues[loop].append(call)
        try:
            return await call.result
        except asyncio.CancelledError:
            call.is_over, result = True, call.result
            if not (result.cancelled() or result.exception() or result.result()):
                self._advance(loop)  # It had just got its turn.
            raise

    def _advance(self, loop: asyncio.AbstractEventLoop) -> None:
        calls = _take_next(self._queues[loop])
        if not calls:
            del self._queues[loop]
        elif len(calls) == 1:
            calls[0].result.set_result(None)
        else:
            self._tasks.add(task := loop.create_task(self._send(self._queues[loop], calls)))
            task.add_done_callback(self._tasks.discard)
            task.add_done_callback(lambda _: self._advance(loop))
        self._request_count += 1
        self._advanced.notify()

    async def _send(self, queue: _Queue, calls: list[_Call]) -> None:
        for call in reversed(await _BatchRequest(self._session, calls).run()):
            call.entry = b""
            queue.appendleft(call)


def _take_next(queue: _Queue) -> list[_Call]:
    calls: list[_Call] = []
    size = 0
    while queue and len(calls) < _batch.BATCH_EVENTS_MAX:
        if not (call := queue[0]).result.done():
            size += len(call.entry) or _batch.BATCH_BYTES_MAX
            if calls and size > _batch.BATCH_BYTES_MAX:
                break
            calls.append(call)
        queue.popleft()
    return calls
