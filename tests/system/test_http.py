"""HTTP as RFC 9110 and 9112 define it, on every listener, and PUT as people send it with curl.

web/e2e/proxy.e2e.ts puts nginx and HAProxy in front.
"""

import contextlib
import gzip
import http.client
import json
import pathlib
import re
import socket
import ssl
import subprocess
import tempfile
import unittest
from collections.abc import Iterator

import pytest

from harness.agents import Agent
from harness.daemons import free_port
from harness.waiting import PATIENCE, eventually
from request_maker import frame

TARGET_BYTES_MAX = 8 * 1024
HEADER_BYTES_MAX = 16 * 1024
CONSUL_TARGET_BYTES_MAX = 32 * 1024
LAST = b"OPTIONS / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
STATE = "/v1/overlays/demo/state/"
OLD_LOGIN = {"Authorization": "Basic dTpw"}  # u:p


def connect(address: str) -> socket.socket:
    host, _, port = address.rpartition(":")
    return socket.create_connection((host, int(port)), PATIENCE)


def read_to_the_end(connection: socket.socket) -> bytes:
    return b"".join(iter(lambda: connection.recv(65536), b""))


def exchange(address: str, request: bytes) -> bytes:
    """Returns when the daemon has closed the connection."""
    with connect(address) as connection:
        connection.sendall(request)
        return read_to_the_end(connection)


def statuses(answers: bytes) -> list[int]:
    return [int(status) for status in re.findall(rb"HTTP/1\.1 (\d{3}) ", answers)]


def ask(address: str, method: str, path: str, body: bytes | None,
        headers: dict[str, str]) -> tuple[http.client.HTTPResponse, bytes]:
    with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE)) as connection:
        connection.request(method, path, body, headers)
        answer = connection.getresponse()
        return answer, answer.read()


class WithDaemon(unittest.TestCase):
    agent: Agent
    api: str
    consul: str
    old: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.agent = Agent("--overlay", "demo", "--bind", "127.0.0.1:0", "--consul-bind",
                          "127.0.0.1:0", "--consul-anonymous", "publish")
        settings = cls.agent.folder / "settings.json"
        settings.write_text(json.dumps({
            "rest_ip": "127.0.0.1", "rest_port": free_port(socket.SOCK_STREAM),
            "rest_user": {"username": "u", "password": "p"}}))
        cls.agent.arguments += ["--gossiperl", "--gossiperl-settings", str(settings)]
        cls.enterClassContext(cls.agent)
        cls.api, cls.consul, cls.old = (
            cls.agent.run_file[name] for name in ("http", "consul", "gossiperl_rest"))
        eventually(lambda: ask(cls.consul, "GET", "/v1/catalog/nodes", None, {})[0].status == 200)

    def ask(self, method: str, path: str, body: bytes | None = None,
            headers: dict[str, str] | None = None) -> tuple[http.client.HTTPResponse, bytes]:
        return ask(self.api, method, path, body,
                   {"Authorization": f"Bearer {self.agent.token}", **(headers or {})})

    def value(self, key: str) -> object:
        return json.loads(self.ask("GET", STATE + key)[1]).get("value")


