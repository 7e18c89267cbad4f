#!/usr/bin/env python3
"""Shows where the requests of a client go while hosts and a line between datacenters fail.

It needs root or user namespaces, `ip` and `unshare`, and grapevine on the PATH or in
GRAPEVINE_BINARY. It touches no network of this machine, and ends after about half a minute.
"""

import collections
import os
import shutil
import sys
import textwrap
import time

from zone_network import (PATIENCE_SECONDS, REQUESTS_PER_SECOND, ZONES, Client, Datacenters, Host,
                          Request, Trouble, isolate, wait)


def line_of(requests: list[Request]) -> str:
    """One mark for each request, under the zone that has answered it."""
    counts = collections.Counter(each.target.zone if each.target and each.is_answered else "failed"
                                 for each in requests)
    return columns(*("#" * counts[zone] for zone in ZONES), "x" * counts["failed"])


def columns(*texts: str) -> str:
    return " ".join(text.ljust(REQUESTS_PER_SECOND) for text in texts).rstrip()


def follow(client: Client, story: str, expected: list[Host]) -> None:
    """Prints the requests until, for a whole second, DNS offers these hosts and all answer."""
    print(f"\n{story}\n       {columns(*ZONES, 'failed')}")
    begun, first = time.monotonic(), len(client.requests)
    while time.monotonic() < begun + PATIENCE_SECONDS:
        last = first + REQUESTS_PER_SECOND
        wait(lambda: len(client.requests) >= last and all(
            each.is_answered is not None for each in client.requests[first:last]), "requests end")
        requests, first = client.requests[first:last], last
        print(f"{requests[0].sent_at - begun:4.0f} s {line_of(requests)}", flush=True)
        if all(each.is_answered and set(each.offered) == set(expected) for each in requests):
            print("DNS offers", *sorted(host.name for host in requests[-1].offered))
            return
    raise Trouble(f"DNS should offer {' '.join(host.name for host in expected)}:\n" +
                  client.host.ask("service", "show", "web"))


def show(host: Host, *command: str) -> None:
    print(f"\n{host.name}$ grapevine {' '.join(command)}")
    print(textwrap.indent(host.ask(*command), "  "), end="")


def tell_story(world: Datacenters) -> None:
    fra, ams, nyc = map(world.zone, ZONES)
    client = Client(world, fra[0], "web.service")
    with client:
        follow(client, "A client on fra1 resolves web.service before each request.", fra)
        world.switch.silence(fra[4:])
        follow(client, "fra5 falls silent. The other four are enough.", fra[:4])
        world.switch.silence(fra[1:])
        follow(client, "fra2, fra3 and fra4 fall silent too. The nearest zone helps.",
               fra[:1] + ams)
        world.switch.cut(fra, ams)
        follow(client, "The line between fra and ams breaks.", fra[:1] + nyc)
        show(fra[0], "service", "show", "web")
        world.switch.repair()
        follow(client, "Everything is repaired. Requests return after 10 s of calm.", fra)
        show(fra[0], "history", "--kind", "failover")


def main() -> None:
    program = shutil.which(os.environ.get("GRAPEVINE_BINARY", "grapevine"))
    if program is None:
        sys.exit("grapevine was not found: put it on the PATH, or name it in GRAPEVINE_BINARY")
    folder = isolate()
    print("Starting five hosts in each of fra, ams (10 ms away) and nyc (90 ms).", flush=True)
    try:
        with Datacenters(folder, program, "--service-policy", "near") as world:
            tell_story(world)
    except Trouble as trouble:
        sys.exit(str(trouble))
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    main()
