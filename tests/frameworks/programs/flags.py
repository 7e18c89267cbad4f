"""Answers "TYPE FLAG" with [value, reason, error code], "why FLAG" with the error message, "events"
with those so far, and "follow" with the status with which the library refuses to follow the flags
with a saved copy, or 0."""

import json
import os
import sys

from grapevine import Client, Refused
from grapevine.adapters.openfeature import GrapevineProvider
from openfeature import api
from openfeature.event import ProviderEvent

DEFAULTS = {"boolean": False, "string": "default", "integer": -1, "float": -1.0, "object": {}}
events: list[str] = []


def add_handlers() -> None:
    for event in ProviderEvent:
        api.add_handler(event, lambda details, name=event.value: events.append(
            " ".join([name, *(details.flags_changed or ())])))


def follow() -> int:
    with Client() as client:
        try:
            client.follow("flags/", saved=True)
        except Refused as refusal:
            return refusal.status
    return 0


if "--fork" not in sys.argv:
    add_handlers()
getattr(api, "set_provider_and_wait", api.set_provider)(GrapevineProvider())
if "--fork" in sys.argv:
    if child := os.fork():
        os.waitpid(child, 0)
        sys.exit()
    # The SDK runs handlers in a pool of threads, which can block a child if the parent has used it.
    add_handlers()
for line in sys.stdin:
    kind, _, flag = json.loads(line).partition(" ")
    if not flag:
        print(json.dumps(events if kind == "events" else follow()), flush=True)
        continue
    if kind == "why":
        message = api.get_client().get_boolean_details(flag, False).error_message
        print(json.dumps(message), flush=True)
        continue
    found = getattr(api.get_client(), f"get_{kind}_details")(flag, DEFAULTS[kind])
    print(json.dumps([found.value, found.reason, found.error_code and found.error_code.value]),
          flush=True)
api.shutdown()
