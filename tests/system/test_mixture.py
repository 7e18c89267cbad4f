"""Daemons of the latest release and of today in one overlay: tests/compatibility/README.md."""

import contextlib
import itertools
import functools
import json
import os
import pathlib
import signal
import re
import shutil
import subprocess
import tempfile

import pytest

import surface
from days import check_absences
from harness import daemons
from harness.agents import Follower, all_see, end
from harness.claims import check
from harness.daemons import BINARY, CHECKOUT
from harness.processes import Processes
from harness.waiting import Failed, becomes, eventually
from releases import Member, released_program

pytestmark = [pytest.mark.upgrades, pytest.mark.timeout(1800)]  # One of them builds the release.

EVENTS = 200


@contextlib.contextmanager
def mixture():
    """Two members of each program, by name; the released one made the overlay and invited."""
    released = released_program()
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-system-")))
        members = {}

        def add(name, program, *arguments):
            (folder / name).mkdir()
            members[name] = Member(program, name, folder / name, *arguments)
            stack.callback(end, members[name])
            members[name].start()

        add("old1", released, "--overlay", "demo")
        add("new1", BINARY, "--join", members["old1"].ok("invite").strip())
        # An invitation by today's program lets the released one in, too.
        add("old2", released, "--join", members["new1"].ok("invite").strip())
        add("new2", BINARY, "--join", members["old2"].ok("invite").strip())
        all_see(members)
        yield members


def check_events(members, story):
    """Everybody publishes at once, and everybody gets all of it, in the order of each publisher."""
    followers = {name: Follower(member, f"topic={story}.*") for name, member in members.items()}
    for number in range(EVENTS):
        for name, member in members.items():
            answer = member.publish(f"{story}.{name}", str(number))
            if answer.status != 202:
                raise Failed(f"{name} refuses an event: {answer.text}")
    wanted = [str(number) for number in range(EVENTS)]
    for name, follower in followers.items():
        eventually(lambda all_of=follower: len(all_of.events()) >= EVENTS * len(members),
                   f"{name} has all events", seconds=30)
        for publisher in members:
            got = [event["payload"] for event in follower.events()
                   if event["topic"] == f"{story}.{publisher}"]
            if got != wanted:
                raise Failed(f"{name} has of {publisher}: {got}")
        follower.close()
    check(True, f"{story}: {EVENTS} events of each arrive everywhere, in order")


def check_map(members, story):
    """Values, counters, sets and deletions, each by a member of another program than the reader."""
    def everywhere(key, holds, what):
        for name, member in members.items():
            eventually(lambda of=member: holds(of.entry(key)), f"{name}: {key}: {what}", seconds=20)

    names = list(members)
    for name, member in members.items():
        member.ok("state", "put", f"{story}-{name}", f"by {name}")
        member.ok("state", "count", f"{story}-count", "10")
        member.ok("state", "set-add", f"{story}-set", name)
    for name in names:
        everywhere(f"{story}-{name}", lambda entry, by=name: entry and entry["value"] == f"by {by}",
                   "the value is there")
    everywhere(f"{story}-count", lambda entry: entry and entry["count"] == 10 * len(names),
               "all have counted")
    everywhere(f"{story}-set", lambda entry: entry and entry["elements"] == sorted(names),
               "all are in the set")
    for name, other in zip(names, names[1:] + names[:1]):
        members[other].ok("state", "delete", f"{story}-{name}")
    for name in names:
        everywhere(f"{story}-{name}", lambda entry: entry is None, "it is deleted")
    check(True, f"{story}: the shared map is the same everywhere")


def check_records(members, story):
    for name, member in members.items():
        member.ok("record", "set", "story", f"{story} {name}")
    for reader in members.values():
        for name in members:
            def is_there(of=reader, by=name):
                answer = of.ask_overlay("GET", f"/members/{by}/record")
                return answer.status == 200 and {"story": f"{story} {by}"} in [
                    {item["key"]: item.get("value")} for item in answer.json["items"]]
            eventually(is_there, f"{reader.name} knows the record of {name}", seconds=20)
    check(True, f"{story}: everybody knows all records")


def wait_for_instances(members: dict[str, Member], service: str, available: list[str],
                       missing: dict[str, str] | None = None) -> None:
    """Until all list the service on these hosts, and on the `missing` ones with this status."""
    def is_listed(reader: Member) -> bool:
        answer = reader.ask_overlay("GET", f"/services/{service}").json
        return (sorted(each["host"] for each in answer["instances"]) == sorted(available) and
                {each["host"]: each["status"] for each in answer["missing"]} == (missing or {}))
    for name, member in members.items():
        eventually(functools.partial(is_listed, member),
                   f"{name} lists {service} on {available}, and misses {missing}", seconds=20)


