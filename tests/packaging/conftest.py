"""What the tests with booted hosts share."""

import contextlib
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

import package
from harness.daemons import BINARY, CHECKOUT


@pytest.fixture(scope="module")
def resources() -> Iterator[contextlib.ExitStack]:
    """They end after the last test of a file."""
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture(scope="session")
def deb() -> Iterator[Path]:
    """The package with BINARY as its program. CMake only configures, for its install rules."""
    with tempfile.TemporaryDirectory(prefix="gv-package-") as work:
        folder = Path(work, "build")
        package.output_of("cmake", "-S", CHECKOUT, "-B", folder, "-G", "Ninja",
                          "-DGRAPEVINE_TESTS=OFF", "-DGRAPEVINE_WEB=OFF")
        for name in ("grapevine", "grapevine-portable"):
            shutil.copy(BINARY, folder / name)
        yield package.make_deb(package.read_build(folder), Path(work, "deb"), Path(work))
