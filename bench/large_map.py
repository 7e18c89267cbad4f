#!/usr/bin/env python3
"""What a large shared map costs, and whether its readers disturb the overlay.

size     writes, restarts, dumps and deletes a tenth of the keys, then all: time, memory, disk
limits   fills a map to its limit of bytes, and one to its limit of cells
readers  ten clients read in every way, while members of a `fast` overlay are killed
idle     what idle members write to their disks
"""

import argparse
import concurrent.futures
import contextlib
import json
import pathlib
import random
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

from crashes import crash, line_of, summary, watch
from harness import BINARY, Agent, Failed, agents, all_see, check, cluster, tell, wait_until
from state_files import disk_bytes

CELLS_MAX = 1_800_000
BYTES_MAX = 1 << 30
# What docs/benchmarks.md states for a key of 11 and a value of 500 bytes.
MEMORY_PER_ENTRY = 800
DISK_PER_ENTRY = 800
PATIENCE = 600


class Client:
    """One connection that stays open."""

    def __init__(self, agent: Agent) -> None:
        self.connection = agent.connect(PATIENCE)
        self.headers = {"Authorization": f"Bearer {agent.token}",
                        "Content-Type": "application/json"}

    def ask(self, method: str, path: str, body: Any = None) -> None:
        self.connection.request(method, f"/v1/overlays/demo{path}", body and json.dumps(body),
                                self.headers)
        response = self.connection.getresponse()
        text = response.read()
        if response.status >= 300:
            raise Failed(text.decode())


def key(number: int) -> str:
    return f"key-{number:07}"


def fill(agent: Agent, count: int, size: int) -> None:
    client = Client(agent)
    for first in range(0, count, 1000):
        numbers = range(first, min(first + 1000, count))
        client.ask("POST", "/state", {"values": {key(number): "v" * size for number in numbers}})


def dumped_lines(agent: Agent) -> int:
    with subprocess.Popen([BINARY, "state", "dump", "--url", agent.url, "--token-file",
                           agent.state / "token"], stdout=subprocess.PIPE) as dump:
        count = sum(1 for _ in dump.stdout or ())
    if dump.returncode != 0:
        raise Failed("the dump failed")
    return count


def proc_number(agent: Agent, file: str, name: str) -> int:
    return int(pathlib.Path(f"/proc/{agent.pid}/{file}").read_text().split(name)[1].split()[0])


def processor_seconds(agent: Agent) -> float:
    tasks = pathlib.Path(f"/proc/{agent.pid}/task").glob("*/schedstat")
    return sum(int(task.read_text().split()[0]) for task in tasks) / 1e9


@contextlib.contextmanager
def measured(agent: Agent, what: str) -> Iterator[None]:
    begun, used, before = time.monotonic(), processor_seconds(agent), agent.metrics()
    yield
    after = agent.metrics()
    long, turns = ((after - before)[f"grapevine_turns_{name}"] for name in ("long_total", "total"))
    tell(f"{what}: {time.monotonic() - begun:.1f} s, {processor_seconds(agent) - used:.1f} s of "
         f"processor; {long:.0f} of {turns:.0f} turns above 1 ms, the longest of the last minute "
         f"{after['grapevine_turn_longest_seconds'] * 1000:.1f} ms")


def delete_all(agent: Agent, count: int) -> None:
    """Over many connections at once, so that deletions share their flushes."""
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(contextlib.closing(agent.connect(PATIENCE)))
                       for _ in range(200)]
        for connection in connections:
            connection.connect()
        rest = f"HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {agent.token}\r\n\r\n"
        for first in range(0, count, len(connections)):
            used = list(zip(range(first, count), (each.sock for each in connections)))
            for number, socket in used:
                socket.sendall(f"DELETE /v1/overlays/demo/state/{key(number)} {rest}".encode())
            for number, socket in used:
                if not (answer := socket.recv(4096)).startswith(b"HTTP/1.1 204"):
                    raise Failed(f"{key(number)} is not deleted: {answer!r}")


