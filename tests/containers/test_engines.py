"""`grapevine containers` with a real engine, Compose, Traefik and Caddy, on three hosts.

`./dev test containers` runs this, as root. Each host has its own network, mounts and engine.

    GRAPEVINE_ENGINE=docker   runs the dockerd of the path in the place of Podman
    GRAPEVINE_COMPOSE=PATH    runs this program in the place of docker-compose
    GRAPEVINE_TIMED=1         also judges the times that it prints
    GV_REWRITE=1              records the engine's answers for tests/system/test_containers.py
"""

import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any

import pytest

from harness.agents import KEY
from harness.claims import TIMED, check, tell
from harness.daemons import BINARY, CHECKOUT, SLOW_DEATHS, Daemon
from harness.networks import Namespace, Network
from harness.processes import Processes
from harness.waiting import PATIENCE, Failed, becomes, eventually

pytestmark = [pytest.mark.isolated, pytest.mark.timeout(1200)]

ENGINE = os.environ.get("GRAPEVINE_ENGINE", "podman")
COMPOSE = os.environ.get("GRAPEVINE_COMPOSE", "docker-compose")
EXAMPLE = CHECKOUT / "examples/containers"
TRAEFIK = CHECKOUT / "build/clients/programs/bin/traefik"
BUSYBOX = shutil.which("busybox") or "busybox"
ANSWERS = CHECKOUT / "tests/system/engine_answers.json"
SERVER = ("busybox", "sh", "-c", "mkdir -p /www; hostname > /www/index.html; exec httpd -f -h /www")
# Podman's default limits may be above what this machine allows.
PODMAN = """[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
compat_api_enforce_docker_hub = false
[network]
network_config_dir = "/run/networks"
"""
STORAGE = '[storage]\ndriver = "vfs"\ngraphroot = "/var/lib/storage"\nrunroot = "/run/storage"\n'
# Hides the sockets and the state of this machine's engines. {0} is the folder of the host.
MOUNTS = """for folder in /run /var/lib /dev/shm; do mount -t tmpfs none $folder; done
mount -t overlay -o lowerdir=/etc,upperdir={0}/etc,workdir={0}/work none /etc
rm -f /etc/resolv.conf; echo nameserver 127.0.0.1 > /etc/resolv.conf"""


def get(server: pathlib.Path | tuple[str, int], path: str, host: str = "localhost",
        seconds: float = PATIENCE) -> tuple[int, str]:
    """The status is 0 if there is no answer."""
    connection = http.client.HTTPConnection(host)
    is_local = isinstance(server, pathlib.Path)
    connection.sock = socket.socket(socket.AF_UNIX if is_local else socket.AF_INET)
    with contextlib.closing(connection):
        try:
            connection.sock.settimeout(seconds)
            connection.sock.connect(server if isinstance(server, tuple) else str(server))
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode().strip()
        except (OSError, http.client.HTTPException) as failure:
            return 0, str(failure)


