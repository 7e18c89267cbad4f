"""Seven hosts with one of the systems: three seeds, three for web servers, one for the callers."""

import contextlib
import shutil
import signal
import socket
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from harness.networks import Network
from harness.waiting import Failed, eventually
from sidebyside.bad_day import callers
from sidebyside.bad_day.hosts import Host
from sidebyside.bad_day.judge import Absence, Caller
from sidebyside.bad_day.products import NGINX_EXAMPLE, Product
from sidebyside.processes import Process

NAMES = ("seed1", "seed2", "seed3", "web1", "web2", "web3", "front")
PATIENCE_SECONDS = 90
POLL_SECONDS = 0.05


def nginx(host: Host, name: str, http: str) -> list[str]:
    """Writes a configuration that uses no path outside the folder `name`; returns the command."""
    temporary = "".join(f"{kind}_temp_path temporary;\n"
                        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    config = host.write(f"{name}/nginx.conf", "daemon off;\nuser root;\npid pid;\nevents {}\n"
                        f"error_log stderr;\nhttp {{\naccess_log off;\n{temporary}{http}\n}}\n")
    return ["nginx", "-e", "stderr", "-p", str(config.parent), "-c", str(config)]


def stop(*processes: Process) -> None:
    """As an init system does: SIGTERM, and SIGKILL for a process that does not end."""
    for process in processes:
        process.ask_to_end()
    for process in processes:
        process.reap()


class Fleet:
    """`resources` ends all its processes and namespaces."""

    def __init__(self, product: Product, instances: int, folder: Path,
                 resources: contextlib.ExitStack) -> None:
        network = Network()
        resources.callback(network.end)
        self._hosts = [Host(name, network, folder) for name in NAMES]
        for host in self._hosts:
            resources.callback(host.end)
        self._seeds = self._hosts[:3]
        self.web, self.front = self._hosts[3:3 + instances], self._hosts[-1]
        self.product = product
        self.daemons: dict[Host, Process] = {}
        self.servers: dict[Host, Process] = {}
        self.absences: list[Absence] = []
        for host in self.web:
            self.start_server(host)
            product.define_service(host)
        for host in self._hosts:
            self.start_daemon(host)
        self._start_proxy(resources)
        with self.front.entered():
            self.callers = callers.Callers(product.dns_name)
        resources.callback(self.callers.close)

    def _start_proxy(self, resources: contextlib.ExitStack) -> None:
        upstream = self.front.write("proxy/upstream.conf",
                                    "upstream web { server 127.0.0.1:1 down; }\n")
        command = nginx(self.front, "proxy",
                        f"include upstream.conf;\nserver {{ listen {callers.PROXY_PORT};\n"
                        "location / { proxy_pass http://web; proxy_connect_timeout 1s; } }")
        # SIGKILL would leave its worker running.
        resources.callback(stop, self.front.start("proxy", command))
        pid = upstream.with_name("pid")
        self._wait(pid.exists, "nginx starts")
        # consul-template would wait for longer and longer while there is no leader.
        with self.front.entered():
            self._wait(lambda: callers.resolve(self.product.dns_name), "DNS has an instance")
        script = shutil.copyfile(NGINX_EXAMPLE / "reload-nginx.sh", pid.with_name("reload.sh"))
        self.front.start("renderer", self.product.renderer(
            self.front, upstream, [*command, "-t"], ["sh", str(script), str(pid)]))

    def start_server(self, host: Host, answer: str = "") -> None:
        text = answer or host.name
        command = nginx(host, "server",
                        f'server {{ listen {callers.WEB_PORT}; return 200 "{text}"; }}')
        self.servers[host] = host.start("server", [*command, "-g", "master_process off;"])
        self._wait_for_port(host, callers.WEB_PORT)

    def start_daemon(self, host: Host) -> None:
        self.daemons[host] = host.start("daemon", self.product.daemon(host, self._seeds))
        self._wait_for_port(host, callers.API_PORT)

    def freeze_web_daemons(self, seconds: float) -> None:
        for host in self.web:
            self.daemons[host].signal(signal.SIGSTOP)
        time.sleep(seconds)
        for host in self.web:
            self.daemons[host].signal(signal.SIGCONT)

    @contextlib.contextmanager
    def own_daemon_away(self) -> Iterator[None]:
        """Stops the callers' daemon, and starts it again afterwards."""
        absence = Absence(tuple(Caller), time.monotonic())
        self.absences.append(absence)
        stop(self.daemons[self.front])
        yield
        self.start_daemon(self.front)
        absence.ended = time.monotonic()

    def wait_until_all_serve(self) -> None:
        """Until each caller has had an answer from each instance, from now on."""
        begun, names = time.monotonic(), {host.name for host in self.web}
        for caller in Caller:
            self._wait(lambda: names <= {request.server for request in self.callers.requests(caller)
                                         if request.begun > begun},
                       f"the caller {caller.value} reaches all instances")

    def check_processes(self) -> None:
        for host in self._hosts:
            for process in host.processes:
                if process.has_ended_by_itself():
                    raise Failed(f"{self.product.name}: the {process.folder.name} of {host.name} "
                                 f"has ended: {process.last_words()}")

    def _wait_for_port(self, host: Host, port: int) -> None:
        def accepts() -> bool:
            with host.entered(), socket.socket() as probe:
                return probe.connect_ex((callers.LOOPBACK, port)) == 0
        self._wait(accepts, f"{host.name} listens on port {port}")

    def _wait(self, condition: Callable[[], object], what: str) -> None:
        def holds() -> object:
            self.check_processes()
            return condition()
        eventually(holds, f"{self.product.name}: {what}", PATIENCE_SECONDS, POLL_SECONDS)
