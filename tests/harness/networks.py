"""Networks of a test's own. A host is a network namespace; a network is a bridge in another one.

They live in processes that the test starts, and are gone when those are. It takes root.
"""

import contextlib
import ctypes
import functools
import json
import os
import shutil
import subprocess
import unittest

from harness.agents import KEY
from harness.daemons import Daemon, end_with_parent
from harness.waiting import becomes, eventually

CLONE_FS, CLONE_NEWNS, CLONE_NEWNET = 0x200, 0x20000, 0x40000000


class Namespace:
    """A network namespace, for as long as the process that holds it lives."""

    def __init__(self):
        self.holder = subprocess.Popen(["unshare", "--net", "sleep", "infinity"],
                                       stdin=subprocess.DEVNULL, preexec_fn=end_with_parent)
        ours = os.readlink("/proc/self/ns/net")
        eventually(lambda: self.link() not in (ours, None) or self.holder.poll() is not None)
        if self.holder.poll() is not None:
            raise RuntimeError("unshare made no network namespace")
        self.enter = ["nsenter", f"--net=/proc/{self.pid}/ns/net"]
        self.ip("link", "set", "lo", "up")

    @property
    def pid(self):
        return self.holder.pid

    def link(self):
        with contextlib.suppress(OSError):
            return os.readlink(f"/proc/{self.pid}/ns/net")
        return None

    def ip(self, *arguments):
        subprocess.run([*self.enter, "ip", *arguments], check=True, capture_output=True, text=True)

    def shell(self, script):
        subprocess.run([*self.enter, "sh", "-ec", script], check=True)

    def filter(self, rule):
        """A rule of nftables for what arrives."""
        self.shell("nft 'add table inet t; add chain inet t c { type filter hook input priority 0;"
                   f" }}; add rule inet t c {rule}'")

    def end(self):
        self.holder.kill()
        self.holder.wait()


class Network(Namespace):
    """A bridge, to which hosts are connected by cables."""

    def __init__(self):
        super().__init__()
        self.ip("link", "add", "bridge", "type", "bridge")
        self.ip("link", "set", "bridge", "up")
        self.cables = 0

    def connect(self, host, *addresses, card=None):
        self.cables += 1
        port, card = f"port{self.cables}", card or f"eth{self.cables}"
        self.ip("link", "add", port, "type", "veth", "peer", "name", card, "netns", str(host.pid))
        self.ip("link", "set", port, "master", "bridge", "up")
        for address in addresses:
            # Without the seconds in which IPv6 asks whether an address is taken.
            more = ["nodad"] if ":" in address else []
            host.ip("address", "add", address, "dev", card, *more)
        host.ip("link", "set", card, "up")


@contextlib.contextmanager
def isolated(script=""):
    """Gives this thread, and what it starts, mounts of its own and a network with only loopback.

    A test can then use the usual ports and folders. The shell script prepares them.
    """
    def call(function, *arguments):
        if function(*arguments) != 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), function.__name__)

    libc, folder = ctypes.CDLL(None, use_errno=True), os.getcwd()
    with open("/proc/thread-self/ns/net") as network, open("/proc/thread-self/ns/mnt") as mounts:
        call(libc.unshare, CLONE_NEWNET | CLONE_NEWNS)
        try:
            subprocess.run(["sh", "-ec", f"mount --make-rprivate /; ip link set lo up; {script}"],
                           check=True)
            yield
        finally:
            # The kernel moves no thread that shares its root folder with another one.
            call(libc.unshare, CLONE_FS)
            call(libc.setns, network.fileno(), CLONE_NEWNET)
            call(libc.setns, mounts.fileno(), CLONE_NEWNS)
            os.chdir(folder)


@functools.cache
def why_not():
    """Why this cannot be tested here; empty if it can."""
    if os.geteuid() != 0:
        return "it takes root to make network namespaces"
    for tool in ("unshare", "nsenter", "ip"):
        if shutil.which(tool) is None:
            return f"there is no program {tool}"
    try:
        Network().end()
    except (RuntimeError, subprocess.CalledProcessError) as failure:
        return f"no network namespace or bridge can be made: {getattr(failure, 'stderr', failure)}"
    return ""


class NetworkTest(unittest.TestCase):
    """Hosts and daemons that end with the test."""

    def setUp(self):
        if reason := why_not():
            self.skipTest(reason)
        self.lan = self.add(Network)

    def add(self, kind):
        made = kind()
        self.addCleanup(made.end)
        return made

    def host(self, *addresses):
        host = self.add(Namespace)
        self.lan.connect(host, *addresses, card="lan")
        return host

    def daemon(self, host, name, *arguments):
        """Not started yet."""
        daemon = Daemon("--name", name, *arguments, prefix=host.enter)
        daemon.name = name
        self.addCleanup(daemon.__exit__)
        return daemon

    def member(self, host, name, *arguments):
        return self.daemon(host, name, "--overlay", "demo", "--key", KEY, *arguments).start()

    def ask(self, daemon, *command):
        code, out, err = daemon.run(*command, "--json")
        self.assertEqual(code, 0, err)
        return json.loads(out or "null")

    def members(self, daemon, *flags):
        return {one["name"]: one for one in self.ask(daemon, "members", *flags)["members"]}

    def conditions(self, daemon):
        return {one["name"]: one["text"] for one in self.ask(daemon, "info")["conditions"]}

    def all_see(self, *daemons):
        for daemon in daemons:
            becomes(lambda: set(self.members(daemon, "--status", "alive")),
                    {one.name for one in daemons})

    def logs(self, daemon, text):
        eventually(lambda: text in daemon.log(), lambda: f"no {text!r} in {daemon.log()}")
