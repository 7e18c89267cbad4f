"""Running the jobs of a group.

The daemon keeps to the worker's slots, so each job starts when it arrives. A thread of the worker
sends the answers and completes a close, so a caller of `close` can give up, or be a job itself.
"""

import atexit
import contextvars
import inspect
import math
import queue
import time
from collections.abc import Callable

from ._background_log import background_log
from ._django import renewing_connections
from ._errors import Error, Refused, log
from ._failure_log import FailureLog, describe
from ._fork import check_for_fork, start_thread
from ._http import pauses
from ._progress import is_final
from ._results import finish
from ._session import GRACE_SECONDS, Part, Session, sessions
from ._values import Job, Json, bytes_at, read
from ._waiting import Deadline, Signal

_ANSWERS_MAX = 1024  # The daemon's limit for one request. At the limit, the rest goes next.
_ERROR_BYTES_MAX = 512  # The daemon keeps no more. At the limit, the text is cut.
# JSON makes up to 6 bytes of one, and 256 * 512 * 6 is half of the daemon's limit for a body.
_ANSWERS_WITH_ERRORS_MAX = 256
_ANSWER_SECONDS_MAX = 30  # Then the request is repeated; nothing special in this value.

_current_run = contextvars.ContextVar["Run | None"]("current_run", default=None)


class Worker(Part):
    """Runs the jobs of a group until it is closed."""

    _route = "workers"
    _runs_at_exit = False  # Whether its jobs can still end while the interpreter exits.

    def __init__(
        self, session: Session, topic: str, group: str, concurrency: int, timeout: float | None
    ) -> None:
        if concurrency < 1:
            raise ValueError(f"a concurrency of {concurrency} would run no job; pass 1 or more")
        wanted: Json = {"topic": topic, "group": group, "slots": concurrency}
        if timeout is not None:
            wanted["timeout_ms"] = math.ceil(timeout * 1000)
        super().__init__(session, wanted)
        self._timeout = timeout
        self._failures = FailureLog(group)
        self._running: set[Run] = set()
        self._unconfirmed: list[Run] = []  # Runs that have ended, in that order.
        self._accepted_in: str | None = None  # The id of the last session that has accepted it.
        self._is_closing = False
        self._is_given_up = False  # A caller has stopped waiting for the close.

    def wait(self, timeout: float | None = None) -> bool:
        """Waits until it is closed, or raises the refusal that ends it. False after `timeout`."""
        check_for_fork()
        return self._session.changed.wait(self._has_ended, Deadline(timeout))

    def close(self) -> None:
        """Takes no new job, and waits for the running ones. Within a job it does not wait."""
        self._stop()
        if not is_within_job() and self._wait_for_end(Deadline.of_call(math.inf)):
            super().close()

    def __exit__(self, *_: object) -> None:
        self.close()

    def _start(self, run: "Run") -> None:
        """Runs on the thread of the stream, so it must not wait for the job."""
        raise NotImplementedError

    def _open(self) -> "Worker":
        try:
            start_thread("grapevine answers", self._run)
            self._session.add(self)
        except BaseException:
            self._stop()
            raise
        return self

    def _has_ended(self) -> bool:
        if isinstance(self._error, Refused):
            self._check_open()
        return self._error is not None

    def _stop(self) -> None:
        check_for_fork()
        with self._session.lock:
            if not (self._is_closing or self._error):
                self._is_closing = self._is_outdated = True
                self._wanted = {**self._wanted, "slots": 0}
                self._session.enqueue(self)
                self._changed.notify()

    def _wait_for_end(self, deadline: Deadline) -> bool:
        # A program that has given up, as by a second Ctrl-C, must not wait all over again.
        if self._is_given_up:
            deadline = deadline.at_most(GRACE_SECONDS)
        has_ended = False
        try:
            has_ended = self._changed.wait(lambda: self._error and not self._running, deadline)
        finally:
            self._is_given_up |= not has_ended
        if not has_ended and not deadline.cancellation.is_set:
            log.warning("grapevine: a worker of '%s' ends before its jobs", self._wanted["group"])
        return has_ended

    def _new_signal(self) -> Signal:
        return Signal(self._session.lock)  # Its many jobs must not wake other threads.

    def _reset_after_fork(self) -> None:
        super()._reset_after_fork()
        self._running = set()
        self._failures.repetitions.reset_after_fork()

    def _body(self) -> Json:
        if self._attached_to == self._session.id:
            return self._wanted
        running = [run.job.id for run in (*self._running, *self._unconfirmed)]
        return {**self._wanted, "running": running}

    def _accepted(self, answer: Json) -> None:
        self._accepted_in = self._attached_to

    def _deliver(self, item: Json) -> None:
        with self._session.lock:
            # The deletion of the part returns the jobs that are not started.
            if item["type"] != "job" or self._is_closing or self._error:
                return
            job = read(Job, item, payload=bytes_at(item, "payload"))
            if self._timeout is not None:
                object.__setattr__(job, "_overdue_at", time.monotonic() + self._timeout)
            self._running.add(run := Run(self, job))
        try:
            self._start(run)
        except RuntimeError as error:  # The loop is closed, or no thread can start.
            background_log.error("grapevine: the job %s cannot start: %s", run.job.id, error)
            run.fail(error)
            run.end()

    def _can_answer(self) -> bool:
        return bool(self._unconfirmed) and self._accepted_in == self._session.id

    def _is_drained(self) -> bool:
        return self._is_closing and not self._running

    def _run(self) -> None:
        self._send_answers(self._is_drained, Deadline(None))
        self._send_answers(lambda: not self._unconfirmed, Deadline(self._session.http.timeout))
        if self._unconfirmed:
            message = "grapevine: the daemon lacks the results of %d jobs, which may run again"
            background_log.warning(message, len(self._unconfirmed))
        self._failures.repetitions.flush()
        self._session.end(self)

    def _send_answers(self, is_over: Callable[[], object], deadline: Deadline) -> None:
        session, next_pauses, logged_in = self._session, pauses(), ""
        while True:
            with session.lock:
                self._changed.wait(lambda: self._can_answer() or self._error or is_over(), deadline)
                if self._error or is_over() or not deadline.left():
                    return
                session_id, runs = session.id, self._unconfirmed[:_ANSWERS_MAX]
            if not all(run.is_done for run in runs):
                runs = runs[:_ANSWERS_WITH_ERRORS_MAX]
            body = {"done": [run.job.id for run in runs if run.is_done]}
            if failed := [run for run in runs if not run.is_done]:
                body["failed"] = [run.job.id for run in failed]
                body["errors"] = [run.error for run in failed]
            path = f"sessions/{session_id}/workers/{self._name}/answers"
            try:
                session.http.request("POST", path, body, deadline.at_most(_ANSWER_SECONDS_MAX))
            except Error as error:
                # The stream notices an outage, and logs it.
                if isinstance(error, Refused) and is_final(error) and logged_in != session_id:
                    logged_in = session_id
                    background_log.error("grapevine: cannot report the end of jobs: %s", error)
                deadline.at_most(next(next_pauses)).sleep()
                continue
            next_pauses = pauses()
            with session.lock:
                if session.id == session_id:  # A newer session still needs these answers.
                    del self._unconfirmed[: len(runs)]


