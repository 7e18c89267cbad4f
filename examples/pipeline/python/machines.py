"""Starts and ends the machines of `run`. It configures none of them."""

import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

from overlay import ROLES, Failure, grapevine, wait_until

TOP = pathlib.Path(__file__).resolve().parents[1]
DESK = "127.0.0.10"
# Of one role: they have the addresses 127.0.0.X1 to X9.
MACHINES_MAX = 9
# A further job would get no partition.
JOBS_MAX = 6
PR_SET_CHILD_SUBREAPER = 36
Process = subprocess.Popen[bytes]


class Machines:
    def __init__(self, folder: pathlib.Path) -> None:
        self._folder = folder
        self._processes: list[Process] = []
        self._addresses: dict[str, str] = {}
        self._running: dict[str, Process] = {}
        self._ending: dict[str, Process] = {}
        # The programs of a killed machine become our children, so `close` can wait for them.
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)

    def spawn(self, *command: str, **options: Any) -> Process:
        """The kernel ends it with this program, whatever ends that."""
        self._processes = [each for each in self._processes if each.returncode is None]
        self._processes.append(subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *command], cwd=self._folder,
            stdin=subprocess.DEVNULL, start_new_session=True, **options))
        return self._processes[-1]

    def start_desk(self) -> None:
        """The user's own daemon: a member without a role, which serves the page."""
        (self._folder / "desk.toml").touch(0o600)
        log = self._folder / "desk.log"
        with log.open("wb") as file:
            desk = self.spawn("grapevine", "agent", "--name=desk", "--overlay=pipeline",
                              f"--bind={DESK}:9481", f"--http-bind={DESK}:9480", "--state=desk",
                              "--config=desk.toml", "--services=services.d", "--retention-age=1d",
                              "--start-patience=0s", stdout=file, stderr=file)
        is_ready = (self._folder / "desk/run.json").exists
        wait_until(lambda: is_ready() or desk.poll() is not None, 30, pause=0.05)
        if not is_ready():
            raise Failure(f"the first daemon does not start:\n{log.read_text().strip()}",
                          f"end what uses the ports 9480 and 9481 of {DESK}")

    def of_role(self, role: str) -> list[str]:
        return sorted(name for name in self._running if name.startswith(f"{role}-"))

    def size(self) -> str:
        return "/".join(str(len(self.of_role(role))) for role in ROLES)

    def add(self, roles: list[str]) -> list[str]:
        added: dict[str, str] = {}
        for role in roles:
            if role not in ROLES:
                raise Failure(f"'{role}' is not a role", f"use {', '.join(ROLES)}")
            number = 1 + sum(name.startswith(role) for name in self._addresses | added)
            if number > (JOBS_MAX if role == "samza" else MACHINES_MAX):
                raise Failure(f"at most {number - 1} machines can have the role {role}",
                              "add fewer, or start one again with: run start NAME")
            added[f"{role}-{number}"] = f"127.0.0.{ROLES.index(role) + 1}{number}"
        self._addresses |= added
        return self.start(list(added))

    def start(self, names: list[str]) -> list[str]:
        ended = self._addresses.keys() - self._running.keys() - self._ending.keys()
        names = _chosen(names, ended, "has ended")
        environment = os.environ | {"INVITATION": grapevine("invite")}
        for name in names:
            self._running[name] = self.spawn(str(TOP / "machine"), name, self._addresses[name],
                                             env=environment)
        return [f"{name} starts at {self._addresses[name]}" for name in names]

    def stop(self, names: list[str]) -> list[str]:
        return [f"{name} is being stopped" for name in self._end(names, signal.SIGTERM)]

    def kill(self, names: list[str]) -> list[str]:
        return [f"{name} is killed" for name in self._end(names, signal.SIGKILL)]

    def _end(self, names: list[str], how: signal.Signals) -> Iterator[str]:
        for name in _chosen(names, set(self._running), "runs"):
            self._ending[name] = self._running.pop(name)
            self._ending[name].send_signal(how)
            yield name

    def collect_ended(self) -> Iterator[str]:
        for machines, what in ((self._running, "has failed"), (self._ending, "is off")):
            for name in [name for name, process in machines.items() if process.poll() is not None]:
                del machines[name]
                yield f"{name} {what}"

    def close(self) -> None:
        for process in reversed(self._processes):
            process.kill()
        with contextlib.suppress(ChildProcessError):
            while True:
                os.wait()


def _chosen(names: list[str], possible: set[str], state: str) -> list[str]:
    for name in names:
        if name not in possible:
            raise Failure(f"'{name}' is not a machine that {state}",
                          f"name one of {', '.join(sorted(possible))}" if possible else
                          "add one with: run add ROLE")
    return list(dict.fromkeys(names))
