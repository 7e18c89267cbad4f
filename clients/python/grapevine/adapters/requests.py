"""Makes a session of requests take a host without a dot for a service: http://web/orders.

A request keeps its URL, so cookies and redirects belong to the service. Only its connection leads
to an instance.
"""

import contextvars
import functools
import socket
import urllib.parse
from dataclasses import dataclass
from typing import Any, TypeVar

import requests
import urllib3
from requests.adapters import BaseAdapter, HTTPAdapter
from requests.exceptions import ChunkedEncodingError
from urllib3.connection import HTTPConnection, HTTPSConnection
from urllib3.exceptions import ConnectTimeoutError

from .._client import Client
from .._errors import Error, NoAnswer, NotSent
from .._http import cut
from .._values import Instance
from . import _rules
from ._known_names import is_known
from ._unanswered import FAILS_CHECKS, Unanswered, WaitingReads, unanswered

__all__ = ["mount"]

_Session = TypeVar("_Session", bound=requests.Session)
_POOLS_MAX = 256  # Each instance needs one. Beyond that, the oldest connections are closed.
# requests 2.28 passes on the last one unchanged if the body is a stream.
_FAILURES = (requests.ConnectionError, requests.Timeout, ChunkedEncodingError, ConnectTimeoutError)


def mount(session: _Session, client: Client | None = None) -> _Session:
    """Wraps the adapters that the session has now, and returns the session.

    Without `client` it makes one, which is closed with the session.
    """
    lookups = _rules.RecentLookups((used := client or Client())._session)
    reads = WaitingReads(used._session)
    for prefix, adapter in list(session.adapters.items()):
        if isinstance(adapter, HTTPAdapter):
            session.mount(prefix, _Adapter(adapter, lookups, reads, None if client else used))
    return session


@dataclass
class _Attempt:
    instance: Instance
    has_small_body: bool
    has_failed_to_connect: bool = False


# requests passes nothing of a request to its connection but the host of the URL.
_attempt: contextvars.ContextVar[_Attempt] = contextvars.ContextVar("attempt")


class _Connection(HTTPConnection):
    def connect(self) -> None:
        try:
            super().connect()
        except Exception:
            _attempt.get().has_failed_to_connect = True
            raise

    def getresponse(self, *given: Any, **options: Any) -> Any:
        if waiting := unanswered.get():
            waiting.interrupt = functools.partial(cut, self.sock)
        return super().getresponse(*given, **options)

    def _new_conn(self) -> socket.socket:
        # urllib3 uses the same timeout for TLS and the body, where it must stay as it was given.
        given: Any = self.timeout
        is_set = given is None or isinstance(given, (int, float))  # Otherwise it is a sentinel.
        seconds = given if is_set else socket.getdefaulttimeout()
        self.timeout = _rules.connect_seconds(seconds)
        try:
            made = super()._new_conn()
        finally:
            self.timeout = given
        made.settimeout(seconds)
        return made


class _TlsConnection(_Connection, HTTPSConnection):
    pass


class _Pools(urllib3.PoolManager):
    def connection_from_host(
        self,
        host: str | None,
        port: int | None = None,
        scheme: str | None = "http",
        pool_kwargs: dict[str, Any] | None = None,
    ) -> urllib3.HTTPConnectionPool:
        attempt, given = _attempt.get(), self.connection_pool_kw.get("socket_options") or []
        options = dict(pool_kwargs or {})
        options["socket_options"] = [*_rules.socket_options(attempt.has_small_body), *given]
        if scheme == "https":
            options["server_hostname"] = host
        target = attempt.instance
        pool = super().connection_from_host(target.address, target.port, scheme, options)
        pool.ConnectionCls = _TlsConnection if scheme == "https" else _Connection
        return pool


