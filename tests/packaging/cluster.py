"""A workstation with Docker, and a Kubernetes, as machines in namespaces.

Their network has no way out, so no image comes from a registry. cluster_machine.sh boots them.
"""

import contextlib
import functools
import json
import os
import secrets
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

from harness.daemons import CHECKOUT
from harness.networks import ENDS_WITH_US, Namespace, Network, why_not
from harness.waiting import PATIENCE, Failed, becomes, eventually
from package import output_of
from templates import fetched

HERE = Path(__file__).resolve().parent
CONTROLLERS = "cpu cpuacct cpuset memory devices freezer blkio pids systemd".split()
KINDS = ("--mount", "--pid", "--uts", "--ipc")
# The last byte of each address. A node's pods are in 10.244.BYTE.0/24.
CONTROL, WORKSTATION = 1, 2
NODES = {f"node{number}": 10 + number for number in range(1, 5)}
KUBECONFIG = """current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters:
  - {name: test, cluster: {server: "https://192.0.2.1:6443", insecure-skip-tls-verify: true}}
users: [{name: test, user: {token: "TOKEN"}}]
"""
# For what includes the start of a pod, and the caches of DNS.
ROLLOUT_SECONDS = 240


def own_cgroups() -> dict[str, Path]:
    """Those of version 1, by their controllers."""
    lines = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
    paths = {names.removeprefix("name="): path for _, names, path in lines}
    return {name: Path(f"/sys/fs/cgroup/{name}{paths[name]}")
            for name in CONTROLLERS if name in paths}


def why_no_cluster() -> str:
    """Why this kernel cannot run the machines; empty if it can."""
    if reason := why_not():
        return reason
    groups = own_cgroups()
    for name in CONTROLLERS:
        if name not in groups or not os.access(groups[name], os.W_OK):
            return f"the machines need cgroup v1, and there is no writable hierarchy {name}"
    if "\toverlay\n" not in Path("/proc/filesystems").read_text():
        return "the kernel has not loaded overlayfs"
    try:
        Namespace(*KINDS, script="iptables -t nat -A OUTPUT -m comment --comment test "
                  "-m statistic --mode random --probability 0.5 -j DNAT --to 192.0.2.1").end()
    except OSError as failure:
        return f"the kernel lacks a namespace, or the NAT of kube-proxy: {failure}"
    return ""


def programs() -> Path:
    return fetched("kubernetes-1.34-nodes", "kubernetes-server=1.34", "kubernetes-node=1.34",
                   "kubernetes-client=1.34", "etcd", "coredns", "docker-cli", "docker-compose",
                   "nodejs=22") / "bin"


@functools.cache
def engines() -> Path:
    """Debian's Docker and containerd, only unpacked, because an installation starts them."""
    folder = CHECKOUT / "build/roots/engines"
    if not folder.exists():
        with tempfile.TemporaryDirectory(dir=folder.parent) as work:
            output_of("env", "-C", work, "apt-get", "-qq", "download", "docker.io", "containerd",
                      "busybox-static")
            for deb in Path(work).glob("*.deb"):
                output_of("dpkg-deb", "--extract", deb, f"{work}/root")
            Path(work, "root").rename(folder)
    return folder


def _remove_cgroup(group: Path) -> None:
    def is_removed() -> bool:
        """The kernel refuses until the last process has ended."""
        for folder, _, _ in os.walk(group, topdown=False):
            with contextlib.suppress(OSError):
                os.rmdir(folder)
        return not group.exists()

    eventually(is_removed, f"{group} is removed")


