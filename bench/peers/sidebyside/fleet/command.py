"""Takes a fleet of real daemons through registrations, outages and restarts."""

import argparse
import dataclasses
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

from harness.waiting import Failed
from sidebyside import sandbox
from sidebyside.bad_day.command import some_of, version
from sidebyside.command import commit, machine, save, tell
from sidebyside.fleet import day
from sidebyside.fleet.daemons import HOSTS_MAX, SYSTEMS

FLAG = "--fleet"
HEAD = ("system", "what happens", "right after, s", "healthy instances dropped", "false deaths",
        "a host's ms", "kB", "heap, MB")


def parse(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=f"bench/peers/run {FLAG}", description=__doc__)
    parser.add_argument(FLAG, action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--hosts", type=int, default=100, help="default: 100")
    parser.add_argument("--systems", type=some_of(SYSTEMS), default=list(SYSTEMS),
                        help=f"default: {','.join(SYSTEMS)}")
    parser.add_argument("--json", metavar="FILE", help="write the figures there")
    options = parser.parse_args(arguments)
    if not day.HOSTS_MIN <= options.hosts <= HOSTS_MAX:
        parser.error(f"--hosts must be {day.HOSTS_MIN} to {HOSTS_MAX}")
    return options


def print_line(*cells: object) -> None:
    print(f"| {' | '.join(map(str, cells))} |", flush=True)


def compare(options: argparse.Namespace) -> int:
    document: dict[str, Any] = {
        "command": ["bench/peers/run", *sys.argv[3:]], "commit": commit(), "machine": machine(),
        "versions": [version(SYSTEMS[name].program) for name in options.systems], "results": []}
    save(document, options.json)
    print(f"{options.hosts} hosts; {', '.join(document['versions'])}\n")
    print_line(*HEAD)
    print_line(*["---"] * len(HEAD))
    status = 0
    for name in options.systems:
        try:
            for found in day.measure(SYSTEMS[name](options.inside / name), options.hosts):
                print_line(name, found.row,
                           "never" if found.seconds is None else f"{found.seconds:.1f}",
                           found.dropped, found.false_deaths, round(found.cpu_ms),
                           round(found.kilobytes), f"{found.heap_megabytes:.1f}")
                document["results"].append({"system": name, **dataclasses.asdict(found)})
                save(document, options.json)
        except Failed as trouble:
            tell(f"{name}: not measured further: {trouble}")
            status = 1
    return status


def main(script: Path) -> int:
    options = parse(sys.argv[1:])
    if options.inside:
        os.umask(0o077)  # Grapevine refuses files that others can change.
        subprocess.run(["ip", "link", "set", "lo", "up", "mtu", "1500"], check=True)
        try:
            return compare(options)
        except KeyboardInterrupt:
            return 130
    needed = ["unshare", "ip", *(SYSTEMS[name].program for name in options.systems)]
    if missing := [tool for tool in needed if not shutil.which(tool)]:
        print(f"not here: {', '.join(missing)}; bench/peers/README.md says where to get them",
              file=sys.stderr)
        return 3
    return int(sandbox.run_inside(script, sys.argv[1:]))
