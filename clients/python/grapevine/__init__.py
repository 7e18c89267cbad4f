"""Client of the Grapevine gossip daemon. `grapevine.aio` has the same for asyncio."""

from ._client import Client
from ._errors import Closed, Error, NoAnswer, NoInstance, NotSent, Refused, Unavailable
from ._keys import FollowedKeys
from ._lookup import Lookup
from ._publisher import Publisher, PublishError, PublishFailure
from ._queries import Handler
from ._registration import Registration
from ._subscription import Subscription
from ._values import (
    Answer,
    Check,
    DrainResult,
    Entry,
    Event,
    Gap,
    Health,
    Instance,
    Item,
    Job,
    KeyChange,
    Member,
    MemberChange,
    Missed,
    Query,
    QueryResult,
    Reader,
    RecordChange,
    ServiceChange,
)
from ._worker import Worker

__all__ = [
    "Answer",
    "Check",
    "Client",
    "Closed",
    "DrainResult",
    "Entry",
    "Error",
    "Event",
    "FollowedKeys",
    "Gap",
    "Handler",
    "Health",
    "Instance",
    "Item",
    "Job",
    "KeyChange",
    "Lookup",
    "Member",
    "MemberChange",
    "Missed",
    "NoAnswer",
    "NoInstance",
    "NotSent",
    "PublishError",
    "PublishFailure",
    "Publisher",
    "Query",
    "QueryResult",
    "Reader",
    "RecordChange",
    "Refused",
    "Registration",
    "ServiceChange",
    "Subscription",
    "Unavailable",
    "Worker",
]
