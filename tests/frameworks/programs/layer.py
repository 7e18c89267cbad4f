"""Uses the channel layer from synchronous code, as a view or a task does."""

import asyncio
import os
import sys
from typing import Any

from asgiref.sync import async_to_sync
from channels.layers import get_channel_layer
from commands import serve

os.environ["DJANGO_SETTINGS_MODULE"] = f"{sys.argv[1]}.settings"
layer = get_channel_layer()


def call(method: str, *arguments: object) -> Any:
    return async_to_sync(getattr(layer, method))(*arguments)


def say(line: object) -> None:
    call("group_send", "chat", {"type": "chat.line", "line": line})


def say_in_a_job(line: object) -> None:
    """Job runners such as RQ fork, and end the child without any cleanup."""
    if child := os.fork():
        os.waitpid(child, 0)
    else:
        say(line)
        os._exit(0)


async def consume_once(group: str) -> str:
    channel: str = await layer.new_channel()
    await layer.group_add(group, channel)
    await layer.send(channel, {"type": "first"})
    await layer.receive(channel)
    return channel


async def send_many(channel: str, count: int) -> None:
    for number in range(count):
        await layer.send(channel, {"type": "count", "number": number})


serve({**globals(), "run": asyncio.run})
