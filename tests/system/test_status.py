"""Problems and history on real daemons: the same on every host, and after a restart.

The tests mostly wait, so each runs in a process of its own, all at once.
"""

import os
import signal
import time

import pytest

from harness import clocks
from harness.claims import check
from harness.daemons import NO_DEATHS, SLOW_DEATHS, taken_port
from harness.overlays import Overlay, events, history
from harness.waiting import PATIENCE, becomes, eventually
from service_programs import Program, serve_503, spawn


def problems(host):
    listed = host.get("/status")["problems"]
    for problem in listed:
        # A host that has seen it fail first keeps that id and time.
        if problem["kind"] == "service_flapping":
            problem.update(id="flapping:" + problem["service"], absorbed=[], since_ms=0)
    return {problem["id"]: problem for problem in listed}


def all_list(hosts, *ids):
    for host in hosts:
        becomes(lambda: sorted(problems(host)), sorted(ids), f"{host.name} lists {ids}")


def crash(program):
    os.kill(int(eventually(program.base.with_suffix(".pid").read_text)), signal.SIGKILL)
    program.runner.wait(PATIENCE)


@pytest.mark.smoke
def test_eight_hosts_in_two_zones_list_the_same_five_faults_and_the_drain_apart():
    with Overlay(SLOW_DEATHS) as overlay:
        hosts = [overlay.add(f"h{number}", "--zone-label", "dc", "--label",
                             f"dc={'fra' if number < 4 else 'ams'}") for number in range(8)]
        for number, host in enumerate(hosts):
            for name in ("cache", "queue"):
                host.ask_overlay("PUT", f"/services/{name}", {"port": 1})
            if number < 6:
                host.ask_overlay("PUT", "/services/shop", {"port": 1})
        hosts[7].register("db", 1)
        program = Program(overlay, hosts[1], "web", 2)
        hosts[2].register("shop", serve_503(overlay), "--http", "/")
        hosts[3].register("mail", 1, "--ttl", "1h")
        for status in ["passing", "critical"] * 4 + ["passing"]:
            hosts[3].ask_overlay("POST", "/services/mail/report", {"status": status, "output": "x"})
        hosts[4].ask_overlay("PUT", "/services/cache/maintenance", {"reason": "new disk"})
        (overlay.folder / "render.toml").write_text(
            '[template.proxy]\ntarget = "out"\ntext = "x"\nformat = "words"\nreload = ["false"]\n')
        spawn(overlay, hosts[5], "render", "--config", overlay.folder / "render.toml", "--state",
              overlay.folder / "renderer")
        for host in hosts:
            becomes(lambda: host.ports("web") + host.ports("db"), [2, 1], "web and db are listed")
        crash(program)
        hosts.pop().kill()
        all_list(hosts, "member:h7", "crashed:web", "failing:shop", "flapping:mail",
                 "condition:template_failing:proxy")

        def compared(host):
            listed = problems(host)
            # Each host has its own time for a death.
            dead = listed["member:h7"]
            dead["since_ms"] = dead["details"][0]["since_ms"] = 0
            return listed, host.get("/status")["drains"]
        eventually(lambda: compared(hosts[0])[0]["member:h7"]["consequences"] and all(
            compared(host) == compared(hosts[0]) for host in hosts),
                   lambda: ("all hosts have the same texts and times",
                            [compared(host) for host in hosts]))
        listed, drains = compared(hosts[6])
        check(listed["crashed:web"]["reason"] == "ended with signal 9" and
              "503" in listed["failing:shop"]["reason"], "the reasons have arrived", listed)
        check(listed["member:h7"]["consequences"][0]["text"] == "db has no available instance",
              "the lost service stands under its host", listed)
        check([(each["host"], each["reason"]) for each in drains] == [("h4", "new disk")],
              "the drain is apart", drains)
        check(hosts[0].get("/status")["instances"] == 25, "there are 25 instances")
        check("h7 died" in hosts[0].log() and "web on h1 crashed: ended with signal 9" in
              hosts[0].log(), "death and crash are in the log", hosts[0].log())
        for name in ("h7", "web"):
            hosts[6].ask_overlay("POST", "/status/dismissals", {"problem": name})
        all_list(hosts, "failing:shop", "flapping:mail", "condition:template_failing:proxy")
        eventually(lambda: "web" not in hosts[1].local_services(),
                   "the dismissed instance is deregistered")


