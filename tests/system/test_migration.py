"""Follows docs/guide/gossiperl.md on three hosts, while an application on each publishes.

The files and commands are taken from the page. The original daemon is `peer.py`, which forwards as
the original does and remembers no ids. The applications keep their connections as its client
libraries do. Each host has a type of its own, because three originals that subscribe to one type
cause a storm.
"""

import collections
import concurrent.futures
import contextlib
import ctypes
import json
import os
import pathlib
import re
import threading
import tomllib

import pytest

from client import LibraryClient
from harness.agents import KEY
from harness.claims import check, tell
from harness.daemons import CHECKOUT
from harness.hosts import CLONE, Network, Terminal
from harness.pages import read_examples, split_commands
from harness.reading import CONFIG
from harness.waiting import PATIENCE, eventually
from protocol import STRING
from station import Address

pytestmark = [pytest.mark.scenario, pytest.mark.root]

PAGE = "docs/guide/gossiperl.md"
EXAMPLES = read_examples(PAGE, (CHECKOUT / PAGE).read_text())
NAMES = ("alpha", "beta", "gamma")
PRIV = "/opt/gossiperl/lib/gossiperl-1.3.6/priv"
CLONE_NEWNET = 0x40000000


def examples(step):
    return [example for example in EXAMPLES if example.section.startswith(f"{step}. ")]


[OLD] = [json.loads(example.text) for example in examples(1) if example.kind == "json"]
[NATIVE] = tomllib.loads(examples(2)[0].text)["overlay"].values()

# What the original's package leaves on a host. The certificate is issued by an authority.
INSTALL = f"""
mount -t tmpfs none /opt && mkdir -p {PRIV}/ssl /opt/gossiperl/bin /etc/grapevine &&
cd {PRIV}/ssl &&
new='openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes' &&
$new -subj /CN=authority -keyout ca.key -out ca.crt &&
$new -subj /CN=localhost -keyout server.key -out server.crt -CA ca.crt -CAkey ca.key &&
printf '%s\\n' '#!/bin/sh' 'kill -INT $(cat /run/gossiperl.pid)' \\
    'while [ -e /run/gossiperl.pid ]; do sleep 0.02; done' > /opt/gossiperl/bin/gossiperl &&
chmod +x /opt/gossiperl/bin/gossiperl
"""
SETTINGS = {"rest_ssl": {"cacertfile": "ssl/ca.crt", "certfile": "ssl/server.crt",
                         "keyfile": "ssl/server.key"},
            "rest_user": {"username": "gossiperl_username", "password": "gossiperl_password"}}


class Site:
    """A host with its administrator, and the instances of its application."""

    def __init__(self, host, cleanup):
        self.host = host
        self.type = f"for-{host.name}"
        self.instances = []  # The last one publishes.
        self._cleanup = cleanup
        self._terminal = self._open_terminal()

    def start_original(self):
        self.run(INSTALL)
        self._file(f"{PRIV}/settings.json").write_text(json.dumps(SETTINGS))
        seeds = "".join(f" --seed {seed}:{OLD['port']}" for seed in OLD["racks"]["default"]
                        if seed != self.host.address)
        self._open_terminal().begin(
            "sh -c 'echo $$ > /run/gossiperl.pid; exec env --default-signal=INT python3 -B "
            f"{CLONE}/tests/conformance/gossiperl/peer.py --bind 0.0.0.0:{OLD['port']} --name "
            f"original-{self.host.name} --key {OLD['symmetric_key']} --secret {OLD['secret']}"
            f"{seeds} --manners reforwards,pads_more > /dev/null'; rm /run/gossiperl.pid")

    def start_instance(self, port):
        def make():
            with open(f"/proc/{self.host.first_process}/ns/net", "rb") as network:
                if ctypes.CDLL(None, use_errno=True).setns(network.fileno(), CLONE_NEWNET) != 0:
                    raise OSError(ctypes.get_errno(), "cannot enter the network of the host")
            return LibraryClient(Address("127.0.0.1", port), OLD["symmetric_key"],
                                 f"app-{self.host.name}", [self.type])

        # A thread of its own enters the network, and the socket stays there.
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            instance = self._cleanup.enter_context(thread.submit(make).result())
        instance.digest()
        eventually(lambda: instance.count("digestSubscribeAck"), "it has subscribed")
        self.instances.append(instance)

    def follow(self, step):
        """Returns what the last command of the step shows."""
        shown = ""
        for example in examples(step):
            if example.kind == "sh":
                for command in split_commands(example):
                    shown = self.run(command.text)
                continue
            path = re.findall(r"`([^`]+\.(?:toml|json))`", example.said)[-1]
            with self._file(os.path.join("/root", path)).open("a") as file:
                file.write(example.text.replace('"1:..."', f'"{KEY}"') + "\n")
                os.fchmod(file.fileno(), 0o640)
        tell(f"{self.host.name} has done step {step}")
        return shown

    def run(self, command):
        def attempt():
            self._terminal.begin(command)
            return self._terminal.exit_code(PATIENCE)

        code = attempt()
        # The systemctl of these hosts does not wait for the end of a reload.
        if code and command.startswith("grapevine members"):
            eventually(lambda: attempt() == 0, command)
        elif code != 0:
            check(False, f"{self.host.name}: {command}", code, self._terminal.shown())
        return self._terminal.shown()

    def heard(self):
        """For each instance, how often it got each text."""
        return [collections.Counter(letter.fields[0][2].decode()
                                    for letter in instance.messages(self.type))
                for instance in self.instances]

    def _file(self, path):
        return pathlib.Path(f"/proc/{self.host.first_process}/root{path}")

    def _open_terminal(self):
        return self._cleanup.enter_context(contextlib.closing(Terminal(self.host)))


