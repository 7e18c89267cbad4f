"""What happens when things go wrong: cut networks, lost packets, silent hosts.

Faults are made where packets arrive (see sandbox.py), so that no sender is told of them.
"""

import time

from harness.waiting import Failed
from sidebyside import measures
from sidebyside.samples import milliseconds, spread

HEAL_SECONDS_MAX = 180
NOTICE_SECONDS_MAX = 20  # A shorter partition goes on until all have noticed it.
LOSS_PERCENT = 30
EVENT_RATE = 10


def wait_for_full_lists(system, since):
    """How long it takes from `since` until everybody lists everybody."""
    if not system.reactor.run_until(system.everybody_lists_everybody, HEAL_SECONDS_MAX,
                                    measures.ATTACH_OFTEN_SECONDS):
        raise Failed(f"not everybody lists everybody {HEAL_SECONDS_MAX} s after the fault")
    return milliseconds(max(0, *(system.complete_at[index] - since
                                 for index in system.survivors())))


def partition(system, seconds):
    """Two halves for so long, and then one network again."""
    system.reactor.run(measures.STEADY_SECONDS)
    half = system.count // 2
    left, right = range(half), range(half, system.count)
    pairs = [(observer, subject) for here, there in ((left, right), (right, left))
             for observer in here for subject in there]
    begun = time.monotonic_ns()
    with system.sandbox.partition(left, right):
        system.reactor.run(seconds)
        system.reactor.run_until(
            lambda: all(subject in system.gone_at[observer] for observer, subject in pairs),
            NOTICE_SECONDS_MAX - seconds)
        healed = time.monotonic_ns()
    gone = [milliseconds(system.gone_at[observer][subject] - begun)
            for observer, subject in pairs if subject in system.gone_at[observer]]
    return {"seconds": round((healed - begun) / 1e9, 1), "not_noticed": len(pairs) - len(gone),
            "noticed": spread(gone),
            "healed_ms": wait_for_full_lists(system, healed)}


def vanish(system, hosts, chance):
    """Hosts that fall silent one after another: nothing is answered, nothing refused."""
    system.attach()  # An earlier measure may have closed the streams.
    found, before = [], len(system.deaths)
    for _ in range(hosts):
        system.reactor.run(measures.STEADY_SECONDS)
        victim = chance.choice([index for index in system.survivors() if index != 0])
        with system.sandbox.vanished([victim]):
            found.append(measures.until_all_know(system, victim, system.give_up(victim)))
            system.kill(victim)
    return {"hosts": found, "false_deaths": len(system.false_deaths_since(before))}


def loss(system, seconds, chance):
    """Three packets of ten are lost: who is taken for dead, what becomes of events and a death."""
    measures.warm_up(system)
    before = len(system.deaths)
    with system.sandbox.loss(LOSS_PERCENT):
        system.reactor.run(seconds / 2)
        events = measures.events(system, EVENT_RATE, seconds / 2, measures.LATE_SECONDS, chance)
        false_deaths = len(system.false_deaths_since(before))
        system.reactor.run(measures.STEADY_SECONDS)
        victim = chance.choice([index for index in system.survivors() if index != 0])
        known = measures.until_all_know(system, victim, system.kill(victim))
    del events["last_ms"]
    return {"percent": LOSS_PERCENT, "seconds": seconds, "false_deaths": false_deaths,
            "events": events, "kill": known}
