"""Obeys the lines of the conformance suite. With --asyncio it uses grapevine.aio."""

import asyncio
import collections
import concurrent.futures
import contextlib
import ctypes
import inspect
import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import grapevine
import grapevine.aio
import grapevine.testing

IS_ASYNC = "--asyncio" in sys.argv
Client: Any = grapevine.aio.Client if IS_ASYNC else grapevine.Client


async def done(result: Any) -> Any:
    return await result if inspect.isawaitable(result) else result


def in_seconds(given: dict[str, Any]) -> dict[str, Any]:
    return {
        key.removesuffix("_ms"): value / 1000 if key.endswith("_ms") else value
        for key, value in given.items()
    }


def describe(value: object) -> str:
    match value:
        case bytes():
            return value.decode("latin-1")
        case grapevine.Event(topic=topic, payload=payload):
            return f"event {topic} {describe(payload)}"
        case grapevine.Gap(first=first, last=last):
            return f"gap {first} {last}"
        case grapevine.Missed(reason):
            return f"missed {reason}"
        case grapevine.MemberChange(kind, member):
            return f"member {kind} {member.name}"
        case grapevine.RecordChange(changes=changes):
            return "record " + ",".join(
                f"{key}={describe(changes[key])}" for key in sorted(changes)
            )
        case grapevine.KeyChange(key, entry):
            return f"key {key} {describe(entry)}"
        case grapevine.ServiceChange(kind, instance):
            return f"service {kind} {describe(instance)}"
        case grapevine.Instance():
            return f"{value.id}@{value.host}:{value.port}"
        case grapevine.Reader():
            return f"{value.host} {value.kind} {value.count} {value.state}"
        case grapevine.Entry(type="set", elements=elements):
            return ",".join(elements or [])
        case grapevine.Entry():
            return describe(value.count if value.type == "counter" else value.value)
    return "none" if value is None else str(value)


def echo(query: grapevine.Query) -> bytes:
    if query.text == "fail":
        raise RuntimeError("asked to fail")
    return f"{query.sender} asks ".encode() + query.payload


async def echo_later(query: grapevine.Query) -> bytes:
    return echo(query)


class Jobs:
    """What the workers of one group have done."""

    def __init__(self) -> None:
        self.begun: list[str] = []
        self.overdue: set[str] = set()
        self.running = self.peak = 0
        self.lock = threading.Lock()

    @contextlib.contextmanager
    def noting(self, job: grapevine.Job, gates: str) -> Iterator[Callable[[], bool]]:
        """Gives a function that says whether the job must still wait."""

        def is_held() -> bool:
            if job.overdue:
                with self.lock:
                    self.overdue.add(job.text)
            return not os.path.exists(f"{gates}/{job.text}")

        with self.lock:
            self.begun.append(f"{describe(job.payload)} {job.attempt}")
            self.running += 1
            self.peak = max(self.peak, self.running)
        try:
            if job.attempt == 1 and job.text.startswith("fail"):
                raise RuntimeError(f"asked to {job.text}")
            if job.attempt == 1 and job.text == "block":
                ctypes.PyDLL(None).sleep(47)  # This keeps the interpreter's lock.
            holds = job.attempt == 1 and job.text.startswith("hold")
            yield lambda: holds and is_held()
        finally:
            with self.lock:
                self.running -= 1

    def function(self, gates: str, returns: str) -> object:
        def work(job: grapevine.Job) -> None:
            with self.noting(job, gates) as is_held:
                while is_held():
                    time.sleep(0.01)

        async def work_later(job: grapevine.Job) -> None:
            with self.noting(job, gates) as is_held:
                while is_held():
                    await asyncio.sleep(0.01)

        def begin(job: grapevine.Job) -> object:
            if returns == "generator":
                return (each for each in map(work, [job]))
            if IS_ASYNC:
                return asyncio.create_task(work_later(job))
            return concurrent.futures.ThreadPoolExecutor().submit(work, job)

        async def begin_later(job: grapevine.Job) -> object:
            return begin(job)

        if returns:
            return begin_later if IS_ASYNC else begin
        return work_later if IS_ASYNC else work


