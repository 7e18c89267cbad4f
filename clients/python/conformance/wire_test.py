"""The shortcut around http.client behaves as it does. library_test.py runs these tests."""

import asyncio
import functools
import http.client
import os
import queue
import random
import re
import socket
import tempfile
import threading
import time
import unittest
from collections.abc import Callable, Iterator
from typing import Any
from unittest import mock

import grapevine
import grapevine.aio
import grapevine.testing
from grapevine import _http, _wire
from grapevine._batch import Batch
from grapevine._tasks import run_steps
from grapevine._waiting import Steps, run_blocking

SEED = int(os.environ.get("GRAPEVINE_SEED", 1))
REPLAY = f"replay with GRAPEVINE_SEED={SEED}"
DEADLINE_SECONDS = 60
HEADERS = [b"connection: close", b"Connection: close", b"transfer-encoding: chunked", b" folded"]
HEADERS += [b"content-length: 2", b"content-type: text/plain", b"retry-after: 7", b"no colon"]
HEADERS += [b"a: " + b"b" * size for size in (256, 257, 1 << 16)]
HEADERS += [b"\r\n".join([b"a: b"] * count) for count in (8, 9, 100)]


def response(status: int, body: bytes, kind: bytes = b"json") -> bytes:
    head = b"HTTP/1.1 %d Text\r\ndate: now\r\ncontent-type: application/%b\r\n" % (status, kind)
    return head + b"content-length: %d\r\n\r\n%b" % (len(body), body)


RECEIPT = response(202, b'{"id": "p-7-1"}')
PROBLEM = b'{"detail": "no", "cure": "wait", "field": "key"}'


def damaged(whole: bytes, chance: random.Random) -> bytes:
    start = chance.randrange(len(whole))
    end = start + chance.randrange(3)
    return whole[:start] + chance.choice([b"", *map(str.encode, "\r\n :-0f\0é")]) + whole[end:]


def responses(chance: random.Random) -> Iterator[bytes]:
    yield from (RECEIPT[:size] for size in range(len(RECEIPT)))
    statuses = (200, 204, 304, 401, 404, 429, 503, 504)
    samples = [RECEIPT, *(response(each, PROBLEM, b"problem+json") for each in statuses)]
    yield from (*samples, RECEIPT + b"x", RECEIPT * 2, b"HTTP/1.1 100 Go on\r\n\r\n" + RECEIPT)
    yield from (response(200, b'"%b"' % (b"x" * size)) for size in (65_000, 1 << 20))
    for header in HEADERS:
        for place in (b"date", b"content-length"):
            yield RECEIPT.replace(place, b"%b\r\n%b" % (header, place))
    yield response(429, b"{}").replace(b"date: now", b"retry-after: 7")
    yield from (damaged(chance.choice([RECEIPT, *samples]), chance) for _ in range(200))


