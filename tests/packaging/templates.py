"""The file systems that several files of tests need. They stay in build/roots."""

import shutil
from pathlib import Path

import roots
from package import CHECKOUT, output_of

INSTALLABLE = ("gunicorn", "bind9-dnsutils", "nginx", "curl", "haproxy", "socat", "procps",
               "systemd-resolved", "dnsmasq", "unbound", "iproute2")


def root_with_servers(*more: str) -> Path:
    return roots.bootable(roots.own_suite(), installable=(*INSTALLABLE, *more))


def blank_root() -> Path:
    return roots.bootable(roots.own_suite(), "ansible-core", "python3-apt", "openssh-server",
                          "default-jre-headless", "ruby", "curl")


def fetched(name: str, *packages: str) -> Path:
    folder = CHECKOUT / "build/roots" / name
    if not (folder / "complete").exists():
        shutil.rmtree(folder, ignore_errors=True)
        output_of("micromamba", "create", "--quiet", "--yes", "--prefix", folder,
                  "--override-channels", "--channel", "conda-forge", *packages)
        (folder / "complete").touch()
    return folder


def fetched_jar(group: str, name: str, version: str) -> Path:
    jar = CHECKOUT / f"build/roots/jars/{name}-{version}.jar"
    if not jar.exists():
        output_of("mvn", "--batch-mode", "--quiet", f"-Dartifact={group}:{name}:{version}",
                  f"-DoutputDirectory={jar.parent}",
                  "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy")
    return jar
