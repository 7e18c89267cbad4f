"""load.py RATE: sends so many requests a second to port 80 until its input ends.

It prints a line when the first answer has arrived, and at the end how often each outcome occurred,
as JSON. Each request has its own connection and does not wait for earlier ones. Half of them are
POSTs: proxies repeat a failed GET on another server, which would hide the failure. The methods
change in pairs, or a proxy that takes two servers in turn would send all POSTs to one of them.
"""

import asyncio
import collections
import contextlib
import itertools
import json
import select
import sys
import time

TIMEOUT_SECONDS = 30  # A busy machine must not count as a failure.


async def request(method: str) -> str:
    """The body of an answer with the status 200, or "failed" and the reason."""
    try:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            reader, writer = await asyncio.open_connection("127.0.0.1", 80)
            with contextlib.closing(writer):
                writer.write(f"{method} / HTTP/1.0\r\nContent-Length: 0\r\n\r\n".encode())
                head, _, body = (await reader.read()).decode().partition("\r\n\r\n")
    except OSError as failure:
        return f"failed {method}: {failure!r}"
    status = head.partition("\r\n")[0]
    return body.strip() if status.endswith(" 200 OK") and body else f"failed {method}: {status}"


async def main(rate: int) -> None:
    outcomes: collections.Counter[str] = collections.Counter()

    async def count(method: str) -> None:
        outcome = await request(method)
        outcomes[outcome] += 1

    await count("GET")
    print("started", flush=True)
    begun = time.monotonic()
    async with asyncio.TaskGroup() as requests:
        for number, method in enumerate(itertools.cycle(("GET", "GET", "POST", "POST"))):
            if select.select([sys.stdin], [], [], 0)[0]:
                break
            requests.create_task(count(method))
            await asyncio.sleep(begun + number / rate - time.monotonic())
    print(json.dumps(outcomes))


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1])))
