"""Hosts as network namespaces on one switch, which has no link to any other network."""

import contextlib
import ctypes
import os
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

from daemons import environment
from sidebyside.processes import Process
from sidebyside.trouble import Trouble

COMMAND_SECONDS = 60
_CLONE_NEWNET = 0x40000000
_OWN_NETWORK = "/proc/thread-self/ns/net"
_LIBC = ctypes.CDLL(None, use_errno=True)


def _check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


@contextlib.contextmanager
def _own_network_afterwards() -> Iterator[None]:
    with open(_OWN_NETWORK, "rb") as own:
        try:
            yield
        finally:
            _check(_LIBC.setns(own.fileno(), _CLONE_NEWNET))


class Namespace:
    def __init__(self) -> None:
        with _own_network_afterwards():
            _check(_LIBC.unshare(_CLONE_NEWNET))
            self._descriptor = os.open(_OWN_NETWORK, os.O_RDONLY)
        self.path = f"/proc/{os.getpid()}/fd/{self._descriptor}"

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Sockets, threads and processes that this thread makes meanwhile are in the namespace."""
        with _own_network_afterwards():
            _check(_LIBC.setns(self._descriptor, _CLONE_NEWNET))
            yield

    def run(self, *command: object, text: str = "") -> None:
        words = [str(word) for word in command]
        try:
            with self.entered():
                done = subprocess.run(words, input=text, capture_output=True, text=True,
                                      env=environment(), timeout=COMMAND_SECONDS, check=False)
        except subprocess.TimeoutExpired as failure:
            raise Trouble(str(failure)) from failure
        if done.returncode != 0:
            raise Trouble(f"{' '.join(words)}: {(done.stdout + done.stderr).strip()}")

    def ip(self, *lines: str) -> None:
        self.run("ip", "-batch", "-", text="\n".join([*lines, ""]))

    def close(self) -> None:
        os.close(self._descriptor)


class Switch(Namespace):
    def __init__(self) -> None:
        super().__init__()
        self.ip("link add name lan up type bridge")


class Host(Namespace):
    def __init__(self, name: str, number: int, switch: Switch, folder: Path) -> None:
        super().__init__()
        self.name, self.address, self.folder = name, f"10.0.0.{number}", folder / name
        self.processes: list[Process] = []
        self._switch = switch
        switch.ip(f"link add name {name} type veth peer name eth0 netns {self.path}",
                  f"link set dev {name} master lan up")
        self.ip("link set lo up", f"address add {self.address}/24 dev eth0", "link set eth0 up")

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
        rules = "".join(f"iifname eth0 {protocol} {end} {port} drop\n"
                        for protocol in protocols for end in ("sport", "dport") for port in ports)
        self.run("nft", "-f", "-", text="table ip fault {\nchain arrival {\n"
                 f"type filter hook input priority 0\n{rules}}}\n}}\n")

    def unblock(self) -> None:
        self.run("nft", "delete table ip fault")

    def power_off(self) -> None:
        # First the cable, or the kernel would tell the others that the ports are closed.
        self._switch.ip(f"link set dev {self.name} nomaster")
        self._kill_processes()

    def plug_in(self) -> None:
        self._switch.ip(f"link set dev {self.name} master lan")

    def _kill_processes(self) -> None:
        for process in self.processes:
            process.kill()
            process.reap()

    def close(self) -> None:
        self._kill_processes()
        super().close()
