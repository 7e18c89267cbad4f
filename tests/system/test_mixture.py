"""Daemons of a release and of today in one overlay: tests/compatibility/README.md.

Runs in `./dev test upgrades`, because the released programs must be built first, which
takes long. Each test runs with every recorded release. GRAPEVINE_ONLY_RELEASE=COMMIT selects one,
and GRAPEVINE_RELEASED can then name its program. GRAPEVINE_BINARY is the program of today.
"""

import contextlib
import functools
import json
import os
import pathlib
import signal
import subprocess
import tempfile

from days import check_absences
from harness import daemons
from harness.agents import Follower, all_see, end
from harness.claims import check
from harness.daemons import BINARY
from harness.waiting import Failed, eventually
from releases import RELEASE_WITHOUT_SERVICES, Member, with_each_release

# It has services, but no policies, and its drains do not ask the readers.
RELEASE_WITHOUT_READERS = "3e04c9e"
EVENTS = 200


@contextlib.contextmanager
def mixture(released):
    """Two members of each program, by name; the released one made the overlay and invited."""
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


def check_services_pass_through(members):
    """Members of the release carry services, and do not know them."""
    members["new1"].ok("service", "register", "web", "--port", "80")
    eventually(lambda: members["new2"].ask_overlay("GET", "/services/web").json["instances"],
               "new2 knows the service of new1", seconds=20)
    members["new1"].ok("service", "deregister", "web")
    eventually(lambda: not members["new2"].ask_overlay("GET", "/services/web").json["instances"],
               "new2 knows that it is gone", seconds=20)
    check(True, "services pass through members of the release")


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


@with_each_release
def test_old_and_new_members_understand_each_other(release):
    with mixture(release.program) as members:
        check_all(members, "mixed")
        for driver, held in (("old1", [2]), ("new1", [3])):
            answer = json.loads(members[driver].ok("keys", "rotate", "--wait", "--json"))
            check(answer["is_complete"], f"{driver} rotates the key of all", answer)
            for name, member in members.items():
                eventually(lambda of=member: of.ask_overlay("GET", "/keys").json["held"] == held,
                           f"{name} holds only the new key", seconds=20)
        check_events(members, "rotated")
        if release.commit == RELEASE_WITHOUT_SERVICES:
            check_services_pass_through(members)
        else:
            check_services(members, "web")
        answers = members["new1"].ok("query", "version", "--json").splitlines()
        check(json.loads(answers[-1])["complete"], "all answer a query", answers)
        for name, member in members.items():
            for counter in ("dropped_malformed_total", "dropped_version_total"):
                check(member.counters()[counter] == 0, f"{name}: no {counter}")


def check_older_daemons_are_spared(old, new):
    older = [("old1", "assumed"), ("old2", "assumed")]
    eventually(lambda: older == [
        (each["host"], each["state"]) for each in
        json.loads(new.ok("service", "drain", "db", "--json"))["readers"]
        if each["kind"] == "daemon"], "a drain names the older daemons, and only them", seconds=20)
    code, _, err = old.run("service", "drain", "db")
    check(code == 0 and "after 10 s" in err, "an older daemon gets the time it expects", err)
    answer = new.ask_overlay("POST", "/wipes", {"part": "state", "operator": "A" * 43})
    check(answer.status == 409 and "old1" in answer.text,
          "a wipe that would lose the services of an older daemon is refused", answer.text)


@with_each_release
def test_drains_and_programs_work_across_releases(release):
    if release.commit == RELEASE_WITHOUT_SERVICES:
        return
    with mixture(release.program) as members:
        old, new = members["old1"], members["new1"]
        for member in (old, new):
            member.ok("service", "register", "db", "--port", "80")
        wait_for_instances(members, "db", ["old1", "new1"])
        if release.commit == RELEASE_WITHOUT_READERS:
            check_older_daemons_are_spared(old, new)
        else:
            for member in (old, new):
                member.ok("service", "drain", "db")
        for member, program in ((old, BINARY), (new, release.program)):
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


