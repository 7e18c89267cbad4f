"""Networks of a test's own. A host is a network namespace; a network is a bridge in another one.

They live in processes that the test starts, and are gone when those are. It takes root.
"""

import contextlib
import ctypes
import functools
import json
import os
import pathlib
import shutil
import subprocess
import unittest

from harness.agents import KEY
from harness.daemons import Daemon
from harness.waiting import becomes, eventually

CLONE_FS, CLONE_NEWNS, CLONE_NEWNET = 0x200, 0x20000, 0x40000000
# The kernel ends it when the thread that started it is gone, even by a SIGKILL. This is no function
# that runs between fork and exec, because readers are threads.
ENDS_WITH_US = ("setpriv", "--pdeathsig", "KILL")


class Namespace:
    """A network namespace, for as long as the process that holds it lives.

    `kinds` are flags of unshare for further namespaces, which the shell script prepares.
    `enter` runs a command in the network, and `enter_all` in all of them.
    """

    address: str  # From Network.attach.

    def __init__(self, *kinds, script=""):
        # The first of its own processes waits for orphans, as an init does.
        fork, hold = (["--kill-child"], "& wait") if "--pid" in kinds else ([], "")
        self.holder = subprocess.Popen(
            [*ENDS_WITH_US, "unshare", "--net", *kinds, *fork, "bash", "-ec",
             f"{script}\nip link set lo up; echo ready; exec sleep infinity {hold}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        with self.holder.stdout as output:
            said = ""
            while (line := output.readline()) != "ready\n":
                if not line:
                    self.holder.wait()
                    raise OSError(f"no host can be made: {said.strip()}")
                said += line
        self.pid = children(self.holder.pid)[0] if fork else self.holder.pid
        self.enter = ["nsenter", f"--net=/proc/{self.pid}/ns/net"]
        self.enter_all = ["nsenter", f"--target={self.pid}", "--net", *kinds]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.end()

    def ip(self, *arguments):
        subprocess.run([*self.enter, "ip", *arguments], check=True, capture_output=True, text=True)

    @contextlib.contextmanager
    def entered(self):
        """Sockets, threads and processes that this thread makes meanwhile are in the namespace."""
        with open("/proc/thread-self/ns/net") as own, open(f"/proc/{self.pid}/ns/net") as other:
            _call("setns", other.fileno(), CLONE_NEWNET)
            try:
                yield
            finally:
                _call("setns", own.fileno(), CLONE_NEWNET)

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
        self._attached = contextlib.ExitStack()

    def attach(self, host=None, card="lan"):
        """Gives a host, by default a new one, the next `address`. It ends with the network."""
        host = self._attached.enter_context(host or Namespace())
        host.address = f"192.0.2.{self.cables + 1}"
        self.connect(host, f"{host.address}/24", card=card)
        return host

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

    def end(self):
        self._attached.close()
        super().end()


def children(process: int) -> list[int]:
    try:
        text = pathlib.Path(f"/proc/{process}/task/{process}/children").read_text()
    except OSError:
        return []
    return [int(child) for child in text.split()]


@contextlib.contextmanager
def isolated(script=""):
    """Gives this thread, and what it starts, mounts of its own and a network with only loopback.

    A test can then use the usual ports and folders. The shell script prepares them.
    """
    folder = os.getcwd()
    with open("/proc/thread-self/ns/net") as network, open("/proc/thread-self/ns/mnt") as mounts:
        _call("unshare", CLONE_NEWNET | CLONE_NEWNS)
        try:
            subprocess.run(["sh", "-ec", f"mount --make-rprivate /; ip link set lo up; {script}"],
                           check=True)
            yield
        finally:
            # The kernel moves no thread that shares its root folder with another one.
            _call("unshare", CLONE_FS)
            _call("setns", network.fileno(), CLONE_NEWNET)
            _call("setns", mounts.fileno(), CLONE_NEWNS)
            os.chdir(folder)


def _call(name, *arguments):
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), name)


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
    except (OSError, subprocess.CalledProcessError) as failure:
        return f"no network namespace or bridge can be made: {getattr(failure, 'stderr', failure)}"
    return ""


class NetworkTest(unittest.TestCase):
    """Hosts and daemons that end with the test."""

    def setUp(self):
        if reason := why_not():
            self.skipTest(reason)
        self.lan = self.add(Network)

    def add(self, kind):
        return self.enterContext(kind())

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
