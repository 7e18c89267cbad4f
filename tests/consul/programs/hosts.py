"""Two hosts with Consul's API in a network without routes, and the programs that run on them."""

import http.client
import json
import os
import pathlib
import subprocess
import sys
import unittest
from collections.abc import Callable
from typing import Any

import pytest

from harness.daemons import Daemon
from harness.discovery import BUILT
from harness.processes import Processes
from harness.waiting import PATIENCE, becomes

FILES = pathlib.Path(__file__).resolve().parent
PROGRAMS = BUILT / "programs/bin"
AGAINST_CONSUL = os.environ.get("GRAPEVINE_AGAINST") == "consul"
ADDRESSES = {"one": "192.0.2.1", "two": "192.0.2.2"}
# The API of each host. The programs find the first one by their defaults.
ONE, TWO = "127.0.0.1:8500", "127.0.0.2:8500"
# The new /run hides the sockets of this machine, such as Docker's.
ISOLATION = "mount -n -t tmpfs none /run; echo 127.0.0.1 localhost > /run/hosts; " + "".join(
    f"ip address add {address}/32 dev lo; echo {address} {name} >> /run/hosts; "
    for name, address in ADDRESSES.items()) + "mount -n --bind /run/hosts /etc/hosts"


def request(address: str, path: str, method: str = "GET", body: str | None = None,
            host: str = "localhost") -> tuple[int, str]:
    connection = http.client.HTTPConnection(address, timeout=PATIENCE)
    try:
        connection.request(method, path, body, {"Host": host})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


@pytest.mark.isolated(ISOLATION)
class ConsulTest(unittest.TestCase):
    """Each test gets two new daemons, or two agents of Consul."""

    def setUp(self) -> None:
        self.assertTrue(PROGRAMS.is_dir(), "run: tests/clients/build.sh programs")
        self.assertEqual(subprocess.check_output(["ip", "route"]), b"", "a route leads out")
        self.programs = self.enterContext(Processes(
            PATH=f"{PROGRAMS}:{os.environ['PATH']}", LANG="C.UTF-8", CHECKPOINT_DISABLE="1"))
        self.programs.prefix = ["unshare", "--uts", "sh", "-ec", 'hostname one; exec "$@"', "sh"]
        self.folder, self.launch, self.log, self.command = (
            self.programs.folder, self.programs.launch, self.programs.log, self.programs.run)
        if AGAINST_CONSUL:
            self.start_consul("one", ONE, "-server", "-bootstrap")
            self.start_consul("two", TWO, "-retry-join", ADDRESSES["one"], "-retry-interval", "1s")
        else:
            one = self.start_daemon("one", ONE, "--overlay", "dc1")
            self.start_daemon("two", TWO, "--join", one.ok("invite").strip())
        for api in (ONE, TWO):
            self.becomes(lambda: len(self.get("catalog/nodes", api)), 2)

    def start_daemon(self, name: str, api: str, *overlay: str) -> Daemon:
        # With the most patient profile, a loaded machine causes no false deaths.
        return self.enterContext(Daemon(
            "--name", name, "--bind", f"{ADDRESSES[name]}:9471", "--profile", "wan", *overlay,
            "--consul-bind", api, "--consul-anonymous", "publish", prefix=self.programs.prefix))

    def start_consul(self, name: str, api: str, *role: str) -> None:
        address, port = api.split(":")
        self.launch(f"consul-{name}", "consul", "agent", *role, "-node", name, "-data-dir", name,
                    "-bind", ADDRESSES[name], "-client", address, "-http-port", port,
                    "-hcl", "disable_update_check = true",
                    "-hcl", "performance { raft_multiplier = 1 }")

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

    def becomes(self, look: Callable[[], object], wanted: object, seconds: float = 120) -> None:
        def seen() -> object:
            try:
                return look()
            except OSError as failure:  # The program is still starting.
                return failure

        becomes(seen, wanted, self.programs.logs, seconds)
