"""Calls by name go through deploys and faults: no GET fails, and no POST arrives twice.

One host calls three others. Hosts are network namespaces, and their daemons have the default
settings. With GRAPEVINE_TIMED=1 the adapters must also keep their rate.
"""

import collections
import contextlib
import json
import math
import os
import signal
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from adapters import name_of, start_adapter
from harness.agents import KEY
from harness.claims import TIMED
from harness.daemons import Daemon
from harness.networks import Network
from harness.waiting import eventually
from languages import BINARY, Failure, Program

pytestmark = [pytest.mark.root, pytest.mark.timeout(3600)]

HERE = Path(__file__).resolve().parent
RATE = 200
# A lookup is stale after 6 seconds, and a silent daemon is declared dead before that.
HANG_SECONDS = 10
# Linux delays an acknowledgement by 0.2 seconds at most.
ACKNOWLEDGEMENT_SECONDS = 0.25
ROW = "{:<16}{:<16}{:>6}{:>7}{:>8}{:>7}{:>8}{:>7}{:>11}"


class Arrival(NamedTuple):
    fate: str
    method: str
    path: str
    body: str


class PluggedDaemon(Daemon):
    """On a new host of the network."""

    def __init__(self, network: Network) -> None:
        super().__init__("--overlay", "test", "--key", KEY, "--seed", "192.0.2.1",
                         prefix=network.attach().enter)
        self.name, self.cable = f"host{network.cables}", f"port{network.cables}"
        self.arguments += ["--name", self.name, "--services", str(self.folder / "services.d")]

    def alive_members(self) -> set[str]:
        answer = json.loads(self.ok("members", "--status", "alive", "--json"))
        return {each["name"] for each in answer["members"]}


class Server:
    """One run of the web server under `grapevine service run`."""

    def __init__(self, host: PluggedDaemon, log: Path) -> None:
        self.host, self._log, self._read_bytes = host, log, 0
        self._arrivals: dict[str, list[Arrival]] = collections.defaultdict(list)
        self.runner = Program(
            *host.prefix, BINARY, "service", "run", "web", "--port=8080", "--http=/health",
            "--", sys.executable, HERE / "web_server.py", "8080", log,
            GRAPEVINE_STATE=str(host.state))
        self.pid = int(self.runner.read())

    def arrivals(self, path: str) -> list[Arrival]:
        with self._log.open("rb") as log:
            log.seek(self._read_bytes)
            for line in log.read().split(b"\n")[:-1]:
                self._read_bytes += len(line) + 1
                arrival = Arrival(*line.decode().split(" ", 3))
                self._arrivals[arrival.path].append(arrival)
        return self._arrivals[path]


class Fleet:
    def __init__(self, stack: contextlib.ExitStack) -> None:
        self._stack, self.network = stack, stack.enter_context(Network())
        self.hosts = [stack.enter_context(PluggedDaemon(self.network)) for _ in range(4)]
        for host in self.hosts:
            stack.callback(host.stop, signal.SIGKILL)
        self.caller = self.hosts[0]
        self.writers: dict[str, Program] = {}  # A second process of each adapter.
        self.paths: list[str] = []  # Of the present requests: one for each adapter.
        self.all_servers: list[Server] = []
        self.servers = [self.start_server(host) for host in self.hosts[1:]]

    def start_server(self, host: PluggedDaemon) -> Server:
        self.all_servers.append(Server(host, host.folder / f"web{len(self.all_servers)}.log"))
        self._stack.callback(self.all_servers[-1].runner.kill)
        return self.all_servers[-1]

    def start_adapter(self, path: Path) -> Program:
        program = start_adapter(*self.caller.prefix, path, GRAPEVINE_STATE=str(self.caller.state))
        self._stack.callback(program.kill)
        return program

    def arrivals(self, path: str) -> list[Arrival]:
        return [each for server in self.all_servers for each in server.arrivals(path)]

    def wait_for_traffic(self, seconds: int) -> None:
        """Until each adapter has sent the requests of so many seconds, and some to each server."""
        before = {path: [len(each.arrivals(path)) for each in self.servers] for path in self.paths}

        def new(path: str) -> list[int]:
            return [len(each.arrivals(path)) - old for each, old in zip(self.servers, before[path])]

        for path in self.paths:
            eventually(lambda: min(counts := new(path)) > 0 and sum(counts) >= seconds * RATE,
                       lambda: f"{seconds * RATE} requests for {path} at all servers: {new(path)}")

    def hold_requests(self, server: Server) -> None:
        """Until the server has read a GET and a POST of each adapter, and has not answered."""
        os.kill(server.pid, signal.SIGUSR1)
        for path in self.paths:
            eventually(lambda: {"GET", "POST"} == {
                each.method for each in server.arrivals(path) if each.fate == "held"},
                f"a GET and a POST of {path} in flight")


def deploy(fleet: Fleet) -> None:
    for index, server in enumerate(fleet.servers):
        server.runner.process.terminate()
        eventually(lambda: server.runner.process.poll() is not None, "the end of the drain")
        fleet.servers[index] = fleet.start_server(server.host)
        fleet.wait_for_traffic(0)


def hang(fleet: Fleet, host: PluggedDaemon, witness: PluggedDaemon) -> None:
    host.process.send_signal(signal.SIGSTOP)
    fleet.wait_for_traffic(HANG_SECONDS)
    eventually(lambda: host.name not in witness.alive_members(), f"the death of {host.name}")
    host.process.send_signal(signal.SIGCONT)
    eventually(lambda: host.name in witness.alive_members(), f"the return of {host.name}")


