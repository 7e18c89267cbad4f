#!/usr/bin/env python3
"""Costs that must not grow with the wrong thing, or stay near those of Redis and NATS.

A row has the time of some work, the time of the work that it is compared with, and their ratio. The
two sides take turns, and each figure is the median of the runs. The benchmark misses its goal if a
ratio is above its limit. GRAPEVINE_BINARY is the program.
"""

import argparse
import asyncio
import concurrent.futures
import contextlib
import dataclasses
import http.client
import importlib
import itertools
import json
import multiprocessing
import resource
import socket
import statistics
import sys
import time
from collections.abc import Awaitable, Callable, Iterator
from multiprocessing.synchronize import Event
from pathlib import Path

from other_systems import (PROJECT, PYTHON_CLIENTS, connect, connect_to_nats,
                           install_python_clients, nats_event, receive, start_nats, start_redis)

sys.path[:0] = [str(PROJECT / "clients/python"), str(PYTHON_CLIENTS)]

import grapevine
import grapevine.aio
from dashboards import masked
from goals import MISSED
from harness import batches
from harness.agents import Agent
from harness.daemons import BINARY, NO_DEATHS, end_with_parent
from harness.overlays import Overlay
from harness.processes import Processes
from harness.waiting import PATIENCE, Failed, becomes
from state_return import write

API = "/v1/overlays/demo"
CONSUL = ("--consul-bind", "127.0.0.1:0", "--consul-anonymous", "publish")
MARKER = "@@@"  # Nothing but a payload has it.
PAYLOAD = MARKER.ljust(100, "x")
LARGE_VALUE = b"x" * 65536
BURST_EVENTS, BATCH_EVENTS, PIPELINED_EVENTS = 10_000, 1000, 200
TASK_COUNT, QUERIES_PER_TASK = 16, 20
SMALL_COUNT = 10  # The keys or instances of a small side.

Work = Callable[[], object]


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    work: Work
    baseline_name: str
    baseline: Work
    ratio_max: float


