"""Service discovery: how soon all hosts see a change, what survives a fault, and what it costs.

The first SERVERS members are Consul's servers. Instances are registered on the other members, and
all members watch. Grapevine has no servers, but its members get the same roles.
"""

import contextlib
import itertools
import random
import re
import resource
import shutil
import socket
import struct
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

from harness.waiting import Failed
from sidebyside import measures
from sidebyside.samples import milliseconds, spread
from sidebyside.web import Answer, Client

SERVERS = 3
MEMBERS_MIN = SERVERS + 2  # One client falls silent, and another one registers afterwards.
NAME, DNS_NAME = "web", "lookup"
PAUSE_SECONDS = (0.1, 0.15)  # Before each sample; random, so that it meets no timer's period.
RETRY_SECONDS = 0.1
PATIENCE_SECONDS = 60
LEASE_SECONDS = 3  # A leader of Consul goes on for 2.5 s without its followers.
QUORUM_SECONDS = 8  # Consul holds a request for 7 s while it has no leader.
DNS_PORT, DNS_INSTANCES, DNS_OPEN_QUESTIONS = 8600, 3, 40

Values = dict[str, Any]
_numbers = itertools.count(1)


def missing_for_dns() -> str | None:
    return None if shutil.which("dnsperf") else "dnsperf (Debian package dnsperf)"


class Watch:
    """The healthy instances of a name at one member. A blocking query is always waiting."""

    def __init__(self, system: Any, index: int, name: str, is_stale: bool) -> None:
        self.index = index
        self.listed: set[str] | None = None
        self.changed_at = 0
        self._system, self._name, self._is_stale = system, name, is_stale
        self._retry_at: float | None = None
        self.client = Client(system, index, self._take)
        self._ask(None)

    def _ask(self, cursor: object) -> None:
        self.client.connection.send(
            self._system.request_to_list(self._name, cursor, self._is_stale))

    def _take(self, now: int, answer: Answer) -> None:
        if answer.status != 200:
            self._retry_at = time.monotonic() + RETRY_SECONDS
            return
        listed, cursor = self._system.read_list(answer)
        if listed != self.listed:
            self.listed, self.changed_at = listed, now
        self._ask(cursor)

    def poll(self) -> set[str] | None:
        """The last list. Asks again if the last answer was an error."""
        if self._retry_at and self._retry_at < time.monotonic():
            self._retry_at = None
            self._ask(None)
        return self.listed


class Directory:
    """A watch on one name at each member, and a connection for changes to each."""

    def __init__(self, system: Any, name: str, is_stale: bool = False) -> None:
        self._system, self._name = system, name
        self.watches = [Watch(system, index, name, is_stale) for index in system.survivors()]
        self._clients = {index: Client(system, index, self._take) for index in system.survivors()}
        self._answered: tuple[int, Answer] | None = None

    def _take(self, now: int, answer: Answer) -> None:
        self._answered = now, answer

    def send(self, host: int, request: bytes) -> int:
        """Returns the instant."""
        self._answered, begun = None, time.monotonic_ns()
        self._clients[host].connection.send(request)
        return begun

    def change(self, host: int, request: bytes) -> tuple[int, int]:
        """Returns when it was sent and when it was acknowledged."""
        begun = self.send(host, request)
        self._system.reactor.run_until(lambda: self._answered, PATIENCE_SECONDS)
        if self._answered is None:
            raise Failed(f"member {host} does not answer within {PATIENCE_SECONDS} s")
        at, answer = self._answered
        if answer.status >= 300:
            raise Failed(f"member {host} refuses a change: {answer.status} {answer.body!r}")
        return begun, at

    def all_show(self, is_right: Callable[[set[str]], bool], seconds: float) -> int | None:
        """When the list of the last living member became right; nothing if it did not in time."""
        watches = [watch for watch in self.watches if watch.index not in self._system.killed]

        def is_done() -> bool:
            lists = [watch.poll() for watch in watches]
            return all(listed is not None and is_right(listed) for listed in lists)

        if not self._system.reactor.run_until(is_done, seconds):
            return None
        return max(watch.changed_at for watch in watches)

    def wait_for(self, instance: str, is_listed: bool) -> int:
        at = self.all_show(lambda listed: (instance in listed) == is_listed, PATIENCE_SECONDS)
        if at is None:
            raise Failed(f"not all members {'list' if is_listed else 'drop'} an instance "
                         f"within {PATIENCE_SECONDS} s: {self._system.last_words()}")
        return at

    def registration(self, has_check: bool = False) -> tuple[str, bytes]:
        """The id of a new instance, and the request that registers it."""
        number = next(_numbers)
        instance, address = f"i{number}", f"192.0.2.{1 + number % 250}"
        return instance, self._system.request_to_register(self._name, instance, address, has_check)

    def add(self, host: int, has_check: bool = False) -> str:
        instance, request = self.registration(has_check)
        self.change(host, request)
        if has_check:
            self.change(host, self._system.request_to_report(instance, is_passing=True))
        self.wait_for(instance, True)
        return instance

    def remove(self, host: int, instance: str) -> None:
        self.change(host, self._system.request_to_deregister(instance))
        self.wait_for(instance, False)

    def close(self) -> None:
        for client in (*self._clients.values(), *(watch.client for watch in self.watches)):
            client.connection.close()


