"""Writes and reads plain calls on the Unix socket, where http.client would double their cost.

It reads what the daemon writes: HTTP/1.1 with a Content-Length, or without a body. It does no I/O,
so threads and tasks share it.
"""

import functools
import re
from dataclasses import dataclass

from ._errors import Refused

# The daemon's own limit for requests. At the limit: a longer head is unreadable.
HEAD_BYTES_MAX = 16 << 10
# The size of a full key-value store. At the limit: a longer body is unreadable.
BODY_BYTES_MAX = 1 << 30
# Responses of one kind and size have equal heads. At the limit: the oldest is parsed again.
_KNOWN_HEADS_MAX = 64

_NAME = r"[-!#$%&'*+.^_`|~0-9A-Za-z]+"  # RFC 9110, section 5.6.2.
_METHOD, _PATH, _TOKEN = re.compile(_NAME), re.compile(r"[!-~]+"), re.compile(r"[ -~]*")
_STATUS_LINE = r"HTTP/1\.1 [2-5][0-9][0-9] [ -~]*"
_HEAD = re.compile(rf"{_STATUS_LINE}(?:\r\n{_NAME}:[\t -~\x80-\xff]*)*")
_USED_HEADER = re.compile(
    r"\n(content-length|content-type|connection|retry-after|transfer-encoding):([^\r]*)"
)


class Unreadable(Exception):
    """The bytes are no response of the daemon to a plain call."""


class Raw(bytes):
    """The body of a request that is not sent as JSON."""


@dataclass(slots=True)
class Response:
    status: int
    content_type: str
    retry_after: str
    keeps_connection: bool
    body: bytes = b""


def format_request(
    method: str, path: str, content_type: str, token: str, body: bytes | None
) -> bytes:
    if not _METHOD.fullmatch(method):
        raise Refused(400, f"{method!r} is no method of HTTP", "use one such as GET", "method")
    if not _PATH.fullmatch(path):
        cure = "percent-encode blanks and all that is not printable ASCII"
        raise Refused(400, f"the path {path!r} cannot be sent", cure, "path")
    if not _TOKEN.fullmatch(token):
        cure = "give the token, and nothing else"
        raise Refused(400, "the token is not printable ASCII", cure, "token")
    authorization, body = f"Authorization: Bearer {token}\r\n" if token else "", body or b""
    return (
        f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n"
        f"Accept: application/json\r\nContent-Type: {content_type}\r\n{authorization}\r\n"
    ).encode() + body


class ResponseReader:
    """Reads the response to one request. It is of no use after a response or an error."""

    _response: Response | None = None  # Without its body, from the end of the head on.
    _body_bytes = 0

    def __init__(self, method: str) -> None:
        self._method = method
        self._buffer = bytearray()  # The head, and then the body.

    def feed(self, data: bytes) -> Response | None:
        """Returns the response when it is whole. No bytes mean the end of the connection."""
        buffer, response = self._buffer, self._response
        if not data:
            place = "within" if buffer or response else "before"
            raise ConnectionError(f"the connection ended {place} the response")
        buffer += data
        if not response:
            if (end := buffer.find(b"\r\n\r\n", 0, HEAD_BYTES_MAX)) < 0:
                if len(buffer) >= HEAD_BYTES_MAX:
                    raise Unreadable(f"its head is longer than {HEAD_BYTES_MAX} bytes")
                return None
            self._body_bytes, fields = _read_head(self._method, buffer[:end].decode("latin-1"))
            response = self._response = Response(*fields)
            del buffer[: end + 4]
        if (surplus := len(buffer) - self._body_bytes) < 0:
            return None
        if surplus:
            # An early refusal closes the connection, and has a body even for HEAD.
            if response.keeps_connection:
                raise Unreadable("further bytes follow it")
            del buffer[-surplus:]
        response.body = bytes(buffer)
        return response


@functools.lru_cache(_KNOWN_HEADS_MAX)
def _read_head(method: str, head: str) -> tuple[int, tuple[int, str, str, bool]]:
    """Returns the size of the body, and the other fields of a `Response`."""
    if not _HEAD.fullmatch(head):
        if re.match(_STATUS_LINE, head):
            raise Unreadable("a header is malformed")
        raise Unreadable(f"it begins with {head[:40]!r}, not with a final status of HTTP/1.1")
    status, found = int(head[9:12]), _USED_HEADER.findall(head.lower())
    if len(headers := dict(found)) < len(found):
        names = [name for name, _ in found]
        raise Unreadable(f"it has the header {max(names, key=names.count)} twice")
    body_bytes = 0
    if method != "HEAD" and status not in (204, 304):
        if "transfer-encoding" in headers:
            raise Unreadable("it is a stream; use a route that answers with one document")
        # `int` takes signs and underscores too, and refuses thousands of digits.
        length = headers.get("content-length", "").strip("\t ")
        if not length.isdecimal() or len(length) > 20:
            raise Unreadable("it has no valid content-length")
        body_bytes = int(length)
        if body_bytes > BODY_BYTES_MAX:
            raise Unreadable(f"its body is longer than {BODY_BYTES_MAX} bytes; ask for less")
    is_kept = "close" not in headers.get("connection", "")
    retry_after = headers.get("retry-after", "").strip("\t ")
    return body_bytes, (status, headers.get("content-type", ""), retry_after, is_kept)
