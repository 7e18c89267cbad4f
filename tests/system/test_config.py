"""Settings of a whole overlay on real daemons: tried by canaries, taken over, and taken back."""

import json
import pathlib
import tempfile
import unittest

import pytest

from harness.daemons import NO_DEATHS, SLOW_DEATHS, Daemon, run
from harness.waiting import eventually

pytestmark = pytest.mark.alone


class Config(unittest.TestCase):
    def make(self, detection):
        folder = tempfile.TemporaryDirectory(prefix="gv-config-")
        self.addCleanup(folder.cleanup)
        self.key_file = pathlib.Path(folder.name) / "ops.key"
        public = self.ok(run("operator", "new", "--out", self.key_file)).strip()
        first = self.start("--name", "m0", "--overlay", "demo", "--bind", "127.0.0.1:0",
                           *detection, "--operator", public)
        token = self.ok(first.run("invite")).strip()
        self.daemons = [first] + [
            self.start("--name", f"m{n}", "--join", token, "--bind", "127.0.0.1:0", *detection)
            for n in (1, 2, 3)]
        for daemon in self.daemons:
            eventually(lambda d=daemon: self.overlay(d)["members_alive"] == 4)

    def start(self, *arguments):
        daemon = Daemon(*arguments)
        self.addCleanup(daemon.__exit__)
        return daemon.start()

    def ok(self, result):
        code, out, err = result
        self.assertEqual(code, 0, err)
        return out

    def overlay(self, daemon):
        return json.loads(self.ok(daemon.run("overlay", "show", "demo", "--json")))

    def config(self, daemon):
        return json.loads(self.ok(daemon.run("config", "status", "--json")))

    def propose(self, *settings, interval_ms=2000):
        return self.daemons[0].run("config", "propose", "--canary", "25%", "--health-interval",
                                   f"{interval_ms}ms", "--operator-key", self.key_file, *settings)

    def all_run(self, epoch):
        return all(self.config(daemon)["running"] == epoch for daemon in self.daemons)

    @pytest.mark.smoke
    def test_is_tried_taken_over_kept_and_taken_back(self):
        self.make(NO_DEATHS)
        code, _, err = self.propose("retention_age=1")
        self.assertEqual(code, 1)
        self.assertIn("retention_age", err)
        code, _, err = self.propose("cipher=aes-256-gcm")
        self.assertEqual(code, 1)
        self.assertIn("running overlay", err)
        self.assertEqual(self.daemons[0].run("config", "propose", "rumor_k=5")[0], 2)
        # This trial lasts for hours, so only the canaries run it.
        self.ok(self.propose("retention_age=20m", interval_ms=3_600_000))
        eventually(lambda: all(self.config(daemon)["stage"] == "canary" for daemon in self.daemons))
        eventually(lambda: {self.config(daemon)["running"] for daemon in self.daemons} == {0, 1})
        self.ok(self.daemons[0].run("config", "return"))
        eventually(lambda: self.all_run(0))
        self.ok(self.propose("retention_age=10m", "profile=lan"))
        eventually(lambda: self.all_run(2))
        lines = self.ok(self.daemons[1].run("query", "config", "--json", "--timeout",
                                            "50s")).splitlines()
        answers = [json.loads(json.loads(line)["payload"]) for line in lines
                   if "payload" in json.loads(line)]
        self.assertEqual([answer["epoch"] for answer in answers], [2, 2, 2, 2])
        self.assertEqual(self.overlay(self.daemons[2])["counters"]["config_epoch"], 2)
        self.assertEqual(self.overlay(self.daemons[2])["profile"], "lan")
        # It outlives a restart.
        self.daemons[3].stop()
        self.daemons[3].start()
        self.assertEqual(self.config(self.daemons[3])["running"], 2)
        eventually(lambda: self.overlay(self.daemons[3])["members_alive"] == 4)
        # Nobody needs the operator's key to go back.
        page = self.ok(self.daemons[2].run("config", "return"))
        self.assertIn("returned", page)
        eventually(lambda: self.all_run(0))
        self.assertEqual(self.daemons[2].run("config", "return")[0], 1)
        self.assertEqual(self.overlay(self.daemons[2])["profile"], "fast")

    def test_more_traffic_ends_a_roll_out_unless_the_operator_insists(self):
        self.make(("--profile", "lan", "--detector", "phi", "--phi-pause", "1h"))

        def bytes_per_second(daemon):
            sent = self.overlay(daemon)["counters"]["sent_bytes_total"]
            return 1000 * sent / json.loads(self.ok(daemon.run("info", "--json")))["uptime_ms"]
        # The join counts for the rate before the trial. The setting makes it 9 kB/s, and a trial
        # tolerates four times the rate and 1.2 kB/s. A busy machine sends less than it should.
        eventually(lambda: max(map(bytes_per_second, self.daemons)) < 600)
        self.ok(self.propose("phi_interval=20ms", "phi_monitors=3"))
        eventually(lambda: self.config(self.daemons[0])["stage"] != "canary")
        self.assertEqual(self.config(self.daemons[0])["stage"], "returned")
        eventually(lambda: "--allow-traffic" in self.ok(self.daemons[0].run("config", "status")))
        self.ok(self.propose("phi_interval=20ms", "--allow-traffic", interval_ms=1000))
        eventually(lambda: self.all_run(2))

    def test_a_canary_that_is_killed_takes_the_setting_with_it(self):
        self.make(SLOW_DEATHS)
        self.ok(self.propose("retention_age=10m", interval_ms=8000))
        eventually(lambda: any(
            member["health"] == "well" for member in self.config(self.daemons[0])["members"]))
        victim = next(member["name"] for member in self.config(self.daemons[0])["members"]
                      if member["is_canary"])
        rest = [daemon for number, daemon in enumerate(self.daemons) if f"m{number}" != victim]
        next(daemon for daemon in self.daemons if daemon not in rest).stop(9)
        eventually(lambda: all(self.config(daemon)["stage"] == "returned" for daemon in rest))
        self.assertTrue(all(self.config(daemon)["running"] == 0 for daemon in rest))
        eventually(lambda: "vanished" in self.ok(rest[0].run("config", "status")))
