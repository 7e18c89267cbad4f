#!/usr/bin/env python3
"""How soon all hosts know what happens to services, and what services cost.

    bench/services.py [--json] [--hosts 20] [--profiles fast,lan] [--samples 20]
                      [--measures killed,silent,refused,hung,restarted,crashed,rollout,memory,
                                  haproxy,haproxy-alone]

Each host is a network namespace with a daemon; a bridge connects them. One process observes the
lists of all daemons, so all times are from one clock: from just before the event to the answer that
no longer has the instance, on the last host. GRAPEVINE_BINARY is the program.
"""

import argparse
import json
import os
import pathlib
import random
import signal
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from service_hosts import Answers, Cluster, Listing, Member, request
from service_proxy import SLOW_SECONDS, Proxy

# pylint: disable=wrong-import-position
from harness.waiting import Failed
from sidebyside import sandbox  # type: ignore[import]
from sidebyside.samples import spread  # type: ignore[import]
from sidebyside.system import Deliveries  # type: ignore[import]

APPLICATION = [sys.executable, "-m", "http.server", "8080", "--directory"]
CHECK_INTERVAL_SECONDS = 2  # The default of the daemon.
DOWN_SECONDS = 2  # As long as systemd waits before it starts a daemon that has crashed.
CHANGES_PER_SECOND = 33
SENT = "grapevine_sent_bytes_total"
PROFILE_WITH_GOALS = "fast"

Row = dict[str, Any]
Size = argparse.Namespace  # The options `samples`, `seconds` and `instances`.


def row(what: str, samples: list[float], goal: float | None = None, unit: str = "s",
        digits: int = 3) -> Row:
    """`goal`: what p99 should stay below."""
    return {"what": what, "unit": unit, "goal": goal, **spread(samples, digits),
            "samples": [round(sample, digits) for sample in samples]}


def seconds(nanoseconds: float) -> float:
    return nanoseconds / 1e9


def wait_for_lists(cluster: Cluster, listings: list[Listing], instances: set[str]) -> None:
    """Until all list exactly these."""
    try:
        cluster.wait(lambda: all(listing.listed == instances for listing in listings),
                     "all lists are right")
    except Failed as trouble:
        wrong = {listing.host.name: sorted(listing.listed ^ instances) for listing in listings
                 if listing.listed != instances}
        first = next(listing for listing in listings if listing.listed != instances)
        missing = first.host.get(f"/services/{first.name}")["missing"]
        reasons = {f'{each["host"]}/{each["id"]}': each["reason"] for each in missing}
        raise Failed(f"{trouble}: {wrong}; {first.host.name} says {reasons}") from trouble


def pause(cluster: Cluster, most: float = 0.3) -> None:
    """So that events do not always meet the same moment of a period."""
    cluster.reactor.run(random.uniform(0, most))


def last_gone(cluster: Cluster, listings: list[Listing], instance: str, since: int) -> float:
    """Seconds from `since` until the last of them had dropped the instance."""
    def who_lists() -> list[str]:
        return [each.host.name for each in listings if each.gone_at(instance, since) is None]

    try:
        cluster.wait(lambda: not who_lists(), f"{instance} is gone everywhere")
    except Failed as trouble:
        raise Failed(f"{trouble}: {' '.join(who_lists())} still list it") from trouble
    return seconds(max(listing.gone_at(instance, since) or 0 for listing in listings) - since)


# -- Deaths ---------------------------------------------------------------------------------------

def program_of(service_run: Any) -> int:
    """The process that `grapevine service run` runs. Its second child is the guard."""
    task = pathlib.Path(f"/proc/{service_run.pid}/task/{service_run.pid}/children")
    return int(task.read_text().split()[0])


