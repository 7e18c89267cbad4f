#!/usr/bin/env python3
"""Runs one simulated year, and compares its bad scores with those that are known.

usage: check_year.py PROGRAM

The list only shrinks: take an episode out when its fault is repaired, and never add one.
"""

import json
import subprocess
import sys

KNOWN = {
    "missed": {
        "all instances stay drained",
        "the only database is stopped",
    },
    "needless": {
        "a host with a namesake dies",
        "a rack loses power",
        "an autoscaler adds and ends hosts",
        "one host stays off after a blackout",
        "the database restarts on a full disk",
    },
}


def main() -> int:
    command = [sys.argv[1], "sim", "year", "--seed", "1"]
    done = subprocess.run([*command, "--json"], capture_output=True, text=True, check=False)
    if not done.stdout:
        sys.exit(f"error: the year has no result\n{done.stderr}")
    year = json.loads(done.stdout)
    print(json.dumps(year["scores"]))
    found = {(score, episode) for episode, scores in year["episodes"].items()
             for score, count in scores.items() if count > 0}
    known = {(score, episode) for score, episodes in KNOWN.items() for episode in episodes}
    errors = [f"'{episode}' counts as {score}" for score, episode in sorted(found - known)]
    errors += [f"'{episode}' no longer counts as {score}: take it out of {sys.argv[0]}"
               for score, episode in sorted(known - found)]
    errors += [f"{name} has grown: {cost}" for name, cost in year["costs"].items()
               if not cost["is_level"]]
    for error in errors:
        print(f"error: {error}")
    print("replay:", *command)
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
