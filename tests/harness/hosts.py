"""Hosts of one network, each with a name, files, ports and processes of its own, as root has them.

A host is a process in namespaces of its own. It sees the files of this machine; what is written
there stays in memory and is gone with the host, and the homes, /tmp and all of grapevine begin
empty. There is no way out of the network. It takes root, also that of a user namespace.
"""

import contextlib
import functools
import os
import pathlib
import re
import select
import shlex
import signal
import subprocess
import tempfile
import unittest

from harness import networks
from harness.daemons import BINARY, CHECKOUT
from harness.networks import ENDS_WITH_US, children

HOME = "/root"
CLONE = f"{HOME}/grapevine"  # Where the checkout is, for the examples that need one.

# Prepares a host. $1 its name, $2 the checkout, $3 the folder of the program.
_BOOT = r"""
home=/root
hostname "$1"
mount -t tmpfs none /mnt
mkdir /mnt/checkout /mnt/build /mnt/bin
mount --rbind "$2" /mnt/checkout
mount --rbind "$3" /mnt/build
cp /mnt/checkout/tests/system/stand_ins/* /mnt/bin
ln -s /mnt/build/grapevine /mnt/build/grapevine-maelstrom /mnt/bin
over() {
    mkdir -p "/mnt/changes$2/files" "/mnt/changes$2/work"
    mount -t overlay -o "userxattr,lowerdir=$1,upperdir=/mnt/changes$2/files" \
          -o "workdir=/mnt/changes$2/work" none "$2"
}
# In a user namespace the folders of root are not ours, unless we have made them here.
mkdir -p /mnt/changes/var/files/lib /mnt/changes/var/files/log
for folder in /usr /etc /var; do over "$folder" "$folder"; done
for folder in /root /home /run /tmp; do mount -t tmpfs none "$folder"; done
mkdir "$home/grapevine"
over /mnt/checkout "$home/grapevine"
for preset in dev release; do
    mkdir -p "$home/grapevine/build/$preset"
    mount --rbind /mnt/build "$home/grapevine/build/$preset"
done
# What belongs to a grapevine of this machine.
rm -rf /etc/grapevine /etc/gossiperl /var/lib/grapevine
rm -f /etc/resolv.conf /etc/hosts
printf 'no-progress-meter\nfail-with-body\n' > "$home/.curlrc"  # So that a refusal is a failure.
mount -t proc none /proc
mount -o remount,bind,ro /
"""


@functools.cache
def why_no_mounts() -> str:
    """Containers and old kernels refuse these. Any other failure of a host must fail its test."""
    script = """mount -t tmpfs none /mnt; cd /mnt; mkdir files work
        mount -t overlay -o userxattr,lowerdir=/etc,upperdir=files,workdir=work none /etc"""
    tried = subprocess.run(["unshare", "--pid", "--fork", "--mount-proc", "sh", "-ec", script],
                           capture_output=True, text=True, check=False)
    return f"a host cannot mount its files: {tried.stderr.strip()}" if tried.returncode else ""


class Host(networks.Namespace):
    def __init__(self, name: str) -> None:
        words = shlex.join([name, str(CHECKOUT), str(pathlib.Path(BINARY).resolve().parent)])
        super().__init__("--mount", "--uts", "--ipc", "--pid", script=f"set -- {words}{_BOOT}")
        self.name, self.first_process = name, self.pid


class Network(networks.Network):
    """Its hosts are made when they are first asked for."""

    def __init__(self) -> None:
        if reason := why_no_mounts():
            raise unittest.SkipTest(reason)
        super().__init__()
        self.hosts: dict[str, Host] = {}

    def host(self, name: str) -> Host:
        if name not in self.hosts:
            self.hosts[name] = self.attach(Host(name.replace(" ", "-")))
            self._introduce()
        return self.hosts[name]

    def _introduce(self) -> None:
        """All know all by name."""
        lines = [f"{host.address} {host.name} {host.name}.example" for host in self.hosts.values()]
        text = "\n".join(["127.0.0.1 localhost", *lines, ""])
        for host in self.hosts.values():
            pathlib.Path(f"/proc/{host.first_process}/root/etc/hosts").write_text(text)


class Terminal:
    """A shell on a host. What it shows is kept."""

    def __init__(self, host: Host) -> None:
        self.host = host
        self.command = ""
        self._shown = tempfile.TemporaryFile()
        self._ended, self._say_end = os.pipe()
        variables = {"HOME": HOME, "USER": "root", "LANG": "C.UTF-8", "TERM": "dumb",
                     "PATH": "/mnt/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
        self._shell = subprocess.Popen(
            [*ENDS_WITH_US, *host.enter_all, "bash", "--norc"], env=variables, text=True,
            stdin=subprocess.PIPE, stdout=self._shown, stderr=subprocess.STDOUT,
            pass_fds=[self._say_end])

    def begin(self, command: str, folder: str = HOME) -> None:
        self.command = command
        self.begun_at = self.shown_bytes
        assert self._shell.stdin
        self._shell.stdin.write(f"cd {folder}\neval {shlex.quote(command)} < /dev/null "
                                f"{self._say_end}>&-\necho $? >&{self._say_end}\n")
        self._shell.stdin.flush()

    def exit_code(self, patience: float) -> int | None:
        """Of the command that was begun; none if it still runs."""
        if not select.select([self._ended], [], [], patience)[0]:
            return None
        self.command = ""
        return int(os.read(self._ended, 16))

    @property
    def shown_bytes(self) -> int:
        return os.fstat(self._shown.fileno()).st_size

    def shown(self, begin: int | None = None) -> str:
        """Since the last command began, or since the terminal had shown so many bytes."""
        first = self.begun_at if begin is None else begin
        text = os.pread(self._shown.fileno(), self.shown_bytes - first, first)
        return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", text.decode(errors="replace"))

    def press_ctrl_c(self) -> None:
        for shell in children(self._shell.pid):
            for process in children(shell):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(process, signal.SIGINT)

    def has_answer(self) -> bool:
        """Whether an HTTP server has begun to answer the command that runs."""
        processes = [process for shell in children(self._shell.pid) for process in _family(shell)]
        sockets = set()
        for process in processes:
            with contextlib.suppress(OSError):
                for file in pathlib.Path(f"/proc/{process}/fd").iterdir():
                    sockets.add(os.readlink(file))
        # The kernel counts no bytes of a Unix socket.
        local = pathlib.Path(f"/proc/{self.host.first_process}/net/unix").read_text()
        if "service run" in self.command and any(
                f"socket:[{inode}]" in sockets for inode in re.findall(r" 0001 03 +(\d+)", local)):
            return True
        seen = subprocess.check_output(
            [*self.host.enter, "ss", "-tineHO", "state", "established"], text=True)
        return any("bytes_received:" in line and f"socket:[{inode[1]}]" in sockets
                   for line in seen.splitlines() if (inode := re.search(r"ino:(\d+)", line)))

    def close(self) -> None:
        self._shell.kill()
        self._shell.wait()
        assert self._shell.stdin
        self._shell.stdin.close()
        self._shown.close()
        os.close(self._ended)
        os.close(self._say_end)


def _family(process: int) -> list[int]:
    return [process, *(member for child in children(process) for member in _family(child))]
