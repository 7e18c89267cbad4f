"""Answers "TYPE FLAG" with [value, reason, error code], and "events" with those so far."""

import json
import os
import sys

from grapevine.adapters.openfeature import GrapevineProvider
from openfeature import api
from openfeature.event import ProviderEvent

DEFAULTS = {"boolean": False, "string": "default", "integer": -1, "float": -1.0, "object": {}}
events: list[str] = []


def add_handlers() -> None:
    for event in ProviderEvent:
        api.add_handler(event, lambda details, name=event.value: events.append(
            " ".join([name, *(details.flags_changed or ())])))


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
    if kind == "events":
        print(json.dumps(events), flush=True)
        continue
    found = getattr(api.get_client(), f"get_{kind}_details")(flag, DEFAULTS[kind])
    print(json.dumps([found.value, found.reason, found.error_code and found.error_code.value]),
          flush=True)
api.shutdown()
