"""Three hosts with a delay between each two of them. Part of plain.py."""

import contextlib
import itertools
import select
import socket
import statistics
import threading
import time

from other_systems import connect_to_nats, nats_event, start_nats
from paths import line_between
from paths_line import Path

from harness.networks import Namespace
from harness.waiting import PATIENCE, eventually

ECHO_COUNT = 500
NATS_ROUTE_PORT = 6222


class Hosts(contextlib.ExitStack):
    """The hosts of the caller, the subscriber and Redis. They end with the `with`."""

    def __init__(self, delay_ms: float) -> None:
        """The lines add `delay_ms` to a round trip, besides the time that their own work takes."""
        super().__init__()
        hosts = [self.enter_context(Namespace()) for _ in range(3)]
        self.caller, self.subscriber, self.redis = hosts
        for number, host in enumerate(hosts, 1):
            host.address = f"192.0.2.{number}"
            host.ip("address", "add", host.address, "dev", "lo")
        for near, far in itertools.combinations(hosts, 2):
            self.enter_context(line_between(near, far, Path(delay_ms)))
            for host, device, other in (near, "near", far), (far, "far", near):
                name = f"to{hosts.index(other)}"
                host.ip("link", "set", device, "name", name, "txqueuelen", "20000", "up")
                host.ip("route", "add", other.address, "dev", name)

    def round_trip_ms(self, target: Namespace) -> float:
        """The median for datagrams from the caller's host, without pauses between them."""
        def echo() -> None:
            for _ in range(ECHO_COUNT):
                server.sendto(*server.recvfrom(1))

        with target.entered():
            server = socket.socket(type=socket.SOCK_DGRAM)
        with self.caller.entered():
            client = socket.socket(type=socket.SOCK_DGRAM)
        with server, client:
            server.bind((target.address, 0))
            client.settimeout(PATIENCE)
            threading.Thread(target=echo, daemon=True).start()
            seconds = []
            for _ in range(ECHO_COUNT):
                begun = time.perf_counter()
                client.sendto(b"?", server.getsockname())
                client.recv(1)
                seconds.append(time.perf_counter() - begun)
        return 1000 * statistics.median(seconds)

    def start_nats(self) -> list[int]:
        """Returns the ports of a cluster, on the hosts of the caller and of the subscriber."""
        hosts = self.caller, self.subscriber
        routes = [f"nats://{host.address}:{NATS_ROUTE_PORT}" for host in hosts]
        ports = [start_nats(self, "--cluster_name", "demo", "--cluster", route,
                            "--routes", routes[0], prefix=host.enter)
                 for host, route in zip(hosts, routes)]
        with self.caller.entered():
            source = connect_to_nats(ports[0])
        with self.subscriber.entered():
            sink = connect_to_nats(ports[1], "probe")

        def has_route() -> bool:
            source.sendall(nats_event("probe", ""))
            return bool(select.select([sink], [], [], 0.05)[0]) and b"MSG" in sink.recv(4096)

        with source, sink:
            eventually(has_route, "an event of NATS reaches the second server")
        return ports


def with_round_trip(wanted_ms: float) -> Hosts:
    """A first network shows by how much the lines exceed their delay on this machine."""
    with Hosts(wanted_ms) as trial:
        excess_ms = trial.round_trip_ms(trial.redis) - wanted_ms
    return Hosts(max(0, wanted_ms - excess_ms))
