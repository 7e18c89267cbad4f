"""A flood of garbage: counters rise, detection and events go on, memory stays bounded.

Random, truncated and bit-flipped datagrams and those of another overlay's key, as fast as one
thread can, against one of three daemons; then a burst of 50,000. Nobody gets more bytes than sent.
"""

import random
import time

import pytest

from datagrams import Stranger, UdpTap
from harness.agents import KEY, OTHER_KEY, Follower, agents, all_see, cluster
from harness.claims import SEED, SOAK, TIMED, check, tell
from harness.waiting import Failed, eventually

pytestmark = [pytest.mark.scenario, pytest.mark.alone]

FLOOD_SECONDS = 60 if SOAK else 15
BURST = 50_000
STRANGERS = 16
MEMORY_GROWTH_MAX = 8 << 20
# `fast` detects within 1.5 s (p99 of 128 members); here the flood takes a core of the machine.
DETECTION_SECONDS_MAX = 6


def traffic(key):
    """Real datagrams of two members that hold this key."""
    with UdpTap(["d1", "d2"]) as tap:
        flags = {name: ["--overlay", "demo", "--key", key, "--profile", "fast",
                        *tap.flags(name, [other])]
                 for name, other in (("d1", "d2"), ("d2", "d1"))}
        with agents(flags) as daemons:
            all_see(daemons)
            for number in range(20):
                daemons["d1"].publish("t", f"{number}")
            eventually(lambda: len(tap.captured) > 100, "traffic is captured")
        return [datagram for _, _, datagram in tap.captured]


def garbage(ours, foreign):
    """Datagrams of every wrong kind, made before the flood so that it is fast."""
    dice = random.Random(SEED)
    made = []
    for _ in range(2000):
        kind = dice.randrange(5)
        if kind == 0:
            made.append(dice.randbytes(dice.randrange(0, 1500)))
        elif kind == 1:
            whole = dice.choice(ours)
            made.append(whole[:dice.randrange(len(whole))])
        elif kind == 2:
            flipped = bytearray(dice.choice(ours))
            flipped[dice.randrange(len(flipped))] ^= 1 << dice.randrange(8)
            made.append(bytes(flipped))
        elif kind == 3:
            made.append(dice.choice(foreign))
        else:
            made.append(dice.choice(ours))
    return made


class Flood:
    def __init__(self, target, datagrams):
        self.target, self.datagrams = target, datagrams
        self.strangers = [Stranger() for _ in range(STRANGERS)]
        self.count = 0

    def one(self):
        self.strangers[self.count % STRANGERS].send(
            self.datagrams[self.count % len(self.datagrams)], self.target)
        self.count += 1

    def run(self, seconds):
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            for _ in range(200):
                self.one()
            for stranger in self.strangers:
                stranger.drain()

    def run_until(self, condition, what):
        """Returns how long it took."""
        begun = time.monotonic()
        eventually(lambda: self.run(0.05) or condition(), what, pause=0.02)
        return time.monotonic() - begun

    def burst(self, count):
        for _ in range(count):
            self.one()

    def check_answers(self, claim):
        for stranger in self.strangers:
            stranger.drain()
            if stranger.received > stranger.sent:
                raise Failed(f"{claim}: sent {stranger.sent}, got {stranger.received}")
        sent, got = (sum(s.sent for s in self.strangers), sum(s.received for s in self.strangers))
        check(got <= sent, claim)
        tell(f"{self.count} datagrams, {sent} bytes sent, {got} bytes answered")

    def close(self):
        for stranger in self.strangers:
            stranger.close()


def test_flood():
    ours, foreign = traffic(KEY), traffic(OTHER_KEY)
    with agents(cluster(3)) as daemons:
        all_see(daemons)
        victim = daemons["d1"]
        flood = Flood(victim.bound(), garbage(ours, foreign))
        followers = {name: Follower(daemons[name]) for name in ("d1", "d2")}
        try:
            victim.metrics()
            before, memory = victim.metrics(), victim.resident_bytes()
            flood.run(FLOOD_SECONDS / 3)
            for number in range(10):
                check_published(daemons["d2"], f"flooded {number}")
                flood.run(FLOOD_SECONDS / 30)
            eventually(lambda: all(f.payloads() == [f"flooded {n}" for n in range(10)]
                                   for f in followers.values()), "events during the flood")
            check(True, "events published during the flood arrive everywhere, once and in order")

            def all_are_alive():
                return all(daemons[name].sees(*daemons) for name in followers)

            if TIMED:
                check(all_are_alive(), "nobody is declared dead for the flood")
            flood.run_until(all_are_alive, "all are alive during the flood")

            daemons["d3"].kill()
            seconds = flood.run_until(
                lambda: all(daemons[name].status_of("d3") == "dead" for name in followers),
                "d3 is seen dead")
            check(not TIMED or seconds <= DETECTION_SECONDS_MAX,
                  f"a member killed in the flood is seen dead, after {seconds:.1f} s")

            flood.burst(BURST)
            # The victim reads this event after all of the burst.
            check_published(daemons["d2"], "marker")
            eventually(lambda: "marker" in followers["d1"].payloads(), "the marker")
            after, grown = victim.metrics(), victim.resident_bytes() - memory
            risen = {name: int(after[name] - before[name]) for name in sorted(after)
                     if "dropped" in name and after[name] > before[name]}
            tell(f"dropped: {risen}")
            for kind in ("size", "version", "key", "unauthenticated"):
                check(risen.get(f"grapevine_dropped_{kind}_total", 0) > 0,
                      f"dropped_{kind} rises", risen)
            tell(f"resident memory: {memory} bytes, {grown:+d}")
            check(grown <= MEMORY_GROWTH_MAX, "memory stays bounded", memory, grown)
            flood.check_answers("nobody gets more bytes than it sent")
            daemons["d3"].start()
            all_see(daemons)
            check(True, "the killed member comes back")
        finally:
            flood.close()
            for follower in followers.values():
                follower.close()


def check_published(agent, text):
    answer = agent.publish("t", text)
    if answer.status != 202:
        raise Failed(f"not published: {answer.text}")
