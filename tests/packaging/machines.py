"""A fresh Debian, booted by its own systemd in a container without a network. It takes root."""

import contextlib
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from daemons import until
from harness import Failed, check
from package import output_of


class Machine:
    def __init__(self, root: Path, init: str) -> None:
        self.root = root
        self._init = init

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["nsenter", "--all", "--root", "--wd", f"--target={self._init}", "bash", "-ec", script],
            env={"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=180, check=False)

    def run(self, script: str) -> str:
        done = self.attempt(script)
        if done.returncode != 0:
            raise Failed(f"{script}\n{done.stdout}\n{self.attempt('journalctl -n 30').stdout}")
        return done.stdout.strip()

    def shows(self, claim: str, script: str, expected: str) -> None:
        """The script succeeds and prints these words, now or soon."""
        until(lambda: self.attempt(script).stdout.split() == expected.split())
        shown = self.run(script)
        check(shown.split() == expected.split(), claim, shown)

    def refuses(self, claim: str, script: str, reason: str) -> None:
        done = self.attempt(script)
        check(done.returncode != 0 and reason in done.stdout, claim, done.stdout)


@contextlib.contextmanager
def copy_of(template: Path, *files: Path) -> Iterator[Path]:
    """A root file system with these files in /srv."""
    with tempfile.TemporaryDirectory(prefix="gv-machine-") as folder:
        root = Path(folder, "root")
        output_of("cp", "-a", template, root)
        for file in files:
            shutil.copy(file, root / "srv")
        # It would configure the kernel, which is that of this machine.
        (root / "etc/systemd/system/systemd-binfmt.service").symlink_to("/dev/null")
        yield root


def _init_of(container: int) -> str:
    with contextlib.suppress(OSError):
        for child in Path(f"/proc/{container}/task/{container}/children").read_text().split():
            if (Path(f"/proc/{child}/comm").read_text() == "systemd\n" and
                    Path(f"/proc/{child}/root/run/systemd/private").exists()):
                return child
    return ""


@contextlib.contextmanager
def booted(root: Path) -> Iterator[Machine]:
    console = root.with_name("console")
    # Without a systemd on this machine, nothing can give the container a unit.
    unit = [] if Path("/run/systemd/system").exists() else ["--keep-unit"]
    with console.open("w") as log, subprocess.Popen(
            ["setpriv", "--pdeathsig", "TERM", "systemd-nspawn", "--boot", "--private-network",
             "--register=no", *unit, "--link-journal=no", f"--machine=gv-{os.getpid()}",
             f"--directory={root}"],
            env={**os.environ, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"},
            stdin=subprocess.DEVNULL, stdout=log, stderr=log) as container:
        try:
            until(lambda: container.poll() is not None or _init_of(container.pid))
            if not (init := _init_of(container.pid)):
                raise Failed(f"it does not boot: {console.read_text()}")
            machine = Machine(root, init)
            machine.run("systemctl start multi-user.target")
            yield machine
        finally:
            container.terminate()
