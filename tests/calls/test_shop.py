"""A shop of the READMEs' servers loses no request while it is deployed.

Each server is a service with two instances. Its handler is slow, and then calls the service `stock`
by name. Its callers use the adapter of another server. The instances are replaced one by one.
"""

import collections
import concurrent.futures
import contextlib
import os
import secrets
import signal
import subprocess
import threading
from pathlib import Path

import pytest

from adapters import start_adapter
from backends import Backends
from harness.waiting import becomes, eventually
from languages import BUILT, PATIENCE_SECONDS, Failure, Program
from world import World

pytestmark = pytest.mark.timeout(1800)

# Longer than a drain without late readers, so that requests are under way when it ends.
DELAY_MS = 1200
CALLERS = 2
STOPPED = (0, -signal.SIGTERM, 128 + signal.SIGTERM)
COMPILER = ["sh", "-c", "while :; do echo '#include <regex>\nstd::regex r(\"\");' | "
            "g++ -O2 -xc++ -c -o /dev/null -; done"]


class Department(contextlib.ExitStack):
    """One service and its callers."""

    def __init__(self, world: World, server: Path, adapter: Path) -> None:
        super().__init__()
        self.world, self.server, self.adapter = world, server, adapter
        self.name = server.name
        self.variables = {"GRAPEVINE_STATE": str(world.root / "a")}
        self.orders: list[str] = []
        self.answered = 0
        self.errors: list[str] = []
        self.is_over = threading.Event()

    def listed(self) -> int:
        instances = self.world.http("a", f"services/{self.name}").get("instances", [])
        return sum(each["status"] == "passing" for each in instances)

    def start_instance(self, count: int) -> Program:
        (folder := self.world.root / secrets.token_hex(4)).mkdir()
        instance = start_adapter(self.server, SERVICE=self.name, DELAY_MS=str(DELAY_MS),
                                 XDG_RUNTIME_DIR=str(folder), **self.variables)
        self.callback(instance.kill)
        self.callback(self.stop_instance, instance)
        becomes(self.listed, count, instance.errors, seconds=120)
        return instance

    def stop_instance(self, instance: Program) -> None:
        instance.process.terminate()
        if instance.process.wait(PATIENCE_SECONDS) not in STOPPED:
            raise Failure(f"it has ended with {instance.process.returncode}: {instance.errors()}")

    def call(self) -> None:
        with contextlib.ExitStack() as stack:
            stack.callback((program := start_adapter(self.adapter, **self.variables)).kill)
            while not self.is_over.is_set():
                self.orders.append(order := secrets.token_hex(8))
                answer = program.obey("send", method="POST", url=f"http://{self.name}/", body=order)
                if answer != {"status": 200, "body": "ok"}:
                    self.errors.append(str(answer))
                self.answered += 1

    def wait_for_traffic(self) -> None:
        before = self.answered
        eventually(lambda: self.answered >= before + CALLERS, "more answers")

    def deploy(self, rounds: int) -> None:
        with self, concurrent.futures.ThreadPoolExecutor(CALLERS) as pool:
            instances = collections.deque(self.start_instance(count) for count in (1, 2))
            callers = [pool.submit(self.call) for _ in range(CALLERS)]
            try:
                for _ in range(2 * rounds):
                    self.wait_for_traffic()
                    self.stop_instance(instances.popleft())
                    instances.append(self.start_instance(2))
                self.wait_for_traffic()
            finally:
                self.is_over.set()
            for caller in callers:
                caller.result()


def run(servers: list[Path], adapters: list[Path], rounds: int) -> list[str]:
    faults: list[str] = []
    with World() as world, Backends() as stock:
        world.start("a")
        world.http("a", "services/stock", "PUT", {"name": "stock", "port": stock.start()})
        departments = [Department(world, server, adapters[(at + 1) % len(adapters)])
                       for at, server in enumerate(servers)]
        with concurrent.futures.ThreadPoolExecutor(len(departments)) as pool:
            deploys = [pool.submit(each.deploy, rounds) for each in departments]
        arrivals = collections.Counter(each.body for each in stock.arrivals)
        for each, deploy in zip(departments, deploys):
            not_once = sum(arrivals[order] != 1 for order in each.orders)
            print(f"\nCOUNT {each.name} by {each.adapter.name}: {len(each.orders)} orders, "
                  f"{len(each.errors)} failed, {not_once} did not arrive once")
            if deploy.exception() or each.errors or not_once:
                faults.append(f"{each.name}: {deploy.exception() or ''} {each.errors[:3]}")
    return faults


@pytest.mark.parametrize("machine", ["idle", "busy"])
def test_a_deploy_loses_no_order(adapters: list[Path], machine: str,
                                 pytestconfig: pytest.Config) -> None:
    servers = pytestconfig.option.server or sorted(BUILT.glob("*/shop-*"))
    assert servers, "no library has left a program shop-NAME"
    with contextlib.ExitStack() as stack:
        for _ in os.sched_getaffinity(0) if machine == "busy" else ():
            compiler = subprocess.Popen(COMPILER, start_new_session=True)
            stack.callback(compiler.wait)
            stack.callback(os.killpg, compiler.pid, signal.SIGKILL)
        faults = run(servers, adapters, pytestconfig.option.rounds)
    assert not faults, "\n".join(faults)
