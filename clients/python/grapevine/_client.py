"""The client."""

import functools
import math
import os
import threading
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Self

from ._background_log import background_log
from ._discovery import Settings
from ._endings import failure_of
from ._errors import Refused
from ._fork import start_thread
from ._http import Http, escape
from ._keys import FollowedKeys, wait_for_copies
from ._lookup import Lookup
from ._publisher import Publisher, close_publishers, event_request, publish_one
from ._queries import Handler, Reply
from ._registration import Registration
from ._session import Session
from ._stop_signals import StopSignals
from ._subscription import Subscription
from ._values import (
    Answer,
    Check,
    Entry,
    Health,
    Job,
    Json,
    Member,
    Query,
    QueryResult,
    bytes_at,
    check_body,
    read,
    read_entry,
    read_record,
    to_base64,
    to_bytes,
)
from ._waiting import TO_THREAD, Deadline, Steps, run_blocking, task_call
from ._wire import Raw
from ._worker import ThreadWorker, Worker, is_within_job, stop_workers


class Client:
    """One overlay of the daemon of this host, which need not run yet. Threads can share it.

    What is not given comes from GRAPEVINE_URL, GRAPEVINE_TOKEN and so on, or from the daemon's
    files. A call waits up to `timeout` seconds for a daemon that is away or busy.
    """

    def __init__(
        self,
        overlay: str | None = None,
        *,
        url: str | None = None,
        token: str | None = None,
        token_file: str | os.PathLike[str] | None = None,
        state: str | os.PathLike[str] | None = None,
        ca: str | os.PathLike[str] | None = None,
        timeout: float = 30,
    ) -> None:
        settings = Settings(
            overlay=overlay, url=url, token=token, token_file=token_file, state=state, ca=ca
        )
        self._http = Http(settings, timeout)
        self._session = Session(self._http)

    def close(self, *, timeout: float | None = None) -> None:
        """Waits for running jobs, flushes publishers, and ends all else that it has made."""
        self._close(None, timeout)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        self._close(error, None)

    def ready(self) -> None:
        """Waits until the daemon has all registrations and subscriptions of this client."""
        self._session.wait_until_ready(self._http.deadline())

    def request(self, method: str, path: str, body: object = None) -> Any:
        """Any route, with JSON both ways. A path without a leading / is below the overlay."""
        return self._http.request(method, path, body)

    def publish(self, topic: str, payload: str | bytes = b"", after: Sequence[str] = ()) -> str:
        """Returns the id of the event. Waits while a member cannot keep up."""
        event = event_request(topic, payload, _texts(after))
        return publish_one(self._session, event, self._http.deadline())

    def publisher(self) -> Publisher:
        """For many events: it buffers them, and sends them in batches."""
        return Publisher(self._session)

    def subscribe(
        self,
        *topics: str | Sequence[str],
        members: bool = False,
        records: bool = False,
        keys: Sequence[str] | None = None,
        services: Sequence[str] | None = None,
        cursor: str | None = None,
        from_oldest: bool = False,
    ) -> Subscription:
        """Follows patterns of topics, prefixes of keys, and so on. With none: all events.

        Raises ValueError if it is given only empty lists.
        """
        patterns = [pattern for each in topics for pattern in _texts(each)]
        prefixes, names = (_texts(() if each is None else each) for each in (keys, services))
        has_others = members or records or prefixes or names
        if not (patterns or has_others) and (topics or keys is not None or services is not None):
            raise ValueError(
                "the lists of the subscription are empty; name something, or '>' for all topics"
            )
        wanted: Json = {
            "topics": patterns,
            "members": members,
            "records": records,
            "state": prefixes,
            "services": names,
            "events": bool(patterns) or not has_others,
            "from": "oldest" if from_oldest else "now",
        }
        if cursor:
            wanted["cursor"] = cursor
        self._session.add(subscription := Subscription(self._session, wanted))
        return subscription

    def register(
        self,
        name: str,
        port: int = 0,
        *,
        id: str = "",
        address: str = "",
        tags: Sequence[str] = (),
        metadata: Mapping[str, str] | None = None,
        weight: int = 1,
        status: Health = "passing",
        checks: Sequence[Check] = (),
        needs: int = 0,
        policy: str = "",
        external: bool = False,
    ) -> Registration:
        """Lists an instance while this process runs. Its id is NAME-PORT unless given.

        With `needs`, it is a problem if the service has fewer available instances. `policy` says
        which instances readers use, such as "near" or "tag:primary,tag:standby". With `external`
        it runs at `address`, and all hosts that register it are listed as one instance.
        """
        wanted: Json = {
            "name": name,
            "port": port,
            "id": id,
            "address": address,
            "tags": _texts(tags),
            "metadata": dict(metadata or {}),
            "weight": weight,
            "status": status,
            "checks": [check_body(each) for each in checks],
        }
        # Empty values are left out: the daemon has defaults for them.
        optional = {"needs": needs, "policy": policy, "external": external}
        wanted |= {key: value for key, value in optional.items() if value}
        self._session.add(registration := Registration(self._session, wanted))
        return registration

    def lookup(self, name: str, tags: Sequence[str] = ()) -> Lookup:
        """Keeps a copy of the available instances with all these tags. Equal lookups share it."""
        lookup = Lookup(self._session, name, _texts(tags))
        with lookup._opening(self._http.deadline()) as waits:
            for wait in waits:
                lookup._wait(*wait)
        return lookup

    def members(self) -> list[Member]:
        return [read(Member, each) for each in self.request("GET", "members")["members"]]

    def record(self, member: str = "") -> dict[str, str]:
        """The record of the member with this name or id, or of this one."""
        answer = self.request("GET", f"members/{escape(member)}/record" if member else "record")
        return {key: value or "" for key, value in read_record(answer["items"]).items()}

    def set_record(self, key: str, value: str) -> None:
        self.request("PUT", f"record/{escape(key)}", {"value": value})

    def delete_record(self, key: str) -> None:
        self._on_key("DELETE", f"record/{escape(key)}")

    def get(self, key: str) -> Entry | None:
        """A key of the shared map."""
        return run_blocking(self._get(key, self._http.deadline()))

    def follow(self, prefix: str, *, saved: bool = False) -> FollowedKeys:
        """Waits for the present keys that begin with `prefix`, and keeps a copy of them current.

        With `saved` it begins after a second at most with the copy that an earlier process has
        saved. Without one, it waits only for a daemon that is slow. That file is not encrypted.
        """
        keys = FollowedKeys(self._session, prefix, saved)
        keys._open()
        return keys

    def put(self, key: str, value: str | bytes, ttl: float | None = None) -> Entry:
        """With `ttl` the value expires after so many seconds.

        It waits up to a second until the followed keys of this client have the write.
        """
        return run_blocking(self._put(key, value, ttl, self._http.deadline()))

    def add(self, key: str, amount: int = 1) -> Entry:
        """Changes a counter."""
        return self._change(key, {"subtract" if amount < 0 else "add": abs(amount)})

    def change_set(self, key: str, add: Sequence[str] = (), remove: Sequence[str] = ()) -> Entry:
        return self._change(key, {"elements_add": _texts(add), "elements_remove": _texts(remove)})

    def delete(self, key: str) -> None:
        self._on_key("DELETE", f"state/{escape(key)}")

    def entries(self, prefix: str = "") -> list[Entry]:
        """All keys of the shared map that begin with `prefix`, sorted."""
        found: list[Entry] = []
        after, deadline = "", self._http.deadline()
        while after is not None:
            query = f"raw=1&limit=1000&prefix={escape(prefix)}&after={escape(after)}"
            page = self._http.request("GET", f"state?{query}", None, deadline)
            found += filter(None, (self._whole(data, deadline) for data in page["entries"]))
            after = page["next"]
        return found

    def ask(
        self,
        name: str,
        payload: str | bytes = b"",
        *,
        where: Sequence[str] = (),
        timeout: float = 2,
    ) -> QueryResult:
        """Asks all members, or those that match conditions such as "dc=fra"."""
        deadline = self._http.deadline(timeout)
        return run_blocking(self._ask(name, payload, where, timeout, deadline))

    def serve(self, name: str, answer: Callable[[Query], str | bytes]) -> Handler:
        """Answers the queries of this name, each on a thread."""

        def run(reply: Reply) -> None:
            with reply as query:
                run_blocking(reply.send(answer(query), self._http.deadline()))

        def start(reply: Reply) -> None:
            threading.Thread(target=run, args=[reply], daemon=True).start()

        return self._serve(name, start)

    def work(
        self,
        topic: str,
        group: str,
        function: Callable[[Job], object],
        *,
        concurrency: int = 1,
        timeout: float | None = None,
    ) -> Worker:
        """Joins a group, of which one worker gets each event of the pattern `topic` as a job.

        The function runs on up to `concurrency` threads. Returning finishes the job, and raising
        fails it, so that it comes again. A returned future is waited for. A job that takes more
        than `timeout` seconds also goes to another worker, but is not interrupted here.
        """
        return ThreadWorker(self._session, topic, group, function, concurrency, timeout)._open()

    def run_worker(
        self,
        topic: str,
        group: str,
        function: Callable[[Job], object],
        *,
        concurrency: int = 1,
        timeout: float | None = None,
    ) -> None:
        """Runs `work` until SIGTERM or Ctrl-C. Then it closes the client, which waits for all jobs.

        Call it on the main thread. It raises if the daemon refuses the worker.
        """
        session = self._session
        with StopSignals(lambda: session.changed.notify()) as stop, self:
            worker = self.work(topic, group, function, concurrency=concurrency, timeout=timeout)
            session.changed.wait(lambda: stop.has_arrived or worker._has_ended(), Deadline(None))

    def declare(self, topic: str, group: str, *, from_now: bool = False) -> None:
        """Makes a group store its jobs, also before its first worker. Repeating it does no harm.

        With `from_now`, a new group skips the events that were published before.
        """
        path, body = f"groups/{escape(group)}", {"topic": topic, "from_now": from_now}
        deadline = self._http.deadline()
        attempt = functools.partial(self._http.request_once, "PUT", path, body, deadline)
        self._http.repeat("GET", attempt, deadline)  # This PUT is as safe to repeat as a GET.

    def _serve(self, name: str, start: Callable[[Reply], object]) -> Handler:
        self._session.add(handler := Handler(self._session, name, start))
        return handler

    def _ask(
        self, name: str, payload: str | bytes, where: Sequence[str], timeout: float, until: Deadline
    ) -> Steps[QueryResult]:
        body = {
            "name": name,
            "payload_base64": to_base64(payload),
            "filter": _texts(where),
            "timeout_ms": math.ceil(timeout * 1000),
        }
        result = yield from self._http.request_steps("POST", "queries", body, until)
        answers = [
            Answer(each["member"]["name"], bytes_at(each, "payload") or b"")
            for each in result["answers"]
        ]
        return QueryResult(answers, {each["name"]: each["reason"] for each in result["missing"]})

    def _close(self, error: BaseException | None, timeout: float | None) -> None:
        workers = stop_workers(self._session)
        if workers and is_within_job():
            start_thread("grapevine close", lambda: self._close(error, timeout))
            return
        deadline = Deadline.of_call(math.inf if timeout is None else timeout)
        try:
            for worker in workers:
                worker._wait_for_end(deadline)
            close_publishers(self._session, deadline)
        finally:
            if timeout and not task_call.get(None):  # A task's timeout counts from its call anyway.
                timeout = deadline.left()
            self._session.begin_close(failure_of(error), timeout)()
            background_log.flush(deadline)

    def _change(self, key: str, body: Json) -> Entry:
        return read_entry(self.request("PUT", f"state/{escape(key)}", body))

    def _put(
        self, key: str, value: str | bytes, ttl: float | None, deadline: Deadline
    ) -> Steps[Entry]:
        path, value = f"state/{escape(key)}", to_bytes(value)
        query = "?with_value=0" + ("" if ttl is None else f"&ttl_ms={math.ceil(ttl * 1000)}")
        data = yield from self._http.request_steps("PUT", path + query, Raw(value), deadline)
        written = read_entry({**data, "value": value})
        get = functools.partial(self._on_key, "GET", f"{path}?raw=1")
        yield from wait_for_copies(self._session, written, get, deadline)
        return written

    def _get(self, key: str, deadline: Deadline) -> Steps[Entry | None]:
        data = yield from self._on_key_steps("GET", f"state/{escape(key)}?raw=1", deadline)
        if data and data.get("element_count"):  # A set can have further pages.
            yield TO_THREAD
        return self._whole(data, deadline)

    def _whole(self, data: Json | None, deadline: Deadline) -> Entry | None:
        """Reads the further pages of a set, which can be deleted or replaced meanwhile."""
        if data and data.get("element_count", 0) > len(data.get("elements", ())):
            path = f"state/{escape(data['key'])}?raw=1&elements_after="
            elements: list[str] = []
            while data and data.get("elements"):
                elements += data["elements"]
                data = self._on_key("GET", path + escape(elements[-1]), deadline)
            if data and data["type"] == "set":
                data.update(elements=elements, element_count=len(elements))
        return read_entry(data) if data else None

    def _on_key(self, method: str, path: str, deadline: Deadline | None = None) -> Any:
        return run_blocking(self._on_key_steps(method, path, deadline or self._http.deadline()))

    def _on_key_steps(self, method: str, path: str, deadline: Deadline) -> Steps[Any]:
        """None if the key does not exist."""
        try:
            return (yield from self._http.request_steps(method, path, None, deadline))
        except Refused as refused:
            if (refused.status, refused.field) != (404, "key"):
                raise
            return None


def _texts(given: Sequence[str]) -> list[str]:
    """A single text is a sequence too, but nobody means its letters."""
    return [given] if isinstance(given, str) else list(given)