class Messages(WithDaemon):
    def expect(self, request: bytes, wanted: list[int]) -> None:
        """LAST follows, and is answered only if the request leaves the connection open."""
        for address, last in ((self.api, 204), (self.consul, 200), (self.old, 204)):
            with self.subTest(address=address, request=request[:120]):
                self.assertEqual(statuses(exchange(address, request + LAST)),
                                 [last if status == 0 else status for status in wanted])

    @pytest.mark.smoke
    def test_a_body_without_a_known_end_is_not_taken_for_a_request(self) -> None:
        head = b"POST / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: %s\r\n\r\n"
        for coding in (b"gzip", b"identity", b"", b"chunked, gzip", b"xchunked", b"chunked;a=b",
                       b"chunked\r\nTransfer-Encoding: gzip", b"gzip\r\nContent-Length: 0",
                       b"chunked\r\nContent-Length: 0"):
            self.expect(head % coding, [400])
        self.expect(b"POST / HTTP/1.0\r\nConnection: keep-alive\r\n"
                    b"Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n", [400])
        for coding in (b"gzip, chunked", b"gzip\r\nTransfer-Encoding: chunked"):
            self.expect(head % coding + b"0\r\n\r\n", [501])

    def test_chunks_may_arrive_byte_by_byte(self) -> None:
        for body in (b"0\r\n\r\n", b"0\r\nA: b\r\n\r\n", b"1;a=b\r\nx\r\n0\r\nA: b\r\n\r\n"):
            with connect(self.api) as connection:
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                connection.sendall(b"OPTIONS / HTTP/1.1\r\nHost: localhost\r\n"
                                   b"Transfer-Encoding: Chunked\r\n\r\n")
                for byte in body:
                    connection.sendall(bytes([byte]))
                    # The daemon has read the byte when it has answered a later request.
                    self.assertEqual(statuses(exchange(self.api, LAST)), [204])
                connection.sendall(LAST)
                self.assertEqual(statuses(read_to_the_end(connection)), [204, 204])

    def test_fields_after_the_last_chunk_are_no_headers_and_have_a_limit(self) -> None:
        head = (b"GET /v1/info HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
                b"Transfer-Encoding: chunked\r\n\r\n0\r\n")
        token = f"Authorization: Bearer {self.agent.token}\r\n\r\n".encode()
        self.assertEqual(statuses(exchange(self.api, head + token)), [401])
        self.assertEqual(statuses(exchange(self.api, head + b"A: " + b"a" * HEADER_BYTES_MAX)),
                         [431])

    def test_a_request_has_one_valid_host(self) -> None:
        for hosts in (b"", b"Host: a\r\nHost: a\r\n", b"Host: a, b\r\n", b"Host: a/b\r\n"):
            self.expect(b"OPTIONS / HTTP/1.1\r\n" + hosts + b"\r\n", [400])
        self.expect(b"OPTIONS / HTTP/1.0\r\nHost: a\r\nHost: b\r\n\r\n", [400])
        self.expect(b"OPTIONS / HTTP/1.1\r\nHost: [::1]:1\r\n\r\n", [0, 0])

    def test_the_absolute_form_names_the_host(self) -> None:
        for target in (b"http://localhost/", b"HTTPS://localhost:1"):
            self.expect(b"OPTIONS %s HTTP/1.1\r\nHost: a\r\n\r\n" % target, [0, 0])
        for target in (b"http:///", b"http://user@localhost/"):
            self.expect(b"OPTIONS %s HTTP/1.1\r\nHost: a\r\n\r\n" % target, [400])
        metrics = b"GET http://%s/metrics HTTP/1.0\r\nHost: %s\r\n\r\n"
        self.assertEqual(statuses(exchange(self.api, metrics % (b"localhost", b"a.test"))), [200])
        self.assertEqual(statuses(exchange(self.api, metrics % (b"a.test", b"localhost"))), [403])
        self.assertIn(b"limit: ", self.ask("GET", f"http://{self.api}{STATE[:-1]}?limit=0")[1])

    def test_a_long_target_is_414_and_a_long_header_431(self) -> None:
        request = b"GET /%s HTTP/1.1\r\nHost: localhost\r\nA: %s\r\n\r\n"
        usual = (TARGET_BYTES_MAX, HEADER_BYTES_MAX, 204)
        of_consul = (CONSUL_TARGET_BYTES_MAX, CONSUL_TARGET_BYTES_MAX + HEADER_BYTES_MAX, 200)
        for address, (target_max, header_max, last) in (
                (self.api, usual), (self.old, usual), (self.consul, of_consul)):
            for target, field, wanted in (
                    (target_max - 1, 0, [404, last]), (target_max, 0, [414]),
                    (header_max, 0, [414]), (10 * header_max, 0, [414]),
                    (0, 2 * header_max, [431]), (0, 65534, [431])):  # Beast throws on the last.
                with self.subTest(address=address, target=target, field=field):
                    sent = request % (b"a" * target, b"a" * field) + LAST
                    self.assertEqual(statuses(exchange(address, sent)), wanted)

    def test_empty_lines_before_a_request_are_skipped(self) -> None:
        self.expect(b"\r\n\r\nOPTIONS / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx\r\n",
                    [0, 0])

    def test_options(self) -> None:
        self.expect(b"OPTIONS / HTTP/1.0\r\n\r\n", [0])  # The default check of HAProxy.
        self.expect(b"OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n", [200, 0])
        for address, path in ((self.api, STATE + "a"), (self.consul, "/v1/kv/a")):
            answer, _ = ask(address, "OPTIONS", path, None, {})
            self.assertEqual(set(answer.headers["Allow"].split(", ")) - {"HEAD"},
                             {"GET", "PUT", "DELETE", "OPTIONS"})

    def test_websocket_handshakes(self) -> None:
        def shake(headers: str) -> http.client.HTTPResponse:
            with connect(self.api) as connection:
                connection.sendall(b"GET /v1/overlays/demo/stream HTTP/1.1\r\nHost: localhost\r\n"
                                   + headers.encode() + b"\r\n")
                with http.client.HTTPResponse(connection) as answer:
                    answer.begin()
                    return answer

        upgrade = ("Upgrade: websocket\r\nConnection: keep-alive, Upgrade\r\n"
                   "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: %d\r\n")
        token = f"Authorization: Bearer {self.agent.token}\r\n"
        for refused in (shake(token), shake(token + upgrade % 8)):
            self.assertEqual((refused.status, refused.headers["Upgrade"]), (426, "websocket"))
            self.assertIn("Upgrade", refused.headers["Connection"])
        accepted = shake(upgrade % 13 + "".join(
            f"Sec-WebSocket-Protocol: {name}\r\n"
            for name in ("other", f"grapevine.token.{self.agent.token}", "grapevine.v1")))
        self.assertEqual((accepted.status, accepted.headers["Sec-WebSocket-Protocol"]),
                         (101, "grapevine.v1"))

    def test_a_long_message_in_fragments_is_one_message(self) -> None:
        text = b'{"type": "start",' + b" " * 9000 + b'"link": "experiment=rumor&members=2"}'
        with connect(self.api) as connection:
            connection.sendall(
                b"GET /v1/lab/stream HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\n"
                b"Connection: Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
                b"Sec-WebSocket-Version: 13\r\n"
                + f"Authorization: Bearer {self.agent.token}\r\n\r\n".encode()
                + frame(text[:5000], 0x01) + frame(b"", 0x89) + frame(text[5000:], 0x00)
                + frame(b"", 0x80))
            received = b""
            while b'"started"' not in received:
                part = connection.recv(65536)
                self.assertTrue(part and b'"error"' not in part, received + part)
                received += part


