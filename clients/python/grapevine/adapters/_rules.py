"""What the adapters have in common."""

import collections
import contextlib
import errno
import re
import socket

from .._balancer import HungUp
from .._errors import NoAnswer
from .._lookup import Lookup
from .._session import Session
from .._values import T

NAMES_MAX = 128
IDEMPOTENT_METHODS = frozenset(["GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE"])
DEFAULT_PORTS = {"http": 80, "https": 443}
SMALL_BODY_BYTES_MAX = 32 << 10  # Half of the first receive window of Linux.
_CONNECT_SECONDS_MAX = 2
_CAUSES_MAX = 8  # Nothing special in this value.


def _tcp_options(**values: int) -> list[tuple[int, int, int]]:
    known = (name for name in values if hasattr(socket, name))
    return [(socket.IPPROTO_TCP, getattr(socket, name), values[name]) for name in known]


# The kernel of a living host answers these probes, however slow the instance is.
_PROBES = [
    (socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1),
    *_tcp_options(TCP_NODELAY=1, TCP_KEEPIDLE=1, TCP_KEEPINTVL=1, TCP_KEEPCNT=3),
]
_PROBES_AND_TIMEOUT = _PROBES + _tcp_options(TCP_USER_TIMEOUT=3000)


def socket_options(has_small_body: bool) -> list[tuple[int, int, int]]:
    """TCP_USER_TIMEOUT would also end a large upload that a living instance reads late."""
    return _PROBES_AND_TIMEOUT if has_small_body else _PROBES


def copy(given: T) -> T:
    """`copy.copy` would drop attributes of requests and adapters."""
    made = object.__new__(type(given))
    vars(made).update(vars(given))
    return made


def is_service(authority: str) -> bool:
    return "." not in authority and ":" not in authority and authority not in ("", "localhost")


def without_port(location: str, name: str, port: int) -> str:
    """nginx builds a redirect from the name and its own port, and that URL would go to DNS."""
    pattern = r"((?:https?:)?//(?:[^/?#]*@)?([^/?#:]+)):([0-9]+)([/?#].*)?"
    found = re.fullmatch(pattern, location, re.IGNORECASE)
    if found and (found[2].lower(), found[3]) == (name, str(port)):
        return found[1] + (found[4] or "")
    return location


def connect_seconds(given: float | None) -> float:
    return _CONNECT_SECONDS_MAX if given is None else min(given, _CONNECT_SECONDS_MAX)


def call_seconds(connect: float | None, read: float | None) -> float | None:
    """Both HTTP clients have timeouts only for the steps of a request."""
    return None if read is None else max(connect or 0, read)


def broken(error: BaseException, is_timeout: bool) -> NoAnswer | None:
    """None for the caller's own timeout, which has the same class as that of TCP."""
    cause: BaseException | None = error
    for _ in range(_CAUSES_MAX):
        if cause is None:
            break
        if isinstance(cause, OSError) and cause.errno in (errno.ETIMEDOUT, errno.EHOSTUNREACH):
            return NoAnswer()
        if isinstance(cause, TimeoutError):
            return None
        cause = cause.__cause__ or cause.__context__
    return None if is_timeout else HungUp()


class RecentLookups:
    """Keeps the lists of the names that were used last."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._kept = collections.OrderedDict[str, Lookup]()  # The oldest comes first.

    def borrow(self, name: str) -> contextlib.AbstractContextManager[Lookup]:
        """Does not wait. The usual case takes no lock."""
        try:
            self._kept.move_to_end(name)
            known = self._kept[name]
            if known._list.is_current() and not known._list._error and len(self._kept) < NAMES_MAX:
                return contextlib.nullcontext(known)
        except KeyError:
            pass
        # The name could be displaced during this call, which therefore gets a lookup of its own.
        lookup = Lookup(self._session, name)
        with self._session.lock:
            kept = self._kept.pop(name, None)
            if kept is None or kept._list is not lookup._list:  # A refusal has ended the old one.
                kept = Lookup(self._session, name)
            self._kept[name] = kept
            if len(self._kept) > NAMES_MAX:
                self._kept.popitem(last=False)[1].close()
        return lookup

    def close(self) -> None:
        kept, self._kept = self._kept, collections.OrderedDict()
        for lookup in list(kept.values()):
            lookup.close()
