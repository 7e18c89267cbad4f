"""Everything that a release offered, with the program of today: tests/compatibility/README.md.

A copy of each recorded state folder is opened, and what is there is compared with what the release
showed. The APIs, the commands, the metrics, the configuration, the model of templates and the
client libraries may have more than then, not less.
"""

import copy
import functools
import json
import pathlib
import shutil
import tempfile
import time
import tomllib
import unittest

import pytest

import consul_answers
import differences as compare
import library_names
import rendering
import surface
from client import Client
from harness import clocks
from harness.agents import end
from harness.daemons import BINARY, run
from station import Address

pytestmark = pytest.mark.scenario

COMPATIBILITY = pathlib.Path(__file__).resolve().parent.parent / "compatibility"

# pylint: disable=wrong-import-position

RELEASES = sorted(path.parent for path in COMPATIBILITY.glob("*/expected.json"))
CORRECTIONS = tomllib.loads((COMPATIBILITY / "corrections.toml").read_text()).get("correction", [])

WHAT_TO_DO = """
Bring back what is gone; a better name can stand beside it. If the release was in error and nobody
can have depended on this, say so in tests/compatibility/corrections.toml:

[[correction]]
release = "{release}"
difference = {difference}
reason = "..."

replay: GRAPEVINE_BINARY={binary} pytest-3 tests/system/test_compatibility.py"""


def read(release, name):
    return json.loads((release / name).read_text())


def difference_texts(release, agent):
    """All that this program lacks of the release, each once."""
    keys = read(release, "configuration.json")
    known = read(release, "commands.json")
    commands = surface.commands(BINARY, known)
    page = (surface.ROOT / surface.CONFIGURATION_PAGE).read_text()
    texts = [
        *compare.api_differences(read(release, "openapi.json"), surface.api(agent)),
        *compare.command_differences(known, commands),
        *compare.metric_differences(read(release, "metrics.json"), surface.metrics(agent)),
        *compare.key_differences(keys["keys"],
                                 surface.configuration(page, commands["agent"]["flags"]))]
    for name, before in keys["files"].items():
        # The copy, whose modes do not depend on the umask of the checkout.
        now = surface.effective(BINARY, agent.folder / name)
        texts += compare.file_differences(name, before, now)
    # The first release had none of these.
    if (release / "consul.json").exists():
        consul = read(release, "consul.json")
        texts += compare.consul_differences(consul["answers"],
                                            consul_answers.answers(agent, consul["requests"]))
    if (release / "render.json").exists():
        render_keys = rendering.keys((surface.ROOT / rendering.PAGE).read_text())
        texts += compare.render_differences(read(release, "render.json"),
                                            {"keys": render_keys, **rendering.results(agent)})
    if (release / "libraries.json").exists():
        texts += compare.library_differences(read(release, "libraries.json"),
                                             library_names.public_names(surface.ROOT / "clients"))
    return list(dict.fromkeys(texts))