class Traffic(threading.Thread):
    """Each application sends each other one ten numbered messages a second."""

    def __init__(self, sites):
        super().__init__(daemon=True)
        self.pairs = [(one, other) for one in sites for other in sites if one is not other]
        self.sent = []  # Text, id, the instance that has published it, and its receiver.
        self.ended = threading.Event()

    def run(self):
        while not self.ended.wait(0.1):
            for one, other in self.pairs:
                text, instance = f"{one.host.name} {len(self.sent)}", one.instances[-1]
                identifier = instance.publish(other.type, [(1, STRING, text)])
                self.sent.append((text, identifier, instance, other))

    def close(self):
        self.ended.set()
        self.join()

    def acknowledged(self, begin, end):
        """The texts and receivers of these messages."""
        sent = self.sent[begin:end]
        ids = {letter["reply_id"] for instance in {entry[2] for entry in sent}
               for letter in instance.letters("digestForwardedAck")}
        return [(text, other) for text, identifier, _, other in sent if identifier in ids]

    def missing(self, begin, end):
        heard = {other: set().union(*other.heard()) for _, other in self.pairs}
        return [(text, other.type) for text, other in self.acknowledged(begin, end)
                if text not in heard[other]]

    def await_all_pairs(self):
        """Until each application has got a new message of each other one."""
        begin = len(self.sent)

        def is_flowing():
            return all(any(text.startswith(one.host.name) and int(text.split()[1]) >= begin
                           for text in other.heard()[-1]) for one, other in self.pairs)
        eventually(is_flowing, "all applications hear each other")

    def check_none_is_lost(self, begin, claim):
        self.await_all_pairs()
        end = len(self.sent)
        with contextlib.suppress(AssertionError):  # The check names what is missing.
            eventually(lambda: not self.missing(begin, end), claim)
        missing = self.missing(begin, end)
        check(not missing, claim, missing[:20])


def move(site):
    """Step 3, which has no command."""
    site.start_instance(NATIVE["client_port"])
    site.instances[0].exit()


def test_the_guide_loses_and_doubles_no_acknowledged_message():
    with Network() as network, contextlib.ExitStack() as cleanup, \
            contextlib.ExitStack() as first_cleanup:
        alpha, beta, gamma = sites = [Site(network.host(name), cleanup) for name in NAMES]
        for site in sites:
            site.start_original()
        for site in sites:
            site.start_instance(OLD["port"])
        traffic = Traffic(sites)
        traffic.start()
        first_cleanup.callback(traffic.close)
        traffic.await_all_pairs()
        begin = len(traffic.sent)

        def replace(site):
            site.follow(1)
            traffic.check_none_is_lost(begin, f"nothing is lost when {site.host.name} is replaced")

        def bridge(site, members):
            site.follow(2)
            look = split_commands(examples(2)[-1])[-1].text
            eventually(lambda: site.run(look).count("alive") == members, look)

        replace(alpha)
        chain = alpha.run("openssl s_client -connect 127.0.0.1:8080 -showcerts")
        check(chain.count("BEGIN CERTIFICATE") == 2, "the old REST API sends its chain", chain)
        bridge(alpha, 1)
        move(alpha)
        traffic.check_none_is_lost(begin, "a moved application and two originals hear each other")
        replace(beta)
        bridge(beta, 2)
        traffic.check_none_is_lost(begin, "both ports and an original hear each other")
        replace(gamma)
        bridge(gamma, 3)
        check("app-beta" in beta.follow(4), "an application that has not moved is listed")
        for site in (beta, gamma):
            move(site)
            traffic.check_none_is_lost(begin, f"nothing is lost when {site.host.name} moves")
        for site in sites:
            check("app-" not in site.follow(4), "the old overlay has no clients")
        for site in sites:
            site.follow(5)
            traffic.check_none_is_lost(begin, "nor when the old overlay is removed")
        traffic.close()
        doubled = [text for site in sites for heard in site.heard()
                   for text, count in heard.items() if count > 1]
        check(not doubled, "no instance has got a message twice", doubled[:20])
        tell(f"{len(traffic.acknowledged(begin, None))} of {len(traffic.sent) - begin} messages "
             "were acknowledged")

        for example in EXAMPLES:
            if example.kind == "toml" and not example.section[0].isdigit():
                alpha.run(f"cat > {CONFIG} << 'END'\n{example.text}\nEND\ngrapevine agent --check")
