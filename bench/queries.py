#!/usr/bin/env python3
"""Queries from one host to another at a fixed rate: how many fail, and how long they take.

The daemon answers in the first run, and an application in the second. The benchmark fails if a
query fails, or if the rate is not reached. GRAPEVINE_BINARY is the program.
"""

import argparse
import asyncio
import collections
import contextlib
import json
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests"))

# pylint: disable=wrong-import-position
from goals import MISSED
from harness.agents import Agent, agents, all_see, cluster

# The run includes the wait for the last answer, so it cannot reach the whole rate.
RATE_SHARE_MIN = 0.95
# Each has one open query. If a query must wait for its connection, that counts as its delay.
CONNECTIONS = 500


class Connection:
    """Sends requests about queries. Threads with http.client would limit the rate."""

    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter

    def __init__(self, agent: Agent) -> None:
        self.address = agent.run_file["http"]
        self.token = agent.token

    async def __aenter__(self) -> "Connection":
        self.reader, self.writer = await asyncio.open_connection(*self.address.rsplit(":", 1))
        return self

    async def __aexit__(self, *_: object) -> None:
        self.writer.close()

    def send(self, method: str, path: str, body: str = "") -> None:
        self.writer.write(f"{method} /v1/overlays/demo/queries{path} HTTP/1.1\r\n"
                          f"Host: {self.address}\r\nAuthorization: Bearer {self.token}\r\n"
                          f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
                          f"{body}".encode())

    async def receive(self) -> tuple[int, bytes]:
        head = (await self.reader.readuntil(b"\r\n\r\n")).lower()
        length = head.partition(b"content-length:")[2].partition(b"\r")[0]
        return int(head.split()[1]), await self.reader.readexactly(int(length or 0))


async def serve(agent: Agent, is_serving: asyncio.Event, failures: list[str]) -> None:
    """Answers the query `echo` until it is cancelled."""
    async def check(answers: Connection) -> None:
        while True:
            status, _ = await answers.receive()
            if status != 204:
                failures.append(f"status {status} for an answer")

    async with Connection(agent) as stream, Connection(agent) as answers:
        stream.send("GET", "/serve?name=echo")
        async with asyncio.TaskGroup() as tasks:
            async for line in stream.reader:
                if not line.startswith(b"data: "):
                    continue
                if is_serving.is_set():
                    query = json.loads(line.removeprefix(b"data: "))
                    answers.send("POST", f"/{query['id']}/answer",
                                 json.dumps({"payload": query["payload"]}))
                else:
                    tasks.create_task(check(answers))
                    is_serving.set()


async def measure(daemons: dict[str, Agent], name: str, rate: int, seconds: int) -> bool:
    """Prints the result of one run, and returns whether it met the goal."""
    query = json.dumps({"name": name, "payload": "x" * 100, "filter": ["name=d2"]})
    failures: list[str] = []
    delays_ms: list[float] = []

    async def ask(connection: Connection, times: list[float]) -> None:
        for due in times:
            await asyncio.sleep(due - time.monotonic())
            connection.send("POST", "", query)
            status, body = await connection.receive()
            delays_ms.append(1000 * (time.monotonic() - due))
            if status != 200:
                failures.append(f"status {status}")
            elif not (end := json.loads(body))["answers"]:
                failures.append(end["missing"][0]["reason"] if end["missing"] else "not asked")

    async with asyncio.TaskGroup() as tasks, contextlib.AsyncExitStack() as stack:
        if name == "echo":
            is_serving = asyncio.Event()
            stack.callback(tasks.create_task(serve(daemons["d2"], is_serving, failures)).cancel)
            await asyncio.wait_for(is_serving.wait(), 60)
        connections = [await stack.enter_async_context(Connection(daemons["d1"]))
                       for _ in range(min(CONNECTIONS, rate))]
        begun = time.monotonic()
        times = [begun + number / rate for number in range(rate * seconds)]
        await asyncio.gather(*(ask(connection, times[first::len(connections)])
                               for first, connection in enumerate(connections)))
        reached = len(delays_ms) / (time.monotonic() - begun)
    delays_ms.sort()
    print(f"{name}: {len(delays_ms)} queries at {reached:.0f} a second, "
          f"median {delays_ms[len(delays_ms) // 2]:.1f} ms, "
          f"99th percentile {delays_ms[len(delays_ms) * 99 // 100]:.1f} ms, "
          f"failures: {dict(collections.Counter(failures)) or 'none'}")
    if failures:
        sys.exit("error: queries have failed")
    return reached >= RATE_SHARE_MIN * rate


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rate", type=int, default=1000, help="queries a second")
    parser.add_argument("--seconds", type=int, default=10)
    options = parser.parse_args()
    with agents(cluster(2, profile="lan")) as daemons:
        all_see(daemons)
        results = [asyncio.run(measure(daemons, name, options.rate, options.seconds))
                   for name in ("version", "echo")]
    return 0 if all(results) else MISSED


if __name__ == "__main__":
    sys.exit(main())