class OfRelease:
    """What holds for one release, which `release` names; below is a test case for each."""

    release = pathlib.Path()

    @classmethod
    def started(cls, boot):
        """Leases, the history and failing instances expire, so the daemon's clock shows ten
        minutes after the recording. The lease was written then, for 366 days."""
        folder = tempfile.TemporaryDirectory(prefix="gv-system-")
        cls.addClassCleanup(folder.cleanup)
        agent = surface.opened(cls.release, pathlib.Path(folder.name))
        cls.addClassCleanup(end, agent)
        recorded_at = cls.expected["lease"]["expires_at_ms"] // 1000 - 366 * 24 * clocks.HOUR
        clock = clocks.Clock(clocks.build_library(agent.folder), agent.folder / "clock")
        clock.shift_seconds = recorded_at + 600 - int(time.time())
        (agent.folder / "boot").write_text(boot)
        agent.variables = {**clock.variables, "CLOCK_BOOT_FILE": str(agent.folder / "boot")}
        return agent.start()

    @classmethod
    def setUpClass(cls):
        cls.expected = read(cls.release, "expected.json")
        # Within one boot, the age of a row is measured by the uptime.
        cls.agent = cls.started(boot="another")
        surface.wait_until_settled(cls.agent)
        cls.corrections = [entry for entry in CORRECTIONS if entry["release"] == cls.release.name]

    @classmethod
    @functools.cache
    def differences(cls):
        return difference_texts(cls.release, cls.agent)

    def test_the_state_folder_holds_what_it_held(self):
        lacking = []
        for path, answer in self.expected["answers"].items():
            now = self.agent.ask("GET", path)
            lacking += compare.value_differences(
                answer, now.json if now.status == 200 else now.text, f"GET {path}")
        if lacking:
            self.fail("\n  ".join(["what the release had stored is lost or changed:", *lacking]))
        for path in self.expected["absent"]:
            self.assertEqual(self.agent.ask("GET", path).status, 404, f"{path} was deleted")

    def test_a_lease_ends_when_it_was_said_to(self):
        lease = self.expected["lease"]
        answer = self.agent.ask("GET", lease["path"]).json
        self.assertEqual((answer["value"], answer["expires_at_ms"]),
                         (lease["value"], lease["expires_at_ms"]))

    def test_the_history_is_kept(self):
        history = self.agent.ask_overlay("GET", "/history?kind=member").json
        kept = self.expected.get("history", [])
        self.assertEqual(list(compare.value_differences(kept, history["entries"], "history")), [])
        self.assertNotIn("damaged", self.agent.log())

    def test_the_drain_of_a_deregistered_instance_lasts(self):
        if drain := self.expected.get("drain"):
            path = f"/services/{drain['service']}"
            self.addCleanup(self.agent.ask_overlay, "DELETE", path)
            answer = self.agent.ask_overlay("PUT", path, {})
            self.assertEqual(answer.json.get("maintenance"), drain["reason"])

    def test_tokens_have_the_rights_they_had(self):
        for use in self.expected["tokens"]:
            answer = self.agent.ask(use["method"], use["path"], use["body"], token=use["token"])
            self.assertEqual(answer.status, use["status"],
                             f"{use['name']}: {use['method']} {use['path']}: {answer.text}")

    def test_an_operator_still_decides(self):
        key = self.agent.folder / "operator.key"
        _, out, err = run("operator", "show", key)
        self.assertEqual(out.strip(), self.expected["operator"], err)
        code, _, err = self.agent.run("wipe", "state:unused/", "--operator-key", key, "--overlay",
                                      "main")
        self.assertEqual(code, 0, err)

    def test_an_old_client_is_still_subscribed(self):
        old = self.expected["old_client"]
        # Since 0.3.0 a reboot ends the subscriptions.
        agent = self.started(self.expected["boot"]) if "boot" in self.expected else self.agent
        with Client(Address(*agent.bound(old["overlay"])), old["symmetric_key"], old["name"],
                    secret=old["secret"]) as client:
            self.assertTrue(client.attach(), "it is known by its name and secret")
            answer = agent.publish(old["event_type"], "payload", overlay=old["overlay"])
            self.assertEqual(answer.status, 202, answer.text)
            self.assertTrue(client.wait(lambda: client.messages(old["event_type"]), 5),
                            "it gets what it subscribed to when the release ran")

    def test_nothing_that_was_offered_is_gone(self):
        corrected = [entry["difference"] for entry in self.corrections]
        lacking = [text for text in self.differences() if text not in corrected]
        if lacking:
            self.fail("\n  ".join([f"{self.release.name} offered what this program does not:",
                                   *lacking]) + "\n" +
                      WHAT_TO_DO.format(release=self.release.name, binary=BINARY,
                                        difference=json.dumps(lacking[0], ensure_ascii=False)))

    def test_each_correction_names_a_difference_and_a_reason(self):
        for entry in self.corrections:
            self.assertTrue(entry["reason"].strip(), f"the reason is missing: {entry}")
            self.assertIn(entry["difference"], self.differences(),
                          "this is no difference any more: delete it from corrections.toml")