class EngineHost(Processes):
    def boot(self, lan: Network, flags: tuple[str, ...]) -> None:
        self.socket = self.folder / "engine.sock"
        for name in ("etc", "work"):
            (self.folder / name).mkdir()
        for name, text in (("containers.conf", PODMAN), ("storage.conf", STORAGE),
                           ("daemon.json", "{}")):
            (self.folder / name).write_text(text)
        self.variables.update(DOCKER_HOST=f"unix://{self.socket}",
                              CONTAINERS_CONF=f"{self.folder}/containers.conf",
                              CONTAINERS_STORAGE_CONF=f"{self.folder}/storage.conf")
        self.namespace = lan.attach(Namespace("--mount", script=MOUNTS.format(self.folder)))
        self.address = self.namespace.address
        self.prefix = [*self.namespace.enter_all, "env", f"--chdir={os.getcwd()}"]
        self.daemon = self.enter_context(Daemon(
            "--name", f"host{lan.cables}", "--overlay", "demo", "--key", KEY,
            "--seed", "192.0.2.1:9471", "--bind", f"{self.address}:9471",
            "--consul-bind", "127.0.0.1:8500", "--dns-bind", "127.0.0.1:8600", *flags,
            prefix=self.prefix))

    def start_engine(self) -> None:
        command = ["podman", "system", "service", "--time=0", f"unix://{self.socket}"]
        if ENGINE == "docker":
            command = ["dockerd", f"--host=unix://{self.socket}", "--storage-driver=vfs",
                       f"--config-file={self.folder}/daemon.json", "--live-restore"]
        self.engine = self.launch("engine", *command)
        eventually(lambda: get(self.socket, "/_ping")[0] == 200,
                   lambda: f"the engine does not answer: {self.log('engine')}")

    def follow(self, *prefix: str) -> None:
        self.program = self.launch("containers", *prefix, BINARY, "containers", "--engine",
                                   self.socket, "--url", f"unix:{self.daemon.state}/api.sock")

    def add_image(self, name: str, program: str | pathlib.Path, *flags: str) -> None:
        """Of one program, without a registry."""
        with tempfile.TemporaryDirectory() as root:
            copy = pathlib.Path(root, "bin", pathlib.Path(program).name)
            copy.parent.mkdir()
            shutil.copy(program, copy)
            # Traefik needs only the loader, and ldd does not name that for it.
            linked = self.run("ldd", BUSYBOX, "/bin/true", codes=(0, 1))
            for library in re.findall(r"(/\S+) \(0x", linked):
                self.run("install", "-D", library, root + os.path.normpath(library))
            if copy.name == "busybox":
                for command in ("sh", "httpd", "hostname", "mkdir", "test", "touch", "rm"):
                    copy.with_name(command).symlink_to("busybox")
            self.run("tar", "-C", root, "-cf", "/run/image.tar", ".")
        self.run(ENGINE, "import", "--change=ENV PATH=/bin", *flags, "/run/image.tar", name)

    def start(self, name: str, *flags: str) -> None:
        self.run(ENGINE, "run", "--detach", "--pull=never", f"--name={name}", f"--hostname={name}",
                 *flags, *SERVER)

    def inspect(self, name: str) -> Any:
        return json.loads(get(self.socket, f"/containers/{name}/json")[1])

    def kill(self, name: str) -> float:
        """Without the engine. Returns when."""
        pid = int(self.run(ENGINE, "inspect", "--format={{.State.Pid}}", name))
        assert pid > 1, f"{name} does not run"
        now = time.monotonic()
        os.kill(pid, signal.SIGKILL)
        return now

    def remove_containers(self) -> None:
        def are_gone() -> bool:
            if names := self.run(ENGINE, "ps", "--all", "--quiet").split():
                # Podman ends with 2 if a container exits by itself at that moment.
                self.run(ENGINE, "rm", "--force", *(["--time=0"] * (ENGINE == "podman")), *names,
                         codes=(0, 2))
            return not names

        eventually(are_gone, lambda: self.run(ENGINE, "ps", "--all"))

    def ask(self, path: str) -> Any:
        status, text = get(self.daemon.state / "api.sock", f"/v1/overlays/demo/{path}")
        return json.loads(text) if status == 200 else {}

    def listed(self, service: str = "web") -> dict[str, str]:
        answer = self.ask(f"services/{service}")
        return {one["id"].partition(":")[0]: one["status"]
                for one in answer.get("instances", []) + answer.get("missing", [])}


@contextlib.contextmanager
def three_hosts(engines: int, *flags: str) -> Iterator[list[EngineHost]]:
    """The first ones have an engine. The test itself is in their network too."""
    with Network() as lan, contextlib.ExitStack() as stack:
        subprocess.run(["sh", "-ec", f"ip link add lan type veth peer name test netns {lan.pid}; "
                        "ip address add 192.0.2.100/24 dev lan; ip link set lan up"], check=True)
        lan.ip("link", "set", "test", "master", "bridge", "up")
        hosts = [stack.enter_context(EngineHost()) for _ in range(3)]
        for host in hosts:
            host.boot(lan, flags)
        for host in hosts[:engines]:
            host.start_engine()
            host.add_image("busybox", BUSYBOX)
            host.follow()
        try:
            yield hosts
        except Exception:
            print(*(host.logs() for host in hosts), hosts[1].daemon.run("status")[1], sep="\n")
            raise
        finally:
            for host in hosts[:engines]:
                if host.engine.poll() is not None:
                    host.start_engine()
                host.remove_containers()


