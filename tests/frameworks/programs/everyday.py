"""Everyday handlers of Channels, with the layer that the variable LAYER describes.

A step is the name of a handler and its arguments. Each step ends with a message to all clients.
"""

import json
import os
from typing import Any

from asgiref.sync import async_to_sync
from channels.generic.websocket import AsyncJsonWebsocketConsumer
from channels.layers import get_channel_layer
from channels.routing import ProtocolTypeRouter
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.http import HttpRequest, HttpResponse
from django.urls import path

settings.configure(
    SECRET_KEY="for tests",
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF=__name__,
    CHANNEL_LAYERS={"default": json.loads(os.environ["LAYER"])},
)
layer = get_channel_layer()


def line(content: object) -> dict[str, Any]:
    return {"type": "line", "content": content}


async def say(group: str, content: object = "hello") -> None:
    await layer.group_send(group, line(content))


async def whisper(channel: str) -> None:
    await layer.send(channel, line("only for you"))


async def join(group: str, channel: str) -> None:
    await layer.group_add(group, channel)


async def leave(group: str, channel: str) -> None:
    await layer.group_discard(group, channel)


async def say_changing(group: str) -> None:
    message = line(None)
    for number in range(30):
        message["content"] = number
        await layer.group_send(group, message)


async def say_types(group: str) -> None:
    await say(group, {"bytes": b"\0\xff", "tuple": (1, 2.5), "none": None, "text": "\u00e4"})


async def say_object(group: str) -> None:
    await say(group, object())


async def run(calls: list[list[str]]) -> None:
    for name, *arguments in calls:
        try:
            await globals()[name](*arguments)
        except Exception as error:
            await say("everyone", type(error).__name__)
    await say("everyone", "done")


class Consumer(AsyncJsonWebsocketConsumer):
    groups = ["everyone"]

    async def connect(self) -> None:
        await self.accept()
        await self.send_json(self.channel_name)

    async def receive_json(self, content: list[list[str]]) -> None:
        await run(content)

    async def disconnect(self, code: int) -> None:
        await run([["say", "room", "goodbye"], ["leave", "room", self.channel_name]])

    async def line(self, message: dict[str, Any]) -> None:
        await self.send_json(str(message["content"]))


def view(request: HttpRequest) -> HttpResponse:
    async_to_sync(run)(json.loads(request.body))
    return HttpResponse()


urlpatterns = [path("", view)]
application = ProtocolTypeRouter({"http": get_asgi_application(), "websocket": Consumer.as_asgi()})
