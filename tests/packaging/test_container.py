"""The image, run by Podman in a network namespace; the files for Compose and Kubernetes."""

import contextlib
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

import image
import package
from harness import BINARY, KEY, check, main, tell, wait_until
from networks import Namespace
from package import output_of

FILES = package.HERE / "container"
RESTRICTED = ("--read-only", "--cap-drop=ALL", "--security-opt=no-new-privileges")
# Podman's defaults may be above what this machine allows.
ENGINE = """[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
[engine]
cgroup_manager = "cgroupfs"
events_logger = "none"
"""


@contextlib.contextmanager
def engine() -> Iterator[Callable[..., str]]:
    """A Podman with storage and networks of its own."""
    with contextlib.ExitStack() as stack:
        work = stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-"))
        Path(work, "engine.conf").write_text(ENGINE)
        host = Namespace()
        stack.callback(host.end)

        def podman(*words: str) -> str:
            return output_of(*host.enter, "podman", f"--root={work}/root", f"--runroot={work}/run",
                             f"--tmpdir={work}/tmp", f"--network-config-dir={work}/net",
                             "--storage-driver=vfs", *words, CONTAINERS_CONF=f"{work}/engine.conf")

        stack.callback(podman, "rm", "--all", "--force")
        yield podman


def test_daemons_in_host_and_bridge_networks_meet() -> None:
    archive = image.make(package.make(Path(BINARY).parent, package.OUTPUT)[0])
    tell(f"the image has {archive.stat().st_size / 1e6:.0f} MB")
    with engine() as podman:
        name = podman("load", "--quiet", "--input", archive).split()[-1]
        podman("network", "create", "--subnet=192.0.2.0/24", "lan")
        for member, network in (("beta", "lan"), ("alpha", "host")):
            podman("run", "--detach", "--pull=never", f"--name={member}", f"--hostname={member}",
                   f"--network={network}", *RESTRICTED, "--env=GRAPEVINE_OVERLAY_NAME=prod",
                   f"--env=GRAPEVINE_OVERLAY_KEYS={KEY}",
                   "--env=GRAPEVINE_OVERLAY_SEEDS=192.0.2.1:9471", name)

        def members() -> str:
            return podman("exec", "beta", "grapevine", "members", "--retry", "20")

        wait_until(lambda: members().count("alive") == 2, 60, "they see each other")
        check(podman("exec", "alpha", "sh", "-c", "busybox id -u") == "9470", "it is not root")
        podman("healthcheck", "run", "alpha")
        check(podman("inspect", "--format={{.State.Health.Status}}", "alpha") == "healthy",
              "the health check passes")
        podman("stop", "alpha")
        wait_until(lambda: "left" in members(), 30, "a stopped container has left")
        podman("start", "alpha")
        wait_until(lambda: members().count("alive") == 2, 60, "it is back")
        check("left" not in members(), "it is the same member after a restart")


def check_schema(file: Path, key: str, *validator: str) -> None:
    def validate(path: Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [sys.executable, "-m", *validator, path], capture_output=True, text=True, check=False,
            env={**os.environ, "PYTHONPATH": str(package.CHECKOUT / "build/schemas")})

    done = validate(file)
    check(done.returncode == 0, f"{file.name} is valid", done.stdout, done.stderr)
    with tempfile.TemporaryDirectory() as folder:
        wrong = Path(folder, file.name)
        wrong.write_text(file.read_text().replace(key, "misspelled"))
        done = validate(wrong)
        check(done.returncode != 0 and "misspelled" in done.stdout, "a misspelled key is not", done)


def test_the_files_match_their_schemas() -> None:
    check_schema(FILES / "compose.yaml", "read_only",
                 "check_jsonschema", "--builtin-schema", "vendor.compose-spec")
    check_schema(FILES / "daemonset.yaml", "hostNetwork", "kubernetes_validate", "--strict")


if __name__ == "__main__":
    main(globals())
