"""Uses the channel layer from synchronous code, as a view or a task does."""

import asyncio
import os
import sys
import traceback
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


def say_in_a_job(line: object) -> int:
    """Returns the exit code. Job runners such as RQ fork, and end the child without any cleanup."""
    if child := os.fork():
        return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    try:
        say(line)
    except Exception:
        traceback.print_exc()
        os._exit(1)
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


async def send_large(count: int) -> None:
    """Ten of these messages fill the buffer."""
    for number in range(count):
        await layer.group_send("chat", {"type": "count", "number": number, "fill": bytes(100_000)})


def listen(*groups: str) -> str:
    channel: str = call("new_channel")
    for group in groups:
        call("group_add", group, channel)
    return channel


def read_until(channel: str, last_type: str) -> list[Any]:
    """The numbers or else the types of the messages before one of that type."""
    found = []
    while (message := call("receive", channel))["type"] != last_type:
        found.append(message.get("number", message["type"]))
    return found


def configure(name: str = "shop", **options: Any) -> None:
    global layer
    layer = type(layer)(name=name, **options)


serve({**globals(), "run": asyncio.run})
