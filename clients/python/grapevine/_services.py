"""Offering and finding services."""

import contextlib
import math
import random
import time
import typing
from collections.abc import Iterator

from ._errors import Closed, Error, Unavailable, log
from ._fork import check_for_fork
from ._http import escape
from ._session import Part, Session
from ._values import DrainResult, Health, Instance, Json, read, read_drain_result

_MASK = (1 << 64) - 1
_CONFIRM_SECONDS_MAX = 120  # The daemon refuses a longer wait.
_UNCONFIRMED_SECONDS = 1  # Lookups learn of a change within half of this.


class Registration(Part):
    """An instance that is listed until it is closed, or this process ends."""

    _route = "registrations"
    _is_instance = True
    _is_asked_to_end = False
    _is_removed = False

    def report(self, status: Health, output: str = "") -> None:
        """Sets its health until the next report. While it is critical it is in no list."""
        if status not in typing.get_args(Health):
            raise ValueError(f"'{status}' is no health; report passing, warning or critical")
        check_for_fork()
        if self._error:
            raise self._error
        self._session.attach(self, {**self._wanted, "status": status, "output": output})

    def wait_for_drain(self, timeout: float | None = None) -> bool:
        """Waits until an operator asks it to end, or deregisters it. False after `timeout`."""
        return self._wait(lambda: self._is_asked_to_end, timeout)

    def drain(self, seconds: float | None = None, *, timeout: float = 30) -> DrainResult:
        """Leaves all lists, then waits until the readers of the service have the new list.

        It waits at most `timeout` seconds, or 120 if that is less. If the daemon cannot confirm,
        it logs the reason and waits one second. With `seconds` it waits that long and asks nobody.
        """
        has_left = self._leave()
        if seconds is not None:
            time.sleep(seconds)
            return DrainResult(False, [])
        try:
            if not has_left:
                raise Unavailable("there is no connection to the daemon")
            timeout = min(timeout, _CONFIRM_SECONDS_MAX)
            path = f"services/{escape(self._wanted['name'])}/confirm"
            body = {"drain": True, "wait_ms": math.ceil(timeout * 1000)}
            return read_drain_result(self._session.http.request_once("POST", path, body, timeout))
        except Error as error:
            log.warning("grapevine: the drain cannot be confirmed: %s", error)
            time.sleep(_UNCONFIRMED_SECONDS)
            return DrainResult(False, [])

    def _leave(self) -> bool:
        """False without a stream: a daemon that has restarted may still list the instance."""
        check_for_fork()
        if self._is_inherited and self._error:
            raise self._error
        session_id = self._session.id
        self.close()
        return bool(session_id) and self._session.id == session_id

    def _body(self) -> Json | None:
        return None if self._is_removed else self._wanted

    def _take(self, item: Json) -> None:
        self._is_removed |= item["type"] == "removed"
        self._is_asked_to_end |= item["type"] in ("drain", "removed")


class Lookup(Part):
    """A copy of the chosen instances of a service. Pickers return None if it is empty."""

    _route = "lookups"
    _continues_in_child = True

    def __init__(self, session: Session, wanted: Json) -> None:
        super().__init__(session, wanted)
        self._by_key: dict[str, Instance] = {}  # Replaced, never changed: readers need no lock.
        self._available: dict[str, Instance] = {}  # Also those that this host avoids.
        self._version = 0

    @property
    def instances(self) -> list[Instance]:
        return list(self._current().values())

    def random(self) -> Instance | None:
        """By their weights."""
        return _by_weight(self.instances)

    def nearest(self) -> Instance | None:
        """One of those on the host with the shortest round trip."""
        found = self.instances
        best = min(map(_distance, found), default=0)
        return _by_weight([each for each in found if _distance(each) == best])

    def owner(self, key: str) -> Instance | None:
        """The same as `grapevine owners KEY --service NAME`, in every language."""
        self._current()
        found, wanted = self._available, _hash(key)

        def score(name: str) -> int:
            own, draws = _hash(name), found[name].weight
            return max(_scatter(wanted ^ _scatter(own + draw)) for draw in range(draws))

        return found[max(found, key=score)] if found else None

    def wait(self, count: int = 1, timeout: float | None = None) -> bool:
        """Waits for at least `count` instances. False after `timeout`."""
        return self._wait(lambda: self._has(count), timeout)

    def __iter__(self) -> Iterator[list[Instance]]:
        """The instances now, and after each change."""
        seen = 0
        with contextlib.suppress(Closed):
            while self._wait(lambda: self._has_changed(seen), None):
                seen = self._version
                yield self.instances

    def _has(self, count: int) -> bool:
        return not self._is_inherited and len(self._by_key) >= count

    def _has_changed(self, seen_version: int) -> bool:
        return not self._is_inherited and self._version != seen_version

    def _current(self) -> dict[str, Instance]:
        """After a fork, waits for the child's own copy as `Client.lookup` does."""
        check_for_fork()
        if self._is_inherited and not self._error:
            self._session.start()
            if self._session.id:
                self._wait(lambda: not self._is_inherited, self._session.http.timeout)
        return self._by_key

    def _take(self, item: Json) -> None:
        if item["type"] != "instances":
            return
        found = {} if item["is_whole"] else dict(self._by_key)
        available = {} if item["is_whole"] else dict(self._available)
        for key in item["removed"]:
            found.pop(key, None)
            available.pop(key, None)
        for data in item["changed"]:
            key = f"{data['host_id']}/{data['id']}"
            found[key] = available[key] = read(Instance, data)
            if data.get("is_avoided"):
                del found[key]
        self._available = available
        self._by_key = dict(sorted(found.items()))
        self._version += 1
        self._is_inherited = False


def _distance(instance: Instance) -> float:
    return math.inf if instance.rtt_us is None else instance.rtt_us


def _by_weight(found: list[Instance]) -> Instance | None:
    return random.choices(found, [each.weight for each in found])[0] if found else None


def _scatter(value: int) -> int:
    """One step of splitmix64."""
    value = (value + 0x9E3779B97F4A7C15) & _MASK
    value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9 & _MASK
    value = (value ^ value >> 27) * 0x94D049BB133111EB & _MASK
    return value ^ value >> 31


def _hash(text: str) -> int:
    """FNV-1a, scattered."""
    value = 0xCBF29CE484222325
    for byte in text.encode():
        value = (value ^ byte) * 0x100000001B3 & _MASK
    return _scatter(value)