def test_hosts_and_services_are_expected_through_a_power_cut_until_they_are_retired():
    with Overlay(SLOW_DEATHS) as overlay:
        one, two, idle = overlay.add("one"), overlay.add("two"), overlay.add("idle")
        auto = overlay.add("auto", "--ephemeral")
        for host in (two, auto):
            host.register("web", 1, "--needs", 2)
            host.get("/status")  # Otherwise it stores the number only at its next tick.
        becomes(lambda: two.ports("web"), [1, 1], "web is listed")
        warning = two.run("service", "drain", "web", "--wait", "0s")[2]
        check("1 of the 2 instances" in warning, "a drain names the shortage", warning)
        two.ok("service", "deregister", "web")
        auto.kill()
        all_list([one, two], "short:web")
        for host in (one, two):
            host.ok("state", "put", host.name, "flushed")
        for host in (one, two, idle):
            host.kill()
        one.start()
        for host in (two, idle):
            host.arguments += ["--seed", "%s:%d" % one.bound()]
        two.start()
        all_list([one, two], "member:idle", "short:web")
        for names in (["idle", "wep"], ["two"], ["idle"] * 1001):
            check(one.run("retire", *names)[0] != 0, f"{len(names)} wrong names are refused")
        check("'two' is alive" in one.run("retire", "two")[2], "the refusal says why")
        check("idle" in one.ok("retire", "--dry-run", "i*"), "a dry run names the host")
        all_list([one], "member:idle", "short:web")
        one.ok("retire", "i*", "auto")
        one.ports("web")
        code, _, warning = one.run("retire", "--service", "web")
        check(code == 0 and "still has readers" in warning, "its readers are named", warning)
        all_list([one, two])
        idle.start()
        becomes(lambda: one.get("/status")["members"], 3, "a retired host can return")


def test_history_outlives_the_retention_of_events_and_restarts():
    with Overlay(SLOW_DEATHS) as overlay:
        one, two = overlay.add("one", "--retention-age", "2s"), overlay.add("two")
        one.get("/status")
        crash(Program(overlay, two, "first", 1))
        all_list([one], "crashed:web")
        since = problems(one)["crashed:web"]["since_ms"]
        two.kill()
        all_list([one], "member:two", "crashed:web")
        two.start()
        all_list([one, two], "crashed:web")
        check(problems(one)["crashed:web"]["since_ms"] == since, "the crash has kept its time")
        second = Program(overlay, two, "second", 1)
        becomes(lambda: one.ports("web"), [1], "the service is back")
        second.end()
        becomes(lambda: events(one, "name=web&kind=instance")[-2:], ["passing", "removed"],
                "it stops cleanly")
        # It is still expected if this test has asked for it while it was down.
        one.run("retire", "web")
        all_list([one])
        check(events(one, "kind=member")[-2:] == ["died", "returned"], "the outage is recorded")
        before = history(one)
        one.restart()
        check(history(one)[:-1] == before and events(one, "kind=away") == ["stopped"],
              "after a restart it has the same entries and times, and the absence", history(one))
        one.kill()
        one.start()
        check(events(one, "kind=away") == ["stopped", "vanished"], "a crash is marked too")
        rows = one.ask_overlay("POST", "/sql", {
            "sql": "select host, reason from history where event = 'crashed'"}).json["rows"]
        check(rows[-1] == ["two", "ended with signal 9"], "SQL has the history", rows)


def test_a_host_that_joins_later_knows_what_is_missing_but_not_what_has_left():
    with Overlay(SLOW_DEATHS) as overlay:
        one, dead, left = overlay.add("one"), overlay.add("dead"), overlay.add("left")
        dead.register("db", 1)
        left.register("old", 1)
        becomes(lambda: one.ports("db") + one.ports("old"), [1, 1], "both are listed")
        left.ok("leave")
        all_list([left], "condition:overlay_stopped")
        overlay.hosts.pop("left")
        overlay.hosts.pop("dead").kill()
        all_list([one], "member:dead")
        all_list([overlay.add("later")], "member:dead")


def test_a_service_that_needs_two_instances_and_a_wait_for_the_next_change():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")
        index = two.get("/status")["index"]
        one.ask_overlay("PUT", "/services/web", {"port": 1, "needs": 2})
        check(two.get(f"/status?after={index}")["index"] > index, "a change ends the wait")
        one.restart()
        all_list([one, two], "short:web")
        two.register("web", 2)
        all_list([one, two])


def test_a_slow_start_is_no_problem_and_a_program_that_cannot_start_says_why():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")
        closed, port = taken_port()
        overlay.callback(closed.close)
        spawn(overlay, one, "service", "run", "slow", "--port", port, "--tcp", "--", "sleep", "600")
        becomes(lambda: [each["status"] for each in two.get("/services/slow")["missing"]],
                ["critical"], "its check fails")
        spawn(overlay, one, "service", "run", "typo", "--", "no-such-program")
        all_list([two], "crashed:typo")
        check("no-such-program" in problems(two)["crashed:typo"]["reason"], "the reason names it",
              problems(two))


def test_times_are_right_although_the_clock_of_a_host_is_wrong():
    with Overlay(NO_DEATHS) as overlay:
        one = overlay.add("one")
        overlay.add("two")
        wrong = overlay.add("wrong", shift_seconds=-72 * clocks.HOUR)
        wrong.register("web", 1, "--ttl", "1h")
        wrong.ok("service", "report", "web", "--status", "critical")
        all_list([one, wrong], "failing:web", "condition:clock_wrong")
        for host in (one, wrong):
            eventually(lambda: all(abs(problem["since_ms"] / 1000 - time.time()) < 600
                                   for problem in problems(host).values()),
                       lambda: (f"{host.name} has the true times", problems(host)))
