"""Three datacenters on one machine, for demo.py and bench/datacenters.py.

Each host is a network namespace with a daemon and a web server. Its cable ends in `Switch`, which
delays and drops packets in user space, so the kernel needs no netem, bridge or firewall.
"""

import base64
import collections
import contextlib
import ctypes
import dataclasses
import heapq
import itertools
import json
import os
import pathlib
import selectors
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator

ZONES = ("fra", "ams", "nyc")
HOSTS_PER_ZONE = 5
ROUND_TRIP_SECONDS = {frozenset(("fra", "ams")): 0.010, frozenset(("ams", "nyc")): 0.080,
                      frozenset(("fra", "nyc")): 0.090}
GOSSIP_PORT, DNS_PORT, WEB_PORT = 9471, 8600, 8080
PATIENCE_SECONDS = 90
REQUESTS_PER_SECOND = 20
REQUEST_TIMEOUT_SECONDS = 1

_FOLDER_VARIABLE = "DATACENTERS_FOLDER"
_CLONE_NEWNET, _ETH_P_IP, _SOL_PACKET, _PACKET_VNET_HDR = 0x40000000, 0x0800, 263, 15
_IP_OFFSET = 10 + 14  # Behind the headers of virtio and Ethernet.
_LIBC = ctypes.CDLL(None, use_errno=True)


class Trouble(Exception):
    """The network or a daemon does not do what it should."""


def isolate() -> pathlib.Path:
    """Runs this program again in namespaces of its own, and there returns a temporary folder.

    The kernel ends all processes of the namespaces with the first one, so nothing is left behind,
    however the program ends.
    """
    if folder := os.environ.get(_FOLDER_VARIABLE):
        return pathlib.Path(folder)
    user = [] if os.geteuid() == 0 else ["--user", "--map-root-user"]
    with tempfile.TemporaryDirectory(prefix="gv-zones-", ignore_cleanup_errors=True) as folder:
        inside = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "unshare", *user, "--net", "--pid", "--fork",
             "--kill-child", "--mount-proc", sys.executable, "-B", *sys.argv],
            env={**os.environ, _FOLDER_VARIABLE: folder, "PATH": os.environ["PATH"] + ":/usr/sbin"})
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda *_: inside.kill())
        code = inside.wait()
    sys.exit(130 if code < 0 else code)


def wait(condition: Callable[[], object], what: str) -> None:
    end = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > end:
            raise Trouble(f"not within {PATIENCE_SECONDS} s: {what}")
        time.sleep(0.05)


def _check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


@contextlib.contextmanager
def _own_network_afterwards() -> Iterator[None]:
    with open("/proc/thread-self/ns/net", "rb") as own:
        try:
            yield
        finally:
            _check(_LIBC.setns(own.fileno(), _CLONE_NEWNET))


