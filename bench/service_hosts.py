"""Hosts for services.py: each a network namespace with a daemon, connected by a bridge.

Daemons are asked over their Unix sockets, so that no question passes the network under test.
"""

import contextlib
import http.client
import json
import pathlib
import socket
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / "peers"), str(HERE.parent / "tests")]

# pylint: disable=wrong-import-position
from harness.agents import KEY, Agent, all_see
from harness.daemons import BINARY
from harness.networks import Network
from harness.waiting import Failed
from sidebyside import web  # type: ignore[import]
from sidebyside.bad_day.hosts import Host  # type: ignore[import]
from sidebyside.reactor import Reactor  # type: ignore[import]

HTTP, GOSSIP_PORT = "127.0.0.1:9470", 9471
SEEDS = 3
PATIENCE_SECONDS = 60


def request(method: str, path: str, body: object = None) -> bytes:
    return web.request(method, f"/v1/overlays/bench{path}", body)


class Member(Agent):
    """The daemon of a host."""

    def __init__(self, host: Any, profile: str) -> None:
        seeds = (f"--seed=10.0.0.{seed}:{GOSSIP_PORT}" for seed in range(1, SEEDS + 1))
        super().__init__("--name", host.name, "--overlay", "bench", "--key", KEY, "--profile",
                         profile, "--bind", f"{host.address}:{GOSSIP_PORT}", *seeds,
                         overlay="bench", folder=host.folder, prefix=host.enter)
        self._host, self.name, self.address, self.http_bind = host, host.name, host.address, HTTP

    def spawn(self, *command: object) -> Any:
        """Starts another program on its host."""
        return self._host.start(".", command)

    def run_service(self, name: str, port: int = 80, *program: str) -> Any:
        """`grapevine service run`, by default with a program that never ends by itself."""
        return self.spawn(BINARY, "service", "run", name, "--id", "program", "--port", port,
                          "--url", f"http://{HTTP}", "--token-file", self.state / "token",
                          *(program or ("--", "sleep", "infinity")))

    @contextlib.contextmanager
    def silent(self) -> Iterator[None]:
        self._host.unplug()
        try:
            yield
        finally:
            self._host.plug_in()

    def open_socket(self) -> socket.socket | None:
        """To the API; nothing if the daemon does not listen."""
        stream = socket.socket(socket.AF_UNIX)
        try:
            stream.connect(str(self.state / "api.sock"))
        except OSError:
            stream.close()
            return None
        return stream

    def connect(self, timeout: float = PATIENCE_SECONDS) -> http.client.HTTPConnection:
        if not (stream := self.open_socket()):
            raise Failed(f"{self.name} does not answer: {self.log()}")
        stream.settimeout(timeout)
        connection = http.client.HTTPConnection("localhost")
        connection.sock = stream
        return connection

    def change(self, method: str, instance: str, **body: object) -> None:
        answer = self.ask_overlay(method, f"/services/{instance}", body or None)
        if answer.status >= 300:
            raise Failed(f"{self.name}: {method} {instance}: {answer.text}")


class Answers:
    """The answers on one connection to a daemon, which has one open request at most."""

    def __init__(self, reactor: Any, host: Member, take: Callable[[int, int, bytes], None],
                 on_close: Callable[[], None] | None = None) -> None:
        self._received = b""
        self._take = take
        stream = host.open_socket()
        self.connection: Any = stream and reactor.add(stream, self._read, on_close)

    @property
    def is_open(self) -> bool:
        return bool(self.connection and self.connection.is_open)

    def _read(self, now: int, data: bytes) -> None:
        answer, self._received = web.take_answer(self._received + data)
        if answer:
            self._take(now, answer.status, answer.body)


class Listing:
    """What one daemon lists as available under a name, and since when.

    A long poll is always waiting; whatever answers it is noted, and the next one asks for what
    comes after. `history`: times and instances; None: the daemon did not answer from then on.
    """

    def __init__(self, reactor: Any, host: Member, name: str) -> None:
        self.host = host
        self.history: list[tuple[int, frozenset[str] | None]] = []
        self._reactor, self.name = reactor, name
        self._answers: Answers | None = None
        self.connect()

    @property
    def listed(self) -> frozenset[str]:
        return (self.history[-1][1] if self.history else None) or frozenset()

    def connect(self) -> None:
        """Asks again if the daemon has ended since, and listens now."""
        if self._answers is None or not self._answers.is_open:
            self._answers = Answers(self._reactor, self.host, self._take, self._on_close)
            if self._answers.is_open:
                self._ask("")

    def _ask(self, query: str) -> None:
        assert self._answers
        self._answers.connection.send(request("GET", f"/services/{self.name}{query}"))

    def _take(self, now: int, status: int, body: bytes) -> None:
        if status != 200:
            self.close()  # It starts or ends: `connect` tries again.
            return
        answer = json.loads(body)
        self.history.append((now, frozenset(f'{instance["host"]}/{instance["id"]}'
                                            for instance in answer["instances"])))
        self._ask(f'?after={answer["index"]}&wait_ms=600000')

    def _on_close(self) -> None:
        if self.history and self.history[-1][1] is not None:
            self.history.append((time.monotonic_ns(), None))

    def close(self) -> None:
        if self._answers and self._answers.is_open:
            self._answers.connection.close()

    def gone_at(self, instance: str, since: int) -> int | None:
        """When it went out of the list, if it did after `since` and has not returned."""
        found = None
        for at, listed in reversed(self.history):
            if at < since or (listed is not None and instance in listed):
                break
            found = at
        return found

    def longest_absence(self, instances: Iterable[str], since: int) -> int:
        """For how many ns one of these, which were listed before, was not in an answer."""
        absent: dict[str, int] = {}
        longest = 0
        for at, listed in self.history:
            if at < since:
                continue
            for instance in instances:
                if listed is not None and instance not in listed:
                    absent.setdefault(instance, at)
                elif instance in absent:
                    longest = max(longest, at - absent.pop(instance))
        return max([longest, *(time.monotonic_ns() - at for at in absent.values())])

    def unanswered(self, since: int) -> int:
        """For how many ns the daemon did not answer."""
        return sum(self.history[index + 1][0] - at for index, (at, listed)
                   in enumerate(self.history[:-1]) if listed is None and at >= since)


class Cluster(contextlib.ExitStack):
    """Hosts that all know each other. Nothing of it remains after the `with`."""

    def __init__(self, folder: pathlib.Path, count: int, profile: str) -> None:
        super().__init__()
        self.reactor = Reactor()
        self.profile = profile
        self._folder, self._network = folder, Network()
        self.callback(self._network.end)
        self.callback(self.reactor.close)
        self.hosts: list[Member] = []
        for _ in range(count):
            self.add_host()

    def add_host(self) -> Member:
        host = Host(f"h{len(self.hosts) + 1}", self._network, self._folder)
        self.callback(host.end)
        member = Member(host, self.profile).start()
        self.callback(member.kill)
        self.hosts.append(member)
        return member

    def wait(self, condition: Callable[[], bool], what: str,
             seconds: float = PATIENCE_SECONDS, often: float = 0.005) -> None:
        if not self.reactor.run_until(condition, seconds, often):
            raise Failed(f"not within {seconds} s: {what}")

    def wait_for_all(self) -> None:
        """Until all see each other."""
        all_see({host.name: host for host in self.hosts})

    @contextlib.contextmanager
    def listings(self, name: str) -> Iterator[list[Listing]]:
        """What all hosts list under this name."""
        found = [Listing(self.reactor, host, name) for host in self.hosts]
        try:
            yield found
        finally:
            for listing in found:
                listing.close()
