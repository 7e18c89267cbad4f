"""Shows the machines of the pipeline, and whether it has settled.

It has settled when each program works and was started with the present lists, ZooKeeper reports
the present servers as its ensemble, and Kafka has all copies in sync on the present brokers.
"""

import argparse
import json
import re
from collections.abc import Iterator

from kafka.errors import KafkaError

import ensemble
import partitions
from overlay import ROLES, Failure, grapevine, instances, run_main, wait_until

PATIENCE_SECONDS = 240


class Status:
    def __init__(self) -> None:
        members = json.loads(grapevine("members", "--json"))["members"]
        self.machines = {
            role: {member["addresses"][0].partition(":")[0]: member["name"] for member in members
                   if member["labels"].get("role") == role
                   and member["status"] in ("alive", "suspect")} for role in ROLES}
        self.size = "/".join(str(len(each)) for each in self.machines.values())
        # For each program that works: the addresses with which it was started, by role.
        self.lists = {instance["address"]: {name: set(re.findall(r"([\d.]+):", text))
                                            for name, text in instance["metadata"].items()}
                      for role in ROLES for instance in instances(role)}

    def state_of(self, address: str) -> str:
        if address not in self.lists:
            return "not ready"
        is_old = any(known != set(self.machines[role])
                     for role, known in self.lists[address].items())
        return "outdated" if is_old else "working"

    def problems(self, size: str | None) -> Iterator[str]:
        if size and size != self.size:
            yield f"the machines are {self.size}, not {size}"
        for machines in self.machines.values():
            yield from (f"{name} is {state}" for address, name in machines.items()
                        if (state := self.state_of(address)) != "working")
        if set(ensemble.voters(self.machines["zookeeper"])) != set(self.machines["zookeeper"]):
            yield "ZooKeeper has no leader, or other members"
        if not self.machines["kafka"]:
            return
        try:
            with partitions.connect(self.machines["kafka"]) as admin:
                brokers = {each["host"]: each["broker_id"]
                           for each in admin.describe_cluster()["brokers"]}
                layout = partitions.layout(admin)
        except KafkaError as error:
            yield f"Kafka does not answer: {error}"
            return
        if set(brokers) != set(self.machines["kafka"]):
            yield "Kafka has other brokers"
        elif not partitions.is_spread(layout, sorted(brokers.values())):
            yield "the partitions are not spread and in sync"

    def print(self) -> None:
        row = "{:13} {:15} {:10} {}".format
        print(row("MACHINE", "ADDRESS", "STATE", "STARTED WITH"))
        for machines in self.machines.values():
            for address, name in machines.items():
                lists = self.lists.get(address, {})
                known = [self.machines[role].get(each, each)
                         for role in ROLES for each in sorted(lists.get(role, ()))]
                print(row(name, address, self.state_of(address), " ".join(known)).rstrip())


def show(awaited_size: str | None) -> None:
    status, problem = Status(), ""

    def has_settled() -> bool:
        nonlocal status, problem
        status = Status()
        problem = next(status.problems(awaited_size), "")
        return not problem

    wait_until(has_settled, PATIENCE_SECONDS if awaited_size else 0, pause=1)
    status.print()
    if problem and awaited_size:
        raise Failure(f"not settled after {PATIENCE_SECONDS} s: {problem}",
                      "look at the file 'log' in the folder of each machine; on a real host, "
                      "run: journalctl -u 'pipeline-*' -u grapevine-render")
    print(f"not settled: {problem}" if problem else f"settled: {status.size}")


def main() -> None:
    parser = argparse.ArgumentParser("status", description=__doc__)
    parser.add_argument("--wait", metavar="Z/K/S/I",
                        help="until it has settled with so many machines of each role")
    size = parser.parse_args().wait
    if size is not None and not re.fullmatch(r"\d+(/\d+){3}", size):
        parser.error(f"'{size}' is not a size: write it like 3/3/2/1")
    show(size)


if __name__ == "__main__":
    run_main(main)
