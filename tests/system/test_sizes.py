#!/usr/bin/env python3
"""No size ends a daemon or loses what it acknowledged: fields at their limits, and large events."""

import concurrent.futures
import pathlib
import tempfile
import urllib.parse
from typing import Any

import pytest

import largest_rows
import surface
from harness.agents import Agent, end
from harness.daemons import run
from harness.discovery import Case, Request, dig
from harness.waiting import becomes, eventually

pytestmark = pytest.mark.scenario

COMPATIBILITY = pathlib.Path(__file__).resolve().parent.parent / "compatibility"


Json = dict[str, Any]

OVERLAY = "o" * 64
HOST = "h" * 64
DOMAIN = "d" * 63 + "." + "d" * 36
SERVICE = "s" * 63
NAME = "n" * 64  # Of an aggregate, a statement, a token and a query.
TOPIC = "t" * 128
LABELS = {f"{n:l<32}" if n == 0 else f"l{n:02}": "v" * (128 if n == 0 else 27 if n == 1 else 20)
          for n in range(16)}
LISTENERS = ("--consul-bind", "127.0.0.1:0", "--consul-anonymous", "publish",
             "--dns-bind", "127.0.0.1:0", "--dns-domain", DOMAIN)
# These never end, and show no stored data that another route does not show.
ENDLESS = ("/hold", "/serve", "/stream", "/follow")
ONE_PAGE = {"Accept": "application/json"}


def text(size: int, start: object = "") -> str:
    """Without control characters, and twice as long in JSON."""
    return str(start).ljust(size, '"')


def noise(size: int) -> str:
    """Six times as long in JSON."""
    return "\1" * size


def quoted(part: str) -> str:
    return urllib.parse.quote(part, safe="")


NATIVE_ID = text(128, "native")
CONSUL_ID = text(224, "consul")
RECORD = {text(64, n): noise(768 if n < 5 else 256 if n == 5 else 0) for n in range(64)}


def native_service() -> Json:
    """The lists of one check are full: a request has no room for 32 such checks."""
    checks = [{"type": "ttl", "name": text(256, n), "target": text(1024), "method": text(1024),
               "headers": {text(128, h): text(0 if n else 1024) for h in range(64)},
               "command": [noise(1024)] * (1 if n else 64), "ttl_ms": 86_400_000,
               "interval_ms": 86_400_000, "timeout_ms": 86_400_000} for n in range(32)]
    return {"name": SERVICE, "address": "2001:db8::1%".ljust(128, "e"), "port": 65535,
            "weight": 65535, "needs": 10_000, "policy": text(254, "tag:") + ",*",
            "tags": [text(3 if n else 4096, n) for n in range(64)], "checks": checks,
            "metadata": {text(3 if n else 128, n): text(0 if n else 512) for n in range(64)}}


def consul_check(name: str) -> Json:
    return {"CheckID": name, "Name": text(256), "Notes": noise(4096), "TTL": "876000h",
            "Status": "passing"}


