#!/usr/bin/env python3
"""The plain calls of the libraries, beside those of Redis's usual clients.

One caller publishes or reads 128 bytes, and waits for each response. The caller and the subscriber
have a daemon each, which answers their calls. Redis is one server, and drops the events that nobody
reads. There are two topologies:

loopback    all on one host, so Redis's events make one hop less
network     three hosts: the caller, the subscriber and Redis. The first two also have a server of
            NATS each, whose `publish` includes a flush. It needs root and /dev/net/tun.

publish     calls a second without a subscriber, and the caller's processor time for each
get         the same for reads of one key
subscribed  the same as publish, until a subscriber has the last event
delay       from the call to the subscriber, with a pause of 2 ms after each event

The systems take turns, and the table has the medians of the runs. GRAPEVINE_BINARY is the program.
"""

import argparse
import contextlib
import dataclasses
import math
import shutil
import statistics
import subprocess
import sys
from collections.abc import Sequence

from goals import MISSED
from other_systems import PROJECT, PYTHON_CLIENTS, install_python_clients, start_redis

sys.path.insert(0, str(PROJECT / "tests/frameworks"))

import plain_network
from harness import networks
from harness.agents import KEY, Agent
from harness.overlays import Overlay
from harness.waiting import eventually
from installed import Program, install

CALLERS, BUILT = PROJECT / "bench/plain_callers", PROJECT / "build/plain"
PEERS = {"python": "redis-py", "asyncio": "redis-py", "node": "ioredis", "go": "go-redis",
         "java": "Jedis"}
TOOLS = {"node": "npm", "go": "go", "java": "mvn"}
COLUMNS = {"publish": ("publish/s", "caller_us"), "get": ("get/s", "caller_us"),
           "subscribed": ("subscribed/s", "caller_us"), "delay": ("delay_p50_us", "delay_p99_us")}
TOPOLOGIES = ("loopback", "network")
TRANSPORTS = ("unix", "tcp")
NATS_LANGUAGES = ("asyncio", "node")  # NATS has no blocking client for Python.
PAUSE_MS = 2
DELAY_TIME_FACTOR = 3  # A percentile needs more time than a rate.
WARM_UP_RUNS = {"node": 2, "java": 8}  # These compile their hot code meanwhile. Others need one.
# The goals apply to the Unix socket on loopback, as multiples of Redis's figures.
LANGUAGES_WITH_GOALS = ("python", "asyncio", "node")
RATE_RATIO_MIN, DELAY_RATIO_MAX = 0.7, 1.8

Figures = dict[str, tuple[float, float]]  # The two columns of each row.


@dataclasses.dataclass(frozen=True)
class Host:
    """Where a caller or a subscriber runs, and how it finds its server."""

    variables: dict[str, object]
    prefix: Sequence[str] = ()


Systems = dict[str, list[Host]]  # The hosts of the caller and of the subscriber.


def prepare(language: str) -> list[object]:
    """Installs the library and Redis's client, and returns the command of the caller."""
    def run(*command: object) -> None:
        subprocess.run([str(word) for word in command], check=True, stdout=sys.stderr)

    if language == "node":
        BUILT.mkdir(parents=True, exist_ok=True)
        shutil.copy(PROJECT / "bench/throughput/libraries/package.json", BUILT)  # It names NATS.
        run("npm", "install", "--no-audit", "--no-fund", "--loglevel=error", "--prefix", BUILT)
        return ["env", f"NODE_PATH={BUILT}/node_modules", "node",
                shutil.copy(CALLERS / "caller.js", install("node"))]
    if language == "go":
        run("go", "build", "-C", CALLERS / "go", "-buildvcs=false", "-o", BUILT / "go")
        return [BUILT / "go"]
    if language == "java":
        shutil.rmtree(BUILT / "java", ignore_errors=True)
        run("mvn", "-B", "-q", f"-Dmaven.repo.local={PROJECT}/build/libraries/tools/java/m2",
            "--file", CALLERS, f"-DoutputDirectory={BUILT}/java",
            "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies")
        run("javac", "-cp", BUILT / "java/*", "-d", BUILT / "java", CALLERS / "Caller.java",
            *PROJECT.glob("clients/java/src/main/java/grapevine/*.java"))
        return ["java", "-cp", f"{BUILT}/java:{BUILT}/java/*", "Caller"]
    install_python_clients()
    return ["env", f"PYTHONPATH={PROJECT}/clients/python:{PYTHON_CLIENTS}", sys.executable, "-B",
            CALLERS / "caller.py", language]


