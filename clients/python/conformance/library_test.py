"""What the scenarios cannot ask of every language: cancellation, and the options of adapters."""

import asyncio
import contextlib
import faulthandler
import http.server
import json
import logging
import os
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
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
from grapevine.adapters._rules import without_port
from process_test import ProcessTest  # noqa: F401 (unittest finds it here)
from publishing_test import PublishingTest  # noqa: F401 (unittest finds it here)
from wire_test import WireTest  # noqa: F401 (unittest finds it here)
from worker_test import WorkerTest  # noqa: F401 (unittest finds it here)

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


class QueryTest(DaemonTest):
    def setUp(self) -> None:
        super().setUp()
        self.runner = self.enterContext(asyncio.Runner())
        self.tasks = grapevine.aio.Client(state=self.group.states[0])
        self.addCleanup(self.tasks._inner.close)

    async def ask(self, text: str) -> list[str]:
        return [each.text for each in (await self.tasks.ask("q", text, timeout=30)).answers]

    def test_slow_answers_delay_no_other_and_the_33rd_query_waits(self) -> None:
        async def run() -> None:
            running, may_answer = asyncio.Queue[str](), asyncio.Event()

            async def answer(query: grapevine.Query) -> bytes:
                if query.text != "quick":
                    running.put_nowait(query.text)
                    await may_answer.wait()
                return query.payload

            await self.tasks.serve("q", answer)
            slow = []
            for number in range(32):
                # This leaves an idle connection, with which the call needs no thread.
                self.assertEqual(await self.ask("quick"), ["quick"])
                slow.append(asyncio.create_task(self.ask(str(number))))
                await running.get()
            slow.append(asyncio.create_task(self.ask("32")))
            other = await asyncio.to_thread(self.client.ask, "q", "quick", timeout=30)
            self.assertEqual((len(other.answers), running.qsize()), (1, 0))
            may_answer.set()
            self.assertEqual(await asyncio.gather(*slow), [[str(each)] for each in range(33)])

        self.runner.run(run())

    @mock.patch("grapevine._tasks._THREADS_MAX", 1)
    def test_an_answer_does_not_wait_for_the_thread_of_its_own_query(self) -> None:
        self.runner.run(self.tasks.serve("q", mock.AsyncMock(return_value="a")))
        self.tasks._inner._http.reset()
        self.assertEqual(self.runner.run(self.ask("")), ["a"])

    def test_with_idle_connections_a_query_needs_no_thread(self) -> None:
        self.runner.run(self.tasks.serve("q", mock.AsyncMock(return_value="a")))
        http = self.tasks._inner._http
        for connection in [http._take(http.deadline()) for _ in range(2)]:
            http._keep(connection)
        with mock.patch("grapevine._tasks.run_on_thread", side_effect=AssertionError):
            with mock.patch("threading.Thread.start", side_effect=AssertionError):
                self.assertEqual(self.runner.run(self.ask("")), ["a"])

    def test_each_query_of_a_burst_gets_its_own_answer_byte_for_byte(self) -> None:
        # More than a handler runs at once, so each must free its place.
        payloads = [b"", b'{"payload": "a"}', *(bytes([255, each]) for each in range(100))]

        async def run() -> list[grapevine.QueryResult]:
            await self.tasks.serve("q", mock.AsyncMock(side_effect=lambda query: query.payload))
            return await asyncio.gather(*(self.tasks.ask("q", one, timeout=30) for one in payloads))

        found = [answer.payload for each in self.runner.run(run()) for answer in each.answers]
        self.assertEqual(found, payloads)

    def test_a_query_for_a_closed_loop_is_logged_and_keeps_the_stream(self) -> None:
        asyncio.run(self.tasks.serve("q", mock.AsyncMock()))
        stream = self.tasks._inner._session.id
        with self.assertLogs("grapevine") as logged:
            self.assertEqual(self.client.ask("q", timeout=0.1).answers, [])
            eventually(lambda: logged.output)
        self.assertIn("gets no answer", logged.output[0])
        self.assertEqual(self.tasks._inner._session.id, stream)


class FollowedKeysTest(DaemonTest):
    def test_a_key_that_has_come_and_gone_is_no_change_and_keeps_no_memory(self) -> None:
        keys, kept = self.client.follow("k"), self.client.put("kept", "")
        self.assertEqual(keys.changes(), [grapevine.KeyChange("kept", kept)])
        before = keys.entries
        self.client.put("k", "")
        self.client.delete("k")
        self.client.delete("kept")
        eventually(lambda: not keys.entries)
        self.assertEqual((keys._current, list(keys._reported), before), ({}, ["kept"], [kept]))
        self.assertEqual(keys.changes(), [grapevine.KeyChange("kept", None)])


