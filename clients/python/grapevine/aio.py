"""The client for asyncio. Requests run in the loop's executor; waiting for items needs no thread.

Limit waits with `asyncio.timeout`. A cancelled wait loses no item. A cancelled request may still
have its effect.
"""

import asyncio
import contextlib
import functools
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar

from . import _client, _queries, _services, _session, _subscription
from ._errors import Closed
from ._values import DrainResult, Health, Instance, Item, Query

__all__ = ["Client", "Handler", "Lookup", "Registration", "Subscription"]

_P = ParamSpec("_P")
_T = TypeVar("_T")
_Inner = TypeVar("_Inner", bound=_session.Part)


class _Part(Generic[_Inner]):
    def __init__(self, inner: _Inner) -> None:
        self._inner = inner

    async def close(self) -> None:
        await asyncio.to_thread(self._inner.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _type: object, error: BaseException | None, _trace: object) -> None:
        await asyncio.to_thread(self._inner.__exit__, None, error, None)

    async def _wait(self, is_done: Callable[[], object]) -> None:
        self._inner._session.resume()  # It can replace the lock that is acquired below.
        changed = asyncio.Event()
        wake = functools.partial(asyncio.get_running_loop().call_soon_threadsafe, changed.set)
        try:
            while True:
                with self._inner._changed:
                    if self._inner._wait(is_done, 0):
                        return
                    changed.clear()
                    self._inner._wakers.add(wake)
                await changed.wait()
        finally:
            with self._inner._changed:
                self._inner._wakers.discard(wake)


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
                if inner._is_detached():
                    await asyncio.to_thread(inner._session.attach, inner)
                await self._wait(lambda: inner._unread)
            return item
        raise StopAsyncIteration


class Registration(_Part[_services.Registration]):
    """See `grapevine.Registration`."""

    async def report(self, status: Health, output: str = "") -> None:
        await asyncio.to_thread(self._inner.report, status, output)

    async def wait_for_drain(self) -> None:
        await self._wait(lambda: self._inner._is_asked_to_end)

    async def drain(self, seconds: float | None = None, *, timeout: float = 30) -> DrainResult:
        if seconds is None:
            return await asyncio.to_thread(self._inner.drain, timeout=timeout)
        result = await asyncio.to_thread(self._inner.drain, 0)
        await asyncio.sleep(seconds)
        return result


class Lookup(_Part[_services.Lookup]):
    """See `grapevine.Lookup`."""

    def __init__(self, inner: _services.Lookup) -> None:
        super().__init__(inner)
        self.random, self.nearest, self.owner = inner.random, inner.nearest, inner.owner

    @property
    def instances(self) -> list[Instance]:
        return self._inner.instances

    async def wait(self, count: int = 1) -> None:
        await self._wait(lambda: self._inner._has(count))

    async def __aiter__(self) -> AsyncIterator[list[Instance]]:
        seen = 0
        with contextlib.suppress(Closed):
            while True:
                await self._wait(lambda: self._inner._has_changed(seen))
                seen = self._inner._version
                yield self.instances


class Handler(_Part[_queries.Handler]):
    """Answers the queries of one name, each in a task, until it is closed."""


async def _open(make: Callable[[], _Inner]) -> _Inner:
    loop = asyncio.get_running_loop()
    opening = loop.run_in_executor(None, make)
    try:
        return await asyncio.shield(opening)
    except asyncio.CancelledError:
        # The thread goes on, and nobody else could close what it makes.
        opening.add_done_callback(
            lambda done: done.exception() or loop.run_in_executor(None, done.result().close)
        )
        raise


# These two give the methods below the parameters and documentation of the blocking client.


def _request(
    method: Callable[Concatenate[_client.Client, _P], _T]
) -> Callable[Concatenate["Client", _P], Coroutine[Any, Any, _T]]:
    async def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        return await asyncio.to_thread(lambda: method(self._inner, *args, **kwargs))

    functools.update_wrapper(call, method)
    return call


def _part(
    method: Callable[Concatenate[_client.Client, _P], _Inner], wrap: Callable[[_Inner], _T]
) -> Callable[Concatenate["Client", _P], Coroutine[Any, Any, _T]]:
    async def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        return wrap(await _open(lambda: method(self._inner, *args, **kwargs)))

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

    close = _request(_client.Client.close)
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
    register = _part(_client.Client.register, Registration)
    lookup = _part(_client.Client.lookup, Lookup)

    async def serve(self, name: str, answer: Callable[[Query], Awaitable[str | bytes]]) -> Handler:
        """Answers the queries of this name."""
        loop = asyncio.get_running_loop()

        async def on_loop(query: Query) -> str | bytes:
            return await answer(query)

        def on_thread(query: Query) -> str | bytes:
            return asyncio.run_coroutine_threadsafe(on_loop(query), loop).result()

        return Handler(await _open(lambda: self._inner.serve(name, on_thread)))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _type: object, error: BaseException | None, _trace: object) -> None:
        await asyncio.to_thread(self._inner.__exit__, None, error, None)
