"""Which clusters are started, in which order, and what is measured of each."""

import argparse
import dataclasses
from collections.abc import Iterator, Sequence
from typing import Any

from sidebyside.system import SERVICES, TAILS

# The measures of one line share a cluster, in this order. Only its last ones may damage it.
GROUPS = (("idle", "events"), ("calls",), SERVICES, ("detect",),
          *((name,) for name in TAILS))


@dataclasses.dataclass(frozen=True)
class Cluster:
    kind: Any  # The adapter.
    members: int
    run: int
    measures: tuple[str, ...]
    options: argparse.Namespace


def clusters(options: argparse.Namespace, kinds: Sequence[Any]) -> list[Cluster]:
    """Run 1 of each system, then run 2 of each, so that a change of the load affects all alike."""
    shared = {name for group in options.shared for name in group}
    groups = [*options.shared,
              *([name for name in group if name not in shared] for group in GROUPS)]
    fault_runs = options.fault_runs or options.runs
    planned: list[Cluster] = []
    for members in options.members:
        for run in range(1, max(options.runs, fault_runs) + 1):
            wanted = {kind: [name for name in options.measures or kind.measures_unless_named
                             if name in kind.measures
                             and run <= (fault_runs if name in TAILS else options.runs)]
                      for kind in kinds}
            found = [Cluster(kind, members, run, chosen, options)
                     for group in groups for kind in kinds
                     if (chosen := tuple(name for name in group if name in wanted[kind]))]
            # Every cluster measures `join`; it needs its own only if there is no other.
            planned += found + [Cluster(kind, members, run, (), options) for kind in kinds
                                if "join" in wanted[kind]
                                and all(cluster.kind is not kind for cluster in found)]
    return planned


def steps(cluster: Cluster) -> Iterator[tuple[str, int | None]]:
    """The measures in their order; `events` once with each rate."""
    for name in ("join", *cluster.measures):
        if name == "events":
            yield from ((name, rate) for rate in cluster.options.rates
                        if rate <= cluster.kind.fixed_rate_max)
        else:
            yield name, None
