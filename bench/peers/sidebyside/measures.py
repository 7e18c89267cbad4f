"""What is measured of one cluster. Each function returns plain numbers for the JSON.

Milliseconds count from the action (the last start, the kill, the publish) to the moment at which
our process read the news. All members are asked in the same way, at the same time.
"""

import gc
import random
import time

from harness.waiting import Failed
from sidebyside.processes import idle_seconds_per_core
from sidebyside.samples import milliseconds, spread
from sidebyside.system import PAYLOAD_BYTES

ATTACH_OFTEN_SECONDS = 0.02
RATE_KEPT_MIN = 0.95
WARM_UP_SECONDS = 60
WARM_UP_EVERY_SECONDS = 2
SUBSCRIBED_SECONDS = 0.1  # Usually enough for interest to spread, which saves a second attempt.
WARM_RATE, WARM_SECONDS = 300, 1
QUIET_SECONDS = 0.02
LATE_SECONDS = 10  # Copies that come even later count as lost.
STEADY_SECONDS = 3
JOINED_SECONDS = 1
CLOSED_SECONDS = 1  # Until members have dealt with the end of our connections.
PUBLISHES_PER_READ = 16
SATURATED_PERCENT = 90


def join(system):
    """From the last start of a burst until every member lists all."""
    system.start()
    if not system.reactor.run_until(system.everybody_lists_everybody, system.join_seconds_max,
                                    ATTACH_OFTEN_SECONDS):
        system.check_health()
        missing = sum(system.count - len(alive) for alive in system.alive)
        raise Failed(f"not everybody lists everybody after {system.join_seconds_max} s: "
                     f"{missing} entries are missing")
    each = [milliseconds(at - system.last_spawn_at) for at in system.complete_at]
    return {"last_ms": max(each), "each_ms": each,
            "false_deaths": len(system.false_deaths_since(0)),
            "burst_ms": milliseconds(system.last_spawn_at - system.first_spawn_at)}


def settle(system, seconds):
    """Until the last member has run for so long."""
    system.reactor.run(seconds - (time.monotonic_ns() - system.last_spawn_at) / 1e9)


def idle(system, settle_seconds, seconds):
    """What members cost when nobody asks and nobody publishes: no connection of ours is open."""
    system.detach()
    system.reactor.run(CLOSED_SECONDS)
    settle(system, settle_seconds)
    before, (packets, sent), begun = system.costs(), system.sandbox.traffic(), time.monotonic()
    time.sleep(seconds)
    after, (packets_after, sent_after) = system.costs(), system.sandbox.traffic()
    elapsed, count = time.monotonic() - begun, len(after)
    is_attributed = system.sandbox.has_users or not system.has_connections
    return {
        "seconds": round(elapsed, 2),
        "cpu_percent": [round((b.cpu_seconds - a.cpu_seconds) / elapsed * 100, 4)
                        for a, b in zip(before, after)],
        "wakeups_per_second": [round((b.wakeups - a.wakeups) / elapsed, 1)
                               for a, b in zip(before, after)],
        "rss_mib": [round(cost.resident_bytes / 2**20, 2) for cost in after],
        "pss_mib": [round(cost.proportional_bytes / 2**20, 2) for cost in after],
        "bytes_per_second": round((sent_after - sent) / elapsed / count, 1)
        if is_attributed else None,
        "packets_per_second": round((packets_after - packets) / elapsed / count, 2)
        if is_attributed else None}


def detect(system, kills, chance):
    """SIGKILL of one member after another, until all survivors list it as gone."""
    system.attach()  # An earlier measure may have closed the streams.
    found, before = [], len(system.deaths)
    for _ in range(kills):
        system.reactor.run(STEADY_SECONDS)
        victim = chance.choice([index for index in system.survivors() if index != 0])
        found.append(until_all_know(system, victim, system.kill(victim)))
    return {"kills": found, "false_deaths": len(system.false_deaths_since(before))}


def until_all_know(system, victim, at):
    """When the survivors learned of a death at `at`."""
    def is_known():
        return all(victim in system.gone_at[index] for index in system.survivors())

    is_complete = system.reactor.run_until(is_known, system.detect_seconds_max)
    after = [milliseconds(system.gone_at[index][victim] - at)
             for index in system.survivors() if victim in system.gone_at[index]]
    if not is_complete:
        raise Failed(f"{len(after)} of {len(system.survivors())} know of a dead member "
                     f"after {system.detect_seconds_max} s")
    return {"first_ms": min(after), "last_ms": max(after), "each_ms": after}


# -- Events. -------------------------------------------------------------------------------------

def warm_up(system):
    """Until an event of each member reaches each subscriber: interest has spread."""
    system.subscribe()
    system.reactor.run(SUBSCRIBED_SECONDS)
    members = set(system.survivors())
    until = time.monotonic() + WARM_UP_SECONDS
    while time.monotonic() < until:
        published = {system.publish(index) for index in members}
        system.reactor.run_until(
            lambda: system.deliveries.count >= len(published) * len(members),
            WARM_UP_EVERY_SECONDS)
        arrived, _ = system.deliveries.take()
        if all(set(arrived.get(number, ())) == members for number in published):
            return
    raise Failed(f"events do not reach all members within {WARM_UP_SECONDS} s")


