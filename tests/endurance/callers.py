"""The callers of one host: one for each service and each way to find it. They never retry."""

import itertools
import random
import socket
import struct
import threading
import time

from harness.watches import ConsulWatch, SessionWatch
from journal import Journal, Outcome, Request, Way
from machine import DNS_PORT, Machine
from switch import address_of, host_at, inside
from truth import PORTS

PAUSE_SECONDS = 0.5
TIMEOUT_SECONDS = 1.5
NOERROR, NXDOMAIN = 0, 3


def resolve(service: str) -> list[str] | None:
    """The addresses, or None without an answer. A `dig` for each request would cost too much."""
    labels = f"{service}.service.grapevine.internal.".encode().split(b".")
    question = (random.randbytes(2) + struct.pack(">5H", 0, 1, 0, 0, 0)
                + b"".join(bytes([len(each)]) + each for each in labels) + struct.pack(">2H", 1, 1))
    answer = b""
    with socket.socket(type=socket.SOCK_DGRAM) as link:
        link.settimeout(TIMEOUT_SECONDS)
        try:
            link.connect(("127.0.0.1", DNS_PORT))
            link.send(question)
            # A daemon that has hung also answers the earlier users of our port.
            while answer[:2] != question[:2]:
                answer = link.recv(4096)
        except OSError:
            return None
    flags, count = struct.unpack_from(">2xH2xH", answer)
    if flags & 0xF not in (NOERROR, NXDOMAIN):
        return None
    record = struct.Struct(">12x4s")  # A pointer to the name, type, class, TTL, length; address.
    records = answer[len(question):][:count * record.size]
    return [socket.inet_ntoa(address) for address, in record.iter_unpack(records)]


def call(host: str, service: str) -> Outcome:
    with socket.socket() as link:
        link.settimeout(TIMEOUT_SECONDS)
        try:
            link.connect((address_of(host), PORTS[service]))
            link.send(b"GET / HTTP/1.0\r\n\r\n")
            answer = link.recv(4096).decode()
        except OSError:
            return Outcome.FAILED
    if not answer.startswith("HTTP/1.1 200"):
        return Outcome.FAILED
    return Outcome.SERVED if answer.endswith(f"\n{service}") else Outcome.FOREIGN


class Callers:
    def __init__(self, machine: Machine, journal: Journal) -> None:
        self._machine, self._journal = machine, journal
        with inside(machine.namespace):
            self._session = SessionWatch(machine.daemon, PORTS)
            self._queries = {service: ConsulWatch(machine.daemon, service) for service in PORTS}
            for caller in itertools.product(PORTS, Way):
                threading.Thread(target=self._keep_calling, args=caller, daemon=True).start()
        machine.before_boot.append(self._session.reset)
        machine.before_boot.extend(query.reset for query in self._queries.values())

    def _keep_calling(self, service: str, way: Way) -> None:
        for turn in itertools.count():
            time.sleep(PAUSE_SECONDS * random.uniform(0.5, 1.5))
            if not self._machine.is_on:
                continue
            began = time.monotonic()
            addresses = self._look_up(service, way)
            listed = None if addresses is None else tuple(sorted(map(host_at, addresses)))
            target = listed[turn % len(listed)] if listed else None
            outcome = call(target, service) if target else Outcome.FAILED
            if self._machine.is_on:
                self._journal.requests.append(Request(
                    began, time.monotonic(), self._machine.name, service, way, listed, target,
                    outcome))

    def _look_up(self, service: str, way: Way) -> list[str] | None:
        if way is Way.DNS:
            return resolve(service)
        if way is Way.CONSUL:
            entries = self._queries[service].entries
            return None if entries is None else [
                each["Service"]["Address"] or each["Node"]["Address"] for each in entries]
        if way is Way.SESSION:
            instances = self._session.instances.get(service)
            return None if instances is None else [
                each["address"] for each in instances.values() if not each.get("is_avoided")]
        try:
            endpoints = (self._machine.folder / f"{service}.txt").read_text().split()
        except FileNotFoundError:
            return None
        return [each.partition(":")[0] for each in endpoints]