class _Adapter(BaseAdapter):
    def __init__(
        self,
        given: HTTPAdapter,
        lookups: _rules.RecentLookups,
        reads: WaitingReads,
        own_client: Client | None,
    ) -> None:
        super().__init__()
        self._given, self._lookups, self._own_client = given, lookups, own_client
        self._reads = reads
        self._direct = _rules.copy(given)
        self._direct.max_retries = urllib3.Retry(0, read=False)  # They could send a POST twice.
        self._direct.poolmanager = _Pools(_POOLS_MAX, **given.poolmanager.connection_pool_kw)

    def send(
        self, request: requests.PreparedRequest, *others: Any, **options: Any
    ) -> requests.Response:
        url = urllib.parse.urlsplit(request.url or "")
        authority = url.netloc.rpartition("@")[2].lower()
        name = authority.removesuffix(f":{_rules.DEFAULT_PORTS.get(url.scheme)}")
        timeout = others[1] if len(others) > 1 else options.get("timeout")
        if not _rules.is_service(name) or (
            name != authority and not is_known(self._lookups._session, name, _seconds(timeout))
        ):
            return self._given.send(request, *others, **options)
        options.update(zip(("stream", "timeout", "verify", "cert"), others), proxies=None)
        call = _Call(self._direct, request, name, options)
        try:
            with self._lookups.borrow(name) as lookup:
                attempt = functools.partial(call.attempt, self._reads)
                answer = lookup.call(
                    attempt, is_idempotent=call.is_idempotent, timeout=_seconds(timeout)
                )
        except (NotSent, NoAnswer) as error:
            if call.busy_answer is None:
                raise error.__cause__ or error
            answer = call.busy_answer
        except Error as error:
            # Applications already handle the errors of requests.
            raise requests.ConnectionError(str(error), request=request) from error
        # Digest authentication sends this request again through this adapter.
        vars(answer).update(request=request, connection=self)
        return answer

    def close(self) -> None:
        self._given.close()
        self._direct.poolmanager.clear()
        self._lookups.close()
        if self._own_client:
            self._own_client._session.begin_close()


class _Call:
    """One request by name."""

    def __init__(
        self, via: HTTPAdapter, given: requests.PreparedRequest, name: str, options: dict[str, Any]
    ) -> None:
        self._adapter, self._name, self._options = via, name, options
        self._seconds = _seconds(options.get("timeout"))
        self._request = _rules.copy(given)
        self._request.headers = given.headers.copy()
        self._request.headers.setdefault("Host", name)
        self._request.headers.pop("Proxy-Authorization", None)  # A redirect adds it.
        body = b"" if given.body is None else given.body
        size = len(body) if isinstance(body, (bytes, str)) else None
        self._has_small_body = size is not None and size <= _rules.SMALL_BODY_BYTES_MAX
        self.is_idempotent = size is not None and given.method in _rules.IDEMPOTENT_METHODS
        self.busy_answer: requests.Response | None = None  # The 503 of the last attempt.

    def attempt(self, reads: WaitingReads, instance: Instance) -> requests.Response:
        if self.busy_answer is not None:
            self.busy_answer.close()
            self.busy_answer = None
        token = _attempt.set(attempt := _Attempt(instance, self._has_small_body))
        try:
            with Unanswered(reads, self._request.method, self._seconds) as waiting:
                if rest := waiting.rest_seconds():
                    self._options["timeout"] = rest
                answer = self._adapter.send(self._request, **self._options)
            if waiting.is_ended:
                answer.close()
                raise requests.ConnectionError(FAILS_CHECKS)
            answer.raw.enforce_content_length = True  # urllib3 1.26 accepts a body that was cut.
            if not self._options.get("stream"):
                answer.content  # An instance can also fail after the head of its answer.
        except _FAILURES as error:
            if attempt.has_failed_to_connect:
                raise NotSent from error
            if failure := _rules.broken(error, isinstance(error, requests.Timeout)):
                raise failure from error
            raise
        finally:
            _attempt.reset(token)
        if answer.status_code == 200:  # It has no Location, and the search for one takes time.
            return answer
        if location := answer.headers.get("Location"):
            answer.headers["Location"] = _rules.without_port(location, self._name, instance.port)
        if answer.status_code == 503:
            self.busy_answer = answer
            raise NoAnswer
        return answer


def _seconds(timeout: Any) -> float | None:
    if isinstance(timeout, urllib3.Timeout):
        timeout = timeout.clone()
        timeout.start_connect()
        timeout = timeout.read_timeout
    return _rules.call_seconds(*(timeout if isinstance(timeout, tuple) else (timeout, timeout)))