class Machine(contextlib.ExitStack):
    """Closing it cuts its power."""

    def __init__(self, site: "Site", name: str, role: str, byte: int) -> None:
        super().__init__()
        self.folder = site.folder / name
        self.folder.mkdir()
        site.push(self)
        groups = [self._make_cgroup(parent) for parent in own_cgroups().values()]
        host = self.enter_context(Namespace(
            *KINDS, script=f"mount -t proc proc /proc; hostname {name}"))
        site.network.connect(host, f"192.0.2.{byte}/24", card="eth0")
        host.ip("route", "add", "unreachable", "169.254.0.0/16")
        for other in set(NODES.values()) - {byte}:
            host.ip("route", "add", f"10.244.{other}.0/24", "via", f"192.0.2.{other}")
        host.ip("route", "add", "10.96.0.0/16",
                *(("dev", "eth0") if role == "node" else ("via", f"192.0.2.{NODES['node1']}")))
        variables = {
            "PATH": f"{programs()}:{engines()}/usr/bin:{engines()}/usr/sbin:/usr/bin:/usr/sbin",
            "HOME": self.folder, "TMPDIR": "/run", "KUBECONFIG": site.folder / "kubeconfig",
            "WORK": site.folder, "ADDRESS": f"192.0.2.{byte}"}
        # Runs a command there, without the caller's variables, which could name another engine.
        self.enter = [*host.enter_all, "env", "--ignore-environment", f"--chdir={self.folder}",
                      *(f"{name}={value}" for name, value in variables.items())]
        with open(self.folder / "boot.log", "w") as log:
            self._boot = subprocess.Popen(
                [*ENDS_WITH_US, *self.enter, HERE / "cluster_machine.sh", role, *groups],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _make_cgroup(self, parent: Path) -> Path:
        group = parent / f"{self.folder.parent.name}-{self.folder.name}"
        group.mkdir()
        self.callback(_remove_cgroup, group)
        for file in (parent / "cpuset.cpus", parent / "cpuset.mems"):
            if file.exists():
                (group / file.name).write_text(file.read_text())
        return group

    def wait_for_boot(self) -> None:
        eventually(lambda: (self.folder / "booted").exists() or self._boot.poll() is not None,
                   self.logs, ROLLOUT_SECONDS)
        if self._boot.poll() is not None:
            raise Failed(f"{self.folder.name} has not booted: {self.logs()}")

    def logs(self) -> str:
        return "".join(f"\n--- the end of {log}\n{log.read_text(errors='replace')[-2000:]}"
                       for log in sorted(self.folder.glob("*.log")))


class Site(contextlib.ExitStack):
    """Commands run on its workstation, in the folder `clone`."""

    def __init__(self) -> None:
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="gv-cluster-")))
        self.clone = self.folder / "grapevine"
        self.clone.mkdir()
        self.nodes: dict[str, Machine] = {}

    def start_workstation(self) -> None:
        self.network = self.enter_context(Network())
        self.workstation = Machine(self, "workstation", "workstation", WORKSTATION)
        plugins = self.workstation.folder / ".docker/cli-plugins"
        plugins.mkdir(parents=True)
        (plugins / "docker-compose").symlink_to(programs() / "docker-compose")
        self.enter = [*self.workstation.enter, "env", f"--chdir={self.clone}"]
        self.workstation.wait_for_boot()
        eventually(lambda: self.attempt("docker info").returncode == 0, self.workstation.logs)

    def start_kubernetes(self, node_count: int) -> None:
        """The nodes get the images that the workstation has."""
        token = secrets.token_hex()
        (self.folder / "tokens").write_text(f"{token},test,test,system:masters\n")
        (self.folder / "kubeconfig").write_text(KUBECONFIG.replace("TOKEN", token))
        control = Machine(self, "control", "control", CONTROL)
        self.run("docker save --output $WORK/images.tar "
                 "$(docker images --format '{{.Repository}}:{{.Tag}}' 'localhost/*')")
        control.wait_for_boot()
        self.add_nodes(*list(NODES)[:node_count])
        self.run(f"kubectl -n kube-system apply -f - <<'END'\n"
                 f"{(HERE / 'cluster_dns.yaml').read_text()}END")
        self.wait_for_rollout("kube-system", "deployment/coredns")

    def add_nodes(self, *names: str) -> None:
        for name in names:
            self.nodes[name] = Machine(self, name, "node", NODES[name])
        for name in names:
            self.nodes[name].wait_for_boot()
            self.shows(f"kubectl get node {name} -o jsonpath='{{.status.conditions[-1].reason}}"
                       "{.spec.taints}'", "KubeletReady")

    def add_volume(self) -> None:
        """Stands in for a storage class: one empty volume for the next claim, on any node."""
        folder = Path(tempfile.mkdtemp(prefix="volume-", dir=self.folder))
        folder.chmod(0o755)
        nodes = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
        volume = {"apiVersion": "v1", "kind": "PersistentVolume",
                  "metadata": {"generateName": "volume-"},
                  "spec": {"local": {"path": str(folder)}, "capacity": {"storage": "1Gi"},
                           "accessModes": ["ReadWriteOnce"],
                           "nodeAffinity": {"required": {"nodeSelectorTerms": [nodes]}}}}
        self.run(f"echo '{json.dumps(volume)}' | kubectl create -f -")

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.enter, "bash", "-eo", "pipefail", "-c", script], text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=5 * PATIENCE,
                              check=False)

    def run(self, script: str) -> str:
        done = self.attempt(script)
        if done.returncode != 0 or "would violate" in done.stderr:
            raise Failed(f"{script}\n{done.stdout}{done.stderr}{self.describe()}")
        return done.stdout.strip()

    def shows(self, script: str, expected: str) -> None:
        becomes(lambda: self.attempt(script).stdout.strip(), expected,
                lambda: f"{script}\n{self.describe()}", ROLLOUT_SECONDS)

    def wait_for_rollout(self, namespace: str, name: str) -> None:
        self.run(f"kubectl -n {namespace} rollout status {name} --timeout={4 * PATIENCE}s")

    def describe(self) -> str:
        if not self.nodes:
            return self.attempt("docker ps -a; docker ps -aq | xargs -rn1 docker logs 2>&1").stdout
        return self.attempt("""kubectl get pods -A -o wide
            kubectl get events -A --field-selector type=Warning | tail -n 20
            kubectl get pods -A --no-headers | while read -r namespace pod _; do
                kubectl -n $namespace logs $pod --all-containers --prefix --tail=8 || true
            done""").stdout

    def write_entry(self, file: Path) -> None:
        """A script that runs its arguments, or a shell, on the workstation."""
        file.write_text(f'#!/bin/sh\nexec {shlex.join(self.enter)} "${{@:-bash}}"\n')
        file.chmod(0o755)
        self.callback(file.unlink)

    def load_image(self, name: str, node: str) -> None:
        """Copies an image from the workstation to a node that already runs."""
        self.run(f"docker save --output $WORK/more.tar {name}")
        output_of(*self.nodes[node].enter, "ctr", "--namespace", "k8s.io", "images", "import",
                  self.folder / "more.tar")

    def import_image(self, name: str, program: Path, *changes: str) -> None:
        """An image of one program and its libraries. `changes` are lines of a Dockerfile."""
        with tempfile.TemporaryDirectory(dir=self.folder) as root:
            os.chmod(root, 0o755)
            linked = subprocess.run(["ldd", program], capture_output=True, text=True, check=False)
            files = {f"usr/local/bin/{program.name}": program}
            for library in (Path(word) for word in linked.stdout.split() if word[0] == "/"):
                # The programs of conda-forge look for their own libraries in ../lib.
                is_of_system = library.parts[1] in ("lib", "lib64")
                folder = str(library.parent)[1:] if is_of_system else "usr/local/lib"
                files[f"{folder}/{library.name}"] = library
            for path, source in files.items():
                Path(root, path).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(source, Path(root, path))
            flags = shlex.join(f"--change={change}"
                               for change in ("ENV PATH=/usr/local/bin", *changes))
            self.run(f"tar -C {root} -c . | docker import {flags} - {name}")
