"""The rules for Prometheus and the example for a webhook, with the faults of real daemons.

An incident needs minutes to become due, so the example runs without `due` here. See tests/alerts.
"""

import http.server
import json
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

import pytest

from harness.agents import KEY, Agent, all_see
from harness.daemons import CHECKOUT, SLOW_DEATHS, end_with_parent, environment, run
from harness.waiting import PATIENCE, eventually
from renderers import RenderTest

RULES = CHECKOUT / "packaging/prometheus/rules.yml"
EXAMPLE = CHECKOUT / "examples/alerts"


def promtool(test, *words, text=""):
    done = subprocess.run(["promtool", *words], input=text, text=True, capture_output=True,
                          timeout=PATIENCE, check=False)
    test.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class Rules(unittest.TestCase):
    @pytest.mark.smoke
    def test_each_rule_fires_for_its_fault_and_none_for_a_drain_or_a_deploy(self):
        tests = RULES.with_name("rules_test.yml")
        promtool(self, "test", "rules", tests)
        for alert in re.findall(r"alert: (\w+)", RULES.read_text()):
            self.assertIn(f'alertname="{alert}"', tests.read_text())


class MetricsToken(unittest.TestCase):
    def setUp(self):
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "token"
        self.file.write_text(run("keys", "generate")[1])
        self.token = self.file.read_text().strip()

    def start(self):
        return self.enterContext(Agent(
            "--overlay", "demo", "--key", KEY, "--bind", "127.0.0.1:0", "--http-metrics", "token",
            "--http-metrics-token-file", self.file))

    @pytest.mark.smoke
    def test_it_opens_the_metrics_and_targets_of_each_daemon_and_nothing_else(self):
        for daemon in (self.start(), self.start()):
            opened = {}
            for path, methods in daemon.ask("GET", "/v1/openapi.json").json["paths"].items():
                for method in (name for name, each in methods.items() if each["security"]):
                    answer = daemon.ask(method.upper(), re.sub(r"\{.*?\}", "demo", path),
                                        token=self.token)
                    if answer.status != 403:
                        opened[path] = answer.status
            self.assertEqual(opened, {"/metrics": 200, "/v1/overlays/{overlay}/prometheus-sd": 200})

    def test_a_reload_replaces_it_unless_the_file_is_wrong(self):
        daemon = self.start()
        for text in ("", "x" * 31, "x" * 4097, "x" * 32 + "\ny"):
            self.file.write_text(text)
            code, out, err = daemon.run("reload")
            self.assertNotEqual(code, 0)
            self.assertIn(str(self.file), out + err)
            self.assertEqual(daemon.ask("GET", "/metrics", token=self.token).status, 200)
        self.file.write_text("x" * 32)
        self.assertEqual(daemon.run("reload")[0], 0)
        self.assertEqual(daemon.ask("GET", "/metrics", token=self.token).status, 401)
        self.assertEqual(daemon.ask("GET", "/metrics", token="x" * 32).status, 200)

    def test_a_missing_file_is_named_at_the_start(self):
        self.file.unlink()
        with self.assertRaisesRegex(AssertionError, "http.metrics_token_file"):
            self.start()


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        self.server.messages.append(body["text"])
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


class Answering(Webhook):
    """Answers with the status in its path, and names the path of a success as the location."""

    def do_POST(self):
        self.rfile.read(int(self.headers["content-length"]))
        self.do_GET()

    def do_GET(self):
        self.send_response(int(self.path[1:]))
        self.send_header("location", "/200")
        self.end_headers()


class Delivery(unittest.TestCase):
    @pytest.mark.smoke
    def test_only_a_success_of_the_post_is_a_delivery(self):
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Answering))
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.shutdown)
        config = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "curlrc"
        change = {"changes": [{"kind": "removed", "old": {"text": "x"}}], "new": {"problems": []}}
        # With `location`, curl would follow a 302 with a GET, which has no message.
        for more in ("", "location\n"):
            for status in (200, 204, 301, 302, 303, 307, 308, 404, 500):
                config.write_text(f'url = "http://127.0.0.1:{server.server_port}/{status}"\n'
                                  f'noproxy = "*"\n{more}')
                done = subprocess.run([EXAMPLE / "post-problems.sh", config], text=True,
                                      input=json.dumps(change), capture_output=True, check=False)
                self.assertEqual(done.returncode == 0, status < 300, (status, more, done.stderr))
                self.assertTrue(status < 300 or str(status) in done.stderr, done.stderr)


