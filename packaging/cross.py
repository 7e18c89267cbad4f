#!/usr/bin/env python3
"""Configures build/ARCHITECTURE for Debian's cross compiler, with the libraries in a sysroot."""

import argparse
import os
import re
from pathlib import Path

import roots
from package import CHECKOUT, output_of

TRIPLETS = {"arm64": "aarch64-linux-gnu", "armhf": "arm-linux-gnueabihf"}


def libraries() -> list[str]:
    """Those of the section [build] of packages.txt; of alternatives, the installed one."""
    section = (CHECKOUT / "packages.txt").read_text().partition("[build]")[2].partition("\n[")[0]
    installed = output_of("dpkg-query", "--show", "--showformat=${Package} ").split()
    return [name for name in re.findall(r"[\w.+-]+-dev\b", section) if name in installed]


def sysroot(architecture: str) -> Path:
    root = roots.unpacked(architecture, [*libraries(), "libgtest-dev"])
    # An absolute link would lead to a file of this machine.
    for link in root.glob(f"usr/lib/{TRIPLETS[architecture]}/*.so"):
        if link.is_symlink() and (target := link.readlink()).is_absolute():
            link.unlink()
            link.symlink_to(os.path.relpath(f"{root}{target}", link.parent))
    if not (root / "lib").exists():
        (root / "lib").symlink_to("usr/lib")
    return root


def configure(architecture: str, wasm: Path) -> None:
    folder, root = CHECKOUT / "build" / architecture, sysroot(architecture)
    link = folder / "sysroot"
    folder.mkdir(exist_ok=True)
    link.unlink(missing_ok=True)
    link.symlink_to(os.path.relpath(root, folder))
    output_of("cmake", "-S", CHECKOUT, "-B", folder, "--preset", "release",
              f"-DGRAPEVINE_WASM={wasm.resolve()}",
              "--toolchain", CHECKOUT / "cmake/cross_toolchain.cmake",
              f"-DGRAPEVINE_TRIPLET={TRIPLETS[architecture]}", f"-DCMAKE_SYSROOT={link}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("architecture", choices=TRIPLETS)
    parser.add_argument("wasm", type=Path, help="lab.wasm of the preset wasm")
    configure(**vars(parser.parse_args()))
