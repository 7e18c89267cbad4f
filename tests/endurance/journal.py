"""Everything that a run has observed. The scores are computed from this alone, after the run."""

import dataclasses
import enum
import time
from typing import NamedTuple

from truth import History


class Way(enum.Enum):
    """How a caller finds instances. All but DNS keep their list while their daemon is away."""
    DNS = "DNS"
    CONSUL = "a blocking query"
    SESSION = "a session"
    TEMPLATE = "a template"


class Outcome(enum.Enum):
    SERVED = enum.auto()
    FAILED = enum.auto()
    FOREIGN = enum.auto()  # Another program has answered.


class Request(NamedTuple):
    began: float
    ended: float
    host: str
    service: str
    way: Way
    listed: tuple[str, ...] | None  # The hosts in the caller's list; None if it has no list.
    target: str | None
    outcome: Outcome


class Alert(NamedTuple):
    name: str  # As in rules.yml, without `Grapevine`.
    subject: str


class Poll(NamedTuple):
    at: float
    firing: frozenset[Alert]


class Write(NamedTuple):
    """An item is a value, an element, an increment, a registration or a drain, and is unique."""
    at: float
    host: str
    is_acknowledged: bool
    adds: frozenset[str] = frozenset()
    removes: frozenset[str] = frozenset()


class Reading(NamedTuple):
    at: float
    host: str
    items: frozenset[str]


@dataclasses.dataclass
class Journal:
    history: History
    scraped: tuple[str, ...]
    faults_overlap: bool
    began: float = 0  # When all callers were served, before the first fault.
    requests: list[Request] = dataclasses.field(default_factory=list)
    polls: list[Poll] = dataclasses.field(default_factory=list)
    writes: list[Write] = dataclasses.field(default_factory=list)
    readings: list[Reading] = dataclasses.field(default_factory=list)
    last_readings: list[Reading] = dataclasses.field(default_factory=list)
    # The ids of each host's problems, while an instance has an obstacle.
    statuses: list[Reading] = dataclasses.field(default_factory=list)
    defects: list[str] = dataclasses.field(default_factory=list)
    story: list[tuple[float, str]] = dataclasses.field(default_factory=list)

    def note(self, text: str) -> None:
        self.story.append((time.monotonic(), text))


class Point(NamedTuple):
    """Counts for a score, or for one of the names that are counted apart."""
    name: str
    at: float
    text: str
    amount: float = 1