def everywhere(hosts: list[EngineHost], claim: str, **statuses: str) -> None:
    becomes(lambda: [host.listed() for host in hosts], [statuses] * len(hosts), claim)


def record(host: EngineHost, name: str, states: dict[str, Any]) -> None:
    """Only the parts that describe the container, and not this machine."""
    inspected = host.inspect(name)
    kept = {key: inspected[key] for key in ("Id", "Name", "State", "Config", "NetworkSettings")}
    kept["HostConfig"] = {"NetworkMode": inspected["HostConfig"]["NetworkMode"]}
    events = get(host.socket, f"/events?since=1&until={int(time.time()) + 1}")[1].splitlines()
    answers = json.loads(ANSWERS.read_text()) if ANSWERS.exists() else {}
    answers[ENGINE] = {
        "version": json.loads(get(host.socket, "/version")[1])["Version"], "inspected": kept,
        "listed": json.loads(get(host.socket, "/containers/json")[1])[0], "states": states,
        "event": next(one for one in map(json.loads, events) if one["Action"] == "start")}
    ANSWERS.write_text("{\n" + ",\n".join(
        f' "{engine}": {{\n' + ",\n".join(f'  "{key}": {json.dumps(part)}'
                                          for key, part in parts.items()) + "\n }"
        for engine, parts in sorted(answers.items())) + "\n}\n")


WEB = ("--publish=80", "--label=grapevine.name=web")


def test_the_lists_follow_the_life_of_a_container() -> None:
    with three_hosts(1, *SLOW_DEATHS) as hosts:
        host, states = hosts[0], {}

        def reaches(state: str, claim: str, **statuses: str) -> None:
            everywhere(hosts, claim, **statuses)
            states[state] = host.inspect("c1")["State"]

        def set_health(*command: str) -> None:
            host.run(ENGINE, "exec", "c1", *command)
            if ENGINE == "podman":  # Its timers need systemd.
                host.run("podman", "healthcheck", "run", "c1", codes=(0, 1))

        # Docker runs the check itself, and would find the container unhealthy at once.
        host.start("c1", *WEB, "--health-cmd=test -e /www/well", "--health-retries=1",
                   *(["--health-interval=1s", "--health-start-period=1h"] * (ENGINE == "docker")))
        reaches("starting", "it is not available before its first health check", c1="starting")
        set_health("touch", "/www/well")
        reaches("healthy", "a healthy container is listed on all hosts", c1="passing")
        [instance] = hosts[2].ask("services/web")["instances"]
        check(get((instance["address"], instance["port"]), "/") == (200, "c1"),
              "it answers at the listed address and port", instance)
        host.run(ENGINE, "pause", "c1")
        reaches("paused", "a paused one is not available", c1="critical")
        host.run(ENGINE, "unpause", "c1")
        everywhere(hosts, "it is available when it goes on", c1="passing")
        set_health("rm", "/www/well")
        reaches("unhealthy", "an unhealthy one is not available", c1="critical")
        host.run(ENGINE, "stop", "-t", "0", "c1")
        reaches("exited", "a stopped one is gone")
        host.run(ENGINE, "start", "c1")
        set_health("touch", "/www/well")
        everywhere(hosts, "it returns at its next start", c1="passing")
        if os.environ.get("GV_REWRITE") == "1":
            record(host, "c1", states)
        host.run(ENGINE, "kill", "c1")
        everywhere(hosts, "a killed one is gone")


