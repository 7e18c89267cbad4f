"""A new key for four real daemons under load, and a wipe: what is told to a whole overlay."""

import concurrent.futures
import json
import pathlib
import tempfile
import threading
import unittest

import pytest

from harness.daemons import NO_DEATHS, SLOW_DEATHS, Daemon, run
from harness.waiting import eventually

pytestmark = pytest.mark.alone

EVENTS_PER_DAEMON = 150


class Keys(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="gv-keys-")
        self.addCleanup(folder.cleanup)
        self.key_file = pathlib.Path(folder.name) / "ops.key"
        public = self.ok(run("operator", "new", "--out", self.key_file)).strip()
        self.assertEqual(self.ok(run("operator", "show", self.key_file)).strip(), public)
        self.assertEqual(self.key_file.stat().st_mode & 0o777, 0o600)
        self.public = public

    def make(self, *arguments, detection=NO_DEATHS):
        self.detection = detection
        first = self.start("--name", "m0", "--overlay", "demo", "--bind", "127.0.0.1:0",
                           *detection, *arguments)
        self.token = self.ok(first.run("invite")).strip()
        self.daemons = [first] + [self.join(f"m{n}", self.token) for n in (1, 2, 3)]
        for daemon in self.daemons:
            eventually(lambda d=daemon: self.overlay(d)["members_alive"] == 4)

    def start(self, *arguments):
        daemon = Daemon(*arguments)
        self.addCleanup(daemon.__exit__)
        return daemon.start()

    def join(self, name, token):
        return self.start("--name", name, "--join", token, "--bind", "127.0.0.1:0",
                          *self.detection)

    def ok(self, result):
        code, out, err = result
        self.assertEqual(code, 0, err)
        return out

    def overlay(self, daemon):
        return json.loads(self.ok(daemon.run("overlay", "show", "demo", "--json")))

    def counter(self, daemon, name):
        return self.overlay(daemon)["counters"][name]

    def keys(self, daemon):
        return json.loads(self.ok(daemon.run("keys", "status", "--json")))

    def publish_many(self, daemon, number, rotated):
        """Continues until the rotation has ended. Returns the payloads."""
        payloads = []
        while len(payloads) < EVENTS_PER_DAEMON or not rotated.is_set():
            payloads.append(f"{number}/{len(payloads)}")
            self.ok(daemon.run("publish", f"load.d{number}", payloads[-1]))
        return payloads

    @pytest.mark.smoke
    def test_rotates_under_load_and_refuses_the_old_key(self):
        self.make()
        rotated = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(self.daemons)) as pool:
            load = [pool.submit(self.publish_many, daemon, number, rotated)
                    for number, daemon in enumerate(self.daemons)]
            try:
                answer = json.loads(self.ok(
                    self.daemons[2].run("keys", "rotate", "--wait", "--json")))
            finally:
                rotated.set()
        self.assertTrue(answer["is_complete"])
        self.assertEqual((answer["stage"], answer["held"]), ("remove", [2]))
        wanted = {payload for publisher in load for payload in publisher.result()}
        for daemon in self.daemons:
            lines = self.ok(daemon.run("subscribe", "load.>", "--json", "--from", "oldest",
                                       "--count", len(wanted))).splitlines()
            self.assertEqual({json.loads(line).get("payload") for line in lines}, wanted)
            self.assertEqual(self.keys(daemon)["held"], [2])
            # No datagram was refused, so the rotation cannot have caused a suspicion.
            self.assertEqual(self.counter(daemon, "dropped_key_total"), 0)
            self.assertEqual(self.overlay(daemon)["key_ids"], [2])
        # An invitation of before lets nobody in any more, one of now does.
        late = self.join("late", self.token)
        eventually(lambda: self.counter(self.daemons[0], "dropped_key_total") > 0)
        guest = self.join("guest", self.ok(self.daemons[1].run("invite")).strip())
        eventually(lambda: self.overlay(guest)["members_alive"] == 5)
        self.assertEqual(self.overlay(late)["members_alive"], 1)
        # The ring outlives a restart, though the definition names the old key.
        self.daemons[3].stop()
        self.daemons[3].start()
        eventually(lambda: self.overlay(self.daemons[3])["members_alive"] == 5)
        self.assertEqual(self.keys(self.daemons[3])["held"], [2])

    def test_waits_for_the_dead_and_names_them(self):
        self.make(detection=SLOW_DEATHS)
        self.daemons[3].stop(9)
        eventually(lambda: self.overlay(self.daemons[0])["members_dead"] == 1)
        code, out, err = self.daemons[0].run("keys", "rotate", "--wait", "--timeout", "3")
        self.assertEqual(code, 5, out)
        self.assertIn("m3 (dead for", err)
        self.assertIn("grapevine retire", err)
        eventually(lambda: self.keys(self.daemons[1])["stage"] == "install")
        self.ok(self.daemons[0].run("keys", "rotate", "--without", "m3", "--wait", "--timeout",
                                    "60"))
        self.assertEqual(self.keys(self.daemons[1])["held"], [2])
        eventually(lambda: not self.keys(self.daemons[0])["is_driving"])
        for daemon in self.daemons[:3]:
            eventually(lambda d=daemon: self.keys(d)["is_complete"])
            page = self.ok(daemon.run("keys", "status"))
            self.assertNotIn("waiting for", page)
            self.assertIn("without the new key: m3", page)

    def test_an_invitation_brings_back_a_host_that_missed_a_rotation(self):
        self.make()
        # m0 has its overlay from flags, m3 from an invitation that stays in its command line.
        # m0 misses the first rotation of all, m3 a later one.
        driver = self.daemons[1]
        for key, away in ((2, self.daemons[0]), (3, self.daemons[3])):
            identity = self.overlay(away)["id"]
            self.ok(away.run("service", "register", f"web{key}", "--port", 80))
            self.ok(away.run("record", "set", "kept", "yes"))
            away.stop()
            eventually(lambda: self.overlay(driver)["members_left"] == 1)
            self.ok(driver.run("keys", "rotate", "--wait", "--without", identity))
            away.start()
            self.assertEqual(self.overlay(away)["members_alive"], 1)
            self.ok(away.run("join", self.ok(driver.run("invite")).strip(), "--timeout", 50))
            for _ in ("invited", "restarted"):
                eventually(lambda a=away: self.overlay(a)["members_alive"] == 4)
                eventually(lambda a=away, k=key: self.keys(a)["held"] == [k]
                           and self.keys(a)["epoch"] > 0)
                self.assertEqual(self.overlay(away)["id"], identity)
                self.assertIn("kept", self.ok(away.run("record", "list")))
                self.ok(driver.run("service", "wait", f"web{key}"))
                away.stop()
                away.start()
            eventually(lambda: self.overlay(driver)["members_alive"] == 4)
        other = self.start("--name", "other", "--overlay", "demo", "--bind", "127.0.0.1:0")
        self.ok(other.run("keys", "rotate", "--wait"))
        self.ok(other.run("keys", "rotate", "--wait"))
        code, _, err = driver.run("join", self.ok(other.run("invite")).strip())
        self.assertEqual(code, 1)
        self.assertIn("another overlay named 'demo'", err)
        self.assertNotIn("remove", err)

    def test_a_rotation_waits_for_a_stopped_host_but_not_for_one_that_is_gone(self):
        self.make()
        driver, rebooting, leaving = self.daemons[:3]
        passing = self.start("--name", "passing", "--join", self.token, "--bind", "127.0.0.1:0",
                             "--ephemeral", *NO_DEATHS)
        self.ok(passing.run("service", "register", "web", "--port", 80))
        self.ok(driver.run("service", "wait", "web"))
        passing.stop()
        self.ok(leaving.run("retire", "--self"))
        rebooting.stop()
        eventually(lambda: self.overlay(driver)["members_alive"] == 2)
        code, _, err = driver.run("keys", "rotate", "--wait", "--timeout", "2s")
        self.assertEqual(code, 5, err)
        self.assertRegex(err, r"error: .*waiting for m1 \(left for [^,]*\): start it.*--without")
        rebooting.start()
        eventually(lambda: self.keys(driver)["is_complete"] and self.keys(rebooting)["held"] == [2])

    def test_wipes_in_the_name_of_an_operator_only(self):
        self.make("--operator", self.public)
        for number, daemon in enumerate(self.daemons):
            self.ok(daemon.run("record", "set", "bad", str(number)))
        eventually(lambda: "bad" in self.ok(
            self.daemons[0].run("record", "list", "--member", "m3")))
        code, _, err = self.daemons[1].run("keys", "rotate")
        self.assertEqual(code, 1)
        self.assertIn("--operator-key", err)
        self.assertEqual(self.daemons[1].run("wipe", "records")[0], 2)
        self.daemons[3].stop()
        self.ok(self.daemons[1].run("wipe", "records", "--operator-key", self.key_file))
        self.daemons[3].start()
        eventually(lambda: self.overlay(self.daemons[3])["members_alive"] == 4)

        def is_clean():
            return all("bad" not in self.ok(daemon.run("record", "list", "--member", f"m{n}"))
                       for daemon in self.daemons for n in range(4))
        eventually(is_clean)
        self.assertIn("records", self.ok(self.daemons[2].run("wipe")))
        self.ok(self.daemons[1].run("record", "set", "good", "1"))
        eventually(lambda: "good" in self.ok(
            self.daemons[3].run("record", "list", "--member", "m1")))
        self.ok(self.daemons[0].run("keys", "rotate", "--operator-key", self.key_file, "--wait"))