class SavedListTest(DaemonTest):
    def setUp(self) -> None:
        super().setUp()
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()), "lists")
        self.enterContext(mock.patch.dict(os.environ, GRAPEVINE_LISTS=str(self.folder)))
        self.client.register("web", 1)

    def files(self) -> list[Path]:
        return list(self.folder.glob("*.json"))

    def save(self) -> Path:
        with self.group.client() as client:
            client.lookup("web").wait()
        (path,) = self.files()
        return path

    def ports_of_new_client(self) -> list[int]:
        with self.group.client() as client:
            return [each.port for each in client.lookup("web").instances]

    def test_a_damaged_file_is_ignored_and_logged_once(self) -> None:
        whole = (path := self.save()).read_bytes()
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)
        self.group.kill(0)
        damaged = [b"", whole[:-1], b"\xff", b"[]", b"[" * 100_000, b'{"instances": [{}, 1]}']
        damaged += [whole.replace(b'"weight": 1', b'"weight": ' + each) for each in (b"0", b'"1"')]
        with self.assertLogs("grapevine") as logged:
            for content in damaged:
                path.write_bytes(content)
                self.assertEqual(self.ports_of_new_client(), [])
        self.assertEqual(sum("saved lists" in line for line in logged.output), 1)
        path.write_bytes(whole)
        self.assertEqual(self.ports_of_new_client(), [1])

    def test_a_failed_write_leaves_no_older_list(self) -> None:
        self.save()
        with mock.patch("tempfile.mkstemp", side_effect=OSError("no space left")):
            with self.assertLogs("grapevine"), self.group.client() as client:
                client.lookup("web").wait()
        self.assertEqual(self.files(), [])

    def test_only_a_list_that_nobody_follows_waits_and_only_once(self) -> None:
        waits: dict[int, Any] = {}
        self.enterContext(mock.patch("grapevine._lookup._restart_deadlines", waits))
        self.enterContext(mock.patch("grapevine._lookup._RESTART_SECONDS_MAX", 0.1))
        with self.group.client() as follower:
            follower.lookup("web").wait()
            self.group.kill(0)
            eventually(lambda: any(self.folder.glob("*.followed")))
            self.assertEqual((self.ports_of_new_client(), len(waits)), ([1], 0))
        self.enterContext(mock.patch("grapevine._saved_list._MARK_SECONDS", 0))
        self.assertEqual((self.ports_of_new_client(), len(waits)), ([1], 1))
        first = dict(waits)
        self.assertEqual((self.ports_of_new_client(), waits), ([1], first))

    def test_a_file_has_at_most_16_mib(self) -> None:
        whole = (path := self.save()).read_bytes()
        self.group.kill(0)
        for size, ports in ((16 << 20, [1]), ((16 << 20) + 1, [])):
            path.write_bytes(whole.ljust(size))
            self.assertEqual(self.ports_of_new_client(), ports)

    def test_off_neither_writes_nor_reads(self) -> None:
        self.enterContext(contextlib.chdir(self.folder.parent))
        self.save()
        os.environ["GRAPEVINE_LISTS"] = "off"
        with mock.patch("os.replace") as rename:
            self.assertEqual(self.ports_of_new_client(), [1])
        rename.assert_not_called()
        self.group.kill(0)
        self.folder.rename("off")
        self.assertEqual(self.ports_of_new_client(), [])

    def test_a_link_to_a_folder_is_not_used(self) -> None:
        self.save()
        self.group.kill(0)
        self.folder.symlink_to(self.folder.rename(self.folder.with_name("moved")))
        self.assertEqual(self.ports_of_new_client(), [])

    def test_a_refusal_deletes_the_file(self) -> None:
        cases = (("open_session", 401), ("open_session", 403), ("request_once", 403))
        for refusing, status in cases:
            refusal = grapevine.Refused(status, "no")
            with grapevine.Client("test", state=self.group.states[0]) as named:
                named.lookup("web").wait()
            with grapevine.Client("test", state=self.group.states[0]) as client:
                self.assertEqual(len(self.files()), 1)
                with mock.patch.object(client._http, refusing, side_effect=refusal):
                    self.assertRaises(grapevine.Refused, client.lookup, "web")
                self.assertEqual(self.files(), [])

    def test_a_use_does_not_restore_the_file_of_a_revoked_token(self) -> None:
        made = self.client.request("POST", "/v1/tokens", {"scopes": ["read"]})
        address = json.loads((self.group.states[0] / "run.json").read_bytes())["http"]
        with grapevine.Client(url=f"http://{address}", token=made["token"]) as client:
            (web := client.lookup("web")).wait()
            self.assertEqual(len(self.files()), 1)
            self.client.request("DELETE", f"/v1/tokens/{made['id']}")
            self.client.register("web", 2)  # The daemon checks the token before the next item.
            eventually(lambda: not self.files())
            web._list.saved.refresh_at = 0
            web.pick()
            self.assertEqual(self.files(), [])

    def test_a_use_refreshes_the_file_once_a_minute(self) -> None:
        (web := self.group.client().lookup("web")).wait()
        (path,) = self.files()
        os.utime(path, (0, 0))
        web.call(id)
        self.assertEqual(path.stat().st_mtime, 0)
        web._list.saved.refresh_at -= 60
        web.call(id)
        self.assertGreater(path.stat().st_mtime, 0)
        path.unlink()
        web._list.saved.refresh_at -= 60
        web.pick()
        self.assertEqual(self.files(), [path])

    def test_the_first_write_deletes_only_expired_lists(self) -> None:
        self.folder.mkdir(0o700)
        ages = {"a" * 64 + ".json": 3601, "b" * 64 + ".json": 3000, "notes.json": 3601}
        for name, age in ages.items():
            (self.folder / name).touch()
            os.utime(self.folder / name, (time.time() - age,) * 2)
        self.group.client().lookup("web").wait()
        self.assertEqual([(self.folder / name).exists() for name in ages], [False, True, True])