def test_crashes_are_problems_and_other_ends_are_not() -> None:
    with three_hosts(1, *SLOW_DEATHS) as hosts:
        host = hosts[0]
        names = ("stopped", "removed", "killed")
        for name in names:
            host.run(ENGINE, "run", "--detach", "--pull=never", f"--name={name}", *WEB, "busybox",
                     "sh", "-c", "httpd -f & wait")
        everywhere(hosts, "three are listed", **dict.fromkeys(names, "passing"))
        host.run(ENGINE, "kill", "--signal=HUP", "killed")
        pid = host.inspect("stopped")["State"]["Pid"]
        stop = host.launch("stop", ENGINE, "stop", "-t", "8", "stopped")
        everywhere(hosts, "a reload is no stop", removed="passing", killed="passing")
        check(os.path.exists(f"/proc/{pid}"), "a stop counts before the process ends")
        stop.wait()
        host.run(ENGINE, "rm", "--force", *(["--time=0"] * (ENGINE == "podman")), "removed")
        host.run(ENGINE, "kill", "killed")
        host.run(ENGINE, "run", "--detach", "--pull=never", "--name=loop", "--restart=always", *WEB,
                 "busybox", "sh", "-c", "busybox sleep 1; exit 3")
        becomes(lambda: sorted(set(re.findall(
            r"'(\w+)': it has crashed with exit code (\d+)",
            " ".join(hosts[1].daemon.run("status")[1].split())))),
            [("killed", "137"), ("loop", "3")], "another host names the crashes")
        host.program.kill()
        host.program.wait()
        earlier = len(host.log("containers"))
        host.follow()
        becomes(lambda: set(re.findall(
            r"'(\w+)': it has crashed", host.log("containers")[earlier:])), {"killed", "loop"},
            "they are found again after a restart of the program")
        named = set(re.findall(r"container_failing: container '(\w+)'", host.log("containers")))
        check(named == {"killed", "loop"}, "the others never were a problem", named)
        host.remove_containers()
        becomes(lambda: hosts[1].daemon.run("status")[0], 0, "they end with their containers")


def test_a_crash_under_rm_is_a_crash() -> None:
    with three_hosts(1, *SLOW_DEATHS) as hosts:
        host = hosts[0]

        def start(name: str, script: str) -> None:
            host.run(ENGINE, "run", "--detach", "--rm", "--pull=never", f"--name={name}",
                     "--publish=80", f"--label=grapevine.name={name}", "busybox", "sh", "-c",
                     script)

        for name in ("stopped", "removed", "late"):
            start(name, "trap 'exit 3' HUP; httpd -f & wait")
            becomes(lambda: host.listed(name), {name: "passing"})
        host.run(ENGINE, "stop", "-t", "1", "stopped")
        host.run(ENGINE, "rm", "--force", *(["--time=0"] * (ENGINE == "podman")), "removed")
        start("done", "exit 0")
        start("early", "exit 4")
        host.run(ENGINE, "kill", "--signal=HUP", "late")
        becomes(lambda: set(re.findall(
            r"'(\w+)': it has crashed with exit code (\d+), and the engine has removed it",
            " ".join(hosts[1].daemon.run("status")[1].split()))), {("early", "4"), ("late", "3")},
            "another host names the crashes, and no other end")


def test_each_kind_of_network_gives_an_address_that_works_or_a_cure() -> None:
    with three_hosts(1, *SLOW_DEATHS) as hosts:
        host = hosts[0]
        own = ("--label=grapevine.name=web", "--label=grapevine.port=80",
               "--label=grapevine.check=/")
        host.start("named", *own, f"--publish={host.address}:8081:80")
        host.start("shared", *own, "--network=host")
        host.run(ENGINE, "network", "create", "--subnet=198.51.100.0/24", "routed")
        host.start("routed", *own, "--network=routed", "--label=grapevine.network=routed")
        host.start("hidden", *own)
        host.start("loopback", *own, "--publish=127.0.0.1:8082:80")
        host.start("old", "--publish=8083:80", "--publish=81", "--env=SERVICE_80_NAME=web",
                   "--env=SERVICE_80_CHECK_HTTP=/")
        everywhere(hosts, "their checks pass",
                   **dict.fromkeys(("named", "shared", "routed", "old"), "passing"))
        found = {(one["address"], one["port"]) for one in hosts[1].ask("services/web")["instances"]}
        check(found == {(host.address, 8081), (host.address, 80), ("198.51.100.2", 80),
                        (host.address, 8083)}, "each has its address and port", found)
        becomes(lambda: [
            text in " ".join(hosts[1].daemon.run("status")[1].split())
            for text in ("not published", "on loopback only")], [True, True],
            "another host names those that it cannot reach")


def answers(host: EngineHost) -> list[str]:
    """Of each available instance."""
    return sorted(get((one["address"], one["port"]), "/", seconds=2)[1]
                  for one in host.ask("services/web").get("instances", []))


def says(host: EngineHost, text: str) -> bool:
    return text in " ".join(host.daemon.run("status")[1].split())


