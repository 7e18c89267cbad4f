"""Following events and changes."""

import collections
import functools
import time
from typing import Self

from ._background_log import background_log
from ._batch import cursor_after
from ._count_log import CountLog
from ._errors import Closed, Error
from ._session import Part, Session
from ._values import Event, Item, Json, Missed, read_item
from ._waiting import Deadline, Signal


def _log_losses(topics: list[str], count: int) -> None:
    background_log.warning(
        "grapevine: the subscription to '%s' has lost %d event(s), counted over all "
        "topics: the program has read too slowly, or a daemon was stopped or cut off; "
        "read faster or raise retention_bytes, and read the present state again",
        ", ".join(topics) or ">",
        count,
    )


class Subscription(Part):
    """An iterator of items, which ends when it is closed."""

    _route = "subscriptions"
    _continues_in_child = True

    def __init__(self, session: Session, wanted: Json) -> None:
        super().__init__(session, {**wanted, "reports_progress": True})
        # The daemon limits it. An item "batch" is followed by its events.
        self._unread: collections.deque[Json | Event] = collections.deque()
        self._batch: Json | None = None  # Its events change the position only when that is needed.
        self._sequence = 0  # Of the last event that the application has got from it.
        self._position: dict[str, str] = {}
        self._missed_cause = ""
        self._losses = CountLog(functools.partial(_log_losses, wanted["topics"]))

    @property
    def is_connected(self) -> bool:
        """False while the daemon is away or silent, and after the subscription has ended."""
        session = self._session
        session.resume()
        return bool(session.id) and not self._error and time.monotonic() <= session.fresh_until

    @property
    def missed_cause(self) -> str:
        """The cause of the last `Missed` that you have got, such as "daemon_restart", or ""."""
        return self._missed_cause

    @property
    def cursor(self) -> str:
        """The position after the last item that you have got. Store it to continue there."""
        with self._session.lock:
            self._apply_batch()
            return ",".join(self._position.values()) or str(self._wanted.get("cursor", ""))

    def get(self, timeout: float | None = None) -> Item:
        """The next item. Raises TimeoutError after `timeout` seconds."""
        deadline = None
        while (item := self._poll()) is None:
            deadline = deadline or Deadline(timeout)
            if not self._wait(self._has_unread, deadline):
                raise TimeoutError(f"no item within {timeout} s")
        return item

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Item:
        try:
            return self.get()
        except Closed:
            raise StopIteration from None

    def _new_signal(self) -> Signal:
        return Signal(self._session.lock)  # Its many items must not wake other threads.

    def _reset_after_fork(self) -> None:
        self._losses.reset_after_fork()
        super()._reset_after_fork()

    def _end(self, error: Error) -> None:
        self._losses.flush()
        super()._end(error)

    def _has_unread(self) -> bool:
        # Items can overtake the answer that has the first whole cursor.
        return bool(self._unread and (self._position or self._session.being_put is not self))

    def _poll(self) -> Item | None:
        with self._session.lock:
            while self._has_unread() and not self._error:
                data = self._unread.popleft()
                if isinstance(data, Event):
                    self._sequence = data.sequence
                    return data
                self._pass(data)
                if item := read_item(data):
                    if isinstance(item, Missed):
                        self._missed_cause = data.get("cause", "")
                    return item
            if self._is_detached():
                self._session.enqueue(self)
        return None

    def _pass(self, data: Json) -> None:
        if self._batch:
            self._apply(cursor_after(self._batch, self._batch["last"]))
            self._batch = None
        if data["type"] == "batch":
            self._batch, self._sequence = data, data["last"]  # For a batch without a match.
        if data["type"] in ("position", "paused"):
            self._position.clear()
        if data["type"] == "paused":
            self._is_outdated = True
        self._apply(data.get("cursor", ""))

    def _apply_batch(self) -> None:
        if self._batch:
            self._apply(cursor_after(self._batch, self._sequence))

    def _progress(self) -> str:
        with self._session.lock:
            self._apply_batch()
            return self._position.get("at", "").removeprefix("at:")

    def _apply(self, cursor: str) -> None:
        for entry in filter(None, cursor.split(",")):
            self._position[entry.partition(":")[0]] = entry

    def _body(self) -> Json | None:
        if self._unread:
            return None
        return {**self._wanted, "cursor": self.cursor} if self._position else self._wanted

    def _accepted(self, answer: Json) -> None:
        with self._session.lock:
            if not self._position:
                self._pass({"type": "position", **answer})
                self._reported_progress = self._progress()

    def _take(self, item: Json) -> None:
        self._unread.append(item)
        if item["type"] == "batch":
            self._unread.extend(item.pop("events"))
        elif item["type"] == "gap" and not self._error:
            self._losses.add(item["last"] - item["first"] + 1)