def measure_killed(cluster: Cluster, size: Size) -> Iterator[Row]:
    took: list[float] = []
    with cluster.listings("killed") as listings:
        while len(took) < size.samples:
            running = {host.name: host.run_service("killed") for host in cluster.hosts}
            wait_for_lists(cluster, listings, {f"{name}/program" for name in running})
            for name, service_run in running.items():
                pause(cluster)
                begun = time.monotonic_ns()
                os.kill(program_of(service_run), signal.SIGKILL)
                took.append(last_gone(cluster, listings, f"{name}/program", begun))
                service_run.reap()
    yield row("a program is killed", took[:size.samples], 0.3)


def measure_silent(cluster: Cluster, size: Size) -> Iterator[Row]:
    took: list[float] = []
    for host in cluster.hosts:
        host.change("PUT", "silent", port=80)
    everything = {f"{host.name}/silent" for host in cluster.hosts}
    with cluster.listings("silent") as listings:
        for number in range(size.samples):
            wait_for_lists(cluster, listings, everything)
            pause(cluster, 1)
            host = cluster.hosts[number % len(cluster.hosts)]
            others = [listing for listing in listings if listing.host != host]
            begun = time.monotonic_ns()
            with host.silent():
                took.append(last_gone(cluster, others, f"{host.name}/silent", begun))
            # A host that returns again and again gets more time, until its daemon has restarted.
            restart(cluster, listings, [host], signal.SIGTERM)
    yield row("a host is silent", took, 1)


def start_applications(cluster: Cluster, name: str, instance: str) -> dict[str, Any]:
    """A web server on each host, registered with an HTTP check with the default rules."""
    started = {}
    for host in cluster.hosts:
        folder = host.folder / "pages"
        folder.mkdir(exist_ok=True)
        started[host.name] = host.spawn(*APPLICATION, folder)
        host.change("PUT", instance, name=name, port=8080, checks=[{"type": "http", "target": "/"}])
    return started


def measure_checked(cluster: Cluster, size: Size, service: str, what: str, number: int,
                    goal: float) -> Iterator[Row]:
    """All applications get the signal within some seconds, each at a time of its own."""
    took: list[float] = []
    # Without a healthy instance, those that hang would stay listed as a last resort.
    cluster.hosts[0].change("PUT", "healthy", name=service, port=80)
    healthy = f"{cluster.hosts[0].name}/healthy"
    with cluster.listings(service) as listings:
        while len(took) < size.samples:
            instance = f"{service}-{len(took)}"
            running = start_applications(cluster, service, instance)
            wait_for_lists(cluster, listings,
                           {healthy, *(f"{name}/{instance}" for name in running)})
            begun = {}
            for name, application in running.items():
                pause(cluster, 2 * CHECK_INTERVAL_SECONDS / len(running))
                begun[name] = time.monotonic_ns()
                application.signal(number)
            took += [last_gone(cluster, listings, f"{name}/{instance}", since)
                     for name, since in begun.items()]
            for host in cluster.hosts:
                host.change("DELETE", instance)
                running[host.name].kill()
                running[host.name].reap()
    yield row(what, took[:size.samples], goal)


def measure_refused(cluster: Cluster, size: Size) -> Iterator[Row]:
    return measure_checked(cluster, size, "refused", "a checked server refuses connections",
                           signal.SIGKILL, 3.5)


def measure_hung(cluster: Cluster, size: Size) -> Iterator[Row]:
    # The kernel accepts connections for a process that is stopped.
    return measure_checked(cluster, size, "hung", "a checked server accepts and hangs",
                           signal.SIGSTOP, 6)


def measure_haproxy(cluster: Cluster, size: Size, is_rendered: bool = True) -> Iterator[Row]:
    if len(cluster.hosts) < 4:
        raise Failed("it takes 4 hosts")
    proxy = Proxy(cluster, is_rendered)
    for is_host, death in ((False, "instance killed"), (True, "host silent")):
        what = f"HAProxy {'rendered' if is_rendered else 'alone'}, {death}"
        found = proxy.samples(size.samples, is_host)
        yield row(f"{what}: last request there", [each.seconds for each in found])
        yield row(f"{what}: failed requests", [each.failed for each in found], unit="")
        yield row(f"{what}: slower than {SLOW_SECONDS} s", [each.slow for each in found], unit="")


