"""Causes the faults of a plan, and repairs each when its time is over."""

import concurrent.futures
import contextlib
import random
import re
import signal
import threading
import time

from alert_scores import DIAGNOSIS_ALLOWANCE, is_named
from harness import clocks
from harness.daemons import OK
from journal import Journal, Reading
from machine import Machine
from plan import Fault, Plan
from switch import Switch
from truth import Damage, Drain, Health, LinkFault, Obstacle, Power
from writer import get

# From the end of a program until another one has its port or address, as in the simulated year.
REUSE_SECONDS = (7, 20)
# The default check notices each phase, and a working phase is twice the allowance of a return.
FLAP_PHASES = ((Health.SICK, 4), (Health.WORKING, 6))
PAGED_SECONDS = 45  # Three evaluations of the rules, in which a page could end and return.


def play_overlapping(plan: Plan, machines: dict[str, Machine], switch: Switch, journal: Journal,
                     pool: concurrent.futures.Executor) -> None:
    """Returns when everything is repaired. The pool needs a thread for each fault."""
    # The plan keeps faults with the same claim apart, but a repair can take longer than planned.
    locks = {claim: threading.Lock() for fault in plan.faults for claim in fault.claims}

    def play(fault: Fault) -> None:
        time.sleep(fault.at)
        with contextlib.ExitStack() as stack:
            for claim in sorted(fault.claims):
                stack.enter_context(locks[claim])
            if time.monotonic() < journal.began + plan.seconds:
                Injection(fault, plan, machines, switch, journal).play()

    for done in concurrent.futures.as_completed([pool.submit(play, each) for each in plan.faults]):
        done.result()


def problem_ids(machine: Machine) -> frozenset[str]:
    """With those that status shows as a part of another problem."""
    return frozenset(name for each in get(machine, "/status")["problems"]
                     for name in (each["id"], *each.get("absorbed", ())))


