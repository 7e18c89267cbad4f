"""The chat of the guide, and a view that says a line in it."""

import os

from asgiref.sync import async_to_sync
from channels.layers import get_channel_layer
from channels.routing import ProtocolTypeRouter
from django.core.asgi import get_asgi_application
from django.http import HttpRequest, HttpResponse
from django.urls import path

from .chat import Chat


def say(request: HttpRequest, line: str) -> HttpResponse:
    async_to_sync(get_channel_layer().group_send)("chat", {"type": "chat.line", "line": line})
    return HttpResponse("said")


os.environ["DJANGO_SETTINGS_MODULE"] = "shop.settings"
urlpatterns = [path("say/<line>", say)]
application = ProtocolTypeRouter({"http": get_asgi_application(), "websocket": Chat.as_asgi()})
