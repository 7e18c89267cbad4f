"""Busy streams of events between real daemons, which use TCP."""

import concurrent.futures
import signal
import struct
import subprocess
import unittest

import pytest

from harness.agents import Agent, Follower, agents, all_see, cluster
from harness.daemons import NO_DEATHS
from harness.waiting import eventually

BATCH = (struct.pack(">BI", 1, 1000) + b"t" + bytes(1000)) * 120


class Feeds(unittest.TestCase):
    def pair(self, *more):
        daemons = self.enterContext(agents(cluster(2, *NO_DEATHS, *more, profile="lan")))
        all_see(daemons)
        self.published = 0
        return daemons.values()

    def publish(self, daemon: Agent, batches: int) -> None:
        for _ in range(batches):
            eventually(lambda: daemon.ask_overlay("POST", "/batches", BATCH).status == 202)
            self.published += 120

    def publish_until_fed(self, one: Agent, two: Agent) -> None:
        def is_fed():
            self.publish(one, 8)
            return two.counters()["feed_events_total"] > 0
        eventually(is_fed)

    def await_all(self, daemon: Agent) -> None:
        eventually(lambda: daemon.counters()["events_delivered_total"] == self.published)
        self.assertEqual(daemon.counters()["events_lost_total"], 0)

    @pytest.mark.smoke
    def test_a_busy_stream_uses_a_connection_and_an_idle_one_holds_none(self):
        one, two = self.pair()
        self.publish_until_fed(one, two)
        follower = Follower(two, "topic=large")
        self.addCleanup(follower.close)
        self.publish(one, 3)
        one.publish("large", "x" * 2**20)
        self.published += 1
        self.await_all(two)
        eventually(lambda: follower.payloads() == ["x" * 2**20])
        self.assertGreater(one.counters()["sent_bytes_total"], 1000 * self.published)
        eventually(lambda: all(each.counters()["feed_connections"] == 0 for each in (one, two)))

    def test_it_works_with_the_long_key_of_aes(self):
        one, two = self.pair("--cipher", "aes-256-gcm")
        self.publish_until_fed(one, two)
        self.await_all(two)

    def test_a_host_without_feeds_neither_gets_nor_sends_one(self):
        arguments = cluster(3, *NO_DEATHS, profile="lan")
        arguments["d3"] += ["--feeds", "off"]
        daemons = self.enterContext(agents(arguments))
        all_see(daemons)
        one, two, three = daemons.values()
        self.published = 0
        self.publish_until_fed(one, two)
        self.publish(three, 16)
        for daemon in daemons.values():
            self.await_all(daemon)
        self.assertEqual(three.counters()["feed_events_total"], 0)
        # A connection lasts for a second after its feed, and a refused one counts as a failure.
        self.assertEqual(three.counters()["feed_connections"], 0)
        self.assertEqual(one.counters()["feed_events_total"], 0)
        self.assertEqual(one.counters()["feed_failures_total"], 0)

    @pytest.mark.isolated("""ip link set lo mtu 1500 gso_max_segs 1
        nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }'""")
    def test_a_path_with_a_wrong_mtu_gets_datagrams_and_one_line_in_the_log(self):
        one, two = self.pair()
        port = one.bound()[1]
        subprocess.run(["nft", f"add rule inet t c tcp sport {port} meta length > 1420 drop"],
                       check=True)

        def has_yielded_twice():
            self.publish(one, 4)
            self.await_all(two)
            return two.counters()["feed_yields_total"] >= 2
        eventually(has_yielded_twice)
        self.assertEqual(two.log().count("the path from d1 is bad for TCP"), 1, two.log())

    def test_a_receiver_that_is_stopped_until_its_connection_is_closed_loses_nothing(self):
        one, two = self.pair()
        self.publish_until_fed(one, two)
        self.await_all(two)
        two.process.send_signal(signal.SIGSTOP)
        self.addCleanup(two.process.send_signal, signal.SIGCONT)
        self.publish(one, 10)
        eventually(lambda: one.counters()["feed_connections"] == 0)
        two.process.send_signal(signal.SIGCONT)
        self.await_all(two)

    def test_an_overlay_that_is_opened_again_first_hands_over_its_events(self):
        one, two = self.pair()
        config = one.folder / "grapevine.toml"
        config.write_text('[overlay.demo]\nsubscriber_topics = ["other"]\n')
        self.publish_until_fed(one, two)
        two.process.send_signal(signal.SIGSTOP)
        self.addCleanup(two.process.send_signal, signal.SIGCONT)
        self.publish(one, 10)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            change = pool.submit(one.ok, "reload")
            eventually(lambda: change.done() or one.view()["state"] != "running")
            two.process.send_signal(signal.SIGCONT)
        change.result()
        self.assertEqual(one.view()["subscriber_topics"], ["other"])
        self.await_all(two)
