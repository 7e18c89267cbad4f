"""The requests of test_differences.py. Each function begins without services, checks and keys."""

from typing import Any
from urllib.parse import quote

from comparison import CONSENSUS, ERRORS, LENIENT, LIMITS, NOT_BUILT, STRICTER, Comparison
from harness.waiting import PATIENCE, eventually

REGISTER = "agent/service/register"
CHECK = "agent/check/register"
#: The server of test_differences.py that the checks ask.
TARGET = "127.0.0.1:8080"
TTL: dict[str, Any] = {"TTL": "1h"}
PASSING = {"TTL": "1h", "Status": "passing"}
RULE = "traefik.http.routers.web.rule=" + " || ".join(f"Host(`{n}.example.com`)" for n in range(10))


def read_service(both: Comparison, name: str, instance: str) -> None:
    name, instance = quote(name), quote(instance)
    both.get(f"agent/service/{instance}", f"health/service/{name}", f"catalog/service/{name}")


def register_three(both: Comparison) -> None:
    both.put(REGISTER, {"Name": "web", "ID": "web-1", "Port": 80, "Tags": ["v1", "Blue"],
                        "Meta": {"env": "prod"}, "Check": {"Name": "ready", **PASSING}})
    both.put(REGISTER, {"Name": "web", "ID": "web-2", "Port": 81, "Tags": ["v2", "urlprefix-/"],
                        "Address": "192.0.2.7", "Checks": [PASSING, {**TTL, "Status": "warning"}]})
    both.put(REGISTER, {"Name": "db", "Port": 5432, "Check": TTL})


def an_empty_agent(both: Comparison) -> None:
    both.get("/", "agent/self", "agent/members", "agent/members?wan=1", "agent/services",
             "agent/checks", "agent/service/none", "agent/health/service/id/none",
             "agent/health/service/name/none", "status/leader", "status/peers",
             "status/leader?dc=dc1", "status/leader?dc=none", "status/peers?dc=none",
             "catalog/datacenters", "catalog/nodes", "catalog/services", "catalog/node/one",
             "catalog/node/none", "catalog/node-services/one", "catalog/service/none",
             "catalog/service/consul", "health/service/consul", "health/service/consul?passing",
             "health/service/consul?tag=none", "health/checks/consul", "health/service/none",
             "health/checks/none", "health/node/one", "health/node/none", "health/state/any",
             "health/state/critical", "kv/?keys", "kv/?recurse", "kv/none", "kv/none?keys")


def every_field_reads_back(both: Comparison) -> None:
    both.put(REGISTER, {
        "Name": "Shop", "ID": "shop/1", "Tags": ["z", "a", "z", "", "ü \"<", RULE], "Port": 443,
        "Address": "192.0.2.7", "Meta": {"b": "", "A_1": "ü"}, "EnableTagOverride": True,
        "Weights": {"Passing": 10, "Warning": 3}, "Token": "unused",
        "TaggedAddresses": {"wan": {"Address": "198.51.100.1", "Port": 8443}},
        "Checks": [{"CheckID": "c1", "Name": "is ready", "Notes": "see the wiki", **PASSING},
                   {"Notes": "second", "DeregisterCriticalServiceAfter": "90m", **TTL}]})
    read_service(both, "Shop", "shop/1")
    both.get("agent/services", "agent/checks", "agent/health/service/id/shop/1",
             "agent/health/service/name/Shop", "catalog/services", "catalog/node/one",
             "catalog/node-services/one", "health/checks/Shop", "health/node/one",
             "health/state/any", "health/service/shop", "catalog/service/SHOP",
             "health/checks/shop")
    variants: list[dict[str, Any]] = [
        {}, {"Address": "2001:db8::1", "Port": 1}, {"Address": "db.example.com"},
        {"Weights": {"Passing": 3}}, {"Tags": None, "Meta": None, "Check": {}, "Checks": []},
        {"enable_tag_override": True, "port": 65535, "tags": ["lower"]},
        {"Address": "192.0.2.7", "TaggedAddresses": {"lan_ipv4": {"address": "192.0.2.8"}}},
        {"Tags": [f"tag-{n}" for n in range(64, 0, -1)]},
        {"Meta": {f"key-{n}": "x" for n in range(64)}}, {"Meta": {"k" * 128: "v" * 512}}]
    for fields in variants:
        both.put(REGISTER, {"Name": "web", **fields})
        read_service(both, "web", "web")
    for name in ("_nomad-task", "app:8080", "app#127.0.0.1#3000", "a.b", "a b", "ü"):
        both.put(REGISTER, {"Name": name})
        read_service(both, name, name)
        both.put(f"agent/service/deregister/{quote(name)}")


