#!/usr/bin/env python3
"""A busy stream to a healthy host and to one behind a bad path, with feeds and without.

Each cell runs three daemons in two network namespaces, with Cubic on their routes. A rate is the
share of the offered events that a subscriber has at the end. A delay is the longest time from when
an event was due until a subscriber had it. The benchmark misses its goal if feeds give a host less
than 0.9 of its rate without them, or add three seconds to a delay where datagrams keep up.

It needs root and /dev/net/tun. GRAPEVINE_BINARY is the program.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import logging
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(ROOT / "tests"), str(ROOT / "clients" / "python")]

# pylint: disable=wrong-import-position
import grapevine
from goals import MISSED
from harness import networks
from harness.agents import KEY, Agent, end
from harness.waiting import eventually
from paths_line import Path

RATE_SHARE_MIN = 0.9
ADDED_DELAY_MAX = 3.0
FULL_RATE = 0.95  # The last events of a run are still under way.
# A new member takes the streams of its first three seconds for older than itself.
SETTLE_SECONDS = 3.5

PATHS = {f"{delay}ms/{loss}%": Path(delay, loss)
         for delay in (0, 10, 40) for loss in (0, 0.1, 1, 5)} | {
    "mtu1420": Path(mtu=1420),
    "4ms-to-50ms": Path(4, later_round_trip_ms=50),
    "10mbit": Path(megabits=10)}


@dataclasses.dataclass(frozen=True)
class Load:
    bytes_per_second: int
    busy_seconds: float = 1
    period_seconds: float = 1

    def due_times(self, event_bytes: int, seconds: float) -> list[float]:
        count = round(self.bytes_per_second * self.busy_seconds / event_bytes)
        times = (period * self.period_seconds + index * self.busy_seconds / count
                 for period in range(int(seconds / self.period_seconds) + 1)
                 for index in range(count))
        return [each for each in times if each < seconds]


LOADS = {"steady": Load(3_000_000), "bursts": Load(8_000_000, 0.5, 2)}


@dataclasses.dataclass
class Result:
    rates: list[float]  # Of the healthy host, and of the far one.
    delays: list[float]
    yields: int
    fed_share: float  # Of the far host's events.


@contextlib.contextmanager
def line_between(near: networks.Namespace, far: networks.Namespace,
                 path: Path) -> Iterator["subprocess.Popen[bytes]"]:
    """The process of a line. The namespaces get the devices `near` and `far`, which are down."""
    with subprocess.Popen(
            [*networks.ENDS_WITH_US, *near.enter, sys.executable, ROOT / "bench" / "paths_line.py",
             json.dumps(dataclasses.asdict(path))], stdout=subprocess.PIPE) as line:
        try:
            if not line.stdout or not line.stdout.readline():
                raise OSError("the line has not started: is there a /dev/net/tun?")
            near.ip("link", "set", "far", "netns", str(far.pid))
            yield line
        finally:
            line.kill()


@contextlib.contextmanager
def joined(path: Path) -> Iterator[tuple[networks.Namespace, networks.Namespace,
                                         "subprocess.Popen[bytes]"]]:
    """Two namespaces, and the process of the line between them."""
    with (networks.Namespace() as near, networks.Namespace() as far,
          line_between(near, far, path) as line):
        near.shell("""ip link set near up txqueuelen 20000
            ip address add 192.0.2.1 dev lo; ip address add 192.0.2.2 dev lo
            ip route add 192.0.2.3 dev near congctl cubic""")
        far.shell("""ip address add 192.0.2.3 dev far; ip link set far up txqueuelen 20000
            ip route add 192.0.2.0/24 dev far congctl cubic""")
        yield near, far, line


def follow(client: grapevine.Client) -> list[tuple[int, float]]:
    """Returns a list that grows: the number of each event, and when it has arrived."""
    arrivals: list[tuple[int, float]] = []
    items = client.subscribe("load")
    eventually(lambda: items.is_connected)

    def read() -> None:
        for item in items:
            if isinstance(item, grapevine.Event):
                arrivals.append((int(item.payload[:8]), time.monotonic()))
    threading.Thread(target=read, daemon=True).start()
    return arrivals


def publish(client: grapevine.Client, due: list[float], event_bytes: int) -> None:
    publisher = client.publisher()
    with contextlib.suppress(grapevine.Error):  # The daemon stops at the end of a run.
        for number, at in enumerate(due):
            if (early := at - time.monotonic()) > 0.005:
                time.sleep(early)
            publisher.publish("load", b"%08d" % number + bytes(event_bytes - 8))


def longest_delay(arrivals: list[tuple[int, float]], due: list[float], ended_at: float) -> float:
    following = arrivals[-1][0] + 1 if arrivals else 0
    return max([at - due[number] for number, at in arrivals] +
               [ended_at - at for at in due[following:following + 1]])


def measure(path: Path, load: Load, feeds: str, options: argparse.Namespace) -> Result:
    logging.getLogger("grapevine").setLevel(logging.CRITICAL)
    with joined(path) as (near, far, line), contextlib.ExitStack() as stack:
        daemons = []
        for number, host in enumerate((near, near, far), 1):
            daemon = Agent("--name", f"h{number}", "--overlay", "demo", "--key", KEY, "--bind",
                           f"192.0.2.{number}:9471", "--seed", "192.0.2.1:9471", "--feeds", feeds,
                           *options.flags.split(), prefix=host.enter)
            stack.callback(end, daemon)
            daemons.append(daemon.start())
        for daemon, host in zip(daemons, (near, near, far)):
            with host.entered():
                eventually(lambda: daemon.sees("h1", "h2", "h3"))
        clients = [grapevine.Client("demo", url=f"unix:{each.state}/api.sock") for each in daemons]
        followed = [follow(client) for client in clients[1:]]
        time.sleep(SETTLE_SECONDS)
        begun_at = time.monotonic()
        due = [begun_at + each for each in load.due_times(options.bytes, options.seconds)]
        threading.Thread(target=publish, args=(clients[0], due, options.bytes), daemon=True).start()
        time.sleep(options.seconds / 4)
        line.send_signal(signal.SIGUSR1)
        time.sleep(begun_at + options.seconds - time.monotonic())
        ended_at, arrived = time.monotonic(), [list(each) for each in followed]
        with far.entered():
            counters = daemons[2].counters()
    return Result([len(each) / len(due) for each in arrived],
                  [longest_delay(each, due, ended_at) for each in arrived],
                  counters["feed_yields_total"],
                  counters["feed_events_total"] / max(counters["events_delivered_total"], 1))


def misses(fed: Result, plain: Result) -> bool:
    is_slower = any(one < RATE_SHARE_MIN * other for one, other in zip(fed.rates, plain.rates))
    is_later = any(one > other + ADDED_DELAY_MAX for one, other in zip(fed.delays, plain.delays))
    return is_slower or (is_later and min(plain.rates) >= FULL_RATE)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", default="", help="a regular expression, such as 40ms.*steady")
    parser.add_argument("--seconds", type=float, default=20, help="of each run")
    parser.add_argument("--bytes", type=int, default=4000, help="of each event; at least 8")
    parser.add_argument("--jobs", type=int, default=2, help="runs at once")
    parser.add_argument("--flags", default="", help="for all daemons")
    options = parser.parse_args()
    rows = {name: (path, load) for path_name, path in PATHS.items()
            for load_name, load in LOADS.items()
            if re.search(options.rows, name := f"{path_name}/{load_name}")}
    if not rows or options.bytes < 8:
        parser.error(f"give at least 8 bytes, and rows that match one of {', '.join(PATHS)}")
    if reason := networks.why_not():
        parser.error(reason)
    print("Each figure is with feeds, and in brackets without.\n"
          f"{'row':20}{'healthy: rate':>15}{'delay, s':>14}{'far: rate':>15}{'delay, s':>14}"
          f"{'by feeds':>10}{'yields':>8}")
    missed_count = 0
    # A process for each run, so that its clients and their threads end with it.
    with concurrent.futures.ProcessPoolExecutor(options.jobs, max_tasks_per_child=1) as pool:
        runs = {name: [pool.submit(measure, *row, feeds, options) for feeds in ("on", "off")]
                for name, row in rows.items()}
        for name, pair in runs.items():
            fed, plain = (each.result() for each in pair)
            cells = "".join(f"{f'{fed.rates[host]:.2f} ({plain.rates[host]:.2f})':>15}"
                            f"{f'{fed.delays[host]:.1f} ({plain.delays[host]:.1f})':>14}"
                            for host in (0, 1))
            missed_count += misses(fed, plain)
            print(f"{name:20}{cells}{fed.fed_share:10.0%}{fed.yields:8}"
                  f"{'  MISSED' * misses(fed, plain)}", flush=True)
    return MISSED if missed_count else 0


if __name__ == "__main__":
    sys.exit(main())
