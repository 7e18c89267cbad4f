"""Runs Kubernetes manifests with `podman kube play`, and does what Podman 4.3 leaves out.

That is: the pod of a DaemonSet, the values of variables, volumes of claims and Secrets, and
probes.
"""

import json
import re
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import]

from harness.claims import tell
from harness.networks import Namespace
from harness.waiting import eventually

Manifest = dict[str, Any]


def read_manifest(file: Path, kind: str) -> Manifest:
    """The first one of this kind."""
    return next(one for one in yaml.safe_load_all(file.read_text()) if one["kind"] == kind)


def remove_pods(podman: Callable[..., str], which: str) -> None:
    """`which` is a name, or --all."""
    def are_removed() -> bool:
        # Podman unmounts a stopped container in the background, and can fail until then.
        try:
            podman("pod", "rm", "--force", "--ignore", which)
        except SystemExit as failure:
            tell(str(failure))
            return False
        return True

    podman("pod", "stop", which)
    eventually(are_removed, "the pods are removed")


def _resolve_variables(container: Manifest, sources: dict[str, str]) -> None:
    values: dict[str, str] = {}

    def expand(text: str) -> str:
        return re.sub(r"\$\((\w+)\)", lambda found: values[found[1]], text)

    for variable in container.get("env", []):
        if "valueFrom" in variable:
            (kind, source), = variable.pop("valueFrom").items()
            variable["value"] = sources[source["fieldPath"] if kind == "fieldRef" else
                                        f"{kind}/{source['name']}/{source['key']}"]
        values[variable["name"]] = variable["value"] = expand(variable["value"])
    for key in {"command", "args"} & set(container):
        container[key] = [expand(word) for word in container[key]]


class Node:
    """Has the address 192.0.2.NUMBER and pods in 10.244.NUMBER.0/24. Host paths are in `root`."""

    def __init__(self, number: int, host: Namespace, podman: Callable[..., str], root: Path,
                 sources: dict[str, str]) -> None:
        self.name, self.address = f"node{number}", f"192.0.2.{number}"
        self.host, self.podman = host, podman
        self._root = root
        self._probes: list[Manifest] = []
        self._sources = {**sources, "status.hostIP": self.address, "metadata.namespace": "prod"}
        podman("network", "create", "--disable-dns", f"--subnet=10.244.{number}.0/24", "pods")

    def play_daemon_set(self, file: Path) -> None:
        """The pod has the name of the node."""
        spec = read_manifest(file, "DaemonSet")["spec"]["template"]["spec"]
        daemon, = spec["containers"]
        self._probes = [daemon.pop(name)["httpGet"] for name in ("livenessProbe", "readinessProbe")]
        del daemon["ports"]  # Podman refuses them in the host's network.
        for volume in spec["volumes"]:
            if "hostPath" not in volume:
                self._replace_by_folder(volume)
        self._play(self.name, spec, self.address)

    def _replace_by_folder(self, volume: Manifest) -> None:
        """For an emptyDir or a Secret."""
        folder = self._root / volume["name"]
        folder.mkdir(exist_ok=True)
        folder.chmod(0o777)
        if volume.pop("emptyDir", None) is None:
            prefix = f"secretKeyRef/{volume.pop('secret')['secretName']}/"
            for source, value in self._sources.items():
                if source.startswith(prefix):
                    file = folder / source.removeprefix(prefix)
                    file.write_text(value)
                    file.chmod(0o644)
        volume["hostPath"] = {"path": f"/{folder.name}", "type": "Directory"}

    def probes_pass(self) -> bool:
        return all(self.can_get("http://{host}:{port}{path}".format(**probe))
                   for probe in self._probes)

    def can_get(self, url: str) -> bool:
        return subprocess.run([*self.host.enter, "curl", "--fail", "--noproxy", "*", "-m5", url],
                              capture_output=True, check=False).returncode == 0

    def play_pod(self, file: Path, name: str, address: str) -> None:
        spec = read_manifest(file, "Pod")["spec"]
        stored = read_manifest(file, "PersistentVolume")["spec"]
        paths = {stored["claimRef"]["name"]: stored["hostPath"]}
        for volume in spec["volumes"]:
            volume["hostPath"] = paths[volume.pop("persistentVolumeClaim")["claimName"]]
        self._play(name, spec, address, "--network=pods", f"--ip={address}")

    def _play(self, name: str, spec: Manifest, address: str, *flags: str) -> None:
        for container in spec.get("initContainers", []) + spec["containers"]:
            _resolve_variables(container, {**self._sources, "status.podIP": address})
        for volume in spec["volumes"]:
            path = Path(f"{self._root}{volume['hostPath']['path']}")
            path.parent.mkdir(parents=True, exist_ok=True)
            volume["hostPath"]["path"] = str(path)
        # By default Podman removes an init container, and can fail because it does so too early.
        metadata = {"name": name,
                    "annotations": {"io.podman.annotations.init.container.type": "always"}}
        file = self._root / "pod.json"
        file.write_text(json.dumps(
            {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}))
        self.podman("kube", "play", "--quiet", *flags, file)

    def delete(self, pod: str) -> None:
        remove_pods(self.podman, pod)

    def shell(self, container: str, script: str, *flags: str) -> str:
        """What it prints, also if it fails."""
        return self.podman("exec", *flags, container, "sh", "-c", f"({script}) 2>&1 || true")
