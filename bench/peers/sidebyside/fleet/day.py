"""What happens to the fleet, and what six of its hosts see of that."""

import dataclasses
import signal
import statistics
import threading
import time
from collections.abc import Callable, Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.waiting import eventually
from sidebyside.fleet.daemons import SEEDS, Daemons, ask, register

WATCHERS = range(SEEDS, SEEDS + 6)
HOSTS_MIN = 2 * WATCHERS.stop
PATIENCE_SECONDS = 180
STEADY_SECONDS = 8
# A daemon returns the memory of its start after ten seconds.
SETTLE_SECONDS = 12
# Grapevine keeps the instances of a daemon that restarts for 30 s, so a drop can come that late.
AFTER_RESTART_SECONDS = 35


@dataclasses.dataclass
class Row:
    name: str
    action: Callable[[], object]
    listed: range  # The hosts whose instance must be listed afterwards.
    healthy: range = range(0)  # Those whose instance works all the time.
    running: range = range(0)  # Those whose daemon runs all the time.
    watch_seconds: float = 0  # Drops count for at least this long after the action.


@dataclasses.dataclass
class Result:
    row: str
    seconds: float | None  # None: the lists did not become right.
    dropped: int
    false_deaths: int
    cpu_ms: float
    kilobytes: float
    heap_megabytes: float


class Watchers:
    """Follow the passing instances of `web` by blocking queries."""

    def __init__(self, hosts: int) -> None:
        self.lists: dict[int, set[int] | None] = dict.fromkeys(WATCHERS)
        self.missed: set[int] = set()
        self.withdrawn: set[int] = set()  # In one answer of a host, and not in its next.
        self.is_over = threading.Event()
        self._all = set(range(hosts))
        for host in WATCHERS:
            threading.Thread(target=self._follow, args=(host,), daemon=True).start()

    def _follow(self, host: int) -> None:
        index = "0"
        while not self.is_over.wait(0.1):
            answer = ask(host, f"health/service/web?passing&wait=5s&index={index}")
            if answer is None:
                self.lists[host], index = None, "0"
                continue
            body, index = answer
            # Parsing all of the JSON would take processor time from the daemons.
            listed = {int(part[:part.index(b'"')]) for part in body.split(b'"Node":"h')[1:]}
            self.withdrawn.update((self.lists[host] or set()) - listed)
            self.lists[host] = listed
            self.missed.update(self._all - listed)

    def await_steady(self, wanted: Collection[int]) -> float | None:
        """Since when all have listed exactly these."""
        deadline, since = time.monotonic() + PATIENCE_SECONDS, None
        while since is None or time.monotonic() - since < STEADY_SECONDS:
            is_right = all(each == set(wanted) for each in self.lists.values())
            since = (since or time.monotonic()) if is_right else None
            if not is_right and time.monotonic() > deadline:
                return None
            time.sleep(0.05)
        return since


def loopback_bytes() -> int:
    return int(Path("/proc/net/dev").read_text().partition("lo:")[2].split()[0])


def rows_of(daemons: Daemons, watchers: Watchers, hosts: int) -> list[Row]:
    everybody, rest = range(hosts), range(hosts - hosts // 3)
    third = range(rest.stop, hosts)

    def register_all() -> None:
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(register, everybody))

    def restart(some: range, number: int) -> None:
        daemons.end(some, number)
        watchers.lists.update({host: None for host in WATCHERS if host in some})
        daemons.start(some)

    return [
        Row("all register", register_all, everybody, running=everybody),
        Row("nothing happens", lambda: None, everybody, everybody, everybody),
        Row("a third is silent", lambda: daemons.send(third, signal.SIGSTOP), rest, rest, rest),
        Row("that third boots", lambda: restart(third, signal.SIGKILL), everybody, rest, rest),
        Row("a third of the daemons restarts", lambda: restart(third, signal.SIGTERM),
            everybody, everybody, rest, AFTER_RESTART_SECONDS),
        Row("all boot at once", lambda: restart(everybody, signal.SIGKILL), everybody)]


def await_members(hosts: int, witnesses: range) -> None:
    for host in witnesses:
        eventually(lambda: (ask(host, "agent/members") or [b""])[0].count(b'"Status":1') >= hosts,
                   f"h{host} lists all members", PATIENCE_SECONDS, pause=0.5)


def measure_row(row: Row, daemons: Daemons, watchers: Watchers, hosts: int) -> Result:
    daemons.take_false_deaths(range(hosts), ())
    watchers.missed.clear()
    watchers.withdrawn.clear()
    cpu, sent, began = daemons.cpu_seconds(), loopback_bytes(), time.monotonic()
    row.action()
    watch_until = time.monotonic() + row.watch_seconds
    right_at = watchers.await_steady(row.listed)
    await_members(len(row.listed), WATCHERS)
    cpu, sent = daemons.cpu_seconds() - cpu, loopback_bytes() - sent
    time.sleep(max(0, watch_until - time.monotonic()))
    dropped = watchers.missed & set(row.healthy) | watchers.withdrawn & set(row.listed)
    return Result(row.name, None if right_at is None else right_at - began, len(dropped),
                  len(daemons.take_false_deaths(row.running, row.running)), cpu * 1000 / hosts,
                  sent / 1000 / hosts, statistics.median(daemons.heap_bytes()) / 1e6)


def measure(daemons: Daemons, hosts: int) -> Iterator[Result]:
    watchers = Watchers(hosts)
    try:
        daemons.start(range(hosts))
        await_members(hosts, range(hosts))
        daemons.prepare()
        time.sleep(SETTLE_SECONDS)
        for row in rows_of(daemons, watchers, hosts):
            yield measure_row(row, daemons, watchers, hosts)
    finally:
        watchers.is_over.set()
        daemons.end(daemons.running)
