"""Answering queries."""

import threading
from collections.abc import Callable

from ._background_log import background_log
from ._errors import Refused, log
from ._session import Part, Session
from ._values import Json, Query, bytes_at, to_base64

_RUNNING_MAX = 64


class Handler(Part):
    """Answers the queries of one name, each on a thread, until it is closed."""

    _route = "handlers"

    def __init__(self, session: Session, name: str, answer: Callable[[Query], str | bytes]) -> None:
        super().__init__(session, {"name": name})
        self._answer = answer
        self._room = threading.Semaphore(_RUNNING_MAX)

    def _deliver(self, item: Json) -> None:
        if item["type"] != "query" or self._error:
            return
        if self._room.acquire(blocking=False):
            threading.Thread(target=self._reply, args=[item["query"]], daemon=True).start()
        else:
            background_log.error("grapevine: a query gets no answer: %d are running", _RUNNING_MAX)

    def _reply(self, query: Json) -> None:
        try:
            answer = self._answer(Query(query["from"]["name"], bytes_at(query, "payload") or b""))
            body = {"payload_base64": to_base64(answer)}
            try:
                self._session.http.request("POST", f"queries/{query['id']}/answer", body)
            except Refused as refused:
                if refused.status != 404:  # Another application was faster, or nobody waits.
                    raise
        except Exception:
            log.exception("grapevine: the query '%s' gets no answer", query["name"])
        finally:
            self._room.release()
