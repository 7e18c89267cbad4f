"""Builds the small C++ programs of the comparison into build/peers."""

import os
import pathlib
import shutil
import subprocess

SOURCES = pathlib.Path(__file__).resolve().parent.parent
BUILT = SOURCES.parent.parent / "build" / "peers"


def build(source: str, target: pathlib.Path, *flags: str) -> str | None:
    """Compiles it if the source is newer. Returns what is missing for that, or nothing."""
    if target.exists() and target.stat().st_mtime > (SOURCES / source).stat().st_mtime:
        return None
    if not shutil.which("g++"):
        return "g++ (Debian package g++)"
    target.parent.mkdir(parents=True, exist_ok=True)
    partial = target.with_suffix(f".{os.getpid()}")
    done = subprocess.run(["g++", "-std=c++23", "-O2", "-Wall", "-Wextra", *flags, "-o",
                           str(partial), str(SOURCES / source)],
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        return f"{target.name}, which does not compile: {done.stderr.strip()}"
    partial.replace(target)
    return None
