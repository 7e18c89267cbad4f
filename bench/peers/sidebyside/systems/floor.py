"""The floor: the program in floor/, which only sends a datagram and writes a line."""

import time
from typing import Any

from sidebyside import native
from sidebyside.system import System

PROGRAM = native.BUILT / "floor"
PUBLISHER_PORT, SUBSCRIBER_PORT = 7001, 7002


class Floor(System):
    name = "floor"
    about = "one datagram to each member and one line to each subscriber; no encryption, no repair"
    measures = ("events", "calls")
    has_connections = False
    is_quiet_once_joined = True

    @classmethod
    def missing(cls) -> str | None:
        return native.build("floor/main.cpp", PROGRAM)

    @classmethod
    def version(cls) -> str:
        return "bench/peers/floor"

    def arguments(self, index: int) -> list[object]:
        return [self.sandbox.copy_of(PROGRAM), index, self.count]

    def open_changes(self, index: int) -> Any:
        """It has no list of members. A member that accepts connections knows all addresses."""
        connection = self.reactor.connect(self.sandbox.address(index), SUBSCRIBER_PORT,
                                          lambda *_: None)
        if connection:
            self.saw_list(index, set(range(self.count)), time.monotonic_ns())
        return connection

    def open_events(self, index: int) -> Any:
        return self.reactor.connect(self.sandbox.address(index), SUBSCRIBER_PORT,
                                    self.deliveries.feeder(index))

    def open_publisher(self, index: int) -> Any:
        return self.reactor.connect(self.sandbox.address(index), PUBLISHER_PORT, lambda *_: None)

    def request_to_publish(self, payload: bytes) -> bytes:
        return payload
