#!/usr/bin/env python3
"""What a large fleet costs one daemon: one process plays the hosts around two real daemons.

Each host has ten instances: one of the service `everywhere`, and nine of services with about 20.
Milliseconds are processor time of the first daemon's API thread, which also answers DNS. Of five
tries the least counts, and the most stands in brackets.
A size takes five to eight minutes.

This shows one daemon's work, memory, joins and limits. It does not show how news spreads, because
played hosts never lag or disagree. Their instances have no open ports.
GRAPEVINE_BINARY is the daemon, and GRAPEVINE_BENCH_DIR the folder of crowd_hosts.
"""

import argparse
import dataclasses
import json
import math
import os
import pathlib
import signal
import sys

from crowd_fleet import PROGRAM, Fleet, Shape, own_network, running
from crowd_meter import Meter
from crowd_rows import MEASURES, Row
from goals import MISSED
from harness.waiting import Failed

LETTERS = "".join(sorted("".join(MEASURES)))
COMMANDS = """\
deploy [N]      N hosts register an instance
flip [N]        N times, an instance of `everywhere` fails or passes again
kill [N]        N hosts die, at most a third
revive          they all return
block, unblock  the first daemon is cut off, and reconnected
rows LETTERS    measures these rows
The end of the input stops the fleet."""


def measure(fleet: Fleet, letters: str) -> list[Row]:
    meter, rows = Meter(fleet.first), []
    for covered, function in MEASURES.items():
        for row in function(fleet, meter) if set(covered) & set(letters) else ():
            if row.letter in letters:
                print(f"{fleet.shape.hosts} hosts: {row.title}: {cell(row)}", file=sys.stderr)
                rows.append(row)
    if meter.lacks_priority:
        print("The DNS probe got no real-time priority, so turns can seem too long.",
              file=sys.stderr)
    return sorted(rows, key=lambda row: row.letter)


def hold(fleet: Fleet) -> None:
    print(f"Enter the network with: nsenter --net --target {os.getpid()}\n"
          "If you are not root, add: --user --preserve-credentials")
    for daemon in fleet.daemons:
        listeners = ", ".join(f"{key} {daemon.run_file[key]}" for key in ("http", "dns", "consul"))
        print(f"pid {daemon.pid}, {listeners}, GRAPEVINE_STATE={daemon.state}")
    print(COMMANDS, flush=True)
    for line in filter(None, map(str.strip, sys.stdin)):
        try:
            if line.startswith("rows "):
                measure(fleet, line.removeprefix("rows "))
            else:
                print(f"done: {fleet.order(line)['available']} instances are available", flush=True)
        except Failed as trouble:
            print(trouble, flush=True)


def is_missed(row: Row) -> bool:
    return row.goal is not None and min(row.samples) > row.goal


def cell(row: Row) -> str:
    def number(value: float) -> str:
        if value == math.inf:
            return "not seen"
        return f"{value:.1f}" if value < 100 and isinstance(value, float) else f"{value:.0f}"

    most = f" ({number(max(row.samples))})" if len(row.samples) > 1 else ""
    return number(min(row.samples)) + most


def print_table(columns: dict[int, list[Row]]) -> None:
    lines = [["", "hosts", *(f"{hosts:,}" for hosts in columns), "goal", ""]]
    for rows in zip(*columns.values()):
        goal = rows[0].goal
        verdict = ["", ""] if goal is None else [
            f"{goal:g}", "missed" if any(map(is_missed, rows)) else "met"]
        lines.append([rows[0].letter, rows[0].title, *map(cell, rows), *verdict])
    widths = [max(map(len, column)) for column in zip(*lines)]
    for line in lines:
        print("  ".join(text.ljust(width) if index < 2 else text.rjust(width)
                        for index, (text, width) in enumerate(zip(line, widths))).rstrip())


def write_json(file: pathlib.Path, shapes: dict[Shape, list[Row]]) -> None:
    file.write_text(json.dumps([
        {**dataclasses.asdict(shape), "rows": [
            {**dataclasses.asdict(row), "is_missed": is_missed(row),
             "samples": [None if each == math.inf else each for each in row.samples]}
            for row in rows]} for shape, rows in shapes.items()], indent=1) + "\n")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--hosts", type=int, nargs="+", default=[100, 1000, 5000], metavar="N",
                        help="the sizes of the fleet (default: 100 1000 5000)")
    parser.add_argument("--rows", default=LETTERS, metavar="LETTERS",
                        help="a: no clients, b: whole catalogues, c: status, d: registrations, "
                             "e: the large service, f: memory, g: starts, h: an outage, "
                             "i: isolation, j: contacted hosts, k: history (default: all)")
    parser.add_argument("--admission", action="store_true",
                        help="enforce admission; each host has a pass and a role")
    parser.add_argument("--zones", type=int, default=0, metavar="N",
                        help="divide the hosts into zones; the daemons are in the first")
    parser.add_argument("--consul", type=int, default=2, choices=range(9), metavar="N",
                        help="instances of each host in Consul's form, with an HTTP check "
                             "(0 to 8, default: 2)")
    # A daemon reviews its status every 10 seconds, and audits its catalogue once a minute. So each
    # window of 13 seconds has a review, and one of five has an audit.
    parser.add_argument("--tries", type=int, default=5, help="of each measure (default: 5)")
    parser.add_argument("--seconds", type=float, default=13,
                        help="of each search for the longest turn (default: 13)")
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="write all samples there")
    parser.add_argument("--hold", action="store_true",
                        help="keep a fleet of the first size running, and read commands")
    options = parser.parse_args()
    if not options.rows or set(options.rows) - set(LETTERS):
        parser.error(f"--rows takes letters of {LETTERS}")
    if options.tries < 1 or options.seconds <= 0:
        parser.error("--tries and --seconds must be above 0")
    if not PROGRAM.is_file():
        parser.error(f"{PROGRAM} is missing: run ./dev bench crowd, or set GRAPEVINE_BENCH_DIR")
    return options


def main() -> int:
    options = parse_options()
    if os.geteuid() != 0:
        os.execlp("unshare", "unshare", "--map-root-user", "--net", "--mount", sys.executable,
                  *sys.argv)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # So that the folders are removed.
    results: dict[Shape, list[Row]] = {}
    for hosts in options.hosts:
        shape = Shape(hosts, options.zones, options.admission, options.consul, options.tries,
                      options.seconds)
        with own_network(), running(shape) as fleet:
            if options.hold:
                hold(fleet)
                return 0
            results[shape] = measure(fleet, options.rows)
    print_table({shape.hosts: rows for shape, rows in results.items()})
    if options.json:
        write_json(options.json, results)
    return MISSED if any(is_missed(row) for rows in results.values() for row in rows) else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failed as failure:
        print(f"crowd: {failure}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)