class Host(contextlib.ExitStack):
    """`fra1` is 10.1.0.1, `nyc5` is 10.3.0.5."""

    def __init__(self, zone: str, number: int, folder: pathlib.Path, program: str) -> None:
        super().__init__()
        self.zone, self.name = zone, f"{zone}{number}"
        self.address = f"10.{ZONES.index(zone) + 1}.0.{number}"
        self._folder, self._program = folder / self.name, program
        with _own_network_afterwards():
            _check(_LIBC.unshare(_CLONE_NEWNET))
            self._namespace = self.enter_context(open("/proc/thread-self/ns/net", "rb"))
            # All cards have one hardware address and no ARP: a failed ARP request would tell the
            # sender that a host is gone, and between datacenters nothing does.
            subprocess.run(["ip", "-batch", "-"], check=True, text=True, input=(
                "link set lo up\n"
                "link add eth0 address 02:00:00:00:00:01 type veth peer name cable\n"
                f"address add {self.address}/8 dev eth0\n"
                "link set eth0 arp off up\nlink set cable up\n"))
            self.cable = self.enter_context(socket.socket(socket.AF_PACKET, socket.SOCK_RAW))
            # A veth leaves checksums unfinished. This header says so to the receiving host.
            self.cable.setsockopt(_SOL_PACKET, _PACKET_VNET_HDR, 1)
            self.cable.bind(("cable", _ETH_P_IP))
            self.listener = self.enter_context(socket.create_server((self.address, WEB_PORT)))

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Sockets, threads and processes that this thread makes meanwhile are on this host."""
        with _own_network_afterwards():
            _check(_LIBC.setns(self._namespace.fileno(), _CLONE_NEWNET))
            yield

    def start_daemon(self, *flags: str) -> None:
        services = self._folder / "services.d"
        services.mkdir(mode=0o700, parents=True)
        (services / "web.toml").touch(mode=0o600)
        (services / "web.toml").write_text(f'name = "web"\nport = {WEB_PORT}\n')
        # The scheduler shares the processor among sessions, and a real daemon has its own.
        with self.entered(), open(self._folder / "log", "wb") as log:
            self._daemon = subprocess.Popen(
                [self._program, "agent", "--name", self.name, "--config", os.devnull,
                 "--state", self._folder / "state", "--services", services,
                 "--dns-bind", f"127.0.0.1:{DNS_PORT}", "--overlay", "demo", "--profile", "lan",
                 "--bind", f"{self.address}:{GOSSIP_PORT}",
                 "--zone-label", "dc", "--label", f"dc={self.zone}", *flags],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self.callback(self._daemon.wait)
        self.callback(self._daemon.kill)

    def is_ready(self) -> bool:
        if self._daemon.poll() is not None:
            raise Trouble(f"{self.name} has ended: {(self._folder / 'log').read_text()[-2000:]}")
        return (self._folder / "state" / "run.json").exists()

    def ask(self, *command: str) -> str:
        """The output of a command of grapevine on this host."""
        with self.entered():
            done = subprocess.run(
                [self._program, *command, "--url", "http://127.0.0.1:9470", "--token-file",
                 self._folder / "state" / "token"], capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Trouble(f"{self.name}: grapevine {' '.join(command)}: {done.stderr}")
        return done.stdout

    def resolve(self, name: str) -> list[str]:
        """The addresses of `name`.grapevine.internal, from the daemon of this host."""
        labels = f"{name}.grapevine.internal.".encode().split(b".")
        question = (struct.pack("!6H", 1, 0, 1, 0, 0, 0) +
                    b"".join(bytes([len(label)]) + label for label in labels) + b"\0\1\0\1")
        with self.entered(), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as resolver:
            resolver.settimeout(PATIENCE_SECONDS)
            resolver.sendto(question, ("127.0.0.1", DNS_PORT))
            answer = resolver.recv(512)
        # Each record has 16 bytes: a pointer to the name, 10 bytes of header, and the address.
        ends = (len(question) + 16 * (index + 1) for index in range(answer[7]))
        return [socket.inet_ntoa(answer[end - 4:end]) for end in ends]


class Worker(threading.Thread):
    """Repeats `step` for the time of a `with`."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self._is_over = False

    def step(self) -> None:
        raise NotImplementedError

    def run(self) -> None:
        while not self._is_over:
            self.step()

    def __enter__(self) -> None:
        self.start()

    def __exit__(self, *_: object) -> None:
        has_failed = not self.is_alive()
        self._is_over = True
        self.join()
        if has_failed:
            raise Trouble(f"{type(self).__name__} has failed")


class Switch(Worker):
    """Carries packets between hosts. What it drops vanishes without an error."""

    def __init__(self, hosts: list[Host]) -> None:
        super().__init__()
        # Bytes of gossip by the name of the host, with the headers of IP and UDP.
        self.sent_bytes: collections.Counter[str] = collections.Counter()
        self.received_bytes: collections.Counter[str] = collections.Counter()
        self._hosts = {socket.inet_aton(host.address): host for host in hosts}
        self._cuts: set[frozenset[Host]] = set()
        self._delayed: list[tuple[float, int, Host, bytes]] = []
        self._order = itertools.count()
        self._selector = selectors.DefaultSelector()
        for host in hosts:
            self._selector.register(host.cable, selectors.EVENT_READ, host)

    def cut(self, some: Iterable[Host], others: Iterable[Host]) -> None:
        self._cuts |= {frozenset(pair) for pair in itertools.product(some, others)}

    def silence(self, hosts: Iterable[Host]) -> None:
        self.cut(hosts, self._hosts.values())

    def repair(self) -> None:
        self._cuts = set()

    def connects(self, source: Host, target: Host) -> bool:
        return source is target or frozenset((source, target)) not in self._cuts

    def step(self) -> None:
        pause = self._delayed[0][0] - time.monotonic() if self._delayed else 0.1
        for key, _ in self._selector.select(pause):
            self._take(key.data, key.data.cable.recv(1 << 16))
        while self._delayed and self._delayed[0][0] <= time.monotonic():
            _, _, target, frame = heapq.heappop(self._delayed)
            target.cable.send(frame)

    def _take(self, source: Host, frame: bytes) -> None:
        packet = frame[_IP_OFFSET:]
        target = self._hosts.get(packet[16:20])
        if target is None or not self.connects(source, target):
            return
        if packet[9] == socket.IPPROTO_UDP:
            self.sent_bytes[source.name] += len(packet)
            self.received_bytes[target.name] += len(packet)
        delay = ROUND_TRIP_SECONDS.get(frozenset((source.zone, target.zone)), 0) / 2
        heapq.heappush(self._delayed, (time.monotonic() + delay, next(self._order), target, frame))


