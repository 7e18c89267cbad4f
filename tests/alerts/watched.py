"""An overlay on loopback with the service web, watched as docs/guide/alerts.md says."""

import contextlib
import http.server
import json
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable, Sequence
from typing import Any

from harness.agents import KEY, Agent
from harness.daemons import BINARY, end_with_parent, environment, run
from harness.waiting import PATIENCE, eventually

CHECKOUT = pathlib.Path(__file__).resolve().parents[2]
GUIDE = (CHECKOUT / "docs/guide/alerts.md").read_text()
# The hosts that the guide scrapes. They also have the webhook.
WATCHERS = ("alpha", "beta")
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Server(http.server.ThreadingHTTPServer):
    """Answers GET, and keeps what the webhook example and Alertmanager post."""

    def __init__(self, address: tuple[str, int]) -> None:
        super().__init__(address, Answerer)
        self.messages: list[str] = []
        self.notifications: list[dict[str, str]] = []  # For each, the status by service or name.
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def end(self) -> None:
        self.shutdown()
        self.server_close()


class Answerer(http.server.BaseHTTPRequestHandler):
    server: Server

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        if "alerts" in body:
            self.server.notifications.append({
                each["labels"].get("service", each["labels"]["alertname"]): each["status"]
                for each in body["alerts"]})
        else:
            self.server.messages.append(body["text"])
        self.do_GET()

    def log_message(self, format: str, *args: object) -> None:
        pass


# Each host has its own address, so that nobody takes its ports while it is away.
ADDRESSES = iter([f"127.0.1.{number}" for number in range(1, 255)])


class Host:
    def __init__(self, name: str, token: str, flags: list[str]) -> None:
        self.address = next(ADDRESSES)
        self.program = Server((self.address, 0))
        self.url = f"http://{self.address}:{self.program.server_port}/"
        self.daemon = Agent("--name", name, "--overlay", "demo", "--key", KEY, *flags)
        self.token_file = self.daemon.folder / "metrics.token"
        self.token_file.write_text(token)
        self.service_files = self.daemon.folder / "services.d"
        self.service_files.mkdir(mode=0o700)
        self.daemon.arguments += ["--services", str(self.service_files)]
        self.daemon.http_bind = f"{self.address}:0"
        # Over loopback a daemon would not ask for the token.
        self.daemon.arguments += ["--http-metrics", "token", "--http-metrics-token-file",
                                  str(self.token_file), "--bind", f"{self.address}:0"]

    def keep_ports(self) -> None:
        self.daemon.http_bind = self.daemon.run_file["http"]
        self.daemon.arguments[-1] = self.daemon.run_file["overlays"]["demo"]

    def run(self, *words: object) -> None:
        code, _, errors = self.daemon.run(*words)
        assert code == 0, errors

    def register(self, needs: int, service: str = "web") -> None:
        answer = self.daemon.ask_overlay("PUT", f"/services/{service}", {
            "port": self.program.server_port, "needs": needs,
            "checks": [{"type": "http", "target": self.url}]})
        assert answer.status < 300, answer.text

    def start_program(self) -> None:
        self.program = Server((self.address, self.program.server_port))

    def stop_program(self) -> None:
        self.program.end()

    def serves(self) -> bool:
        try:
            DIRECT.open(self.url, timeout=PATIENCE).close()
        except OSError:
            return False
        return True

    def lose_power(self) -> None:
        # After a kill the machine would refuse datagrams, which one without power does not.
        self.daemon.process.send_signal(signal.SIGSTOP)
        self.stop_program()

    def shut_down(self) -> None:
        """As the packaged unit does when the machine shuts down."""
        self.stop_program()
        self.daemon.process.send_signal(signal.SIGPWR)
        eventually(lambda: "the machine shuts down" in self.daemon.log())
        self.daemon.stop()

    def regain_power(self) -> None:
        self.start_program()
        self.daemon.process.send_signal(signal.SIGCONT)


