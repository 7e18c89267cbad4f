"""Gives the marks of pytest.ini their effect, and prints how to replay a failed test."""

import fcntl
import os
import random
import resource
import shlex
import signal
import unittest

import pytest

from harness.claims import SEED, SOAK
from harness.daemons import BINARY, Daemon
from harness.networks import NetworkTest, isolated, why_not
from harness.waiting import SLOWNESS

os.environ["PATH"] += ":/usr/sbin"
os.environ["GRAPEVINE_BINARY"] = BINARY  # For the examples and benchmarks that tests start.
# A job that a script starts with & ignores Ctrl-C, and so would the programs that tests interrupt.
signal.signal(signal.SIGINT, signal.default_int_handler)
os.umask(0o022)  # The daemon refuses service files that other users can change.


def seed_of(item):
    """A file can have a fixed seed of its own."""
    own = getattr(item.module, "SEED", None)
    return own if isinstance(own, int) else SEED


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    for item in items:
        own = item.get_closest_marker("timeout")
        seconds = own.args[0] if own else float(config.getini("timeout"))
        if SOAK:
            seconds += 3600 + int(os.environ.get("GRAPEVINE_SOAK_SECONDS", 3600))
        item.add_marker(pytest.mark.timeout(seconds * SLOWNESS), append=False)
        if item.get_closest_marker("isolated") or issubclass(item.cls or object, NetworkTest):
            item.add_marker("root")
        # Tests that share the daemons of their class stay in one job, which starts them once.
        usual = unittest.TestCase.setUpClass
        if getattr(item.cls, "setUpClass", usual).__func__ is not usual.__func__:
            item.add_marker(pytest.mark.xdist_group(f"{item.path.stem}.{item.cls.__name__}"))
    items.sort(key=lambda item: bool(item.get_closest_marker("alone")))


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_protocol(item):
    """A test's time limit starts once it has this lock, which all jobs of one run share."""
    if not hasattr(item.config, "workerinput"):
        yield
        return
    with open(os.path.dirname(item.config.option.basetemp) + "/alone", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX if item.get_closest_marker("alone") else fcntl.LOCK_SH)
        yield


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    """This is no fixture, because a class starts its daemons before the fixtures of a test."""
    Daemon.may_have_capabilities = not item.get_closest_marker("smoke")


@pytest.fixture(autouse=True)
def surroundings(request):
    if request.node.get_closest_marker("root") and (reason := why_not()):
        pytest.skip(reason)
    random.seed(seed_of(request.node))
    files = resource.getrlimit(resource.RLIMIT_NOFILE)
    request.addfinalizer(lambda: resource.setrlimit(resource.RLIMIT_NOFILE, files))
    if mark := request.node.get_closest_marker("isolated"):
        with isolated(*mark.args):
            yield
    else:
        yield


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.failed:
        variables = {**os.environ, "GRAPEVINE_SEED": seed_of(item)}
        words = [f"{name}={shlex.quote(str(value))}" for name, value in variables.items()
                 if name.startswith("GRAPEVINE_")]
        test = shlex.quote(item.nodeid.partition("@")[0])
        report.sections.append(("replay", f"{' '.join(words)} pytest-3 {test}"))
