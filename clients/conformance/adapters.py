#!/usr/bin/env python3
"""Judges the adapters of HTTP clients against a real daemon and web servers on loopback."""

import argparse
import concurrent.futures
import contextlib
import itertools
import json
import os
import queue
import sys
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from backends import Arrival, Backends
from languages import BUILT, PATIENCE_SECONDS, Failure, Program, install
from scenario import ERRORS
from world import World, expect

LANGUAGES_WITH_ADAPTERS = ["csharp", "go", "java", "python", "typescript"]
OK = {"status": 200, "body": "ok"}
ERROR = "an error"
NAMES_KEPT = 128


def adapters_of(languages: Sequence[str]) -> list[Path]:
    return [path for name in languages for path in sorted((BUILT / name).glob("adapter-*"))]


def install_all_adapters() -> list[Path]:
    # Without it, C# is built for Mono, where the suite has no adapter.
    os.environ["GRAPEVINE_CLIENTS"] = "all"
    ready = install(LANGUAGES_WITH_ADAPTERS)
    for name in LANGUAGES_WITH_ADAPTERS:
        if name not in ready or not adapters_of([name]):
            sys.exit(f"error: no adapter for {name}: install its tools, or name the programs")
    return adapters_of(ready)


def name_of(adapter: Path) -> str:
    return adapter.name.removeprefix("other-").removeprefix("adapter-")


def start_adapter(*command: str | Path, **variables: str) -> Program:
    """Without the user's proxies, which cannot reach the servers of a test."""
    unset = [f"--unset={name}" for name in os.environ if name.lower().endswith("_proxy")]
    return Program("env", *unset, *command, **variables)


def same(what: str, found: Any, expected: Any) -> None:
    if found != expected and not (expected == ERROR and str(found).startswith("error: ")):
        raise Failure(f"{what}: expected {expected!r:.300}, got {found!r:.300}")


class Caller(contextlib.ExitStack):
    """One adapter with its own daemon and four servers."""

    def start(self, adapter: Path) -> None:
        self.world = self.enter_context(World())
        self.world.start("a")
        self.backends = self.enter_context(Backends())
        self.ports = [self.backends.start() for _ in range(4)]
        self._adapter, self._url = adapter, self.world.relay("r", "a")
        self.name = name_of(adapter)
        # A timeout of requests or httpx delays the end of an attempt that fails its checks.
        self.cut_at_once = {"timeout_ms": None} if adapter.parent.name == "python" else {}
        self._numbers = itertools.count()
        self.start_program()

    def start_program(self) -> None:
        token = self.world.token("a")
        self.program = start_adapter(self._adapter, GRAPEVINE_URL=self._url, GRAPEVINE_TOKEN=token)
        self.callback(self.program.kill)

    def service(self, count: int) -> str:
        """A new name, so that the adapter remembers no failure of its instances."""
        name = f"web-{next(self._numbers)}"
        for port in self.ports[:count]:
            self.register(name, port)
        return name

    def register(self, name: str, port: int, weight: int = 1) -> None:
        body = {"name": name, "port": port, "weight": weight}
        self.world.http("a", f"services/{name}-{port}", "PUT", body)

    def report(self, name: str, port: int, status: str) -> None:
        self.world.http("a", f"services/{name}-{port}/report", "POST", {"status": status})

    def checked_service(self, count: int) -> str:
        name = self.service(0)
        for port in self.ports[:count]:
            body = {"name": name, "port": port, "checks": [{"type": "ttl", "ttl_ms": 600_000}]}
            self.world.http("a", f"services/{name}-{port}", "PUT", body)
            self.report(name, port, "passing")
        return name

    def begin(self, method: str, host: str, path: str, **more: Any) -> None:
        self._target = f"/{path}/{next(self._numbers)}"
        url = f"http://{host}{self._target}"
        self._request = f"{method} {url}"
        body = {"body": "order"} if method in ("POST", "PUT", "PATCH") else {}
        self.program.write(json.dumps({"do": "send", "method": method, "url": url, **body, **more}))

    def finish(self, expected: Any) -> list[Arrival]:
        same(self._request, json.loads(self.program.read()), expected)
        return self.backends.arrivals_of(self._target)

    def send(self, method: str, host: str, path: str, expected: Any, **more: Any) -> list[Arrival]:
        self.begin(method, host, path, **more)
        return self.finish(expected)

    def wait_until_held(self) -> tuple[int, threading.Event]:
        try:
            return self.backends.held.get(timeout=PATIENCE_SECONDS)
        except queue.Empty:
            raise Failure(f"{self._request} has reached no server") from None

    def use_connections(self, name: str, count: int) -> None:
        """Leaves an idle connection to each of the `count` instances."""
        ports: set[int] = set()

        def reached() -> int:
            ports.update(each.port for each in self.send("GET", name, "ok/ok", OK))
            return len(ports)

        expect(reached, count)


