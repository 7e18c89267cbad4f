#!/usr/bin/env python3
"""What waiting blocking queries cost a daemon. GRAPEVINE_BINARY is the program."""

import argparse
import json
import pathlib
import resource
import select
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests"))

from footprint import memory, processor_seconds
from goals import MISSED
from harness.agents import Agent
from harness.discovery import Request

MB_PER_THOUSAND_MAX = 20


def register(server: Agent, name: str, number: int) -> None:
    body = {"Name": name, "ID": f"{name}-{number}", "Address": f"192.0.2.{number}", "Port": 80}
    answer = Request(server, "agent/service/register", "PUT", body).answer()
    if answer.status != 200:
        sys.exit(f"{json.dumps(body)} is refused: {answer.body}")


def idle_percent(server: Agent, seconds: int) -> float:
    before = processor_seconds(server.pid)
    time.sleep(seconds)
    return (processor_seconds(server.pid) - before) / seconds * 100


def measure_blocking(server: Agent, count: int, seconds: int) -> bool:
    paths = []
    for number in range(100):
        register(server, f"s{number}", 1)
    time.sleep(12)  # The daemon releases the memory of its start after 10 s.
    for path in (f"health/service/s{number}" for number in range(100)):
        paths.append(f"{path}?index={Request(server, path).answer().index}")
    idle, kilobytes = idle_percent(server, seconds), memory(server.pid)[0]
    requests = [Request(server, paths[number % 100]) for number in range(count)]
    time.sleep(2)
    blocked = idle_percent(server, seconds)
    megabytes = (memory(server.pid)[0] - kilobytes) * 1024 / 1e6
    sockets = select.poll()
    for request in requests:
        sockets.register(request.connection.sock, select.POLLIN)
    register(server, "s0", 2)
    sockets.poll(60_000)
    time.sleep(2)
    woken = len(sockets.poll(0))
    for request in requests:
        request.connection.close()
    print(f"{count} blocked requests: {megabytes:.1f} MB more; {blocked:.3f} % of a core, "
          f"{idle:.3f} % without them; a change of 1 of 100 services answers {woken}")
    if woken != len(requests[::100]):
        sys.exit(f"error: the change must answer {len(requests[::100])} requests")
    return megabytes < MB_PER_THOUSAND_MAX * count / 1000


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--blocked", type=int, default=1000)
    options = parser.parse_args()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    with Agent("--overlay", "dc1", "--bind", "127.0.0.1:0", "--consul-bind", "127.0.0.1:0",
               "--consul-anonymous", "publish") as server:
        if measure_blocking(server, options.blocked, options.seconds):
            return 0
    print(f"above the goal of {MB_PER_THOUSAND_MAX} MB for 1000 requests", file=sys.stderr)
    return MISSED


if __name__ == "__main__":
    sys.exit(main())
