"""Consul's API on real daemons, and the import. Its real clients are in test_clients.py."""

import json
import pathlib
import resource
import signal
import socket

import pytest

from harness.agents import Agent
from harness.daemons import FAILED, NOT_FOUND
from harness.discovery import Case, Request
from harness.waiting import PATIENCE, becomes

pytestmark = pytest.mark.sanitized

CONSUL = ("--consul-bind", "127.0.0.1:0", "--consul-anonymous", "publish")


class Base(Case):
    def setUp(self):
        self.one = self.start("one", *CONSUL)

    def ask(self, method, path, body=None, status=200, token=""):
        answer = Request(self.one, path, method, body, token).answer()
        self.assertEqual(answer.status, status, answer.body)
        return answer

    def get(self, path, status=200):
        return self.ask("GET", path, status=status).json

    def register(self, name, query="", status=200, token="", **fields):
        return self.ask("PUT", "agent/service/register" + query, {"Name": name, **fields}, status,
                        token)

    def health(self, name):
        return [check["Status"] for check in self.get(f"health/checks/{name}")]

    def waiting(self):
        return self.one.metrics()["grapevine_consul_requests_waiting"]

    def block(self, path):
        index = Request(self.one, path).answer().index
        return Request(self.one, f"{path}&index={index}")


