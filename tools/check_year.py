#!/usr/bin/env python3
"""Runs the simulated year of seed 1 and a new one side by side, and fails if a score is bad.

usage: check_year.py PROGRAM [--admission]
"""

import concurrent.futures
import random
import subprocess
import sys

FIXED_SEED = 1


def passes(seed: int) -> bool:
    command = [sys.argv[1], "sim", "year", "--seed", str(seed), *sys.argv[2:]]
    print("replay:", *command, flush=True)
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    print(done.stdout, flush=True)
    if done.returncode != 0:
        print(f"error: the year of seed {seed} ended with code {done.returncode}\n{done.stderr}")
    return done.returncode == 0


def main() -> int:
    with concurrent.futures.ThreadPoolExecutor() as pool:
        seeds = FIXED_SEED, random.randrange(2, 1_000_000)
        return 0 if all(list(pool.map(passes, seeds))) else 1


if __name__ == "__main__":
    sys.exit(main())
