"""The scores `harmed` and `misrouted`, by the rules of tests/judge.md."""

import collections
import math
from collections.abc import Iterator

from journal import Journal, Outcome, Point, Request, Way
from truth import WRAPPED_SERVICE, Health, Instance, World

# The allowances of that page, in seconds. They must not be widened.
FAULT_ALLOWANCE = 3
HTTP_CHECK_ALLOWANCE = 7
END_ALLOWANCE = 1
LISTED_ALLOWANCE = 45
# A fault is recorded when it has taken effect, so a request can fail this long before the record.
RECORDING_SECONDS = 0.25


def judge_requests(journal: Journal) -> Iterator[Point]:
    judge = RequestJudge(journal)
    for request in journal.requests:
        if request.began >= journal.began and (name := judge.verdict(request)):
            yield Point(name, request.began, describe(request))


def describe(request: Request) -> str:
    if request.target is None:
        result = "gets no answer" if request.listed is None else "finds no instance"
    else:
        result = {Outcome.SERVED: "reaches the drained instance on", Outcome.FAILED: "fails at",
                  Outcome.FOREIGN: "reaches another program on"}[request.outcome]
        result += f" {request.target}"
    return f"{request.host}: a request for {request.service} by {request.way.value} {result}"


class RequestJudge:
    def __init__(self, journal: Journal) -> None:
        self._history = journal.history
        # Only DNS shows what a daemon says at a given moment, because the other lists may be old.
        self._answers: dict[str, list[Request]] = collections.defaultdict(list)
        self._refusals: dict[str, list[float]] = collections.defaultdict(list)  # By host.
        for each in sorted(journal.requests, key=lambda request: request.began):
            if each.way is Way.DNS and each.listed is not None:
                self._answers[each.service].append(each)
            elif each.way is Way.DNS:
                self._refusals[each.host].append(each.began)

    def verdict(self, request: Request) -> str | None:
        """The name for which the request counts, if any."""
        if request.target is None:
            return self._judge_empty_list(request)
        target = Instance(request.target, request.service)
        if target not in self._history.now.health:
            return "misrouted"
        drain = self._history.at(request.began).drains.get(target)
        if drain and drain.is_confirmed and not self._history.changes(
                lambda world: world.drains.get(target), request.began, request.ended):
            return "warned" if request.host in drain.warned_of else "misrouted"
        if request.outcome is Outcome.SERVED or self._is_allowed(request, target):
            return None
        is_informed = self._is_informed(request)
        if request.outcome is Outcome.FOREIGN:
            return "misrouted" if is_informed else "untold"
        alternatives = self._alternatives(request)
        if not alternatives:
            return None
        return self._judge_failure(request, alternatives) if is_informed else "untold"

    def _judge_empty_list(self, request: Request) -> str | None:
        is_informed = self._is_informed(request)
        if request.listed is None and not is_informed:
            return "unanswered" if request.way is Way.DNS else "untold"
        alternatives = self._alternatives(request)
        if not alternatives:
            return None
        # A daemon that leaves or returns must not empty a list that was good before.
        if not is_informed and min(alternatives.values()) >= self._last_informed(request):
            return "untold"
        return self._judge_failure(request, alternatives)

    def _judge_failure(self, request: Request, alternatives: dict[Instance, float]) -> str:
        is_provable = any(self._is_heard_since_return(request.host, each.host, request.began)
                          for each in alternatives)
        return "harmed" if is_provable else "rebooted"

    def _is_informed(self, request: Request) -> bool:
        """Whether the caller's daemon runs, and gave its first answer at least 3 s ago."""
        def runs(world: World) -> bool:
            return world.daemon_runs[request.host]

        if not self._history.always(runs, request.began, request.ended):
            return False
        started, due = self._history.since(runs, request.began), request.began - FAULT_ALLOWANCE
        # A daemon that has never joined answers for its own services, but refuses a renderer.
        if request.way is Way.TEMPLATE and any(
                due < at <= request.began for at in self._refusals[request.host]):
            return False
        return any(each.host == request.host and started <= each.began <= due
                   for each in self._answers[request.service])

    def _last_informed(self, request: Request) -> float:
        return next((each.began for each in reversed(self._answers[request.service])
                     if each.host == request.host and each.began <= request.began
                     and self._is_informed(each._replace(way=request.way))), -math.inf)

    def _is_heard_since_return(self, caller: str, server: str, moment: float) -> bool:
        returned = self._history.since(lambda world: world.reaches(caller, server), moment)
        return self._history.ever(lambda world: world.hears(caller, server), returned, moment)

    def _has_path_changed(self, request: Request, server: str) -> bool:
        """A machine that was out of reach has returned only when its daemon is heard too."""
        caller, begin = request.host, request.began - FAULT_ALLOWANCE
        return (self._history.changes(
            lambda world: (world.reaches(caller, server), world.power[server]),
            begin, request.ended + RECORDING_SECONDS)
            or self._is_heard_since_return(caller, server, begin)
            != self._is_heard_since_return(caller, server, request.began))

    def _is_allowed(self, request: Request, target: Instance) -> bool:
        """Whether a real fault of the target is younger than its allowance."""
        def works(world: World) -> bool:
            return world.health[target] is Health.WORKING

        def is_heard(world: World) -> bool:
            return world.hears(request.host, target.host)

        if self._has_path_changed(request, target.host):
            return True
        world = self._history.at(request.began)
        if not world.reaches(request.host, target.host):
            return False
        if works(world):
            return self._history.changes(works, request.began, request.ended + RECORDING_SECONDS)
        has_ended = world.health[target] is Health.ENDED
        allowance = (END_ALLOWANCE if has_ended and target.service == WRAPPED_SERVICE
                     else HTTP_CHECK_ALLOWANCE)
        if request.began <= self._history.since(works, request.began) + allowance:
            return True
        if has_ended and not is_heard(world):
            allowance = FAULT_ALLOWANCE
        return self._history.changes(is_heard, request.began - allowance, request.ended)

    def _alternatives(self, request: Request) -> dict[Instance, float]:
        """The instances that the caller should have got, each with the time since when."""
        found = {}
        for instance in self._history.now.instances(request.service):
            def is_usable(world: World) -> bool:
                return world.serves(instance) and world.reaches(request.host, instance.host)

            if (self._history.always(is_usable, request.began, request.ended)
                    and not self._has_path_changed(request, instance.host)):
                due = FAULT_ALLOWANCE + max(self._listed_at(request, instance),
                                            self._history.since(is_usable, request.began))
                if due < request.began:
                    found[instance] = due
        return found

    def _listed_at(self, request: Request, instance: Instance) -> float:
        """Since when the instance counts as listed for the caller; infinite if it does not."""
        def is_heard(world: World) -> bool:
            return world.hears(request.host, instance.host)

        begin = self._history.since(
            lambda world: (world.serves(instance), world.disk_losses.get(request.host)),
            request.began)
        listings = [each for each in self._answers[request.service]
                    if each.began >= begin and instance.host in (each.listed or ())]
        here = next((each.began for each in listings if each.host == request.host), math.inf)
        if not is_heard(self._history.at(request.began)):
            return here
        heard_since = self._history.since(is_heard, request.began)
        if listings and heard_since <= listings[0].began:
            return listings[0].began
        return min(here, max(begin, heard_since) + LISTED_ALLOWANCE)
