"""The five steps of examples/gossip, in Python and in Rust, and their residue beside the lab's.

STEP.txt has what the page shows of a step: its settings, its link to the lab, and what it prints.
GV_REWRITE=1 rewrites the output there; then read the diff, and the texts that quote its numbers.

The programs read no clock and the seeds are fixed, so a busy machine gets the same results.
"""

import difflib
import functools
import json
import os
import pathlib
import re
import socket
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Mapping

import pytest

from harness.claims import check
from harness.daemons import BINARY
from harness.waiting import PATIENCE, Failed, eventually

pytestmark = pytest.mark.scenario

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "examples/gossip"
STEPS = ("step1_push", "step2_fanout", "step3_interest", "step4_pull", "step5_repair")
LANGUAGES = ("py", "rs")
SETTINGS = ("MEMBERS", "SEED", "FANOUT", "K", "PULL", "REPAIR")
SEEDS = range(1, 51)
LINES_MAX = 120
ADDED_LINES_MAX = 35  # What one screen shows.
BUILT = tempfile.TemporaryDirectory(prefix="gossip-")

Settings = Mapping[str, int | str]


def output_of(command: list[str], settings: Settings | None = None) -> str:
    """What a program prints. It must succeed without a warning."""
    done = subprocess.run(command, env=environment(settings or {}), capture_output=True,
                          text=True, timeout=4 * PATIENCE, check=False)
    if done.returncode != 0 or (done.stderr and command[0] != BINARY):
        raise Failed(f"{command} with {settings} ends with {done.returncode}: {done.stderr}")
    return done.stdout


def environment(settings: Settings) -> dict[str, str]:
    others = {name: value for name, value in os.environ.items() if name not in SETTINGS}
    return others | {name: str(value) for name, value in settings.items()}


@functools.cache
def program(step: str, language: str) -> list[str]:
    source = str(FOLDER / f"{step}.{language}")
    if language == "py":
        return [sys.executable, "-S", source]  # -S: the standard library alone.
    # Debian's comes first, because it is the oldest that must compile the steps.
    compiler = "/usr/bin/rustc" if os.path.exists("/usr/bin/rustc") else "rustc"
    output_of([compiler, source, "--out-dir", BUILT.name])
    return [f"{BUILT.name}/{step}"]


def residue_of(output: str) -> float:
    """In percent."""
    found = re.fullmatch(r"(\d+) of (\d+) know it, after \d+ datagrams", output.splitlines()[-1])
    assert found, output
    return 100 - 100 * int(found[1]) / int(found[2])


def lab_residue(link: str) -> float:
    run = json.loads(output_of([BINARY, "lab", "run", link, "--json"]))
    return 100 * float(run["summary"]["residue"])


def final_residues(language: str, settings: Settings) -> list[float]:
    final = program(STEPS[-1], language)
    return [residue_of(output_of(final, {**settings, "SEED": seed})) for seed in SEEDS]


def ports_of(process: int, count: int) -> set[str]:
    """Empty unless there are so many: the list can lack sockets while other tests open theirs."""
    sockets = output_of(["ss", "--udp", "--all", "--numeric", "--processes"])
    ports = set(re.findall(rf"127\.0\.0\.1:(\d+) .*pid={process},", sockets))
    return ports if len(ports) == count else set()


def test_each_step_prints_what_the_page_shows() -> None:
    for step in STEPS:
        path = FOLDER / f"{step}.txt"
        head, shown = path.read_text().split("----\n")
        settings = dict(re.findall(r"([A-Z]+)=(\d+)", head))
        if os.environ.get("GV_REWRITE") == "1":
            shown = output_of(program(step, "py"), settings)
            path.write_text(f"{head}----\n{shown}")
        for language in LANGUAGES:
            output = output_of(program(step, language), settings)
            check(output == shown, f"{step}.{language} prints {path.name}", output)
        link = head.partition("lab: ")[2].strip()
        check("trace hash" in output_of([BINARY, "lab", "run", link]), f"the lab runs {link}")