class Group(RenderTest):
    """Three hosts, so that the survivors of a death are not alone."""

    detection = SLOW_DEATHS

    def setUp(self):
        three = self.enterContext(self.agent("three", *self.seed))
        self.daemons = {"one": self.one, "two": self.two, "three": three}
        all_see(self.daemons)
        self.webhook = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Webhook))
        self.webhook.messages = []
        threading.Thread(target=self.webhook.serve_forever, daemon=True).start()
        self.addCleanup(self.webhook.shutdown)
        self.expected_count = 0
        self.renders = {name: self.start_example(each) for name, each in self.daemons.items()}
        for render in self.renders.values():
            render.wait(lambda: render.read("state/handler.alerts.json"))

    def start_example(self, daemon):
        config = (EXAMPLE / "alerts.toml").read_text().replace(", due = true", "")
        render = self.renderer(config.replace('quiet = "5s"', 'quiet = "500ms"'), daemon)
        shutil.copyfile(EXAMPLE / "post-problems.sh", render.folder / "post-problems.sh")
        (render.folder / "post-problems.sh").chmod(0o755)
        render.write("webhook.curlrc",
                     f'url = "http://127.0.0.1:{self.webhook.server_port}/"\nnoproxy = "*"\n')
        return render.start()

    def expect_message(self, pattern, problem_ids):
        """It is the only new one when all hosts have finished with these problems."""
        for render in self.renders.values():
            render.wait(lambda: problem_ids == [each["id"] for each in json.loads(
                render.read("state/handler.alerts.json"))["lists"]["problems"]])
        self.expected_count += 1
        self.assertEqual(len(self.webhook.messages), self.expected_count, self.webhook.messages)
        self.assertRegex(self.webhook.messages[-1], pattern)

    def check_metrics(self):
        text = self.one.ask("GET", "/metrics").text
        # It dislikes the word "summary" in a name, but these names are released.
        promtool(self, "check", "metrics", text=text.replace("_summary_", "_renamed_"))
        for metric in set(re.findall(r"(?<!:)grapevine_\w+", RULES.read_text())):
            # No alert is due yet.
            self.assertEqual(f"# TYPE {metric} " in text, metric != "grapevine_alert", metric)

    def all_report(self, service, **expected):
        def has_it(daemon):
            found = self.ask("GET", f"/status/services/{service}", daemon=daemon).json
            return expected.items() <= found.items()
        eventually(lambda: all(map(has_it, self.daemons.values())), service)

    def run_program(self, service):
        program = subprocess.Popen(
            [sys.executable, "-Bc", "import grapevine, sys\nwith grapevine.Client() as client:\n"
             f"    client.register('{service}')\n    exec(sys.stdin.read())"],
            env=environment(GRAPEVINE_STATE=str(self.one.state),
                            PYTHONPATH=str(CHECKOUT / "clients/python")),
            stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, preexec_fn=end_with_parent)
        self.enterContext(program)
        self.addCleanup(program.kill)
        self.all_report(service, available=1)
        return program

    def test_each_fault_is_one_message(self):
        metrics = self.one.ask("GET", "/metrics").text
        for kinds in re.findall(r'kind=~?"(.*?)"', RULES.read_text()):
            for kind in kinds.split("|"):
                self.assertIn(f'kind="{kind}"', metrics)

        # The message about the crash shows that the clean stop and the drain have posted nothing.
        self.run_program("job").communicate(b"", PATIENCE)
        for daemon in self.daemons.values():
            self.ask("PUT", "/services/web", {"needs": 3}, daemon)
        self.all_report("web", available=3)
        self.ask("PUT", "/services/web/maintenance", {"reason": "a new disk"})
        self.all_report("web", drained=1)
        self.run_program("payments").communicate(b"1 / 0", PATIENCE)
        self.expect_message(r"(?s)^ERROR: payments crashed on one, since 2.*ZeroDivisionError\n.*"
                            r"\nProblems now: 1$", ["crashed:payments"])
        self.check_metrics()
        self.run_program("payments")
        self.expect_message(r"^Over: payments crashed on one\nProblems now: 0$", [])
        self.ask("DELETE", "/services/web/maintenance")
        self.all_report("web", available=3)

        # The host dies that has posted so far.
        first = max(self.renders, key=lambda name: self.renders[name].read("log").count(" ran"))
        self.renders.pop(first).process.kill()
        # After a kill its machine would refuse datagrams, and its services would stay for a while.
        silent = self.daemons.pop(first)
        self.addCleanup(silent.kill)
        silent.process.send_signal(signal.SIGSTOP)
        self.expect_message(rf"(?s)^ERROR: {first} is dead, .*\n  web has 2 of ",
                            [f"member:{first}"])
