"""`grapevine containers` with real daemons, and a stand-in that replays the answers of engines.

The answers in engine_answers.json were recorded by tests/containers/test_engines.py, which runs the
same scenes with real engines.
"""

import copy
import http.server
import json
import pathlib
import queue
import socketserver
import subprocess
import tempfile
import threading
import time
import urllib.parse

import pytest

from harness.agents import Follower
from harness.daemons import (BINARY, FAILED, OK, UNREACHABLE, USAGE, end_with_parent, environment,
                             run)
from harness.waiting import PATIENCE, becomes
from renderers import RenderTest

RECORDED = json.loads(pathlib.Path(__file__).with_name("engine_answers.json").read_text())
ANSWER_BYTES_MAX = 32 * 1024 * 1024


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        engine = self.server.engine
        path = self.path.partition("?")[0].split("/")
        if path[1] == "events" and "until=" in self.path:
            return self.send_error(501)  # It remembers no events.
        if path[1] == "events":
            return self.stream(engine)
        status, answer = 200, engine.containers.get(path[2])
        if path[2] == "json":
            answer = [{**engine.recorded["listed"], "Id": key, "State": one["State"]["Status"]}
                      for key, one in list(engine.containers.items()) if not engine.is_list_empty]
        elif answer is None:
            status, answer = engine.status_when_gone, {"message": "no such container"}
        body = json.dumps(answer).encode().ljust(engine.padded_bytes)
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def stream(self, engine):
        events = queue.Queue()
        since = urllib.parse.parse_qs(self.path.partition("?")[2]).get("since", ["0"])[0]
        engine.streams.append(events)
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        while line := events.get():
            if int(since) > time.time() - engine.seconds_behind:
                continue
            for piece in (line[:9], line[9:]):
                self.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))
        self.close_connection = True

    def log_message(self, *_):
        pass


class Server(socketserver.ThreadingUnixStreamServer):
    daemon_threads = True
    request_queue_size = 64

    def handle_error(self, request, client_address):
        """The program under test is killed within its requests."""


class Engine:
    def __init__(self, socket, recorded):
        self.socket, self.recorded = socket, recorded
        self.containers, self.streams, self.server = {}, [], None
        self.padded_bytes, self.seconds_behind, self.status_when_gone = 0, 0, 404
        self.is_list_empty = False

    def listen(self):
        self.server = Server(str(self.socket), Handler)
        self.server.engine = self
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()

    def end(self):
        self.server.shutdown()
        self.server.server_close()
        self.socket.unlink(missing_ok=True)
        for events in self.streams:
            events.put(None)

    def add(self, name, labels, state="healthy", port=8080, pid=0, **fields):
        made = copy.deepcopy(self.recorded["inspected"])
        made.update(Id=name.encode().hex().ljust(64, "0"), Name=f"/{name}")
        made.update(fields)
        made["Config"]["Labels"] = labels
        for binding in made["NetworkSettings"]["Ports"]["80/tcp"]:
            binding["HostPort"] = str(port)
        made["State"]["Pid"] = pid
        self.change(made, state)
        return made

    def change(self, container, state):
        container["State"] = {**self.recorded["states"][state], "Pid": container["State"]["Pid"]}
        self.containers[container["Id"]] = container
        self.notify(container, "start")

    def remove(self, container):
        del self.containers[container["Id"]]
        self.notify(container, "remove")

    def notify(self, container, action, **attributes):
        event = {**copy.deepcopy(self.recorded["event"]), "Action": action}
        event["Actor"]["ID"] = container["Id"]
        event["Actor"]["Attributes"].update(attributes)
        for events in self.streams:
            events.put(json.dumps(event).encode() + b"\n")


