"""Requests to the daemon, and the rules for repeating them."""

import contextlib
import functools
import http.client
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

from . import _wire
from ._batch import Batch
from ._discovery import Endpoint, Settings
from ._errors import Closed, Refused, Unavailable, UnknownOutcome
from ._fork import check_for_fork, private_socket
from ._port_owner import check_port_owner
from ._waiting import TO_THREAD, Deadline, Signal, Steps, run_blocking

_T = TypeVar("_T")
_IDLE_CONNECTIONS_MAX = 8
_IDLE_SECONDS_MAX = 30  # The daemon closes a connection after 60.
_ANSWER_SECONDS = 0.1  # A repetition with less time would only make its outcome unknown.
_FIRST_READ_BYTES_MAX = 1 << 16  # http.client reads a longer response.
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
        socket.socket.shutdown(connection, socket.SHUT_RDWR)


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
    return "application/octet-stream" if isinstance(body, Batch) else "application/json"


def _refusal(method: str, path: str, status: int, content_type: str, content: bytes) -> Refused:
    is_problem = "problem+json" in content_type
    problem = json.loads(content) if is_problem else {"detail": f"HTTP {status}"}
    refused = Refused(status, *(problem.get(key, "") for key in ("detail", "cure", "field")))
    if status == 504:
        raise UnknownOutcome(f"the outcome of {method} {path} is unknown: {refused}")
    return refused


def _checked(method: str, path: str, response: HTTPResponse) -> HTTPResponse:
    # http.client takes the end of the connection for the end of the header.
    if response.length is None and not response.chunked:
        response.close()
        raise http.client.HTTPException("the answer is incomplete")
    if response.status < 300:
        return response
    content_type = response.headers.get("Content-Type", "")
    refused = _refusal(method, path, response.status, content_type, response.read())
    if response.status == 429 and response.headers.get("Retry-After", "").isdigit():
        refused.retry_after = float(response.headers["Retry-After"])
    raise refused


class _Connection:
    def __init__(self, endpoint: Endpoint, ca: str, deadline: Deadline) -> None:
        self.endpoint = endpoint
        self._used_at = time.monotonic()
        url = urllib.parse.urlsplit(endpoint.url)
        self._prefix = "" if url.scheme == "unix" else url.path
        self.http = http.client.HTTPConnection("localhost")
        try:
            if url.scheme == "unix":
                path = endpoint.url.removeprefix("unix:")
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
            if url.scheme != "unix" and endpoint.daemon_user is not None:
                check_port_owner(self.http.sock, endpoint.daemon_user)
        except _NETWORK_ERRORS as failure:
            self.http.close()
            raise Unavailable(f"cannot reach the daemon at {endpoint.url}: {failure}") from failure
        self.socket: socket.socket = self.http.sock
        # The shortcut is `_wire`. Over TCP there may be a proxy, so http.client does all the work.
        self.has_shortcut = url.scheme == "unix" and not _wire.is_http_client_patched()

    def is_usable(self) -> bool:
        if self.http.sock is None or time.monotonic() - self._used_at > _IDLE_SECONDS_MAX:
            return False
        # Nothing arrives on an idle connection but its end.
        poller = select.poll()
        poller.register(self.socket, select.POLLIN)
        return not poller.poll(0)

    def send(self, method: str, path: str, body: bytes | None, deadline: Deadline) -> HTTPResponse:
        headers = {"Accept": "application/json", "Content-Type": _content_type(body)}
        if self.endpoint.token:
            headers["Authorization"] = f"Bearer {self.endpoint.token}"
        self._used_at = time.monotonic()
        _limit(self.socket, deadline)
        try:
            self.http.request(method, self._prefix + path, body, headers)
        except (ConnectionError, ssl.SSLError) as failure:
            raise self._not_sent(method, path, failure) from failure
        _limit(self.socket, deadline)
        return _checked(method, path, self.http.getresponse())

    def exchange(
        self, method: str, path: str, body: bytes | None, deadline: Deadline
    ) -> Steps[tuple[str, bytes]]:
        """Returns the content type and the body of the response."""
        kind, token = _content_type(body), self.endpoint.token
        request = self.has_shortcut and _wire.format_request(method, path, kind, token, body)
        if not request:
            yield TO_THREAD
            response = self.send(method, path, body, deadline)
            if response.length != 0 and not response.will_close:
                _limit(self.socket, deadline)
            return response.headers.get("Content-Type", ""), response.read()
        self._used_at = time.monotonic()
        self.socket.setblocking(False)
        try:
            if (sent := self.socket.send(request)) < len(request):
                yield TO_THREAD
                _limit(self.socket, deadline)
                self.socket.sendall(request[sent:])
        except ConnectionError as failure:
            raise self._not_sent(method, path, failure) from failure
        data = yield from self._first_bytes(deadline)
        if usual := _wire.parse_usual_response(data):
            if usual[0] >= 300:
                raise _refusal(method, path, *usual)
            return usual[1:]
        yield TO_THREAD
        response = _wire.resume_response(data, lambda size: self._receive(size, deadline))
        try:
            return response.headers.get("Content-Type", ""), _checked(method, path, response).read()
        finally:
            if response.will_close:
                self.http.close()

    def _not_sent(self, method: str, path: str, failure: OSError) -> Unavailable:
        self.http.close()  # The daemon acts only on a whole request.
        return Unavailable(f"cannot send {method} {path}: {failure}")

    def _first_bytes(self, deadline: Deadline) -> Steps[bytes]:
        while (yield self.socket.fileno()):
            try:  # A busy loop can resume its task after the deadline, with the response waiting.
                return self.socket.recv(_FIRST_READ_BYTES_MAX)
            except BlockingIOError:
                if not deadline.left():
                    break
        return self._receive(_FIRST_READ_BYTES_MAX, deadline)

    def _receive(self, size: int, deadline: Deadline) -> bytes:
        if not deadline.left():  # What has arrived in time still counts.
            self.socket.setblocking(False)
            with contextlib.suppress(BlockingIOError):
                return self.socket.recv(size)
        _limit(self.socket, deadline)
        return self.socket.recv(size)


