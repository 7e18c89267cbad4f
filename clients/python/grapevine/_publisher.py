"""Publishing many events in order."""

import atexit
import collections
import functools
import os
import sys
import threading
import weakref
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, Self

from . import _batch
from ._background_log import background_log
from ._errors import Closed, Error, Refused, Unavailable, log
from ._fork import check_for_fork, start_thread, watch_forks
from ._http import escape
from ._session import Session
from ._values import to_bytes
from ._waiting import TO_THREAD, Deadline, Signal, Steps, run_blocking
from ._wire import Raw

BUFFER_BYTES_MAX = 1 << 20  # At the limit, `publish` waits.
FAILURES_MAX = 1024  # At the limit, the last range grows, and counts as possibly sent.
_BUSY_PAUSE_SECONDS = 0.02  # If the daemon names none.
_CHILD_SECONDS_MAX = 4  # A lookup waits as long for a daemon that restarts.
_IDLE_SECONDS = 1  # Then the thread ends, so that a dropped publisher can be collected.


@dataclass(frozen=True)
class PublishFailure:
    """Events by their numbers in their publisher, from 0. If `was_sent`, they may be published."""

    first: int
    last: int
    error: Exception
    was_sent: bool

    def __str__(self) -> str:
        outcome = "may not have been" if self.was_sent else "were not"
        return f"the events {self.first} to {self.last} {outcome} published: {self.error}"


class PublishError(Error):
    """Events of a publisher have failed."""

    def __init__(self, failures: list[PublishFailure]) -> None:
        super().__init__(failures)
        self.failures = failures

    def __str__(self) -> str:
        count = len(self.failures)
        return str(self.failures[0]) + (f" (the first of {count} failures)" if count > 1 else "")


def add_failure(failures: list[PublishFailure], new: PublishFailure) -> None:
    def kind(each: PublishFailure) -> object:
        error = each.error
        return (error.status, error.field) if isinstance(error, Refused) else each.was_sent

    if failures and failures[-1].last + 1 == new.first and kind(failures[-1]) == kind(new):
        failures[-1] = replace(failures[-1], last=new.last)
    elif len(failures) == FAILURES_MAX:
        failures[-1] = replace(failures[-1], last=new.last, was_sent=True)
    else:
        failures.append(new)


class EventRequest(NamedTuple):
    """The request that publishes one event."""

    path: str
    body: Raw


def event_request(topic: str, payload: str | bytes, after: Sequence[str] = ()) -> EventRequest:
    path = f"events?topic={escape(topic)}"
    for event_id in after:
        path += f"&after={escape(event_id)}"
    return EventRequest(path, Raw(to_bytes(payload)))


def wait_for_subscriptions(session: Session, deadline: Deadline) -> None:
    """An earlier subscription must get the events that follow."""
    if session.has_waiting_parts:
        session.wait_until_ready(deadline)


def publish_one(session: Session, event: EventRequest, deadline: Deadline) -> str:
    return run_blocking(publish_steps(session, event, deadline))


def publish_steps(session: Session, event: EventRequest, deadline: Deadline) -> Steps[str]:
    if session.has_waiting_parts:
        yield TO_THREAD
        wait_for_subscriptions(session, deadline)
    receipt = yield from session.http.request_steps("POST", *event, deadline)
    return str(receipt["id"])


