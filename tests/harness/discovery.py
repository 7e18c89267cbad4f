"""What the tests of DNS and of Consul's API share."""

import http.client
import http.server
import json
import subprocess
import threading
import unittest

from harness.agents import Agent
from harness.daemons import CHECKOUT
from harness.waiting import PATIENCE, becomes

UPSTREAM, UNBOUND, DNSMASQ = "127.0.0.1", "127.0.0.2", "127.0.0.3"
SOURCES = CHECKOUT / "tests/clients"
BUILT = CHECKOUT / "build/clients"
ONE, TWO, THREE = "192.0.2.1", "192.0.2.2", "192.0.2.3"
ADD_ADDRESSES = "for last in 1 2 3 4; do ip address add 192.0.2.$last/32 dev lo; done"


class Application(http.server.BaseHTTPRequestHandler):
    """Answers with the status that its server has now, and the document that it has for a path."""

    def do_GET(self):
        self.server.tokens.add(self.headers["X-Consul-Token"])
        self.send_response(self.server.status)
        self.end_headers()
        self.wfile.write(json.dumps(self.server.documents.get(self.path)).encode())

    def log_message(self, *_):
        pass


class Request:
    """To Consul's API of a daemon. It is sent at once; `answer` waits."""

    def __init__(self, daemon, path, method="GET", body=None, token=""):
        self.connection = http.client.HTTPConnection(daemon.run_file["consul"], timeout=PATIENCE)
        self.connection.request(method, "/v1/" + path,
                                json.dumps(body) if isinstance(body, dict) else body,
                                {"X-Consul-Token": token})

    def answer(self):
        response = self.connection.getresponse()
        response.body = response.read()
        self.connection.close()
        response.index = int(response.getheader("X-Consul-Index", 0))
        is_json = response.getheader("Content-Type") == "application/json"
        response.json = json.loads(response.body) if is_json else None
        return response


def dig(daemon, *arguments):
    host, _, port = daemon.run_file["dns"].rpartition(":")
    return subprocess.run(["dig", "-r", f"@{host}", "-p", port, *arguments], text=True,
                          capture_output=True, check=False).stdout


class Case(unittest.TestCase):
    def start(self, name, *arguments, bind="127.0.0.1:0", beside=None):
        """A daemon in a new overlay, or in that of another daemon."""
        overlay = ["--join", beside.ok("invite").strip()] if beside else ["--overlay", "demo"]
        # With the most patient profile, a loaded machine causes no false deaths.
        daemon = Agent("--name", name, "--bind", bind, "--profile", "wan", *overlay, *arguments)
        self.addCleanup(daemon.__exit__)
        daemon.start()
        if beside:  # Until it has joined, it refuses lookups.
            becomes(lambda: daemon.ask_overlay("GET", "/services").status, 200)
        return daemon

    def serve(self, host="127.0.0.1", documents=None):
        server = http.server.ThreadingHTTPServer((host, 0), Application)
        server.status, server.documents, server.tokens = 200, documents or {}, set()
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server


def ask(resolver, *question):
    return subprocess.run(["dig", "-r", f"@{resolver}", "+tries=1", "+time=1", *question],
                          text=True, capture_output=True, check=False).stdout


def short(resolver, *question):
    return ask(resolver, "+short", *question).strip()