class Pair:
    """The caller and the subscriber of one system.

    The caller answers [CALL, TOPIC, MS, PAUSE_MS] with the number of calls that it has made in MS,
    their seconds, and its processor seconds. Each event has the time of its call, and the event
    "end" follows them. For that one, the subscriber prints the delays so far in nanoseconds.
    """

    def __init__(self, stack: contextlib.ExitStack, command: list[object], topic: str,
                 hosts: list[Host]) -> None:
        def start(host: Host, *role: str) -> Program:
            program = stack.enter_context(
                Program(PROJECT, *host.prefix, *command, *role, **host.variables))
            if program.line() != "ready\n":
                sys.exit(f"error: {command[-1]} has not started: {program.log()}")
            return program

        self._topic = topic
        # While the caller starts, NATS tells its server of the subscription.
        self._subscriber = start(hosts[1], "subscribe", topic)
        self._caller = start(hosts[0], "call")

    def measure(self, row: str, seconds: float) -> tuple[float, float]:
        if (self._topic, row) == ("nats", "get"):
            return math.nan, math.nan  # It stores nothing.
        is_read, pause_ms = row in ("subscribed", "delay"), PAUSE_MS if row == "delay" else 0
        count, elapsed, used = self._caller([
            "get" if row == "get" else "publish", self._topic if is_read else "unread",
            round(1000 * seconds * (DELAY_TIME_FACTOR if pause_ms else 1)), pause_ms])
        if is_read:
            delays = [int(word) for word in self._subscriber.line().split()]
            if len(delays) != count:
                sys.exit(f"error: {len(delays)} of {count} events arrived: "
                         f"{self._subscriber.log()}")
            if row == "delay":
                delays.sort()
                return delays[count // 2] / 1000, delays[count * 99 // 100] / 1000
            elapsed += delays[-1] / 1e9
        return count / elapsed, used / count * 1e6


def on_loopback(stack: contextlib.ExitStack, transports: Sequence[str]) -> Systems:
    overlay = stack.enter_context(Overlay(detection=()))
    daemons = [overlay.add("caller"), overlay.add("subscriber")]
    ours = {"unix": [Host({"GRAPEVINE_STATE": each.state}) for each in daemons],
            "tcp": [Host({"GRAPEVINE_URL": each.url, "GRAPEVINE_TOKEN_FILE": each.state / "token"})
                    for each in daemons]}
    redis = Host({"REDIS_HOST": "127.0.0.1", "REDIS_PORT": start_redis(stack)})
    return {name: ours[name] for name in transports} | {"redis": [redis] * 2}


def across_network(hosts: plain_network.Hosts) -> Systems:
    users = hosts.caller, hosts.subscriber
    daemons = [hosts.enter_context(Agent(
        "--name", name, "--overlay", "demo", "--key", KEY, "--bind", f"{host.address}:9471",
        "--seed", f"{hosts.caller.address}:9471", prefix=host.enter))
        for name, host in zip(("caller", "subscriber"), users)]
    for daemon, host in zip(daemons, users):
        with host.entered():
            eventually(lambda: daemon.sees("caller", "subscriber"), daemon.log)
    redis = {"REDIS_HOST": hosts.redis.address, "REDIS_PORT": start_redis(
        hosts, "--protected-mode", "no", address=hosts.redis.address, prefix=hosts.redis.enter)}
    return {"unix": [Host({"GRAPEVINE_STATE": daemon.state}, host.enter)
                     for daemon, host in zip(daemons, users)],
            "nats": [Host({"NATS_PORT": port}, host.enter)
                     for port, host in zip(hosts.start_nats(), users)],
            "redis": [Host(redis, host.enter) for host in users]}


def measure(language: str, command: list[object], systems: Systems,
            options: argparse.Namespace) -> dict[str, Figures]:
    with contextlib.ExitStack() as stack:
        pairs = {name: Pair(stack, command, name, hosts) for name, hosts in systems.items()
                 if name != "nats" or language in NATS_LANGUAGES}
        for _ in range(WARM_UP_RUNS.get(language, 1)):
            for pair in pairs.values():
                for row in options.rows:
                    pair.measure("subscribed" if row == "delay" else row, options.seconds * 0.75)
        figures: dict[str, Figures] = {name: {} for name in pairs}
        for row in options.rows:
            runs = [{name: pair.measure(row, options.seconds) for name, pair in pairs.items()}
                    for _ in range(options.runs)]
            for name in pairs:
                figures[name][row] = (statistics.median(run[name][0] for run in runs),
                                      statistics.median(run[name][1] for run in runs))
    return figures


def report(language: str, topology: str, figures: dict[str, Figures]) -> list[str]:
    """Prints the lines of one language in one topology, and returns the goals that it misses."""
    def show(name: str, rows: Figures, form: str) -> None:
        cells = (f"{'-':>13}" if math.isnan(value) else f"{value:>13{form}}"
                 for row in rows.values() for value in row)
        print(f"{language:8}{topology:9}{name:14}", *cells, sep="", flush=True)

    for name, rows in figures.items():
        show(PEERS[language] if name == "redis" else name, rows, ",.0f")
    redis = figures["redis"]
    ratios = {name: {row: (own[0] / redis[row][0], own[1] / redis[row][1])
                     for row, own in rows.items()}
              for name, rows in figures.items() if name != "redis"}
    for name, rows in ratios.items():
        show(f"{name} / Redis", rows, ".2f")
    if language not in LANGUAGES_WITH_GOALS or topology != "loopback":
        return []
    return [f"{language} {row}" for row, (ratio, _) in ratios.get("unix", {}).items()
            if (row == "delay" and ratio > DELAY_RATIO_MAX)
            or (row in ("publish", "get") and ratio < RATE_RATIO_MIN)]


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--languages", nargs="+", choices=PEERS, default=PEERS)
    parser.add_argument("--rows", nargs="+", choices=COLUMNS, default=COLUMNS)
    parser.add_argument("--topologies", nargs="+", choices=TOPOLOGIES, default=TOPOLOGIES)
    parser.add_argument("--transports", nargs="+", choices=TRANSPORTS, default=TRANSPORTS,
                        help="on loopback")
    parser.add_argument("--round-trip-ms", type=float, default=0.5, help="of the network")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=0.5, help="of a rate in each run")
    options = parser.parse_args()
    if options.runs < 1 or options.seconds < 0.01:
        parser.error("--runs must be at least 1, and --seconds at least 0.01")
    for tool in "redis-server", *(TOOLS[each] for each in options.languages if each in TOOLS):
        if not shutil.which(tool):
            sys.exit(f"error: {tool} is missing: install it, or choose others with --languages")
    if "network" in options.topologies and (reason := networks.why_not()):
        sys.exit(f"error: {reason}: --topologies loopback needs none")
    missed = []
    with contextlib.ExitStack() as stack:
        topologies = {}
        if "loopback" in options.topologies:
            topologies["loopback"] = on_loopback(stack, options.transports)
        if "network" in options.topologies:
            hosts = stack.enter_context(plain_network.with_round_trip(options.round_trip_ms))
            topologies["network"] = across_network(hosts)
            print(f"The network's round trip is {hosts.round_trip_ms(hosts.redis):.2f} ms to Redis,"
                  f" and {hosts.round_trip_ms(hosts.subscriber):.2f} ms to the subscriber.")
        print(" " * 31, *(f"{name:>13}" for row in options.rows for name in COLUMNS[row]), sep="")
        for language in options.languages:
            command = prepare(language)
            for name, systems in topologies.items():
                missed += report(language, name, measure(language, command, systems, options))
    if missed:
        print(f"below {RATE_RATIO_MIN} of Redis's rate, or above {DELAY_RATIO_MAX} times its "
              f"delay: {', '.join(missed)}", file=sys.stderr)
        sys.exit(MISSED)


if __name__ == "__main__":
    main()
