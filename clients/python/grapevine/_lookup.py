"""Finding and calling services."""

import contextlib
import contextvars
import math
import os
import time
import typing
from collections.abc import Callable, Iterator, Sequence
from typing import Self

from ._balancer import Attempts, Balancer, by_weight
from ._errors import Closed, NoAnswer, NoInstance, NotSent, Refused, Unavailable, log
from ._fork import check_for_fork, start_thread
from ._owners import Owners
from ._saved_list import SavedList
from ._session import Part, Session, is_denial
from ._values import Instance, Json, T, read
from ._waiting import Deadline, Signal

_OWN_LIST_SECONDS_MAX = 2  # After that, the child of a fork uses the list of its parent.
_FIRST_LIST_SECONDS_MAX = 1  # After that, a lookup uses the saved list.
_RESTART_SECONDS_MAX = 4

# All lookups of a process share one wait for a daemon that may be restarting. The key is its id.
_restart_deadlines: dict[int, Deadline] = {}
# The call that this thread or task has begun last, so that an adapter knows what may follow.
latest_call = contextvars.ContextVar[tuple[Attempts, Deadline]]("latest_call")

_Wait = tuple[Callable[[], object], Deadline]


class SharedList(Part):
    """The one part of all equal lookups of a client."""

    _route = "lookups"
    _continues_in_child = True

    def __init__(self, session: Session, name: str, tags: Sequence[str]) -> None:
        super().__init__(session, {"name": name, "tags": list(tags), "with_failing": True})
        self._key = (name, frozenset(tags))
        self.service = name
        self.lookup_count = 0  # A number, so that a lookup that is dropped keeps no memory.
        self.version = 0
        self.balancer = Balancer()
        self.available: dict[str, Instance] = {}  # Also those that this host avoids.
        self.owners = Owners(self.available)  # It catches up with `available` when it is needed.
        self.saved = SavedList(session.http.settings, name, tags)
        self._chosen: dict[str, Instance] = {}
        self._as_sent: dict[str, Json] = {}  # With the fields that `Instance` does not have.
        self._has_fallback_begun = self._has_fallback_ended = False
        self._listed_in = ""  # The id of the session that has brought the list.
        self._warned_at: tuple[int, float] | None = None
        self._own_list_deadline: Deadline | None = None
        self._hold_limit = Deadline(None)

    def is_current(self) -> bool:
        return self.version > 0 and not self._is_inherited

    def is_stale(self) -> bool:
        return not self._is_followed() or time.monotonic() > self._session.fresh_until

    def warn_if_stale(self) -> None:
        if not self.is_stale() or not self.version or self._error:
            return
        # Only a new list, or a line of the stream that has brought it, makes it fresh again.
        now = (self.version, self._session.fresh_until if self._is_followed() else 0.0)
        if self._warned_at and now <= self._warned_at:
            return
        self._warned_at = now
        trouble = self._session.trouble()
        log.warning("grapevine: the list of '%s' is stale: %s", self.service, trouble)

    def own_list_seconds(self) -> float:
        """How long the child of a fork still waits, because its copy can be of any age."""
        self._own_list_deadline = self._own_list_deadline or Deadline(_OWN_LIST_SECONDS_MAX)
        return self._own_list_deadline.left()

    def has_own_list_or_no_daemon(self) -> bool:
        has_no_daemon = self._session.failure and not self.awaits_fallback()
        return bool(self.is_current() or self._error or has_no_daemon)

    def awaits_fallback(self) -> bool:
        """Callers report a failure of the stream only after the saved list was read or deleted."""
        if self.version or self._has_fallback_ended:
            return False
        return self._session.failure is None or self._is_fallback_due()

    def limit_hold(self, deadline: Deadline) -> None:
        """Leaves the caller half of its time for the saved list."""
        if not self.version:
            with self._session.lock:
                self._hold_limit = self._hold_limit.at_most(deadline.left() / 2)
                self._changed.notify()

    def _hold(self, proposed: Deadline) -> None:
        """A saved list that nobody has followed may have missed a drain."""
        proposed = proposed.at_most(_RESTART_SECONDS_MAX - self.saved.waited_seconds())
        end = _restart_deadlines.setdefault(os.getpid(), proposed).at_most(proposed.left())

        def is_decided() -> bool:
            return bool(self.version or self._error or is_denial(self._session.failure))

        if not is_decided() and 0 < end.left() <= self._hold_limit.left():
            self.saved.mark_waited()
        while not is_decided() and (left := min((limit := self._hold_limit).left(), end.left())):
            self._changed.wait(
                lambda: is_decided() or self._hold_limit is not limit, Deadline(left)
            )

    def _is_fallback_due(self) -> bool:
        failure = self._session.failure
        return is_denial(failure) if isinstance(failure, Refused) else failure is not None

    def _signal(self) -> Signal:
        signal = super()._signal()
        with signal.lock:
            if not (self.version or self._has_fallback_begun):
                start_thread("grapevine list", self._fall_back)
                self._has_fallback_begun = True
        return signal

    def _fall_back(self) -> None:
        """Takes the saved list if the daemon sends none. It has a thread, as callers may leave."""
        session, seconds = self._session, float(_FIRST_LIST_SECONDS_MAX)
        restart_deadline = Deadline(_RESTART_SECONDS_MAX)
        if not (session.id or session.failure):
            seconds = session.first_attempt_seconds(seconds)
        self._changed.wait(
            lambda: self.version or self._error or self._is_fallback_due(), Deadline(seconds)
        )
        if not (self.version or self._error) and self.saved.is_unfollowed():
            self._hold(restart_deadline)
        if is_denial(session.failure):
            self._refused()  # The session may have failed before it had this part.
        found = [] if self.version or self._error else self.saved.load()
        with session.lock:
            if found and not self.version:
                self._update({"is_whole": True, "removed": [], "changed": found})
            self._has_fallback_ended = True
            self._changed.notify()

    def _is_followed(self) -> bool:
        return bool(self._listed_in) and self._listed_in == self._session.id and not self._error

    def _reset_after_fork(self) -> None:
        super()._reset_after_fork()
        self._own_list_deadline = None
        self._hold_limit = Deadline(None)
        self._has_fallback_begun = self._has_fallback_ended = False
        self.saved.reset_after_fork()
        self.balancer.update(self._chosen)  # The fork may have interrupted an update.

    def _daemon_away(self) -> None:
        if self._listed_in and self.is_current() and not self._error:
            self.saved.mark_followed()

    def _refused(self) -> None:
        self.saved.save([])

    def _deliver(self, item: Json) -> None:
        if item["type"] == "failing":
            kept = set() if item["is_whole"] else self.balancer.failing
            self.balancer.failing = kept.difference(item["removed"]).union(item["added"])
        if item["type"] != "instances":
            return
        if item["is_whole"]:
            self._as_sent.clear()
        for key in item["removed"]:
            self._as_sent.pop(key, None)
        self._as_sent.update((_key_of(data), data) for data in item["changed"])
        # The file comes first, because a program may end right after its first call.
        self.saved.save(list(self._as_sent.values()))
        super()._deliver(item)

    def _take(self, item: Json) -> None:
        self._update(item)
        self._listed_in = self._session.id

    def _update(self, item: Json) -> None:
        chosen = {} if item["is_whole"] else dict(self._chosen)
        available = {} if item["is_whole"] else dict(self.available)
        for key in item["removed"]:
            chosen.pop(key, None)
            available.pop(key, None)
        for data in item["changed"]:
            key = _key_of(data)
            chosen[key] = available[key] = read(Instance, data)
            if data.get("is_avoided"):
                del chosen[key]
        self.available, self._chosen = available, dict(sorted(chosen.items()))
        self.balancer.update(self._chosen)
        self.version += 1
        self._is_inherited = False


