"""Hosts with several addresses, with none yet, and with changing ones."""

import signal
import socket
import subprocess
import sys
import time

import pytest

from harness.agents import KEY
from harness.networks import Namespace, Network, NetworkTest
from harness.waiting import PATIENCE, becomes

SEED = ("--seed", "10.77.0.1:9471")


class Addresses(NetworkTest):
    def addresses(self, daemon, name):
        return self.members(daemon).get(name, {}).get("addresses")

    def all_reach(self, *daemons):
        """Directly, and in both directions."""
        begun = time.monotonic()
        self.all_see(*daemons)
        becomes(lambda: sum(row["paths"].count("+") for row in self.ask(
            daemons[0], "reachability", "--age", "0")["members"]),
                len(daemons) * (len(daemons) - 1))
        print(f"all pairs after {time.monotonic() - begun:.1f} s", end=" ", file=sys.stderr)

    def survive_the_seed(self, seed, *others):
        self.all_reach(seed, *others)
        seed.stop(signal.SIGKILL)
        self.all_reach(*others)

    def receives(self, daemon, count):
        code, out, err = daemon.run("subscribe", "t", "--from", "oldest", "--count", count)
        self.assertEqual((code, len(out.splitlines())), (0, count), err)

    @pytest.mark.smoke
    def test_first_addresses_that_lead_nowhere(self):
        daemons, sides = [], [self.add(Network), self.add(Network)]
        for number in range(1, 6):
            # All seem to be in one more network, but only those of one parity are connected.
            host = self.host(f"10.77.0.{number}/24")
            sides[number % 2].connect(host, f"10.88.0.{number}/24", card="side")
            host.ip("address", "add", "10.0.2.15/24", "dev", "side")
            daemons.append(self.member(host, f"d{number}", *SEED, "--advertise",
                                       f"10.0.2.15:0,192.0.2.{number}:0,10.88.0.0/24,lan"))
        self.survive_the_seed(*daemons)

    def test_the_second_network_takes_over(self):
        second = self.add(Network)
        daemons = []
        for number in range(1, 4):
            host = self.host(f"10.77.0.{number}/24")
            second.connect(host, f"10.88.0.{number}/24")
            daemons.append(self.member(host, f"d{number}", *SEED))
        self.all_reach(*daemons)
        self.lan.ip("link", "set", "bridge", "down")
        self.all_reach(*daemons)

    def test_a_lan_on_a_bridge_among_those_of_containers(self):
        host = self.host()
        for number, name in enumerate(["docker0", *(f"br-{n:012x}" for n in range(5))]):
            host.shell(f"ip link add {name} up type bridge; ip link add v{number} up master {name} "
                       f"type veth; ip address add 172.{17 + number}.0.1/16 dev {name}")
        host.shell("ip link add br0 up type bridge; ip link set lan master br0; "
                   "ip address add 10.77.0.1/24 dev br0")
        self.assertEqual(self.addresses(self.member(host, "a"), "a"), ["10.77.0.1:9471"])

    def test_hosts_that_start_before_the_network(self):
        hosts = [self.host() for _ in range(3)]
        daemons = [self.member(host, f"d{n}", *SEED) for n, host in enumerate(hosts, 1)]
        for number, host in enumerate(hosts, 1):
            host.ip("address", "add", f"10.77.0.{number}/24", "dev", "lan")
        self.survive_the_seed(*daemons)
        self.assertEqual(self.addresses(daemons[1], "d3"), ["10.77.0.3:9471"])

    def test_an_address_changes_under_events(self):
        hosts = [self.host(f"10.77.0.{number}/24") for number in (1, 2, 3)]
        daemons = [self.member(host, f"d{n}", *SEED) for n, host in enumerate(hosts, 1)]
        self.all_see(*daemons)
        for number in range(30):
            if number == 15:
                hosts[1].shell("ip -4 address flush dev lan; ip address add 10.77.0.9/24 dev lan")
            self.ask(daemons[number % 3], "publish", "t", str(number))
        for daemon in daemons:
            self.receives(daemon, 30)
            becomes(lambda: self.addresses(daemon, "d2"), ["10.77.0.9:9471"])
        self.survive_the_seed(*daemons)

    def test_an_overlay_waits_for_its_interface_and_follows_it(self):
        seed, host = self.member(self.host("10.77.0.1/24"), "a"), self.add(Namespace)
        late = self.daemon(host, "b", "--overlay", "demo", "--key", KEY, *SEED, "--bind", "lan")
        late.launch()
        self.logs(late, "there is no interface lan")
        self.lan.connect(host, "10.77.0.2/24", card="lan")
        becomes(lambda: self.addresses(seed, "b"), ["10.77.0.2:9471"])
        host.shell("ip address flush dev lan")
        self.logs(late, "address_missing")
        host.shell("ip address add 10.77.0.9/24 dev lan")
        becomes(lambda: self.addresses(seed, "b"), ["10.77.0.9:9471"])

    def test_hosts_with_link_local_addresses_only(self):
        daemons = []
        for number in (1, 2, 3):
            host = self.add(Namespace)
            host.shell("echo 1 > /proc/sys/net/ipv6/conf/default/addr_gen_mode")
            for other in range(number):  # So that each host has another number for its interface.
                self.add(Network).connect(host, f"fe80::a:{number}/64", card=f"other{other}")
            self.lan.connect(host, f"fe80::{number}/64", card="lan")
            daemons.append(self.member(host, f"d{number}", "--bind", "[::]:9471",
                                       "--seed", "[fe80::1%lan]:9471"))
        self.survive_the_seed(*daemons)

    def test_answers_come_from_the_address_that_was_asked(self):
        for bind in ("0.0.0.0:9471", "[::]:9471"):
            self.lan = self.add(Network)
            seed = self.member(self.host("10.77.0.7/24", "10.77.0.1/24"), "a", "--bind", bind)
            guarded = self.host("10.77.0.2/24")
            guarded.filter("ip saddr 10.77.0.7 drop")
            self.all_reach(seed, self.member(guarded, "b", *SEED))

    def test_a_partition_is_not_all_reach_all(self):
        hosts = [self.host(f"10.77.0.{number}/24") for number in (1, 2, 3)]
        daemons = [self.member(host, f"d{n}", *SEED) for n, host in enumerate(hosts, 1)]
        self.all_see(*daemons)
        self.lan.ip("link", "set", "port3", "nomaster")
        becomes(lambda: self.members(daemons[0])["d3"]["status"], "dead")

        def names_d3():
            page = daemons[0].run("reachability", "--age", "0")[1]
            self.assertNotIn("reach all", page)
            return "cut off from the others: d3" in page
        becomes(names_d3, True)

    def test_datagrams_wait_for_a_slow_interface(self):
        slow = self.host("10.77.0.1/24")
        one, two = self.member(slow, "a"), self.member(self.host("10.77.0.2/24"), "b", *SEED)
        self.all_see(one, two)
        slow.shell("tc qdisc add dev lan root tbf rate 10mbit burst 3k limit 6k")
        self.ask(one, "publish", "t", "x" * 30_000)
        self.receives(two, 1)
        slow.shell("tc -s qdisc show dev lan | grep -q 'dropped [1-9]'")
        counters = self.ask(one, "overlay", "show", "demo")["counters"]
        self.assertEqual(counters["socket_send_failed_total"], 0)

    def test_names_without_an_answer_delay_no_other(self):
        seed, host = self.member(self.host("10.77.0.1/24"), "a"), self.host("10.77.0.2/24")
        host.filter("udp dport 53 drop")
        late = self.daemon(host, "b", "--overlay", "demo", "--key", KEY, "--advertise", "b.test",
                           "--seed", "x.test:1,y.test:1,z.test:1,a.test:9471")
        (late.folder / "hosts").write_text("10.77.0.1 a.test\n10.77.0.2 b.test\n")
        (late.folder / "resolv.conf").write_text("nameserver 127.0.0.1\noptions timeout:30\n")
        late.prefix += ["unshare", "--mount", "sh", "-ec", "for file in hosts resolv.conf; do "
                        f'mount --bind {late.folder}/$file /etc/$file; done; exec "$@"', "sh"]
        self.all_see(seed, late.start())
        reports = self.ask(late, "overlay", "show", "demo")["seed_reports"]
        self.assertEqual([one["result"] for one in reports], ["resolving"] * 3 + ["answered"])


