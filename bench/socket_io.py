#!/usr/bin/env python3
"""Socket.IO's broadcasts with Grapevine's adapter, beside those with Redis's.

    bench/socket_io.py [--runs 3] [--burst 20000] [--rate 500] [--seconds 4]

Three servers run on loopback, each with a daemon of its own, or all with one Redis. The first one
broadcasts lines of 100 bytes. Each of the others has one WebSocket client, so that the adapter is
most of the work. Daemons encrypt what they exchange, and Redis runs without TLS or a disk.

rate   broadcasts a second of a burst, until both clients have all of them
delay  from `emit` to a client, at a fixed rate

The two adapters take turns, and the table has the medians of the runs. GRAPEVINE_BINARY is the
program.
"""

import argparse
import contextlib
import pathlib
import shutil
import statistics
import sys

BENCH = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(BENCH.parent / "tests"), str(BENCH.parent / "tests/frameworks")]

from harness.overlays import Overlay
from harness.waiting import becomes
from installed import Program, install
from other_systems import start_redis

SERVER_COUNT = 3


class Group:
    """The servers of one adapter, and their clients."""

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path, redis_port: int,
                 states: list[object]) -> None:
        def start(**variables: object) -> Program:
            return stack.enter_context(Program(folder, "node", "socket_io.js", **variables))

        servers = [start(GRAPEVINE_STATE=each) for each in states]
        ports = [server(f"listen({redis_port})") for server in servers]
        self._sender = servers[0]
        becomes(lambda: self._sender("io.of('/').adapter.serverCount()"), SERVER_COUNT)
        self._clients = start()
        for port in ports[1:]:
            self._clients(f"connect({port})")

    def broadcast(self, count: int, rate: int) -> tuple[float, list[float]]:
        """Returns the seconds until the last delivery, and the delays in milliseconds."""
        start_ms = self._sender(f"broadcast({count}, {rate})")
        result = self._clients(f"collect({count * (SERVER_COUNT - 1)})")
        return (result["lastAt"] - start_ms) / 1000, result["delays"]


def measure(group: Group, options: argparse.Namespace) -> tuple[float, float, float]:
    seconds, _ = group.broadcast(options.burst, 0)
    _, delays = group.broadcast(int(options.rate * options.seconds), options.rate)
    percentiles = statistics.quantiles(delays, n=100)
    return options.burst / seconds, percentiles[49], percentiles[98]


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--burst", type=int, default=20_000)
    parser.add_argument("--rate", type=int, default=500, help="broadcasts a second, for the delay")
    parser.add_argument("--seconds", type=float, default=4, help="of that rate")
    options = parser.parse_args()
    if min(options.runs, options.burst, options.rate, options.rate * options.seconds) < 1:
        parser.error("all values must be positive")
    if not shutil.which("redis-server"):
        sys.exit("error: redis-server is missing: install that package, as ./dev bench does")
    folder = install("node")
    shutil.copy(BENCH / "socket_io.js", folder)
    with Overlay(detection=()) as stack:
        states = [stack.add(f"host{number}").state for number in range(SERVER_COUNT)]
        groups = {"Grapevine": Group(stack, folder, 0, states),
                  "Redis": Group(stack, folder, start_redis(stack), states)}
        for group in groups.values():
            group.broadcast(options.burst, 0)  # Node compiles its hot code meanwhile.
        runs = [{name: measure(group, options) for name, group in groups.items()}
                for _ in range(options.runs)]
    print("adapter    broadcasts a second  delay p50 ms     p99")
    for name in groups:
        rate, p50, p99 = map(statistics.median, zip(*(run[name] for run in runs)))
        print(f"{name:10} {rate:19.0f} {p50:13.2f} {p99:7.2f}")


if __name__ == "__main__":
    main()
