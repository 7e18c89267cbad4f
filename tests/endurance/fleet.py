"""One run from the first boot to the audit. It only observes, and computes no score."""

import concurrent.futures
import pathlib
import threading
import time
from collections.abc import Callable, Iterator

import audit
from callers import Callers
from faults import Injection, play_overlapping
from harness.daemons import run
from journal import Journal, Reading
from machine import Machine
from pager import Pager
from plan import Plan
from switch import Switch, inside
from truth import Health, History, Power, World
from writer import Writer, listed_spare_items, map_items

# Longer than an alert may outlast its cause, so that such an alert is scored.
SETTLE_SECONDS = 120
AUDIT_PAUSE_SECONDS = 3
# A daemon counts as silent after about half a second, so a shorter stall explains no bad point.
STALL_SECONDS_MIN = 0.3


def empty_journal(plan: Plan) -> Journal:
    return Journal(History(World(power=dict.fromkeys(plan.hosts, Power.OFF),
                                 daemon_runs=dict.fromkeys(plan.hosts, False),
                                 health=dict.fromkeys(plan.instances, Health.ENDED))),
                   plan.scraped, plan.faults_overlap)


def settle(differences: Callable[[], Iterator[str]]) -> list[str]:
    """Waits for two looks in a row without a difference. Returns the differences that remain."""
    deadline, was_right = time.monotonic() + SETTLE_SECONDS, False
    while time.monotonic() < deadline:
        is_right = not any(differences())
        if is_right and was_right:
            return []
        was_right = is_right
        time.sleep(AUDIT_PAUSE_SECONDS)
    return list(differences())


def note_stalls(journal: Journal) -> None:
    """A stall excuses nothing, but the reader of a story must know of it."""
    pause_seconds = 0.1
    while True:
        due = time.monotonic() + pause_seconds
        time.sleep(pause_seconds)
        if (delay := time.monotonic() - due) > STALL_SECONDS_MIN:
            journal.note(f"the test itself has stalled for {delay:.1f} s")


class Fleet:
    """Its threads and processes last until this process ends."""

    def __init__(self, plan: Plan, journal: Journal, folder: pathlib.Path,
                 daemon_flags: list[str]) -> None:
        self._plan, self._journal, self._folder = plan, journal, folder
        self._switch = Switch(journal.history)
        # A daemon ends with the thread that has started it, and the threads of a pool stay.
        self._pool = concurrent.futures.ThreadPoolExecutor(len(plan.hosts) + len(plan.faults))
        token, operator_key = folder / "metrics.token", folder / "operator.key"
        token.write_text(run("keys", "generate")[1])
        operator = run("operator", "new", "--out", operator_key)[1].split()[-1]
        flags = ["--operator", operator, "--http-metrics-token-file", token, *daemon_flags]
        self._by_name = {name: Machine(name, plan, journal, self._switch, folder, flags)
                         for name in plan.hosts}
        self._machines = list(self._by_name.values())
        self._writer = Writer(plan.seed, self._machines, journal, operator_key)

    def run(self) -> None:
        journal = self._journal
        with inside(self._switch):
            self._start()
            journal.began = time.monotonic()
            journal.note(f"{time.strftime('%T', time.gmtime())} UTC; {self._plan}")
            self._pager.start()
            self._writer.start()
            threading.Thread(target=note_stalls, args=[journal], daemon=True).start()
            self._play_faults()
            journal.note("everything is repaired")
            self._writer.end()
            journal.defects += self._audit()
            for machine in self._machines:
                machine.check_processes()
                items = map_items(machine) | listed_spare_items(machine)
                journal.last_readings.append(Reading(time.monotonic(), machine.name, items))

    def _start(self) -> None:
        list(self._pool.map(Machine.boot, self._machines))
        targets = [self._by_name[name].daemon.http_bind for name in self._plan.scraped]
        self._pager = Pager(targets, self._journal, self._folder)
        for name in self._plan.calling:
            Callers(self._by_name[name], self._journal)
        differences = settle(self._differences)
        assert not differences, f"before the first fault: {differences}"

    def _play_faults(self) -> None:
        parts = self._plan, self._by_name, self._switch, self._journal
        if self._plan.faults_overlap:
            play_overlapping(*parts, self._pool)
            return
        for fault in self._plan.faults:
            Injection(fault, *parts).play()
            if differences := self._audit():  # The next fault would not be the only one.
                self._journal.defects += [f"after fault {fault.number}: {each}"
                                          for each in differences]
                return

    def _audit(self) -> list[str]:
        with self._writer.pause:  # The maps are equal only while nobody writes.
            self._writer.replace_erased_spare()
            return settle(self._differences)

    def _differences(self) -> Iterator[str]:
        if not self._pager.has_scraped_all():
            yield "Prometheus cannot scrape all its targets"
        yield from (f"the alert '{each.name} {each.subject}' still fires"
                    for each in self._pager.firing if each.subject != audit.LASTING_PROBLEM)
        yield from audit.caller_differences(self._plan, self._journal)
        yield from audit.daemon_differences(self._plan, self._machines)
