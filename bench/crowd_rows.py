"""The rows of crowd.py. Each function measures those of one letter at the first daemon."""

import bisect
import concurrent.futures
import contextlib
import dataclasses
import functools
import itertools
import json
import math
import pathlib
import threading
import time
from collections.abc import Callable, Iterator

from crowd_fleet import PATIENCE, Fleet
from crowd_meter import Meter

TURN_MS_MAX = 5
LOOKUP_SECONDS = 3
DEPLOYS_PER_SECOND = 10
# A daemon does some work for a change up to a second later. It must not count for the next try.
SETTLE_SECONDS = 1.2
# For a change that a daemon has received to reach its API thread.
HANDOVER_SECONDS = 0.05
OUTAGE_SECONDS = 10
ISOLATION_SECONDS_MAX = 30


@dataclasses.dataclass(frozen=True)
class Row:
    letter: str
    title: str
    samples: list[float]  # The least one counts. Infinity: it did not happen in time.
    goal: float | None = None


def tries(fleet: Fleet, measure: Callable[[], float],
          prepare: Callable[[], object] = lambda: None) -> list[float]:
    samples = []
    for _ in range(fleet.shape.tries):
        prepare()
        time.sleep(SETTLE_SECONDS)
        samples.append(measure())
    return samples


@contextlib.contextmanager
def repeating(action: Callable[[], object]) -> Iterator[None]:
    stop = threading.Event()

    def repeat() -> None:
        while not stop.is_set():
            action()

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(repeat)
        try:
            yield
        finally:
            stop.set()
        done.result()


def order_and_wait(fleet: Fleet, order: str, seconds: float) -> None:
    fleet.order(order)
    time.sleep(seconds)


def windows(fleet: Fleet, meter: Meter) -> list[float]:
    return [meter.longest_turn_ms(lambda: time.sleep(fleet.shape.window_seconds))
            for _ in range(fleet.shape.tries)]


def deploying(fleet: Fleet) -> contextlib.AbstractContextManager[None]:
    return repeating(lambda: order_and_wait(fleet, "deploy", 1 / DEPLOYS_PER_SECOND))


def fetch(fleet: Fleet, path: str) -> str:
    """Reads an answer in pieces, and returns its index for a blocking query."""
    with fleet.first.call("GET", path) as answer:
        while answer.read(1 << 16):
            pass
        return answer.getheader("x-consul-index", "")


def after_change(fleet: Fleet, meter: Meter, request: Callable[[], object]) -> list[float]:
    """The change counts too, because a daemon may do the work at once or at the next request."""
    def change_and_ask() -> None:
        order_and_wait(fleet, "flip", HANDOVER_SECONDS)
        request()

    request()
    return tries(fleet, lambda: meter.cost_ms(change_and_ask))


def memory_mb(fleet: Fleet, field: str, index: int = 0) -> list[float]:
    lines = pathlib.Path(f"/proc/{fleet.daemons[index].pid}/status").read_text().splitlines()
    return [int(line.split()[1]) * 1024 / 1e6 for line in lines if line.startswith(field)]


def without_clients(fleet: Fleet, meter: Meter) -> Iterator[Row]:
    calm = windows(fleet, meter)
    yield Row("a", "longest turn in calm, ms", calm, TURN_MS_MAX)
    yield Row("a", "longest turn in that whole minute, with the audit, ms", [max(calm)],
              TURN_MS_MAX)
    with deploying(fleet):
        yield Row("a", "longest turn while hosts register, ms", windows(fleet, meter), TURN_MS_MAX)


def with_clients(fleet: Fleet, meter: Meter) -> Iterator[Row]:
    index = "0"

    def watch() -> None:
        nonlocal index
        index = fetch(fleet, f"consul:/v1/health/state/any?index={index}&wait=1s")

    with deploying(fleet), repeating(watch):
        yield Row("b", "longest turn with a watcher of health/state/any, ms",
                  windows(fleet, meter), TURN_MS_MAX)
    for path in ("consul:/v1/catalog/nodes", "consul:/v1/catalog/services", "prometheus-sd",
                 "members", "services"):
        request = functools.partial(fetch, fleet, path)
        yield Row("b", f"longest turn for {path.removeprefix('consul:/v1/')}, ms",
                  tries(fleet, functools.partial(meter.longest_turn_ms, request),
                        lambda: fleet.order("deploy")), TURN_MS_MAX)


def reports(fleet: Fleet, meter: Meter) -> Iterator[Row]:
    for path in "status", "/metrics":
        yield Row("c", f"one change and {path}, ms",
                  after_change(fleet, meter, functools.partial(fetch, fleet, path)), 10)


