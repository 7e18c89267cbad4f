"""Makes the connections of a transport of httpx, in the same way for all its versions.

httpcore has one timeout for TCP and TLS. Its older versions also take no socket options, and verify
a certificate only against the address. Its network backend can do all three, but httpx has no
option for that backend.
"""

import ssl
from dataclasses import dataclass
from typing import Any

import httpcore
import httpx

from .._http import cut
from . import _rules
from ._unanswered import unanswered


def adapt(transport: Any, verified_name: str, options: list[tuple[int, int, int]]) -> None:
    """Without `verified_name` the transport must not use TLS."""
    kind = _AsyncBackend if isinstance(transport, httpx.AsyncHTTPTransport) else _BlockingBackend
    pool = transport._pool
    pool._network_backend = kind(pool._network_backend, verified_name, options)


@dataclass
class _BeforeTls:
    """A stream whose TLS verifies the name of the service."""

    stream: Any
    address: str
    name: str

    def __getattr__(self, name: str) -> Any:
        return getattr(self.stream, name)  # The extension `trace` shows the stream to the caller.

    def start_tls(self, ssl_context: ssl.SSLContext, server_hostname: str, **others: Any) -> Any:
        # Another name than the address comes from the caller's extension `sni_hostname`.
        name = self.name if server_hostname == self.address else server_hostname
        return self.stream.start_tls(ssl_context, name, **others)


class _AsyncBeforeTls(_BeforeTls):
    async def start_tls(self, *given: Any, **others: Any) -> Any:
        try:
            return await super().start_tls(*given, **others)
        except (httpcore.ConnectError, httpcore.ConnectTimeout):
            raise
        except Exception as error:  # Older versions pass on the errors of ssl and anyio.
            raise httpcore.ConnectError(str(error)) from error


@dataclass
class _Backend:
    given: Any
    verified_name: str
    options: list[tuple[int, int, int]]

    def _prepare(self, stream: Any, address: str, before_tls: type[_BeforeTls]) -> Any:
        connection = stream.get_extra_info("socket")
        try:
            for option in self.options:
                connection.setsockopt(*option)
        except OSError as error:  # The instance has already closed the connection.
            raise httpcore.ConnectError(str(error)) from error
        return before_tls(stream, address, self.verified_name) if self.verified_name else stream


@dataclass
class _Interruptible:
    """A stream that another thread can end while it waits for the head of an answer."""

    stream: Any

    def __getattr__(self, name: str) -> Any:
        return getattr(self.stream, name)

    def start_tls(self, *given: Any, **others: Any) -> Any:
        return _Interruptible(self.stream.start_tls(*given, **others))

    def read(self, *given: Any, **others: Any) -> Any:
        if waiting := unanswered.get():
            waiting.interrupt = lambda: cut(self.stream.get_extra_info("socket"))
        return self.stream.read(*given, **others)


class _BlockingBackend(_Backend):
    def connect_tcp(self, host: str, port: int, timeout: float | None, **others: Any) -> Any:
        stream = self.given.connect_tcp(host, port, _rules.connect_seconds(timeout), **others)
        return _Interruptible(self._prepare(stream, host, _BeforeTls))


class _AsyncBackend(_Backend):
    async def connect_tcp(self, host: str, port: int, timeout: float | None, **others: Any) -> Any:
        stream = await self.given.connect_tcp(host, port, _rules.connect_seconds(timeout), **others)
        return self._prepare(stream, host, _AsyncBeforeTls)
