#!/usr/bin/env python3
"""Starts the machines of `./dev test kubernetes`, so that you can try the guide by hand.

They have the images of the guide's first section, with GRAPEVINE_BINARY. It takes root.
"""

import argparse
import contextlib
import shutil
import signal
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

sys.path[1:1] = [str(Path(__file__).resolve().parents[2] / name) for name in ("tests", "packaging")]

from cluster import Site, engines, programs, why_no_cluster
from harness.daemons import CHECKOUT
from harness.pages import read_examples
from package import output_of
from packaged import image_of, make_deb

GUIDE = "docs/guide/run-in-containers.md"
EXAMPLE = "examples/socket-io"


def blocks(section: str) -> list[str]:
    """The guide's commands under this heading."""
    return [example.text for example in read_examples(GUIDE, (CHECKOUT / GUIDE).read_text())
            if example.section == section]


def _fill_clone(clone: Path) -> None:
    """With the files as they are now, committed or not."""
    output_of("bash", "-eo", "pipefail", "-c", f"""cd {CHECKOUT}
        git ls-files -z --cached --others --exclude-standard package.json .gitignore {GUIDE} \
            clients/typescript packaging {EXAMPLE} | tar --null -T - -c | tar -C {clone} -x
        cd {clone}; git init --quiet; git add .
        git -c user.name=test -c user.email=test@example.com commit -q --no-gpg-sign -m copy""")


def _install_library(clone: Path, command: str) -> None:
    """Outside of the machines, which reach no registry. chat_users.js needs the client too."""
    sources = output_of("bash", "-c", f"(echo '{command}'; git -C {clone} ls-tree HEAD clients "
                        f"package.json {EXAMPLE}/package.json) | sha1sum")[:8]
    kept = CHECKOUT / f"build/roots/chat-{sources}"
    if not kept.exists():
        output_of("env", "-C", clone, "bash", "-ec", f"""{command}
            npm install --prefix modules/users socket.io-client@4.8.4
            mv {EXAMPLE}/node_modules modules; mv modules {kept}""")
    shutil.copytree(kept / "node_modules", clone / EXAMPLE / "node_modules", symlinks=True)
    shutil.copytree(kept / "users", clone.parent / "users", symlinks=True)


@contextlib.contextmanager
def site_with_images(deb: Path, node_count: int) -> Iterator[Site]:
    """The guide's first section, with `deb` for its build and conda-forge for its base image."""
    _, load, install, build = blocks("Get the images")[0].splitlines()
    with Site() as site:
        _fill_clone(site.clone)
        _install_library(site.clone, install)
        (site.clone / "build/packages").mkdir(parents=True)
        shutil.move(image_of(deb), site.clone / "build/packages")
        site.start_workstation()
        site.import_image("node:22-slim", programs() / "node")
        site.run(f"{load}\n{build}")
        if node_count:
            site.import_image("localhost/coredns:1", programs() / "coredns",
                              'ENTRYPOINT ["coredns"]')
            site.import_image(
                "localhost/pause:1", next(engines().rglob("bin/busybox")), "USER 65535",
                'ENTRYPOINT ["busybox", "sh", "-c", "trap exit TERM; busybox sleep inf & wait"]')
            site.start_kubernetes(node_count)
        yield site


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, choices=range(5), default=3, help="0 for only Docker")
    parser.add_argument("--why-not", action="store_true",
                        help="only print why this kernel cannot run them, if it cannot")
    options = parser.parse_args()
    reason = why_no_cluster()
    if options.why_not:
        print(reason)
        return
    if reason:
        sys.exit(f"error: {reason}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with (contextlib.suppress(KeyboardInterrupt),
          tempfile.TemporaryDirectory(prefix="gv-package-") as work,
          site_with_images(make_deb(Path(work)), options.nodes) as site):
        if options.nodes:
            site.add_volume()
        entry = CHECKOUT / "build/workstation"
        site.write_entry(entry)
        print(f"`{entry} [COMMAND]` has docker and kubectl, until Ctrl-C here", flush=True)
        signal.pause()


if __name__ == "__main__":
    main()