def check_services(members: dict[str, Member], service: str) -> None:
    """Each registers an instance, and all follow its checks, its maintenance and its removal."""
    names = list(members)
    for name, member in members.items():
        answer = member.ask_overlay("PUT", f"/services/{service}", {
            "port": 80, "tags": [name], "metadata": {"by": name}, "weight": 3,
            "checks": [{"type": "ttl", "ttl_ms": 3_600_000}]})
        check(answer.status < 300, f"{name} registers {service}", answer.text)
        member.ok("service", "report", service)
    wait_for_instances(members, service, names)
    for reader in members.values():
        for each in reader.ask_overlay("GET", f"/services/{service}").json["instances"]:
            host = each["host"]
            if [each[field] for field in ("port", "tags", "metadata", "weight")] != [
                    80, [host], {"by": host}, 3]:
                raise Failed(f"{reader.name} shows {each}")
            answer = reader.ask_overlay("GET", f"/local-services/{service}?host={host}")
            if answer.status != 200 or answer.json["checks"][0]["status"] != "passing":
                raise Failed(f"{reader.name} asks {host} for its checks: {answer.text}")
    for name, member in members.items():
        others = [other for other in names if other != name]
        member.ask_overlay("POST", f"/services/{service}/report", {"status": "critical"})
        wait_for_instances(members, service, others, {name: "critical"})
        member.ok("service", "report", service)
        member.ok("service", "drain", service)
        wait_for_instances(members, service, others, {name: "maintenance"})
        member.ok("service", "restore", service)
        wait_for_instances(members, service, names)
    for member in members.values():
        member.ok("service", "deregister", service)
    wait_for_instances(members, service, [])
    check(True, f"{service}: all see the instances of all, with status and maintenance")


def check_all(members, story):
    check_events(members, story)
    check_map(members, story)
    check_records(members, story)


def test_old_and_new_members_understand_each_other():
    with mixture() as members:
        check_all(members, "mixed")
        for driver, held in (("old1", [2]), ("new1", [3])):
            answer = json.loads(members[driver].ok("keys", "rotate", "--wait", "--json"))
            check(answer["is_complete"], f"{driver} rotates the key of all", answer)
            for name, member in members.items():
                eventually(lambda of=member: of.ask_overlay("GET", "/keys").json["held"] == held,
                           f"{name} holds only the new key", seconds=20)
        check_events(members, "rotated")
        check_services(members, "web")
        answers = members["new1"].ok("query", "version", "--json").splitlines()
        check(json.loads(answers[-1])["complete"], "all answer a query", answers)
        for name, member in members.items():
            for counter in ("dropped_malformed_total", "dropped_version_total"):
                check(member.counters()[counter] == 0, f"{name}: no {counter}")


def test_drains_and_programs_work_across_releases():
    with mixture() as members:
        old, new = members["old1"], members["new1"]
        for member in (old, new):
            member.ok("service", "register", "db", "--port", "80")
        wait_for_instances(members, "db", ["old1", "new1"])
        for member in (old, new):
            member.ok("service", "drain", "db")
        for member, program in ((old, BINARY), (new, released_program())):
            with subprocess.Popen(
                    [program, "service", "run", "web", "--port", "81", "--", "sleep", "600"],
                    env=daemons.environment(GRAPEVINE_URL=f"unix:{member.state}/api.sock"),
                    preexec_fn=daemons.end_with_parent) as runner:
                try:
                    wait_for_instances(members, "web", [member.name])
                finally:
                    runner.terminate()
            wait_for_instances(members, "web", [])
            check(runner.returncode == 128 + signal.SIGTERM,
                  f"{member.name}: `service run` of the other release registers, stops and removes")


def test_the_release_answers_the_pings_of_a_reader():
    with mixture() as members:
        reader = members["new1"]
        members["old1"].ok("service", "register", "web", "--port", "80")
        wait_for_instances(members, "web", ["old1"])
        # A host is silent after 15 pings without an answer, and 8 to a witness.
        eventually(lambda: reader.ports("web") and reader.counters()["path_watch_pings_total"] > 30,
                   "it pings", seconds=40)
        check(reader.metrics()["grapevine_paths_silent"] == 0, "the release answers these pings")


def test_each_notices_the_death_of_the_other():
    def wait_for_death(members, victim):
        for name, member in members.items():
            if name != victim:
                eventually(lambda of=member: of.status_of(victim) == "dead",
                           f"{name} notices that {victim} is dead", seconds=20)

    with mixture() as members:
        for victim in ("old2", "new2"):
            members[victim].kill()
            wait_for_death(members, victim)
            members[victim].start()
            all_see(members)
            check(True, f"{victim} is killed, held dead by all, and comes back")
            # Of a killed process its host says that nobody listens. Of a silent one the observers,
            # of both programs, must agree.
            os.kill(members[victim].pid, signal.SIGSTOP)
            wait_for_death(members, victim)
            os.kill(members[victim].pid, signal.SIGCONT)
            all_see(members)
            check(True, f"{victim} is silent, held dead by all, and comes back")


