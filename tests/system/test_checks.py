"""Checks against real servers and programs: they agree with curl, and keep their secrets."""

import base64
import contextlib
import json
import os
import pathlib
import shutil
import socket
import socketserver
import subprocess
import tempfile
import threading
import unittest
import urllib.error
import urllib.request

from daemons import NO_DEATHS, PATIENCE, Daemon, until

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


def basic(text):
    return "Basic " + base64.b64encode(text.encode()).decode()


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
}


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


class LikeCurl(ChecksTest):
    @unittest.skipUnless(shutil.which("curl"), "needs curl")
    def test_the_http_check_and_curl_get_the_same_status_or_both_fail(self):
        self.start()
        urls = {name: f"http://{self.host}/{name}" for name in ANSWERS}
        urls |= {name: url.format(host=self.host, port=self.port)
                 for name, (url, _) in DEMANDS.items()}
        for name, url in urls.items():
            with self.subTest(name):
                curl = subprocess.run(
                    ["curl", "-q", "--noproxy", "*", "-sSo", os.devnull, "-w", "%{http_code}", url],
                    capture_output=True, text=True, timeout=PATIENCE, check=False)
                wanted = curl.stdout if curl.returncode == 0 else None
                if name in DEMANDS:
                    self.assertEqual(wanted, "200", curl.stderr)
                self.register(name, target=url)
                status, output = self.result(name)
                self.assertEqual(output.split()[1] if output.startswith("HTTP ") else None, wanted,
                                 f"{output}; curl: {curl.stderr}")
                self.assertEqual(status == "passing", str(wanted).startswith("2"))

    def test_headers_of_the_check_replace_the_usual_ones(self):
        self.start()
        self.register("web", target=f"http://me:secret@{self.host}/echo",
                      headers={"host": "shop", "user-agent": "mine", "Authorization": "Bearer b"})
        output = self.result("web")[1]
        for wanted in ("'shop'", "'mine'", "'Bearer b'"):
            self.assertIn(wanted, output)
        for unwanted in (self.host, "grapevine/", "Basic"):
            self.assertNotIn(unwanted, output)


class Scripts(ChecksTest):
    def test_a_run_ends_with_its_group_and_shows_standard_error(self):
        self.write("db", 'type = "script"\ncommand = ["sh", "-c", "sleep 600 & echo $! >&2"]')
        self.start()
        status, output = self.result("db")
        self.assertEqual(status, "passing", output)

        def has_ended():
            try:
                return " Z " in pathlib.Path(f"/proc/{int(output)}/stat").read_text()
            except (FileNotFoundError, ProcessLookupError):
                return True
        self.assertTrue(until(has_ended))


