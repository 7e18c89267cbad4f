"""Lets real daemons of a release write a state folder, and records what the API shows of it."""

import pathlib
import shutil
import signal
import sqlite3
import urllib.parse
from typing import Any

import consul_answers
import surface
from client import Client
from harness import daemons
from harness.agents import Agent, all_see, end
from harness.processes import Processes
from harness.waiting import Failed, eventually
from station import Address

Json = dict[str, Any]

SYMMETRIC_KEY = "v3JElaRswYgxOt4b"
# The longest lifetime that there is. The test knows when it is over.
LEASE_MS = 366 * 24 * 3600 * 1000

# What a user configured beside the state folder: service files, Consul's API, an overlay whose key
# the daemon makes and keeps, and one of the old protocol, whose clients it remembers.
CONFIGURATION = f"""\
name = "first"
services = "services.d"

[consul]
bind = "127.0.0.1:0"
overlay = "main"

[overlay.kept]
bind = "127.0.0.1:0"

[overlay.old]
protocol = "gossiperl"
bind = "127.0.0.1:0"
symmetric_key = "{SYMMETRIC_KEY}"
"""

MAIN = "/v1/overlays/main"
KEPT = "/v1/overlays/kept"
GUARDED = "/v1/overlays/guarded"

# Checks outlive the recording, so they connect to a port where nothing can listen.
NOWHERE = "127.0.0.1:0"

# Not the status: with checks it depends on the moment, and on whether the host has rebooted.
LOCAL_SERVICES = ("services", "service", "origin", "maintenance")
INSTANCES = ("instances", "missing", "id", "name", "address", "port", "tags", "metadata", "weight",
             "host", "host_id", "labels", "status", "is_available")
KEY_VERSIONS = ("at_ms", "is_deleted", "type", "value", "is_cut", "writer", "is_after_gap")
# Below these fields all others count.
WHOLE = ("labels", "metadata", "service")

# What a user looks at after the upgrade, and which fields of the answers must be the same: those
# that say what was stored. Others say what is at the moment, or which release it is.
QUESTIONS: dict[str, tuple[str, ...]] = {
    "/v1/overlays": ("overlays", "name", "protocol", "state", "origin"),
    MAIN: ("name", "id", "member_name", "key_ids", "profile", "labels", "cipher",
           "subscriber_topics", "detector", "dissemination", "service_policy", "operators"),
    KEPT: ("name", "id", "key_ids"),
    f"{MAIN}/members": ("members", "id", "name", "labels"),
    f"{MAIN}/record": ("member", "items", "key", "value", "value_base64"),
    f"{MAIN}/state?limit=1000": ("entries", "key", "type", "version", "value", "value_base64",
                                 "writer", "count", "elements", "element_count"),
    f"{MAIN}/keys": ("epoch", "stage", "is_complete", "sealing", "held"),
    f"{MAIN}/config": ("epoch", "stage", "running", "settings", "name", "before", "value"),
    f"{MAIN}/wipes": ("wipes", "part", "epoch", "before_ms"),
    f"{MAIN}/summary": ("is_on", "statements", "name", "sql", "epoch"),
    f"{MAIN}/aggregates": ("aggregates", "name", "definition", "function", "key", "sql", "columns",
                           "rows", "state", "contributors"),
    f"{MAIN}/groups": ("groups", "name", "topic"),
    "/v1/tokens": ("tokens", "id", "name", "scopes", "overlays", "services", "created_at_ms"),
    f"{MAIN}/local-services": LOCAL_SERVICES,
    f"{KEPT}/local-services": LOCAL_SERVICES,
    **{f"{MAIN}/services/{name}": INSTANCES
       for name in ("web", "plain", "drained", "paused", "outside", "large", "imported")},
    f"{KEPT}/services/plain": INSTANCES,
    f"{KEPT}/services/cache": INSTANCES,
    f"{GUARDED}/admission": ("mode", "epoch", "self", "refusal", "roles", "name", "services",
                             "key_prefixes", "hosts", "id", "public_key", "role", "invitation"),
}