def reports(both: Comparison) -> None:
    both.put(REGISTER, {"Name": "job", "Check": TTL})
    for path, body in (("pass/service:job?note=fine", None),
                       ("fail/service:job?note=disk%20full", None), ("warn/service:job", None),
                       ("update/service:job", {"Status": "critical", "Output": "x" * 300}),
                       ("update/service:job", {"Status": "passing"})):
        both.put(f"agent/check/{path}", body)
        both.get("agent/checks", "health/checks/job", "health/service/job?passing",
                 "agent/health/service/id/job", "agent/health/service/name/job?format=text")
    both.put("agent/check/update/service:job", {"Status": "fine"})
    both.put("agent/check/update/service:job", {})
    both.put(REGISTER, {"Name": "job", "Port": 2, "Check": TTL})
    both.get("health/service/job")


def texts_with_lines(both: Comparison) -> None:
    text = "it is down\r\n\tat \x1b[1mPool.get"
    both.put(REGISTER, {"Name": "web", "Tags": [text, "a\tb"], "Meta": {"about": text},
                        "Check": {"Name": text, "Notes": text, **PASSING}})
    read_service(both, "web", "web")
    both.get(f"health/service/web?tag={quote(text)}", *(
        f"agent/services?filter={quote(expression)}"
        for expression in ("Port == 0\n\tand Service == web\n", r'"a\tb" in Tags')))
    for note in (quote(text), "caf%E9"):
        both.put(f"agent/check/fail/service:web?note={note}")
        both.get("agent/checks", "health/service/web?passing")
    for path in ("agent/service/maintenance/web", "agent/maintenance"):
        both.put(f"{path}?enable=true&reason={quote(text)}")
        both.get("agent/checks")
        both.put(f"{path}?enable=false")


def checks_come_and_go(both: Comparison) -> None:
    both.put(REGISTER, {"Name": "web", "Check": PASSING})
    both.put(CHECK, {"ID": "c2", "Name": "has a database", "Notes": "n", "ServiceID": "web", **TTL})
    both.put(CHECK, {"Name": "named only", "ServiceID": "web", **PASSING})
    both.get("agent/checks", "health/service/web")
    both.put(REGISTER, {"Name": "web", "Port": 1})
    both.get("health/checks/web")
    both.put("agent/check/deregister/c2")
    both.get("health/service/web?passing")
    both.put(f"{REGISTER}?replace-existing-checks=true", {"Name": "web"})
    both.get("agent/checks", "health/service/web")
    both.put(CHECK, {"Name": "disk", "Notes": "of the node", **TTL})
    for change in ("fail", "pass", "deregister"):
        both.put(f"agent/check/{change}/disk")
        both.get("agent/checks", "health/node/one", "health/service/web",
                 "health/service/web?passing", "health/checks/web", "agent/health/service/id/web")
    both.put("agent/service/deregister/web")
    both.get("catalog/services", "health/state/any")