class Secrets(ChecksTest):
    def secret_check(self):
        return {"target": f"http://me:URL_SECRET@{self.host}/echo?key=QUERY_SECRET",
                "headers": {"X-Key": "Bearer HEADER_SECRET"}}

    def assert_hidden(self, text):
        self.assertIn("***", text)
        self.assertNotIn("SECRET", text)
        self.assertNotIn(basic("me:URL_SECRET").split()[1], text)

    def test_they_reach_only_administrators_of_their_host_and_the_registrant(self):
        self.write("db", 'type = "script"\n'
                         'command = ["sh", "-c", "echo $0 >&2; exit 2", "--password=ARG_SECRET"]')
        self.start("--consul-bind", "127.0.0.1:0")
        invitation = self.daemon.run("invite")[1].strip()
        two = self.enterContext(Daemon("--name", "two", "--join", invitation,
                                       "--bind", "127.0.0.1:0", *NO_DEATHS))
        owner, other = self.token("read", "publish"), self.token("read", "publish")
        self.assertIn("HEADER_SECRET", self.register("web", owner, **self.secret_check()))
        local = "overlays/demo/local-services"
        for name in ("db", "web"):
            self.assertIn("SECRET", self.result(name)[1])
            self.assert_hidden(self.ask("GET", f"{local}/{name}", token=other))
            self.assert_hidden(self.ask("POST", f"overlays/demo/services/{name}/check", None,
                                        other))
            remote = f"{two.url}/v1/{local}/{name}?host=one"
            self.assertTrue(until(lambda: send("GET", remote, root_token(two))[0] == 200))
            self.assert_hidden(self.ask("GET", f"{local}/{name}?host=one", daemon=two))
        for length, status in ((896, 404), (897, 422)):  # The id is the payload of a query.
            remote = f"{two.url}/v1/{local}/{'x' * length}?host=one"
            self.assertEqual(send("GET", remote, root_token(two))[0], status)
        self.assertIn("URL_SECRET", self.ask("GET", f"{local}/web", token=owner))
        self.assert_hidden(self.ask("GET", f"{local}/db", token=owner))
        self.assert_hidden(self.ask("GET", local, token=other))
        self.assert_hidden(self.daemon.run("sql", "SELECT * FROM checks", "--json")[1])
        for path in ("agent/checks", "agent/health/service/id/web"):
            self.assert_hidden(self.consul("GET", path, token=root_token(self.daemon))[1])
        self.assertNotIn("SECRET", self.daemon.log() + two.log())

    def test_a_client_of_consul_cannot_take_over_the_check_of_another(self):
        self.start("--consul-bind", "127.0.0.1:0")
        owner, other = self.token("read", "publish"), self.token("read", "publish")
        self.register("web", owner, name="up", **self.secret_check())
        added = {"ServiceID": "web", "Name": "alive", "TTL": "1h"}
        self.assertEqual(self.consul("PUT", "agent/check/register", added, owner)[0], 200)
        for path, body in (("agent/check/register", added), ("agent/check/deregister/alive", None),
                           ("agent/service/register", {"Name": "web", "Port": 2})):
            status, text = self.consul("PUT", path, body, other)
            self.assertEqual(status, 403, text)
        self.assert_hidden(self.ask("GET", "overlays/demo/local-services/web", token=other))

    def test_a_token_that_may_only_publish_reads_no_page_through_a_check(self):
        self.start()
        publisher = self.token("read", "publish")
        self.register("admin", target=f"http://{self.host}/plain")
        self.register("page", publisher, target=f"http://{self.host}/plain")
        self.register("trouble", publisher, target=f"http://{self.host}/unavailable")
        self.assertEqual(self.result("admin"), ("passing", "HTTP 200 OK: ok"))
        self.assertEqual(self.result("page"), ("passing", "HTTP 200 OK"))
        self.assertEqual(self.result("trouble"), ("critical", "HTTP 503 Service Unavailable: wait"))

    def test_the_refusal_of_a_file_does_not_quote_them(self):
        self.write("a", 'type = "http"\ntarget = "htp://me:URL_SECRET@localhost/"')
        self.write("b", 'type = "script"\ncommand = "check --password=ARG_SECRET"')
        self.write("c", 'type = "http"\nheaders = "Authorization: HEADER_SECRET"')
        self.write("d", 'type = "http"\nheaders = { Authorization = HEADER_SECRET }')
        self.start()
        self.assertTrue(until(lambda: all(f"{name}.toml" in self.daemon.log() for name in "abcd")))
        self.assertNotIn("SECRET", self.daemon.log())


class OwnListeners(ChecksTest):
    def test_only_files_and_administrators_have_the_daemon_asked_also_after_a_restart(self):
        # Reserves the port over the restart. It does not listen, so the daemon can.
        reserved = self.enterContext(socket.socket())
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        consul = reserved.getsockname()[1]
        members = f"http://127.0.0.1:{consul}/v1/agent/members"
        self.write("file", f'type = "http"\ntarget = "{members}"')
        self.start("--consul-bind", f"127.0.0.1:{consul}")
        publisher = self.token("publish")
        self.register("admin", target=members)
        closed = {"plain": members, "name": members.replace("127.0.0.1", "localhost"),
                  "mapped": members.replace("127.0.0.1", "[::ffff:127.0.0.1]")}
        for name, url in closed.items():
            self.register(name, publisher, target=url)
        for is_restarted in (False, True):
            if is_restarted:
                self.daemon.stop()
                self.daemon.start()
            for name in ("file", "admin"):
                self.assertEqual(self.result(name)[0], "passing", name)
            for name in closed:
                status, output = self.result(name)
                self.assertEqual(status, "critical", name)
                self.assertIn("is the daemon itself", output)

    def test_a_wildcard_listener_is_closed_at_every_address_but_for_readiness(self):
        self.start(http_bind="0.0.0.0:0")
        port = self.daemon.run_file["http"].rsplit(":", 1)[1]
        publisher = self.token("publish")
        self.register("metrics", publisher, target=f"http://127.0.0.2:{port}/metrics")
        self.assertIn("is the daemon itself", self.result("metrics")[1])
        self.register("ready", publisher, target=f"http://127.0.0.1:{port}/v1/ready")
        self.assertEqual(self.result("ready")[0], "passing")
        self.register("other", publisher, target=f"http://{self.host}/plain")
        self.assertEqual(self.result("other")[0], "passing")


if __name__ == "__main__":
    unittest.main()
