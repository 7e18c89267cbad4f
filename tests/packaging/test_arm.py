"""The ARM packages, under qemu's user emulation, and the card of a Raspberry Pi: ./dev test arm."""

import shlex
import sys
import tempfile
from pathlib import Path

import pytest

EXAMPLE = Path(__file__).resolve().parents[2] / "examples/raspberry-pi"
sys.path.append(str(EXAMPLE))

import package
import roots
from emulation import EMULATORS, emulated
from harness.claims import check, tell
from harness.daemons import BINARY
from machines import booted, copy_of
from package import CHECKOUT, output_of

pytestmark = pytest.mark.timeout(1800)


def test_the_packages_have_their_architecture() -> None:
    for architecture in EMULATORS:
        deb, _ = package.make(CHECKOUT / "build" / architecture, package.OUTPUT)
        check(output_of("dpkg-deb", "-f", deb, "Architecture") == architecture, deb.name)


def test_golden_bytes_and_arithmetic_are_the_same() -> None:
    for architecture in EMULATORS:
        tell(f"{architecture}: " +
             output_of(*emulated(architecture, "test_portable")).splitlines()[-1])


@pytest.mark.timeout(7200)
def test_traces_are_the_same() -> None:
    for architecture in EMULATORS:
        with tempfile.TemporaryDirectory() as folder:
            program = Path(folder, "grapevine")
            program.write_text(f'#!/bin/sh\nexec {shlex.join(emulated(architecture))} "$@"\n')
            program.chmod(0o755)
            tell(f"{architecture}: " +
                 output_of(CHECKOUT / "tests/determinism.sh", BINARY, program).splitlines()[-1])


def test_boards_of_all_architectures_share_a_table() -> None:
    print(output_of(EXAMPLE / "emulate"))


def test_cloud_init_sets_up_a_card() -> None:
    """On Debian 13 for this machine's processor, with a file as the LED."""
    deb, _ = package.make(Path(BINARY).parent, package.OUTPUT)
    with copy_of(roots.bootable("trixie", "cloud-init", "curl")) as root:
        boot = root / "boot/firmware"
        boot.mkdir()
        for name in ("config.txt", "user-data", "meta-data"):
            (boot / name).touch()
        (root / "etc/cloud/cloud.cfg.d/card.cfg").write_text(
            "datasource_list: [NoCloud]\nnetwork: {config: disabled}\n"
            "datasource: {NoCloud: {seedfrom: 'file:///boot/firmware/'}}\n")
        (root / "etc/systemd/system/systemd-networkd-wait-online.service").symlink_to("/dev/null")
        output_of(EXAMPLE / "prepare-card.sh", boot, deb)
        with booted(root) as machine:
            machine.run("systemctl start cloud-init.target")
            machine.run("cloud-init schema --config-file /boot/firmware/user-data")
            name = machine.run("grep ^pi- /etc/hostname")
            machine.shows("the page shows the board", "curl -fsS http://127.0.0.1/members",
                          f'[{{"name": "{name}", "status": "alive"}}]')
            machine.run("""mount -t tmpfs none /sys/class; mkdir -p /sys/class/leds/ACT
                touch /sys/class/leds/ACT/brightness; systemctl restart grapevine-table""")
            machine.shows("the LED is on", "tail -qn 1 /sys/class/leds/ACT/*", "1 none")