class WebServers(Worker):
    """The instances of the service `web`. Each answers with the name of its host."""

    def __init__(self, hosts: list[Host]) -> None:
        super().__init__()
        self._selector = selectors.DefaultSelector()
        for host in hosts:
            self._selector.register(host.listener, selectors.EVENT_READ, (host, host.listener))

    def step(self) -> None:
        for key, _ in self._selector.select(0.1):
            host, stream = key.data
            if stream is host.listener:
                accepted = stream.accept()[0]
                self._selector.register(accepted, selectors.EVENT_READ, (host, accepted))
                continue
            self._selector.unregister(stream)
            with stream, contextlib.suppress(OSError):
                stream.recv(1024)
                stream.send(b"HTTP/1.0 200 OK\r\n\r\n" + host.name.encode())


class Datacenters(contextlib.ExitStack):
    """All hosts in one overlay. `flags` are for each daemon."""

    def __init__(self, folder: pathlib.Path, program: str, *flags: str) -> None:
        super().__init__()
        with contextlib.ExitStack() as parts:
            self.hosts = [parts.enter_context(Host(zone, number, folder, program))
                          for zone in ZONES for number in range(1, HOSTS_PER_ZONE + 1)]
            self.switch = Switch(self.hosts)
            parts.enter_context(self.switch)
            parts.enter_context(WebServers(self.hosts))
            key = "1:" + base64.urlsafe_b64encode(os.urandom(32)).decode().rstrip("=")
            seeds = [f"--seed={self.zone(zone)[0].address}:{GOSSIP_PORT}" for zone in ZONES]
            for host in self.hosts:
                host.start_daemon("--key", key, *seeds, *flags)
            for host in self.hosts:
                wait(lambda: host.is_ready() and self._knows_all(host), f"{host.name} knows all")
            self.push(parts.pop_all())

    def zone(self, name: str) -> list[Host]:
        return [host for host in self.hosts if host.zone == name]

    def _knows_all(self, host: Host) -> bool:
        # A lookup would make the host a reader, which pings; `wait` does not.
        answer = host.ask("service", "wait", "web", "--json")
        return len(json.loads(answer)["instances"]) == len(self.hosts)


@dataclasses.dataclass
class Request:
    sent_at: float  # By time.monotonic().
    offered: list[Host]  # What DNS has answered.
    target: Host | None  # None if it has offered nothing.
    is_answered: bool | None = None  # None while it is on its way.


class Client(Worker):
    """Resolves a name before each HTTP request. A request that hangs does not delay the next."""

    def __init__(self, world: Datacenters, host: Host, name: str) -> None:
        super().__init__()
        self.host, self.dns_name = host, name
        self.requests: list[Request] = []
        self._hosts = {each.address: each for each in world.hosts}

    def choose(self, offered: list[Host]) -> Host:
        """As most programs do. The daemon shuffles its answers."""
        return offered[0]

    def step(self) -> None:
        offered = [self._hosts[address] for address in self.host.resolve(self.dns_name)]
        request = Request(time.monotonic(), offered, self.choose(offered) if offered else None)
        self.requests.append(request)
        threading.Thread(target=self._send, args=[request], daemon=True).start()
        time.sleep(1 / REQUESTS_PER_SECOND)

    def _send(self, request: Request) -> None:
        is_answered = False
        if request.target:
            with contextlib.suppress(OSError), self.host.entered(), socket.create_connection(
                    (request.target.address, WEB_PORT), REQUEST_TIMEOUT_SECONDS) as stream:
                stream.send(b"GET / HTTP/1.0\r\n\r\n")
                is_answered = stream.recv(1024).endswith(request.target.name.encode())
        request.is_answered = is_answered
