"""The hosts and faults of a run. They follow from its seed and its length alone.

With an even seed the faults overlap. With an odd seed they happen one at a time.
"""

import dataclasses
import random
from typing import NamedTuple

from truth import PORTS, Instance

INSTANCE_COUNTS = {"web": 3, "api": 2, "db": 1}
CALLING_HOST_COUNT = 3
SCRAPED_HOST_COUNT = 3  # As docs/guide/alerts.md advises.
# Both sides of the daemon's graces of 5 and 30 s, and of the minute before a page.
FAULT_SECONDS = (1, 3, 8, 15, 25, 40, 70)
REPAIR_SECONDS = 3
MACHINE = ("daemon", "drains", *PORTS)


class Kind(NamedTuple):
    weight: float
    parts: tuple[str, ...]  # What no other fault may touch on that host meanwhile.


# Each name is a method of faults.Injection.
KINDS = {
    "silence_daemons": Kind(8, ("daemon",)),
    "empty_state": Kind(1, ("daemon", "drains")),
    "restore_state": Kind(1.5, ("daemon", "drains")),
    "crash_program": Kind(3, ("program",)),
    "spoil_program": Kind(3, ("program",)),
    "reuse_port": Kind(2, ("program",)),
    "deploy": Kind(4, ("program", "drains")),
    "cut_power": Kind(3, MACHINE),
    "reboot": Kind(2, MACHINE),
    "freeze_machine": Kind(2, MACHINE),
    "reuse_address": Kind(1.5, MACHINE),
    "step_clock": Kind(1.5, ("clock",)),
    "cut_off_caller": Kind(1, ()),
    "damage_links": Kind(5, ()),
}
LASTING_KINDS = ("crash_program", "spoil_program", "cut_power", "freeze_machine", "cut_off_caller")
# Every run with one fault at a time has these, each on the only instance of `db` or on any.
EVERYDAY_FAULTS = (("flap", 60, "db"), ("silence_daemons", 45, "db"), ("deploy", 3, None),
                   ("restart_callers", 10, None), ("block_port", 3, None),
                   ("listen_on_localhost", 3, None))
RANDOM_SINGLE_FAULT_COUNT = 3


@dataclasses.dataclass(frozen=True)
class Fault:
    number: int
    kind: str
    at: float
    seconds: float
    service: str
    hosts: tuple[str, ...]  # Each runs the service.
    ends_after_page: bool = False

    @property
    def claims(self) -> set[tuple[str, str]]:
        return {(host, self.service if part == "program" else part)
                for host in self.hosts for part in KINDS[self.kind].parts}


class Plan:
    def __init__(self, seed: int, seconds: float) -> None:
        self.seed, self.seconds = seed, seconds
        self._random = random.Random(seed)
        self.hosts = tuple(f"h{number + 1}" for number in range(self._random.randint(4, 6)))
        self.servers = {name: self._some_hosts(count) for name, count in INSTANCE_COUNTS.items()}
        self.instances = [Instance(host, name) for name in PORTS for host in self.servers[name]]
        self.calling = self._some_hosts(CALLING_HOST_COUNT)
        self.scraped = self._some_hosts(SCRAPED_HOST_COUNT)
        self.faults_overlap = seed % 2 == 0
        self.faults = [self._lasting_fault()]
        if self.faults_overlap:
            self._add_overlapping_faults()
        else:
            self._add_single_faults()

    def __str__(self) -> str:
        roles = {"hosts": self.hosts, **self.servers, "callers": self.calling,
                 "scraped": self.scraped}
        return "; ".join(f"{role}: {' '.join(hosts)}" for role, hosts in roles.items())

    def _add_overlapping_faults(self) -> None:
        at = 0.0
        while (at := at + self._random.uniform(0, 12)) < self.seconds:
            active = [each for each in self.faults if at < each.at + each.seconds + REPAIR_SECONDS]
            fault = self._any_fault(at)
            if not any(fault.claims & each.claims for each in active):
                self.faults.append(fault)

    def _add_single_faults(self) -> None:
        for kind, seconds, wanted in EVERYDAY_FAULTS:
            host, service = self._random.choice(
                [each for each in self.instances if wanted in (None, each.service)])
            self.faults.append(Fault(len(self.faults), kind, 0, seconds, service, (host,)))
        for _ in range(RANDOM_SINGLE_FAULT_COUNT):
            self.faults.append(self._any_fault(0))
        self._random.shuffle(self.faults)

    def _some_hosts(self, count: int) -> tuple[str, ...]:
        return tuple(sorted(self._random.sample(self.hosts, count)))

    def _lasting_fault(self) -> Fault:
        """Lasts so long that a page is due, which the other faults must not hide or repeat."""
        service, seconds = self._random.choice([("db", 230), ("api", 340)])
        return Fault(0, self._random.choice(LASTING_KINDS), 0, min(seconds, self.seconds), service,
                     self.servers[service][:1], ends_after_page=not self.faults_overlap)

    def _any_fault(self, at: float) -> Fault:
        kind, = self._random.choices(list(KINDS), [each.weight for each in KINDS.values()])
        host, service = self._random.choice(self.instances)
        hits_all = self.faults_overlap and kind == "silence_daemons" and self._random.random() < 0.3
        seconds = self._random.choice(FAULT_SECONDS) * self._random.uniform(0.7, 1.3)
        return Fault(len(self.faults), kind, at, min(seconds, self.seconds - at), service,
                     self.servers[service] if hits_all else (host,))
