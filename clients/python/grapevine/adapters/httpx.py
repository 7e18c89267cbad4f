"""Clients of httpx for which a host without a dot is a service: http://web/orders.

They are subclasses, because httpx ignores `verify`, `limits` and the proxies of the environment
when it is given a transport.
"""

import asyncio
import contextlib
import functools
import threading
from collections.abc import Callable
from typing import Any, Generic, NoReturn, TypeVar

import httpcore
import httpx

from .. import _client, aio
from .._errors import Error, NoAnswer, NotSent
from .._values import Instance
from . import _httpcore, _rules
from ._unanswered import FAILS_CHECKS, Unanswered, WaitingReads

__all__ = ["AsyncClient", "Client"]

_Transport = TypeVar("_Transport")
_IS_STREAMED = "grapevine.is_streamed"  # An extension, so that redirects inherit it.
_ORIGINS_MAX = 1024  # Nothing special in this value.
# httpcore before 1.0.3 ignores the extension `target`, and would send each request to "/".
_HAS_TARGET = httpcore.Request("GET", "http://a/", extensions={"target": b"/b"}).url.target == b"/b"


@functools.lru_cache(_ORIGINS_MAX)
def _origin(scheme: str, address: str, port: int) -> httpx.URL:
    return httpx.URL(scheme=scheme, host=address, port=port or None)


def _within(seconds: float | None, request: httpx.Request) -> httpx.Request:
    """Shortens the timeouts of the request of one attempt."""
    if seconds:
        given = request.extensions["timeout"]
        timeouts = {step: min(limit or seconds, seconds) for step, limit in given.items()}
        request.extensions = {**request.extensions, "timeout": timeouts}
    return request


class _Call:
    """One request by name, without its I/O."""

    def __init__(self, request: httpx.Request) -> None:
        self.request, self.name = request, request.url.host
        self.busy_answer: httpx.Response | None = None  # The 503 of the last attempt.
        stream = request.stream
        size = sum(map(len, stream)) if isinstance(stream, httpx.ByteStream) else None
        self.has_small_body = size is not None and size <= _rules.SMALL_BODY_BYTES_MAX
        self.is_idempotent = size is not None and request.method in _rules.IDEMPOTENT_METHODS
        # An instance can also fail after the head of its answer.
        self.reads_body = not request.extensions.get(_IS_STREAMED, True)
        self._timeouts = timeouts = request.extensions.get("timeout", {})
        self.seconds = _rules.call_seconds(timeouts.get("connect"), timeouts.get("read"))

    def request_for(self, instance: Instance, is_users_transport: bool) -> httpx.Request:
        given = self.request
        request = _rules.copy(given)
        if _HAS_TARGET and not is_users_transport:
            # With `target`, no URL has to be parsed for each request.
            request.url = _origin(given.url.scheme, instance.address, instance.port)
            request.extensions = {"target": given.url.raw_path, **given.extensions}
            return request
        request.url = given.url.copy_with(host=instance.address, port=instance.port or None)
        if is_users_transport:
            connect = _rules.connect_seconds(self._timeouts.get("connect"))
            timeouts = {**self._timeouts, "connect": connect}
            request.extensions = {**given.extensions, "timeout": timeouts}
        return request

    def judge_answer(self, response: httpx.Response, instance: Instance) -> httpx.Response:
        if response.status_code == 200:  # It has no Location, and the search for one takes time.
            return response
        if location := response.headers.get("Location"):
            if (shorter := _rules.without_port(location, self.name, instance.port)) != location:
                response.headers["Location"] = shorter
        if response.status_code == 503:
            self.busy_answer = response
            raise NoAnswer
        return response

    def judge_error(self, error: httpx.TransportError) -> NoReturn:
        self.busy_answer = None
        if isinstance(error, (httpx.ConnectError, httpx.ConnectTimeout)):
            raise NotSent from error
        is_timeout = isinstance(error, (httpx.ReadTimeout, httpx.WriteTimeout))
        if is_timeout or isinstance(error, (httpx.NetworkError, httpx.RemoteProtocolError)):
            if failure := _rules.broken(error, is_timeout):
                raise failure from error
        raise error

    def outcome_of(self, error: Error) -> httpx.Response:
        """Applications already handle the errors of httpx."""
        if not isinstance(error, (NotSent, NoAnswer)):
            raise httpx.ConnectError(str(error)) from error
        if self.busy_answer is None:
            raise error.__cause__ or error
        return self.busy_answer


