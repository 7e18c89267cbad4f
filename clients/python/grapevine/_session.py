"""The one stream of a client, and its parts.

One thread reads the stream, and another sends the requests about parts in order. Callers only
change a part and wait for that thread, so they can give up at any time without harm. A third thread
reports the progress of subscriptions. One lock guards the session and its parts. Nobody holds it
during I/O, which includes the log.
"""

import atexit
import contextlib
import functools
import io
import itertools
import json
import math
import os
import threading
import time
import weakref
from collections.abc import Callable, Hashable, Iterator
from typing import Self

from ._background_log import background_log
from ._batch import read_events
from ._endings import failure_of, failure_of_process
from ._errors import Closed, Error, Refused, Unavailable, log
from ._fork import (
    check_for_fork,
    end_inherited_thread,
    parents_instances,
    start_thread,
    watch_forks,
)
from ._http import Http, StreamBody, cut, escape, pauses
from ._progress import is_final, report_progress
from ._values import Json
from ._waiting import Cancellation, Deadline, Signal

GRACE_SECONDS = 2  # A daemon that works answers within this time.
_SILENCE_SECONDS_MAX = 45  # Then the stream counts as lost.
_LINE_BYTES_MAX = 64 << 20


def is_denial(failure: Exception | None) -> bool:
    return isinstance(failure, Refused) and failure.status in (401, 403)


class Part:
    """What a session carries."""

    _route: str
    _is_instance = False  # The daemon must learn whether its end is a clean stop.
    _continues_in_child = False  # After a fork. Otherwise only the parent has it.
    _key: Hashable = None  # Equal for parts that callers share.

    def __init__(self, session: "Session", wanted: Json) -> None:
        check_for_fork()
        json.dumps(wanted)  # A wrong argument must fail here, and not on the session's thread.
        self._session = session
        self._wanted = wanted
        self._name = str(next(session.numbers))
        self._attached_to = ""  # The id of the session in which it was last put.
        self._is_outdated = False  # That session must get it again.
        self._is_inherited = False  # Its state is that of the parent at the time of a fork.
        self._is_deleted = False  # The daemon has confirmed its end.
        self._drain_count = 0  # Callers that wait for that, also over a restart of the daemon.
        self._caller_count = 0  # Callers that would raise a refusal.
        self._failure = ""  # Why its instance counts as crashed.
        self._reported_progress = ""  # The progress that the daemon knows.
        self._error: Error | None = None
        self._changed = self._new_signal()

    def close(self) -> None:
        self._session.remove(self)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        self._session.remove(self, failure_of(error))

    def _new_signal(self) -> Signal:
        return self._session.changed

    def _body(self) -> Json | None:
        """None: do not put it now."""
        return self._wanted

    def _accepted(self, answer: Json) -> None:
        """The daemon has taken the body."""

    def _progress(self) -> str:
        """The position in the daemon's log that the application has reached, if any."""
        return ""

    def _daemon_away(self) -> None:
        """The stream has ended, or cannot be opened, without a refusal."""

    def _refused(self) -> None:
        """The daemon has refused the body, or the token. No caller knows it yet."""

    def _deliver(self, item: Json) -> None:
        with self._session.lock:
            self._take(item)
            self._changed.notify()

    def _take(self, item: Json) -> None:
        raise NotImplementedError

    def _is_detached(self) -> bool:
        return self._is_outdated or self._attached_to != self._session.id

    def _reset_after_fork(self) -> None:
        self._changed = self._new_signal()
        self._is_inherited, self._caller_count = True, 0
        if not self._continues_in_child:
            self._end(Closed("it belongs to the process that made it, not to a child of a fork"))

    def _end(self, error: Error) -> None:
        self._error = self._error or error
        self._changed.notify()

    def _check_open(self) -> bool:
        if self._error:
            raise self._error.with_traceback(None)
        return True

    def _signal(self) -> Signal:
        """What to wait for. A fork replaces it, and leaves no thread that would notify it."""
        check_for_fork()
        self._check_open()
        self._session.resume()
        return self._changed

    def _wait(self, is_done: Callable[[], object], deadline: Deadline) -> bool:
        return self._signal().wait(lambda: self._check_open() and is_done(), deadline)


