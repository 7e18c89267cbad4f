"""Commands use a running demo, but only if no other daemon can be meant.

It runs in namespaces of its own, which hide any real daemon. Its demos lie in a TMPDIR of their
own, where the commands of other tests do not look.
"""

import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import unittest

import pytest

from harness.daemons import BINARY, UNREACHABLE, Daemon, end_with_parent, environment, run

pytestmark = pytest.mark.isolated("for each in /var/lib /run /etc/grapevine; do "
                                  "[ ! -d $each ] || mount -t tmpfs none $each; done")

NOTE = "note: using the demo"


class LivingDemo(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def command(self, line: str, **variables: str) -> tuple[int, str, str]:
        code, out, err = run(*line.split(), **{"TMPDIR": str(self.folder), **variables})
        return code, out, err

    def is_demo_used(self, line: str = "members", **variables: str) -> bool:
        return NOTE in self.command(line, **variables)[2]

    def first_daemon(self, name: str = "a") -> Daemon:
        """One in the folder of a demo. It starts faster than a whole demo."""
        demo = self.folder / f"grapevine-demo-{name}"
        demo.mkdir(0o700)
        (demo / "d1").mkdir()
        daemon = Daemon("--name", name, "--overlay", "demo", "--bind", "127.0.0.1:0",
                        folder=demo / "d1")
        self.enterContext(daemon)
        self.assertTrue(self.is_demo_used())
        return daemon

    @pytest.mark.smoke
    def test_the_first_commands_of_a_reader_work_beside_the_demo(self) -> None:
        demo = self.enterContext(subprocess.Popen(
            [BINARY, "demo", "--members", "2"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True, env=environment(TMPDIR=self.folder), preexec_fn=end_with_parent))
        self.addCleanup(demo.terminate)
        self.assertTrue(any("reads red" in line for line in demo.stdout or ()))
        for line, shown in (("members", "d2"), ("publish news today", ""),
                            ("subscribe news --from oldest -n 1", "today"),
                            ("state get colour", "red"), ("status", " in demo"),
                            ("ui", "/ui/#login="), ("lab", "&to=/lab")):
            _, out, err = self.command(line)
            self.assertIn(shown, out, err)
            self.assertEqual(err.count(NOTE), 1, line)
            self.assertNotIn(NOTE, out)

    def test_commands_that_set_up_or_await_a_daemon_do_not_use_it(self) -> None:
        self.first_daemon()
        template = self.folder / "template"
        template.write_text("text")
        for line in ("init prod", "join 127.0.0.1:1", "dns setup dnsmasq", "members --retry 100ms",
                     f"render {template} --service web"):
            code, _, err = self.command(line)
            self.assertEqual(code, UNREACHABLE, (line, err))
            self.assertNotIn(NOTE, err, line)
        self.assertFalse(self.is_demo_used("service unit web --port 80"))

    def test_a_named_daemon_wins_although_it_does_not_run(self) -> None:
        self.first_daemon()
        for flag in ("--url unix:/nonexistent", "--token x", "--token-file /nonexistent"):
            self.assertFalse(self.is_demo_used(f"members {flag}"), flag)
        for name in ("URL", "TOKEN", "TOKEN_FILE", "STATE", "CONFIG", "HTTP_BIND"):
            self.assertFalse(self.is_demo_used(**{f"GRAPEVINE_{name}": "/nonexistent"}), name)

    def test_a_daemon_that_is_set_up_wins_although_it_does_not_run(self) -> None:
        self.first_daemon()
        for file in map(pathlib.Path, ("/var/lib/grapevine/state.db", "/run/grapevine/api.sock")):
            file.parent.mkdir()
            file.touch()
            is_used = self.is_demo_used()
            file.unlink()
            self.assertFalse(is_used, file)

    def test_a_listener_on_the_default_address_wins(self) -> None:
        self.first_daemon()
        with socket.create_server(("127.0.0.1", 9470)):
            self.assertFalse(self.is_demo_used("members --timeout 100ms"))

    def test_the_newest_living_demo_is_used(self) -> None:
        daemons = {name: self.first_daemon(name) for name in "ab"}
        for second, name in enumerate("abab"):
            os.utime(daemons[name].folder.parent, (second, second))
            if second > 0:
                self.assertRegex(self.command("info")[1], f"^{name} ")
        daemons["b"].stop(signal.SIGKILL)
        self.assertRegex(self.command("info")[1], "^a ")
        daemons["a"].stop(signal.SIGKILL)
        self.assertFalse(self.is_demo_used())

    def test_a_link_or_a_folder_that_others_can_write_is_ignored(self) -> None:
        demo = self.first_daemon().folder.parent
        (self.folder / "links").mkdir()
        (self.folder / "links" / demo.name).symlink_to(demo)
        self.assertFalse(self.is_demo_used(TMPDIR=str(self.folder / "links")))
        demo.chmod(0o770)
        self.assertFalse(self.is_demo_used())

    def test_the_demo_of_another_user_is_ignored(self) -> None:
        demo = self.first_daemon().folder.parent
        try:
            os.chown(demo, 65534, -1)
        except OSError:
            self.skipTest("only root can give a folder away")
        self.assertFalse(self.is_demo_used())

    def test_a_demo_in_a_deeper_folder_is_ignored(self) -> None:
        above, self.folder = self.folder, self.folder / "deeper"
        self.folder.mkdir()
        self.first_daemon()
        self.assertFalse(self.is_demo_used(TMPDIR=str(above)))