def measure_haproxy_alone(cluster: Cluster, size: Size) -> Iterator[Row]:
    return measure_haproxy(cluster, size, is_rendered=False)


# -- Restarts of daemons --------------------------------------------------------------------------

def restart(cluster: Cluster, listings: list[Listing], hosts: list[Member], number: int,
            meanwhile: Callable[[], None] = lambda: None) -> int:
    """Returns when it began. Ends when all answer again."""
    begun = time.monotonic_ns()
    for host in hosts:
        host.process.send_signal(number)
    cluster.wait(lambda: all(host.process.poll() is not None for host in hosts) and
                 all(listing.history[-1][1] is None for listing in listings
                     if listing.host in hosts), "the daemons end")
    meanwhile()
    for host in hosts:
        host.launch()

    def is_back() -> bool:
        for listing in listings:
            listing.connect()
        return all(listing.history[-1][1] is not None for listing in listings)

    cluster.wait(is_back, "the daemons answer again")
    return begun


def measure_restarts(cluster: Cluster, size: Size, number: int) -> Iterator[Row]:
    """Three instances on each host: without a check, with an HTTP check, and a program."""
    for host in cluster.hosts:
        host.change("PUT", "plain", name="steady", port=80)
    running = {host.name: host.run_service("steady") for host in cluster.hosts}
    start_applications(cluster, "steady", "checked")
    everything = {f"{host}/{kind}" for host in running for kind in ("plain", "program", "checked")}
    each = [[cluster.hosts[index % len(cluster.hosts)]] for index in range(size.samples)]
    together = [cluster.hosts] * max(1, size.samples // 5)
    with cluster.listings("steady") as listings:
        for hosts_of, who in ((each, "one daemon"), (together, "all daemons")):
            missing, unanswered = [], []
            for hosts in hosts_of:
                wait_for_lists(cluster, listings, everything)
                begun = restart(cluster, listings, hosts, number,
                                lambda: cluster.reactor.run(DOWN_SECONDS))
                cluster.reactor.run(1)
                wait_for_lists(cluster, listings, everything)
                missing.append(seconds(max(listing.longest_absence(everything, begun)
                                           for listing in listings)))
                unanswered.append(seconds(max(listing.unanswered(begun) for listing in listings)))
            what = f"{who} restarted, {signal.Signals(number).name}"
            yield row(f"{what}: a healthy instance is missing", missing, 1)
            yield row(f"{what}: its API does not answer", unanswered)
        yield from measure_ended(cluster, listings, running, number)


def measure_restarted(cluster: Cluster, size: Size) -> Iterator[Row]:
    return measure_restarts(cluster, size, signal.SIGTERM)


def measure_crashed(cluster: Cluster, size: Size) -> Iterator[Row]:
    return measure_restarts(cluster, size, signal.SIGKILL)


def measure_ended(cluster: Cluster, listings: list[Listing], running: dict[str, Any],
                  number: int) -> Iterator[Row]:
    """All programs end while the daemons of half of the hosts are down. Times count from the start
    of these daemons."""
    hosts = cluster.hosts[::2]
    ended_at = started_at = 0

    def end_programs() -> None:
        nonlocal ended_at, started_at
        cluster.reactor.run(DOWN_SECONDS / 2)
        ended_at = time.monotonic_ns()
        for service_run in running.values():
            os.kill(program_of(service_run), signal.SIGKILL)
        cluster.reactor.run(DOWN_SECONDS / 2)
        started_at = time.monotonic_ns()

    restart(cluster, listings, hosts, number, end_programs)
    cluster.reactor.run(3)  # A daemon that has just started may not list its stored instances yet.
    for where, some in (("its own", hosts), ("another", cluster.hosts[1::2])):
        took = [last_gone(cluster, listings, f"{host.name}/program", ended_at) for host in some]
        yield row(f"ended while {where} daemon was down, {signal.Signals(number).name}: listed",
                  [max(0, each - seconds(started_at - ended_at)) for each in took], 1)


# -- Costs ----------------------------------------------------------------------------------------

class Writer:
    """Registers instances on one host, one after the other."""

    def __init__(self, cluster: Cluster, host: Member) -> None:
        self.accepted = 0
        self._waiting: list[bytes] = []
        self._answers = Answers(cluster.reactor, host, self._take)

    @property
    def is_idle(self) -> bool:
        return not self._waiting

    def put(self, name: str, instance: str, tag: str) -> None:
        self._waiting.append(request("PUT", f"/services/{instance}",
                                     {"name": name, "port": 80, "tags": [tag]}))
        if len(self._waiting) == 1:
            self._answers.connection.send(self._waiting[0])

    def _take(self, _now: int, status: int, body: bytes) -> None:
        if status != 200:
            raise Failed(f"not registered: {body.decode()}")
        self.accepted += 1
        del self._waiting[0]
        if self._waiting:
            self._answers.connection.send(self._waiting[0])


def follow(cluster: Cluster, host: Member, feed: Callable[[int, bytes], None]) -> Any:
    """The stream of all changes of services."""
    connection = cluster.reactor.add(host.open_socket(), feed)
    connection.send(request("GET", "/events?events=0&service=*"))
    return connection


def sent_per_second(cluster: Cluster, work: Callable[[], None]) -> float:
    """Bytes of a host, on average."""
    before, begun = sum(host.metrics()[SENT] for host in cluster.hosts), time.monotonic()
    work()
    sent = sum(host.metrics()[SENT] for host in cluster.hosts) - before
    return sent / (time.monotonic() - begun) / len(cluster.hosts)


def measure_rollout(cluster: Cluster, size: Size) -> Iterator[Row]:
    """Each instance gets another tag, once."""
    count = CHANGES_PER_SECOND * size.seconds
    writers = [Writer(cluster, host) for host in cluster.hosts]
    places = [(writers[number % len(writers)], f"app-{number}") for number in range(count)]
    for writer, instance in places:
        writer.put("rollout", instance, "old")
    cluster.wait(lambda: all(writer.is_idle for writer in writers), "all are registered")
    with cluster.listings("rollout") as listings:
        cluster.wait(lambda: all(len(listing.listed) == count for listing in listings),
                     "all are listed")
    deliveries = Deliveries()
    streams = [follow(cluster, host, deliveries.feeder(index))
               for index, host in enumerate(cluster.hosts)]
    cluster.reactor.run(5)
    idle = sent_per_second(cluster, lambda: cluster.reactor.run(size.seconds))
    begun = []

    def roll_out() -> None:
        first = time.monotonic()
        for number, (writer, instance) in enumerate(places):
            cluster.reactor.run(first + number / CHANGES_PER_SECOND - time.monotonic())
            begun.append(time.monotonic_ns())
            writer.put("rollout", instance, f"~{number:08x}~")
        cluster.reactor.run(first + size.seconds - time.monotonic())

    busy = sent_per_second(cluster, roll_out)
    cluster.wait(lambda: deliveries.count >= count * len(streams), "all hosts have all changes")
    arrived, _ = deliveries.take()
    for stream in streams:
        stream.close()
    yield row("roll-out: all hosts have a change",
              [seconds(max(arrived[number].values()) - begun[number]) for number in range(count)],
              1)
    yield row("roll-out: sent by a host each second, above idle", [(busy - idle) / 1000], 15, "kB")
    yield row("idle: sent by a host each second", [idle / 1000], None, "kB")


def memory_of(host: Member) -> tuple[float, float]:
    """MB resident, and the part of it that is not code from files."""
    status = pathlib.Path(f"/proc/{host.pid}/status").read_text()
    resident, private = (int(status.split(name)[1].split()[0]) / 1024
                         for name in ("VmRSS:", "RssAnon:"))
    return resident, private


def add_newcomer(cluster: Cluster, services: int, size: Size) -> Member:
    """A host whose daemon starts now. Returns when it has settled."""
    host = cluster.add_host()
    cluster.wait_for_all()
    cluster.wait(lambda: sum(service["instances"] for service in
                             host.get("/services")["services"]) == services,
                 "the new host has all services", often=0.5)
    cluster.reactor.run(3 * size.seconds)
    return host


def measure_memory(cluster: Cluster, size: Size) -> Iterator[Row]:
    hosts = list(cluster.hosts)
    count = size.instances * len(hosts)
    witness = add_newcomer(cluster, 0, size)
    without = memory_of(witness)
    writers = [Writer(cluster, host) for host in hosts]
    for number in range(size.instances):
        for writer in writers:
            writer.put(f"service-{number % 50}", f"instance-{number}", "v1")
    cluster.wait(lambda: all(writer.is_idle for writer in writers), "all are registered", 600)
    started_after = memory_of(add_newcomer(cluster, count, size))
    started_before = memory_of(witness)
    for kind, none, after, before in zip(("resident", "private"), without, started_after,
                                         started_before):
        yield row(f"no services: {kind} memory", [none], None, "MB")
        yield row(f"{count} services: {kind} memory, above none", [after - none], 10, "MB")
        yield row(f"the same, of a daemon that saw them register: {kind}", [before - none], 10,
                  "MB")


# -- The program ----------------------------------------------------------------------------------

MEASURES: dict[str, Callable[[Cluster, Size], Iterator[Row]]] = {
    "killed": measure_killed, "silent": measure_silent, "refused": measure_refused,
    "hung": measure_hung, "restarted": measure_restarted, "crashed": measure_crashed,
    "rollout": measure_rollout, "memory": measure_memory, "haproxy": measure_haproxy,
    "haproxy-alone": measure_haproxy_alone}


def measure(options: argparse.Namespace, name: str, profile: str) -> Iterator[Row]:
    """A cluster of its own for each, so that none inherits what others have done."""
    folder = pathlib.Path(options.inside) / f"{profile}-{name}"
    folder.mkdir()
    with Cluster(folder, options.hosts, profile) as cluster:
        cluster.wait_for_all()
        for found in MEASURES[name](cluster, options):
            if profile != PROFILE_WITH_GOALS:
                found["goal"] = None
            yield {"profile": profile, **found}


def line_of(found: Row) -> str:
    goal = found["goal"]
    verdict = "" if goal is None else f"{goal:g}" + (" missed" if found["p99"] > goal else "")
    return (f"{found['profile']:7} {found['what']:62} {found['p50']:8.3f} {found['p99']:8.3f} "
            f"{found['max']:8.3f} {found['unit']:4} {found['count']:7}  {verdict}").rstrip()


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--hosts", type=int, default=20)
    parser.add_argument("--profiles", default="fast,lan")
    parser.add_argument("--samples", type=int, default=20)
    parser.add_argument("--seconds", type=int, default=20,
                        help="of the rollout; memory is read after three times as many")
    parser.add_argument("--instances", type=int, default=500, help="of each host, for memory")
    parser.add_argument("--measures", default=",".join(MEASURES))
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if unknown := set(options.measures.split(",")) - set(MEASURES):
        parser.error(f"unknown measures: {', '.join(sorted(unknown))}")
    os.environ["PATH"] += ":/usr/sbin"  # For haproxy.
    if not options.inside:
        return sandbox.run_inside(pathlib.Path(__file__).resolve(), sys.argv[1:])
    if not options.json:
        print(f"{'profile':7} {'':62} {'p50':>8} {'p99':>8} {'max':>8}      samples  goal (p99)")
    rows, troubles = [], 0
    for profile in options.profiles.split(","):
        for name in options.measures.split(","):
            try:
                for found in measure(options, name, profile):
                    rows.append(found)
                    if not options.json:
                        print(line_of(found), flush=True)
            except Failed as trouble:
                troubles += 1
                print(f"{profile}, {name}: {trouble}", file=sys.stderr)
    if options.json:
        print(json.dumps({"services": rows}))
    return 1 if troubles else 0


if __name__ == "__main__":
    sys.exit(main())