def the_request_arrives_unchanged(caller: Caller) -> None:
    name, path = caller.service(1), "ok/ok/a%20b%2Fc?q=%C3%A9%26&q=1+2&to=http://web"
    headers = {"X-Order": "7, 8", "Authorization": "Basic b3du"}
    for method, body in (("GET", ""), ("POST", "0123456789" * 10_000), ("PUT", "x")):
        more = {"body": body} if body else {}
        arrivals = caller.send(method, name, path, OK, headers=headers, **more)
        same("the target", caller.backends.arrivals[-1].target.rpartition("/")[0], f"/{path}")
        same("arrivals", [(each.method, each.body) for each in arrivals], [(method, body)])
        same("headers", {key: arrivals[0].headers[key] for key in headers}, headers)


def other_urls_pass(caller: Caller) -> None:
    before = caller.world.counts("r")["lookups"]
    for host in (f"127.0.0.1:{caller.ports[0]}", f"localhost:{caller.ports[0]}"):
        arrivals = caller.send("GET", host, "503/ok", {"status": 503, "body": "503"})
        same("the Host of each arrival", [each.headers["Host"] for each in arrivals], [host])
    same("lookups", caller.world.counts("r")["lookups"], before)


def a_host_is_read_in_lower_case(caller: Caller) -> None:
    name = caller.service(1)
    caller.world.http("a", "services/up", "PUT", {"name": name.upper(), "port": caller.ports[1]})
    for host in (name.upper(), name.title()):
        ports = [each.port for each in caller.send("GET", host, "ok/ok", OK)]
        same(f"the instances of {host}", ports, caller.ports[:1])


def a_name_with_upper_case_can_be_called(caller: Caller) -> None:
    caller.register(name := caller.service(0).title(), caller.ports[0])
    caller.send("GET", name, "ok/ok", OK)


def a_new_process_calls_while_its_daemon_is_away(caller: Caller) -> None:
    caller.send("GET", name := caller.service(1), "ok/ok", OK)
    caller.program.end_input()
    caller.program.process.wait(PATIENCE_SECONDS)
    caller.world.kill("a", "STOP")
    try:
        caller.start_program()
        caller.send("GET", name, "ok/ok", OK, timeout_ms=600_000)
    finally:
        caller.world.resume("a")


def an_unknown_service_fails_until_it_is_registered(caller: Caller) -> None:
    name = caller.service(0)

    def get() -> Any:
        url = f"http://{name}/ok/ok/"
        return caller.program.obey("send", method="GET", url=url, timeout_ms=600_000)

    same(name, error := get(), ERROR)
    same(f"{error!r} names the service", name in error, True)
    caller.register(name, caller.ports[0])
    expect(get, OK)


def a_refused_request_goes_elsewhere(caller: Caller) -> None:
    for method, body in (("GET", ""), ("POST", "order")):
        name = caller.service(1)
        # More than the two repetitions that a request without an answer gets.
        for _ in range(3):
            caller.register(name, caller.backends.refusing_port(), weight=65535)
        same("bodies", [each.body for each in caller.send(method, name, "ok/ok", OK)], [body])
    caller.register(name := caller.service(0), caller.backends.refusing_port())
    caller.send("GET", name, "ok/ok", ERROR, timeout_ms=600_000)


def only_idempotent_requests_are_repeated_after_a_hang_up(caller: Caller) -> None:
    for is_kept_alive, method in itertools.product((False, True), ("GET", "PUT", "POST", "PATCH")):
        name = caller.service(2 if is_kept_alive else 0)
        if is_kept_alive:
            caller.use_connections(name, 2)
        else:
            for _ in range(2):
                caller.register(name, caller.backends.start())
        if method in ("GET", "PUT"):
            first, *_, last = caller.send(method, name, "hang-up/ok", OK)
            same("the repeated body", last.body, first.body)
        else:
            same(f"arrivals of a {method}", len(caller.send(method, name, "hang-up/ok", ERROR)), 1)


def repetitions_do_not_multiply(caller: Caller) -> None:
    for is_kept_alive, method in itertools.product((False, True), ("PUT", "GET")):
        name = caller.service(0)
        for _ in range(4):
            caller.register(name, caller.backends.start())
        if is_kept_alive:
            caller.use_connections(name, 4)
        ports = [each.port for each in caller.send(method, name, "hang-up/hang-up", ERROR)]
        same(f"instances of a {method}", len(set(ports)), 3)
        # These clients repeat a GET by themselves, as docs/reference/libraries.md says.
        is_repeating = caller.name in ("dotnet", "java") or (caller.name == "go" and is_kept_alive)
        if len(ports) > (6 if is_repeating and method == "GET" else 3):
            raise Failure(f"a {method} has arrived {len(ports)} times")


