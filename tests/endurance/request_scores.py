"""The scores `harmed` and `misrouted`, by the rules of tests/judge.md."""

import collections
import itertools
import math
from collections.abc import Iterable, Iterator

from journal import Journal, Outcome, Point, Request, Way
from truth import WRAPPED_SERVICE, Health, Instance, World

# The allowances of that page, in seconds. They must not be widened.
FAULT_ALLOWANCE = 3
HTTP_CHECK_ALLOWANCE = 7
END_ALLOWANCE = 1
LISTED_ALLOWANCE = 45
# The bounds for wrong answers while faults overlap.
WRONG_SECONDS_MAX = 5
REQUESTS_PER_FAILURE_MIN = 1000
# How long a renderer may wait for a new daemon, by docs/reference/render.md.
RENDERER_WAIT_SECONDS_MAX = 10
# A fault is recorded when it has taken effect, so a request can fail this long before the record.
RECORDING_SECONDS = 0.25


def judge_requests(journal: Journal) -> Iterator[Point]:
    judge = RequestJudge(journal)
    verdicts = {each: judge.verdict(each) for each in journal.requests
                if each.began >= journal.began}
    harmed = {each for each, name in verdicts.items() if name == "harmed"}
    if journal.faults_overlap and len(harmed) * REQUESTS_PER_FAILURE_MIN <= len(verdicts):
        lasting = {each for spell in judge.wrong_spells(verdicts) for each in spell
                   if spell[-1].began - spell[0].began > WRONG_SECONDS_MAX}
        verdicts.update(dict.fromkeys(harmed - lasting, "brief"))
    for request, name in verdicts.items():
        if name:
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
        self._history, self._faults_overlap = journal.history, journal.faults_overlap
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
        if self._history.ever(lambda world: world.bars(request.host, target),
                              request.began, request.ended):
            return "blocked"
        alternatives = self._alternatives(request)
        if not alternatives:
            return None
        return self._judge_failure(request, alternatives) if is_informed else "untold"

    def wrong_spells(self, requests: Iterable[Request]) -> Iterator[list[Request]]:
        """Requests of one caller in a row, which had a wrong list from a running daemon."""
        by_caller = collections.defaultdict(list)
        for each in sorted(requests, key=lambda request: request.began):
            by_caller[each.host, each.service, each.way].append(each)
        for own in by_caller.values():
            for is_wrong, spell in itertools.groupby(own, self._has_wrong_list):
                if is_wrong:
                    yield list(spell)

    def _has_wrong_list(self, request: Request) -> bool:
        """A list is wrong also when the caller happens to choose a good instance from it."""
        world = self._history.at(request.began)
        broken = [request._replace(target=host, outcome=Outcome.FAILED)
                  for host in request.listed or ()
                  if world.health.get(Instance(host, request.service)) is not Health.WORKING
                  or not world.reaches(request.host, host)]
        return world.daemon_runs[request.host] and "harmed" in map(self.verdict, [request, *broken])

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
        if self._faults_overlap and not any(
                self._is_reported(request, each) for each in alternatives):
            return "unreported"
        return "harmed"

    def _is_reported(self, request: Request, instance: Instance) -> bool:
        """Whether it has worked while its daemon was heard, since it ended or was out of reach."""
        returned = self._history.since(
            lambda world: (world.health[instance] is Health.ENDED,
                           world.reaches(request.host, instance.host)), request.began)
        return self._history.ever(
            lambda world: (world.health[instance] is Health.WORKING
                           and world.hears(request.host, instance.host)), returned, request.began)

    def _is_informed(self, request: Request) -> bool:
        """Whether the caller's daemon runs, and gave it a first answer at least 3 s ago."""
        def runs(world: World) -> bool:
            return world.daemon_runs[request.host]

        if self._history.ever(lambda world: world.restarts.get(request.host),
                              request.began, request.ended):
            return True  # With the shipped unit, a restart excuses nothing.
        if not self._history.always(runs, request.began, request.ended):
            return False
        started, due = self._history.since(runs, request.began), request.began - FAULT_ALLOWANCE
        # A daemon that has never joined answers for its own services, but refuses a renderer.
        if request.way is Way.TEMPLATE and any(
                due < at <= request.began for at in self._refusals[request.host]):
            return False
        if request.way is Way.TEMPLATE and self._history.at(due).renderer_waits.get(request.host):
            due -= RENDERER_WAIT_SECONDS_MAX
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
                return (world.serves(instance) and world.reaches(request.host, instance.host)
                        and not world.bars(request.host, instance))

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

        def stays_listed(world: World) -> bool:
            # Otherwise an instance that flaps would never work long enough to count as listed.
            is_sick_alone = not self._faults_overlap and world.health[instance] is Health.SICK
            return world.serves(instance) or is_sick_alone

        begin = self._history.since(
            lambda world: (stays_listed(world), world.disk_losses.get(request.host)),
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
