"""What the webhook example posts while a firewall drops gossip, and after the repair.

Each host has a network namespace, which takes root. With the times of users it needs four minutes.
"""

import functools
import re
import socketserver
import subprocess
import sys
import threading

import pytest

from harness.networks import NetworkTest
from harness.processes import Processes
from harness.serving import SERVER
from harness.waiting import eventually
from watched import Answerer, start_webhook

pytestmark = pytest.mark.timeout(900)

PAGE_SECONDS = 240


class Receiver(socketserver.UnixStreamServer):
    """All namespaces reach a socket in a folder."""

    def __init__(self, path: str) -> None:
        super().__init__(path, Answerer)
        self.path = path
        self.messages: list[str] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def lines(self, pattern: str) -> list[str]:
        return sorted(re.findall(pattern, "\n".join(self.messages), re.M))


class Firewall(NetworkTest):
    def setUp(self) -> None:
        super().setUp()
        processes = self.enterContext(Processes())
        self.receiver = self.enterContext(Receiver(f"{processes.folder}/webhook"))
        self.addCleanup(self.receiver.shutdown)
        self.hosts = [self.host(f"192.0.2.{number}/24") for number in (1, 2, 3)]
        self.alpha, beta, self.gamma = (
            self.member(host, name, "--seed", "192.0.2.1:9471")
            for host, name in zip(self.hosts, ("alpha", "beta", "gamma")))
        self.all_see(self.alpha, beta, self.gamma)
        processes.launch("db", *self.gamma.prefix, sys.executable, "-c", SERVER)
        self.ask(self.gamma, "service", "register", "db", "--port", 8080, "--tcp", "--needs", 1)
        self.ask(self.alpha, "service", "wait", "db")
        for daemon in (self.alpha, self.gamma):
            start_webhook(processes, daemon,
                          f'url = "http://localhost/"\nunix-socket = "{self.receiver.path}"')
        self.wait = functools.partial(eventually, what=self.receiver.messages,
                                      seconds=PAGE_SECONDS, pause=1)

    def pages(self) -> list[str]:
        return self.receiver.lines(r"^ERROR: (.*), since ")

    def repair(self) -> None:
        self.hosts[2].shell("nft delete table inet t")
        self.wait(lambda: self.receiver.lines(r"^Over: (.*)") == self.pages())

    def test_the_page_diagnoses_and_each_page_ends_also_after_a_retirement(self) -> None:
        self.hosts[2].filter("iif lan meta l4proto udp drop")
        self.wait(lambda: len(self.pages()) == 2)
        page, = (each for each in self.receiver.messages if each.startswith("ERROR: db "))
        self.assertIn("ports of its services still answer", page)
        self.assertEqual(re.findall("grapevine .*", page), ["grapevine service show db"])
        for flags in (["--dry-run"], []):
            code, _, warning = self.alpha.run("retire", "--host", "gamma", *flags)
            self.assertEqual(code, 0, warning)
            self.assertIn("db on gamma", warning)
        self.repair()
        self.assertEqual(len(self.pages()), 2)
        self.wait(lambda: re.search(r"(?s)is lost.*db on gamma is available",
                                    self.alpha.run("history", "db")[1]))

    def test_an_outage_that_only_callers_see_is_in_the_history(self) -> None:
        self.hosts[2].filter("ip saddr 192.0.2.1 drop")

        def outages() -> list[str]:
            entries = self.ask(self.gamma, "history", "--kind", "outage")["entries"]
            return [f"{each['text']}: {each.get('reason')}" for each in entries]

        def is_recorded_after_a_lookup() -> bool:
            subprocess.run(["curl", "-sf", "--noproxy", "*", "--unix-socket",
                            self.alpha.state / "api.sock",
                            "http://localhost/v1/overlays/demo/services/db"],
                           stdout=subprocess.DEVNULL, check=True)
            return bool(self.pages() and outages())

        self.wait(is_recorded_after_a_lookup)
        self.assertEqual(outages(), ["db is down: callers on alpha reach no instance of db"])
        self.repair()
        self.wait(lambda: outages()[0].startswith("db is up again"))
