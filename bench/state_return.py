#!/usr/bin/env python3
"""How soon a restarted host serves the values that were changed while it was down.

The time includes the start of its daemon. The benchmark fails above 10 s. GRAPEVINE_BINARY is the
program.
"""

import argparse
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests"))

# pylint: disable=wrong-import-position
from goals import MISSED
from harness.agents import Agent, agents, all_see, cluster, end
from harness.waiting import Failed, eventually

GOAL_S = 10
# Keys and bytes of each value. The last two rows have enough keys to cause a copy by their number.
ROWS = ((200, 30_000), (334, 60_000), (667, 30_000), (4000, 5000))
REQUEST_BYTES = 500_000
REQUEST_KEYS = 1000


def write(agent: Agent, keys: list[str], value: str) -> None:
    step = min(REQUEST_KEYS, REQUEST_BYTES // len(value))
    for first in range(0, len(keys), step):
        values = dict.fromkeys(keys[first:first + step], value)
        answer = agent.ask_overlay("POST", "/state", {"values": values})
        if answer.status not in (200, 204):
            raise Failed(f"not written: {answer.status} {answer.text[:200]}")


def wait_for(agent: Agent, keys: list[str], value: str) -> None:
    """Reads pages in the order of the keys, and repeats one until all its values are right."""
    right = 0

    def has_all() -> bool:
        nonlocal right
        while right < len(keys):
            after = f"&after={keys[right - 1]}" if right else ""
            answer = agent.ask_overlay("GET", f"/state?prefix=k&limit=20{after}")
            if answer.status == 503 or not (entries := answer.json["entries"]):
                return False
            for entry in entries:
                if (entry["key"], entry["value"]) != (keys[right], value):
                    return False
                right += 1
        return True

    eventually(has_all, "the host serves all values", 900, pause=0.02)


def measure(count: int, size: int) -> bool:
    """Prints the result of one run, and returns whether it met the goal."""
    keys = [f"k{number:07}" for number in range(count)]
    with agents(cluster(2, profile="lan")) as daemons:
        all_see(daemons)
        writer, returning = daemons["d1"], daemons["d2"]
        write(writer, keys, "a" * size)
        wait_for(returning, keys, "a" * size)
        end(returning)
        write(writer, keys, "b" * size)
        begun = time.monotonic()
        returning.start()
        wait_for(returning, keys, "b" * size)
        took = time.monotonic() - begun
        print(f"{count} changed values of {size} bytes ({count * size / 1e6:.0f} MB): "
              f"{took:.1f} s, copies: {returning.counters()['state_copies_total']}", flush=True)
    return took <= GOAL_S


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--row", type=int, nargs=2, action="append", metavar=("KEYS", "BYTES"))
    results = [measure(count, size) for count, size in parser.parse_args().row or ROWS]
    return 0 if all(results) else MISSED


if __name__ == "__main__":
    sys.exit(main())
