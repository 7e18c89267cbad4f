"""The package and the image with BINARY as their program."""

import shutil
from pathlib import Path

import image
import package
from harness.daemons import BINARY, CHECKOUT
from machines import copy_libraries
from package import output_of


def make_deb(work: Path) -> Path:
    """CMake only configures, for its install rules."""
    folder = work / "build"
    output_of("cmake", "-S", CHECKOUT, "-B", folder, "-G", "Ninja",
              "-DGRAPEVINE_TESTS=OFF", "-DGRAPEVINE_WEB=OFF")
    for name in ("grapevine", "grapevine-portable"):
        shutil.copy(BINARY, folder / name)
    return package.make_deb(package.read_build(folder), work / "deb", work)


def image_of(deb: Path) -> Path:
    """With the libraries of BINARY, which need not be the portable program."""
    tree = deb.parent / "tree"
    output_of("dpkg-deb", "--raw-extract", deb, tree)
    (tree / "lib/x86_64-linux-gnu").mkdir(parents=True)
    copy_libraries(BINARY, tree)
    output_of("dpkg-deb", "-Znone", "--build", tree)
    return image.make(tree.with_suffix(".deb"))
