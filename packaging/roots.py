"""Root file systems made of Debian's packages. They stay in build/roots, for use offline."""

import hashlib
import platform
import shutil
import sys
from pathlib import Path

from package import CHECKOUT, output_of


def own_suite() -> str:
    """The release whose libraries match this machine's compilers."""
    release = platform.freedesktop_os_release()
    if release["ID"] != "debian":
        sys.exit("error: this takes its libraries from the Debian that it runs on: use Debian")
    return release["VERSION_CODENAME"]


def bootstrap(suite: str, *options: str, sources: tuple[str, ...] = ()) -> Path:
    """`sources` are lines of sources.list. Without them, mmdebstrap chooses the mirrors."""
    digest = hashlib.sha256(repr(options + sources).encode()).hexdigest()[:8]
    root = CHECKOUT / f"build/roots/{suite}-{digest}"
    if not root.exists():
        partial = root.with_suffix(".partial")
        if partial.exists():
            shutil.rmtree(partial)
        root.parent.mkdir(parents=True, exist_ok=True)
        output_of("mmdebstrap", "--quiet", *options, suite, partial, *sources)
        partial.rename(root)
    return root


def unpacked(architecture: str, packages: list[str], *options: str) -> Path:
    """These packages and their dependencies. Runs none of their code, and needs no root."""
    return bootstrap(own_suite(), "--variant=extract", "--mode=chrootless",
                     f"--architectures={architecture}", f"--include={','.join(packages)}", *options)


def bootable(suite: str, *more: str, installable: tuple[str, ...] = ()) -> Path:
    """The essential packages, apt, systemd, and what our package depends on.

    `apt install` finds the `installable` packages in its cache, so it needs no network.
    """
    cache = ("--skip=cleanup/apt/lists", "--skip=cleanup/apt/cache",
             "--customize-hook=APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get install -qq "
             f"--download-only --install-recommends {' '.join(installable)}")
    # In a mount namespace, so that an interruption leaves nothing mounted below build/.
    return bootstrap(suite, "--variant=apt", "--mode=unshare",
                     "--include=" + ",".join(("systemd", *more)),
                     *(cache if installable else ()))
