"""What the tests of checks share: a daemon, and servers to check."""

import base64
import contextlib
import http.server
import importlib.util
import json
import pathlib
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.error
import urllib.parse
import urllib.request

from harness.daemons import NO_DEATHS, Daemon
from harness.waiting import PATIENCE

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
# Long, so that only the test makes a check run again, and a busy machine does not fail it.
SLOW = {"interval_ms": 3_600_000, "timeout_ms": PATIENCE * 1000, "rise": 1, "fall": 1}
OK = b"HTTP/1.1 200 OK\r\n"
EMPTY = b"Content-Length: 0\r\n\r\n"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n"
# What a server sends before it closes the connection. A list is sent piece by piece.
ANSWERS = {
    "plain": OK + b"Content-Length: 2\r\n\r\nok",
    "http-1.0": b"HTTP/1.0 200 OK\r\n\r\nok",
    "no-phrase": b"HTTP/1.1 200\r\n" + EMPTY,
    "empty-phrase": b"HTTP/1.1 200 \r\n" + EMPTY,
    "latin-1-phrase": b"HTTP/1.1 200 Tr\xe8s bien\r\n" + EMPTY,
    "two-blanks": b"HTTP/1.1  200 OK\r\n" + EMPTY,
    "bare-lf": b"HTTP/1.1 200 OK\nContent-Length: 2\n\nok",
    "mixed-line-ends": b"HTTP/1.1 200 OK\nServer: sh\r\n\nok",
    "no-fields": OK + b"\r\n",
    "continue": b"HTTP/1.1 100 Continue\r\n\r\n" + OK + EMPTY,
    "processing": b"HTTP/1.1 102 Processing\r\n\r\n" * 3 + OK + EMPTY,
    "early-hints": b"HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\n" + OK + EMPTY,
    "hints-then-error": b"HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 500 Oops\r\n" + EMPTY,
    "only-hints": b"HTTP/1.1 103 Early Hints\r\n\r\n",
    "field-of-9-kb": OK + b"Content-Security-Policy: " + b"a" * 9000 + b"\r\n" + EMPTY,
    "field-of-90-kb": OK + b"Set-Cookie: " + b"a" * 90_000 + b"\r\n" + EMPTY,
    "500-fields": OK + b"X-Trace: abc\r\n" * 500 + EMPTY,
    "folded-field": OK + b"X-Long: a\r\n\tb\r\n" + EMPTY,
    "empty-field": OK + b"X-Empty:\r\n" + EMPTY,
    "blank-in-name": OK + b"X Powered By : me\r\n" + EMPTY,
    "utf-8-field": OK + "X-Town: Zürich\r\n".encode() + EMPTY,
    "field-without-colon": OK + b"ready\r\n" + EMPTY,
    "lower-case": OK + b"content-length:2\r\n\r\nok",
    "length-twice": OK + b"Content-Length: 2\r\n" * 2 + b"\r\nok",
    "length-is-no-number": OK + b"Content-Length: many\r\n\r\nok",
    "more-than-length": OK + b"Content-Length: 2\r\n\r\nok\r\n",
    "less-than-length": OK + b"Content-Length: 20\r\n\r\nok",
    "large-body": OK + b"Content-Length: 1000000\r\n\r\n" + b"x" * 1_000_000,
    "binary-body": OK + b"Content-Length: 3\r\n\r\n\xff\x00\xfe",
    "chunks": CHUNKED + b"1\r\no\r\nA\r\n0123456789\r\n0\r\n\r\n",
    "chunk-extension": CHUNKED + b"2;a=b\r\nok\r\n0\r\n\r\n",
    "chunk-trailer": CHUNKED + b"2\r\nok\r\n0\r\nX-Sum: 1\r\n\r\n",
    "chunks-with-bare-lf": CHUNKED + b"2\nok\n0\n\n",
    "chunks-and-length": OK + b"Content-Length: 99\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    "chunks-cut": CHUNKED + b"2\r\nok\r\n",
    "chunks-announced-only": CHUNKED + b"plain text",
    "byte-by-byte": [bytes([byte]) for byte in CHUNKED + b"2\r\nok\r\n0\r\n\r\n"],
    "no-content": b"HTTP/1.1 204 No Content\r\n\r\n",
    "no-content-with-length": b"HTTP/1.1 204 No Content\r\nContent-Length: 5\r\n\r\n",
    "status-299": b"HTTP/1.1 299 Fine\r\n" + EMPTY,
    "redirect": b"HTTP/1.1 302 Found\r\nLocation: /plain\r\n" + EMPTY,
    "not-modified": b"HTTP/1.1 304 Not Modified\r\nContent-Length: 5\r\n\r\n",
    "too-many": b"HTTP/1.1 429 Too Many Requests\r\n" + EMPTY,
    "unavailable": b"HTTP/1.1 503 Service Unavailable\r\n\r\nwait",
    "nothing": b"",
    "only-a-body": b"ok\n",
    "ssh": b"SSH-2.0-OpenSSH_9.2\r\n",
}
# Servers that answer 200 only to the right request: the URL, and what they want of target and
# header. {host} is the address with its port.
DEMANDS = {
    "user-agent": ("http://{host}/user-agent", lambda _, fields: "User-Agent" in fields),
    "accept": ("http://{host}/accept", lambda _, fields: fields.get("Accept") == "*/*"),
    "password": ("http://me:secret@{host}/password",
                 lambda _, fields: fields.get("Authorization") == basic("me:secret")),
    "encoded": ("http://m%40e:a%2Fb%3A%zz@{host}/encoded",
                lambda _, fields: fields.get("Authorization") == basic("m@e:a/b:%zz")),
    "only-user": ("http://me@{host}/only-user",
                  lambda _, fields: fields.get("Authorization") == basic("me:")),
    "host": ("http://me:secret@localhost:{port}/host",
             lambda _, fields: fields.get("Host", "").startswith("localhost:")),
    "fragment": ("http://{host}/fragment#top", lambda target, _: target == "/fragment"),
    "query": ("http://{host}/query?a=b%20c&d=e@f#top",
              lambda target, _: target == "/query?a=b%20c&d=e@f"),
    "sloppy": ("http://{host}/sloppy?a=b|c^%&d=%41%zz",
               lambda target, _: target == "/sloppy?a=b|c^%&d=%41%zz"),
}
# The package python3-grpcio serves only the Python of the system.
GRPC_PYTHON = sys.executable if importlib.util.find_spec("grpc") else "/usr/bin/python3"
TIMES = {"Interval": "1h", "Timeout": f"{PATIENCE}s"}


