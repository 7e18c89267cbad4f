"""The client for asyncio. A call that could block the loop runs on a thread of the client.

Limit any call with `asyncio.timeout`. A cancelled wait loses no item. A cancelled request is not
repeated, but may have had its effect.
"""

import asyncio
import concurrent.futures
import contextlib
import functools
import inspect
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Sequence
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar

from . import (
    _client,
    _keys,
    _lookup,
    _publisher,
    _queries,
    _registration,
    _session,
    _subscription,
    _worker,
)
from ._batch import entry_of
from ._django import close_dead_connections
from ._errors import Closed, NoAnswer, NotSent
from ._publish_calls import PublishCalls
from ._results import unfinished_in, wait_on_thread
from ._stop_signals import StopSignals
from ._tasks import TaskStarter, run_on_thread, run_steps, wait_for
from ._values import DrainResult, Entry, Health, Instance, Item, Job, KeyChange, Query, QueryResult
from ._waiting import Deadline

__all__ = [
    "Client",
    "FollowedKeys",
    "Handler",
    "Lookup",
    "Publisher",
    "Registration",
    "Subscription",
    "Worker",
]

# The daemon accepts so many open queries of any size. At the limit, further calls of a loop wait.
_OPEN_QUERIES_MAX = 32
# A signal that reaches another thread does not wake the loop. Nothing special in this value.
_SIGNAL_CHECK_SECONDS = 1

_P = ParamSpec("_P")
_T = TypeVar("_T")
_Inner = TypeVar("_Inner", bound=_session.Part)


async def _wait(
    inner: _session.Part | _lookup.Lookup,
    is_done: Callable[[], object],
    deadline: Deadline | None = None,
) -> None:
    await wait_for(inner._signal(), lambda: inner._check_open() and is_done(), deadline)


class _Part(Generic[_Inner]):
    def __init__(self, inner: _Inner) -> None:
        self._inner = inner

    async def close(self) -> None:
        await run_on_thread(None, self._inner.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _type: object, error: BaseException | None, _trace: object) -> None:
        await run_on_thread(None, lambda: self._inner.__exit__(None, error, None))


class Subscription(_Part[_subscription.Subscription]):
    """An asynchronous iterator of items, which ends when it is closed."""

    @property
    def cursor(self) -> str:
        return self._inner.cursor

    @property
    def is_connected(self) -> bool:
        return self._inner.is_connected

    @property
    def missed_cause(self) -> str:
        return self._inner.missed_cause

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Item:
        inner = self._inner
        try:
            while (item := inner._poll()) is None:
                await _wait(inner, inner._has_unread)
        except Closed:
            raise StopAsyncIteration from None
        return item


class Publisher:
    """See `grapevine.Publisher`. A cancelled `publish` sends nothing."""

    def __init__(self, inner: _publisher.Publisher) -> None:
        self._inner = inner
        self._turn = asyncio.Lock()  # Keeps the order of the calls that wait for room.
        self._waiting_count = 0

    async def publish(self, topic: str, payload: str | bytes = b"") -> None:
        inner, entry = self._inner, entry_of(topic, payload)
        if self._waiting_count or not inner._offer(entry):
            self._waiting_count += 1
            try:
                async with self._turn:
                    await wait_for(inner._signal(), lambda: inner._offer(entry))
            finally:
                self._waiting_count -= 1

    def try_publish(self, topic: str, payload: str | bytes = b"") -> bool:
        """Never waits, and needs no loop. False if the buffer is full, or earlier calls wait."""
        return not self._waiting_count and self._inner.try_publish(topic, payload)

    async def flush(self) -> None:
        inner = self._inner
        async with self._turn:
            signal, count = inner._signal(), inner._accepted
        await wait_for(signal, lambda: inner._settled >= count)
        inner._raise_failures()

    async def close(self) -> None:
        async with self._turn:
            self._inner._end()
        await self.flush()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class Registration(_Part[_registration.Registration]):
    """See `grapevine.Registration`."""

    async def report(self, status: Health, output: str = "") -> None:
        await run_on_thread(self._inner._session, lambda: self._inner.report(status, output))

    async def wait_for_drain(self) -> None:
        await _wait(self._inner, lambda: self._inner._is_asked_to_end)

    async def drain(self, seconds: float | None = None, *, timeout: float = 30) -> DrainResult:
        return await run_on_thread(None, lambda: self._inner.drain(seconds, timeout=timeout))


