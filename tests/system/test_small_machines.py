"""The claims of examples/raspberry-pi/README.md that need no ARM build."""

import subprocess
from pathlib import Path

import pytest

from harness.claims import TIMED
from harness.daemons import CHECKOUT, Daemon, end_with_parent
from harness.networks import Namespace, NetworkTest
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.scenario


class SmallMachines(NetworkTest):
    def board(self, number: int, host: Namespace | None = None) -> Daemon:
        return self.daemon(host or self.host(f"192.0.2.{number}/24"), f"pi{number}", "--multicast")

    def assert_event_arrives(self, sender: Daemon, receiver: Daemon, topic: str) -> None:
        self.ask(sender, "publish", topic, "sent")
        event = self.ask(receiver, "subscribe", topic, "--from=oldest", "-n", 1, "--timeout", 30)
        self.assertEqual(event["payload"], "sent")

    def counter(self, daemon: Daemon, name: str) -> int:
        return self.ask(daemon, "overlay", "show", "lan")["counters"][name]

    def test_leds_and_pages_follow_the_table(self) -> None:
        subprocess.run([CHECKOUT / "examples/raspberry-pi/emulate", "--only", "amd64"], check=True)

    def test_a_clock_in_1970_delays_only_the_shared_map(self) -> None:
        right, early = self.board(1).start(), self.board(2)
        clock = early.folder / "clock"
        clock.write_text("@1970-01-01 00:00:10")
        early.variables = {
            "LD_PRELOAD": str(next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))),
            "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0", "TZ": "UTC"}
        self.all_see(right, early.start())
        self.logs(early, "1970-01-01")
        self.assert_event_arrives(right, early, "to")
        self.assert_event_arrives(early, right, "from")
        self.ask(right, "state", "put", "color", "green")
        eventually(lambda: self.counter(early, "state_dropped_future_total"))
        (early.folder / "set").write_text("+0")
        (early.folder / "set").replace(clock)
        self.logs(early, "clock jumped")
        becomes(lambda: early.run("state", "get", "color")[1].strip(), "green")
        self.assert_event_arrives(early, right, "later")

    def test_half_of_512_mb_is_enough_for_100_mb_of_events(self) -> None:
        boards = [self.board(1), self.board(2)]
        self.all_see(*(board.start() for board in boards))
        for board in boards:
            subprocess.run(["prlimit", f"--pid={board.run_file['pid']}", f"--data={256 << 20}"],
                           check=True)
        for _ in range(100):
            becomes(lambda: boards[0].run("publish", "bulk", "-", stdin="x" * 10**6)[0], 0)
        self.assert_event_arrives(boards[0], boards[1], "last")
        resident = max(self.ask(board, "info")["resident_bytes"] for board in boards)
        self.assertLess(resident, 100e6)

    def test_wifi_that_sleeps_and_loses_multicast(self) -> None:
        radio = self.enterContext(subprocess.Popen(
            [*self.lan.enter, CHECKOUT / "tests/system/stand_ins/sleepy_radio"], bufsize=0,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=end_with_parent))
        self.addCleanup(radio.kill)
        assert radio.stdin and radio.stdout
        radio.stdout.readline()
        station = self.add(Namespace)
        self.lan.shell(f"ip link set air master bridge up; ip link set wlan0 netns {station.pid}")
        station.shell("ip address add 192.0.2.3/24 dev wlan0; ip link set wlan0 up")
        radio.stdin.write(b"\n")
        hosts = [self.host("192.0.2.1/24"), self.host("192.0.2.2/24"), station]
        for number, host in enumerate(hosts, 1):
            host.filter(f"ip daddr 224.0.0.0/4 ip saddr != 192.0.2.{number} "
                        "numgen inc mod 2 == 0 drop")
        boards = [self.board(number, host).start() for number, host in enumerate(hosts, 1)]
        eventually(lambda: len(self.members(boards[2])) == 3, seconds=90)
        self.all_see(*boards)
        for host in hosts:
            host.filter("ip daddr 224.0.0.0/4 drop")
        for number in range(20):
            self.assert_event_arrives(boards[0], boards[2], f"round{number}")
        for board in boards:
            changes = subprocess.check_output(
                ["curl", "-fsS", "--unix-socket", board.state / "api.sock", "-H",
                 "Accept: application/json",
                 "http://localhost/v1/overlays/lan/events?from=oldest&members=1&events=0"])
            self.assertIn(b'"joined"', changes)
            if TIMED:  # The radio leaves only 200 ms of the pause that the profile tolerates.
                self.assertNotIn(b'"died"', changes)
        self.all_see(*boards)