def basic(text):
    return "Basic " + base64.b64encode(text.encode()).decode()


class OddServer(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):  # A check reads only the start of a body.
            target = self.rfile.readline().split()[1].decode()
            lines = iter(lambda: self.rfile.readline().decode().strip(), "")
            fields = dict(line.split(": ", 1) for line in lines)
            name = target[1:].split("?")[0].split("#")[0]
            if name == "echo":
                answer = b"HTTP/1.1 401 No\r\n\r\n" + f"echo {target} {fields}".encode()
            elif name in DEMANDS:
                is_right = DEMANDS[name][1](target, fields)
                answer = (OK if is_right else b"HTTP/1.1 403 Forbidden\r\n") + EMPTY
            else:
                answer = ANSWERS[name]
            for piece in answer if isinstance(answer, list) else [answer]:
                self.wfile.write(piece)


def send(method, url, token, body=None):
    """The status and the text of the answer."""
    headers = {"Content-Type": "application/json"}
    if token:
        headers["Authorization"] = f"Bearer {token}"
    data = None if body is None else json.dumps(body).encode()
    try:
        with OPENER.open(urllib.request.Request(url, data, headers, method=method),
                         timeout=2 * PATIENCE) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()


def root_token(daemon):
    return (daemon.state / "token").read_text().strip()


