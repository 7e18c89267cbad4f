"""An overlay with an operator, to which a test adds daemons one by one."""

import contextlib
import os
import pathlib
import signal
import tempfile

from harness import clocks
from harness.agents import KEY, Agent, all_see, end
from harness.daemons import NO_DEATHS, run

DNS_AND_CONSUL = ("--dns-bind", "127.0.0.1:0", "--consul-bind", "127.0.0.1:0")


def agent_with_files(name, folder, *arguments):
    """It reads service files from `service_files`. Not started yet."""
    (folder / "services.d").mkdir(parents=True)
    agent = Agent("--name", name, "--services", folder / "services.d", *arguments, folder=folder)
    agent.name, agent.service_files = name, folder / "services.d"
    return agent


class Overlay(contextlib.ExitStack):
    """Daemons that end with the `with`. The first one is the seed of the others."""

    def __init__(self, detection=NO_DEATHS):
        super().__init__()
        self.folder = pathlib.Path(self.enter_context(
            tempfile.TemporaryDirectory(prefix="gv-system-")))
        self.operator_key = self.folder / "operator.key"
        operator = run("operator", "new", "--out", self.operator_key)[1].split()[-1]
        self.flags = ["--overlay", "demo", "--key", KEY, "--bind", "127.0.0.1:0",
                      "--operator", operator, *detection]
        self.hosts = {}

    def add(self, name, *arguments, shift_seconds=0):
        host = agent_with_files(name, self.folder / name, *self.flags, *arguments)
        if shift_seconds:
            host.clock = clocks.Clock(clocks.build_library(self.folder), host.folder / "clock")
            host.clock.shift_seconds = shift_seconds
            host.variables = host.clock.variables
        self.callback(end, host)
        host.start()
        if not self.hosts:
            self.flags += ["--seed", "%s:%d" % host.bound()]
        self.hosts[name] = host
        all_see(self.hosts)
        return host


@contextlib.contextmanager
def stopped(*hosts):
    for host in hosts:
        os.kill(host.pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for host in hosts:
            os.kill(host.pid, signal.SIGCONT)


def history(host, query=""):
    """Oldest first."""
    return host.get(f"/history?{query}")["entries"][::-1]


def events(host, query):
    return [entry["event"] for entry in history(host, query)]