class Sizes(Case):
    def call(self, agent: Agent, method: str, path: str, body: Json | None = None) -> Json:
        answer = (agent.ask if path.startswith("/v1") else agent.ask_overlay)(method, path, body)
        self.assertLess(answer.status, 300, f"{method} {path[:80]}: {answer.text[:400]}")
        return answer.json if answer.text else {}

    def consul(self, agent: Agent, path: str, body: Json | str | None = None) -> None:
        answer = Request(agent, path, "GET" if body is None else "PUT", body).answer()
        self.assertEqual(answer.status, 200, f"{path[:80]}: {answer.body[:400]!r}")

    def join(self, first: Agent, name: str, *arguments: str) -> Agent:
        token = self.call(first, "POST", "/invite")["token"]
        other = self.enterContext(Agent("--name", name, "--bind", "127.0.0.1:0", "--join", token,
                                        *arguments, overlay=first.overlay))
        becomes(lambda: first.sees(name) and other.sees(first.view()["member_name"]), True)
        return other

    def conditions(self, agent: Agent, name: str) -> list[str]:
        return [each["text"] for each in self.call(agent, "GET", "/v1/info")["conditions"]
                if each["name"] == name]

    def remote(self, reader: Agent, host: str, instance: str) -> Json:
        path = f"/local-services/{quoted(instance)}?host={host}"
        eventually(lambda: reader.ask_overlay("GET", path).status == 200)
        return self.call(reader, "GET", path)

    def fill_services(self, full: Agent) -> None:
        service, path = native_service(), f"/services/{quoted(NATIVE_ID)}"
        # The refusal says by how much the sum of the fields is too large.
        service["tags"][1] = text(4096, 1)
        refusal = full.ask_overlay("PUT", path, service).text
        excess = int(refusal.split("the service has ")[1].split()[0]) - 8192
        service["tags"][1] = text(4096 - excess, 1)
        self.call(full, "PUT", path, service)
        self.call(full, "PUT", path + "/maintenance", {"reason": noise(1024)})
        self.call(full, "PUT", "/services/reported", {"name": SERVICE, "checks": [
            {"type": "ttl", "name": text(256, n), "ttl_ms": 86_400_000} for n in range(32)]})
        self.consul(full, "agent/service/register", {
            "ID": CONSUL_ID, "Name": SERVICE, "Port": 65535, "Tags": list(map(str, range(64))),
            "TaggedAddresses": {text(2 if n else 128, n): {"Address": text(1 if n else 512),
                                                           "Port": 65535} for n in range(64)},
            "Locality": {"Region": text(128), "Zone": text(128)},
            "Checks": [consul_check(text(256))]})
        check = consul_check(text(224 - len("_check:")))
        self.consul(full, "agent/check/register", {"ID": check.pop("CheckID"), **check})
        for number in range(512 - 4):
            self.call(full, "PUT", f"/services/{number:i<128}",
                      {"name": f"{number % 130:s<63}", "port": 1, "tags": [text(1940)]})
        self.assertGreaterEqual(full.ask_overlay("PUT", "/services/more", {}).status, 400)

    def fill_the_rest(self, full: Agent, key: pathlib.Path) -> None:
        for name, value in RECORD.items():
            self.call(full, "PUT", f"/record/{quoted(name)}", {"value": value})
        self.call(full, "PUT", f"/state/{quoted(text(256))}",
                  {"value": noise(65536), "ttl_ms": 366 * 86_400_000})
        self.call(full, "PUT", f"/state/{quoted(text(256, 'set'))}",
                  {"elements_add": [text(256, n) for n in range(1024)]})
        self.call(full, "PUT", f"/state/{quoted(text(256, 'count'))}", {"add": 2**52})
        self.call(full, "PUT", f"/aggregates/{NAME}", {"sql": "select 1 --".ljust(4096, "-")})
        self.call(full, "POST", "/v1/tokens", {
            "name": NAME, "scopes": ["publish"], "overlays": [OVERLAY],
            "services": [f"{n:s<63}" for n in range(256)]})
        self.call(full, "POST", "/invite",
                  {"seeds": [f"127.0.0.1:{n + 1}" for n in range(64)]})
        full.ok("summary", "define", NAME, "--operator-key", key,
                "select count(*) as n".ljust(627) + " from members")
        full.ok("wipe", "state:".ljust(64, "w"), "--operator-key", key)

    def fill_memory(self, full: Agent) -> Json:
        """What no restart keeps, and a job. Returns the receipt of its event."""
        for instance, statuses in ((NATIVE_ID, []), ("reported", ["passing", "warning"] * 8)):
            for status in [*statuses, "critical"]:
                for n in range(32):
                    self.call(full, "POST", f"/services/{quoted(instance)}/report", {
                        "check": text(256, n), "status": status,
                        "output": noise(4096 if status == "critical" else 130)})
        for n in range(32):
            self.call(full, "PUT", f"/summary/values/{n:k<64}", {"value": text(256)})
        self.call(full, "PUT", "/conditions", {"reporter": text(1024), "conditions": [
            {"name": "container_engine_failing", "subject": text(1024, n), "text": text(1024),
             "cure": text(1024)} for n in range(32)]})
        self.call(full, "PUT", f"/groups/{NAME}", {"topic": TOPIC})
        return self.call(full, "POST", "/events", {
            "topic": TOPIC, "payload": "p" * 2**20, "trace": True})

    def read_every_route(self, agent: Agent, receipt: Json) -> None:
        queries = {"owners": f"?key=k&service={SERVICE}", "rtt": f"?from=reader&to={HOST}",
                   "events": f"?from=oldest&topic={TOPIC}", "estimate": "?of=count"}
        for route, methods in self.call(agent, "GET", "/v1/openapi.json")["paths"].items():
            if "get" not in methods or route.endswith(ENDLESS):
                continue
            is_local = route.endswith("/local-services/{service}")
            path = route.format(**receipt, overlay=OVERLAY, member=HOST, name=NAME,
                                group=NAME, job=receipt["id"],
                                service=f"reported?host={HOST}" if is_local else SERVICE,
                                key=quoted(text(256) if "/state/" in route else text(64, 0)))
            path += queries.get(route.rpartition("/")[2], "")
            eventually(lambda at=path: agent.ask("GET", at, headers=ONE_PAGE).status == 200,
                       lambda: f"{route}: {agent.ask('GET', path, headers=ONE_PAGE).text[:400]}")

    def read_in_other_ways(self, agent: Agent) -> None:
        for path in (f"health/service/{SERVICE}", f"health/checks/{SERVICE}", "health/state/any",
                     f"health/node/{HOST}", f"catalog/service/{SERVICE}", f"catalog/node/{HOST}",
                     f"catalog/node-services/{HOST}", "catalog/services", "catalog/nodes",
                     "agent/services", "agent/checks", "agent/members", "kv/?recurse"):
            self.consul(agent, path)
        for kind in ("A", "SRV", "TXT"):
            self.assertIn("NOERROR", dig(agent, "+tcp", f"{SERVICE}.service.{DOMAIN}", kind))
        for table in ("members", "records", "services", "checks", "history", "events"):
            self.call(agent, "POST", "/sql", {"sql": f"select * from {table} limit 3"})
        self.call(agent, "POST", "/queries", {"name": NAME, "payload": noise(896)})
        self.assertIn("reported", agent.run("service", "show", SERVICE)[1])
        # More names than a host publishes as read.
        for number in range(130):
            self.assertTrue(self.call(agent, "GET", f"/services/{number:s<63}")["instances"])

    def test_all_fields_at_their_limits_survive_a_restart_and_reach_another_host(self) -> None:
        key = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "operator.key"
        operator = run("operator", "new", "--out", key)[1].strip()
        shared = [*LISTENERS, "--summary-path", f"{0:l<32}", "--history-prefixes", text(1),
                  *(f"--label={name}={value}" for name, value in LABELS.items())]
        full = self.enterContext(Agent(
            "--name", HOST, "--overlay", OVERLAY, "--bind", "127.0.0.1:0", "--profile", "wan",
            f"--operator={operator}", *shared, overlay=OVERLAY))
        self.fill_services(full)
        self.fill_the_rest(full, key)
        self.call(full, "PUT", "/maintenance", {"reason": noise(1024)})
        before = self.call(full, "GET", "/local-services")["services"]
        self.restart(full)
        after = self.call(full, "GET", "/local-services")["services"]
        for field in ("service", "maintenance"):
            self.assertTrue([a.get(field) for a in after] == [b.get(field) for b in before], field)
        self.call(full, "DELETE", "/maintenance")
        reader = self.join(full, "reader", *shared)
        self.call(reader, "PUT", f"/record/{quoted(text(64, 0))}", {"value": noise(768)})
        receipt = self.fill_memory(full)
        becomes(lambda: sum(each["available"] for each in reader.ask_overlay(
            "GET", "/services").json.get("services", [])), 509)
        self.read_every_route(reader, receipt)
        for agent in (reader, full):
            self.read_in_other_ways(agent)
        for instance, count in ((NATIVE_ID, 32), ("reported", 32), (CONSUL_ID, 1)):
            self.assertEqual(len(self.remote(reader, HOST, instance)["checks"]), count)
        self.assertTrue(self.call(reader, "GET", f"/state/{quoted(text(256))}")["value"] ==
                        noise(65536))
        becomes(lambda: RECORD.items() <= self.record(reader, HOST).items(), True)
        self.assertEqual(reader.members()[HOST]["labels"], LABELS)
        self.assertEqual(self.conditions(full, "services_unpublished"), [])

    def restart(self, agent: Agent) -> None:
        agent.stop()
        agent.start()

    def record(self, reader: Agent, host: str) -> Json:
        return {item["key"]: item.get("value")
                for item in self.call(reader, "GET", f"/members/{host}/record")["items"]}

    def opened(self, release: str, rows: list[largest_rows.Row]) -> Agent:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gv-system-")))
        agent = surface.opened(COMPATIBILITY / release, folder)
        self.addCleanup(end, agent)
        largest_rows.write(agent.state, rows)
        return agent.start()

    def check_rows(self, release: str, rows: list[largest_rows.Row]) -> None:
        first = self.opened(release, rows)
        self.restart(first)
        reader = self.join(first, "reader")
        becomes(lambda: reader.ask_overlay("GET", f"/state/{largest_rows.MAP_KEY}").json.get(
            "value") == largest_rows.MAP_VALUE, True)
        becomes(lambda: self.record(reader, "first").get(largest_rows.RECORD_KEY),
                largest_rows.RECORD_VALUE)
        for instance in {largest_rows.JSON_ID, largest_rows.BINARY_ID} & {row[1] for row in rows}:
            self.assertEqual(self.remote(reader, "first", instance)["maintenance"],
                             "é" * 510 + "...")
        for name in ("service_damaged", "services_unpublished"):
            self.assertEqual(self.conditions(first, name), [])

    def test_the_largest_rows_of_each_release_open_and_reach_another_host(self) -> None:
        for release in sorted(path.parent.name for path in COMPATIBILITY.glob("*/expected.json")):
            with self.subTest(release):
                self.check_rows(release, largest_rows.rows_of(release))

    def test_stored_services_above_the_limit_are_named_and_cost_no_other(self) -> None:
        first = self.opened("eab10b4", [
            largest_rows.json_service(n, {"id": f"s{n}", "name": "s"}, maintenance="repairs")
            for n in range(513)])
        becomes(lambda: len(self.conditions(first, "service_damaged")), 1)
        becomes(lambda: first.counters()["service_instances"], 512)

    def test_three_hosts_that_publish_large_events_at_once_lose_none(self) -> None:
        hosts = [self.start("alpha")]
        hosts += [self.join(hosts[0], name) for name in ("beta", "gamma")]
        becomes(lambda: all(host.sees("alpha", "beta", "gamma") for host in hosts), True)

        def publish(host: Agent) -> None:
            for _ in range(200):
                eventually(lambda: host.publish("t", b"x" * 100_000).status == 202)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(publish, hosts))
        becomes(lambda: [h.counters()["events_delivered_total"] for h in hosts], [600] * 3)

    def test_a_flood_is_named_and_erases_no_event_of_another_host(self) -> None:
        quiet = self.start("quiet", "--retention-bytes", "1MiB")
        noisy = self.join(quiet, "noisy")
        quiet.publish("deploy", "kept")
        eventually(lambda: noisy.publish("t", b"x" * 100_000) and
                   quiet.counters()["events_delivered_total"] > 30 and
                   "'noisy'" in "".join(self.conditions(quiet, "events_flooding")))
        page = quiet.ask_overlay("GET", "/events?from=oldest&topic=deploy", headers=ONE_PAGE)
        self.assertIn("kept", page.text)
