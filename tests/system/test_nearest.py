"""Which instances a host chooses, on real daemons: names, doubt, policies and external services.

The tests mostly wait, so each runs in a process of its own, all at once. Each instance has its
own port, which identifies it. test_datacenters.py tests broken lines, which need a network.
"""

import concurrent.futures
import json
import os

import pytest

from harness.claims import check
from harness.daemons import OK, SLOW_DEATHS, run
from harness.discovery import Request, dig
from harness.overlays import DNS_AND_CONSUL, Overlay, events, stopped
from harness.waiting import Failed, becomes, eventually
from harness.watches import SessionWatch
from service_programs import serve_503

NEAR = ("--service-policy", "near")


class ChoiceWatch(SessionWatch):
    """A session gets all available instances, with a mark on those that its host avoids."""

    def __init__(self, host):
        self.is_avoided = {}  # By port.
        super().__init__(host)

    def apply(self, item):
        for each in item.get("changed", []):
            self.is_avoided[each["port"]] = each.get("is_avoided", False)
        super().apply(item)

    def chosen(self):
        return [port for port in self.ports("web") if not self.is_avoided[port]]


def add_zones(overlay, *flags, **ports_by_zone):
    """A host with an instance of `web` for each port. Returns when all know all instances."""
    hosts = []
    for zone, ports in ports_by_zone.items():
        for port in ports:
            hosts.append(overlay.add(f"{zone}{port}", "--zone-label", "dc", "--label", f"dc={zone}",
                                     *DNS_AND_CONSUL, *flags))
            hosts[-1].register("web", port)
    for host in hosts:
        host.ok("service", "wait", "web", "--count", len(hosts))
    return hosts


def by_dns(host, name, domain="grapevine.internal"):
    records = dig(host, "+short", f"{name}.{domain}", "SRV").splitlines()
    return sorted(int(record.split()[2]) for record in records)


def ports_of(answer):
    return sorted(instance["port"] for instance in answer["instances"])


def consul_ports(answer):
    return sorted(entry["Service"]["Port"] for entry in answer.json)


def by_consul(host, query="passing"):
    return consul_ports(Request(host, f"health/service/web?{query}").answer())


def said(host, *command):
    """Without the line breaks, which depend on the width."""
    return " ".join(host.ok(*command).split())


@pytest.mark.smoke
def test_names_select_a_zone_the_nearest_or_all():
    with Overlay() as overlay:
        fra, _, ams = add_zones(overlay, "--dns-second-domain", "consul", fra=[1, 2], ams=[3])
        for host, name, wanted in (
                (fra, "web.service", [1, 2, 3]), (fra, "web.service.demo", [1, 2, 3]),
                (fra, "web.all", [1, 2, 3]), (fra, "web.query", [1, 2]), (ams, "web.query", [3]),
                (fra, "web.service.ams", [3]), (ams, "_web._tcp.service.fra.demo", [1, 2])):
            becomes(lambda: by_dns(host, name), wanted, f"{name} on {host.name} has {wanted}")
        becomes(lambda: by_dns(ams, "web.query", "consul"), [3], "so has the domain of Consul")
        target = dig(fra, "+short", "web.service.ams.grapevine.internal", "SRV").split()[-1]
        check(dig(fra, "+short", target) == "127.0.0.1\n", "the target in a zone resolves", target)
        check("NXDOMAIN" in dig(fra, "web.service.lon.grapevine.internal"), "lon does not exist")
        ams.ok("service", "drain", "web", "--wait", "1h")
        becomes(lambda: by_dns(ams, "web.query"), [1, 2], "the nearest are in another zone")
        check(by_dns(ams, "web.service.ams") == [], "the name of a zone has no fallback")


