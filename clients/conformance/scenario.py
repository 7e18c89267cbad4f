"""Reads a scenario, and lets all drivers obey each of its lines at the same time."""

import concurrent.futures
import json
import math
import os
import re
import string
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from languages import PATIENCE_SECONDS, Failure, Program
from world import World, expect

_STEP = re.compile(r"(! )?(\w+)(?: (\{.*?\}))?(?: (=>|~>|->) (.+))?")
ERRORS = (Failure, OSError, ValueError, subprocess.SubprocessError)
# After Main has returned, Mono can fail to wake a worker of its thread pool, which then sleeps for
# 5 to 60 seconds before the process ends.
MONO_EXIT_SECONDS = 60


@dataclass(frozen=True)
class Step:
    place: str
    is_of_world: bool
    verb: str
    given: str
    arrow: str
    result: str


def steps_of(path: Path) -> Iterator[Step]:
    text = path.read_text(encoding="utf-8-sig")
    for found in re.finditer(r"^[^#\s].*(\n +.*)*", text, re.M):
        line = text.count("\n", 0, found.start()) + 1
        step = _STEP.fullmatch(re.sub(r"\n +", " ", found[0]).strip())
        if not step:
            raise Failure(f"{path}:{line}: write [!] VERB [{{JSON}}] [=> JSON | ~> JSON | -> NAME]")
        yield Step(f"{path.name}:{line}", bool(step[1]), step[2], step[3] or "{}", step[4], step[5])


class Driver:
    """One process for all scenarios, unless one of them kills it."""

    def __init__(self, name: str, path: Path) -> None:
        self.name, self._path = name, path
        self.language = path.parent.name
        self.program = Program(path)
        self.values: dict[str, str] = {}

    def obey(self, verb: str, given: dict[str, Any]) -> Any:
        if verb == "end":
            self.program.write(json.dumps({"do": verb, **given}))
            self.program.process.wait(MONO_EXIT_SECONDS + PATIENCE_SECONDS)
            return self.obey("crash", {})
        if verb == "crash":
            self.program.kill()
            self.program = Program(self._path, **given)
            return None
        if verb == "logged":
            return given["text"] in self.program.errors()
        if verb == "log_matches":
            return re.findall(given["pattern"], self.program.errors())
        # `begin` and `finish` let the world change during a call.
        if verb == "begin":
            return self.program.write(json.dumps(given))
        if verb == "finish":
            return json.loads(self.program.read())
        earliest = time.monotonic() + given.pop("at_least_ms", 0) / 1000
        latest = time.monotonic() + given.pop("timed_at_most_ms", math.inf) / 1000
        answer = self.program.obey(verb, **given)
        if os.environ.get("GRAPEVINE_TIMED") == "1" and (late := time.monotonic() - latest) > 0:
            raise Failure(f"the answer {answer} came {late:.3f} s too late")
        if (early := earliest - time.monotonic()) > 0:
            raise Failure(f"the answer {answer} came {early:.3f} s too early")
        return answer


def drivers_for(path: Path, drivers: list[Driver]) -> list[Driver]:
    only = re.search(r"^# Only: (.+)", path.read_text(encoding="utf-8-sig"), re.M)
    return [each for each in drivers if not only or each.language in only[1].split()]


def is_slow(path: Path) -> bool:
    return "# Slow" in path.read_text(encoding="utf-8-sig").splitlines()


def play(path: Path, drivers: list[Driver]) -> dict[str, str]:
    """Returns what went wrong, by driver."""
    failures: dict[str, str] = {}

    def attempt(step: Step, concerned: list[Driver]) -> None:
        try:
            _perform(step, concerned, world)
        except ERRORS as failure:
            for driver in concerned:
                failures[driver.name] = f"{step.place}: {failure}\n{driver.program.errors()}"
                driver.obey("crash", {})

    with World() as world, concurrent.futures.ThreadPoolExecutor(len(drivers)) as pool:
        for driver in drivers:
            driver.values = {"me": driver.name, "root": str(world.root)}
        for step in (*steps_of(path), Step(path.name, False, "disconnect", "{}", "", "")):
            # A step of the world is done once for all drivers for which it is the same.
            groups: dict[str, list[Driver]] = {}
            for driver in (each for each in drivers if each.name not in failures):
                text = string.Template(f"{step.given} {step.result}").substitute(driver.values)
                groups.setdefault(text if step.is_of_world else driver.name, []).append(driver)
            list(pool.map(lambda group: attempt(step, group), groups.values()))
    return failures


def _perform(step: Step, drivers: list[Driver], world: World) -> None:
    def filled(text: str) -> Any:
        return json.loads(string.Template(text).substitute(drivers[0].values))

    def act() -> Any:
        if step.is_of_world:
            return getattr(world, step.verb)(**filled(step.given))
        return drivers[0].obey(step.verb, filled(step.given))

    if step.arrow == "~>":
        return expect(act, filled(step.result))
    if step.arrow == "=>":
        return expect(act, filled(step.result), 0)
    answer = act()
    if str(answer).startswith("error: "):
        raise Failure(answer)
    for driver in drivers if step.arrow else ():
        driver.values[step.result] = answer if isinstance(answer, str) else json.dumps(answer)
