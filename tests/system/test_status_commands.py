"""`status`, `history`, `dismiss`, the tables, readiness and logins, on real daemons.

The tests mostly wait, so each runs in a process of its own, all at once.
"""

import json
import signal

import pytest

from harness.agents import KEY, agents, all_see
from harness.claims import check
from harness.daemons import FAILED, NOT_FOUND, OK, SLOW_DEATHS, UNREACHABLE, taken_port
from harness.overlays import Overlay
from harness.waiting import eventually

PROBLEMS = 6
OUTPUT = ("HTTP 503 Service Unavailable: the pool is exhausted, and none of its 20 connections "
          "to db-primary is free\nretry in \x1b[2J5 s")


def says(host, command, *parts):
    """Waits until the output has all parts, wherever its lines break. Returns code and output."""
    last = []

    def has_parts():
        last[:] = host.run(*command.split())
        return all(part in " ".join(last[1].split()) for part in parts)

    eventually(has_parts, (f"'{command}' on {host.name} says {parts}", *last))
    return last[0], last[1]


def check_tables_fit(host, *commands):
    for command in commands:
        out = host.run(*command.split())[1]
        check(out and max(map(len, out.splitlines())) <= 80 and "\x1b" not in out,
              f"'{command}' fits 80 columns, without control characters", "\n" + out)


@pytest.mark.smoke
def test_another_host_says_why_an_instance_fails_or_is_drained():
    with Overlay() as overlay:
        one = overlay.add("frontend-ams-01", "--label", "dc=ams", "--label", "role=frontend")
        two = overlay.add("backend-fra-02", "--label", "dc=fra", "--label", "role=database")
        two.register("worker", 8001, "--tag", "production", "--tag", "version-2026.12.1")
        code, out = says(one, "status", "All is well in demo: 2 members, 1 of 1 instance")
        check(code == OK and out.count("\n") == 1, "that is one line and exit code 0", code, out)
        two.ok("service", "drain", "worker", "--reason", "new disk")
        code, _ = says(one, "status", "All is well", "drained: worker on", "new disk")
        check(code == OK, "a drain is no problem")
        one.ok("service", "drain", "--reason", "new kernel")
        eventually(lambda: "host_in_maintenance" in one.conditions())
        code, out = says(one, "status", f"drained: all of {one.name}", "new kernel")
        check(code == OK, "nor is the drain of this host, which is a condition", out)
        says(one, "service show worker", "drained: new disk")

        two.register("web", 8000, "--ttl", "1h", "--needs", 2)
        two.ok("service", "report", "web", "--status", "critical", "--output", OUTPUT)
        code, _ = says(one, "status", "1 problem in demo", "HTTP 503", "since: 20", "cure:")
        check(code == PROBLEMS, "a problem has its own exit code", code)
        eventually(lambda: "service_failing" in two.conditions())
        says(two, "status", "1 problem in demo")
        whole = " ".join(OUTPUT.replace("\x1b", "\\x1b").split())
        says(one, "service show web", whole)
        says(two, "service show web", whole)
        says(one, f"service results web --host {two.name}", whole)
        says(one, "service list", "web 0 1 2 down: 1 failing")
        check(one.ok("top", "-n", 1).startswith("1 problem in demo"), "top begins with the verdict")
        code, _, err = one.run("dismiss", "web")
        check(code == FAILED and "cure:" in err, "what still goes on cannot be dismissed", err)
        check_tables_fit(one, "status", "top -n 1", "members", "overlay list", "overlay show demo",
                         "service list", "service show web", "service show worker", "history",
                         "reachability")

        two.process.send_signal(signal.SIGSTOP)
        try:
            out = one.ok("service", "show", "web")
        finally:
            two.process.send_signal(signal.SIGCONT)
        check("HTTP 503" in out and f"no output from {two.name}" in out,
              "of a silent host it shows what is known", out)


