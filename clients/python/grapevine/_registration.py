"""Offering a service."""

import math
import typing

from ._errors import Error, Refused, Unavailable, UnknownOutcome, log
from ._fork import check_for_fork
from ._http import escape, pauses
from ._session import GRACE_SECONDS, Part
from ._values import DrainResult, Health, Json, read_drain_result
from ._waiting import Deadline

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
        self._check_open()
        self._session.change(self, {**self._wanted, "status": status, "output": output})

    def wait_for_drain(self, timeout: float | None = None) -> bool:
        """Waits until an operator asks it to end, or deregisters it. False after `timeout`."""
        return self._wait(lambda: self._is_asked_to_end, Deadline(timeout))

    def drain(self, seconds: float | None = None, *, timeout: float = 30) -> DrainResult:
        """Leaves all lists, then waits until the readers of the service have the new list.

        It takes at most `timeout` seconds, or 120 if that is less, also if the daemon is away. If
        the daemon cannot confirm, it logs the reason. With `seconds` it waits that long after the
        deregistration, and asks nobody.
        """
        check_for_fork()
        if self._is_inherited:
            self._check_open()
        deadline = Deadline.of_call(
            min(timeout, _CONFIRM_SECONDS_MAX) if seconds is None else max(seconds, GRACE_SECONDS)
        )
        try:
            self._leave(deadline)
            if seconds is None:
                return self._confirm(deadline)
            Deadline(seconds, deadline.cancellation).sleep()
        except Error as error:
            if not deadline.cancellation.is_set:
                log.warning("grapevine: the drain cannot be confirmed: %s", error)
            deadline.at_most(_UNCONFIRMED_SECONDS if seconds is None else seconds).sleep()
        return DrainResult(False, [])

    def _leave(self, deadline: Deadline) -> None:
        session = self._session
        with session.lock:
            self._drain_count += 1
            try:
                session.end(self)
                session.changed.wait(lambda: not session.has(self), deadline)
            finally:
                self._drain_count -= 1
                session.end(self)
        if not self._is_deleted:
            reason = self._error if deadline.left() else session.trouble()
            raise Unavailable(f"the instance may still be listed: {reason}")

    def _confirm(self, deadline: Deadline) -> DrainResult:
        http, waits = self._session.http, pauses()
        path = f"services/{escape(self._wanted['name'])}/confirm"
        while True:
            http.check_open()
            body = {"drain": True, "wait_ms": math.ceil(deadline.left() * 1000)}
            answered_by = Deadline(deadline.left() + GRACE_SECONDS, deadline.cancellation)
            try:
                return read_drain_result(http.request_once("POST", path, body, answered_by))
            except UnknownOutcome:
                raise
            except (Refused, Unavailable) as error:
                if isinstance(error, Refused) and error.status != 503:
                    raise
                http.reset()
                http.pause(deadline.at_most(next(waits)))
                if not deadline.left():
                    raise

    def _body(self) -> Json | None:
        return None if self._is_removed else self._wanted

    def _take(self, item: Json) -> None:
        self._is_removed |= item["type"] == "removed"
        self._is_asked_to_end |= item["type"] in ("drain", "removed")
