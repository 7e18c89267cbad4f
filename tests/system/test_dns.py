"""DNS of a real daemon, as dig reads it. See also test_clients.py and test_resolvers.py."""

import socket

import pytest

from harness.daemons import FAILED, UNREACHABLE, run, taken_port
from harness.discovery import Case, dig
from harness.waiting import becomes


class Names(Case):
    def setUp(self):
        self.one = self.start("One.example", "--dns-bind", "127.0.0.1:0", "--label", "rack=r1",
                              "--dns-second-domain", "consul", "--dns-ttl", "7s")

    def register(self, instance, **fields):
        answer = self.one.ask_overlay("PUT", f"/services/{instance}", {"name": "web", **fields})
        self.assertEqual(answer.status, 200, answer.text)

    def short(self, *question):
        return sorted(dig(self.one, "+short", *question).splitlines())

    @pytest.mark.smoke
    def test_each_type_of_record(self):
        becomes(lambda: self.short("one.example.node.consul", "TXT"), ['"rack=r1"'])
        self.register("a", port=80, tags=["<b> ü"], metadata={"k": '"' + "x" * 300})
        self.register("b", port=81, address="fd00::1", weight=3)
        becomes(lambda: self.short("_web._tcp.service.demo.consul", "SRV"),
                ["1 1 80 one-example.node.demo.consul.", f"1 3 81 fd{1:030}.addr.demo.consul."])
        self.assertRegex(dig(self.one, "Web.service.grapevine.internal"),
                         r"\nWeb.service.grapevine.internal.\s+7\s+IN\s+A\s+127.0.0.1\n")
        self.assertEqual(self.short("web.service.consul", "AAAA"), ["fd00::1"])
        self.assertEqual(self.short("web.service.consul", "TXT"),
                         [f'"k=\\"{"x" * 252}" "{"x" * 48}"'])
        for question, status in ((["web.service.consul", "MX"], "NOERROR"),
                                 (["db.service.consul"], "NXDOMAIN")):
            self.assertRegex(dig(self.one, *question), rf"(?s)status: {status}.*ANSWER: 0.*SOA")
        self.assertIn("status: REFUSED", dig(self.one, "example.com"))

    def test_addresses_lead_back_to_members_and_services(self):
        becomes(lambda: self.short("-x", "127.0.0.1"),
                ["one-example.node.demo.grapevine.internal."])
        self.assertIn("status: REFUSED", dig(self.one, "-x", "fd00::1"))
        self.register("a", port=80, address="fd00::1")
        becomes(lambda: self.short("-x", "fd00::1"), ["web.service.demo.grapevine.internal."])
        self.one.ask_overlay("DELETE", "/services/a")
        becomes(lambda: self.short("-x", "fd00::1"), [])

    @pytest.mark.smoke
    def test_a_large_answer_is_truncated_and_whole_over_tcp(self):
        for number in range(40):
            self.register(number, address=f"192.0.2.{number}")
        becomes(lambda: len(self.short("web.service.consul", "+ignore")), 40)
        self.assertRegex(dig(self.one, "web.service.consul", "+noedns", "+ignore"),
                         r"flags: qr aa tc rd;.*ANSWER: 29")
        self.assertRegex(dig(self.one, "web.service.consul", "+noedns"), r"(?s)TCP.*ANSWER: 40")
        self.assertGreaterEqual(self.one.metrics()["grapevine_dns_truncated_total"], 2)

    def test_a_host_name_is_looked_up_over_udp_and_tcp(self):
        self.register("a", port=80, address="localhost")
        becomes(lambda: self.short("web.service.consul", "SRV"), ["1 1 80 localhost."])
        for way in ("+notcp", "+tcp"):
            becomes(lambda: self.short("web.service.consul", way), ["127.0.0.1"])

    def test_settings_leave_out_warnings_and_further_addresses(self):
        self.one = self.start("two", "--dns-bind", "127.0.0.1:0", "--dns-only-passing",
                              "--dns-addresses-max", "2")
        name = "web.service.grapevine.internal"
        for number in range(4):
            self.register(number, address=f"192.0.2.{number}", checks=[{"type": "ttl"}])
            self.one.ok("service", "report", number,
                    "--status", "passing" if number else "warning")
        self.one.ok("service", "wait", "web", "--count", 4)
        self.assertEqual((len(self.short(name, "SRV")), len(self.short(name))), (3, 2))

    def test_similar_names_are_logged(self):
        for name, address in (("shop-api", "192.0.2.1"), ("shop.api", "192.0.2.2")):
            self.register(name, name=name, address=address)
            self.one.ok("service", "wait", name)
        self.assertEqual(self.short("shop-api.service.consul"), ["192.0.2.1"])
        becomes(lambda: "shop-api, shop.api have similar names" in self.one.log(), True)

    def test_setup_asks_the_daemon_if_it_cannot_read_its_folder(self):
        self.assertEqual(run("dns", "setup", "dnsmasq", XDG_STATE_HOME=str(self.one.folder),
                             GRAPEVINE_URL=f"unix:{self.one.run_file['socket']}"),
                         run("dns", "setup", "dnsmasq", "--state", self.one.state))

    def test_setup_names_the_address_and_both_domains(self):
        port = self.one.run_file["dns"].split(":")[1]
        for resolver, lines in {
                "systemd-resolved":
                    f"DNS=127.0.0.1:{port}\nDomains=~grapevine.internal\nDomains=~consul\n",
                "dnsmasq": f"server=/consul/127.0.0.1#{port}\n",
                "unbound": f'name: "consul"\n    stub-addr: 127.0.0.1@{port}\n',
                "docker": '{"dns": ["'}.items():
            self.assertIn(lines, run("dns", "setup", resolver, "--state", self.one.state)[1])
        self.assertEqual(run("dns", "setup", "--state", self.one.folder)[0], UNREACHABLE)
        code, _, err = run("dns", "setup", "--state", self.start("plain").state)
        self.assertEqual(code, FAILED)
        self.assertIn("set dns.bind", err)

    def test_a_port_in_use_ends_the_daemon_with_the_key(self):
        for table, kind in (("dns", socket.SOCK_DGRAM), ("consul", socket.SOCK_STREAM)):
            taken, port = taken_port(kind)
            with taken, self.assertRaisesRegex(AssertionError, f"error: {table}.bind: .*in use"):
                self.start("two", f"--{table}-bind", f"127.0.0.1:{port}", "--start-patience", "0s")
