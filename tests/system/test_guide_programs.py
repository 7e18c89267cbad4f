"""The Python programs of the README and of the guides to events, queries and testing."""

import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

import pytest

from harness.daemons import BINARY, CHECKOUT, Daemon, environment
from harness.waiting import PATIENCE, becomes

# Prints the value of each line of its input. `load` gives 1, 2, 3 and so on.
EVALUATOR = """
import itertools, sys
loads = itertools.count(1)
def load(key): return next(loads)
for line in sys.stdin: print(eval(line), flush=True)
"""


@pytest.fixture
def daemon() -> Iterator[Daemon]:
    with Daemon("--name", "alpha", "--overlay", "demo", "--bind", "127.0.0.1:0") as started:
        yield started


def program(page: str, word: str) -> str:
    """The only block of Python on the page that has this word."""
    blocks: list[str] = re.findall(r"```python\n(.*?)```", (CHECKOUT / page).read_text(), re.S)
    found, = (block for block in blocks if word in block)
    return found


def variables(**more: str) -> dict[str, str]:
    return dict(environment(PYTHONPATH=str(CHECKOUT / "clients/python"), **more))


@pytest.mark.parametrize(("page", "word", "expected"), [
    ("README.md", "client.publish", r"1234 old\n"),
    ("docs/guide/queries.md", "client.ask", r"alpha \d+\n"),
])
def test_a_program_prints_its_result(daemon: Daemon, page: str, word: str, expected: str) -> None:
    output = subprocess.check_output([sys.executable, "-Bc", program(page, word)], text=True,
                                     env=variables(GRAPEVINE_STATE=str(daemon.state)),
                                     timeout=PATIENCE)
    assert re.fullmatch(expected, output)


@pytest.mark.smoke
def test_the_tests_of_the_guide_pass(tmp_path: pathlib.Path) -> None:
    (tmp_path / "test_shop.py").write_text(program("docs/guide/testing.md", "Group"))
    subprocess.run([sys.executable, "-Bm", "pytest"], cwd=tmp_path, check=True,
                   env=variables(GRAPEVINE_BINARY=BINARY))


def test_a_provider_has_the_flags_on_each_daemon_of_a_new_group() -> None:
    source = ("from grapevine.testing import Group\n"
              "with Group(2) as group:\n"
              "    print(group.client(1).follow('flags/', saved=True).has_copy)")
    assert subprocess.check_output([sys.executable, "-Bc", source], text=True, timeout=PATIENCE,
                                   env=variables(GRAPEVINE_BINARY=BINARY)) == "True\n"


def test_the_cache_drops_entries_is_bypassed_and_shortens_lifetimes(daemon: Daemon) -> None:
    source = program("docs/guide/events.md", "cache.drop") + EVALUATOR
    with subprocess.Popen([sys.executable, "-Bc", source], text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE,
                          env=variables(GRAPEVINE_STATE=str(daemon.state))) as process:

        def value(expression: str) -> str:
            assert process.stdin and process.stdout
            print(expression, file=process.stdin, flush=True)
            return process.stdout.readline().strip()

        assert value("[get(key, load) for key in 'abab']") == "[1, 2, 1, 2]"
        daemon.ok("publish", "cache.drop", "a")
        becomes(lambda: value("[get(key, load) for key in 'ab']"), "[3, 2]")

        assert value("drop('c') or get('c', lambda _: 'old')") == "old"
        assert value("drop('c') or get('c', lambda _: 'new')") == "new"
        value("drop('c')")

        daemon.stop()
        becomes(lambda: value("drops.is_connected"), "False")
        assert value("[get(key, load) for key in 'aa']") == "[4, 5]"

        daemon.start()
        becomes(lambda: value("[entry['expiry'] < time.monotonic() + 60 "
                              "for entry in cache.values()]"), "[True, True]")
