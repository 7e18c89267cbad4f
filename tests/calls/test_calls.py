#!/usr/bin/env python3
"""Calls by name go through deploys and faults: no GET fails, and no POST arrives twice.

One host calls three others. Hosts are network namespaces, and their daemons have the default
settings. With GRAPEVINE_TIMED=1 the adapters must also keep their rate.
"""

import argparse
import collections
import json
import math
import os
import secrets
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1] / folder)
                for folder in ("clients/conformance", "tests/system", "tests/consul")]

from adapters import install_all_adapters, name_of, start_adapter
from harness.daemons import Daemon
from harness.networks import Namespace, Network, why_not
from harness.waiting import eventually
from isolation import isolate
from languages import BINARY, Failure, Program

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


def wait_for(what: str, condition: Callable[[], object]) -> None:
    eventually(condition, f"this has not happened: {what}")


class Host:
    def __init__(self, network: Network, folder: Path, key: str) -> None:
        self._network, self.namespace = network, Namespace()
        self._number = network.cables + 1
        self.name = f"host{self._number}"
        network.connect(self.namespace, f"192.0.2.{self._number}/24")
        (folder := folder / self.name).mkdir()
        self.daemon = Daemon(
            "--name", self.name, "--overlay", "test", "--key", key, "--seed", "192.0.2.1",
            "--services", folder / "services.d", folder=folder, prefix=self.namespace.enter).start()
        self.variables = {"GRAPEVINE_STATE": str(self.daemon.state)}

    def alive_members(self) -> set[str]:
        code, answer, error = self.daemon.run("members", "--status", "alive", "--json")
        if code != 0:
            raise Failure(error)
        return {each["name"] for each in json.loads(answer)["members"]}

    def unplug(self) -> None:
        self._network.ip("link", "set", f"port{self._number}", "nomaster")


class Server:
    """One run of the web server under `grapevine service run`."""

    def __init__(self, host: Host, log: Path) -> None:
        self.host, self._log, self._read_bytes = host, log, 0
        self._arrivals: dict[str, list[Arrival]] = collections.defaultdict(list)
        self.runner = Program(
            *host.namespace.enter, BINARY, "service", "run", "web", "--port=8080", "--http=/health",
            "--", sys.executable, HERE / "web_server.py", "8080", log, **host.variables)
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
    def __init__(self, folder: Path) -> None:
        network, key = Network(), f"1:{secrets.token_urlsafe(32)}"
        self._folder = folder
        self.hosts = [Host(network, folder, key) for _ in range(4)]
        self.caller = self.hosts[0]
        self.writers: dict[str, Program] = {}  # A second process of each adapter.
        self.paths: list[str] = []  # Of the present requests: one for each adapter.
        self.all_servers: list[Server] = []
        self.servers = [self.start_server(host) for host in self.hosts[1:]]

    def start_server(self, host: Host) -> Server:
        self.all_servers.append(Server(host, self._folder / f"web{len(self.all_servers)}.log"))
        return self.all_servers[-1]

    def arrivals(self, path: str) -> list[Arrival]:
        return [each for server in self.all_servers for each in server.arrivals(path)]

    def wait_for_traffic(self, seconds: int) -> None:
        """Until each adapter has sent the requests of so many seconds, and some to each server."""
        before = {path: [len(each.arrivals(path)) for each in self.servers] for path in self.paths}

        def has_arrived(path: str) -> bool:
            new = [len(each.arrivals(path)) - old for each, old in zip(self.servers, before[path])]
            return min(new) > 0 and sum(new) >= seconds * RATE

        for path in self.paths:
            wait_for(f"requests for {path} at all servers", lambda: has_arrived(path))

    def hold_requests(self, server: Server) -> None:
        """Until the server has read a GET and a POST of each adapter, and has not answered."""
        os.kill(server.pid, signal.SIGUSR1)
        for path in self.paths:
            wait_for(f"a GET and a POST of {path} in flight", lambda: {"GET", "POST"} == {
                each.method for each in server.arrivals(path) if each.fate == "held"})


def deploy(fleet: Fleet) -> None:
    for index, server in enumerate(fleet.servers):
        server.runner.process.terminate()
        wait_for("the end of the drain", lambda: server.runner.process.poll() is not None)
        fleet.servers[index] = fleet.start_server(server.host)
        fleet.wait_for_traffic(0)


def hang(fleet: Fleet, host: Host, witness: Host) -> None:
    host.daemon.process.send_signal(signal.SIGSTOP)
    fleet.wait_for_traffic(HANG_SECONDS)
    wait_for(f"the death of {host.name}", lambda: host.name not in witness.alive_members())
    host.daemon.process.send_signal(signal.SIGCONT)
    wait_for(f"the return of {host.name}", lambda: host.name in witness.alive_members())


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
            wait_for(f"a POST of {name}", lambda: writer.has_line() or server.arrivals(path))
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
    server.host.unplug()
    wait_for("the death of the host", lambda: server.host.name not in fleet.caller.alive_members())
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
        f"it has not kept the rate of {RATE}":
            os.environ.get("GRAPEVINE_TIMED") == "1" and sent < 0.9 * RATE * seconds,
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


def run(adapters: list[Path], events: list[str], folder: Path) -> list[str]:
    fleet = Fleet(folder)
    faults: list[str] = []
    programs, fleet.writers = (
        {name_of(path): start_adapter(*fleet.caller.namespace.enter, path.absolute(),
                                      **fleet.caller.variables) for path in adapters}
        for _ in range(2))
    try:
        for name, program in programs.items():
            wait_for(f"a first answer for {name}", lambda: isinstance(
                program.obey("send", method="GET", url="http://web/"), dict))
        print("COUNT", ROW.format("event", "adapter", "rate", "GETs", "failed", "POSTs", "failed",
                                  "twice", "in flight"))
        for event in events:
            for fault in go_through(event, fleet, programs):
                faults.append(fault)
    except Failure as failure:
        faults.append(str(failure))
    if faults:
        print(f"--- the caller's daemon\n{fleet.caller.daemon.log()[-4000:]}")
        print(*(f"--- {name}\n{program.errors()}" for name, program in programs.items()), sep="\n")
        for server in fleet.all_servers:
            print(f"--- a server on {server.host.name}\n{server.runner.errors()[-1000:]}")
    # The other processes end with the namespace, and write no new files into the folder.
    for host in fleet.hosts:
        host.daemon.stop(signal.SIGKILL)
    return faults


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="*", type=Path,
                        help="build/libraries/*/adapter-NAME; without any, all are installed")
    parser.add_argument("--only", nargs="+", choices=EVENTS, default=EVENTS)
    arguments = parser.parse_args()
    if reason := why_not():
        sys.exit(f"error: {reason}")
    # First, because the namespace cannot reach a registry.
    adapters = arguments.programs or install_all_adapters()
    # At this rate, the HTTP clients of Python need up to half a core each, also without Grapevine.
    if (turns := math.ceil(len(adapters) / len(os.sched_getaffinity(0)))) > 1:
        return any([subprocess.call([sys.executable, "-B", __file__, *adapters[turn::turns],
                                     "--only", *arguments.only]) for turn in range(turns)])
    isolate()
    with tempfile.TemporaryDirectory(prefix="gv") as folder:
        faults = run(adapters, [each for each in EVENTS if each in arguments.only], Path(folder))
    for fault in faults:
        print(f"error: {fault}")
    if faults:
        print(f"  replay: GRAPEVINE_BINARY={BINARY} {sys.argv[0]} [ADAPTER] [--only EVENT]")
    return bool(faults)


if __name__ == "__main__":
    sys.exit(main())
