#!/usr/bin/env python3
"""Runs the simulated year of seed 1 and a new one side by side, and fails if a score is bad.

usage: check_year.py PROGRAM [--admission]
"""

import concurrent.futures
import json
import random
import subprocess
import sys

FIXED_SEED = 1
# A few new years in a hundred have some such requests, for the reasons in tests/judge.md.
# They would fail a change that has nothing to do with them.
WARNINGS_IN_NEW_YEARS = ("harmed", "misrouted")


def passes(seed: int) -> bool:
    command = [sys.argv[1], "sim", "year", "--seed", str(seed), *sys.argv[2:]]
    print("replay:", *command, flush=True)
    done = subprocess.run([*command, "--json"], capture_output=True, text=True, check=False)
    if not done.stdout:
        print(f"error: the year of seed {seed} has no result\n{done.stderr}")
        return False
    year = json.loads(done.stdout)
    tolerated = () if seed == FIXED_SEED else WARNINGS_IN_NEW_YEARS
    findings = [("warning" if score in tolerated else "error", f"'{episode}' counts as {score}")
                for episode, scores in year["episodes"].items()
                for score, count in scores.items() if count > 0]
    findings += [("error", f"{name} has grown: {cost}") for name, cost in year["costs"].items()
                 if not cost["is_level"]]
    print(f"seed {seed}: {json.dumps(year['scores'])}",
          *(f"{level}: seed {seed}: {text}" for level, text in findings), sep="\n")
    return all(level != "error" for level, _ in findings)


def main() -> int:
    with concurrent.futures.ThreadPoolExecutor() as pool:
        seeds = FIXED_SEED, random.randrange(2, 1_000_000)
        return 0 if all(list(pool.map(passes, seeds))) else 1


if __name__ == "__main__":
    sys.exit(main())
