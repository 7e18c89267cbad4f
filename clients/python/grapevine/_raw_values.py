"""Reads the daemon's response to a request for keys with `raw=1`."""

import json

from ._values import Json
from ._wire import Unreadable


def read_raw_values(body: bytes) -> Json:
    """Returns the entry or the page of the first line, with the bytes after it as `value`."""
    if not (end := body.find(b"\n") + 1):
        raise Unreadable("its document has no end")
    document: Json = json.loads(body[:end].decode())
    for entry in document.get("entries", (document,)):
        if entry["type"] == "value":
            if type(size := entry.get("value_bytes")) is not int or size < 0:
                raise Unreadable("a value has no valid size")
            start, end = end, end + size
            entry["value"] = body[start:end]
    if end != len(body):
        raise Unreadable(f"it has {len(body)} bytes, but its document describes {end}")
    return document
