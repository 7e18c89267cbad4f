"""Answering queries."""

from collections.abc import Callable

from ._background_log import background_log
from ._errors import Refused, log
from ._session import Part, Session
from ._values import Json, Query, bytes_at, to_bytes
from ._waiting import Deadline, Steps
from ._wire import Raw

_RUNNING_MAX = 64


class Handler(Part):
    """Answers the queries of one name, several at a time, until it is closed."""

    _route = "handlers"

    def __init__(self, session: Session, name: str, start: Callable[["Reply"], object]) -> None:
        """`start` runs on the thread of the stream, so it must not wait for the answer."""
        super().__init__(session, {"name": name})
        self._start = start
        self._running: set[Reply] = set()  # Only the stream's thread adds, so it needs no lock.

    def _deliver(self, item: Json) -> None:
        if item["type"] != "query" or self._error:
            return
        if len(self._running) >= _RUNNING_MAX:
            background_log.error("grapevine: a query gets no answer: %d are running", _RUNNING_MAX)
            return
        self._running.add(reply := Reply(self, item["query"]))
        try:
            self._start(reply)
        except RuntimeError as error:  # The loop is closed, or no thread can start.
            self._running.discard(reply)
            background_log.error("grapevine: a query gets no answer: %s", error)


class Reply:
    """The work on one query. Its `with` logs a failure, and frees its place in the handler."""

    def __init__(self, handler: Handler, data: Json) -> None:
        self._handler, self._data = handler, data

    def __enter__(self) -> Query:
        return Query(self._data["from"]["name"], bytes_at(self._data, "payload") or b"")

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> bool:
        self._handler._running.discard(self)
        if is_failure := isinstance(error, Exception):
            log.exception("grapevine: the query '%s' gets no answer", self._data["name"])
        return is_failure

    def send(self, answer: str | bytes, deadline: Deadline) -> Steps[None]:
        path, body = f"queries/{self._data['id']}/answer", Raw(to_bytes(answer))
        try:
            yield from self._handler._session.http.request_steps("POST", path, body, deadline)
        except Refused as refused:
            if refused.status != 404:  # Another application was faster, or nobody waits.
                raise
