"""Three applications that call `web`. Both systems get the same code, which never retries."""

import contextlib
import http.client
import itertools
import json
import socket
import struct
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor

from sidebyside.bad_day.judge import STRANGER, Caller, Outcome, Request

LOOPBACK = "127.0.0.1"
PROXY_PORT, WEB_PORT, API_PORT, DNS_PORT = 80, 8080, 8500, 8600
REQUESTS_PER_SECOND = 10
TIMEOUT_SECONDS = 2  # Enough for nginx to try a second server after 1 s.
WATCH_SECONDS, WATCH_RETRY_SECONDS = 2, 0.25  # Short, so that `close` need not interrupt a watch.
WATCH_TIMEOUT_SECONDS = 10  # Consul holds a request for 7 s while it has no leader.
# A request can wait for the lookup, the connection and the answer. None waits for a thread.
THREADS_MAX = 2 + len(Caller) * REQUESTS_PER_SECOND * 3 * TIMEOUT_SECONDS
_NOERROR, _NXDOMAIN, _TYPE_A = 0, 3, 1


def get(address: str, port: int, path: str = "/",
        timeout: float = TIMEOUT_SECONDS) -> tuple[bytes, http.client.HTTPMessage] | None:
    """Body and headers of an answer with status 200, on a new connection."""
    try:
        with contextlib.closing(http.client.HTTPConnection(address, port, timeout)) as connection:
            connection.request("GET", path)
            answer = connection.getresponse()
            return (answer.read(), answer.headers) if answer.status == 200 else None
    except (OSError, http.client.HTTPException):
        return None


def _skip_name(message: bytes, offset: int) -> int:
    while 0 < message[offset] < 0xC0:
        offset += 1 + message[offset]
    return offset + (2 if message[offset] else 1)


def read_addresses(message: bytes) -> list[str] | None:
    """The A records of a DNS answer. An error such as SERVFAIL is None, and NXDOMAIN is empty."""
    _, flags, _, count = struct.unpack_from(">4H", message)
    if flags & 0xF not in (_NOERROR, _NXDOMAIN):
        return None
    addresses, offset = [], _skip_name(message, 12) + 4
    for _ in range(count):
        offset = _skip_name(message, offset) + 10
        kind, _, _, size = struct.unpack_from(">HHIH", message, offset - 10)
        if kind == _TYPE_A:
            addresses.append(socket.inet_ntoa(message[offset:offset + size]))
        offset += size
    return addresses


def resolve(name: str) -> list[str] | None:
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as resolver:
        resolver.settimeout(TIMEOUT_SECONDS)
        try:
            resolver.connect((LOOPBACK, DNS_PORT))
            resolver.send(struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + labels + b"\0\0\1\0\1")
            return read_addresses(resolver.recv(4096))
        except OSError:
            return None


class Callers:
    """They run until `close`, in the network namespace of the thread that creates them."""

    def __init__(self, dns_name: str) -> None:
        self._dns_name = dns_name
        self._watched: list[str] | None = None
        self._requests: list[Future[Request]] = []
        self._closed = threading.Event()
        self._threads = ThreadPoolExecutor(THREADS_MAX)
        self._loops = [self._threads.submit(loop) for loop in (self._watch, self._send)]

    def requests(self, caller: Caller) -> list[Request]:
        """Those that have ended."""
        ended = (future.result() for future in self._requests if future.done())
        return [request for request in ended if request.caller is caller]

    def close(self) -> None:
        self._closed.set()
        for loop in self._loops:
            loop.result()
        self._threads.shutdown()

    def _watch(self) -> None:
        """Believes every list, also an empty one, and keeps the last one after an error."""
        index = 0
        while not self._closed.is_set():
            path = f"/v1/health/service/web?passing&stale&wait={WATCH_SECONDS}s&index={index}"
            if answer := get(LOOPBACK, API_PORT, path, WATCH_TIMEOUT_SECONDS):
                body, headers = answer
                self._watched = [entry["Service"]["Address"] or entry["Node"]["Address"]
                                 for entry in json.loads(body)]
                given = int(headers["X-Consul-Index"])
                index = max(given, 1) if given >= index else 0
            else:
                index = 0
                self._closed.wait(WATCH_RETRY_SECONDS)

    def _send(self) -> None:
        """By the clock, so that a request that hangs does not lower the number of failures."""
        first = time.monotonic()
        for number in itertools.count():
            due = first + number / REQUESTS_PER_SECOND
            if self._closed.wait(due - time.monotonic()):
                return
            for caller in Caller:
                self._requests.append(self._threads.submit(self._request, caller, number, due))

    def _look_up(self, caller: Caller) -> tuple[list[str] | None, int]:
        if caller is Caller.NGINX:
            return [LOOPBACK], PROXY_PORT
        return resolve(self._dns_name) if caller is Caller.DNS else self._watched, WEB_PORT

    def _request(self, caller: Caller, number: int, due: float) -> Request:
        begun, server = time.monotonic(), ""
        addresses, port = self._look_up(caller)
        if addresses is None:
            outcome = Outcome.LOOKUP_FAILED
        elif not addresses:
            outcome = Outcome.NO_INSTANCE
        elif answer := get(sorted(addresses)[number % len(addresses)], port):
            server = answer[0].decode()
            outcome = Outcome.MISROUTED if server == STRANGER else Outcome.SERVED
        else:
            outcome = Outcome.NOT_SERVED
        return Request(caller, due, begun, time.monotonic(), outcome, server)
