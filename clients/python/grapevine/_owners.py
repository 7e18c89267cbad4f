"""Which instance owns a key: rendezvous hashing, as in clients/conformance/README.md."""

import array

from ._values import Instance

_MASK = (1 << 64) - 1


class Owners:
    """Keeps for one list of instances the part of each score that does not depend on the key."""

    def __init__(self, instances: dict[str, Instance]) -> None:
        self.instances = instances
        self._seeds = array.array("Q")  # One for each unit of weight.
        self._instance_of_seed: list[Instance] = []
        for name, instance in instances.items():
            own = _hash(name)
            self._seeds.extend(_scatter(own + draw) for draw in range(instance.weight))
            self._instance_of_seed += [instance] * instance.weight

    def of(self, key: str) -> Instance | None:
        wanted, best, owner = _hash(key), -1, None
        for seed, instance in zip(self._seeds, self._instance_of_seed):
            if (score := _scatter(wanted ^ seed)) > best:
                best, owner = score, instance
        return owner


def _scatter(value: int) -> int:
    """One step of splitmix64."""
    value = (value + 0x9E3779B97F4A7C15) & _MASK
    value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9 & _MASK
    value = (value ^ value >> 27) * 0x94D049BB133111EB & _MASK
    return value ^ value >> 31


def _hash(text: str) -> int:
    """FNV-1a, scattered."""
    value = 0xCBF29CE484222325
    for byte in text.encode():
        value = (value ^ byte) * 0x100000001B3 & _MASK
    return _scatter(value)
