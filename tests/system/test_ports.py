"""`service show` and the status say why a caller cannot reach a service whose checks pass."""

import json

import pytest

from harness.serving import Servers, machine_of, output
from harness.waiting import becomes


class Ports(Servers):
    def host(self, *addresses):
        """A daemon without capabilities may answer on port 53 there."""
        machine = super().host(*addresses)
        machine.shell("echo 53 > /proc/sys/net/ipv4/ip_unprivileged_port_start")
        return machine

    @pytest.mark.smoke
    def test_show_names_the_step_that_fails(self) -> None:
        server, caller = self.start(1), self.start(2, "--dns-bind", "127.0.0.1:53")
        self.listen(server, "", 8080)
        self.ask(server, "service", "register", "shop", "--port", "8080", "--http", "/health")
        self.ask(server, "service", "register", "syslog", "--port", "514")
        self.shows(caller, "shop", "shop.service.grapevine.internal resolves to 192.0.2.1 "
                                   "ports: 1 of 1 accepted")
        self.shows(caller, "syslog", "ports: not tried")
        self.shows(caller, "shpo", "did you mean shop?")
        self.assertRegex(self.show(caller, "shop", name_server="127.0.0.9"),
                         "name: FAILED.*grapevine dns enable ports: 1 of 1")
        machine_of(server).filter("iifname lan tcp dport 8080 drop")
        self.shows(caller, "shop", "192.0.2.1:8080 on h1 does not answer cure: open the port")

    def test_show_tries_a_limited_number_of_ports(self) -> None:
        daemon = self.start(1)
        self.listen(daemon, "", 8080)
        token = (daemon.state / "token").read_text().strip()
        body = {"name": "shop", "port": 8080, "checks": [{"type": "tcp"}]}
        output(daemon, "curl", "-s", "--noproxy", "*", "-X", "PUT", "--oauth2-bearer", token,
               "--json", json.dumps(body), f"{daemon.url}/v1/overlays/demo/services/shop-[1-101]")
        self.shows(daemon, "shop", "100 of 100 accepted a connection; 1 more not tried")

    def test_a_server_on_localhost_is_reported_until_it_listens_for_others(self) -> None:
        server, caller = self.group(2)
        for name, address, port in (("shop", "127.0.0.1", 8080), ("six", "[::1]", 8081)):
            self.listen(server, address.strip("[]"), port)
            self.ask(server, "service", "register", name, "--port", str(port),
                     "--http", f"http://{address}:{port}/health")
        self.ask(server, "service", "register", "plain", "--port", "8080", "--http", "/health")
        self.ask(server, "service", "register", "box", "--address", "192.0.2.9", "--port", "8080")
        self.shows(caller, "shop", "192.0.2.1:8080 on h1 refuses connections cure: let the program")
        prefix = "condition:service_on_loopback:"

        def reported() -> set[str]:
            return {each.removeprefix(prefix) for each in self.problems(caller) if prefix in each}
        # The check of plain fails for the same cause, so that is one problem.
        becomes(lambda: reported() - {"plain"}, {"shop", "six"})
        becomes(lambda: ["only at 127.0.0.1" in each["reason"]
                         for each in self.problems(caller).values()
                         if "plain" in each["text"]], [True])
        self.assertIn("only at 127.0.0.1, but callers get 192.0.2.1",
                      self.problems(caller)[prefix + "shop"]["reason"])
        self.listen(server, "192.0.2.1", 8080)
        becomes(reported, {"six"})
