"""What is true of machines, programs and links at each moment, whatever the daemons believe."""

import bisect
import dataclasses
import enum
import math
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any, NamedTuple

PORTS = {"web": 8001, "api": 8002, "db": 8003}
NEEDS = {"api": 2, "db": 1}
WRAPPED_SERVICE = "api"  # It runs under `service run`, so its daemon watches the process.


class Instance(NamedTuple):
    host: str
    service: str


class Power(enum.Enum):
    ON = enum.auto()
    FROZEN = enum.auto()
    OFF = enum.auto()
    FOREIGN = enum.auto()  # Another machine has the address.


class Health(enum.Enum):
    WORKING = enum.auto()
    SICK = enum.auto()  # It answers with 503.
    HANGING = enum.auto()
    ENDED = enum.auto()


class Obstacle(enum.Enum):
    """Keeps callers from a working program. The value is the condition that status must show."""
    FIREWALL = "port_unreachable"
    LOCALHOST = "service_on_loopback"

    def problem(self, service: str) -> str:
        return f"condition:{self.value}:{service}"


class Drain(NamedTuple):
    is_confirmed: bool = False
    warned_of: frozenset[str] = frozenset()


class Damage(enum.Enum):
    CUT = "nothing passes"
    FIREWALL = "no gossip passes"
    ONE_WAY = "gossip passes only one way"
    LOSS = "some gossip is lost"


class LinkFault(NamedTuple):
    damage: Damage
    some: tuple[str, ...]
    others: tuple[str, ...]

    def separates(self, one: str, other: str) -> bool:
        return (one in self.some and other in self.others
                or other in self.some and one in self.others)


@dataclasses.dataclass(frozen=True)
class World:
    power: Mapping[str, Power]
    daemon_runs: Mapping[str, bool]
    health: Mapping[Instance, Health]
    drains: Mapping[Instance, Drain] = dataclasses.field(default_factory=dict)
    links: Mapping[int, LinkFault] = dataclasses.field(default_factory=dict)  # By fault number.
    clock_errors: Mapping[str, int] = dataclasses.field(default_factory=dict)
    # Changes when a state folder is emptied, or restored from a backup.
    disk_losses: Mapping[str, int] = dataclasses.field(default_factory=dict)
    obstacles: Mapping[Instance, Obstacle] = dataclasses.field(default_factory=dict)
    # The daemon restarts as under the shipped unit, or has just done so.
    restarts: Mapping[str, bool] = dataclasses.field(default_factory=dict)
    # The renderer has not read its lists since the daemon's process started.
    renderer_waits: Mapping[str, bool] = dataclasses.field(default_factory=dict)

    def instances(self, service: str) -> list[Instance]:
        return [each for each in self.health if each.service == service]

    def serves(self, instance: Instance) -> bool:
        return self.health[instance] is Health.WORKING and instance not in self.drains

    def bars(self, caller: str, instance: Instance) -> bool:
        obstacle = self.obstacles.get(instance)
        return (obstacle is Obstacle.LOCALHOST
                or obstacle is Obstacle.FIREWALL and caller != instance.host)

    def damages(self, one: str, other: str) -> set[Damage]:
        return {each.damage for each in self.links.values() if each.separates(one, other)}

    def reaches(self, caller: str, server: str) -> bool:
        return (Power.OFF not in (self.power[caller], self.power[server])
                and Damage.CUT not in self.damages(caller, server))

    def hears(self, caller: str, server: str) -> bool:
        """Whether the server's daemon runs, and gossip passes between the two hosts."""
        return (self.daemon_runs[server] and self.reaches(caller, server)
                and self.damages(caller, server) <= {Damage.LOSS})

    def has_network(self, host: str) -> bool:
        return any(Damage.CUT not in self.damages(host, other)
                   for other in self.power if other != host)

    def has_fault(self) -> bool:
        return bool(self.links or self.clock_errors or not all(self.daemon_runs.values())
                    or self.obstacles or not all(map(self.serves, self.health)))


Fact = Callable[[World], object]


class History:
    """The worlds of a run. Times are seconds of the monotonic clock."""

    _lock = threading.Lock()  # Not in the object, which is saved to a file.

    def __init__(self, first: World) -> None:
        self._times = [-math.inf]
        self._worlds = [first]

    @property
    def now(self) -> World:
        return self._worlds[-1]

    def change(self, at: float | None = None, **fields: Mapping[Any, object]) -> None:
        """Replaces entries in the named fields of the world. The value None removes an entry."""
        with self._lock:
            merged: dict[str, Any] = {
                name: {key: value for key, value in {**getattr(self.now, name), **entries}.items()
                       if value is not None}
                for name, entries in fields.items()}
            self._worlds.append(dataclasses.replace(self.now, **merged))
            self._times.append(time.monotonic() if at is None else at)

    def at(self, moment: float) -> World:
        return self._worlds[self._index(moment)]

    def ever(self, fact: Fact, begin: float, end: float) -> bool:
        return any(self._values(fact, begin, end))

    def always(self, fact: Fact, begin: float, end: float) -> bool:
        return all(self._values(fact, begin, end))

    def changes(self, fact: Fact, begin: float, end: float) -> bool:
        return len(set(self._values(fact, begin, end))) > 1

    def since(self, fact: Fact, moment: float) -> float:
        """When the fact got the value that it has at this moment."""
        index = self._index(moment)
        value = fact(self._worlds[index])
        while index > 0 and fact(self._worlds[index - 1]) == value:
            index -= 1
        return self._times[index]

    def _index(self, moment: float) -> int:
        return bisect.bisect_right(self._times, moment) - 1

    def _values(self, fact: Fact, begin: float, end: float) -> Iterator[object]:
        return map(fact, self._worlds[self._index(begin):self._index(end) + 1])
