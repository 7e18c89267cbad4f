"""The image, run by Podman in a network namespace; the files for Compose and Kubernetes."""

import contextlib
import functools
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

import image
import package
from harness.agents import KEY
from harness.claims import check, tell
from harness.daemons import BINARY
from harness.networks import Namespace, Network
from harness.waiting import becomes, eventually
from nodes import Node, read_manifest, remove_pods
from package import output_of

pytestmark = pytest.mark.timeout(1200)

FILES = package.HERE / "container"
DAEMON_SET, POD = FILES / "daemonset.yaml", FILES / "pod.yaml"
SCHEMAS = package.CHECKOUT / "build/schemas"
RESTRICTED = ("--read-only", "--cap-drop=ALL", "--security-opt=no-new-privileges")
# Podman's defaults may be above what this machine allows.
ENGINE = """[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
base_hosts_file = "{work}/hosts"
[engine]
lock_type = "file"
cgroup_manager = "cgroupfs"
events_logger = "none"
"""


@contextlib.contextmanager
def engine(host: Namespace, hosts_file: str = "") -> Iterator[Callable[..., str]]:
    """A Podman with storage and networks of its own."""
    with contextlib.ExitStack() as stack:
        work = stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-"))
        Path(work, "engine.conf").write_text(ENGINE.format(work=work))
        Path(work, "hosts").write_text(hosts_file)

        def podman(*words: str) -> str:
            return output_of(*host.enter, "podman", f"--root={work}/root", f"--runroot={work}/run",
                             f"--tmpdir={work}/tmp", f"--network-config-dir={work}/net",
                             "--storage-driver=vfs", *words, CONTAINERS_CONF=f"{work}/engine.conf")

        stack.callback(podman, "rm", "--all", "--force")
        stack.callback(remove_pods, podman, "--all")
        yield podman


@functools.cache
def archive() -> Path:
    return image.make(package.make(Path(BINARY).parent, package.OUTPUT)[0])


def test_daemons_in_host_and_bridge_networks_meet() -> None:
    tell(f"the image has {archive().stat().st_size / 1e6:.0f} MB")
    with Namespace() as host, engine(host) as podman:
        name = podman("load", "--quiet", "--input", archive()).split()[-1]
        podman("network", "create", "--subnet=192.0.2.0/24", "lan")
        for member, network in (("beta", "lan"), ("alpha", "host")):
            podman("run", "--detach", "--pull=never", f"--name={member}", f"--hostname={member}",
                   f"--network={network}", *RESTRICTED, "--env=GRAPEVINE_OVERLAY_NAME=prod",
                   f"--env=GRAPEVINE_OVERLAY_KEYS={KEY}",
                   "--env=GRAPEVINE_OVERLAY_SEEDS=192.0.2.1:9471", name)

        def members() -> str:
            return podman("exec", "beta", "grapevine", "members", "--retry", "20")

        eventually(lambda: members().count("alive") == 2, "they see each other")
        check(podman("exec", "alpha", "sh", "-c", "busybox id -u") == "9470", "it is not root")
        podman("healthcheck", "run", "alpha")
        check(podman("inspect", "--format={{.State.Health.Status}}", "alpha") == "healthy",
              "the health check passes")
        podman("stop", "alpha")
        eventually(lambda: "left" in members(), "a stopped container has left", seconds=30)
        podman("start", "alpha")
        eventually(lambda: members().count("alive") == 2, "it is back")
        check("left" not in members(), "it is the same member after a restart")


@contextlib.contextmanager
def two_nodes() -> Iterator[list[Node]]:
    seeds = read_manifest(DAEMON_SET, "Service")["metadata"]["name"] + ".prod.svc.cluster.local."
    sources = {"secretKeyRef/grapevine/keys": KEY,
               "configMapKeyRef/grapevine/pod-network": "10.244.0.0/16"}
    with contextlib.ExitStack() as stack:
        lan, nodes = stack.enter_context(Network()), []
        for number in (1, 2):
            root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-")))
            host = lan.attach()
            # As in Kubernetes, the name does not resolve to a daemon that starts later.
            names = "".join(f"192.0.2.{started} {seeds}\n" for started in range(1, number + 1))
            podman = stack.enter_context(engine(host, names))
            podman("load", "--quiet", "--input", archive())
            nodes.append(Node(number, host, podman, root, sources))
            host.ip("route", "add", f"10.244.{3 - number}.0/24", "via", f"192.0.2.{3 - number}")
        yield nodes


def start_daemon(node: Node) -> None:
    node.play_daemon_set(DAEMON_SET)
    begun = time.monotonic()
    eventually(node.probes_pass, f"the probes of {node.name} pass")
    tell(f"{node.name} is ready after {time.monotonic() - begun:.1f} s")


def check_listed(claim: str, node: Node, pod: str, *addresses: str) -> None:
    def listed() -> list[str]:
        said = node.shell(f"{pod}-register", "grapevine service show web --json")
        if not said.startswith("{"):
            return [said]
        return sorted(one["address"] for one in json.loads(said)["instances"])

    becomes(listed, list(addresses), lambda: f"{claim}: " + node.shell(
        f"{node.name}-grapevine", "grapevine status; grapevine service show web"))


