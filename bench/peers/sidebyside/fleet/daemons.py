"""The daemons of one system on loopback. Both systems are asked through Consul's API."""

import http.client
import json
import os
import re
import signal
import subprocess
from collections.abc import Container, Iterable
from pathlib import Path

from harness.agents import KEY
from harness.daemons import BINARY
from harness.waiting import Failed, eventually
from sidebyside import processes
from sidebyside.systems.consul import Consul

SEEDS = 3  # Consul's servers.
HOSTS_MAX = 1000
REQUEST_SECONDS = 120


def address(host: int) -> str:
    return f"127.0.{1 + host // 200}.{1 + host % 200}"


def ask(host: int, path: str, body: object = None) -> tuple[bytes, str] | None:
    """The body and the index of a successful answer."""
    connection = http.client.HTTPConnection(address(host), 8500, timeout=REQUEST_SECONDS)
    try:
        connection.request("GET" if body is None else "PUT", "/v1/" + path,
                           None if body is None else json.dumps(body))
        answer = connection.getresponse()
        if answer.status != 200:
            return None
        return answer.read(), answer.getheader("X-Consul-Index", "0")
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def register(host: int) -> None:
    """One instance of `web`, and nine of a hundred other services, one after the other."""
    for name in ["web", *(f"app{(host + 7 * number) % 100}" for number in range(9))]:
        service = {"Name": name, "Port": 8001, "Address": address(host), "Tags": ["v1"]}
        eventually(lambda: ask(host, "agent/service/register", service),
                   f"h{host} registers {name}", REQUEST_SECONDS, pause=0.2)


class Daemons:
    program: str
    # In a log; each captures the number of the host.
    death: re.Pattern[bytes]
    arrival: re.Pattern[bytes]

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.running: dict[int, processes.Process] = {}
        self._ended_seconds = 0.0
        self._read_bytes: dict[int, int] = {}

    def arguments(self, host: int, folder: Path) -> list[str]:
        raise NotImplementedError

    def start(self, hosts: Iterable[int]) -> None:
        for host in hosts:
            folder = self.folder / f"h{host}"
            folder.mkdir(parents=True, exist_ok=True)
            self.running[host] = processes.Process(
                [self.program, "agent", *self.arguments(host, folder)], folder)

    def prepare(self) -> None:
        """All are members, and nothing is measured yet."""

    def send(self, hosts: Iterable[int], number: int) -> None:
        for host in hosts:
            self.running[host].signal(number)

    def end(self, hosts: Iterable[int], number: int = signal.SIGKILL) -> None:
        ending = [self.running.pop(host) for host in list(hosts)]
        ending = [process for process in ending if not process.has_ended()]
        for process in ending:
            process.signal(number)
        for process in ending:
            # Its processor time can be read until it is reaped.
            os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
            self._ended_seconds += processes.cpu_seconds(process.pid)
            process.reap()

    def cpu_seconds(self) -> float:
        for host, process in self.running.items():
            if process.has_ended_by_itself():
                raise Failed(f"h{host} has ended: {process.last_words()}")
        return self._ended_seconds + sum(float(processes.cpu_seconds(process.pid))
                                         for process in self.running.values())

    def heap_bytes(self) -> list[int]:
        return [int(line.split()[1]) * 1024 for process in self.running.values()
                for line in Path(f"/proc/{process.pid}/status").read_text().splitlines()
                if line.startswith("RssAnon")]

    def take_false_deaths(self, witnesses: Iterable[int], running: Container[int]) -> set[int]:
        """The hosts that any witness has logged as dead since the last call, although they ran all
        the time or had just returned."""
        dead = set()
        for host in witnesses:
            log = (self.folder / f"h{host}" / "log").read_bytes()
            start = self._read_bytes.get(host, 0)
            arrived = {int(found[1]): found.start()
                       for found in reversed(list(self.arrival.finditer(log, start)))}
            for found in self.death.finditer(log, start):
                if int(found[1]) in running or arrived.get(int(found[1]), len(log)) < found.start():
                    dead.add(int(found[1]))
            self._read_bytes[host] = len(log)
        return dead


class GrapevineDaemons(Daemons):
    program = BINARY
    death = re.compile(rb": h(\d+) died")
    arrival = re.compile(rb": h(\d+) returned")

    def arguments(self, host: int, folder: Path) -> list[str]:
        own = address(host)
        (folder / "config.toml").write_text(f'[http]\nbind = "{own}:9470"\n'
                                            f'[consul]\nbind = "{own}:8500"\n'
                                            'anonymous = "publish"\n')
        return ["--config", "config.toml", "--services", "none", "--state", str(folder / "state"),
                "--name", f"h{host}", "--overlay", "fleet", "--bind", f"{own}:9471",
                "--key", KEY, *(f"--seed={address(seed)}:9471" for seed in range(SEEDS))]


class AdmittedDaemons(GrapevineDaemons):
    """Grapevine with admission, and a role that every reader checks."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self._operator = subprocess.check_output(
            [self.program, "operator", "new", "--out", folder / "ops.key"], text=True).strip()

    def arguments(self, host: int, folder: Path) -> list[str]:
        return [*super().arguments(host, folder), f"--operator={self._operator}"]

    def prepare(self) -> None:
        for order in ("admission role app --service web --service app*", "admit * --role app",
                      "admission enforce"):
            subprocess.run([self.program, *order.split(), "--timeout", "2m",
                            "--operator-key", self.folder / "ops.key"], check=True,
                           env={"GRAPEVINE_STATE": str(self.folder / "h0/state")},
                           stdout=subprocess.DEVNULL)


class ConsulDaemons(Daemons):
    program = Consul.program
    death = re.compile(rb"EventMemberFailed: h(\d+) ")
    arrival = re.compile(rb"EventMemberJoin: h(\d+) ")

    def arguments(self, host: int, folder: Path) -> list[str]:
        # On loopback, all connections come from one address.
        return ["-node", f"h{host}", "-data-dir", "state", "-bind", address(host),
                "-client", address(host), "-hcl", "disable_update_check = true",
                "-hcl", "limits { rpc_max_conns_per_client = 0 }", "-retry-interval=1s",
                *(f"-retry-join={address(seed)}" for seed in range(SEEDS)),
                *(["-server", "-bootstrap-expect", str(SEEDS)] if host < SEEDS else [])]


SYSTEMS: dict[str, type[Daemons]] = {"grapevine": GrapevineDaemons, "admission": AdmittedDaemons,
                                     "consul": ConsulDaemons}
