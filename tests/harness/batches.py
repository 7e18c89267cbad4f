"""The format of docs/reference/batches.md."""

import struct


def entry(topic: str, payload: bytes = b"") -> bytes:
    return struct.pack(">BI", len(topic), len(payload)) + topic.encode() + payload