class Http:
    def __init__(self, settings: Settings, timeout: float) -> None:
        self.timeout = timeout
        self.is_closed = False
        self._closing = Signal(threading.RLock())
        self.settings = settings
        self._overlay = settings.overlay
        self._endpoint: Endpoint | None = None
        self._has_shortcut = False  # Whether the newest connection has it.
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
        if not (self._idle and self._has_shortcut):
            yield TO_THREAD  # A task may wait long for one, and must hold no connection meanwhile.
        has_new_token, next_pauses = False, pauses()
        while True:
            pause = next(next_pauses)
            self.check_open()
            try:
                return (yield from attempt())
            except Refused as refused:
                pause = max(pause, refused.retry_after)
                if refused.status == 401 and not has_new_token:
                    has_new_token = True
                    self.reset()
                elif refused.status not in statuses or _is_too_late(pause, deadline):
                    raise
            except UnknownOutcome:
                raise
            except Unavailable as failure:
                self.reset()
                if (failure.was_sent and method != "GET") or _is_too_late(pause, deadline):
                    raise
            yield TO_THREAD
            self.pause(deadline.at_most(pause))

    def _attempt(self, method: str, path: str, body: object, deadline: Deadline) -> Steps[Any]:
        if not self._overlay:
            yield TO_THREAD
        path = self._absolute(path, deadline)
        content = body if body is None or isinstance(body, Batch) else json.dumps(body).encode()
        if not (idle := self._take_idle(deadline)):
            yield TO_THREAD
        connection = idle or self._take(deadline)
        try:
            with deadline.interrupting(lambda: cut(connection.socket)):
                content_type, data = yield from connection.exchange(method, path, content, deadline)
            answer = json.loads(data.decode()) if "json" in content_type else data.decode() or None
        except (Refused, UnknownOutcome):
            self._keep(connection, deadline)
            raise
        except _NETWORK_ERRORS as failure:
            connection.http.close()
            raise Unavailable(f"no answer to {method} {path}: {failure}", True) from failure
        except GeneratorExit:  # The task was cancelled.
            connection.http.close()
            raise
        self._keep(connection, deadline)
        return answer

    def open_session(self, deadline: Deadline) -> tuple[socket.socket, HTTPResponse]:
        self.reset()
        path = self._absolute("sessions", deadline)
        connection = self._take(deadline)
        try:
            with deadline.interrupting(lambda: cut(connection.socket)):
                return connection.socket, connection.send("POST", path, None, deadline)
        except BaseException:
            connection.http.close()
            raise

    def reset(self) -> None:
        """The next request looks for the daemon and the token again."""
        self._endpoint = None
        while connection := self._pop_idle():
            connection.http.close()

    def reset_after_fork(self) -> None:
        self._closing = Signal(threading.RLock())
        self._idle = []

    def _pop_idle(self) -> _Connection | None:
        try:
            return self._idle.pop()
        except IndexError:
            return None

    def _take_idle(self, deadline: Deadline) -> _Connection | None:
        check_for_fork()
        if not deadline.left():
            raise Unavailable("the time was over before the request could be sent")
        while connection := self._pop_idle():
            if connection.endpoint is self._endpoint and connection.is_usable():
                return connection
            connection.http.close()
        return None

    def _take(self, deadline: Deadline) -> _Connection:
        if not (connection := self._take_idle(deadline)):
            endpoint = self._endpoint = self._endpoint or self.settings.find()
            connection = _Connection(endpoint, self.settings.ca, deadline)
            self._has_shortcut = connection.has_shortcut
        return connection

    def _keep(self, connection: _Connection, deadline: Deadline) -> None:
        if deadline.cancellation.is_set:  # Another thread may be about to cut it.
            return connection.http.close()
        self._idle.append(connection)
        if connection.endpoint is not self._endpoint or len(self._idle) > _IDLE_CONNECTIONS_MAX:
            with contextlib.suppress(ValueError):  # Another thread has taken it meanwhile.
                self._idle.remove(connection)
                connection.http.close()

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
            self._overlay = names[0]
        return f"/v1/overlays/{escape(self._overlay)}/{path}"


def _is_too_late(pause: float, deadline: Deadline) -> bool:
    return pause + _ANSWER_SECONDS > deadline.left()
