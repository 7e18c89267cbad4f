"""What the scenarios cannot ask of every language: cancellation, and the options of adapters."""

import asyncio
import contextlib
import faulthandler
import http.server
import logging
import os
import signal
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Awaitable, Callable, Iterator
from typing import Any
from unittest import mock

import grapevine
import grapevine.adapters.httpx
import grapevine.adapters.requests
import grapevine.aio
import grapevine.testing
import httpx
import requests
from grapevine._balancer import Attempts, Balancer, key_of
from grapevine._values import read

SUITE_SECONDS_MAX = 240
NEVER_SECONDS = 600


def eventually(is_true: Callable[[], object]) -> None:
    while not is_true():
        time.sleep(0.01)


class BalancerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.a, self.b = (read(grapevine.Instance, {"id": name, "weight": 1}) for name in "ab")
        self.balancer = Balancer()
        self.update(self.a, self.b)

    def update(self, *instances: grapevine.Instance) -> None:
        self.balancer.update({key_of(each): each for each in instances})

    def picks(self, now: float) -> set[str]:
        return {getattr(self.balancer.pick(now), "id") for _ in range(200)}

    def test_an_instance_with_32_unanswered_calls_is_drawn_again_twice(self) -> None:
        def picked(*draws: grapevine.Instance) -> grapevine.Instance | None:
            points = [0.25 if each is self.a else 0.75 for each in draws]
            with mock.patch("random.random", side_effect=points):
                return self.balancer.pick(0)

        for _ in range(32):
            self.assertIs(picked(self.a, self.b), self.a)
            self.balancer.count_call(self.a)
        self.assertIs(picked(self.a, self.a, self.b), self.b)
        self.assertIs(picked(self.a, self.a, self.a, self.b), self.a)
        self.balancer.succeeded(self.a)
        self.assertIs(picked(self.a, self.b), self.a)

    def test_a_failure_counts_for_ten_seconds_or_until_the_instance_has_left(self) -> None:
        self.balancer.failed(self.a, 0)
        self.assertEqual((self.picks(9.99), self.picks(10)), ({"b"}, {"a", "b"}))
        self.update(self.b)
        self.update(self.a, self.b)
        self.assertEqual(self.picks(1), {"a", "b"})

    def test_the_501st_repetition_needs_an_instance_that_has_left(self) -> None:
        self.assertEqual(sum(self.balancer.pay_for_repetition(self.a) for _ in range(501)), 500)
        self.update(self.b)
        self.assertTrue(self.balancer.pay_for_repetition(self.a))

    def test_no_attempt_begins_after_the_deadline(self) -> None:
        attempts = Attempts(self.balancer, self.a, True)
        self.assertFalse(attempts.advance(grapevine.NotSent(), 0, has_time=False))


class DaemonTest(unittest.TestCase):
    def setUp(self) -> None:
        self.group = self.enterContext(grapevine.testing.Group())
        self.client = self.group.client()

    @contextlib.contextmanager
    def stopped_daemon(self) -> Iterator[None]:
        daemon = self.group._processes[0]
        daemon.send_signal(signal.SIGSTOP)
        os.waitpid(daemon.pid, os.WUNTRACED)
        try:
            yield
        finally:
            daemon.send_signal(signal.SIGCONT)

    def counts(self) -> tuple[int, int]:
        status = self.client.request("GET", "status/services/web")
        return status["available"], status["crashed"]


class DeadlineTest(DaemonTest):
    async def cancel(self, *calls: Awaitable[object]) -> None:
        limited = (asyncio.wait_for(each, 0.1) for each in calls)
        results = await asyncio.gather(*limited, return_exceptions=True)
        self.assertEqual(list(map(type, results)), [TimeoutError] * len(calls))

    def test_cancellation_ends_every_call_and_frees_its_thread(self) -> None:
        async def run() -> None:
            client = grapevine.aio.Client(state=self.group.states[0], timeout=NEVER_SECONDS)
            kept, closed, drained = [await client.register("web", port) for port in (1, 2, 3)]
            news, web = await client.subscribe("news"), await client.lookup("web")
            await web.wait(3)
            with self.stopped_daemon():
                await self.cancel(closed.close(), drained.drain(), kept.report("passing"))
                eventually(lambda: closed._inner._error)
                await self.cancel(
                    *(client.register("web", 4), client.subscribe(), client.lookup("new")),
                    *(client.serve("q", mock.AsyncMock()), client.ready(), client.ask("q")),
                    *(client.publish("t"), client.put("k", ""), client.entries(), anext(news)),
                    *(web.wait(9), kept.wait_for_drain(), *(client.members() for _ in range(33))),
                )
                with self.assertRaises(ValueError):  # It needs a thread, but no daemon.
                    await kept.report(mock.sentinel.wrong)
                self.assertTrue((await client.lookup("web")).pick())
            await client.ready()
            eventually(lambda: self.counts() == (1, 0))
            with self.stopped_daemon():
                await self.cancel(client.close())
            eventually(lambda: self.counts() == (0, 0))

        asyncio.run(run())

    def test_the_timeout_of_the_client_ends_calls_but_not_the_stream(self) -> None:
        first = self.client.register("web", 1)
        stream = self.client._session.id
        with self.stopped_daemon(), mock.patch.object(self.client._http, "timeout", 0.05):
            self.assertRaises(grapevine.Unavailable, self.client.members)
            with self.assertLogs("grapevine") as logged:
                first.close()
                self.client.register("web", 2).report("passing")
            self.assertEqual(len(logged.records), 3)
            self.assertRaises(grapevine.Unavailable, self.client.publish, "t")
            self.assertRaises(grapevine.Unavailable, self.client.lookup("web").call, print)
        self.client.ready()
        self.assertEqual(self.client._session.id, stream)
        eventually(lambda: self.counts() == (1, 0))

    def test_a_stale_list_is_logged_once_and_a_second_close_does_nothing(self) -> None:
        first, second = self.client.lookup("web"), self.client.lookup("web")
        first.close()
        first.close()
        self.assertRaises(grapevine.Closed, first.call, print)
        self.assertRaises(grapevine.NoInstance, second.call, print)
        with self.assertLogs("grapevine") as logged:
            self.group.kill(0)
            eventually(lambda: second.is_stale)
            self.assertEqual([second.pick(), second.pick()], [None, None])
        self.assertEqual(sum("stale" in line for line in logged.output), 1)