class Publisher:
    """Sends events in order, and none twice. Threads can share it. Failures are also logged."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._is_closed = session.http.is_closed
        self.reset_after_fork()
        watch_forks(self)
        _publishers.add(weakref.ref(self, _publishers.discard))

    def reset_after_fork(self) -> None:
        """The library calls this: a child begins empty, because the parent sends the buffer."""
        self._changed = Signal(threading.RLock())
        self._buffer: collections.deque[list[bytes]] = collections.deque()
        self._buffer_bytes = self._last_batch_bytes = 0
        self._accepted = self._settled = 0  # A settled event is published or has failed.
        self._failures: list[PublishFailure] = []
        self._has_thread = False

    def publish(self, topic: str, payload: str | bytes = b"") -> None:
        """Copies the event into the buffer, and waits while that is full."""
        entry = _batch.entry_of(topic, payload)
        if not self._offer(entry):
            self._changed.wait(lambda: self._offer(entry), Deadline(None))

    def try_publish(self, topic: str, payload: str | bytes = b"") -> bool:
        """Never waits. If the buffer is full, it returns False and does not count the event."""
        return self._offer(_batch.entry_of(topic, payload))

    def flush(self, *, timeout: float | None = None) -> None:
        """Waits for all earlier events. A PublishError has the failures since the last flush."""
        if not self._wait_until_settled(Deadline(timeout)):
            raise TimeoutError(f"the events were not sent within {timeout} s")
        self._raise_failures()

    def close(self) -> None:
        """Refuses further events, and flushes."""
        self._end()
        self.flush()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _signal(self) -> Signal:
        check_for_fork()
        return self._changed

    def _end(self) -> None:
        self._is_closed = True
        self._signal().notify()

    def _wait_until_settled(self, deadline: Deadline) -> bool:
        signal, count = self._signal(), self._accepted
        # A signal handler that closes can end the thread just before an event is appended.
        if self._is_closed and self._buffer:
            self._wake_thread()
        return signal.wait(lambda: self._settled >= count, deadline)

    def _raise_failures(self) -> None:
        with self._changed.lock:
            failures, self._failures = self._failures, []
        if failures:
            raise PublishError(failures)

    def _offer(self, entry: bytes) -> bool:
        """False if the buffer is full."""
        check_for_fork()
        size, buffer = len(entry), self._buffer
        with self._changed.lock:
            if self._is_closed:
                raise Closed("the publisher is closed")
            if not buffer:
                self._wake_thread()
            elif self._buffer_bytes + size > BUFFER_BYTES_MAX:
                return False
            # Ctrl-C can interrupt after any call, so the counts change directly before `append`.
            has_room = buffer and len(buffer[-1]) < _batch.BATCH_EVENTS_MAX
            self._accepted += 1
            self._buffer_bytes += size
            self._last_batch_bytes += size
            # A signal handler that flushes may have emptied the buffer since the last call.
            if has_room and buffer and self._last_batch_bytes <= _batch.BATCH_BYTES_MAX:
                buffer[-1].append(entry)
            else:
                self._last_batch_bytes = size
                buffer.append([entry])
        return True

    def _wake_thread(self) -> None:
        if not self._has_thread:
            start_thread("grapevine publisher", self._run)
        self._changed.notify()

    def _run(self) -> None:
        with self._changed.lock:
            if self._has_thread:  # A signal handler that publishes can start a second thread.
                return
            self._has_thread = True
        while True:
            with self._changed.lock:
                self._changed.wait(lambda: self._buffer or self._is_closed, Deadline(_IDLE_SECONDS))
                if not self._buffer:
                    self._has_thread = False
                    return
                entries = self._buffer.popleft()
                batch = Raw(b"".join(entries))
                self._buffer_bytes -= len(batch)
                self._changed.notify()
            if cause := self._send(batch, len(entries)):
                self._abandon(cause)

    def _send(self, batch: Raw, count: int) -> Exception | None:
        """Returns an error only if further events would wait in vain."""
        error, is_away = self._post("batches", batch)
        if not _batch.needs_single_requests(error):
            self._settle(count, error)
            return error if is_away else None
        for topic, payload in _batch.read_entries(batch):
            error, is_away = self._post(*event_request(topic, payload))
            self._settle(1, error)
            if is_away:
                return error
        return None

    def _post(self, path: str, body: object) -> tuple[Exception | None, bool]:
        """Also says whether it has waited for the daemon as long as it may."""
        http = self._session.http
        while True:
            deadline = Deadline(http.timeout)
            try:
                wait_for_subscriptions(self._session, deadline)
                attempt = functools.partial(self._attempt, path, body, deadline)
                http.repeat("POST", attempt, deadline, statuses=(503,))
                return None, False
            except Refused as refused:
                # A 429 needs no limit: the daemon ends it when a member or a group is stuck.
                if refused.status != 429:
                    return refused, refused.status == 503
                http.pause(Deadline(refused.retry_after or _BUSY_PAUSE_SECONDS))
            except Exception as error:
                return error, not (_was_sent(error) and deadline.left())

    def _attempt(self, path: str, body: object, deadline: Deadline) -> Any:
        return self._session.http.request_once("POST", path, body, deadline)

    def _abandon(self, cause: Exception) -> None:
        """Fails all events that have not been sent."""
        with self._changed.lock:
            self._buffer.clear()
            self._buffer_bytes, count = 0, self._accepted - self._settled
        if count:
            self._settle(count, Unavailable(str(cause)) if _was_sent(cause) else cause)

    def _settle(self, count: int, error: Exception | None) -> None:
        first, failure = self._settled, None
        if error:
            error.__traceback__ = None  # Its frames would keep the batch in memory.
            failure = PublishFailure(first, first + count - 1, error, _was_sent(error))
            background_log.error("grapevine: %s", failure)
        with self._changed.lock:
            if failure:
                add_failure(self._failures, failure)
            self._settled += count
            self._changed.notify()


def _was_sent(error: Exception) -> bool:
    return isinstance(error, Unavailable) and error.was_sent


# Unlike a WeakSet, it can be copied while another thread adds to it.
_publishers: set[weakref.ref[Publisher]] = set()


def _living() -> list[Publisher]:
    return [each for reference in _publishers.copy() if (each := reference())]


def close_publishers(session: Session, deadline: Deadline) -> None:
    own = [each for each in _living() if each._session is session]
    for each in own:
        each._end()
    for each in own:
        if not each._wait_until_settled(deadline):
            log.warning("grapevine: the client closes before all its events were sent")


@atexit.register
def _flush_at_exit() -> None:
    for each in _living():
        each._wait_until_settled(Deadline(None))


def _flush_in_child() -> None:
    """The parent may wait for its child within a request, so the child outwaits only a restart."""
    if not sys.modules["multiprocessing"].parent_process():
        return
    for each in _living():
        try:
            while not each._wait_until_settled(Deadline(_CHILD_SECONDS_MAX)):
                each._session.http.request_once("GET", "/v1/health", None, Deadline(1))
        except Error as error:
            count = each._accepted - each._settled
            background_log.error("grapevine: a child ends with %d unsent events: %s", count, error)
    background_log.flush()


def _register_finalizer(_: object = None) -> None:
    """A child of multiprocessing runs no `atexit`, and drops the finalizers of its parent."""
    sys.modules["multiprocessing.util"].Finalize(None, _flush_in_child, exitpriority=0)


@functools.cache
def _register_once() -> None:
    _register_finalizer()
    sys.modules["multiprocessing.util"].register_after_fork(Publisher, _register_finalizer)


def _watch_multiprocessing() -> None:
    """Never imports the module, which every child of multiprocessing has loaded already.

    The import registers the exit handler that joins the workers. If the library imported it, the
    later exit handlers of the program would run while its workers still serve.
    """
    if hasattr(sys.modules.get("multiprocessing.util"), "Finalize"):
        _register_once()


_watch_multiprocessing()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_watch_multiprocessing)