def test_a_death_is_a_problem_until_it_is_dismissed_and_stays_in_the_history():
    with Overlay(SLOW_DEATHS) as overlay:
        one, _, victim = overlay.add("one"), overlay.add("two"), overlay.add("victim")
        victim.register("db", 5432)
        says(one, "status", "1 of 1 instance")
        victim.kill()
        _, out = says(one, "status", "1 problem", "victim is dead", "effect: db")
        check(" grapevine history victim\n" in out, "it says how to find the cause", out)
        check("grapevine retire --host victim" in out, "it says how to end the problem", out)
        report = json.loads(one.run("status", "--json")[1])
        check([each["id"] for each in report["overlays"][0]["problems"]] == ["member:victim"],
              "--json has its id", report)
        check(one.run("dismiss", "nobody")[0] == NOT_FOUND, "an unknown problem is not found")
        check(one.ok("dismiss", "victim") == "dismissed member:victim\n", "it is dismissed")
        says(one, "status", "All is well")
        one.stop()
        check(one.run("status")[0] == UNREACHABLE, "no daemon is not the same as a problem")
        one.start()
        _, out = says(one, "history victim --since 7d", "victim died", "-- this daemon did not run")
        check(out.index("victim died") < out.index("did not run"), "the oldest is first", out)
        check("no complete history before" in one.run("history", "--since", "7d")[2],
              "it says that the history is shorter than the question")


def shut_down(host):
    """As the packaged unit does when the machine shuts down."""
    host.process.send_signal(signal.SIGPWR)
    eventually(lambda: "the machine shuts down" in host.log(), f"{host.name} shuts down")
    host.stop()


def test_a_host_that_was_in_use_is_missed_after_a_shutdown_and_its_maintenance():
    with Overlay() as overlay:
        one = overlay.add("one")
        unused, left, planned, late, ended = map(
            overlay.add, ("unused", "left", "planned", "late", "ended"))
        auto = overlay.add("auto", "--ephemeral")

        def expect_missed(names, what):
            def missed():
                return sorted(detail["host"] for each in one.get("/status")["problems"]
                              if each["kind"] == "member_dead" for detail in each["details"])
            eventually(lambda: missed() == names, lambda: (what, missed()))

        for host in (left, planned, late, ended, auto):
            host.register("web", 8000)
        for host in (left, planned, ended, auto):
            host.ok("service", "deregister", "web")
        planned.ok("service", "drain", "--ends-in", "1h", "--wait", "0s")
        late.ok("service", "drain", "--ends-in", "1s", "--wait", "0s")
        ended.restart()
        all_see(overlay.hosts)
        left.ok("leave")
        for host in (unused, left, planned, auto, late, ended):
            shut_down(host)
        expect_missed(["ended", "late"], "only those are missed that should be back")
        says(one, "status", "have not returned", "announced end has passed")
        one.restart()
        expect_missed(["ended", "late"], "also after a restart of the daemon that watches")
        one.ok("retire", "ended")
        expect_missed(["late"], "a retired host is not missed")


def test_a_flapping_instance_is_no_outage_while_it_passes():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")
        two.register("web", 8000, "--ttl", "1h", "--needs", 1)
        for status in ("critical", "passing") * 5:
            two.ok("service", "report", "web", "--status", status)
        says(one, "status", "web is served only by flapping instances")
        check(one.get("/status")["alerts"] == [], "it has no critical alert")
        two.ok("service", "report", "web", "--status", "critical")
        says(one, "status", "web has no available instance")