def probes(both: Comparison) -> None:
    checks: dict[str, dict[str, Any]] = {
        "ok": {"HTTP": f"http://{TARGET}/ok", "Timeout": "10s"},
        "busy": {"HTTP": f"http://{TARGET}/busy"},
        "missing": {"HTTP": f"http://{TARGET}/missing"},
        "moved": {"HTTP": f"http://{TARGET}/moved"},
        "moved-away": {"HTTP": f"http://{TARGET}/moved-away"},
        "body": {"HTTP": f"http://{TARGET}/body", "Method": "POST", "Body": "ping",
                 "Header": {"X-Probe": ["yes"]}},
        "tcp": {"TCP": TARGET},
        "grpc": {"GRPC": TARGET, "Timeout": "500ms"}}
    for name, check in checks.items():
        both.put(REGISTER, {"Name": name, "Check": {"Interval": "1s", **check}})
    eventually(lambda: all(check["Output"] for check
                           in both.consul.ask("GET", "agent/checks").body.values()))
    both.get(*(f"health/checks/{name}" for name in checks))


def maintenance(both: Comparison) -> None:
    both.put(REGISTER, {"Name": "web", "Tags": ["a"], "Check": PASSING})
    for path in ("agent/service/maintenance/web", "agent/maintenance"):
        for query in ("enable=true", "enable=false", "enable=true&reason=new%20disk",
                      "enable=false"):
            both.put(f"{path}?{query}")
            both.get("agent/checks", "health/service/web", "health/service/web?passing",
                     "agent/health/service/id/web?format=text")
        for query in ("", "?enable=perhaps"):
            both.put(path + query)
    both.put("agent/service/maintenance/none?enable=true")


def queries(both: Comparison) -> None:
    register_three(both)
    for query in ("passing", "passing=1", "passing=false", "passing=perhaps", "tag=v1", "tag=blue",
                  "tag=v1&tag=v2", "near=_agent", "near=one", "node-meta=rack:r1",
                  "node-meta=rack:r2", "node-meta=rack", "dc=dc1", "dc=none", "stale", "consistent",
                  "stale&consistent", "cached", "pretty", "index=0", "index=x", "wait=5",
                  "wait=1m30s", "token=unknown", "unknown=1"):
        both.get(f"health/service/web?{query}")
    both.get("catalog/service/web?tag=v2", "catalog/service/web?cached", "catalog/nodes?stale",
             "catalog/nodes?near=_agent", "catalog/nodes?node-meta=rack:r2",
             "catalog/services?node-meta=rack:r1", "catalog/services?node-meta=rack:r2",
             "health/checks/web?node-meta=rack:r2", "health/state/passing", "health/state/warning",
             "health/state/critical", "health/state/unknown", "health/service/", "health/node/",
             "health/state/", "catalog/service/", "catalog/node/", "agent/health/service/name/web")


def filters(both: Comparison) -> None:
    register_three(both)
    for path, expressions in {
        "health/service/web": [
            "Service.Port == 80", "Service.Port != 80", "v1 in Service.Tags",
            "v1 not in Service.Tags", 'Service.Tags contains "urlprefix-/"',
            "Service.Meta.env == prod", 'Service.Meta["env"] == "prod"', "env in Service.Meta",
            "Service.Meta is empty", "Service.Meta is not empty", 'Service.ID matches "-[2-9]$"',
            "Service.ID not matches `1`", "Checks.Status == warning", "Checks.Name == ready",
            "Checks.Type == ttl", "Node.Meta.rack == r1", "Service.Weights.Warning == 1",
            "not (Service.Port == 80 or Service.Port == 81)",
            "Service.Port == 81 and Node.Node == one", 'Service.Kind == ""',
            "Service.Connect.Native == false", "Service.Connect.Native == true",
            'Service.Proxy.DestinationServiceName == ""', "Service.Proxy.Upstreams is empty",
            "Service.Proxy.DestinationServiceName != web", "Service.Proxy.LocalServicePort == 0",
            'Service.TaggedAddresses.lan_ipv4.Address == "192.0.2.7"'],
        "agent/services": ["Service == web", "v2 in Tags", "Meta.env == prod", 'Kind == ""',
                           "EnableTagOverride == false"],
        "agent/checks": ["Status == critical", "Name == ready", 'ServiceID == "web-2"'],
        "catalog/service/web": ["ServicePort == 81", "NodeMeta.rack == r1", "v1 in ServiceTags",
                                "ServiceConnect.Native != true"],
        "catalog/nodes": ["Node == one", "Meta.rack != r1"],
        "catalog/node/one": ["Service == db"],
        "catalog/node-services/one": ["Port == 80"],
        "health/checks/web": ["Status != passing", "v1 in ServiceTags"],
        "health/node/one": ['ServiceID == ""'],
        "health/state/any": ["Type == ttl", "CheckID == serfHealth"],
    }.items():
        both.get(*(f"{path}?filter={quote(expression)}" for expression in expressions))
    for expression in ("Service.Port ==", "Unknown == 1", "(Service.Port == 1"):
        both.differs(ERRORS, (500, 400), "GET", f"health/service/web?filter={quote(expression)}")