class _Services(Generic[_Transport]):
    """The lookups and the connections of one client."""

    def __init__(
        self, client: _client.Client | None, make: Callable[..., _Transport], given: dict[str, Any]
    ) -> None:
        self._client, self._owns_client = client or _client.Client(), client is None
        self._lookups = _rules.RecentLookups(self._client._session)
        self._reads = WaitingReads(self._client._session)
        self._has_http2 = bool(given.get("http2"))
        self._given: _Transport | None = given.get("transport")
        tls = {key: given[key] for key in ("verify", "cert", "trust_env") if key in given}
        others = {key: given[key] for key in ("http1", "http2", "limits") if key in given}
        self._make = functools.partial(make, verify=httpx.create_ssl_context(**tls), **others)
        self._pools: dict[tuple[str, bool], _Transport] = {}
        self._lock = threading.Lock()

    def _pool_for(self, call: _Call) -> _Transport:
        # A pool reuses a connection by its address, whichever name the certificate had.
        verified_name = call.name if call.request.url.scheme == "https" else ""
        if self._given is not None:
            if verified_name:
                raise httpx.UnsupportedProtocol(
                    "a given transport cannot verify the name of a service; give `verify` instead"
                )
            return self._given
        key = (verified_name, call.has_small_body)
        # The order of use matters only when a pool is about to be dropped.
        if len(self._pools) < _rules.NAMES_MAX and (known := self._pools.get(key)):
            return known
        with self._lock:
            if key in self._pools:
                pool = self._pools.pop(key)
            else:
                pool = self._make()
                _httpcore.adapt(pool, verified_name, _rules.socket_options(call.has_small_body))
            self._pools[key] = pool
            if len(self._pools) > _rules.NAMES_MAX:
                # Answers may still be read from it. The garbage collector closes its sockets.
                del self._pools[next(iter(self._pools))]
            return pool

    def _close_lookups(self) -> None:
        self._lookups.close()
        if self._owns_client:
            self._client._session.begin_close()


class _BlockingServices(_Services[httpx.BaseTransport], httpx.BaseTransport):
    def handle_request(self, request: httpx.Request) -> httpx.Response:
        call = _Call(request)
        attempt = functools.partial(self._attempt, call, self._pool_for(call))
        try:
            with self._lookups.borrow(call.name) as lookup:
                return lookup.call(attempt, is_idempotent=call.is_idempotent, timeout=call.seconds)
        except Error as error:
            return call.outcome_of(error)

    def _attempt(self, call: _Call, pool: httpx.BaseTransport, target: Instance) -> httpx.Response:
        if call.busy_answer is not None:
            call.busy_answer.close()
        try:
            # With HTTP/2, the end of the connection would also end other requests.
            method = None if self._has_http2 else call.request.method
            request = call.request_for(target, pool is self._given)
            with Unanswered(self._reads, method, call.seconds) as waiting:
                response = pool.handle_request(_within(waiting.rest_seconds(), request))
            if waiting.is_ended:
                response.close()
                raise httpx.ReadError(FAILS_CHECKS)
            if call.reads_body and isinstance(body := response.stream, httpx.SyncByteStream):
                try:
                    response.stream = httpx.ByteStream(b"".join(body))
                finally:
                    body.close()
        except httpx.TransportError as error:
            call.judge_error(error)
        return call.judge_answer(response, target)

    def close(self) -> None:
        self._close_lookups()
        while self._pools:
            self._pools.popitem()[1].close()


