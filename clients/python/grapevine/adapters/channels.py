"""A channel layer for Django Channels: see docs/guide/frameworks.md.

Each process publishes the messages for groups to one topic of its application, and those for a
single channel to the topic of that channel's process. The names are in the payload. Consumers of
the sending process get a message directly, so they also get it while the daemon is away.

A process with consumers buffers what it publishes, because an error would end a consumer. A process
without any may be a job that ends at once, so each of its sends waits for the daemon, or raises.

A discard is a message for a name that no channel has, and a sender's notice of a loss is a message
for the group MISSED. Layers of the previous release share these topics during a deploy.

`async_to_sync` makes a loop for each call, so nothing here belongs to a loop. One thread reads the
subscription, and wakes the tasks that wait.
"""

import asyncio
import atexit
import collections
import concurrent.futures
import contextlib
import re
import secrets
import threading
import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

import msgpack  # type: ignore[import]
from channels.exceptions import MessageTooLarge  # type: ignore[import]

from .._background_log import background_log
from .._batch import PAYLOAD_BYTES_MAX
from .._client import Client
from .._errors import Closed, Refused, log
from .._fork import check_for_fork, start_thread, watch_forks
from .._publisher import event_request
from .._session import GRACE_SECONDS
from .._subscription import Subscription
from .._tasks import run_on_thread
from .._values import Event, Missed
from .._waiting import Deadline
from ._confirmed_publish import publish_or_raise
from ._lossy_publisher import RESTART_SECONDS, LossyPublisher

__all__ = ["MISSED", "ChannelLayer"]

MISSED = "grapevine.missed"
"""The channels in this group get a message of this type when messages may have been lost."""

_NOTICE = msgpack.packb({"type": MISSED})
_RETRY_SECONDS = 5
_DISCARD = "discard"
# A topic has 128 bytes, of which "channels." needs 9, and a dot with a process 17.
_NAME_MAX = 102
_CLIENT_OPTIONS = ("overlay", "url", "token", "token_file", "state", "ca", "timeout")
_CHANNEL = re.compile(r".*\.([0-9a-f]{16})![0-9a-f]+", re.DOTALL)  # The group is its process.


@dataclass(eq=False)
class _Channel:
    name: str
    messages: collections.deque[bytes] = field(default_factory=collections.deque)
    groups: set[str] = field(default_factory=set)
    waiters: set[asyncio.Future[None]] = field(default_factory=set)
    was_read: bool = False