def test_planned_work_has_no_critical_alert_until_its_end():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")

        def expect_alerts(expected, what):
            def ids():
                report = json.loads(one.run("status", "--json")[1])
                return [each["id"] for each in report["overlays"][0]["alerts"]]
            eventually(lambda: ids() == expected, lambda: (what, ids()))

        two.register("db", 5432, "--needs", 1)
        two.register("thumbnails", 8000, "--ttl", "1h", "--optional")
        two.register("queue", 8001, "--ttl", "1h", "--role-check", "ttl")
        two.ok("service", "report", "thumbnails", "--status", "critical")
        two.ok("service", "report", "queue", "--status", "critical")
        two.ok("service", "drain", "db", "--ends-in", "1h", "--reason", "a new disk")
        two.ok("service", "deregister", "db")
        says(one, "service show queue", "standby")
        says(one, "status", "1 problem", "thumbnails")
        expect_alerts([], "an optional service, a standby and a maintenance have no alert")
        two.ok("service", "drain", "db", "--ends-in", "1s", "--reason", "a new disk")
        expect_alerts(["service_down:db", "service_short:db"], "after its end it is missed")
        says(one, "status", "a new disk")
        check(two.run("service", "drain", "--ends-in", "31d")[0] != OK, "31 days are refused")


def test_readiness_says_which_overlay_waits_for_members():
    flags = ["--overlay", "demo", "--key", KEY, "--bind", "127.0.0.1:0", "--wait-for", 2]
    with agents({"alone": flags}) as started:
        alone = started["alone"]
        alone.name = "alone"
        answer = alone.ask("GET", "/v1/ready", token="none")
        check(answer.status == 503 and "wait_for" in answer.text and "demo" not in answer.text,
              "without a token it says why, and names no overlay", answer.text)
        eventually(lambda: "'demo' waits for members" in alone.ask("GET", "/v1/ready").text,
                   "with a token it names the overlay")
        says(alone, "info", "not ready because", "wait_for")
        check(alone.run("status")[0] == PROBLEMS, "status does not say that all is well")


def test_an_overlay_that_cannot_start_is_a_problem_of_its_own():
    holder, port = taken_port()
    with holder, agents({"one": []}) as started:
        one = started["one"]
        one.name = "one"
        code, _ = says(one, "status", "this daemon is in no overlay")
        check(code == PROBLEMS, "a daemon without an overlay is not well")
        (one.folder / "grapevine.toml").write_text(
            f'[overlay.blocked]\nbind = "127.0.0.1:{port}"\n[overlay.fine]\nbind = "127.0.0.1:0"\n')
        one.stop()
        one.start()
        answer = one.ask("GET", "/v1/ready", token="none")
        check(answer.status == 503 and "could not be started" in answer.text
              and "blocked" not in answer.text, "readiness says why", answer.text)
        answer = one.ask("GET", "/v1/ready")
        check("'blocked' has failed" in answer.text, "with a token it names it", answer.text)
        says(one, "status", "1 problem in blocked, fine", str(port))
        says(one, "status -o fine", "All is well in fine")


def test_logins_survive_a_restart_unless_they_have_ended():
    with Overlay() as overlay:
        host = overlay.add("one")

        def log_in(giver=None):
            code = host.ask("POST", "/v1/logins", token=giver).json["code"]
            return host.ask("POST", "/v1/logins/redeem", {"code": code}).json["token"]

        def statuses(*tokens):
            return [host.ask("GET", "/v1/info", token=token).status for token in tokens]

        giver = host.ask("POST", "/v1/tokens", {"scopes": ["read"]}).json
        kept, left, orphan = log_in(), log_in(), log_in(giver["token"])
        child = log_in(kept)
        host.ask("DELETE", "/v1/logins", token=left)
        host.ask("DELETE", f"/v1/tokens/{giver['id']}")
        host.kill()
        stored = b"".join(path.read_bytes() for path in host.state.glob("state.db*"))
        check(stored and kept.encode() not in stored, "the token of a page is not on the disk")
        host.start()
        check(statuses(kept, child, left, orphan) == [200, 200, 401, 401],
              "after a restart only the logins that had not ended are valid")
        host.stop()
        (host.state / "token").unlink()
        host.start()
        check(statuses(kept, child) == [401, 401], "a new first token ends the logins of the old")
        check(host.ok("lab", "--print").strip().endswith("&to=/lab"), "a link has its target")