def test_a_silent_host_is_avoided_by_clients_and_stays_in_the_agreed_list():
    with Overlay() as overlay, concurrent.futures.ThreadPoolExecutor() as threads:
        reader, witness, silent = (overlay.add(name, *DNS_AND_CONSUL)
                                   for name in ("reader", "witness", "silent"))
        witness.register("web", 1)
        silent.register("web", 2, "--tag", "rare")
        reader.ok("service", "wait", "web", "--count", 2)
        check(reader.metrics()["grapevine_path_watch_pings_total"] == 0,
              "a host on which nobody looks for a service sends no pings")
        session = ChoiceWatch(reader)

        def native_after_change():
            answer = reader.get("/services/web")
            while ports_of(answer) != [1]:
                # The daemon's limit is longer than ours, so only a change ends the wait in time.
                answer = reader.get(f"/services/web?after={answer['index']}&wait_ms=600000")
            return answer

        def consul_after_change():
            answer = Request(reader, "health/service/web?passing").answer()
            while consul_ports(answer) != [1]:
                answer = Request(
                    reader, f"health/service/web?passing&index={answer.index}&wait=10m").answer()

        def chosen():
            return [by_dns(reader, "web.service"), by_dns(reader, "web.all"), reader.ports("web"),
                    session.chosen(), by_consul(reader)]

        becomes(chosen, [[1, 2]] * 5, "all clients have both instances")
        native, consul = threads.submit(native_after_change), threads.submit(consul_after_change)
        with stopped(silent):
            avoided, = native.result()["missing"]
            check(avoided["is_available"] and "does not answer" in avoided["choice"],
                  "a waiting lookup ends, and says why", avoided)
            consul.result()
            becomes(chosen, [[1]] * 5, "DNS, lookups, sessions and Consul avoid the silent host")
            check(by_dns(reader, "rare.web.service") == [2], "doubt does not empty a list")
            metrics = reader.metrics()
            check(metrics["grapevine_paths_silent"] == 1 and
                  metrics["grapevine_path_watch_pings_total"] > 0, "the metrics show it")
            check(reader.status_of("silent") == "alive", "the host is not even suspected")
            waited_for = json.loads(reader.ok("service", "wait", "web", "--count", 2, "--json"))
            check(ports_of(waited_for) == ports_of(reader.get("/services/web?policy=none"))
                  == by_consul(reader, "") == [1, 2], "the agreed list has both", waited_for)
            owners = reader.ok("owners", "key", "--service", "web", "--count", 2)
            check("127.0.0.1:1 " in owners and "127.0.0.1:2 " in owners, "both own keys", owners)
            check(session.ports("web") == [1, 2], "a library has both for its owners")
            targets = [target for group in reader.get("/prometheus-sd")
                       for target in group["targets"]]
            check(sorted(targets) == ["127.0.0.1:1", "127.0.0.1:2"], "Prometheus has both", targets)
        becomes(chosen, [[1, 2]] * 5, "all clients use it again when it answers")


def test_a_reload_changes_the_policy_and_ends_the_hint():
    with Overlay() as overlay:
        fra, _ = add_zones(overlay, fra=[1], ams=[2])
        check("no service_policy" in said(fra, "info"), "zones without a policy get a hint")
        session = ChoiceWatch(fra)
        for policy, wanted in (("near", [1]), ("zone:ams,zone:fra", [2]), ("all", [1, 2])):
            (fra.folder / "grapevine.toml").write_text(
                f'[overlay.demo]\nservice_policy = "{policy}"\n')
            fra.ok("reload")
            becomes(lambda: [by_dns(fra, "web.service"), fra.ports("web"), session.chosen()],
                    [wanted] * 3, f"{policy} gives {wanted}")
            check("no service_policy" not in said(fra, "info"), f"{policy} needs no hint")


def test_the_policy_of_a_service_wins_and_that_of_a_request_wins_over_both():
    with Overlay() as overlay:
        fra, ams = add_zones(overlay, "--service-policy", "local", fra=[1], ams=[2])
        policy = ("--policy", "tag:primary,tag:standby")
        ams.register("db", 4, "--tag", "primary", "--ttl", "1h", *policy)
        fra.register("db", 3, "--tag", "standby", *policy)
        ams.ok("service", "report", "db")
        becomes(lambda: [fra.ports("web"), fra.ports("db")], [[1], [4]],
                "web is local, and db is the primary")
        check(ports_of(fra.get("/services/db?policy=local")) == [3], "a request names its policy")
        ams.ok("service", "report", "db", "--status", "critical")
        becomes(lambda: by_dns(fra, "db.service"), [3], "the standby follows the primary")
        fra.ok("service", "deregister", "web")
        becomes(lambda: fra.ports("web"), [], "local never leaves its zone")


def test_a_failover_and_the_return_are_explained():
    with Overlay() as overlay:
        fra, two, three, ams = add_zones(overlay, *NEAR, fra=[1, 2, 3], ams=[4])

        def failovers(host):
            return [each["service"] for each in host.get("/status")["failovers"]]

        def counted():
            metrics = fra.metrics()
            return [metrics[f"grapevine_service_{name}"]
                    for name in ("failed_over", "failovers_total")]

        becomes(lambda: fra.ports("web"), [1, 2, 3], "requests stay in their zone")
        check(failovers(fra) == [] and counted() == [0, 0], "that is no failover", counted())
        with stopped(two, three):
            becomes(lambda: fra.ports("web"), [1, 4], "the last of a zone gets help")
            becomes(lambda: failovers(fra), ["web"], "the status has the failover")
            becomes(counted, [1, 1], "so have the metrics")
            becomes(lambda: events(fra, "kind=failover"), ["failed_over"], "and the history")
            check(failovers(ams) == [], "it is that of one host")
            check("failover: web on this host" in said(fra, "status"), "`status` prints it")
            shown = said(fra, "service", "show", "web")
            for text in ("policy: near", "has 1 of 3 instances that work, so requests go to "
                         "zone ams", "used here: zone fra comes first",
                         "avoided here: its host does not answer this host"):
                check(text in shown, f"`service show` says '{text}'", shown)
        becomes(lambda: fra.ports("web"), [1, 2, 3], "requests return")
        becomes(lambda: events(fra, "kind=failover"), ["failed_over", "failed_back"],
                "the history has the return")
        becomes(lambda: [failovers(fra), counted()], [[], [0, 1]], "the failover is over")


