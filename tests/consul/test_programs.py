"""Nomad, Traefik, Spring Cloud, Ansible and the `consul` command work with their default settings.

`./dev test consul-clients` runs this. To run a part again:

    tests/clients/build.sh python programs spring ansible
    pytest-3 tests/consul/test_programs.py -k Nomad

With GRAPEVINE_AGAINST=consul the same tests run against Consul. Do that after each change of a
test: it must ask for nothing that Consul does not do.

With GRAPEVINE_TIMED=1, which the step sets by default, Spring must see a changed key within 3 s.
"""

import base64
import json
import re
import sys
import time
from typing import Any

import pytest

from harness.claims import TIMED
from programs.hosts import AGAINST_CONSUL, BUILT, FILES, TWO, ConsulTest, request

pytestmark = pytest.mark.timeout(900)

ON_TWO = f"-http-addr={TWO}"


class Nomad(ConsulTest):
    def start(self, role: str, settings: str) -> None:
        (self.folder / f"{role}.hcl").write_text(settings)
        # As root, Nomad would leave control groups on this machine. Its jobs must end with it.
        self.launch(role, "unshare", "--map-user=1000", "--map-group=1000",
                    "--pid", "--mount-proc", "--kill-child",
                    "nomad", "agent", f"-{role}", "-config", FILES / "nomad.hcl",
                    "-config", f"{role}.hcl", "-data-dir", self.folder / role)

    def deploy(self, release: int) -> None:
        # Nomad places no service beside a Consul as old as that of conda-forge, unless told to.
        oldest = "1.7.0" if AGAINST_CONSUL else ""
        job = (f"-var=python={sys.executable}", f"-var=release={release}",
               f"-var=oldest_consul={oldest}", FILES / "web.nomad.hcl")
        # Without this, a job that no node can run would wait for ever.
        plan = self.command("nomad", "job", "plan", *job, codes=[1])  # 1: there are changes.
        self.assertIn("All tasks successfully allocated", plan)
        printed = self.command("nomad", "job", "run", *job)
        self.assertIn("Deployment completed successfully", printed)
        self.becomes(lambda: [web["Tags"] for web in self.passing("web")],
                     [[f"release-{release}", "public"]])
        [web] = self.passing("web")
        self.assertEqual(request(f"{web['Address']}:{web['Port']}", "/"), (200, f"{release} hello"))

    def ready_nodes(self) -> int:
        return request("127.0.0.1:4646", "/v1/nodes")[1].count('"Status":"ready"')

    def test_a_job_is_deployed_updated_and_stopped(self) -> None:
        self.put("kv/web/greeting", "hello", TWO)
        self.start("server", "server { bootstrap_expect = 1 }")
        self.becomes(lambda: sorted(each["Tags"] for each in self.passing("nomad")),
                     [["http"], ["rpc"], ["serf"]])
        # A client that comes earlier tries again only after 20 s.
        self.becomes(lambda: "initialized keyring" in self.log("server"), True)
        # The client finds its server in the catalog.
        self.start("client", "ports { http = 5646 }")
        self.becomes(self.ready_nodes, 1)
        self.becomes(lambda: len(self.passing("nomad-client")), 1)

        self.deploy(1)
        self.deploy(2)
        self.command("nomad", "job", "stop", "-detach", "web")
        self.becomes(lambda: self.get("catalog/service/web", TWO), [])
        self.assertNotIn("web", [check["ServiceName"]
                                 for check in self.get("agent/checks").values()])
        for role in ("server", "client"):
            self.assertNotRegex(self.log(role), r"\[(WARN|ERROR)\] +consul\.sync")


