"""The two commands of the README work for an ordinary user on each Debian that it names.

The user gets a clone of HEAD, so changes that are not committed are not tested.
"""

import os
import shutil
from pathlib import Path

import pytest

from bare_debian import CLONE, BareDebian
from package import CHECKOUT

SUITES = {"12": "bookworm", "13": "trixie"}
RELEASES = os.environ.get("GRAPEVINE_DEBIAN", "").split() or list(SUITES)
KEPT_ROOTS = os.environ.get("GRAPEVINE_KEEP_ROOTS")


# Both commands take 25 minutes on two slow cores, and longer beside other steps.
@pytest.mark.timeout(3 * 3600)
@pytest.mark.parametrize("release", RELEASES)
def test_an_ordinary_user_runs_the_demo_and_the_tests(release: str) -> None:
    assert release in SUITES, f"GRAPEVINE_DEBIAN has '{release}': use {' or '.join(SUITES)}"
    # Not below TMPDIR, whose mount options may forbid sudo.
    root = Path(KEPT_ROOTS or CHECKOUT / "build/bare").resolve() / SUITES[release]
    if not KEPT_ROOTS and root.exists():
        shutil.rmtree(root)
    print(f"\nDebian {release} is in {root}, and stays there after a failure")
    debian = BareDebian(SUITES[release], root)
    debian.check_out_head()
    debian.run(f"cd {CLONE} && ./dev run --seconds 20")
    debian.run(f"cd {CLONE} && ./dev test")
    if not KEPT_ROOTS:
        shutil.rmtree(root)