class Run:
    """One delivery of a job. Its `with` records the result, and `end` has it sent."""

    def __init__(self, worker: Worker, job: Job) -> None:
        self.worker, self.job, self.is_done = worker, job, False
        self.error = "its task was cancelled before it began"  # Each other failure replaces this.

    def __enter__(self) -> Job:
        _current_run.set(self)
        return self.job

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> bool:
        self.is_done = error is None
        if error is None or self.worker._is_inherited:  # The child of a fork has no such job.
            return False
        self.fail(error)
        self.worker._failures.add(self.job, error)
        return isinstance(error, Exception)

    def fail(self, error: BaseException) -> None:
        """The daemon would refuse a lone surrogate, and with it all answers of the request."""
        encoded = describe(error).encode(errors="backslashreplace")
        self.error = encoded[:_ERROR_BYTES_MAX].decode(errors="ignore")

    def end(self) -> None:
        worker = self.worker
        with worker._session.lock:
            if self in worker._running:
                worker._running.remove(self)
                worker._unconfirmed.append(self)
                worker._changed.notify()


class ThreadWorker(Worker):
    """Keeps its threads, so that a job can use what an earlier one has left in its thread."""

    _runs_at_exit = True

    def __init__(
        self,
        session: Session,
        topic: str,
        group: str,
        function: Callable[[Job], object],
        concurrency: int,
        timeout: float | None,
    ) -> None:
        if not callable(function) or is_of_kind(function, *_DEFERRING_KINDS):
            raise TypeError(
                f"a call of {function!r} would not do the job; pass a plain function, "
                "or use grapevine.aio for a coroutine function"
            )
        super().__init__(session, topic, group, concurrency, timeout)
        self._function = function
        self._arrived: queue.Queue[Run | None] = queue.Queue()
        self._thread_count = 0

    def _start(self, run: Run) -> None:
        if len(self._running) > self._thread_count:
            start_thread("grapevine job", self._work)
            self._thread_count += 1
        self._arrived.put(run)

    def _run(self) -> None:
        super()._run()
        # A job that has just arrived may not be in the queue yet.
        self._changed.wait(lambda: not self._running, Deadline(None))
        for _ in range(self._thread_count):
            self._arrived.put(None)

    def _work(self) -> None:
        while not self._is_inherited and (run := self._arrived.get()):
            try:
                with run as job, renewing_connections():
                    finish(self._function(job))
            except BaseException:  # Such as that of `sys.exit`, which fails only the job.
                if self._is_inherited:
                    raise
            run.end()


_DEFERRING_KINDS = (
    inspect.iscoroutinefunction,
    inspect.isgeneratorfunction,
    inspect.isasyncgenfunction,
)


def is_of_kind(function: object, *kinds: Callable[[object], bool]) -> bool:
    """Also for an object whose `__call__` is such a function."""
    return any(kind(each) for kind in kinds for each in (function, type(function).__call__))


def is_within_job() -> bool:
    """Such a caller must not wait for jobs: it would wait for itself."""
    return bool((run := _current_run.get()) and run in run.worker._running)


def stop_workers(session: Session) -> list[Worker]:
    """Begins to close all workers of the session, and returns them."""
    check_for_fork()
    workers = [part for part in session.parts() if isinstance(part, Worker)]
    for worker in workers:
        worker._stop()
    return workers


# Exit handlers run in reverse order, so jobs end before the publishers that they use are flushed.
@atexit.register
def _close_workers_at_exit() -> None:
    """Otherwise the running jobs would stop in the middle, and run again."""
    workers = [worker for session in list(sessions) for worker in stop_workers(session)]
    seconds = (each._session.http.timeout if each._runs_at_exit else 0 for each in workers)
    deadline = Deadline(max([GRACE_SECONDS, *seconds]))
    for worker in workers:
        if worker._wait_for_end(deadline):
            worker._session.remove(worker)
