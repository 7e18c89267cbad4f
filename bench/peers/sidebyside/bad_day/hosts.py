"""A network namespace with its processes, and the faults that benchmarks give it."""

import subprocess
from collections.abc import Sequence
from pathlib import Path

from harness.daemons import environment
from harness.networks import Namespace, Network
from harness.waiting import PATIENCE, Failed
from sidebyside.processes import Process


class Host(Namespace):
    def __init__(self, name: str, network: Network, folder: Path) -> None:
        super().__init__()
        number = network.cables + 1
        self.name, self.address, self.folder = name, f"10.0.0.{number}", folder / name
        self.processes: list[Process] = []
        self._network, self._port = network, f"port{number}"
        self.folder.mkdir(parents=True)
        network.connect(self, f"{self.address}/24", card="eth0")

    def run(self, *command: object) -> None:
        try:
            subprocess.run([*self.enter, *map(str, command)], capture_output=True, text=True,
                           env=environment(), timeout=PATIENCE, check=True)
        except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as failure:
            raise Failed(f"{failure} {failure.stderr!r}") from failure

    def write(self, name: str, text: str) -> Path:
        file = self.folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def start(self, name: str, command: Sequence[object]) -> Process:
        """The process runs in the folder `name`, which also gets its log."""
        (self.folder / name).mkdir(parents=True, exist_ok=True)
        with self.entered():
            self.processes.append(Process(command, self.folder / name))
        return self.processes[-1]

    def block(self, protocols: Sequence[str], ports: Sequence[int]) -> None:
        """Drops packets from or to these ports on arrival, so that no sender gets an error."""
        for end in "sport", "dport":
            self.filter(f"iifname eth0 meta l4proto {{ {', '.join(protocols)} }} "
                        f"th {end} {{ {', '.join(map(str, ports))} }} drop")

    def unblock(self) -> None:
        self.shell("nft flush ruleset")

    def unplug(self) -> None:
        """Drops all packets in both directions, without an error for their senders."""
        self._network.ip("link", "set", self._port, "nomaster")

    def plug_in(self) -> None:
        self._network.ip("link", "set", self._port, "master", "bridge")

    def power_off(self) -> None:
        # First the cable, or the kernel would tell the others that the ports are closed.
        self.unplug()
        self._kill_processes()

    def _kill_processes(self) -> None:
        for process in self.processes:
            process.kill()
            process.reap()

    def end(self) -> None:
        self._kill_processes()
        super().end()
