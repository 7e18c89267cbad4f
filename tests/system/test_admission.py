"""Invitations that expire, roles and evictions, with real daemons."""

import json
import re
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.agents import Agent, Follower
from harness.daemons import run
from harness.discovery import Case, Request
from harness.waiting import becomes
from renderers import QUICK, Renderer

pytestmark = pytest.mark.scenario

HOSTS_OF_WEB = ('[template.web]\ntarget = "out"\nformat = "words"\nread.web.service = "web"\n'
                'text = "{{#web}}{{host}} {{/web}}"\n' + QUICK)


class Admission(Case):
    def setUp(self) -> None:
        self.one = Agent("--name", "one")
        self.addCleanup(self.one.__exit__)
        self.one.start()
        self.key = self.one.folder / "ops.key"
        self.rule("overlay", "create", "demo", "--admission", "--bind", "127.0.0.1:0",
                  "--profile", "wan")
        self.rule("admission", "role", "web", "--service", "web*", "--key-prefix", "web/")

    def rule(self, *arguments: object) -> str:
        return str(self.one.ok(*arguments, "--operator-key", self.key)).strip()

    def arrive(self, name: str, token: str) -> Agent:
        daemon = Agent("--name", name, "--bind", "127.0.0.1:0", "--join", token,
                       "--consul-bind", "127.0.0.1:0")
        self.addCleanup(daemon.__exit__)
        daemon.start()
        return daemon

    def member(self, name: str) -> Agent:
        daemon = self.arrive(name, self.rule("invite", "--role", "web"))
        becomes(lambda: daemon.ask_overlay("GET", "/services").status, 200)
        self.assertEqual(self.register(daemon, "web"), 200)
        return daemon

    def register(self, daemon: Agent, name: str) -> int:
        return int(daemon.ask_overlay("PUT", f"/services/{name}", {"port": 80}).status)

    def hosts(self, daemon: Agent) -> list[str]:
        listed = daemon.ask_overlay("GET", "/services/web").json
        return sorted(each["host"] for each in listed.get("instances", []))

    def is_refused(self, daemon: Agent, reason: str) -> None:
        becomes(lambda: reason in daemon.ok("admission"), True)
        self.assertEqual(daemon.ask_overlay("GET", "/state/secret").status // 200, 2)

    def test_an_evicted_host_gets_nothing_more(self) -> None:
        two, stolen = self.member("two"), self.member("stolen")
        becomes(lambda: self.hosts(two), ["stolen", "two"])
        # Without a reader that it knows of, its drain below would have nobody to ask.
        becomes(lambda: "two" in stolen.run("service", "readers", "web")[1], True)
        heard, overheard = Follower(two, "from=oldest"), Follower(stolen, "from=oldest")
        began = time.monotonic()
        # The command goes on to wait for the readers, of which this test is one.
        with ThreadPoolExecutor() as pool:
            evicting = pool.submit(self.rule, "evict", "stolen")
            for daemon in (self.one, two):
                becomes(lambda: (self.hosts(daemon), daemon.status_of("stolen")), (["two"], None))
            print(f"out of all lists after {time.monotonic() - began:.2f} s")
        self.assertIn("is evicted", evicting.result())
        self.one.ok("state", "put", "secret", "1")
        self.one.publish("news", "secret")
        becomes(heard.payloads, ["secret"])
        self.is_refused(stolen, "it was evicted")
        self.assertEqual(overheard.payloads(), [])
        self.assertIn("was evicted", stolen.run("state", "put", "web/a", "lost")[2])
        becomes(lambda: self.register(stolen, "web"), 403)
        said = stolen.run("service", "drain", "web", "--timeout", "1h")[2]
        self.assertIn("is not admitted", said)
        self.assertIn("it was evicted", stolen.run("rejoin")[2])
        becomes(lambda: stolen.ask("GET", "/v1/ready").status, 503)
        self.assertIn("stolen was evicted", two.ok("history"))
        self.assertRegex(two.log(), r"stolen \(\w+\) is evicted, by operator")

        stolen.stop()
        shutil.rmtree(stolen.state)
        stolen.start()
        self.is_refused(stolen, "its invitation was withdrawn")
        self.assertEqual(two.ask_overlay("GET", "/status").json["problems"], [])
        self.rule("keys", "rotate", "--wait")
        self.assertEqual((two.view()["key_ids"], stolen.view()["key_ids"]), ([2], [1]))

    def test_a_template_keeps_the_last_instance_unless_its_host_is_evicted(self) -> None:
        stolen = self.member("stolen")
        config = ('[template.web]\ntarget = "out"\nformat = "words"\nread.web.service = "web"\n'
                  'text = "{{self.admitted_as}}:{{#web}}{{host}}{{/web}}"\n' + QUICK)
        running, away = (Renderer(self, self.one, config).start() for _ in range(2))
        for each in (running, away):
            each.expect_in("log", "wrote")
        away.stop()
        stolen.ask_overlay("DELETE", "/services/web")
        becomes(lambda: "template_held" in self.one.ask("GET", "/v1/info").text, True)
        self.assertEqual(running.read("out"), "any:stolen")
        self.rule("evict", "stolen")
        running.expect("out", "any:")
        away.run("--once")
        self.assertEqual(away.read("out"), "any:")

    def test_a_short_list_keeps_its_entries_and_no_evicted_host_of_another(self) -> None:
        self.member("stolen")
        self.member("two")
        self.register(self.one, "db")
        becomes(lambda: self.hosts(self.one), ["stolen", "two"])
        config = ('[template.web]\ntarget = "out"\nformat = "words"\nread.web.service = "web"\n'
                  'read.db.service = "db"\n'
                  'text = "{{#web}}{{host}} {{/web}}and {{#db}}{{host}}{{/db}}"\n' + QUICK)
        running, away = (Renderer(self, self.one, config).start() for _ in range(2))
        for each in (running, away):
            each.expect("out", "stolen two and one")
            each.expect_in("log", "wrote")
        away.stop()
        self.one.ask_overlay("DELETE", "/services/db")
        self.rule("evict", "stolen")
        running.expect("out", "two and one")
        becomes(lambda: "template_held" in self.one.ask("GET", "/v1/info").text, True)
        away.start().expect("out", "two and one")
        self.register(self.one, "web")
        running.expect("out", "one two and one")

    def test_evict_waits_for_a_renderer_and_names_one_that_is_stopped(self) -> None:
        stolen, two = self.member("stolen"), self.member("two")
        renderer = Renderer(self, two, HOSTS_OF_WEB).start()
        renderer.expect("out", "stolen two ")
        becomes(lambda: "renderer" in self.one.ok("service", "readers", "web"), True)
        renderer.stop()
        stolen.ask_overlay("DELETE", "/services/web")
        becomes(lambda: self.hosts(self.one), ["two"])

        def problems() -> list[str]:
            return [each.get("condition")
                    for each in self.one.ask_overlay("GET", "/status").json["problems"]]
        for _ in range(2):
            code, out, err = self.one.run("evict", "stolen", "--operator-key", self.key,
                                          "--timeout", "2s")
            self.assertEqual((code, "is evicted" in out), (5, True), err)
            self.assertRegex(err, r"the eviction holds, but .* renderer web on two")
        becomes(problems, ["eviction_unconfirmed"])
        two.stop()
        two.start()
        becomes(lambda: "eviction_unconfirmed" in two.ask("GET", "/v1/info").text, True)
        renderer.write("render.toml", HOSTS_OF_WEB.replace("template.web", "template.renamed"))
        renderer.start()
        becomes(problems, [])
        self.assertEqual(renderer.read("out"), "two ")
        self.rule("evict", "stolen")
        self.member("stolen")
        for is_repeated in (False, True):
            code, _, err = self.one.run("evict", "stolen", "--operator-key", self.key)
            self.assertEqual((code, "stolen was evicted before" in err), (0, is_repeated), err)
        wrong = self.one.ask_overlay("POST", "/services/web/confirm", {"evicted": "stolen"})
        self.assertEqual(wrong.status, 400)
        unknown = self.one.ask_overlay("POST", "/services/web/confirm",
                                       {"evicted": "1234", "wait_ms": 1})
        self.assertEqual(unknown.status, 409)

    def test_a_stopped_renderer_is_reported_although_its_daemon_missed_the_eviction(self) -> None:
        two = self.member("two")
        self.member("stolen")
        renderer = Renderer(self, two, HOSTS_OF_WEB).start()
        renderer.expect("out", "stolen two ")
        becomes(lambda: "renderer" in self.one.ok("service", "readers", "web"), True)
        renderer.stop()
        two.stop()
        self.one.run("evict", "stolen", "--operator-key", self.key, "--timeout", "1s")
        two.start()

        def is_reported() -> bool:
            return "eviction_unconfirmed" in self.one.ask_overlay("GET", "/status").text
        becomes(is_reported, True)
        renderer.start()
        becomes(is_reported, False)
        self.assertEqual(renderer.read("out"), "two ")

    def test_a_reader_misses_a_service_that_was_evicted_while_its_daemon_was_away(self) -> None:
        reader = self.arrive("reader", self.rule("invite"))
        becomes(lambda: reader.ask_overlay("GET", "/services").status, 200)
        self.member("stolen")
        becomes(lambda: '"web"' in reader.ask_overlay("GET", "/status").text, True)
        reader.stop()
        self.rule("evict", "stolen")
        reader.start()

        def problems() -> list[str]:
            for name in ("web", "wbe"):
                Request(reader, f"health/service/{name}?passing").answer()
            return [each["id"] for each in self.one.ask_overlay("GET", "/status").json["problems"]]
        becomes(problems, ["short:web"])

    def test_a_used_or_expired_invitation_is_refused_with_the_reason(self) -> None:
        short = json.loads(self.rule("invite", "--expires", "1s", "--json"))
        token = self.rule("invite")
        two = self.arrive("two", token)
        becomes(lambda: two.sees("one", "two"), True)
        three = self.arrive("three", token)
        self.is_refused(three, "is used up")
        self.assertIn("is used up", three.run("join", token)[2])
        becomes(lambda: self.one.ask_overlay("GET", "/admission").json["now_ms"]
                > short["expires_at_ms"], True)
        self.is_refused(self.arrive("four", short["token"]), "has expired")
        three.ok("join", self.rule("invite"), "--timeout", "1m")
        becomes(lambda: two.sees("one", "two", "three"), True)

    def test_evict_sums_up_a_fleet_and_names_the_invitation_that_is_still_open(self) -> None:
        fleet = self.rule("invite", "--role", "web", "--uses", 9)
        hosts = {}
        for name in ("stolen", "stays", "ended", "hangs"):
            hosts[name] = Agent("--name", name, "--bind", "127.0.0.1:0", "--join", fleet,
                                "--ephemeral", "on")
            self.addCleanup(hosts[name].__exit__)
            hosts[name].start()
            becomes(lambda: self.register(hosts[name], "web"), 200)
        becomes(lambda: self.hosts(self.one), sorted(hosts))
        for name in ("ended", "hangs"):
            hosts[name].stop()
        becomes(lambda: self.one.run("retire", "ended")[0], 0)
        becomes(lambda: "(1 gone)" in self.one.ok("admission"), True)
        renewed = json.loads(self.rule("invite", "--role", "web", "--uses", 9, "--json"))["id"]
        becomes(lambda: renewed[:12] in hosts["stays"].ok("admission"), True)
        self.assertEqual(re.findall(r"still open to it.*invitation (\w+)",
                                    self.rule("evict", "stolen", "--dry-run")), [renewed])
        said = self.rule("evict", "stolen")
        self.assertLessEqual(len(said.splitlines()), 10)
        for part in ("2 of 3 members hold the ruling", "no longer admitted: 1 host",
                     "still admitted: 2 hosts (hangs, stays)", renewed, f"withdraw {renewed[:12]}"):
            self.assertIn(part, said)
        drafts = [line for line in self.one.log().splitlines() if 'action="evict"' in line]
        self.assertEqual(["dry_run" in line for line in drafts], [True, False])
        self.assertRegex(self.one.log(),
                         r'audit: submitRulings .*ruling="stolen \(\w+\) is evicted"')
        self.rule("admission", "withdraw", renewed[:12])
        self.assertIn("no invitation is open", self.one.ok("admission"))
        becomes(lambda: "evicted" in hosts["stolen"].run("record", "set", "a", "b")[2], True)

    def test_evict_fails_on_a_daemon_that_reaches_nobody(self) -> None:
        for daemon in (self.member("two"), self.member("stolen")):
            daemon.kill()
        code, out, _ = self.one.run("evict", "stolen", "--operator-key", self.key,
                                    "--timeout", "1s")
        self.assertEqual((code, "is evicted" in out, "1 of 2 members" in out), (5, False, True))

    def test_a_refused_host_acknowledges_nothing_and_takes_an_older_invitation(self) -> None:
        older, wrong = self.rule("invite"), self.rule("invite", "--name", "db-*")
        two = self.arrive("two", wrong)
        self.is_refused(two, "is for another name")
        self.assertEqual(two.ask_overlay("PUT", "/state/a", {"value": "lost"}).status, 503)
        becomes(lambda: self.register(two, "web"), 503)
        two.ok("join", older, "--timeout", "1m")
        two.ok("state", "put", "a", "kept")
        self.assertEqual(self.register(two, "web"), 200)

    def test_a_rename_waits_for_the_operator(self) -> None:
        two = Agent("--bind", "127.0.0.1:0", "--join", self.rule("invite"))
        self.addCleanup(two.__exit__)
        (two.folder / "grapevine.toml").write_text('name = "two"')
        two.start()
        becomes(lambda: two.sees("one", "two"), True)
        self.assertEqual(self.register(two, "web"), 200)
        (two.folder / "grapevine.toml").write_text('name = "zwei"')
        code, _, err = two.run("reload")
        own = two.ask_overlay("GET", "/admission").json["self"]
        self.assertEqual((code, f"admit {own} --name zwei" in err), (1, True), err)
        self.rule("admit", own, "--name", "zwei")
        becomes(lambda: two.run("reload")[0], 0)
        becomes(lambda: self.hosts(self.one), ["zwei"])

    def test_a_limited_role_silences_only_its_own_services(self) -> None:
        two, three = self.member("two"), self.arrive("three", self.rule("invite"))
        becomes(lambda: self.register(three, "db"), 200)
        for name in ("web", "pay"):
            run("service", "run", name, "--port", 81, "--", "sh", "-c", "sleep 1; exit 3",
                GRAPEVINE_STATE=str(three.state))
            becomes(lambda: f"crashed:{name}" in two.ask_overlay("GET", "/status").text, True)
        self.assertIn("the role 'web'", two.run("dismiss", "crashed:pay")[2])
        two.ok("dismiss", "crashed:web")
        self.assertIn('audit: dismissProblem overlay="demo" problem="crashed:web"', two.log())
        three.stop()
        becomes(lambda: two.status_of("three"), "left")
        self.assertIn("limited role", two.run("retire", "three")[2])
        becomes(lambda: self.one.run("retire", "three")[0], 0)

    def test_a_role_limits_services_and_keys(self) -> None:
        two = self.member("two")
        self.assertEqual(self.register(two, "db"), 403)
        by_consul = Request(two, "agent/service/register", "PUT", {"Name": "db"}, two.token)
        self.assertEqual(by_consul.answer().status, 403)
        self.assertIn("only keys that begin with web/", two.run("state", "put", "db/url", "x")[2])
        two.ok("state", "put", "web/color", "red")
        becomes(lambda: self.hosts(self.one), ["two"])
        self.rule("admission", "role", "web", "--service", "other", "--force")
        becomes(lambda: self.hosts(self.one) + self.hosts(two), [])
        becomes(lambda: "service_forbidden" in self.one.ask_overlay("GET", "/status").text, True)
        self.rule("admit", "two", "--role", "any")
        becomes(lambda: self.hosts(self.one), ["two"])

    def test_a_new_member_copies_a_large_map(self) -> None:
        entries = [{"key": f"k{number}", "type": "value", "value": "v"} for number in range(6000)]
        self.one.ok("state", "load", "-", stdin="\n".join(map(json.dumps, entries)))
        two = self.member("two")
        becomes(lambda: "took a full copy" in two.log(), True)