class Services(Base):
    def test_texts_of_several_lines_are_taken_and_shown_as_text(self):
        text = "one\n\ttwo\x1b[2J"
        self.register("web", Tags=[text], Meta={"about": text},
                      Check={"Name": text, "TTL": "1h", "Status": "passing"})
        self.ask("PUT", "agent/check/fail/service:web?note=one%0A%09two%1B%5B2J")
        becomes(lambda: self.health("web"), ["critical"])
        self.assertEqual(self.get("agent/checks")["service:web"]["Output"], text)
        self.assertEqual(self.get("catalog/services")["web"], [text])
        for command in (["show", "web"], ["list"], ["results", "web"]):
            self.assertNotRegex(self.one.ok("service", *command), "\x1b|\n\ttwo")

    def test_a_note_can_be_a_long_stack_trace(self):
        self.register("web", Check={"TTL": "1h", "Status": "passing"})
        path = "agent/check/fail/service:web?note=".ljust(32 * 1024 - len("/v1/"), "x")
        self.ask("PUT", path + "x", status=414)
        self.ask("PUT", path)
        becomes(lambda: self.health("web"), ["critical"])

    def test_filters_see_no_mesh_and_no_peers(self):
        self.register("web")
        for expression, count in (("Service.PeerName==``%0Aand%09Node.PeerName==``", 1),
                                  ("Service.Connect.Native==false", 1),
                                  ("Service.Proxy.DestinationServiceName==web", 0)):
            becomes(lambda: len(self.get(f"health/service/web?filter={expression}")), count)
        self.assertEqual(self.get("agent/version")["HumanVersion"],
                         self.get("agent/self")["Config"]["Version"])

    @pytest.mark.smoke
    def test_a_registration_shows_on_every_route(self):
        odd = '<b>"\\ü'
        self.register("web", ID="web/1", Port=80, Tags=[odd], Meta={odd: odd},
                      Check={"TTL": "1h", "Status": "passing"})
        becomes(lambda: self.health("web"), ["passing"])
        for service in (self.get("agent/services")["web/1"], self.get("agent/service/web/1"),
                        self.get("agent/health/service/id/web/1")["Service"],
                        self.get("agent/health/service/name/web")[0]["Service"],
                        self.get("catalog/node/one")["Services"]["web/1"],
                        self.get("health/service/web?passing&near=_agent")[0]["Service"]):
            self.assertEqual((service["Port"], service["Meta"]), (80, {odd: odd}))
        self.assertEqual(self.get("catalog/services"), {"consul": [], "web": [odd]})
        self.assertEqual(self.get("catalog/service/web")[0]["Address"], "127.0.0.1")
        for path in ("health/node/one", "health/state/any"):
            self.assertEqual([check["CheckID"] for check in self.get(path)],
                             ["serfHealth", "service:web/1"])
        self.assertEqual(self.get("catalog/nodes")[0]["ID"],
                         self.get("agent/self")["Config"]["NodeID"])
        self.assertEqual([member["Status"] for member in self.get("agent/members")], [1])
        self.assertEqual(self.get("status/peers"), [self.get("status/leader")])
        self.assertEqual(self.get("catalog/datacenters"), ["demo"])
        self.assertIn("web/1", self.one.ok("service", "show", "web"))
        self.ask("PUT", "agent/service/deregister/web/1")
        self.ask("PUT", "agent/service/deregister/web/1", status=404)
        becomes(lambda: self.get("catalog/services"), {"consul": []})

    def test_only_a_deregistration_through_this_api_ends_a_drain(self):
        self.register("cron")
        self.ask("PUT", "agent/service/maintenance/cron?enable=true")
        self.one.ok("service", "deregister", "cron")
        self.register("cron")
        self.assertIn("_service_maintenance:cron", self.get("agent/checks"))
        self.ask("PUT", "agent/service/deregister/cron")
        self.register("cron")
        self.assertNotIn("_service_maintenance:cron", self.get("agent/checks"))

    @pytest.mark.smoke
    def test_reports_and_maintenance_decide_the_status(self):
        self.register("job", Check={"TTL": "1h"})
        for path, body, health, status in (
                ("check/warn/service:job", None, "warning", 429),
                ("check/pass/service:job", None, "passing", 200),
                ("check/fail/service:job", None, "critical", 503),
                ("check/update/service:job", {"Status": "passing"}, "passing", 200),
                ("service/maintenance/job?enable=true", None, "critical", 503),
                ("service/maintenance/job?enable=false", None, "passing", 200)):
            self.ask("PUT", "agent/" + path, body)
            answer = self.ask("GET", "agent/health/service/id/job?format=text", status=status)
            is_out = path.endswith("enable=true")
            self.assertEqual(answer.body.decode(), "maintenance" if is_out else health)
            becomes(lambda: self.health("job"), ["passing", health] if is_out else [health])
        self.ask("PUT", "agent/check/pass/service:none", status=404)
        self.ask("PUT", "agent/check/warn/service:job?note=slow")
        becomes(lambda: self.get("health/checks/job")[0]["Output"], "slow")
        self.assertIn("the checks of job warn", self.one.run("status")[1])
        self.ask("PUT", "agent/check/register", {"Name": "disk", "TTL": "1h"})
        self.ask("PUT", "agent/check/fail/disk?note=full")
        self.assertNotIn("_check", self.one.ok("service", "drain"))
        becomes(lambda: "check of the host is critical: full" in self.one.run("status")[1], True)

    @pytest.mark.smoke
    def test_checks_are_added_kept_and_removed(self):
        self.register("job", Check={"TTL": "1h"})
        self.ask("PUT", "agent/check/register", {"Name": "disk", "ServiceID": "job", "TTL": "1h"})
        self.register("other", status=400, Check={"CheckID": "disk", "TTL": "1h"})
        self.register("job", Port=2)
        self.assertEqual(set(self.get("agent/checks")), {"service:job", "disk"})
        self.ask("PUT", "agent/check/deregister/disk")
        self.assertEqual(set(self.get("agent/checks")), {"service:job"})
        self.register("job", "?replace-existing-checks=true")
        self.assertEqual(self.get("agent/checks"), {})

    def test_a_large_registration_reads_back_on_another_host_and_after_a_restart(self):
        given = {"Tags": ["z", "rule=" + "x" * 280, "", "z", *map(str, range(60))],
                 "Meta": {f"k{number}": "v" for number in range(64)},
                 "Weights": {"Passing": 10, "Warning": 2}, "EnableTagOverride": True,
                 "TaggedAddresses": {"wan": {"Address": "192.0.2.1", "Port": 443}},
                 "Locality": {"Region": "eu", "Zone": "a"}}
        self.register("_app:v1", **given, Checks=[
            {"Name": "ready", "Notes": "two\nlines", "TTL": "87600h", "Status": "passing"},
            {"CheckID": "db", "TTL": "1h"}])
        self.ask("PUT", "agent/check/fail/db?note=refused")
        self.register("large", status=400, Tags=["x" * 4096, "y" * 4096])
        self.one.stop()
        self.one.start()
        own = self.get("agent/service/_app:v1")
        self.one = self.start("two", *CONSUL, beside=self.one)
        becomes(lambda: [(check["CheckID"], check["Name"], check["Notes"], check["Status"],
                          check["Output"]) for check in self.get("health/checks/_APP:v1")],
                [("service:_app:v1:1", "ready", "two\nlines", "passing", ""),
                 ("db", "Service '_app:v1' check", "", "critical", "refused")])
        for service in (own, self.get("health/service/_app:v1")[0]["Service"],
                        self.get("catalog/node-services/one")["Services"][0]):
            self.assertEqual({key: service[key] for key in given}, given)
        native = self.one.ask_overlay("GET", "/services/_app:v1?policy=none&status=critical").json
        self.assertEqual(native["instances"][0]["tags"], sorted(set(given["Tags"]) - {""}))

    def test_checks_and_maintenance_of_a_node_count_for_its_services_on_other_hosts(self):
        two = self.start("two", *CONSUL, beside=self.one)
        self.one.ok("service", "register", "web", "--port", "80")

        def seen():
            checks = Request(two, "health/node/one").answer().json
            return (len(Request(two, "health/service/web?passing").answer().json),
                    {check["CheckID"]: check["Status"] for check in checks
                     if check["CheckID"] in ("disk", "_node_maintenance")})
        for path, body, passing, checks in (
                ("check/register", {"Name": "disk", "TTL": "1h"}, 0, {"disk": "critical"}),
                ("check/pass/disk", None, 1, {"disk": "passing"}),
                ("check/fail/disk?note=full", None, 0, {"disk": "critical"}),
                ("check/deregister/disk", None, 1, {}),
                ("maintenance?enable=true", None, 0, {"_node_maintenance": "critical"}),
                ("check/deregister/_node_maintenance", None, 1, {})):
            self.ask("PUT", "agent/" + path, body)
            self.assertEqual({name: check["Status"]
                              for name, check in self.get("agent/checks").items()}, checks)
            self.assertEqual(set(self.get("agent/services")), {"web"})
            becomes(seen, (passing, checks))

    def test_coordinates_are_those_of_the_members(self):
        self.start("two", beside=self.one)
        becomes(lambda: {entry["Node"]: len(entry["Coord"]["Vec"])
                         for entry in self.get("coordinate/nodes")}, {"one": 8, "two": 8})
        self.assertEqual([entry["Node"] for entry in self.get("coordinate/node/two")], ["two"])
        self.assertEqual(self.get("coordinate/datacenters")[0]["Coordinates"][0]["Node"],
                         "one.demo")
        self.get("coordinate/node/none", status=404)

    def test_an_http_check_runs(self):
        server = self.serve()
        self.register("web", Check={"HTTP": f"http://127.0.0.1:{server.server_port}/",
                                    "Interval": "1s"})
        becomes(lambda: self.health("web"), ["passing"])
        server.status = 429
        becomes(lambda: self.health("web"), ["warning"])

    def test_after_a_restart_the_first_answer_is_complete_and_its_index_higher(self):
        self.register("web", Check={"TTL": "1h", "Status": "passing"})
        # The one that joins, because it has a seed to find the other again.
        other = self.one
        self.one = self.start("two", *CONSUL, beside=other)
        self.register("job", Check={"TTL": "1h", "DeregisterCriticalServiceAfter": "2m"})
        becomes(lambda: self.health("web"), ["passing"])
        before = self.ask("GET", "health/service/web")
        waiting = self.block("kv/none?")
        becomes(self.waiting, 1)
        self.one.stop()
        self.assertEqual(waiting.answer().status, 500)
        other.process.send_signal(signal.SIGSTOP)
        try:
            self.one.start()
            waiting = Request(self.one, f"health/service/web?index={before.index}")
            becomes(self.waiting, 1)
        finally:
            other.process.send_signal(signal.SIGCONT)
        after = waiting.answer()
        self.assertEqual([entry["Node"]["Node"] for entry in after.json], ["one"])
        self.assertGreater(after.index, before.index)
        stored = self.one.ask_overlay("GET", "/local-services/job").json["service"]
        self.assertEqual(stored["checks"][0]["remove_after_ms"], 120_000)

    def test_the_first_overlay_is_served_until_it_is_removed(self):
        self.one = self.enterContext(Agent("--consul-bind", "127.0.0.1:0"))
        self.get("kv/a", status=503)
        for name in ("first", "second"):
            self.one.ask("POST", "/v1/overlays", {"name": name, "bind": "127.0.0.1:0"})
            self.assertEqual(self.get("catalog/datacenters"), ["first"])
        self.register("web", status=403)
        self.register("web", token=self.one.token)
        waiting = self.block("health/service/web?dc=first")
        becomes(self.waiting, 1)
        self.one.ask("DELETE", "/v1/overlays/first")
        self.assertIn(waiting.answer().status, (500, 503))
        for path in ("catalog/services", "catalog/services?dc=first", "catalog/datacenters"):
            self.get(path, status=503)


