#!/usr/bin/env python3
"""Runs each release's own drivers, scenarios and examples with today's libraries and daemon."""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import tomllib
from pathlib import Path

HERE = Path(__file__).resolve().parent
CHECKOUT = HERE.parents[1]
CHANGES = HERE / "old_programs.toml"
RELEASES = sorted(path.parent.name for path in HERE.glob("*/libraries.json"))
# These parts of clients/LANGUAGE use the library. The rest is the library.
PROGRAMS = ("README.md", "conformance", "examples")
# The suite installs from copies of the repository, which have these files too.
ROOT_FILES = ("package.json", ".gitignore", "CMakeLists.txt")


def git(*arguments: str) -> bytes:
    done = subprocess.run(["git", "-C", str(CHECKOUT), *arguments], stdout=subprocess.PIPE)
    if done.returncode != 0:
        sys.exit("error: git has failed; if this clone is shallow, run: git fetch --unshallow")
    return done.stdout


def is_of_library(path: Path) -> bool:
    parts = path.parts
    return len(parts) > 2 and parts[1] != "conformance" and parts[2] not in PROGRAMS


def version_of(tree: Path) -> str:
    project = tomllib.loads((tree / "clients/python/pyproject.toml").read_text())
    return str(project["project"]["version"])


def unpack(release: str, tree: Path) -> None:
    """Keeps what an earlier run has built: the suite builds again if a source differs."""
    for folder in ("clients", "examples"):
        if (tree / folder).exists():
            shutil.rmtree(tree / folder)
    # This build has links to the packages of npm, which were in one of those folders.
    (tree / "build/libraries/typescript/sources").unlink(missing_ok=True)
    tree.mkdir(parents=True, exist_ok=True)
    # The suites of releases before 0.6.0 have no harness.
    harness = git("ls-tree", "--name-only", release, "tests/harness").decode().split()
    archive = git("archive", release, "clients", "examples/chat", *harness)
    subprocess.run(["tar", "--extract", "--touch", "-C", tree], input=archive, check=True)


def upgrade_libraries(tree: Path) -> None:
    """As a user does: new files of the library, and its new version where a build names it."""
    old, new = version_of(tree), version_of(CHECKOUT)
    for name in ("tasks.sh", "pom.xml"):
        for path in tree.glob(f"clients/*/conformance/{name}"):
            path.write_text(path.read_text().replace(old, new))
    for path in list(tree.glob("clients/**/*")):
        if path.is_file() and is_of_library(path.relative_to(tree)):
            path.unlink()
    listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard", "clients")
    files = filter(is_of_library, map(Path, listed.decode().split("\0")))
    for path in (*files, *map(Path, ROOT_FILES)):
        if (CHECKOUT / path).exists():
            (tree / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(CHECKOUT / path, tree / path)


def apply_changes(release: str, tree: Path) -> None:
    for change in tomllib.loads(CHANGES.read_text())["change"]:
        if release not in change["releases"]:
            continue
        path = tree / change["file"]
        if (count := path.read_text().count(change["old"])) != 1:
            sys.exit(f"error: {CHANGES}: {change['old']!r} must be once in {change['file']} of "
                     f"{release}, and is there {count} times")
        path.write_text(path.read_text().replace(change["old"], change["new"]))
        print(f"changed {change['file']}: {change['reason']}", flush=True)


def share_downloads(tree: Path, languages: list[str]) -> None:
    # Python's folder holds the versions of one requirements.txt, so each release has its own.
    for language in set(languages) - {"python"}:
        link, target = (root / "build/libraries/tools" / language for root in (tree, CHECKOUT))
        target.mkdir(parents=True, exist_ok=True)
        link.parent.mkdir(parents=True, exist_ok=True)
        link.unlink(missing_ok=True)
        link.symlink_to(target)


def languages_of(tree: Path) -> list[str]:
    return sorted(path.parts[-3] for path in tree.glob("clients/*/conformance/tasks.sh"))


def checks_of(tree: Path, languages: list[str]) -> list[str]:
    """Named checks make the suite skip its linters, which do not concern today's sources."""
    suite = tree / "clients/conformance"
    others = ["fork", "own", "chat", *(["browser"] if "typescript" in languages else [])]
    return [*sorted(path.stem for path in suite.glob("scenarios/*.txt")),
            *(name for name in others if f'"{name}"' in (suite / "run.py").read_text())]


def run_release(release: str, languages: list[str], only: list[str]) -> bool | None:
    """Whether it has passed; None if the release has none of these languages or checks."""
    tree = CHECKOUT / "build/released" / release[:7] / "programs"
    unpack(release, tree)
    languages = [name for name in languages_of(tree) if name in languages]
    checks = [name for name in checks_of(tree, languages) if name in only or not only]
    if not languages or not checks:
        return None
    print(f"== the programs of {version_of(tree)} ({release}), in {tree}", flush=True)
    apply_changes(release, tree)
    upgrade_libraries(tree)
    share_downloads(tree, languages)
    suite = str(tree / "clients/conformance/run.py")
    if subprocess.run([sys.executable, "-B", suite, *languages, "--only", *checks]).returncode == 0:
        return True
    print(f"error: programs of {release} fail: correct the library, or give a reason in {CHANGES}\n"
          f"  replay: {sys.argv[0]} LANGUAGE --release {release} [--only CHECK]", flush=True)
    return False


def main() -> int:
    # A shell starts background jobs with SIGINT ignored, and the drivers would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    known = languages_of(CHECKOUT)
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("languages", nargs="*", default=known)
    parser.add_argument("--release", nargs="+", choices=RELEASES, default=RELEASES)
    parser.add_argument("--only", nargs="+", default=[], metavar="CHECK", help="such as a scenario")
    arguments = parser.parse_args()
    if unknown := set(arguments.languages) - set(known):
        parser.error(f"no language {', '.join(unknown)}; there are: {', '.join(known)}")
    binary = os.environ.get("GRAPEVINE_BINARY", CHECKOUT / "build/dev/grapevine")
    os.environ["GRAPEVINE_BINARY"] = os.path.abspath(binary)
    results = {run_release(each, arguments.languages, arguments.only) for each in arguments.release}
    if results == {None}:
        parser.error("these releases have no such check for these languages")
    return False in results


if __name__ == "__main__":
    sys.exit(main())
