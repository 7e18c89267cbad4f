"""Following the keys below a prefix of the shared map."""

import time
from collections.abc import Callable, Iterable

from ._background_log import background_log
from ._errors import Error, Refused, Unavailable, log
from ._saved_list import SavedKeys
from ._session import GRACE_SECONDS, Part, Session, is_denial
from ._values import Entry, Json, KeyChange, read_entry
from ._waiting import TO_THREAD, Deadline, Steps

_FIRST_KEYS_SECONDS_MAX = 1  # After that, the option `saved` uses the file.
_OWN_WRITE_SECONDS_MAX = 1
_OWN_WRITE_CHECK_SECONDS = 0.02  # A copy usually has a write within a millisecond.

_Entries = dict[str, Entry | None]  # None means that the key does not exist.


class FollowedKeys(Part):
    """A copy of the keys below a prefix. Reads use whole keys, and do not wait for the daemon."""

    _route = "keys"
    _continues_in_child = True

    def __init__(self, session: Session, prefix: str, saved: bool = False) -> None:
        super().__init__(session, {"prefix": prefix})
        self._current: _Entries = {}
        self._reported: _Entries = {}  # The keys that have changed, as `changes` last saw them.
        self._saved = SavedKeys(session.http.settings, prefix) if saved else None
        self._as_sent: dict[str, Json] = {}  # What the file gets.
        self._is_known = False
        self._listed_in: str | None = None  # The id of the session that keeps it current.
        self._problem: Refused | None = None

    def get(self, key: str) -> Entry | None:
        """Raises ValueError for a key outside the prefix."""
        if not key.startswith(prefix := self._wanted["prefix"]):
            raise ValueError(
                f"the key '{key}' is outside the followed prefix '{prefix}'; "
                f"give the whole key, such as '{prefix}{key}'"
            )
        return self._use().get(key)

    def text(self, key: str, default: str = "") -> str:
        """The value as UTF-8, or `default` if the key has none."""
        entry = self.get(key)
        return default if not entry or entry.value is None else entry.value.decode(errors="replace")

    @property
    def entries(self) -> list[Entry]:
        """Sorted by key."""
        return sorted(filter(None, self._use().copy().values()), key=lambda entry: entry.key)

    @property
    def is_stale(self) -> bool:
        """True while the daemon does not keep the copy current."""
        self._session.resume()
        is_followed = not self._error and self._listed_in == self._session.id
        return not is_followed or time.monotonic() > self._session.fresh_until

    @property
    def has_copy(self) -> bool:
        """False while neither the daemon nor a saved copy has said which keys there are."""
        self._use()
        return self._is_known

    def changes(self, timeout: float | None = None) -> list[KeyChange]:
        """Waits for keys that differ from the last call; at first all do. Empty after `timeout`."""
        deadline = Deadline(timeout)
        while self._wait(self._has_news, deadline):
            if found := self._poll():
                return found
        return []

    def _has_news(self) -> bool:
        return bool(self._reported)

    def _poll(self) -> list[KeyChange]:
        with self._session.lock:
            old, self._reported = self._reported, {}
            new = {key: self._current.get(key) for key in old}
        return [KeyChange(key, new[key]) for key in sorted(old) if old[key] != new[key]]

    def _open(self, tolerates_oversize: bool = False) -> None:
        """With the option, a prefix above the daemon's limit begins with the saved copy."""
        session, deadline = self._session, self._session.http.deadline()
        try:
            if self._saved:
                return self._open_saved(self._saved, deadline, tolerates_oversize)
            session.add(self)
            self._wait(self._is_answered, deadline)
            if not self._is_known:
                raise self._problem or Unavailable(f"no keys have arrived: {session.trouble()}")
        except BaseException:
            session.end(self)
            if is_denial(session.failure):
                self._refused()  # The session may have failed before it had this part.
            raise

    def _open_saved(self, saved: SavedKeys, deadline: Deadline, tolerates_oversize: bool) -> None:
        session = self._session

        def is_over() -> bool:
            return self._is_known or self._problem is not None or session.is_away()

        brief = deadline.at_most(_FIRST_KEYS_SECONDS_MAX)
        session.add(self, brief)
        self._wait(is_over, brief)
        found = None if self._is_known else saved.load()
        if found is None:  # A busy machine must not start the program without its keys.
            self._wait(is_over, deadline)
        with session.lock:
            if self._is_known:
                return
            tolerated = (503, 422) if tolerates_oversize else (503,)
            if self._problem and self._problem.status not in tolerated:
                raise self._problem
            self._apply((), found or [])
            self._is_known = found is not None
        log.warning(
            "grapevine: the keys below '%s' begin with %s: %s",
            self._wanted["prefix"],
            "no copy" if found is None else "a stale saved copy",
            self._problem or session.trouble(),
        )

    def _reset_after_fork(self) -> None:
        super()._reset_after_fork()
        if self._saved:
            self._saved.reset_after_fork()

    def _refused(self) -> None:
        if self._saved:
            self._saved.save(None)

    def _lags(self, key: str, wanted: Entry | None) -> bool:
        if not key.startswith(self._wanted["prefix"]) or self._is_inherited or self.is_stale:
            return False
        own = self._current.get(key)
        return (own and own.version) != (wanted and wanted.version)

    def _is_answered(self) -> bool:
        return self._is_known or (self._problem is not None and self._problem.status != 503)

    def _use(self) -> _Entries:
        self._session.resume()
        if self._is_inherited:  # No thread has followed the changes since the fork.
            self._changed.wait(
                lambda: not self._is_inherited or self._error or self._session.failure,
                Deadline(GRACE_SECONDS),
            )
            self._is_inherited = False
        return self._current

    def _deliver(self, item: Json) -> None:
        if self._saved and item["type"] == "keys":
            if item["is_whole"]:
                self._as_sent.clear()
            for key in item["removed"]:
                self._as_sent.pop(key, None)
            self._as_sent.update((data["key"], data) for data in item["changed"])
            self._saved.save(list(self._as_sent.values()))
        super()._deliver(item)
        if item["type"] == "stale" and (self._is_known or self._saved):
            background_log.warning("grapevine: followed keys are stale: %s", self._problem)

    def _take(self, item: Json) -> None:
        self._is_inherited = False
        if item["type"] == "stale":
            why = item["problem"]
            texts = (why.get(name, "") for name in ("detail", "cure", "field"))
            self._listed_in, self._problem = None, Refused(why["status"], *texts)
        elif item["type"] == "keys":
            self._apply(self._current if item["is_whole"] else item["removed"], item["changed"])
            self._is_known = True
            self._listed_in = self._session.id or None

    def _apply(self, removed: Iterable[str], changed: list[Json]) -> None:
        changes: _Entries = dict.fromkeys(removed)
        changes.update((data["key"], read_entry(data)) for data in changed)
        for key, entry in changes.items():
            if self._reported.setdefault(key, self._current.get(key)) is entry:
                del self._reported[key]  # A key that has come and gone must keep no memory.
        # Readers take no lock. This one step shows them all changes at once, also the deletions.
        self._current.update(changes)
        for key, entry in changes.items():
            if entry is None:
                del self._current[key]


def wait_for_copies(
    session: Session, written: Entry, get: Callable[[Deadline], Json | None], deadline: Deadline
) -> Steps[None]:
    """Waits until the current copies of the session have this write or a newer one."""
    copies = [each for each in session.parts() if isinstance(each, FollowedKeys)]
    wanted: Entry | None = written
    deadline = deadline.at_most(_OWN_WRITE_SECONDS_MAX)

    def have_all() -> bool:
        copies[:] = [each for each in copies if each._lags(written.key, wanted)]
        return not copies

    if have_all():
        return
    yield TO_THREAD
    while not session.changed.wait(have_all, deadline.at_most(_OWN_WRITE_CHECK_SECONDS)):
        # Versions have no order, and a copy can skip one. The daemon's present one is not older.
        try:
            wanted = read_entry(data) if (data := get(deadline)) else None
        except Error:  # The time is over, or the daemon has gone. The write has still succeeded.
            return
