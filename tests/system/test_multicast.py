"""Zero configuration: real daemons on networks of their own find each other by multicast.

Each host is a network namespace; a network is a bridge in one of its own. All of them live in
processes that this test starts, and are gone when those are. It needs to be root for that.
"""

import itertools
import json
import pathlib
import subprocess
import sys
import time

import pytest

from harness.agents import KEY, OTHER_KEY
from harness.daemons import Daemon, end_with_parent
from harness.networks import Namespace, Network, NetworkTest
from harness.waiting import PATIENCE, eventually

CONFORMANCE = pathlib.Path(__file__).resolve().parent.parent / "conformance" / "gossiperl"


class Multicast(NetworkTest):
    def start(self, host, name, *arguments):
        daemon = Daemon("--name", name, *arguments, prefix=host.enter)
        self.addCleanup(daemon.__exit__)
        return daemon.start()

    def alive(self, daemon):
        code, out, err = daemon.run("members", "--json")
        self.assertEqual(code, 0, err)
        return sorted(member["name"] for member in json.loads(out)["members"]
                      if member["status"] == "alive")

    def addresses(self, daemon, name):
        code, out, err = daemon.run("members", "--json")
        self.assertEqual(code, 0, err)
        return next(member["addresses"] for member in json.loads(out)["members"]
                    if member["name"] == name)

    def counters(self, daemon):
        code, out, err = daemon.run("overlay", "list", "--json")
        self.assertEqual(code, 0, err)
        return json.loads(out)["overlays"][0]["counters"]

    def find_each_other(self, daemons):
        names = sorted(daemons)
        found = eventually(lambda: all(self.alive(d) == names for d in daemons.values()))
        self.assertTrue(found, {name: self.alive(d) for name, d in daemons.items()})

    def logs(self, daemon, text):
        eventually(lambda: text in daemon.log(), lambda: f"no {text!r} in {daemon.log()}")

    def hosts(self, network, count, address):
        hosts = []
        for index in range(1, count + 1):
            hosts.append(self.add(Namespace))
            network.connect(hosts[-1], address.format(index))
        return hosts

    @pytest.mark.smoke
    def test_the_flag_alone_is_enough_and_who_is_elsewhere_stays_alone(self):
        network, elsewhere = self.add(Network), self.add(Network)
        hosts = self.hosts(network, 4, "10.77.0.{}/24")
        [far] = self.hosts(elsewhere, 1, "10.77.0.9/24")
        begun = time.monotonic()
        daemons = {f"d{i}": self.start(host, f"d{i}", "--multicast")
                   for i, host in enumerate(hosts)}
        alone = self.start(far, "alone", "--multicast")
        self.find_each_other(daemons)
        self.assertEqual(self.alive(alone), ["alone"])
        counters = [self.counters(daemon) for daemon in daemons.values()]
        # A member that is still alone repeats its announcement, so a slow start allows more.
        self.assertLessEqual(sum(c["announcements_sent_total"] for c in counters),
                             15 + 2 * int(time.monotonic() - begun))
        for counter in counters:
            self.assertEqual(counter["announcements_foreign_total"], 0)
            self.assertEqual(counter["announcements_dropped_total"], 0)
            self.assertEqual(counter["multicast_interfaces"], 1)
        self.logs(daemons["d0"], "overlay 'lan' is open")

    def test_ipv6_alone_is_enough(self):
        network = self.add(Network)
        hosts = self.hosts(network, 3, "fd77::{}/64")
        daemons = {f"d{i}": self.start(host, f"d{i}", "--multicast", "--bind", "[::]:9471")
                   for i, host in enumerate(hosts)}
        self.find_each_other(daemons)

    def test_a_network_with_only_ipv6_needs_no_bind(self):
        hosts = self.hosts(self.add(Network), 2, "fd77::{}/64")
        self.find_each_other({f"d{i}": self.start(host, f"d{i}", "--multicast")
                              for i, host in enumerate(hosts)})

    def test_only_the_default_bind_follows_the_family_of_the_host(self):
        network = self.add(Network)
        for address, flags, bind in (("fd77::{}/64", (), "[::]:9471"),
                                     ("fd78::{}/64", ("--bind", "0.0.0.0:9471"), "0.0.0.0:9471"),
                                     ("10.77.0.{}/24", (), "0.0.0.0:9471")):
            [host] = self.hosts(network, 1, address)
            daemon = self.start(host, "d", "--overlay", "own", *flags)
            network.connect(host, "10.79.0.1/24")
            self.assertEqual(daemon.run("reload")[0], 0)
            shown = json.loads(daemon.run("overlay", "show", "own", "--json")[1])
            self.assertEqual(shown["bind"], bind)

    def test_a_group_of_ones_own_works_in_both_families(self):
        network = self.add(Network)
        for group in ("239.77.1.2:7777", "[ff12::77:1]:7777", "[ff15::77:1]:7777"):
            with self.subTest(group):
                daemons = {}
                for index in (1, 2):
                    host = self.add(Namespace)
                    network.connect(host, f"10.78.0.{index}/24", f"fd78::{index}/64")
                    daemons[f"d{index}"] = self.start(
                        host, f"d{index}", "--overlay", "own", "--key", KEY, "--bind", "[::]:9471",
                        f"--multicast={group}")
                self.find_each_other(daemons)
                for daemon in daemons.values():
                    daemon.stop()

    def test_overlays_with_other_keys_on_one_network_stay_apart(self):
        network = self.add(Network)
        hosts = self.hosts(network, 4, "10.77.0.{}/24")
        groups = ({}, {})
        for index, host in enumerate(hosts):
            key = (KEY, OTHER_KEY)[index % 2]
            name = f"d{index}"
            groups[index % 2][name] = self.start(host, name, "--overlay", "team", "--key", key,
                                                 "--multicast")
        for group in groups:
            self.find_each_other(group)
        # Who is found is not announced to at once again: the others' next word may take a while.
        heard = eventually(lambda: all(self.counters(daemon)["announcements_foreign_total"] > 0
                                       for group in groups for daemon in group.values()))
        self.assertTrue(heard, "everybody hears those of the other key")
        for group in groups:
            for daemon in group.values():
                self.assertLessEqual(set(self.alive(daemon)), set(group))

    def test_daemons_of_one_host_share_the_group(self):
        host = self.add(Namespace)
        self.add(Network).connect(host, "10.77.0.1/24")
        daemons = {f"d{i}": self.start(host, f"d{i}", "--multicast", "--bind", f"0.0.0.0:950{i}")
                   for i in range(3)}
        self.find_each_other(daemons)

    def test_a_host_without_any_network_still_has_its_own_daemons(self):
        host = self.add(Namespace)
        daemons = {f"d{i}": self.start(host, f"d{i}", "--multicast", "--bind", f"0.0.0.0:950{i}")
                   for i in range(2)}
        self.find_each_other(daemons)

    def test_a_network_that_comes_after_the_start_is_taken_up(self):
        network = self.add(Network)
        late, early = self.add(Namespace), self.add(Namespace)
        late.ip("link", "set", "lo", "down")
        network.connect(early, "10.77.0.1/24")
        daemons = {"early": self.start(early, "early", "--multicast"),
                   "late": self.start(late, "late", "--multicast", "--http-bind", "0.0.0.0:0")}
        self.logs(daemons["late"], "cannot announce itself")
        late.ip("link", "set", "lo", "up")
        network.connect(late, "10.77.0.2/24")
        self.find_each_other(daemons)
        self.logs(daemons["late"], "announces itself in 239.255.94.71:9470 again")
        eventually(lambda: self.addresses(daemons["early"], "late") == ["10.77.0.2:9471"])

    def test_an_old_overlay_needs_no_seeds_either(self):
        network = self.add(Network)
        hosts = self.hosts(network, 3, "10.77.0.{}/24")
        daemons = {f"d{i}": self.start(host, f"d{i}", "--overlay", "old", "--protocol", "gossiperl",
                                       "--bind", "0.0.0.0:6666", "--symmetric-key", "k",
                                       "--gossip-round-every", "1s", "--redelivery-retry-every",
                                       "1h", "--multicast")
                   for i, host in enumerate(hosts)}
        self.find_each_other(daemons)
        listeners = [self.old_client(host, f"c{i}", "--subscribe", "news,marker")
                     for i, host in enumerate(hosts)]

        def read_until(listener, kind):
            """The types of all that it prints before this type."""
            kinds = (line.split()[2] for line in listener.stdout)
            return list(itertools.takewhile(lambda each: each != kind, kinds))

        def publish(kind):
            """Returns the counters of its daemon."""
            publisher = self.old_client(hosts[0], "publisher", "--publish", f"{kind}=hello",
                                        "--seconds", "0")
            self.assertIn("published", publisher.communicate(timeout=PATIENCE)[0])
            return self.counters(daemons["d0"])

        for listener in listeners:
            read_until(listener, "digestSubscribeAck")
        # The daemon forwards nothing until it knows of a subscriber on another host.
        sent = eventually(lambda: publish("news")["gossiperl_forwarded_total"])
        self.assertEqual(sent, 1, "one datagram to the group, and no second")
        eventually(lambda: self.counters(daemons["d0"])["gossiperl_acknowledged_total"] > 0)
        publish("marker")
        heard = [read_until(listener, "marker").count("news") for listener in listeners[1:]]
        self.assertEqual(heard, [1, 1])
        # On its own host it is not delivered, as in the original's unicast overlays.
        listeners[0].kill()
        self.assertNotIn("news", read_until(listeners[0], "marker"))

    def old_client(self, host, name, *arguments):
        client = subprocess.Popen(
            [*host.enter, sys.executable, "-B", CONFORMANCE / "client.py", "--daemon",
             "127.0.0.1:6667", "--key", "k", "--name", name, *arguments],
            stdout=subprocess.PIPE, text=True, preexec_fn=end_with_parent)
        self.enterContext(client)
        self.addCleanup(client.kill)
        return client
