#!/usr/bin/env python3
"""What one change of a large service costs a daemon that has many waiting readers.

    bench/readers.py [--instances 5000] [--readers 0,200,2000] [--changes 5] [--rate 500]

Daemons on loopback publish the instances of one service. Another daemon, a new one for each row,
has that many readers of each kind: requests with `after`, blocking queries of Consul's API, and
session lookups. A change is a TTL report that fails one instance. Meanwhile a separate process asks
DNS for the service at a fixed rate. GRAPEVINE_BINARY is the program.

user, system  processor time per change, without that of the DNS answers, which is measured before.
              System time stands for the writing to the sockets, and has no bound.
idle, peak    resident memory above that without readers: before the first change, and the highest
              during a change.
read          what all readers receive per change. Sessions also receive new round-trip times.
last          from the report until the last reader has its answer.
DNS           the questions of these periods, or of one second without readers. "inf": no answer.

Values per change are means. The kernel counts user and system time in steps of 10 ms.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import math
import multiprocessing
import os
import pathlib
import re
import resource
import select
import selectors
import socket
import statistics
import struct
import sys
import time
from collections.abc import Callable, Iterator
from multiprocessing.connection import Connection

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests"))

from footprint import processor_seconds
from goals import MISSED
from harness.agents import KEY, Agent
from harness.daemons import NO_DEATHS, end_with_parent
from harness.discovery import Request
from harness.waiting import Failed, eventually

USER_SECONDS_MAX, PEAK_MB_MAX, DNS_P99_MS_MAX = 0.2, 100, 10
BOUNDED_READERS = 200  # Of each kind. Each further reader may add the cost of its socket:
SOCKET_USER_SECONDS = 100e-6  # 2 MB in 32 writes of 64 KiB, with 3 us around each system call.
SOCKET_MB = 0.01  # A stream that waits: kApiStreamsMax in docs/reference/limits.md.
KIND_COUNT = 3
MANY_READERS_CHANGES_MAX = 2  # Above BOUNDED_READERS, where one change moves gigabytes.
INSTANCES_PER_HOST = 500  # Below kServicesMax.
SESSIONS_AT_ONCE = 20  # Each starts with the whole list. Nothing special in this value.
TIMEOUT_SECONDS = 300
DNS_TIMEOUT_SECONDS = 2
SO_TIMESTAMPNS = 35  # Of Linux; the module `socket` lacks it.

OVERLAY, SERVICE = "bench", "web"
NATIVE_PATH = f"/v1/overlays/{OVERLAY}/services/{SERVICE}"
CONSUL_PATH = f"health/service/{SERVICE}"
BUFFER = bytearray(1 << 20)


def connect(address: str, kind: int = socket.SOCK_STREAM) -> socket.socket:
    host, _, port = address.rpartition(":")
    connection = socket.socket(socket.AF_INET, kind)
    connection.connect((host, int(port)))
    return connection


def call(daemon: Agent, method: str, path: str, body: object) -> None:
    answer = daemon.ask_overlay(method, path, body, timeout=TIMEOUT_SECONDS)
    if answer.status >= 300:
        raise Failed(f"{method} {path}: {answer.text}")


# -- The service ----------------------------------------------------------------------------------

def new_daemon(name: str, seeds: list[Agent], *arguments: str) -> Agent:
    flags = [word for seed in seeds for word in ("--seed", seed.run_file["overlays"][OVERLAY])]
    return Agent("--name", name, "--overlay", OVERLAY, "--key", KEY, "--bind", "127.0.0.1:0",
                 *NO_DEATHS, *flags, *arguments, overlay=OVERLAY)


class Service:
    """The instances and their hosts. Each change fails another instance, so that none flaps."""

    def __init__(self, stack: contextlib.ExitStack, count: int, changes: int) -> None:
        self.hosts: list[Agent] = []
        for number in range(math.ceil(count / INSTANCES_PER_HOST)):
            self.hosts.append(stack.enter_context(new_daemon(f"host{number}", self.hosts)))
        self._count, self._changes, self._failed_count = count, changes, 0
        with concurrent.futures.ThreadPoolExecutor(len(self.hosts)) as pool:
            list(pool.map(self._register, range(count)))

    @property
    def next_to_fail(self) -> str:
        return f"{SERVICE}-{self._failed_count}"

    def fail_next(self) -> None:
        self._report(self._failed_count, "critical")
        self._failed_count += 1

    def is_current_at(self, daemon: Agent) -> bool:
        return [(each["instances"], each["available"])
                for each in daemon.ask_overlay("GET", "/services").json["services"]
                ] == [(self._count, self._count - self._failed_count)]

    def _register(self, number: int) -> None:
        checks = [{"type": "ttl", "ttl_ms": 3_600_000}] if number < self._changes else []
        # RFC 2544 reserves these addresses for benchmarks. Nothing connects to them.
        call(self.hosts[number % len(self.hosts)], "PUT", f"/services/{SERVICE}-{number}",
             {"name": SERVICE, "address": f"198.18.{number // 256}.{number % 256}", "port": 80,
              "checks": checks})
        if checks:
            self._report(number, "passing")

    def _report(self, number: int, status: str) -> None:
        call(self.hosts[number % len(self.hosts)], "POST", f"/services/{SERVICE}-{number}/report",
             {"status": status})


# -- Readers --------------------------------------------------------------------------------------

class Reader:
    """One connection to the daemon."""

    def __init__(self, address: str, token: str) -> None:
        self.socket = connect(address)
        self._token = token

    def send(self, method: str, path: str) -> None:
        self.socket.sendall(f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n"
                            f"Authorization: Bearer {self._token}\r\n\r\n".encode())

    def receive(self) -> tuple[int, bool]:
        """Reads once. Returns the number of bytes, and whether they complete the awaited answer."""
        raise NotImplementedError

    def _fill_buffer(self, size_max: int = len(BUFFER), flags: int = 0) -> int:
        size = self.socket.recv_into(BUFFER, size_max, flags)
        if size == 0:
            raise Failed("the daemon closed the connection of a reader")
        return size


class RequestReader(Reader):
    """A request that waits. Only a sample keeps the body of its answer."""

    def __init__(self, address: str, token: str, *, is_sample: bool) -> None:
        super().__init__(address, token)
        self.received = bytearray()
        self._is_sample = is_sample
        self._missing_bytes: int | None = None  # None until the header is complete.

    def ask(self, path: str) -> None:
        self.received.clear()
        self._missing_bytes = None
        self.send("GET", path)

    def receive(self) -> tuple[int, bool]:
        if self._missing_bytes is None:
            size = self._fill_buffer(4096)
            self.received += BUFFER[:size]
            self._parse_header()
        else:
            # With MSG_TRUNC the kernel discards the bytes and does not copy them.
            size = self._fill_buffer(flags=0 if self._is_sample else socket.MSG_TRUNC)
            self._missing_bytes -= size
            if self._is_sample:
                self.received += BUFFER[:size]
        return size, self._missing_bytes == 0

    def _parse_header(self) -> None:
        header, separator, body = self.received.partition(b"\r\n\r\n")
        if not separator:
            return
        length = re.search(rb"content-length: *(\d+)", header, re.IGNORECASE)
        if not header.startswith(b"HTTP/1.1 200") or not length:
            raise Failed(f"a reader got {self.received[:500].decode(errors='replace')}")
        self.received, self._missing_bytes = body, int(length[1]) - len(body)


class SessionReader(Reader):
    """A session. It searches its stream for `awaited`, and parses nothing."""

    TAIL_BYTES = 64  # Longer than any awaited text, which two reads can split.

    def __init__(self, address: str, token: str) -> None:
        super().__init__(address, token)
        self.socket.settimeout(TIMEOUT_SECONDS)
        self.send("POST", f"/v1/overlays/{OVERLAY}/sessions")
        received = b""
        while not (found := re.search(rb'"id": ?"([^"]+)"', received)):
            size = self._fill_buffer()
            received += BUFFER[:size]
            if not b"HTTP/1.1 200".startswith(received[:12]):
                raise Failed(f"a session got {received[:500].decode(errors='replace')}")
        self.socket.settimeout(None)
        self.id = found[1].decode()
        self.awaited = b'"removed":[]'  # The end of the first list.
        self._tail = b""

    def receive(self) -> tuple[int, bool]:
        size = self._fill_buffer()
        is_found = (self.awaited in self._tail + BUFFER[:min(size, self.TAIL_BYTES)] or
                    BUFFER.find(self.awaited, 0, size) >= 0)
        self._tail = (self._tail + BUFFER[max(0, size - self.TAIL_BYTES):size])[-self.TAIL_BYTES:]
        return size, is_found


class Readers:
    """The same number of readers of each kind, in one loop."""

    def __init__(self, stack: contextlib.ExitStack, daemon: Agent, count: int) -> None:
        self.received_bytes = 0
        self._daemon = daemon
        self._selector = stack.enter_context(selectors.DefaultSelector())
        self._pending: set[Reader] = set()
        self._native: list[RequestReader] = []
        self._consul: list[RequestReader] = []
        self._sessions: list[SessionReader] = []
        token = daemon.token
        for _ in range(count):
            session = SessionReader(daemon.run_file["http"], token)
            self._watch(stack, session)
            self._sessions.append(session)
            self._pending.add(session)
            call(daemon, "PUT", f"/sessions/{session.id}/lookups/all", {"name": SERVICE})
            self._run_until(lambda: len(self._pending) < SESSIONS_AT_ONCE, "the first lists")
        self.wait_for_answers()
        # Only now, because the daemon closes a connection that sends no request for a while.
        for number in range(count):
            for readers, name in ((self._native, "http"), (self._consul, "consul")):
                readers.append(RequestReader(daemon.run_file[name], token, is_sample=number == 0))
                self._watch(stack, readers[-1])

    def _watch(self, stack: contextlib.ExitStack, reader: Reader) -> None:
        stack.enter_context(reader.socket)
        self._selector.register(reader.socket, selectors.EVENT_READ, reader)

    def prepare(self, instance: str) -> None:
        """Returns when all readers wait for the failure of this instance, and the daemon idles."""
        if self._native:
            after = self._daemon.ask("GET", f"{NATIVE_PATH}?limit=1").json["index"]
            index = Request(self._daemon, CONSUL_PATH).answer().index
            for native, consul, session in zip(self._native, self._consul, self._sessions):
                native.ask(f"{NATIVE_PATH}?after={after}&wait_ms=600000")
                consul.ask(f"/v1/{CONSUL_PATH}?index={index}&wait=10m")
                session.awaited = f'/{instance}"]'.encode()  # The end of `removed`.
        self._pending = {*self._native, *self._consul, *self._sessions}
        self._run_until(self._is_daemon_idle, "the daemon idles while all readers wait")

    def wait_for_answers(self) -> None:
        self._run_until(lambda: not self._pending, "all readers have their answer")

    def verify(self, instance: str) -> None:
        """That the samples show the failure. Each session has found it in its stream."""
        if not self._native:
            return
        if instance not in (each["id"] for each in json.loads(self._native[0].received)["missing"]):
            raise Failed(f"the native answer does not list {instance} as missing")
        if not any(check["Status"] == "critical" for each in json.loads(self._consul[0].received)
                   if each["Service"]["ID"] == instance for check in each["Checks"]):
            raise Failed(f"the answer of Consul's API does not list {instance} as critical")

    def run_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self._run_until(lambda: time.monotonic() >= end, "a pause ends")

    def _is_daemon_idle(self) -> bool:
        # No metric counts the native requests that wait, but an idle daemon has read them all.
        before = processor_seconds(self._daemon.pid)
        self.run_for(0.3)
        if len(self._pending) < KIND_COUNT * len(self._native):
            raise Failed("a reader got its answer before the change")
        return (processor_seconds(self._daemon.pid) - before < 0.03 and
                self._daemon.metrics()["grapevine_consul_requests_waiting"] == len(self._consul))

    def _run_until(self, condition: Callable[[], bool], what: str) -> None:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not condition():
            if time.monotonic() > deadline:
                raise Failed(f"not within {TIMEOUT_SECONDS} s: {what}")
            for key, _ in self._selector.select(0.02):
                size, is_complete = key.data.receive()
                self.received_bytes += size
                if is_complete:
                    self._pending.discard(key.data)


# -- DNS ------------------------------------------------------------------------------------------

def dns_question(identifier: int) -> bytes:
    """For the A records of the service, with EDNS and the usual 1,232 bytes."""
    name = b"".join(bytes([len(label)]) + label.encode()
                    for label in (SERVICE, "service", "grapevine", "internal", ""))
    return (struct.pack("!6H", identifier, 0, 1, 0, 0, 1) + name + struct.pack("!2H", 1, 1) +
            struct.pack("!BHHIH", 0, 41, 1232, 0, 0))


def ask_dns(address: str, rate: int, parent: Connection) -> list[tuple[float, float]]:
    """Asks until the parent sends a message. Returns the time and the latency of each question.

    The kernel stamps the answers, so a latency excludes the time that this process waits for a
    core. These stamps are from the wall clock.
    """
    sent_at: list[float] = []
    latencies: dict[int, float] = {}
    with connect(address, socket.SOCK_DGRAM) as server:
        server.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        server.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)

        def receive_until(end: float) -> None:
            while select.select([server], [], [], max(0, end - time.time()))[0]:
                answer, stamps, _, _ = server.recvmsg(8, socket.CMSG_SPACE(16))
                identifier, flags, _, record_count = struct.unpack("!4H", answer)
                seconds, nanoseconds = struct.unpack("@ll", stamps[0][2])
                number = len(sent_at) - 1 - (len(sent_at) - 1 - identifier) % 65536
                if flags & 15 == 0 and record_count > 0:
                    latencies[number] = seconds + nanoseconds / 1e9 - sent_at[number]

        start = time.time()
        while not parent.poll():
            question = dns_question(len(sent_at) % 65536)
            sent_at.append(time.time())
            server.send(question)
            receive_until(start + len(sent_at) / rate)
        parent.recv()
        deadline = time.time() + DNS_TIMEOUT_SECONDS
        while len(latencies) < len(sent_at) and time.time() < deadline:
            receive_until(time.time() + 0.01)
    return [(at, latencies.get(number, math.inf)) for number, at in enumerate(sent_at)]


def run_dns_client(address: str, rate: int, parent: Connection) -> None:
    end_with_parent()
    while True:
        parent.recv()
        parent.send(ask_dns(address, rate, parent))


@contextlib.contextmanager
def dns_client(address: str, rate: int) -> Iterator[Connection]:
    """A process that starts to ask at one message, and sends its results at the next."""
    ours, theirs = multiprocessing.Pipe()
    process = multiprocessing.Process(target=run_dns_client, args=(address, rate, theirs))
    process.start()
    theirs.close()
    try:
        yield ours
    finally:
        process.kill()
        process.join()


# -- Measuring ------------------------------------------------------------------------------------

@dataclasses.dataclass
class Usage:
    """Processor time of all threads of a process, and the time that has passed. In seconds."""

    user: float
    system: float
    elapsed: float

    @staticmethod
    def of(pid: int) -> "Usage":
        fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        ticks = os.sysconf("SC_CLK_TCK")
        return Usage(int(fields[11]) / ticks, int(fields[12]) / ticks, time.monotonic())

    def minus(self, other: "Usage", factor: float = 1) -> "Usage":
        return Usage(self.user - factor * other.user, self.system - factor * other.system,
                     self.elapsed - factor * other.elapsed)


@dataclasses.dataclass
class Change:
    usage: Usage
    resident_mb: float  # Before it.
    peak_mb: float
    received_mb: float
    last_seconds: float
    dns_ms: list[float]


def memory_mb(pid: int, field: str) -> float:
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(status.split(f"{field}:")[1].split()[0]) * 1024 / 1e6


def measure_background(daemon: Agent, dns: Connection) -> Usage:
    """What gossip and the DNS answers cost without changes and readers."""
    dns.send("start")
    time.sleep(0.5)  # The first answer fills a cache.
    before = Usage.of(daemon.pid)
    time.sleep(3)
    usage = Usage.of(daemon.pid).minus(before)
    dns.send("stop")
    dns.recv()
    return usage


def measure_change(service: Service, daemon: Agent, readers: Readers, dns: Connection,
                   seconds_min: float) -> Change:
    instance = service.next_to_fail
    readers.prepare(instance)
    dns.send("start")
    readers.run_for(0.1)
    pathlib.Path(f"/proc/{daemon.pid}/clear_refs").write_text("5")  # Resets VmHWM.
    resident_mb, received_bytes = memory_mb(daemon.pid, "VmRSS"), readers.received_bytes
    before, start = Usage.of(daemon.pid), time.time()
    service.fail_next()
    readers.run_for(seconds_min)
    readers.wait_for_answers()
    end = time.time()
    readers.run_for(0.1)  # Releasing the answers is part of the cost.
    usage, peak_mb = Usage.of(daemon.pid).minus(before), memory_mb(daemon.pid, "VmHWM")
    dns.send("stop")
    dns_ms = [latency * 1000 for at, latency in dns.recv() if start <= at <= end]
    readers.verify(instance)
    if not service.is_current_at(daemon):
        raise Failed(f"the daemon does not know that {instance} has failed")
    return Change(usage, resident_mb, peak_mb, (readers.received_bytes - received_bytes) / 1e6,
                  end - start, dns_ms)


def percentile(values: list[float], percent: int) -> float:
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1] if values else math.nan


def measure_row(service: Service, count: int, change_count: int, rate: int) -> list[str]:
    """Prints a row of the table, and returns a verdict for each bound."""
    with contextlib.ExitStack() as stack:
        # A new daemon, because memory that an earlier row has freed would hide growth.
        daemon = stack.enter_context(new_daemon(f"read{count}", service.hosts, "--consul-bind",
                                                "127.0.0.1:0", "--dns-bind", "127.0.0.1:0"))
        eventually(lambda: service.is_current_at(daemon), "all are listed", TIMEOUT_SECONDS)
        Request(daemon, "catalog/services").answer()  # Waits until the lists have settled.
        dns = stack.enter_context(dns_client(daemon.run_file["dns"], rate))
        background, base_mb = measure_background(daemon, dns), memory_mb(daemon.pid, "VmRSS")
        readers = Readers(stack, daemon, count)
        changes = [measure_change(service, daemon, readers, dns, 0 if count else 1)
                   for _ in range(change_count)]
    usages = [each.usage.minus(background, each.usage.elapsed / background.elapsed)
              for each in changes]
    user = max(0, statistics.mean(usage.user for usage in usages))
    system = max(0, statistics.mean(usage.system for usage in usages))
    peak_mb = max(each.peak_mb for each in changes) - base_mb
    last = f"{statistics.mean(each.last_seconds for each in changes):.3f}" if count else "-"
    dns_ms = [latency for each in changes for latency in each.dns_ms]
    p50, p99, highest = (percentile(dns_ms, percent) for percent in (50, 99, 100))
    print(f"{count:7} {change_count:7} {user:7.3f} {system:8.3f} "
          f"{changes[0].resident_mb - base_mb:7.1f} {peak_mb:7.1f} "
          f"{statistics.mean(each.received_mb for each in changes):7.0f} {last:>7} "
          f"{p50:10.2f} {p99:7.2f} {highest:7.2f} {len(dns_ms):9}", flush=True)
    sockets = KIND_COUNT * max(0, count - BOUNDED_READERS)
    bounds = (("user time", user, USER_SECONDS_MAX + sockets * SOCKET_USER_SECONDS, "s"),
              ("peak memory", peak_mb, PEAK_MB_MAX + sockets * SOCKET_MB, "MB"),
              ("DNS p99", p99, DNS_P99_MS_MAX, "ms"))
    return [f"{'holds' if value <= bound else 'missed':6} {count:5} readers: {what} "
            f"{value:.2f} {unit}, at most {bound:g}" for what, value, bound, unit in bounds]


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--instances", type=int, default=5000)
    parser.add_argument("--readers", default="0,200,2000", help="of each kind; one row for each")
    parser.add_argument("--changes", type=int, default=5, help=(
        f"for each row; at most {MANY_READERS_CHANGES_MAX} above {BOUNDED_READERS} readers"))
    parser.add_argument("--rate", type=int, default=500, help="DNS questions a second")
    options = parser.parse_args()
    rows = [(count, options.changes if count <= BOUNDED_READERS
             else min(options.changes, MANY_READERS_CHANGES_MAX))
            for count in map(int, options.readers.split(","))]
    change_count = sum(changes for _, changes in rows)
    if options.changes < 1 or options.rate < 1 or options.instances <= change_count:
        parser.error("--changes and --rate must be positive, and --instances above all changes")
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    print(f"{options.instances} instances, {options.rate} DNS questions a second, "
          f"at a load of {os.getloadavg()[0]:.1f}")
    print("readers changes  user s system s idle MB peak MB read MB  last s DNS p50 ms     p99"
          "     max questions", flush=True)
    try:
        with contextlib.ExitStack() as stack:
            service = Service(stack, options.instances, change_count)
            verdicts = [verdict for count, changes in rows
                        for verdict in measure_row(service, count, changes, options.rate)]
    except Failed as failure:
        sys.exit(str(failure))
    print("\n".join(verdicts))
    return 0 if all(verdict.startswith("holds") for verdict in verdicts) else MISSED


if __name__ == "__main__":
    sys.exit(main())
