#!/usr/bin/env python3
"""The client libraries: how fast events arrive."""

import argparse
import pathlib
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clients/conformance"))

from goals import MISSED
from languages import LANGUAGES, Program, drivers_of, install
from world import World, expect

PAYLOAD_BYTES = 100
ROUNDS = 5
# A share of curl's rate is no bound for a library: curl parses nothing, so that share falls
# whenever the daemon becomes faster.
EVENTS_A_SECOND_MIN = {"go": 60_000, "java": 60_000, "typescript": 60_000}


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
    parser.add_argument("--events", type=int, default=100_000)
    arguments = parser.parse_args()
    drivers = drivers_of(install(arguments.languages)) or sys.exit("error: no library to measure")
    if not measure_events(drivers, arguments.events):
        print(f"below the goals of {EVENTS_A_SECOND_MIN}", file=sys.stderr)
        sys.exit(MISSED)


if __name__ == "__main__":
    main()
