#!/usr/bin/env python3
"""How long a new member takes to copy the shared map from five others.

The time includes the start of its daemon. GRAPEVINE_BINARY is the program.
"""

import argparse
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests"))

# pylint: disable=wrong-import-position
from harness.agents import Agent, agents, all_see, cluster
from harness.waiting import eventually
from state_return import write


def wait_for_keys(agent: Agent, count: int) -> None:
    eventually(lambda: agent.counters()["state_cells"] >= count, "the host has all keys", 900,
               pause=0.05)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--keys", type=int, default=100_000)
    parser.add_argument("--bytes", type=int, default=100)
    parser.add_argument("--copies", type=int, default=3)
    parser.add_argument("--profile", default="fast")
    options = parser.parse_args()
    arguments = cluster(6, profile=options.profile)
    last = arguments.pop("d6")
    with agents(arguments) as daemons:
        all_see(daemons)
        keys = [f"k{number:07}" for number in range(options.keys)]
        write(daemons["d1"], keys, "v" * options.bytes)
        for agent in daemons.values():
            wait_for_keys(agent, options.keys)
        print(f"{options.keys} keys of {options.bytes} bytes: "
              f"{daemons['d2'].resident_bytes() / 2**20:.0f} MB resident")
        for number in range(options.copies):
            begun = time.monotonic()
            with Agent("--name", f"new{number}", *last) as newcomer:
                wait_for_keys(newcomer, options.keys)
                print(f"a full copy: {time.monotonic() - begun:.1f} s", flush=True)


if __name__ == "__main__":
    main()
