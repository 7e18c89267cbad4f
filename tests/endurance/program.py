"""The process of one instance. Each change of it is recorded in the journal."""

import os
import pathlib
import select
import signal
import subprocess
import sys
from collections.abc import Callable

from harness.daemons import BINARY
from harness.waiting import PATIENCE
from journal import Journal
from truth import NEEDS, PORTS, WRAPPED_SERVICE, Drain, Health, Instance, Obstacle

SERVER = (sys.executable, "-IS", pathlib.Path(__file__).with_name("server.py"))
SIGNALS = {Health.WORKING: (signal.SIGUSR2, signal.SIGCONT), Health.SICK: (signal.SIGUSR1,),
           Health.HANGING: (signal.SIGSTOP,), Health.ENDED: (signal.SIGKILL,)}


class Program:
    process: subprocess.Popen[str]  # The server, or the `service run` around it.

    def __init__(self, instance: Instance, journal: Journal,
                 spawn: Callable[..., subprocess.Popen[str]]) -> None:
        self.instance, self._journal, self._spawn = instance, journal, spawn
        self._server = -1  # A descriptor of the server's process.

    def start(self, address: str = "") -> None:
        name = self.instance.service
        wrapper = (BINARY, "service", "run", name, *self.flags(), "--")
        self._launch(*(wrapper if name == WRAPPED_SERVICE else ()), *SERVER, name, PORTS[name],
                     address)
        self._record(Health.WORKING)

    def start_foreign(self) -> None:
        """Gives the port to another program, until `kill`."""
        self._launch(*SERVER, "foreign", PORTS[self.instance.service])
        self._note("another program has its port")

    def flags(self) -> tuple[object, ...]:
        name = self.instance.service
        return "--port", PORTS[name], "--http", f"/health/{name}", "--needs", NEEDS.get(name)

    def set_health(self, health: Health) -> None:
        for number in SIGNALS[health]:
            signal.pidfd_send_signal(self._server, number)
        self._record(health)

    def set_drain(self, drain: Drain | None) -> None:
        self._journal.history.change(drains={self.instance: drain})
        self._note("not drained" if drain is None else
                   "its drain is confirmed" if drain.is_confirmed else "it may be drained")

    def set_obstacle(self, obstacle: Obstacle | None) -> None:
        self._journal.history.change(obstacles={self.instance: obstacle})
        self._note(f"obstacle: {obstacle.name.lower() if obstacle else 'none'}")

    def crash(self) -> None:
        self.set_health(Health.ENDED)
        self._reap()

    def kill(self) -> None:
        """Unlike after a crash, `service run` cannot report the end."""
        self.process.send_signal(signal.SIGSTOP)
        self.set_health(Health.ENDED)
        self.process.kill()
        self._reap()

    def stop(self) -> None:
        """`service run` first drains the instance."""
        drain = self._journal.history.now.drains.get(self.instance)
        self._journal.history.change(drains={self.instance: drain or Drain()})
        self.process.terminate()
        self._wait_for(self._server, "end")
        self._record(Health.ENDED)
        self._journal.history.change(drains={self.instance: drain})
        self._reap()

    def _launch(self, *command: object) -> None:
        self.process = self._spawn(self.instance.service, *command)
        assert self.process.stdout
        self._wait_for(self.process.stdout.fileno(), "start")
        self._server = os.pidfd_open(int(self.process.stdout.readline()))

    def _reap(self) -> None:
        self._wait_for(self._server, "end")
        os.close(self._server)
        self.process.communicate(timeout=2 * PATIENCE)

    def _wait_for(self, descriptor: int, verb: str) -> None:
        assert select.select([descriptor], [], [], 2 * PATIENCE)[0], (
            f"{self.instance} does not {verb}")

    def _record(self, health: Health) -> None:
        self._journal.history.change(health={self.instance: health})
        self._note(health.name.lower())

    def _note(self, text: str) -> None:
        self._journal.note(f"  {self.instance.service} on {self.instance.host}: {text}")
