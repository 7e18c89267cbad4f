"""Separates the child of a fork from the connections of its parent.

A child inherits sockets and locks, but no threads. If it used a socket, it could read an answer
that is meant for another process. If it only kept one open, the daemon would not notice the end of
the parent. So the child closes its copies of all sockets, and every client replaces its locks.

The child connects when it first needs the daemon, because most children never do.
"""

import os
import socket
import threading
import weakref
from collections.abc import Callable
from typing import Protocol, TypeVar

_Socket = TypeVar("_Socket", bound=socket.socket)


class Inherited(Protocol):
    def reset_after_fork(self) -> None:
        """Runs in the child. It must not wait, and must not acquire an inherited lock."""


_lock = threading.RLock()  # Held during a fork, so that the child knows all of its sockets.
_sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()
_watchers: weakref.WeakSet[Inherited] = weakref.WeakSet()
_process_id = os.getpid()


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
    global _process_id
    if _process_id == os.getpid():
        return
    with _lock:
        if _process_id == os.getpid():
            return
        for each in _sockets:
            # `close` would keep the descriptor open for a response that is being read.
            if each.fileno() >= 0:
                os.close(each.detach())
        for watcher in _watchers:
            watcher.reset_after_fork()
        _process_id = os.getpid()


def _after_fork_in_child() -> None:
    _lock.release()
    check_for_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(
        before=_lock.acquire, after_in_parent=_lock.release, after_in_child=_after_fork_in_child
    )
