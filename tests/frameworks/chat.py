"""What must hold for the chat of the guide, in Socket.IO and in Django Channels."""

import json

from harness.agents import all_see
from harness.waiting import becomes, eventually

CLIENT_COUNT = 200


def backlogs(host):
    """For each subscriber of the host: whether it reports its progress, and the waiting events."""
    listed = json.loads(host.ok("clients", "--json"))["clients"]
    return [(each["reports_progress"], each["behind_items"]) for each in listed if each["topics"]]


def connect_clients(clients, kind, ports):
    for index, port in enumerate(ports):
        clients(f"connect('{kind}', {port}, {len(range(index, CLIENT_COUNT, len(ports)))})")


def check_rolling_restart(overlay, clients):
    """A client of each server talks all the time, also while its daemon is away."""
    def wait_for_more_lines():
        wanted = clients("said()") + 8
        eventually(lambda: clients("said()") > wanted)

    clients("startTalking()")
    for host in overlay.hosts.values():
        wait_for_more_lines()
        host.stop()
        wait_for_more_lines()
        host.start()
        all_see(overlay.hosts)
    wait_for_more_lines()
    clients("stopTalking()")
    check_all_heard(clients, CLIENT_COUNT)
    print(f"each of {CLIENT_COUNT} clients got {clients('said()')} lines of each server once")


def check_all_heard(clients, count):
    becomes(lambda: clients("tally()"), {"complete": count, "wrong": []})