async def next_item(subscription: Any) -> Any:
    return await anext(subscription, None) if IS_ASYNC else next(subscription, None)


async def tally(subscription: Any, first: int, last: int, size: int) -> list[str]:
    kinds: list[str] = []
    while first <= last:
        item = await next_item(subscription)
        if isinstance(item, grapevine.Event) and item.text == str(first).zfill(size):
            first += 1
        elif isinstance(item, grapevine.Gap) and item.first == first:
            first = item.last + 1
        elif not isinstance(item, grapevine.Missed):
            return [*kinds, f"wrong at {first}"]
        if [kind := type(item).__name__.lower()] != kinds[-1:]:
            kinds.append(kind)
    return kinds


async def call(lookup: Any, outcomes: list[str], **options: Any) -> dict[str, object]:
    errors = {"not_sent": grapevine.NotSent, "no_answer": grapevine.NoAnswer, "other": KeyError}
    tried: list[str] = []

    def attempt(instance: grapevine.Instance) -> str:
        outcome = outcomes[min(len(tried), len(outcomes) - 1)]
        tried.append(describe(instance))
        if outcome in errors:
            raise errors[outcome](outcome)
        return outcome

    async def attempt_later(instance: grapevine.Instance) -> str:
        return attempt(instance)

    try:
        result = await done(lookup.call(attempt_later if IS_ASYNC else attempt, **options))
    except (grapevine.NotSent, grapevine.NoAnswer, KeyError) as error:
        result = error.args[0]
    except grapevine.NoInstance:
        result = "error: no instance"
    except grapevine.Unavailable:
        result = "error: unavailable"
    return {"result": result, "attempts": len(tried), "instances": len(set(tried))}


def numbers(first: int, last: int, size: int) -> list[str]:
    return [str(number).zfill(size) for number in range(first, last + 1)]


def describe_error(error: Exception) -> str:
    match error:
        case grapevine.Refused(status=status, field=field):
            return f"error: refused {status} {field}".strip()
        case grapevine.Unavailable(was_sent=was_sent):
            return "error: unknown outcome" if was_sent else "error: unavailable"
        case grapevine.Closed():
            return "error: closed"
    print(error, file=sys.stderr)
    return "error: invalid"


async def flush(publisher: Any) -> list[str]:
    try:
        await done(publisher.flush())
    except grapevine.PublishError as error:
        return [f"{each.first}-{each.last} {describe_error(each.error)}" for each in error.failures]
    return []


