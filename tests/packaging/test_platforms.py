"""The packages with other C libraries than that of their build: `./dev test platforms`.

Each host is a network namespace and a root with BusyBox. Its libraries are from conda-forge.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

import package
import roots
from harness.agents import KEY
from harness.claims import check
from harness.daemons import BINARY, end_with_parent
from harness.networks import Network
from harness.waiting import PATIENCE, Failed, becomes, eventually
from package import output_of
from templates import fetched

pytestmark = pytest.mark.timeout(1800)

BUILD = Path(BINARY).parent
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/",
               "XDG_CONFIG_HOME": "/etc", "XDG_STATE_HOME": "/var/lib",
               "RUNTIME_DIRECTORY": "/run/grapevine"}
MOUNT = 'mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"; exec "$@"'
FILES = {
    # Debian's BusyBox cannot add a user.
    "etc/passwd": "root:x:0:0::/:/bin/sh\ngrapevine:x:947:947::/var/lib/grapevine:/bin/false\n",
    "etc/group": "root:x:0:\ngrapevine:x:947:\n",
    "etc/hosts": "127.0.0.1 localhost\n192.0.2.1 seed\n",
    # Modules of the host come first: a static program must not load them.
    "etc/nsswitch.conf": "passwd: compat files\ngroup: compat files\nhosts: files dns\n",
    "srv/index.html": "hello\n",
    "etc/grapevine/services.d/job.toml":
        'name = "job"\n[[checks]]\ntype = "script"\n'
        'command = ["/bin/grep", ".", "/srv/index.html"]\n',
}


def glibc(version: str) -> list[Path]:
    folder = fetched(f"glibc-{version}", f"sysroot_linux-64={version}")
    return [file for file in folder.glob("*/sysroot/lib64/*.so.*") if file.exists()]


def dependencies() -> list[Path]:
    """What the deb and the rpm require besides glibc."""
    folder = fetched("openssl-3.0", "openssl=3.0", "libgcc")
    return [folder / "lib" / name for name in ("libssl.so.3", "libcrypto.so.3", "libgcc_s.so.1")]


@contextlib.contextmanager
def running(*command: str | Path) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(command, env=ENVIRONMENT, stdin=subprocess.DEVNULL,
                          start_new_session=True, preexec_fn=end_with_parent) as process:
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


class Chroot:
    def __init__(self, resources: contextlib.ExitStack, lan: Network, name: str,
                 libraries: list[Path]) -> None:
        self.name, self._resources = name, resources
        self.root = Path(resources.enter_context(tempfile.TemporaryDirectory(prefix="gv-root-")))
        self.root.chmod(0o755)
        self.network = lan.attach()
        self.address = self.network.address
        self.mounted = [*self.network.enter, "unshare", "--mount", "sh", "-ec", MOUNT, self.root]
        self.shell = [*self.mounted, "chroot", self.root, "/bin/busybox", "sh", "-ec"]
        for folder in ("bin", "dev", "etc/grapevine/services.d", "lib64", "proc", "srv", "var/lib"):
            (self.root / folder).mkdir(parents=True)
        for path, text in FILES.items():
            (self.root / path).write_text(text)
        for library in libraries:
            shutil.copy(library, self.root / "lib64")
        # The static program would look for modules there.
        (self.root / "lib").symlink_to("lib64")
        busybox = next(roots.unpacked("amd64", ["busybox-static"]).glob("**/bin/busybox"))
        shutil.copy(busybox, self.root / "bin")
        self.run("/bin/busybox --install -s /bin")

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.shell, script], env=ENVIRONMENT, capture_output=True,
                              text=True, timeout=PATIENCE, check=False)

    def run(self, script: str) -> str:
        done = self.attempt(script)
        if done.returncode != 0:
            raise Failed(f"{self.name}: {script}: {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout.strip()

    def install(self, file: Path) -> None:
        if file.suffix == ".deb":  # Its scripts need dpkg; test_install.py runs them.
            output_of("dpkg-deb", "--extract", file, self.root)
            self.run("mkdir -m 0700 /var/lib/grapevine; chown grapevine /var/lib/grapevine")
        elif file.suffix == ".rpm":
            output_of(*self.mounted, "rpm", "--root", self.root, "--install", "--nodeps", file)
        else:
            output_of("tar", "-xf", file, "-C", self.root / "srv")
            self.run("/srv/grapevine-*/install.sh")

    def start(self, *prefix: str | Path) -> None:
        """As setup.sh says for a system without systemd."""
        self.run("mkdir -p -m 0755 /run/grapevine && chown grapevine /run/grapevine")
        user = self.run("echo $(id -u grapevine):$(id -g grapevine)").split(":")
        self._resources.enter_context(running(
            *prefix, *self.mounted, "unshare", "--root", self.root, "--setuid", user[0],
            "--setgid", user[1], "grapevine", "agent", "--name", self.name, "--overlay", "prod",
            "--key", KEY, "--bind", f"{self.address}:9471", "--seed", "seed:9471",
            "--dns-bind", "127.0.0.1:8600"))
        eventually(lambda: self.attempt("grapevine members").returncode == 0,
                   f"{self.name} starts as the user grapevine")

    def finds(self, service: str, hosts: list["Chroot"]) -> None:
        def addresses() -> set[str]:
            return set(output_of(*self.network.enter, "dig", "@127.0.0.1", "-p", "8600", "+short",
                                 f"{service}.service.grapevine.internal").split())
        becomes(addresses, {host.address for host in hosts}, f"{self.name} finds {service}")


def check_authorities(host: Chroot) -> None:
    """A check of HTTPS passes with a bundle in Red Hat's place."""
    bundle, key = host.root / "etc/pki/tls/certs/ca-bundle.crt", host.root / "key.pem"
    bundle.parent.mkdir(parents=True)
    output_of("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=localhost",
              "-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", bundle)
    with running(*host.network.enter, "openssl", "s_server", "-quiet", "-www", "-cert", bundle,
                 "-key", key, "-accept", "127.0.0.1:8443"):
        host.run("grapevine service register secure --port 8443 --http https://localhost:8443/")
        host.finds("secure", [host])


