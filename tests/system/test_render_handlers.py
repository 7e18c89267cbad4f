"""Handlers with real daemons and commands."""

import http.server
import json
import threading

import pytest

from harness.daemons import BINARY, SLOW_DEATHS
from renderers import QUICK, RenderTest

HANDLER = '[handler.h]\ncommand = ["sh", "-c", "env > env; cat >> inputs"]\n'
SERF_SCRIPT = r"""#!/bin/sh
while read -r line; do
    echo "$SERF_EVENT $SERF_USER_EVENT$SERF_QUERY_NAME: $line" >> seen
done
echo "$SERF_SELF_NAME $SERF_SELF_ROLE $SERF_TAG_ROLE"
[ "$SERF_EVENT" != user ]
"""


class Hook(http.server.BaseHTTPRequestHandler):
    """Fails at first."""

    def do_POST(self):
        self.server.bodies.append(json.loads(self.rfile.read(int(self.headers["content-length"]))))
        self.send_response(200 if len(self.server.bodies) > 1 else 500)
        self.end_headers()

    def log_message(self, *_):
        pass


class Handlers(RenderTest):
    detection = SLOW_DEATHS

    def started(self, config, daemon=None):
        render = self.renderer(config, daemon).start()
        render.wait(lambda: render.read("state/handler.h.json"))
        return render

    def test_changes_of_keys_and_records_survive_a_restart(self):
        self.put("color", "red")
        render = self.started(HANDLER + QUICK + 'read.k.keys = "color"\n'
                              'read.m = { members = true, hosts = ["name=one"], records = ["r"] }')
        self.ask("PUT", "/record/r", {"value": "1"})
        render.wait(render.inputs)
        render.stop()
        self.put("color", "green")
        self.put("color", "blue")
        render.start().wait(lambda: len(render.inputs()) == 2)
        (record,), (key,) = [each["changes"] for each in render.inputs()]
        self.assertEqual((record["old"]["record"], record["new"]["record"]), ({}, {"r": "1"}))
        self.assertEqual((key["old"]["value"], key["new"]["value"]), ("red", "blue"))
        self.assertNotIn("SECRET", render.read("env"))
        self.assertIn("GRAPEVINE_OVERLAY=demo\n", render.read("env"))

    def test_a_large_set_is_read_whole(self):
        for first in (0, 750):
            self.ask("PUT", "/state/big", {"elements_add": [str(first + n) for n in range(750)]})
        render = self.started(HANDLER + QUICK + 'read.k.keys = "big"')
        self.ask("PUT", "/state/big", {"elements_add": ["last"]})
        render.wait(render.inputs)
        (change,) = render.inputs()[0]["changes"]
        self.assertEqual([len(change[when]["elements"]) for when in ("old", "new")], [1500, 1501])

    def test_other_hosts_get_announcements(self):
        common = 'read.k.keys = "shade"\nannounce = true\n' + QUICK
        self.put("shade", "light")
        render = self.started(f'[handler.h]\ncommand = ["echo", "painted"]\n{common}[template.t]\n'
                              'target = "t"\nformat = "text"\ntext = "{{#k}}{{value}}{{/k}}"\n'
                              + common)
        render.expect("t", "light")
        render.spawn(BINARY, "subscribe", "render.*.*", "--from=oldest",
                     f"--url=unix:{self.two.state}/api.sock", log="events")
        self.put("shade", "dark")
        for action in ("painted", "wrote t"):
            render.expect_in("events", f'"one","action":"{action}","cause":"the key shade changed"')
        # It could handle its own announcements without end.
        render.write("render.toml", HANDLER + 'events = [">"]\nannounce = true')
        self.assertIn("only for handlers on lists", render.run("--check", code=1))

    @pytest.mark.smoke
    def test_events_come_once_over_restarts_of_renderer_and_daemon(self):
        daemon = self.enterContext(self.agent("three", *self.seed))
        render = self.started(HANDLER + 'events = ["deploy.*"]\nmissed = "always"', daemon)
        render.expect_in("log", "has settled")

        def payloads():
            return [event["payload"] for each in render.inputs() for event in each["events"]]

        self.one.publish("other", "0")
        self.one.publish("deploy.a", "1")
        render.wait(payloads)
        render.stop()
        self.one.publish("deploy.a", "2")
        render.start().wait(lambda: "2" in payloads())
        daemon.stop()
        daemon.start()
        render.expect_in("inputs", '"reason":"missed"')
        self.one.publish("deploy.a", "3")
        render.wait(lambda: "3" in payloads())
        self.assertEqual(payloads(), ["1", "2", "3"])

    def test_an_http_call_is_repeated(self):
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Hook))
        server.bodies = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.started(f'[handler.h]\nurl = "http://127.0.0.1:{server.server_port}/"\n'
                     'read.s.service = "none"\nat_start = true')
        self.assertEqual([body["reason"] for body in server.bodies], ["start", "start"])

    @pytest.mark.smoke
    def test_the_output_answers_a_query(self):
        render = self.renderer('[handler.h]\nquery = "echo"\n'
                               'command = ["sh", "-c", "echo noise >&2; jq -j .query.payload"]')
        render.start().wait(
            lambda: "one  hello\n" in self.two.run("query", "echo", "--payload", "hello")[1])

    def test_one_host_runs(self):
        config = HANDLER + QUICK + 'read.s.service = "single"\nrun = "one"'
        renders = [self.started(config, daemon) for daemon in (self.one, self.two)]
        for render in renders:
            render.wait(lambda: len(self.ask("GET", "/state?prefix=render/handlers/h/hosts/",
                                             daemon=render.daemon).json["entries"]) == 2)
        self.ask("PUT", "/services/single", {})
        for render in renders:
            render.expect_in("state/handler.h.json", "single")
        self.assertEqual(sum(len(render.inputs()) for render in renders), 1)

    def test_a_script_for_serf(self):
        render = self.renderer(
            '[handler.h]\nstyle = "serf"\ncommand = ["./script"]\n'
            'on = ["member-join", "member-leave", "member-failed", "user:go", "query:who"]')
        render.write("script", SERF_SCRIPT).chmod(0o755)
        render.start().expect_in("seen", "member-join : one\t127.0.0.1\tdb\trole=db\n")
        for name, event in (("leaves", "member-leave"), ("dies", "member-failed")):
            daemon = self.enterContext(self.agent(name, *self.seed, "--label", "a=b"))
            render.expect_in("seen", f"member-join : {name}\t127.0.0.1\t\ta=b\n")
            if name == "dies":
                daemon.kill()
            else:
                self.ask("POST", "/leave", daemon=daemon)
            render.expect_in("seen", f"{event} : {name}\t")
        render.wait(lambda: render.read("state/handler.h.user.json"))
        self.two.publish("go", "1")
        self.two.publish("go", "2")
        render.expect_in("seen", "user go: 2\n")
        self.assertEqual(render.read("seen").count("user go: 1\n"), 1)
        render.wait(lambda: "one db db" in self.two.run("query", "who", "--payload", "p")[1])
        self.assertIn("query who: p\n", render.read("seen"))
