"""Programs that know Consul or DNS follow a service, unmodified and without a restart.

They use the usual ports, in a network namespace of this test. Those of Debian and py-consul always
run. `./dev test consul-clients` adds those for Go and Java, and the Prometheus of conda-forge (or
that in GRAPEVINE_PROMETHEUS), because Debian builds its own without consul_sd. Only there
Prometheus keeps its default of 30 s between two questions.
"""

import csv
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.request

import pytest

from harness.daemons import CHECKOUT, end_with_parent, run
from harness.discovery import ADD_ADDRESSES, BUILT, ONE, SOURCES, THREE, TWO, Case, Request, dig
from harness.waiting import PATIENCE, becomes

pytestmark = pytest.mark.isolated(ADD_ADDRESSES)

WITH_ALL = os.environ.get("GRAPEVINE_CLIENTS") == "all"
NAME = "web.service.grapevine.internal"


def example(page, first_word):
    text = (CHECKOUT / "docs/guide" / page).read_text()
    return re.search(rf"^```text\n({first_word}.*?)^```", text, re.M | re.S)[1]


class Clients(Case):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory("-gv-system")))
        self.processes = {}
        self.looks = {}  # By client: gives the addresses that it would send requests to.
        self.followers = []

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return self.folder / name

    def launch(self, name, *command, **variables):
        # Without the proxies and the settings for Consul that the user may have.
        variables["PATH"] = os.environ["PATH"]
        with open(self.folder / f"{name}.log", "wb") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       cwd=self.folder, env=variables, preexec_fn=end_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.processes[name] = process

    def log(self, name):
        return (self.folder / f"{name}.log").read_text() if name in self.processes else ""

    def start_prometheus(self, name, program, port, text):
        if not WITH_ALL:
            text = text.replace("      - names:", "      - refresh_interval: 1s\n        names:")
        self.launch(name, program, f"--config.file={self.write(f'{port}.yml', text)}",
                    f"--storage.tsdb.path={port}", f"--web.listen-address=127.0.0.1:{port}")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def look():
            with opener.open(f"http://127.0.0.1:{port}/api/v1/targets", timeout=PATIENCE) as answer:
                targets = json.load(answer)["data"]["activeTargets"]
            found = [each["discoveredLabels"] for each in targets if each["labels"]["job"] == "web"]
            # With consul_sd, failing instances stay targets.
            return {socket.gethostbyname(labels["__address__"].split(":")[0]) for labels in found
                    if labels.get("__meta_consul_health", "passing") == "passing"}
        self.looks[name] = look

    def start_haproxy(self):
        self.write("haproxy.cfg", "global\n  maxconn 100\n  stats socket ipv4@127.0.0.1:9999\n"
                   + example("load-balancers.md", "resolvers"))
        self.launch("HAProxy", "haproxy", "-db", "-f", "haproxy.cfg")

        def look():
            with socket.create_connection(("127.0.0.1", 9999), 10) as connection:
                connection.sendall(b"show stat\n")
                return {row["addr"].split(":")[0] for row in csv.DictReader(connection.makefile())
                        if row["addr"] and not row["status"].startswith("MAINT")}
        self.looks["HAProxy"] = look

    def start_glibc(self, daemon):
        _, printed, _ = run("dns", "setup", "dnsmasq", "--state", daemon.state)
        lines = self.write("dnsmasq.conf", printed)
        self.launch("glibc", "dnsmasq", "--no-daemon", "--no-resolv", f"--conf-file={lines}")
        for name, text in (("resolv.conf", "nameserver 127.0.0.1\n"),
                           ("nsswitch.conf", "hosts: files dns\n")):
            # Without such a file glibc has these defaults.
            if os.path.exists(f"/etc/{name}"):
                subprocess.run(["mount", "--bind", self.write(name, text), f"/etc/{name}"],
                               check=True)
                self.addCleanup(subprocess.run, ["umount", f"/etc/{name}"], check=True)
        self.looks["glibc"] = lambda: {found[4][0] for found in socket.getaddrinfo(NAME, 80)}

    def history(self, name):
        return [set(line.split()) for line in re.findall(r"^web:(.*)\n", self.log(name), re.M)]

    def start_follower(self, name, *command, **variables):
        """A program that prints a line for each list that it gets."""
        self.launch(name, *command, **variables)
        self.followers.append(name)
        self.looks[name] = lambda: (self.history(name) or [None])[-1]

    def start_python(self):
        self.assertTrue((BUILT / "python").is_dir(), "run: tests/clients/build.sh python")
        self.start_follower("py-consul", sys.executable, SOURCES / "python/follow.py",
                            PYTHONPATH=f"{BUILT}/python")

    def start_others(self):
        prometheus = os.environ.get("GRAPEVINE_PROMETHEUS", BUILT / "programs/bin/prometheus")
        self.start_prometheus("Prometheus (consul_sd)", os.path.abspath(prometheus), 9091,
                              example("consul.md", "scrape_configs"))
        self.start_follower("Go", f"{BUILT}/follow")
        self.write("web.tpl", 'web:{{ range service "web" }} {{ .Address }}{{ end }}\n'
                   '{{ with node }}{{ .Node.Node }}{{ end }} {{ datacenters }} {{ len nodes }}\n'
                   '{{ len services }} {{ keyOrDefault "a" "b" }} {{ tree "app" }}\n')
        self.start_follower("consul-template", f"{BUILT}/consul-template", "-template",
                            "web.tpl:web.txt:cat web.txt")
        self.start_follower("Java", "java", "-cp", f"{BUILT}/java/*", SOURCES / "java/Follow.java")

    def all_see(self, what, wanted):
        def seen_by(name):
            if name in self.processes:
                self.assertIsNone(self.processes[name].poll(), self.log(name))
            try:
                return self.looks[name]()
            except OSError as failure:  # It is still starting.
                return failure

        for name in self.looks:
            becomes(lambda: seen_by(name), wanted, lambda: f"{what}: {name}\n{self.log(name)}", 120)
        print(f"  ok    {what}: {', '.join(self.looks)}", flush=True)

    def test_each_client_follows_the_life_of_a_service(self):
        two = self.start("two", bind=f"{TWO}:9471")
        one = self.start("one", "--consul-bind", "--dns-bind", "--consul-anonymous", "publish",
                         bind=f"{ONE}:9471", beside=two)
        three = self.start("three", bind=f"{THREE}:9471", beside=one)
        two.ok("service", "register", "web", "--port", 80)
        one.ok("service", "wait", "web")
        becomes(lambda: len(Request(one, "catalog/nodes").answer().json), 3)
        self.looks["dig"] = lambda: set(dig(one, "+short", NAME).split())
        self.start_glibc(one)
        self.start_haproxy()
        self.start_prometheus("Prometheus (dns_sd)", "prometheus", 9090,
                              example("dns.md", "scrape_configs"))
        self.start_python()
        if WITH_ALL:
            self.start_others()
        self.all_see("the start", {TWO})

        application = self.serve(THREE)
        three.ok("service", "register", "web", "--port", application.server_port,
                "--http", "/")
        self.all_see("a registration", {TWO, THREE})
        application.status = 500
        self.all_see("a failing check", {TWO})
        application.status = 200
        self.all_see("its return", {TWO, THREE})
        # No farewell and no "port unreachable": the whole host is silent.
        subprocess.run(["ip", "address", "del", f"{THREE}/32", "dev", "lo"], check=True)
        three.kill()
        self.all_see("a dead host", {TWO})
        one.stop()
        one.start()
        one.ok("service", "register", "web", "--port", 80)
        self.all_see("a change after a restart of the daemon", {ONE, TWO})
        for name in self.followers:
            self.assertTrue(all(TWO in seen for seen in self.history(name)),
                            f"{name} lost an instance that always worked: {self.log(name)}")

    @unittest.skipUnless(WITH_ALL, "only ./dev test consul-clients fetches Traefik")
    def test_traefik_takes_weights_from_the_label_of_the_guide(self):
        one = self.start("one", "--consul-bind", bind=f"{ONE}:9471")
        label, = re.findall(r"`(traefik\S+weight)`",
                            (CHECKOUT / "docs/guide/containers.md").read_text())
        for name, weight in (("stable", 9), ("canary", 1)):
            one.ok("service", "register", "web", "--id", name, "--tag", f"{label}={weight}",
                   "--port", self.serve(ONE, {"/": name}).server_port,
                   "--tag", "traefik.enable=true",
                   "--tag", "traefik.http.routers.web.rule=Path(`/`)")
        self.launch("traefik", BUILT / "programs/bin/traefik", "--configFile",
                    self.write("traefik.yml", example("containers.md", "entryPoints")))
        becomes(lambda: subprocess.run(
            ["curl", "--silent", "--noproxy", "*", *["127.0.0.1:8000"] * 20], text=True,
            capture_output=True, check=False).stdout.count("canary"), 2)

    @pytest.mark.smoke
    def test_other_hosts_get_less(self):
        one = self.start("one", "--dns-bind", f"{ONE}:0", "--dns-networks", f"{TWO}/32",
                         "--consul-bind", f"{ONE}:0")
        question = ("one.node.grapevine.internal", "+nocookie")
        becomes(lambda: dig(one, *question, "+short", "+ignore"), "127.0.0.1\n")
        shown = dig(one, *question, "-b", TWO, "+ignore", "+qr")
        self.assertRegex(shown, r"(?s)QUERY SIZE: (\d+)\n.*flags: qr aa tc.*rcvd: \1\n")
        self.assertEqual(dig(one, *question, "-b", TWO, "+short"), "127.0.0.1\n", "over TCP")
        self.assertIn("status: REFUSED", dig(one, *question, "-b", "192.0.2.4"))
        self.assertEqual(Request(one, "catalog/nodes").answer().status, 403)

    def test_only_an_administrator_has_other_hosts_checked(self):
        one = self.start("one", "--consul-bind", "127.0.0.1:0", "--consul-anonymous", "publish")
        other = "192.0.2.99"  # This namespace has no route to it.
        for host, token, status in ((TWO, "", 200), ("localhost", "", 200), (other, "", 403),
                                    (other, one.token, 200)):
            for check in ({"TCP": f"{host}:80"}, {"HTTP": f"http://{host}/"}):
                body = {"Name": "web", "Check": {**check, "Interval": "1s"}}
                answer = Request(one, "agent/service/register", "PUT", body, token).answer()
                self.assertEqual(answer.status, status, answer.body)