def fabio(both: Comparison) -> None:
    """It registers itself, and follows the checks, the services and two prefixes."""
    register_three(both)
    both.put(REGISTER, {
        "ID": "fabio-one-9998", "Name": "fabio", "Address": "127.0.0.1", "Port": 9998,
        "Checks": [{"CheckID": "fabio-ttl", "TTL": "15m", "DeregisterCriticalServiceAfter": "1m"}]})
    both.put("agent/check/update/fabio-ttl", {"Status": "passing", "Output": ""})
    both.put(REGISTER, {"Name": "fabio-ui", "Check": {
        "HTTP": f"http://{TARGET}/ok", "Interval": "1s", "Timeout": "3s", "TLSSkipVerify": True,
        "DeregisterCriticalServiceAfter": "90m"}})
    both.put("agent/service/deregister/fabio-ui")
    both.put("kv/fabio/config", b"route add web /web http://192.0.2.7:81/")
    both.get("health/state/any?consistent=", "catalog/service/web?consistent=",
             "kv/fabio/config?consistent=&recurse=", "kv/fabio/noroute.html?consistent=&recurse=",
             "kv/fabio/config?consistent=")


def keys(both: Comparison) -> None:
    for key, value in (("a", b"1"), ("a/", b""), ("a/b", b"\x00\xff"), ("a/c/d", b"x" * 65536),
                       ("ab?flags=42", b"2"), (f"max?flags={2**64 - 1}", b""),
                       ("a%20b/%C3%BC,:%3F", b"odd")):
        both.put(f"kv/{key}", value)
        both.get(f"kv/{key.partition('?')[0]}")
    both.get("kv/a/b?raw", "kv/ab?raw", "kv/a/?raw", "kv/none?raw", "kv/a?recurse", "kv/a/?recurse",
             "kv/?recurse", "kv/?keys", "kv/a?keys", "kv/a/?keys&separator=/",
             "kv/?keys&separator=/", "kv/a/c", "kv/b?recurse", "kv/ab?stale", "kv/ab?consistent",
             "kv/ab?dc=none", "kv/")
    for query in ("?flags=7", "", "?flags=8", "?flags=0"):
        both.put(f"kv/ab{query}", b"same")
        both.get("kv/ab")
    for path in ("kv/max", "kv/none", "kv/a/?recurse", "kv/", "kv/?recurse"):
        both.same("DELETE", path)
        both.get("kv/?keys")
    both.put("kv/max", b"again")
    both.get("kv/max")
    both.put("kv/", b"x")
    both.same("POST", "kv/a", b"x")
    both.differs(LENIENT, (301, 200), "GET", "kv?recurse")
    both.differs(LENIENT, (301, 200), "PUT", "kv/a//b", b"x")
    for flags in ("x", "-1", str(2**64)):
        both.differs(ERRORS, (500, 400), "PUT", f"kv/a?flags={flags}", b"x")
    both.differs(LIMITS, (200, 413), "PUT", "kv/large", b"x" * 65537)
    both.differs(LIMITS, (200, 400), "PUT", "kv/" + "k" * 2000, b"x")


