"""Two real daemons among the hosts that crowd_hosts plays, for crowd.py."""

import base64
import contextlib
import dataclasses
import http.client
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests"))

from harness.agents import Agent
from harness.daemons import end_with_parent, run
from harness.networks import isolated
from harness.waiting import Failed, eventually

PROGRAM = pathlib.Path(os.environ.get("GRAPEVINE_BENCH_DIR", "build/bench")) / "crowd_hosts"
OVERLAY = "demo"
ADDRESSES = ("10.64.255.1", "10.64.255.2")
PORT = 9471
PATIENCE = 300  # Seconds. Only a failing run waits this long.


@dataclasses.dataclass(frozen=True)
class Shape:
    hosts: int
    zones: int
    has_admission: bool
    consul_instances: int
    tries: int
    window_seconds: float


def own_network() -> contextlib.AbstractContextManager[None]:
    """A new network for this thread, and for what it starts.

    The addresses of played hosts are local. So they need no entries in the kernel's table of
    neighbours, which all namespaces share. To the daemons they are hosts of their own network.
    """
    commands = ["link add lan type veth peer name switch", "link set lan up",
                "link set switch up", *(f"address add {each}/16 dev lan" for each in ADDRESSES),
                "route add local 10.64.0.0/16 dev lo"]
    return isolated("; ".join(f"ip {command}" for command in commands))


class RealDaemon(Agent):
    def __init__(self, index: int, shape: Shape, *arguments: str) -> None:
        super().__init__("--name", f"real-{index + 1}", "--dns-bind", "127.0.0.1:0",
                         "--consul-bind", "127.0.0.1:0",
                         *(["--host-label", "zone=z0"] if shape.zones else []), *arguments,
                         "--bind", f"{ADDRESSES[index]}:{PORT}", overlay=OVERLAY)
        self.arguments += ["--services", str(self.folder / "services")]

    def call(self, method: str, path: str, body: object = None) -> http.client.HTTPResponse:
        """Returns before the body is read. A path without a first slash is in the overlay, and
        one that begins with `consul:` goes to Consul's API."""
        listener = "consul" if path.startswith("consul:") else "http"
        path = path.removeprefix("consul:")
        link = http.client.HTTPConnection(self.run_file[listener], timeout=PATIENCE)
        link.request(method, path if path.startswith("/") else f"/v1/overlays/{OVERLAY}/{path}",
                     None if body is None else json.dumps(body),
                     {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"})
        answer = link.getresponse()
        if answer.status >= 300:
            raise Failed(f"{method} {path}: {answer.status} {answer.read().decode()}")
        return answer

    def await_listing(self, members: int, available: int) -> None:
        def counts() -> object:
            answer = self.ask_overlay("GET", "/status", timeout=PATIENCE)
            return (answer.json["members"], answer.json["available"]) \
                if answer.status == 200 else answer.text

        eventually(lambda: counts() == (members, available),
                   lambda: f"{members} members and {available} instances, not {counts()}",
                   PATIENCE, pause=0.25)


class Fleet:
    def __init__(self, shape: Shape, first: RealDaemon, hosts: "subprocess.Popen[str]") -> None:
        self.shape, self.first, self._hosts = shape, first, hosts
        self.daemons = [first]
        self.join_seconds = 0.0
        self.first_history_bytes = 0.0  # After the first registrations.
        self._lock = threading.Lock()
        self._read_report()

    def order(self, line: str) -> Any:
        """Gives the played hosts a command, and returns their report once it is carried out."""
        assert self._hosts.stdin
        with self._lock:
            print(line, file=self._hosts.stdin, flush=True)
            report = self._read_report()
        # The daemons also talk to each other, so the second one must fall silent too.
        if line in ("block", "unblock"):
            self.daemons[1].process.send_signal(
                signal.SIGSTOP if line == "block" else signal.SIGCONT)
        return report

    def _read_report(self) -> Any:
        assert self._hosts.stdout
        line = self._hosts.stdout.readline()
        if not line:
            raise Failed(f"{PROGRAM} has ended with {self._hosts.wait()}")
        report = json.loads(line)
        if report["error"]:
            raise Failed(report["error"])
        return report

    def await_listing(self, daemon: RealDaemon, dead: int = 0) -> None:
        daemon.await_listing(self.shape.hosts + len(self.daemons) - dead,
                             self.order("report")["available"])

    def time_start(self, daemon: RealDaemon) -> float:
        """Seconds from the start of its process until it lists all members and instances."""
        began = time.monotonic()
        daemon.start()
        self.await_listing(daemon)
        return time.monotonic() - began


@contextlib.contextmanager
def running(shape: Shape) -> Iterator[Fleet]:
    """The first daemon hears each host register. The second one then joins the whole fleet."""
    with contextlib.ExitStack() as stack:
        def add(index: int, *arguments: str) -> RealDaemon:
            daemon = RealDaemon(index, shape, *arguments)
            stack.push(daemon)
            stack.callback(daemon.stop, signal.SIGKILL)
            return daemon

        secret = base64.urlsafe_b64encode(os.urandom(32)).decode().rstrip("=")
        first = add(0, "--overlay", OVERLAY, "--key", f"1:{secret}",
                    *(["--zone-label", "zone"] if shape.zones else []))
        operator = first.folder / "operator.key"
        signed = ["--operator-key", str(operator)] if shape.has_admission else []
        if signed:
            first.arguments += ["--operator", new_operator(operator)]
        first.start()
        if signed:
            first.ok("admission", "role", "app", "--service", "everywhere", "--service",
                     "app-*", "--service", "new-*", *signed)
            first.ok("admit", "real-1", *signed)
            first.ok("admission", "enforce", *signed)
        hosts = stack.enter_context(subprocess.Popen(
            [str(PROGRAM), OVERLAY, secret, f"{ADDRESSES[0]}:{PORT}", str(shape.hosts),
             str(shape.zones), str(shape.consul_instances),
             *([operator.read_text().strip()] if signed else [])],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, preexec_fn=end_with_parent))
        stack.callback(hosts.kill)
        fleet = Fleet(shape, first, hosts)
        fleet.await_listing(first)
        fleet.daemons.append(add(1, "--join", first.ok("invite", *signed).strip()))
        fleet.join_seconds = fleet.time_start(fleet.daemons[1])
        fleet.first_history_bytes = first.metrics()["grapevine_history_bytes"]
        yield fleet


def new_operator(file: pathlib.Path) -> str:
    code, out, err = run("operator", "new", "--out", file)
    if code != 0:
        raise Failed(f"grapevine operator new: {err}")
    return str(out).strip()
