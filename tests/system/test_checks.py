"""Checks against real servers and programs: they agree with curl, and keep their secrets."""

import os
import pathlib
import shutil
import socket
import subprocess
import unittest

import pytest

from checked import ANSWERS, DEMANDS, ChecksTest, basic, root_token, send
from harness.daemons import NO_DEATHS, Daemon
from harness.waiting import PATIENCE, eventually


class LikeCurl(ChecksTest):
    @unittest.skipUnless(shutil.which("curl"), "needs curl")
    @pytest.mark.smoke
    def test_the_http_check_and_curl_get_the_same_status_or_both_fail(self):
        self.start()
        urls = {name: f"http://{self.host}/{name}" for name in ANSWERS}
        urls |= {name: url.format(host=self.host, port=self.port)
                 for name, (url, _) in DEMANDS.items()}
        for name, url in urls.items():
            with self.subTest(name):
                curl = subprocess.run(
                    ["curl", "-q", "--noproxy", "*", "-sSo", os.devnull, "-w", "%{http_code}", url],
                    capture_output=True, text=True, timeout=PATIENCE, check=False)
                wanted = curl.stdout if curl.returncode == 0 else None
                if name == "two-blanks":  # curl 7.88 accepts it, as we do. curl 8.14 does not.
                    wanted = "200"
                if name in DEMANDS:
                    self.assertEqual(wanted, "200", curl.stderr)
                self.register(name, target=url)
                status, output = self.result(name)
                self.assertEqual(output.split()[1] if output.startswith("HTTP ") else None, wanted,
                                 f"{output}; curl: {curl.stderr}")
                self.assertEqual(status == "passing", str(wanted).startswith("2"))

    def test_headers_of_the_check_replace_the_usual_ones(self):
        self.start()
        self.register("web", target=f"http://me:secret@{self.host}/echo",
                      headers={"host": "shop", "user-agent": "mine", "Authorization": "Bearer b"})
        output = self.result("web")[1]
        for wanted in ("'shop'", "'mine'", "'Bearer b'"):
            self.assertIn(wanted, output)
        for unwanted in (self.host, "grapevine/", "Basic"):
            self.assertNotIn(unwanted, output)


class Scripts(ChecksTest):
    @pytest.mark.smoke
    def test_a_run_ends_with_its_group_and_shows_standard_error(self):
        self.write("db", 'type = "script"\ncommand = ["sh", "-c", "sleep 600 & echo $! >&2"]')
        self.start()
        status, output = self.result("db")
        self.assertEqual(status, "passing", output)

        def has_ended():
            try:
                return " Z " in pathlib.Path(f"/proc/{int(output)}/stat").read_text()
            except (FileNotFoundError, ProcessLookupError):
                return True
        eventually(has_ended)


