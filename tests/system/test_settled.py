"""A daemon that lacks the members of its wait_for gives no answer for the whole overlay."""

import json
import unittest

from daemons import FAILED, NO_DEATHS, OK, Daemon, until

FLAGS = ("--bind", "127.0.0.1:0", *NO_DEATHS)
FOR_ALL = (("owners", "k"), ("owners", "k", "--service", "web"), ("sql", "select 1"),
           ("aggregate", "list"), ("estimate",), ("summary", "show"), ("keys", "rotate"))


class Settled(unittest.TestCase):
    def start(self, *arguments: str) -> Daemon:
        daemon = Daemon(*arguments)
        self.addCleanup(daemon.__exit__)
        return daemon.start()

    def ok(self, daemon: Daemon, *arguments: str) -> str:
        code, out, err = daemon.run(*arguments)
        self.assertEqual(code, OK, err)
        return str(out)

    def assert_refuses(self, daemon: Daemon) -> None:
        for command in FOR_ALL:
            code, _, err = daemon.run(*command)
            self.assertEqual(code, FAILED, command)
            self.assertIn("1 of the 2 members", err)
            self.assertIn("lower wait_for", err)
        self.ok(daemon, "members")

    def test_answers_only_with_the_members_of_wait_for(self) -> None:
        first = self.start("--name", "a")
        self.ok(first, "overlay", "create", "demo", *FLAGS, "--wait-for", "2", "--label", "rack=1")
        self.assert_refuses(first)
        self.ok(first, "aggregate", "set", "size", "--function", "count")
        second = self.start(*FLAGS, "--name", "b", "--join", self.ok(first, "invite").strip())
        self.assertTrue(until(lambda: first.run("owners", "k")[0] == OK))
        self.assertEqual(len(json.loads(self.ok(first, "owners", "k", "-n", "2", "--json"))
                             ["owners"]), 2)
        self.assertTrue(until(lambda: json.loads(
            self.ok(first, "aggregate", "get", "size", "--json"))["rows"] == [[2]]))
        self.assertIn("did you mean rack?", first.run("owners", "k", "--spread", "rakc")[2])
        # An overlay that is opened again knows no members, as after a restart of the daemon.
        second.stop()
        self.ok(first, "overlay", "change", "demo", "--profile", "lan")
        self.assert_refuses(first)
        self.ok(first, "overlay", "change", "demo", "--wait-for", "1")
        self.assertIn("a", self.ok(first, "owners", "k").split())


if __name__ == "__main__":
    unittest.main()
