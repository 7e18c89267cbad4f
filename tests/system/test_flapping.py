"""A member that keeps dying returns late, and the others say so."""

import json
import signal
import unittest

import pytest

from harness.daemons import OK, Daemon
from harness.waiting import eventually

FLAGS = ("--bind", "127.0.0.1:0", "--profile", "fast")


class Flapping(unittest.TestCase):
    def start(self, *arguments: str) -> Daemon:
        daemon = Daemon(*arguments, *FLAGS)
        self.addCleanup(daemon.__exit__)
        return daemon.start()

    @pytest.mark.smoke
    def test_the_wait_is_a_condition_and_a_restart_ends_it(self) -> None:
        first = self.start("--name", "a", "--overlay", "demo")
        code, token, err = first.run("invite")
        self.assertEqual(code, OK, err)
        second = self.start("--name", "b", "--join", token.strip())
        self.addCleanup(lambda: second.process.send_signal(signal.SIGCONT))

        def is_listed(status: str) -> bool:
            members = json.loads(first.run("members", "--status", status, "--json")[1])
            return any(member["name"] == "b" for member in members["members"])

        def is_held() -> bool:
            return "'b' has died several times" in first.run("info")[1]
        for _ in range(3):
            # On a busy machine it may have died by itself too.
            eventually(lambda: is_listed("alive") or is_held())
            second.process.send_signal(signal.SIGSTOP)
            eventually(lambda: is_listed("dead"))
            second.process.send_signal(signal.SIGCONT)
        eventually(is_held)
        second.stop()
        second.start()
        eventually(lambda: is_listed("alive") and not is_held())