class Blocking(Base):
    def test_of_a_thousand_requests_only_those_of_the_service_are_answered(self):
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        index = self.ask("GET", "health/service/s0").index
        requests = [Request(self.one, f"health/service/s{number % 100}?index={index}")
                    for number in range(1000)]
        becomes(self.waiting, 1000)
        self.register("s7")
        for request in requests[7::100]:
            self.assertEqual(request.answer().json[0]["Service"]["ID"], "s7")
        self.assertEqual(self.waiting(), 990)
        for request in requests:
            request.connection.close()
        becomes(self.waiting, 0)

    def test_a_wait_for_a_hash_ends_when_the_service_changes(self):
        self.register("web", Port=1)
        known = self.ask("GET", "agent/service/web").getheader("X-Consul-ContentHash")
        waiting = Request(self.one, f"agent/service/web?hash={known}")
        becomes(self.waiting, 1)
        self.register("other")
        self.register("web", Port=2)
        self.assertEqual(waiting.answer().json["Port"], 2)

    def test_an_event_ends_the_wait_on_the_hosts_that_it_is_for(self):
        two = self.start("two", *CONSUL, beside=self.one)
        self.register("web", Tags=["blue"])
        becomes(lambda: len(Request(two, "catalog/service/web").answer().json), 1)
        waiting = self.block("event/list?name=deploy")
        Request(two, "event/fire/deploy?service=web&tag=red", "PUT").answer()
        fired = Request(two, "event/fire/deploy?service=web&tag=blue", "PUT", "v2").answer().json
        self.assertEqual([(event["ID"], event["Payload"]) for event in waiting.answer().json],
                         [(fired["ID"], "djI=")])
        self.assertEqual(Request(two, "event/list").answer().json, [])
        self.ask("PUT", "event/fire/old")
        two.stop()
        two.start()
        self.ask("PUT", "event/fire/new")
        becomes(lambda: [event["Name"] for event in Request(two, "event/list").answer().json],
                ["new"])

    def test_a_connection_serves_further_requests_after_a_wait(self):
        index = self.ask("GET", "health/service/web").index
        request = (f"GET /v1/health/service/web?index={index}&wait=20ms HTTP/1.1\r\n"
                   "Host: localhost\r\n\r\n").encode()
        host, port = self.one.run_file["consul"].split(":")
        with socket.create_connection((host, port), PATIENCE) as connection:
            for at_once in (1, 3, 1):
                for _ in range(at_once):
                    connection.sendall(request)
                heard = b""
                while heard.count(b"\r\n\r\n[]") < at_once:
                    heard += connection.recv(4096) or self.fail(f"closed after {heard}")
            connection.sendall(request.replace(b"20ms", b"10m"))
            becomes(self.waiting, 1)
        becomes(self.waiting, 0)