def blocking(both: Comparison) -> None:
    register_three(both)
    both.put("kv/config/shop/a", b"1")
    both.put("kv/other", b"1")
    both.get("health/state/any")
    ends = PATIENCE * 1000 // 4
    for path, write in (
            ("kv/config/shop/a", ("PUT", "kv/config/shop/a", b"2")),
            ("kv/config/shop/a", ("PUT", "kv/config/shop/a?flags=5", b"2")),
            ("kv/config/?recurse", ("PUT", "kv/config/shop/b", b"1")),
            ("kv/config/?keys", ("DELETE", "kv/config/shop/b", None)),
            ("kv/new", ("PUT", "kv/new", b"1")),
            ("kv/new", ("DELETE", "kv/new", None)),
            ("kv/empty/?recurse", ("PUT", "kv/config/shop/a", b"3")),
            ("health/service/db?passing", ("PUT", "agent/check/pass/service:db", None)),
            ("health/checks/db", ("PUT", "agent/check/warn/service:db", None)),
            ("health/state/critical", ("PUT", "agent/check/fail/service:db", None)),
            ("health/service/new", ("PUT", REGISTER, {"Name": "New"})),
            ("catalog/service/new", ("PUT", REGISTER, {"Name": "New", "Port": 2})),
            ("agent/service/New", ("PUT", REGISTER, {"Name": "New", "Port": 3})),
            ("catalog/services", ("PUT", "agent/service/deregister/New", None)),
            ("health/service/db", ("PUT", CHECK, {"Name": "disk", **TTL}))):
        both.blocks(path, write, ends)
    both.blocks("kv/config/shop/a", ("PUT", "kv/other", b"2"), 300)
    both.blocks("kv/config/?recurse", ("PUT", "kv/other", b"3"), 300)
    both.blocks("health/service/web", ("PUT", "agent/check/pass/service:db", None), 300)
    for path in ("agent/service/db", "catalog/nodes", "catalog/services", "kv/none"):
        both.blocks(path, None, 200)


