#!/usr/bin/env python3
"""The plain calls of the libraries, beside those of Redis's usual clients.

One caller publishes or reads 128 bytes, and waits for each response. Two daemons stand for two
hosts: the caller uses the first, and the subscriber the second. Redis is one server on loopback, so
its events make one hop less, and it drops those that nobody reads.

publish     calls a second without a subscriber, and the caller's processor time for each
get         the same for reads of one key
subscribed  the same as publish, until a subscriber has the last event
delay       from the call to the subscriber, with a pause of 2 ms after each event

The systems take turns, and the table has the medians of the runs. GRAPEVINE_BINARY is the program.
"""

import argparse
import contextlib
import shutil
import statistics
import subprocess
import sys
from pathlib import Path

from goals import MISSED
from socket_io import start_redis  # That module also puts the following ones on the path.

from harness.overlays import Overlay
from installed import Program, install

PROJECT = Path(__file__).resolve().parents[1]
CALLERS, BUILT = PROJECT / "bench/plain_callers", PROJECT / "build/plain"
PEERS = {"python": "redis-py", "asyncio": "redis-py", "node": "ioredis", "go": "go-redis",
         "java": "Jedis"}
TOOLS = {"node": "npm", "go": "go", "java": "mvn"}
COLUMNS = {"publish": ("publish/s", "caller_us"), "get": ("get/s", "caller_us"),
           "subscribed": ("subscribed/s", "caller_us"), "delay": ("delay_p50_us", "delay_p99_us")}
TRANSPORTS = ("unix", "tcp")
PAUSE_MS = 2
DELAY_TIME_FACTOR = 3  # A percentile needs more time than a rate.
WARM_UP_RUNS = {"node": 2, "java": 8}  # These compile their hot code meanwhile. Others need one.
# The goals apply to the Unix socket, as multiples of Redis's figures.
LANGUAGES_WITH_GOALS = ("python", "asyncio", "node")
RATE_RATIO_MIN, DELAY_RATIO_MAX = 0.7, 1.8

Figures = dict[str, tuple[float, float]]  # The two columns of each row.


def prepare(language: str) -> list[object]:
    """Installs the library and Redis's client, and returns the command of the caller."""
    def run(*command: object) -> None:
        subprocess.run([str(word) for word in command], check=True, stdout=sys.stderr)

    if language == "node":
        return ["node", shutil.copy(CALLERS / "caller.js", install("node"))]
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
    run(sys.executable, "-m", "pip", "install", "--quiet", "--upgrade", "--target",
        BUILT / "python", "--root-user-action=ignore", "-r", CALLERS / "requirements.txt")
    return ["env", f"PYTHONPATH={PROJECT}/clients/python:{BUILT}/python", sys.executable, "-B",
            CALLERS / "caller.py", language]


class Pair:
    """The caller and the subscriber of one system.

    The caller answers [CALL, TOPIC, MS, PAUSE_MS] with the number of calls that it has made in MS,
    their seconds, and its processor seconds. Each event has the time of its call, and the event
    "end" follows them. For that one, the subscriber prints the delays so far in nanoseconds.
    """

    def __init__(self, stack: contextlib.ExitStack, command: list[object], topic: str,
                 hosts: list[dict[str, object]]) -> None:
        self._topic = topic
        self._caller = stack.enter_context(Program(PROJECT, *command, "call", **hosts[0]))
        self._subscriber = stack.enter_context(
            Program(PROJECT, *command, "subscribe", topic, **hosts[1]))
        for program in self._caller, self._subscriber:
            if program.line() != "ready\n":
                sys.exit(f"error: {command[-1]} has not started: {program.log()}")

    def measure(self, row: str, seconds: float) -> tuple[float, float]:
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


def measure(language: str, systems: dict[str, list[dict[str, object]]],
            options: argparse.Namespace) -> dict[str, Figures]:
    command = prepare(language)
    with contextlib.ExitStack() as stack:
        pairs = {name: Pair(stack, command, name, hosts) for name, hosts in systems.items()}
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


def report(language: str, figures: dict[str, Figures]) -> list[str]:
    """Prints the lines of one language, and returns the goals that it misses."""
    def show(name: str, rows: Figures, form: str) -> None:
        cells = (f"{value:>13{form}}" for row in rows.values() for value in row)
        print(f"{language:8}{name:14}", *cells, sep="", flush=True)

    for name, rows in figures.items():
        show(PEERS[language] if name == "redis" else name, rows, ",.0f")
    redis = figures["redis"]
    ratios = {name: {row: (own[0] / redis[row][0], own[1] / redis[row][1])
                     for row, own in rows.items()}
              for name, rows in figures.items() if name != "redis"}
    for name, rows in ratios.items():
        show(f"{name} / Redis", rows, ".2f")
    if language not in LANGUAGES_WITH_GOALS:
        return []
    return [f"{language} {row}" for row, (ratio, _) in ratios.get("unix", {}).items()
            if (row == "delay" and ratio > DELAY_RATIO_MAX)
            or (row in ("publish", "get") and ratio < RATE_RATIO_MIN)]


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--languages", nargs="+", choices=PEERS, default=PEERS)
    parser.add_argument("--rows", nargs="+", choices=COLUMNS, default=COLUMNS)
    parser.add_argument("--transports", nargs="+", choices=TRANSPORTS, default=TRANSPORTS)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=0.5, help="of a rate in each run")
    options = parser.parse_args()
    if options.runs < 1 or options.seconds < 0.01:
        parser.error("--runs must be at least 1, and --seconds at least 0.01")
    for tool in "redis-server", *(TOOLS[each] for each in options.languages if each in TOOLS):
        if not shutil.which(tool):
            sys.exit(f"error: {tool} is missing: install it, or choose others with --languages")
    missed = []
    with Overlay(detection=()) as stack:
        hosts = [stack.add("caller"), stack.add("subscriber")]
        ours: dict[str, list[dict[str, object]]] = {
            "unix": [{"GRAPEVINE_STATE": host.state} for host in hosts],
            "tcp": [{"GRAPEVINE_URL": host.url, "GRAPEVINE_TOKEN_FILE": host.state / "token"}
                    for host in hosts]}
        systems = {name: ours[name] for name in options.transports}
        systems["redis"] = [{"REDIS_PORT": start_redis(stack)}] * 2
        print(" " * 22, *(f"{name:>13}" for row in options.rows for name in COLUMNS[row]), sep="")
        for language in options.languages:
            missed += report(language, measure(language, systems, options))
    if missed:
        print(f"below {RATE_RATIO_MIN} of Redis's rate, or above {DELAY_RATIO_MAX} times its "
              f"delay: {', '.join(missed)}", file=sys.stderr)
        sys.exit(MISSED)


if __name__ == "__main__":
    main()
