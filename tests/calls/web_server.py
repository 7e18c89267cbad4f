#!/usr/bin/env python3
"""A web server that costs little: web_server.py PORT LOG.

It prints its process id, and adds `answered|held METHOD PATH BODY` to the log for each request.
After SIGUSR1 it answers only health checks, so that a fault meets requests in flight.
"""

import asyncio
import contextlib
import os
import re
import signal
import sys
from typing import TextIO

ANSWER = b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"


async def read_request(reader: asyncio.StreamReader) -> tuple[str, str, str]:
    """Returns the method, the path and the body."""
    head, body = (await reader.readuntil(b"\r\n\r\n")).decode(), b""
    if length := re.search(r"\ncontent-length: *(\d+)", head.lower()):
        body = await reader.readexactly(int(length[1]))
    elif "\ntransfer-encoding: chunked" in head.lower():
        while size := int(await reader.readuntil(b"\r\n"), 16):
            body += (await reader.readexactly(size + 2))[:-2]
        await reader.readexactly(2)
    method, path, _ = head.split(" ", 2)
    return method, path, body.decode()


async def serve(port: int, log: TextIO) -> None:
    holding = asyncio.Event()

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(EOFError, ConnectionError):
            while True:
                method, path, body = await read_request(reader)
                is_held = holding.is_set() and path != "/health"
                log.write(f"{'held' if is_held else 'answered'} {method} {path} {body!r}\n")
                if not is_held:
                    writer.write(ANSWER)

    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, holding.set)
    server = await asyncio.start_server(answer, "0.0.0.0", port, backlog=4096)
    print(os.getpid(), flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    with open(sys.argv[2], "a", buffering=1) as file:
        asyncio.run(serve(int(sys.argv[1]), file))