class Containers(RenderTest):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory("-gv-system")))
        self.service = "s" + self.folder.name[3:11].replace("_", "0")
        self.labels = {"grapevine.name": self.service}
        self.engine = self.new_engine("podman")
        (self.folder / "log").touch()

    def new_engine(self, kind):
        engine = Engine(self.folder / f"{kind}.sock", RECORDED[kind])
        engine.listen()
        self.addCleanup(engine.end)
        return engine

    def follow(self, *more, engine=None, daemon=None, prefix=()):
        with open(self.folder / "log", "ab") as log:
            process = subprocess.Popen(
                [*prefix, BINARY, "containers", "--engine", (engine or self.engine).socket,
                 "--url", f"unix:{(daemon or self.one).state}/api.sock",
                 *more],
                stdout=log, stderr=log, env=environment(), preexec_fn=end_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def log(self):
        return (self.folder / "log").read_text()

    def becomes(self, value, expected):
        becomes(value, expected, self.log)

    def listed(self):
        """On the other host."""
        answer = self.two.ask_overlay("GET", f"/services/{self.service}").json
        return {one["id"].partition(":")[0]: one["status"]
                for one in answer.get("instances", []) + answer.get("missing", [])}

    def problems(self):
        return {each["subject"]: f"{each['name']}: {each['text']}; {each['cure']}"
                for each in self.one.ask("GET", "/v1/info").json["conditions"]
                if self.service in each["subject"] or str(self.folder) in each["subject"]}

    @pytest.mark.smoke
    def test_the_list_follows_the_states_of_both_engines(self):
        for name, engine in (("p", self.engine), ("d", self.new_engine("docker"))):
            self.follow(engine=engine)
            container = engine.add(name, self.labels, "starting")
            self.becomes(self.listed, {name: "starting"})
            for state, status in (("healthy", "passing"), ("paused", "critical"),
                                  ("healthy", "passing"), ("unhealthy", "critical")):
                engine.change(container, state)
                self.becomes(self.listed, {name: status})
            engine.change(container, "exited")
            self.becomes(self.listed, {})

    def test_a_container_of_another_overlay_stays_out_of_the_list(self):
        self.engine.add("labelled", {**self.labels, "grapevine.overlay": "staging"})
        unclear = self.engine.add(self.service, self.labels)
        unclear["Config"]["Env"] = ["GRAPEVINE_OVERLAY=staging"]
        self.engine.add("ours", self.labels)["Config"]["Env"] = ["GRAPEVINE_OVERLAY=demo"]
        self.follow()
        self.becomes(lambda: "label grapevine.overlay" in str(self.problems()), True)
        self.engine.add("marker", self.labels)
        self.becomes(self.listed, {"ours": "passing", "marker": "passing"})

    def test_a_crash_is_a_problem_until_its_container_is_removed(self):
        self.engine.status_when_gone = 500  # As Podman answers during a removal.
        container = self.engine.add(self.service, self.labels)
        self.follow()
        self.becomes(self.listed, {self.service: "passing"})
        self.engine.change(container, "exited")
        self.becomes(self.listed, {})
        said = f"container '{self.service}': it has crashed with exit code 137"
        self.becomes(lambda: said in " ".join(self.two.run("status")[1].split()), True)
        self.engine.remove(container)
        self.becomes(self.problems, {})

    def test_events_arrive_from_an_engine_whose_clock_is_behind(self):
        self.engine.seconds_behind = 7200
        self.engine.is_list_empty = True  # So only an event can tell.
        self.follow()
        self.becomes(lambda: len(self.engine.streams), 1)
        self.engine.add("late", self.labels)
        self.becomes(self.listed, {"late": "passing"})

    def test_a_restart_changes_only_what_has_changed(self):
        self.engine.add("stays", self.labels)
        ending = self.engine.add("ends", self.labels)
        program = self.follow()
        self.becomes(self.listed, {"stays": "passing", "ends": "passing"})
        seen = Follower(self.two, f"service={self.service}")
        self.addCleanup(seen.close)
        program.terminate()
        self.assertEqual(program.wait(PATIENCE), OK)
        self.engine.change(ending, "exited")
        self.follow()
        self.becomes(self.listed, {"stays": "passing"})
        self.engine.end()
        self.becomes(lambda: list(self.problems()), [f"demo/{self.engine.socket}"])
        self.engine.add("new", self.labels)
        self.engine.listen()
        self.becomes(self.listed, {"stays": "passing", "new": "passing"})
        self.becomes(self.problems, {})
        self.becomes(lambda: "new:80" in str(seen.items), True)
        self.assertNotIn("stays:80", str(seen.items))

    def test_with_linger_nothing_outlives_the_program_for_long(self):
        self.engine.add("orphan", self.labels)
        program = self.follow("--linger", "1s")
        self.becomes(lambda: list(self.listed()), ["orphan"])
        self.becomes(lambda: "grapevine containers" in [
            view["check"]["name"]
            for view in self.ask("GET", "/local-services/orphan:80").json.get("checks", [])], True)
        program.kill()
        self.becomes(self.listed, {})

    def test_a_stop_counts_at_its_signal_and_a_drain_ends_with_its_container(self):
        name = self.service
        old = self.engine.add(name, self.labels, Created="2020-01-01T00:00:00Z")
        program = self.follow()
        self.becomes(self.listed, {name: "passing"})
        self.ask("PUT", f"/services/{name}:80/maintenance", {})
        self.engine.notify(old, "kill", signal="15")
        self.becomes(self.listed, {})
        self.engine.notify(old, "start")
        self.becomes(self.listed, {name: "maintenance"})
        self.engine.remove(old)
        self.becomes(self.listed, {})
        program.kill()
        self.engine.add(name, self.labels, Id="f" * 64, Created="2100-01-01T00:00:00Z")
        self.follow()
        self.becomes(self.listed, {name: "passing"})

    def test_a_daemon_that_was_away_gets_the_present_containers(self):
        three = self.enterContext(self.agent("three", *self.seed))
        ending = self.engine.add("before", self.labels)
        self.follow(daemon=three)
        self.becomes(self.listed, {"before": "passing"})
        three.kill()
        self.engine.change(ending, "exited")
        self.engine.add("after", self.labels)
        self.becomes(lambda: "waiting for the daemon" in self.log(), True)
        three.start()
        self.becomes(self.listed, {"after": "passing"})

    def test_only_a_process_in_the_cgroup_of_its_container_is_watched(self):
        if subprocess.run(["unshare", "-rm", "true"], check=False).returncode != 0:
            self.skipTest("it takes a mount namespace to show the program another cgroup")
        own, stranger = (self.enterContext(subprocess.Popen(["cat"], stdin=subprocess.PIPE))
                         for _ in range(2))
        container = self.engine.add("own", self.labels, pid=own.pid)
        self.engine.add("stranger", self.labels, pid=stranger.pid)
        (self.folder / "cgroup").write_text(f"0::/system.slice/docker-{container['Id']}.scope\n")
        mount = 'mount --bind "$0" "$1"; shift; exec "$@"'
        self.follow(prefix=("unshare", "-rm", "sh", "-ec", mount, self.folder / "cgroup",
                            f"/proc/{own.pid}/cgroup"))
        self.becomes(self.listed, {"own": "passing", "stranger": "passing"})
        for process in (stranger, own):
            process.kill()
            process.wait()
        self.becomes(self.listed, {"stranger": "passing"})

    def test_a_bad_container_is_named_and_costs_only_itself(self):
        bad, large, taken = (f"{self.service}-{name}" for name in ("bad", "large", "taken"))
        self.ask("PUT", f"/services/{taken}:80", {"name": "theirs"})
        containers = [
            self.engine.add(bad, {**self.labels, "grapevine.check": "http://db.example/"}),
            self.engine.add(large, {**self.labels, **{f"traefik.{n}": "x" * 4000 for n in "abc"}}),
            self.engine.add(taken, self.labels)]
        self.engine.add("good", self.labels)
        self.follow()
        self.becomes(self.listed, {"good": "passing"})
        self.becomes(lambda: len(self.problems()), 3)
        said = (f"container_failing: container '{bad}', label grapevine.check: a check can only "
                "ask the port of its container; write a path such as /health")
        self.assertIn(said, self.problems()[f"demo/{bad}"])
        self.becomes(lambda: said in self.log(), True)
        self.assertIn("shorten its tags", self.problems()[f"demo/{large}"])
        for container in containers:
            self.engine.remove(container)
        self.becomes(self.problems, {})
        self.assertEqual(self.ask("GET", f"/local-services/{taken}:80").json["service"]["name"],
                         "theirs")

    def test_a_check_asks_the_published_port_and_follows_no_redirect(self):
        asked = []

        class Redirecting(Handler):
            def do_GET(self):
                asked.append(self.path)
                self.send_response(302 if self.path == "/moved" else 200)
                self.send_header("Location", "/elsewhere")
                self.send_header("Content-Length", "0")
                self.end_headers()

        site = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Redirecting))
        threading.Thread(target=site.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(site.shutdown)
        for name in ("up", "moved"):
            self.engine.add(name, {**self.labels, "grapevine.check": f"/{name}"},
                            port=site.server_port)
        self.follow()
        self.becomes(self.listed, {"up": "passing", "moved": "critical"})
        self.assertEqual(set(asked), {"/up", "/moved"})

    def test_a_dry_run_says_what_would_be_listed_and_why_not(self):
        self.engine.add("good", {**self.labels, "traefik.enable": "true"})
        self.engine.add("plain", {})
        code, out, err = run("containers", "--dry-run", DOCKER_HOST=f"unix://{self.engine.socket}")
        self.assertEqual((code, out), (OK, f"""good
  'good:80' as '{self.service}' at this host, port 8080; its container is running
    tag traefik.enable=true
plain
  not listed: no label grapevine.name, nor SERVICE_NAME and a published port
"""), err)
        self.engine.add("bad", {**self.labels, "grapevine.prot": "80"})
        code, out, _ = run("containers", "--dry-run", CONTAINER_HOST=f"unix://{self.engine.socket}",
                           DOCKER_HOST="")
        self.assertEqual(code, FAILED)
        self.assertIn("did you mean port?", out)

    def test_mistakes_of_the_command_line_and_long_answers_are_refused(self):
        def code(*more, engine=self.engine.socket):
            return run("containers", "--dry-run", "--engine", engine, *more)[0]

        self.assertEqual(code(engine="tcp://127.0.0.1:1"), USAGE)
        self.assertEqual(code(engine=self.folder / "none"), UNREACHABLE)
        self.assertEqual([code("--linger", each) for each in ("999ms", "1s", "1h", "3600001ms")],
                         [USAGE, OK, OK, USAGE])
        self.engine.padded_bytes = ANSWER_BYTES_MAX
        self.assertEqual(code(), OK)
        self.engine.padded_bytes += 1
        self.assertEqual(code(), UNREACHABLE)
