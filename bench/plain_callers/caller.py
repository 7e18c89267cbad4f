"""caller.py python|asyncio call|subscribe [TOPIC]: one side of a Pair in bench/plain.py."""

import asyncio
import inspect
import json
import os
import sys
import time
from typing import Any

import grapevine
import grapevine.aio
import nats  # type: ignore[import]
import redis  # type: ignore[import]
import redis.asyncio  # type: ignore[import]

IS_BLOCKING = sys.argv[1] == "python"
REDIS_PORT = int(os.environ.get("REDIS_PORT", 0))
NATS_PORT = int(os.environ.get("NATS_PORT", 0))
PAYLOAD_BYTES = 128


class Nats:
    """Its `publish` waits for the server, as those of the other systems do."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection

    async def publish(self, topic: str, text: str) -> None:
        await self._connection.publish(topic, text.encode())
        await self._connection.flush()

    async def subscribe(self, topic: str) -> Any:
        subscription = await self._connection.subscribe(topic)
        await self._connection.flush()
        return subscription.messages


async def result(value: Any) -> Any:
    return await value if inspect.isawaitable(value) else value


async def call(client: Any) -> None:
    if not NATS_PORT:
        await result((client.set if REDIS_PORT else client.put)("key", "v" * PAYLOAD_BYTES))
    print("ready", flush=True)
    for line in sys.stdin:
        name, topic, length_ms, pause_ms = json.loads(line)
        count, begun, used = 0, time.monotonic(), time.process_time()
        while count == 0 or time.monotonic() < begun + length_ms / 1000:
            response = (client.get("key") if name == "get"
                        else client.publish(topic, str(time.monotonic_ns()).zfill(PAYLOAD_BYTES)))
            if not IS_BLOCKING:
                await response
            if pause_ms:
                await asyncio.sleep(pause_ms / 1000)
            count += 1
        figures = [count, time.monotonic() - begun, time.process_time() - used]
        await result(client.publish(topic, "end"))
        print(json.dumps(figures), flush=True)


async def subscribe(client: Any) -> None:
    if REDIS_PORT:
        channel = client.pubsub()
        await result(channel.subscribe(sys.argv[3]))
        await result(channel.get_message(timeout=None))  # The confirmation.
        source = channel.listen()
    else:
        source = await result(client.subscribe(sys.argv[3]))
    items: Any = iter(source) if IS_BLOCKING else aiter(source)
    delays: list[int] = []
    print("ready", flush=True)
    while True:
        item = next(items) if IS_BLOCKING else await anext(items)
        payload = item["data"] if REDIS_PORT else item.data if NATS_PORT else item.payload
        if payload == b"end":
            print(*delays, flush=True)
            delays.clear()
        else:
            delays.append(time.monotonic_ns() - int(payload))


async def main() -> None:
    client: Any
    if REDIS_PORT:
        module = redis if IS_BLOCKING else redis.asyncio
        client = module.Redis(host=os.environ["REDIS_HOST"], port=REDIS_PORT)
    elif NATS_PORT:
        client = Nats(await nats.connect(f"nats://127.0.0.1:{NATS_PORT}"))
    else:
        client = grapevine.Client() if IS_BLOCKING else grapevine.aio.Client()
    await (call if sys.argv[2] == "call" else subscribe)(client)


asyncio.run(main())
