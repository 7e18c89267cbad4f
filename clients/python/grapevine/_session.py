"""The one stream of a client. A thread reads it, and restores its parts after each failure."""

import atexit
import contextlib
import http.client
import itertools
import json
import socket
import threading
import weakref
from collections.abc import Callable
from typing import Self

from ._endings import failure_of, failure_of_process
from ._errors import Closed, Error, Refused, Unavailable, log
from ._fork import check_for_fork, watch_forks
from ._http import NETWORK_ERRORS, Http, escape, pauses
from ._values import Json

_SILENCE_SECONDS_MAX = 45  # Three heartbeats.
_LINE_BYTES_MAX = 64 << 20


class Part:
    """What a session carries. `_changed` guards the state of a part."""

    _route: str
    _is_instance = False  # The daemon must learn whether its end is a clean stop.
    _continues_in_child = False  # After a fork. Otherwise only the parent has it.

    def __init__(self, session: "Session", wanted: Json) -> None:
        self._session = session
        self._wanted = wanted
        self._name = str(next(session.numbers))
        self._attached_to = ""  # The id of the session in which the daemon has it.
        self._is_inherited = False  # Its state is that of the parent at the time of a fork.
        self._error: Error | None = None
        self._changed = threading.Condition()
        self._wakers: set[Callable[[], object]] = set()  # Of asyncio tasks that wait.

    def close(self) -> None:
        self._session.remove(self)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        self._session.remove(self, failure_of(error))

    def _body(self) -> Json | None:
        """None: do not put it now."""
        return self._wanted

    def _accepted(self, answer: Json) -> None:
        """The daemon has taken the body."""

    def _take(self, item: Json) -> None:
        raise NotImplementedError

    def _reset_after_fork(self) -> None:
        self._changed = threading.Condition()
        self._wakers = set()
        self._is_inherited = True
        if not self._continues_in_child:
            self._end(Closed("it belongs to the process that made it, not to a child of a fork"))

    def _notify(self) -> None:
        self._changed.notify_all()
        while self._wakers:
            self._wakers.pop()()

    def _end(self, error: Error) -> None:
        with self._changed:
            self._error = self._error or error
            self._notify()

    def _wait(self, is_done: Callable[[], object], timeout: float | None) -> bool:
        self._session.resume()
        with self._changed:
            result = self._changed.wait_for(lambda: self._error or is_done(), timeout)
            if self._error:
                raise self._error
            return bool(result)


