"""Writes and reads usual messages without http.client, which would need most of a call's time.

http.client gets all other messages, so it alone decides what is malformed.
"""

import http.client
import io
import re
import types
from collections.abc import Callable
from typing import Any

_METHODS = ("GET", "POST", "PUT", "DELETE")
_PRINTABLE = re.compile(r"[!-~]*")
# Headers without effect on how a response is read. The bounds are far below those of http.client.
_IGNORED = rb"(?:(?!content-|connection|transfer-|retry-)[a-z-]{1,64}: [ -~]{0,256}\r\n){0,8}"
_USUAL_HEAD = re.compile(
    rb"HTTP/1\.1 (20[012]|404) [ -~]{0,64}\r\n%bcontent-type: (application/(?:problem\+)?json)\r\n"
    rb"%bcontent-length: ([0-9]{1,9})\r\n\r\n" % (_IGNORED, _IGNORED)
)


def is_http_client_patched() -> bool:
    """Tracers such as Sentry's replace these methods, and must still see each request."""
    kind = http.client.HTTPConnection
    methods = (getattr(kind, name, None) for name in ("request", "putrequest", "getresponse"))
    return any(
        getattr(each, "__module__", "") != "http.client" or hasattr(each, "__wrapped__")
        for each in methods
    )


def format_request(
    method: str, path: str, content_type: str, token: str, body: bytes | None
) -> bytes | None:
    """The bytes that http.client would send, or None if it might refuse the request."""
    if method not in _METHODS or not _PRINTABLE.fullmatch(path + token):
        return None
    has_length, body = body is not None or method in ("POST", "PUT"), body or b""
    length = f"Content-Length: {len(body)}\r\n" if has_length else ""
    authorization = f"Authorization: Bearer {token}\r\n" if token else ""
    return (
        f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: identity\r\n{length}"
        f"Accept: application/json\r\nContent-Type: {content_type}\r\n{authorization}\r\n"
    ).encode() + body


def parse_usual_response(data: bytes) -> tuple[int, str, bytes] | None:
    """Status, content type and body, if `data` is one whole response that keeps the connection."""
    if (head := _USUAL_HEAD.match(data)) and len(data) - (start := head.end()) == int(head[3]):
        return int(head[1]), head[2].decode(), data[start:]
    return None


class _Replay(io.RawIOBase):
    def __init__(self, data: bytes, receive: Callable[[int], bytes]) -> None:
        self._received, self._receive = io.BytesIO(data), receive

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        size = len(data := self._received.read(len(buffer)) or self._receive(len(buffer)))
        buffer[:size] = data
        return size


def resume_response(data: bytes, receive: Callable[[int], bytes]) -> http.client.HTTPResponse:
    """Lets http.client read a response whose first bytes have already been received."""
    source: Any = types.SimpleNamespace(
        makefile=lambda _: io.BufferedReader(_Replay(data, receive))
    )
    (response := http.client.HTTPResponse(source)).begin()
    return response