def test_shared_and_changing_networks_are_followed() -> None:
    with three_hosts(1, *SLOW_DEATHS) as hosts:
        host, label = hosts[0], "--label=grapevine.name=web"
        run = (ENGINE, "run", "--detach", "--pull=never")
        idle = ("busybox", "sh", "-c", "trap 'exit 0' TERM; busybox sleep 1d & wait")
        guest = (*SERVER[:-1], SERVER[-1].replace("hostname", "echo guest"))

        def serve(claim: str, *names: str) -> None:
            becomes(lambda: answers(hosts[1]), list(names), claim)

        host.run(*run, "--name=owner", "--publish=80", *idle)
        host.run(*run, "--name=guest", "--network=container:owner", label, *guest)
        serve("a shared network has the ports of its owner", "guest")
        check("'guest:80' as" in host.run(BINARY, "containers", "--engine", host.socket,
                                          "--dry-run"), "a dry run agrees")
        host.run(ENGINE, "stop", "owner")
        host.run(ENGINE, "start", "owner")
        eventually(lambda: says(hosts[1], "or restarted"), "a restart of the owner is named")
        serve("and takes it out")
        host.run(ENGINE, "restart", "-t", "1", "guest")
        serve("the cure works", "guest")
        host.run(ENGINE, "rm", "--force", *(["--time=0"] * (ENGINE == "podman")), "guest")
        serve("")
        if ENGINE == "podman":
            host.run("podman", "pod", "create", "--name=pod", "--publish=8080:80")
            host.run(*run, "--pod=pod", label, *guest)
            serve("a pod publishes the port", "guest")
            host.run("podman", "pod", "rm", "--force", "--time=0", "pod")

        host.run(ENGINE, "network", "create", "side")
        host.start("moved", *WEB, "--network=side")
        serve("", "moved")
        host.run(ENGINE, "network", "disconnect", "side", "moved")
        everywhere(hosts, "a disconnected one is gone")
        host.run(ENGINE, "network", "connect", "side", "moved")
        serve("it returns with its network", "moved")

        host.run(ENGINE, "network", "create", "--driver=macvlan", "--opt=parent=lan",
                 "--subnet=192.0.2.0/24", "--gateway=192.0.2.100", "direct")
        host.start("direct", label, "--network=direct", "--ip=192.0.2.50", "--expose=80",
                   "--label=grapevine.network=direct")
        host.start("alone", label, "--network=none", "--label=grapevine.port=80")
        host.start("unknown", label, "--network=host")
        becomes(lambda: [
            says(hosts[1], text) for text in ("in no network", "nor exposes a port")], [True, True],
            "those without network or port are named")
        serve("one in macvlan has its own address", "direct", "moved")


def test_a_killed_container_is_gone_everywhere_at_once() -> None:
    with three_hosts(1, *SLOW_DEATHS) as hosts:
        times = []
        hosts[0].start("c1", *WEB)
        for _ in range(10):
            everywhere(hosts, "", c1="passing")
            killed_at = hosts[0].kill("c1")
            eventually(lambda: not any(host.listed() for host in hosts), "it is gone", pause=0.001)
            times.append(time.monotonic() - killed_at)
            hosts[0].run(ENGINE, "wait", "c1")
            hosts[0].run(ENGINE, "restart", "c1")
        tell(f"from SIGKILL to gone on three hosts: median {statistics.median(times) * 1000:.0f} "
             f"ms, at most {max(times) * 1000:.0f} ms, of {len(times)}")
        check(max(times) < (0.5 if TIMED else PATIENCE), "it was gone each time", times)


def passing(*numbers: int) -> dict[str, str]:
    return {f"c{number}": "passing" for number in numbers}