class Servers(contextlib.ExitStack):
    """The servers and clients of one group of rows."""

    def __init__(self, percent: int) -> None:
        super().__init__()
        self._percent = percent

    def scaled(self, count: int) -> int:
        return count * self._percent // 100

    def daemon(self) -> Agent:
        agent: Agent = self.enter_context(
            Agent("--overlay", "demo", "--bind", "127.0.0.1:0", *CONSUL, *NO_DEATHS))
        return agent

    def client(self, daemon: Agent) -> grapevine.Client:
        return self.enter_context(grapevine.Client(state=daemon.state))

    def requests(self, daemon: Agent, listener: str = "http") -> Callable[..., bytes]:
        """Makes requests on one connection, because a new one would hide a small cost."""
        connection = http.client.HTTPConnection(daemon.run_file[listener], timeout=PATIENCE)
        self.callback(connection.close)
        token = {"Authorization": f"Bearer {daemon.token}"} if listener == "http" else {}

        def request(method: str, path: str, body: object = b"") -> bytes:
            kind = "octet-stream" if isinstance(body, bytes) else "json"
            connection.request(method, path, body if isinstance(body, bytes) else json.dumps(body),
                               token | {"Content-Type": f"application/{kind}"})
            response = connection.getresponse()
            content = response.read()
            if response.status >= 300:
                raise Failed(f"{method} {path}: {content!r}")
            return content
        return request

    def stream(self, daemon: Agent, path: str, headers: str = "", status: int = 200
               ) -> socket.socket:
        return self.enter_context(connect(
            int(daemon.run_file["http"].rpartition(":")[2]),
            f"GET {API}/{path} HTTP/1.1\r\nHost: localhost\r\n{headers}"
            f"Authorization: Bearer {daemon.token}\r\n\r\n", b"HTTP/1.1 %d" % status))

    def websocket(self, daemon: Agent) -> socket.socket:
        return self.stream(daemon, "stream", "Connection: Upgrade\r\nUpgrade: websocket\r\n"
                           f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\n", 101)


def expect(found: object, wanted: object) -> None:
    if found != wanted:
        raise Failed(f"{found!r:.200} instead of {wanted!r:.200}")


def fill(daemon: Agent, count: int) -> None:
    write(daemon, [f"app/{number}" for number in range(count)], PAYLOAD)


# -- Events ---------------------------------------------------------------------------------------

def burst(send: Work, subscriber: socket.socket) -> Work:
    def work() -> None:
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            sending = thread.submit(send)
            receive(subscriber, MARKER.encode(), BURST_EVENTS)
            sending.result()
    return work


def burst_of_batches(servers: Servers, daemon: Agent, subscriber: socket.socket) -> Work:
    request = servers.requests(daemon)
    batch = batches.entry("news", PAYLOAD.encode()) * BATCH_EVENTS
    return burst(lambda: [request("POST", f"{API}/batches", batch)
                          for _ in range(BURST_EVENTS // BATCH_EVENTS)], subscriber)


def subscribers(servers: Servers) -> Iterator[Row]:
    def beside(count: int) -> Work:
        daemon = servers.daemon()
        for number in range(count):
            servers.stream(daemon, f"events?topic=other{number}")
        return burst_of_batches(servers, daemon, servers.stream(daemon, "events?topic=news"))

    count = servers.scaled(1000)
    yield Row(f"a burst beside {count:,} other subscribers", beside(count), "beside none",
              beside(0), 1.3)


def websocket(servers: Servers) -> Iterator[Row]:
    def pipelined(connection: socket.socket, data: bytes, marker: bytes, count: int) -> Work:
        def work() -> None:
            connection.sendall(data)
            receive(connection, marker, count)
        return work

    daemon, port = servers.daemon(), start_nats(servers)
    source = servers.enter_context(connect_to_nats(port))
    sink = servers.enter_context(connect_to_nats(port, "news"))
    subscriber = servers.websocket(daemon)
    subscriber.sendall(masked(json.dumps({"type": "subscribe", "id": "1", "topics": ["news"]})))
    receive(subscriber, b'"subscribed"')
    events = nats_event("news", PAYLOAD) * BURST_EVENTS
    yield Row("WebSocket: read a burst", burst_of_batches(servers, daemon, subscriber),
              "NATS", burst(lambda: source.sendall(events), sink), 3)
    frame = masked(json.dumps({"type": "publish", "id": "1", "topic": "other", "payload": PAYLOAD}))
    count = PIPELINED_EVENTS
    yield Row(f"WebSocket: publish {count} events",
              pipelined(servers.websocket(daemon), frame * count, b'"published"', count), "NATS",
              pipelined(source, nats_event("other", PAYLOAD) * count + b"PING\r\n", b"PONG", 1), 10)


def serve_queries(state: Path, nats_port: int, ready: Event) -> None:
    """Answers for both systems, in a process of its own."""
    import nats  # type: ignore[import]

    async def answer(query: grapevine.Query) -> bytes:
        return query.payload

    async def serve() -> None:
        async with grapevine.aio.Client(state=state) as ours:
            await ours.serve("echo", answer)
            theirs = await nats.connect(f"nats://127.0.0.1:{nats_port}")
            requests = await theirs.subscribe("echo")
            await theirs.flush()
            ready.set()
            async for request in requests.messages:
                await request.respond(request.data)

    end_with_parent()
    asyncio.run(serve())


def queries(servers: Servers) -> Iterator[Row]:
    import nats

    def from_tasks(ask: Callable[[], Awaitable[object]]) -> Work:
        async def task() -> None:
            for _ in range(QUERIES_PER_TASK):
                await ask()

        async def tasks() -> None:
            await asyncio.gather(*(task() for _ in range(TASK_COUNT)))
        return lambda: run(tasks())

    async def ask() -> None:
        expect(len((await ours.ask("echo", PAYLOAD)).answers), 1)

    daemon, port = servers.daemon(), start_nats(servers)
    spawn = multiprocessing.get_context("spawn")
    ready = spawn.Event()
    answerer = spawn.Process(target=serve_queries, args=(daemon.state, port, ready))
    answerer.start()
    servers.callback(answerer.kill)
    if not ready.wait(PATIENCE):
        raise Failed("the process that answers has not started")
    run = servers.enter_context(contextlib.closing(asyncio.new_event_loop())).run_until_complete
    ours = grapevine.aio.Client(state=daemon.state)
    theirs = run(nats.connect(f"nats://127.0.0.1:{port}"))
    servers.callback(lambda: (run(ours.close()), run(theirs.close())))
    yield Row(f"asyncio: {TASK_COUNT} tasks ask {QUERIES_PER_TASK} times", from_tasks(ask), "NATS",
              from_tasks(lambda: theirs.request("echo", PAYLOAD.encode(), PATIENCE)), 4)


# -- Keys -----------------------------------------------------------------------------------------

def values(servers: Servers) -> Iterator[Row]:
    import redis  # type: ignore[import]

    # Like the daemon, this Redis answers a write when it is on the disk.
    port = start_redis(servers, "--appendonly", "yes", "--appendfsync", "always",
                       "--auto-aof-rewrite-percentage", "0")
    ours, theirs = servers.client(servers.daemon()), redis.Redis("127.0.0.1", port)
    servers.callback(theirs.close)
    yield Row("Python: put 64 KiB", lambda: ours.put("key", LARGE_VALUE),
              "Redis", lambda: theirs.set("key", LARGE_VALUE), 3)
    yield Row("Python: get 64 KiB", lambda: ours.get("key"), "Redis", lambda: theirs.get("key"), 2)
    events, channel = ours.subscribe("echo"), theirs.pubsub()
    channel.subscribe("echo")
    messages = channel.listen()
    next(messages)  # The confirmation.
    yield Row("Python: publish and receive 64 KiB",
              lambda: (ours.publish("echo", LARGE_VALUE), next(events)),
              "Redis", lambda: (theirs.publish("echo", LARGE_VALUE), next(messages)), 3)


def sql(servers: Servers) -> Iterator[Row]:
    def select(daemon: Agent) -> Work:
        request = servers.requests(daemon)
        statement = {"sql": "SELECT value FROM state WHERE key = 'app/1'"}
        return lambda: expect(PAYLOAD.encode() in request("POST", f"{API}/sql", statement), True)

    count, large, small = servers.scaled(100_000), servers.daemon(), servers.daemon()
    fill(large, count)
    fill(small, 1000)
    yield Row(f"SQL: one key among {count:,}", select(large), "among 1,000", select(small), 2)


def folders(servers: Servers) -> Iterator[Row]:
    def among(count: int) -> Work:
        daemon = servers.daemon()
        fill(daemon, count)
        request = servers.requests(daemon, "consul")
        return lambda: expect(json.loads(request("GET", "/v1/kv/?keys&separator=/")), ["app/"])

    count = servers.scaled(10_000)
    yield Row(f"Consul's API: top folders of {count:,} keys", among(count),
              f"of {SMALL_COUNT}", among(SMALL_COUNT), 2)


def follow(servers: Servers) -> Iterator[Row]:
    def among(count: int) -> Work:
        daemon, numbers = servers.daemon(), itertools.count()
        fill(daemon, count)
        writer, copy = servers.client(daemon), servers.client(daemon).follow("app/")
        expect(len(copy.changes(PATIENCE)), count)

        def work() -> None:
            writer.put("app/1", str(next(numbers)))
            expect(len(copy.changes(PATIENCE)), 1)
        return work

    count = servers.scaled(9000)
    yield Row(f"Python: a change among {count:,} followed keys", among(count),
              f"among {SMALL_COUNT}", among(SMALL_COUNT), 1.5)


def command(servers: Servers) -> Iterator[Row]:
    daemon, port = servers.daemon(), start_redis(servers)
    run = servers.enter_context(Processes(GRAPEVINE_STATE=str(daemon.state))).run
    run(BINARY, "state", "put", "key", PAYLOAD)
    run("redis-cli", "-p", port, "set", "key", PAYLOAD)
    yield Row("the command `state get`", lambda: run(BINARY, "state", "get", "key"),
              "redis-cli", lambda: run("redis-cli", "-p", port, "get", "key"), 1.6)


# -- Services -------------------------------------------------------------------------------------

def plain_owner(instances: list[grapevine.Instance], key: str) -> grapevine.Instance:
    """The formula of clients/conformance/README.md, with nothing kept between calls."""
    mask = 2**64 - 1

    def mix(value: int) -> int:
        value = (value + 0x9E3779B97F4A7C15) & mask
        value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9 & mask
        value = (value ^ value >> 27) * 0x94D049BB133111EB & mask
        return value ^ value >> 31

    def digest(text: str) -> int:
        value = 0xCBF29CE484222325
        for byte in text.encode():
            value = (value ^ byte) * 0x100000001B3 & mask
        return mix(value)

    def score(instance: grapevine.Instance) -> int:
        name = digest(f"{instance.host_id}/{instance.id}")
        return max(mix(wanted ^ mix(name + draw)) for draw in range(instance.weight))

    wanted = digest(key)
    return max(instances, key=score)


def services(servers: Servers) -> Iterator[Row]:
    numbers = itertools.count()

    def register(request: Callable[..., bytes]) -> str:
        number = next(numbers)
        # RFC 2544 reserves this address for benchmarks. Nothing connects to it.
        request("PUT", "/v1/agent/service/register", {
            "Name": "web", "ID": f"web-{number}", "Address": "198.18.0.1",
            "Port": 1 + number % 65535})
        return f"web-{number}"

    def host_among(count: int) -> Agent:
        # One host may have only 512 instances.
        overlay = servers.enter_context(Overlay())
        hosts: list[Agent] = [overlay.add(name, *CONSUL) for name in ("alpha", "beta")]
        for host in hosts:
            request = servers.requests(host, "consul")
            for _ in range(count // len(hosts)):
                register(request)
        becomes(lambda: len(hosts[0].ports("web") or ()), count // len(hosts) * len(hosts))
        return hosts[0]

    def registration(host: Agent) -> Work:
        request = servers.requests(host, "consul")
        return lambda: request("PUT", f"/v1/agent/service/deregister/{register(request)}")

    count = servers.scaled(1000)
    large, small = host_among(count), host_among(SMALL_COUNT)
    with servers.client(large).lookup("web") as lookup:
        instances = list(lookup.instances)
        expect(lookup.owner("key"), plain_owner(instances, "key"))
        yield Row(f"Python: owner among {count:,} instances",
                  lambda: lookup.owner(f"key{next(numbers)}"),
                  "plain formula", lambda: plain_owner(instances, f"key{next(numbers)}"), 0.2)
    yield Row(f"register and deregister beside {count:,}", registration(large),
              f"beside {SMALL_COUNT}", registration(small), 2)


GROUPS = {group.__name__: group for group in (
    subscribers, values, websocket, sql, folders, queries, follow, services, command)}


def mean_ms(work: Work, seconds: float) -> float:
    count, begun = 0, time.perf_counter()
    while count == 0 or time.perf_counter() < begun + seconds:
        work()
        count += 1
    return 1000 * (time.perf_counter() - begun) / count


def is_met(row: Row, run_count: int, seconds: float) -> bool:
    """Measures a row and prints it."""
    _warm_up, *runs = [(mean_ms(row.work, seconds), mean_ms(row.baseline, seconds))
                       for _ in range(1 + run_count)]
    own_ms, baseline_ms = map(statistics.median, zip(*runs))
    ratio = statistics.median(own / baseline for own, baseline in runs)
    print(f"{row.name:44}{own_ms:9.3f}  {row.baseline_name:14}{baseline_ms:9.3f}{ratio:9.2f}"
          f"{row.ratio_max:7}  {'met' if ratio <= row.ratio_max else 'MISSED'}", flush=True)
    return ratio <= row.ratio_max


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--groups", nargs="+", choices=GROUPS, default=GROUPS)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=0.4, help="of a side in each run")
    parser.add_argument("--percent", type=int, default=100,
                        help="of the subscribers, keys and instances that the limits are for")
    options = parser.parse_args()
    if options.runs < 1 or not 1 <= options.percent <= 100:
        parser.error("--runs must be at least 1, and --percent from 1 to 100")
    install_python_clients()
    importlib.invalidate_caches()  # The folder of the clients may be new.
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    print(f"{'':44}{'ms':>9}  {'compared with':14}{'ms':>9}{'ratio':>9}{'limit':>7}")
    verdicts = []
    for name in options.groups:
        with Servers(options.percent) as servers:
            verdicts += [is_met(row, options.runs, options.seconds)
                         for row in GROUPS[name](servers)]
    return 0 if all(verdicts) else MISSED


if __name__ == "__main__":
    sys.exit(main())
