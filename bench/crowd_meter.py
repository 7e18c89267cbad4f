"""Measures the processor time of a daemon's API thread during an action, for crowd.py."""

import pathlib
import subprocess
import sys
from collections.abc import Callable

import crowd_probe
from crowd_fleet import PATIENCE, RealDaemon
from harness.waiting import Failed, eventually


class Meter:
    def __init__(self, daemon: RealDaemon) -> None:
        self._pid, self._dns = daemon.pid, daemon.run_file["dns"]
        self.resolve = crowd_probe.Resolver(self._dns).resolve
        self.lacks_priority = False

    def _used_when_asleep_ms(self) -> float:
        stat = pathlib.Path(f"/proc/{self._pid}/task/{self._pid}/stat")
        eventually(lambda: stat.read_text().rpartition(")")[2].split()[0] == "S",
                   "the API thread sleeps", PATIENCE, crowd_probe.PAUSE)
        return crowd_probe.used_ms(self._pid)

    def cost_ms(self, action: Callable[[], object]) -> float:
        """The processor time from the start of `action` until the thread sleeps after its end."""
        before = self._used_when_asleep_ms()
        action()
        return self._used_when_asleep_ms() - before

    def longest_turn_ms(self, action: Callable[[], object]) -> float:
        """The most processor time between two DNS answers, during `action`."""
        with subprocess.Popen([sys.executable, crowd_probe.__file__, str(self._pid), self._dns],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as probe:
            assert probe.stdin and probe.stdout
            self.lacks_priority |= "without priority" in probe.stdout.readline()
            action()
            probe.stdin.close()
            longest = probe.stdout.read()
        if probe.returncode != 0:
            raise Failed(f"the DNS probe has ended with {probe.returncode}")
        return float(longest)
