"""What must hold without faults: every host has the true lists, the same map, and no problem."""

import itertools
from collections.abc import Iterator

from harness.watches import CONNECTION_ERRORS
from journal import Journal, Way
from machine import Machine
from plan import Plan
from switch import address_of
from truth import PORTS
from writer import get, listed_spare_items, map_items, own_spare_items

LASTING_PROBLEM = "condition:state_restored"  # The daemon reports it for an hour.


def compare(subject: str, found: object, wanted: object) -> Iterator[str]:
    if found != wanted:
        yield f"{subject}: {found} instead of {wanted}"


def caller_differences(plan: Plan, journal: Journal) -> Iterator[str]:
    lists = {(each.host, each.service, each.way): each.listed for each in journal.requests}
    for host, service, way in itertools.product(plan.calling, PORTS, Way):
        yield from compare(f"{host}: {service} by {way.value}", lists.get((host, service, way)),
                           plan.servers[service])


def daemon_differences(plan: Plan, machines: list[Machine]) -> Iterator[str]:
    try:
        items = map_items(machines[0]).union(*map(own_spare_items, machines))
        for machine in machines:
            if different := items ^ (map_items(machine) | listed_spare_items(machine)):
                yield f"{machine.name} differs from the others in {sorted(different)}"
            yield from list_differences(plan, machine)
            for problem in get(machine, "/status")["problems"]:
                if problem["id"] != LASTING_PROBLEM:
                    yield f"{machine.name} reports {problem['id']}: {problem['text']}"
    except CONNECTION_ERRORS as error:
        yield f"a daemon gives no answer: {error}"


def list_differences(plan: Plan, machine: Machine) -> Iterator[str]:
    targets = [target for group in get(machine, "/prometheus-sd") for target in group["targets"]]
    yield from compare(f"{machine.name}: scrape targets without an address",
                       [each for each in targets if each.startswith(":")], [])
    for service, port in PORTS.items():
        instances = get(machine, f"/services/{service}")["instances"]
        yield from compare(f"{machine.name}: {service} by the native API",
                           sorted((each["address"], each["port"]) for each in instances),
                           [(address_of(host), port) for host in plan.servers[service]])