class Lookup:
    """See `grapevine.Lookup`."""

    def __init__(self, inner: _lookup.Lookup) -> None:
        self._inner = inner
        self.random, self.nearest, self.owner = inner.random, inner.nearest, inner.owner
        self.pick, self.failed = inner.pick, inner.failed

    async def close(self) -> None:
        self._inner.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self._inner.close()

    @property
    def is_stale(self) -> bool:
        return self._inner.is_stale

    @property
    def instances(self) -> list[Instance]:
        return self._inner.instances

    async def call(
        self,
        function: Callable[[Instance], Awaitable[_T]],
        *,
        is_idempotent: bool = False,
        timeout: float | None = None,
    ) -> _T:
        inner = self._inner
        deadline = inner._deadline(timeout)
        if not inner._list.is_current():
            await _wait(inner, *inner._list_wait(deadline))
        attempts = inner._begin(is_idempotent, deadline)
        while True:
            try:
                return inner._succeed(attempts, await function(attempts.instance))
            except (NotSent, NoAnswer) as error:
                if not inner._advance(attempts, error, deadline):
                    raise

    async def wait(self, count: int = 1) -> None:
        await _wait(self._inner, lambda: self._inner._has(count))

    async def __aiter__(self) -> AsyncIterator[list[Instance]]:
        seen = 0
        with contextlib.suppress(Closed):
            while True:
                await _wait(self._inner, lambda: self._inner._has_changed(seen))
                seen = self._inner._list.version
                yield self.instances


class FollowedKeys(_Part[_keys.FollowedKeys]):
    """See `grapevine.FollowedKeys`."""

    def __init__(self, inner: _keys.FollowedKeys) -> None:
        super().__init__(inner)
        self.get, self.text = inner.get, inner.text

    @property
    def entries(self) -> list[Entry]:
        return self._inner.entries

    @property
    def is_stale(self) -> bool:
        return self._inner.is_stale

    @property
    def has_copy(self) -> bool:
        return self._inner.has_copy

    async def changes(self) -> list[KeyChange]:
        while True:
            await _wait(self._inner, self._inner._has_news)
            if found := self._inner._poll():
                return found


class Handler(_Part[_queries.Handler]):
    """Answers the queries of one name, each in a task, until it is closed."""


class Worker(_Part[_worker.Worker]):
    """See `grapevine.Worker`. After a cancelled `close`, it still closes when its jobs end."""

    async def wait(self) -> None:
        await wait_for(self._inner._session.changed, self._inner._has_ended)


async def _finish(result: object) -> None:
    """As `_results.finish`. Here a coroutine can run too, so a forgotten `await` loses nothing."""
    pending, failures = unfinished_in(result), []
    for work in pending:
        try:
            if inspect.isawaitable(work):
                result = await work
            elif isinstance(work, concurrent.futures.Future):
                result = await asyncio.wrap_future(work)
            else:
                result = await run_on_thread(None, functools.partial(wait_on_thread, work))
            pending += unfinished_in(result, work)
        except Exception as failure:
            failures.append(failure)
    if failures:
        raise failures[0]


class _TaskWorker(_worker.Worker):
    def __init__(
        self,
        session: _session.Session,
        topic: str,
        group: str,
        function: Callable[[Job], Awaitable[object]],
        concurrency: int,
        timeout: float | None,
    ) -> None:
        # A plain function would do its work, fail at the `await`, and so repeat it without end.
        if not _worker.is_of_kind(function, inspect.iscoroutinefunction):
            raise TypeError(
                f"{function!r} is no coroutine function; pass one that is defined with "
                "`async def`, or a functools.partial of one"
            )
        super().__init__(session, topic, group, concurrency, timeout)

        async def work(run: _worker.Run) -> None:
            with run as job:
                await close_dead_connections()
                await _finish(await function(job))

        self._tasks = TaskStarter(work, _worker.Run.end)

    def _start(self, run: _worker.Run) -> None:
        try:
            self._tasks.start(run)
        except RuntimeError:
            self._stop()  # Without its loop, it would fail every job of the group.
            raise


async def _open(client: "Client", make: Callable[[], _Inner]) -> _Inner:
    session = client._inner._session
    return await run_on_thread(
        session, make, session.end
    )  # After a cancellation nobody else could.


# These two give the methods below the parameters and documentation of the blocking client.


def _request(
    method: Callable[Concatenate[_client.Client, _P], _T]
) -> Callable[Concatenate["Client", _P], Coroutine[Any, Any, _T]]:
    async def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        return await run_on_thread(
            self._inner._session, lambda: method(self._inner, *args, **kwargs)
        )

    functools.update_wrapper(call, method)
    return call


def _part(
    method: Callable[Concatenate[_client.Client, _P], _Inner], wrap: Callable[[_Inner], _T]
) -> Callable[Concatenate["Client", _P], Coroutine[Any, Any, _T]]:
    async def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        return wrap(await _open(self, lambda: method(self._inner, *args, **kwargs)))

    functools.update_wrapper(call, method)
    return call


