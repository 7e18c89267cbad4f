"""The client for asyncio. Requests run on its own threads; lookups and items need none.

Limit any call with `asyncio.timeout`. A cancelled wait loses no item. A cancelled request is not
repeated, but may have had its effect.
"""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import os
import time
import weakref
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Sequence
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar

from . import _client, _keys, _lookup, _queries, _registration, _session, _subscription
from ._errors import Closed, NoAnswer, NotSent
from ._fork import check_for_fork
from ._values import DrainResult, Entry, Health, Instance, Item, KeyChange, Query
from ._waiting import Cancellation, Deadline, task_call

__all__ = ["Client", "FollowedKeys", "Handler", "Lookup", "Registration", "Subscription"]

_P = ParamSpec("_P")
_T = TypeVar("_T")
_Inner = TypeVar("_Inner", bound=_session.Part)
_THREADS_MAX = 32  # Of one client. Further requests wait, within their timeout.

# A daemon that hangs must not fill the loop's executor, which also resolves names. The key is the
# lock of a session, because a fork replaces that, and leaves an executor without its threads.
_executors: weakref.WeakKeyDictionary[object, concurrent.futures.Executor]
_executors = weakref.WeakKeyDictionary()


async def _on_thread(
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


async def _wait(
    inner: _session.Part | _lookup.Lookup,
    is_done: Callable[[], object],
    deadline: Deadline | None = None,
) -> None:
    signal, changed = inner._signal(), asyncio.Event()
    wake = functools.partial(asyncio.get_running_loop().call_soon_threadsafe, changed.set)
    try:
        while True:
            with signal.lock:
                if (inner._check_open() and is_done()) or (deadline and not deadline.left()):
                    return
                changed.clear()
                signal.wakers.add(wake)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(deadline.left() if deadline else None):
                    await changed.wait()
    finally:
        with signal.lock:
            signal.wakers.discard(wake)


class _Part(Generic[_Inner]):
    def __init__(self, inner: _Inner) -> None:
        self._inner = inner

    async def close(self) -> None:
        await _on_thread(None, self._inner.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _type: object, error: BaseException | None, _trace: object) -> None:
        await _on_thread(None, lambda: self._inner.__exit__(None, error, None))


class Subscription(_Part[_subscription.Subscription]):
    """An asynchronous iterator of items, which ends when it is closed."""

    @property
    def cursor(self) -> str:
        return self._inner.cursor

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Item:
        inner = self._inner
        with contextlib.suppress(Closed):
            while (item := inner._poll()) is None:
                await _wait(inner, inner._has_unread)
            return item
        raise StopAsyncIteration


class Registration(_Part[_registration.Registration]):
    """See `grapevine.Registration`."""

    async def report(self, status: Health, output: str = "") -> None:
        await _on_thread(self._inner._session, lambda: self._inner.report(status, output))

    async def wait_for_drain(self) -> None:
        await _wait(self._inner, lambda: self._inner._is_asked_to_end)

    async def drain(self, seconds: float | None = None, *, timeout: float = 30) -> DrainResult:
        return await _on_thread(None, lambda: self._inner.drain(seconds, timeout=timeout))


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

    async def changes(self) -> list[KeyChange]:
        while True:
            await _wait(self._inner, self._inner._has_news)
            if found := self._inner._poll():
                return found


class Handler(_Part[_queries.Handler]):
    """Answers the queries of one name, each in a task, until it is closed."""


async def _open(client: "Client", make: Callable[[], _Inner]) -> _Inner:
    session = client._inner._session
    return await _on_thread(session, make, session.end)  # After a cancellation nobody else could.


# These two give the methods below the parameters and documentation of the blocking client.


def _request(
    method: Callable[Concatenate[_client.Client, _P], _T]
) -> Callable[Concatenate["Client", _P], Coroutine[Any, Any, _T]]:
    async def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        return await _on_thread(self._inner._session, lambda: method(self._inner, *args, **kwargs))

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

    ready = _request(_client.Client.ready)
    request = _request(_client.Client.request)
    publish = _request(_client.Client.publish)
    members = _request(_client.Client.members)
    record = _request(_client.Client.record)
    set_record = _request(_client.Client.set_record)
    delete_record = _request(_client.Client.delete_record)
    get = _request(_client.Client.get)
    put = _request(_client.Client.put)
    add = _request(_client.Client.add)
    change_set = _request(_client.Client.change_set)
    delete = _request(_client.Client.delete)
    entries = _request(_client.Client.entries)
    ask = _request(_client.Client.ask)
    subscribe = _part(_client.Client.subscribe, Subscription)
    follow = _part(_client.Client.follow, FollowedKeys)
    register = _part(_client.Client.register, Registration)

    async def close(self, *, timeout: float | None = None) -> None:
        """Deregisters its instances, and ends its subscriptions, lookups and handlers."""
        await _on_thread(None, lambda: self._inner.close(timeout=timeout))

    async def lookup(self, name: str, tags: Sequence[str] = ()) -> Lookup:
        """Keeps a copy of the available instances with all these tags. Equal lookups share it."""
        inner = _lookup.Lookup(self._inner._session, name, _client._texts(tags))
        with inner._opening(Deadline(self._inner._http.timeout)) as waits:
            for wait in waits:
                await _wait(inner, *wait)
        return Lookup(inner)

    async def serve(self, name: str, answer: Callable[[Query], Awaitable[str | bytes]]) -> Handler:
        """Answers the queries of this name."""
        loop = asyncio.get_running_loop()

        async def on_loop(query: Query) -> str | bytes:
            return await answer(query)

        def on_thread(query: Query) -> str | bytes:
            return asyncio.run_coroutine_threadsafe(on_loop(query), loop).result()

        return Handler(await _open(self, lambda: self._inner.serve(name, on_thread)))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _type: object, error: BaseException | None, _trace: object) -> None:
        await _on_thread(None, lambda: self._inner.__exit__(None, error, None))
