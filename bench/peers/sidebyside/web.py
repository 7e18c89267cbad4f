"""A small HTTP client in the observer's loop."""

import dataclasses
import json
from collections.abc import Callable
from typing import Any

from harness.waiting import Failed


@dataclasses.dataclass(frozen=True)
class Answer:
    status: int
    headers: dict[str, str]  # The names are in lower case.
    body: bytes


def request(method: str, path: str, body: object = None) -> bytes:
    content = b"" if body is None else json.dumps(body).encode()
    return (f"{method} {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(content)}\r\n\r\n").encode() + content


def take_answer(data: bytes) -> tuple[Answer | None, bytes]:
    """The first answer if it is complete, and the bytes that remain."""
    head, is_complete, rest = data.partition(b"\r\n\r\n")
    if not is_complete:
        return None, data
    first, *lines = head.decode().split("\r\n")
    headers = {name.lower(): value.strip()
               for name, _, value in (line.partition(":") for line in lines)}
    status = int(first.split()[1])
    if headers.get("transfer-encoding") != "chunked":
        size = int(headers.get("content-length", 0))
        if len(rest) < size:
            return None, data
        return Answer(status, headers, rest[:size]), rest[size:]
    body = b""
    while True:
        line, is_complete, rest = rest.partition(b"\r\n")
        if not is_complete or len(rest) < (size := int(line, 16)) + 2:
            return None, data
        body, rest = body + rest[:size], rest[size + 2:]
        if size == 0:
            return Answer(status, headers, body), rest


class Client:
    """One connection to a member. `on_answer` gets the time of the read that completed it."""

    def __init__(self, system: Any, index: int, on_answer: Callable[[int, Answer], None]) -> None:
        self._received, self._on_answer = b"", on_answer
        self.connection = system.reactor.connect(system.sandbox.address(index), system.http_port,
                                                 self._read)
        if self.connection is None:
            raise Failed(f"member {index} takes no connection: {system.last_words(index)}")

    def _read(self, now: int, data: bytes) -> None:
        answer, self._received = take_answer(self._received + data)
        if answer:
            self._on_answer(now, answer)
