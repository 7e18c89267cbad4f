"""A minimal Debian with git, sudo and an ordinary user. Making and entering it needs root.

It shares this machine's network, and gets its mirrors, proxies and certificate authorities.
"""

import os
import shutil
import subprocess
from pathlib import Path

import roots
from package import CHECKOUT, output_of

USER = "newcomer"
CLONE = "grapevine"

# The kernel refuses user namespaces after chroot, so this uses pivot_root. All mounts and processes
# end with the namespaces. The first shell stays, to reap orphans.
_ENTER = """
mount --bind "$0" "$0"
cd "$0"
mount -t proc proc proc
mount --rbind /sys sys
mount -t tmpfs -o mode=755 dev dev
cp --archive /dev/{null,zero,full,random,urandom,tty,fd,stdin,stdout,stderr} dev
mkdir dev/shm dev/pts
mount -t tmpfs shm dev/shm
mount -t devpts -o ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . mnt
umount --lazy /mnt
"$@"
exit
"""


def _apt_sources(suite: str) -> tuple[str, ...]:
    """This machine's mirrors of Debian. The result is empty on other systems."""
    sources: list[str] = []
    for label, suites in (("Debian", (suite, f"{suite}-updates")),
                          ("Debian-Security", (f"{suite}-security",))):
        mirrors = output_of("apt-get", "indextargets", "--format", "$(REPO_URI)",
                            f"Label: {label}").split()
        sources += [f"deb {mirror} {name} main" for mirror in mirrors[:1] for name in suites]
    return tuple(sources)


def _apt_options() -> list[str]:
    lines = output_of("apt-config", "dump", "--no-empty", "Acquire::http", "Acquire::https",
                      "Acquire::Check-Date", "Acquire::Check-Valid-Until").splitlines()
    return [f"--aptopt={line}" for line in lines]


def _passed_variables() -> dict[str, str]:
    """JOBS, and the settings with which npm and pip reach their registries here."""
    passed = {name: value for name, value in os.environ.items()
              if name.lower().endswith("_proxy") or name in ("JOBS", "GRAPEVINE_SLOWNESS")}
    passed["NPM_CONFIG_REGISTRY"] = output_of("npm", "config", "get", "registry")
    # pip prints its files' settings first, and then the variables that override them.
    for line in output_of("pip3", "config", "list").splitlines():
        key, _, value = line.partition("=")
        if key.endswith(".index-url"):
            passed["PIP_INDEX_URL"] = value.strip("'")
    return passed


class BareDebian:
    def __init__(self, suite: str, root: Path) -> None:
        """Makes the system in `root`, unless an earlier run has left it there."""
        self._root = root
        if not (root / "home" / USER).exists():
            self._install(suite)
        for name in ("etc/resolv.conf", "etc/hosts"):
            (root / name).unlink(missing_ok=True)
            shutil.copy(f"/{name}", root / name)

    def check_out_head(self) -> None:
        """Gives the user a clone at the commit of this checkout. An earlier build stays."""
        bundle = self._root / "srv/grapevine.bundle"
        output_of("git", "-C", CHECKOUT, "bundle", "create", "--quiet", bundle, "HEAD")
        bundle.chmod(0o644)
        self.run(f"git init --quiet {CLONE} && cd {CLONE} && "
                 f"git fetch --quiet /srv/{bundle.name} && git reset --hard FETCH_HEAD")

    def run(self, script: str) -> None:
        """Runs the script in a login shell of the user. Raises if it fails."""
        passed = _passed_variables()
        # In a session of its own, Linux would give it a full share of the processors at any `nice`.
        self._enter(passed, "runuser", "--login", f"--whitelist-environment={','.join(passed)}",
                    "--session-command", script, USER)

    def _enter(self, variables: dict[str, str], *command: str) -> None:
        subprocess.run(
            ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--pid", "--kill-child",
             "bash", "-ec", _ENTER, self._root, *command],
            env={"PATH": "/usr/sbin:/usr/bin", **variables}, stdin=subprocess.DEVNULL, check=True)

    def _install(self, suite: str) -> None:
        template = roots.bootstrap(suite, "--variant=minbase", "--mode=unshare",
                                   "--include=git,sudo", *_apt_options(),
                                   sources=_apt_sources(suite))
        self._root.parent.mkdir(parents=True, exist_ok=True)
        output_of("cp", "--archive", "--no-target-directory", template, self._root)
        authorities = Path("usr/local/share/ca-certificates")
        if ("/" / authorities).exists():
            shutil.copytree("/" / authorities, self._root / authorities, dirs_exist_ok=True)
        (self._root / "etc/sudoers.d" / USER).write_text(
            f'Defaults env_keep += "*_proxy *_PROXY"\n{USER} ALL=(ALL) NOPASSWD: ALL\n')
        # Without this, packages would start their servers in this machine's network.
        policy = self._root / "usr/sbin/policy-rc.d"
        policy.write_text("#!/bin/sh\nexit 101\n")
        policy.chmod(0o755)
        self._enter({}, "useradd", "--create-home", "--shell=/bin/bash", USER)