class Writes(WithDaemon):
    def curl(self, key: str, *arguments: str) -> int:
        return int(subprocess.run(
            ["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "-X", "PUT", "-H",
             f"Authorization: Bearer {self.agent.token}", *arguments, self.agent.url + STATE + key],
            capture_output=True, timeout=PATIENCE, check=True).stdout)

    def test_mistakes_with_curl_change_nothing_and_their_cures_work(self) -> None:
        self.assertEqual(self.curl("color", "-d", "red"), 200)
        for body in ('{"value":"green"}', ' {"x": 1, "value": 2}\n', '\ufeff{"value":""}',
                     '{"add":1}', '{"elements_add":["a"]}'):
            self.assertEqual(self.curl("color", "-d", body), 415, body)
            self.assertEqual(self.curl("color", "-d", body, "-H", "Content-Type:"), 415, body)
        self.assertEqual(self.curl("color"), 400)
        self.assertEqual(self.value("color"), "red")
        text = ("-H", "Content-Type: text/plain")
        for arguments, stored in ((("--json", '{"value":"green"}'), "green"), (text, ""),
                                  ((*text, "-d", '{"value":"a"}'), '{"value":"a"}'),
                                  (("-d", '{"add":"a"}'), '{"add":"a"}'),
                                  (("-d", '["value"]'), '["value"]')):
            self.assertEqual(self.curl("color", *arguments), 200, arguments)
            self.assertEqual(self.value("color"), stored)

    def test_compressed_bodies_are_refused(self) -> None:
        body, headers = gzip.compress(b"{}"), {"Content-Encoding": "gzip"}
        for answer, _ in (self.ask("PUT", STATE + "zipped", body, headers),
                          self.ask("POST", "/v1/overlays/demo/events?topic=a", body, headers),
                          ask(self.old, "POST", "/overlays/a", body, headers | OLD_LOGIN)):
            self.assertEqual((answer.status, answer.headers["Accept-Encoding"]), (415, "identity"))
        self.assertIsNone(self.value("zipped"))

    def test_consuls_listener_stores_any_body_as_it_is(self) -> None:
        for body, headers in (
                (b'{"value":"a"}', {"Content-Type": "application/x-www-form-urlencoded"}),
                (gzip.compress(b"a"), {"Content-Encoding": "gzip"}), (b"", {})):
            self.assertEqual(ask(self.consul, "PUT", "/v1/kv/raw", body, headers)[0].status, 200)
            self.assertEqual(ask(self.consul, "GET", "/v1/kv/raw?raw", None, {})[1], body)

    def test_a_key_is_written_only_if_the_condition_holds(self) -> None:
        def status(method: str, name: str, tags: str) -> int:
            body = b"second" if method == "PUT" else None
            return self.ask(method, STATE + "guarded", body, {name: tags})[0].status

        self.assertEqual(status("PUT", "If-Match", "*"), 412)
        created, _ = self.ask("PUT", STATE + "guarded", b"first", {"If-None-Match": "*"})
        tag = created.headers["ETag"]
        for tags in ('"0"', "W/" + tag, tag.strip('"'), ""):
            for method in ("PUT", "DELETE", "GET"):
                self.assertEqual(status(method, "If-Match", tags), 412, (method, tags))
        for tags in ("*", tag, "W/" + tag, '"0", ' + tag):
            for method, wanted in (("PUT", 412), ("DELETE", 412), ("GET", 304)):
                self.assertEqual(status(method, "If-None-Match", tags), wanted, (method, tags))
        self.assertEqual(self.value("guarded"), "first")
        self.assertEqual(status("PUT", "If-Match", '"0", ' + tag), 200)
        self.assertEqual(status("PUT", "If-Match", tag), 412)
        self.assertEqual(status("GET", "If-None-Match", tag), 200)
        self.assertEqual(status("DELETE", "If-Match", "*"), 204)
        self.assertIsNone(self.value("guarded"))

    def test_a_write_without_versions_refuses_a_condition(self) -> None:
        headers = {"If-Match": '"0"', "Content-Type": "application/json"}
        for answer, _ in (self.ask("PUT", STATE + "count", b'{"add":1}', headers),
                          ask(self.consul, "PUT", "/v1/kv/count", b"1", headers),
                          ask(self.old, "POST", "/overlays/a", b"{}", headers | OLD_LOGIN)):
            self.assertEqual(answer.status, 412)
        self.assertEqual(self.ask("GET", STATE + "count")[0].status, 404)


