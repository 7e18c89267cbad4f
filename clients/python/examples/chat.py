"""A chat with presence: python3 chat.py NAME"""

import signal
import sys
import threading

import grapevine


def show_messages(messages: grapevine.Subscription) -> None:
    for item in messages:
        text = item.text if isinstance(item, grapevine.Event) else "* messages may be missing"
        print(f"{text}\n", end="", flush=True)


def show_people(people: grapevine.Lookup) -> None:
    shown = ""
    for instances in people:
        names = ", ".join(sorted(each.id for each in instances))
        if names != shown:
            print(f"* here: {names}\n", end="", flush=True)
        shown = names


if len(sys.argv) != 2:
    sys.exit("usage: chat.py NAME")
signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # Otherwise it would count as a crash.
with grapevine.Client() as client:
    threading.Thread(target=show_messages, args=[client.subscribe("chat.message")]).start()
    threading.Thread(target=show_people, args=[client.lookup("chat")]).start()
    client.register("chat", id=sys.argv[1])
    for line in sys.stdin:
        client.publish("chat.message", f"{sys.argv[1]}: {line.rstrip()}")
