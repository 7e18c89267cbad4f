"""Real daemons keep data, route requests and page as promised under random faults.

The faults of an even seed overlap, and those of an odd seed happen one at a time.
tests/judge.md explains the scores. A seed repeats the faults, but not their exact timing.
It takes root. A bad run keeps its folder, with the logs and the journal.
"""

import argparse
import os
import pathlib
import pickle
import shutil
import subprocess
import sys
import tempfile
import threading
import traceback
from typing import NoReturn

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / each) for each in (".", "alerts")]

from fleet import Fleet, empty_journal
from harness import networks
from harness.claims import SEED
from harness.daemons import BINARY, end_with_parent
from plan import Plan
from scorecard import Scorecard

MEMORY = "/dev/shm"  # A busy disk can stall for longer than the allowances.
JOURNAL = "journal.pickle"
OVERTIME_SECONDS_MAX = 600  # For the start, the repairs and the audits.
SKIPPED = 77


def parse_options() -> argparse.Namespace:
    first = int(os.environ.get("GRAPEVINE_SOAK_SEED", SEED))
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, default=[first, first + 1],
                        help="they run at the same time; by default two new ones")
    parser.add_argument("--seconds", type=int, default=350, help="how long faults overlap")
    parser.add_argument("--no-reserve", action="store_true",
                        help="switch the reserve off, with which the test must fail")
    parser.add_argument("--faults", nargs="+", type=int, metavar="NUMBER", help="only these")
    parser.add_argument("--keep", action="store_true", help="keep the folder of a good run too")
    parser.add_argument("--score", type=pathlib.Path, metavar="FOLDER",
                        help="run nothing; print the story and the scores of a kept run")
    parser.add_argument("--inside", type=pathlib.Path, help=argparse.SUPPRESS)
    return parser.parse_args()


def observe(options: argparse.Namespace) -> NoReturn:
    """Runs as the first process of its namespace, so the kernel ends all others with it."""
    plan = Plan(options.seeds[0], options.seconds)
    if options.faults:
        plan.faults = [each for each in plan.faults if each.number in options.faults]
    journal, ending = empty_journal(plan), threading.Lock()

    def end(*defects: str) -> NoReturn:
        with ending:
            journal.defects += defects
            (options.inside / JOURNAL).write_bytes(pickle.dumps(journal))
            os._exit(0)

    os.umask(0o077)
    threading.excepthook = lambda _: end(traceback.format_exc())
    seconds = plan.seconds if plan.faults_overlap else sum(each.seconds for each in plan.faults)
    threading.Timer(seconds + OVERTIME_SECONDS_MAX, end, ["the run does not end"]).start()
    try:
        fleet = Fleet(plan, journal, options.inside,
                      ["--reserve-time", "0s"] if options.no_reserve else [])
        fleet.run()
    except (Exception, SystemExit):
        end(traceback.format_exc())
    end()


def score(folder: pathlib.Path) -> Scorecard:
    return Scorecard(pickle.loads((folder / JOURNAL).read_bytes()))


class Run:
    def __init__(self, seed: int, options: argparse.Namespace) -> None:
        self._seed, self._keeps_folder = seed, options.keep
        self._folder = pathlib.Path(tempfile.mkdtemp(prefix=f"gv-endurance-{seed}-", dir=MEMORY))
        self._words = [sys.argv[0], str(seed), "--seconds", str(options.seconds)]
        if options.faults:
            self._words += ["--faults", *map(str, options.faults)]
        if options.no_reserve:
            self._words.append("--no-reserve")
        self._process = subprocess.Popen(
            ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable,
             "-B", *self._words, f"--inside={self._folder}"], preexec_fn=end_with_parent)

    def report(self) -> bool:
        """Waits for the end. Returns whether the run has passed."""
        self._process.wait()
        card = score(self._folder)
        if card.is_bad:
            print(*card.explanation(), sep="\n")
            print(f"FAILED  seed {self._seed}\nreplay: GRAPEVINE_BINARY={BINARY} python3",
                  *self._words)
        if card.is_bad or self._keeps_folder:
            print(f"the logs are in {self._folder}")
        else:
            shutil.rmtree(self._folder)
        for line in card.summary():
            print(f"COUNT seed {self._seed}: {line}", flush=True)
        return not card.is_bad


def why_not() -> str:
    """Why the test cannot run here; empty if it can."""
    for tool in ("nft", "cc", "prometheus"):
        if shutil.which(tool) is None:
            return f"there is no program {tool}"
    return str(networks.why_not())


def main() -> int:
    options = parse_options()
    os.environ["PATH"] += ":/usr/sbin"
    if options.inside:
        observe(options)
    if options.score:
        card = score(options.score)
        print(*card.explanation(), *card.summary(), sep="\n")
        return int(card.is_bad)
    if reason := why_not():
        print(f"skipped: {reason}")
        return SKIPPED
    runs = [Run(seed, options) for seed in options.seeds]
    results = [run.report() for run in runs]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
