"""The shared map with real daemons: what one writes all read, and nothing acknowledged is lost."""

import json
import select
import signal
import subprocess
import unittest

import pytest

from harness.daemons import BINARY, NO_DEATHS, Daemon, environment
from harness.waiting import eventually

pytestmark = pytest.mark.sanitized


class SharedMap(unittest.TestCase):
    def setUp(self):
        self.one = self.start("--name", "one", "--overlay", "demo", "--bind", "127.0.0.1:0",
                              *NO_DEATHS)
        self.token = self.one.ok("invite").strip()
        self.two = self.start("--name", "two", "--join", self.token, "--bind", "127.0.0.1:0",
                              *NO_DEATHS)
        eventually(lambda: len(self.members(self.one)) == 2)

    def start(self, *arguments):
        daemon = Daemon(*arguments)
        self.addCleanup(daemon.__exit__)
        return daemon.start()

    def members(self, daemon):
        members = json.loads(daemon.ok("members", "--json"))["members"]
        return [member for member in members if member["status"] == "alive"]

    def entry(self, daemon, key):
        code, out, _ = daemon.run("state", "get", key, "--json")
        return json.loads(out) if code == 0 else None

    def entries(self, daemon, prefix=""):
        return json.loads(daemon.ok("state", "list", prefix, "--json"))["entries"]

    @pytest.mark.smoke
    def test_what_one_writes_the_other_reads(self):
        self.one.ok("state", "put", "color", "green")
        eventually(lambda: self.entry(self.two, "color"))
        self.assertEqual(self.entry(self.two, "color")["value"], "green")
        self.one.ok("state", "count", "hits", "5")
        self.two.ok("state", "count", "hits", "-2")
        eventually(lambda: self.entry(self.one, "hits")["count"] == 3)
        self.one.ok("state", "set-add", "hosts", "a", "b")
        self.two.ok("state", "set-add", "hosts", "c")
        eventually(lambda: (self.entry(self.one, "hosts") or {}).get("elements") == ["a", "b", "c"])
        self.two.ok("state", "delete", "color")
        eventually(lambda: self.entry(self.one, "color") is None)

    def test_a_version_guards_against_lost_updates(self):
        self.one.ok("state", "put", "lock", "me", "--new", "--ttl", "1h")
        code, _, err = self.one.run("state", "put", "lock", "you", "--new")
        self.assertNotEqual(code, 0)
        self.assertIn("exists already", err)
        version = self.entry(self.one, "lock")["version"]
        self.one.ok("state", "put", "lock", "me again", "--version", version)
        code, _, err = self.one.run("state", "put", "lock", "late", "--version", version)
        self.assertIn("another version", err)

    def test_a_key_expires_on_other_members(self):
        self.one.ok("state", "put", "lease", "x", "--ttl", "1h")
        eventually(lambda: self.entry(self.two, "lease"))
        self.one.ok("state", "put", "lease", "x", "--ttl", "1s")
        eventually(lambda: self.entry(self.two, "lease") is None)

    @pytest.mark.smoke
    def test_what_is_acknowledged_survives_kill_9(self):
        for number in range(20):
            self.one.ok("state", "put", f"k{number}", str(number))
        self.one.ok("state", "delete", "k3")
        self.one.stop(signal.SIGKILL)
        self.two.stop(signal.SIGKILL)
        self.one.start()
        self.assertEqual(len(self.entries(self.one, "k")), 19)
        self.assertIsNone(self.entry(self.one, "k3"))

    @pytest.mark.smoke
    def test_a_newcomer_takes_a_copy_of_everything(self):
        lines = "".join(json.dumps({"key": f"bulk/{n:05}", "value": "v" * 100}) + "\n"
                        for n in range(5000))
        code, _, err = self.one.run("state", "load", "-", stdin=lines)
        self.assertEqual(code, 0, err)
        self.assertIn("5000 values written", err)
        three = self.start("--name", "three", "--join", self.token, "--bind", "127.0.0.1:0",
                           *NO_DEATHS)
        eventually(lambda: len(self.entries(three, "bulk/")) == 5000)
        eventually(lambda: "took a full copy" in three.log(), three.log)
        dumped = three.ok("state", "dump", "bulk/")
        self.assertEqual(len(dumped.splitlines()), 5000)

    def test_a_member_that_was_away_copies_only_what_it_missed(self):
        def load(count, value):
            lines = "".join(json.dumps({"key": f"bulk/{n:05}", "value": value}) + "\n"
                            for n in range(count))
            self.one.ok("state", "load", "-", stdin=lines)

        def count_of(value):
            return sum(entry["value"] == value for entry in self.entries(self.two, "bulk/"))

        load(5000, "old" * 30)
        eventually(lambda: count_of("old" * 30) == 5000)
        self.two.stop(signal.SIGTERM)
        load(2000, "new" * 30)
        self.two.start()
        eventually(lambda: count_of("new" * 30) == 2000)
        eventually(lambda: "a copy of the newest part" in self.two.log(), self.two.log)

    def test_changes_are_followed(self):
        watcher = subprocess.Popen([BINARY, "state", "watch", "app/", "--json", "--url",
                                    self.two.url, "--token-file", str(self.two.state / "token")],
                                   text=True, stdout=subprocess.PIPE, env=environment())
        self.addCleanup(watcher.stdout.close)
        self.addCleanup(watcher.wait)
        self.addCleanup(watcher.kill)
        # Nobody says when the watcher is ready, so it is written again until something comes.
        for number in range(300):
            self.one.ok("state", "put", "app/a", str(number))
            if select.select([watcher.stdout], [], [], 0.2)[0]:
                break
        item = json.loads(watcher.stdout.readline())
        self.assertEqual((item["type"], item["key"]), ("state", "app/a"))