def the_only_instance_may_close_a_kept_connection(caller: Caller) -> None:
    for method in ("GET", "PUT"):
        caller.register(name := caller.service(0), caller.backends.start())

        def is_repeated() -> bool:
            caller.use_connections(name, 1)
            return len(caller.send(method, name, "hang-up/ok", ERROR)) > 1

        expect(is_repeated, True)


def an_empty_post_is_not_repeated(caller: Caller) -> None:
    """Some HTTP clients repeat any request without a body when a used connection breaks."""
    caller.use_connections(name := caller.service(2), 2)
    same("arrivals", len(caller.send("POST", name, "hang-up/ok", ERROR, body="")), 1)


def connections_are_kept_alive(caller: Caller) -> None:
    name = caller.service(1)
    expect(lambda: caller.send("GET", name, "ok/ok", OK)[0].is_on_used_connection, True)


def only_the_status_503_is_repeated(caller: Caller) -> None:
    for method, instances, path, answer, attempts in (
        ("GET", 2, "503/ok", OK, 2),
        ("GET", 1, "503/ok", {"status": 503, "body": "503"}, 1),
        ("GET", 4, "503/503", {"status": 503, "body": "503"}, 3),
        ("POST", 2, "503/ok", {"status": 503, "body": "503"}, 1),
        ("GET", 2, "500/ok", {"status": 500, "body": "500"}, 1),
    ):
        ports = [each.port for each in caller.send(method, caller.service(instances), path, answer)]
        same(f"attempts of {method} {path}", len(ports), attempts)
        same(f"instances of {method} {path}", len(set(ports)), attempts)


def a_slow_answer_of_a_draining_instance_arrives(caller: Caller) -> None:
    # The first answer takes longer than the two seconds that connecting may take.
    for method, instances, seconds in (
        ("GET", 1, 2.2),
        ("GET", 2, 0.2),
        ("POST", 2, 0.2),
        ("PUT", 2, 0.2),
        ("DELETE", 2, 0.2),
    ):
        caller.begin(method, name := caller.service(instances), "hold/hang-up")
        port, release = caller.wait_until_held()
        caller.world.http("a", f"services/{name}-{port}", "DELETE")
        caller.world.http("a", f"services/{name}/confirm", "POST", {"drain": True})
        time.sleep(seconds)
        release.set()
        arrivals = caller.finish({"status": 200, "body": "hold"})
        same(f"arrivals of a {method}", len(arrivals), 1)


def a_get_leaves_an_instance_that_fails_its_checks(caller: Caller) -> None:
    caller.begin("GET", name := caller.checked_service(2), "hold/ok", **caller.cut_at_once)
    port, release = caller.wait_until_held()
    caller.report(name, port, "critical")
    same("arrivals", len(caller.finish(OK)), 2)
    release.set()


def a_get_leaves_when_only_the_reason_changes(caller: Caller) -> None:
    caller.begin("GET", name := caller.checked_service(2), "hold/ok", **caller.cut_at_once)
    port, release = caller.wait_until_held()
    caller.callback(release.set)
    caller.world.http("a", f"services/{name}-{port}/maintenance", "PUT", {"reason": "test"})
    caller.world.http("a", f"services/{name}/confirm", "POST", {"drain": True})
    caller.report(name, port, "critical")
    same("an answer during the drain", caller.program.has_line(), False)
    caller.world.http("a", f"services/{name}-{port}/maintenance", "DELETE")
    same("arrivals", len(caller.finish(OK)), 2)


def failing_checks_cut_a_call_only_once(caller: Caller) -> None:
    caller.begin("GET", name := caller.checked_service(3), "hold/hold", **caller.cut_at_once)
    for _ in range(2):
        port, release = caller.wait_until_held()
        caller.callback(release.set)
        caller.report(name, port, "critical")
    time.sleep(1.2)  # Python looks at its waiting reads twice a second.
    same("a third attempt", not caller.backends.held.empty(), False)
    release.set()
    same("arrivals", len(caller.finish({"status": 200, "body": "hold"})), 2)


def other_requests_stay_at_an_instance_that_fails_its_checks(caller: Caller) -> None:
    for method, instances, is_drained in (("PUT", 2, False), ("GET", 1, False), ("GET", 2, True)):
        name = caller.checked_service(instances)
        caller.begin(method, name, "hold/ok", **caller.cut_at_once)
        port, release = caller.wait_until_held()
        if is_drained:
            caller.world.http("a", f"services/{name}-{port}/maintenance", "PUT", {"reason": "test"})
        caller.report(name, port, "critical")
        time.sleep(0.7)  # Python looks at its waiting reads twice a second.
        release.set()
        same(f"arrivals of a {method}", len(caller.finish({"status": 200, "body": "hold"})), 1)


