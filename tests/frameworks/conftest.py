"""Three hosts with the daemon's default detector."""

import pytest

from harness.overlays import Overlay


@pytest.fixture
def overlay():
    with Overlay(detection=()) as made:
        for name in ("one", "two", "three"):
            host = made.add(name)
            # A real host has the same port after a restart.
            host.arguments[host.arguments.index("--bind") + 1] = "%s:%d" % host.bound()
        yield made


@pytest.fixture
def hosts(overlay):
    return list(overlay.hosts.values())
