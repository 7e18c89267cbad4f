"""Requests to the daemon, and the rules for repeating them."""

import http.client
import json
import select
import socket
import ssl
import threading
import time
import urllib.parse
from collections.abc import Iterator
from typing import Any

from ._discovery import Endpoint, Settings
from ._errors import Closed, Refused, Unavailable
from ._fork import check_for_fork, private_socket

_IDLE_CONNECTIONS_MAX = 8
_IDLE_SECONDS_MAX = 30  # The daemon closes a connection after 60.
NETWORK_ERRORS = (OSError, ValueError, http.client.HTTPException)


def escape(text: str) -> str:
    return urllib.parse.quote(text, safe="")


def pauses() -> Iterator[float]:
    pause = 0.02
    while True:
        yield pause
        pause = min(2 * pause, 0.5)


def _connect(family: int, address: Any, timeout: float) -> socket.socket:
    made = private_socket(lambda: socket.socket(family))
    try:
        made.settimeout(timeout)
        made.connect(address)
    except BaseException:
        made.close()
        raise
    return made


def _connect_tcp(host: str, port: int, timeout: float) -> socket.socket:
    """`socket.create_connection` would hide its socket from a fork until it is connected."""
    failure = OSError(f"{host} has no address")
    for family, _, _, _, address in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM):
        try:
            made = _connect(family, address, timeout)
        except OSError as error:
            failure = error
        else:
            made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return made
    raise failure


class _Connection:
    def __init__(self, endpoint: Endpoint, ca: str, timeout: float) -> None:
        self.endpoint = endpoint
        self._used_at = time.monotonic()
        url = urllib.parse.urlsplit(endpoint.url)
        self._prefix = "" if url.scheme == "unix" else url.path
        self.http = http.client.HTTPConnection("localhost")
        try:
            if url.scheme == "unix":
                path = endpoint.url.removeprefix("unix:")
                self.http.sock = _connect(socket.AF_UNIX, path, timeout)
            elif url.scheme == "https":
                trust = ssl.create_default_context(cafile=ca or None)
                self.http = http.client.HTTPSConnection(url.netloc, context=trust)
                self.http.sock = _connect_tcp(self.http.host, self.http.port, timeout)
                self.http.sock = private_socket(
                    lambda: trust.wrap_socket(
                        self.http.sock,
                        server_hostname=self.http.host,
                        do_handshake_on_connect=False,
                    )
                )
                self.http.sock.do_handshake()
            else:
                self.http = http.client.HTTPConnection(url.netloc)
                self.http.sock = _connect_tcp(self.http.host, self.http.port, timeout)
        except NETWORK_ERRORS as failure:
            self.http.close()
            raise Unavailable(f"cannot reach the daemon at {endpoint.url}: {failure}") from failure
        self.socket: socket.socket = self.http.sock

    def is_usable(self) -> bool:
        if self.http.sock is None or time.monotonic() - self._used_at > _IDLE_SECONDS_MAX:
            return False
        # Nothing arrives on an idle connection but its end.
        poller = select.poll()
        poller.register(self.socket, select.POLLIN)
        return not poller.poll(0)

    def send(
        self, method: str, path: str, body: bytes | None, timeout: float
    ) -> http.client.HTTPResponse:
        headers = {"Accept": "application/json", "Content-Type": "application/json"}
        if self.endpoint.token:
            headers["Authorization"] = f"Bearer {self.endpoint.token}"
        self._used_at = time.monotonic()
        self.socket.settimeout(timeout)
        self.http.request(method, self._prefix + path, body, headers)
        response = self.http.getresponse()
        # http.client takes the end of the connection for the end of the header.
        if response.length is None and not response.chunked:
            response.close()
            raise http.client.HTTPException("the answer is incomplete")
        if response.status < 300:
            return response
        is_problem = "problem+json" in response.headers.get("Content-Type", "")
        content = response.read()
        problem = json.loads(content) if is_problem else {"detail": f"HTTP {response.status}"}
        texts = (problem.get(key, "") for key in ("detail", "cure", "field"))
        refused = Refused(response.status, *texts)
        if response.status == 429 and response.headers.get("Retry-After", "").isdigit():
            refused.retry_after = float(response.headers["Retry-After"])
        raise refused


class Http:
    def __init__(self, settings: Settings, timeout: float) -> None:
        self.timeout = timeout
        self.closed = threading.Event()
        self._settings = settings
        self._overlay = settings.overlay
        self._endpoint: Endpoint | None = None
        self._idle: list[_Connection] = []
        self._lock = threading.Lock()

    def request(self, method: str, path: str, body: object = None, extra_seconds: float = 0) -> Any:
        """Repeats the request until the timeout, while that cannot repeat its effect."""
        deadline = time.monotonic() + self.timeout
        has_new_token = False
        for pause in pauses():
            try:
                return self.request_once(method, path, body, extra_seconds)
            except Refused as refused:
                pause = max(pause, refused.retry_after)
                if refused.status == 401 and not has_new_token:
                    has_new_token = True
                    self.reset()
                elif refused.status not in (429, 503) or time.monotonic() + pause > deadline:
                    raise
            except Unavailable as failure:
                self.reset()
                if (failure.was_sent and method != "GET") or time.monotonic() + pause > deadline:
                    raise
            self.closed.wait(pause)

    def request_once(
        self, method: str, path: str, body: object = None, extra_seconds: float = 0
    ) -> Any:
        path = self._absolute(path)
        content = None if body is None else json.dumps(body).encode()
        connection = self._take()
        try:
            response = connection.send(method, path, content, self.timeout + extra_seconds)
            text = response.read().decode()
            is_json = "json" in response.headers.get("Content-Type", "")
            answer = json.loads(text) if is_json else text or None
        except Refused:
            self._keep(connection)
            raise
        except NETWORK_ERRORS as failure:
            connection.http.close()
            raise Unavailable(f"no answer to {method} {path}: {failure}", True) from failure
        self._keep(connection)
        return answer

    def open_session(self) -> tuple[socket.socket, http.client.HTTPResponse]:
        self.reset()
        path = self._absolute("sessions")
        connection = self._take()
        try:
            return connection.socket, connection.send("POST", path, None, self.timeout)
        except BaseException:
            connection.http.close()
            raise

    def reset(self) -> None:
        """The next request looks for the daemon and the token again."""
        with self._lock:
            self._endpoint = None
            while self._idle:
                self._idle.pop().http.close()

    def reset_after_fork(self) -> None:
        was_closed, self.closed = self.closed.is_set(), threading.Event()
        if was_closed:
            self.closed.set()
        self._idle = []
        self._lock = threading.Lock()

    def _take(self) -> _Connection:
        check_for_fork()
        with self._lock:
            if self.closed.is_set():
                raise Closed("the client is closed")
            endpoint = self._endpoint = self._endpoint or self._settings.find()
            while self._idle:
                connection = self._idle.pop()
                if connection.is_usable():
                    return connection
                connection.http.close()
        return _Connection(endpoint, self._settings.ca, self.timeout)

    def _keep(self, connection: _Connection) -> None:
        with self._lock:
            if connection.endpoint is self._endpoint and len(self._idle) < _IDLE_CONNECTIONS_MAX:
                self._idle.append(connection)
            else:
                connection.http.close()

    def _absolute(self, path: str) -> str:
        if path.startswith("/"):
            return path
        if not self._overlay:
            try:
                names = [
                    each["name"] for each in self.request_once("GET", "/v1/overlays")["overlays"]
                ]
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
