"""The programs of clients/README.md, with a real daemon.

test_subscribers.py runs the first one. The one that calls a service needs httpx, so
clients/conformance runs its counterpart in the README for Python.
"""

import re
import subprocess
import sys
import unittest

import pytest

from harness.daemons import CHECKOUT, NO_DEATHS, Daemon, environment
from harness.waiting import PATIENCE, eventually


def program_of(heading: str) -> str:
    section = (CHECKOUT / "clients/README.md").read_text().split(f"\n## {heading}\n")[1]
    return str(re.findall(r"```python\n(.*?)```", section, re.S)[0])


class Overview(unittest.TestCase):
    def setUp(self) -> None:
        self.daemon = self.enterContext(
            Daemon("--overlay", "demo", "--bind", "127.0.0.1:0", *NO_DEATHS))

    def start(self, program: str) -> subprocess.Popen[str]:
        variables = environment(GRAPEVINE_STATE=str(self.daemon.state), GRAPEVINE_LISTS="off",
                                PYTHONPATH=str(CHECKOUT / "clients/python"))
        process = self.enterContext(subprocess.Popen(
            [sys.executable, "-Bc", program], stdout=subprocess.PIPE, text=True, env=variables))
        self.addCleanup(process.kill)
        return process

    def output_of(self, program: str) -> str:
        process = self.start(program)
        output = process.communicate(timeout=PATIENCE)[0]
        self.assertEqual(process.returncode, 0)
        return output

    @pytest.mark.smoke
    def test_the_flag_that_one_program_puts_is_followed_by_the_next(self) -> None:
        self.assertEqual(self.output_of(program_of("Following keys")), "")
        self.assertEqual(self.output_of(program_of("Keys")), "new\n")
        self.assertEqual(self.output_of(program_of("Following keys")), "the new checkout is on\n")

    def test_the_publisher_sends_all_its_events_in_order(self) -> None:
        self.output_of(program_of("Publishing many events"))
        reader = ("import grapevine\n"
                  "logs = grapevine.Client().subscribe('logs', from_oldest=True)\n"
                  "for _ in range(1000): print(next(logs).text)")
        self.assertEqual(self.output_of(reader).splitlines(),
                         [f"line {number}" for number in range(1000)])

    def test_the_server_is_listed_until_sigterm(self) -> None:
        program = program_of("Stopping without a failed request")
        self.assertIn('make_server("",', program)
        server = self.start(program.replace('make_server("",', 'make_server("127.0.0.1",'))
        count = "import grapevine; print(len(grapevine.Client().lookup('web').instances))"
        eventually(lambda: self.output_of(count) == "1\n")
        server.terminate()
        self.assertEqual(server.wait(PATIENCE), 0)
        self.assertEqual(self.output_of(count), "0\n")