class Session:
    def __init__(self, requests: Http) -> None:
        self.http = requests
        self.numbers = itertools.count(1)
        self.has_waiting_parts = False  # Added while the daemon was away.
        self.shared: dict[Hashable, Part] = {}  # Open parts, by their keys.
        self._parts: dict[str, Part] = {}  # Also closed ones, until they are deleted.
        self._init_stream()
        watch_forks(self)
        sessions.add(self)

    def _init_stream(self) -> None:
        self._process_id = os.getpid()
        self.lock = threading.RLock()
        self.changed = Signal(self.lock)
        self.id = ""  # Empty while there is no stream.
        self.fresh_until = 0.0
        self._first_attempt_at = math.inf
        self.being_put: Part | None = None
        self.failure: Exception | None = None  # Why there is no stream.
        self._stream = Cancellation()  # Ends the stream, and the request about a part.
        self._due: dict[Part, int] = {}  # A queue without duplicates, with rising numbers.
        self._writer: threading.Thread | None = None
        self._reporter: threading.Thread | None = None  # From the stream's first subscription.
        self._heartbeat_seconds = 0.0
        self._queued_count = 0
        self._sending = 0  # The number that has left the queue and has no answer yet.
        self._started = threading.Lock()  # Acquired once, by the caller that starts the thread.

    def reset_after_fork(self) -> None:
        self.http.reset_after_fork()
        parent_id = self._process_id
        self._init_stream()
        for part in self._parts.values():
            if part._is_instance and not part._error:
                parents_instances[part._wanted["name"]] = parent_id
            part._reset_after_fork()
        self._parts = {name: part for name, part in self._parts.items() if not part._error}
        self.shared = {part._key: part for part in self._parts.values() if part._key}

    def resume(self) -> None:
        """Starts the thread if this process has none, and does not wait for the daemon."""
        check_for_fork()
        if self._started.acquire(blocking=False):
            self._first_attempt_at = time.monotonic()
            try:
                start_thread("grapevine", self._run)
            except RuntimeError:
                self._started.release()
                raise

    def first_attempt_seconds(self, age_max: float = GRACE_SECONDS) -> float:
        """The time until the first attempt to open the stream has this age."""
        return min(age_max, max(0, self._first_attempt_at + age_max - time.monotonic()))

    def is_away(self) -> bool:
        """False until the first attempt has ended."""
        return self.check_access() and self.failure is not None

    def check_access(self) -> bool:
        """Raises what waiting cannot cure."""
        self.http.check_open()
        if isinstance(self.failure, Refused) and self.failure.status in (400, 401, 403):
            raise self.failure.with_traceback(None)
        return True

    def trouble(self) -> str:
        return str(self.failure or "the daemon does not answer")

    def parts(self) -> list[Part]:
        return list(self._parts.copy().values())

    def has(self, part: Part) -> bool:
        return part._name in self._parts

    def insert(self, part: Part) -> None:
        with self.lock:
            self.http.check_open()
            self._parts[part._name] = part
            if part._key:
                self.shared[part._key] = part
            self.enqueue(part)

    def enqueue(self, part: Part) -> None:
        """Has the part put or deleted, as its state requires. A new stream does so for all."""
        with self.lock:
            if self.id and part not in self._due:
                self._queued_count += 1
                self._due[part] = self._queued_count
                self.changed.notify()

    @contextlib.contextmanager
    def reporting_to_caller(self, part: Part) -> Iterator[None]:
        """Raises a refusal of the part, which would otherwise be logged."""
        with self.lock:
            part._caller_count += 1
        try:
            yield
        finally:
            with self.lock:
                part._caller_count -= 1
        if isinstance(part._error, Refused):
            part._check_open()

    def add(self, part: Part, deadline: Deadline | None = None) -> None:
        deadline = deadline or self.http.deadline()
        self.resume()
        try:
            with self.reporting_to_caller(part), self.lock:
                self.insert(part)
                opened_by = deadline.at_most(self.first_attempt_seconds())
                self.changed.wait(lambda: self.is_away() or self.id, opened_by)
                is_put = self._flush(deadline) and self.id
                self.has_waiting_parts |= not is_put
        except BaseException:
            self.end(part)  # The caller does not get it, and so cannot close it.
            raise
        if not is_put:
            self._log_delay(deadline)
        if part._is_instance:
            parents_instances.pop(part._wanted["name"], None)

    def change(self, part: Part, wanted: Json) -> None:
        json.dumps(wanted)
        deadline = self.http.deadline()
        with self.reporting_to_caller(part), self.lock:
            part._wanted, part._is_outdated = wanted, True
            self.enqueue(part)
            is_put = self._flush(deadline)
        if not is_put:
            self._log_delay(deadline)

    def wait_until_ready(self, deadline: Deadline) -> None:
        self.resume()
        with self.lock:
            while self.changed.wait(lambda: not self.is_away() and self.id, deadline):
                session_id = self.id
                if not self._flush(deadline):
                    break
                if self.id == session_id:
                    self.has_waiting_parts &= bool(self._sending or self._due)
                    return
        raise Unavailable(f"not connected: {self.trouble()}")

    def end(self, part: Part, failure: str = "") -> None:
        """Does not wait. With `failure` an instance counts as crashed, for that reason."""
        with self.lock:
            if not self.has(part):
                return
            if not part._error:
                part._failure = failure
                self.shared.pop(part._key, None)
                part._end(Closed("it is closed"))
            if part._drain_count or (self.id and part._attached_to == self.id):
                self.enqueue(part)
                return
            del self._parts[part._name]
            self._due.pop(part, None)
            self.changed.notify()

    def remove(self, part: Part, failure: str = "") -> None:
        check_for_fork()
        self._wait_for_deletions([part], self._end_all([part], failure, self.http.timeout))

    def begin_exit(self) -> Callable[[], None]:
        """Deregisters all instances. The result waits for that."""
        check_for_fork()
        with self.lock:
            parts = [part for part in self._parts.values() if part._is_instance]
        deadline = self._end_all(parts, failure_of_process(), self.http.timeout)
        return lambda: self._wait_for_deletions(parts, deadline)

    def begin_close(self, failure: str = "", timeout: float | None = None) -> Callable[[], None]:
        """Deletes all parts, and then ends the stream. The result waits for the deletions."""
        check_for_fork()
        with self.lock:
            self.http.close()
            parts = list(self._parts.values())
            deadline = self._end_all(
                parts, failure, self.http.timeout if timeout is None else timeout
            )
            if not self.id:
                self._stream.set()
                self._parts.clear()
            self.changed.notify()
        if not self.id:
            self.http.reset()
        return lambda: self._wait_for_deletions(parts, deadline)

    def _end_all(self, parts: list[Part], failure: str, seconds: float) -> Deadline:
        # A program whose drain has given up must not wait for the same deletion all over again.
        if all(part._error for part in parts):
            seconds = min(seconds, GRACE_SECONDS)
        for part in parts:
            self.end(part, failure)
        return Deadline.of_call(seconds)

    def _wait_for_deletions(self, parts: list[Part], deadline: Deadline) -> None:
        if not self.changed.wait(lambda: not (self.id and any(map(self.has, parts))), deadline):
            self._log_delay(deadline)

    def _flush(self, deadline: Deadline) -> bool:
        """Waits until all that is queued now has been answered, or the stream has ended."""
        count = self._queued_count
        return self.changed.wait(
            lambda: (self._sending or next(iter(self._due.values()), count + 1)) > count, deadline
        )

    def _log_delay(self, deadline: Deadline) -> None:
        if not self.failure and not deadline.cancellation.is_set:
            log.warning("grapevine: the daemon does not answer; the change takes effect later")

    def _drop(self, stream: Cancellation, failure: Exception) -> None:
        if is_denial(failure):
            for part in self._parts.copy().values():
                part._refused()
        elif not isinstance(failure, Refused) and not self.http.is_closed:
            for part in self._parts.copy().values():
                part._daemon_away()
        with self.lock:
            if stream.is_set:
                return
            stream.set()
            is_new = str(failure) != str(self.failure)
            self.id, self.failure = "", failure
            self._due.clear()
            self._sending = 0
            for part in list(self._parts.values()):
                if self.http.is_closed or (part._error and not part._drain_count):
                    del self._parts[part._name]
            self.changed.notify()
        if is_new and not self.http.is_closed:
            background_log.warning("grapevine: %s (trying again)", failure)

    def _run(self) -> None:
        self._pauses = pauses()
        while True:
            with self.lock:
                if self.http.is_closed:
                    break
                stream = self._stream = Cancellation()
            try:
                self._follow(stream)
            except Exception as failure:
                self._drop(stream, failure)
            if self._writer:
                self._writer.join()
            self._reporter = None
            self.http.pause(Deadline(next(self._pauses)))
        self.http.reset()

    def _follow(self, stream: Cancellation) -> None:
        deadline = Deadline(_SILENCE_SECONDS_MAX, stream)
        connection, response = self.http.open_session(deadline.at_most(self.http.timeout))
        with connection, response, deadline.interrupting(functools.partial(cut, connection)):
            try:
                connection.settimeout(_SILENCE_SECONDS_MAX)
                self._read(io.BufferedReader(StreamBody(response)), stream)
            finally:
                cut(connection)  # A fork during `close` would leave the stream open in the child.

    def _read(self, body: io.BufferedReader, stream: Cancellation) -> None:
        fresh_seconds = 0.0
        # A line without its end was cut, and will come again.
        while (line := body.readline(_LINE_BYTES_MAX)).endswith(b"\n"):
            self.fresh_until = time.monotonic() + fresh_seconds
            if not line.startswith(b"data: "):
                continue
            item = json.loads(line[6:])
            if item["type"] == "batch":
                size = item["bytes"]
                if not 0 < size <= _LINE_BYTES_MAX or len(batch := body.read(size)) < size:
                    break
                item["events"], item["last"] = read_events(item, batch)
            if item["type"] == "session":
                self._heartbeat_seconds = item["heartbeat_ms"] / 1000
                fresh_seconds = 3 * self._heartbeat_seconds
                self.fresh_until = time.monotonic() + fresh_seconds
                self._restore(item["id"])
                self._writer = start_thread("grapevine parts", lambda: self._write(stream))
            elif item["type"] == "ended":
                raise Unavailable(f"the daemon has ended the stream: {item['reason']}")
            elif (part := self._parts.get(item.get("subscription"))) is not None:
                part._deliver(item)
        raise Unavailable("the connection to the daemon was lost")

    def _restore(self, session_id: str) -> None:
        with self.lock:
            self.http.check_open()
            self.id, self.failure = session_id, None
            for part in self._parts.values():
                self.enqueue(part)
            self.changed.notify()

    def _write(self, stream: Cancellation) -> None:
        try:
            while True:
                with self.lock:
                    if not self._due and self.id:
                        self._pauses = pauses()
                    self.changed.wait(
                        lambda: self._due or self.http.is_closed, Deadline(None, stream)
                    )
                    if not self._due:
                        raise Closed("the stream or the client is closed")
                    self._sending = self._due.pop(part := next(iter(self._due)))
                # A short timeout of the client must not end the stream, and crash its instances.
                deadline = Deadline(max(self.http.timeout, _SILENCE_SECONDS_MAX), stream)
                self._put(part, deadline)
                self._delete(part, deadline)
                with self.lock:
                    self._sending = 0
                    self.changed.notify()
        except Exception as failure:
            self._drop(stream, failure)

    def _put(self, part: Part, deadline: Deadline) -> None:
        with self.lock:
            # A restarted daemon deletes an instance only for a session that has put it.
            is_needed = not part._error or (part._drain_count and part._attached_to != self.id)
            if not (self.id and self.has(part) and is_needed and part._is_detached()):
                return
            if (body := part._body()) is None:
                return
            part._attached_to, part._is_outdated, self.being_put = self.id, False, part
            path = f"sessions/{self.id}/{part._route}/{part._name}"
            if part._route == "subscriptions":
                path += "?batches=1"
                self._reporter = self._reporter or self._start_reporter()
        try:
            part._accepted(self.http.request_once("PUT", path, body, deadline))
        except Refused as refused:
            if not is_final(refused):
                raise
            part._refused()
            with self.lock:
                self._parts.pop(part._name, None)
                if not part._error:
                    self.shared.pop(part._key, None)
                part._end(refused)
                is_reported = part._caller_count > 0
            if not is_reported:
                background_log.error("grapevine: one of the %s has ended: %s", part._route, refused)
        finally:
            end_inherited_thread()
            self.being_put = None
            part._changed.notify()

    def _start_reporter(self) -> threading.Thread:
        work = functools.partial(
            report_progress, self.http, self.id, self.parts, self._heartbeat_seconds, self._stream
        )
        return start_thread("grapevine progress", work)

    def _delete(self, part: Part, deadline: Deadline) -> None:
        with self.lock:
            if not (self.id and self.has(part) and part._error):
                return
            path = f"sessions/{self.id}/parts/{part._name}"
        query = f"?failure={escape(part._failure)}" if part._failure and part._is_instance else ""
        self.http.request_once("DELETE", path + query, None, deadline)
        with self.lock:
            part._is_deleted = True
            self._parts.pop(part._name, None)


sessions: weakref.WeakSet[Session] = weakref.WeakSet()


@atexit.register
def _remove_instances_at_exit() -> None:
    """Otherwise the daemon would take each end of the program for a crash."""
    for wait in [session.begin_exit() for session in list(sessions)]:
        wait()
