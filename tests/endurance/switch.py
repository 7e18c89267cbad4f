"""The network of a run: one bridge, whose filter drops what the present faults say."""

import contextlib
import ctypes
import subprocess
import threading
from collections.abc import Iterable, Iterator

from harness.networks import Namespace, Network
from truth import PORTS, Damage, History, Instance, LinkFault, Power

PREFIX = "192.0.2."
GOSSIP_PORT = 9471
LOSS_PERCENT = 10  # In each direction, as in the simulated year.


def address_of(host: str) -> str:
    return PREFIX + host.removeprefix("h")


def host_at(address: str) -> str:
    return "h" + address.removeprefix(PREFIX)


@contextlib.contextmanager
def inside(namespace: Namespace) -> Iterator[None]:
    """Sockets, threads and processes that this thread makes meanwhile stay in the namespace."""
    def enter(descriptor: int) -> None:
        if ctypes.CDLL(None, use_errno=True).setns(descriptor, 0) != 0:
            raise OSError(ctypes.get_errno(), "cannot enter a network namespace")

    with open("/proc/thread-self/ns/net") as old, open(f"/proc/{namespace.pid}/ns/net") as new:
        enter(new.fileno())
        try:
            yield
        finally:
            enter(old.fileno())


def drop_rules(fault: LinkFault) -> list[str]:
    def addresses(hosts: Iterable[str]) -> str:
        return "{ " + ", ".join(map(address_of, hosts)) + " }"

    directions = [(fault.some, fault.others)]
    if fault.damage is not Damage.ONE_WAY:
        directions.append((fault.others, fault.some))
    packets = "" if fault.damage is Damage.CUT else f"udp dport {GOSSIP_PORT}"
    if fault.damage is Damage.LOSS:
        packets += f" numgen random mod 100 < {LOSS_PERCENT}"
    return [f"ip saddr {addresses(sources)} ip daddr {addresses(targets)} {packets}"
            for sources, targets in directions]


class Switch(Network):
    """Prometheus and the writer run in its namespace, and reach every machine that has power."""

    def __init__(self, history: History) -> None:
        super().__init__()
        # A bridge would otherwise change its hardware address with each new port.
        self.ip("link", "set", "bridge", "address", "02:00:00:00:00:01")
        self.ip("address", "add", f"{PREFIX}254/24", "dev", "bridge")
        self._history = history
        self._rules: dict[int | str, list[str]] = {}
        self._lock = threading.Lock()

    def set_link(self, number: int, fault: LinkFault | None) -> None:
        self._apply(number, drop_rules(fault) if fault else [])
        self._history.change(links={number: fault})

    def set_blocked(self, number: int, instance: Instance | None) -> None:
        self._apply(number, [f"ip daddr {address_of(instance.host)} "
                             f"tcp dport {PORTS[instance.service]}"] if instance else [])

    def set_power(self, host: str, power: Power) -> None:
        rules = [f"ip {end} {address_of(host)}" for end in ("saddr", "daddr")]
        self._apply(host, rules if power is Power.OFF else [])
        self._history.change(power={host: power})

    def _apply(self, owner: int | str, rules: list[str]) -> None:
        with self._lock:
            self._rules[owner] = rules
            lines = ["add table bridge faults",
                     "add chain bridge faults drops { type filter hook prerouting priority 0; }",
                     "flush chain bridge faults drops"]
            lines += [f"add rule bridge faults drops {rule} drop"
                      for each in self._rules.values() for rule in each]
            subprocess.run([*self.enter, "nft", "-f", "-"], input="\n".join(lines) + "\n",
                           text=True, check=True)
