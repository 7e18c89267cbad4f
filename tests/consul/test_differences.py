"""Real Consul and Grapevine get the same requests. The guide's table names each kind of difference.

The requests are in questions.py. GRAPEVINE_CONSUL can name another place of Consul's program.
"""

import http.server
import json
import os
import re
import socket
import threading
import unittest
from typing import Any

import pytest

from comparison import GUIDE, Comparison, Server
from harness.daemons import Daemon
from harness.discovery import BUILT
from harness.processes import Processes
from harness.waiting import eventually
from questions import TARGET, ask_all

pytestmark = [pytest.mark.isolated, pytest.mark.timeout(900)]

CONSUL = os.environ.get("GRAPEVINE_CONSUL", str(BUILT / "programs/bin/consul"))
REQUESTS_LEAST = 250
CONSUL_SETTINGS = {
    "node_name": "one", "node_meta": {"rack": "r1"}, "disable_update_check": True,
    "log_level": "err", "ui": False,
    # Otherwise a new output of a check reaches the catalog only minutes later.
    "check_update_interval": "0s",
}


class Target(http.server.BaseHTTPRequestHandler):
    def answer(self, status: int, location: str = "") -> None:
        self.send_response(status)
        if location:
            self.send_header("Location", location)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_GET(self) -> None:
        if location := {"/moved": "/ok", "/moved-away": "/missing"}.get(self.path):
            self.answer(302, location)
        else:
            self.answer({"/ok": 200, "/busy": 429}.get(self.path, 404))

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.answer(200 if (body, self.headers["X-Probe"]) == (b"ping", "yes") else 400)

    def log_message(self, *_: Any, **__: Any) -> None:
        pass


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def ready_server(port: int) -> Server:
    server = Server(port, {})
    eventually(lambda: is_listening(port), f"nothing listens on port {port}")
    eventually(lambda: "lan" in str(server.ask("GET", "catalog/nodes").body))
    own = server.ask("GET", "agent/self").body
    leader = server.ask("GET", "status/leader").body
    server.own_values = {own["Config"]["NodeID"]: "(id)", leader: "(address)",
                         own["Member"]["Port"]: "(port)", int(leader.split(":")[1]): "(port)"}
    if wan := [member["Port"] for member in server.ask("GET", "agent/members?wan=1").body]:
        server.own_values[wan[0]] = "(port)"
    return server


def kinds_of_the_guide() -> set[str]:
    table = re.search(r"^\| difference \|.*\n.*\n((?:\|.*\n)+)", GUIDE.read_text(), re.M)
    assert table, f'{GUIDE} has no table whose first column is "difference"'
    return {row.split("|")[1].strip() for row in table[1].splitlines()}


class Differences(unittest.TestCase):
    def start_consul(self) -> None:
        processes = self.enterContext(Processes())
        (processes.folder / "consul.json").write_text(json.dumps(CONSUL_SETTINGS))
        processes.launch("consul", CONSUL, "agent", "-dev", "-config-file", "consul.json")

    def start_target(self) -> None:
        host, port = TARGET.split(":")
        target = self.enterContext(http.server.ThreadingHTTPServer((host, int(port)), Target))
        threading.Thread(target=target.serve_forever).start()
        self.addCleanup(target.shutdown)

    def test_the_guide_names_every_difference_and_no_other(self) -> None:
        self.start_consul()
        self.start_target()
        self.enterContext(Daemon(
            "--name", "one", "--overlay", "dc1", "--bind", "127.0.0.1:9471", "--host-label",
            "rack=r1", "--consul-bind", "127.0.0.1:8510", "--consul-anonymous", "publish"))
        both = Comparison(ready_server(8500), ready_server(8510))
        ask_all(both)
        print(f"{both.requests} requests, {both.same_status} with the same status")
        for kind, count in both.kinds.most_common():
            print(f"  {kind}: {count}", flush=True)
        if both.unexplained:
            self.fail(f"{len(both.unexplained)} other differences:\n" + "\n".join(both.unexplained))
        self.assertGreaterEqual(both.requests, REQUESTS_LEAST)
        self.assertEqual(set(both.kinds), kinds_of_the_guide())
