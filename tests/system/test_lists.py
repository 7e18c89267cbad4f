"""Lists of services stay right over wipes, wrong clocks, restarts and deaths, on real daemons.

tests/endurance combines such faults at random.
"""

import contextlib
import json
import signal
import time

import pytest

from harness import clocks
from harness.agents import end
from harness.claims import check
from harness.daemons import OK, SLOW_DEATHS
from harness.discovery import Request, dig
from harness.overlays import DNS_AND_CONSUL, Overlay, agent_with_files
from harness.waiting import becomes, eventually


def check_writes_arrive(source, target, service, port):
    source.register(service, port)
    source.ok("state", "put", service, port)
    becomes(lambda: target.ports(service), [port], f"{target.name} lists {service}")
    becomes(lambda: target.value(service), str(port), f"{target.name} has the key {service}")


@pytest.mark.smoke
def test_services_stay_listed_after_a_wipe_of_the_map():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")
        check_writes_arrive(one, two, "web", 1)
        check_writes_arrive(two, one, "db", 2)
        one.ok("wipe", "state", "--operator-key", overlay.operator_key)
        for host in (one, two):
            becomes(lambda: [host.value("web"), host.value("db")], [None, None],
                    f"{host.name} has wiped its map")
        check_writes_arrive(two, one, "later", 3)
        for host in (one, two):
            becomes(lambda: [host.ports("web"), host.ports("db")], [[1], [2]],
                    f"{host.name} lists the services from before the wipe")


def test_two_hosts_whose_clocks_differ_report_it_and_exchange_writes():
    with Overlay() as overlay:
        right, ahead = overlay.add("right"), overlay.add("ahead", shift_seconds=clocks.HOUR)
        for host in (right, ahead):
            eventually(lambda: "clock_differs" in host.conditions(),
                       lambda: (f"{host.name} has the condition clock_differs", host.conditions()))
            code, _, err = host.run("wipe", "state", "--operator-key", overlay.operator_key)
            check(code != OK and "clock" in err, f"{host.name} refuses a wipe", code, err)
        check_writes_arrive(right, ahead, "web", 1)
        check_writes_arrive(ahead, right, "db", 2)
        ahead.clock.shift_seconds = 0
        for host in (right, ahead):
            eventually(lambda: "clock_differs" not in host.conditions(),
                       f"the condition ends on {host.name} when the clock is right")
        check_writes_arrive(right, ahead, "web", 3)
        check_writes_arrive(ahead, right, "db", 4)


def test_one_of_three_knows_that_its_clock_is_wrong_and_lists_the_others():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")
        behind = overlay.add("behind", shift_seconds=-clocks.HOUR)
        one.register("web", 1)
        two.register("web", 2)
        eventually(lambda: "clock_wrong" in behind.conditions(),
                   lambda: ("it has the condition clock_wrong", behind.conditions()))
        becomes(lambda: behind.ports("web"), [1, 2], "it lists the services of the others")


def test_a_dead_host_is_remembered_over_a_restart_until_it_is_forgotten():
    with Overlay(SLOW_DEATHS) as overlay:
        one, victim = overlay.add("one"), overlay.add("victim", "--label", "rack=r1")
        check_writes_arrive(victim, one, "web", 1)

        def missing():
            return one.get("/services/web")["missing"]

        victim.kill()
        eventually(lambda: any(each["host_status"] == "dead" and each["status_age_ms"] > 3000
                               for each in missing()), "the instance is missing for 3 s")
        one.restart()
        wanted = {"host": "victim", "address": "127.0.0.1", "labels": {"rack": "r1"},
                  "host_status": "dead", "status": "critical"}
        shown = eventually(missing)  # The first lookup gets it, until its port has refused.
        check([{field: each.get(field) for field in wanted} for each in shown] == [wanted],
              "after a restart the instance is shown with its dead host", shown)
        uptime_ms = one.ask("GET", "/v1/info").json["uptime_ms"]
        age_ms = missing()[0]["status_age_ms"]
        check(age_ms > uptime_ms + 1500, "its age did not start again", age_ms, uptime_ms)
        one.ok("forget", "victim")
        becomes(lambda: [each for each in missing() if each["host_status"] == "dead"], [],
                "after forget the host is no longer remembered")


def test_the_first_reads_after_a_restart_have_the_instances_of_other_hosts():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")
        check_writes_arrive(one, two, "web", 1)
        two.stop()
        # The pause makes sure that both requests are sent before the daemons meet.
        one.process.send_signal(signal.SIGSTOP)
        overlay.callback(one.process.send_signal, signal.SIGCONT)
        two.start()
        connections = {path: overlay.enter_context(contextlib.closing(two.connect()))
                       for path in ("services/web", "prometheus-sd")}
        for path, connection in connections.items():
            connection.request("GET", f"/v1/overlays/demo/{path}",
                               headers={"Authorization": f"Bearer {two.token}"})
        two.ask("GET", "/v1/health")
        one.process.send_signal(signal.SIGCONT)
        native, targets = (json.load(each.getresponse()) for each in connections.values())
        check([each["host"] for each in native.get("instances", [])] == ["one"],
              "the first list has the instance", native)
        check([each["targets"] for each in targets] == [["127.0.0.1:1"]],
              "the first answer for Prometheus has its address", targets)


