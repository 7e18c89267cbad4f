"""Plain calls on the Unix socket, and the reuse of connections. library_test.py runs these."""

import asyncio
import contextlib
import gc
import itertools
import json
import re
import signal
import socket
import sys
import tempfile
import threading
import time
import unittest
import warnings
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any
from unittest import mock

import grapevine
import grapevine.aio
import grapevine.testing
from grapevine import _http
from grapevine._tasks import run_steps
from grapevine._waiting import Steps, run_blocking

DEADLINE_SECONDS = 60
JSON = b"content-type: application/json\r\n"
RAW = b"content-type: application/octet-stream\r\n"
PROBLEM = b"content-type: application/problem+json\r\n"


def response(status: int, body: bytes, headers: bytes = JSON) -> bytes:
    return b"HTTP/1.1 %d Text\r\n%bcontent-length: %d\r\n\r\n%b" % (
        status,
        headers,
        len(body),
        body,
    )


def with_head_of(size: int) -> bytes:
    padding = b"x" * (size - len(response(200, b"", b"a: \r\n")))
    return response(200, b"", b"a: %b\r\n" % padding)


def with_length(length: bytes) -> bytes:
    return b"HTTP/1.1 200 OK\r\ncontent-length: %b\r\n\r\n" % length


RECEIPT = response(202, b'{"id": "p-7-1"}')
READABLE: list[tuple[bytes, object]] = [
    (RECEIPT, {"id": "p-7-1"}),
    (response(200, b"text", b"content-type: text/plain\r\n"), "text"),
    (response(200, b"[1]", b"x+new: \xc3\xa4\r\nx-connection: close\r\nempty:\r\n" + JSON), [1]),
    (b"HTTP/1.1 200 \r\nContent-Length:3 \r\nContent-Type:\tapplication/json\r\n\r\n[1]", [1]),
    (response(200, b'"%b"' % (b"x" * (1 << 20))), "x" * (1 << 20)),
    (response(200, b"\r\n\r\n", b""), "\r\n\r\n"),
    (b"HTTP/1.1 204 No Content\r\ndate: now\r\n\r\n", None),
    (with_head_of(16 << 10), None),
]
UNREADABLE = [
    (with_head_of((16 << 10) + 1), "head is longer than 16384 bytes"),
    (with_length(b"%d" % ((1 << 30) + 1)), "body is longer than 1073741824 bytes"),
    (b"SSH-2.0\r\n\r\n", "begins with 'SSH-2.0"),
    (RECEIPT.replace(b"1.1", b"1.0"), "not with a final status of HTTP/1.1"),
    (b"HTTP/1.1 100 Continue\r\n\r\n" + RECEIPT, "not with a final status of HTTP/1.1"),
    (response(200, b"", b"transfer-encoding: chunked\r\n"), "it is a stream"),
    (response(200, b"", b"Content-Length: 0\r\n"), "content-length twice"),
    (b"HTTP/1.1 200 OK\r\n\r\n", "no valid content-length"),
    (RECEIPT + b"x", "further bytes follow"),
    *((with_length(each), "no valid") for each in (b"", b"-1", b"+1", b"1_0", b"1, 1", b"0" * 21)),
    *(
        (response(200, b"", each + b"\r\n"), "a header is malformed")
        for each in (b"no colon", b" folded: a", b"a : b", b"a: b\nc: d", b"a: \0")
    ),
]


