"""subscribe.py STATE COUNT prints `ready`, and then how many events of a burst it got in order."""

import sys

import grapevine

SILENCE_SECONDS_MAX = 10


def count_events(subscription: grapevine.Subscription, count: int) -> int:
    received, last = 0, b""
    while received < count:
        try:
            item = subscription.get(SILENCE_SECONDS_MAX)
        except TimeoutError:
            break
        if isinstance(item, grapevine.Event) and item.payload > last:
            received, last = received + 1, item.payload
    return received


with grapevine.Client(state=sys.argv[1]) as client:
    events = client.subscribe("bench")
    print("ready", flush=True)
    print(count_events(events, int(sys.argv[2])), flush=True)
