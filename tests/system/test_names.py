"""Which instances callers reach by name, with curl and dnsmasq in a network namespace."""

import collections
import math
import pathlib
import subprocess
import tempfile

import pytest

from harness.daemons import end_with_parent, run
from harness.discovery import ADD_ADDRESSES, DNSMASQ, Case, Request, dig, short
from harness.waiting import becomes

pytestmark = pytest.mark.isolated(ADD_ADDRESSES)

NAME = "web.one.grapevine.internal"
WEIGHTS = {"192.0.2.2": 1, "192.0.2.3": 3, "192.0.2.4": 6}
REQUESTS = 600


class Names(Case):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory("-gv-system")))
        # A resolver that kept an answer for this TTL would send all requests to one instance.
        self.daemon = self.start("alpha", "--dns-bind", "127.0.0.1:0", "--dns-ttl", "60s",
                                 "--consul-bind", "127.0.0.1:0")

    def start_resolver(self) -> None:
        """Programs of this namespace then ask it."""
        settings = run("dns", "setup", "dnsmasq", "--state", self.daemon.state)[1]
        (self.folder / "resolver.conf").write_text(settings)
        process = subprocess.Popen(["dnsmasq", "--no-daemon", "--no-resolv", "--bind-interfaces",
                                    f"--listen-address={DNSMASQ}",
                                    "-C", self.folder / "resolver.conf"],
                                   stdin=subprocess.DEVNULL, preexec_fn=end_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        for name, text in (("resolv.conf", f"nameserver {DNSMASQ}\n"),
                           ("nsswitch.conf", "hosts: files dns\n")):
            (self.folder / name).write_text(text)
            subprocess.run(["mount", "--bind", self.folder / name, f"/etc/{name}"], check=True)
            self.addCleanup(subprocess.run, ["umount", f"/etc/{name}"], check=True)

    @pytest.mark.smoke
    def test_curl_spreads_requests_by_weight(self) -> None:
        self.start_resolver()
        port = self.serve("0.0.0.0").server_port
        for address, weight in WEIGHTS.items():
            self.daemon.ok("service", "register", "web", "--id", f"web-{weight}",
                    "--address", address, "--port", port, "--weight", weight)
        self.daemon.ok("service", "wait", "web", "--count", len(WEIGHTS))
        becomes(lambda: short(DNSMASQ, NAME) in WEIGHTS, True)
        # One process for each request, because curl keeps an address for a minute.
        curl = ["curl", "-sSf", "--noproxy", "*", "-o", "/dev/null", "-w", "%{remote_ip}",
                f"http://{NAME}:{port}/"]
        counts = collections.Counter(subprocess.check_output(curl, text=True)
                                     for _ in range(REQUESTS))
        for address, weight in WEIGHTS.items():
            share = weight / sum(WEIGHTS.values())
            deviation = math.sqrt(REQUESTS * share * (1 - share))
            self.assertAlmostEqual(counts[address], REQUESTS * share, delta=5 * deviation)

    def report(self, instance: str, *statuses: str) -> None:
        for status in statuses:
            answer = self.daemon.ask_overlay("POST", f"/services/{instance}/report",
                                             {"status": status})
            self.assertLess(answer.status, 300, answer.text)

    def expect_addresses(self, *wanted: str) -> None:
        becomes(lambda: sorted(
            dig(self.daemon, "+short", "web.service.grapevine.internal").split()), list(wanted))
        passing = Request(self.daemon, "health/service/web?passing").answer().json
        self.assertEqual({each["Service"]["Address"] for each in passing}, set(wanted))

    def register_flapping(self, address: str, *flags: str) -> None:
        self.daemon.ok("service", "register", "web", "--id", address, "--address", address,
                "--port", 80, "--ttl", "1h", *flags)
        self.report(address, "passing", *["critical", "passing"] * 3)
        becomes(lambda: address in self.flapping(), True)

    def flapping(self) -> list[str]:
        answer = self.daemon.ask_overlay("GET", "/services/web?status=flapping").json
        return sorted(each["id"] for each in answer.get("instances", []))

    def test_instances_that_flap_are_a_last_resort_while_they_pass(self) -> None:
        first, second, steady = WEIGHTS
        self.register_flapping(first)
        self.register_flapping(second)
        self.expect_addresses(first, second)
        self.assertEqual(self.flapping(), [first, second])
        self.report(first, "critical")
        self.expect_addresses(second)
        self.daemon.ok("service", "register", "web", "--address", steady, "--port", 80)
        self.expect_addresses(steady)

    def test_an_external_instance_that_flaps_is_a_last_resort(self) -> None:
        self.register_flapping("192.0.2.2", "--external")
        self.expect_addresses("192.0.2.2")
        self.assertEqual(self.flapping(), ["192.0.2.2"])