class Tls(unittest.TestCase):
    """A read raises SSLEOFError if the connection ends without close_notify."""

    def setUp(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gv-http-")))
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", "/CN=localhost", "-keyout", "key.pem", "-out", "cert.pem"],
            cwd=folder, capture_output=True, check=True)
        (folder / "grapevine.toml").write_text(
            f'[http]\ntls_certificate = "{folder}/cert.pem"\ntls_key = "{folder}/key.pem"\n')
        self.agent = self.enterContext(
            Agent("--overlay", "demo", "--bind", "127.0.0.1:0", folder=folder))
        self.context = ssl.create_default_context(cafile=folder / "cert.pem")
        self.context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        self.context.check_hostname = False
        self.agent.tls = self.context

    @contextlib.contextmanager
    def sending(self, request: bytes) -> Iterator[ssl.SSLSocket]:
        with self.context.wrap_socket(connect(self.agent.run_file["http"]),
                                      suppress_ragged_eofs=False) as connection:
            connection.sendall(request)
            yield connection

    def test_every_orderly_end_has_a_close_notify(self) -> None:
        too_large = b"PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9000000\r\n\r\n" + b"a" * 500_000
        for request, status in ((LAST, 204), (b"GET / HTTP/1.1\r\n\r\n", 400), (too_large, 413)):
            with self.sending(request) as connection:
                self.assertEqual(statuses(read_to_the_end(connection)), [status])
        kept_open = b"OPTIONS / HTTP/1.1\r\nHost: a\r\n\r\n"
        with self.sending(kept_open) as connection:
            self.assertEqual(statuses(connection.recv(65536)), [204])
            connection.unwrap()  # Waits for the daemon's answer to ours.
        reader = self.agent.ask("POST", "/v1/tokens", {"scopes": ["read"]}).json
        with self.sending(("GET /v1/overlays/demo/events HTTP/1.0\r\n"
                           f"Authorization: Bearer {reader['token']}\r\n\r\n").encode()) as stream:
            self.assertEqual(statuses(stream.recv(65536)), [200])
            self.agent.ask("DELETE", f"/v1/tokens/{reader['id']}")
            self.assertIn(b"token_deleted", read_to_the_end(stream))
        with self.sending(kept_open) as idle:
            self.assertEqual(statuses(idle.recv(65536)), [204])
            # After a later answer, the daemon counts the first connection as idle.
            self.agent.ask("GET", "/v1/health")
            self.agent.stop()
            self.assertEqual(read_to_the_end(idle), b"")
