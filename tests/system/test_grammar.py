"""What holds for the command line of every command."""

import re
import unittest

import pytest

from harness.daemons import (CHECKOUT, FAILED, NOT_FOUND, OK, TIMED_OUT, UNREACHABLE, USAGE, Daemon,
                             run)
from harness.waiting import PATIENCE
from spans import helps

pytestmark = pytest.mark.scenario

NOWHERE = "unix:/nonexistent/api.sock"


def is_accepted(path: str, *words: str) -> bool:
    """The parser checks values before it shows the help."""
    return bool(run(*path.split(), *words, "--help")[0] == OK)


class EveryCommand(unittest.TestCase):
    def test_the_help_fits_100_columns_and_has_no_parser_syntax(self) -> None:
        self.assertGreater(len(helps()), 90)
        syntax = re.compile(r":U?INT|:FLOAT|:\{| in \[|REQUIRED|Excludes:|^  -\S+ [A-Z]+=[a-z\d]")
        self.assertEqual([line for text in helps().values() for line in text.splitlines()
                          if len(line) > 100 or syntax.search(line)], [])

    def test_the_help_begins_as_the_readme_does(self) -> None:
        first = helps()[""].partition("\n")[0]
        self.assertIn(f"# Grapevine\n\n{first} ", (CHECKOUT / "README.md").read_text())

    def test_a_time_is_a_duration_and_a_deadline_is_called_timeout(self) -> None:
        for path, text in helps().items():
            self.assertNotRegex(text, r"--(for|give-up) |--[\w-]+ (SECONDS|MS)\b", path)
            flags = re.findall(r"^  (--[\w-]+) DURATION", text, re.M)
            self.assertEqual("--timeout" in flags, "\n  --url URL" in text, path)
            if flags:
                self.assertTrue(is_accepted(path, *(f"{flag}=0m1.5s" for flag in flags)), path)
            if "--timeout" in flags:
                self.assertFalse(is_accepted(path, "--timeout=soon"), path)

    def test_a_plain_number_is_seconds_in_the_flags_of_the_manual_and_else_refused(self) -> None:
        in_seconds = {"reachability --age": 3600, "top --interval": 60, "demo --seconds": 86_400,
                      "lab detectors --calm": 86_400, "info --retry": 3600, "info --timeout": 3600,
                      "query --timeout": 120, "trace --timeout": 30}
        for line, most in in_seconds.items():
            self.assertTrue(is_accepted(line, str(most)), line)
            self.assertFalse(is_accepted(line, str(most + 1)), line)
        for path, text in helps().items():
            flags = set(re.findall(r"^  (--[\w-]+) DURATION", text, re.M))
            shared = flags & {"--timeout", "--retry"}
            if shared:
                self.assertTrue(is_accepted(path, *(f"{flag}=2" for flag in shared)), path)
        for line in ("config propose --health-interval", "summary define --expires-in",
                     "lab detectors --stall", "service drain --wait"):
            code, _, err = run(*line.split(), "2000", "--help")
            self.assertEqual(code, USAGE, line)
            self.assertIn(f"{line.split()[-1]}: '2000' has no unit; write it as 500ms", err)

    def test_an_unknown_flag_with_a_time_leads_to_timeout(self) -> None:
        for line in ("service wait web --for 5s", "service drain --for=5s", "join a --wait 30",
                     "service stop web --for 1m", "trace a --wait 0.5", "subscribe --give-up 30",
                     "keys rotate --wait --give-up 1m"):
            code, _, err = run(*line.split(), GRAPEVINE_URL=NOWHERE)
            self.assertEqual(code, USAGE, line)
            self.assertRegex(err, r"has no flag --.*\n  cure: for a deadline, write --timeout")
        self.assertNotIn("--timeout", run("join", "a", "--colour", "red")[2])

    def test_settings_may_stand_before_the_name(self) -> None:
        for verb in ("create", "change"):
            for line in ("--bind 127.0.0.1:0 x", "--bind 127.0.0.1:0 x --json",
                         "--bind=127.0.0.1:0 x --profile lan", "--seed a:1 x --label a=b",
                         "--label a=b --bind 127.0.0.1:0 x", "--bind 127.0.0.1:0 x --seed a:1 b:2"):
                code, _, err = run("overlay", verb, *line.split(), GRAPEVINE_URL=NOWHERE)
                self.assertEqual(code, UNREACHABLE, (line, err))


class WithDaemon(unittest.TestCase):
    def setUp(self) -> None:
        self.daemon = self.enterContext(Daemon("--overlay", "demo", "--bind", "127.0.0.1:0"))

    def test_a_timeout_ends_the_wait_with_and_without_a_unit(self) -> None:
        for line in ("service wait web --timeout 50ms", "service wait web --timeout 0.05",
                     "subscribe --timeout 0.2s", "subscribe --timeout 0.2"):
            code, _, err = self.daemon.run(*line.split(), timeout=PATIENCE)
            self.assertEqual(code, TIMED_OUT, line)
            self.assertRegex(err, r"^error: 0 (of 1 instances|events arrived in 0.2 s)")

    def test_a_token_has_its_rights_until_it_is_revoked(self) -> None:
        code, token, err = self.daemon.run("token", "create", "--scope", "read", "monitor",
                                           "-o", "demo")
        self.assertEqual(code, OK, err)
        access = ("--url", self.daemon.url, "--token", token.strip(), "-o", "demo")
        self.assertEqual(run("members", *access)[0], OK)
        self.assertEqual(run("publish", "a", "b", *access)[0], FAILED)
        token_id = err.split()[-1]
        self.assertRegex(self.daemon.run("token", "list")[1],
                         rf"{token_id} +monitor +read +demo ")
        self.assertEqual(self.daemon.run("token", "revoke", token_id)[0], OK)
        self.assertEqual(run("members", *access)[0], FAILED)
        self.assertEqual(self.daemon.run("token", "revoke", token_id)[0], NOT_FOUND)

    def test_a_url_before_the_command_is_not_ignored(self) -> None:
        code, _, err = run("token", "--url", NOWHERE, "list", GRAPEVINE_STATE=self.daemon.state)
        self.assertEqual(code, USAGE, err)