def the_last_128_names_are_kept(caller: Caller) -> None:
    # A session has at most 256 parts, so the last names work only if lookups are closed.
    registered = (0, 1, NAMES_KEPT - 1, NAMES_KEPT, 256, 299)
    for number in registered:
        caller.register(f"name-{number}", caller.ports[0])

    def new_lookups(*numbers: int) -> int:
        before = caller.world.counts("r")["lookups"]
        for number in numbers:
            caller.send("GET", f"name-{number}", "ok/ok", OK if number in registered else ERROR)
        return caller.world.counts("r")["lookups"] - before

    same("lookups for 128 names", new_lookups(*range(NAMES_KEPT)), NAMES_KEPT)
    same("lookups for the first name again", new_lookups(0), 0)
    same("lookups for the 129th name and the first", new_lookups(NAMES_KEPT, 0), 1)
    new_lookups(*range(NAMES_KEPT + 1, 300))
    same("lookups for a name that was dropped", new_lookups(1), 1)


def the_timeout_of_the_caller_ends_a_call(caller: Caller) -> None:
    caller.use_connections(name := caller.service(2), 2)
    arrivals = caller.send("GET", name, "hold/ok", ERROR, timeout_ms=300)
    same("attempts after the timeout", arrivals[1:], [])
    caller.send("GET", name, "ok/ok", OK)


def a_hung_daemon_delays_no_call(caller: Caller) -> None:
    caller.use_connections(name := caller.service(1), 1)
    caller.world.kill("a", "STOP")
    try:
        begun = time.monotonic()
        caller.send("GET", "never-seen", "ok/ok", ERROR, timeout_ms=200)
        caller.send("GET", name, "ok/ok", OK)
        # Only the client's own timeout of 30 seconds takes so long.
        same("the calls have ended within 25 s", time.monotonic() - begun < 25, True)
    finally:
        caller.world.resume("a")


# The last two leave requests behind, which would disturb the counts of the others.
CLAIMS: Sequence[Callable[[Caller], None]] = (
    the_request_arrives_unchanged,
    other_urls_pass,
    a_host_is_read_in_lower_case,
    a_name_with_upper_case_can_be_called,
    a_new_process_calls_while_its_daemon_is_away,
    an_unknown_service_fails_until_it_is_registered,
    a_refused_request_goes_elsewhere,
    connections_are_kept_alive,
    only_idempotent_requests_are_repeated_after_a_hang_up,
    repetitions_do_not_multiply,
    the_only_instance_may_close_a_kept_connection,
    an_empty_post_is_not_repeated,
    only_the_status_503_is_repeated,
    a_slow_answer_of_a_draining_instance_arrives,
    a_get_leaves_an_instance_that_fails_its_checks,
    a_get_leaves_when_only_the_reason_changes,
    failing_checks_cut_a_call_only_once,
    other_requests_stay_at_an_instance_that_fails_its_checks,
    the_last_128_names_are_kept,
    the_timeout_of_the_caller_ends_a_call,
    a_hung_daemon_delays_no_call,
)


def check_adapters(adapters: Sequence[Path], word: str = "") -> dict[str, str]:
    """Checks the claims with this word in their name. Returns what went wrong."""
    failures: dict[str, str] = {}

    def check(adapter: Path) -> None:
        with Caller() as caller:
            caller.start(adapter)
            for claim in (each for each in CLAIMS if word in each.__name__):
                try:
                    claim(caller)
                except ERRORS as failure:
                    place = f"{name_of(adapter)}: {claim.__name__}"
                    failures[place] = f"{failure}\n{caller.program.errors()}"
                    caller.program.kill()
                    caller.start_program()

    with concurrent.futures.ThreadPoolExecutor(len(adapters) or 1) as pool:
        list(pool.map(check, adapters))
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", type=Path, help="build/libraries/*/adapter-NAME")
    parser.add_argument("--only", default="", metavar="WORD", help="claims with it in their name")
    arguments = parser.parse_args()
    names = [claim.__name__ for claim in CLAIMS]
    if not any(arguments.only in name for name in names):
        parser.error(f"no claim has '{arguments.only}' in its name; there are: {', '.join(names)}")
    failures = check_adapters([path.absolute() for path in arguments.programs], arguments.only)
    for place, failure in failures.items():
        print(f"error: {place}: {failure}")
    print("WRONG" if failures else "ok")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main())
