"""Requests to the daemon, and the rules for repeating them."""

import _socket
import abc
import contextlib
import functools
import http.client
import io
import json
import select
import socket
import ssl
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator
from http.client import HTTPResponse
from typing import Any, TypeVar

from ._discovery import Endpoint, Settings
from ._errors import Closed, Refused, Unavailable, UnknownOutcome
from ._fork import check_for_fork, private_socket
from ._port_owner import check_port_owner
from ._raw_values import read_raw_values
from ._waiting import TO_THREAD, Deadline, Signal, Steps, run_blocking
from ._wire import HEAD_BYTES_MAX, Raw, Response, ResponseReader, Unreadable, format_request

_T = TypeVar("_T")
_IDLE_CONNECTIONS_MAX = 32  # A task needs a thread to connect, so a burst of tasks keeps its own.
_IDLE_SECONDS_MAX = 30  # The daemon closes a connection after 60.
_ANSWER_SECONDS = 0.1  # A repetition with less time would only make its outcome unknown.
_READ_BYTES = (64 << 10) + HEAD_BYTES_MAX  # One read takes the largest value with its head.
_RAW_TYPE = "application/octet-stream"
_BUSY = (429, 503)
_NETWORK_ERRORS = (OSError, ValueError, http.client.HTTPException)


def escape(text: str) -> str:
    return urllib.parse.quote(text, safe="")


def pauses() -> Iterator[float]:
    pause = 0.02
    while True:
        yield pause
        pause = min(2 * pause, 0.5)


def cut(connection: socket.socket) -> None:
    """Wakes the thread that waits for it. TLS's own `shutdown` is not safe for that."""
    with contextlib.suppress(OSError):  # It has ended already.
        if hasattr(socket.socket, "shutdown"):
            socket.socket.shutdown(connection, socket.SHUT_RDWR)
        else:  # A plain socket of eventlet wraps a real one, and its TLS socket is one.
            _socket.socket.shutdown(getattr(connection, "fd", connection), socket.SHUT_RDWR)


def _limit(connection: socket.socket, deadline: Deadline) -> None:
    if not (left := deadline.left()):
        raise TimeoutError("timed out")
    connection.settimeout(left)


def _connect(family: int, address: Any, deadline: Deadline) -> socket.socket:
    made = private_socket(lambda: socket.socket(family))
    try:
        with deadline.interrupting(lambda: cut(made)):
            _limit(made, deadline)
            made.connect(address)
    except BaseException:
        made.close()
        raise
    return made


def _connect_tcp(host: str, port: int, deadline: Deadline) -> socket.socket:
    """`socket.create_connection` would hide its socket from a fork until it is connected."""
    failure = OSError(f"{host} has no address")
    for family, _, _, _, address in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM):
        try:
            made = _connect(family, address, deadline)
        except OSError as error:
            failure = error
        else:
            made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return made
    raise failure


def _content_type(body: bytes | None) -> str:
    return _RAW_TYPE if isinstance(body, Raw) else "application/json"


def _refusal(method: str, path: str, response: Response) -> Refused | UnknownOutcome:
    status = response.status
    is_problem = "problem+json" in response.content_type and method != "HEAD"
    problem = json.loads(response.body) if is_problem else {"detail": f"HTTP {status}"}
    refused = Refused(status, *(problem.get(key, "") for key in ("detail", "cure", "field")))
    if status == 504:
        return UnknownOutcome(f"the outcome of {method} {path} is unknown: {refused}")
    if status == 429 and response.retry_after.isdecimal():
        refused.retry_after = float(response.retry_after)
    return refused


def _content(method: str, path: str, response: Response) -> Any:
    if response.status >= 300:
        raise _refusal(method, path, response)
    if _RAW_TYPE in response.content_type and method != "HEAD":
        return read_raw_values(response.body)
    text = response.body.decode()
    is_json = "json" in response.content_type and method != "HEAD"
    return json.loads(text) if is_json else text or None


def _read_whole(response: HTTPResponse) -> Response:
    kind, retry_after = (response.headers.get(name, "") for name in ("Content-Type", "Retry-After"))
    return Response(response.status, kind, retry_after, not response.will_close, response.read())


class StreamBody(io.RawIOBase):
    """The body of a stream, for a `BufferedReader`. http.client takes long to read each line."""

    def __init__(self, response: HTTPResponse) -> None:
        self._response = response

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        try:
            data = self._response.read1(len(buffer))
        except http.client.IncompleteRead:  # The reader reports every end as a lost connection.
            return 0
        buffer[: len(data)] = data
        return len(data)