class Driver:
    client: Any = None
    group: grapevine.testing.Group
    parts: dict[str, Any] = {}
    jobs: dict[str, Jobs] = collections.defaultdict(Jobs)

    async def obey(self, do: str, **given: Any) -> Any:
        given = in_seconds(given)
        if "checks" in given:
            given["checks"] = [grapevine.Check(**in_seconds(each)) for each in given["checks"]]
        if "payload" in given:
            given["payload"] = given["payload"].encode("latin-1") * given.pop("repeat", 1)
        if "part" in given:
            return await self.on_part(do, given.pop("part"), given)
        match do:
            case "connect":
                self.client = Client(**given)
            case "disconnect":
                await done(self.client and self.client.close())
            case "group_start":
                self.group = grapevine.testing.Group(**given)
                state = self.group.states[0]
                self.client = (
                    Client(overlay="test", state=state) if IS_ASYNC else self.group.client()
                )
                return str(state)
            case "group_kill":
                self.group.kill(**given)
            case "group_close":
                self.group.close()
            case "end":
                await self.end(**given)
            case "spawn":
                return subprocess.Popen(given["command"], close_fds=False).pid
            case "publish_numbers":
                topic = given.pop("topic")
                calls = [done(self.client.publish(topic, each)) for each in numbers(**given)]
                return len(set(await asyncio.gather(*calls)))
            case "jobs":
                jobs = self.jobs[given["group"]]
                counts = {"running": jobs.running, "peak": jobs.peak}
                return {"begun": sorted(jobs.begun), "overdue": sorted(jobs.overdue), **counts}
            case "members":
                return [f"{each.name} {each.status}" for each in await done(self.client.members())]
            case "lookup_each":
                names = [given["name"]] * given["count"]
                return sum([bool((await done(self.client.lookup(each))).pick()) for each in names])
            case "entries":
                return len(await done(self.client.entries(**given)))
            case "list":
                return list(map(describe, await done(self.client.entries(**given))))
            case "set_size":
                return (await done(self.client.change_set(**given))).element_count
            case "ask":
                result = await done(self.client.ask(**given))
                answers = [f"{each.member}: {describe(each.payload)}" for each in result.answers]
                return sorted(answers + [f"{name} is missing" for name in result.missing])
            case "put":
                return describe(await done(self.client.put(value=given.pop("payload"), **given)))
            case "get" | "add" | "change_set":
                return describe(await done(getattr(self.client, do)(**given)))
            case _:
                return await done(getattr(self.client, do)(**given))

    async def end(self, how: str) -> None:
        match how:
            case "return":
                raise EOFError
            case "signal":
                signal.raise_signal(signal.SIGINT)
                await asyncio.Event().wait()
            case "throw":
                raise RuntimeError("asked to fail")
        if IS_ASYNC:
            async with self.client, self.parts["first"]:
                sys.exit(1)
        with self.client, self.parts["first"]:
            sys.exit(1)

    async def on_part(self, do: str, name: str, given: dict[str, Any]) -> Any:
        part: Any = self.parts.get(name)
        match do:
            case "subscribe" | "register" | "lookup" | "serve" | "follow" | "publisher":
                if do == "serve":
                    given["answer"] = echo_later if IS_ASYNC else echo
                topics = [given.pop("topics")] if "topics" in given else []
                self.parts[name] = await done(getattr(self.client, do)(*topics, **given))
            case "work":
                jobs = self.jobs[given["group"]]
                function = jobs.function(given.pop("gates", ""), given.pop("returns", ""))
                self.parts[name] = await done(self.client.work(function=function, **given))
            case "send":
                await done(part.publish(**given))
            case "send_numbers":
                topic = given.pop("topic")
                for payload in numbers(**given):
                    await done(part.publish(topic, payload))
            case "flush":
                return await flush(part)
            case "next":
                return describe(await next_item(part))
            case "text":
                return part.text(given["key"], "none")
            case "copy":
                return list(map(describe, part.entries))
            case "changes":
                return list(map(describe, await done(part.changes())))
            case "tally":
                return await tally(part, **given)
            case "cursor":
                return part.cursor
            case "drain":
                await done(part.drain(given["wait"]))
            case "drain_readers":
                result = await done(part.drain(**given))
                return {
                    "is_confirmed": result.is_confirmed,
                    "readers": sorted(map(describe, result.readers)),
                    "behind": sorted({each.host for each in result.behind}),
                }
            case "endpoints":
                return sorted(f"{each.id} {each.endpoint} {each.url}" for each in part.instances)
            case "instances":
                return sorted(map(describe, part.instances))
            case "is_stale" | "has_copy" | "is_connected" | "missed_cause":
                return getattr(part, do)
            case "failed":
                part.failed(next(each for each in part.instances if each.id == given["id"]))
            case "call":
                return [await call(part, **given) for _ in range(given.pop("count", 1))][-1]
            case "random" | "nearest" | "pick":
                return sorted({describe(getattr(part, do)()) for _ in range(500)})
            case "owners":
                return [part.owner(f"é{key}").id for key in range(given["count"])]
            case _:
                await done(getattr(part, do)(**given))


async def main() -> None:
    driver = Driver()
    while line := await asyncio.to_thread(sys.stdin.readline):
        try:
            answer = await driver.obey(**json.loads(line))
        except EOFError:
            return
        except (grapevine.Error, ValueError) as error:
            answer = describe_error(error)
        print(json.dumps(answer), flush=True)


asyncio.run(main())
