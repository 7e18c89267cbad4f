"""What holds for the command line of every command."""

import json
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

    def test_released_flags_take_their_plain_numbers(self) -> None:
        released = json.loads((CHECKOUT / "tests/compatibility/3e04c9e/commands.json").read_text())
        for path, command in released.items():
            ranges = {name: flag["range"] for name, flag in command["flags"].items()
                      if flag.get("value") in ("S", "SECONDS", "MS") and "range" in flag}
            for end in (0, 1) if ranges else ():
                words = [f"{name}={limits[end]}" for name, limits in ranges.items()]
                self.assertTrue(is_accepted(path, *words), (path, words))
            for name in ranges.keys() - {"--timeout", "--retry"}:
                self.assertFalse(is_accepted(path, f"{name}={ranges[name][1] + 1}"), (path, name))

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

    def test_the_new_and_the_old_name_of_a_deadline_end_the_wait(self) -> None:
        for line in ("service wait web --timeout 50ms", "service wait web --for 50ms --timeout 90",
                     "subscribe --timeout 0.2s", "subscribe --give-up 0.2"):
            self.assertEqual(self.daemon.run(*line.split(), timeout=PATIENCE)[0], TIMED_OUT, line)
        self.assertEqual(self.daemon.run("subscribe", "--give-up=1", "--timeout=1s")[0], USAGE)

    def test_a_plain_timeout_says_that_it_is_no_deadline(self) -> None:
        code, _, err = self.daemon.run("service", "drain", "--timeout", "30")
        self.assertEqual(code, OK, err)
        self.assertIn("write 30s", err)

    def test_a_token_has_its_rights_until_it_is_revoked(self) -> None:
        code, token, err = self.daemon.run("token", "create", "--scope", "read", "monitor",
                                           "-o", "demo", "--service", "web*")
        self.assertEqual(code, OK, err)
        access = ("--url", self.daemon.url, "--token", token.strip(), "-o", "demo")
        self.assertEqual(run("members", *access)[0], OK)
        self.assertEqual(run("publish", "a", "b", *access)[0], FAILED)
        token_id = err.split()[-1]
        self.assertRegex(self.daemon.run("token", "list")[1],
                         rf"{token_id} +monitor +read +demo +web\*")
        self.assertEqual(self.daemon.run("token", "revoke", token_id)[0], OK)
        self.assertEqual(run("members", *access)[0], FAILED)
        self.assertEqual(self.daemon.run("token", "revoke", token_id)[0], NOT_FOUND)

    def test_a_url_before_the_command_is_not_ignored(self) -> None:
        code, _, err = run("token", "--url", NOWHERE, "list", GRAPEVINE_STATE=self.daemon.state)
        self.assertEqual(code, USAGE, err)