def test_a_rolling_upgrade_stores_the_waiting_jobs():
    jobs = [f"order-{number}" for number in range(300)]

    def waiting(member):
        return [group["waiting"] for group in member.get("/groups")["groups"]]

    with mixture() as members, Processes() as processes:
        members["new1"].ok("declare", "order.created", "mailers")
        for member in members.values():
            becomes(lambda each=member: waiting(each), [0])
        for job, member in zip(jobs, itertools.cycle(members.values())):
            assert member.publish("order.created", job).status == 202
        for name in "old1", "old2":
            members[name].stop()
            members[name].program = BINARY
            members[name].start()
            all_see(members)
        for member in members.values():
            becomes(lambda each=member: waiting(each), [len(jobs)])
        for member in members.values():
            member.stop()
        for member in members.values():
            member.start()
        for name in "new1", "old2", "new2":  # All have new ports.
            members[name].ok("join", "%s:%d" % members["old1"].bound())
        processes.variables.update(GRAPEVINE_STATE=str(members["old1"].state))
        processes.launch("worker", BINARY, "work", "order.created", "mailers", "--", "awk", "1")
        becomes(lambda: sorted(re.findall(r"order-\d+", processes.log("worker"))), sorted(jobs))


def go_back(member):
    """As docs/guide/upgrading.md#the-way-back says."""
    for name in ("state.db-wal", "state.db-shm"):
        (member.state / name).unlink(missing_ok=True)
    shutil.rmtree(member.state / "jobs", ignore_errors=True)
    (member.state / "state.db.before-3").rename(member.state / "state.db")
    member.program = released_program()


def test_an_upgrade_in_place_and_the_way_back():
    def upgrade(member):
        member.program = BINARY

    with mixture() as members:
        old = members["old1"]
        identity = old.view()["id"]
        old.ok("state", "put", "kept", "through all of it")
        old.ok("record", "set", "kept", "too")
        old.ok("service", "register", "kept", "--port", "80")
        old.ok("service", "register", "drained", "--port", "81")
        old.ok("service", "drain", "drained")
        # Nobody invited it, so it finds the others by what it has stored of them, every 10 s.
        eventually(lambda: old.ask("GET", "/v1/info").json["uptime_ms"] > 12_000, "12 s of age",
                   seconds=20)
        stories = []
        for change, story in ((upgrade, "upgraded"), (go_back, "returned"), (upgrade, "again")):
            stories.append(story)
            old.ok("state", "put", f"before-{story}", "its own")
            # Written while it is away, and deleted again: it must hear of both.
            members["new1"].ok("state", "put", "short", story)
            eventually(lambda: old.entry("short") and members["new1"].entry(f"before-{story}"),
                       "both have the key of the other", seconds=20)
            check(old.stop() == 0, "it stops cleanly")
            members["new1"].ok("state", "delete", "short")
            members["old2"].ok("state", "put", "missed", story)
            change(old)
            old.start()
            all_see(members)
            check(old.view()["id"] == identity, f"{story}: it is the same member")
            eventually(lambda: old.value("missed") == story and old.entry("short") is None and
                       all(old.entry(f"before-{each}") for each in stories),
                       "what happened meanwhile is known", seconds=20)
            check(old.entry("kept")["value"] == "through all of it", f"{story}: with its map")
            check(old.ok("record", "get", "kept").strip() == "too", f"{story}: and its record")
            check_all(members, story)
            old.ok("service", "results", "kept")
            wait_for_instances(members, "kept", ["old1"])
            wait_for_instances(members, "drained", [], {"old1": "maintenance"})
            check(True, f"{story}: all list its services as before")


def test_late_and_absent_hosts_of_the_release_erase_nothing():
    check_absences(released_program())


def test_the_release_refuses_a_migrated_folder_and_opens_the_copy():
    """Both daemons are killed, so each leaves its last writes in SQLite's log."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-system-"))
        member = Member(released_program(), "alone", folder, "--overlay", "demo")
        stack.callback(end, member)

        def write(value):
            member.ok("state", "put", f"wide-{value}", "w" * 1100)
            member.ok("state", "put", "changed", value)
            member.ok("state", "count", "starts")
            member.ok("state", "set-add", "values", value)
            return member.ok("state", "dump")

        member.start()
        before = write("before")
        member.kill()
        member.program = BINARY
        check(member.start().ok("state", "dump") == before, "the upgrade finds all")
        after = write("after")
        member.kill()

        member.program = released_program()
        with pytest.raises(Failed, match="was written by a newer version"):
            member.start()
        member.program = BINARY
        check(member.start().ok("state", "dump") == after, "the refusal has changed nothing")
        member.kill()

        go_back(member)
        check(member.start().ok("state", "dump") == before, "the copy has the data of before")


def test_the_library_of_the_release_is_served(tmp_path):
    """Daemons are upgraded before libraries. The release's own suite judges its Python library."""
    archive = subprocess.check_output(["git", "archive", surface.release()["commit"]], cwd=CHECKOUT)
    subprocess.run(["tar", "-x", "-C", tmp_path], input=archive, check=True)
    subprocess.run([tmp_path / "clients/conformance/run.py", "python", "--only", "events", "state",
                    "followed_keys", "services", "calls", "queries"], check=True)