def clients(system: Any) -> list[int]:
    return [index for index in system.survivors() if index >= SERVERS]


@contextlib.contextmanager
def watching(system: Any, name: str = NAME) -> Iterator[Directory]:
    """The start is over, all members answer, and the name has an instance that stays."""
    system.detach()
    measures.settle(system, system.options.settle)
    with contextlib.closing(Directory(system, name)) as directory:
        if directory.all_show(lambda _: True, PATIENCE_SECONDS) is None:
            raise Failed(f"not all members answer a read within {PATIENCE_SECONDS} s: "
                         f"{system.last_words()}")
        if not directory.watches[0].listed:
            # Each client's first change also connects it to the servers.
            for host in clients(system):
                directory.remove(host, directory.add(host))
            directory.add(SERVERS)
        yield directory


def changes(system: Any, kind: str, samples: int, chance: random.Random) -> Values:
    """`registration`, `check` or `deregistration`: until the last member shows the change."""
    last, acknowledged = [], []
    with watching(system) as directory:
        for _ in range(samples):
            host = chance.choice(clients(system))
            if kind == "registration":
                instance, request = directory.registration()
            elif kind == "check":
                instance = directory.add(host, has_check=True)
                request = system.request_to_report(instance, is_passing=False)
            else:
                instance = directory.add(host)
                request = system.request_to_deregister(instance)
            system.reactor.run(chance.uniform(*PAUSE_SECONDS))
            begun, answered = directory.change(host, request)
            acknowledged.append(milliseconds(answered - begun))
            last.append(milliseconds(directory.wait_for(instance, kind == "registration") - begun))
            if kind != "deregistration":
                directory.remove(host, instance)
    return {"last": spread(last, 2), "acknowledged": spread(acknowledged, 2), "last_ms": last,
            "acknowledged_ms": acknowledged}


def memory(system: Any) -> Values:
    with watching(system):
        costs = system.costs()
    return {role: {"rss_mib": [round(cost.resident_bytes / 2**20, 2) for cost in some],
                   "pss_mib": [round(cost.proportional_bytes / 2**20, 2) for cost in some]}
            for role, some in (("servers", costs[:SERVERS]), ("clients", costs[SERVERS:]))}


def silent(system: Any, chance: random.Random) -> Values:
    """The packets of one client are dropped, until no other member lists its instance."""
    victim = clients(system)[-1]
    with watching(system) as directory:
        instance = directory.add(victim)
        system.reactor.run(chance.uniform(0, 1))  # Anywhere in the period of the probes.
        with system.sandbox.vanished([victim]):
            begun = system.give_up(victim)
            last = directory.wait_for(instance, False)
            system.kill(victim)
    return {"last_ms": milliseconds(last - begun)}


