"""A plugin of pytest with the fixtures for which py-consul starts a container of Consul."""

import json
import urllib.request
from collections.abc import Iterator

import pytest

from harness.daemons import Daemon

# Some of the tests check this port, because it is the one inside the container.
PORT = 8500


@pytest.fixture
def consul_port() -> Iterator[tuple[int, str]]:
    with Daemon("--overlay", "dc1", "--bind", "127.0.0.1:0", "--consul-bind", f"127.0.0.1:{PORT}",
                "--consul-anonymous", "publish"):
        with urllib.request.urlopen(f"http://127.0.0.1:{PORT}/v1/agent/self") as answer:
            version = json.load(answer)["Config"]["Version"]
        yield PORT, version