class Keys(Base):
    def test_keys_are_the_values_of_the_shared_map(self):
        two = self.start("two", beside=self.one)
        waiting = self.block("kv/app/?recurse")
        two.ok("state", "put", "app/color", "red")
        self.assertEqual(waiting.answer().json[0]["Value"], "cmVk")
        self.assertIs(self.ask("PUT", "kv/app/db/a", b"\xff" * 65536).json, True)
        self.ask("PUT", "kv/app/db/a", b"x" * 65537, status=413)
        self.ask("PUT", "kv/app/db/a?cas=0", "x", status=501)
        self.assertEqual(self.ask("GET", "kv/app/db/a?raw").body, b"\xff" * 65536)
        self.get("kv/app/db", status=404)
        self.one.ok("state", "count", "app/visits", "1")
        self.get("kv/app/visits", status=501)
        self.register("web")
        self.assertEqual(self.get("kv/?keys"), ["app/color", "app/db/a"])
        waiting = self.block("kv/app/color?")
        self.ask("DELETE", "kv/?recurse")
        self.assertEqual(waiting.answer().status, 404)
        self.assertEqual(self.one.ok("state", "get", "app/visits").strip(), "1")

    def test_folders_are_listed_whatever_the_number_of_their_keys(self):
        many = [f"big/{index}" for index in range(10_001)]
        keys = [".own", "a", "a/b", "a/b/c", "a0", "mixed/z", "ö/x", "ö/y",
                *(f"f/{index}/{leaf}" for index in range(600) for leaf in "ab")]
        for start in range(0, len(keys + many), 1024):
            values = dict.fromkeys((keys + many)[start:start + 1024], "")
            self.assertEqual(self.one.ask_overlay("POST", "/state", {"values": values}).status, 204)
        self.one.ok("state", "count", "counters/a", "1")
        self.one.ok("state", "count", "mixed/a", "1")
        self.ask("PUT", "kv/a?flags=1", "")
        self.assertEqual(self.get("kv/?keys&separator=/"),
                         [".own", "a", "a/", "a0", "big/", "f/", "mixed/", "ö/"])
        self.assertEqual(self.get("kv/a/?keys&separator=/"), ["a/b", "a/b/"])
        self.assertEqual(self.get("kv/f/?keys&separator=/"),
                         sorted(f"f/{index}/" for index in range(600)))
        self.assertEqual(self.get("kv/.?keys&separator=n"), [".own"])
        self.ask("DELETE", "kv/a/?recurse&separator=/")
        self.get("kv/a/?keys", status=404)

    def test_flags_reach_other_hosts_and_end_with_their_value(self):
        two = self.start("two", *CONSUL, beside=self.one)
        self.ask("PUT", "kv/a?flags=42", "1")

        def flags():
            return [pair["Flags"] for pair in Request(two, "kv?recurse").answer().json or []]
        becomes(flags, [42])
        self.one.ok("state", "put", "a", "2")
        becomes(flags, [0])
        self.one.ok("state", "delete", "a")
        self.assertEqual(self.one.ask_overlay("GET", "/state").json["entries"], [])

    def test_a_dump_keeps_the_flags(self):
        flags = {"-first": 1, "plain": 0, "w" * 250: 2**64 - 1}
        for key, number in flags.items():
            self.ask("PUT", f"kv/{key}?flags={number}", "x")
        dump = self.one.ok("state", "dump")
        self.ask("DELETE", "kv/?recurse")
        self.assertEqual(self.one.run("state", "load", stdin=dump)[0], 0)
        self.assertEqual(self.one.run("state", "delete", "plain", "--version", "")[0], 2)
        pairs = Request(self.one, "kv?recurse").answer().json
        self.assertEqual({pair["Key"]: pair["Flags"] for pair in pairs}, flags)

    def test_a_key_that_expires_ends_the_wait_for_it(self):
        self.one.ok("state", "put", "brief", "x", "--ttl", "1s")
        answer = Request(self.one, "kv/brief").answer()
        while answer.status == 200:
            answer = Request(self.one, f"kv/brief?index={answer.index}").answer()
        self.assertEqual(answer.status, 404)


