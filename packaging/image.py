#!/usr/bin/env python3
"""Makes a container image of a package, as a file for `docker load` or `podman load`."""

import argparse
import hashlib
import json
import os
import shutil
import tarfile
import tempfile
from pathlib import Path

import roots
from package import output_of

USER = 9470  # The number of the API's port; unlikely to be a user of the host.
# BusyBox is for script checks, and for the Kubernetes manifests in container/.
PACKAGES = ["openssl", "libgcc-s1", "ca-certificates", "busybox", "base-files"]
PLATFORMS = {"armhf": {"architecture": "arm", "variant": "v7"}}
OWN_FOLDERS = ("./var/lib/grapevine", "./run/grapevine")
SECOND_NS = 10**9
SETTINGS = {
    "User": f"{USER}:{USER}",
    "Env": ["PATH=/usr/bin:/bin", "HOME=/var/lib/grapevine", "XDG_CONFIG_HOME=/etc",
            "XDG_STATE_HOME=/var/lib"],
    "Entrypoint": ["grapevine"],
    "Cmd": ["agent"],
    "Volumes": {"/var/lib/grapevine": {}},
    "ExposedPorts": {"9471/udp": {}, "9471/tcp": {}},
    "Healthcheck": {"Test": ["CMD", "grapevine", "info", "--timeout", "3"], "Retries": 3,
                    "Interval": 10 * SECOND_NS, "Timeout": 5 * SECOND_NS},
}
# Security scanners read from this folder which packages an image without dpkg has.
LIST_PACKAGES = """--extract-hook=cd "$1" && mkdir -p var/lib/dpkg/status.d &&
for deb in var/cache/apt/archives/*.deb; do
    dpkg-deb -f $deb > var/lib/dpkg/status.d/$(dpkg-deb -f $deb Package); done"""


def fill(root: Path, deb: Path, architecture: str) -> None:
    # Nothing of the machine that builds the image gets into it.
    shutil.copytree(roots.unpacked(architecture, PACKAGES, LIST_PACKAGES), root, symlinks=True,
                    ignore=shutil.ignore_patterns("apt", "dev", "hostname", "resolv.conf", "man"))
    output_of("dpkg-deb", "--extract", deb, root)
    (root / "bin/sh").symlink_to("busybox")
    (root / "etc/passwd").write_text(
        f"root:x:0:0::/:/bin/sh\ngrapevine:x:{USER}:{USER}::/var/lib/grapevine:/bin/sh\n")
    (root / "etc/group").write_text(f"root:x:0:\ngrapevine:x:{USER}:\n")
    authorities = sorted(root.glob("usr/share/ca-certificates/mozilla/*.crt"))
    (root / "etc/ssl/certs/ca-certificates.crt").write_text(
        "\n".join(file.read_text() for file in authorities))
    (root / "var/lib/grapevine").mkdir(mode=0o700)
    # A new volume of Docker gets the owner of this folder, so the daemon can put its socket there.
    (root / "run/grapevine").mkdir(mode=0o755)
    (root / "tmp").chmod(0o1777)


def with_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = USER if entry.name in OWN_FOLDERS else 0
    entry.uname = entry.gname = ""
    entry.mtime = 0
    return entry


def make(deb: Path) -> Path:
    os.umask(0o022)
    version = output_of("dpkg-deb", "--field", deb, "Version")
    architecture = output_of("dpkg-deb", "--field", deb, "Architecture")
    image = deb.with_name(f"grapevine-{version}-image-{architecture}.tar")
    with tempfile.TemporaryDirectory(prefix="gv-image-") as folder:
        work = Path(folder)
        fill(work / "root", deb, architecture)
        with tarfile.open(work / "layer.tar", "w") as layer:
            layer.add(work / "root", ".", filter=with_owner)
        digest = hashlib.sha256((work / "layer.tar").read_bytes()).hexdigest()
        (work / "config.json").write_text(json.dumps({
            **PLATFORMS.get(architecture, {"architecture": architecture}), "os": "linux",
            "created": "1970-01-01T00:00:00Z", "config": SETTINGS,
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]}}))
        # With a bare name, a host without the image would ask a public registry for it.
        (work / "manifest.json").write_text(json.dumps([{
            "Config": "config.json", "Layers": ["layer.tar"],
            "RepoTags": [f"localhost/grapevine:{version}"]}]))
        with tarfile.open(image, "w") as archive:
            for name in ("manifest.json", "config.json", "layer.tar"):
                archive.add(work / name, name, filter=with_owner)
    return image


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("deb", type=Path, help="the package; the image is written beside it")
    print(make(parser.parse_args().deb))