class Watched(contextlib.ExitStack):
    def __init__(self) -> None:
        super().__init__()
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory("-gv-alerts")))
        self.webhook = Server(("127.0.0.1", 0))
        self.callback(self.webhook.end)
        self.messages = self.webhook.messages
        self.notifications = self.webhook.notifications
        self.hosts: dict[str, Host] = {}
        self.prometheus = ""
        self.scrapes_programs = False
        self.firing: list[dict[str, str]] = []
        self.pages: list[dict[str, str]] = []  # An alert that fires again is here twice.

    def start(self, *names: str, needs: int, ephemeral: Sequence[str] = ()) -> None:
        token = run("keys", "generate")[1]
        (self.folder / "metrics.token").write_text(token)
        seeds: list[str] = []
        for name in names:
            host = Host(name, token, seeds + ["--ephemeral"] * (name in ephemeral))
            self.callback(host.stop_program)
            self.callback(self.enter_context(host.daemon).kill)
            self.hosts[name] = host
            host.keep_ports()
            host.register(needs)
            seeds += ["--seed", host.daemon.run_file["overlays"]["demo"]]
        self.start_prometheus()
        states = [self.start_renderer(name) for name in WATCHERS]
        self.wait(lambda: all(state.exists() for state in states), "the renderers")
        self.wait_for_instances(len(names))
        query = "query?query=instance_overlay:grapevine_members_reached:best"
        self.wait(lambda: len(self.ask(query)["result"]) == len(WATCHERS), "the scrapes")

    def spawn(self, name: str, *command: str | pathlib.Path) -> subprocess.Popen[bytes]:
        with (self.folder / f"{name}.log").open("w") as file:
            process = subprocess.Popen(command, stdout=file, stderr=file, env=environment(),
                                       preexec_fn=end_with_parent)
        self.callback(self.enter_context(process).kill)
        return process

    def listening_address(self, name: str) -> str:
        log = self.folder / f"{name}.log"
        found = eventually(lambda: re.findall(r'"Listening on".* address=(\S+)\s', log.read_text()))
        assert found, log.read_text()
        return str(found[0])

    def start_alertmanager(self) -> str:
        route, = re.findall(r"^```text\n(route:.*?)^```", GUIDE, re.M | re.S)
        (self.folder / "alertmanager.yml").write_text(
            f"{route}receivers: [{{name: on-call, webhook_configs: "
            f"[{{url: 'http://127.0.0.1:{self.webhook.server_port}/'}}]}}]\n")
        self.spawn("alertmanager", "prometheus-alertmanager",
                   f"--config.file={self.folder}/alertmanager.yml",
                   f"--storage.path={self.folder}/alertmanager", "--cluster.listen-address=",
                   "--web.listen-address=127.0.0.1:0")
        return self.listening_address("alertmanager")

    def start_prometheus(self) -> None:
        text, = re.findall(r"^```text\n(rule_files:.*?)^```", GUIDE, re.M | re.S)
        if self.scrapes_programs:
            text = text.replace("job_name: grapevine", "job_name: mesh")
            text += "  - job_name: web\n    scrape_interval: 15s\n    static_configs:\n"
            for name in WATCHERS:
                target = f"{self.hosts[name].address}:{self.hosts[name].program.server_port}"
                text += f"      - {{targets: ['{target}'], labels: {{instance: '{name}:9470'}}}}\n"
        text += ("alerting: {alertmanagers: [{static_configs: "
                 f"[{{targets: ['{self.start_alertmanager()}']}}]}}]}}\n")
        text = text.replace("/usr/share/grapevine", str(CHECKOUT / "packaging"))
        text = text.replace("/etc/prometheus", str(self.folder))
        for name in WATCHERS:
            text = text.replace(f"{name}:9470", self.hosts[name].daemon.http_bind)
        (self.folder / "prometheus.yml").write_text(text)
        self.spawn("prometheus", "prometheus", f"--config.file={self.folder}/prometheus.yml",
                   f"--storage.tsdb.path={self.folder}/data", "--web.listen-address=127.0.0.1:0")
        log = self.folder / "prometheus.log"
        eventually(lambda: "ready to receive" in log.read_text(), log.read_text)
        self.prometheus = self.listening_address("prometheus")

    def start_renderer(self, name: str) -> pathlib.Path:
        """Returns the file that shows that its handler has run."""
        folder = self.folder / name
        shutil.copytree(CHECKOUT / "examples/alerts", folder)
        for path in (folder, *folder.iterdir()):
            path.chmod(0o700)
        (folder / "webhook.curlrc").write_text(
            f'url = "http://127.0.0.1:{self.webhook.server_port}/"\nnoproxy = "*"\n')
        self.spawn(f"render-{name}", BINARY, "render", "--config", folder / "alerts.toml",
                   "--state", folder / "state",
                   "--url", f"unix:{self.hosts[name].daemon.state}/api.sock")
        return folder / "state/handler.alerts.json"

    def ask(self, path: str) -> Any:
        with DIRECT.open(f"http://{self.prometheus}/api/v1/{path}", timeout=PATIENCE) as answer:
            return json.load(answer)["data"]

    def watch(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            time.sleep(1)
            firing = [each["labels"] | {"since": each["activeAt"]}
                      for each in self.ask("alerts")["alerts"] if each["state"] == "firing"]
            self.pages += [each for each in firing if each not in self.firing]
            self.firing = firing

    def wait(self, condition: Callable[[], object], what: str,
             seconds: float = 2 * PATIENCE) -> None:
        end = time.monotonic() + seconds
        while not condition():
            assert time.monotonic() < end, f"waited {seconds} s for {what}"
            self.watch(1)

    def wait_for_instances(self, count: int, service: str = "web",
                           state: str = "available") -> None:
        self.wait(lambda: all(
            host.daemon.ask_overlay("GET", f"/status/services/{service}").json.get(state) == count
            for host in self.hosts.values()), f"{count} instances of {service} that are {state}")

    def expect(self, alerts: list[str], beginnings: list[str]) -> None:
        """All pages and messages since the start."""
        for rule in self.ask("rules")["groups"][0]["rules"]:
            assert rule["health"] == "ok", rule
        assert [page["alertname"] for page in self.pages] == alerts, f"expected {alerts}"
        assert len(self.messages) == len(beginnings), f"expected {beginnings}"
        assert all(map(str.startswith, self.messages, beginnings)), f"expected {beginnings}"

    def describe(self) -> str:
        parts = [f"pages: {self.pages}", f"messages: {self.messages}",
                 f"notifications: {self.notifications}"]
        parts += [f"{log.name}:\n{log.read_text()}" for log in self.folder.glob("render-*.log")]
        if alpha := self.hosts.get("alpha"):
            parts += [alpha.daemon.run(command)[1] for command in ("status", "history")]
        return "\n".join(parts)