class ChecksTest(unittest.TestCase):
    def setUp(self):
        self.files = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory("-gv-system")))
        server = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), OddServer))
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        self.addCleanup(server.shutdown)
        self.port = server.server_address[1]
        self.host = f"127.0.0.1:{self.port}"

    def start(self, *arguments, http_bind="127.0.0.1:0"):
        self.daemon = Daemon("--name", "one", "--overlay", "demo", "--bind", "127.0.0.1:0",
                             "--services", self.files, *NO_DEATHS, *arguments)
        self.daemon.http_bind = http_bind
        self.enterContext(self.daemon)

    def write(self, name, check):
        path = self.files / f"{name}.toml"
        path.touch(0o600)
        path.write_text(f'name = "{name}"\nport = 1\n[[checks]]\ninterval = "1h"\n'
                        f'timeout = "{PATIENCE}s"\nrise = 1\nfall = 1\n{check}\n')

    def ask(self, method, path, body=None, token=None, daemon=None):
        daemon = daemon or self.daemon
        port = daemon.run_file["http"].rsplit(":", 1)[1]
        status, text = send(method, f"http://127.0.0.1:{port}/v1/{path}",
                            token or root_token(daemon), body)
        self.assertEqual(status // 100, 2, text)
        return text

    def token(self, *scopes, daemon=None):
        body = {"name": "test", "scopes": scopes, "overlays": ["demo"]}
        return json.loads(self.ask("POST", "tokens", body, daemon=daemon))["token"]

    def register(self, name, token=None, /, **check):
        return self.ask("PUT", f"overlays/demo/services/{name}",
                        {"port": 1, "checks": [{"type": "http", **SLOW, **check}]}, token)

    def result(self, name):
        """Runs the check now."""
        view = json.loads(self.ask("POST", f"overlays/demo/services/{name}/check"))["checks"][0]
        return view["status"], view["output"]

    def consul(self, method, path, body=None, token=None):
        return send(method, f'http://{self.daemon.run_file["consul"]}/v1/{path}', token, body)


class Web(http.server.BaseHTTPRequestHandler):
    """/hops/N redirects N times, /STATUS?LOCATION once. Other paths are documents, or echo."""

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        path, _, location = self.path.partition("?")
        status = int(path[1:]) if path[1:].isdigit() else 200
        if path.startswith("/hops/") and path != "/hops/0":
            status, location = 302, str(int(path[6:]) - 1)
        text = self.server.documents.get(path, f"{self.command} {body} {self.headers['Cookie']}")
        self.send_response(status)
        self.send_header("Location", urllib.parse.unquote(location))
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    do_POST = do_GET

    def log_message(self, *_):
        pass


class ProbeTest(ChecksTest):
    def setUp(self):
        super().setUp()
        self.start("--consul-bind", "127.0.0.1:0")

    def certificate(self):
        """Its file and that of its key."""
        files = self.files / ".certificate", self.files / ".key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj",
                        "/CN=shop.test", "-out", files[0], "-keyout", files[1]],
                       check=True, capture_output=True)
        return files

    def serve_web(self, context=None):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Web))
        server.documents = self.documents = {}
        if context:
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_port}"

    def serve_grpc(self, has_health=True, has_tls=False):
        program = pathlib.Path(__file__).with_name("stand_ins") / "grpc_server.py"
        server = self.enterContext(subprocess.Popen(
            [GRPC_PYTHON, program, "health" if has_health else "empty",
             *(self.certificate() if has_tls else ())],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        return int(server.stdout.readline())

    def of_consul(self, token=None, /, **check):
        """The result of this check, registered as a client of Consul does."""
        status, text = self.consul("PUT", "agent/service/register",
                                   {"Name": "web", "Check": {**TIMES, **check}},
                                   token or root_token(self.daemon))
        self.assertEqual(status, 200, text)
        return self.result("web")

    def assert_fails(self, result, words):
        self.assertEqual(result[0], "critical", result)
        self.assertIn(words, result[1])
