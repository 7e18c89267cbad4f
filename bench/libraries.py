#!/usr/bin/env python3
"""The client libraries: how soon a killed application is in no list, and how fast events arrive."""

import argparse
import concurrent.futures
import itertools
import math
import pathlib
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clients/conformance"))

from languages import LANGUAGES, Program, drivers_of, install
from world import World, expect

HOSTS = ("a", "b", "c", "d", "e")
KILL_SECONDS_MAX = 0.5
PAYLOAD_BYTES = 100
ROUNDS = 5
# As clients/README.md states. A share of curl's rate is no bound for a library: curl parses
# nothing, so that share falls whenever the daemon becomes faster.
EVENTS_A_SECOND_MIN = {"go": 60_000, "java": 60_000, "typescript": 60_000}


def time_kill(world: World, driver: pathlib.Path, name: str, own_host: str) -> float:
    """From the signal to the answer of the last host."""
    def gone_at(host: str) -> float:
        view = views[host]
        while view["instances"] and time.monotonic() < killed_at + 10:
            view = world.http(host, f"services/{name}?after={view['index']}&wait_ms=10000")
        return time.monotonic()

    program = Program(driver)
    world.callback(program.kill)
    program.obey("connect", state=str(world.root / own_host))
    program.obey("register", part="r", name=name)
    views = {host: world.http(host, f"services/{name}?want=1") for host in HOSTS}
    expect(lambda: [len(view["instances"]) for view in views.values()], [1] * len(HOSTS), 0)
    with concurrent.futures.ThreadPoolExecutor(len(HOSTS)) as pool:
        killed_at = time.monotonic()
        program.process.kill()
        return max(pool.map(gone_at, HOSTS)) - killed_at


def measure_kills(drivers: dict[str, pathlib.Path], count: int) -> bool:
    with World() as world:
        for host in HOSTS:
            world.start(host)
        turns = itertools.cycle(itertools.product(HOSTS, drivers.values()))
        # A new name each time: one that fails so often would count as flapping.
        times = sorted(time_kill(world, driver, f"s{number}", host)
                       for number, (host, driver) in zip(range(count), turns))
    p99 = times[math.ceil(0.99 * count) - 1]
    print(f"{count} kills, until the last of {len(HOSTS)} hosts: "
          f"median {statistics.median(times) * 1000:.0f} ms, p99 {p99 * 1000:.0f} ms, "
          f"longest {times[-1] * 1000:.0f} ms", flush=True)
    return p99 <= KILL_SECONDS_MAX


def time_curl(world: World, count: int) -> float:
    """It parses nothing: the time ends with the bytes of the last event."""
    end, tail = f'0{count}"}}'.encode(), b""
    command = ["curl", "-sN", "--max-time", "60", "--unix-socket", f"{world.root}/a/api.sock",
               "http://localhost/v1/overlays/test/events?from=oldest"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, bufsize=0) as curl:
        assert curl.stdout
        curl.stdout.read(1)  # The start of the process does not count.
        begun = time.monotonic()
        while end not in tail:
            piece = curl.stdout.read(1 << 20) or sys.exit("error: curl has ended too early")
            tail = tail[-100:] + piece[-100:]
        curl.kill()
        return time.monotonic() - begun


def time_driver(program: Program, count: int) -> float:
    begun = time.monotonic()
    program.obey("subscribe", part="s", from_oldest=True)
    kinds = program.obey("tally", part="s", first=1, last=count, size=PAYLOAD_BYTES)
    seconds = time.monotonic() - begun
    expect(lambda: kinds, ["event"], 0)
    program.obey("close", part="s")
    return seconds


def measure_events(drivers: dict[str, pathlib.Path], count: int) -> bool:
    print(f"{count} events of {PAYLOAD_BYTES} bytes from the log, median of {ROUNDS} rounds:")
    is_good = True
    with World() as world:
        world.start("a", ["--retention-bytes=1GiB", "--retention-age=1h"])
        world.numbers("a", 1, count, PAYLOAD_BYTES)
        for name, driver in drivers.items():
            program = Program(driver)
            world.callback(program.kill)
            program.obey("connect", state=str(world.root / "a"))
            program.obey("ready")
            # In turns, so that both see the same load of the machine.
            rounds = [(time_curl(world, count), time_driver(program, count)) for _ in range(ROUNDS)]
            curl, own = (statistics.median(times) for times in zip(*rounds))
            print(f"  {name:<11}{count / own:>8,.0f} a second, {curl / own:.2f} of curl's "
                  f"{count / curl:,.0f}; in the first round {curl / rounds[0][1]:.2f}", flush=True)
            is_good &= count / own >= EVENTS_A_SECOND_MIN.get(name, 0)
    return is_good


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("languages", nargs="*", default=LANGUAGES)
    parser.add_argument("--kills", type=int, default=100, help="0 leaves them out")
    parser.add_argument("--events", type=int, default=100_000, help="0 leaves them out")
    arguments = parser.parse_args()
    drivers = drivers_of(install(arguments.languages))
    parts = ((measure_kills, arguments.kills), (measure_events, arguments.events))
    if not all([measure(drivers, count) for measure, count in parts if count > 0]):
        sys.exit(f"error: wanted a p99 of {KILL_SECONDS_MAX} s, and rates of {EVENTS_A_SECOND_MIN}")


if __name__ == "__main__":
    main()
