"""The format of batches and their limits, as in docs/reference/batches.md."""

import struct
from collections.abc import Iterator

from ._errors import Refused
from ._values import Event, Json, to_bytes

TOPIC_BYTES_MAX = 128
PAYLOAD_BYTES_MAX = 1 << 20
BATCH_EVENTS_MAX = 1024
BATCH_BYTES_MAX = 128 << 10
ENTRY_HEAD = struct.Struct(">BI")


def entry_of(topic: str, payload: str | bytes) -> bytes:
    name = topic.encode()
    if isinstance(payload, str):
        payload = payload.encode()
    elif type(payload) is not bytes:
        payload = to_bytes(payload)  # The length of an array need not be in bytes.
    if len(name) > TOPIC_BYTES_MAX or len(payload) > PAYLOAD_BYTES_MAX:
        raise ValueError(
            f"the topic has {len(name)} bytes and the payload {len(payload)}; "
            f"use at most {TOPIC_BYTES_MAX} and {PAYLOAD_BYTES_MAX}"
        )
    return ENTRY_HEAD.pack(len(name), len(payload)) + name + payload


def read_entries(batch: bytes) -> Iterator[tuple[str, bytes]]:
    end, size = 0, len(batch)
    while (start := end + ENTRY_HEAD.size) <= size:
        topic_bytes, payload_bytes = ENTRY_HEAD.unpack_from(batch, end)
        middle = start + topic_bytes
        end = middle + payload_bytes
        yield batch[start:middle].decode("utf-8", "replace"), batch[middle:end]
    if end != size:
        raise ValueError("the daemon has sent a malformed batch")


def needs_single_requests(error: Exception | None) -> bool:
    """A wrong event must cost only itself."""
    return isinstance(error, Refused) and error.status in (400, 403, 413, 422)


def ids_of(receipt: Json) -> list[str]:
    return [
        f"{receipt['publisher']}-{receipt['epoch']}-{run['sequence'] + index}{_id_suffix(run)}"
        for run in receipt["runs"]
        for index in range(run["count"])
    ]


def read_events(item: Json, batch: bytes) -> tuple[list[Event], int]:
    """The events of an item "batch" that match, and the sequence of its last entry."""
    publisher, at_ms = item["publisher"], item["published_at_ms"]
    prefix, suffix = f"{publisher}-{item['epoch']}-", _id_suffix(item)
    entries = list(read_entries(batch))
    events = [
        Event(f"{prefix}{sequence}{suffix}", topic, payload, publisher, sequence, at_ms)
        for sequence, (topic, payload) in enumerate(entries, item["sequence"])
        if topic
    ]
    return events, item["sequence"] + len(entries) - 1


def cursor_after(item: Json, sequence: int) -> str:
    """The changes of the cursor after this event of an item "batch"."""
    offset = item["offset"] + sequence - item["sequence"] + 1
    stream = f"{item['publisher']}-{item['epoch']}-{item.get('channel', 0)}"
    return f"at:{item['life']}-{offset},{stream}:{sequence}"


def _id_suffix(data: Json) -> str:
    return f"-{data['channel']}" if data.get("channel") else ""
