"""The demo of examples/datacenters: real requests while hosts and a line between zones fail."""

import os
import re
import subprocess
import sys

import pytest

from harness import networks
from harness.claims import check
from harness.daemons import BINARY, CHECKOUT, end_with_parent

pytestmark = pytest.mark.scenario


def test_requests_go_to_the_nearest_instances_that_the_client_reaches():
    if reason := networks.why_not():
        pytest.skip(reason)
    done = subprocess.run([sys.executable, CHECKOUT / "examples/datacenters/demo.py"], text=True,
                          env={**os.environ, "GRAPEVINE_BINARY": BINARY}, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          preexec_fn=end_with_parent)
    check(done.returncode == 0, "the demo runs to its end", done.stdout)
    check(re.findall(r"^DNS offers (.*)", done.stdout, re.M) == [
        "fra1 fra2 fra3 fra4 fra5", "fra1 fra2 fra3 fra4", "ams1 ams2 ams3 ams4 ams5 fra1",
        "fra1 nyc1 nyc2 nyc3 nyc4 nyc5", "fra1 fra2 fra3 fra4 fra5"],
        "requests stay, go to the nearest zone, to the next one, and return", done.stdout)
    for text in ("its host does not answer this host", "so requests go to zone nyc",
                 "fra1 failed over for web"):
        check(text in " ".join(done.stdout.split()), f"it shows '{text}'", done.stdout)
