#!/usr/bin/env python3
"""Runs one simulated year, and fails if one of its scores is bad.

usage: check_year.py PROGRAM [--admission]
"""

import json
import subprocess
import sys

# The daemon pages by incident and only for what the servers' side shows, so these outages get no
# alert under their own name. Any other score and any other episode must be 0.
KNOWN_FAULTS = {("faults overlap", "missed"), ("faults overlap", "needless"),
                ("a second service fails during an outage", "missed"),
                ("one link breaks", "missed"), ("the database's machine freezes", "missed"),
                ("two hosts are split from the others", "missed")}


def main() -> int:
    command = [sys.argv[1], "sim", "year", "--seed", "1", *sys.argv[2:]]
    done = subprocess.run([*command, "--json"], capture_output=True, text=True, check=False)
    if not done.stdout:
        sys.exit(f"error: the year has no result\n{done.stderr}")
    year = json.loads(done.stdout)
    print(json.dumps(year["scores"]))
    errors = [f"'{episode}' counts as {score}" for episode, scores in year["episodes"].items()
              for score, count in scores.items()
              if count > 0 and (episode, score) not in KNOWN_FAULTS]
    errors += [f"{name} has grown: {cost}" for name, cost in year["costs"].items()
               if not cost["is_level"]]
    for error in errors:
        print(f"error: {error}")
    print("replay:", *command)
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
