"""Today's program against the recordings of releases: tests/compatibility/README.md.

A copy of each release's state folder must show what the release showed. The APIs, the commands, the
metrics, the configuration and the model of templates may have more than in the latest release, and
less only with an upgrade step.
"""

import copy
import functools
import json
import pathlib
import tempfile
import time
import unittest

import pytest

import consul_answers
import differences as compare
import rendering
import stored_state
import surface
from client import Client
from harness import clocks
from harness.agents import end
from harness.daemons import BINARY, run
from station import Address

pytestmark = pytest.mark.scenario

RELEASES = sorted(path.parent for path in surface.HERE.glob("*/expected.json"))
LATEST = surface.HERE / surface.release()["commit"]

WHAT_TO_DO = """
Bring it back. If the break is intended, add a step below "### Upgrade steps" of the coming version
in CHANGELOG.md, with the name in backticks. Follow that step in tests/compatibility/inputs."""


def read(folder, name):
    return json.loads((folder / name).read_text())


def recorded(name):
    return read(surface.INTERFACES, name)


def texts(differences):
    return [each.text for each in differences]


def stored_differences(old, new):
    return compare.value_differences(old, new, compare.Place("GET", "GET"))


def interface_differences(agent):
    """All that this program lacks of the latest release."""
    files = {file.name: file for file in surface.add_inputs(agent.folder)}
    keys, consul = recorded("configuration.json"), recorded("consul.json")
    commands = surface.commands(BINARY)
    page = (surface.ROOT / surface.CONFIGURATION_PAGE).read_text()
    yield from compare.api_differences(recorded("openapi.json"), surface.api(agent))
    yield from compare.command_differences(recorded("commands.json"), commands)
    yield from compare.metric_differences(recorded("metrics.json"), surface.metrics(agent))
    yield from compare.key_differences(keys["keys"],
                                       surface.configuration(page, commands["agent"]["flags"]))
    for name, before in keys["files"].items():
        yield from compare.file_differences(name, before, surface.effective(BINARY, files[name]))
    yield from compare.consul_differences(consul["answers"],
                                          consul_answers.answers(agent, consul["requests"]))
    render_keys = rendering.keys((surface.ROOT / rendering.PAGE).read_text())
    yield from compare.render_differences(recorded("render.json"),
                                          {"keys": render_keys, **rendering.results(agent)})


class OnRecordedState:
    """A daemon on a copy of the state folder that `release` names."""

    release = pathlib.Path()

    @classmethod
    def started(cls, boot):
        """Leases, the history and failing instances expire, so the daemon's clock shows ten
        minutes after the recording. The lease was written then, for 366 days."""
        folder = tempfile.TemporaryDirectory(prefix="gv-system-")
        cls.addClassCleanup(folder.cleanup)
        agent = surface.opened(cls.release, pathlib.Path(folder.name))
        cls.addClassCleanup(end, agent)
        if cls.release.name == "3e04c9e":
            # 0.2.0 did not store the services of files, so only the upgrade step keeps this one.
            with (agent.folder / "services.d/plain.toml").open("a") as file:
                file.write('overlays = ["main", "kept"]\n')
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


class Interfaces(OnRecordedState, unittest.TestCase):
    release = LATEST

    def test_nothing_is_gone_without_an_upgrade_step(self):
        lacking = compare.unannounced(dict.fromkeys(interface_differences(self.agent)),
                                      (surface.ROOT / "CHANGELOG.md").read_text(),
                                      surface.release()["version"])
        lines = [f"{text} (`{name}`)" if name else text for name, text in lacking]
        if lines:
            self.fail("\n  ".join(["the latest release offered more:", *lines]) + WHAT_TO_DO)


class StoredData(OnRecordedState):
    """Below is a test case for each release."""

    def test_the_state_folder_holds_what_it_held(self):
        lacking = []
        for path, answer in self.expected["answers"].items():
            now = self.agent.ask("GET", path)
            lacking += texts(stored_differences(
                {path: answer}, {path: now.json if now.status == 200 else now.text}))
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
        self.assertEqual(texts(stored_differences(kept, history["entries"])), [])
        for path, versions in self.expected.get("key_history", {}).items():
            now = self.agent.ask("GET", path).json["versions"]
            self.assertEqual(stored_state.only(now, stored_state.KEY_VERSIONS), versions, path)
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
        # A reboot ends the subscriptions that were stored with a boot id.
        agent = self.started(self.expected["boot"]) if "boot" in self.expected else self.agent
        with Client(Address(*agent.bound(old["overlay"])), old["symmetric_key"], old["name"],
                    secret=old["secret"]) as client:
            self.assertTrue(client.attach(), "it is known by its name and secret")
            answer = agent.publish(old["event_type"], "payload", overlay=old["overlay"])
            self.assertEqual(answer.status, 202, answer.text)
            self.assertTrue(client.wait(lambda: client.messages(old["event_type"]), 5),
                            "it gets what it subscribed to when the release ran")