def test_the_lists_are_right_after_each_restart() -> None:
    with three_hosts(1, *SLOW_DEATHS) as hosts:
        host = hosts[0]
        for name in passing(1, 2, 3, 4):
            host.start(name, *WEB)
        everywhere(hosts, "four are listed", **passing(1, 2, 3, 4))
        pid = host.inspect("c2")["State"]["Pid"]
        host.engine.terminate()
        host.engine.wait()
        eventually(lambda: "container_engine_failing" in host.log("containers"))
        os.kill(pid, signal.SIGKILL)
        everywhere(hosts, "without the engine, what runs stays and what ends is gone",
                   **passing(1, 3, 4))
        host.start_engine()
        host.start("c5", *WEB)
        everywhere(hosts, "the engine is followed again", **passing(1, 3, 4, 5))

        host.program.kill()
        host.kill("c3")
        host.follow()
        everywhere(hosts, "after a restart of the program", **passing(1, 4, 5))

        host.daemon.stop()
        host.kill("c4")
        host.start("c6", *WEB)
        host.daemon.start()
        everywhere(hosts, "after a restart of the daemon", **passing(1, 5, 6))

        host.program.terminate()
        host.follow("unshare", "--pid", "--mount-proc", "--kill-child")
        eventually(lambda: "only the engine reports" in host.log("containers"))
        host.kill("c5")
        everywhere(hosts, "in another pid namespace, events do the work", **passing(1, 6))
        host.program.kill()
        eventually(lambda: says(hosts[1], "grapevine-containers"), "its absence is a problem")
        everywhere(hosts, "and the containers stay", **passing(1, 6))
        host.follow()
        becomes(lambda: says(hosts[1], "grapevine-containers"), False, "that ends at its return")


def failing_seconds(proxy: tuple[str, int], since: float) -> float:
    """Until the last failed request, at ten a second, before 45 in a row have passed."""
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        sent: list[tuple[float, concurrent.futures.Future[tuple[int, str]]]] = []
        while time.monotonic() < since + 3 * PATIENCE:
            sent.append((time.monotonic(), pool.submit(get, proxy, "/", "web.example.com", 1)))
            failed = [at for at, one in sent if one.done() and one.result()[0] != 200]
            last = max(failed, default=since)
            if sum(at > last and one.done() for at, one in sent) >= 45:
                return last - since
            time.sleep(0.1)
    raise Failed(f"requests to {proxy} still fail")


def start_other_proxies(host: EngineHost) -> dict[str, int]:
    """Caddy with the example's file, and both proxies without its settings. Returns their ports."""
    (host.folder / "dnsmasq.conf").write_text(
        host.run(BINARY, "dns", "setup", "dnsmasq", "--state", host.daemon.state))
    host.launch("dnsmasq", "dnsmasq", "--no-daemon", "--no-resolv", "--bind-interfaces",
                "--listen-address=127.0.0.1", f"--conf-file={host.folder}/dnsmasq.conf")
    recipe = (EXAMPLE / "Caddyfile").read_text()
    for name, text in (("caddy", recipe),
                       ("plain", recipe.replace("refresh 250ms", "").replace("8080", "8081"))):
        (host.folder / name).write_text("{\n\tadmin off\n}\n" + text)
        host.launch(name, "caddy", "run", "--adapter=caddyfile", f"--config={host.folder / name}")
    host.launch("traefik", TRAEFIK, "--global.checkNewVersion=false",
                "--entryPoints.web.address=:8001", "--providers.consulCatalog=true")
    return {"Caddy": 8080, "Traefik with its defaults": 8001, "Caddy with its defaults": 8081}


