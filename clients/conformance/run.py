#!/usr/bin/env python3
"""Installs and lints the client libraries, and judges them against real daemons."""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import time

from adapters import adapters_of, check_adapters
from browser import check_browser
from clean_restarts import check_clean_restarts
from languages import (
    BINARY,
    BUILT,
    CLIENTS,
    DEFAULT_LANGUAGES,
    PATIENCE_SECONDS,
    drivers_of,
    environment,
    install,
)
from parity import check_parity, versions_of
from scenario import ERRORS, Driver, drivers_for, is_slow, play

SCENARIOS = {path.stem: path for path in sorted(CLIENTS.glob("conformance/scenarios/*.txt"))}
SLOW_SCENARIOS = {name for name, path in SCENARIOS.items() if is_slow(path)}


def check(name: str, languages: list[str], drivers: list[Driver]) -> dict[str, str]:
    """Returns what went wrong, by driver."""
    if name in SCENARIOS:
        return play(SCENARIOS[name], drivers_for(SCENARIOS[name], drivers))
    try:
        if name == "clean_restarts":
            return check_clean_restarts(drivers)
        if name == "adapters":
            return check_adapters(adapters_of(languages))
        if name == "parity":
            return check_parity(versions_of(languages))
        if name == "browser":
            check_browser()
        elif name == "fork":
            subprocess.run([BUILT / "python/fork-test"], env=environment(), check=True)
        elif name == "own":
            for test in (path for each in languages for path in BUILT.glob(f"{each}/own-test")):
                subprocess.run([test], env=environment(), check=True, timeout=8 * PATIENCE_SECONDS)
        else:
            demo = CLIENTS.parent / "examples/chat/demo.py"
            subprocess.run(
                [sys.executable, "-B", demo, *languages], stdout=subprocess.DEVNULL, check=True
            )
    except ERRORS as failure:
        return {name: str(failure)}
    return {}


def main() -> int:
    # A shell starts background jobs with SIGINT ignored, and the drivers would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    everything = [*SCENARIOS, "clean_restarts"]
    everything += ["adapters", "parity", "fork", "own", "chat", "browser"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("languages", nargs="*", default=DEFAULT_LANGUAGES)
    parser.add_argument("--only", nargs="+", choices=everything, help="these, and no linters")
    parser.add_argument("--no-lint", action="store_true", help="run no linters")
    parser.add_argument("--only-lint", action="store_true", help="run only the linters")
    arguments = parser.parse_args()
    if arguments.only_lint:
        install(arguments.languages, lint=True, build=False)
        return 0
    languages = install(arguments.languages, lint=not (arguments.only or arguments.no_lint))
    drivers = [Driver(*each) for each in drivers_of(languages).items()]
    if os.environ.get("GRAPEVINE_CLIENTS") != "all":
        everything = [each for each in everything if each not in SLOW_SCENARIOS]
    results = {}
    try:
        for name in arguments.only or everything:
            if name in SCENARIOS and not drivers_for(SCENARIOS[name], drivers):
                continue
            if name == "browser" and "typescript" not in languages:
                continue
            if name == "browser" and not shutil.which("chromium"):
                print("LEFT OUT: browser, which needs chromium")
                continue
            if name == "token_owner" and os.geteuid() != 0:
                print("LEFT OUT: token_owner, which needs root to act as another user")
                continue
            if name in ("adapters", "parity") and not adapters_of(languages):
                continue
            if name == "fork" and "python" not in languages:
                continue
            begun = time.monotonic()
            failures = results[name] = check(name, languages, drivers)
            print(
                f"{'WRONG' if failures else 'ok   '} {name}: {time.monotonic() - begun:.1f} s",
                flush=True,
            )
            for column, failure in failures.items():
                print(f"error: {column}: {failure}")
                print(f"  replay: GRAPEVINE_BINARY={BINARY} {sys.argv[0]} --only {name}")
    finally:
        for driver in drivers:
            driver.program.kill()
    failed = sum(map(bool, results.values()))
    print(f"{len(results) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