def test_zones_are_datacenters_for_consul_only_by_a_setting():
    with Overlay() as overlay:
        fra, ams = add_zones(overlay, "--consul-datacenters", "zones", fra=[1], ams=[2])
        plain = overlay.add("plain", "--zone-label", "dc", "--label", "dc=fra", *DNS_AND_CONSUL)

        def ask(host, path):
            return Request(host, path).answer()

        becomes(lambda: [ask(host, "catalog/datacenters").json for host in (fra, ams, plain)],
                [["fra", "ams"], ["ams", "fra"], ["demo"]], "the own datacenter comes first")
        for query, wanted in (("passing", [1]), ("", [1]), ("passing&dc=ams", [2]),
                              ("dc=ams", [2])):
            becomes(lambda: by_consul(fra, query), wanted, f"?{query} has {wanted}")
        entry, = ask(fra, "health/service/web?dc=ams").json
        check(entry["Node"]["Datacenter"] == "ams", "a node names its zone", entry)
        check(ask(fra, "agent/self").json["Config"]["Datacenter"] == "fra", "so does the agent")
        check([node["Node"] for node in ask(fra, "catalog/nodes?dc=ams").json] == ["ams2"],
              "a datacenter has only its nodes")
        unknown = ask(fra, "health/service/web?dc=lon")
        check(unknown.status == 500 and b"No path to datacenter" in unknown.body,
              "an unknown datacenter fails as in Consul", unknown.body)
        becomes(lambda: by_consul(plain), [1, 2], "without the setting all zones are one")
        refused = ask(plain, "health/service/web?dc=ams")
        check(refused.status == 500 and b"consul.datacenters" in refused.body,
              "and a request for a zone names the setting", refused.body)


@pytest.mark.smoke
def test_an_external_service_is_listed_once_and_outlives_a_host_that_checks_it():
    with Overlay(SLOW_DEATHS) as overlay:
        hosts = [overlay.add(name) for name in ("one", "two", "three")]
        reader = overlay.add("reader", *DNS_AND_CONSUL)
        port = serve_503(overlay)
        for host in hosts:
            for name, kind in (("db", 'type = "tcp"'), ("broken", 'type = "http"\ntarget = "/"')):
                (host.service_files / f"{name}.toml").write_text(
                    f'name = "{name}"\nexternal = true\naddress = "127.0.0.1"\nport = {port}\n'
                    f'[[checks]]\n{kind}\ninterval = "1s"\n')
            host.ok("reload")
            # What a host writes arrives in order, so the reader has its files after this marker.
            host.register("marker", 1)
        reader.ok("service", "wait", "marker", "--count", 3)
        becomes(lambda: by_dns(reader, "db.service"), [port], "three hosts give one instance")
        becomes(lambda: [each["status"] for each in reader.get("/services/broken")["missing"]],
                ["critical"], "one that fails its checks is missing once")
        answer = reader.get("/services/db")
        listed, = answer["instances"]
        check(listed["is_external"] and not answer["missing"], "it is marked as external", answer)
        overlay.hosts[listed["host"]].kill()

        def is_under_another_host():
            now = reader.get("/services/db")
            if ports_of(now) != [port]:
                raise Failed(f"it should be listed once all the time: {now}")
            return reader.status_of(listed["host"]) == "dead" and \
                now["instances"][0]["host"] != listed["host"]

        eventually(is_under_another_host, "it stays when the host dies under which it is listed")


def test_a_bad_policy_is_refused_everywhere():
    with Overlay() as overlay:
        host = overlay.add("one", "--service-policy", "near")
        config = overlay.folder / "bad.toml"
        config.write_text('[overlay.demo]\nservice_policy = "nearest"\n')
        (host.service_files / "web.toml").write_text('name = "web"\nport = 1\npolicy = "nearest"\n')
        agent = ("agent", "--check", "--services", overlay.folder / "none", "--config")
        for where, (code, out, err) in {
                "the configuration": run(*agent, config),
                "a flag": run(*agent, os.devnull, "--overlay", "x", "--service-policy", "nearest"),
                "a service file": host.run("reload"),
                "`register`": host.run("service", "register", "db", "--policy", "nearest"),
                "`show`": host.run("service", "show", "db", "--policy", "nearest")}.items():
            check(code != OK and '"nearest" is not a policy' in out + err, f"in {where}", out, err)
        for policy in ("nearest", "zone:", "zone:fra,,*", "tag:a,near"):
            answers = (host.ask_overlay("PUT", "/services/db", {"port": 1, "policy": policy}),
                       host.ask_overlay("GET", f"/services/db?policy={policy}"))
            check(all(each.status == 400 and "is not a policy" in each.text for each in answers),
                  f"{policy} in the API", [each.text for each in answers])
        answer = host.ask_overlay("PUT", "/services/db", {"port": 1, "external": True})
        check(answer.status == 400 and "address" in answer.text, "external needs an address",
              answer.text)
        check(host.local_services() == {}, "nothing was registered", host.local_services())
