"""Daemons of the latest release."""

import functools
import os
import subprocess

import surface
from harness.agents import Agent


@functools.cache
def released_program() -> str:
    """Its first build takes some minutes. GRAPEVINE_RELEASED can name a program instead."""
    return os.environ.get("GRAPEVINE_RELEASED") or subprocess.check_output(
        [surface.HERE / "build_release.sh"], text=True).strip()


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
