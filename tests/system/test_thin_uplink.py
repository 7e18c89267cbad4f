"""A publisher that fills its uplink of 10 Mbit/s, which has a plain queue of 1,000 packets."""

import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.daemons import SLOW_DEATHS, Daemon
from harness.networks import NetworkTest

pytestmark = pytest.mark.scenario


class ThinUplink(NetworkTest):
    def start(self, count: int, *flags: str) -> list[Daemon]:
        """The first daemon has the thin uplink."""
        hosts = [self.host(f"10.77.0.{number + 1}/24") for number in range(count)]
        try:
            hosts[0].shell("tc qdisc add dev lan root tbf rate 10mbit burst 10k limit 1200k")
        except subprocess.CalledProcessError:
            self.skipTest("needs tc, and tbf in the kernel")
        daemons = [self.member(host, f"d{number}", "--seed", "10.77.0.1:9471", *flags)
                   for number, host in enumerate(hosts)]
        self.all_see(*daemons)
        return daemons

    def flood(self, daemons: list[Daemon], size: int, count: int) -> list[int]:
        """Checks that all events arrive in order. Returns samples of the packets in the queue."""
        lines = [str(number).ljust(size, "x") for number in range(count)]
        show = [*daemons[0].prefix, "tc", "-json", "-stats", "qdisc", "show", "dev", "lan"]
        queued = []
        with ThreadPoolExecutor(len(daemons)) as pool:
            readers = [pool.submit(one.run, "subscribe", f"t{size}", "--json", "--from", "oldest",
                                   "--count", count) for one in daemons[1:]]
            writer = pool.submit(daemons[0].run, "publish", "--lines", f"t{size}",
                                 stdin="\n".join(lines) + "\n")
            while not all(reader.done() for reader in readers):
                queued.append(json.loads(subprocess.check_output(show))[0]["qlen"])
                time.sleep(0.1)
        for command in (writer, *readers):
            code, _, err = command.result()
            self.assertEqual(code, 0, err)
        for reader in readers:
            got = [json.loads(line).get("payload") for line in reader.result()[1].splitlines()]
            self.assertTrue(got == lines, f"events of {size} bytes are missing or out of order")
        return queued

    def total(self, daemons: list[Daemon], counter: str) -> int:
        return sum(self.ask(one, "overlay", "show", "demo")["counters"][f"{counter}_total"]
                   for one in daemons)

    def test_a_flood_keeps_the_queue_short_and_loses_nothing(self) -> None:
        daemons = self.start(3, *SLOW_DEATHS)
        for size, count in ((4096, 400), (256_000, 2), (128, 2000)):
            self.assertLess(max(self.flood(daemons, size, count)), 200, size)
        self.assertEqual(self.total(daemons, "deaths"), 0)
