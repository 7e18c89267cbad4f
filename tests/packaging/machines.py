"""A fresh Debian, booted by its own systemd in a container. It takes root."""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

from harness.claims import check
from harness.daemons import BINARY
from harness.networks import Namespace, Network, children
from harness.waiting import SLOWNESS, Failed, becomes, eventually
from package import output_of

BOOT_ID = "/proc/sys/kernel/random/boot_id"


class Machine:
    def __init__(self, root: Path, init: str) -> None:
        self.root = root
        self._init = init

    def attempt(self, script: str, seconds: int = 180) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["nsenter", "--all", "--root", "--wd", f"--target={self._init}", "bash", "-ec", script],
            env={"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=seconds * SLOWNESS, check=False)

    def run(self, script: str) -> str:
        done = self.attempt(script)
        if done.returncode != 0:
            raise Failed(f"{script}\n{done.stdout}{self.journal()}")
        return done.stdout.strip()

    def journal(self) -> str:
        return self.attempt("echo; journalctl -n 30").stdout

    def shows(self, claim: str, script: str, expected: str) -> None:
        """The script succeeds and prints these words, now or soon."""
        becomes(lambda: self.attempt(script).stdout.split(), expected.split(),
                lambda: claim + self.journal())
        shown = self.run(script)
        check(shown.split() == expected.split(), claim, shown, self.journal())

    def refuses(self, claim: str, script: str, reason: str) -> None:
        done = self.attempt(script)
        check(done.returncode != 0 and reason in done.stdout, claim, done.stdout)

    def kill(self) -> None:
        """Ends all its processes at once, as a power cut does."""
        self._end(signal.SIGKILL)

    def power_off(self) -> None:
        """Lets systemd stop all units first."""
        self._end(signal.SIGRTMIN + 4)

    def _end(self, number: int) -> None:
        os.kill(int(self._init), number)
        eventually(lambda: not Path(f"/proc/{self._init}").exists(), "the container does not end")


def _show_own_boot_id(root: Path) -> None:
    """systemd-nspawn gives each boot a new id, but the daemon's unit mounts a /proc of its own.

    That would have the id of this machine, so the daemon would take a reboot for its own restart.
    The mount of systemd-nspawn is replaced first: its source is deleted, so nothing can cover it.
    """
    for name, text in (
            ("boot-id.service",
             "[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"
             f"ExecStart=cp {BOOT_ID} /run/boot-id\nExecStart=umount {BOOT_ID}\n"
             f"ExecStart=mount --bind /run/boot-id {BOOT_ID}\n"),
            ("grapevine.service.d/boot-id.conf",
             "[Unit]\nRequires=boot-id.service\nAfter=boot-id.service\n"
             f"[Service]\nBindReadOnlyPaths=/run/boot-id:{BOOT_ID}\n")):
        file = root / "usr/local/lib/systemd/system" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)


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
        _show_own_boot_id(root)
        yield root


def copy_libraries(program: str, root: Path) -> None:
    """For a program that is not the portable one: the machine that built it has its libraries."""
    for library in output_of("ldd", program).split():
        if library.startswith("/lib/") and not Path(f"{root}{library}").exists():
            shutil.copy(library, f"{root}{library}")


@contextlib.contextmanager
def _cgroups(name: str) -> Iterator[list[Path]]:
    """New cgroups below ours. Containers in the same one would stop each other's units."""
    top, made = Path("/sys/fs/cgroup"), []
    mounts = {"": top / "unified" if (top / "unified").exists() else top,
              "name=systemd": top / "systemd"}
    try:
        for line in Path("/proc/self/cgroup").read_text().splitlines():
            _, controllers, path = line.split(":", 2)
            if controllers in mounts:
                cgroup = Path(f"{mounts[controllers]}{path}", name)
                cgroup.mkdir()
                made.append(cgroup)
        yield made
    finally:
        for cgroup in made:
            for folder, _, _ in os.walk(cgroup, topdown=False):
                os.rmdir(folder)


def _init_of(container: int) -> str:
    with contextlib.suppress(OSError):
        for child in children(container):
            if (Path(f"/proc/{child}/comm").read_text() == "systemd\n" and
                    Path(f"/proc/{child}/root/run/systemd/private").exists()):
                return str(child)
    return ""


@contextlib.contextmanager
def booted(root: Path, network: Namespace | None = None, *options: str) -> Iterator[Machine]:
    """In this network namespace, or without a network. The options are for systemd-nspawn."""
    console, name = root.with_name("console"), f"gv-{os.urandom(6).hex()}"
    # Without a systemd on this machine, nothing can give the container a unit.
    unit = [] if Path("/run/systemd/system").exists() else ["--keep-unit"]
    enter = 'for cgroup in $0; do echo $$ > "$cgroup/cgroup.procs"; done; exec "$@"'
    with console.open("w") as log, _cgroups(name) as cgroups, subprocess.Popen(
            ["sh", "-ec", enter, " ".join(map(str, cgroups)) if unit else "",
             "setpriv", "--pdeathsig", "TERM", "systemd-nspawn", "--boot",
             f"--network-namespace-path=/proc/{network.pid}/ns/net" if network
             else "--private-network",
             "--capability=CAP_NET_ADMIN",  # Its units may configure that network, as on a host.
             "--resolv-conf=off", "--register=no", *unit, "--link-journal=no",
             f"--machine={name}", f"--directory={root}", *options],
            env={**os.environ, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"},
            stdin=subprocess.DEVNULL, stdout=log, stderr=log) as container:
        try:
            eventually(lambda: container.poll() is not None or _init_of(container.pid),
                       console.read_text)
            if not (init := _init_of(container.pid)):
                raise Failed(f"it does not boot: {console.read_text()}")
            machine = Machine(root, init)
            machine.run("systemctl start multi-user.target")
            yield machine
        finally:
            container.terminate()


class Machines:
    """Machines of one network that can run BINARY. They end with `resources`."""

    def __init__(self, resources: contextlib.ExitStack, *boot_options: str) -> None:
        self.network = resources.enter_context(Network())
        self.machines: dict[str, Machine] = {}
        self.places: dict[str, Namespace] = {}
        self._resources, self._boot_options = resources, boot_options

    def add(self, name: str, template: Path) -> Machine:
        """A fresh machine at a new address, also if there was one of that name before."""
        root = self._resources.enter_context(copy_of(template))
        copy_libraries(BINARY, root)
        (root / "etc/hostname").write_text(f"{name}\n")
        (root / "etc/hosts").write_text(f"127.0.0.1 localhost {name}\n")
        self.places[name] = self.network.attach()
        return self.boot(name, root)

    def add_with_names(self, names: Sequence[str], template: Path) -> list[Machine]:
        """They know each other by name."""
        added = [self.add(name, template) for name in names]
        for machine in added:
            (machine.root / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(
                f"{self.places[name].address} {name} {name}.example\n" for name in names))
        return added

    def boot(self, name: str, root: Path | None = None) -> Machine:
        self.machines[name] = self._resources.enter_context(
            booted(root or self.machines[name].root, self.places[name], *self._boot_options))
        return self.machines[name]

    def reboot(self, name: str) -> None:
        self.machines[name].power_off()
        self.boot(name)