for folder_of_release in RELEASES:
    name_of_case = f"Release_{folder_of_release.name}"
    globals()[name_of_case] = type(name_of_case, (OfRelease, unittest.TestCase),
                                   {"release": folder_of_release})


def changed(document, path, value=None):
    """A copy with another value there, or without what is there."""
    result = copy.deepcopy(document)
    *parents, last = path
    place = functools.reduce(lambda outer, key: outer[key], parents, result)
    if value is None:
        del place[last]
    else:
        place[last] = value
    return result


class Comparison(unittest.TestCase):
    """It finds what it is there for: a later program is made by taking something from a release."""

    RELEASE = COMPATIBILITY / "eab10b4"
    WITH_SERVICES = COMPATIBILITY / "3e04c9e"

    def test_there_is_something_to_compare_with(self):
        names = [release.name for release in RELEASES]
        self.assertLessEqual({"eab10b4", "3e04c9e", "8ca5e595", "f5f77582", "144d9d72", "b5d7f553",
                              "4fff0c88"}, set(names))
        for entry in CORRECTIONS:
            self.assertIn(entry["release"], names, "corrections.toml names no such release")

    def expect(self, find, reference, path, value, text):
        self.assertEqual(list(find(reference, reference)), [], "equal is equal")
        self.assertEqual(list(find(reference, changed(reference, path, value))), [text])

    def test_of_the_api(self):
        api = read(self.RELEASE, "openapi.json")
        schemas = ("components", "schemas")
        members = ("paths", "/v1/overlays/{overlay}/members", "get")
        status = (*schemas, "Member", "properties", "status")
        events = ("paths", "/v1/overlays/{overlay}/events", "post")
        for path, value, text in (
                (("paths", "/v1/info"), None, "GET /v1/info: the route is gone"),
                (members, None, "GET /v1/overlays/{overlay}/members: the route is gone"),
                ((*members, "x-scope"), "admin",
                 "GET /v1/overlays/{overlay}/members: needs the scope admin, was read"),
                ((*members, "parameters"), api["paths"][members[1]]["get"]["parameters"][:-1],
                 "GET /v1/overlays/{overlay}/members: the query parameter sort is gone"),
                ((*events, "requestBody", "content", "application/octet-stream"), None,
                 "POST /v1/overlays/{overlay}/events: takes no application/octet-stream any more"),
                ((*events, "responses", "202"), None,
                 "POST /v1/overlays/{overlay}/events: the status 202 is gone"),
                ((*schemas, "Member", "properties", "rtt_us"), None,
                 "Member in answers: the field rtt_us is gone"),
                ((*schemas, "Member", "required"), ["id"],
                 None),
                ((*status, "enum"), ["alive", "suspect", "dead"],
                 "Member in answers: status: the value 'left' is gone"),
                ((*status, "type"), "integer",
                 "Member in answers: status: the type was string, now integer"),
                ((*schemas, "EventBody", "required"), ["topic", "payload"],
                 "EventBody in requests: the field payload is required now"),
                ((*schemas, "EventBody", "properties", "topic", "maxLength"), 64,
                 "EventBody in requests: topic: maxLength is 64, was 128"),
                ((*schemas, "SocketRequest", "properties", "cursor"), None,
                 "SocketRequest in requests: the field cursor is gone"),
                ((*schemas, "EventItem", "properties", "payload"), None,
                 "EventItem in answers: the field payload is gone")):
            with self.subTest(path=path):
                if text is None:
                    found = compare.api_differences(api, changed(api, path, value))
                    self.assertIn("Member in answers: the field name may be absent now", found)
                else:
                    self.expect(compare.api_differences, api, path, value, text)

    def test_of_commands(self):
        commands = read(self.RELEASE, "commands.json")
        for path, value, text in (
                (("rtt",), None, "grapevine rtt: the command is gone"),
                (("members", "flags", "--watch"), None,
                 "grapevine members: the flag --watch is gone"),
                (("members", "flags", "--watch"), {},
                 "grapevine members: -w does not stand for --watch any more"),
                (("members", "flags", "--label"), {},
                 "grapevine members: --label takes no value now"),
                (("members", "flags", "--new"), {"is_required": True},
                 "grapevine members: the new flag --new is required"),
                (("completion", "positionals", 0, "choices"), ["bash", "zsh"],
                 "grapevine completion: shell does not take fish any more"),
                (("info", "positionals"), [{"name": "part", "is_required": True}],
                 "grapevine info: needs part now")):
            with self.subTest(path=path):
                self.expect(compare.command_differences, commands, path, value, text)

    def test_of_metrics(self):
        metrics = read(self.RELEASE, "metrics.json")
        for path, value, text in (
                (("grapevine_ready",), None, "grapevine_ready: the metric is gone"),
                (("grapevine_members", "type"), "counter",
                 "grapevine_members: was a gauge, now a counter"),
                (("grapevine_members", "labels"), ["overlay"],
                 "grapevine_members: the label status is gone")):
            with self.subTest(path=path):
                self.expect(compare.metric_differences, metrics, path, value, text)

    def test_of_the_configuration(self):
        configuration = read(self.RELEASE, "configuration.json")
        for path, value, text in (
                (("http.bind",), None, "http.bind: the key is gone"),
                (("workers", "default"), ["2"], "workers: its default was ['1'], now ['2']"),
                (("workers", "range"), [1, 8], "workers takes 1 to 8 now, was 1 to 64"),
                (("log.level", "choices"), ["debug", "info", "warn", "error"],
                 "log.level does not take off any more")):
            with self.subTest(path=path):
                self.expect(compare.key_differences, configuration["keys"], path, value, text)
        for path, value, text in (
                (("overlay", "lan", "retention_age"), "1m",
                 "minimal.toml: overlay: lan: retention_age: was '5m', now '1m'"),
                (("refused",), "why", "minimal.toml: this file is refused now: why")):
            self.expect(functools.partial(compare.file_differences, "minimal.toml"),
                        configuration["files"]["minimal.toml"], path, value, text)

    def test_of_stored_data(self):
        answers = read(self.RELEASE, "expected.json")["answers"]
        entries = ("/v1/overlays/main/state?limit=1000", "entries")
        color = next(index for index, entry in enumerate(answers[entries[0]]["entries"])
                     if entry["key"] == "color")
        self.expect(functools.partial(compare.value_differences, place="GET"), answers,
                    (*entries, color, "value"), "red",
                    f"GET: {entries[0]}: entries: key 'color': value: was 'green', now 'red'")

    def test_of_stored_services(self):
        path = "/v1/overlays/main/local-services"
        answer = read(self.WITH_SERVICES, "expected.json")["answers"][path]
        at = {each["service"]["id"]: index for index, each in enumerate(answer["services"])}
        for name, field, value, text in (
                ("drained", ("maintenance",), None, "maintenance is gone, was 'new disk'"),
                ("db-1", ("origin",), "api", "origin: was 'file', now 'api'"),
                ("checked", ("service", "checks", 1, "fall"), 3,
                 "service: checks: name 'port': fall: was 4, now 3")):
            with self.subTest(name=name):
                self.expect(functools.partial(compare.value_differences, place="GET"), answer,
                            ("services", at[name], *field), value,
                            f"GET: services: service {name!r}: {text}")

    def test_of_consuls_api(self):
        answers = read(self.WITH_SERVICES, "consul.json")["answers"]
        request = "GET health/service/web"
        for path, value, text in (
                (("status",), 501, "the status was 200, now 501"),
                (("headers", 0), None, "the header x-consul-index is gone"),
                (("fields", "$[].Service.Weights"), None, "$[].Service.Weights is gone"),
                (("fields", "$[].Service.Tags"), ["array", "null"],
                 "the type of $[].Service.Tags was array, now array or null")):
            with self.subTest(path=path):
                self.expect(compare.consul_differences, answers, (request, *path), value,
                            f"Consul's {request}: {text}")

    def test_of_the_renderer(self):
        render = read(self.WITH_SERVICES, "render.json")
        for path, value, text in (
                (("keys", "group.splay"), None,
                 "render: group.splay is gone, was {'default': '0s'}"),
                (("keys", "group.interval", "default"), "9s",
                 "render: group.interval: default: was '5s', now '9s'"),
                (("refused", "model.toml"), "why",
                 "render/model.toml: this file is refused now: why"),
                (("model", "$.instances[].endpoint"), None,
                 "the model of templates: $.instances[].endpoint is gone"),
                (("files", "text.txt"), "",
                 f"render/model.toml: text.txt: was {render['files']['text.txt']!r}, now ''")):
            with self.subTest(path=path):
                self.expect(compare.render_differences, render, path, value, text)

    def test_of_the_libraries(self):
        """A copy of the sources gets an incompatible change in each language, and optional ones."""
        clients = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gv-system-")))
        shutil.copytree(surface.ROOT / "clients", clients, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("node_modules", "dist", "target", ".*",
                                                      "__pycache__"))
        before = library_names.public_names(clients)
        for name, old, new in (
                ("python/grapevine/testing.py", "def kill(self,", "def kill(self, how,"),
                ("python/grapevine/_client.py", "def members(self", "def members(self, more=0"),
                ("typescript/src/testing.ts", "kill(index", "kill(how: string, index"),
                ("typescript/src/client.ts", "async members(", "async members(more?: number"),
                ("typescript/src/socket_io.ts", "const unknown", "const renamed"),
                ("go/grapevinetest/group.go", ") Kill(", ") kill("),
                ("go/values.go", "type Gap struct {", "type Gap struct {\n\tMore int"),
                ("java/src/main/java/grapevine/Health.java", "WARNING,", "MORE,"),
                ("java/src/main/java/grapevine/Item.java", "long last", "long last, int more"),
                ("cpp/include/grapevine/client.hpp", "ready()", "ready(int more)"),
                ("cpp/include/grapevine/client.hpp", "members()", "members(int more = 0)"),
                ("csharp/src/Values.cs", "public long Last", "internal long Last"),
                ("erlang/grapevine/src/grapevine.erl", "owner/2", "owner/3"),
                ("ruby/lib/grapevine/values.rb", ":first, :last", ":first, :more"),
                ("rust/src/error.rs", "pub cure", "pub(crate) cure"),
                ("scala/src/main/scala/grapevine/scaladsl/Parts.scala", "def cursor",
                 "private def cursor")):
            text = (clients / name).read_text()
            self.assertIn(old, text, name)
            (clients / name).write_text(text.replace(old, new))
        self.assertEqual(
            list(compare.library_differences(before, library_names.public_names(clients))),
            ["clients/python: grapevine.testing.Group.kill(index): this is gone",
             "clients/typescript: testing.Group.kill(_): this is gone",
             "clients/go: grapevinetest.Group.Kill(int): this is gone",
             "clients/java: grapevine.Health.WARNING: this is gone",
             "clients/cpp: Client::ready/0: this is gone",
             "clients/csharp: Gap.Last: this is gone",
             "clients/erlang: grapevine:owner/2: this is gone",
             "clients/ruby: Gap.last: this is gone",
             "clients/ruby: PublishFailure.last: this is gone",
             "clients/rust: Refusal::cure: this is gone",
             "clients/scala: Subscription.cursor: this is gone"])

    def test_of_additions_nothing_is_reported(self):
        api = read(self.RELEASE, "openapi.json")
        later = changed(api, ("paths", "/v2/new"), {"get": api["paths"]["/v1/info"]["get"]})
        later = changed(later, ("components", "schemas", "Member", "properties", "new"), {})
        self.assertEqual(list(compare.api_differences(api, later)), [])
        self.assertEqual(list(compare.value_differences({"a": [1]}, {"a": [2, 1], "b": 1}, "")), [])
        old, new = surface.fields([{"a": 1}]), surface.fields([{"a": 2, "b": None}])
        self.assertEqual(list(compare.field_differences("", old, new)), [])