def check_access(node: Node, pod: str, outsider: Node) -> None:
    def dig(*enter: str) -> str:
        return subprocess.run(
            [*enter, "dig", "+tcp", "+short", "+tries=1", f"@{node.address}", "-p8600",
             "web.service.grapevine.internal"], capture_output=True, text=True, check=False).stdout

    pid = node.podman("inspect", "--format={{.State.Pid}}", f"{pod}-web")
    check("10.244.2.2" in dig("nsenter", "--net", f"--target={pid}"), "DNS answers a pod")
    check("10.244." not in dig(*outsider.host.enter), "but not another host")
    check(not outsider.can_get(f"http://{node.address}:9470/v1/health"), "nor does the API")
    for claim, user, script, expected in (
            ("a pod cannot get the key", "", "grapevine invite", "admin"),
            ("or have another host checked", "",
             f"grapevine service register db --address {outsider.address} --port 1 --tcp",
             "check_networks"),
            ("any user in the group may read", "1000:9470", "grapevine members", "alive"),
            ("other users may not", "1000:1000", "grapevine members", "denied")):
        said = node.shell(f"{pod}-register", script, f"--user={user}")
        check(expected in said, claim, said)


def test_the_daemon_set_serves_pods() -> None:
    with two_nodes() as (first, second):
        first.play_pod(POD, "early", "10.244.1.2")
        eventually(lambda: first.can_get("http://10.244.1.2:8080/grapevine.toml"),
                   "a pod serves without a daemon")
        start_daemon(first)
        check_listed("it is listed when the daemon starts", first, "early", "10.244.1.2")
        start_daemon(second)
        second.play_pod(POD, "far", "10.244.2.2")
        first.play_pod(POD, "replica", "10.244.1.3")
        everybody = ("10.244.1.2", "10.244.1.3", "10.244.2.2")
        check_listed("a pod finds both replicas of another node", second, "far", *everybody)
        check_access(first, "early", second)

        identity = "grapevine members --wide | busybox awk '/here/ {print $NF}'"
        before = first.shell("node1-grapevine", identity)
        first.delete(first.name)
        eventually(lambda: "left" in second.shell("far-register", "grapevine members"),
                   "the other node knows that the daemon has stopped")
        check(second.can_get("http://10.244.1.3:8080/grapevine.toml"), "its pods still serve")
        check_listed("pods stay listed without their daemon", second, "far", *everybody)
        start_daemon(first)
        check_listed("they reach its successor", first, "early", *everybody)
        check(before.isalnum() and first.shell("node1-grapevine", identity) == before,
              "which is the same member", before)

        first.delete("replica")
        check_listed("a deleted pod is not listed", second, "far", "10.244.1.2", "10.244.2.2")
        status = "grapevine status > /dev/null || grapevine status"
        becomes(lambda: second.shell("far-register", status), "", "none of this is a problem")
        first.podman("stop", "early-web")
        check_listed("a pod whose application has ended is not listed", second, "far", "10.244.2.2")


def check_schema(file: Path, key: str, *validator: str) -> None:
    def validate(path: Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [sys.executable, "-m", *validator, path], capture_output=True, text=True, check=False,
            env={**os.environ, "PYTHONPATH": str(SCHEMAS)})

    done = validate(file)
    check(done.returncode == 0, f"{file.name} is valid", done.stdout, done.stderr)
    with tempfile.TemporaryDirectory() as folder:
        wrong = Path(folder, file.name)
        wrong.write_text(file.read_text().replace(key, "misspelled"))
        done = validate(wrong)
        check(done.returncode != 0 and "misspelled" in done.stdout, "a misspelled key is not", done)


def fetch_schemas() -> None:
    wanted, stamp = (folder / "requirements.txt" for folder in (Path(__file__).parent, SCHEMAS))
    if not stamp.exists() or stamp.read_text() != wanted.read_text():
        shutil.rmtree(SCHEMAS, ignore_errors=True)
        output_of(sys.executable, "-m", "pip", "install", "--quiet", "--no-deps",
                  "--target", SCHEMAS, "-r", wanted)
        shutil.copy(wanted, stamp)


def test_the_files_match_their_schemas() -> None:
    fetch_schemas()
    check_schema(FILES / "compose.yaml", "read_only",
                 "check_jsonschema", "--builtin-schema", "vendor.compose-spec")
    check_schema(DAEMON_SET, "hostNetwork", "kubernetes_validate", "--strict")
    check_schema(POD, "preStop", "kubernetes_validate", "--strict")
    check_schema(FILES / "chat/compose.yaml", "read_only",
                 "check_jsonschema", "--builtin-schema", "vendor.compose-spec")
    for name in ("sidecar.yaml", "with-daemonset.yaml"):
        check_schema(FILES / "chat" / name, "readinessProbe", "kubernetes_validate", "--strict")