def test_a_ttl_that_ran_out_while_the_daemon_was_stopped_is_critical_at_the_start():
    ttl_seconds = 4
    with Overlay() as overlay:
        one = overlay.add("one")
        for service, ttl in (("long", "1h"), ("short", f"{ttl_seconds}s")):
            one.register(service, 1, "--ttl", ttl)
            one.ok("service", "report", service)
        one.stop()
        time.sleep(ttl_seconds + 1)  # No daemon runs that could report the end of the TTL.
        one.start()
        statuses = {service: each["status"] for service, each in one.local_services().items()}
        check(statuses == {"long": "passing", "short": "critical"},
              "only the TTL that ran out is critical", statuses)
        becomes(lambda: [one.ports("long"), one.ports("short")], [[1], []], "the lists agree")


def test_dns_and_consul_keep_their_overlay_when_a_second_one_is_created():
    with Overlay() as overlay:
        one = overlay.add("one", *DNS_AND_CONSUL)
        one.register("web", 80)
        one.ok("overlay", "create", "another", "--bind", "127.0.0.1:0",
               "--operator-key", overlay.folder / "another.key")
        one.restart()
        becomes(lambda: dig(one, "+short", "web.service.grapevine.internal", "SRV").split()[2:3],
                ["80"], "DNS answers for the first overlay")
        answer = Request(one, "health/service/web").answer()
        check(answer.status == 200 and [each["Service"]["Port"] for each in answer.json] == [80],
              "Consul's API answers for the first overlay", answer.status, answer.body)


def test_dns_with_two_overlays_of_which_none_was_the_only_one_is_reported_as_ambiguous():
    with Overlay() as overlay:
        # Two overlays in the configuration would be refused at the start, so these are stored.
        one = agent_with_files("one", overlay.folder / "one")
        overlay.callback(end, one)
        one.start()
        for name in ("first", "second", "third"):
            one.ok("overlay", "create", name, "--bind", "127.0.0.1:0",
                   "--operator-key", overlay.operator_key)
        removed = one.ask("DELETE", "/v1/overlays/first")
        check(removed.status < 300, "the first one is removed", removed.text)
        one.arguments += ["--dns-bind", "127.0.0.1:0"]
        one.restart()
        eventually(lambda: "overlay_ambiguous" in one.conditions(),
                   lambda: ("it has the condition overlay_ambiguous", one.conditions()))


def test_dns_and_consul_do_not_fall_to_an_added_overlay_when_the_first_is_removed():
    with Overlay() as overlay:
        one = agent_with_files("one", overlay.folder / "one", *DNS_AND_CONSUL)
        overlay.callback(end, one)
        one.start()

        def create(name, port):
            one.ok("overlay", "create", name, "--bind", "127.0.0.1:0",
                   "--operator-key", overlay.operator_key)
            one.register("db", port, "-o", name)

        def remove(name):
            assert one.ask("DELETE", f"/v1/overlays/{name}").status == 204

        def ports(name):
            return dig(one, "+short", f"{name}.grapevine.internal", "SRV").split()[2:3]

        create("prod", 1)
        create("staging", 2)
        remove("prod")
        for step in (one.restart, lambda: create("prod", 3)):
            becomes(lambda: ports("db.service.staging"), ["2"], "a name with an overlay works")
            for name in ("db.service", "db.service.fra", "db.service.prod"):
                becomes(lambda name=name: "SERVFAIL" in dig(one, f"{name}.grapevine.internal"),
                        True, f"{name} fails")
            answer = Request(one, "health/service/db").answer()
            assert answer.status == 503 and b"consul.overlay" in answer.body, answer.body
            eventually(lambda: "dns.overlay" in one.run("status", "--json", "-o", "staging")[1])
            step()
        becomes(lambda: ports("db.service"), ["3"], "the first overlay is served again")
        remove("prod")
        remove("staging")
        create("other", 4)
        becomes(lambda: ports("db.service"), ["4"], "an overlay that replaces all is served")


def test_a_host_that_has_left_refuses_reads():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two", *DNS_AND_CONSUL)
        check_writes_arrive(one, two, "web", 1)
        two.ok("leave")
        for path in ("/services/web", "/services", "/prometheus-sd"):
            becomes(lambda: two.ask_overlay("GET", path).status, 503, f"{path} is refused")
        answer = Request(two, "health/service/web").answer()
        check(answer.status >= 500, "Consul's API answers with an error", answer.body)
        answer = dig(two, "web.service.grapevine.internal", "SRV")
        check("status: SERVFAIL" in answer, "DNS answers with SERVFAIL", answer)


def test_a_registration_that_a_file_replaced_does_not_return():
    with Overlay() as overlay:
        one = overlay.add("one")
        one.register("web", 1)
        file = one.service_files / "web.toml"
        file.write_text('name = "web"\nport = 2\n')
        one.process.send_signal(signal.SIGHUP)
        becomes(lambda: one.ports("web"), [2], "the file replaces the registration")
        file.unlink()
        one.process.send_signal(signal.SIGHUP)
        becomes(lambda: one.ports("web"), [], "the service is removed with its file")
        one.restart()
        check(not one.local_services(), "it does not return at a restart", one.local_services())


def test_the_drain_of_a_service_from_a_file_survives_a_restart():
    with Overlay() as overlay:
        one = overlay.add("one")
        (one.service_files / "web.toml").write_text('name = "web"\nport = 1\n')
        one.process.send_signal(signal.SIGHUP)
        becomes(lambda: one.ports("web"), [1], "the service is listed")
        one.ok("service", "drain", "web", "--reason", "new disk")
        one.restart()
        web = eventually(lambda: one.local_services().get("web"))
        check(web and (web["status"], web.get("maintenance")) == ("maintenance", "new disk"),
              "it is drained after a restart, with the reason", web)
        becomes(lambda: one.ports("web"), [], "it is not listed")
        one.ok("service", "restore", "web")
        becomes(lambda: one.ports("web"), [1], "restore lists it again")
