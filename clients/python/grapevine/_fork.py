"""Separates the child of a fork from the connections of its parent.

A child inherits sockets and locks, but no threads. If it used a socket, it could read an answer
that is meant for another process. If it only kept one open, the daemon would not notice the end of
the parent. So the child closes its copies of all sockets, and every client replaces its locks.

The child connects when it first needs the daemon, because most children never do.

gevent and eventlet may patch `threading` after the import, or after the fork as in gunicorn. Locks
from before that do not exclude one greenlet from another, so the process replaces them if the
library has no thread there yet.
"""

import contextvars
import os
import socket
import threading
import time
import weakref
from collections.abc import Callable
from typing import Protocol, TypeVar

from ._errors import log

_WATCH_SECONDS = 10  # A program that goes into the background ends its parent sooner.
_Socket = TypeVar("_Socket", bound=socket.socket)


class Inherited(Protocol):
    def reset_after_fork(self) -> None:
        """Runs in the child. It must not wait, and must not acquire an inherited lock."""


_lock = threading.RLock()  # Held during a fork, so that the child knows all of its sockets.
_sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()
_watchers: weakref.WeakSet[Inherited] = weakref.WeakSet()
_process_id = os.getpid()
_lock_factory: object = threading.Lock  # What has made the locks, until the first thread starts.
parents_instances: dict[str, int] = {}  # The processes that have them, by service.


class _InheritedThread(BaseException):
    """Ends a thread of the library in the child of a fork."""


_thread_process_id = contextvars.ContextVar[int]("thread_process_id", default=0)


def start_thread(name: str, work: Callable[[], object]) -> threading.Thread:
    """Starts a thread that works only for this process."""
    global _lock_factory
    process_id, _lock_factory = os.getpid(), None

    def run() -> None:
        _thread_process_id.set(process_id)
        try:
            end_inherited_thread()
            work()
        except _InheritedThread:
            # The fork has removed the thread from Python's list, and its end would print an error.
            threading.current_thread()

    # Where threads inherit context variables, this one would keep the deadline of its caller.
    thread = threading.Thread(target=contextvars.Context().run, args=[run], name=name, daemon=True)
    thread.start()
    return thread


def end_inherited_thread() -> None:
    """Follows each wait. The threads of gevent survive a fork, and would do all work twice."""
    if (process_id := _thread_process_id.get()) and process_id != os.getpid():
        raise _InheritedThread


def private_socket(make: Callable[[], _Socket]) -> _Socket:
    """Returns a socket that children close. `make` must not block, because it delays forks."""
    with _lock:
        _sockets.add(made := make())
        return made


def watch_forks(watcher: Inherited) -> None:
    check_for_fork()
    with _lock:
        _watchers.add(watcher)


def check_for_fork() -> None:
    """Clients also call this before they act, because a fork in C code runs no Python hooks."""
    global _process_id, _lock_factory
    if _process_id == os.getpid() and (not _lock_factory or _lock_factory is threading.Lock):
        return
    with _lock:
        if _process_id == os.getpid() and _lock_factory in (None, threading.Lock):
            return
        for each in _sockets:
            # `close` would keep the descriptor open for a response that is being read.
            if each.fileno() >= 0:
                os.close(each.detach())
        for watcher in _watchers:
            watcher.reset_after_fork()
        _process_id, _lock_factory = os.getpid(), threading.Lock


def _after_fork_in_child() -> None:
    parent_id = _process_id
    _lock.release()
    _thread_process_id.set(0)  # The thread that forks runs code of the application.
    check_for_fork()
    if parents_instances:
        threading.Thread(
            target=_warn_if_orphaned, args=[parent_id], name="grapevine fork", daemon=True
        ).start()


def _warn_if_orphaned(parent_id: int) -> None:
    """The child cannot adopt the instances: it may as well be the worker of a crashed server."""
    end = time.monotonic() + _WATCH_SECONDS
    while parents_instances and time.monotonic() < end:
        time.sleep(0.5)
        for name, process_id in parents_instances.copy().items():
            if _has_ended(process_id, parent_id) and parents_instances.pop(name, 0):
                log.warning(
                    "grapevine: the instance of '%s' is no longer listed, because the process that "
                    "registered it has ended; a program that daemonizes must register after its "
                    "last fork",
                    name,
                )
    # A patch of gevent changes the id of this thread, whose end would then print an error.
    threading.current_thread()


def _has_ended(process_id: int, parent_id: int) -> bool:
    """Opens no file, because a program that daemonizes closes and reuses all descriptors."""
    if process_id == parent_id:
        return os.getppid() != parent_id  # This also notices a zombie.
    try:
        os.kill(process_id, 0)
    except OSError as error:
        return isinstance(error, ProcessLookupError)
    return False


if hasattr(os, "register_at_fork"):
    # The patch of eventlet replaces `_lock`, so the hooks must not be its bound methods.
    os.register_at_fork(
        before=lambda: _lock.acquire(),
        after_in_parent=lambda: _lock.release(),
        after_in_child=_after_fork_in_child,
    )
