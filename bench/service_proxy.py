"""For services.py: HAProxy under load, while one of its three servers dies.

It has the configuration of examples/haproxy. Either `grapevine render` keeps its servers, or they
are fixed and have HAProxy's own checks with their defaults (every 2 s, 3 failures).
"""

import asyncio
import contextlib
import csv
import dataclasses
import pathlib
import random
import re
import sys
import time
from typing import Any

from service_hosts import HERE, PATIENCE_SECONDS, Cluster, Member

sys.path.append(str(HERE.parent / "examples" / "haproxy"))

# pylint: disable=wrong-import-position
from demo import copy_example  # type: ignore[import]

REQUESTS_PER_SECOND = 500
FAILED_SECONDS = 3  # Without an answer.
SLOW_SECONDS = 0.4
SERVER = """global\n maxconn 400\nfrontend web\n mode http\n timeout client 5s\n bind :8080
 http-request return status 200\n"""


@dataclasses.dataclass
class Sample:
    seconds: float = 0  # From the death to the last request that HAProxy gave to this server.
    failed: int = 0
    slow: int = 0


async def exchange(path: pathlib.Path, text: bytes) -> str:
    reader, writer = await asyncio.open_unix_connection(path)
    with contextlib.closing(writer):
        writer.write(text)
        return (await reader.read()).decode()


class Proxy:
    def __init__(self, cluster: Cluster, is_rendered: bool) -> None:
        host, *self._servers = cluster.hosts[:4]
        self._folder = host.folder
        self._running = {each: self._serve(each) for each in self._servers}
        copy_example(host.folder, str(host.folder / "web.sock"))
        render = host.spawn(host.program, "render", "--config", "render.toml", "--state", "render",
                            "--url", f"unix:{host.state}/api.sock")
        file = host.folder / "haproxy.cfg"
        cluster.wait(lambda: file.exists() and file.read_text().count(":8080") == 3,
                     "haproxy.cfg has all servers")
        if not is_rendered:
            render.ask_to_end()
            render.reap()
            file.write_text(re.sub(":8080", ":8080 check", file.read_text()))
        cluster.reactor.run(1)
        host.spawn("haproxy", "-W", "-f", file, "-p", "haproxy.pid")
        cluster.wait((host.folder / "haproxy.pid").exists, "HAProxy runs")

    @staticmethod
    def _serve(host: Member) -> Any:
        (host.folder / "server.cfg").write_text(SERVER)
        return host.run_service("web", 8080, "--tcp", "--", "haproxy", "-f", "server.cfg")

    async def _stats(self) -> list[dict[str, str]]:
        text = await exchange(self._folder / "admin.sock", b"show stat -1 4 -1\n")
        return list(csv.DictReader(text.splitlines()))

    async def _used(self) -> dict[str, str]:
        """Their slots by address."""
        return {row["addr"]: row["svname"] for row in await self._stats()
                if row["status"] in ("UP", "no check")}

    async def _request(self, sample: Sample) -> None:
        begun = time.monotonic()
        try:
            answer = await asyncio.wait_for(
                exchange(self._folder / "web.sock", b"GET / HTTP/1.0\r\n\r\n"), FAILED_SECONDS)
        except OSError:
            answer = ""
        sample.failed += " 200 " not in answer[:15]
        sample.slow += time.monotonic() - begun > SLOW_SECONDS

    async def _load(self, sample: Sample, is_over: asyncio.Event) -> None:
        requests, due = [], time.monotonic()
        while not is_over.is_set():
            requests.append(asyncio.create_task(self._request(sample)))
            due += 1 / REQUESTS_PER_SECOND
            await asyncio.sleep(due - time.monotonic())
        await asyncio.gather(*requests)

    async def _last_request(self, slot: str) -> float:
        """When the counter of this server rose last, to 10 ms."""
        count, at = "", time.monotonic()
        while time.monotonic() < at + 1:
            row = next(row for row in await self._stats() if row["svname"] == slot)
            if row["lbtot"] != count:
                count, at = row["lbtot"], time.monotonic()
            await asyncio.sleep(0.01)
        return at

    async def _sample(self, host: Member, is_host: bool) -> Sample:
        while len(used := await self._used()) < 3:
            await asyncio.sleep(0.1)
        sample, is_over = Sample(), asyncio.Event()
        load = asyncio.create_task(self._load(sample, is_over))
        await asyncio.sleep(random.uniform(1, 3))
        begun = time.monotonic()
        with host.silent() if is_host else contextlib.nullcontext():
            self._running[host].kill()
            sample.seconds = await self._last_request(used[f"{host.address}:8080"]) - begun
            is_over.set()
            await load
        self._running[host].reap()
        # A host or service that returns again and again gets more time, until its daemon restarts.
        host.restart()
        await asyncio.sleep(1)
        self._running[host] = self._serve(host)
        return sample

    def samples(self, count: int, is_host: bool) -> list[Sample]:
        return [asyncio.run(asyncio.wait_for(self._sample(self._servers[number % 3], is_host),
                                             PATIENCE_SECONDS)) for number in range(count)]
