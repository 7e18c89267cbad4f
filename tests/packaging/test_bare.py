"""The two commands of the README work for an ordinary user on each Debian that it names.

The user gets a clone of HEAD, so changes that are not committed are not tested.
"""

import os
import shutil
from pathlib import Path

import pytest

from bare_debian import CLONE, BareDebian
from package import CHECKOUT, output_of

SUITES = {"12": "bookworm", "13": "trixie"}
RELEASES = os.environ.get("GRAPEVINE_DEBIAN", "").split() or list(SUITES)
KEPT_ROOTS = os.environ.get("GRAPEVINE_KEEP_ROOTS")

# The builds take ten minutes on two cores, and much longer at the lowest priority.
pytestmark = [pytest.mark.timeout(3 * 3600), pytest.mark.parametrize("release", RELEASES)]


def root_of(release: str) -> Path:
    assert release in SUITES, f"GRAPEVINE_DEBIAN has '{release}': use {' or '.join(SUITES)}"
    # Not below TMPDIR, whose mount options may forbid sudo.
    return Path(KEPT_ROOTS or CHECKOUT / "build/bare").resolve() / SUITES[release]


def with_builds(release: str) -> BareDebian:
    """A system on which both commands have installed their packages and built HEAD."""
    root = root_of(release)
    built = root / f"srv/built-{output_of('git', '-C', CHECKOUT, 'rev-parse', 'HEAD')}"
    if not (KEPT_ROOTS or built.exists()) and root.exists():
        shutil.rmtree(root)
    print(f"\nDebian {release} is in {root}, and stays there after a failure")
    debian = BareDebian(SUITES[release], root)
    if not built.exists():
        debian.check_out_head()
        debian.run(f"cd {CLONE} && ./dev run --help && ./dev test build")
        built.touch()
    return debian


def test_the_commands_install_and_build(release: str) -> None:
    """It starts no daemon, so a release runs it ahead, at the lowest priority."""
    with_builds(release).run(f"{CLONE}/build/dev/grapevine --version")


def test_an_ordinary_user_runs_the_demo_and_the_tests(release: str) -> None:
    with_builds(release).run(f"cd {CLONE} && ./dev run --seconds 20 && ./dev test")
    if not KEPT_ROOTS:
        shutil.rmtree(root_of(release))