class Server(http.server.ThreadingHTTPServer):
    faults: list[str]
    seen: list[tuple[str, str | None]]
    accept_delay_seconds = 0.0

    def get_request(self) -> Any:
        time.sleep(self.accept_delay_seconds)  # The kernel has completed TCP's handshake.
        return super().get_request()


class Greeter(http.server.BaseHTTPRequestHandler):
    server: Server

    def do_GET(self) -> None:
        self.server.seen.append((self.headers["Host"], self.headers["Cookie"]))
        if self.headers["Transfer-Encoding"]:
            while self.rfile.readline() not in (b"\r\n", b""):  # The last line of the body.
                pass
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

    def certify_web(self) -> tuple[ssl.SSLContext, str]:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        command = "openssl req -x509 -newkey ed25519 -nodes -keyout key -out pem -subj /CN=web"
        command += " -addext subjectAltName=DNS:web"
        subprocess.run(command.split(), cwd=folder, capture_output=True, check=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(f"{folder}/pem", f"{folder}/key")
        return tls, f"{folder}/pem"

    def test_a_handshake_of_tls_may_take_longer_than_two_seconds(self) -> None:
        tls, ca = self.certify_web()
        self.serve("web", tls=tls).accept_delay_seconds = 2.3
        for send in self.senders(ca):
            self.assertEqual(send("GET", "https://web:443/").text, "hello")

    def test_a_body_from_a_stream_goes_to_an_instance_that_accepts_it(self) -> None:
        refusing = self.enterContext(socket.socket())
        refusing.bind(("127.0.0.1", 0))
        port = refusing.getsockname()[1]
        self.client.register("web", port, address="127.0.0.1", weight=65535)
        self.serve("web")
        (web := self.client.lookup("web")).wait(2)
        for send in self.senders():
            for instance in web.instances:
                web._list.balancer.succeeded(instance)
            self.assertEqual(send("POST", "http://web/", body=iter([b"x"])).text, "hello")

    def test_only_the_port_of_the_instance_is_removed_from_a_location(self) -> None:
        for url in ("http://web{}", "HTTPS://WEB{}/a:81", "//me:81@web{}?a"):
            self.assertEqual(without_port(url.format(":81"), "web", 81), url.format(""))
        for url in ("http://web:810/", "http://db:81/", "/to?http://web:81/", "http://web:81@db/"):
            self.assertEqual(without_port(url, "web", 81), url)

    def test_a_certificate_must_have_the_name_also_on_a_kept_connection(self) -> None:
        tls, ca = self.certify_web()
        self.serve("web", "other", tls=tls)
        for send in self.senders(ca):
            self.assertEqual(send("GET", "https://web/").text, "hello")
            self.assertRaisesRegex(
                self.ERRORS, "mismatch|doesn't match", send, "GET", "https://other/"
            )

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
