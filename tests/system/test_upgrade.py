"""Five daemons under events are upgraded one by one, enforce admission, and are taken back.

It starts from each release in turn; test_mixture.py says how to select one.
"""

import concurrent.futures
import contextlib
import socket
import tempfile
import threading
from pathlib import Path

import pytest

from harness.agents import KEY, Follower, all_see, end
from harness.claims import check
from harness.daemons import BINARY, free_port, run
from harness.waiting import eventually
from releases import RELEASE_WITHOUT_SERVICES, Member, Release, with_each_release

pytestmark = pytest.mark.alone

RELEASES_WITHOUT_ADMISSION = ("eab10b4", "3e04c9e", "8ca5e595")
# Right after its start, its HTTP API lists only the instances of the hosts that it has met.
RELEASE_WITH_EARLY_LISTS = "3e04c9e"


class Application:
    """It publishes and subscribes through one daemon."""

    def __init__(self, member: Member, release: Release) -> None:
        self.member, self.release = member, release
        self.followers: list[Follower] = []
        self.accepted: list[str] = []
        self.is_up = threading.Lock()  # Held during a restart.

    def start(self) -> None:
        self.member.start()
        self.followers.append(Follower(self.member, "from=oldest&members=1"))

    def publish_until(self, is_over: threading.Event, instances: int) -> None:
        while not is_over.wait(0.03):
            payload = f"{self.member.name} {len(self.accepted)}"
            with self.is_up:
                answer = self.member.publish("load", payload)
                if instances:
                    listed = self.member.ask_overlay("GET", "/services/web")
                    assert len(listed.json.get("instances", [])) == instances, (
                        f"the list of {self.member.name} has a gap; it runs {self.member.program}: "
                        f"{listed.text}")
            assert answer.status == 202, answer.text
            self.accepted.append(payload)

    def count_instances(self) -> int:
        return len(self.member.ask_overlay("GET", "/services/web").json.get("instances", []))

    def await_traffic(self) -> None:
        enough = len(self.accepted) + 40
        eventually(lambda: len(self.accepted) > enough, "it publishes again", seconds=30)

    def change_to(self, program: str) -> None:
        with self.is_up:
            self.member.stop()
            self.member.program = program
            self.start()
            if self.release == (RELEASE_WITH_EARLY_LISTS, program):
                eventually(lambda: self.count_instances() == 5, "it lists all instances",
                           seconds=30)

    def received(self) -> set[str]:
        return {payload for follower in self.followers for payload in follower.payloads()}

    def explain_difference(self, accepted: set[str]) -> str:
        streams = [f"{len(one.events())} events up to {one.payloads()[-5:]}, gaps "
                   f"{[item for item in one.items if item['type'] == 'gap']}, "
                   f"failure {one.failure!r}" for one in self.followers]
        return (f"{self.member.name} lacks {sorted(accepted - self.received())[:100]}, and has "
                f"{sorted(self.received() - accepted)[:100]} too. Its streams: {streams}")


def change_each(hosts: list[Application], program: str, first_step: int) -> None:
    members = {host.member.name: host.member for host in hosts}
    for step, host in enumerate(hosts, first_step):
        member, identity = host.member, host.member.view()["id"]
        member.ok("state", "put", f"step-{step}", "kept")
        member.ok("state", "count", "steps", "1")
        member.ok("record", "set", "step", step)
        host.change_to(program)
        check(member.view()["id"] == identity and member.entry(f"step-{step}") and
              member.ok("record", "get", "step").strip() == str(step),
              f"{member.name} runs {program}, with its identity, map and record")
        all_see(members)
        host.await_traffic()


def switch_admission(hosts: list[Application], key: Path) -> None:
    first = hosts[0].member
    first.ok("admission", "role", "web", "--service", "web", "--operator-key", key)
    first.ok("admit", "*", "--role", "web", "--operator-key", key)
    for mode, host in zip(("report", "enforce", "off"), hosts[1:]):
        first.ok("admission", mode, "--operator-key", key)
        eventually(lambda: all(f"mode: {mode}" in each.member.ok("admission") for each in hosts),
                   f"all have the mode {mode}", seconds=30)
        host.change_to(BINARY)
        host.await_traffic()


@with_each_release
def test_five_hosts_are_upgraded_one_by_one_and_taken_back(release: Release) -> None:
    released = release.program
    addresses = [f"127.0.0.1:{free_port()}" for _ in range(5)]
    with contextlib.ExitStack() as stack:
        hosts = []
        web = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=4096))
        key = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-system-"))) / "key"
        operator = run("operator", "new", "--out", key)[1].strip()
        for number, address in enumerate(addresses):
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-system-")))
            member = Member(released, f"d{number}", folder)
            member.arguments = ["--name", member.name, "--overlay", "demo", "--key", KEY,
                                "--bind", address, "--seed", addresses[0], "--seed", addresses[1],
                                f"--operator={operator}"]
            stack.callback(end, member)
            hosts.append(Application(member, release))
            hosts[-1].start()
        all_see({host.member.name: host.member for host in hosts})
        serving = [] if release.commit == RELEASE_WITHOUT_SERVICES else hosts
        for host in serving:
            host.member.ask_overlay("PUT", "/services/web", {"port": web.getsockname()[1]})
        eventually(lambda: all(host.count_instances() == 5 for host in serving), "all list web",
                   seconds=30)
        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            publishers = [pool.submit(host.publish_until, is_over, len(serving)) for host in hosts]
            try:
                change_each(hosts, BINARY, 0)
                switch_admission(hosts, key)
                change_each(hosts, released, len(hosts))
            finally:
                is_over.set()
                for publisher in publishers:
                    publisher.result()
        accepted = {payload for host in hosts for payload in host.accepted}
        for host in hosts:
            name, entry = host.member.name, host.member.entry
            eventually(lambda: host.received() == accepted,
                       lambda: host.explain_difference(accepted))
            eventually(lambda: entry("steps")["count"] == 10 and
                       all(entry(f"step-{step}") for step in range(10)), "the map is whole",
                       seconds=30)
            kinds = {item.get("kind", item["type"]) for one in host.followers for item in one.items}
            check("left" in kinds and not kinds & {"died", "gap"},
                  f"{name} has all {len(accepted)} events, and reported no death and no gap", kinds)


@with_each_release
def test_a_seed_lists_the_old_daemon_that_it_refuses(release: Release) -> None:
    if release.commit not in RELEASES_WITHOUT_ADMISSION:
        return
    address = f"127.0.0.1:{free_port()}"
    with contextlib.ExitStack() as stack:
        seed, old = (
            Member(program, name,
                   Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-system-"))))
            for program, name in ((BINARY, "seed"), (release.program, "old")))
        key = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-system-"))) / "key"
        operator = run("operator", "new", "--out", key)[1].strip()
        for member, bind in ((seed, address), (old, "127.0.0.1:0")):
            member.arguments = ["--name", member.name, "--overlay", "demo", "--key", KEY,
                                "--bind", bind, "--seed", address, f"--operator={operator}"]
            stack.callback(end, member)
        seed.start()
        seed.ok("admit", "*", "--operator-key", key)
        seed.ok("admission", "enforce", "--operator-key", key)
        old.start()
        eventually(lambda: "older than 0.4.0" in seed.ok("admission"), "the seed says why",
                   seconds=30)
        check(seed.status_of("old") is None, "the old daemon is no member")
