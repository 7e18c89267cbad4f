"""The scores `missed` and `needless`, by the rules of tests/judge.md."""

import collections
import itertools
import math
from collections.abc import Iterator
from typing import NamedTuple

from journal import Alert, Journal, Outcome, Point, Poll, Way
from truth import NEEDS, PORTS, World

# The allowances of that page, in seconds. They must not be widened.
OUTAGE_ALLOWANCE = 180
SHORTAGE_ALLOWANCE = 300
OUTLAST_ALLOWANCE = 90
DIAGNOSIS_ALLOWANCE = 90
SERVICE_ALERTS = ("ServiceDown", "ServiceShort")


def judge_alerts(journal: Journal) -> Iterator[Point]:
    yield from judge_diagnoses(journal)
    for service in PORTS:
        yield from judge_silence(journal, service)
    for alert in sorted({alert for poll in journal.polls for alert in poll.firing}):
        yield from judge_pages(journal, alert)


def judge_diagnoses(journal: Journal) -> Iterator[Point]:
    history = journal.history
    for status in journal.statuses:
        for instance, obstacle in history.at(status.at).obstacles.items():
            since = history.since(lambda world: world.obstacles.get(instance), status.at)
            problem = obstacle.problem(instance.service)
            if status.at > since + DIAGNOSIS_ALLOWANCE and problem not in status.items:
                yield Point("missed", status.at, f"{status.host}: status does not show {problem}")


def is_named(service: str, poll: Poll) -> bool:
    return any(each.name == "Partition" or each.name in SERVICE_ALERTS and each.subject == service
               for each in poll.firing)


class Trouble(NamedTuple):
    """Must page after its allowance. The daemons of `hosts` can notice it."""
    text: str
    hosts: tuple[str, ...]
    since: float
    allowance: float

    def is_missed(self, journal: Journal, moment: float) -> bool:
        """Counts only the time in which a scraped daemon ran and heard one of the hosts."""
        def is_watched(at: float) -> bool:
            return any(itertools.starmap(journal.history.at(at).hears,
                                         itertools.product(self.hosts, journal.scraped)))

        def keeps_running(host: str) -> bool:
            return journal.history.always(
                lambda world: world.daemon_runs[host], moment - self.allowance, moment)

        # The trouble of a caller begins again with its daemon, so its witness has kept running.
        if journal.faults_overlap and not any(map(keeps_running, journal.scraped)):
            return False
        return is_watched(moment) and self.allowance < sum(
            poll.at - before.at for before, poll in itertools.pairwise(journal.polls)
            if self.since < poll.at <= moment and is_watched(poll.at))


def judge_silence(journal: Journal, service: str) -> Iterator[Point]:
    def is_short(world: World) -> bool:
        return sum(map(world.serves, world.instances(service))) < NEEDS.get(service, 0)

    history = journal.history
    requests = collections.deque(sorted(
        (each for each in journal.requests if each.service == service),
        key=lambda request: request.ended))
    failing_since: dict[tuple[str, Way], float] = {}
    for before, poll in itertools.pairwise(journal.polls):
        while requests and requests[0].ended <= poll.at:
            request = requests.popleft()
            failing_since.setdefault((request.host, request.way), request.began)
            if request.outcome is Outcome.SERVED:
                del failing_since[request.host, request.way]
        # A host without a network has no users, and only its daemon could report its callers.
        failing_since = {
            (host, way): since for (host, way), since in failing_since.items() if history.always(
                lambda world: world.daemon_runs[host] and world.has_network(host),
                before.at, poll.at)}
        troubles = [Trouble(f"{host}: all requests for {service} fail", (host,), since,
                            OUTAGE_ALLOWANCE) for (host, _), since in failing_since.items()]
        if is_short(history.at(poll.at)):
            troubles.append(Trouble(f"{service} has too few instances", journal.scraped,
                                    history.since(is_short, poll.at), SHORTAGE_ALLOWANCE))
        overdue = [each for each in troubles if poll.at > each.since + each.allowance]
        if overdue and not is_named(service, poll):
            missed = [each for each in overdue if each.is_missed(journal, poll.at)]
            yield Point("missed" if missed else "unwatched", poll.at,
                        f"{(missed or overdue)[0].text}, and no critical alert names it",
                        poll.at - before.at)


def has_cause(alert: Alert, world: World) -> bool:
    if alert.name == "Partition":
        return bool(world.links) or sum(not runs for runs in world.daemon_runs.values()) >= 2
    if alert.name in SERVICE_ALERTS:
        # A working instance whose daemon may be silent proves nothing, so its page has a cause.
        proved_count = sum(
            world.serves(each) and world.daemon_runs[each.host]
            and not any(world.damages(each.host, other) for other in world.power)
            for each in world.instances(alert.subject))
        needed_count = 1 if alert.name == "ServiceDown" else NEEDS.get(alert.subject, 0)
        return alert.subject in PORTS and proved_count < needed_count
    if alert.subject == "condition:state_restored":  # The daemon reports it for an hour.
        return bool(world.disk_losses)
    return world.has_fault()


def was_witness_away(journal: Journal, alert: Alert, ended: float) -> bool:
    """Whether the absence of its witness explains why an alert has ended before its cause."""
    history, begin = journal.history, max(journal.began, ended - OUTLAST_ALLOWANCE)

    def is_plain_to_all(world: World) -> bool:
        return not any(map(world.serves, world.instances(alert.subject)))

    def stays(host: str) -> bool:
        return history.always(lambda world: world.daemon_runs[host] and any(
            world.hears(host, each) for each in journal.scraped), begin, ended)

    # One host testifies for all callers that fail, and the journal does not show which.
    witnesses: set[str] = set()
    if alert.name == "ServiceDown" and not history.always(is_plain_to_all, begin, ended):
        witnesses = {each.host for each in journal.requests
                     if each.service == alert.subject and begin <= each.began <= ended
                     and each.listed is not None and each.outcome is not Outcome.SERVED}
    elif alert.subject == "condition:state_restored":
        witnesses = set(history.at(ended).disk_losses)
    return not all(map(stays, witnesses)) or not any(map(stays, journal.scraped))


def judge_pages(journal: Journal, alert: Alert) -> Iterator[Point]:
    def is_caused(world: World) -> bool:
        return has_cause(alert, world)

    failures = [each.began for each in journal.requests
                if alert == ("ServiceDown", each.service) and each.listed is not None
                and each.outcome is not Outcome.SERVED]

    def is_outlasting(moment: float) -> bool:
        begin = max(journal.began, moment - OUTLAST_ALLOWANCE)
        return (not journal.history.ever(is_caused, begin, moment)
                and not any(begin <= each <= moment for each in failures))

    text, paged_at = f"the alert '{alert.name} {alert.subject}'", -math.inf
    ended = -math.inf
    for is_firing, polls in itertools.groupby(journal.polls, lambda poll: alert in poll.firing):
        if not is_firing:
            ended = next(polls).at
            continue
        moments = [poll.at for poll in polls]
        if paged_at > -math.inf and journal.history.always(is_caused, paged_at, moments[0]):
            is_excused = journal.faults_overlap and was_witness_away(journal, alert, ended)
            yield Point("repeated" if is_excused else "needless", moments[0],
                        f"{text} pages twice for one cause")
        if late := next(filter(is_outlasting, moments), None):
            yield Point("needless", late, f"{text} has no cause")
        paged_at = moments[0]
