#!/usr/bin/env python3
"""The adapters of HTTP clients: the time of a call by name, against one by address.

HAProxy answers from memory on loopback, so that neither server nor network hides the cost.
"""

import argparse
import math
import socket
import statistics
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "clients/conformance"))

from adapters import adapters_of, install_all_adapters, name_of, start_adapter
from goals import MISSED
from languages import Program, install
from world import World, expect

RATIO_MAX = 1.1
INSTANCES = 3
# Short, so that both kinds of call meet the same load of the machine.
BATCH_SECONDS = 0.03
WARM_UP_SHARE = 0.4
CONFIGURATION = """global
  nbthread 1
  maxconn 100
frontend web
  mode http
  timeout client 1m
  http-request return status 200 content-type text/plain string hello
"""


def start_service(world: World) -> str:
    """Registers the instances of `web`, and returns their URL.

    They share a port, because an HTTP client with three connections is slower than with one.
    """
    listener = world.enter_context(socket.create_server(("127.0.0.1", 0)))
    descriptor, port = listener.fileno(), listener.getsockname()[1]
    world.write("web.cfg", f"{CONFIGURATION}  bind fd@{descriptor}\n")
    server = subprocess.Popen(["haproxy", "-f", world.root / "web.cfg"], pass_fds=[descriptor])
    world.callback(world.enter_context(server).kill)
    for number in range(INSTANCES):
        world.http("a", f"services/web-{number}", "PUT", {"name": "web", "port": port})
    expect(lambda: len(world.http("a", "services/web")["instances"]), INSTANCES)
    return f"http://127.0.0.1:{port}/"


def time_rounds(program: Program, address: str, seconds: float) -> list[tuple[float, float]]:
    """The seconds of one call in each round: by address, and by name."""
    def batch(url: str) -> float:
        answer = program.obey("time", url=url, count=count, is_plain=url == address)
        return sys.exit(answer) if isinstance(answer, str) else float(answer) / count

    rounds: list[tuple[float, float]] = []
    count, end = 10, time.monotonic() + seconds
    while not rounds or time.monotonic() < end:
        # In this order, a steady change of speed favours neither.
        times = [batch(url) for url in (address, "http://web/", "http://web/", address)]
        rounds.append(((times[0] + times[3]) / 2, (times[1] + times[2]) / 2))
        count = math.ceil(BATCH_SECONDS / statistics.mean(times))
    return rounds


def measure(world: World, adapter: Path, address: str, seconds: float) -> float:
    """Prints a row, and returns the median of the rounds' ratios."""
    program = start_adapter(adapter.absolute(), GRAPEVINE_STATE=str(world.root / "a"))
    try:
        expect(lambda: program.obey("send", method="GET", url="http://web/"), {"body": "hello"}, 0)
        time_rounds(program, address, seconds * WARM_UP_SHARE)
        rounds = time_rounds(program, address, seconds * (1 - WARM_UP_SHARE))
    finally:
        program.kill()
    plain, named = (statistics.median(times) * 1e6 for times in zip(*rounds))
    ratios = sorted(by_name / by_address for by_address, by_name in rounds)
    ratio, quarter = statistics.median(ratios), len(ratios) // 4
    print(f"{name_of(adapter):<14}{plain:>6.0f} us by address,{named:>6.0f} us by name: "
          f"{ratio:.2f} (quartiles {ratios[quarter]:.2f} and {ratios[-1 - quarter]:.2f} of "
          f"{len(ratios)} rounds)", flush=True)
    return ratio


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("languages", nargs="*", help="default: all that have adapters")
    parser.add_argument("--seconds", type=float, default=80, help="for all adapters together")
    arguments = parser.parse_args()
    adapters = (adapters_of(install(arguments.languages)) if arguments.languages
                else install_all_adapters()) or sys.exit("error: these languages have no adapter")
    seconds = arguments.seconds / len(adapters)
    with World() as world:
        world.start("a")
        address = start_service(world)
        slow = [each for each in adapters if measure(world, each, address, seconds) > RATIO_MAX]
    if slow:
        print(f"above the ratio {RATIO_MAX}: {', '.join(map(name_of, slow))}", file=sys.stderr)
        sys.exit(MISSED)


if __name__ == "__main__":
    main()
