"""publish.py SYSTEM ADDRESS SECONDS publishes events of 128 bytes as fast as it can.

Each round of events waits for a byte of the standard input, or for its end.
It prints the time of its start in Unix seconds, the number of events, and its processor time.
"""

import asyncio
import sys
import time

import grapevine
import nats

PAYLOAD = b"b" * 128
EVENTS_PER_ROUND = 1000


def publish_to_grapevine(state: str, seconds: float) -> None:
    with grapevine.Client(state=state) as client:
        publisher = client.publisher()
        sent, begun, used = 0, time.time(), time.process_time()
        while time.time() < begun + seconds:
            sys.stdin.buffer.read(1)
            for _ in range(EVENTS_PER_ROUND):
                publisher.publish("bench", PAYLOAD)
            sent += EVENTS_PER_ROUND
        publisher.flush()
        print(begun, sent, time.process_time() - used)


async def publish_to_nats(url: str, seconds: float) -> None:
    client = await nats.connect(url)
    sent, begun, used = 0, time.time(), time.process_time()
    while time.time() < begun + seconds:
        sys.stdin.buffer.read(1)
        for _ in range(EVENTS_PER_ROUND):
            await client.publish("bench", PAYLOAD)
        await client.flush()
        sent += EVENTS_PER_ROUND
    print(begun, sent, time.process_time() - used)
    await client.close()


if sys.argv[1] == "nats":
    asyncio.run(publish_to_nats(sys.argv[2], float(sys.argv[3])))
else:
    publish_to_grapevine(sys.argv[2], float(sys.argv[3]))
