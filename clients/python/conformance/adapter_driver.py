"""Obeys the lines for an adapter. The argument is httpx, httpx-async or requests."""

import asyncio
import concurrent.futures
import functools
import itertools
import json
import sys
import time
import uuid
from typing import Any

KIND = sys.argv[1]
IS_ASYNC = KIND == "httpx-async"
THREADS = concurrent.futures.ThreadPoolExecutor(2000)  # 200 requests a second, for 10 seconds.


@functools.cache
def http_client(is_plain: bool) -> Any:
    if KIND == "requests":
        import requests
        from grapevine.adapters.requests import mount

        return requests.Session() if is_plain else mount(requests.Session())
    import grapevine.adapters.httpx
    import httpx

    module: Any = httpx if is_plain else grapevine.adapters.httpx
    return (module.AsyncClient if IS_ASYNC else module.Client)(follow_redirects=True)


class Driver:
    """Each public method is a verb."""

    async def send(
        self,
        url: str,
        method: str = "GET",
        body: str | None = None,
        headers: dict[str, str] | None = None,
        timeout_ms: int | None = 30_000,
        is_plain: bool = False,
    ) -> Any:
        options: dict[str, Any] = {"headers": headers, "timeout": timeout_ms and timeout_ms / 1000}
        options["data" if KIND == "requests" else "content"] = body and body.encode()
        request = functools.partial(http_client(is_plain).request, method, url, **options)
        try:
            answer = await (request() if IS_ASYNC else asyncio.wrap_future(THREADS.submit(request)))
        except Exception as error:
            return f"error: {type(error).__name__}: {error}"
        return {"status": answer.status_code, "body": answer.text}

    async def start(self, url: str, rate: float) -> None:
        self._sent: dict[str, list[asyncio.Task[Any]]] = {"GET": [], "POST": []}
        self._load = asyncio.create_task(self._make_load(url, rate))

    async def stop(self) -> dict[str, object]:
        self._load.cancel()
        gets, posts = await self._failures("GET"), await self._failures("POST")
        return {
            "gets": len(self._sent["GET"]),
            "failed_gets": len(gets),
            "posts": len(self._sent["POST"]),
            "failed_posts": len(posts),
            "errors": gets[:5],
        }

    async def time(self, url: str, count: int, is_plain: bool = False) -> float:
        http, begun = http_client(is_plain), time.monotonic()
        for _ in range(count):
            (await http.get(url) if IS_ASYNC else http.get(url)).raise_for_status()
        return time.monotonic() - begun

    async def _make_load(self, url: str, rate: float) -> None:
        begun = time.monotonic()
        for number in itertools.count(1):
            method, body = ("GET", None) if number % 10 else ("POST", uuid.uuid4().hex)
            sending = self.send(url, method, body, timeout_ms=10_000)
            self._sent[method].append(asyncio.create_task(sending))
            await asyncio.sleep(begun + number / rate - time.monotonic())

    async def _failures(self, method: str) -> list[str]:
        answers = await asyncio.gather(*self._sent[method])
        return [str(each) for each in answers if isinstance(each, str) or each["status"] != 200]


async def main() -> None:
    http_client(False)
    driver = Driver()
    while line := await asyncio.to_thread(sys.stdin.readline):
        given = json.loads(line)
        print(json.dumps(await getattr(driver, given.pop("do"))(**given)), flush=True)


asyncio.run(main())
