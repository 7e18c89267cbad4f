"""An overlay on loopback with the service web, watched as docs/guide/alerts.md says."""

import http.server
import json
import re
import shutil
import signal
import threading
import time
import urllib.request
from collections.abc import Callable, Sequence
from typing import Any

from harness.agents import KEY, Agent
from harness.daemons import BINARY, CHECKOUT, Daemon, run
from harness.processes import Processes
from harness.waiting import PATIENCE, eventually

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


class WebAgent(Agent):
    """A daemon, and the program of its service."""

    def __init__(self, name: str, token: str, flags: list[str]) -> None:
        super().__init__("--name", name, "--overlay", "demo", "--key", KEY, *flags)
        self.address = next(ADDRESSES)
        self.web = Server((self.address, 0))
        self.web_url = f"http://{self.address}:{self.web.server_port}/"
        self.token_file = self.folder / "metrics.token"
        self.token_file.write_text(token)
        self.service_files = self.folder / "services.d"
        self.service_files.mkdir(mode=0o700)
        self.arguments += ["--services", str(self.service_files)]
        self.http_bind = f"{self.address}:0"
        # Over loopback a daemon would not ask for the token.
        self.arguments += ["--http-metrics", "token", "--http-metrics-token-file",
                           str(self.token_file), "--bind", f"{self.address}:0"]

    def keep_ports(self) -> None:
        self.http_bind = self.run_file["http"]
        self.arguments[-1] = self.run_file["overlays"]["demo"]

    def offer(self, needs: int, service: str = "web") -> None:
        answer = self.ask_overlay("PUT", f"/services/{service}", {
            "port": self.web.server_port, "needs": needs,
            "checks": [{"type": "http", "target": self.web_url}]})
        assert answer.status < 300, answer.text

    def start_program(self) -> None:
        self.web = Server((self.address, self.web.server_port))

    def stop_program(self) -> None:
        self.web.end()

    def serves(self) -> bool:
        try:
            DIRECT.open(self.web_url, timeout=PATIENCE).close()
        except OSError:
            return False
        return True

    def lose_power(self) -> None:
        # After a kill the machine would refuse datagrams, which one without power does not.
        self.process.send_signal(signal.SIGSTOP)
        self.stop_program()

    def shut_down(self) -> None:
        """As the packaged unit does when the machine shuts down."""
        self.stop_program()
        self.process.send_signal(signal.SIGPWR)
        eventually(lambda: "the machine shuts down" in self.log(), self.log)
        self.stop()

    def regain_power(self) -> None:
        self.start_program()
        self.process.send_signal(signal.SIGCONT)


def start_webhook(processes: Processes, daemon: Daemon, curlrc: str) -> None:
    """Returns when the handler of the example has run."""
    folder = daemon.folder / "render"
    shutil.copytree(CHECKOUT / "examples/alerts", folder)
    for path in (folder, *folder.iterdir()):
        path.chmod(0o700)
    (folder / "webhook.curlrc").write_text(f'{curlrc}\nnoproxy = "*"\n')
    processes.launch(f"render-{daemon.process.pid}", *daemon.prefix, BINARY, "render",
                     "--config", folder / "alerts.toml", "--state", folder / "state",
                     "--url", f"unix:{daemon.state}/api.sock")
    eventually((folder / "state/handler.alerts.json").exists, processes.logs, seconds=240)


class Watched(Processes):
    def __init__(self) -> None:
        super().__init__()
        self.webhook = Server(("127.0.0.1", 0))
        self.callback(self.webhook.end)
        self.messages = self.webhook.messages
        self.notifications = self.webhook.notifications
        self.hosts: dict[str, WebAgent] = {}
        self.prometheus = ""
        self.scrapes_programs = False
        self.firing: list[dict[str, str]] = []
        self.pages: list[dict[str, str]] = []  # An alert that fires again is here twice.

    def start(self, *names: str, needs: int, ephemeral: Sequence[str] = ()) -> None:
        token = run("keys", "generate")[1]
        (self.folder / "metrics.token").write_text(token)
        seeds: list[str] = []
        for name in names:
            host = WebAgent(name, token, seeds + ["--ephemeral"] * (name in ephemeral))
            self.callback(host.stop_program)
            self.callback(self.enter_context(host).kill)
            self.hosts[name] = host
            host.keep_ports()
            host.offer(needs)
            seeds += ["--seed", host.run_file["overlays"]["demo"]]
        self.start_prometheus()
        for name in WATCHERS:
            start_webhook(self, self.hosts[name],
                          f'url = "http://127.0.0.1:{self.webhook.server_port}/"')
        self.wait_for_instances(len(names))
        query = "query?query=instance_overlay:grapevine_members_reached:best"
        self.wait(lambda: len(self.ask(query)["result"]) == len(WATCHERS), "the scrapes")

    def listening_address(self, name: str) -> str:
        return eventually(lambda: re.search(r'"Listening on".* address=(\S+)\s', self.log(name)),
                          self.logs)[1]

    def start_alertmanager(self) -> str:
        route, = re.findall(r"^```text\n(route:.*?)^```", GUIDE, re.M | re.S)
        (self.folder / "alertmanager.yml").write_text(
            f"{route}receivers: [{{name: on-call, webhook_configs: "
            f"[{{url: 'http://127.0.0.1:{self.webhook.server_port}/'}}]}}]\n")
        self.launch("alertmanager", "prometheus-alertmanager",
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
                target = f"{self.hosts[name].address}:{self.hosts[name].web.server_port}"
                text += f"      - {{targets: ['{target}'], labels: {{instance: '{name}:9470'}}}}\n"
        text += ("alerting: {alertmanagers: [{static_configs: "
                 f"[{{targets: ['{self.start_alertmanager()}']}}]}}]}}\n")
        text = text.replace("/usr/share/grapevine", str(CHECKOUT / "packaging"))
        text = text.replace("/etc/prometheus", str(self.folder))
        for name in WATCHERS:
            text = text.replace(f"{name}:9470", self.hosts[name].http_bind)
        (self.folder / "prometheus.yml").write_text(text)
        self.launch("prometheus", "prometheus", f"--config.file={self.folder}/prometheus.yml",
                    f"--storage.tsdb.path={self.folder}/data", "--web.listen-address=127.0.0.1:0")
        eventually(lambda: "ready to receive" in self.log("prometheus"), self.logs)
        self.prometheus = self.listening_address("prometheus")

    def ask(self, path: str) -> Any:
        with DIRECT.open(f"http://{self.prometheus}/api/v1/{path}", timeout=PATIENCE) as answer:
            return json.load(answer)["data"]

    def note_pages(self) -> None:
        firing = [each["labels"] | {"since": each["activeAt"]}
                  for each in self.ask("alerts")["alerts"] if each["state"] == "firing"]
        self.pages += [each for each in firing if each not in self.firing]
        self.firing = firing

    def watch(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            time.sleep(1)
            self.note_pages()

    def wait(self, condition: Callable[[], object], what: str, seconds: float = 120) -> None:
        def holds() -> object:
            self.note_pages()
            return condition()

        eventually(holds, what, seconds, pause=1)

    def wait_for_instances(self, count: int, service: str = "web",
                           state: str = "available") -> None:
        self.wait(lambda: all(
            host.ask_overlay("GET", f"/status/services/{service}").json.get(state) == count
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
                 f"notifications: {self.notifications}", self.logs()]
        if alpha := self.hosts.get("alpha"):
            parts += [alpha.run(command)[1] for command in ("status", "history")]
        return "\n".join(parts)