def run_size(options: argparse.Namespace) -> None:
    for count in (options.keys // 10, options.keys):
        with agents(cluster(1)) as daemons:
            agent = daemons["d1"]
            with measured(agent, f"write {count} values of 500 bytes"):
                fill(agent, count, 500)
            memory, disk = agent.resident_bytes(), disk_bytes(agent.state)
            check(memory < 50e6 + count * MEMORY_PER_ENTRY, f"{memory / 1e6:.0f} MB of memory")
            check(disk < 5e6 + count * DISK_PER_ENTRY, f"{disk / 1e6:.0f} MB of disk")
            agent.kill()
            agent.start(PATIENCE)
            tell(f"restart: {processor_seconds(agent):.1f} s of processor, at most "
                 f"{proc_number(agent, 'status', 'VmHWM:') * 1024 / 1e6:.0f} MB")
            with measured(agent, "dump"):
                check(dumped_lines(agent) == count, "all are there")
            with measured(agent, "delete each"):
                delete_all(agent, count)
            check(dumped_lines(agent) == 0, "none is left")


def run_limits(_: argparse.Namespace) -> None:
    for size, limit, unit, slack in ((1100, BYTES_MAX, "bytes", 1200), (1, CELLS_MAX, "cells", 0)):
        with agents(cluster(1)) as daemons:
            agent, refusal = daemons["d1"], ""
            try:
                fill(agent, CELLS_MAX + 1, size)
            except Failed as failure:
                refusal = str(failure)
            check(f"its limit is {limit} {unit}" in refusal, "the limit is named", refusal)
            counters = agent.counters()
            check(0 <= limit - counters[f"state_{unit}"] <= slack,
                  f"full at {counters['state_cells']} values of {size} bytes, "
                  f"{disk_bytes(agent.state) / 1e6:.0f} MB of disk")
            delete_all(agent, 1000)
            fill(agent, 1000, size)
            check(agent.ask("GET", "/v1/ready").status == 200, "it deletes, and writes again")


def read_until(agent: Agent, keys: int, is_over: Callable[[], bool]) -> int:
    client, count = Client(agent), 0
    while not is_over():
        some = key(random.randrange(keys))
        requests: list[tuple[str, str, Any]] = [
            ("POST", "/sql", {"sql": "select count(*), max(length(value)) from state"}),
            ("POST", "/sql", {"sql": "select * from members join records on id = member"}),
            ("PUT", "/state/changed", {"add": 1}),  # All members compute the aggregate again.
            *(("GET", path, None) for path in (
                f"/state?limit=1000&after={some}", f"/state?prefix={some[:-2]}", f"/state/{some}",
                "/state/hosts", "/aggregates", "/members", "/services", "/topology", ""))]
        client.ask(*random.choice(requests))
        count += 1
    return count


def run_readers(options: argparse.Namespace) -> None:
    with agents(cluster(4)) as daemons:
        all_see(daemons)
        agent = daemons["d1"]
        fill(agent, options.keys, 50)
        client = Client(agent)
        for part in range(20):
            client.ask("PUT", "/state/hosts",
                       {"elements_add": [f"{part}-{number}" for number in range(1000)]})
        wait_until(lambda: len({each.counters()["state_cells"] for each in daemons.values()}) == 1,
                   PATIENCE, "all have the map")
        watchers = ["d1", "d2", "d3"]
        followers = [watch(daemons[name]) for name in watchers]

        def time_crashes(what: str) -> None:
            took = []
            for _ in range(options.crashes):
                # Until the last return has been reported, and at any moment between two probes.
                time.sleep(3 + random.random())
                took += crash(daemons, "d4", watchers, followers)
            tell(line_of(f"a crash is known {what}", summary(took)))

        def deaths() -> int:
            return sum(each.counters()["deaths_total"] for each in daemons.values())

        time_crashes("without readers")
        Client(agent).ask("PUT", "/aggregates/keys", {"sql": "select count(*) from state"})
        before, is_over = deaths(), False
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            readers = [pool.submit(read_until, agent, options.keys, lambda: is_over)
                       for _ in range(10)]
            try:
                with measured(agent, "ten readers"):
                    time.sleep(options.seconds)
                check(deaths() == before, "nobody is declared dead")
                time_crashes("with readers")
            finally:
                is_over = True
            tell(f"{sum(reader.result() for reader in readers)} requests were answered")


def run_idle(options: argparse.Namespace) -> None:
    with agents(cluster(3, profile="lan")) as daemons:
        all_see(daemons)
        fill(daemons["d1"], 10, 10)
        check(daemons["d1"].run("service", "register", "web", "--port", 80)[0] == 0, "a service")
        time.sleep(25)  # The peers are cached after 10 s.

        def written() -> int:
            return sum(proc_number(each, "io", "\nwrite_bytes:") for each in daemons.values())

        before = written()
        check(before > 0, "the file system counts writes")
        time.sleep(options.seconds)
        each = (written() - before) / len(daemons)
        check(each < 1e6 * options.seconds / 86400, f"{each:.0f} bytes in {options.seconds} s")


def main() -> None:
    runs = {"size": run_size, "limits": run_limits, "readers": run_readers, "idle": run_idle}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("run", nargs="?", choices=runs, help="all if none is named")
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--crashes", type=int, default=10)
    options = parser.parse_args()
    for name in [options.run] if options.run else runs:
        print(name, flush=True)
        runs[name](options)


if __name__ == "__main__":
    main()