def quorum(system: Any) -> Values:
    """Two of the three servers are killed. A time is None if the thing did not happen."""
    with watching(system):
        for index in range(SERVERS - 1):
            system.kill(index)
    system.reactor.run(LEASE_SECONDS)
    begun = time.monotonic_ns()
    reads = {"read_ms": Watch(system, SERVERS, NAME, False),
             "stale_read_ms": Watch(system, SERVERS, NAME, True)}
    found: Values = {"waited_seconds": QUORUM_SECONDS, "read_ms": None, "stale_read_ms": None}

    def note_reads() -> bool:
        for key, watch in reads.items():
            if watch.poll() and found[key] is None:
                found[key] = milliseconds(watch.changed_at - begun)
        return None not in found.values()

    until = time.monotonic() + QUORUM_SECONDS
    system.reactor.run_until(note_reads, 1)
    with contextlib.closing(Directory(system, NAME, is_stale=True)) as directory:
        system.reactor.run(PAUSE_SECONDS[0])
        instance, request = directory.registration()
        sent = directory.send(SERVERS, request)
        system.reactor.repeat(RETRY_SECONDS, note_reads)
        seen = directory.all_show(lambda listed: instance in listed, QUORUM_SECONDS)
    system.reactor.run_until(note_reads, until - time.monotonic())
    return {**found, "registration_ms": seen and milliseconds(seen - sent)}


# -- DNS. ----------------------------------------------------------------------------------------

def count_records(address: str, name: str) -> int:
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asking:
        asking.settimeout(1)
        asking.sendto(struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + labels + b"\0\0\1\0\1",
                      (address, DNS_PORT))
        return struct.unpack_from(">H", asking.recv(4096), 6)[0]


def ask_with_dnsperf(system: Any, host: int, seconds: float) -> Values:
    def children_seconds() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    address, name = system.sandbox.address(host), f"{DNS_NAME}.service.{system.dns_domain}"
    if not system.reactor.run_until(lambda: count_records(address, name) == DNS_INSTANCES,
                                    PATIENCE_SECONDS, RETRY_SECONDS):
        raise Failed(f"member {host} does not answer {name} with {DNS_INSTANCES} addresses")
    questions = system.life / "questions"
    questions.write_text(f"{name} A\n" * 10_000)
    used, own = system.cpu_seconds(), children_seconds()
    done = subprocess.run(["dnsperf", "-s", address, "-p", str(DNS_PORT), "-d", str(questions),
                           "-q", str(DNS_OPEN_QUESTIONS), "-l", str(seconds), "-t", "1"],
                          capture_output=True, text=True, check=False)
    used, own = system.cpu_seconds() - used, children_seconds() - own
    found = [re.search(rf"{label}\s+([\d.]+)", done.stdout)
             for label in ("NOERROR", r"Run time \(s\):", "Queries lost:")]
    if done.returncode != 0 or not all(found):
        raise Failed(f"dnsperf got no answers: {done.stderr.strip()} {done.stdout[-400:]}")
    answered, elapsed, lost = (float(match[1]) for match in found if match)
    return {"per_second": round(answered / elapsed), "per_core_second": round(answered / used),
            "lost": int(lost), "members_cpu_seconds": round(used, 3),
            "dnsperf_cpu_seconds": round(own, 3)}


def dns(system: Any, seconds: float) -> Values:
    """Questions for the addresses of a service, to a server and then to a client."""
    with watching(system, DNS_NAME) as directory:
        for _ in range(DNS_INSTANCES - 1):
            directory.add(SERVERS)
    return {role: ask_with_dnsperf(system, host, seconds)
            for role, host in (("server", 0), ("client", SERVERS))}
