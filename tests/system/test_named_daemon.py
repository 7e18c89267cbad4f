"""A command never turns to another daemon than the one named.

It runs in namespaces of its own, where its daemon of the system hides any real one.
"""

import pathlib
import re
import signal
import unittest

import pytest

from harness.daemons import OK, UNREACHABLE, Daemon, run
from spans import helps

pytestmark = pytest.mark.isolated("mount -t tmpfs none /var/lib; mount -t tmpfs none /run; "
                                  "mkdir -m 755 /run/grapevine")

OVERLAY = ("--overlay", "demo", "--bind", "127.0.0.1:0", "--dns-bind", "127.0.0.1:0")


class NamedDaemon(unittest.TestCase):
    def setUp(self) -> None:
        system = Daemon(*OVERLAY, "--name", "system", "--http-socket", "/run/grapevine/api.sock")
        system.state, system.http_bind = pathlib.Path("/var/lib/grapevine"), "127.0.0.1:9470"
        self.enterContext(system)
        self.trial = self.enterContext(Daemon(*OVERLAY, "--name", "trial"))
        config = self.trial.folder / "named.toml"
        config.write_text(f'state = "{self.trial.state}"\n')
        self.invalid = self.trial.folder / "invalid.toml"
        self.invalid.write_text("[")
        self.names = ({"GRAPEVINE_STATE": self.trial.state}, {"GRAPEVINE_CONFIG": config},
                      {"GRAPEVINE_TOKEN_FILE": self.trial.state / "token"},
                      {"GRAPEVINE_STATE": self.trial.state, "GRAPEVINE_CONFIG": self.invalid})

    @pytest.mark.smoke
    def test_a_running_one_answers(self) -> None:
        self.assertRegex(run("info")[1], "^system ")
        port = self.trial.run_file["dns"].rpartition(":")[2]
        for name in self.names:
            self.assertRegex(run("info", **name)[1], "^trial ", name)
            self.assertIn(f"#{port}", run("dns", "setup", "dnsmasq", **name)[1], name)

    def test_one_that_has_ended_is_unreachable_however_it_is_named(self) -> None:
        for number in (signal.SIGKILL, signal.SIGTERM):
            self.trial.stop(number)
            for name in (*self.names, {"GRAPEVINE_CONFIG": self.invalid},
                         {"GRAPEVINE_STATE": "/nonexistent"}):
                self.assertEqual(run("service", "drain", **name)[0], UNREACHABLE, (number, name))
            self.trial.start()

    def test_a_killed_one_is_not_confused_with_the_next_on_its_port(self) -> None:
        other = Daemon(*OVERLAY, "--name", "other")
        other.http_bind = self.trial.run_file["http"]
        self.trial.stop(signal.SIGKILL)
        with other:
            self.assertEqual(run("info", GRAPEVINE_STATE=self.trial.state)[0], UNREACHABLE)

    def test_every_command_without_arguments_names_the_stopped_one(self) -> None:
        self.trial.stop()
        paths = {path for path, text in helps().items() if "\n  --url URL" in text
                 and not re.search(r"\[OPTIONS\] \w|Required\.", text)}
        self.assertGreater(len(paths), 25)
        # Two wait for their daemon, one only reads a file, and three have nothing to send.
        paths -= {"containers", "render", "token", "state load", "admission withdraw", "retire"}
        # These would set up the resolver of the machine that runs the test.
        paths -= {"dns enable", "dns disable"}
        for path in sorted(paths | {"dns setup"}):
            code, _, err = run(*path.split(), GRAPEVINE_STATE=self.trial.state)
            self.assertEqual(code, UNREACHABLE, (path, err))
            self.assertIn(str(self.trial.state), err, path)
        code, out, _ = run("token", GRAPEVINE_STATE=self.trial.state)
        self.assertEqual((code, out.strip()),
                         (OK, (self.trial.state / "token").read_text().strip()))
