"""A proxy between one driver and its daemon, which counts connections and makes faults."""

import contextlib
import json
import math
import re
import select
import socket
import socketserver
import threading
import time
from typing import Any

_BUSY = b"HTTP/1.1 429 Busy\r\nRetry-After: 1\r\nContent-Length: 0\r\n\r\n"
_AWAY = b"HTTP/1.1 503 Away\r\nContent-Length: 0\r\n\r\n"
_REPORT_INTERVAL_SECONDS_MIN = 1.9  # The heartbeat of a session, less the error of a timer.
_DOUBT = b'{"type": "urn:grapevine:problem:unknown-outcome", "status": 504, "detail": "the disk"}'
_UNKNOWN = b"HTTP/1.1 504 Unknown\r\nContent-Length: %d\r\n\r\n%s" % (len(_DOUBT), _DOUBT)


def _is_whole(request: bytes) -> bool:
    head, _, body = request.partition(b"\r\n\r\n")
    length = re.search(rb"content-length: *(\d+)", head, re.I)
    return length is not None and len(body) >= int(length[1])


class Relay(socketserver.ThreadingTCPServer):
    daemon_threads = True
    allow_reuse_address = True

    def __init__(self, port: int, own_port: int = 0, path: str = "") -> None:
        """With `path` it listens on a Unix socket."""
        self.address_family = socket.AF_UNIX if path else socket.AF_INET
        address: Any = path or ("127.0.0.1", own_port)
        super().__init__(address, _Connection)
        self.connections: set[socket.socket] = set()
        self.stream_delay_seconds = 0.0
        self.may_stream = threading.Event()  # While it is clear, streams bring nothing.
        self.may_stream.set()
        self.port = port
        self.counts = {"streams": 0, "open_streams": 0, "open_others": 0, "too_early": 0}
        self.counts |= {"confirms": 0, "lookups": 0, "tokens": 0, "batch_subscriptions": 0}
        self.counts |= {"heartbeats": 0, "reports": 0, "failed_reports": 0, "held_reports": 0}
        self.counts |= {"needless_reports": 0, "early_reports": 0}
        self.counts |= {"busy_events": 0, "busy_batches": 0}  # 1 after the daemon's first 429.
        self.positions: set[tuple[str, str]] = set()  # Those that have reached the daemon.
        self.reported_at = -math.inf
        self.fails_report = False  # Once: answers a report of progress with 503.
        self.may_report = threading.Event()  # While it is clear, that request is delayed.
        self.may_report.set()
        self.hidden_routes: set[str] = set()  # The daemon answers these with 404.
        self.may_confirm = threading.Event()  # While it is clear, that request is delayed.
        self.may_confirm.set()
        self.may_answer = threading.Event()  # While it is clear, a worker's answers are delayed.
        self.may_answer.set()
        self.cut_after = b""  # Once: ends the connection after these bytes of the daemon.
        self.is_busy = False  # Once: answers a publish with 429.
        self.busy_until = 0.0
        self.is_in_doubt = False  # Once: answers a publish or the change of a key with 504.
        self.stream: socket.socket | None = None  # The client's side of the latest stream.
        self.subscription = ""  # The name of the latest one that was put.
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def send_item(self, fields: dict[str, Any]) -> None:
        """Adds an item for the latest subscription to the stream, which must be quiet."""
        assert self.stream
        item = {"subscription": self.subscription, "cursor": "", **fields}
        line = f"data: {json.dumps(item)}\n\n".encode()
        self.stream.sendall(b"%x\r\n%s\r\n" % (len(line), line))


class _Connection(socketserver.BaseRequestHandler):
    server: Relay
    kind = "open_others"
    publish_route = ""  # The route of the latest publish on this connection.

    def handle(self) -> None:
        self.server.counts[self.kind] += 1
        self.server.connections.add(self.request)
        address = ("127.0.0.1", self.server.port)
        with contextlib.suppress(OSError), socket.create_connection(address) as daemon:
            for each in (daemon, self.request):
                if each.family == socket.AF_INET:
                    each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                source = select.select([daemon, self.request], [], [])[0][0]
                data = source.recv(1 << 16)
                if not data or (source is daemon and not self._answer(data)):
                    break
                if source is not daemon:
                    self._ask(daemon, data)
        self.server.connections.remove(self.request)
        self.server.counts[self.kind] -= 1

    def _ask(self, daemon: socket.socket, data: bytes) -> None:
        relay = self.server
        relay.counts["tokens"] += b"Bearer " in data
        relay.counts["lookups"] += data.startswith(b"PUT") and b"/lookups/" in data
        if data.startswith(b"POST") and b"/sessions HTTP" in data:
            relay.counts[self.kind] -= 1
            self.kind = "open_streams"
            relay.counts[self.kind] += 1
            relay.counts["streams"] += 1
            relay.stream = self.request
        if put := re.match(rb"PUT \S*/subscriptions/([^? ]+)", data):
            relay.subscription = put[1].decode()
        relay.counts["batch_subscriptions"] += data.startswith(b"PUT") and b"batches=1" in data
        if publish := re.match(rb"POST \S*/(events|batches)[? ]", data):
            self.publish_route = publish[1].decode()
            relay.counts["too_early"] += time.monotonic() < relay.busy_until
            if relay.is_busy:
                relay.is_busy, relay.busy_until = False, time.monotonic() + 0.9
                return self._intercept(data, _BUSY)
        if relay.is_in_doubt and (publish or re.match(rb"PUT \S*/state/", data)):
            relay.is_in_doubt = False
            return self._intercept(data, _UNKNOWN)
        if b"/confirm HTTP" in data:
            relay.counts["confirms"] += 1
            relay.may_confirm.wait()
        if b"/answers HTTP" in data:
            relay.may_answer.wait()
        if b"/progress HTTP" in data and not self._admit_report(data := self._complete(data)):
            return self._intercept(data, _AWAY)
        for route in relay.hidden_routes:
            data = data.replace(f"/{route}".encode(), b"/unknown", 1)
        daemon.sendall(data)

    def _admit_report(self, request: bytes) -> bool:
        relay, now = self.server, time.monotonic()
        positions = set(json.loads(request.partition(b"\r\n\r\n")[2])["positions"].items())
        relay.counts["reports"] += 1
        relay.counts["needless_reports"] += not positions or bool(positions & relay.positions)
        relay.counts["early_reports"] += now - relay.reported_at < _REPORT_INTERVAL_SECONDS_MIN
        relay.counts["held_reports"] += not relay.may_report.is_set()
        relay.reported_at = now
        relay.may_report.wait()
        fails, relay.fails_report = relay.fails_report, False
        if fails or "progress" in relay.hidden_routes:
            relay.counts["failed_reports"] += 1
        else:
            relay.positions |= positions
        return not fails

    def _complete(self, data: bytes) -> bytes:
        while not _is_whole(data) and (more := self.request.recv(1 << 16)):
            data += more
        return data

    def _intercept(self, data: bytes, answer: bytes) -> None:
        self._complete(data)
        self.request.sendall(answer)

    def _answer(self, data: bytes) -> bool:
        if self.kind == "open_streams":
            time.sleep(self.server.stream_delay_seconds)
            self.server.may_stream.wait()
            self.server.counts["heartbeats"] += b"\r\n:" in data
        if data.startswith(b"HTTP/1.1 429"):
            self.server.counts[f"busy_{self.publish_route}"] = 1
        mark = self.server.cut_after
        is_cut = bool(mark) and mark in data
        if is_cut:
            self.server.cut_after = b""
            data = data.partition(mark)[0] + mark
        self.request.sendall(data)
        return not is_cut
