"""A mount or a name server that does not answer stops only what needs it.

Both are in namespaces of this test's own. The mount is of FUSE: no signal ends a process whose
request the server has read.
"""

import contextlib
import ctypes
import os
import pathlib
import select
import socket
import struct
import subprocess
import threading
from collections.abc import Iterator

import pytest

from checked import ChecksTest
from harness.agents import KEY
from harness.daemons import BINARY, environment
from harness.waiting import PATIENCE, eventually

pytestmark = [
    pytest.mark.isolated,
    pytest.mark.skipif(not os.access("/dev/fuse", os.W_OK), reason="it needs /dev/fuse")]

FUSE_INIT = 26
FUSE_PARALLEL_DIROPS = 1 << 18
RESOLVER_THREADS = 16


@contextlib.contextmanager
def dead_mount(folder: pathlib.Path) -> Iterator[set[int]]:
    """Yields the processes that hang in it."""
    folder.mkdir()
    device = os.open("/dev/fuse", os.O_RDWR | os.O_NONBLOCK)
    options = b"fd=%d,rootmode=40000,user_id=0,group_id=0" % device
    libc = ctypes.CDLL(None)
    assert libc.mount(b"dead", bytes(folder), b"fuse", 0, options) == 0
    hanging: set[int] = set()
    is_ready, is_over = threading.Event(), threading.Event()

    def serve() -> None:
        while not is_over.is_set():
            select.select([device], [], [], 0.05)
            with contextlib.suppress(BlockingIOError):
                code, number, pid = struct.unpack_from("=4xIQ16xI", os.read(device, 1 << 20))
                if code == FUSE_INIT:
                    os.write(device, struct.pack("=IiQIIIIHHI", 40, 0, number, 7, 19, 0,
                                                 FUSE_PARALLEL_DIROPS, 1, 1, 4096))
                    is_ready.set()
                elif pid != 0:
                    hanging.add(pid)

    server = threading.Thread(target=serve)
    server.start()
    try:
        # Until then the kernel passes on only one lookup in a folder, and holds the others back.
        assert is_ready.wait(PATIENCE)
        yield hanging
    finally:
        is_over.set()
        server.join()
        libc.umount2(bytes(folder), 2)  # MNT_DETACH
        os.close(device)


class Hangs(ChecksTest):
    def setUp(self) -> None:
        super().setUp()
        self.mount = self.files / ".hidden/mount"
        self.mount.parent.mkdir()
        self.write("other", 'type = "script"\ncommand = ["true"]')

    @pytest.mark.smoke
    def test_a_script_fails_alone_has_no_copy_and_is_reaped_later(self) -> None:
        commands = {"direct": ["test", "!", "-e", f"{self.mount}/a"],
                    "child": ["sh", "-c", f"ls {self.mount}/b >/dev/null 2>&1; true"],
                    "program": [f"{self.mount}/c"]}
        for name, command in commands.items():
            self.write(name, f'type = "script"\ncommand = {command}')
            file = self.files / f"{name}.toml"
            file.write_text(file.read_text().replace(f'"{PATIENCE}s"', '"300ms"'))
        with dead_mount(self.mount) as hanging:
            self.start()
            for count, name in enumerate(commands, 1):
                eventually(lambda: "cannot be killed" in self.result(name)[1]
                           and len(hanging) >= count, lambda: (self.result(name), hanging))
            self.assertEqual(len(hanging), len(commands))
            self.assertEqual(self.result("other")[0], "passing")
        threads = pathlib.Path(f"/proc/{self.daemon.process.pid}/task")
        eventually(lambda: not any(f.read_text() for f in threads.glob("*/children")))
        for name in ("direct", "child"):
            eventually(lambda: self.result(name)[0] == "passing", name)

    def test_seeds_and_samples_stop_neither_the_api_nor_a_restart(self) -> None:
        with dead_mount(self.mount) as hanging:
            # Only now: after a start that finds no program, the daemon itself looks for the file.
            self.start("--sample", f"hung=exec:{self.mount}/sample", "--sample-timeout", "300ms",
                       "--sample-interval", "1s", "--key", KEY)
            config = self.daemon.folder / "grapevine.toml"
            config.write_text(f'[overlay.demo]\nseeds_command = ["{self.mount}/seeds"]\n')
            config.chmod(0o600)
            self.assertEqual(self.daemon.run("reload")[0], 0)
            eventually(lambda: len(hanging) == 2)
            self.assertEqual(self.daemon.run("reload")[0], 0)  # It kills the command.
            eventually(lambda: "cannot be killed" in self.daemon.log())
            self.daemon.stop()
            self.daemon.start()

    def test_the_renderer_reports_its_command_and_ends(self) -> None:
        self.start()
        config, log = self.mount.with_name("render.toml"), self.mount.with_name("log")
        config.touch(0o600)
        config.write_text('[handler.hung]\nread.flags = { keys = "flags/" }\ntimeout = "1s"\n'
                          f'command = ["ls", "{self.mount}/a"]\n')
        with dead_mount(self.mount), log.open("w") as output:
            renderer = self.enterContext(subprocess.Popen(
                [BINARY, "render", "--config", config, "--state", self.mount.with_name("state"),
                 "--url", f"unix:{self.daemon.state}/api.sock"], env=environment(), stderr=output))
            self.addCleanup(renderer.kill)
            eventually(lambda: "has settled" in log.read_text(), log.read_text)
            self.assertEqual(self.daemon.run("state", "put", "flags/a", "1")[0], 0)
            eventually(lambda: "cannot be killed" in log.read_text(), log.read_text)
            renderer.terminate()
            self.assertEqual(renderer.wait(PATIENCE), 0)

    def test_checks_of_localhost_do_not_wait_for_a_name_server(self) -> None:
        silent = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        silent.bind(("127.0.0.1", 53))
        silent.settimeout(PATIENCE)
        settings = self.mount.with_name("resolv.conf")
        settings.write_text("nameserver 127.0.0.1\noptions timeout:30 attempts:5\n")
        subprocess.run(["mount", "--bind", settings, "/etc/resolv.conf"], check=True)
        self.addCleanup(subprocess.run, ["umount", "/etc/resolv.conf"], check=True)
        for number in range(RESOLVER_THREADS + 1):
            self.write(f"far{number}", f'type = "tcp"\ntarget = "far{number}.test:1"')
        self.start()
        askers: set[object] = set()
        while len(askers) < RESOLVER_THREADS:
            askers.add(silent.recvfrom(512)[1])
        self.register("near", type="tcp", target=f"localhost:{self.port}")
        self.assertEqual(self.result("near")[0], "passing")
