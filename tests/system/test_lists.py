"""Lists of services stay right over wipes, wrong clocks, restarts and deaths, on real daemons.

The tests mostly wait, so each runs in a process of its own, all at once. tests/endurance
combines such faults at random.
"""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

import clocks
from daemons import NO_DEATHS, OK, PATIENCE, SLOW_DEATHS, end_with_parent, run, until
from discovery import Request, dig
from harness import KEY, Agent, Failed, all_see, check, end, main

DNS_AND_CONSUL = ("--dns-bind", "127.0.0.1:0", "--consul-bind", "127.0.0.1:0")
os.umask(0o022)  # The daemon refuses service files that other users can change.


class Host(Agent):
    def __init__(self, name, folder, *arguments):
        self.name = name
        self.service_files = folder / "services.d"
        self.service_files.mkdir(parents=True)
        super().__init__("--name", name, "--services", self.service_files, *arguments,
                         folder=folder)

    def ok(self, *arguments):
        code, out, err = self.run(*arguments)
        if code != OK:
            raise Failed(f"{self.name}: grapevine {' '.join(map(str, arguments))}: {err}")
        return out

    def get(self, path):
        answer = self.ask_overlay("GET", path)
        if answer.status != 200:
            raise Failed(f"{self.name}: GET {path}: {answer.text}")
        return answer.json

    def register(self, service, port, *flags):
        self.ok("service", "register", service, "--port", port, *flags)

    def ports(self, service):
        """Of the available instances; none while the daemon refuses the read."""
        answer = self.ask_overlay("GET", f"/services/{service}")
        if answer.status != 200:
            return None
        return sorted(instance["port"] for instance in answer.json["instances"])

    def local_services(self):
        return {each["service"]["id"]: each for each in self.get("/local-services")["services"]}

    def value(self, key):
        return self.ask_overlay("GET", f"/state/{key}").json.get("value")

    def conditions(self):
        return {each["name"] for each in self.ask("GET", "/v1/info").json["conditions"]}

    def restart(self):
        self.stop()
        self.start()


class Overlay(contextlib.ExitStack):
    """Daemons that end with the `with`. The first one is the seed of the others."""

    def __init__(self, detection=NO_DEATHS):
        super().__init__()
        self.folder = pathlib.Path(self.enter_context(
            tempfile.TemporaryDirectory(prefix="gv-system-")))
        self.operator_key = self.folder / "operator.key"
        operator = run("operator", "new", "--out", self.operator_key)[1].split()[-1]
        self.flags = ["--overlay", "demo", "--key", KEY, "--bind", "127.0.0.1:0",
                      "--operator", operator, *detection]
        self.hosts = {}

    def add(self, name, *arguments, shift_seconds=0):
        host = Host(name, self.folder / name, *self.flags, *arguments)
        if shift_seconds:
            host.clock = clocks.Clock(clocks.build_library(self.folder), host.folder / "clock")
            host.clock.shift_seconds = shift_seconds
            host.variables = host.clock.variables
        self.callback(end, host)
        host.start()
        if not self.hosts:
            self.flags += ["--seed", "%s:%d" % host.bound()]
        self.hosts[name] = host
        all_see(self.hosts)
        return host


def becomes(look, wanted, claim):
    check(until(lambda: look() == wanted), claim, look(), "instead of", wanted)


def check_writes_arrive(source, target, service, port):
    source.register(service, port)
    source.ok("state", "put", service, port)
    becomes(lambda: target.ports(service), [port], f"{target.name} lists {service}")
    becomes(lambda: target.value(service), str(port), f"{target.name} has the key {service}")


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
            check(until(lambda: "clock_differs" in host.conditions()),
                  f"{host.name} has the condition clock_differs", host.conditions())
            code, _, err = host.run("wipe", "state", "--operator-key", overlay.operator_key)
            check(code != OK and "clock" in err, f"{host.name} refuses a wipe", code, err)
        check_writes_arrive(right, ahead, "web", 1)
        check_writes_arrive(ahead, right, "db", 2)
        ahead.clock.shift_seconds = 0
        for host in (right, ahead):
            check(until(lambda: "clock_differs" not in host.conditions()),
                  f"the condition ends on {host.name} when the clock is right")
        check_writes_arrive(right, ahead, "web", 3)
        check_writes_arrive(ahead, right, "db", 4)


def test_one_of_three_knows_that_its_clock_is_wrong_and_lists_the_others():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")
        behind = overlay.add("behind", shift_seconds=-clocks.HOUR)
        one.register("web", 1)
        two.register("web", 2)
        check(until(lambda: "clock_wrong" in behind.conditions()),
              "it has the condition clock_wrong", behind.conditions())
        becomes(lambda: behind.ports("web"), [1, 2], "it lists the services of the others")


def test_a_dead_host_is_remembered_over_a_restart_until_it_is_forgotten():
    with Overlay(SLOW_DEATHS) as overlay:
        one, victim = overlay.add("one"), overlay.add("victim", "--label", "rack=r1")
        check_writes_arrive(victim, one, "web", 1)

        def missing():
            return one.get("/services/web")["missing"]

        victim.kill()
        check(until(lambda: any(each["host_status"] == "dead" and each["status_age_ms"] > 3000
                                for each in missing())), "the instance is missing for 3 s")
        one.restart()
        wanted = {"host": "victim", "address": "127.0.0.1", "labels": {"rack": "r1"},
                  "host_status": "dead", "status": "critical"}
        shown = until(missing)  # The first lookup gets it, until its port has refused.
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
        one = Host("one", overlay.folder / "one")
        overlay.callback(end, one)
        one.start()
        for name in ("first", "second", "third"):
            one.ok("overlay", "create", name, "--bind", "127.0.0.1:0",
                   "--operator-key", overlay.operator_key)
        removed = one.ask("DELETE", "/v1/overlays/first")
        check(removed.status < 300, "the first one is removed", removed.text)
        one.arguments += ["--dns-bind", "127.0.0.1:0"]
        one.restart()
        check(until(lambda: "overlay_ambiguous" in one.conditions()),
              "it has the condition overlay_ambiguous", one.conditions())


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
        web = until(lambda: one.local_services().get("web"))
        check(web and (web["status"], web.get("maintenance")) == ("maintenance", "new disk"),
              "it is drained after a restart, with the reason", web)
        becomes(lambda: one.ports("web"), [], "it is not listed")
        one.ok("service", "restore", "web")
        becomes(lambda: one.ports("web"), [1], "restore lists it again")


def run_in_parallel(names):
    """Returns whether all have passed."""
    processes = [subprocess.Popen([sys.executable, sys.argv[0], name], text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  preexec_fn=end_with_parent) for name in names]
    for process in processes:
        print(process.communicate(timeout=5 * PATIENCE)[0], end="", flush=True)
    return all(process.returncode == 0 for process in processes)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        main(globals())
    elif not run_in_parallel([name for name in list(globals()) if name.startswith("test_")]):
        sys.exit(1)
