"""Chooses the instance for each attempt of a call. It has no clock, lock or socket."""

import bisect
import itertools
import random
from collections.abc import Collection

from ._errors import NoAnswer, NotSent
from ._values import Instance

_AVOID_SECONDS = 10
_ATTEMPTS_MAX = 10
_REPETITIONS_MAX = 2  # Of one call, after it was sent.
_BUDGET_MAX = 500
_CALLS_PER_REPETITION = 5
# Until a dead host is noticed, its requests would take all 100 connections of httpx, or all threads
# of an application. So an instance with this many calls since its last result is drawn less often.
_UNANSWERED_MAX = 32
_REDRAWS_MAX = 2


class HungUp(NoAnswer):
    """The instance has closed the connection, perhaps only because it was idle."""


def key_of(instance: Instance) -> str:
    return f"{instance.host_id}/{instance.id}"


def by_weight(found: list[Instance]) -> Instance | None:
    return random.choices(found, [each.weight for each in found])[0] if found else None


class Balancer:
    """The instances of a service, their recent failures, and the budget for repetitions.

    `pick`, `succeeded` and `count_call` need no lock. With one, the threads of an overloaded
    application would queue for it, and the thread that brings a new list would wait behind them.
    """

    def __init__(self) -> None:
        self._avoided_until: dict[str, float] = {}  # Has only listed instances.
        self._unanswered: dict[str, int] = {}
        self.failing: set[str] = set()  # The keys of the instances that fail their checks.
        self._budget = _BUDGET_MAX
        self._calls = itertools.count(1)
        self.update({})

    def update(self, by_key: dict[str, Instance]) -> None:
        self._by_key = by_key
        self.instances = list(by_key.values())  # Replaced, never changed: readers need no lock.
        weight_sums = list(itertools.accumulate(each.weight for each in self.instances))
        self._snapshot = (by_key, self.instances, weight_sums)
        for key in self._avoided_until.copy().keys() - by_key.keys():
            self._avoided_until.pop(key, None)
        for key in self._unanswered.copy().keys() - by_key.keys():
            self._unanswered.pop(key, None)

    def pick(self, now: float, tried: Collection[str] = ()) -> Instance | None:
        by_key, instances, weight_sums = self._snapshot
        if not instances:
            return None
        # The first draw nearly always fits, and spares a pass over the list.
        for _ in range(1 + _REDRAWS_MAX):
            drawn = instances[bisect.bisect(weight_sums, random.random() * weight_sums[-1])]
            if not self._unanswered or self._unanswered.get(key_of(drawn), 0) < _UNANSWERED_MAX:
                break
        if not tried and not (self._avoided_until and self._is_avoided(key_of(drawn), now)):
            return drawn
        untried = [key for key in by_key if key not in tried]
        good = [key for key in untried if not self._is_avoided(key, now)]
        return by_weight([by_key[key] for key in good or untried])

    def has(self, instance: Instance) -> bool:
        return key_of(instance) in self._by_key

    def failed(self, instance: Instance, now: float) -> None:
        if (key := key_of(instance)) in self._by_key:
            self._avoided_until[key] = now + _AVOID_SECONDS
            self._unanswered.pop(key, None)

    def succeeded(self, instance: Instance) -> None:
        self._avoided_until.pop(key := key_of(instance), None)
        self._unanswered.pop(key, None)

    def count_call(self, first: Instance) -> None:
        key = key_of(first)
        self._unanswered[key] = self._unanswered.get(key, 0) + 1
        if next(self._calls) % _CALLS_PER_REPETITION == 0 and self._budget < _BUDGET_MAX:
            self._budget += 1

    def pay_for_repetition(self, failed: Instance) -> bool:
        price = int(key_of(failed) in self._by_key)
        if self._budget < price:
            return False
        self._budget -= price
        return True

    def _is_avoided(self, key: str, now: float) -> bool:
        return self._avoided_until.get(key, now) > now


class Attempts:
    """The attempts of one call. `instance` is that of the present one."""

    def __init__(self, balancer: Balancer, first: Instance, is_idempotent: bool) -> None:
        balancer.count_call(first)
        self.instance = first
        self.was_cut = False  # An adapter has ended an attempt whose instance failed its checks.
        self._balancer = balancer
        self._repetitions_left = _REPETITIONS_MAX if is_idempotent else 0
        self._tried: list[str] = []

    def can_leave_failing(self, now: float) -> bool:
        """Whether its instance is unlisted and fails its checks, and another attempt can follow."""
        if self._balancer.has(self.instance) or len(self._tried) + 1 == _ATTEMPTS_MAX:
            return False
        if key_of(self.instance) not in self._balancer.failing:  # It changes before the list.
            return False
        return bool(self._repetitions_left and self._balancer.pick(now, self._tried))

    def advance(self, error: NotSent | NoAnswer, now: float, has_time: bool) -> bool:
        """Notes a failure. Returns whether another attempt follows."""
        self._balancer.failed(self.instance, now)
        self._tried.append(key_of(self.instance))
        following = self._balancer.pick(now, self._tried)
        if not following and isinstance(error, HungUp) and len(self._tried) == 1:
            following = self.instance
        if not following or not has_time or len(self._tried) == _ATTEMPTS_MAX:
            return False
        if isinstance(error, NoAnswer):
            if not (self._repetitions_left and self._balancer.pay_for_repetition(self.instance)):
                return False
            self._repetitions_left -= 1
        self.instance = following
        return True
