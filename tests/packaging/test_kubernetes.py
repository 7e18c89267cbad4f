"""The manifests with the API server of Kubernetes, and the Corefile with CoreDNS.

They are part of `./dev test platforms`. Nothing runs a pod here: test_recipes.py does that.
"""

import contextlib
import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

import package
from harness.claims import check
from harness.daemons import BINARY, Daemon
from harness.networks import Namespace
from harness.pages import read_examples
from harness.processes import Processes
from harness.waiting import PATIENCE, becomes
from package import output_of
from templates import fetched

pytestmark = pytest.mark.timeout(1200)

PAGES = ("docs/guide/run-in-containers.md", "docs/reference/kubernetes.md")
TOKEN = "of-the-test"
KUBECONFIG = f"""current-context: test
contexts: [{{name: test, context: {{cluster: test, user: test}}}}]
clusters:
  - {{name: test, cluster: {{server: "https://127.0.0.1:6443", insecure-skip-tls-verify: true}}}}
users: [{{name: test, user: {{token: {TOKEN}}}}}]
"""


def block(first_words: str) -> str:
    text, = (example.text for page in PAGES
             for example in read_examples(page, (package.CHECKOUT / page).read_text())
             if example.text.startswith(first_words))
    return text


class Place(Processes):
    """A network namespace and a folder, for the programs of one environment of conda-forge."""

    def __init__(self, programs: Path) -> None:
        super().__init__(
            PATH=f"{programs}/bin:{Path(BINARY).resolve().parent}:{os.environ['PATH']}")
        self.variables["KUBECONFIG"] = f"{self.folder}/kubeconfig"
        self.prefix = self.enter_context(Namespace()).enter

    def start(self, command: str) -> None:
        self.launch(command.split()[0], *command.split())

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.prefix, "bash", "-ec", script], cwd=package.CHECKOUT,
                              env=self.variables, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=3 * PATIENCE, check=False)

    def shows(self, claim: str, script: str, expected: str) -> None:
        becomes(lambda: self.attempt(script).stdout.strip(), expected,
                lambda: claim + self.logs(), seconds=180)


@contextlib.contextmanager
def cluster() -> Iterator[Place]:
    """It has no node. The controllers make the DaemonSet's pods and bind the volume."""
    with Place(fetched("kubernetes-1.34", "kubernetes-server=1.34", "kubernetes-client=1.34",
                       "etcd")) as place:
        (place.folder / "kubeconfig").write_text(KUBECONFIG)
        (place.folder / "tokens").write_text(f"{TOKEN},test,test,system:masters\n")
        output_of("openssl", "genrsa", "-out", place.folder / "key")
        place.start("etcd")
        place.start("kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir=. "
                    "--advertise-address=192.0.2.1 --token-auth-file=tokens "
                    "--service-account-issuer=test --service-account-key-file=key "
                    "--service-account-signing-key-file=key")
        place.shows("the API server is ready", "kubectl get --raw /readyz", "ok")
        place.start("kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false "
                    "--controllers=daemonset,serviceaccount,persistentvolume-binder")
        place.shows("its controllers run", "kubectl get serviceaccount default -o name",
                    "serviceaccount/default")
        yield place


def create_node(system: str, architecture: str) -> str:
    """The command that creates the node SYSTEM-ARCHITECTURE, with the labels of a kubelet."""
    labels = {"kubernetes.io/os": system, "kubernetes.io/arch": architecture}
    node = {"apiVersion": "v1", "kind": "Node",
            "metadata": {"name": f"{system}-{architecture}", "labels": labels}}
    return f"echo '{json.dumps(node)}' | kubectl create -f -"


def test_kubernetes_admits_the_manifests() -> None:
    with cluster() as place:
        # There is no Docker here, and the commands behind `apply` need a pod that runs.
        commands = [re.sub(r"docker run --rm \S+", "grapevine",
                           block("kubectl create namespace grapevine")),
                    *block("kubectl create namespace prod").splitlines()[:2]]
        commands.insert(
            -1, "kubectl label namespace prod pod-security.kubernetes.io/enforce=restricted\n"
            "until kubectl -n prod get serviceaccount default; do sleep 0.2; done")
        done = place.attempt("\n".join([
            create_node("windows", "amd64"), create_node("linux", "arm64"),
            create_node("linux", "amd64"), *commands]))
        check(done.returncode == 0 and "Warning" not in done.stdout,
              "the commands of the page work, and the example's pod is `restricted`", done.stdout)
        place.shows("only the node that can run the image gets the pod of a daemon",
                    "kubectl -n grapevine get pods -o jsonpath={..matchFields[*].values[*]}",
                    "linux-amd64")
        place.shows("the claim gets its volume",
                    "kubectl -n prod get pvc grapevine -o jsonpath={.status.phase}", "Bound")


def test_coredns_forwards_to_the_daemon() -> None:
    with Place(fetched("coredns", "coredns")) as place:
        daemon = place.enter_context(Daemon(
            "--overlay", "prod", "--bind", "127.0.0.1:0", "--dns-bind", "127.0.0.1:8600",
            prefix=place.prefix))
        (place.folder / "Corefile").write_text(
            block("grapevine.internal:53").replace("ADDRESS", "127.0.0.1:8600"))
        place.start("coredns")
        done = place.attempt("grapevine service register web --port 80 --address 192.0.2.7 "
                             f"--url unix:{daemon.state}/api.sock")
        check(done.returncode == 0, "a service is registered", done.stdout)
        place.shows("CoreDNS resolves it", "dig @127.0.0.1 +short web.service.grapevine.internal",
                    "192.0.2.7")
