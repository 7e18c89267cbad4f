"""Daemons of the released versions."""

import functools
import os
import pathlib
import subprocess
from collections.abc import Callable
from typing import NamedTuple

import pytest

from harness.agents import Agent
from harness.claims import tell
from harness.waiting import Failed

COMPATIBILITY = pathlib.Path(__file__).resolve().parent.parent / "compatibility"
RELEASES = sorted(path.parent.name for path in COMPATIBILITY.glob("*/expected.json"))
# Its members pass services on, but cannot register or list them.
RELEASE_WITHOUT_SERVICES = "eab10b4"


class Release(NamedTuple):
    commit: str
    program: str


@functools.cache
def selected_releases() -> list[Release]:
    only, program = os.environ.get("GRAPEVINE_ONLY_RELEASE"), os.environ.get("GRAPEVINE_RELEASED")
    if (only or program) and only not in RELEASES:
        raise Failed(f"set GRAPEVINE_ONLY_RELEASE to one of {', '.join(RELEASES)}")
    return [Release(commit, program or build(commit)) for commit in ([only] if only else RELEASES)]


def build(commit: str) -> str:
    tell(f"building {commit}, once: this takes some minutes")
    done = subprocess.run([COMPATIBILITY / "build_release.sh", commit], text=True, check=False,
                          stdout=subprocess.PIPE)
    if done.returncode != 0:
        raise Failed(f"{commit} could not be built; or set GRAPEVINE_ONLY_RELEASE={commit} and "
                     "name its program in GRAPEVINE_RELEASED")
    return done.stdout.strip()


def with_each_release(test: Callable[[Release], None]) -> Callable[[], None]:
    @pytest.mark.upgrades
    @pytest.mark.timeout(3600)
    def run() -> None:
        for release in selected_releases():
            tell(f"with the release {release.commit}")
            test(release)
    return run


class Member(Agent):
    """A daemon whose program can be another than that of today, and another at the next start."""

    def __init__(self, program, name, folder, *arguments):
        super().__init__("--name", name, "--bind", "127.0.0.1:0", "--profile", "fast", *arguments,
                         folder=folder)
        self.name = name
        self.program = program

    def ok(self, *arguments):
        """A command of the member's own program."""
        return super().ok(*arguments, program=self.program)

    def entry(self, key):
        answer = self.ask_overlay("GET", f"/state/{key}")
        return answer.json if answer.status == 200 else None
