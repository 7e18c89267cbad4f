"""System calls and allocations per delivered event.

perf records each entry into the kernel by any thread of any member, without stopping the thread.
Only one member publishes, so that it can be reported apart from the receivers.
"""

import collections
import contextlib
import os
import pathlib
import random
import re
import select
import shutil
import signal
import subprocess
import time
from collections.abc import Iterable, Iterator
from typing import Any

from harness.waiting import Failed
from sidebyside import measures, native

RATES = (300, 10)
PUBLISHER = 1  # Not the seed.
COUNTER = native.BUILT / "allocations.so"
PERF_SECONDS = 60
SAMPLE = re.compile(r"^ *(\d+) +(\d+\.\d+): +NR (\d+)", re.MULTILINE)

Window = tuple[float, float]  # Of the monotonic clock, in seconds.


def missing() -> str | None:
    if not shutil.which("perf"):
        return "perf (Debian package linux-perf)"
    return native.build("allocations/counter.cpp", COUNTER, "-shared", "-fPIC")


def call_names() -> dict[int, str]:
    macros = subprocess.run(["g++", "-E", "-dM", "-x", "c++", "-"], text=True, check=True,
                            input="#include <sys/syscall.h>", capture_output=True).stdout
    return {int(number): name
            for name, number in re.findall(r"#define __NR_(\w+) (\d+)\n", macros)}


@contextlib.contextmanager
def recording(pids: Iterable[int], data: pathlib.Path) -> Iterator[None]:
    """Records the system calls of these processes, and of threads that they start meanwhile."""
    (commands, command), (answer, answers) = os.pipe(), os.pipe()
    with subprocess.Popen(
            ["perf", "record", "--event=raw_syscalls:sys_enter", "--clockid=monotonic",
             "--mmap-pages=16M", "--no-buildid", "--no-buildid-cache", "--no-bpf-event",
             "--delay=-1", f"--control=fd:{commands},{answers}", f"--output={data}",
             f"--pid={','.join(map(str, pids))}"],
            pass_fds=(commands, answers), stderr=subprocess.PIPE, text=True) as perf:
        try:
            os.write(command, b"enable\n")
            os.close(answers)
            has_begun = select.select([answer], [], [], PERF_SECONDS)[0] and os.read(answer, 8)
            if has_begun:
                yield
        finally:
            perf.send_signal(signal.SIGINT)
            said = perf.communicate()[1]
            for end in (commands, command, answer):
                os.close(end)
    if not has_begun:
        raise Failed(f"perf cannot record system calls; it needs root and tracefs: {said.strip()}")
    if "lost" in said.lower():
        raise Failed(f"perf lost samples; try it on a quiet machine: {said.strip()}")


def read_samples(data: pathlib.Path) -> str:
    done = subprocess.run(["perf", "script", f"--input={data}", "--fields=pid,time,trace"],
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"perf cannot read its record: {done.stderr.strip()}")
    data.unlink()
    return done.stdout


def count_calls(samples: str, windows: list[Window], publisher_pid: int,
                names: dict[int, str]) -> list[dict[str, collections.Counter[str]]]:
    """For each window, the calls of the publisher and of the receivers, by name."""
    found: list[dict[str, collections.Counter[str]]] = [
        {"publisher": collections.Counter(), "receivers": collections.Counter()} for _ in windows]
    for pid, at, number in SAMPLE.findall(samples):
        for (begun, ended), by_role in zip(windows, found):
            if begun <= float(at) < ended:
                role = "publisher" if int(pid) == publisher_pid else "receivers"
                by_role[role][names.get(int(number), number)] += 1
    return found


def fill_retention(system: Any) -> None:
    """Publishes until each new event displaces an old one.

    One at a time: the log packs events that arrive together, and would then still have room.
    """
    for _ in range(system.retained_events_max):
        system.publish(PUBLISHER)
        if not system.reactor.run_until(lambda: system.deliveries.count >= system.count,
                                        measures.LATE_SECONDS):
            raise Failed("events were lost while the retention was filled")
        system.deliveries.take()


def allocations_by_role(before: list[int], after: list[int]) -> dict[str, int]:
    made = [late - early for early, late in zip(before, after)]
    return {"publisher": made[PUBLISHER], "receivers": sum(made) - made[PUBLISHER]}


def observe(system: Any, rate: int, seconds: float) -> tuple[Window, dict[str, Any]]:
    """Events at this rate; with the rate 0, the same connections and no event."""
    before, begun, published = system.allocations(), time.monotonic(), 0
    if rate:
        published = len(measures.publish_steadily(system, rate, seconds, random.Random(),
                                                  [PUBLISHER])[0])
        if not measures.wait_for_copies(system, published * system.count, measures.LATE_SECONDS):
            raise Failed(f"events were lost at {rate} a second")
    else:
        system.reactor.run(seconds)
    ended, after = time.monotonic(), system.allocations()
    system.deliveries.take()
    return (begun, ended), {
        "rate": rate, "seconds": round(ended - begun, 3), "published": published,
        "allocations": allocations_by_role(before, after) if after else None}


def calls(system: Any, settle_seconds: float, seconds: float) -> dict[str, Any]:
    """Totals for each rate, and without events. Nothing is subtracted."""
    system.detach()
    measures.warm_up(system)
    fill_retention(system)
    measures.prepare_events(system, settle_seconds, [PUBLISHER])
    pids, data = [process.pid for process in system.processes], system.life / "perf.data"
    with recording(pids, data):
        observed = [observe(system, rate, seconds) for rate in (*RATES, 0)]
    counted = count_calls(read_samples(data), [window for window, _ in observed], pids[PUBLISHER],
                          call_names())
    if not counted[0]["receivers"]:
        raise Failed("perf recorded no system call of the members")
    return {"members": system.count, "steps": [
        {**step, "calls": {role: dict(names.most_common()) for role, names in by_role.items()}}
        for (_, step), by_role in zip(observed, counted)]}
