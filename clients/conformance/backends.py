"""Web servers on loopback that record each request, and fail as its path asks."""

import contextlib
import queue
import socket
import socketserver
import threading
from dataclasses import dataclass
from email.message import Message
from http.server import BaseHTTPRequestHandler

from languages import PATIENCE_SECONDS


@dataclass(frozen=True)
class Arrival:
    port: int
    method: str
    target: str
    headers: Message
    body: str
    is_on_used_connection: bool


class Backends(contextlib.ExitStack):
    """A path is /FIRST/OTHERS/...: what the server that gets it first does, and what others do.

    So a test does not depend on the pick. The actions are `ok`, `hang-up`, `hold` and a status.
    The body of an answer is its action.
    """

    def __init__(self) -> None:
        super().__init__()
        self.arrivals: list[Arrival] = []
        self.held: queue.Queue[tuple[int, threading.Event]] = queue.Queue()  # Port and release.

    def start(self, port: int = 0) -> int:
        server = self.enter_context(_Server(("127.0.0.1", port), _Handler))
        server.backends = self
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        self.callback(server.shutdown)
        return int(server.server_address[1])

    def refusing_port(self) -> int:
        """It stays bound, so that no other program can listen there."""
        bound = self.enter_context(socket.socket())
        bound.bind(("127.0.0.1", 0))
        return int(bound.getsockname()[1])

    def arrivals_of(self, target: str) -> list[Arrival]:
        return [each for each in self.arrivals if each.target == target]


class _Server(socketserver.ThreadingTCPServer):
    daemon_threads = True
    backends: Backends


class BodyReader(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self) -> None:
        # Callers give up, and are killed.
        with contextlib.suppress(ConnectionError):
            super().handle()

    def read_body(self) -> str:
        if self.headers["Transfer-Encoding"] != "chunked":
            return self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:-2]
        self.rfile.readline()
        return body.decode()


class _Handler(BodyReader):
    server: _Server
    is_used = False

    def _serve(self) -> None:
        backends, port = self.server.backends, self.server.server_address[1]
        arrival = Arrival(
            port, self.command, self.path, self.headers, self.read_body(), self.is_used
        )
        backends.arrivals.append(arrival)
        self.is_used = True
        is_first = backends.arrivals_of(self.path)[0].port == port
        action = "ok" if self.path == "/" else self.path.split("/")[1 if is_first else 2]
        if action == "hang-up":
            self.close_connection = True
            return
        if action == "hold":
            backends.held.put((port, release := threading.Event()))
            release.wait(2 * PATIENCE_SECONDS)
        self.send_response_only(int(action) if action.isdigit() else 200)
        self.send_header("Content-Length", str(len(action)))
        self.end_headers()
        self.wfile.write(action.encode())

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = _serve
