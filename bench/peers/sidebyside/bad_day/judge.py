"""Counts failed requests. It sees what the callers saw, and nothing of a daemon's state."""

import collections
import dataclasses
import enum
import math
from collections.abc import Sequence


class Caller(enum.Enum):
    DNS = "DNS"
    API = "API"
    NGINX = "nginx"


class Outcome(enum.Enum):
    SERVED = "served"
    NO_INSTANCE = "the daemon said that there is no instance"
    LOOKUP_FAILED = "the daemon gave an error or no answer"
    NOT_SERVED = "the server gave an error or no answer"
    MISROUTED = "another service answered"


STRANGER = "stranger"  #: What a server of another service answers.


@dataclasses.dataclass(frozen=True)
class Request:
    """Times are seconds of the monotonic clock."""

    caller: Caller
    due: float
    begun: float
    ended: float
    outcome: Outcome
    server: str = ""  #: The name of the host that has served it.


@dataclasses.dataclass
class Absence:
    """A time in which the callers' own daemon could not serve these callers."""

    callers: tuple[Caller, ...]
    begun: float
    ended: float = math.inf

    def covers(self, request: Request) -> bool:
        return (request.caller in self.callers
                and request.begun < self.ended and request.ended > self.begun)


@dataclasses.dataclass(frozen=True)
class Score:
    sent: int
    failed: int
    apart: int  #: Failures during an absence. They are not in `failed`.
    reasons: dict[str, int]
    failed_at_seconds: list[float]  #: Since the start of the row; those apart too.
    late_seconds_max: float  #: How long the machine has delayed the start of a request.


def score(requests: Sequence[Request], absences: Sequence[Absence], begun: float,
          ended: float) -> Score:
    sent = [request for request in requests if begun <= request.due < ended]
    failed = [request for request in sent if request.outcome is not Outcome.SERVED]
    apart = sum(any(absence.covers(request) for absence in absences) for request in failed)
    return Score(
        sent=len(sent), failed=len(failed) - apart, apart=apart,
        reasons=dict(collections.Counter(request.outcome.value for request in failed)),
        failed_at_seconds=sorted(round(request.due - begun, 1) for request in failed),
        late_seconds_max=round(max((one.begun - one.due for one in sent), default=0), 3))
