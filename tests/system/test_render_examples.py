"""The templates of examples/ with HAProxy, nginx and Prometheus."""

import collections
import http.client
import http.server
import re
import shutil
import socket
import subprocess
import sys
import threading

import pytest

from harness.daemons import CHECKOUT, end_with_parent, free_port
from harness.waiting import PATIENCE
from renderers import QUICK, RenderTest


EXAMPLES = CHECKOUT / "examples"
sys.path.insert(0, str(EXAMPLES / "haproxy"))
from demo import copy_example

pytestmark = pytest.mark.scenario


GUIDE = (CHECKOUT / "docs/guide/load-balancers.md").read_text()
ODD = "a \"b\" 'c' \\ #;{}\\"
NGINX = """daemon off; pid nginx.pid; error_log stderr; events {}
http {
    access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t;
    uwsgi_temp_path t; scgi_temp_path t;
    include *-upstream.conf;
    server {
        listen 127.0.0.1:%d;
        location / { proxy_pass http://web; }
        location /odd { include odd.conf; }
    }
}"""


class Backend(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("content-type", "text/plain")
        self.end_headers()
        self.wfile.write(f"{self.server.name} 7\n".encode())

    def log_message(self, *_):
        pass


def haproxy_worker(render):
    with socket.socket(socket.AF_UNIX) as admin:
        admin.connect(str(render.folder / "admin.sock"))
        admin.sendall(b"show info\n")
        return re.search("^Pid: (.*)", admin.makefile().read(), re.M)[1]


class Examples(RenderTest):
    def setUp(self):
        self.port = free_port(socket.SOCK_STREAM)
        self.ports = {}
        self.put("odd", ODD)

    def backend(self, name, weight=1):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Backend))
        server.name = name
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.shutdown)
        self.ports[name] = server.server_port
        self.register(name, weight)
        self.addCleanup(self.one.ask_overlay, "DELETE", f"/services/{name}")

    def register(self, name, weight):
        self.ask("PUT", f"/services/{name}",
                 {"name": "web", "port": self.ports[name], "tags": ["metrics"], "weight": weight})

    def get(self, path="/"):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)
        try:
            connection.request("GET", path)
            return connection.getresponse().read().decode()
        except (OSError, http.client.HTTPException):
            return ""
        finally:
            connection.close()

    def expect_canary(self, expected, requests):
        """A round that was under way when the weights changed can shift one request."""
        answers = collections.Counter(self.get() for _ in range(requests))
        self.assertEqual(set(answers), {"stable 7\n", "canary 7\n"})
        self.assertAlmostEqual(answers["canary 7\n"], expected, delta=1)

    def haproxy_example(self):
        render = self.renderer("")
        copy_example(render.folder, f"127.0.0.1:{self.port}")
        return render

    def start_haproxy(self, render):
        process = render.spawn("haproxy", "-W", "-f", render.folder / "haproxy.cfg",
                               "-p", render.folder / "haproxy.pid", log="haproxy.log")
        render.wait(self.get)
        return process

    def nginx_example(self, render):
        """Returns the command of nginx, and the example's configuration for it."""
        nginx = ["nginx", "-p", str(render.folder), "-c", "nginx.conf", "-e", "stderr"]
        config = (EXAMPLES / "nginx/render.toml").read_text().replace("/etc/nginx/conf.d/", "")
        config = config.replace('["nginx"', str(nginx)[:-1]).replace("/run/", "") + QUICK
        shutil.copy(EXAMPLES / "nginx/reload-nginx.sh", render.folder)
        render.write("nginx.conf", NGINX % self.port)
        render.write("web-upstream.conf", f"upstream web {{ server unix:{render.folder}/none; }}")
        return nginx, config

    def test_haproxy_follows_weights_without_a_reload_and_keeps_them_over_a_restart(self):
        render = self.haproxy_example()
        self.backend("stable")
        render.run("--once")
        haproxy = self.start_haproxy(render)
        worker = haproxy_worker(render)
        self.backend("canary")
        # In the last two, HAProxy gets 256 and 64, and then 256 and its smallest weight.
        for stable, canary, share in ((99, 1, 100), (60000, 15000, 5), (65535, 1, 257)):
            self.register("stable", stable)
            self.register("canary", canary)
            render.run("--once")
            self.expect_canary(max(2, 100 // share), max(2 * share, 100))
        self.assertEqual(haproxy_worker(render), worker)
        haproxy.terminate()
        haproxy.wait()
        self.start_haproxy(render)
        self.expect_canary(2, 514)

    def test_haproxy_follows_a_template_that_has_weights_of_its_own(self):
        render = self.haproxy_example()
        template = render.read("haproxy.cfg.mustache")
        render.write("haproxy.cfg.mustache", re.sub(
            r"(\{\{endpoint\}\}|127.0.0.1:1).*?( disabled)?$", r"\1 weight 7\2", template,
            flags=re.M))
        self.backend("stable", 65535)
        render.run("--once")
        self.start_haproxy(render)
        worker = haproxy_worker(render)
        self.backend("canary")
        render.run("--once")
        self.expect_canary(10, 20)
        self.assertEqual(haproxy_worker(render), worker)

    def test_haproxy_drops_the_last_instance_although_its_port_is_open(self) -> None:
        render = self.haproxy_example()
        self.backend("only")
        render.run("--once")
        self.start_haproxy(render)
        self.ask("DELETE", "/services/only")
        render.run("--once")
        self.assertIn("503", self.get())
        self.register("only", 1)
        render.run("--once")
        self.assertEqual(self.get(), "only 7\n")

    def test_nginx_drops_the_last_instance_although_its_port_is_open(self) -> None:
        render = self.renderer("")
        nginx, config = self.nginx_example(render)
        render.write("render.toml", config)
        render.write("odd.conf", "return 200 odd;")
        render.spawn(*nginx, log="nginx.log")
        render.wait(lambda: self.get("/odd") == "odd")
        self.backend("only")
        render.start().wait(lambda: self.get() == "only 7\n")
        self.ask("DELETE", "/services/only")
        render.wait(lambda: "502" in self.get())

    def test_nginx_follows_weights(self):
        render = self.renderer("")
        nginx, config = self.nginx_example(render)
        render.write("render.toml", config)
        render.write("odd.conf", "return 200 odd;")
        render.spawn(*nginx, log="nginx.log")
        render.wait(lambda: self.get("/odd") == "odd")
        self.backend("stable", 99 * 600)
        self.backend("canary", 600)
        render.run("--once")
        self.expect_canary(2, 200)

    def test_haproxy_follows_srv_records_with_the_lines_of_the_guide(self):
        lines, = re.findall(r"^```text\n(resolvers .*?)^```", GUIDE, re.M | re.S)
        daemon = self.enterContext(self.agent("asked", *self.seed, "--dns-bind", "127.0.0.1:0"))
        render = self.renderer("")
        render.write("haproxy.cfg", lines.replace("127.0.0.1:8600", daemon.run_file["dns"])
                     .replace("bind :8000", f"bind 127.0.0.1:{self.port}"))
        # HAProxy divides them by 256.
        self.backend("stable", 9 * 256)
        self.backend("canary", 256)
        self.start_haproxy(render)
        render.wait(lambda: self.get() == "canary 7\n")
        render.wait(lambda: self.get() == "stable 7\n")
        self.expect_canary(5, 50)

    def test_haproxy_loses_a_host_without_a_reload(self):
        said = subprocess.check_output([sys.executable, EXAMPLES / "haproxy/demo.py"], text=True,
                                       preexec_fn=end_with_parent)
        # The server can be killed in the middle of an answer.
        self.assertRegex(said, r"\n[01] of \d+ requests failed\nHAProxy was not reloaded")

    def test_haproxy_is_reloaded_for_more_slots(self):
        render = self.haproxy_example()
        render.write("render.toml", render.read("render.toml") + 'read.k.keys = "od"')
        render.write("haproxy.cfg.mustache", render.read("haproxy.cfg.mustache") +
                     'http-request return content-type a/b string "{{k.d.value}}" if { path /o }\n')
        self.put("odd", ODD + "$HOME")
        self.backend("b0")
        render.run("--once")
        render.spawn("haproxy", "-W", "-f", render.folder / "haproxy.cfg",
                     "-p", render.folder / "haproxy.pid")
        render.wait(lambda: self.get("/o") == ODD + "$HOME")
        render.expect_in("log", "Loading success")
        for number in range(1, 11):
            self.backend(f"b{number}")
        render.run("--once")
        render.wait(lambda: len({self.get() for _ in range(11)} - {""}) == 11)

    def test_nginx_follows_and_refuses_a_wrong_file(self):
        render = self.renderer("")
        nginx, config = self.nginx_example(render)
        render.write("render.toml", '[template.odd]\ntarget = "odd.conf"\nformat = "nginx"\n'
                     'read.k.keys = "od"\ntext = \'return 200 "{{k.d.value}}";\'')
        render.run("--once")
        render.spawn(*nginx, log="nginx.log")
        render.wait(lambda: self.get("/odd") == ODD)
        render.write("render.toml", config)
        self.backend("first")
        render.start().wait(lambda: self.get() == "first 7\n")
        self.backend("second")
        self.ask("DELETE", "/services/first")
        render.wait(lambda: {self.get() for _ in range(4)} == {"second 7\n"})
        render.stop()
        # When the reload returns, the old workers accept nothing more.
        previous = "second"
        for name in ("third", "fourth", "fifth"):
            self.backend(name)
            self.ask("DELETE", f"/services/{previous}")
            render.run("--once")
            self.assertEqual(self.get(), f"{name} 7\n")
            previous = name
        good = render.read("web-upstream.conf")
        render.write("render.toml", config.replace("server {{", "sever {{"))
        self.assertIn('unknown directive "sever"', render.run("--once", code=1))
        self.assertEqual(render.read("web-upstream.conf"), good)

    def test_prometheus_scrapes_what_the_file_lists(self):
        config = (EXAMPLES / "prometheus/render.toml").read_text()
        render = self.renderer(config.replace("/etc/prometheus/", "")).start()
        file = render.write("prometheus.yml", "global: {scrape_interval: 1s}\nscrape_configs:\n"
                            "- {job_name: all, file_sd_configs: [{files: [grapevine.json]}]}")
        render.spawn("prometheus", f"--config.file={file}", f"--storage.tsdb.path={file}.data",
                     f"--web.listen-address=127.0.0.1:{self.port}", log="prometheus.log")
        self.backend("first")
        self.backend("second")
        query = '/api/v1/query?query=%s{job="web",host="one",tags=",metrics,"}'
        render.wait(lambda: all('"7"' in self.get(query % name) for name in ("first", "second")))
