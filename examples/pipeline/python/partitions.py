"""The handler of the brokers: creates the topics, and spreads their partitions."""

import json
import sys
from collections.abc import Iterable
from typing import Any

from kafka import KafkaAdminClient, TopicPartition
from kafka.errors import KafkaError

from overlay import Failure, grapevine, own_daemon, run_main, wait_until

PARTITIONS = 6
COPIES = 3
# Samza would create the last one itself, later and on one broker only.
TOPICS = {"lines": (PARTITIONS, "delete"), "counts": (PARTITIONS, "compact"),
          "__samza_coordinator_count_1": (1, "compact")}
# Each broker is the first of some partitions, and should lead these.
PREFERRED_LEADERS = 0
Layout = dict[TopicPartition, dict[str, Any]]


def connect(addresses: Iterable[str]) -> KafkaAdminClient:
    return KafkaAdminClient(bootstrap_servers=[f"{address}:9092" for address in addresses],
                            bootstrap_timeout_ms=5000, request_timeout_ms=5000)


def layout(admin: KafkaAdminClient) -> Layout:
    return {TopicPartition(topic["name"], partition["partition_index"]): partition
            for topic in admin.describe_topics() for partition in topic["partitions"]}


def plan(present: Layout, brokers: list[int]) -> dict[TopicPartition, list[int]]:
    return {partition: [brokers[(partition.partition + copy) % len(brokers)]
                        for copy in range(min(COPIES, len(brokers)))] for partition in present}


def misplaced(present: Layout, brokers: list[int]) -> dict[TopicPartition, list[int]]:
    return {partition: copies for partition, copies in plan(present, brokers).items()
            if present[partition]["replica_nodes"] != copies}


def is_spread(present: Layout, brokers: list[int]) -> bool:
    """Each copy is in its place, and in sync."""
    return bool(present) and not misplaced(present, brokers) and all(
        set(each["isr_nodes"]) == set(each["replica_nodes"]) for each in present.values())


def create_topics(admin: KafkaAdminClient) -> list[str]:
    existing = admin.list_topics()
    missing = {name: {"num_partitions": count, "replication_factor": 1,
                      "configs": {"cleanup.policy": policy}}
               for name, (count, policy) in TOPICS.items() if name not in existing}
    if missing:
        admin.create_topics(missing, wait_for_metadata=True)
    grapevine("state", "put", "pipeline/topics", "lines counts", *own_daemon())
    return list(missing)


def main() -> None:
    lists = json.load(sys.stdin)["new"]
    available = {broker["address"] for broker in lists["brokers"]}
    with connect(available) as admin:
        if create_topics(admin):
            print("created the topics")
        present = layout(admin)
        # A broker that restarts keeps its copies. A new one gets some when it works.
        holders = {number for each in present.values() for number in each["replica_nodes"]}
        machines = [machine for machine in lists["machines"]
                    if machine["address"] in available or machine["number"] in holders]
        brokers = [machine["number"] for machine in machines]
        if not brokers:
            return
        # During a move Kafka lists the old copies with the new ones, which can look like the plan.
        moving = admin.list_partition_reassignments()
        if moves := misplaced(present, brokers) | plan(moving, brokers):
            if refused := set(admin.alter_partition_reassignments(moves).values()) - {None}:
                raise Failure(f"Kafka refuses to move partitions: {refused}", "look at its log")
            print(f"spread {len(moves)} partitions over", ", ".join(m["name"] for m in machines))
        # If the copying takes longer, Kafka elects these leaders itself within five minutes.
        if len(available) >= len(brokers) and wait_until(
                lambda: is_spread(layout(admin), brokers), 8):
            admin.elect_leaders(PREFERRED_LEADERS)


if __name__ == "__main__":
    run_main(main, KafkaError)