@with_each_release
def test_policies_and_external_services_leave_a_release_its_lists(release):
    if release.commit != RELEASE_WITHOUT_READERS:
        return
    with mixture(release.program) as members:
        olds, news = ({name: members[name] for name in (f"{age}1", f"{age}2")}
                      for age in ("old", "new"))
        reader = members["new1"]
        members["old1"].ok("service", "register", "web", "--port", "80", "--tag", "primary")
        for member in news.values():
            member.ok("service", "register", "web", "--port", "80", "--tag", "standby",
                      "--policy", "tag:primary,tag:standby")
            member.ok("service", "register", "db", "--port", "81", "--address", "127.0.0.1",
                      "--external")
        wait_for_instances(olds, "web", ["old1", "new1", "new2"])
        wait_for_instances(olds, "db", ["new1", "new2"])
        check(True, "the release lists all instances, and an external one for each checker")
        eventually(lambda: len(reader.ask_overlay("GET", "/services/db").json["instances"]) == 1,
                   "today's program lists it once", seconds=20)
        wait_for_instances(news, "web", ["old1"], {"new1": "passing", "new2": "passing"})
        # A host is silent after 15 pings without an answer, and 8 to a witness.
        eventually(lambda: reader.counters()["path_watch_pings_total"] > 30, "it pings", seconds=40)
        check(reader.metrics()["grapevine_paths_silent"] == 0, "the release answers these pings")


@with_each_release
def test_each_notices_the_death_of_the_other(release):
    def wait_for_death(members, victim):
        for name, member in members.items():
            if name != victim:
                eventually(lambda of=member: of.status_of(victim) == "dead",
                           f"{name} notices that {victim} is dead", seconds=20)

    with mixture(release.program) as members:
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


@with_each_release
def test_an_upgrade_in_place_and_the_way_back(release):
    with mixture(release.program) as members:
        old, released = members["old1"], members["old1"].program
        identity = old.view()["id"]
        old.ok("state", "put", "kept", "through all of it")
        old.ok("record", "set", "kept", "too")
        has_services = release.commit != RELEASE_WITHOUT_SERVICES
        if has_services:
            old.ok("service", "register", "kept", "--port", "80")
            old.ok("service", "register", "drained", "--port", "81")
            old.ok("service", "drain", "drained")
        # Nobody invited it, so it finds the others by what it has stored of them, every 10 s.
        eventually(lambda: old.ask("GET", "/v1/info").json["uptime_ms"] > 12_000, "12 s of age",
                   seconds=20)
        for program, story in ((BINARY, "upgraded"), (released, "returned"), (BINARY, "again")):
            # Written while it is away, and deleted again: it must hear of both.
            members["new1"].ok("state", "put", "short", story)
            eventually(lambda: old.entry("short"), "it has the key that will be deleted",
                       seconds=20)
            check(old.stop() == 0, "it stops cleanly")
            members["new1"].ok("state", "delete", "short")
            members["old2"].ok("state", "put", "missed", story)
            old.program = program
            old.start()
            all_see(members)
            check(old.view()["id"] == identity, f"{story}: it is the same member")
            check(old.entry("kept")["value"] == "through all of it", f"{story}: with its map")
            check(old.ok("record", "get", "kept").strip() == "too", f"{story}: and its record")
            eventually(lambda: (old.entry("missed") or {}).get("value") == story and
                       old.entry("short") is None, "what happened meanwhile is known", seconds=20)
            check_all(members, story)
            if has_services:
                old.ok("service", "results", "kept")
                wait_for_instances(members, "kept", ["old1"])
                wait_for_instances(members, "drained", [], {"old1": "maintenance"})
                check(True, f"{story}: all list its services as before")


@with_each_release
def test_late_and_absent_hosts_of_a_release_erase_nothing(release):
    check_absences(release.program)


@with_each_release
def test_the_way_back_needs_no_other_member(release):
    released = release.program
    for programs in ((released, BINARY, released, BINARY), (BINARY, released, BINARY)):
        with contextlib.ExitStack() as stack:
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-system-"))
            member = Member(None, "alone", folder, "--overlay", "demo")
            stack.callback(end, member)
            dump = ""
            for number, member.program in enumerate(programs):
                check(member.start().ok("state", "dump") == dump, f"{member.program} finds all")
                member.ok("state", "put", f"wide{number}", "w" * 1100)
                member.ok("state", "put", "changed", "c" * (number + 1))
                member.ok("state", "count", "starts")
                member.ok("state", "set-add", "numbers", number)
                dump = member.ok("state", "dump")
                member.kill()
