#!/usr/bin/env python3
"""What a large shared map costs.

size     writes, restarts, dumps and deletes a tenth of the keys, then all: time, memory, disk
limits   fills a map to its limit of bytes, and one to its limit of cells
idle     what idle members write to their disks
"""

import argparse
import contextlib
import pathlib
import subprocess
import sys
import time
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests"))

from footprint import processor_seconds
from harness.agents import Agent, agents, all_see, cluster
from harness.claims import check, tell
from harness.daemons import BINARY
from harness.state_files import disk_bytes
from harness.waiting import Failed

CELLS_MAX = 1_800_000
BYTES_MAX = 1 << 30
# What docs/benchmarks.md states for a key of 11 and a value of 500 bytes.
MEMORY_PER_ENTRY = 800
DISK_PER_ENTRY = 800
PATIENCE = 600


def key(number: int) -> str:
    return f"key-{number:07}"


def fill(agent: Agent, count: int, size: int) -> None:
    for first in range(0, count, 1000):
        numbers = range(first, min(first + 1000, count))
        values = {key(number): "v" * size for number in numbers}
        answer = agent.ask_overlay("POST", "/state", {"values": values}, timeout=PATIENCE)
        if answer.status >= 300:
            raise Failed(answer.text)


def dumped_lines(agent: Agent) -> int:
    with subprocess.Popen([BINARY, "state", "dump", "--url", agent.url, "--token-file",
                           agent.state / "token"], stdout=subprocess.PIPE) as dump:
        count = sum(1 for _ in dump.stdout or ())
    if dump.returncode != 0:
        raise Failed("the dump failed")
    return count


def proc_number(agent: Agent, file: str, name: str) -> int:
    return int(pathlib.Path(f"/proc/{agent.pid}/{file}").read_text().split(name)[1].split()[0])


@contextlib.contextmanager
def measured(agent: Agent, what: str) -> Iterator[None]:
    begun, used, before = time.monotonic(), processor_seconds(agent.pid), agent.metrics()
    yield
    used = processor_seconds(agent.pid) - used
    after = agent.metrics()
    long, turns = ((after - before)[f"grapevine_turns_{name}"] for name in ("long_total", "total"))
    tell(f"{what}: {time.monotonic() - begun:.1f} s, {used:.1f} s of "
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
            agent.start()
            tell(f"restart: {processor_seconds(agent.pid):.1f} s of processor, at most "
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
    runs = {"size": run_size, "limits": run_limits, "idle": run_idle}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("run", nargs="?", choices=runs, help="all if none is named")
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--seconds", type=int, default=60)
    options = parser.parse_args()
    for name in [options.run] if options.run else runs:
        print(name, flush=True)
        runs[name](options)


if __name__ == "__main__":
    main()
