"""An instance is offered on evidence, and no other program in its place."""

import pathlib
import signal
import subprocess
import sys

import pytest

from harness import clocks
from harness.agents import KEY
from harness.daemons import BINARY, SLOW_DEATHS, environment
from harness.serving import FLAGS, Hosts, consul, dns
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.scenario

# Knows only the health check of the service that it is started as.
SERVER = """import socket, sys
with socket.create_server(("", 8080), backlog=1024) as server:
    print(flush=True)
    while True:
        with server.accept()[0] as link:
            try:
                is_known = link.recv(999).split()[1].decode() == "/health/" + sys.argv[1]
                link.send(b"HTTP/1.0 %d X\\r\\n\\r\\n" % (200 if is_known else 404))
            except (OSError, IndexError):
                pass
"""
DEAD_DISK = pathlib.Path(__file__).parent / "stand_ins" / "dead_disk.c"


def routes(daemon):
    """The hosts that Fabio would use."""
    checks = consul(daemon, "health/state/any")
    failing = {each["Node"] for each in checks if each["Status"] != "passing"}
    return sorted({each["Node"] for each in checks if each["ServiceName"] == "web"} - failing)


class Evidence(Hosts):
    def listen(self, daemon, service):
        server = self.launch(daemon, sys.executable, "-c", SERVER, service, stdout=subprocess.PIPE)
        server.stdout.readline()
        return server

    def web(self, daemon):
        server = self.listen(daemon, "web")
        self.ask(daemon, "service", "register", "web", "--port", "8080", "--http", "/health/web")
        return server

    def freeze(self, *processes):
        for process in processes:
            process.send_signal(signal.SIGSTOP)
            self.addCleanup(process.send_signal, signal.SIGCONT)

    def test_a_reader_runs_the_checks_of_daemons_that_hang(self):
        reader, *hosts = self.group(4, SLOW_DEATHS)
        _, frozen, ended = map(self.web, hosts)
        becomes(lambda: routes(reader), ["h2", "h3", "h4"])
        self.freeze(*(host.process for host in hosts))
        becomes(lambda: len(self.members(reader, "--status", "dead")), 3)
        becomes(lambda: routes(reader), ["h2", "h3", "h4"])
        self.freeze(frozen)
        ended.kill()
        ended.wait()
        self.listen(hosts[2], "payroll")
        becomes(lambda: "another program answers" in reader.run("service", "show", "web")[1], True)
        becomes(lambda: (dns(reader), routes(reader)), (["192.0.2.2"], ["h2"]))

    def test_a_machine_that_shuts_down_leaves_no_reserve(self):
        reader, restarting, ending = self.group(3)
        self.serve(restarting)
        self.serve(ending)
        becomes(lambda: dns(reader), ["192.0.2.2", "192.0.2.3"])
        restarting.stop()
        ending.process.send_signal(signal.SIGPWR)
        self.logs(ending, "the machine shuts down")
        ending.stop()
        becomes(lambda: dns(reader), ["192.0.2.2"])
        ending.start()
        becomes(lambda: dns(reader), ["192.0.2.2", "192.0.2.3"])

    def test_an_address_that_nobody_reaches_is_reported_and_not_offered(self):
        reader = self.start(1)
        for daemon in (reader, self.start(2, "--advertise", "192.0.2.99:9471")):
            self.serve(daemon)
        becomes(lambda: (dns(reader), "address_unreachable" in self.conditions(reader)),
                (["192.0.2.1"], True))

    def test_a_registration_ends_with_the_machine_that_holds_it(self):
        daemon = self.start(1, "--http-bind", "192.0.2.1:9470")
        guest = self.host("192.0.2.9/24")
        token = (daemon.state / "token").read_text().strip()
        holder = self.enterContext(subprocess.Popen(
            [*guest.enter, BINARY, "service", "run", "web", "--address", "192.0.2.9", "--",
             "sh", "-c", "while kill -0 $PPID 2>/dev/null; do sleep 1; done"],
            env=environment(GRAPEVINE_URL="http://192.0.2.1:9470", GRAPEVINE_TOKEN=token)))
        self.addCleanup(holder.kill)
        becomes(lambda: dns(daemon), ["192.0.2.9"])
        guest.ip("link", "set", "lan", "down")
        eventually(lambda: dns(daemon) == "NOERROR", seconds=120)

    def test_lookups_go_on_when_the_clock_steps_while_the_disk_stalls(self):
        _, ending = map(self.web, [self.start(1), self.start(3)])
        machine = self.host("192.0.2.2/24")
        reader = self.daemon(machine, "h2", "--overlay", "demo", "--key", KEY, *FLAGS)
        reader.machine = machine
        library, stalled = reader.folder / "dead_disk.so", reader.state / "dead"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, DEAD_DISK, "-ldl"], check=True)
        clock = clocks.Clock(clocks.build_library(reader.folder), reader.folder / "clock")
        reader.variables = {**clock.variables, "DEAD_DISK": str(stalled),
                            "LD_PRELOAD": f"{library} {clock.variables['LD_PRELOAD']}"}
        reader.start()
        self.addCleanup(stalled.unlink, missing_ok=True)
        becomes(lambda: dns(reader), ["192.0.2.1", "192.0.2.3"])
        stalled.touch()
        clock.shift_seconds = clocks.HOUR
        self.logs(reader, "the system clock jumped")
        ending.kill()
        becomes(lambda: dns(reader), ["192.0.2.1"])
        # Each of these waits for the disk as long as a start of the overlay would.
        for _ in range(2):
            self.assertNotEqual(reader.run("service", "register", "other")[0], 0)
            self.assertEqual(dns(reader), ["192.0.2.1"])
        stalled.unlink()
        becomes(lambda: reader.run("state", "put", "color", "red")[0], 0)