class Server(http.server.ThreadingHTTPServer):
    faults: list[str]
    seen: list[tuple[str, str | None]]


class Greeter(http.server.BaseHTTPRequestHandler):
    server: Server

    def do_GET(self) -> None:
        self.server.seen.append((self.headers["Host"], self.headers["Cookie"]))
        fault = self.server.faults.pop() if self.server.faults else ""
        self.close_connection = fault in ("hang up", "cut")
        if fault == "hang up":
            return
        self.send_response_only(302 if fault == "redirect" else 200)
        for header in (("Content-Length", "5"), ("Location", "/next"), ("Set-Cookie", "k=v")):
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(b"he" if fault == "cut" else b"hello")

    do_PUT = do_POST = do_GET
    protocol_version = "HTTP/1.1"


class AdapterTest(DaemonTest):
    ERRORS = (httpx.TransportError, requests.RequestException)

    def serve(self, *names: str, tls: ssl.SSLContext | None = None) -> Server:
        server = self.enterContext(Server(("127.0.0.1", 0), Greeter))
        server.faults, server.seen = [], []
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.addCleanup(server.shutdown)
        for name in names:
            self.client.register(name, server.server_port, address="127.0.0.1")
            self.client.lookup(name).wait()
        return server

    def senders(self, ca: str | None = None) -> Iterator[Callable[..., Any]]:
        trust = ssl.create_default_context(cafile=ca) if ca else False
        options = {"verify": trust, "follow_redirects": True, "timeout": NEVER_SECONDS}
        with grapevine.adapters.httpx.Client(self.client, **options) as blocking:
            yield lambda *given, body=None: blocking.request(*given, content=body)
        with asyncio.Runner() as runner:
            later = grapevine.adapters.httpx.AsyncClient(self.client, **options)

            async def pieces(body: Iterator[bytes]) -> Any:
                yield b"".join(body)

            yield lambda *given, body=None: runner.run(
                later.request(*given, content=body and pieces(body))
            )
            runner.run(later.aclose())
        session = requests.Session()
        retries = requests.adapters.HTTPAdapter(max_retries=3)
        retries.max_retries.allowed_methods = None
        session.mount("http://", retries)
        with grapevine.adapters.requests.mount(session, self.client):
            yield lambda method, url, body=None: session.request(method, url, data=body, verify=ca)

    def test_only_a_request_that_can_be_sent_again_is_repeated(self) -> None:
        server = self.serve("web")
        for send in self.senders():
            for fault in ("hang up", "cut"):
                server.faults = [fault]
                self.assertEqual(send("GET", "http://web/").text, "hello")
                for method, body in (("POST", None), ("PUT", iter([b"x"]))):
                    server.faults, server.seen = [fault], []
                    self.assertRaises(self.ERRORS, send, method, "http://web/", body=body)
                    self.assertEqual(len(server.seen), 1)

    def test_cookies_and_redirects_have_the_name_and_only_other_urls_use_the_proxy(self) -> None:
        server, proxy = self.serve("web"), self.serve()
        variables = {"http_proxy": f"http://127.0.0.1:{proxy.server_port}"}
        with mock.patch.dict(os.environ, variables, clear=True):
            for send in self.senders():
                server.faults, server.seen, proxy.seen = ["redirect"], [], []
                self.assertEqual(str(send("GET", "http://web/").url), "http://web/next")
                send("GET", f"http://127.0.0.1:{server.server_port}/")
                self.assertEqual(server.seen, [("web", None), ("web", "k=v")])
                self.assertEqual(len(proxy.seen), 1)

    def test_a_certificate_must_have_the_name_also_on_a_kept_connection(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        command = "openssl req -x509 -newkey ed25519 -nodes -keyout key -out pem -subj /CN=web"
        command += " -addext subjectAltName=DNS:web"
        subprocess.run(command.split(), cwd=folder, capture_output=True, check=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(f"{folder}/pem", f"{folder}/key")
        self.serve("web", "other", tls=tls)
        for send in self.senders(f"{folder}/pem"):
            self.assertEqual(send("GET", "https://web/").text, "hello")
            self.assertRaisesRegex(self.ERRORS, "mismatch", send, "GET", "https://other/")

    def test_the_129th_name_displaces_the_oldest(self) -> None:
        with grapevine.adapters.httpx.Client(self.client, verify=False, timeout=None) as client:
            for number in range(129):
                with self.assertRaises(httpx.ConnectError) as caught:
                    client.get(f"https://s{number}/")
                self.assertIsInstance(caught.exception.__cause__, grapevine.NoInstance)
            kept = {getattr(each, "service") for each in self.client._session.shared.values()}
            self.assertEqual(kept, {f"s{number}" for number in range(1, 129)})
            self.assertEqual(len(client._services._pools), 128)
        self.assertEqual(self.client._session.shared, {})


if __name__ == "__main__":
    faulthandler.dump_traceback_later(SUITE_SECONDS_MAX, exit=True)
    logging.getLogger("grapevine").addHandler(logging.NullHandler())
    unittest.main()