def _unreachable(endpoint: Endpoint, failure: Exception) -> Unavailable:
    return Unavailable(f"cannot reach the daemon at {endpoint.url}: {failure}")


def _not_sent(method: str, path: str, failure: OSError) -> Unavailable:
    """The daemon acts only on a whole request."""
    return Unavailable(f"cannot send {method} {path}: {failure}")


def _socket_path(endpoint: Endpoint) -> str:
    """Empty for TCP and TLS."""
    return endpoint.url.removeprefix("unix:") if endpoint.url.startswith("unix:") else ""


class _Connection(abc.ABC):
    def __init__(self, endpoint: Endpoint, connected: socket.socket) -> None:
        self.endpoint, self.socket = endpoint, connected
        self.used_at = time.monotonic()
        # eventlet removes `poll`. Its `select`, unlike Python's, takes descriptors above 1023.
        self._poller = select.poll() if hasattr(select, "poll") else None
        if self._poller:
            self._poller.register(connected, select.POLLIN)

    def is_usable(self) -> bool:
        if time.monotonic() - self.used_at > _IDLE_SECONDS_MAX:
            return False
        # Nothing arrives on an idle connection but its end.
        if self._poller:
            return not self._poller.poll(0)
        return not select.select([self.socket], [], [], 0)[0]

    def close(self) -> None:
        self.socket.close()

    @abc.abstractmethod
    def exchange(
        self, method: str, path: str, body: bytes | None, deadline: Deadline
    ) -> Steps[Response]:
        """Returns only when it has read the whole response, whatever its status."""


class _UnixConnection(_Connection):
    """For plain calls on the Unix socket."""

    def __init__(self, endpoint: Endpoint, deadline: Deadline) -> None:
        try:
            super().__init__(endpoint, _connect(socket.AF_UNIX, _socket_path(endpoint), deadline))
        except _NETWORK_ERRORS as failure:
            raise _unreachable(endpoint, failure) from failure

    def exchange(
        self, method: str, path: str, body: bytes | None, deadline: Deadline
    ) -> Steps[Response]:
        request = format_request(method, path, _content_type(body), self.endpoint.token, body)
        if self.socket.gettimeout():  # Saves a task the system call.
            self.socket.setblocking(False)
        try:
            if (sent := self.socket.send(request)) < len(request):
                yield TO_THREAD
                _limit(self.socket, deadline)
                self.socket.sendall(request[sent:])
        except ConnectionError as failure:
            raise _not_sent(method, path, failure) from failure
        reader = ResponseReader(method)
        while True:
            if not (yield self.socket.fileno()):  # A thread waits in `recv`.
                self.socket.settimeout(deadline.left())
            try:  # What has arrived counts after the deadline too: a busy loop can be late.
                if response := reader.feed(self.socket.recv(_READ_BYTES)):
                    return response
            except BlockingIOError:
                if not deadline.left():
                    raise TimeoutError("timed out") from None


class _StandardConnection(_Connection):
    """For streams, and for TCP and TLS, where a proxy may stand between."""

    def __init__(self, endpoint: Endpoint, ca: str, deadline: Deadline) -> None:
        url, path = urllib.parse.urlsplit(endpoint.url), _socket_path(endpoint)
        self._prefix = "" if path else url.path
        self.http = http.client.HTTPConnection("localhost")
        try:
            if path:
                self.http.sock = _connect(socket.AF_UNIX, path, deadline)
            elif url.scheme == "https":
                trust = ssl.create_default_context(cafile=ca or None)
                self.http = http.client.HTTPSConnection(url.netloc, context=trust)
                self.http.sock = _connect_tcp(self.http.host, self.http.port, deadline)
                self.http.sock = private_socket(
                    lambda: trust.wrap_socket(
                        self.http.sock,
                        server_hostname=self.http.host,
                        do_handshake_on_connect=False,
                    )
                )
                secured = self.http.sock
                with deadline.interrupting(lambda: cut(secured)):
                    _limit(secured, deadline)
                    secured.do_handshake()
            else:
                self.http = http.client.HTTPConnection(url.netloc)
                self.http.sock = _connect_tcp(self.http.host, self.http.port, deadline)
            if not path and endpoint.daemon_user is not None:
                check_port_owner(self.http.sock, endpoint.daemon_user)
        except _NETWORK_ERRORS as failure:
            self.http.close()
            raise _unreachable(endpoint, failure) from failure
        super().__init__(endpoint, self.http.sock)

    def close(self) -> None:
        self.http.close()

    def send(self, method: str, path: str, body: bytes | None, deadline: Deadline) -> HTTPResponse:
        headers = {"Accept": "application/json", "Content-Type": _content_type(body)}
        if self.endpoint.token:
            headers["Authorization"] = f"Bearer {self.endpoint.token}"
        _limit(self.socket, deadline)
        try:
            self.http.request(method, self._prefix + path, body, headers)
        except (ConnectionError, ssl.SSLError) as failure:
            raise _not_sent(method, path, failure) from failure
        _limit(self.socket, deadline)
        response = self.http.getresponse()
        # http.client takes the end of the connection for the end of the header.
        if response.length is None and not response.chunked:
            response.close()
            raise http.client.HTTPException("the answer is incomplete")
        return response

    def exchange(
        self, method: str, path: str, body: bytes | None, deadline: Deadline
    ) -> Steps[Response]:
        yield TO_THREAD
        response = self.send(method, path, body, deadline)
        if response.status < 300 and response.length != 0 and not response.will_close:
            _limit(self.socket, deadline)
        return _read_whole(response)


