"""Subscribers with real daemons: the manual's first program, and events for subscribers only."""

import itertools
import json
import re
import select
import subprocess
import sys
import unittest

import pytest

from harness.daemons import BINARY, CHECKOUT, NO_DEATHS, Daemon, environment
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.sanitized


@pytest.mark.parametrize("page", ["docs/guide/events.md", "clients/README.md"])
def test_the_first_program_of_a_page_gets_its_own_event_and_later_ones(page, tmp_path):
    program = re.findall(r"```python\n(.*?)```", (CHECKOUT / page).read_text(), re.S)[0]
    output = tmp_path / "output"
    with Daemon("--overlay", "demo", "--bind", "127.0.0.1:0") as daemon, output.open("w") as file:
        variables = environment(GRAPEVINE_STATE=str(daemon.state),
                                PYTHONPATH=str(CHECKOUT / "clients/python"))
        process = subprocess.Popen([sys.executable, "-Buc", program], stdout=file, env=variables)
        try:
            becomes(output.read_text, "deploy.started version 12\n")
            daemon.ok("publish", "deploy.finished", "ok")
            becomes(output.read_text, "deploy.started version 12\ndeploy.finished ok\n")
        finally:
            process.kill()
            process.wait()


class Subscribers(unittest.TestCase):
    def setUp(self):
        """The publisher, two that will read, and one that will not."""
        self.publisher = self.start("--name", "publisher", "--overlay", "demo", "--bind",
                                    "127.0.0.1:0", *NO_DEATHS, "--subscriber-topic",
                                    "metrics.>")
        token = self.publisher.ok("invite").strip()
        self.readers = [self.join(f"reader{n}", token) for n in (1, 2)]
        self.other = self.join("other", token)
        for daemon in (self.publisher, *self.readers, self.other):
            eventually(lambda d=daemon: self.overlay(d)["members_alive"] == 4)

    def start(self, *arguments):
        daemon = Daemon(*arguments)
        self.addCleanup(daemon.__exit__)
        return daemon.start()

    def join(self, name, token):
        return self.start("--name", name, "--join", token, "--bind", "127.0.0.1:0",
                          *NO_DEATHS)

    def overlay(self, daemon):
        return json.loads(daemon.ok("overlay", "show", "demo", "--json"))

    def subscribe(self, daemon, *arguments):
        process = subprocess.Popen(
            [BINARY, "subscribe", "--json", "--from", "oldest", "--url", daemon.url,
             "--token-file", str(daemon.state / "token"), *arguments],
            stdout=subprocess.PIPE, text=True, env=environment())
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def interest_known(self, of):
        """Does the publisher know what they read?"""
        for reader in of:
            code, out, _ = self.publisher.run("record", "list", "--member", reader,
                                           "--json")
            if code != 0 or "gv.interest" not in out:
                return False
        return True

    def probe_reaches(self, readers):
        """A newcomer to a channel may miss older events, but none after the first that it gets."""
        self.publisher.ok("publish", "metrics.cpu.probe", "probe")
        return all(select.select([reader.stdout], [], [], 0.1)[0] for reader in readers)

    @pytest.mark.smoke
    def test_only_daemons_with_a_reader_get_marked_events(self):
        readers = [self.subscribe(daemon, "--timeout", "120", "metrics.cpu.*")
                   for daemon in self.readers]
        eventually(lambda: self.interest_known(("reader1", "reader2")))
        self.assertEqual(self.overlay(self.publisher)["subscriber_topics"], ["metrics.>"])
        eventually(lambda: self.probe_reaches(readers))
        before = self.overlay(self.other)["counters"]["events_delivered_total"]
        for number in range(20):
            out = self.publisher.ok("publish", "metrics.cpu.a", str(number), "--json")
            receipt = json.loads(out)
            self.assertGreater(receipt["channel"], 0)
            self.assertTrue(receipt["id"].endswith(f"-{receipt['channel']}"))
        for reader in readers:
            payloads = (json.loads(line).get("payload") for line in reader.stdout)
            after_probes = itertools.dropwhile(lambda payload: payload == "probe", payloads)
            self.assertEqual(list(itertools.islice(after_probes, 20)),
                             [str(number) for number in range(20)])
        # The other daemon gets what is for all, and nothing of what is not.
        self.publisher.ok("publish", "news", "for all")
        eventually(
            lambda: self.overlay(self.other)["counters"]["events_delivered_total"] == before + 1)
        self.assertEqual(self.overlay(self.other)["counters"]["channels"], 0)
        self.assertEqual(
            self.overlay(self.other)["counters"]["channel_sections_dropped_total"], 0)

    def test_a_topic_that_is_none_is_refused_at_the_start(self):
        code, _, err = self.publisher.run("overlay", "create", "second", "--bind", "127.0.0.1:0",
                                          "--subscriber-topic", "metrics.*x")
        self.assertNotEqual(code, 0)
        self.assertIn("metrics.*x".split(".", 1)[1], err)

    def test_keys_of_the_daemons_own_are_refused(self):
        code, _, err = self.publisher.run("record", "set", "gv.interest", ">")
        self.assertNotEqual(code, 0)
        self.assertIn("reserved for the daemon", err)