def configure(folder: pathlib.Path) -> None:
    """Writes the configuration of the daemon whose state is kept."""
    shutil.copytree(surface.INPUTS / "services.d", folder / "services.d")
    (folder / "grapevine.toml").write_text(CONFIGURATION)
    for file in (folder / "services.d").iterdir():
        file.chmod(0o644)  # A script check is refused if others can write the file.


class Recorder:
    """One daemon whose state is kept, and a second one for what needs company."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        configure(folder / "first")
        self.first = Agent(folder=folder / "first", overlay="main")
        (folder / "second").mkdir()
        self.second: Agent | None = None
        self.operator = folder / "operator.key"
        self.expected: Json = {}

    def ok(self, agent: Agent, *arguments: str | pathlib.Path) -> str:
        code, out, err = agent.run(*arguments, "--overlay", "main")
        if code != 0:
            raise Failed(f"grapevine {' '.join(map(str, arguments))}: {err}")
        return out

    def call(self, method: str, path: str, body: Json | bytes | None = None,
             agent: Agent | None = None) -> Json:
        headers = {"Content-Type": "application/octet-stream"} if isinstance(body, bytes) else {}
        answer = (agent or self.first).ask(method, path, body, headers=headers)
        if answer.status >= 300:
            raise Failed(f"{method} {path}: {answer.status} {answer.text}")
        return answer.json if answer.text else {}

    def put(self, key: str, body: Json | bytes, agent: Agent | None = None) -> None:
        self.call("PUT", f"{MAIN}/state/{urllib.parse.quote(key, safe='')}", body, agent)

    def record(self) -> None:
        code, public, err = daemons.run("operator", "new", "--out", self.operator)
        if code != 0:
            raise Failed(err)
        self.expected["operator"] = public.strip()
        self.check_whole_host()
        self.first.start()
        try:
            self.make_overlays(public.strip())
            self.write_map()
            self.write_flags()
            self.miss_a_flag()
            self.write_records()
            self.register_services()
            self.register_as_with_consul()
            self.define_groups()
            self.make_tokens()
            self.decide_for_all()
            self.note_history_of_flags()
            self.end_company()
            self.lose_host()
            self.admit_and_evict()
            self.attach_old_client()
        finally:
            for agent in (self.first, self.second):
                if agent is not None:
                    end(agent)

    def check_whole_host(self) -> None:
        """In `kept`, because it fails, and with it every instance of the host.

        That overlay is alone at first, so the daemon also stores it as the one of Consul's API.
        """
        file = self.first.folder / "grapevine.toml"
        file.write_text(CONFIGURATION.partition("[overlay.old]")[0].replace('overlay = "main"', ""))
        with Agent(folder=self.first.folder, overlay="kept") as agent:
            check = {"Name": "of the node", "TTL": "1h", "Notes": "for people"}
            if consul_answers.answer(agent, "PUT agent/check/register", check)["status"] != 200:
                raise Failed("the check of the node was refused")
        file.write_text(CONFIGURATION)

    def make_overlays(self, operator: str) -> None:
        self.call("POST", "/v1/overlays", {
            "name": "main", "bind": "127.0.0.1:0", "profile": "fast", "operators": [operator],
            "labels": {"region": "eu"}, "summary_path": "region", "retention_bytes": 8 << 20,
            "subscriber_topics": ["metrics.>"], "service_policy": "near"})
        self.call("POST", "/v1/overlays", {"name": "gone", "bind": "127.0.0.1:0"})
        self.call("DELETE", "/v1/overlays/gone")
        token = self.call("POST", f"{MAIN}/invite")["token"]
        self.second = Agent("--name", "second", "--join", token, "--bind", "127.0.0.1:0",
                            "--profile", "fast", "--label", "region=eu", "--summary-path",
                            "region", folder=self.folder / "second", overlay="main").start()
        all_see({"first": self.first, "second": self.second})

    def write_map(self) -> None:
        assert self.second is not None
        self.put("color", {"value": "red"})
        self.put("color", {"value": "green"})
        self.put("empty", {"value": ""})
        self.put("path/with/slashes and spaces", {"value": "straße ☃"})
        self.put("quoted", {"value": 'say "hello": a\\b #1 `é`'})
        self.put("bytes", bytes(range(256)))
        self.put("large", {"value": "0123456789abcdef" * 64})
        self.put("lease", {"value": "for a year", "ttl_ms": LEASE_MS})
        self.put("expired", {"value": "for a moment", "ttl_ms": 1000})
        self.put("deleted", {"value": "x"})
        self.call("DELETE", f"{MAIN}/state/deleted")
        self.put("returned", {"value": "first"})
        self.call("DELETE", f"{MAIN}/state/returned")
        self.put("returned", {"value": "second"})
        self.put("cache/wiped", {"value": "x"})
        # Counters and sets that two members have written.
        self.put("count", {"add": 40})
        self.put("count", {"subtract": 5})
        self.put("hosts", {"elements_add": ["a", "b", "c"]})
        self.wait_for(self.second, "count", "hosts", "cache/wiped")
        self.put("count", {"add": 7}, self.second)
        self.put("hosts", {"elements_add": ["d"], "elements_remove": ["b"]}, self.second)
        self.put("written by the second", {"value": "too"}, self.second)
        self.wait_for(self.first, "written by the second")
        eventually(lambda: self.call("GET", f"{MAIN}/state/count")["count"] == 42, "a sum",
                   seconds=20)

    def write_flags(self) -> None:
        """The daemon keeps a history of these keys."""
        assert self.second is not None
        writes: list[tuple[str, Json]] = [
            ("checkout", {"value": "off"}), ("checkout", {"value": "on"}),
            ("deleted", {"value": "once"}), ("wiped", {"value": "secret"}),
            ("long", {"value": "short"}), ("long", {"value": "x" * 5000}),
            ("count", {"add": 2}), ("count", {"add": 3}),
            ("set", {"elements_add": ["a"]}), ("set", {"elements_add": ["b"]})]
        for key, body in writes:
            self.put(f"flags/{key}", body)
        self.call("DELETE", f"{MAIN}/state/flags%2Fdeleted")
        self.wait_for(self.second, "flags/checkout", "flags/wiped")
        self.put("flags/checkout", {"value": "half"}, self.second)

    def miss_a_flag(self) -> None:
        """A write while the daemon is away leaves a gap in the history of its key."""
        assert self.second is not None
        self.put("flags/missed", {"value": "seen"})
        self.wait_for(self.second, "flags/missed")
        # It returns on another port, and finds the second by what it stores of it every 10 s.
        eventually(lambda: self.call("GET", "/v1/info")["uptime_ms"] > 12_000, "12 s of age",
                   seconds=20)
        self.first.stop()
        self.put("flags/missed", {"value": "while away"}, self.second)
        self.first.start()
        all_see({"first": self.first, "second": self.second})
        eventually(lambda: "is_after_gap" in self.first.ask(
            "GET", f"{MAIN}/state/flags%2Fmissed/history").text, "the history has a gap")

    def note_history_of_flags(self) -> None:
        self.put("flags/wiped", {"value": "after the wipe"})
        self.expected["key_history"] = {}
        for key, count in {"checkout": 3, "deleted": 2, "wiped": 1, "long": 2, "count": 2,
                           "set": 2, "missed": 2}.items():
            path = f"{MAIN}/state/flags%2F{key}/history"
            versions = only(self.call("GET", path)["versions"], KEY_VERSIONS)
            if len(versions) != count:
                raise Failed(f"flags/{key} must have {count} versions: {versions}")
            self.expected["key_history"][path] = versions

    def wait_for(self, agent: Agent, *keys: str) -> None:
        for key in keys:
            path = f"{MAIN}/state/{urllib.parse.quote(key, safe='')}"
            eventually(lambda: agent.ask("GET", path).status == 200, f"{key} is there",
                       seconds=20)

    def write_records(self) -> None:
        self.call("PUT", f"{MAIN}/record/load", {"value": "2.5"})
        self.call("PUT", f"{MAIN}/record/version", {"value": "12"})
        self.call("PUT", f"{MAIN}/record/unset", {"value": "x"})
        self.call("DELETE", f"{MAIN}/record/unset")
        self.call("PUT", f"{MAIN}/aggregates/load", {"function": "sum", "key": "load"})
        self.call("PUT", f"{MAIN}/aggregates/versions", {
            "sql": "select value, count(*) n from records where key = 'version' group by 1"})

    def register_services(self) -> None:
        """Over the native API. The daemon has read those of `services.d` at its start."""
        services: Json = {
            "web-1": {"name": "web", "port": 8080, "tags": ["blue", "straße"], "weight": 5,
                      "metadata": {"version": "12"}},
            "checked": {"port": 8081, "checks": [
                {"type": "http", "target": f"http://{NOWHERE}/health", "method": "HEAD",
                 "headers": {"X-Probe": "grapevine"}, "interval_ms": 5000, "timeout_ms": 500},
                {"type": "tcp", "name": "port", "target": NOWHERE, "rise": 1, "fall": 4},
                {"type": "ttl", "ttl_ms": 3_600_000, "remove_after_ms": 7_200_000}]},
            "held": {"checks": [{"type": "connection"}]},
            "drained": {"port": 8082},
            "needed": {"port": 8083, "needs": 3, "policy": "near", "weight": 1000,
                       "checks": [{"type": "grpc", "target": NOWHERE}]},
            "outside": {"address": "192.0.2.8", "port": 443, "external": True},
            "large": {"tags": ["t" * 4096, *(f"tag-{number}" for number in range(63))]},
            "returning": {},
            "deregistered": {}}
        for name, service in services.items():
            self.call("PUT", f"{MAIN}/services/{name}", service)
        self.call("POST", f"{MAIN}/services/checked/report", {"status": "warning"})
        self.call("DELETE", f"{MAIN}/services/deregistered")
        self.call("PUT", f"{MAIN}/services/drained/maintenance",
                  {"reason": "new disk", "drain_ms": 1000})
        self.call("PUT", f"{MAIN}/services/web-1/maintenance", {"reason": "for a moment"})
        self.call("DELETE", f"{MAIN}/services/web-1/maintenance")
        self.call("PUT", f"{MAIN}/services/returning/maintenance", {"reason": "outlives it"})
        self.call("DELETE", f"{MAIN}/services/returning")
        self.expected["drain"] = {"service": "returning", "reason": "outlives it"}
        daemons.run("service", "run", "crashed", "--id", "crashed", "--overlay", "main", "--url",
                    f"unix:{self.first.state}/api.sock", "--", "sh", "-c", "sleep 1; exit 1")
        self.call("GET", f"{MAIN}/local-services/crashed")
        self.call("PUT", f"{KEPT}/services/cache", {"port": 6379})
        self.call("PUT", f"{KEPT}/maintenance", {"reason": "the whole host"})

    def register_as_with_consul(self) -> None:
        requests: list[tuple[str, Json | None]] = [
            ("agent/service/register", {
                "Name": "web", "ID": "web/2", "Address": "192.0.2.7", "Port": 80, "Tags": ["green"],
                "Meta": {"version": "13"}, "Weights": {"Passing": 2, "Warning": 1}}),
            ("agent/service/register", {"Name": "job", "Checks": [
                {"TTL": "1h", "Status": "passing", "DeregisterCriticalServiceAfter": "2h"},
                {"CheckID": "page", "HTTP": f"http://{NOWHERE}/", "Interval": "10s"}]}),
            ("agent/check/register", {"Name": "open", "ServiceID": "job", "TCP": NOWHERE,
                                      "Interval": "10s"}),
            ("agent/service/register", {"Name": "paused"}),
            ("agent/service/maintenance/paused?enable=true&reason=upgrade", None),
            ("kv/flagged?flags=42", {}),
            ("kv/of/consul", {"any": "bytes"})]
        for path, body in requests:
            status = consul_answers.answer(self.first, f"PUT {path}", body)["status"]
            if status != 200:
                raise Failed(f"Consul's PUT {path} with {body}: {status}")

    def define_groups(self) -> None:
        """A group outlasts its workers. Of two with the same name, one is retired."""
        def figures(name: str) -> list[Any]:
            return [group[name] for group in self.call("GET", f"{MAIN}/groups")["groups"]]

        with Processes(GRAPEVINE_STATE=str(self.first.state)) as processes:
            for topic in ("order.*", "retired.>"):
                processes.launch("worker", daemons.BINARY, "work", topic, "mailers", "--overlay",
                                 "main", "--", "true")
            eventually(lambda: figures("workers") == [1, 1], processes.logs)
        eventually(lambda: figures("workers") == [0, 0] and not any(figures("absent_hosts")),
                   "the workers have left")
        self.call("DELETE", f"{MAIN}/groups/mailers?topic=retired.%3E")

    def make_tokens(self) -> None:
        tokens = {}
        for name, scopes, overlays in (("reader", ["read"], ["main"]),
                                       ("publisher", ["read", "publish"], ["*"]),
                                       ("deleted", ["admin"], ["*"])):
            tokens[name] = self.call("POST", "/v1/tokens", {"name": name, "scopes": scopes,
                                                            "overlays": overlays})
        tokens["web"] = self.call("POST", "/v1/tokens", {
            "name": "web", "scopes": ["read", "publish"], "services": ["web"]})
        self.call("DELETE", f"/v1/tokens/{tokens['deleted']['id']}")
        self.call("POST", "/v1/logins/redeem",
                  {"code": self.call("POST", "/v1/logins", {"scopes": ["read"]})["code"]})
        secrets = {name: token["token"] for name, token in tokens.items()}
        color, write = f"{MAIN}/state/color", {"value": "green"}
        self.expected["tokens"] = [
            {"name": name, "token": secrets[name], "method": method, "path": path, "body": body,
             "status": status}
            for name, method, path, body, status in (
                ("reader", "GET", color, None, 200),
                ("reader", "PUT", color, write, 403),
                ("reader", "GET", KEPT, None, 403),
                ("publisher", "POST", f"{MAIN}/events", {"topic": "t", "payload": "p"}, 202),
                ("publisher", "DELETE", MAIN, None, 403),
                ("web", "PUT", f"{MAIN}/services/other", {"port": 80}, 403),
                ("deleted", "GET", color, None, 401))]

    def decide_for_all(self) -> None:
        """Notices, which an operator signs: a roll-out, a wipe, a statement, a new key."""
        self.ok(self.first, "summary", "define", "load", "--operator-key", self.operator,
                "select sum(record_number('load')) as load from members")
        for part in ("state:cache/", "state:flags/wiped"):
            self.ok(self.first, "wipe", part, "--operator-key", self.operator)
        self.ok(self.first, "config", "propose", "retention_age=10m", "--canary", "50%",
                "--health-interval", "1s", "--operator-key", self.operator)
        eventually(lambda: all(
            self.call("GET", f"{MAIN}/config", agent=agent)["stage"] == "everywhere"
            for agent in (self.first, self.second)), "the setting is taken over by both")
        self.ok(self.first, "keys", "rotate", "--operator-key", self.operator, "--wait")

    def end_company(self) -> None:
        assert self.second is not None
        self.second.stop()
        eventually(lambda: self.first.status_of("second") == "left", "the second has left",
                   seconds=20)
        self.call("DELETE", f"{MAIN}/members/second")

    def lose_host(self) -> None:
        """A dead host with an instance. Daemons forget it in time, so it is not compared."""
        (self.folder / "third").mkdir()
        third = Agent("--name", "third", "--join", self.call("POST", f"{MAIN}/invite")["token"],
                      "--bind", "127.0.0.1:0", folder=self.folder / "third", overlay="main").start()
        try:
            self.call("PUT", f"{MAIN}/services/lost", {"port": 8084}, third)
            self.ok(self.first, "service", "wait", "lost")
        finally:
            third.stop(signal.SIGKILL)
        eventually(lambda: self.first.status_of("third") == "dead", "the third is dead", seconds=20)
        self.expected["history"] = self.call("GET", f"{MAIN}/history?kind=member")["entries"]

    def admit_and_evict(self) -> None:
        """An overlay that enforces admission: a role, an invited host and an evicted one."""
        def rule(*arguments: str) -> str:
            code, out, err = self.first.run(*arguments, "--operator-key", self.operator)
            if code != 0:
                raise Failed(f"grapevine {' '.join(arguments)}: {err}")
            return str(out).strip()

        rule("overlay", "create", "guarded", "--admission", "--bind", "127.0.0.1:0")
        here = ("--overlay", "guarded")
        rule("admission", "role", "web", "--service", "web*", "--key-prefix", "web/", *here)
        for name in ("invited", "stolen"):
            (self.folder / name).mkdir()
            with Agent("--name", name, "--join", rule("invite", "--role", "web", *here), "--bind",
                       "127.0.0.1:0", folder=self.folder / name, overlay="guarded") as host:
                eventually(lambda: host.ask("GET", f"{GUARDED}/services").status == 200,
                           f"{name} is admitted", seconds=20)
                self.call("PUT", f"{GUARDED}/services/web", {"port": 80}, host)
                eventually(lambda: name in self.first.ask(
                    "GET", f"{GUARDED}/services/web").text, f"{name} is listed", seconds=20)
        rule("evict", "stolen", *here)

    def attach_old_client(self) -> None:
        host, port = self.first.bound("old")
        with Client(Address(host, port), SYMMETRIC_KEY, "application") as client:
            if not (client.attach() and client.subscribe("deploy")):
                raise Failed("the old client was not served")
            client.fall_silent()
        self.expected["boot"] = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text().strip()
        self.expected["old_client"] = {
            "overlay": "old", "symmetric_key": SYMMETRIC_KEY, "name": "application",
            "secret": client.secret, "event_type": "deploy"}


def keep_state(source: pathlib.Path, target: pathlib.Path) -> None:
    """Copies what a stopped daemon leaves, as one small file beside the token."""
    target.mkdir(parents=True)
    shutil.copyfile(source / "token", target / "token")
    shutil.copyfile(source / "state.db", target / "state.db")
    if (source / "state.db-wal").exists():
        shutil.copyfile(source / "state.db-wal", target / "state.db-wal")
    with sqlite3.connect(target / "state.db", isolation_level=None) as store:
        # Addresses of other members: a program on these ports when a test opens the folder must
        # not hear from it.
        store.execute("delete from entries where key = 'peers'")
        # The history names the service files that were read before their overlay existed.
        store.execute("delete from entries where instr(value, ?)", [bytes(source.parent)])
        store.execute("pragma wal_checkpoint(truncate)")
        store.execute("vacuum")
        store.execute("pragma wal_checkpoint(truncate)")
    store.close()
    for name in ("state.db-wal", "state.db-shm"):
        (target / name).unlink(missing_ok=True)


def only(value: Any, fields: tuple[str, ...]) -> Any:
    """The value without fields that are not among these."""
    if isinstance(value, list):
        return [only(item, fields) for item in value]
    if isinstance(value, dict):
        return {key: item if key in WHOLE else only(item, fields)
                for key, item in value.items() if key in fields}
    return value


def is_of_user(key: str) -> bool:
    """Not the daemon's own, which other questions are about; the lease ends one day."""
    return not key.startswith((".grapevine/", "gv.")) and key != "lease"


def shown(agent: Agent) -> Json:
    """What the released program itself shows of the folder, in a life after the one that wrote."""
    answers = {}
    for path, fields in QUESTIONS.items():
        answer = only(agent.ask("GET", path).json, fields)
        for name in ("entries", "items"):
            if name in answer:
                answer[name] = [entry for entry in answer[name] if is_of_user(entry["key"])]
        if "services" in answer:  # A crash is forgotten after a day.
            answer["services"] = [each for each in answer["services"]
                                  if each["service"]["name"] != "crashed"]
        answers[path] = answer
    lease = agent.ask("GET", f"{MAIN}/state/lease").json
    return {
        "answers": answers,
        "absent": [f"{MAIN}/state/deleted", f"{MAIN}/state/expired", f"{MAIN}/state/cache%2Fwiped",
                   f"{MAIN}/record/unset", "/v1/overlays/gone",
                   f"{MAIN}/local-services/deregistered", f"{KEPT}/local-services/db-1"],
        "lease": {"path": f"{MAIN}/state/lease", "value": lease["value"],
                  "expires_at_ms": lease["expires_at_ms"]}}