def test_the_tutorial_quotes_the_programs() -> None:
    checkout = pathlib.Path(__file__).resolve().parents[2]
    quotes = re.findall(r"```text\n([^`]*)```\s*```sh\n.*python3 (\S+)",
                        (checkout / "docs/tutorial/build-your-own.md").read_text())
    wrong = [part for code, file in quotes for part in code.split("    ...\n")
             if part not in (checkout / file).read_text()]
    check(len(quotes) == 5 and not wrong, "each step quotes its program", wrong)


def test_steps_are_small() -> None:
    for language in LANGUAGES:
        files = [(FOLDER / f"{step}.{language}").read_text().splitlines() for step in STEPS]
        check(len(files[-1]) <= LINES_MAX, f"{STEPS[-1]}.{language} is short", len(files[-1]))
        added = [sum(line.startswith("+ ") for line in difflib.ndiff(before, after))
                 for before, after in zip(files, files[1:])]
        check(max(added) <= ADDED_LINES_MAX, f"the steps in .{language} add {added} lines")


def test_a_step_that_is_switched_off_is_the_step_before() -> None:
    for language in LANGUAGES:
        for number, off in ((2, "FANOUT=1"), (4, "PULL=0"), (5, "REPAIR=0")):
            name, value = off.split("=")
            before, after = (program(step, language) for step in STEPS[number - 2:number])
            check(output_of(after, {name: value}) == output_of(before),
                  f"{STEPS[number - 1]}.{language} with {off} prints the same as the step before")


def test_the_residue_is_that_of_the_lab() -> None:
    for algorithm, pull in (("push", 0), ("push-pull", 1)):
        link = f"experiment=rumor&members=100&k=2&algorithm={algorithm}"
        lab = statistics.mean(lab_residue(f"{link}&seed={seed}") for seed in SEEDS)
        for language in LANGUAGES:
            own = statistics.mean(final_residues(language, {"K": 2, "PULL": pull, "REPAIR": 0}))
            check(abs(own - lab) <= 2,
                  f"{algorithm} in .{language} misses {own:.2f} %, and in the lab {lab:.2f} %")


def test_pull_can_miss_members_as_its_exercise_says() -> None:
    output = output_of(program(STEPS[3], "py"), {"K": 1, "SEED": 2})
    check(residue_of(output) > 0, "with K=1 SEED=2, pull leaves a residue", output)


def test_repair_leaves_no_residue() -> None:
    for language in LANGUAGES:
        residues = final_residues(language, {"K": 2, "PULL": 0})
        check(max(residues) == 0, f"with repair, .{language} misses nobody", residues)


def test_datagrams_of_strangers_change_nothing() -> None:
    # More rounds than a pipe holds, so the program waits for us with open sockets.
    settings = {"MEMBERS": 10, "K": 0, "PULL": 0, "REPAIR": 5000}
    for language in LANGUAGES:
        final = program(STEPS[-1], language)
        with subprocess.Popen(final, env=environment(settings), stdout=subprocess.PIPE,
                              text=True) as running:
            assert running.stdout
            first = running.stdout.readline()
            ports = eventually(lambda: ports_of(running.pid, 10),
                               f"each member in .{language} has a UDP socket on loopback")
            with socket.socket(type=socket.SOCK_DGRAM) as stranger:
                for port in ports:
                    stranger.sendto(b"rumor of a stranger \xff", ("127.0.0.1", int(port)))
            check(first + running.stdout.read() == output_of(final, settings),
                  f"the run in .{language} is the same after a stranger has sent to its sockets")


def test_settings_that_cannot_work_are_refused() -> None:
    for language in LANGUAGES:
        for name, value, said in (("MEMBERS", 1, "MEMBERS=2"), ("FANOUT", 0, "FANOUT=1")):
            done = subprocess.run(program(STEPS[1], language), env=environment({name: value}),
                                  capture_output=True, text=True, timeout=PATIENCE, check=False)
            check(done.returncode != 0 and said in done.stderr,
                  f".{language} refuses {name}={value}", done.stderr)
