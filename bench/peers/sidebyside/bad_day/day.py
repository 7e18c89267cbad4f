"""Runs one row: a fresh fleet of each system, and the fault in all of them at the same time."""

import contextlib
import dataclasses
import os
import random
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from sidebyside import processes
from sidebyside.bad_day import judge
from sidebyside.bad_day.fleet import Fleet
from sidebyside.bad_day.judge import Caller, Outcome, Score
from sidebyside.bad_day.products import Product
from sidebyside.bad_day.rows import Row

SETTLE_SECONDS = 11  # From the first start; as for the other measures.
CHECK_INTERVAL_SECONDS = 2
QUIET_SECONDS = 3  # Longer than a request's timeout, so that a hanging request is noticed.
RECOVERY_SECONDS_MAX = 60


@dataclasses.dataclass(frozen=True)
class Result:
    scores: dict[str, dict[str, Score]]  #: By system and by caller.
    still_failing: list[str]  #: The systems that had not recovered when the count ended.
    load: float  #: The machine's load average of the last minute.
    busy_share: float  #: Of the cores, with all processes of the machine.


def is_failing(fleet: Fleet) -> bool:
    since = time.monotonic() - QUIET_SECONDS
    return any(request.outcome is not Outcome.SERVED and request.ended > since
               for caller in Caller for request in fleet.callers.requests(caller))


def _act(row: Row, fleets: Sequence[Fleet]) -> None:
    end = time.monotonic() + row.seconds
    with ThreadPoolExecutor() as threads:
        list(threads.map(row.act, fleets))
    time.sleep(max(0, end - time.monotonic()))
    while (row.recovers and any(map(is_failing, fleets))
           and time.monotonic() < end + RECOVERY_SECONDS_MAX):
        time.sleep(1)


def measure(row: Row, products: Sequence[Product], folder: Path) -> Result:
    with contextlib.ExitStack() as resources:
        settled = time.monotonic() + SETTLE_SECONDS
        fleets = [Fleet(product, row.instances, folder / product.name, resources)
                  for product in products]
        for fleet in fleets:
            fleet.wait_until_all_serve()
        # The fault begins anywhere between two checks.
        time.sleep(max(0, settled - time.monotonic()) + random.uniform(0, CHECK_INTERVAL_SECONDS))
        begun, idle = time.monotonic(), processes.idle_seconds_per_core()
        _act(row, fleets)
        ended, idle = time.monotonic(), processes.idle_seconds_per_core() - idle
        still_failing = [fleet.product.name for fleet in fleets
                         if row.recovers and is_failing(fleet)]
        for fleet in fleets:
            fleet.check_processes()
    scores = {fleet.product.name: {
        caller.value: judge.score(fleet.callers.requests(caller), fleet.absences, begun, ended)
        for caller in Caller} for fleet in fleets}
    return Result(scores, still_failing, round(os.getloadavg()[0], 1),
                  round(1 - idle / (ended - begun), 2))
