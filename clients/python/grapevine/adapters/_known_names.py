"""Decides whether a host whose default port is written out is a service."""

import socket

from .._lookup import SharedList
from .._saved_list import SavedList
from .._session import Part, Session
from .._values import Json
from .._waiting import Deadline

_NAMES_MAX = 32  # For each client. At the limit, the oldest is closed.
_ANSWER_SECONDS_MAX = 1


class _Existence(Part):
    """Unlike a list, it does not make the daemon miss a service of that name."""

    _route = "lookups"

    def __init__(self, session: Session, name: str) -> None:
        super().__init__(session, {"name": name, "only_existence": True})
        self._key = (_Existence, name)
        self.answer_deadline = Deadline(_ANSWER_SECONDS_MAX)
        self._is_service = False
        self._answered_in = ""  # The id of the session.

    def answer(self) -> bool | None:
        """None if the daemon has not said it, or if its "no" may be outdated."""
        is_followed = self._answered_in and self._answered_in == self._session.id
        return self._is_service if self._is_service or (is_followed and not self._error) else None

    def _take(self, item: Json) -> None:
        self._is_service, self._answered_in = item["is_service"], self._session.id


def is_known(session: Session, name: str, call_seconds: float | None) -> bool:
    session.resume()
    listed = session.shared.get((name, frozenset()))
    if isinstance(listed, SharedList) and listed.available:
        return True
    kept = session.shared.get((_Existence, name))
    if isinstance(kept, _Existence) and (answer := kept.answer()) is not None:
        return answer
    if SavedList(session.http.settings, name, ()).exists():
        return True
    if session.http.is_closed:  # Requests to ordinary hosts still pass.
        return False
    part = _follow(session, name)
    deadline = Deadline(call_seconds and call_seconds / 2).at_most(part.answer_deadline.left())
    part._changed.wait(lambda: part._error or part.answer() is not None, deadline)
    # A request to a host without an address would fail, so it waits for the daemon instead.
    return not _resolves(name) if (answer := part.answer()) is None else answer


def _follow(session: Session, name: str) -> _Existence:
    with session.lock:
        if isinstance(kept := session.shared.get((_Existence, name)), _Existence):
            return kept
        followed = [each for each in session.shared.values() if isinstance(each, _Existence)]
        if len(followed) == _NAMES_MAX:
            session.end(followed[0])
        session.insert(part := _Existence(session, name))
        return part


def _resolves(name: str) -> bool:
    try:
        return bool(socket.getaddrinfo(name, None))
    except (OSError, UnicodeError):
        return False