def test_proxies_route_to_the_containers_of_the_compose_example() -> None:
    guide = (CHECKOUT / "docs/guide/containers.md").read_text()
    check(all((EXAMPLE / name).read_text() in guide for name in ("traefik.yml", "Caddyfile")),
          "the guide shows the recipes of the example")
    with three_hosts(3) as hosts:
        front = hosts[0]

        def pages(port: int, site: str = "web.example.com") -> set[str]:
            answers = [get((front.address, port), "/", site) for _ in range(30)]
            return {text if status == 200 else "failed" for status, text in answers}

        compose = (COMPOSE, "--file", EXAMPLE / "compose.yaml")
        front.add_image("traefik:v3.7", TRAEFIK, '--change=ENTRYPOINT ["/bin/traefik"]')
        front.run(*compose, "--profile", "proxy", "up", "-d")
        for host in hosts[1:]:
            host.run(*compose, "up", "-d")
        becomes(lambda: [one["status"] for one in front.ask("services/web").get(
            "instances", [])], ["passing"] * 3)
        names = {one["metadata"]["container"] for one in front.ask("services/web")["instances"]}
        proxies = {"Traefik": 8000, **start_other_proxies(front)}
        for name, port in proxies.items():
            becomes(lambda: pages(port), names, f"{name} uses the containers of three hosts")

        sites = [f"shop-{number}.example.com" for number in range(100)]
        rule = " || ".join(f"Host(`{site}`)" for site in sites)
        hosts[1].start("shop", "--publish=80", "--label=grapevine.name=shop",
                       "--label=traefik.enable=true",
                       f"--label=traefik.http.routers.shop.rule={rule}",
                       "--label=traefik.http.services.shop.loadbalancer.server.port=80")
        started_at = time.monotonic()
        becomes(lambda: get((front.address, 8000), "/", sites[-1]), (200, "shop"),
                f"Traefik routes to a new one on another host, by a rule of {len(rule)} bytes")
        tell(f"{time.monotonic() - started_at:.2f} s after the engine has started it")

        hosts[2].namespace.shell("nft 'add table inet t; " + "".join(
            f"add chain inet t {hook} {{ type filter hook {hook} priority -400; policy drop; }}; "
            for hook in ("prerouting", "output")) + "'")
        silent_at = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(len(proxies)) as pool:
            times = dict(zip(proxies, pool.map(
                lambda port: failing_seconds((front.address, port), silent_at), proxies.values())))
        for name, seconds in times.items():
            tell(f"a host falls silent: {name} fails requests for {seconds:.1f} s")
        check(max(times["Traefik"], times["Caddy"]) < (3 if TIMED else 30),
              "both recipes stop using it", times)
        hosts[2].namespace.shell("nft delete table inet t")


@contextlib.contextmanager
def traffic(front: EngineHost, what: str, may_fail: bool = False) -> Iterator[None]:
    """Up to 50 requests a second through Traefik, without retries."""
    def ask() -> tuple[int, str]:
        return get((front.address, 8000), "/", "web.example.com", 2 if may_fail else PATIENCE)

    def send() -> list[tuple[int, str]]:
        results = [ask()]
        while not done.wait(0.02):
            results.append(ask())
        return results

    # Ten in a row reach each server that Traefik has.
    eventually(lambda: all(ask()[0] == 200 for _ in range(10)))
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        sent = pool.submit(send)
        try:
            yield
        finally:
            done.set()
    failed = [one for one in sent.result() if one[0] != 200]
    check(may_fail or not failed, f"{what}: {len(failed)} of {len(sent.result())} requests failed",
          failed[:10])


@contextlib.contextmanager
def compose_hosts(engines: int) -> Iterator[list[EngineHost]]:
    """The example runs on the first ones, and Traefik on the last."""
    with three_hosts(engines, *SLOW_DEATHS) as hosts:
        settings = hosts[2].folder / "traefik.yml"
        settings.write_text("global: {checkNewVersion: false}\n"
                            + (EXAMPLE / "traefik.yml").read_text())
        hosts[2].launch("traefik", TRAEFIK, f"--configFile={settings}")
        for host in hosts[:engines]:
            (host.folder / "bin").mkdir()
            (host.folder / "bin/grapevine").symlink_to(pathlib.Path(BINARY).resolve())
            host.variables.update(
                COMPOSE_FILE=str(EXAMPLE / "compose.yaml"), COMPOSE=COMPOSE, ENGINE=ENGINE,
                GRAPEVINE_URL=f"unix:{host.daemon.state}/api.sock",
                PATH=f"{host.folder}/bin:{host.variables['PATH']}")
            host.run(COMPOSE, "up", "-d")
        lists_are_true(hosts, engines)
        yield hosts


def lists_are_true(hosts: list[EngineHost], count: int) -> None:
    """Each host lists that many, and each answers as the container that it is said to be."""
    def judge(host: EngineHost) -> tuple[int, list[Any], bool]:
        listed = host.ask("services/web")
        ids = sorted(one["metadata"]["container"] for one in listed.get("instances", []))
        return len(ids), listed.get("missing", []), answers(host) == ids

    becomes(lambda: [judge(host) for host in hosts], [(count, [], True)] * len(hosts))