class Client:
    """`grapevine.Client` with coroutines."""

    def __init__(
        self,
        overlay: str | None = None,
        *,
        url: str | None = None,
        token: str | None = None,
        token_file: str | os.PathLike[str] | None = None,
        state: str | os.PathLike[str] | None = None,
        ca: str | os.PathLike[str] | None = None,
        timeout: float = 30,
    ) -> None:
        self._inner = _client.Client(
            overlay,
            url=url,
            token=token,
            token_file=token_file,
            state=state,
            ca=ca,
            timeout=timeout,
        )
        self._calls = PublishCalls(self._inner._session)
        # A semaphore works in one loop only, so it is replaced when another loop asks.
        self._query_room: tuple[asyncio.AbstractEventLoop, asyncio.Semaphore] | None = None

    ready = _request(_client.Client.ready)
    request = _request(_client.Client.request)
    members = _request(_client.Client.members)
    record = _request(_client.Client.record)
    set_record = _request(_client.Client.set_record)
    delete_record = _request(_client.Client.delete_record)
    add = _request(_client.Client.add)
    change_set = _request(_client.Client.change_set)
    delete = _request(_client.Client.delete)
    entries = _request(_client.Client.entries)
    declare = _request(_client.Client.declare)
    subscribe = _part(_client.Client.subscribe, Subscription)
    follow = _part(_client.Client.follow, FollowedKeys)
    register = _part(_client.Client.register, Registration)

    async def close(self, *, timeout: float | None = None) -> None:
        """Waits for running jobs, flushes publishers, and ends all else that it has made."""
        await run_on_thread(None, lambda: self._close(None, timeout))

    async def publish(
        self, topic: str, payload: str | bytes = b"", after: Sequence[str] = ()
    ) -> str:
        """Returns the id of the event. Events are published in the order in which calls begin."""
        return await self._calls.publish(topic, payload, _client._texts(after))

    async def get(self, key: str) -> Entry | None:
        """A key of the shared map."""
        inner, deadline = self._inner, Deadline(self._inner._http.timeout)
        return await run_steps(inner._session, inner._get(key, deadline), deadline)

    async def put(self, key: str, value: str | bytes, ttl: float | None = None) -> Entry:
        """See `grapevine.Client.put`."""
        inner, deadline = self._inner, Deadline(self._inner._http.timeout)
        return await run_steps(inner._session, inner._put(key, value, ttl, deadline), deadline)

    def publisher(self) -> Publisher:
        """For many events: it buffers them, and sends them in batches."""
        return Publisher(self._inner.publisher())

    async def lookup(self, name: str, tags: Sequence[str] = ()) -> Lookup:
        """Keeps a copy of the available instances with all these tags. Equal lookups share it."""
        inner = _lookup.Lookup(self._inner._session, name, _client._texts(tags))
        with inner._opening(Deadline(self._inner._http.timeout)) as waits:
            for wait in waits:
                await _wait(inner, *wait)
        return Lookup(inner)

    async def ask(
        self,
        name: str,
        payload: str | bytes = b"",
        *,
        where: Sequence[str] = (),
        timeout: float = 2,
    ) -> QueryResult:
        """Asks all members, or those that match conditions such as "dc=fra"."""
        inner, loop = self._inner, asyncio.get_running_loop()
        deadline = Deadline(inner._http.timeout + timeout)
        if not (room := self._query_room) or room[0] is not loop:
            room = self._query_room = loop, asyncio.Semaphore(_OPEN_QUERIES_MAX)
        async with room[1]:
            steps = inner._ask(name, payload, where, timeout, deadline)
            return await run_steps(inner._session, steps, deadline)

    async def serve(self, name: str, answer: Callable[[Query], Awaitable[str | bytes]]) -> Handler:
        """Answers the queries of this name."""

        async def run(reply: _queries.Reply) -> None:
            with reply as query:
                result, deadline = await answer(query), Deadline(self._inner._http.timeout)
                # The client's own queries may hold all its threads while they wait for this.
                await run_steps(None, reply.send(result, deadline), deadline)

        tasks = TaskStarter(run)
        return Handler(await _open(self, lambda: self._inner._serve(name, tasks.start)))

    async def work(
        self,
        topic: str,
        group: str,
        function: Callable[[Job], Awaitable[object]],
        *,
        concurrency: int = 1,
        timeout: float | None = None,
    ) -> Worker:
        """See `grapevine.Client.work`. Each job is a task, and fails if that is cancelled."""
        worker = _TaskWorker(self._inner._session, topic, group, function, concurrency, timeout)
        return Worker(await _open(self, worker._open))

    async def run_worker(
        self,
        topic: str,
        group: str,
        function: Callable[[Job], Awaitable[object]],
        *,
        concurrency: int = 1,
        timeout: float | None = None,
    ) -> None:
        """See `grapevine.Client.run_worker`. A signal cancels no task."""
        session = self._inner._session
        with StopSignals(lambda: session.changed.notify()) as stop:
            async with self:
                worker = await self.work(
                    topic, group, function, concurrency=concurrency, timeout=timeout
                )

                def is_over() -> bool:
                    return stop.has_arrived or worker._inner._has_ended()

                while not is_over():
                    await wait_for(session.changed, is_over, Deadline(_SIGNAL_CHECK_SECONDS))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _type: object, error: BaseException | None, _trace: object) -> None:
        await run_on_thread(None, lambda: self._close(error, None))

    def _close(self, error: BaseException | None, timeout: float | None) -> None:
        self._calls.wait_while_answered(
            Deadline.of_call(self._inner._http.timeout if timeout is None else timeout)
        )
        self._inner._close(error, timeout)
