"""Renews Django's database connections around jobs, if the program uses Django.

Django does so only around requests. A worker would keep a connection that its server has closed,
and fail every job from then on.
"""

import contextlib
import importlib
import os
import sys
from collections.abc import Callable, Iterator
from typing import Any

from ._errors import log


@contextlib.contextmanager
def renewing_connections() -> Iterator[None]:
    """For a job that has its thread, and so its connections, to itself."""
    process_id = os.getpid()
    _for_each_connection(_close_if_old, _close_if_dead)
    try:
        yield
    finally:
        if os.getpid() == process_id:  # The child of a fork would end the parent's connection.
            _for_each_connection(_close_if_old)


async def close_dead_connections() -> None:
    """Tasks share one thread and its connections, so another job may be using a living one."""
    if _connections():
        sync_to_async = importlib.import_module("asgiref.sync").sync_to_async
        await sync_to_async(_for_each_connection)(_close_if_dead)


def _connections() -> Any:
    settings = getattr(sys.modules.get("django.conf"), "settings", None)
    is_configured = settings is not None and settings.configured
    return getattr(sys.modules.get("django.db"), "connections", None) if is_configured else None


def _for_each_connection(*steps: Callable[[Any], None]) -> None:
    """A failure here must not repeat a job that has done its work."""
    if not (connections := _connections()):
        return
    for alias in connections:
        try:
            for step in steps:
                if connections[alias].connection is not None:
                    step(connections[alias])
        except Exception as error:
            log.warning("grapevine: cannot renew the database connection '%s': %r", alias, error)


def _close_if_old(connection: Any) -> None:
    connection.close_if_unusable_or_obsolete()


def _close_if_dead(connection: Any) -> None:
    """With CONN_MAX_AGE, Django would notice only after a job has failed."""
    if not connection.in_atomic_block and not connection.is_usable():
        connection.close()