def check_no_alarm(hosts: list[EngineHost]) -> None:
    becomes(lambda: hosts[2].daemon.run("status")[0], 0, "all is well")
    # A false crash would be reported before this true one.
    hosts[0].run(ENGINE, "run", "--detach", "--pull=never", "--name=marker", "--publish=80",
                 "--label=grapevine.name=marker", "busybox", "sh", "-c", "exit 3")
    eventually(lambda: says(hosts[2], "'marker': it has crashed"))
    named = re.findall(r"container_failing: container '(?!marker).*", hosts[0].log("containers"))
    check(not named, "no other container ever was a problem", named)
    paged = json.loads(hosts[2].daemon.run("history", "--kind", "incident", "--json")[1])
    check(not paged["entries"], "nothing has paged", paged)


def test_the_commands_of_compose_leave_true_lists_and_no_alarm() -> None:
    with compose_hosts(2) as hosts:
        host, front = hosts[0], hosts[2]
        # Those that stop a server without a drain can fail the requests of that moment.
        # Compose 1 links `run` to the running containers of its service, which Podman refuses.
        for command, count, may_fail in (
                ("up -d --scale web=3", 4, False), ("restart web", 4, True),
                ("up -d --scale web=1", 2, True), ("stop web", 1, True),
                ("run -d web busybox sleep 8", 1, False), ("run -d web test -e /nothing", 1, False),
                ("up -d", 2, False), ("up -d --force-recreate", 2, True)):
            with traffic(front, command, may_fail):
                host.run(COMPOSE, *command.split())
                lists_are_true(hosts, count)
        check(not re.search(r"[-_]run[-_]", host.log("containers")), "`run` was never listed")

        with traffic(front, "a drain, a restart, and a replacement that the program misses"):
            [own] = [one["id"] for one in host.ask("services/web")["instances"] if one["is_own"]]
            host.run(BINARY, "service", "drain", own)
            earlier = len(host.log("containers"))
            host.run(COMPOSE, "restart", "web")
            eventually(lambda: "is running" in host.log("containers")[earlier:])
            check([one["status"] for one in host.ask("services/web")["missing"]] == ["maintenance"],
                  "a drain outlasts a restart")
            host.run(COMPOSE, "stop", "web")
            lists_are_true(hosts, 1)
            host.program.kill()
            host.run(COMPOSE, "up", "-d", "--force-recreate")
            host.follow()
            host.run(BINARY, "service", "wait", "web", "--count", "2", "--readers")
            lists_are_true(hosts, 2)

        with traffic(front, "a restart of both daemons and programs"):
            for each in hosts[:2]:
                each.program.terminate()
                each.daemon.stop()
            for each in hosts[:2]:
                each.follow()
                each.daemon.start()
            lists_are_true(hosts, 2)

        with traffic(front, "a restart of everything on one host", may_fail=True):
            host.program.terminate()
            host.daemon.stop()
            host.run(COMPOSE, "stop")
            host.engine.terminate()
            host.engine.wait()
            host.follow()
            host.start_engine()
            host.run(COMPOSE, "up", "-d")
            host.daemon.start()
            lists_are_true(hosts, 2)
        check_no_alarm(hosts)


@pytest.mark.timeout(2400)
def test_twenty_deploys_by_the_recipe_fail_no_request() -> None:
    with compose_hosts(1) as hosts:
        host, front = hosts[0], hosts[2]

        def versions() -> list[str]:
            return [one["metadata"]["version"] for one in front.ask("services/web")["instances"]]

        with traffic(front, "twenty deploys on the only host"):
            count = 1
            for version in map(str, range(2, 22)):
                if version == "19":
                    count = 2
                    host.run(COMPOSE, "up", "-d", "--no-recreate", "--scale", "web=2")
                host.run("env", f"VERSION={version}", EXAMPLE / "deploy.sh", "web")
                lists_are_true(hosts, count)
                becomes(versions, [version] * count)
        check_no_alarm(hosts)
        broken = host.folder / "broken.yaml"
        broken.write_text("services: {web: {command: test -e /nothing}}")
        with traffic(front, "a deploy of a broken version"):
            host.run("env", f"COMPOSE_FILE={EXAMPLE / 'compose.yaml'}:{broken}", "START_SECONDS=2",
                     EXAMPLE / "deploy.sh", "web", codes=(1,))
            lists_are_true(hosts, 2)
        left = host.run(ENGINE, "ps", "-aq", "--filter=label=grapevine.name=web").split()
        check(versions() == ["21"] * 2 and len(left) == 2, "only the old version remains", left)