class Injection:
    """Has a method for each kind in plan.KINDS and plan.EVERYDAY_FAULTS."""

    def __init__(self, fault: Fault, plan: Plan, machines: dict[str, Machine], switch: Switch,
                 journal: Journal) -> None:
        self._fault, self._plan, self._switch, self._journal = fault, plan, switch, journal
        self._fleet = machines
        self._machines = [machines[host] for host in fault.hosts]
        self._machine = self._machines[0]
        self._program = self._machine.programs[fault.service]
        # Its own generator, so that a replay of only some faults makes the same choices.
        self._random = random.Random(f"{plan.seed}/{fault.number}")

    def play(self) -> None:
        fault = self._fault
        self._journal.note(f"fault {fault.number}: {fault.kind}, {fault.seconds:.0f} s")
        getattr(self, fault.kind)()

    def flap(self) -> None:
        end = time.monotonic() + self._fault.seconds
        while time.monotonic() < end:
            for health, seconds in FLAP_PHASES:
                self._program.set_health(health)
                time.sleep(seconds)

    def restart_callers(self) -> None:
        """One daemon is restarted, and later another one crashes."""
        for host, number in zip(self._random.sample(self._plan.calling, 2),
                                (signal.SIGTERM, signal.SIGKILL)):
            self._journal.history.change(restarts={host: True})
            self._fleet[host].restart_daemon(number)
            self._wait()
            self._journal.history.change(restarts={host: None})

    def block_port(self) -> None:
        self._program.set_obstacle(Obstacle.FIREWALL)
        self._switch.set_blocked(self._fault.number, self._program.instance)
        self._wait_for_diagnosis(Obstacle.FIREWALL)
        self._switch.set_blocked(self._fault.number, None)
        self._program.set_obstacle(None)

    def listen_on_localhost(self) -> None:
        self._program.stop()
        self._program.set_obstacle(Obstacle.LOCALHOST)
        self._program.start("127.0.0.1")
        self._wait_for_diagnosis(Obstacle.LOCALHOST)
        self._program.stop()
        self._program.start()
        self._program.set_obstacle(None)

    def silence_daemons(self) -> None:
        number = self._random.choice([signal.SIGSTOP, signal.SIGKILL, signal.SIGTERM])
        with contextlib.ExitStack() as repairs:
            for machine in self._machines:
                if number == signal.SIGSTOP:
                    machine.pause_daemon()
                    repairs.callback(machine.resume_daemon)
                else:
                    machine.end_daemon(number)
                    repairs.callback(machine.start_daemon)
            self._wait()

    def empty_state(self) -> None:
        self._machine.end_daemon(self._random.choice([signal.SIGKILL, signal.SIGTERM]))
        self._machine.lose_state()
        self._wait()
        self._machine.start_daemon()

    def restore_state(self) -> None:
        backup = self._machine.back_up()
        self._wait()
        self._machine.end_daemon(self._random.choice([signal.SIGKILL, signal.SIGTERM]))
        self._machine.lose_state(backup)
        self._machine.start_daemon()

    def crash_program(self) -> None:
        self._program.crash()
        self._wait()
        self._program.start()

    def spoil_program(self) -> None:
        self._program.set_health(self._random.choice([Health.SICK, Health.HANGING]))
        self._wait()
        self._program.set_health(Health.WORKING)

    def reuse_port(self) -> None:
        self._program.crash()
        time.sleep(self._random.uniform(*REUSE_SECONDS))
        self._program.start_foreign()
        self._wait()
        self._program.kill()
        self._program.start()

    def deploy(self) -> None:
        """As in docs/guide/deploys.md."""
        self._program.set_drain(Drain())
        code, errors = self._machine.command("service", "drain", self._fault.service)
        if code == OK:
            warned_of = frozenset(re.findall(r"warning: (\S+) has not confirmed", errors))
            self._program.set_drain(Drain(is_confirmed=True, warned_of=warned_of))
            self._program.stop()
            self._wait()
            self._program.start()
            self._program.set_drain(Drain())
        self._machine.insist("service", "restore", self._fault.service)
        self._program.set_drain(None)

    def cut_power(self) -> None:
        self._machine.cut_power()
        self._wait()
        self._machine.boot()

    def reboot(self) -> None:
        self._machine.shut_down()
        self._wait()
        self._machine.boot()

    def freeze_machine(self) -> None:
        self._machine.freeze()
        self._wait()
        self._machine.thaw()

    def reuse_address(self) -> None:
        """The machine is destroyed. At the end a new one gets its name and its address."""
        self._machine.cut_power()
        self._machine.lose_state()
        time.sleep(self._random.uniform(*REUSE_SECONDS))
        for program in self._machine.programs.values():
            program.start_foreign()
        self._machine.set_power(Power.FOREIGN)
        self._wait()
        self._machine.set_power(Power.OFF)
        for program in self._machine.programs.values():
            program.kill()
        self._machine.boot()

    def step_clock(self) -> None:
        self._machine.set_clock_error(self._random.choice([clocks.HOUR, -clocks.HOUR]))
        self._wait()
        self._machine.set_clock_error(0)

    def cut_off_caller(self) -> None:
        """Only this caller's host can notice that it reaches no instance."""
        servers = self._plan.servers[self._fault.service]
        if callers := [host for host in self._plan.calling if host not in servers]:
            self._damage(LinkFault(Damage.CUT, (self._random.choice(callers),), servers))

    def damage_links(self) -> None:
        hosts = tuple(self._random.sample(self._plan.hosts, len(self._plan.hosts)))
        half = len(hosts) // 2
        some, others = self._random.choice([
            (hosts[:1], hosts[1:2]), (hosts[:1], hosts[1:]), (hosts[:half], hosts[half:])])
        self._damage(LinkFault(self._random.choice(list(Damage)), some, others))

    def _damage(self, link: LinkFault) -> None:
        text = f"{link.damage.value} between {' '.join(link.some)} and {' '.join(link.others)}"
        self._switch.set_link(self._fault.number, link)
        self._journal.note(f"  {text}")
        self._wait()
        self._switch.set_link(self._fault.number, None)
        self._journal.note(f"  over: {text}")

    def _wait_for_diagnosis(self, obstacle: Obstacle) -> None:
        """Until every host shows the cause, or has been asked after the allowance."""
        problem, due = obstacle.problem(self._fault.service), time.monotonic() + DIAGNOSIS_ALLOWANCE
        while True:
            statuses = [Reading(time.monotonic(), name, problem_ids(machine))
                        for name, machine in self._fleet.items()]
            self._journal.statuses += statuses
            if statuses[0].at > due or all(problem in each.items for each in statuses):
                break
            time.sleep(1)
        self._wait()

    def _wait(self) -> None:
        end = time.monotonic() + self._fault.seconds
        while (now := time.monotonic()) < end:
            if self._fault.ends_after_page and any(
                    is_named(self._fault.service, each) for each in self._journal.polls[-1:]):
                end = min(end, now + PAGED_SECONDS)
            time.sleep(min(1, end - now))
