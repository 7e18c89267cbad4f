#!/usr/bin/env python3
"""Makes the packages, the tarballs and the symbols from a build folder; prints their paths."""

import argparse
import dataclasses
import email.utils
import gzip
import hashlib
import json
import os
import platform
import re
import shutil
import string
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
CHECKOUT = HERE.parent
OUTPUT = CHECKOUT / "build/packages"
# As `readelf` and Debian name them.
ARCHITECTURES = {"X86-64": "amd64", "AArch64": "arm64", "ARM": "armhf"}
# What Depends of debian/control provides.
SYSTEM_LIBRARY = re.compile(r"(lib(c|m|gcc_s|ssl|crypto)|ld-linux.*)\.so\.\d")
# The packages run with glibc 2.34, if they are built with that of Debian 12.
GLIBC_MINOR_MAX = 34
GLIBC_OF_RELEASE_BUILDS = "2.36"
# Boost, SQLite and libstdc++ are linked in too; they ask for no notice with a program.
LINKED_IN = ("libcli11-dev", "libfmt-dev", "libnghttp2-dev", "libprotozero-dev", "libre2-dev",
             "libsodium-dev", "libthrift-dev", "libtomlplusplus-dev", "libyaml-dev")
LINKED_INTO_STATIC = ("libc6-dev", "libssl-dev")
# The folders of examples/ that the guides and tutorials name.
EXAMPLES = ("alerts", "ansible", "chef", "containers", "datacenters", "gossip", "haproxy", "nginx",
            "pipeline", "presence", "prometheus", "rumor", "socket-io")


def output_of(*command: str | Path, **variables: str) -> str:
    done = subprocess.run(command, env={**os.environ, "LC_ALL": "C", **variables}, text=True,
                          stdout=subprocess.PIPE, check=False)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}error: this has failed: {' '.join(map(str, command))}")
    return done.stdout.strip()


def setting(variable: str, field_of_commit: str) -> str:
    if value := os.environ.get(variable):
        return value
    if not (CHECKOUT / ".git").exists():
        sys.exit(f"error: this is no git checkout, so set {variable} for the package")
    return output_of("git", "-C", CHECKOUT, "log", "-1", f"--format={field_of_commit}")


@dataclasses.dataclass(frozen=True)
class Build:
    folder: Path
    version: str
    architecture: str
    glibc: str  # The oldest version with which the program runs.
    maintainer: str
    unix_seconds: int  # The date of all files, so that the same program gives the same package.
    is_static: bool = False

    @property
    def program(self) -> Path:
        return self.folder / ("grapevine-static" if self.is_static else "grapevine-portable")

    @property
    def name(self) -> str:
        """Of the tarball and the symbols."""
        system = "static" if self.is_static else "linux"
        return f"grapevine-{self.version}-{system}-{self.architecture}"


def cached(folder: Path, variable: str) -> str:
    """The value of a CMake variable in a build folder."""
    return re.findall(rf"^{variable}:\w+=(.*)", (folder / "CMakeCache.txt").read_text(), re.M)[0]


def read_build(folder: Path) -> Build:
    program = folder / "grapevine-portable"
    if not program.is_file():
        sys.exit(f"error: there is no {program}: ./dev package builds it")
    elf = output_of("readelf", "--file-header", "--version-info", program)
    machine = re.findall(r"Machine:.* (\S+)", elf)[0]
    if machine not in ARCHITECTURES:
        sys.exit(f"error: there is no package for {machine}: use cmake --install")
    glibc_minor = max(map(int, re.findall(r"GLIBC_2\.(\d+)", elf)))
    return Build(folder, cached(folder, "CMAKE_PROJECT_VERSION"),
                 ARCHITECTURES[machine], f"2.{glibc_minor}",
                 f"{setting('DEBFULLNAME', '%an')} <{setting('DEBEMAIL', '%ae')}>",
                 int(setting("SOURCE_DATE_EPOCH", "%ct")))


