"""What the tests with booted hosts share."""

import contextlib
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from packaged import make_deb


@pytest.fixture(scope="module")
def resources() -> Iterator[contextlib.ExitStack]:
    """They end after the last test of a file."""
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture(scope="session")
def deb() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="gv-package-") as work:
        yield make_deb(Path(work))