class WireTest(unittest.TestCase):
    def setUp(self) -> None:
        path = f"{self.enterContext(tempfile.TemporaryDirectory())}/api.sock"
        self.listener = self.enterContext(socket.create_server(path, family=socket.AF_UNIX))
        self.listener.settimeout(DEADLINE_SECONDS)
        self.client = grapevine.aio.Client("test", url=f"unix:{path}", token="secret")
        self.http = self.client._inner._http
        self.http.timeout = DEADLINE_SECONDS
        self.addCleanup(self.http.reset)
        self.runner = self.enterContext(asyncio.Runner())
        self.requests = queue.Queue[bytes]()

    def connect(self) -> socket.socket:
        """Gives the client one idle connection, and returns the daemon's end of it."""
        self.http.reset()
        self.http._keep(self.http._take(deadline := self.http.deadline()), deadline)
        return self.listener.accept()[0]

    def answer(self, daemon: socket.socket, data: bytes) -> None:
        request = b""
        with daemon, daemon.makefile("rb") as source:
            while not request.endswith(b"\r\n\r\n") and (line := source.readline()):
                request += line
            length = re.search(rb"Content-Length: (\d+)", request)
            self.requests.put(request + source.read(int(length[1]) if length else 0))
            try:
                daemon.sendall(data)
            except ConnectionError:
                pass  # The client has refused the beginning.

    def outcome(self, run: Callable[[Steps[Any]], Any], data: bytes, *request: Any) -> object:
        (server := threading.Thread(target=self.answer, args=[self.connect(), data])).start()
        method, path, body = request
        try:
            result = run(self.http._attempt(method, path, body, self.http.deadline()))
        except grapevine.Error as error:
            result = (type(error), str(error), vars(error))
        is_kept = any(each.http.sock for each in self.http._idle)
        self.http.reset()
        server.join()
        return result, is_kept, self.requests.get()

    def compare(self, data: bytes, request: Any = ("POST", "events", {"topic": "t"})) -> None:
        def run_in_task(steps: Steps[Any]) -> Any:
            session = self.client._inner._session
            return self.runner.run(run_steps(session, steps, self.http.deadline()))

        with mock.patch.object(_wire, "is_http_client_patched", return_value=True):
            expected = self.outcome(run_blocking, data, *request)
        for run in (run_blocking, run_in_task):
            found = self.outcome(run, data, *request)
            self.assertEqual(found, expected, f"{data[:300]!r}; {REPLAY}")

    def test_a_cut_long_or_malformed_response_has_the_outcome_of_http_client(self) -> None:
        for data in responses(random.Random(SEED)):
            self.compare(data)

    def test_a_response_can_be_split_at_any_byte(self) -> None:
        for size in range(1, len(RECEIPT) + 1):
            with mock.patch.object(_http, "_FIRST_READ_BYTES_MAX", size):
                self.compare(RECEIPT)

    def test_a_request_has_the_bytes_or_the_error_of_http_client(self) -> None:
        for method in ("GET", "POST", "PUT", "DELETE", "HEAD", "A\n"):
            for body in (None, {"a": 1}, Batch(b"")):
                self.compare(RECEIPT, (method, "a?b=%20", body))
        for path in ("a b", "a\r\nb: c", "é", "\x7f"):
            self.compare(RECEIPT, ("GET", path, None))
        self.compare(RECEIPT, ("POST", "batches", Batch(bytes(1 << 20))))

    def test_a_request_that_cannot_be_written_was_not_sent(self) -> None:
        with self.connect() as daemon:
            daemon.shutdown(socket.SHUT_RD)
            with self.assertRaises(grapevine.Unavailable) as caught:
                self.http.request_once("POST", "events", {}, self.http.deadline())
        self.assertFalse(caught.exception.was_sent)

    def test_a_cancelled_or_late_task_closes_its_connection(self) -> None:
        async def cancel(payload: bytes) -> None:
            call = asyncio.create_task(self.client.publish("t", payload))
            await asyncio.to_thread(daemon.recv, 1)
            call.cancel()
            await asyncio.wait([call])

        def read_to_the_end() -> None:
            daemon.settimeout(DEADLINE_SECONDS)
            while daemon.recv(1 << 16):
                pass

        for payload in (b"", bytes(1 << 20)):  # The second waits on a thread, for room.
            with self.connect() as daemon:
                self.runner.run(cancel(payload))
                read_to_the_end()
        with self.connect() as daemon, mock.patch.object(self.http, "timeout", 0.05):
            with self.assertRaisesRegex(grapevine.Unavailable, "timed out|time was over"):
                self.runner.run(self.client.publish("t"))
            self.assertEqual(self.http._idle, [])

    def test_a_response_counts_although_a_busy_loop_reads_it_after_the_deadline(self) -> None:
        async def run(daemon: socket.socket, receipt: bytes) -> str:
            call = asyncio.create_task(self.client.publish("t"))
            await asyncio.sleep(0)
            self.answer(daemon, receipt)
            with mock.patch("time.monotonic", return_value=time.monotonic() + DEADLINE_SECONDS):
                return await call

        longer_than_one_read = response(202, b'{"id": "p-7-1"}'.ljust(80_000))
        for receipt in (RECEIPT, longer_than_one_read):
            self.assertEqual(self.runner.run(run(self.connect(), receipt)), "p-7-1")

    def test_the_daemons_responses_need_no_thread_and_no_http_client_in_any_loop(self) -> None:
        group = self.enterContext(grapevine.testing.Group())
        client = grapevine.aio.Client(state=group.states[0])
        self.addCleanup(client._inner.close)
        written = asyncio.run(client.put("k", "v"))
        with mock.patch("grapevine._tasks.run_on_thread", side_effect=AssertionError):
            self.assertEqual(asyncio.run(client.get("k")), written)
            self.assertIsNone(asyncio.run(client.get("missing")))
            self.assertTrue(asyncio.run(client.publish("t")))

    def test_a_tracer_of_http_client_sees_each_request(self) -> None:
        seen, original = [], http.client.HTTPConnection.putrequest

        @functools.wraps(original)
        def traced(connection: Any, method: str, path: str, **options: Any) -> None:
            seen.append(path)
            original(connection, method, path, **options)

        with mock.patch.object(http.client.HTTPConnection, "putrequest", traced):
            self.outcome(run_blocking, RECEIPT, "POST", "events", {})
        self.assertEqual(seen, ["/v1/overlays/test/events"])
