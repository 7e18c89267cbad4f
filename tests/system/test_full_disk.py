"""A full disk: writes are refused with a clear error, all else goes on, and room brings it back.

The disk is a small file system in memory, in a mount namespace of this test's own.
"""

import errno
import json
import pathlib
import signal
import subprocess
import tempfile
import unittest

import pytest

from harness.daemons import BINARY, NO_DEATHS, Daemon, run
from harness.waiting import eventually

pytestmark = pytest.mark.isolated

DISK_BYTES = 6 * 1024 * 1024


def flags_of(daemon):
    return "--url", daemon.url, "--token-file", daemon.state / "token"


class FullDisk(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="gv-disk-")
        self.addCleanup(folder.cleanup)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "none", folder.name],
                       check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", folder.name], check=False)
        self.disk = pathlib.Path(folder.name)
        self.one = Daemon("--name", "one", "--overlay", "demo", "--bind", "127.0.0.1:0",
                          *NO_DEATHS, folder=self.disk)
        self.addCleanup(self.one.__exit__)
        self.one.start()
        token = self.ok(self.one.run("invite")).strip()
        self.two = Daemon("--name", "two", "--join", token, "--bind", "127.0.0.1:0",
                          *NO_DEATHS)
        self.addCleanup(self.two.__exit__)
        self.two.start()
        eventually(lambda: self.alive() == 2)

    def ok(self, result):
        code, out, err = result
        self.assertEqual(code, 0, err)
        return out

    def alive(self):
        members = json.loads(self.ok(self.one.run("members", "--json")))["members"]
        return sum(member["status"] == "alive" for member in members)

    def value(self, daemon, key):
        code, out, _ = daemon.run("state", "get", key, "--json")
        return json.loads(out)["value"] if code == 0 else None

    def fill(self):
        with open(self.disk / "filler", "wb", buffering=0) as filler:
            for size in (65536, 4096, 1):
                try:
                    while True:
                        filler.write(b"x" * size)
                except OSError as error:
                    self.assertEqual(error.errno, errno.ENOSPC)

    @pytest.mark.smoke
    def test_stops_neither_the_protocol_nor_the_end_of_a_daemon(self):
        self.fill()
        for number in range(200):
            if self.one.run("state", "put", f"key{number}", "w" * 60000)[0] != 0:
                break
        else:
            self.fail("the disk took it all")
        self.ok(self.two.run("query", "version", "--filter", "name=one", "--timeout", "50s"))
        self.assertEqual(self.one.stop(), 0)

    def test_a_daemon_and_its_programs_start(self):
        self.ok(self.two.run("service", "register", "db", "--port", "5432"))
        self.ok(self.one.run("state", "put", "before", "v"))
        for _ in range(2):
            self.one.stop()
            self.fill()
            self.one.start()
            eventually(lambda: self.alive() == 2)
            self.ok(self.one.run("service", "wait", "db"))
            self.assertEqual(self.value(self.one, "before"), "v")
            self.assertRegex(self.one.run("state", "put", "during", "w" * 60000)[2], "full|space")
            # The program ends when the other host lists it.
            self.ok(run("service", "run", "web", *flags_of(self.one), "--",
                        BINARY, "service", "wait", "web", *flags_of(self.two)))
        (self.disk / "filler").unlink()
        eventually(lambda: self.one.run("state", "put", "after", "a")[0] == 0)

    def test_a_refused_change_or_removal_of_an_overlay_has_no_effect(self) -> None:
        def own_member() -> tuple[str, object]:
            answer = self.ok(self.one.run("members", "--overlay", "made", "--json"))
            [member] = json.loads(answer)["members"]
            return member["name"], member["labels"]

        self.ok(self.one.run("overlay", "create", "made", "--bind", "127.0.0.1:0"))
        self.fill()
        for number in range(200):
            before = own_member()
            if self.one.run("overlay", "change", "made", "--label", f"try={number}")[0] != 0:
                break
        self.assertEqual(own_member(), before)
        # Another name opens the overlay again.
        for command in (("change", "made", "--member-name", "other"), ("remove", "made")):
            self.assertRegex(self.one.run("overlay", *command)[2], "full|space")
            self.assertEqual(own_member(), before)

    def test_is_told_and_survived(self):
        acknowledged = {}
        for number in range(5):
            self.ok(self.one.run("state", "put", f"before{number}", "v"))
            acknowledged[f"before{number}"] = "v"
        self.fill()
        # The journal has some room left in blocks of its own; a value of 60 kB has none.
        refused = None
        for number in range(200):
            code, _, refused = self.one.run("state", "put", f"during{number}", "w" * 60000)
            if code != 0:
                break
            acknowledged[f"during{number}"] = "w" * 60000
        self.assertNotEqual(code, 0)
        self.assertRegex(refused, "(?i)full|space")
        # Read-only, and alive: it reads, it is a member, and it learns what others write.
        self.assertEqual(self.value(self.one, "before0"), "v")
        self.assertEqual(self.alive(), 2)
        self.ok(self.two.run("state", "put", "elsewhere", "e" * 60000))
        eventually(lambda: self.value(self.one, "elsewhere"))
        self.assertIsNone(self.one.process.poll())
        # With room again it goes on, and nothing that was acknowledged is lost.
        (self.disk / "filler").unlink()
        eventually(lambda: self.one.run("state", "put", "after", "a")[0] == 0)
        acknowledged["after"] = "a"
        self.one.stop(signal.SIGKILL)
        self.two.stop(signal.SIGKILL)
        self.one.start()
        for key, value in acknowledged.items():
            self.assertEqual(self.value(self.one, key), value, key)
        self.assertEqual(self.value(self.one, "elsewhere"), "e" * 60000)
