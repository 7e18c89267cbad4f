"""The publisher of the channel layer, whose callers must not wait long for an absent daemon."""

import contextlib
import time
from collections.abc import Iterator
from typing import Any

from .._background_log import background_log
from .._errors import Error, Refused, Unavailable
from .._fork import start_thread
from .._http import Http
from .._publisher import EventRequest, Publisher, publish_one
from .._session import Session
from .._waiting import Deadline

RESTART_SECONDS = 4  # A caller waits this long for a daemon that restarts.
_PROBE_SECONDS = 1  # The last part of that wait, in which a silent daemon can show that it runs.
_NOTICE_PAUSE_SECONDS = 0.5  # The longest pause between the attempts of a request.


class LossyPublisher(Publisher):
    """Drops what does not fit while the daemon is away, and publishes a notice after each loss.

    The notice follows all events that are older than the loss, because a receiver that has loaded
    its state again must not get an outdated event afterwards. One notice covers all losses so far.
    """

    def __init__(self, session: Session, notice: EventRequest) -> None:
        self._notice = notice
        super().__init__(session)

    def reset_after_fork(self) -> None:
        super().reset_after_fork()
        self._silent_since = 0.0  # The daemon's last answer, or the start of the wait for one.
        self._trouble = ""  # Why the last attempt has failed, if the daemon is away.
        self._notice_after: int | None = None  # A notice is due when so many events are settled.
        self._is_announcing = False
        self._is_loss_logged = False

    def publish_or_drop(self, topic: str, payload: bytes) -> None:
        """While the buffer is full, it waits for a daemon that answers."""
        signal = self._signal()
        while True:
            left = self._silent_since + RESTART_SECONDS - time.monotonic()
            deadline = Deadline(left if self._trouble else left - _PROBE_SECONDS)
            if signal.wait(lambda: self.try_publish(topic, payload), deadline):
                return
            if not self._trouble:
                self._probe()
            elif time.monotonic() >= self._silent_since + RESTART_SECONDS:
                cause = f"the buffer is full, and the daemon has been away for {RESTART_SECONDS} s"
                self._record_loss(self._accepted, f"{cause}: {self._trouble}")
                return

    def wait_until_idle(self, deadline: Deadline) -> bool:
        """Waits for all earlier events, and for the notice of their loss."""
        is_settled = self._wait_until_settled(deadline)
        return is_settled and self._changed.wait(lambda: not self._is_announcing, deadline)

    def trouble(self) -> str:
        """Why the daemon takes nothing, with its socket."""
        return with_socket(self._session.http, self._trouble or self._session.trouble())

    def _wake_thread(self) -> None:
        is_outage_continued = self._trouble and self._has_thread
        if self._settled == self._accepted and not is_outage_continued:
            self._silent_since, self._trouble = time.monotonic(), ""
        super()._wake_thread()

    def _probe(self) -> None:
        """A daemon that hangs is silent, but so is one that holds a batch for a slow member."""
        with contextlib.suppress(Error), self._noting_outcome():
            self._session.http.request_once("GET", "/v1/health", None, Deadline(_PROBE_SECONDS))

    def _attempt(self, path: str, body: object, deadline: Deadline) -> Any:
        with self._noting_outcome():
            return super()._attempt(path, body, deadline)

    @contextlib.contextmanager
    def _noting_outcome(self) -> Iterator[None]:
        trouble = ""
        try:
            yield
        except Error as error:
            trouble = str(error) if _is_absence(error) else ""
            raise
        finally:
            if not trouble:
                self._silent_since = time.monotonic()
            self._trouble = trouble

    def _settle(self, count: int, error: Exception | None) -> None:
        if error:
            self._record_loss(self._settled + count, str(error))
        elif self._notice_after is not None:
            self._start_announcing()
        super()._settle(count, error)

    def _record_loss(self, event_count: int, cause: str) -> None:
        with self._changed.lock:
            self._notice_after = max(self._notice_after or 0, event_count)
            was_logged, self._is_loss_logged = self._is_loss_logged, True
            self._start_announcing()
        if not was_logged:
            cause = with_socket(self._session.http, cause)
            background_log.error("grapevine: other processes lose channel messages: %s", cause)

    def _start_announcing(self) -> None:
        # Python 3.12 starts no thread while the program ends.
        with self._changed.lock, contextlib.suppress(RuntimeError):
            if not self._is_announcing:
                start_thread("grapevine notice", self._announce)
                self._is_announcing = True

    def _announce(self) -> None:
        """A refused notice stays due until the next event is settled."""
        http, is_refused = self._session.http, False
        while True:
            with self._changed.lock:
                if self._notice_after is None or is_refused:
                    self._is_announcing = False
                    self._changed.notify()
                    return
                self._changed.wait(
                    lambda: self._settled >= (self._notice_after or 0), Deadline(None)
                )
                self._notice_after = None
            try:
                publish_one(self._session, self._notice, http.deadline())
                self._is_loss_logged = False
            except Exception as error:
                with self._changed.lock:
                    self._notice_after = self._notice_after or 0
                is_busy = isinstance(error, Refused) and error.status == 429
                is_refused = not (is_busy or _is_absence(error))
                if not is_refused:
                    http.pause(Deadline(_NOTICE_PAUSE_SECONDS))


def with_socket(http: Http, cause: str) -> str:
    try:
        url = http.settings.find().url
    except Exception:  # The requests fail with the same error, so the cause has it.
        return cause
    return cause if url in cause else f"{cause} (at {url})"


def _is_absence(error: Exception) -> bool:
    return isinstance(error, Unavailable) or (isinstance(error, Refused) and error.status == 503)
