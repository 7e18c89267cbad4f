"""The lines of `grapevine dns setup` in real resolvers, in a network namespace of this test."""

import pathlib
import socket
import subprocess
import tempfile
import threading
import time

import pytest

from harness.agents import KEY
from harness.daemons import end_with_parent, run, taken_port
from harness.discovery import ADD_ADDRESSES, DNSMASQ, UNBOUND, UPSTREAM, Case, ask, dig, short
from harness.waiting import PATIENCE, becomes

pytestmark = pytest.mark.isolated(ADD_ADDRESSES)

DOMAINS = ("grapevine.internal", "gv.home.arpa")
RESOLVERS = (UNBOUND, DNSMASQ)
# Unbound gives a server up when its timeout has grown to 120 s. This shortens the way there.
UNBOUND_OWN = f"""server:
    interface: {UNBOUND}
    username: ""
    chroot: ""
    pidfile: ""
    directory: ""
    use-syslog: no
    private-address: 192.0.2.0/24
    infra-cache-max-rtt: 1500
forward-zone:
    name: "."
    forward-addr: {UPSTREAM}
"""


class Resolvers(Case):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory("-gv-system")))
        self.dnsmasq(UPSTREAM, "--local=/example.org/", "--host-record=db.example.org,203.0.113.7")
        for name, text in (("resolv.conf", f"nameserver {UPSTREAM}\n"),
                           ("nsswitch.conf", "hosts: files dns\n")):
            if pathlib.Path("/etc", name).exists():  # Otherwise glibc has these defaults.
                subprocess.run(["mount", "--bind", self.write(name, text), f"/etc/{name}"],
                               check=True)
                self.addCleanup(subprocess.run, ["umount", f"/etc/{name}"], check=True)
        self.one = self.start("one.example", "--dns-bind", "--dns-second-domain", DOMAINS[1])
        self.one.ok("service", "register", "web", "--port", 80, "--address", "192.0.2.7")
        self.one.ok("service", "wait", "web")
        self.launch("unbound", "-d", "-c",
                    self.write("unbound.conf", UNBOUND_OWN + self.lines("unbound")))
        self.dnsmasq(DNSMASQ, f"--server={UPSTREAM}", "--stop-dns-rebind",
                     f"--conf-file={self.write('dnsmasq.conf', self.lines('dnsmasq'))}")
        self.all_resolve()

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return self.folder / name

    def lines(self, resolver):
        return run("dns", "setup", resolver, "--state", self.one.state)[1]

    def launch(self, *command):
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, preexec_fn=end_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def dnsmasq(self, address, *more):
        self.launch("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv",
                    "--bind-interfaces", f"--listen-address={address}", *more)

    def all_resolve(self):
        for resolver in RESOLVERS:
            for domain in DOMAINS:
                becomes(lambda: short(resolver, f"web.service.{domain}"), "192.0.2.7")

    @pytest.mark.smoke
    def test_a_service_with_a_host_name_has_its_address_and_its_port(self):
        self.one.ok("service", "register", "db", "--port", 5432,
                "--address", "db.example.org")
        self.one.ok("service", "wait", "db")
        name = f"db.service.{DOMAINS[0]}"
        for resolver in RESOLVERS:
            becomes(lambda: short(resolver, name), "203.0.113.7")
            becomes(lambda: short(resolver, name, "SRV"), "1 1 5432 db.example.org.")

    def test_the_zone_and_the_names_above_a_member_exist(self):
        for resolver in RESOLVERS:
            for domain in DOMAINS:
                becomes(lambda: short(resolver, domain, "NS"), f"ns.{domain}.")
                becomes(lambda: short(resolver, f"ns.{domain}"), "127.0.0.1")
                becomes(lambda: "NOERROR" in ask(resolver, f"example.node.{domain}"), True)
                becomes(lambda: short(resolver, f"one.example.node.{domain}", "+dnssec"),
                        "127.0.0.1")

    def test_names_resolve_again_after_a_stop_of_the_daemon(self):
        """Without infra-host-ttl, unbound would not ask again for 15 minutes."""
        self.one.stop()
        enough = threading.Event()

        def keep_asking():
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
                while not enough.wait(0.05):
                    labels = f"s{time.monotonic_ns()}.service.{DOMAINS[0]}.".encode().split(b".")
                    name = b"".join(bytes([len(label)]) + label for label in labels)
                    for resolver in RESOLVERS:
                        client.sendto(b"\0\0\1\0\0\1" + bytes(6) + name + b"\0\1\0\1",
                                      (resolver, 53))
        asking = threading.Thread(target=keep_asking)
        asking.start()
        try:
            # The length of the stop is the subject: unbound's timeouts double in real time.
            enough.wait(8)
        finally:
            enough.set()
            asking.join()
        self.one.start()
        becomes(lambda: dig(self.one, "+short", f"web.service.{DOMAINS[0]}"), "192.0.2.7\n")
        self.all_resolve()


class Start(Case):
    def test_a_question_waits_until_the_lists_have_settled(self) -> None:
        """With a silent seed, that takes longer than a question waits for a host name."""
        silent, port = taken_port()
        self.enterContext(silent)
        one = self.start("one", "--dns-bind", "--key", KEY, "--seed", f"127.0.0.1:{port}")
        answer = dig(one, "+short", "+tries=1", f"+time={PATIENCE}", f"c0000201.addr.{DOMAINS[0]}")
        self.assertEqual(answer, "192.0.2.1\n")
        counted = [one.metrics()[f"grapevine_dns_{name}_total"] for name in ("questions", "failed")]
        self.assertEqual(counted, [1, 0])
