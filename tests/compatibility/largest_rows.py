"""The largest rows that each release stored, in its encoding and with its limits."""

import contextlib
import json
import pathlib
import sqlite3
import struct
import time

Row = tuple[str, str, bytes]  # Bucket, key, value.

MAP_KEY = "k" * 256
MAP_VALUE = "v" * 65536
RECORD_KEY = "r" * 64
RECORD_VALUE = "v" * 768
JSON_ID = "j" * 128
BINARY_ID = "b" * 128
# 0.2.0 had no limit but that of a request.
LONG_REASON = "é" * 100_000
# 0.2.0 to 0.8.0. The migration to `user_version` 2 converts these rows.
WITH_JSON_SERVICES = ("3e04c9e", "8ca5e595", "f5f77582", "144d9d72", "b5d7f553", "4fff0c88",
                      "22373ca7")


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def sized(*texts: str) -> bytes:
    return b"".join(varint(len(text.encode())) + text.encode() for text in texts)


def checked(bucket: str, key: str, value: bytes) -> Row:
    checksum = 0xcbf29ce484222325
    for byte in key.encode() + value:
        checksum = (checksum ^ byte) * 0x100000001b3 % 2**64
    return bucket, key, struct.pack(">Q", checksum) + value


def first_rows() -> list[Row]:
    """0.1.0: a value of the shared map, and an item of the record."""
    stamp = int(time.time() * 1000) << 16
    cell = MAP_KEY + "\0\1"
    return [checked("state/main", "cell/" + cell.encode().hex(),
                    sized(cell) + struct.pack(">QQQB", stamp, stamp, 7, 0) + sized(MAP_VALUE)),
            checked("overlay/main", "record/" + RECORD_KEY,
                    struct.pack(">QB", 1000, 0) + sized(RECORD_VALUE))]


def json_service(number: int, spec: dict[str, object], **more: str) -> Row:
    row = {"spec": dict(spec, weight=65535, port=65535), "number": number,
           "status": "passing", "boot": "earlier", **more}
    return "services/main", str(spec["id"]), json.dumps(row).encode()


def second_rows() -> list[Row]:
    """0.2.0: a service as JSON, and the drain of the host."""
    checks = [{"type": "ttl", "name": f"{n:c<128}", "target": "t" * 1024, "method": "M" * 20_000,
               "headers": {f"{h:h<128}": "v" * 1024 for h in range(32)},
               "command": ["w" * 1024] * 32, "interval_ms": 86_400_000, "timeout_ms": 86_400_000,
               "ttl_ms": 86_400_000, "rise": 100, "fall": 100} for n in range(8)]
    return [json_service(100, {"id": JSON_ID, "name": "j" * 63, "address": "a" * 128,
                               "tags": ["t" * 128], "metadata": {"k" * 128: "v" * 512},
                               "checks": checks}, maintenance=LONG_REASON),
            ("maintenance/main", "host", LONG_REASON.encode())]


def third_rows() -> list[Row]:
    """0.3.0: a service in its binary format, with a reason that it took over from 0.2.0."""
    headers = b"\x40" + b"".join(sized(f"{h:h<128}", "v" * 1024) for h in range(64))
    numbers = b"".join(map(varint, [86_400_000] * 3 + [100, 100, 0]))
    # Only the first has headers: one request could not register more than 2 MiB.
    checks = b"".join(sized("ttl", f"{n:c<256}", "t" * 1024, "M" * 2000) +
                      (b"\0" if n else headers) + b"\0\1" + sized("w" * 1024) + numbers
                      for n in range(32))
    written = b"\1" + sized("earlier") + bytes(9)
    registration = (sized(BINARY_ID, "b" * 63, "") + varint(65535) +
                    b"\2" + sized("s" * 3300, "t" * 4096) + b"\1" + sized("k" * 128, "v" * 512) +
                    varint(65535) + b"\x20" + checks + varint(101) + bytes(3))
    drain = sized(LONG_REASON) + bytes(8)
    return [checked("instances/main", BINARY_ID,
                    written + b"\1" + registration + b"\1" + drain + b"\0")]


def rows_of(release: str) -> list[Row]:
    """A release also keeps the rows of earlier ones."""
    count = {"eab10b4": 1, "3e04c9e": 2}.get(release, 3)
    return [row for rows in (first_rows, second_rows, third_rows)[:count] for row in rows()
            if release in WITH_JSON_SERVICES or row[0] != "services/main"]


def write(state: pathlib.Path, rows: list[Row]) -> None:
    with contextlib.closing(sqlite3.connect(state / "state.db")) as store, store:
        store.executemany("INSERT OR REPLACE INTO entries VALUES (?, ?, ?)", rows)