class Secrets(ChecksTest):
    def secret_check(self):
        return {"target": f"http://me:URL_SECRET@{self.host}/echo?key=QUERY_SECRET",
                "headers": {"X-Key": "Bearer HEADER_SECRET"}}

    def assert_hidden(self, text):
        self.assertIn("***", text)
        self.assertNotIn("SECRET", text)
        self.assertNotIn(basic("me:URL_SECRET").split()[1], text)

    def test_they_reach_only_administrators_of_their_host_and_the_registrant(self):
        self.write("db", 'type = "script"\n'
                         'command = ["sh", "-c", "echo $0 >&2; exit 2", "--password=ARG_SECRET"]')
        self.start("--consul-bind", "127.0.0.1:0")
        invitation = self.daemon.run("invite")[1].strip()
        two = self.enterContext(Daemon("--name", "two", "--join", invitation,
                                       "--bind", "127.0.0.1:0", *NO_DEATHS))
        owner, other = self.token("read", "publish"), self.token("read", "publish")
        self.assertIn("HEADER_SECRET", self.register("web", owner, **self.secret_check()))
        local = "overlays/demo/local-services"
        for name in ("db", "web"):
            self.assertIn("SECRET", self.result(name)[1])
            self.assert_hidden(self.ask("GET", f"{local}/{name}", token=other))
            self.assert_hidden(self.ask("POST", f"overlays/demo/services/{name}/check", None,
                                        other))
            remote = f"{two.url}/v1/{local}/{name}?host=one"
            eventually(lambda: send("GET", remote, root_token(two))[0] == 200)
            self.assert_hidden(self.ask("GET", f"{local}/{name}?host=one", daemon=two))
        for length, status in ((896, 404), (897, 422)):  # The id is the payload of a query.
            remote = f"{two.url}/v1/{local}/{'x' * length}?host=one"
            self.assertEqual(send("GET", remote, root_token(two))[0], status)
        self.assertIn("URL_SECRET", self.ask("GET", f"{local}/web", token=owner))
        self.assert_hidden(self.ask("GET", f"{local}/db", token=owner))
        self.assert_hidden(self.ask("GET", local, token=other))
        self.assert_hidden(self.daemon.run("sql", "SELECT * FROM checks", "--json")[1])
        for path in ("agent/checks", "agent/health/service/id/web"):
            self.assert_hidden(self.consul("GET", path, token=root_token(self.daemon))[1])
        self.assertNotIn("SECRET", self.daemon.log() + two.log())

    def test_a_client_of_consul_cannot_take_over_the_check_of_another(self):
        self.start("--consul-bind", "127.0.0.1:0")
        owner, other = self.token("read", "publish"), self.token("read", "publish")
        self.register("web", owner, name="up", **self.secret_check())
        added = {"ServiceID": "web", "Name": "alive", "TTL": "1h"}
        self.assertEqual(self.consul("PUT", "agent/check/register", added, owner)[0], 200)
        for path, body in (("agent/check/register", added), ("agent/check/deregister/alive", None),
                           ("agent/service/register", {"Name": "web", "Port": 2})):
            status, text = self.consul("PUT", path, body, other)
            self.assertEqual(status, 403, text)
        self.assert_hidden(self.ask("GET", "overlays/demo/local-services/web", token=other))

    def test_a_token_that_may_only_publish_reads_no_page_through_a_check(self):
        self.start()
        publisher = self.token("read", "publish")
        self.register("admin", target=f"http://{self.host}/plain")
        self.register("page", publisher, target=f"http://{self.host}/plain")
        self.register("trouble", publisher, target=f"http://{self.host}/unavailable")
        self.assertEqual(self.result("admin"), ("passing", "HTTP 200 OK: ok"))
        self.assertEqual(self.result("page"), ("passing", "HTTP 200 OK"))
        self.assertEqual(self.result("trouble"), ("critical", "HTTP 503 Service Unavailable: wait"))

    def test_the_refusal_of_a_file_does_not_quote_them(self):
        self.write("a", 'type = "http"\ntarget = "htp://me:URL_SECRET@localhost/"')
        self.write("b", 'type = "script"\ncommand = "check --password=ARG_SECRET"')
        self.write("c", 'type = "http"\nheaders = "Authorization: HEADER_SECRET"')
        self.write("d", 'type = "http"\nheaders = { Authorization = HEADER_SECRET }')
        self.start()
        eventually(lambda: all(f"{name}.toml" in self.daemon.log() for name in "abcd"))
        self.assertNotIn("SECRET", self.daemon.log())


class OwnListeners(ChecksTest):
    def test_only_files_and_administrators_have_the_daemon_asked_also_after_a_restart(self):
        # Reserves the port over the restart. It does not listen, so the daemon can.
        reserved = self.enterContext(socket.socket())
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        consul = reserved.getsockname()[1]
        members = f"http://127.0.0.1:{consul}/v1/agent/members"
        self.write("file", f'type = "http"\ntarget = "{members}"')
        self.start("--consul-bind", f"127.0.0.1:{consul}")
        publisher = self.token("publish")
        self.register("admin", target=members)
        closed = {"plain": members, "name": members.replace("127.0.0.1", "localhost"),
                  "mapped": members.replace("127.0.0.1", "[::ffff:127.0.0.1]")}
        for name, url in closed.items():
            self.register(name, publisher, target=url)
        for is_restarted in (False, True):
            if is_restarted:
                self.daemon.stop()
                self.daemon.start()
            for name in ("file", "admin"):
                self.assertEqual(self.result(name)[0], "passing", name)
            for name in closed:
                status, output = self.result(name)
                self.assertEqual(status, "critical", name)
                self.assertIn("is the daemon itself", output)

    def test_a_wildcard_listener_is_closed_at_every_address_but_for_readiness(self):
        self.start(http_bind="0.0.0.0:0")
        port = self.daemon.run_file["http"].rsplit(":", 1)[1]
        publisher = self.token("publish")
        self.register("metrics", publisher, target=f"http://127.0.0.2:{port}/metrics")
        self.assertIn("is the daemon itself", self.result("metrics")[1])
        self.register("ready", publisher, target=f"http://127.0.0.1:{port}/v1/ready")
        self.assertEqual(self.result("ready")[0], "passing")
        self.register("other", publisher, target=f"http://{self.host}/plain")
        self.assertEqual(self.result("other")[0], "passing")
