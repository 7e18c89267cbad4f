"""Two hosts with Consul's API in a network without routes, and the programs that run on them."""

import http.client
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from typing import Any

from harness.daemons import Daemon
from harness.waiting import PATIENCE

FILES = pathlib.Path(__file__).resolve().parent
BUILT = FILES.parents[2] / "build/clients"
PROGRAMS = BUILT / "programs/bin"
AGAINST_CONSUL = os.environ.get("GRAPEVINE_AGAINST") == "consul"
IN_NAMESPACE = "PROGRAMS_IN_NAMESPACE"
ADDRESSES = {"one": "192.0.2.1", "two": "192.0.2.2"}
# The API of each host. The programs find the first one by their defaults.
ONE, TWO = "127.0.0.1:8500", "127.0.0.2:8500"


def enter_namespace() -> None:
    """Runs the script again as the host `one`. All its processes end with it."""
    if IN_NAMESPACE not in os.environ:
        os.environ[IN_NAMESPACE] = "1"
        os.environ["PATH"] += ":/usr/sbin"
        os.execvp("unshare", ["unshare", "--net", "--uts", "--pid", "--mount-proc", "--kill-child",
                              *(["--map-root-user"] if os.geteuid() else []),
                              sys.executable, "-B", *sys.argv])
    assert os.getpid() == 1, f"unset {IN_NAMESPACE}: only the test itself sets it"
    with tempfile.NamedTemporaryFile("w") as names:
        names.write("127.0.0.1 localhost\n")
        names.writelines(f"{address} {name}\n" for name, address in ADDRESSES.items())
        names.flush()
        for command in (
                "ip link set lo up",
                *(f"ip address add {address}/32 dev lo" for address in ADDRESSES.values()),
                "hostname one",
                f"mount --bind {names.name} /etc/hosts",
                # Hides the sockets of this machine, such as Docker's.
                "mount -t tmpfs none /run"):
            subprocess.run(command.split(), check=True)
    routes = subprocess.check_output(["ip", "route"], text=True)
    assert not routes, f"the programs must reach no other host, but there are routes: {routes}"


def request(address: str, path: str, method: str = "GET", body: str | None = None,
            host: str = "localhost") -> tuple[int, str]:
    connection = http.client.HTTPConnection(address, timeout=PATIENCE)
    try:
        connection.request(method, path, body, {"Host": host})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


class Hosts(unittest.TestCase):
    """Each test gets two new daemons, or two agents of Consul."""

    def setUp(self) -> None:
        self.assertTrue(PROGRAMS.is_dir(), "run: tests/clients/build.sh programs")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory("-gv-programs")))
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        # Without the proxies and the settings for Consul that the user may have.
        self.variables = {"PATH": f"{PROGRAMS}:{os.environ['PATH']}", "HOME": str(self.folder),
                          "LANG": "C.UTF-8", "CHECKPOINT_DISABLE": "1"}
        if AGAINST_CONSUL:
            self.start_consul("one", ONE, "-server", "-bootstrap")
            self.start_consul("two", TWO, "-retry-join", ADDRESSES["one"], "-retry-interval", "1s")
        else:
            one = self.start_daemon("one", ONE, "--overlay", "dc1")
            code, invitation, error = one.run("invite")
            self.assertEqual(code, 0, error)
            self.start_daemon("two", TWO, "--join", invitation.strip())
        for api in (ONE, TWO):
            self.becomes(lambda: len(self.get("catalog/nodes", api)), 2)

    def start_daemon(self, name: str, api: str, *overlay: str) -> Daemon:
        # With the most patient profile, a loaded machine causes no false deaths.
        return self.enterContext(Daemon(
            "--name", name, "--bind", f"{ADDRESSES[name]}:9471", "--profile", "wan", *overlay,
            "--consul-bind", api, "--consul-anonymous", "publish"))

    def start_consul(self, name: str, api: str, *role: str) -> None:
        address, port = api.split(":")
        self.launch(f"consul-{name}", "consul", "agent", *role, "-node", name, "-data-dir", name,
                    "-bind", ADDRESSES[name], "-client", address, "-http-port", port,
                    "-hcl", "disable_update_check = true",
                    "-hcl", "performance { raft_multiplier = 1 }")

    def launch(self, name: str, *command: object) -> subprocess.Popen[bytes]:
        with open(self.folder / f"{name}.log", "wb") as log:
            process = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL,
                                       stdout=log, stderr=log, cwd=self.folder, env=self.variables)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.processes[name] = process
        return process

    def log(self, name: str) -> str:
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def logs(self) -> str:
        return "".join(f"\n--- the end of the log of {name}\n{self.log(name)[-3000:]}"
                       for name in self.processes)

    def command(self, *words: object, stdin: str = "", code: int = 0) -> str:
        """Runs a program that must end with this code, and returns its output."""
        done = subprocess.run([str(word) for word in words], input=stdin, text=True,
                              capture_output=True, cwd=self.folder, env=self.variables,
                              timeout=3 * PATIENCE, check=False)
        self.assertEqual(done.returncode, code,
                         f"{words}\n{done.stdout}{done.stderr}{self.logs()}")
        return done.stdout

    def get(self, path: str, api: str = ONE) -> Any:
        status, body = request(api, f"/v1/{path}")
        if status != 200:
            raise ConnectionError(f"GET {path}: {status} {body}")
        return json.loads(body)

    def put(self, path: str, body: object = "", api: str = ONE) -> None:
        text = body if isinstance(body, str) else json.dumps(body)
        status, answer = request(api, f"/v1/{path}", "PUT", text)
        self.assertEqual(status, 200, f"PUT {path}: {answer}")

    def passing(self, service: str) -> list[Any]:
        """The instances that the other host would use."""
        return [entry["Service"] for entry in self.get(f"health/service/{service}?passing", TWO)]

    def serve(self, port: int, text: str) -> subprocess.Popen[bytes]:
        """A web server that answers `/` with the text."""
        folder = self.folder / f"site-{port}"
        folder.mkdir()
        (folder / "index.html").write_text(text)
        return self.launch(folder.name, sys.executable, "-m", "http.server", "-d", folder, port)

    def becomes(self, look: Callable[[], object], wanted: object,
                seconds: float = 2 * PATIENCE) -> None:
        deadline = time.monotonic() + seconds
        while True:
            try:
                seen = look()
            except OSError as failure:  # The program is still starting.
                seen = failure
            if seen == wanted:
                return
            if time.monotonic() > deadline:
                self.fail(f"after {seconds} s: {seen!r} instead of {wanted!r}{self.logs()}")
            time.sleep(0.1)