def events(both: Comparison) -> None:
    both.put(REGISTER, {"Name": "web", "Tags": ["v1"]})
    both.get("event/list")
    for target in ("other?node=two", "other?service=db", "other?service=web&tag=v2", "deploy",
                   "mine?node=on.&service=w.b&tag=v1"):
        both.put(f"event/fire/{target}", b"payload")
    both.get("event/list", "event/list?name=deploy", "event/list?name=other")
    both.put("event/fire/", b"payload")
    both.blocks("event/list?name=stop", ("PUT", "event/fire/stop", None), PATIENCE * 1000 // 4)


def odd_registrations(both: Comparison) -> None:
    for body in (b"", b"{", b"[]", b"null", b"{}"):
        both.put(REGISTER, body)
    both.same("GET", "agent/check/pass/none")
    both.same("POST", REGISTER, {"Name": "web"})
    every = {"Interval": "1h"}
    same: list[dict[str, Any]] = [
        {"Port": "80"}, {"Tags": "a"}, {"Tags": [1]}, {"Unknown": 1}, {"Address": "0.0.0.0"},
        {"Meta": {"a": 1}}, {"Meta": {"a": "x" * 513}}, {"Meta": {"k" * 129: "x"}},
        {"Meta": {f"k{n}": "x" for n in range(65)}}, {"Weights": {"Passing": 65536}},
        {"Weights": {"Passing": 1, "Warning": -1}}, {"Connect": {}, "Proxy": {}},
        *({"Check": check} for check in (
            {"TTL": "100ms"}, {"TTL": "9000h"}, {"TTL": 5_000_000_000}, {"TTL": "10"},
            {"TTL": "-1s"}, {**TTL, "Status": "fine"}, {**TTL, "Unknown": 1},
            {**TTL, "ServiceID": "web"}, {"Name": "nothing"}, {"TCP": TARGET}, {**TTL, **every},
            {"TCP": TARGET, "Interval": "48h"}, {"TCP": TARGET, "Interval": "1ms"},
            {"TCP": TARGET, "FailuresBeforeCritical": 3, "SuccessBeforePassing": 2, **every},
            {"GRPC": f"{TARGET}/shop", "GRPCUseTLS": True, **every}))]
    for fields in same:
        both.put(REGISTER, {"Name": "web", **fields})
    for check in ({}, TTL, {"Name": "x"}, {"Name": "x", "TTL": "soon"}):
        both.put(CHECK, check)
    different: list[tuple[str, tuple[int, int], dict[str, Any]]] = [
        (STRICTER, (200, 400), {"Port": 70000}),
        (STRICTER, (200, 400), {"Port": -1}),
        (STRICTER, (200, 400), {"Check": {"TTL": "0s"}}),
        (STRICTER, (200, 400), {"Address": "http://web"}),
        (STRICTER, (200, 400), {"Check": {"TCP": "localhost", **every}}),
        (STRICTER, (200, 400), {"Check": {"HTTP": TARGET, **every}}),
        (LENIENT, (400, 200), {"Meta": {"a.b": "x"}}),
        (LENIENT, (400, 200), {"Meta": {"consul-x": "x"}}),
        (LENIENT, (400, 200), {"Unknown": ""}),
        (LENIENT, (400, 200), {"Weights": {"Passing": 0, "Warning": 1}}),
        (LIMITS, (200, 400), {"Tags": [f"tag-{n}" for n in range(65)]}),
        (LIMITS, (200, 400), {"Tags": ["x" * 9000]}),
        (LIMITS, (200, 400), {"Name": "x" * 300}),
        (NOT_BUILT, (200, 501), {"Check": {"AliasService": "db"}}),
        (NOT_BUILT, (200, 501), {"Connect": {"Native": True}}),
        (NOT_BUILT, (500, 501), {"Check": {"Args": ["true"], **every}})]
    for kind, statuses, fields in different:
        both.differs(kind, statuses, "PUT", REGISTER, {"Name": "web", **fields})
    both.differs(ERRORS, (500, 404), "PUT", CHECK, {"Name": "x", "ServiceID": "none", **TTL})
    both.differs(ERRORS, (500, 404), "PUT", "agent/check/pass/none")
    both.differs(ERRORS, (200, 404), "PUT", "agent/check/deregister/none")
    both.differs(ERRORS, (200, 404), "PUT", "agent/service/deregister/none")
    both.put(REGISTER, {"Name": "db", "Check": {"CheckID": "taken", **TTL}})
    both.differs(STRICTER, (200, 400), "PUT", REGISTER,
                 {"Name": "web", "Check": {"CheckID": "taken", **TTL}})
    both.differs(STRICTER, (200, 400), "GET", "health/state/fine")
    both.differs(LENIENT, (400, 200), "GET", "health/service/web?index=-1")


def what_is_missing(both: Comparison) -> None:
    both.differs(CONSENSUS, (200, 501), "PUT", "kv/lock?cas=0", b"x")
    both.differs(CONSENSUS, (200, 501), "DELETE", "kv/lock?cas=1")
    both.differs(CONSENSUS, (500, 501), "PUT", "kv/lock?acquire=none", b"x")
    both.differs(CONSENSUS, (200, 501), "PUT", "session/create")
    both.differs(CONSENSUS, (200, 501), "PUT", "txn", [{"KV": {"Verb": "get", "Key": "lock"}}])
    both.differs(CONSENSUS, (200, 501), "GET", "operator/raft/configuration")
    for path in ("query", "health/connect/web", "config/service-defaults",
                 "agent/metrics"):
        both.differs(NOT_BUILT, (200, 501), "GET", path)
    both.differs(NOT_BUILT, (401, 501), "GET", "acl/tokens")
    both.differs(NOT_BUILT, (404, 501), "GET", "unknown")
    both.differs(NOT_BUILT, (200, 501), "PUT", "catalog/deregister", {"Node": "none"})


def ask_all(both: Comparison) -> None:
    for questions in (an_empty_agent, every_field_reads_back, reports, checks_come_and_go, probes,
                      maintenance, queries, filters, fabio, keys, blocking, events,
                      texts_with_lines, odd_registrations, what_is_missing):
        questions(both)
        both.clear()