def notices(build: Build) -> str:
    """The licences of what the program and its page contain."""
    linked: tuple[str, ...] = LINKED_IN + (LINKED_INTO_STATIC if build.is_static else ())
    if cached(build.folder, "GRAPEVINE_WASM"):
        linked += ("wasi-libc",)
    files = {name: Path("/usr/share/doc", name, "copyright") for name in linked}
    locked = json.loads((CHECKOUT / "web/package-lock.json").read_text())["packages"]
    for path, entry in locked.items():
        if path and not entry.get("dev"):
            for file in sorted((CHECKOUT / "web" / path).glob("LICEN*")):
                files[path.removeprefix("node_modules/")] = file
    return "\n".join(f"==== {name} ====\n\n{file.read_text()}" for name, file in files.items())


def install_examples(prefix: Path) -> None:
    """Beside docs/, as in a checkout, so that the links of the documents work."""
    examples = prefix / "share/doc/grapevine/examples"
    for name in EXAMPLES:
        shutil.copytree(CHECKOUT / "examples" / name, examples / name,
                        ignore=shutil.ignore_patterns(".*", "build", "__pycache__", "node_modules"))
    with (prefix / "share/grapevine/files").open("a") as installed:
        for path in sorted(examples.rglob("*")):
            # Not the modes of the checkout: the renderer refuses files that a group can change.
            path.chmod(0o755 if path.stat().st_mode & 0o100 else 0o644)
            if path.is_file():
                print(path.relative_to(prefix), file=installed)


def install(build: Build, root: Path, prefix: str) -> Path:
    output_of("cmake", "--install", build.folder, "--prefix", f"/{prefix}", DESTDIR=str(root))
    output_of(cached(build.folder, "CMAKE_OBJCOPY"), "--strip-all",
              build.program, root / prefix / "bin/grapevine")
    (root / prefix / "share/doc/grapevine/THIRD-PARTY").write_text(notices(build))
    install_examples(root / prefix)
    return root / prefix


def compress(file: Path) -> None:
    Path(f"{file}.gz").write_bytes(gzip.compress(file.read_bytes(), mtime=0))
    file.unlink()


def arrange_for_debian(build: Build, root: Path) -> None:
    share, config = root / "usr/share", root / "etc/grapevine"
    for folder in ("services.d", "render.d"):
        (config / folder).mkdir(parents=True)
    for name in ("files", "setup.sh", "uninstall.sh"):  # dpkg does their work.
        (share / "grapevine" / name).unlink()
    (share / "zsh/site-functions").rename(share / "zsh/vendor-completions")
    documents = share / "doc/grapevine"
    (documents / "LICENSE").unlink()
    (documents / "copyright").write_text(
        "Grapevine is licensed under the Apache License, version 2.0:\n"
        "see /usr/share/common-licenses/Apache-2.0.\n\n"
        "The file THIRD-PARTY has the notices of the libraries that it contains.\n")
    (documents / "changelog").write_text(
        f"grapevine ({build.version}) unstable; urgency=medium\n\n  * See CHANGELOG.md.\n\n"
        f" -- {build.maintainer}  {email.utils.formatdate(build.unix_seconds)}\n")
    (share / "lintian/overrides").mkdir(parents=True)
    (share / "lintian/overrides/grapevine").write_text(
        "# The tarball has the same program, and must start on hosts without libyaml.\n"
        "grapevine: embedded-library libyaml [usr/bin/grapevine]\n")
    for file in (documents / "changelog", *share.glob("man/man1/*")):
        compress(file)


