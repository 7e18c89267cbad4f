"""The values that applications get, and how they are read from the daemon's JSON."""

import base64
import dataclasses
import functools
import math
import time
from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass
from typing import Any, Literal, TypeVar

Json = dict[str, Any]
Health = Literal["passing", "warning", "critical"]
T = TypeVar("T")


class _WithPayload:
    payload: bytes

    @property
    def text(self) -> str:
        """The payload as UTF-8."""
        return self.payload.decode(errors="replace")


@dataclass(frozen=True)
class Member:
    id: str
    name: str
    status: str
    addresses: list[str]
    labels: dict[str, str]
    is_self: bool


@dataclass(frozen=True)
class Instance:
    id: str
    name: str
    address: str
    port: int
    tags: list[str]
    metadata: dict[str, str]
    weight: int
    status: str
    is_available: bool
    host: str
    host_id: str
    labels: dict[str, str]
    rtt_us: int | None

    @property
    def endpoint(self) -> str:
        """Such as 10.0.0.7:80 or [fd00::7]:80. Without a port it is the address."""
        return self._authority() if self.port else self.address

    @property
    def url(self) -> str:
        """Such as http://[fd00::7]:80, without a path. A zone id is escaped as in RFC 6874."""
        return "http://" + self._authority().replace("%", "%25")

    def _authority(self) -> str:
        host = f"[{self.address}]" if ":" in self.address else self.address
        return f"{host}:{self.port}" if self.port else host


@dataclass(frozen=True)
class Check:
    """A test that the daemon repeats. Times are seconds; None selects the daemon's default.

    The target of http is a path or a URL. That of tcp is a port, or an address with a port.
    Without one, the daemon uses the port of the instance.
    """

    type: Literal["http", "tcp", "ttl", "process"]
    target: str | None = None
    _: KW_ONLY
    name: str | None = None
    method: str | None = None
    headers: Mapping[str, str] | None = None
    insecure: bool | None = None  # Accept any certificate.
    interval: float | None = None
    timeout: float | None = None
    ttl: float | None = None  # The longest time between two reports.
    rise: int | None = None  # Good results in a row until it passes.
    fall: int | None = None  # Bad results in a row until it is critical.
    remove_after: float | None = None  # Deregister when it has been critical for this time.


@dataclass(frozen=True)
class Reader:
    """Programs on one host that use a service."""

    host: str
    kind: str
    who: str
    count: int
    state: str  # confirmed, assumed, behind or refused
    reason: str


@dataclass(frozen=True)
class DrainResult:
    """If the daemon was not asked or gave no answer, it is not confirmed and has no readers."""

    is_confirmed: bool
    readers: list[Reader]

    @property
    def behind(self) -> list[Reader]:
        """The readers that may still send requests to the instance."""
        return [each for each in self.readers if each.state not in ("confirmed", "assumed")]


@dataclass(frozen=True)
class Entry:
    """A key of the shared map. Its type is value, counter or set."""

    key: str
    type: str
    version: str
    value: bytes | None
    count: int | None
    elements: list[str] | None
    element_count: int | None = None  # Writes and subscriptions list only 1,024 of the elements.


@dataclass(frozen=True)
class Event(_WithPayload):
    id: str
    topic: str
    payload: bytes
    publisher: str
    sequence: int
    published_at_ms: int


@dataclass(frozen=True)
class Job(Event):
    """An event for one worker of a group. If `attempt` is above 1, it may have begun before."""

    attempt: int
    _overdue_at = math.inf  # On the monotonic clock. As a field, it would show in `asdict`.

    @property
    def overdue(self) -> bool:
        """Whether the worker's timeout has passed, so that another worker may get this job."""
        return time.monotonic() >= self._overdue_at


@dataclass(frozen=True)
class Gap:
    """The events `first` to `last` of this publisher are lost. Their topics are unknown."""

    publisher: str
    first: int
    last: int


@dataclass(frozen=True)
class Missed:
    """Items may be missing here: read members, records and keys again if you keep a copy."""

    reason: str


@dataclass(frozen=True)
class MemberChange:
    kind: str
    member: Member


@dataclass(frozen=True)
class RecordChange:
    """Keys of the record of the member with this id. None: deleted."""

    member: str
    changes: dict[str, str | None]


@dataclass(frozen=True)
class KeyChange:
    """Without an entry the key was deleted."""

    key: str
    entry: Entry | None


@dataclass(frozen=True)
class ServiceChange:
    kind: str
    instance: Instance


@dataclass(frozen=True)
class Query(_WithPayload):
    sender: str
    payload: bytes


@dataclass(frozen=True)
class Answer(_WithPayload):
    member: str
    payload: bytes


@dataclass(frozen=True)
class QueryResult:
    """`missing` has the names of the members that should have answered, each with the reason."""

    answers: list[Answer]
    missing: dict[str, str]


Item = Event | Gap | Missed | MemberChange | RecordChange | KeyChange | ServiceChange


def to_bytes(data: str | bytes) -> bytes:
    if isinstance(data, str):
        return data.encode()
    try:
        return data if type(data) is bytes else memoryview(data).tobytes()
    except TypeError:
        raise TypeError(
            f"a payload or value cannot be of the type {type(data).__name__}; "
            "pass str or bytes, such as json.dumps(value)"
        ) from None


def to_base64(data: str | bytes) -> str:
    return base64.b64encode(to_bytes(data)).decode()


def bytes_at(data: Json, key: str) -> bytes | None:
    if f"{key}_base64" in data:
        return base64.b64decode(data[f"{key}_base64"])
    found: str | bytes | None = data.get(key)
    return found.encode() if isinstance(found, str) else found


def read(kind: type[T], data: Json, **given: object) -> T:
    """Ignores unknown fields, which newer daemons may add."""
    described: Any = kind
    return kind(*map({**data, **given}.get, _field_names(described)))


@functools.cache
def _field_names(kind: Any) -> list[str]:
    return [field.name for field in dataclasses.fields(kind)]


def check_body(check: Check) -> Json:
    body = {key: value for key, value in vars(check).items() if value is not None}
    for key in {"interval", "timeout", "ttl", "remove_after"} & set(body):
        body[f"{key}_ms"] = math.ceil(body.pop(key) * 1000)
    return {**body, "headers": dict(check.headers or {})}


def read_drain_result(data: Json) -> DrainResult:
    readers = [read(Reader, {"who": "", "reason": "", **each}) for each in data["readers"]]
    return DrainResult(data["is_confirmed"], readers)


def read_entry(data: Json) -> Entry:
    get: Any = data.get  # `read` would take half as long again, for each key of a long list.
    return Entry(
        get("key"),
        get("type"),
        get("version"),
        bytes_at(data, "value"),
        get("count"),
        get("elements"),
        get("element_count"),
    )


def read_record(items: list[Json]) -> dict[str, str | None]:
    values = ((item["key"], bytes_at(item, "value")) for item in items)
    return {key: None if raw is None else raw.decode(errors="replace") for key, raw in values}


def read_item(data: Json) -> Item | None:
    match data["type"]:
        case "event":
            return read(Event, data, payload=bytes_at(data, "payload"))
        case "gap":
            return read(Gap, data)
        case "missed" | "state_reload":
            return Missed(data["reason"])
        case "member":
            return MemberChange(data["kind"], read(Member, data["member"]))
        case "record":
            return RecordChange(data["member"], read_record(data["changes"]))
        case "state":
            return KeyChange(data["key"], data["entry"] and read_entry(data["entry"]))
        case "service":
            return ServiceChange(data["kind"], read(Instance, data["instance"]))
    return None
