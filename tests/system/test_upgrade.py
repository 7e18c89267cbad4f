"""Five daemons of the latest release are upgraded one by one, under events and writes."""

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
from releases import Member, released_program

# It may be the test that builds the release.
pytestmark = [pytest.mark.upgrades, pytest.mark.alone, pytest.mark.timeout(1800)]

HOSTS = 5
EVENTS_PER_WRITE = 5


class Application:
    """It publishes, subscribes and writes through one daemon."""

    def __init__(self, member: Member) -> None:
        self.member = member
        self.followers: list[Follower] = []
        self.accepted: list[str] = []
        self.written: set[str] = set()
        self.is_up = threading.Lock()  # Held during a restart.

    def start(self) -> None:
        self.member.start()
        self.followers.append(Follower(self.member, "from=oldest&members=1"))

    def work_until(self, is_over: threading.Event) -> None:
        while not is_over.wait(0.03):
            payload = f"{self.member.name} {len(self.accepted)}"
            with self.is_up:
                answer = self.member.publish("load", payload)
                listed = self.member.ask_overlay("GET", "/services/web")
                assert len(listed.json.get("instances", [])) == HOSTS, (
                    f"the list of {self.member.name} has a gap; it runs {self.member.program}: "
                    f"{listed.text}")
                if len(self.accepted) % EVENTS_PER_WRITE == 0:
                    self.write(f"load-{self.member.name}-{len(self.accepted)}")
            assert answer.status == 202, answer.text
            self.accepted.append(payload)

    def write(self, key: str) -> None:
        for name, body in ((key, {"value": "kept"}), ("writes", {"add": 1})):
            answer = self.member.ask_overlay("PUT", f"/state/{name}", body)
            assert answer.status == 200, answer.text
        self.written.add(key)

    def stored(self) -> set[str]:
        keys: list[str] = []
        while page := self.member.get(
                f"/state?prefix=load-&after={keys[-1] if keys else ''}")["entries"]:
            keys += [entry["key"] for entry in page]
        return set(keys)

    def count_instances(self) -> int:
        return len(self.member.ask_overlay("GET", "/services/web").json.get("instances", []))

    def await_traffic(self) -> None:
        enough = len(self.accepted) + 40
        eventually(lambda: len(self.accepted) > enough, "it publishes again", seconds=30)

    def restart_with_todays_program(self) -> None:
        with self.is_up:
            self.member.stop()
            self.member.program = BINARY
            self.start()

    def received(self) -> set[str]:
        return {payload for follower in self.followers for payload in follower.payloads()}

    def explain_difference(self, accepted: set[str]) -> str:
        streams = [f"{len(one.events())} events up to {one.payloads()[-5:]}, gaps "
                   f"{[item for item in one.items if item['type'] == 'gap']}, "
                   f"failure {one.failure!r}" for one in self.followers]
        return (f"{self.member.name} lacks {sorted(accepted - self.received())[:100]}, and has "
                f"{sorted(self.received() - accepted)[:100]} too. Its streams: {streams}")


def upgrade_each(hosts: list[Application]) -> None:
    members = {host.member.name: host.member for host in hosts}
    for step, host in enumerate(hosts):
        member, identity = host.member, host.member.view()["id"]
        member.ok("state", "put", f"step-{step}", "kept")
        member.ok("record", "set", "step", step)
        host.restart_with_todays_program()
        check(member.view()["id"] == identity and member.entry(f"step-{step}") and
              member.ok("record", "get", "step").strip() == str(step),
              f"{member.name} is upgraded, with its identity, map and record")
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
        host.restart_with_todays_program()
        host.await_traffic()


def test_five_hosts_are_upgraded_one_by_one_and_lose_nothing() -> None:
    addresses = [f"127.0.0.1:{free_port()}" for _ in range(HOSTS)]
    with contextlib.ExitStack() as stack:
        hosts = []
        web = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=4096))
        key = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-system-"))) / "key"
        operator = run("operator", "new", "--out", key)[1].strip()
        for number, address in enumerate(addresses):
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-system-")))
            member = Member(released_program(), f"d{number}", folder)
            member.arguments = ["--name", member.name, "--overlay", "demo", "--key", KEY,
                                "--bind", address, "--seed", addresses[0], "--seed", addresses[1],
                                f"--operator={operator}"]
            stack.callback(end, member)
            hosts.append(Application(member))
            hosts[-1].start()
        all_see({host.member.name: host.member for host in hosts})
        for host in hosts:
            host.member.ask_overlay("PUT", "/services/web", {"port": web.getsockname()[1]})
        eventually(lambda: all(host.count_instances() == HOSTS for host in hosts), "all list web",
                   seconds=30)
        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            publishers = [pool.submit(host.work_until, is_over) for host in hosts]
            try:
                upgrade_each(hosts)
                switch_admission(hosts, key)
            finally:
                is_over.set()
                for publisher in publishers:
                    publisher.result()
        accepted = {payload for host in hosts for payload in host.accepted}
        written = {key for host in hosts for key in host.written}
        for host in hosts:
            name, entry = host.member.name, host.member.entry
            eventually(lambda: host.received() == accepted,
                       lambda: host.explain_difference(accepted))
            eventually(lambda: host.stored() == written,
                       lambda: f"{name} lacks {sorted(written - host.stored())[:100]}")
            eventually(lambda: entry("writes")["count"] == len(written) and
                       all(entry(f"step-{step}") for step in range(HOSTS)),
                       f"{name} has counted all {len(written)} writes", seconds=30)
            kinds = {item.get("kind", item["type"]) for one in host.followers for item in one.items}
            check("left" in kinds and not kinds & {"died", "gap"},
                  f"{name} has all {len(accepted)} events, and reported no death and no gap", kinds)
