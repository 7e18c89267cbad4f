"""Large sets, `state watch --present`, and the guide's recipe for flags, with a real daemon."""

import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable

import pytest

from harness.daemons import BINARY, CHECKOUT, NO_DEATHS, Daemon, environment
from harness.waiting import eventually


class Following(unittest.TestCase):
    def setUp(self) -> None:
        self.daemon = self.enterContext(
            Daemon("--overlay", "demo", "--bind", "127.0.0.1:0", *NO_DEATHS))

    def ok(self, *arguments: str) -> str:
        code, out, err = self.daemon.run(*arguments)
        self.assertEqual(code, 0, err)
        return str(out)

    def start(self, *command: str) -> Callable[[], list[str]]:
        """Returns a function that gives the whole lines that the program has printed."""
        output = self.enterContext(tempfile.NamedTemporaryFile())
        variables = environment(GRAPEVINE_STATE=str(self.daemon.state),
                                PYTHONPATH=str(CHECKOUT / "clients/python"))
        process = self.enterContext(subprocess.Popen(command, stdout=output, env=variables))
        self.addCleanup(process.kill)
        return lambda: pathlib.Path(output.name).read_text().split("\n")[:-1]

    def test_no_command_cuts_a_set_in_silence(self) -> None:
        elements = [f"e+&{number:04}" for number in range(1025)]
        self.assertEqual(self.daemon.run("state", "set-add", "s", *elements[:-1])[2], "")
        self.assertIn("1024 of the 1025", self.daemon.run("state", "set-add", "s", elements[-1])[2])
        self.assertEqual(self.ok("state", "get", "s").split(), elements)
        listed = json.loads(self.ok("state", "list", "s", "--json"))
        self.assertEqual(listed["entries"][0]["elements"], elements)
        pages = map(json.loads, self.ok("state", "dump", "s").splitlines())
        self.assertEqual([each for page in pages for each in page["elements"]], elements)

    def test_a_prefix_that_outgrows_the_limit_is_a_problem_until_it_shrinks(self) -> None:
        self.ok("state", "put", "f/first", "1")
        eventually(self.start(BINARY, "state", "watch", "f/", "--present"))
        dump = "".join(f'{{"key":"f/{number}","value":""}}\n' for number in range(10_000))
        self.daemon.ok("state", "load", stdin=dump)
        eventually(lambda: "no changes of the keys below 'f/'" in self.daemon.run("status")[1])
        self.ok("state", "delete", "f/first")
        eventually(lambda: self.daemon.run("status")[0] == 0)

    def test_a_watch_begins_with_the_present_values_and_repeats_none(self) -> None:
        for key in ("f/a", "f/b", "f/c", "other"):
            self.ok("state", "put", key, "1")
        lines = self.start(BINARY, "state", "watch", "f/", "--present")
        eventually(lambda: len(lines()) >= 3)
        self.daemon.stop()
        self.daemon.start()
        self.ok("state", "delete", "f/b")
        eventually(lambda: len(lines()) >= 4)
        self.ok("leave")
        self.ok("rejoin")
        self.ok("state", "put", "f/c", "2", "--ttl", "1h")
        eventually(lambda: len(lines()) >= 5)
        self.assertEqual([" ".join(line.split()[-2:]) for line in lines()],
                         ["f/a 1", "f/b 1", "f/c 1", "f/b deleted", "f/c 2"])
        self.ok("state", "put", "f/c", "3", "--ttl", "1s")
        eventually(lambda: lines()[-1].endswith("f/c  deleted"))

    @pytest.mark.smoke
    def test_the_recipe_for_flags_works(self) -> None:
        guide = (CHECKOUT / "docs/guide/state.md").read_text()
        reading, reacting = re.findall(r"```python\n(.*?)```", guide, re.S)
        self.assertLessEqual(len(reading.splitlines()), 5)
        self.ok("state", "put", "flags/checkout", "new")
        lines = self.start(sys.executable, "-Buc", reading + reacting)
        expected = ["the new checkout is on", "flags/checkout is new"]
        eventually(lambda: lines() == expected, lines)
        self.ok("state", "delete", "flags/checkout")
        eventually(lambda: lines()[2:] == ["flags/checkout is unset"], lines)
