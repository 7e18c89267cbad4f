"""Following the keys below a prefix of the shared map."""

import time

from ._background_log import background_log
from ._errors import Refused, Unavailable
from ._session import GRACE_SECONDS, Part, Session
from ._values import Entry, Json, KeyChange, read_entry
from ._waiting import Deadline


class FollowedKeys(Part):
    """A copy of the keys below a prefix. Reads use whole keys, and do not wait for the daemon."""

    _route = "keys"
    _continues_in_child = True

    def __init__(self, session: Session, prefix: str) -> None:
        super().__init__(session, {"prefix": prefix})
        self._current: dict[str, Entry] = {}  # Replaced, never changed.
        self._reported = self._current
        self._is_known = False
        self._listed_in: str | None = None  # The id of the session that keeps it current.
        self._problem: Refused | None = None

    def get(self, key: str) -> Entry | None:
        return self._use().get(key)

    def text(self, key: str, default: str = "") -> str:
        """The value as UTF-8, or `default` if the key has none."""
        entry = self.get(key)
        return default if not entry or entry.value is None else entry.value.decode(errors="replace")

    @property
    def entries(self) -> list[Entry]:
        """Sorted by key."""
        return sorted(self._use().values(), key=lambda entry: entry.key)

    @property
    def is_stale(self) -> bool:
        """True while the daemon does not keep the copy current."""
        self._session.resume()
        is_followed = not self._error and self._listed_in == self._session.id
        return not is_followed or time.monotonic() > self._session.fresh_until

    def changes(self, timeout: float | None = None) -> list[KeyChange]:
        """Waits for keys that differ from the last call; at first all do. Empty after `timeout`."""
        deadline = Deadline(timeout)
        while self._wait(self._has_news, deadline):
            if found := self._poll():
                return found
        return []

    def _has_news(self) -> bool:
        return self._current is not self._reported

    def _poll(self) -> list[KeyChange]:
        with self._session.lock:
            old, new = self._reported, self._current
            self._reported = new
        keys = (key for key in old.keys() | new.keys() if old.get(key) is not new.get(key))
        return [
            KeyChange(key, new.get(key)) for key in sorted(keys) if old.get(key) != new.get(key)
        ]

    def _open(self) -> None:
        session, deadline = self._session, self._session.http.deadline()
        try:
            session.add(self)
            self._wait(self._is_answered, deadline)
            if not self._is_known:
                raise self._problem or Unavailable(f"no keys have arrived: {session.trouble()}")
        except BaseException as error:
            session.end(self)
            if isinstance(error, Refused) and error.field == "path":
                detail = "the daemon is too old to follow keys"
                raise Refused(404, detail, "upgrade and restart it", "path") from None
            raise

    def _is_answered(self) -> bool:
        return self._is_known or (self._problem is not None and self._problem.status != 503)

    def _use(self) -> dict[str, Entry]:
        self._session.resume()
        if self._is_inherited:  # No thread has followed the changes since the fork.
            self._changed.wait(
                lambda: not self._is_inherited or self._error or self._session.failure,
                Deadline(GRACE_SECONDS),
            )
            self._is_inherited = False
        return self._current

    def _deliver(self, item: Json) -> None:
        super()._deliver(item)
        if item["type"] == "stale" and self._is_known:
            background_log.warning("grapevine: followed keys are stale: %s", self._problem)

    def _take(self, item: Json) -> None:
        self._is_inherited = False
        if item["type"] == "stale":
            why = item["problem"]
            texts = (why.get(name, "") for name in ("detail", "cure", "field"))
            self._listed_in, self._problem = None, Refused(why["status"], *texts)
        elif item["type"] == "keys":
            found = {} if item["is_whole"] else dict(self._current)
            for key in item["removed"]:
                found.pop(key, None)
            found.update((data["key"], read_entry(data)) for data in item["changed"])
            self._current, self._is_known = found, True
            self._listed_in = self._session.id or None