def crash(fleet: Fleet) -> None:
    fleet.hold_requests(server := fleet.servers.pop())
    os.kill(server.pid, signal.SIGKILL)


def hold_writes(fleet: Fleet, server: Server) -> None:
    """Until the server holds a POST of each writer, whose timeout is too long for this test."""
    for name, writer in fleet.writers.items():
        path = f"/write/{name}"
        while not server.arrivals(path):
            writer.write(json.dumps({"do": "send", "method": "POST", "url": f"http://web{path}",
                                     "body": "order", "timeout_ms": 600_000}))
            eventually(lambda: writer.has_line() or server.arrivals(path), f"a POST of {name}")
            if writer.has_line():
                writer.read()


def pull_plug(fleet: Fleet) -> None:
    # Their start takes seconds, which the held requests do not have.
    for writer in fleet.writers.values():
        writer.obey("send", method="GET", url="http://web/")
    fleet.hold_requests(server := fleet.servers.pop())
    hold_writes(fleet, server)
    # TCP does not repeat a request that was acknowledged, so that loss is the hardest to notice.
    time.sleep(ACKNOWLEDGEMENT_SECONDS)
    fleet.network.ip("link", "set", server.host.cable, "nomaster")
    eventually(lambda: server.host.name not in fleet.caller.alive_members(),
               "the death of the host")
    for name, writer in fleet.writers.items():
        try:
            writer.read()
        except Failure:
            raise Failure(f"a POST of {name} still waits for the lost host") from None


# The last two each cost a server.
EVENTS: dict[str, Callable[[Fleet], None]] = {
    "deploy": deploy,
    "caller-daemon": lambda fleet: hang(fleet, fleet.caller, fleet.hosts[1]),
    "server-daemon": lambda fleet: hang(fleet, fleet.hosts[1], fleet.caller),
    "crash": crash,
    "plug": pull_plug,
}


def judge(event: str, name: str, counts: dict[str, Any], arrivals: list[Arrival],
          seconds: float) -> list[str]:
    """Prints the counts, and returns what is wrong with them."""
    posts = collections.Counter(each.body for each in arrivals if each.method == "POST")
    twice = sum(count > 1 for count in posts.values())
    held = sum(each.fate == "held" for each in arrivals)
    sent = counts["gets"] + counts["posts"]
    succeeded = sent - counts["failed_gets"] - counts["failed_posts"]
    print("COUNT", ROW.format(event, name, round(sent / seconds), counts["gets"],
                              counts["failed_gets"], counts["posts"], counts["failed_posts"],
                              twice, held), flush=True)
    faults = {
        f"GETs have failed: {counts['errors']}": counts["failed_gets"],
        "POSTs have arrived twice": twice,
        f"POSTs have failed although no server has: {counts['errors']}":
            counts["failed_posts"] and not held,
        "it reports more answers than the servers gave": succeeded > len(arrivals) - held,
        f"it has not kept the rate of {RATE}": TIMED and sent < 0.9 * RATE * seconds,
    }
    return [f"{event}: {name}: {fault}" for fault, is_found in faults.items() if is_found]


def go_through(event: str, fleet: Fleet, programs: dict[str, Program]) -> Iterator[str]:
    fleet.paths = [f"/{event}/{name}" for name in programs]
    begun = time.monotonic()
    for program, path in zip(programs.values(), fleet.paths):
        program.obey("start", url=f"http://web{path}", rate=RATE)
    try:
        fleet.wait_for_traffic(1)
        EVENTS[event](fleet)
        fleet.wait_for_traffic(2)
    finally:
        # The counts and errors of an adapter also explain why its requests have stopped.
        seconds = time.monotonic() - begun
        for program in programs.values():
            program.write('{"do": "stop"}')
        for (name, program), path in zip(programs.items(), fleet.paths):
            yield from judge(event, name, json.loads(program.read()), fleet.arrivals(path), seconds)


def run(adapters: list[Path], events: list[str], fleet: Fleet) -> list[str]:
    faults: list[str] = []
    programs, fleet.writers = (
        {name_of(path): fleet.start_adapter(path) for path in adapters} for _ in range(2))
    try:
        for name, program in programs.items():
            eventually(lambda: isinstance(
                program.obey("send", method="GET", url="http://web/"), dict),
                f"a first answer for {name}")
        print("\nCOUNT", ROW.format("event", "adapter", "rate", "GETs", "failed", "POSTs", "failed",
                                    "twice", "in flight"))
        for event in events:
            for fault in go_through(event, fleet, programs):
                faults.append(fault)
    except Failure as failure:
        faults.append(str(failure))
    if faults:
        print(f"--- the caller's daemon\n{fleet.caller.log()[-4000:]}")
        print(*(f"--- {name}\n{program.errors()}" for name, program in programs.items()), sep="\n")
        for server in fleet.all_servers:
            print(f"--- a server on {server.host.name}\n{server.runner.errors()[-1000:]}")
    return faults


def test_no_get_fails_and_no_post_arrives_twice(adapters: list[Path],
                                                pytestconfig: pytest.Config) -> None:
    chosen = pytestconfig.option.event or EVENTS
    assert set(chosen) <= set(EVENTS), f"the events are: {', '.join(EVENTS)}"
    events = [each for each in EVENTS if each in chosen]
    # At this rate, the HTTP clients of Python need up to half a core each, also without Grapevine.
    turns = math.ceil(len(adapters) / len(os.sched_getaffinity(0)))
    faults = []
    for turn in range(turns):
        with contextlib.ExitStack() as stack:
            faults += run(adapters[turn::turns], events, Fleet(stack))
    assert not faults, "\n".join(faults)