def test_the_packages_form_a_group_and_serve_checked_services() -> None:
    deb, tarball = package.make(BUILD, package.OUTPUT)
    rpm, static, _ = package.make_for_other_distributions(BUILD, package.OUTPUT)
    with Network() as lan, contextlib.ExitStack() as resources:
        libraries = glibc("2.34") + dependencies()
        hosts = [Chroot(resources, lan, f"{kind}-glibc-2-34", libraries)
                 for kind in ("deb", "rpm", "tarball")]
        old = Chroot(resources, lan, "static-glibc-2-28", glibc("2.28"))
        bare = Chroot(resources, lan, "static-no-libc", [])
        hosts += [old, bare]
        for host, version in ((hosts[0], "2.34"), (old, "2.28")):
            check(f"version {version}" in host.run("/lib64/libc.so.6"), f"this is glibc {version}")
        trace = old.root / "trace.txt"
        old_kernel = ("strace", "--follow-forks", "--seccomp-bpf", f"--output={trace}",
                      "--trace=pidfd_open,close_range",
                      "--inject=pidfd_open,close_range:error=ENOSYS")
        servers = {}
        for host, file in zip(hosts, (deb, rpm, tarball, static, static)):
            host.install(file)
            host.start(*(old_kernel if host is old else ()))
            servers[host] = resources.enter_context(running(
                *host.shell, "exec grapevine service run web --port 8080 --http / -- "
                "httpd -f -p 8080 -h /srv"))
        for host in hosts:
            host.finds("web", hosts)
            host.finds("job", hosts)
            check(bare.run(f"wget -q -O- http://{host.address}:8080/") == "hello",
                  f"{host.name} serves")
        check(any("pidfd_open" in line and "INJECTED" in line
                  for line in trace.read_text().splitlines()), f"{old.name} has no pidfd_open")
        check_authorities(bare)
        servers[old].kill()
        bare.finds("web", [host for host in hosts if host is not old])
        for host in hosts:
            host.run("rm /srv/index.html")  # grep then ends with 2, which is critical.
        bare.finds("job", [])
