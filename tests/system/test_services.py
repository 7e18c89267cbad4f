"""Services with real daemons and real applications: known everywhere, and gone when they are."""

import http.server
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time
import unittest
import urllib.request

import pytest

from harness.daemons import BINARY, SLOW_DEATHS, TIMED_OUT, Daemon, end_with_parent, environment
from harness.waiting import PATIENCE, eventually

# An application that never ends by itself.
SLEEPER = [sys.executable, "-c", "import signal; signal.pause()"]


class Application(http.server.BaseHTTPRequestHandler):
    """Answers health checks with the status that its server has now."""

    def do_GET(self):
        self.send_response(self.server.status if self.path == "/health" else 404)
        self.end_headers()

    def log_message(self, *_):
        pass


class Hosts(unittest.TestCase):
    detection = SLOW_DEATHS

    def setUp(self):
        self.one = self.start("--name", "one", "--overlay", "demo", "--bind", "127.0.0.1:0",
                              *self.detection)
        self.token = self.ok(self.one.run("invite")).strip()
        self.two = self.join("two")
        self.three = self.join("three")

    def start(self, *arguments, folder=None):
        daemon = Daemon(*arguments, folder=folder)
        self.addCleanup(daemon.__exit__)
        return daemon.start()

    def join(self, name):
        return self.start("--name", name, "--join", self.token, "--bind", "127.0.0.1:0",
                          *self.detection)

    def ok(self, result):
        code, out, err = result
        self.assertEqual(code, 0, err)
        return out

    def available(self, daemon, name):
        answer = json.loads(self.ok(daemon.run("service", "show", name, "--json")))
        return sorted(f'{instance["host"]}/{instance["id"]}' for instance in answer["instances"])

    def missing(self, daemon, name):
        answer = json.loads(self.ok(daemon.run("service", "show", name, "--json")))
        return {instance["id"]: instance["reason"] for instance in answer["missing"]}

    def everywhere(self, name, wanted):
        """All daemons list exactly these."""
        for daemon in (self.one, self.two, self.three):
            if daemon.process.poll() is not None:
                continue
            eventually(lambda: self.available(daemon, name) == wanted,
                       lambda: f"{self.available(daemon, name)} instead of {wanted}")

    def serve(self, status=200):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Application)
        server.status = status
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def run_service(self, daemon, *arguments):
        process = subprocess.Popen(
            [BINARY, "service", "run", *arguments, "--url", daemon.url, "--token-file",
             daemon.state / "token", "--", *SLEEPER],
            stdin=subprocess.DEVNULL, env=environment(), preexec_fn=end_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process


class Services(Hosts):
    def test_a_program_that_ends_while_its_daemon_is_down_is_known_to_have_ended(self):
        program = self.run_service(self.two, "web")
        self.everywhere("web", ["two/web"])
        self.two.stop()
        program.terminate()
        program.wait()
        self.two.start()
        eventually(lambda: "has ended" in self.two.run("service", "results", "web")[1])
        self.everywhere("web", [])

    def test_a_program_that_ends_just_before_its_daemon_returns_is_not_listed_again(self):
        service_run = self.run_service(self.two, "web")
        self.everywhere("web", ["two/web"])
        self.two.http_bind = self.two.run_file["http"]
        self.two.stop()
        children = pathlib.Path(f"/proc/{service_run.pid}/task/{service_run.pid}/children")
        os.kill(int(children.read_text().split()[0]), signal.SIGKILL)
        # If it waited for the daemon, its process check would pass, and it would deregister later.
        self.two.start()
        self.assertEqual(service_run.wait(PATIENCE), 128 + signal.SIGKILL)
        # A daemon that is back in time learns the signal; otherwise it only misses the process.
        ended = re.compile("has ended|ended with signal 9")
        eventually(lambda: ended.search(self.two.run("service", "results", "web")[1]))
        self.everywhere("web", [])

    @pytest.mark.smoke
    def test_a_check_decides_what_is_listed(self):
        server = self.serve()
        port = server.server_address[1]
        self.ok(self.two.run("service", "register", "web", "--port", port, "--http", "/health",
                             "--tag", "blue", "--interval", "200ms", "--check-timeout", "30s"))
        self.everywhere("web", ["two/web"])
        server.status = 500
        self.everywhere("web", [])
        self.assertEqual(self.missing(self.one, "web"), {"web": "its checks fail"})
        code, out, _ = self.two.run("service", "check", "web")
        self.assertEqual(code, 1)
        self.assertIn("HTTP 500", out)
        eventually(
            lambda: "HTTP 500" in self.one.run("service", "results", "web", "--host", "two")[1])
        server.status = 200
        self.everywhere("web", ["two/web"])
        self.ok(self.two.run("service", "deregister", "web"))
        self.everywhere("web", [])

    @pytest.mark.smoke
    def test_a_program_is_listed_while_it_runs(self):
        web = self.run_service(self.one, "web", "--port", "80")
        self.everywhere("web", ["one/web"])
        crashing = self.run_service(self.two, "web", "--id", "web-2", "--port", "81")
        self.everywhere("web", ["one/web", "two/web-2"])
        children = pathlib.Path(f"/proc/{crashing.pid}/task/{crashing.pid}/children").read_text()
        os.kill(int(children.split()[0]), signal.SIGKILL)
        self.everywhere("web", ["one/web"])
        self.assertEqual(crashing.wait(PATIENCE), 128 + signal.SIGKILL)
        web.terminate()
        self.everywhere("web", [])
        self.assertEqual(web.wait(PATIENCE), 128 + signal.SIGTERM)
        self.assertEqual(json.loads(self.ok(
            self.one.run("service", "list", "--here", "--json")))["services"], [])

    def test_a_process_registers_itself_over_the_socket(self):
        body = json.dumps({"name": "job", "checks": [{"type": "process"}]})
        register = f"""if True:
            import http.client, signal, socket
            connection = http.client.HTTPConnection("localhost")
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect({self.two.run_file["socket"]!r})
            connection.request("PUT", "/v1/overlays/demo/services/job", {body!r},
                               {{"Content-Type": "application/json"}})
            assert connection.getresponse().status == 200
            signal.pause()"""
        job = subprocess.Popen([sys.executable, "-c", register], preexec_fn=end_with_parent)
        self.addCleanup(job.wait)
        self.addCleanup(job.kill)
        self.everywhere("job", ["two/job"])
        job.kill()
        self.everywhere("job", [])
        self.assertEqual(self.missing(self.one, "job"), {"job": "its checks fail"})

    def test_files_define_services_with_scripts(self):
        folder = self.two.folder / "services.d"
        folder.mkdir()
        (self.two.folder / "grapevine.toml").write_text(f'services = "{folder}"')
        file = folder / "queue.toml"
        sign = self.two.folder / "works"
        sign.touch()
        check = f'[[checks]]\ntype = "script"\ncommand = ["ls", "{sign}"]\n'
        # As editors of Windows save it.
        text = "\ufeff" + f'name = "queue"\nport = 1\n{check}'.replace("\n", "\r\n")
        file.write_text(text, newline="")
        file.chmod(0o600)
        self.two.process.send_signal(signal.SIGHUP)
        self.everywhere("queue", ["two/queue"])
        sign.unlink()
        self.everywhere("queue", [])
        sign.touch()
        self.everywhere("queue", ["two/queue"])
        # Whoever can write it could run programs as the daemon's user. What ran before stays.
        file.write_text(text.replace("port = 1", "port = 2"), newline="")
        file.chmod(0o666)
        self.two.process.send_signal(signal.SIGHUP)
        eventually(lambda: "other users can change this file" in self.two.log())
        self.assertEqual(self.available(self.one, "queue"), ["two/queue"])
        file.unlink()
        self.two.process.send_signal(signal.SIGHUP)
        self.everywhere("queue", [])

    @pytest.mark.smoke
    def test_a_restart_of_the_daemon_keeps_its_services(self):
        self.ok(self.two.run("service", "register", "db", "--port", "5432"))
        self.run_service(self.two, "web", "--port", "80")
        self.everywhere("db", ["two/db"])
        self.everywhere("web", ["two/web"])
        follower = subprocess.Popen(
            [BINARY, "service", "watch", "--json", "--url", self.one.url, "--token-file",
             self.one.state / "token"],
            stdout=subprocess.PIPE, text=True, env=environment(), preexec_fn=end_with_parent)
        self.addCleanup(follower.stdout.close)
        self.addCleanup(follower.wait)
        self.addCleanup(follower.kill)
        self.two.http_bind = self.two.run_file["http"]  # Where its applications look for it.
        for number in (signal.SIGTERM, signal.SIGKILL):
            self.two.stop(number)
            self.two.start()
            self.everywhere("db", ["two/db"])
            self.everywhere("web", ["two/web"])
        # A last change, so that all before it has been read.
        self.ok(self.two.run("service", "register", "last"))
        for line in follower.stdout:
            instance = json.loads(line)["instance"]
            if instance["id"] == "last":
                break
            self.assertTrue(instance["is_available"], line)

    def test_the_services_of_a_dead_host_are_gone(self):
        self.ok(self.two.run("service", "register", "db", "--port", "5432"))
        self.everywhere("db", ["two/db"])
        # Stopped and not killed: the port does not refuse, as with a host that lost its power.
        self.two.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.two.process.send_signal, signal.SIGCONT)
        for daemon in (self.one, self.three):
            eventually(lambda: not self.available(daemon, "db"))
        eventually(lambda: self.missing(self.one, "db") == {"db": "its host is dead"})

    def test_whoever_waits_is_answered(self):
        code, _, err = self.one.run("service", "wait", "late", "--timeout", "100ms")
        self.assertEqual(code, TIMED_OUT)
        self.assertIn("0 of 1 instances", err)
        answers = []
        waiting = threading.Thread(
            target=lambda: answers.append(self.one.run("service", "wait", "late", "-n", "2")))
        waiting.start()
        self.ok(self.two.run("service", "register", "late", "--port", "1"))
        self.ok(self.three.run("service", "register", "late", "--port", "2"))
        waiting.join()
        self.assertIn("127.0.0.1:2", self.ok(answers[0]))

    def test_an_operator_takes_an_instance_out(self):
        self.ok(self.two.run("service", "register", "web", "--port", "80"))
        self.ok(self.three.run("service", "register", "web", "--port", "80"))
        self.everywhere("web", ["three/web", "two/web"])
        self.ok(self.two.run("service", "drain", "web", "--reason", "new disk"))
        self.everywhere("web", ["three/web"])
        self.ok(self.three.run("service", "drain"))
        self.everywhere("web", [])
        self.ok(self.two.run("service", "restore", "web"))
        self.ok(self.three.run("service", "restore"))
        self.everywhere("web", ["three/web", "two/web"])

    def test_sql_and_prometheus_see_them(self):
        self.ok(self.two.run("service", "register", "web", "--port", "80", "--tag", "a",
                             "--meta", "path=/api"))
        self.everywhere("web", ["two/web"])
        rows = json.loads(self.ok(self.one.run(
            "sql", "--json", "select name, port, tags, is_available from services")))["rows"]
        self.assertEqual(rows, [["web", 80, "a", 1]])
        token = (self.one.state / "token").read_text().strip()
        request = urllib.request.Request(self.one.url + "/v1/overlays/demo/prometheus-sd",
                                         headers={"authorization": "Bearer " + token})
        with urllib.request.urlopen(request) as answer:
            target = json.load(answer)[0]
        self.assertEqual(target["targets"], ["127.0.0.1:80"])
        self.assertEqual(target["labels"]["__meta_grapevine_metadata_path"], "/api")
        self.assertNotIn("services/", self.ok(self.one.run("state", "list")))


class Crash(Hosts):
    # Only this detector distinguishes the end of a daemon from that of its host.
    detection = ("--profile", "fast")

    def test_the_services_of_a_crashed_daemon_stay_for_five_seconds(self):
        self.ok(self.two.run("service", "register", "db", "--port", "5432"))
        self.everywhere("db", ["two/db"])
        killed = time.monotonic()
        self.two.stop(signal.SIGKILL)
        self.everywhere("db", [])
        self.assertGreater(time.monotonic() - killed, 4.5)