def registrations(fleet: Fleet, meter: Meter) -> Iterator[Row]:
    first, ports = fleet.first, itertools.count(9000)
    parts: list[str] = []

    def register(path: str) -> float:
        port = next(ports)
        parts.append(f"own-{port}")
        body = {"name": "own", "port": port}
        return meter.cost_ms(lambda: first.call("PUT", f"{path}/{parts[-1]}", body).read())

    # A library registers in a session. The daemon then first looks for an instance with that id.
    with first.call("POST", "sessions") as stream:
        item = next(line for line in stream if line.startswith(b"data:"))
        session = f"sessions/{json.loads(item.removeprefix(b'data:'))['id']}"
        yield Row("d", "a library registers, ms",
                  tries(fleet, lambda: register(f"{session}/registrations")), 4)
        while parts:
            first.call("DELETE", f"{session}/parts/{parts.pop()}").read()
    yield Row("d", "a plain registration, ms", tries(fleet, lambda: register("services")), 4)
    while parts:
        first.call("DELETE", f"services/{parts.pop()}").read()


def large_service(fleet: Fleet, meter: Meter) -> Iterator[Row]:
    yield Row("e", "one change of the large service and a DNS answer, ms",
              after_change(fleet, meter, lambda: meter.resolve("everywhere")), 2)


def memory(fleet: Fleet, _: Meter) -> Iterator[Row]:
    yield Row("f", "heap, MB", memory_mb(fleet, "RssAnon"), 93)
    yield Row("f", "resident memory, MB", memory_mb(fleet, "VmRSS"))
    yield Row("f", "heap of the daemon that has joined, MB", memory_mb(fleet, "RssAnon", 1), 93)


def starts(fleet: Fleet, _: Meter) -> Iterator[Row]:
    yield Row("g", "a new daemon lists all, s", [fleet.join_seconds])
    fleet.daemons[1].stop()
    yield Row("g", "a restarted daemon lists all, s", [fleet.time_start(fleet.daemons[1])])


def outage(fleet: Fleet, meter: Meter) -> Iterator[Row]:
    def history_bytes() -> float:
        return float(fleet.first.metrics()["grapevine_history_bytes"])

    def longest_turn(order: str, dead: int) -> list[float]:
        turn = meter.longest_turn_ms(lambda: order_and_wait(fleet, order, OUTAGE_SECONDS))
        for daemon in fleet.daemons:
            fleet.await_listing(daemon, dead)
        return [turn]

    # Deaths cost more while the large service is in use. That must not depend on the other rows.
    meter.resolve("everywhere")
    time.sleep(LOOKUP_SECONDS)
    third, before = fleet.shape.hosts // 3, history_bytes()
    fleet.order("forget")
    yield Row("h", "longest turn while a third dies, ms", longest_turn(f"kill {third}", third),
              TURN_MS_MAX)
    yield Row("h", "longest turn while it returns, ms", longest_turn("revive", 0), TURN_MS_MAX)
    report = fleet.order("report")
    yield Row("h", "healthy hosts declared dead", [report["false_deaths"]], 0)
    # The entries that other rows have caused do not count. A full history no longer grows.
    after, limit = history_bytes(), report["history_bytes_max"]
    used = after if after > 0.95 * limit else fleet.first_history_bytes + after - before
    yield Row("k", "history of the first registrations and that outage, % of its limit",
              [100 * used / limit])


def isolation(fleet: Fleet, _: Meter) -> Iterator[Row]:
    fleet.order("block")
    began, seconds = time.monotonic(), math.inf
    while seconds == math.inf and time.monotonic() - began < ISOLATION_SECONDS_MAX:
        time.sleep(0.2)
        if any(each["kind"] == "isolated" for each in fleet.first.get("/status")["problems"]):
            seconds = time.monotonic() - began
    fleet.order("unblock")
    yield Row("i", "a daemon that is cut off says so, s", [seconds], 5)


def contacts(fleet: Fleet, meter: Meter) -> Iterator[Row]:
    """The counts include the few hosts that the daemon pings at all times."""
    def most_within(span_ms: int) -> list[float]:
        times = sorted(fleet.order("report")["contacts_ms"])
        return [max((bisect.bisect_left(times, at + span_ms) - index
                     for index, at in enumerate(times)), default=0)]

    fleet.order("forget")
    meter.resolve("everywhere")
    time.sleep(LOOKUP_SECONDS)
    yield Row("j", "hosts that a first lookup contacts within 100 ms", most_within(100))
    yield Row("j", "hosts that it contacts within a second", most_within(1000))

    first = fleet.first
    first.call("PUT", "services/everywhere", {"port": 8001}).read()
    time.sleep(SETTLE_SECONDS)
    fleet.order("forget")
    began = time.monotonic()
    first.ok("service", "drain", "everywhere", "--timeout", "2m", timeout=PATIENCE)
    seconds = time.monotonic() - began
    yield Row("j", "new addresses that a drain contacts within a second", most_within(1000))
    yield Row("j", "that drain, s", [seconds])
    first.ok("service", "restore", "everywhere")
    first.call("DELETE", "services/everywhere").read()


# In the order in which they run. Memory is read before large answers have raised it, and the first
# lookup precedes all others. Faults come last, because they leave traces.
MEASURES: dict[str, Callable[[Fleet, Meter], Iterator[Row]]] = {
    "f": memory, "g": starts, "a": without_clients, "b": with_clients, "c": reports,
    "d": registrations, "j": contacts, "e": large_service, "hk": outage, "i": isolation}
