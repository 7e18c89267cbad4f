"""The tests that Consul's Go package and py-consul bring along, with Grapevine as their server.

suites/tests.toml says which of them are left out or fail, and why.
"""

import concurrent.futures
import fnmatch
import os
import pathlib
import re
import subprocess
import sys
import tomllib
import unittest
from collections.abc import Iterable
from dataclasses import dataclass

import pytest

from harness.daemons import BINARY, CHECKOUT
from harness.processes import Processes
from harness.waiting import PATIENCE
from suites.fetch import FOLDER, fetch

pytestmark = pytest.mark.timeout(3600)

HERE = pathlib.Path(__file__).resolve().parent
PASSING_PERCENT_LEAST = 90
REASONS = {"consensus", "mesh", "ACL", "script checks", "management of the agent",
           "catalog/register"}
GO_FILES = {"api": ["agent", "catalog", "health", "kv", "status"],
            "watch": ["watch/funcs", "watch/plan", "watch/watch"]}
# Some of these tests sleep for 40 ms and then expect a result, which a busy machine can spoil.
ATTEMPTS = 3
TESTS_AT_ONCE = 3
# So that tests which run together can use the same ports, and leave no process behind.
OWN_NETWORK = ["unshare", "--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child",
               "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]


@dataclass
class Test:
    __test__ = False  # Not one for pytest to collect.
    name: str
    command: list[str]
    folder: pathlib.Path


def go_tests() -> list[Test]:
    tests = []
    for program, files in GO_FILES.items():
        for file in files:
            text = (FOLDER / f"api/{file}_test.go").read_text()
            for function, name in re.findall(r"^func (Test(?:API_)?(\w+))\(", text, re.M):
                tests.append(Test(name, [str(FOLDER / f"{program}.test"), "-test.v",
                                         f"-test.run=^{function}$", f"-test.timeout={PATIENCE}s"],
                                  FOLDER / "api"))
    return tests


def python_tests(variables: dict[str, str]) -> list[Test]:
    folder = FOLDER / "py-consul"
    # Without the conftest.py above tests, which starts containers.
    runner = [sys.executable, "-m", "pytest", "-q", "--confcutdir=tests", "-o", "addopts=",
              "-p", "stand_in", "-p", "pytest_asyncio.plugin", "-p", "no:cacheprovider",
              "--tb=short"]
    listed = subprocess.check_output([*runner, "--collect-only", "tests"], cwd=folder,
                                     env=variables, text=True)
    return [Test(f"{found[1]}.{found[2]}", [*runner, found[0]], folder)
            for found in re.finditer(r"^tests/\S*?test_(\w+)\.py::.*?test_(.*)$", listed, re.M)]


def failure_of(test: Test, variables: dict[str, str], attempts: int) -> str | None:
    """What it printed, unless it passes. A test that skips itself does not pass."""
    for _ in range(attempts):
        done = subprocess.run([*OWN_NETWORK, *test.command], cwd=test.folder, env=variables,
                              text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=2 * PATIENCE, check=False)
        if done.returncode == 0 and re.search(r"^(--- PASS|1 passed)", done.stdout, re.M):
            return None
    return done.stdout


class Suites(unittest.TestCase):
    def setUp(self) -> None:
        fetch()
        self.surprises: list[str] = []
        binary = str(pathlib.Path(BINARY).resolve())
        self.variables = self.enterContext(Processes(STAND_IN_BINARY=binary)).variables
        self.variables["PATH"] = os.pathsep.join(
            [str(HERE / "suites"), os.path.dirname(sys.executable), os.environ["PATH"]])
        self.python_variables = {
            **self.variables, "GRAPEVINE_BINARY": binary, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
            "PYTHONPYCACHEPREFIX": str(FOLDER / "compiled"),
            "PYTHONPATH": f"{FOLDER / 'python'}:{HERE / 'suites'}:{HERE.parent}"}

    def named(self, patterns: Iterable[str], tests: list[Test]) -> set[str]:
        names: set[str] = set()
        for pattern in patterns:
            fitting = fnmatch.filter((test.name for test in tests), pattern)
            self.assertTrue(fitting, f"no test is named {pattern}; correct suites/tests.toml")
            names.update(fitting)
        return names

    def run_suite(self, language: str, tests: list[Test],
                  variables: dict[str, str]) -> tuple[int, int]:
        """How many pass, and how many apply."""
        table = tomllib.loads((HERE / "suites/tests.toml").read_text())[language]
        self.assertEqual(set(table["left_out"]), REASONS)
        print(f"{language}: {len(tests)} tests")
        groups = {f"left out, {reason}": names for reason, names in table["left_out"].items()}
        for title, patterns in {**groups, "without a server": table["without_server"]}.items():
            names = self.named(patterns, tests)
            print(f"  {title}: {len(names)}")
            tests = [test for test in tests if test.name not in names]
        reasons = {name: reason for pattern, reason in table["failing"].items()
                   for name in self.named([pattern], tests)}
        tests.sort(key=lambda test: test.name not in reasons)  # They may wait to their timeout.
        with concurrent.futures.ThreadPoolExecutor(TESTS_AT_ONCE) as pool:
            failures = list(pool.map(
                lambda test: failure_of(test, variables, 1 if test.name in reasons else ATTEMPTS),
                tests))
        print(f"  pass: {failures.count(None)} of {len(tests)}")
        for test, failure in zip(tests, failures):
            if failure is not None:
                print(f"  fails: {test.name}: {reasons.get(test.name, 'UNEXPECTED')}")
            if failure is None and test.name in reasons:
                self.surprises.append(f"{test.name} passes; remove it from suites/tests.toml")
            elif failure is not None and test.name not in reasons:
                self.surprises.append(f"{test.name}: {failure}")
        return failures.count(None), len(tests)

    def test_nine_of_ten_pass_and_the_readme_has_the_counts(self) -> None:
        counts = [self.run_suite("go", go_tests(), self.variables),
                  self.run_suite("python", python_tests(self.python_variables),
                                 self.python_variables)]
        passing, applying = map(sum, zip(*counts))
        print(f"together: {passing} of {applying}", flush=True)
        assert not self.surprises, "\n".join(self.surprises)
        self.assertGreaterEqual(100 * passing, PASSING_PERCENT_LEAST * applying)
        page = CHECKOUT / "tests/consul/README.md"
        text = " ".join(page.read_text().split())
        for count in counts:
            words = "{} of {}".format(*count)
            self.assertTrue(words in text, f'{page} does not say "{words}"')
