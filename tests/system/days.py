"""Real daemons whose clocks all jump together, so that days pass in seconds."""

import contextlib
import pathlib
import tempfile

from harness import clocks, daemons
from harness.agents import KEY, Agent, all_see, end
from harness.waiting import becomes, eventually


class Days:
    """Hosts of one overlay. They have no seeds, so a test decides when they first meet."""

    def __init__(self, stack):
        self._stack = stack
        self._folder = pathlib.Path(
            stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-system-")))
        self._clock = clocks.Clock(clocks.build_library(self._folder), self._folder / "shift")
        self.running = {}

    def start(self, name, program=daemons.BINARY):
        (self._folder / name).mkdir(exist_ok=True)
        host = Agent("--name", name, "--overlay", "demo", "--key", KEY, "--bind", "127.0.0.1:0",
                     folder=self._folder / name)
        host.variables = {**self._clock.variables, "CLOCK_SHIFT_UPTIME": "1"}
        self._stack.callback(end, host)
        host.program = program
        self.running[name] = host.start()
        return host

    def stop(self, name):
        self.running.pop(name).stop()

    def meet(self):
        seeds = ["%s:%d" % host.bound() for host in self.running.values()]
        for host in self.running.values():
            host.ask_overlay("POST", "/join", {"seeds": seeds})
        all_see(self.running)

    def pass_a_day(self, host):
        """Lets hours pass until a deletion that `host` makes now has left its map."""
        put(host, "marker")
        host.ask_overlay("DELETE", "/state/marker")
        collected = host.counters()["state_collected_total"]

        def step():
            self._clock.shift_seconds += clocks.HOUR
            # The expiry of this value shows that the daemon has seen the new time.
            size = host.counters()["state_bytes"]
            put(host, "tick", "x" * 5000, ttl_ms=59_000)
            self._clock.shift_seconds += 2 * clocks.HOUR
            eventually(lambda: host.counters()["state_bytes"] < size + 2500,
                       "an expired value frees its bytes")
            return host.counters()["state_collected_total"] > collected
        eventually(step, "a day passes", seconds=300)

    def hurry_until(self, condition, what):
        def step():
            self._clock.shift_seconds += 1
            return condition()
        eventually(step, what)

    def expect(self, wanted, claim):
        becomes(lambda: {name: keys(host) for name, host in self.running.items()},
                dict.fromkeys(self.running, wanted), claim)


@contextlib.contextmanager
def days():
    with contextlib.ExitStack() as stack:
        yield Days(stack)


def put(host, key, value="x", **more):
    answer = host.ask_overlay("PUT", f"/state/{key}", {"value": value, **more})
    assert answer.status == 200, answer.text


def keys(host):
    return {entry["key"] for entry in host.ask_overlay("GET", "/state").json["entries"]}


def check_absences(other_program):
    """A host of today's program keeps its data whatever hosts of `other_program` come and go."""
    with days() as group:
        first = group.start("first")
        for key in ("kept", "deleted"):
            put(first, key)
        group.pass_a_day(first)
        put(group.start("second", other_program), "second")
        group.meet()
        group.expect({"kept", "deleted", "second"}, "a host that joins a day later erases nothing")

        group.stop("second")
        first.ask_overlay("DELETE", "/state/deleted")
        put(first, "alone")
        put(group.start("third", other_program), "third")
        group.pass_a_day(first)
        group.stop("first")
        group.start("first")
        group.meet()
        wanted = {"kept", "second", "alone", "third"}
        group.expect(wanted, "two maps without a common past are merged")

        group.start("second", other_program)
        group.meet()
        group.expect(wanted, "a host that was off for a day undoes no write and no deletion")