class WireTest(unittest.TestCase):
    def setUp(self) -> None:
        path = f"{self.enterContext(tempfile.TemporaryDirectory())}/api.sock"
        self.listener = self.enterContext(socket.create_server(path, family=socket.AF_UNIX))
        self.listener.settimeout(DEADLINE_SECONDS)
        self.url = f"unix:{path}"
        self.client = grapevine.aio.Client("test", url=self.url, token="secret")
        self.http = self.client._inner._http
        self.http.timeout = DEADLINE_SECONDS
        self.addCleanup(self.http.reset)
        self.runner = self.enterContext(asyncio.Runner())

    def connect(self) -> socket.socket:
        """Gives the client one idle connection, and returns the daemon's end of it."""
        self.http.reset()
        self.http._keep(self.http._take(self.http.deadline()))
        return self.listener.accept()[0]

    def answer(self, daemon: socket.socket, data: bytes) -> None:
        request = b""
        with daemon, daemon.makefile("rb") as source:
            while not request.endswith(b"\r\n\r\n") and (line := source.readline()):
                request += line
            length = re.search(rb"Content-Length: (\d+)", request)
            self.request = request + source.read(int(length[1]) if length else 0)
            with contextlib.suppress(ConnectionError):  # The client has refused the beginning.
                daemon.sendall(data)

    def outcomes(self, data: bytes, method: str = "POST", body: object = None) -> Iterator[Any]:
        """The result or the error of a call, from a thread and from a task."""

        def run_in_task(steps: Steps[Any]) -> Any:
            session = self.client._inner._session
            return self.runner.run(run_steps(session, steps, self.http.deadline()))

        for run in (run_blocking, run_in_task):
            (server := threading.Thread(target=self.answer, args=[self.connect(), data])).start()
            try:
                result = run(self.http.request_steps(method, "a?b=%20", body, self.http.deadline()))
            except grapevine.Error as error:
                result = error
            server.join()
            yield result

    def assert_fails(self, data: bytes, cause: str, method: str = "POST") -> None:
        for error in self.outcomes(data, method):
            self.assertIsInstance(error, grapevine.Unavailable, data[:200])
            self.assertIn(cause, str(error), data[:200])
            self.assertTrue(error.was_sent)
            self.assertEqual(self.http._idle, [])

    def test_a_whole_response_is_read_and_keeps_its_connection(self) -> None:
        for data, expected in READABLE:
            for found in self.outcomes(data):
                self.assertEqual((found, len(self.http._idle)), (expected, 1), data[:200])

    def test_a_response_can_close_its_connection(self) -> None:
        closing = response(200, b"[1]", JSON + b"Connection: Upgrade, Close\r\n")
        for method, expected in (("GET", [1]), ("HEAD", None)):
            for found in self.outcomes(closing, method):
                self.assertEqual((found, self.http._idle), (expected, []))

    def test_a_refusal_has_its_fields_and_keeps_its_connection(self) -> None:
        problem = b'{"detail": "no", "cure": "wait", "field": "key"}'
        busy = response(429, problem, PROBLEM + b"retry-after: 600\r\n")
        for data, expected in (
            (busy, (429, "no", "wait", "key", 600)),
            (b"HTTP/1.1 304 Not Modified\r\n\r\n", (304, "HTTP 304", "", "", 0)),
        ):
            for error in self.outcomes(data):
                self.assertEqual((*error.args, error.retry_after), expected)
                self.assertEqual(len(self.http._idle), 1)

    def test_any_other_response_is_an_error_with_its_cause_and_is_not_asked_for_again(self) -> None:
        for data, cause in UNREADABLE:
            self.assert_fails(data, cause, "GET")

    def test_a_body_that_differs_from_the_size_of_its_value_is_an_error(self) -> None:
        for size, rest, cause in (
            (b"2", b"\nx", "has 37 bytes, but its document describes 38"),
            (b"2", b"\nxyz", "has 39 bytes, but its document describes 38"),
            (b"0", b"", "document has no end"),
            (b"-1", b"\n", "no valid size"),
            (b"null", b"\n", "no valid size"),
        ):
            body = b'{"type": "value", "value_bytes": %b}%b' % (size, rest)
            for outcome in self.outcomes(response(200, body, RAW), "GET"):
                self.assertIsInstance(outcome, grapevine.Unavailable)
                self.assertIn(cause, str(outcome))

    def test_a_response_can_be_cut_at_any_byte(self) -> None:
        self.assert_fails(b"", "ended before the response")
        for size in range(1, len(RECEIPT)):
            self.assert_fails(RECEIPT[:size], "ended within the response")
        self.assert_fails(with_length(b"%d" % (1 << 30)), "ended within the response")

    def test_a_response_can_be_split_at_any_byte(self) -> None:
        for size in range(1, len(RECEIPT) + 1):
            with mock.patch.object(_http, "_READ_BYTES", size):
                self.assertEqual(list(self.outcomes(RECEIPT)), [{"id": "p-7-1"}] * 2)

    def test_a_request_arrives_whole(self) -> None:
        for text in ("", "x" * (1 << 20)):
            for _ in self.outcomes(RECEIPT, "PUT", text):
                head, _, body = self.request.partition(b"\r\n\r\n")
                self.assertRegex(head, rb"^PUT /v1/overlays/test/a\?b=%20 HTTP/1\.1\r\n")
                self.assertIn(b"Authorization: Bearer secret", head.split(b"\r\n"))
                self.assertEqual(json.loads(body), text)

    def test_a_request_that_http_cannot_carry_is_refused_and_not_sent(self) -> None:
        cases = [("path", "GET", each, "") for each in ("/a b", "/a\r\nb: c", "/é", "/\x7f")]
        cases += [("method", "A\n", "/", ""), ("token", "GET", "/", "secret\r\nb: c")]
        for field, method, path, token in cases:
            with self.assertRaises(grapevine.Refused) as caught:
                grapevine.Client(url=self.url, token=token).request(method, path)
            self.assertEqual(caught.exception.field, field)
            self.assertNotIn("secret", str(caught.exception))
            with self.listener.accept()[0] as daemon:
                self.assertEqual(daemon.recv(1), b"")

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

    def test_the_late_response_to_a_cancelled_task_reaches_no_later_call_over_tcp(self) -> None:
        async def run(client: grapevine.aio.Client, cut_at: int) -> str:
            call = asyncio.create_task(client.publish("t"))
            with (await asyncio.to_thread(listener.accept))[0] as first:
                await asyncio.to_thread(first.recv, 1)
                first.sendall(RECEIPT[:cut_at])
                call.cancel()
                await asyncio.wait([call])
                call = asyncio.create_task(client.publish("t"))
                second = (await asyncio.to_thread(listener.accept))[0]
                await asyncio.to_thread(self.answer, second, response(202, b'{"id": "own"}'))
                return await call

        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(DEADLINE_SECONDS)
        for cut_at in (0, 20, -1):
            client = grapevine.aio.Client("test", url="http://%s:%d" % listener.getsockname())
            self.addCleanup(client._inner.close)
            self.assertEqual(self.runner.run(run(client, cut_at)), "own")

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

    def test_the_failed_call_of_a_signal_handler_neither_keeps_nor_repeats_another(self) -> None:
        def interrupt() -> None:
            daemon.recv(1 << 16)
            while not has_run.wait(0.01):  # A signal just before `recv` does not interrupt it.
                signal.pthread_kill(main_thread, signal.SIGUSR1)

        def handler(*_: object) -> None:
            if not has_run.is_set():
                has_run.set()
                grapevine.Client("test", url=f"{self.url}.absent", timeout=0.05).publish("t")

        has_run, main_thread = threading.Event(), threading.get_ident()
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, handler))
        with self.connect() as daemon:
            (thread := threading.Thread(target=interrupt)).start()
            with self.assertRaisesRegex(grapevine.Unavailable, "absent|time was over"):
                self.client._inner.add("counter")
            thread.join()
            self.assertEqual(self.http._idle, [])

    def test_after_an_exception_at_any_place_no_connection_awaits_a_response(self) -> None:
        def is_interrupted(client: grapevine.Client, place: int, make: Callable[[], Any]) -> bool:
            # Python runs a signal handler at calls, and so does a profiler.
            def handler(frame: FrameType, *_: object) -> None:
                if frame.f_globals["__name__"].startswith("grapevine") and next(places) == place:
                    raise make()

            places = itertools.count()
            try:
                with contextlib.suppress(grapevine.Error, KeyboardInterrupt):
                    sys.setprofile(handler)
                    client.get("a")
            finally:
                sys.setprofile(None)
            return next(places) > place

        # An exception between two statements can leave a connection to the garbage collector.
        self.enterContext(warnings.catch_warnings(action="ignore", category=ResourceWarning))
        self.addCleanup(gc.collect)
        self.enterContext(mock.patch("sys.unraisablehook"))  # Some places are in finalizers.
        errors: list[Callable[[], Any]] = [lambda: grapevine.Refused(400, "no"), KeyboardInterrupt]
        group = self.enterContext(grapevine.testing.Group())
        state = group.states[0]
        address = json.loads((state / "run.json").read_bytes())["http"]
        by_tcp = grapevine.Client(url=f"http://{address}", token_file=state / "token")
        for client in (group.client(), self.enterContext(by_tcp)):
            client.put("a", "of a")
            client.put("b", "of b")
            # A response that has arrived makes its connection unusable, which would hide the fault.
            with mock.patch.object(_http._Connection, "is_usable", return_value=True):
                for make in errors:
                    place = 0
                    while is_interrupted(client, place, make):
                        found = client._http.request_once(
                            "GET", "state/b", None, client._http.deadline()
                        )
                        self.assertEqual(found["key"], "b", f"at place {place}")
                        place += 1
                    self.assertGreater(place, 50)

    def test_the_daemons_responses_need_no_http_client_and_no_thread_in_any_loop(self) -> None:
        group = self.enterContext(grapevine.testing.Group())
        self.enterContext(mock.patch("http.client.HTTPConnection", side_effect=AssertionError))
        client = grapevine.aio.Client(state=group.states[0])
        self.addCleanup(client._inner.close)
        written = asyncio.run(client.put("k", "v"))
        with mock.patch("grapevine._tasks.run_on_thread", side_effect=AssertionError):
            self.assertEqual(asyncio.run(client.get("k")), written)
            self.assertIsNone(asyncio.run(client.get("missing")))
            self.assertEqual(asyncio.run(client.put("k", "w")), asyncio.run(client.get("k")))
            self.assertTrue(asyncio.run(client.publish("t")))

    def test_each_kind_of_response_of_the_daemon_is_read(self) -> None:
        client = self.enterContext(grapevine.testing.Group()).client()
        client.put("k", "v")
        self.assertIsNone(client.request("HEAD", "state/k"))
        self.assertIsNone(client.request("DELETE", "state/k"))
        self.assertIn("# TYPE", client.request("GET", "/metrics"))
        self.assertGreater(len(str(client.request("GET", "/v1/openapi.json"))), 1 << 16)
        for status, method, path, body in (
            (404, "HEAD", "state/k", None),
            (405, "PATCH", "state/k", None),
            (413, "POST", "events", "x" * (2 << 20)),
            (414, "HEAD", "x" * 9000, None),
        ):
            with self.assertRaises(grapevine.Refused) as caught:
                client.request(method, path, body)
            self.assertEqual(caught.exception.status, status)
        with self.assertRaisesRegex(grapevine.Unavailable, "it is a stream"):
            client.request("POST", "sessions")
        self.assertEqual(len(client.members()), 1)
