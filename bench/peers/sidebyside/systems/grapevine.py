"""Grapevine: `grapevine agent`, its HTTP API and server-sent events. Sealed, as always."""

import json
import sys

from harness.agents import KEY
from harness.daemons import BINARY
from harness.waiting import Failed

from sidebyside import calls, services
from sidebyside.system import SERVICES, System
from sidebyside.web import request

HTTP_PORT, GOSSIP_PORT = 9470, 9471
SERVICES_PATH = "/v1/overlays/bench/services"

KINDS = {"joined": True, "returned": True, "died": False, "left": False, "forgotten": False}


def change_reader(system, observer):
    """Takes a member's stream. Members that die at the same time are one item of it."""
    rest = b""

    def read(now, data):
        nonlocal rest
        *lines, rest = (rest + data).split(b"\n")
        for item in (json.loads(line[5:]) for line in lines if line.startswith(b"data:")):
            if item["type"] in ("member", "members") and item["kind"] in KINDS:
                report = system.saw_alive if KINDS[item["kind"]] else system.saw_gone
                for member in item["members"] if item["type"] == "members" else [item["member"]]:
                    report(observer, int(member["name"][1:]), now)

    return read


class Grapevine(System):
    name = "grapevine"
    about = "profile lan, sealed with ChaCha20-Poly1305"
    profile = "lan"
    program = BINARY
    package = "./dev bench builds it, or name the program in GRAPEVINE_BINARY"
    measures = (*System.measures, *SERVICES)
    has_connections = False
    http_port = HTTP_PORT
    dns_domain = "grapevine.internal"
    # The least retention is 1 MiB, and an event counts as its payload and 256 bytes more.
    retained_events_max = 2**20 // (64 + 256) + 1000

    def __init__(self, sandbox, count, options):
        super().__init__(sandbox, count, options)
        self._program = sandbox.copy_of(self.program, self.name)
        self._accepted = self._refused = 0

    def arguments(self, index):
        address = self.sandbox.address(index)
        folder = self.sandbox.member_folder(self.life, index)
        return [self._program, "agent", "--state", folder / "state", "--name", f"m{index}",
                "--http-bind", f"{address}:{HTTP_PORT}", "--http-anonymous", "loopback",
                "--overlay", "bench", "--bind", f"{address}:{GOSSIP_PORT}", "--key", KEY,
                "--seed", f"{self.sandbox.address(0)}:{GOSSIP_PORT}", "--profile", self.profile,
                *(["--retention-bytes", "1MiB"] if "calls" in self.planned else []),
                *(["--dns-bind", f"{address}:{services.DNS_PORT}"]
                  if "dns" in self.planned else [])]

    def _counter(self, index):
        return self.sandbox.member_folder(self.life, index) / "allocations"

    def variables(self, index):
        return {"LD_PRELOAD": str(self.sandbox.copy_of(calls.COUNTER)),
                "ALLOCATIONS_FILE": str(self._counter(index))} if "calls" in self.planned else {}

    def allocations(self):
        files = [self._counter(index) for index in range(self.count)]
        counts = [int.from_bytes(file.read_bytes(), sys.byteorder) if file.exists() else 0
                  for file in files]
        if not all(counts):
            raise Failed("no allocation was counted: the program must use the shared glibc")
        return counts

    def _stream(self, index, query, on_data):
        address = self.sandbox.address(index)
        connection = self.reactor.connect(address, HTTP_PORT, on_data)
        if connection:
            connection.send(f"GET /v1/overlays/bench/events?{query} HTTP/1.1\r\n"
                            f"Host: {address}\r\nAccept: text/event-stream\r\n\r\n".encode())
        return connection

    def open_changes(self, index):
        # A member does not announce itself to itself.
        self.alive[index].add(index)
        return self._stream(index, "members=1&events=0&from=oldest", change_reader(self, index))

    def open_events(self, index):
        return self._stream(index, "topic=bench", self.deliveries.feeder(index))

    def _on_answer(self, _now, data):
        self._accepted += data.count(b"HTTP/1.1 202")
        self._refused += data.count(b"HTTP/1.1 4") + data.count(b"HTTP/1.1 5")

    def open_publisher(self, index):
        return self.reactor.connect(self.sandbox.address(index), HTTP_PORT, self._on_answer)

    def request_to_publish(self, payload):
        return (b"POST /v1/overlays/bench/events?topic=bench HTTP/1.1\r\n"
                b"Host: 127.0.0.1\r\nContent-Type: text/plain\r\n"
                b"Content-Length: %d\r\n\r\n%s" % (len(payload), payload))

    def refused(self):
        return self._refused

    def request_to_register(self, name, instance, address, has_check):
        check = {"checks": [{"type": "ttl", "ttl_ms": 600_000}]} if has_check else {}
        return request("PUT", f"{SERVICES_PATH}/{instance}",
                       {"name": name, "address": address, "port": 80, **check})

    def request_to_report(self, instance, is_passing):
        return request("POST", f"{SERVICES_PATH}/{instance}/report",
                       {"status": "passing" if is_passing else "critical"})

    def request_to_deregister(self, instance):
        return request("DELETE", f"{SERVICES_PATH}/{instance}")

    def request_to_list(self, name, cursor, _is_stale):
        """Every read is answered from the member's own copy."""
        return request("GET", f"{SERVICES_PATH}/{name}"
                       + ("" if cursor is None else f"?after={cursor}&wait_ms=300000"))

    def read_list(self, answer):
        listing = json.loads(answer.body)
        return {instance["id"] for instance in listing["instances"]}, listing["index"]


class GrapevineFast(Grapevine):
    name = "grapevine-fast"
    about = "profile fast, sealed with ChaCha20-Poly1305"
    profile = "fast"
    measures_unless_named = ("join", "idle", "detect")  # Of events it makes nothing else.


class Against(Grapevine):
    """Another build of Grapevine. `--against` sets its program."""

    name = "against"
    package = "the program that --against names"