def prepare_events(system, settle_seconds, publishers=None):
    """The start is over, the only connections are those for events, and all have been used."""
    if system.is_warm:
        return
    system.detach()
    if system.is_quiet_once_joined:
        system.reactor.run(min(settle_seconds, JOINED_SECONDS))
    else:
        settle(system, settle_seconds)
    warm_up(system)
    published, _ = publish_steadily(system, min(WARM_RATE, system.fixed_rate_max), WARM_SECONDS,
                                    chance_of("warm"), publishers)
    wait_for_copies(system, len(published) * system.count, LATE_SECONDS)
    system.deliveries.take()
    system.is_warm = True


def publish_steadily(system, rate, seconds, chance, publishers=None):
    """Events at a fixed rate, each by a random member, for so long even if we fall behind.

    Returns when each was published, and the rate that we kept.
    """
    published, publishers = {}, publishers or system.survivors()
    begun = time.monotonic()
    for number in range(max(1, int(rate * seconds))):
        due = begun + number / rate
        while (left := due - time.monotonic()) > 0:
            system.reactor.turn(left)
        publisher, at = chance.choice(publishers), time.monotonic_ns()
        published[system.publish(publisher)] = at
        if number % PUBLISHES_PER_READ == PUBLISHES_PER_READ - 1:
            system.reactor.turn(0)  # Late: still read what has come, or the readers' lag counts.
        if time.monotonic() > begun + seconds / RATE_KEPT_MIN:
            break
    system.reactor.run(begun + seconds - time.monotonic())
    return published, len(published) / (time.monotonic() - begun)


def read_until_quiet(system, until):
    while system.reactor.turn(QUIET_SECONDS) and time.monotonic() < until:
        pass


def wait_for_copies(system, copies, seconds):
    """Whether so many have come in time. Counting parses, so it waits for a pause."""
    until = time.monotonic() + seconds
    while True:
        read_until_quiet(system, until)
        if system.deliveries.count >= copies or time.monotonic() >= until:
            return system.deliveries.count >= copies


def publish_and_wait(system, rate, seconds, late_seconds, chance):
    """Returns what was published, and what it cost from the first publish to the last copy."""
    _, sent = system.sandbox.traffic()
    used, own = system.cpu_seconds(), time.process_time()
    idle_before, begun = idle_seconds_per_core(), time.monotonic()
    published, kept_rate = publish_steadily(system, rate, seconds, chance)
    elapsed = time.monotonic() - begun
    idle_share = (idle_seconds_per_core() - idle_before) / elapsed
    own, until = time.process_time() - own, time.monotonic() + late_seconds
    while True:
        read_until_quiet(system, until)
        used_after = system.cpu_seconds()  # Before counting, which can take long.
        if system.deliveries.count >= len(published) * len(system.survivors()) or \
                time.monotonic() >= until:
            break
    return published, used_after - used, system.sandbox.traffic()[1] - sent, {
        "kept_rate": round(kept_rate, 1), "seconds": round(elapsed, 3),
        "busy_percent": round(max(0, 1 - idle_share) * 100, 1),
        "observer_percent_of_a_core": round(own / elapsed * 100, 1)}


def events(system, rate, seconds, late_seconds, chance):
    """A fixed rate: when the last member has each event, when each member has it, what is lost."""
    members, refused = system.survivors(), system.refused()
    gc.disable()  # A collection would stop the observer for milliseconds.
    try:
        published, used, sent, pace = publish_and_wait(system, rate, seconds, late_seconds, chance)
    finally:
        gc.enable()
    arrived, duplicates = system.deliveries.take()
    copies = {number: arrived.get(number, {}) for number in published}
    last = [milliseconds(max(at.values()) - published[number])
            for number, at in copies.items() if len(at) == len(members)]
    each = [(at - published[number]) / 1e6
            for number, by_member in copies.items() for at in by_member.values()]
    delivered = len(each)
    return {
        "rate": rate, **pace, "published": len(published),
        "payload_bytes": PAYLOAD_BYTES, "refused": system.refused() - refused,
        "lost_copies": len(published) * len(members) - delivered, "duplicates": duplicates,
        "last": spread(last, 2), "delivery": spread(each, 2),
        "last_ms": last,
        "cpu_us_per_delivery": round(used * 1e6 / max(1, delivered), 2),
        "bytes_per_delivery": round(sent / max(1, delivered), 1)}


def is_saturated(step):
    """Whether delays show the queue for a processor, and not the system."""
    return step.get("busy_percent", 0) >= SATURATED_PERCENT


def chance_of(*words):
    """The same draws for every system."""
    return random.Random("/".join(map(str, words)))
