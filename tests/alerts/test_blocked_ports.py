"""A firewall that blocks only the port of a service is found by the hosts that read it."""

import json
import time
from collections.abc import Callable

import pytest

from harness.daemons import Daemon
from harness.serving import Servers, dns, machine_of, output
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.timeout(900)

BLOCKED = "condition:port_unreachable:"
ON_LOOPBACK = "condition:service_on_loopback:local"
PORTS = {"shop": 8080, "db": 3306, "barred": 8081, "local": 8082}


def probes_of(daemon: Daemon) -> int:
    lines = output(daemon, "curl", "-s", "--noproxy", "*", f"{daemon.url}/metrics").splitlines()
    (line,) = (each for each in lines if each.startswith("grapevine_service_slow_probes_total"))
    return int(line.split()[-1])


def pages_of(daemon: Daemon) -> list[str]:
    (overlay,) = json.loads(daemon.run("status", "--json")[1])["overlays"]
    return [each["id"] for each in overlay.get("alerts", []) if each["is_due"]]


class BlockedPorts(Servers):
    def test_it_warns_once_pages_for_what_was_reached_and_ends_by_itself(self) -> None:
        server, *callers = self.group(3)
        forwarder = self.start(4, "--slow-probe", "off")
        machine_of(server).filter("iifname lan tcp dport 8081 drop")
        for name, port in PORTS.items():
            self.listen(server, "127.0.0.1" if name == "local" else "", port)
            check = ("--http", "/health") if name in ("shop", "barred") else ()
            self.ask(server, "service", "register", name, "--port", str(port), *check)
        for caller in callers:
            becomes(lambda: dns(caller, "shop"), ["192.0.2.1"])
        # The second probe follows the answer to the first, so the port has accepted.
        eventually(lambda: min(map(probes_of, callers)) >= 2, "two probes of each caller")

        def call_until(what: str, value: Callable[[], object], expected: object) -> None:
            def holds_after_calls() -> bool:
                for reader in (*callers, forwarder):
                    for name in PORTS:
                        self.assertEqual(dns(reader, name), ["192.0.2.1"])
                return value() == expected

            began = time.monotonic()
            eventually(holds_after_calls, lambda: f"{what}: {value()}", seconds=180, pause=2)
            print(f"{what} after {time.monotonic() - began:.0f} s")

        machine_of(server).filter("iifname lan tcp dport 8080 drop")
        call_until("the warnings", lambda: len(self.problems(server)), 3)
        call_until("the page", lambda: pages_of(server), ["service_down:shop"])
        problems = self.problems(server)
        details = problems.pop(BLOCKED + "barred")["details"]
        self.assertEqual(sorted(each["host"] for each in details), ["h2", "h3"])
        del problems[ON_LOOPBACK]
        (outage,) = problems.values()
        self.assertIn("192.0.2.1:8080 on h1 does not answer", outage["reason"])
        machine_of(server).shell("nft flush ruleset")
        call_until("the end", lambda: (set(self.problems(server)), pages_of(server)),
                   ({ON_LOOPBACK}, []))
        self.assertEqual(probes_of(forwarder), 0)
        self.assertEqual(output(server, "curl", "-s", "--noproxy", "*", "http://192.0.2.1:3306"),
                         "0 aborted")
