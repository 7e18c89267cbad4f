"""Clean restarts under publishers, single publishes and `put` fail, lose and double nothing."""

import concurrent.futures
import os
import threading
from collections.abc import Callable, Iterator
from itertools import repeat
from typing import Any

from languages import PATIENCE_SECONDS, Failure
from scenario import ERRORS, Driver
from world import World, expect

RESTARTS = 50 if os.environ.get("GRAPEVINE_CLIENTS") == "all" else 4
_EVENTS_PER_STEP = 3  # Where calls do not block, the first goes alone and the others as a batch.
_DIGITS = 8


class _Writer:
    """One driver. It writes to the daemon a, and reads its events from the daemon b."""

    def __init__(self, driver: Driver) -> None:
        self.driver = driver
        self.failure = ""
        self.has_begun = threading.Event()
        self._topics = {part: f"{part}.{driver.name}" for part in ("batched", "single")}
        self._steps = self._checked_steps = 0

    def attempt(self, action: Callable[["_Writer"], None], place: str) -> None:
        try:
            if not self.failure:
                action(self)
        except ERRORS as failure:
            self.failure = f"{place}: {failure}\n{self.driver.program.errors()}"
        finally:
            self.has_begun.set()

    def connect(self, world: World) -> None:
        self._obey("connect", state=str(world.root / "b"))
        for part, topic in self._topics.items():
            self._obey("subscribe", part=part, topics=[topic])
        self._obey("ready")
        self._obey("connect", state=str(world.root / "a"))
        self._obey("publisher", part="p")

    def write_until(self, has_stopped: threading.Event) -> None:
        while not has_stopped.is_set():
            self.write()
            self.has_begun.set()

    def write(self) -> None:
        self._steps += 1
        numbers = self._numbers_after(self._steps - 1)
        self._obey("send_numbers", part="p", topic=self._topics["batched"], **numbers)
        self._obey("publish_numbers", topic=self._topics["single"], **numbers)
        self._obey("put", key=f"{self.driver.name}/{self._steps}", payload="x")

    def check(self) -> None:
        self.write()  # A second copy of the last event would come before these events.
        expect(lambda: self._obey("flush", part="p"), [], 0)
        for part in self._topics:
            kinds = self._obey("tally", part=part, **self._numbers_after(self._checked_steps))
            if set(kinds) - {"event", "missed"}:
                raise Failure(f"the {part} events have arrived as {kinds}")
        self._checked_steps = self._steps

    def check_keys(self) -> None:
        expect(lambda: self._obey("entries", prefix=f"{self.driver.name}/"), self._steps)

    def _numbers_after(self, steps: int) -> dict[str, int]:
        first, last = steps * _EVENTS_PER_STEP + 1, self._steps * _EVENTS_PER_STEP
        return {"first": first, "last": last, "size": _DIGITS}

    def _obey(self, verb: str, **given: Any) -> Any:
        if str(answer := self.driver.obey(verb, given)).startswith("error: "):
            raise Failure(f"{verb}: {answer}")
        return answer


def check_clean_restarts(drivers: list[Driver]) -> dict[str, str]:
    """Every second daemon has no Unix socket. Returns what went wrong, by driver."""
    writers = [_Writer(each) for each in drivers]
    with World() as world, concurrent.futures.ThreadPoolExecutor(len(writers)) as pool:

        def begin(action: Callable[[_Writer], None], place: str) -> Iterator[None]:
            return pool.map(_Writer.attempt, writers, repeat(action), repeat(place))

        for driver in drivers:
            world.callback(driver.obey, "crash", {})  # No verb closes the client of b.
        world.start("b")
        world.start("a")
        list(begin(lambda each: each.connect(world), "the start"))
        for number in range(1, RESTARTS + 1):
            place = f"restart {number}, on {'the Unix socket' if number % 2 else 'TCP'}"
            has_stopped = threading.Event()
            for writer in writers:
                writer.has_begun.clear()
            writing = begin(lambda each: each.write_until(has_stopped), place)
            try:
                for writer in writers:
                    writer.has_begun.wait(PATIENCE_SECONDS)
                world.kill("a", "TERM")
            finally:
                has_stopped.set()
            world.start("a", ["--http-socket", ""] if number % 2 else [])
            list(writing)
            list(begin(_Writer.check, place))
        list(begin(_Writer.check_keys, "the keys"))
    return {each.driver.name: each.failure for each in writers if each.failure}