class Http:
    def __init__(self, settings: Settings, timeout: float) -> None:
        self.timeout = timeout
        self.is_closed = False
        self._closing = Signal(threading.RLock())
        self.settings = settings
        self._overlay = escape(settings.overlay)  # As it stands in a path.
        self._endpoint: Endpoint | None = None
        # The list has no lock, because a signal handler may publish while its thread would hold it.
        self._idle: list[_Connection] = []

    def deadline(self, extra_seconds: float = 0) -> Deadline:
        return Deadline.of_call(self.timeout + extra_seconds)

    def close(self) -> None:
        """Refuses further calls. `request_once` still works, for the deletion of parts."""
        self.is_closed = True
        self._closing.notify()

    def check_open(self) -> None:
        if self.is_closed:
            raise Closed("the client is closed")

    def pause(self, deadline: Deadline) -> None:
        self._closing.wait(lambda: self.is_closed, deadline)

    def request(
        self, method: str, path: str, body: object = None, deadline: Deadline | None = None
    ) -> Any:
        return run_blocking(self.request_steps(method, path, body, deadline or self.deadline()))

    def request_steps(self, method: str, path: str, body: object, deadline: Deadline) -> Steps[Any]:
        attempt = functools.partial(self._attempt, method, path, body, deadline)
        return self._repeat(method, attempt, deadline, _BUSY)

    def request_once(self, method: str, path: str, body: object, deadline: Deadline) -> Any:
        return run_blocking(self._attempt(method, path, body, deadline))

    def repeat(
        self,
        method: str,
        attempt: Callable[[], _T],
        deadline: Deadline,
        statuses: tuple[int, ...] = _BUSY,
    ) -> _T:
        def steps() -> Steps[_T]:
            yield TO_THREAD
            return attempt()

        return run_blocking(self._repeat(method, steps, deadline, statuses))

    def _repeat(
        self,
        method: str,
        attempt: Callable[[], Steps[_T]],
        deadline: Deadline,
        statuses: tuple[int, ...],
    ) -> Steps[_T]:
        """Repeats a request until the deadline, while that cannot repeat its effect."""
        if not (self._idle and (endpoint := self._endpoint) and _socket_path(endpoint)):
            yield TO_THREAD  # A task may wait long for one, and must hold no connection meanwhile.
        has_new_token, next_pauses = False, pauses()
        while True:
            self.check_open()
            try:
                return (yield from attempt())
            except (Refused, Unavailable) as error:
                # The call of a signal handler can fail in the middle of this one.
                if error._has_ended_a_call or isinstance(error, UnknownOutcome):
                    raise
                pause = next(next_pauses)
                if isinstance(error, Unavailable):
                    self.reset()
                    is_final = (error.was_sent and method != "GET") or _is_too_late(pause, deadline)
                elif error.status == 401 and not has_new_token:
                    has_new_token, is_final = True, False
                    self.reset()
                else:
                    pause = max(pause, error.retry_after)
                    is_final = error.status not in statuses or _is_too_late(pause, deadline)
                if is_final:
                    error._has_ended_a_call = True
                    raise
            yield TO_THREAD
            self.pause(deadline.at_most(pause))

    def _attempt(self, method: str, path: str, body: object, deadline: Deadline) -> Steps[Any]:
        if not self._overlay:
            yield TO_THREAD
        path = self._absolute(path, deadline)
        content = body if body is None or isinstance(body, Raw) else json.dumps(body).encode()
        if not (idle := self._take_idle(deadline)):
            yield TO_THREAD
        connection = idle or self._take(deadline)
        try:
            response = yield from self._exchange(connection, method, path, content, deadline)
            return _content(method, path, response)
        except Unreadable as failure:
            message = f"cannot read the response to {method} {path}: {failure}"
            raise UnknownOutcome(message) from failure
        except _NETWORK_ERRORS as failure:
            raise Unavailable(f"no answer to {method} {path}: {failure}", True) from failure

    def _exchange(
        self, connection: _Connection, method: str, path: str, body: bytes | None, until: Deadline
    ) -> Steps[Response]:
        """Only a whole response makes a connection idle. No type of exception can prove one,
        because a signal handler can raise any, and the next call would get this call's response.
        """
        connection.used_at = time.monotonic()
        try:
            with until.interrupting(lambda: cut(connection.socket)):
                response = yield from connection.exchange(method, path, body, until)
        except BaseException:
            connection.close()
            raise
        # After a cancellation, another thread may be about to cut it.
        if response.keeps_connection and not until.cancellation.is_set:
            self._keep(connection)
        else:
            connection.close()
        return response

    def open_session(self, deadline: Deadline) -> tuple[socket.socket, HTTPResponse]:
        self.reset()
        path = self._absolute("sessions", deadline)
        _check_start(deadline)
        connection = _StandardConnection(self._find(), self.settings.ca, deadline)
        try:
            with deadline.interrupting(lambda: cut(connection.socket)):
                response = connection.send("POST", path, None, deadline)
                if response.status >= 300:
                    raise _refusal("POST", path, _read_whole(response))
                return connection.socket, response
        except BaseException:
            connection.close()
            raise

    def reset(self) -> None:
        """The next request looks for the daemon and the token again."""
        self._endpoint = None
        while connection := self._pop_idle():
            connection.close()

    def reset_after_fork(self) -> None:
        self._closing = Signal(threading.RLock())
        self._idle = []

    def _pop_idle(self) -> _Connection | None:
        try:
            return self._idle.pop()
        except IndexError:
            return None

    def _take_idle(self, deadline: Deadline) -> _Connection | None:
        _check_start(deadline)
        while connection := self._pop_idle():
            if connection.endpoint is self._endpoint and connection.is_usable():
                return connection
            connection.close()
        return None

    def _take(self, deadline: Deadline) -> _Connection:
        if idle := self._take_idle(deadline):
            return idle
        if _socket_path(endpoint := self._find()):
            return _UnixConnection(endpoint, deadline)
        return _StandardConnection(endpoint, self.settings.ca, deadline)

    def _find(self) -> Endpoint:
        endpoint = self._endpoint = self._endpoint or self.settings.find()
        return endpoint

    def _keep(self, connection: _Connection) -> None:
        self._idle.append(connection)
        if connection.endpoint is not self._endpoint or len(self._idle) > _IDLE_CONNECTIONS_MAX:
            with contextlib.suppress(ValueError):  # Another thread has taken it meanwhile.
                self._idle.remove(connection)
                connection.close()

    def _absolute(self, path: str, deadline: Deadline) -> str:
        if path.startswith("/"):
            return path
        if not self._overlay:
            try:
                answer = self.request_once("GET", "/v1/overlays", None, deadline)
                names = [each["name"] for each in answer["overlays"]]
            except Unavailable as failure:
                failure.was_sent = False  # The caller's own request was not.
                raise
            if not names:
                raise Unavailable("the daemon has no overlay; create or join one")
            if len(names) > 1:
                cure = "name one in the option overlay, or in GRAPEVINE_OVERLAY"
                raise Refused(
                    400, f"the daemon has the overlays {', '.join(names)}", cure, "overlay"
                )
            self._overlay = escape(names[0])
        return f"/v1/overlays/{self._overlay}/{path}"


def _check_start(deadline: Deadline) -> None:
    check_for_fork()
    if not deadline.left():
        raise Unavailable("the time was over before the request could be sent")


def _is_too_late(pause: float, deadline: Deadline) -> bool:
    return pause + _ANSWER_SECONDS > deadline.left()
