"""A daemon that lacks the members of its wait_for gives no answer for the whole overlay."""

import json
import unittest

import pytest

from harness.daemons import FAILED, NO_DEATHS, OK, Daemon
from harness.waiting import eventually

FLAGS = ("--bind", "127.0.0.1:0", *NO_DEATHS)
FOR_ALL = (("owners", "k"), ("owners", "k", "--service", "web"), ("sql", "select 1"),
           ("aggregate", "list"), ("estimate",), ("summary", "show"), ("keys", "rotate"))


class Settled(unittest.TestCase):
    def start(self, *arguments: str) -> Daemon:
        daemon = Daemon(*arguments)
        self.addCleanup(daemon.__exit__)
        return daemon.start()

    def assert_refuses(self, daemon: Daemon) -> None:
        for command in FOR_ALL:
            code, _, err = daemon.run(*command)
            self.assertEqual(code, FAILED, command)
            self.assertIn("1 of the 2 members", err)
            self.assertIn("lower wait_for", err)
        daemon.ok("members")

    @pytest.mark.smoke
    def test_answers_only_with_the_members_of_wait_for(self) -> None:
        first = self.start("--name", "a")
        first.ok("overlay", "create", "demo", *FLAGS, "--wait-for", "2", "--label", "rack=1")
        self.assert_refuses(first)
        first.ok("aggregate", "set", "size", "--function", "count")
        second = self.start(*FLAGS, "--name", "b", "--join", first.ok("invite").strip())
        eventually(lambda: first.run("owners", "k")[0] == OK)
        self.assertEqual(len(json.loads(first.ok("owners", "k", "-n", "2", "--json"))
                             ["owners"]), 2)
        eventually(lambda: json.loads(
            first.ok("aggregate", "get", "size", "--json"))["rows"] == [[2]])
        self.assertIn("did you mean rack?", first.run("owners", "k", "--spread", "rakc")[2])
        # An overlay that is opened again knows no members, as after a restart of the daemon.
        second.stop()
        first.ok("overlay", "change", "demo", "--profile", "lan")
        self.assert_refuses(first)
        first.ok("overlay", "change", "demo", "--wait-for", "1")
        self.assertIn("a", first.ok("owners", "k").split())