for folder_of_release in RELEASES:
    name_of_case = f"Release_{folder_of_release.name}"
    globals()[name_of_case] = type(name_of_case, (StoredData, unittest.TestCase),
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

    def test_the_state_folder_of_each_release_is_there(self):
        self.assertLessEqual({"eab10b4", "3e04c9e", "8ca5e595", "f5f77582", "144d9d72", "b5d7f553",
                              "4fff0c88", "22373ca7", "29226d91"},
                             {release.name for release in RELEASES})

    def expect(self, find, reference, path, value, name, text):
        self.assertEqual(list(find(reference, reference)), [], "equal is equal")
        self.assertEqual(list(find(reference, changed(reference, path, value))), [(name, text)])

    def test_only_an_upgrade_step_of_a_later_version_excuses_a_difference(self):
        changelog = "\n".join((
            "# Changelog", "## 2.0", "### Features", "* `feature`", "### Upgrade steps",
            "* Replace `join --wait-for` and `http.bind`, but not plain.", "### Fixes", "* `fix`",
            "## 1.0", "### Upgrade steps", "* `past`"))
        excused = [compare.Difference(name, "") for name in ("join", "--wait-for", "bind")]
        others = [compare.Difference(name, "")
                  for name in ("--wait", "for", "plain", "feature", "fix", "past", None)]
        self.assertEqual(compare.unannounced(excused + others, changelog, "1.0"), others)
        with self.assertRaisesRegex(ValueError, "no heading '## 0.9'"):
            compare.unannounced(others, changelog, "0.9")

    def test_of_the_api(self):
        api = recorded("openapi.json")
        schemas = ("components", "schemas")
        members = ("paths", "/v1/overlays/{overlay}/members", "get")
        status = (*schemas, "Member", "properties", "status")
        events = ("paths", "/v1/overlays/{overlay}/events", "post")
        listing = "GET /v1/overlays/{overlay}/members"
        unsorted = [each for each in api["paths"][members[1]]["get"]["parameters"]
                    if each["name"] != "sort"]
        nameless = set(api["components"]["schemas"]["Member"]["required"]) - {"name"}
        for path, value, name, text in (
                (("paths", "/v1/info"), None, "info", "GET /v1/info: the route is gone"),
                (members, None, "members", f"{listing}: the route is gone"),
                ((*members, "x-scope"), "admin", "members",
                 f"{listing}: needs the scope admin, was read"),
                ((*members, "parameters"), unsorted, "sort",
                 f"{listing}: the query parameter sort is gone"),
                ((*events, "requestBody", "content", "application/octet-stream"), None, "events",
                 "POST /v1/overlays/{overlay}/events: takes no application/octet-stream any more"),
                ((*events, "responses", "202"), None, "events",
                 "POST /v1/overlays/{overlay}/events: the status 202 is gone"),
                ((*schemas, "Member", "properties", "rtt_us"), None, "rtt_us",
                 "Member in answers: the field rtt_us is gone"),
                ((*schemas, "Member", "required"), nameless, "name",
                 "Member in answers: name: may be absent now"),
                ((*status, "enum"), ["alive", "suspect", "dead"], "left",
                 "Member in answers: status: the value left is gone"),
                ((*status, "type"), "integer", "status",
                 "Member in answers: status: the type was string, now integer"),
                ((*schemas, "EventBody", "required"), ["topic", "payload"], "payload",
                 "EventBody in requests: payload: is required now"),
                ((*schemas, "EventBody", "properties", "topic", "maxLength"), 64, "topic",
                 "EventBody in requests: topic: maxLength is 64, was 128"),
                ((*schemas, "SocketRequest", "properties", "cursor"), None, "cursor",
                 "SocketRequest in requests: the field cursor is gone"),
                ((*schemas, "EventItem", "properties", "payload"), None, "payload",
                 "EventItem in answers: the field payload is gone")):
            with self.subTest(path=path):
                self.expect(compare.api_differences, api, path, value, name, text)

    def test_of_commands(self):
        commands = recorded("commands.json")
        for path, value, name, text in (
                (("rtt",), None, "rtt", "grapevine rtt: the command is gone"),
                (("members", "flags", "--watch"), None, "--watch",
                 "grapevine members: the flag --watch is gone"),
                (("members", "flags", "--watch"), {}, "-w",
                 "grapevine members: -w: does not stand for --watch any more"),
                (("members", "flags", "--label"), {}, "--label",
                 "grapevine members: --label: takes no value now"),
                (("members", "flags", "--new"), {"is_required": True}, "--new",
                 "grapevine members: --new: is new and required"),
                (("completion", "positionals", 0, "choices"), ["bash", "zsh"], "fish",
                 "grapevine completion: shell: the value fish is gone"),
                (("info", "positionals"), [{"name": "part", "is_required": True}], "info",
                 "grapevine info: needs part now")):
            with self.subTest(path=path):
                self.expect(compare.command_differences, commands, path, value, name, text)

    def test_of_metrics(self):
        metrics = recorded("metrics.json")
        for path, value, text in (
                (("grapevine_ready",), None, "grapevine_ready: the metric is gone"),
                (("grapevine_members", "type"), "counter",
                 "grapevine_members: was a gauge, now a counter"),
                (("grapevine_members", "labels"), ["overlay"],
                 "grapevine_members: the label status is gone")):
            with self.subTest(path=path):
                self.expect(compare.metric_differences, metrics, path, value, path[0], text)

    def test_of_the_configuration(self):
        configuration = recorded("configuration.json")
        for path, value, name, text in (
                (("http.bind",), None, "bind", "http.bind: the key is gone"),
                (("workers", "default"), ["2"], "workers",
                 "workers: its default was ['1'], now ['2']"),
                (("workers", "range"), [1, 8], "workers", "workers: takes 1 to 8 now, was 1 to 64"),
                (("log.level", "choices"), ["debug", "info", "warn", "error"], "off",
                 "log.level: the value off is gone")):
            with self.subTest(path=path):
                self.expect(compare.key_differences, configuration["keys"], path, value, name, text)
        for path, value, name, text in (
                (("overlay", "lan", "retention_age"), "1m", "retention_age",
                 "minimal.toml: overlay: lan: retention_age: was '5m', now '1m'"),
                (("refused",), "why", None, "minimal.toml: this file is refused now: why")):
            self.expect(functools.partial(compare.file_differences, "minimal.toml"),
                        configuration["files"]["minimal.toml"], path, value, name, text)

    def test_of_stored_data(self):
        answers = read(LATEST, "expected.json")["answers"]
        entries = ("/v1/overlays/main/state?limit=1000", "entries")
        color = next(index for index, entry in enumerate(answers[entries[0]]["entries"])
                     if entry["key"] == "color")
        self.expect(stored_differences, answers, (*entries, color, "value"), "red", "value",
                    f"GET: {entries[0]}: entries: key 'color': value: was 'green', now 'red'")

    def test_of_stored_services(self):
        path = "/v1/overlays/main/local-services"
        answer = read(LATEST, "expected.json")["answers"][path]
        at = {each["service"]["id"]: index for index, each in enumerate(answer["services"])}
        for name, field, value, text in (
                ("drained", ("maintenance",), None, "maintenance: is gone, was 'new disk'"),
                ("db-1", ("origin",), "api", "origin: was 'file', now 'api'"),
                ("checked", ("service", "checks", 1, "fall"), 3,
                 "service: checks: name 'port': fall: was 4, now 3")):
            with self.subTest(name=name):
                self.expect(stored_differences, answer, ("services", at[name], *field), value,
                            field[-1], f"GET: services: service {name!r}: {text}")

    def test_of_consuls_api(self):
        answers = recorded("consul.json")["answers"]
        request = "GET health/service/web"
        for path, value, name, text in (
                (("status",), 501, "health/service/web", "the status was 200, now 501"),
                (("headers", 0), None, "x-consul-index", "the header x-consul-index is gone"),
                (("fields", "$[].Service.Weights"), None, "Weights",
                 "$[].Service.Weights: is gone"),
                (("fields", "$[].Service.Tags"), ["array", "null"], "Tags",
                 "$[].Service.Tags: the type was array, now array or null")):
            with self.subTest(path=path):
                self.expect(compare.consul_differences, answers, (request, *path), value, name,
                            f"Consul's {request}: {text}")

    def test_of_the_renderer(self):
        render = recorded("render.json")
        for path, value, name, text in (
                (("keys", "group.splay"), None, "splay", "render: group.splay: the key is gone"),
                (("keys", "group.interval", "default"), "9s", "interval",
                 "render: group.interval: was '5s', now '9s'"),
                (("refused", "model.toml"), "why", None,
                 "render/model.toml: this file is refused now: why"),
                (("model", "$.instances[].endpoint"), None, "endpoint",
                 "the model of templates: $.instances[].endpoint: is gone"),
                (("files", "text.txt"), "", "text",
                 f"render/text.txt: was {render['files']['text.txt']!r}, now ''")):
            with self.subTest(path=path):
                self.expect(compare.render_differences, render, path, value, name, text)

    def test_of_additions_nothing_is_reported(self):
        api = recorded("openapi.json")
        later = changed(api, ("paths", "/v2/new"), {"get": api["paths"]["/v1/info"]["get"]})
        later = changed(later, ("components", "schemas", "Member", "properties", "new"), {})
        self.assertEqual(list(compare.api_differences(api, later)), [])
        self.assertEqual(list(stored_differences({"a": [1]}, {"a": [2, 1], "b": 1})), [])
        old, new = surface.fields([{"a": 1}]), surface.fields([{"a": 2, "b": None}])
        self.assertEqual(list(compare.field_differences(compare.Place("", ""), old, new)), [])