class Import(Base):
    def setUp(self):
        """Consul's side is a recording of an agent of version 1.7.3, whose checks were of port
        18080. They get the port of the stand-in."""
        super().setUp()
        self.consul = self.serve()
        recorded = pathlib.Path(__file__).with_name("consul_agent.json").read_text()
        self.consul.documents = json.loads(recorded.replace("18080", str(self.consul.server_port)))

    def run_import(self, *arguments):
        return self.one.run("service", "import", *arguments, "--consul",
                            f"127.0.0.1:{self.consul.server_port}", CONSUL_HTTP_TOKEN="secret")

    def test_services_come_with_their_checks_or_not_at_all(self):
        code, _, err = self.run_import()
        self.assertEqual(code, FAILED)
        self.assertIn("'job' is not imported: the check 'service:job' of type 'ttl'", err)
        self.assertIn("'old' is not imported: it is in maintenance", err)
        self.assertEqual(self.consul.tokens - {None}, {"secret"})
        self.assertEqual(set(self.get("agent/services")), {"web-1", "db"})
        web = self.get("agent/service/web-1")
        self.assertEqual((web["Tags"], web["Meta"], web["Weights"]["Passing"]),
                         (["blue"], {"v": "1"}, 3))
        becomes(lambda: self.health("web") + self.health("db"), ["passing", "passing"])
        self.assertEqual(self.run_import("job", "--tcp")[0], 0)
        self.assertEqual({check["ServiceID"]: check["Type"]
                          for check in self.get("agent/checks").values()},
                         {"web-1": "http", "db": "tcp", "job": "tcp"})

    def test_a_dry_run_and_failures_change_nothing(self):
        code, out, _ = self.run_import("web", "--dry-run")
        self.assertEqual(code, 0)
        self.assertIn(f"http://127.0.0.1:{self.consul.server_port}/health", out)
        self.assertEqual(self.run_import("web", "none")[0], NOT_FOUND)
        self.consul.status = 403
        self.assertIn("set CONSUL_HTTP_TOKEN", self.run_import()[2])
        self.assertEqual(self.get("agent/services"), {})