class Traefik(ConsulTest):
    def start(self, provider: str) -> None:
        self.launch("traefik", "traefik", "--global.checkNewVersion=false",
                    "--global.sendAnonymousUsage=false", "--entryPoints.web.address=:8000",
                    f"--providers.{provider}=true")

    def through(self, host: str) -> str | int:
        """The page that Traefik gets for this host, or the status of its failure."""
        status, page = request("127.0.0.1:8000", "/", host=host)
        return page if status == 200 else status

    def test_the_catalog_provider_routes_to_passing_instances(self) -> None:
        hosts = [f"shop.{country}.example.com" for country in "at be ch de dk fr it nl".split()]
        rule = " || ".join(f"Host(`{host}`)" for host in hosts)
        self.assertGreater(len(rule), 140)
        server = self.serve(8081, "the shop")
        self.put("agent/service/register", {
            "Name": "shop", "Port": 8081, "Tags": [f"traefik.http.routers.shop.rule={rule}"],
            "Check": {"HTTP": "http://localhost:8081/", "Interval": "1s"}}, TWO)
        self.becomes(lambda: len(self.get("health/service/shop?passing")), 1)
        self.start("consulCatalog")
        self.becomes(lambda: self.through(hosts[-1]), "the shop")
        self.assertEqual(self.through("other.example.com"), 404)
        server.kill()
        # While Traefik still has the instance, it answers with 502.
        self.becomes(lambda: self.through(hosts[-1]), 404)

    def test_the_key_value_provider_follows_its_keys(self) -> None:
        self.serve(8081, "blue")
        self.serve(8082, "green")
        url = "kv/traefik/http/services/shop/loadbalancer/servers/0/url"
        self.put(url, "http://127.0.0.1:8081", TWO)
        self.put("kv/traefik/http/routers/shop/rule", "Host(`shop.example.com`)", TWO)
        self.put("kv/traefik/http/routers/shop/service", "shop", TWO)
        self.start("consul")
        self.becomes(lambda: self.through("shop.example.com"), "blue")
        self.put(url, "http://127.0.0.1:8082", TWO)
        self.becomes(lambda: self.through("shop.example.com"), "green")
        self.command("consul", "kv", "delete", ON_TWO, "-recurse", "traefik/http/routers")
        self.becomes(lambda: self.through("shop.example.com"), 404)


class Spring(ConsulTest):
    def shown(self, path: str) -> str:
        return request("127.0.0.1:8080", path)[1]

    def test_an_application_registers_discovers_and_follows_a_key(self) -> None:
        self.put("kv/config/shop/greeting", "hello")
        shop = self.launch("shop", "java", "-XX:TieredStopAtLevel=1", "-cp",
                           f"{BUILT}/spring:{BUILT}/spring/*", "shop.Shop",
                           "--spring.application.name=shop", "--spring.config.import=consul:")
        self.becomes(lambda: self.shown("/greeting"), "hello")
        self.becomes(lambda: [each["Port"] for each in self.passing("shop")], [8080])

        self.put("agent/service/register", {"Name": "stock", "Port": 8081}, TWO)
        self.becomes(lambda: self.shown("/stock"), "http://192.0.2.2:8081")

        # Spring waits for four prefixes in turn, and three of them have no keys. If a write did
        # not end these waits, each would take 55 s.
        for greeting in ("good morning", "good evening", "good night"):
            self.put("kv/config/shop/greeting", greeting, TWO)
            written = time.monotonic()
            self.becomes(lambda: self.shown("/greeting"), greeting, seconds=3 if TIMED else 30)
            print(f"{time.monotonic() - written:.1f} s", end=" ", flush=True)

        shop.terminate()
        self.becomes(lambda: self.get("catalog/service/shop", TWO), [])


class Ansible(ConsulTest):
    def play(self, playbook: str, **variables: object) -> list[str]:
        """Returns the names of the tasks that changed something."""
        self.programs.variables["PYTHONPATH"] = f"{BUILT}/ansible:{BUILT}/python"
        printed = self.command(sys.executable, "-m", "ansible", "playbook", FILES / playbook,
                               "--extra-vars", json.dumps(variables))
        return re.findall(r"^TASK \[(\w+)\].*\nchanged:", printed, re.M)

    def test_the_second_run_changes_nothing(self) -> None:
        for state, port in (("present", 80), ("present", 81), ("absent", 81)):
            self.assertEqual(self.play("playbook.yml", state=state, port=port),
                             ["service", "key", "agent_service"], (state, port))
            self.assertEqual(self.play("playbook.yml", state=state, port=port), [], (state, port))
            for service in ("web", "db"):
                self.becomes(lambda: [each["Port"] for each in self.passing(service)],
                             [port] if state == "present" else [])

    def test_checks_are_registered_and_registered_again(self) -> None:
        self.serve(8081, "the cache")
        # The second run sends back what it has read in agent/checks.
        for _ in range(2):
            self.play("checks.yml")
            self.becomes(lambda: {check["CheckID"]: (check["Name"], check["Notes"], check["Status"])
                                  for check in self.get("health/node/one", TWO)},
                         {"serfHealth": ("Serf Health Status", "", "passing"),
                          "service:cache": ("Service 'cache' check", "", "passing"),
                          "cache-port": ("The port of the cache", "Ask the shop team", "passing"),
                          "uplink": ("The uplink", "", "passing")})