class Obstacles(NetworkTest):
    def test_one_overlay_waits_while_the_other_runs(self):
        host = self.host()
        daemon = self.daemon(host, "a")
        (daemon.folder / "grapevine.toml").write_text(
            '[overlay.late]\nbind = "10.77.0.1:9472"\n[overlay.early]\n')
        self.assertIn("10.77.0.1 is not an", self.conditions(daemon.start())["overlay_failed"])
        self.assertIn("a", self.members(daemon, "-o", "early"))
        host.ip("address", "add", "10.77.0.1/24", "dev", "lan")
        becomes(lambda: self.conditions(daemon), {})
        self.assertIn("a", self.members(daemon, "-o", "late"))

    def test_ports_that_are_still_in_use(self):
        host = self.host()
        first = self.member(host, "a")
        udp, tcp = self.daemon(host, "b", "--overlay", "demo"), self.daemon(host, "c")
        tcp.http_bind = first.run_file["http"]
        for daemon in (udp, tcp):
            daemon.launch()
            self.logs(daemon, "is in use")
        first.stop()
        for daemon in (udp, tcp):
            self.logs(daemon, "is ready")

    def test_a_daemon_that_waits_can_be_stopped(self):
        for flags in (["--overlay", "demo", "--bind"], ["--http-bind"]):
            daemon = self.daemon(self.host(), "a", *flags, "10.77.0.1:9471")
            daemon.launch()
            self.logs(daemon, "waiting up to")
            self.assertEqual(daemon.stop(), 0)

    def test_the_service_manager_does_not_wait_for_an_overlay(self):
        daemon = self.daemon(self.host(), "a", "--overlay", "demo", "--bind", "10.0.0.0/8")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(str(daemon.folder / "notify"))
            manager.settimeout(PATIENCE)
            daemon.variables["NOTIFY_SOCKET"] = manager.getsockname()
            daemon.start()
            self.assertEqual(manager.recv(100), b"READY=1")
        self.assertIn("no address in 10.0.0.0/8", self.conditions(daemon)["overlay_failed"])

    def test_a_disk_that_is_full_at_the_start(self):
        daemon = self.daemon(self.host(), "a", "--overlay", "demo")
        daemon.state.mkdir()
        daemon.prefix += ["unshare", "--mount", "sh", "-ec",
                          f"mount -t tmpfs -o size=2m none {daemon.state}; "
                          f'fallocate -l 2m {daemon.state}/filler; exec "$@"', "sh"]
        daemon.launch()
        self.logs(daemon, "waiting up to")
        subprocess.run(["rm", f"/proc/{daemon.process.pid}/root{daemon.state}/filler"], check=True)
        self.logs(daemon, "is ready")
