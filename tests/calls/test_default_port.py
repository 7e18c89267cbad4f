"""With its default port written out, a name is a service only if the daemon or a saved list knows
it, or if the daemon is away and the name does not resolve. The test makes namespaces, in which it
has the port 80 and its own /etc/hosts."""

import concurrent.futures
import json
import subprocess
import tempfile
import time
from pathlib import Path

import pytest

from adapters import ERROR, OK, Caller, same, start_adapter
from backends import Backends
from world import World, expect

pytestmark = [pytest.mark.isolated, pytest.mark.timeout(1800)]

# A session has at most 256 parts, so the last names work only if lookups are closed.
MANY_HOSTS = [f"host-{number}" for number in range(257)]


def check(adapter: Path) -> None:
    with Caller() as caller:
        caller.start(adapter)

        def reached(name: str) -> str:
            return "service" if caller.send("GET", f"{name}:80", "ok/ok", OK) else "host"

        for name in ("legacy", *MANY_HOSTS):
            same(name, reached(name), "host")
        readers = caller.world.http("a", f"services/{MANY_HOSTS[-1]}/readers")["readers"]
        same("readers of an ordinary host", readers, [])
        before = caller.world.counts("r")["lookups"]
        same("the last host again", reached(MANY_HOSTS[-1]), "host")
        same("new lookups for it", caller.world.counts("r")["lookups"], before)
        same("the name before its registration", reached("late"), "host")
        caller.register("Late", caller.ports[0])
        expect(lambda: reached("late"), "service")

        caller.register("drained", port := caller.ports[0])
        caller.world.http("a", f"services/drained-{port}/maintenance", "PUT", {"reason": "test"})
        # That request is answered before the list has changed.
        expect(lambda: caller.world.http("a", "services/drained")["instances"], [])
        caller.send("GET", "drained:80", "ok/ok", ERROR)

        for how in ("STOP", "KILL"):
            caller.program.kill()
            caller.world.kill("a", how)
            caller.start_program()
            same(f"a host after {how}", reached("legacy"), "host")
            same(f"a saved name after {how}", reached("late"), "service")
        print(f"ok    {caller.name}", flush=True)


def check_boot(adapter: Path) -> None:
    """The name is not in /etc/hosts and has no saved list, so its call waits for the daemon."""
    with World() as world, Backends() as backends:
        world.start("a")
        world.http("a", "services/early", "PUT", {"name": "early", "port": backends.start()})
        world.kill("a", "TERM")
        program = start_adapter(adapter, GRAPEVINE_STATE=str(world.root / "a"))
        world.callback(program.kill)
        same("a host", program.obey("send", method="GET", url="http://legacy:80/"), OK)
        program.write(json.dumps({"do": "send", "method": "GET", "url": "http://early:80/"}))
        time.sleep(2)  # The adapter's wait for the daemon's answer ends after one second.
        world.start("a")
        same(f"{adapter.name} before its daemon", json.loads(program.read()), OK)


def test_only_a_known_name_is_a_service(adapters: list[Path]) -> None:
    # httpx removes the default port before its adapter sees the URL.
    adapters = [each for each in adapters if "adapter-httpx" not in each.name]
    with tempfile.NamedTemporaryFile("w") as hosts, Backends() as ordinary:
        for name in ("localhost", "legacy", "late", "drained", *MANY_HOSTS):
            print("127.0.0.1", name, file=hosts, flush=True)
        subprocess.run(["mount", "--bind", hosts.name, "/etc/hosts"], check=True)
        ordinary.start(80)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(check, adapters))
            list(pool.map(check_boot, adapters))
