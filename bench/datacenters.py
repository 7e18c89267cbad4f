#!/usr/bin/env python3
"""For how long clients send requests to instances that they cannot reach, in three datacenters.

    bench/datacenters.py [--json] [--runs 5] [--seconds 30] [--jobs 2]
                         [--measures host,most,zone,pair,far-pair,line,cost]

Each run has a new overlay (examples/datacenters/zone_network.py) and one fault. One host of each
zone has a client for each policy. GRAPEVINE_BINARY is the program.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import random
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "examples" / "datacenters"))

# pylint: disable=wrong-import-position
from goals import MISSED
from zone_network import (REQUEST_TIMEOUT_SECONDS, ZONES, Client,  # type: ignore[import]
                          Datacenters, Host, Trouble, isolate, wait)

NAMES = {"near": "web.service", "all": "web.all"}
SETTLE_SECONDS = 5  # The traffic of the joins is over by then.
READING_BYTES_PER_SECOND_MAX = 2000

# The hosts of each zone in a random order. The first of each has the clients.
Zones = list[list[Host]]
# By what was measured, and the policy.
Figures = dict[tuple[str, str], float]


@dataclasses.dataclass(frozen=True)
class Fault:
    # Between which hosts nothing passes.
    cut: Callable[[Zones], tuple[list[Host], list[Host]]]
    # Each row has its text, the zones whose clients count, and its limit in seconds.
    rows: tuple[tuple[str, tuple[int, ...], float], ...]


FAULTS = {
    "host": Fault(lambda zones: (zones[0][1:2], sum(zones, [])),
                  (("one silent host, in its zone", (0,), 2),
                   ("one silent host, elsewhere", (1, 2), 4))),
    "most": Fault(lambda zones: (zones[0][1:], sum(zones, [])),
                  (("all but one of a zone", (0, 1, 2), 4),)),
    "zone": Fault(lambda zones: (zones[0], sum(zones, [])), (("a whole zone", (1, 2), 4),)),
    "pair": Fault(lambda zones: (zones[0][:1], zones[0][1:2]),
                  (("a broken pair in one zone", (0,), 4),)),
    "far-pair": Fault(lambda zones: (zones[0][:1], zones[1][:1]),
                      (("a broken pair across zones", (0, 1), 4),)),
    "line": Fault(lambda zones: (zones[0], zones[1]),
                  (("the line between two zones", (0, 1), 5),)),
}
REQUESTS = "requests from a healthy zone"
LEFT = "of these, sent to another zone"
EMPTY = "empty answers"
FAILED = "failed requests to reachable hosts"
IDLE, IDLE_PINGS = "an idle host sends, B/s", "idle hosts: pings for paths"
READING, READING_RECEIVED = "a reading host sends more, B/s", "and receives more, B/s"
SUMS = (REQUESTS, LEFT, EMPTY, FAILED, IDLE_PINGS)
LIMITS = {text: limit for fault in FAULTS.values() for text, _, limit in fault.rows}
LIMITS.update({LEFT: 0, EMPTY: 0, IDLE_PINGS: 0, READING: READING_BYTES_PER_SECOND_MAX})


class UnluckyClient(Client):
    """Takes the worst address of each answer, so that the times do not depend on luck."""

    def __init__(self, world: Datacenters, host: Host, column: str) -> None:
        super().__init__(world, host, NAMES[column])
        self._world, self.column = world, column

    def reaches(self, target: Host) -> bool:
        return self._world.switch.connects(self.host, target)

    def choose(self, offered: list[Host]) -> Host:
        return min(offered, key=lambda host: (self.reaches(host), host.zone == self.host.zone))

    def seconds_to_last_lost(self, since: float) -> float:
        lost = [each for each in self.requests
                if each.sent_at > since and each.target and not self.reaches(each.target)]
        if any(each.is_answered for each in lost):
            raise Trouble("a request has passed the fault")
        return lost[-1].sent_at - since if lost else 0

    def counts(self, fault_at: float) -> Iterator[tuple[str, int]]:
        reached = sum(map(self.reaches, self._world.zone(self.host.zone)))
        # The policy leaves a zone when less than half of it works.
        is_healthy = 2 * reached >= len(self._world.zone(self.host.zone))
        sent = [(each, each.target) for each in self.requests if each.target]
        home = [target for each, target in sent if is_healthy or each.sent_at < fault_at]
        yield EMPTY, len(self.requests) - len(sent)
        yield FAILED, sum(not each.is_answered and self.reaches(target) for each, target in sent)
        if self.column != "all":
            yield REQUESTS, len(home)
            yield LEFT, sum(target.zone != self.host.zone for target in home)


def measure_fault(world: Datacenters, columns: list[str], fault: Fault, seconds: float) -> Figures:
    zones = [random.sample(hosts, len(hosts))
             for hosts in map(world.zone, random.sample(ZONES, len(ZONES)))]
    clients = {(place, column): UnluckyClient(world, hosts[0], column)
               for place, hosts in enumerate(zones) for column in columns}
    time.sleep(SETTLE_SECONDS)
    with contextlib.ExitStack() as running:
        for client in clients.values():
            running.enter_context(client)
        # The fault meets a random moment of the rounds of pings.
        time.sleep(random.uniform(3, 5))
        world.switch.cut(*fault.cut(zones))
        fault_at = time.monotonic()
        time.sleep(seconds)
    time.sleep(REQUEST_TIMEOUT_SECONDS)
    wait(lambda: all(each.is_answered is not None for client in clients.values()
                     for each in client.requests), "all requests end")
    figures = {(text, column): max(clients[place, column].seconds_to_last_lost(fault_at)
                                   for place in places)
               for text, places, _ in fault.rows for column in columns}
    for client in clients.values():
        for text, count in client.counts(fault_at):
            figures[text, client.column] = figures.get((text, client.column), 0) + count
    return figures


def measure_cost(world: Datacenters, column: str, seconds: float) -> Figures:
    """One host begins to resolve the service, once a second."""
    reader, switch = random.choice(world.hosts), world.switch

    def rates(each_second: Callable[[], object]) -> tuple[float, float, float]:
        switch.sent_bytes.clear()
        switch.received_bytes.clear()
        begun = time.monotonic()
        while (took := time.monotonic() - begun) < seconds:
            each_second()
            time.sleep(1)
        return (switch.sent_bytes[reader.name] / took, switch.received_bytes[reader.name] / took,
                sum(switch.sent_bytes[host.name] for host in world.hosts) / len(world.hosts) / took)

    time.sleep(SETTLE_SECONDS)
    idle = rates(lambda: None)
    figures = {(IDLE, column): idle[2], (IDLE_PINGS, column): sum(map(path_pings, world.hosts))}
    reading = rates(lambda: reader.resolve(NAMES[column]))
    if path_pings(reader) == 0:
        raise Trouble("the reading host has counted no pings")
    return {**figures, (READING, column): reading[0] - idle[0],
            (READING_RECEIVED, column): reading[1] - idle[1]}


def path_pings(host: Host) -> int:
    overlay = json.loads(host.ask("overlay", "show", "demo", "--json"))
    return int(overlay["counters"]["path_watch_pings_total"])


def run(folder: pathlib.Path, program: str, measure: str, seconds: float) -> Figures:
    with tempfile.TemporaryDirectory(dir=folder) as own, \
            Datacenters(pathlib.Path(own), program, "--service-policy", "near") as world:
        figures = (measure_cost(world, "near", seconds) if measure == "cost" else
                   measure_fault(world, list(NAMES), FAULTS[measure], seconds))
    return figures


def rows_of(runs: list[Figures]) -> list[dict[str, Any]]:
    rows: dict[str, dict[str, Any]] = {}
    for figures in runs:
        for (text, column), value in figures.items():
            row = rows.setdefault(text, {"what": text, "limit": LIMITS.get(text), "samples": {}})
            row["samples"].setdefault(column, []).append(round(value, 2))
    for row in rows.values():
        row["is_missed"] = row["limit"] is not None and any(
            max(samples) > row["limit"] for samples in row["samples"].values())
    return sorted(rows.values(), key=lambda row: row["what"] in SUMS)


def print_table(rows: list[dict[str, Any]], seconds: float) -> None:
    def cell(text: str, samples: list[float]) -> str:
        if not samples:
            return ""
        if text in SUMS:
            return f"{sum(samples):.0f}"
        pair = statistics.median(samples), max(samples)
        if text.endswith("B/s"):
            return ", ".join(f"{value:.0f}" for value in pair)
        return ", ".join(f">{seconds:g}" if value > seconds - 0.5 else f"{value:.1f}"
                         for value in pair)

    print(f"{'seconds: median, worst':36}", *(f"{column:>12}" for column in NAMES), "  limit")
    for row in rows:
        limit = "" if row["limit"] is None else f"  {row['limit']}" + " missed" * row["is_missed"]
        print(f"{row['what']:36}", *(f"{cell(row['what'], row['samples'].get(column, [])):>12}"
                                     for column in NAMES), limit)


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--runs", type=int, default=5, help="of each measure")
    parser.add_argument("--seconds", type=float, default=30, help="how long a fault lasts")
    parser.add_argument("--jobs", type=int, default=2, help="how many overlays run at once")
    parser.add_argument("--measures", default=",".join([*FAULTS, "cost"]))
    options = parser.parse_args()
    if unknown := set(options.measures.split(",")) - {*FAULTS, "cost"}:
        parser.error(f"unknown measures: {', '.join(sorted(unknown))}")
    program = os.environ.get("GRAPEVINE_BINARY", "build/bench/grapevine")
    folder = isolate()
    runs, troubles = [], 0
    # A session for each switch, so that on a busy machine they do not wait for each other.
    with concurrent.futures.ProcessPoolExecutor(options.jobs, initializer=os.setsid) as pool:
        jobs = [(measure, pool.submit(run, folder, program, measure, options.seconds))
                for measure in options.measures.split(",") for _ in range(options.runs)]
        for measure, job in jobs:
            try:
                runs.append(job.result())
            except Trouble as trouble:
                troubles += 1
                print(f"{measure}: {trouble}", file=sys.stderr)
    rows = rows_of(runs)
    if options.json:
        print(json.dumps({"datacenters": rows}))
    else:
        print_table(rows, options.seconds)
    return 1 if troubles else MISSED if any(row["is_missed"] for row in rows) else 0


if __name__ == "__main__":
    sys.exit(main())