class ChannelLayer:
    """Processes with the same `name` hear each other, if they use the same overlay.

    `name` is required. `capacity` limits the unread messages of one channel. The other options are
    those of `Client`.
    """

    extensions = ["groups", "flush"]

    def __init__(self, name: str | None = None, capacity: int = 10_000, **options: Any) -> None:
        if name is None:
            raise TypeError(
                'the channel layer needs a name; write "CONFIG": {"name": "YOUR-APPLICATION"}. '
                'For a running one, see the changelog\'s upgrade step "Names of applications"'
            )
        if not re.fullmatch(r"[\w-]+(\.[\w-]+)?", name, re.ASCII) or len(name) > _NAME_MAX:
            raise ValueError(
                f"the name '{name}' is wrong; use 1 to {_NAME_MAX} letters, digits, - and _, "
                "with at most one dot between them"
            )
        if not isinstance(capacity, int) or capacity < 1:
            raise ValueError(f"the capacity {capacity!r} is wrong; give a positive int")
        if unknown := ", ".join(sorted(options.keys() - _CLIENT_OPTIONS)):
            known = ", ".join(("name", "capacity", *_CLIENT_OPTIONS))
            raise TypeError(f"remove {unknown} from CONFIG; Grapevine's layer knows only {known}")
        self._prefix = f"channels.{name}"
        self._capacity, self._options = capacity, options
        self._init_process()
        watch_forks(self)
        _layers.append(self)

    def _init_process(self) -> None:
        self._lock = threading.RLock()
        self._channels: dict[str, _Channel] = {}
        self._groups: dict[str, set[_Channel]] = {}
        self._client = Client(**self._options)
        self._reader: threading.Thread | None = None
        self._subscription: Subscription | None = None
        self._has_made_channel = False
        self._subscribed = concurrent.futures.Future[None]()
        self._subscribed.set_running_or_notify_cancel()  # A cancelled waiter must not cancel it.
        process = secrets.token_hex(8)
        notice = event_request(f"{self._prefix}.all", msgpack.packb([process, MISSED, _NOTICE]))
        self._publisher = LossyPublisher(self._client._session, notice)
        self._process = process

    def reset_after_fork(self) -> None:
        """The library calls this: a child has none of the channels of its parent."""
        self._process = ""

    async def new_channel(self, prefix: str = "specific") -> str:
        """The channel ends with the calling task, if it has been read by then."""
        self._notice_fork()
        name = f"{prefix.rstrip('.')}.{self._process}!{secrets.token_hex(8)}"
        with self._lock:
            channel = self._channels[name] = _Channel(name)
            self._has_made_channel = True
        if task := asyncio.current_task():
            task.add_done_callback(lambda _: self._remove_if_read(channel))
        await self._start_reader()
        return name

    async def connected(self) -> bool:
        """Whether the subscription at the daemon is open, for a readiness probe.

        The first call opens the subscription. No call waits for more than two seconds.
        """
        self._notice_fork()
        await self._start_reader()
        return self._subscription is not None and self._subscription.is_connected

    async def receive(self, channel: str) -> Any:
        own = self._own(channel)
        own.was_read = True
        while True:
            with self._lock:
                if own.messages:
                    packed = own.messages.popleft()
                    break
                own.waiters.add(waiter := asyncio.get_running_loop().create_future())
            try:
                await waiter
            finally:
                with self._lock:
                    own.waiters.discard(waiter)
        return msgpack.unpackb(packed, strict_map_key=False)

    async def send(self, channel: str, message: dict[str, Any]) -> None:
        await self._send(_process_of(channel), channel, message)

    async def group_send(self, group: str, message: dict[str, Any]) -> None:
        await self._send("all", str(group), message)

    async def group_add(self, group: str, channel: str) -> None:
        own = self._own(channel)
        with self._lock:
            own.groups.add(str(group))
            self._groups.setdefault(str(group), set()).add(own)

    async def group_discard(self, group: str, channel: str) -> None:
        self._notice_fork()
        if (found := _CHANNEL.fullmatch(str(channel))) and found[1] != self._process:
            await self._send(found[1], _DISCARD, {"group": str(group), "channel": channel})
        else:
            self._discard(str(group), channel)

    async def flush(self) -> None:
        """Forgets the messages and groups of this process."""
        self._notice_fork()
        with self._lock:
            self._groups.clear()
            for channel in self._channels.values():
                channel.messages.clear()
                channel.groups.clear()

    def _notice_fork(self) -> None:
        check_for_fork()
        if not self._process:
            self._init_process()

    async def _start_reader(self) -> None:
        with self._lock:
            if not self._reader:
                self._reader = start_thread("grapevine channels", self._read)
        if not self._subscribed.done():
            await asyncio.wait([asyncio.wrap_future(self._subscribed)], timeout=GRACE_SECONDS)

    def _own(self, name: str) -> _Channel:
        self._notice_fork()
        _process_of(name)
        if channel := self._channels.get(name):
            return channel
        raise RuntimeError(
            f"the channel '{name}' has ended, or belongs to another process; "
            "only a consumer itself can read its channel and add it to a group"
        )

    def _discard(self, group: str, channel: str) -> None:
        with self._lock:
            if own := self._channels.get(channel):
                self._leave(group, own)

    def _leave(self, group: str, channel: _Channel) -> None:
        if group in channel.groups:
            channel.groups.remove(group)
            self._groups[group].remove(channel)
            if not self._groups[group]:
                del self._groups[group]

    def _remove_if_read(self, channel: _Channel) -> None:
        with self._lock:
            if channel.was_read:
                self._channels.pop(channel.name, None)
                for group in list(channel.groups):
                    self._leave(group, channel)

    async def _send(self, to: str, name: str, message: dict[str, Any]) -> None:
        self._notice_fork()
        packed = msgpack.packb(message)
        payload = msgpack.packb([self._process, name, packed])
        if len(payload) > PAYLOAD_BYTES_MAX:
            raise MessageTooLarge(f"it has {len(payload)} bytes; send at most {PAYLOAD_BYTES_MAX}")
        self._deliver(to, name, packed)
        topic = f"{self._prefix}.{to}"
        if not self._has_made_channel:
            session, event = self._client._session, event_request(topic, payload)
            await run_on_thread(session, lambda: publish_or_raise(session.http, event))
        elif to == self._process or self._publisher.try_publish(topic, payload):
            await asyncio.sleep(0)  # A loop of sends must let the consumers read.
        else:
            await asyncio.to_thread(self._publisher.publish_or_drop, topic, payload)

    def _read(self) -> None:
        topics = [f"{self._prefix}.all", f"{self._prefix}.{self._process}"]
        session = self._client._session
        while True:
            try:
                try:
                    subscription = Subscription(session, {"topics": topics, "is_adapter": True})
                    session.add(subscription)
                    self._subscription = subscription
                finally:
                    if not self._subscribed.done():
                        self._subscribed.set_result(None)
                for item in subscription:
                    if isinstance(item, Event):
                        self._handle(item)
                        continue
                    if isinstance(item, Missed):  # The subscription logs a gap.
                        cause = subscription.missed_cause or "missed"
                        background_log.warning(
                            "grapevine: channel messages may be lost (%s)", cause
                        )
                    self._deliver("all", MISSED, _NOTICE)
            except Closed:
                return
            except Refused as refusal:
                background_log.error("grapevine: the channel layer gets no messages: %s", refusal)
                time.sleep(_RETRY_SECONDS)

    def _handle(self, event: Event) -> None:
        try:
            sender, name, packed = msgpack.unpackb(event.payload)
            to = event.topic.rpartition(".")[2]
            if sender == self._process:
                return
            if (to, name) == (self._process, _DISCARD):
                self._discard(**msgpack.unpackb(packed))
                return
            if (to, name, packed) == ("all", MISSED, _NOTICE):
                background_log.warning(
                    "grapevine: channel messages may be lost (dropped by their sender)"
                )
            self._deliver(to, name, packed)
        except (ValueError, TypeError) as error:
            background_log.error("grapevine: the event %s is no message: %s", event.id, error)

    def _deliver(self, to: str, name: str, packed: bytes) -> None:
        waiters = collections.defaultdict(list)
        with self._lock:
            channels: Iterable[_Channel] = self._groups.get(name, ())
            if to != "all":
                channels = [self._channels[name]] if name in self._channels else []
            for channel in channels:
                if len(channel.messages) >= self._capacity:
                    self._overflow(channel)
                channel.messages.append(packed)
                while channel.waiters:
                    waiter = channel.waiters.pop()
                    waiters[waiter.get_loop()].append(waiter)
        for loop, futures in waiters.items():
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                loop.call_soon_threadsafe(_wake, futures)

    def _overflow(self, channel: _Channel) -> None:
        background_log.warning(
            "grapevine: the channel %s loses its %d unread messages; read faster, or raise "
            "the capacity",
            channel.name,
            len(channel.messages),
        )
        channel.messages.clear()
        if MISSED in channel.groups:
            channel.messages.append(_NOTICE)


_layers: list[ChannelLayer] = []  # Also those that Channels has dropped, which may still send.


@atexit.register
def _close_at_exit() -> None:
    """Otherwise each command and test run on a host without a daemon would end 30 seconds late."""
    deadline = Deadline(RESTART_SECONDS)
    for layer in _layers:
        if not layer._publisher.wait_until_idle(deadline):
            log.warning(
                "grapevine: the process ends with unsent channel messages: %s",
                layer._publisher.trouble(),
            )
        layer._client.close(timeout=deadline.left())


def _wake(waiters: list[asyncio.Future[None]]) -> None:
    for waiter in waiters:
        if not waiter.done():
            waiter.set_result(None)


def _process_of(channel: str) -> str:
    if found := _CHANNEL.fullmatch(channel):
        return found[1]
    raise NotImplementedError(
        f"'{channel}' is not the channel of a consumer, so it needs a queue, and Grapevine has "
        "none; use a group, or give workers another layer in CHANNEL_LAYERS"
    )