class Session:
    def __init__(self, requests: Http) -> None:
        self.http = requests
        self.numbers = itertools.count(1)
        self.has_waiting_parts = False  # Added while the daemon was away.
        self._parts: dict[str, Part] = {}
        self._is_exiting = False
        self._init_stream()
        watch_forks(self)
        _sessions.add(self)

    def _init_stream(self) -> None:
        self.id = ""  # Empty while there is no stream.
        self._changing = threading.RLock()  # Keeps the requests about parts in order.
        self._tried = threading.Event()
        self._ready = threading.Event()
        self._failure: Exception | None = None
        self._socket: socket.socket | None = None
        self._started = threading.Lock()  # Acquired once, by the caller that starts the thread.

    def reset_after_fork(self) -> None:
        self.http.reset_after_fork()
        self._init_stream()
        for part in self._parts.values():
            part._reset_after_fork()
        self._parts = {name: part for name, part in self._parts.items() if not part._error}

    def resume(self) -> None:
        """Starts the thread if this process has none, and does not wait for the daemon."""
        check_for_fork()
        if self._started.acquire(blocking=False):
            try:
                threading.Thread(target=self._run, name="grapevine", daemon=True).start()
            except RuntimeError:
                self._started.release()
                raise

    def add(self, part: Part) -> None:
        self.start()
        with self._changing:
            if self.http.closed.is_set():
                raise Closed("the client is closed")
            self._parts[part._name] = part
            self.attach(part)
            self.has_waiting_parts |= not self.id

    def wait_until_ready(self, timeout: float | None) -> None:
        self.start()
        if not self.http.closed.is_set() and not self._ready.wait(timeout):
            raise Unavailable(f"not connected: {self._failure}")
        if self.http.closed.is_set():
            raise Closed("the client is closed")

    def attach(self, part: Part, wanted: Json | None = None) -> None:
        """Puts the part if the daemon lacks it. Raises a refusal, which ends the part."""
        check_for_fork()
        with self._changing:
            with part._changed:
                if wanted:
                    part._wanted, part._attached_to = wanted, ""
                is_due = self.id and part._attached_to != self.id and not part._error
                if not is_due or (body := part._body()) is None:
                    return
                part._attached_to = self.id
            try:
                path = f"sessions/{self.id}/{part._route}/{part._name}"
                part._accepted(self.http.request_once("PUT", path, body))
            except Error as error:
                if not _is_final(error):
                    return self._drop(error)
                del self._parts[part._name]
                part._end(error)
                raise

    def remove(self, part: Part, failure: str = "") -> None:
        """With `failure` an instance counts as crashed, for that reason."""
        check_for_fork()
        part._end(Closed("it is closed"))
        with self._changing:
            if self._parts.pop(part._name, None) is None or not self.id:
                return
            try:
                self._delete(part, failure)
            except Error as error:
                self._drop(error)  # That ends the part too.

    def _delete(self, part: Part, failure: str) -> None:
        path = f"sessions/{self.id}/parts/{part._name}"
        if failure and part._is_instance:
            try:
                self.http.request_once("DELETE", f"{path}?failure={escape(failure)}")
                return
            except Refused as refused:
                if refused.status != 400:  # An older daemon does not know the key.
                    raise
            if self._is_exiting:
                return  # The end of the connection makes it critical there.
        self.http.request_once("DELETE", path)

    def remove_instances_at_exit(self) -> None:
        check_for_fork()
        self._is_exiting = True
        for part in list(self._parts.values()):
            if part._is_instance:
                self.remove(part, failure_of_process())

    def close(self, failure: str = "") -> None:
        check_for_fork()
        with self._changing:
            for part in list(self._parts.values()):
                self.remove(part, failure)
            self.http.closed.set()
            self._drop(Closed("the client is closed"))
            self._ready.set()
        self.http.reset()

    def start(self) -> None:
        """Waits for the first attempt to open the stream."""
        self.resume()
        self._tried.wait()
        failure = self._failure
        if isinstance(failure, Refused) and failure.status in (400, 401, 403):
            raise failure

    def _drop(self, failure: Exception) -> None:
        with self._changing:
            self.id = ""
            self._shut_down()
            if self.http.closed.is_set():
                return
            self._ready.clear()
            if str(failure) != str(self._failure):
                log.warning("grapevine: %s (trying again)", failure)
            self._failure = failure

    def _shut_down(self) -> None:
        if self._socket:
            with contextlib.suppress(OSError):  # It has ended already.
                self._socket.shutdown(socket.SHUT_RDWR)

    def _run(self) -> None:
        waits = pauses()
        while True:
            try:
                self._socket, response = self.http.open_session()
                with self._socket, response, contextlib.ExitStack() as ending:
                    # A fork during `close` would leave the stream open in the child.
                    ending.callback(self._shut_down)
                    self._socket.settimeout(_SILENCE_SECONDS_MAX)
                    self._read(response)
            except (Error, KeyError, *NETWORK_ERRORS) as failure:
                if self._ready.is_set():
                    waits = pauses()
                self._drop(failure)
            self._tried.set()
            if self.http.closed.wait(next(waits)):
                return

    def _read(self, response: http.client.HTTPResponse) -> None:
        # A line without its end was cut, and will come again.
        while (line := response.readline(_LINE_BYTES_MAX)).endswith(b"\n"):
            if not line.startswith(b"data: "):
                continue
            item = json.loads(line[6:])
            if item["type"] == "session":
                self._restore(item["id"])
            elif item["type"] == "ended":
                raise Unavailable(f"the daemon has ended the stream: {item['reason']}")
            elif part := self._parts.get(item.get("subscription")):
                with part._changed:
                    part._take(item)
                    part._notify()
        raise Unavailable("the connection to the daemon was lost")

    def _restore(self, session_id: str) -> None:
        with self._changing:
            if self.http.closed.is_set():
                raise Closed("the client is closed")
            self.id, self._failure = session_id, None
            for part in list(self._parts.values()):
                try:
                    self.attach(part)
                except Refused as refused:
                    log.error("grapevine: one of the %s has ended: %s", part._route, refused)
            if self.id:
                self.has_waiting_parts = False
                self._ready.set()
        self._tried.set()


_sessions: weakref.WeakSet[Session] = weakref.WeakSet()


@atexit.register
def _remove_instances_at_exit() -> None:
    """Otherwise the daemon would take each end of the program for a crash."""
    for session in list(_sessions):
        session.remove_instances_at_exit()


def _is_final(error: Error) -> bool:
    return isinstance(error, Refused) and error.status < 500 and error.status not in (401, 404, 429)
