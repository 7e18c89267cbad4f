#!/usr/bin/env python3
"""Runs clang-tidy on the C++ files that are not listed in tools/lint_exempt.txt.

usage: tools/lint_cpp.py BUILD [JOBS]     (BUILD: a configured folder of clang, such as build/asan)

The files of a module are checked as one unit, because most of the time goes into the headers that
they share. A unit that has passed is checked again when its text, the rules or clang-tidy have
changed. Like ccache, all clones share that record; it is ~/.cache/grapevine/lint. The checks are in
.clang-tidy. Exit code 0: no finding; 1: findings; 2: wrong use.
"""

import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
EXEMPT = "tools/lint_exempt.txt"
RULES = ROOT / ".clang-tidy"
FOLDERS = ("src", "tests", "bench", "examples", "cmake")


def exempt_files(root: Path) -> set[Path]:
    lines = (root / EXEMPT).read_text().splitlines()
    return {Path(line) for line in lines if line and not line.startswith("#")}


def all_files(root: Path) -> set[Path]:
    found = (path.relative_to(root) for folder in FOLDERS
             for path in (root / folder).rglob("*.[ch]pp"))
    return {path for path in found if "build" not in path.parts}


def units_of(files: set[Path]) -> dict[str, list[Path]]:
    """A module of src/ is one unit. Elsewhere each file is one, as it may define main()."""
    units: dict[str, list[Path]] = {}
    for path in sorted(files):
        is_in_module = path.parts[0] == "src" and path.name != "main.cpp"
        name = path.parts[1] if is_in_module else re.sub(r"\W", "_", str(path))
        units.setdefault(name, []).append(path)
    return units


def compiler_flags(build: Path) -> list[str]:
    """The standard, and all definitions and include folders that the build uses anywhere."""
    flags: dict[str, None] = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"].replace("-isystem ", "-isystem"))
        flags.update((word, None) for word in words if re.match("-(D|I|isystem|std=)", word))
    return list(flags)


def passed_folder() -> Path:
    """Has an empty file for the fingerprint of each unit that has passed."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "grapevine/lint")


def fingerprint(root: Path, unit: Path, flags: list[str]) -> str:
    """Of all that decides the findings. Comments count, because NOLINT is one."""
    text = subprocess.run(["clang++-19", "-E", "-C", *flags, unit], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False).stdout
    version = subprocess.run(["clang-tidy-19", "--version"], stdout=subprocess.PIPE,
                             check=True).stdout
    rules = version + RULES.read_bytes() + Path(__file__).read_bytes()
    return hashlib.sha256(text.replace(bytes(root), b"") + rules).hexdigest()


def lint_unit(root: Path, unit: Path, files: list[Path], flags: list[str]) -> str:
    """Returns the findings; empty if there are none."""
    unit.write_text("".join(f'#include "{root / path}"  // NOLINT\n' for path in files))
    flags = [*flags, f"-I{root / 'bench'}", "-w"]
    passed = passed_folder() / fingerprint(root, unit, flags)
    if passed.is_file():
        return ""
    names = "|".join(re.escape(str(path)) for path in files)
    done = subprocess.run(
        ["clang-tidy-19", "--quiet", f"--config-file={RULES}", f"--header-filter=/({names})$",
         unit, "--", *flags],
        text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    if done.returncode == 0:
        passed.parent.mkdir(parents=True, exist_ok=True)
        passed.touch()
        return ""
    return done.stdout or f"error: clang-tidy ended with {done.returncode} on {unit}\n"


def lint(root: Path, build: Path, jobs: int) -> list[str]:
    """Returns the findings."""
    files, exempt = all_files(root), exempt_files(root)
    # A stale line would exempt a later file of the same name.
    findings = [f"error: {EXEMPT} names {path}, which is gone: give its new path, or remove the "
                "line\n" for path in sorted(exempt - files)]
    units, flags = units_of(files - exempt), compiler_flags(build)
    folder = build / "lint"
    folder.mkdir(exist_ok=True)
    largest_first = sorted(units, key=lambda name: -len(units[name]))
    with ThreadPoolExecutor(jobs) as pool:
        findings += filter(None, pool.map(
            lambda name: lint_unit(root, folder / f"{name}.cpp", units[name], flags),
            largest_first))
    print(f"lint_cpp: {len(files - exempt)} files in {len(units)} units")
    return findings


def main(arguments: list[str]) -> int:
    if len(arguments) not in (1, 2) or not Path(arguments[0], "compile_commands.json").is_file():
        print(__doc__, file=sys.stderr)
        return 2
    jobs = int(arguments[1]) if len(arguments) == 2 else 1
    findings = lint(ROOT, Path(arguments[0]).resolve(), jobs)
    print("".join(findings), end="")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
