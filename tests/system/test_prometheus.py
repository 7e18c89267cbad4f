"""Prometheus finds services by its HTTP discovery, with the configuration that the guide shows."""

import http.server
import json
import pathlib
import re
import subprocess
import tempfile
import threading
import unittest
import urllib.request

import pytest

from harness.daemons import Daemon, end_with_parent
from harness.waiting import PATIENCE, eventually

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"


def jobs_of_the_manual():
    return [job for page in sorted(DOCS.rglob("*.md"))
            for job in re.findall(r"^  - job_name:.*\n(?:    .*\n)*", page.read_text(), re.M)]


class Metrics(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("content-type", "text/plain")
        self.end_headers()
        self.wfile.write(b"requests_total 7\n")

    def log_message(self, *_):
        pass


class Manual(unittest.TestCase):
    def test_all_its_jobs_fit_into_one_configuration(self):
        jobs = jobs_of_the_manual()
        self.assertGreaterEqual(len(jobs), 4)
        # Debian's Prometheus lacks consul_sd. test_clients.py gives that job to another one.
        text = re.sub(r"consul_sd_configs:\n +- server: (.*)", r"static_configs: [targets: [\1]]",
                      "".join(jobs))
        with tempfile.NamedTemporaryFile("w") as file:
            print("scrape_configs:", re.sub(r"/etc/prometheus/[\w.-]+", file.name, text), sep="\n",
                  file=file, flush=True)
            done = subprocess.run(["promtool", "check", "config", file.name], text=True,
                                  capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class Prometheus(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory("-gv-system")))
        self.daemon = self.enterContext(Daemon("--overlay", "demo", "--bind", "127.0.0.1:0"))
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Metrics)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.port = server.server_address[1]

    def configuration(self):
        """That of the guide, for this daemon, and quicker."""
        guide = (DOCS / "guide/services.md").read_text()
        text = re.search(r"^```text\n(scrape_configs:.*?)^```", guide, re.M | re.S)[1]
        text = text.replace("http://127.0.0.1:9470", self.daemon.url)
        text = text.replace("/etc/prometheus/grapevine-token", str(self.daemon.state / "token"))
        text = text.replace("      - url:", "      - refresh_interval: 1s\n        url:")
        file = self.folder / "prometheus.yml"
        file.write_text("global: {scrape_interval: 1s}\n" + text)
        subprocess.run(["promtool", "check", "config", file], check=True, capture_output=True)
        return file

    def ask(self, path):
        try:
            url = f"http://{self.address}/api/v1/{path}"
            with urllib.request.urlopen(url, timeout=PATIENCE) as answer:
                return json.load(answer)["data"]
        except OSError:
            return None

    def jobs(self):
        return {(target["labels"]["job"], target["health"])
                for target in (self.ask("targets") or {}).get("activeTargets", [])}

    @pytest.mark.smoke
    def test_it_scrapes_what_is_registered(self):
        code, _, err = self.daemon.run("service", "register", "web", "--port", self.port)
        self.assertEqual(code, 0, err)
        log = self.folder / "log"
        process = subprocess.Popen(
            ["prometheus", f"--config.file={self.configuration()}",
             f"--storage.tsdb.path={self.folder}", "--web.listen-address=127.0.0.1:0"],
            stderr=self.enterContext(log.open("w")), preexec_fn=end_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        listening = eventually(
            lambda: re.search(r'"Listening on".* address=(\S+)\s', log.read_text()))
        self.assertTrue(listening, log.read_text())
        self.address = listening[1]
        eventually(lambda: self.jobs() == {("web", "up")},
                   lambda: f"it is not scraped: {self.ask('targets')}\n{log.read_text()}")
        value = eventually(lambda: self.ask('query?query=requests_total{job="web"}')["result"])
        self.assertEqual(value[0]["value"][1], "7")
        self.daemon.run("service", "deregister", "web")
        eventually(lambda: self.jobs() == set(), "it is scraped still")
