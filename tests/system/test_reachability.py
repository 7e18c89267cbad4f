"""Who reaches whom: real daemons on a network whose links are cut by a packet filter.

As in test_multicast, each host is a network namespace, and so takes root; what a host may not send
is dropped in its own namespace by nftables.
"""

import json
import re
import shutil
import subprocess

import pytest

from harness.agents import KEY
from harness.daemons import Daemon
from harness.networks import Namespace, NetworkTest
from harness.waiting import eventually

# No link of web-5 is cut, so it gets the answers of all others.
ADDRESSES = {f"web-{number}": f"10.94.71.{number}" for number in range(1, 6)}


def why_no_filter():
    if shutil.which("nft") is None:
        return "there is no program nft"
    namespace = Namespace()
    try:
        drop(namespace, "10.0.0.1")
    except subprocess.CalledProcessError as failure:
        return f"packets cannot be filtered: {failure.stderr.strip()}"
    finally:
        namespace.end()
    return ""


def nft(host, text):
    subprocess.run([*host.enter, "nft", "-f", "-"], input=text, check=True, capture_output=True,
                   text=True)


def drop(host, address):
    """Nothing that `host` sends reaches `address` from now on."""
    nft(host, "table ip cut { chain out { type filter hook output priority 0; }; }\n"
              f"add rule ip cut out ip daddr {address} udp dport 9471 drop\n")


def heal(host):
    nft(host, "table ip cut { }\ndelete table ip cut\n")


class Reachability(NetworkTest):
    def setUp(self):
        super().setUp()
        if reason := why_no_filter():
            self.skipTest(reason)
        self.hosts = {}
        self.daemons = {}
        for name, address in ADDRESSES.items():
            self.hosts[name] = self.add(Namespace)
            self.lan.connect(self.hosts[name], f"{address}/24")
        for name, address in ADDRESSES.items():
            daemon = Daemon("--name", name, "--overlay", "demo", "--bind", f"{address}:9471",
                            "--seed", "10.94.71.1:9471", "--key", KEY, "--multicast", "off",
                            prefix=self.hosts[name].enter)
            self.addCleanup(daemon.__exit__)
            self.daemons[name] = daemon.start()
        eventually(lambda: all(len(self.members(name)) == 5 for name in ADDRESSES))

    def ask(self, name, *arguments):
        code, out, err = self.daemons[name].run(*arguments)
        self.assertEqual(code, 0, err)
        return out

    def members(self, name):
        """What `name` believes alive, by name."""
        answer = json.loads(self.ask(name, "members", "--json"))
        return {member["name"]: member for member in answer["members"]
                if member["status"] == "alive"}

    def troubles(self, name):
        answer = json.loads(self.ask(name, "reachability", "--age", "0", "--json"))
        if not all(member["has_answered"] for member in answer["members"]):
            return None
        return sorted((trouble["kind"], *sorted([trouble["from"]["name"], trouble["to"]["name"]]))
                      if trouble["kind"] != "one_way" else
                      (trouble["kind"], trouble["from"]["name"], trouble["to"]["name"])
                      for trouble in answer["troubles"])

    def assert_shows(self, name, *sentences):
        """A member that is stopped for a moment spoils one survey, so this repeats it."""
        def page():
            return self.ask(name, "reachability", "--age", "0")

        def has_all(text):
            return all(re.search(sentence, text) for sentence in sentences)
        eventually(lambda: has_all(page()), lambda: f"no {sentences} in {page()}")

    @pytest.mark.smoke
    def test_cuts_are_found_and_named_and_nobody_is_suspected(self):
        eventually(lambda: self.troubles("web-1") == [])
        self.assert_shows("web-2", "all of them reach all others")

        drop(self.hosts["web-2"], ADDRESSES["web-3"])  # One way,
        drop(self.hosts["web-1"], ADDRESSES["web-4"])  # and both ways.
        drop(self.hosts["web-4"], ADDRESSES["web-1"])
        expected = [("both_ways", "web-1", "web-4"), ("one_way", "web-2", "web-3")]
        eventually(lambda: self.troubles("web-5") == expected, lambda: self.troubles("web-5"))
        self.assert_shows("web-5", "nothing gets from web-2 to web-3; the other way works",
                          "web-(1 and web-4|4 and web-1) do not reach each other")

        def paths():
            return tuple(self.members(name).get(other, {}).get("path") for name, other in (
                ("web-2", "web-3"), ("web-3", "web-2"), ("web-1", "web-4"), ("web-1", "web-2")))
        eventually(lambda: paths() == ("in only", "relayed", "relayed", "both"), paths)
        for name in ADDRESSES:
            eventually(lambda: len(self.members(name)) == 5, name)

        for host in self.hosts.values():
            heal(host)
        eventually(lambda: self.troubles("web-1") == [], lambda: self.troubles("web-1"))
        eventually(lambda: paths() == ("both",) * 4, paths)

    def test_round_trips_are_measured_and_known_between_others(self):
        def rtt(*names):
            code, out, _ = self.daemons["web-1"].run("rtt", *names, "--json")
            return json.loads(out) if code == 0 else {}
        # One slow round trip does not matter: later ones replace it.
        eventually(lambda: 0 <= rtt("web-2").get("measured_us", -1) < 200_000, lambda: rtt("web-2"))
        eventually(lambda: "estimated_us" in rtt("web-3", "web-4"))
        answer = rtt("web-3", "web-4")
        self.assertEqual((answer["from"]["name"], answer["to"]["name"]), ("web-3", "web-4"))
        self.assertIn("web-3 - web-4: ", self.ask("web-1", "rtt", "web-3", "web-4"))
        listed = json.loads(self.ask("web-1", "members", "--sort", "rtt", "--json"))["members"]
        self.assertEqual(listed[0]["name"], "web-1")
        known = [member["rtt_us"] for member in listed if "rtt_us" in member]
        self.assertEqual(known, sorted(known))
