"""Trouble of daemons or of gossip alone takes no working instance from a reader."""

import pytest

from harness.daemons import SLOW_DEATHS, TIMED_OUT
from harness.serving import Hosts, consul, dns, output
from harness.waiting import becomes

NO_GOSSIP = "iifname lan meta l4proto udp drop"


def healthy(daemon, query=""):
    """As clients of Consul judge the answer."""
    return [each["Node"]["Address"] for each in consul(daemon, f"health/service/web{query}")
            if all(check["Status"] == "passing" for check in each["Checks"])]


class Silence(Hosts):
    @pytest.mark.smoke
    def test_readers_of_whole_lists_lose_a_program_that_ends_while_its_daemon_restarts(self):
        one, two = self.group(2)
        self.serve(one)
        server = self.serve(two)
        becomes(lambda: dns(one), ["192.0.2.1", "192.0.2.2"])
        two.stop()
        server.kill()
        becomes(lambda: dns(one), ["192.0.2.1"])
        self.assertEqual(healthy(one), ["192.0.2.1"])

    def test_a_reader_without_gossip_keeps_the_instances_that_work(self):
        one, two, proxy = self.group(3, SLOW_DEATHS)
        server, both = self.serve(one), ["192.0.2.1", "192.0.2.2"]
        self.serve(two)
        rendered = self.render(proxy)
        becomes(lambda: (dns(proxy), rendered()), (both, both))
        becomes(lambda: "h3" in one.run("service", "readers", "web")[1], True)
        proxy.machine.filter(NO_GOSSIP)
        becomes(lambda: len(self.members(proxy, "--status", "dead")), 2)
        becomes(lambda: (dns(proxy), healthy(proxy, "?passing"), healthy(proxy)), (both,) * 3)
        becomes(lambda: "web is still used on h3" in proxy.run("status")[1], True)
        self.assertIn("its port accepts", proxy.run("service", "show", "web")[1])

        becomes(lambda: list(self.members(one, "--status", "dead")), ["h3"])
        code, _, said = one.run("service", "drain", "web", "--timeout", "1s")
        self.assertEqual((code, "h3" in said), (TIMED_OUT, True), said)
        server.kill()
        becomes(lambda: dns(proxy), ["192.0.2.2"])
        self.serve(proxy)
        becomes(rendered, [*both, "192.0.2.3"])

    def test_a_host_that_never_joined_denies_nothing_and_one_that_did_answers_from_its_disk(self):
        first = self.start(1)
        self.serve(first)
        new = self.start(2, rule=NO_GOSSIP)
        self.ask(new, "service", "register", "own", "--port", "80")
        self.ask(new, "state", "put", "own", "1")
        becomes(lambda: dns(new, "own"), ["192.0.2.2"])
        self.assertEqual(self.ask(new, "state", "get", "own")["value"], "1")
        self.assertEqual(dns(new), "SERVFAIL")
        for path in ("health/service/web?passing&stale", "catalog/services", "kv/none"):
            self.assertEqual(consul(new, path), 500, path)
        for command in ("service show web", "service list", "state get none", "state list"):
            self.assertIn("has not joined", new.run(*command.split())[2], command)
        code, _, errors = new.run("service", "drain", "own", "--timeout", "1s")
        self.assertNotEqual(code, 0)
        self.assertIn("the rest of the overlay", errors)

        new.machine.shell("nft flush ruleset")
        self.ask(new, "service", "drain", "own")
        becomes(lambda: (dns(new), dns(new, "none")), (["192.0.2.1"], "NXDOMAIN"))
        self.assertEqual(consul(new, "kv/none"), 404)
        new.machine.filter(NO_GOSSIP)
        new.stop()
        new.start()
        becomes(lambda: dns(new), ["192.0.2.1"])

    def test_a_host_among_its_own_seeds_denies_no_service_until_it_has_joined(self):
        self.serve(self.start(1))
        new = self.start(2, "--seed", "192.0.2.2:9471", rule=NO_GOSSIP)
        self.ask(new, "service", "register", "own", "--port", "80")
        # It may be the first host, so it answers for everything else.
        self.assertEqual(consul(new, "kv/none"), 404)
        self.assertEqual((dns(new), consul(new, "health/service/web?passing")), ("SERVFAIL", 500))
        self.assertIn("has not joined", new.run("service", "show", "web")[2])
        self.assertIn("SERVFAIL", output(new, "dig", "@127.0.0.1", "-p", "8600",
                                         "h1.node.grapevine.internal"))
        becomes(lambda: dns(new, "own"), ["192.0.2.2"])
        self.assertIn("warning: the rest of the overlay", new.run("service", "drain", "own")[2])
        self.ask(new, "service", "deregister", "own")
        becomes(lambda: consul(new, "health/service/own"), [])

        new.machine.shell("nft flush ruleset")
        becomes(lambda: (dns(new), dns(new, "none")), (["192.0.2.1"], "NXDOMAIN"))

    def test_the_first_host_denies_services_once_another_has_joined_it(self):
        # A closed port proves nothing: the daemons of hosts that are no seeds may run.
        first = self.start(1, "--seed", "127.0.0.1:9")
        self.assertEqual(consul(first, "health/service/web"), 500)
        self.start(2)
        becomes(lambda: dns(first), "NXDOMAIN")

    def test_a_template_fails_open_without_what_is_drained(self):
        one, two = self.group(2)
        rendered = self.render(one, ", choose = true, fail_open = true")
        for daemon, status in ((one, "critical"), (two, "passing")):
            self.serve(daemon, "--ttl", "1h")
            self.ask(daemon, "service", "report", "web", "--status", status)
        becomes(rendered, ["192.0.2.2"])
        self.ask(two, "service", "report", "web", "--status", "critical")
        becomes(rendered, ["192.0.2.1", "192.0.2.2"])
        self.assertEqual(healthy(one, "?passing"), [])
        self.ask(two, "service", "drain", "web")
        self.assertEqual(rendered(), ["192.0.2.1"])
        self.ask(one, "service", "register", "web", "--port", "8080", "--ttl", "1h", "--fail-open")
        becomes(lambda: (dns(two), healthy(two, "?passing")), (["192.0.2.1"],) * 2)
        said = one.run("service", "register", "web", "--meta", "grapevine_fail_open=yes")[2]
        self.assertIn("write true or false", said)

    def test_a_drain_asks_through_a_third_host(self):
        _, east, west = self.group(3)
        self.serve(east)
        becomes(lambda: dns(west), ["192.0.2.2"])
        becomes(lambda: "h3" in east.run("service", "readers", "web")[1], True)
        west.machine.filter("ip saddr 192.0.2.2 drop")
        readers = self.ask(east, "service", "drain", "web", "--timeout", "55s")["readers"]
        self.assertEqual([(each["host"], each["state"]) for each in readers], [("h3", "assumed")])

    def test_each_reader_gets_an_address_that_works_from_its_host(self):
        far = self.start(1)
        near = self.start(2, more=["10.2.0.2/24"])
        self.serve(self.start(3, "--advertise", "10.2.0.3:9471", "--advertise", "192.0.2.3:9471",
                              more=["10.2.0.3/24"]))
        becomes(lambda: (dns(far), dns(near)), (["192.0.2.3"], ["10.2.0.3"]))
        self.assertEqual(healthy(far), ["192.0.2.3"])

    def test_a_path_that_drops_large_datagrams_is_a_condition(self):
        one, far = self.group(2)
        far.machine.filter("iifname lan meta length gt 700 drop")
        self.ask(one, "state", "put", "large", "x" * 800)
        becomes(lambda: "map_behind" in self.conditions(far), True)
        far.machine.shell("nft flush ruleset")
        becomes(lambda: (far.run("state", "get", "large")[0], self.conditions(far)), (0, {}))

    def test_listeners_wait_for_their_address(self):
        daemon = self.start(1, "--dns-bind", "127.0.0.1:8600,172.17.0.1:8600",
                            "--xds-bind", "172.17.0.1:8502")
        self.serve(daemon)
        becomes(lambda: [each["subject"] for each in self.ask(daemon, "info")["conditions"]
                         if each["name"] == "listener_waiting"], ["xds.bind"])
        daemon.machine.ip("address", "add", "172.17.0.1/16", "dev", "lo")
        becomes(lambda: dns(daemon, server="172.17.0.1"), ["192.0.2.1"])
        becomes(lambda: "listener_waiting" in self.conditions(daemon), False)
