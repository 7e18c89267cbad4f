"""Hosts of one network with a daemon and servers each, and the lists that they give."""

import json
import subprocess
import sys

from harness.daemons import BINARY, NO_DEATHS, Daemon, end_with_parent, environment
from harness.networks import Namespace, NetworkTest
from harness.waiting import PATIENCE, eventually

SERVER = """import socket
with socket.create_server(("", 8080)) as server:
    print(flush=True)
    while True:
        server.accept()[0].close()
"""
FLAGS = ("--seed", "192.0.2.1:9471", "--dns-bind", "127.0.0.1:8600",
         "--consul-bind", "127.0.0.1:8500", "--consul-anonymous", "read")
# Answers each request. Like MySQL, it counts the connections that end without one.
COUNTING_SERVER = """import socket, sys
family = socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET
with socket.create_server((sys.argv[1], int(sys.argv[2])), family=family) as server:
    print(flush=True)
    aborted = 0
    while True:
        with server.accept()[0] as link:
            try:
                aborted += not link.recv(999)
                link.send(b"HTTP/1.0 200 OK\\r\\n\\r\\n%d aborted" % aborted)
            except OSError:
                aborted += 1
"""


def output(daemon, *command):
    return subprocess.run([*daemon.machine.enter, *command], capture_output=True, text=True,
                          timeout=PATIENCE, check=False).stdout


def dns(daemon, name="web", server="127.0.0.1"):
    """The addresses, or else the code of the answer."""
    text = output(daemon, "dig", f"@{server}", "-p", "8600", f"{name}.service.grapevine.internal")
    rows = [line.split() for line in text.splitlines() if not line.startswith(";")]
    found = sorted(row[4] for row in rows if row[3:4] == ["A"])
    return found or text.partition("status: ")[2].partition(",")[0]


def consul(daemon, path):
    """The document, or else the status."""
    text = output(daemon, "curl", "-s", "--noproxy", "*", "-w", "%{http_code}",
                  f"http://127.0.0.1:8500/v1/{path}")
    return json.loads(text[:-3]) if text.endswith("200") else int(text[-3:])


class Hosts(NetworkTest):
    def start(self, number, *flags, detection=NO_DEATHS, rule="", more=()):
        machine = self.host(f"192.0.2.{number}/24", *more)
        if rule:
            machine.filter(rule)
        daemon = self.member(machine, f"h{number}", *FLAGS, *detection, *flags)
        daemon.machine = machine
        return daemon

    def group(self, size, detection=NO_DEATHS):
        daemons = [self.start(number + 1, detection=detection) for number in range(size)]
        self.all_see(*daemons)
        return daemons

    def launch(self, daemon, *command, **more):
        process = self.enterContext(subprocess.Popen(
            [*daemon.machine.enter, *command], preexec_fn=end_with_parent, **more))
        self.addCleanup(process.kill)
        return process

    def serve(self, daemon, *flags):
        server = self.launch(daemon, sys.executable, "-c", SERVER, stdout=subprocess.PIPE)
        server.stdout.readline()
        self.ask(daemon, "service", "register", "web", "--port", "8080", *flags)
        return server

    def render(self, daemon, options=""):
        """Returns a function that gives the addresses in the file."""
        target, config = daemon.folder / "list", daemon.folder / "render.toml"
        config.write_text(f'''[template.list]
target = "{target}"
format = "text"
read.web = {{ service = "web", minimum = 0{options} }}
text = "list {{{{#web}}}}{{{{address}}}} {{{{/web}}}}"
interval = "0s"
''')
        config.chmod(0o600)
        self.launch(daemon, BINARY, "render", "--config", config, "--state", daemon.folder / "r",
                    "--url", daemon.url, "--token-file", daemon.state / "token", env=environment())
        return lambda: target.exists() and target.read_text().split()[1:]


def machine_of(daemon: Daemon) -> Namespace:
    return vars(daemon)["machine"]


class Servers(Hosts):
    def listen(self, daemon: Daemon, address: str, port: int) -> "subprocess.Popen[bytes]":
        server = self.launch(daemon, sys.executable, "-c", COUNTING_SERVER, address, str(port),
                             stdout=subprocess.PIPE)
        server.stdout.readline()
        return server

    def problems(self, daemon: Daemon) -> dict[str, dict]:
        (overlay,) = json.loads(daemon.run("status", "--json")[1])["overlays"]
        return {each["id"]: each for each in overlay["problems"]}

    def show(self, daemon: Daemon, name: str, name_server: str = "127.0.0.1") -> str:
        """In one line. The command gets a resolv.conf of its own."""
        resolver = daemon.folder / "resolv.conf"
        resolver.write_text(f"nameserver {name_server}\n")
        ended = subprocess.run(
            [*machine_of(daemon).enter, "unshare", "--mount", "sh", "-ec",
             'mount --bind "$0" /etc/resolv.conf; exec "$@"', resolver, BINARY, "service", "show",
             name, "--url", daemon.url, "--token-file", daemon.state / "token"],
            env=environment(), capture_output=True, text=True, timeout=PATIENCE, check=True)
        return " ".join((ended.stdout + ended.stderr).split())

    def shows(self, daemon: Daemon, name: str, text: str) -> None:
        eventually(lambda: text in self.show(daemon, name), lambda: (text, self.show(daemon, name)))
