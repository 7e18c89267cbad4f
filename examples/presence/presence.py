"""Tells each worker of an application which users are online at any worker."""

import collections
import json
import threading
import uuid
from collections.abc import Iterable

import grapevine


class Presence:
    """Make one in each worker, after the fork. It ends with its client."""

    def __init__(self, client: grapevine.Client, name: str = "presence") -> None:
        self._topic, self._id = name, uuid.uuid4().hex
        self._lock = threading.Lock()  # Also keeps the events in the order of the changes.
        self._connections = collections.Counter[str]()  # Of this worker, by user.
        self._users: dict[str, set[str]] = {}  # Of the other workers, by their ids.
        self._publisher = client.publisher()
        events = client.subscribe(name)
        client.register(name, id=self._id)
        threading.Thread(target=self._follow_events, args=[events], daemon=True).start()
        workers = client.lookup(name)
        threading.Thread(target=self._follow_workers, args=[workers], daemon=True).start()

    def join(self, user: str) -> None:
        """Call it for each connection of the user, and `leave` when that ends."""
        with self._lock:
            self._connections[user] += 1
            self._publish("join", [user])

    def leave(self, user: str) -> None:
        with self._lock:
            self._connections[user] -= 1
            if self._connections[user] <= 0:
                del self._connections[user]
                self._publish("leave", [user])

    def online(self) -> set[str]:
        with self._lock:
            return set(self._connections).union(*self._users.values())

    def _publish(self, kind: str, names: Iterable[str]) -> None:
        self._publisher.publish(self._topic, json.dumps([self._id, kind, list(names)]))

    def _follow_workers(self, workers: grapevine.Lookup) -> None:
        """A worker that dies publishes nothing, but it leaves the list."""
        for instances in workers:
            listed = {each.id for each in instances} - {self._id}
            with self._lock:
                if new := listed - self._users.keys():
                    self._publish("ask", new)
                self._users = {worker: self._users.get(worker, set()) for worker in listed}

    def _follow_events(self, events: grapevine.Subscription) -> None:
        for item in events:
            with self._lock:
                if isinstance(item, grapevine.Event):
                    self._handle(*json.loads(item.payload))
                else:  # Events may be lost, in either direction.
                    self._publish("ask", self._users)
                    self._publish("all", self._connections)

    def _handle(self, worker: str, kind: str, names: list[str]) -> None:
        if kind == "ask" and self._id in names:
            self._publish("all", self._connections)
        elif worker in self._users:
            if kind == "all":
                self._users[worker] = set(names)
            elif kind == "join":
                self._users[worker].update(names)
            elif kind == "leave":
                self._users[worker].difference_update(names)