class Command(ConsulTest):
    def consul(self, *words: object, stdin: str = "") -> str:
        return self.command("consul", *words, stdin=stdin)

    def watch(self, kind: str, *flags: str) -> None:
        self.launch(kind, "consul", "watch", f"-type={kind}", *flags, "cat")

    def last_seen(self, kind: str) -> Any:
        """What the handler of a watch got last."""
        lines = re.findall(r"^([\[{].*[\]}])\n", self.log(kind), re.M)
        return json.loads(lines[-1]) if lines else []

    def test_members_info_and_nodes(self) -> None:
        members = self.consul("members")
        for name, address in (("one", "192.0.2.1"), ("two", "192.0.2.2")):
            self.assertRegex(members, rf"(?m)^{name} +{address}:\d+ +alive +(server|client) .* dc1")
            self.assertRegex(self.consul("catalog", "nodes"), rf"(?m)^{name} +\w+ +{address} +dc1")
        self.assertEqual(self.consul("catalog", "datacenters"), "dc1\n")
        self.assertRegex(self.consul("info"), r"(?s)^agent:\n.*\tservices = 0\n.*\tmembers = 2\n")

    def test_services_of_files_are_registered_and_deregistered(self) -> None:
        self.serve(8081, "the shop")
        self.consul("services", "register", FILES / "web.hcl", FILES / "db.json")
        self.becomes(lambda: [(web["Tags"], web["Meta"]) for web in self.passing("web")],
                     [(["v2", "blue"], {"team": "shop"})])
        self.becomes(lambda: [(db["ID"], db["Weights"], db["EnableTagOverride"])
                              for db in self.passing("db")],
                     [("db-1", {"Passing": 5, "Warning": 2}, True)])
        self.assertEqual(self.consul("catalog", "services", ON_TWO), "consul\ndb\nweb\n")
        self.assertRegex(self.consul("catalog", "services", "-node=one", "-tags"), r"web +blue,v2")
        self.assertRegex(self.consul("catalog", "nodes", "-service=web"), r"^Node.*\none .*\n$")
        self.consul("services", "deregister", FILES / "web.hcl")
        self.consul("services", "deregister", "-id=db-1")
        self.becomes(lambda: self.consul("catalog", "services", ON_TWO), "consul\n")

    def test_keys_keep_their_flags_through_export_and_import(self) -> None:
        entries = [{"key": key, "flags": flags, "value": base64.b64encode(value).decode()}
                   for key, flags, value in (("app/", 0, b""), ("app/a", 42, b"1"),
                                             ("app/b/c", 2**64 - 1, b"\x00\xff"))]
        for entry in entries:
            self.consul("kv", "put", "-base64", f"-flags={entry['flags']}", entry["key"],
                        entry["value"])
        self.assertEqual(self.consul("kv", "get", "app/a"), "1\n")
        self.assertRegex(self.consul("kv", "get", "-detailed", "app/a"), r"Flags +42\n")
        self.assertEqual(self.consul("kv", "get", "-keys", "app/"), "app/\napp/a\napp/b/\n")
        self.becomes(lambda: json.loads(self.consul("kv", "export", ON_TWO)), entries)
        self.consul("kv", "delete", "-recurse", "app")
        self.becomes(lambda: json.loads(self.consul("kv", "export", ON_TWO)), [])
        self.consul("kv", "import", ON_TWO, "-", stdin=json.dumps(entries))
        self.becomes(lambda: json.loads(self.consul("kv", "export", "app")), entries)

    def test_maintenance_of_a_service_and_of_the_node(self) -> None:
        self.consul("services", "register", "-name=web", "-port=80")
        for target, listed in (("-service=web", r"Service:\n +ID: +web\n"),
                              ("-service=", r"Node:\n +Name: +one\n")):
            self.becomes(lambda: len(self.passing("web")), 1)
            self.consul("maint", "-enable", "-reason=new disk", target)
            self.assertRegex(self.consul("maint"), rf"^{listed} +Reason: new disk\n+$")
            self.becomes(lambda: self.passing("web"), [])
            self.consul("maint", "-disable", target)
            self.assertEqual(self.consul("maint"), "")
        self.becomes(lambda: len(self.passing("web")), 1)

    def test_watches_see_the_changes_of_another_host(self) -> None:
        self.watch("keyprefix", "-prefix=app/")
        self.watch("service", "-service=web", "-passingonly=true")
        self.watch("checks", "-state=critical")
        self.watch("services")
        self.becomes(lambda: "consul" in self.last_seen("services"), True)
        self.put("kv/app/a", "1", TWO)
        self.becomes(lambda: [each["Key"] for each in self.last_seen("keyprefix")], ["app/a"])
        self.put("agent/service/register", {"Name": "web", "Check": {
            "CheckID": "beat", "TTL": "1h", "Status": "passing"}}, TWO)
        self.becomes(lambda: "web" in self.last_seen("services"), True)
        self.becomes(lambda: [each["Node"]["Node"] for each in self.last_seen("service")], ["two"])
        self.put("agent/check/fail/beat", api=TWO)
        self.becomes(lambda: [each["CheckID"] for each in self.last_seen("checks")], ["beat"])
        self.becomes(lambda: self.last_seen("service"), [])