def make_deb(build: Build, root: Path, output: Path) -> Path:
    install(build, root, "usr")
    arrange_for_debian(build, root)
    paths = sorted(root.rglob("*"))
    kibibytes = sum((path.stat().st_size + 1023) // 1024 if path.is_file() else 1 for path in paths)
    control = root / "DEBIAN"
    control.mkdir()
    template = string.Template((HERE / "debian/control").read_text())
    (control / "control").write_text(template.substitute(vars(build), kibibytes=kibibytes))
    (control / "md5sums").write_text("".join(
        f"{hashlib.md5(path.read_bytes()).hexdigest()}  {path.relative_to(root)}\n"
        for path in paths if path.is_file() and path.is_relative_to(root / "usr")))
    for script in HERE.glob("debian/*.sh"):
        shutil.copyfile(script, control / script.stem).chmod(0o755)
    deb = output / f"grapevine_{build.version}_{build.architecture}.deb"
    output_of("dpkg-deb", "--root-owner-group", "-Zxz", "-z1", "--build", root, deb,
              SOURCE_DATE_EPOCH=str(build.unix_seconds))
    return deb


def make_rpm(build: Build, work: Path, output: Path) -> Path:
    prefix = install(build, work / "tree", "usr")
    (prefix / "share/grapevine/uninstall.sh").unlink()  # rpm does its work.
    for page in list(prefix.glob("share/man/man1/*")):
        compress(page)
    rpm = output / f"grapevine-{build.version}-1.x86_64.rpm"
    macros = {"_topdir": work, "_dbpath": work / "database", "_rpmdir": output.resolve(),
              "_rpmfilename": rpm.name, "grapevine_tree": prefix,
              "grapevine_version": build.version, "grapevine_glibc": build.glibc}
    output_of("rpmbuild", "--quiet", "-bb", "--target=x86_64", HERE / "grapevine.spec",
              *(f"--define={name} {value}" for name, value in macros.items()),
              SOURCE_DATE_EPOCH=str(build.unix_seconds))
    return rpm


def make_tarball(build: Build, root: Path, output: Path) -> Path:
    name = build.name
    install(build, root, "usr/local").rename(root / name)
    shutil.copyfile(HERE / "install.sh", root / name / "install.sh").chmod(0o755)
    tarball = output / f"{name}.tar.gz"
    output_of("tar", "--sort=name", "--owner=0", "--group=0", f"--mtime=@{build.unix_seconds}",
              "-czf", tarball, "-C", root, name)
    return tarball


def make_symbols(build: Build, output: Path) -> Path:
    """The names and lines that the packaged program lacks, for debuggers and profilers."""
    symbols = output / f"{build.name}.debug"
    output_of(cached(build.folder, "CMAKE_OBJCOPY"), "--only-keep-debug",
              "--compress-debug-sections", build.program, symbols)
    symbols.chmod(0o644)
    return symbols


def check_glibc(build: Build) -> None:
    if int(build.glibc.removeprefix("2.")) <= GLIBC_MINOR_MAX:
        return
    problem = f"the program needs glibc {build.glibc}, not 2.{GLIBC_MINOR_MAX}"
    if platform.libc_ver()[1] == GLIBC_OF_RELEASE_BUILDS:
        sys.exit(f"error: {problem}: define the newer functions in cmake/older_glibc.cpp")
    print(f"warning: {problem}: for older systems, build on Debian 12", file=sys.stderr)


def make(folder: Path, output: Path) -> tuple[Path, Path]:
    """Returns the package and the tarball."""
    os.umask(0o022)
    build = read_build(folder)
    check_glibc(build)
    elf = output_of("readelf", "--dynamic", folder / "grapevine-portable")
    for library in re.findall(r"Shared library: \[(.*)\]", elf):
        if not SYSTEM_LIBRARY.fullmatch(library):
            sys.exit(f"error: the program needs {library}: link it in (GrapevinePortable.cmake)")
    output.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="gv-package-") as work:
        return (make_deb(build, Path(work, "deb"), output),
                make_tarball(build, Path(work, "tarball"), output))


def make_for_other_distributions(folder: Path, output: Path) -> tuple[Path, Path, Path]:
    """Returns the rpm, the static tarball and its symbols. Only for amd64."""
    os.umask(0o022)
    build = read_build(folder)
    static = dataclasses.replace(build, is_static=True)
    output.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="gv-package-") as work:
        return (make_rpm(build, Path(work, "rpm"), output),
                make_tarball(static, Path(work, "tarball"), output), make_symbols(static, output))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="such as build/release")
    given: Path = parser.parse_args().build
    if (given / "CMakeCache.txt").is_file() and cached(given, "CMAKE_BUILD_TYPE") != "Release":
        sys.exit(f"error: {given} is not fully optimized: use ./dev package, or the preset release")
    print(*make(given, OUTPUT), make_symbols(read_build(given), OUTPUT), sep="\n")
    if read_build(given).architecture == "amd64":
        print(*make_for_other_distributions(given, OUTPUT), sep="\n")