class _AsyncServices(_Services[httpx.AsyncBaseTransport], httpx.AsyncBaseTransport):
    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        call = _Call(request)
        attempt = functools.partial(self._attempt, call, self._pool_for(call))
        try:
            with self._lookups.borrow(call.name) as lookup:
                return await aio.Lookup(lookup).call(
                    attempt, is_idempotent=call.is_idempotent, timeout=call.seconds
                )
        except Error as error:
            return call.outcome_of(error)

    async def _attempt(
        self, call: _Call, pool: httpx.AsyncBaseTransport, target: Instance
    ) -> httpx.Response:
        if call.busy_answer is not None:
            await call.busy_answer.aclose()
        try:
            request = call.request_for(target, pool is self._given)
            response = await self._send(pool, request, call.seconds)
            if call.reads_body and isinstance(body := response.stream, httpx.AsyncByteStream):
                try:
                    response.stream = httpx.ByteStream(b"".join([each async for each in body]))
                finally:
                    await body.aclose()
        except httpx.TransportError as error:
            call.judge_error(error)
        return call.judge_answer(response, target)

    async def _send(
        self, pool: httpx.AsyncBaseTransport, request: httpx.Request, timeout: float | None
    ) -> httpx.Response:
        loop, limit = asyncio.get_running_loop(), asyncio.timeout(None)
        task, cancellations = asyncio.current_task(), 0

        def expire() -> None:
            nonlocal cancellations
            if task and waiting.interrupt:  # The answer has still not begun.
                cancellations = task.cancelling()
                limit.reschedule(0)

        def interrupt() -> None:
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                loop.call_soon_threadsafe(expire)

        try:
            async with limit:
                with Unanswered(self._reads, request.method, timeout) as waiting:
                    waiting.interrupt = interrupt
                    return await pool.handle_async_request(_within(waiting.rest_seconds(), request))
        except (TimeoutError, asyncio.CancelledError):
            # anyio 3 leaves its own cancellations counted, so ours may not become a TimeoutError.
            if not limit.expired() or (task and task.cancelling() > cancellations):
                raise
        raise httpx.ReadError(FAILS_CHECKS)

    async def aclose(self) -> None:
        self._close_lookups()
        while self._pools:
            await self._pools.popitem()[1].aclose()


def _is_service(url: httpx.URL) -> bool:
    default = _rules.DEFAULT_PORTS.get(url.scheme)
    return default is not None and url.port in (None, default) and _rules.is_service(url.host)


def _with_mount(options: dict[str, Any], services: object) -> dict[str, Any]:
    """httpx closes what is mounted. No pattern can describe a host without a dot."""
    return {**options, "mounts": {**(options.get("mounts") or {}), "grapevine://": services}}


class Client(httpx.Client):
    """Takes all options of `httpx.Client`. Without `client` it makes one, and closes it."""

    def __init__(self, client: _client.Client | None = None, **options: Any) -> None:
        self._services = _BlockingServices(client, httpx.HTTPTransport, options)
        super().__init__(**_with_mount(options, self._services))

    def send(self, request: httpx.Request, **options: Any) -> httpx.Response:
        request.extensions[_IS_STREAMED] = options.get("stream", False)
        return super().send(request, **options)

    def _transport_for_url(self, url: httpx.URL) -> httpx.BaseTransport:
        return self._services if _is_service(url) else super()._transport_for_url(url)


class AsyncClient(httpx.AsyncClient):
    """The same for asyncio."""

    def __init__(self, client: aio.Client | _client.Client | None = None, **options: Any) -> None:
        inner = client._inner if isinstance(client, aio.Client) else client
        self._services = _AsyncServices(inner, httpx.AsyncHTTPTransport, options)
        super().__init__(**_with_mount(options, self._services))

    async def send(self, request: httpx.Request, **options: Any) -> httpx.Response:
        request.extensions[_IS_STREAMED] = options.get("stream", False)
        return await super().send(request, **options)

    def _transport_for_url(self, url: httpx.URL) -> httpx.AsyncBaseTransport:
        return self._services if _is_service(url) else super()._transport_for_url(url)