class Lookup:
    """A copy of the chosen instances of a service. Pickers return None if it is empty."""

    def __init__(self, session: Session, name: str, tags: Sequence[str] = ()) -> None:
        session.resume()
        self._session = session
        self._is_closed = False
        with session.lock:
            if (shared := session.shared.get((name, frozenset(tags)))) is None:
                session.insert(shared := SharedList(session, name, tags))
            self._list = typing.cast(SharedList, shared)
            self._list.lookup_count += 1

    def close(self) -> None:
        """Does not affect equal lookups, and does not wait for the daemon."""
        check_for_fork()
        with self._session.lock:
            if not self._is_closed:
                self._is_closed = True
                self._list.lookup_count -= 1
                if not self._list.lookup_count:
                    self._session.end(self._list)
                self._session.changed.notify()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def instances(self) -> list[Instance]:
        return list(self._use().balancer.instances)

    @property
    def is_stale(self) -> bool:
        """True while the daemon is away or silent, so that the copy may be outdated."""
        self._session.resume()
        return self._is_closed or self._list.is_stale()

    def random(self) -> Instance | None:
        """By their weights."""
        return by_weight(self.instances)

    def nearest(self) -> Instance | None:
        """One of those on the host with the shortest round trip."""
        found = self.instances
        best = min(map(_distance, found), default=0)
        return by_weight([each for each in found if _distance(each) == best])

    def owner(self, key: str) -> Instance | None:
        """The same as `grapevine owners KEY --service NAME`, in every language."""
        shared = self._use()
        if (owners := shared.owners).instances is not shared.available:
            owners = shared.owners = Owners(shared.available)
        return owners.of(key)

    def pick(self) -> Instance | None:
        """By their weights, without those that have failed recently, unless all have."""
        return self._use().balancer.pick(time.monotonic())

    def failed(self, instance: Instance) -> None:
        """Makes `pick` and `call` of all equal lookups avoid the instance for 10 seconds."""
        check_for_fork()
        with self._session.lock:
            self._list.balancer.failed(instance, time.monotonic())

    def call(
        self,
        function: Callable[[Instance], T],
        *,
        is_idempotent: bool = False,
        timeout: float | None = None,
    ) -> T:
        """Returns the result of `function` for a picked instance.

        Another instance is tried if the function raises NotSent, or NoAnswer in an idempotent call.
        No attempt begins after `timeout`, which is that of the client by default. The function is
        not interrupted. Raises NoInstance for an empty list, and Unavailable for an unknown one.
        """
        deadline = self._deadline(timeout)
        if not self._list.is_current():
            self._wait(*self._list_wait(deadline))
        attempts = self._begin(is_idempotent, deadline)
        while True:
            try:
                return self._succeed(attempts, function(attempts.instance))
            except (NotSent, NoAnswer) as error:
                if not self._advance(attempts, error, deadline):
                    raise

    def wait(self, count: int = 1, timeout: float | None = None) -> bool:
        """Waits for at least `count` instances. False after `timeout`."""
        return self._wait(lambda: self._has(count), Deadline(timeout))

    def __iter__(self) -> Iterator[list[Instance]]:
        """The instances now, and after each change."""
        seen = 0
        with contextlib.suppress(Closed):
            while self._wait(lambda: self._has_changed(seen), Deadline(None)):
                seen = self._list.version
                yield self.instances

    @contextlib.contextmanager
    def _opening(self, deadline: Deadline) -> Iterator[list[_Wait]]:
        """Gives the waits of a new lookup, for the stream and for a list. A failure closes it."""
        session, shared = self._session, self._list
        shared.limit_hold(deadline)
        opened_by = deadline.at_most(session.first_attempt_seconds())

        def expects_no_list() -> bool:
            return not shared.awaits_fallback() and session.check_access() and not session.id

        try:
            with session.reporting_to_caller(shared):
                yield [
                    (lambda: shared.version or session.id or session.failure, opened_by),
                    (lambda: shared.version or expects_no_list(), deadline),
                ]
        except BaseException:
            self.close()
            raise

    def _check_open(self) -> bool:
        if self._is_closed:
            raise Closed("it is closed")
        return self._list._check_open()

    def _signal(self) -> Signal:
        return self._list._signal()

    def _wait(self, is_done: Callable[[], object], deadline: Deadline) -> bool:
        return self._signal().wait(lambda: self._check_open() and is_done(), deadline)

    def _has(self, count: int) -> bool:
        return not self._list._is_inherited and len(self._list.balancer.instances) >= count

    def _has_changed(self, seen_version: int) -> bool:
        return not self._list._is_inherited and self._list.version != seen_version

    def _use(self) -> SharedList:
        check_for_fork()
        shared = self._list
        if shared._is_inherited and not shared._error:
            deadline = Deadline(shared.own_list_seconds())
            shared.limit_hold(deadline)
            shared._signal().wait(shared.has_own_list_or_no_daemon, deadline)
        shared.warn_if_stale()
        if (now := time.monotonic()) >= shared.saved.refresh_at and shared.version:
            shared.saved.refresh(now)
        return shared

    # The steps of a call, which asyncio shares.

    def _deadline(self, timeout: float | None) -> Deadline:
        check_for_fork()
        return Deadline(self._session.http.timeout if timeout is None else timeout)

    def _list_wait(self, deadline: Deadline) -> _Wait:
        shared = self._list
        if shared.version:
            return shared.has_own_list_or_no_daemon, deadline.at_most(shared.own_list_seconds())

        def has_list() -> bool:
            if not (shared.version or shared.awaits_fallback()):
                self._session.check_access()
            return shared.version > 0

        shared.limit_hold(deadline)
        return has_list, deadline

    def _begin(self, is_idempotent: bool, deadline: Deadline) -> Attempts:
        self._check_open()
        shared = self._list
        if is_stale := shared.is_stale():  # Before the pick, as a list may arrive between the two.
            shared.warn_if_stale()
        if (now := time.monotonic()) >= shared.saved.refresh_at and shared.version:
            shared.saved.refresh(now)
        if first := shared.balancer.pick(now):
            attempts = Attempts(shared.balancer, first, is_idempotent)
            latest_call.set((attempts, deadline))
            return attempts
        if is_stale:
            trouble = self._session.trouble()
            raise Unavailable(f"the instances of '{shared.service}' are unknown: {trouble}")
        raise NoInstance(
            f"the service '{shared.service}' has no instance that is available; "
            f"see 'grapevine service show {shared.service}'"
        )

    def _succeed(self, attempts: Attempts, result: T) -> T:
        self._list.balancer.succeeded(attempts.instance)
        return result

    def _advance(self, attempts: Attempts, error: NotSent | NoAnswer, deadline: Deadline) -> bool:
        with self._session.lock:
            return attempts.advance(error, time.monotonic(), deadline.left() > 0)


def _key_of(data: Json) -> str:
    return f"{data['host_id']}/{data['id']}"


def _distance(instance: Instance) -> float:
    return math.inf if instance.rtt_us is None else instance.rtt_us
