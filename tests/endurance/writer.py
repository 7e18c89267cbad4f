"""Writes at random hosts, and records what was acknowledged and what each host showed."""

import contextlib
import http.client
import itertools
import pathlib
import random
import threading
import time
from collections.abc import Iterable
from typing import Any

from harness.daemons import OK
from harness.watches import CONNECTION_ERRORS
from journal import Journal, Reading, Write
from machine import Machine

PAUSE_SECONDS = 1
TIMEOUT_SECONDS = 3
# Nobody calls this service. Its instances are registered, drained and deregistered.
SPARE = "spare"
# Each increment is a bit of its own. The odd bits stay free, and show one that counts twice.
COUNTER_BITS = 48


def get(machine: Machine, path: str) -> Any:
    answer = machine.daemon.ask_overlay("GET", path, timeout=TIMEOUT_SECONDS)
    if answer.status != 200:
        raise http.client.HTTPException(f"{machine.name}: GET {path}: {answer.text.strip()}")
    return answer.json


def map_items(machine: Machine) -> frozenset[str]:
    """An item is the key, a space, and the value, element or bit."""
    items: set[str] = set()
    for entry in get(machine, "/state?limit=1000")["entries"]:
        parts = [bit for bit in range(COUNTER_BITS) if int(entry.get("count", 0)) >> bit & 1]
        parts += entry.get("elements", []) + ([entry["value"]] if entry.get("value") else [])
        items.update(f"{entry['key']} {part}" for part in parts)
    return frozenset(items)


def spare_items(statuses: dict[str, str]) -> frozenset[str]:
    return frozenset(f"{name} {status}" for name, status in statuses.items()
                     if name.startswith(SPARE))


def own_spare_items(machine: Machine) -> frozenset[str]:
    return spare_items({each["service"]["id"]: each["status"]
                        for each in get(machine, "/local-services")["services"]})


def listed_spare_items(machine: Machine) -> frozenset[str]:
    answer = get(machine, f"/services/{SPARE}")
    return spare_items({each["id"]: each["status"]
                        for each in answer["instances"] + answer["missing"]})


class Writer(threading.Thread):
    def __init__(self, seed: int, machines: list[Machine], journal: Journal,
                 operator_key: pathlib.Path) -> None:
        super().__init__(daemon=True)
        self._machines, self._journal, self._operator_key = machines, journal, operator_key
        self._random = random.Random(seed)
        self._numbers = itertools.count(1)
        self._bits = itertools.count(step=2)
        self._removed: set[str] = set()
        self._is_ending = threading.Event()
        self.pause = threading.Lock()  # Nothing is written while another thread holds it.

    def run(self) -> None:
        weights = {self._put: 6, self._overwrite: 3, self._delete_value: 3, self._increment: 4,
                   self._add_element: 3, self._remove_element: 2, self._register: 3,
                   self._drain: 2, self._deregister: 2, self._fill_cache: 2, self._wipe_cache: 0.3}
        while not self._is_ending.wait(PAUSE_SECONDS):
            machine = self._random.choice(self._machines)
            write, = self._random.choices(list(weights), list(weights.values()))
            if machine.daemon_runs:
                with self.pause, contextlib.suppress(*CONNECTION_ERRORS):
                    self._journal.readings.append(
                        Reading(time.monotonic(), machine.name, map_items(machine)))
                    write(machine)

    def end(self) -> None:
        self._is_ending.set()
        self.join()

    def replace_erased_spare(self) -> None:
        """Status rightly misses a service whose last registration was in a lost state folder."""
        if self._journal.history.now.disk_losses:
            self._register(self._machines[0])

    def _put(self, machine: Machine) -> None:
        key = f"value.{next(self._numbers)}"
        self._send(machine, "PUT", f"/state/{key}", {"value": "new"}, adds=[f"{key} new"])

    def _overwrite(self, machine: Machine) -> None:
        if old := self._choose(self._shown("value.")):
            key, value = old.split()[0], f"v{next(self._numbers)}"
            self._send(machine, "PUT", f"/state/{key}", {"value": value},
                       adds=[f"{key} {value}"], removes=[old])

    def _delete_value(self, machine: Machine) -> None:
        if old := self._choose(self._shown("value.")):
            self._send(machine, "DELETE", f"/state/{old.split()[0]}", removes=[old])

    def _increment(self, machine: Machine) -> None:
        number, bit = divmod(next(self._bits), COUNTER_BITS)
        self._send(machine, "PUT", f"/state/counter.{number}", {"add": 1 << bit},
                   adds=[f"counter.{number} {bit}"])

    def _add_element(self, machine: Machine) -> None:
        element = f"e{next(self._numbers)}"
        self._send(machine, "PUT", "/state/set", {"elements_add": [element]},
                   adds=[f"set {element}"])

    def _remove_element(self, machine: Machine) -> None:
        if old := self._choose(self._shown("set ")):
            self._send(machine, "PUT", "/state/set", {"elements_remove": old.split()[1:]},
                       removes=[old])

    def _register(self, machine: Machine) -> None:
        port = 10000 + next(self._numbers)
        self._send(machine, "PUT", f"/services/{SPARE}-{port}",
                   {"name": SPARE, "port": port, "metadata": {"grapevine_optional": "true"}},
                   adds=[f"{SPARE}-{port} passing"])

    def _drain(self, machine: Machine) -> None:
        if old := self._choose(each for each in own_spare_items(machine) if "passing" in each):
            name = old.split()[0]
            self._send(machine, "PUT", f"/services/{name}/maintenance", {},
                       adds=[f"{name} maintenance"], removes=[old])

    def _deregister(self, machine: Machine) -> None:
        if old := self._choose(own_spare_items(machine)):
            self._send(machine, "DELETE", f"/services/{old.split()[0]}", removes=[old])

    def _fill_cache(self, machine: Machine) -> None:
        """Any concurrent wipe may remove this key, so only its return counts as a loss."""
        key = f"cache.{next(self._numbers)}"
        self._journal.writes.append(Write(time.monotonic(), machine.name, is_acknowledged=False,
                                          adds=frozenset([f"{key} new"])))
        self._send(machine, "PUT", f"/state/{key}", {"value": "new"})

    def _wipe_cache(self, machine: Machine) -> None:
        began = time.monotonic()
        code, _ = machine.command("wipe", "--operator-key", self._operator_key, "state:cache.")
        self._journal.note(f"  {machine.name}: a wipe exits with {code}")
        self._journal.writes.append(
            Write(began, machine.name, code == OK, removes=frozenset(self._shown("cache."))))

    def _shown(self, prefix: str) -> list[str]:
        return [each for each in self._journal.readings[-1].items if each.startswith(prefix)]

    def _choose(self, items: Iterable[str]) -> str | None:
        """Each item is replaced only once, so that no two writes to one value are concurrent."""
        choices = sorted(set(items) - self._removed)
        return self._random.choice(choices) if choices else None

    def _send(self, machine: Machine, method: str, path: str, body: object = None,
              adds: Iterable[str] = (), removes: Iterable[str] = ()) -> None:
        began, is_acknowledged = time.monotonic(), False
        with contextlib.suppress(*CONNECTION_ERRORS):
            answer = machine.daemon.ask_overlay(method, path, body, timeout=TIMEOUT_SECONDS)
            assert answer.status != http.client.BAD_REQUEST, answer.text
            is_acknowledged = answer.status < 300
        self._removed.update(removes)
        self._journal.writes.append(
            Write(began, machine.name, is_acknowledged, frozenset(adds), frozenset(removes)))
